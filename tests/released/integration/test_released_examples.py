"""The examples of released versions run unchanged."""

import os
import re
import subprocess
import sys
import tarfile
from pathlib import Path

import pytest
from releases import RELEASED, RELEASES, unpacked

from ycsbpy.processes.child import python_environment

pytestmark = pytest.mark.long

TODAY = {path.read_bytes() for path in (Path(__file__).parents[3] / "examples").glob("*.py")}


def contents(release, pattern):
    """The release's examples whose paths match, by their paths."""
    with tarfile.open(RELEASED / release / "examples.tar.xz") as archive:
        files = [member for member in archive if member.isfile() and re.fullmatch(pattern, member.name)]
        return {member.name: archive.extractfile(member).read() for member in files}


def different_programs():
    """Each version of each program once. ``test_examples.py`` runs those of today."""
    first_with = {}
    for release in RELEASES:
        programs = contents(release, r"examples/\w+\.py")
        assert len(programs) >= 5
        for name, source in programs.items():
            first_with.setdefault(source, (release, name))
    return [place for source, place in first_with.items() if source not in TODAY]


def releases_with_a_new_plugin():
    first_with = {}
    for release in RELEASES:
        first_with.setdefault(frozenset(contents(release, r"examples/plugin/.*\.(py|toml)").items()), release)
    return list(first_with.values())


def python(folder, *arguments):
    environment = python_environment()
    environment["PYTHONPATH"] += os.pathsep + str(folder / "site")
    command = [sys.executable, "-P", *arguments]
    done = subprocess.run(command, capture_output=True, text=True, check=False, env=environment, cwd=folder)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.mark.parametrize(("release", "name"), different_programs())
def test_programs(release, name, tmp_path):
    path = unpacked(release, "examples", tmp_path) / name
    if path.stem == "grow_a_cluster":
        assert "\nbalanced\n10000 records are there" in python(tmp_path, path, "minicluster")
    else:
        assert " ops/s " in python(tmp_path, path)


@pytest.mark.parametrize("release", releases_with_a_new_plugin())
@pytest.mark.in_ci_with(release=RELEASES[:1])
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
