"""The places that name the version agree."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from importlib.metadata import version
from pathlib import Path

import pytest

from ycsbpy.cli.system_info import version_lines

ROOT = Path(__file__).parents[2]
CHECKOUT = pytest.mark.skipif(not (ROOT / "setup.py").is_file(), reason="needs a checkout")
COMPILER = """#!/bin/sh
case "$*" in *libssl*) exit 1 ;; esac
c++ "$@" && c++ "$@"
"""
"""It compiles everything twice, as Clang does for a universal Python on macOS, and finds no OpenSSL."""


def test_the_changelog_begins_with_the_version() -> None:
    match = re.search(r"^## (\S+)", (ROOT / "CHANGELOG.md").read_text(), re.MULTILINE)
    assert match is not None
    assert version_lines()[0] == f"ycsbpy {match[1]}"
    assert version("ycsbpy") == match[1]


def test_the_images_in_the_manual_have_this_version() -> None:
    pages = [ROOT / "docs/reference/kubernetes.md", *(ROOT / "docs" / "kubernetes").iterdir()]
    tags = {tag for page in pages for tag in re.findall(r"ycsbpy:(\d[\d.]*)", page.read_text())}
    assert tags == {version("ycsbpy")}


@CHECKOUT
def test_a_missing_compiler_is_reported_in_one_sentence() -> None:
    pytest.importorskip("Cython")
    command = [sys.executable, "setup.py", "bdist_wheel"]
    ran = subprocess.run(command, cwd=ROOT, env={"PATH": ""}, capture_output=True, text=True, check=False)
    assert ran.returncode == 1
    assert ran.stdout == ""
    assert re.fullmatch(r"ycsbpy has to be compiled here: install a C\+\+23 compiler .*\.\n", ran.stderr)


@CHECKOUT
@pytest.mark.skipif(shutil.which("c++") is None, reason="needs a C++ compiler")
def test_wheels_are_not_built_without_openssl(tmp_path: Path) -> None:
    pytest.importorskip("Cython")
    compiler = tmp_path / "compiler"
    compiler.write_text(COMPILER)
    compiler.chmod(0o755)
    environment = os.environ | {"CXX": str(compiler), "YCSBPY_STATIC": "1", "YCSBPY_TLS": "1"}
    command = [sys.executable, "setup.py", "bdist_wheel"]
    ran = subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True, check=False)
    assert ran.returncode == 1
    assert ran.stderr.startswith("Wheels include OpenSSL: "), ran.stderr
