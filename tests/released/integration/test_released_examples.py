"""The examples of the last release run unchanged."""

import os
import re
import subprocess
import sys
import tarfile

import pytest
from releases import RELEASED, RELEASES, unpacked

from ycsbpy.processes.child import python_environment

pytestmark = pytest.mark.long

SMALL = ("-p", "recordcount=20", "-p", "operationcount=20")
with tarfile.open(RELEASED / RELEASES[-1] / "examples.tar.xz") as archive:
    PROGRAMS = [name for name in archive.getnames() if re.fullmatch(r"examples/\w+\.py", name)]


def python(folder, *arguments):
    environment = python_environment()
    environment["PYTHONPATH"] += os.pathsep + str(folder / "site")
    command = [sys.executable, "-P", *arguments]
    done = subprocess.run(command, capture_output=True, text=True, check=False, env=environment, cwd=folder)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.mark.parametrize("name", PROGRAMS)
def test_programs(name, tmp_path):
    path = unpacked(RELEASES[-1], "examples", tmp_path) / name
    if path.stem == "grow_a_cluster":
        assert "\nbalanced\n10000 records are there" in python(tmp_path, path, "minicluster")
    elif path.stem in ("moving_hot_range", "feeds"):  # a workload's file, and no program
        assert "Count: 20," in python(tmp_path, "-m", "ycsbpy", "run", "memory", "-P", path, "--target", "0", *SMALL)
    else:
        assert " ops/s " in python(tmp_path, path)


def test_the_plugin(tmp_path):
    plugin = unpacked(RELEASES[-1], "examples", tmp_path) / "examples" / "plugin"
    python(tmp_path, "-m", "pip", "install", "--no-deps", "--no-index", "--no-build-isolation", "--target=site", plugin)
    assert " passed" in python(tmp_path, "-m", "pytest", plugin / "tests")
    for phase in ("load", "run"):
        given = ("-P", "workloada", "-p", "workload=example-sessions", *SMALL)
        assert "Count: 20," in python(tmp_path, "-m", "ycsbpy", phase, "example-sqlite", *given, "-p", "sqlite.path=db")
