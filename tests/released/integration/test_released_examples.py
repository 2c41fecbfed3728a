"""The examples of released versions run unchanged."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
from releases import RELEASES, unpacked

from ycsbpy.processes.child import python_environment

pytestmark = [pytest.mark.long, pytest.mark.parametrize("release", RELEASES)]

TODAY = {path.read_bytes() for path in (Path(__file__).parents[3] / "examples").glob("*.py")}


def python(folder, *arguments):
    environment = python_environment()
    environment["PYTHONPATH"] += os.pathsep + str(folder / "site")
    command = [sys.executable, "-P", *arguments]
    done = subprocess.run(command, capture_output=True, text=True, check=False, env=environment, cwd=folder)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_programs(release, tmp_path):
    programs = sorted(unpacked(release, "examples", tmp_path).glob("examples/*.py"))
    assert len(programs) >= 5
    for path in programs:
        if path.read_bytes() in TODAY:  # test_examples.py runs it
            continue
        if path.stem == "grow_a_cluster":
            assert "\nbalanced\n10000 records are there" in python(tmp_path, path, "minicluster")
        else:
            assert " ops/s " in python(tmp_path, path)


def test_the_plugin(release, tmp_path):
    plugin = unpacked(release, "examples", tmp_path) / "examples" / "plugin"
    python(tmp_path, "-m", "pip", "install", "--no-deps", "--no-index", "--no-build-isolation", "--target=site", plugin)
    assert " passed" in python(tmp_path, "-m", "pytest", plugin / "tests")
    for phase in ("load", "run"):
        given = (
            "-P",
            "workloada",
            "-p",
            "workload=example-sessions",
            "-p",
            "recordcount=20",
            "-p",
            "operationcount=20",
        )
        assert "Count: 20," in python(tmp_path, "-m", "ycsbpy", phase, "example-sqlite", *given, "-p", "sqlite.path=db")
