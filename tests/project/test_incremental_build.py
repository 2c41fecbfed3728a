"""``setup.py`` compiles what has changed, and only that."""

import os
import runpy
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

SETUP = Path(__file__).parents[2] / "setup.py"
pytestmark = [
    pytest.mark.skipif(not SETUP.is_file(), reason="needs a checkout"),
    pytest.mark.skipif(shutil.which("c++") is None, reason="needs a C++ compiler"),
]
COMPILER = """#!/bin/sh
case "$*" in
*--version*) cat version ;;
*" -c "*) c++ "$@" && { [ ! -e meanwhile.sh ] || sh meanwhile.sh; } ;;
*) exec c++ "$@" ;;
esac
"""


class Project:
    """A module of two small sources, which the project's ``BuildExt`` builds as pip does: in a new folder each time."""

    def __init__(self, script):
        self.script, self.sources, self.flags, self.builds = script, ["one.cpp", "two.cpp"], ["-O0"], 0

    def build(self):
        """Return the files that were translated or compiled."""
        from setuptools import Distribution, Extension

        before = self._products()
        module = Extension("small", self.sources.copy(), include_dirs=["my headers"], language="c++")
        module.extra_compile_args = self.flags
        command = self.script["BuildExt"](Distribution({"ext_modules": [module]}))
        self.builds += 1
        command.build_lib = command.build_temp = f"pip-{self.builds}"
        command.ensure_finalized()
        command.run()
        self.module = command.get_ext_fullpath("small")
        return {file.name for file, changed in self._products().items() if before.get(file) != changed}

    def answer(self):
        program = f"import ctypes; print(ctypes.CDLL('./{self.module}').one())"
        return int(subprocess.check_output([sys.executable, "-S", "-c", program]))

    def _products(self):
        return {file: file.stat().st_ctime_ns for file in (*Path().glob("build/**/*.o"), *Path().glob("small.cpp"))}


@pytest.fixture
def project(tmp_path, monkeypatch):
    pytest.importorskip("Cython")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "argv", ["setup.py"])
    monkeypatch.setattr(pytest.importorskip("setuptools"), "setup", lambda **_: None)
    monkeypatch.setenv("CXX", str(tmp_path / "compiler"))
    Path("compiler").write_text(COMPILER)
    Path("compiler").chmod(0o755)
    Path("version").write_text("1")
    Path("my headers").mkdir()
    Path("my headers/outer.hpp").write_text('#include "inner.hpp"\n')
    Path("my headers/inner.hpp").write_text("#define ANSWER 1\n")
    Path("one.cpp").write_text('#include "outer.hpp"\nextern "C" int one() { return ANSWER; }\n')
    Path("two.cpp").write_text("int two() { return 2; }\n")
    project = Project(runpy.run_path(str(SETUP)))
    assert project.build() == {"one.o", "two.o"}
    return project


def test_a_second_build_compiles_nothing(project):
    Path("one.cpp").touch()
    assert project.build() == set()
    assert project.answer() == 1


def test_a_changed_header_compiles_the_sources_that_include_it(project):
    header = Path("my headers/inner.hpp")
    header.write_text("#define ANSWER 2\n")
    os.utime(header, (1, 1))  # as after unpacking an archive
    assert project.build() == {"one.o"}
    assert project.answer() == 2


@pytest.mark.parametrize("change", ["flag", "CXXFLAGS", "CPATH", "compiler", "Python"])
def test_another_tool_or_flag_compiles_everything(project, change, monkeypatch):
    if change == "flag":
        project.flags = ["-O1"]
    elif change == "compiler":
        Path("version").write_text("2")
    elif change == "Python":
        monkeypatch.setattr(sys, "version", f"{sys.version} again")
    else:
        monkeypatch.setenv(change, "-DOTHER")
    assert project.build() == {"one.o", "two.o"}


def test_a_damaged_object_is_compiled_again(project):
    [damaged] = Path().glob("build/**/one.o")
    damaged.write_bytes(b"")
    assert project.build() == {"one.o"}
    assert project.answer() == 1


def test_an_edit_during_the_compilation_is_not_missed(project):
    Path("my headers/inner.hpp").write_text("#define ANSWER 2\n")
    Path("meanwhile.sh").write_text("cd my*; echo '#define ANSWER 3' > inner.hpp; touch -t 203701010000 inner.hpp")
    project.build()
    assert project.answer() == 2
    Path("meanwhile.sh").unlink()
    project.build()
    assert project.answer() == 3


@pytest.mark.long
def test_a_binding_is_translated_again_if_a_file_that_it_includes_has_changed(project):
    project.sources.append("small.pyx")
    Path("small.pyx").write_text('include "part.pxi"\n')
    Path("part.pxi").write_text("ANSWER = 1\n")
    assert project.build() == {"small.cpp", "small.o"}
    assert project.build() == set()
    Path("part.pxi").write_text("ANSWER = 2\n")
    assert project.build() == {"small.cpp", "small.o"}
