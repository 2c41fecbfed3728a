"""A sweep of a scenario that a release has begun is continued."""

import json

import pytest
from click.testing import CliRunner
from releases import unpacked

from ycsbpy.cli.app import app

LINE = "sweep -P scenario.py -p operationcount=50 --vary threadcount=1,2 --resume"


@pytest.fixture
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(unpacked("b6362a7", "scenario", tmp_path))
    return tmp_path / "sweep"


def test_it_is_continued_and_then_notices_another_module(folder):
    first = (folder / "threadcount=1.1.json").read_bytes()
    done = CliRunner().invoke(app, f"{LINE} --out sweep")
    assert done.exit_code == 0, done.output
    assert "1 of 2 runs" in done.output
    assert "several versions of ycsbpy" in " ".join(done.output.split())
    assert (folder / "threadcount=1.1.json").read_bytes() == first
    assert json.loads((folder / "sweep.json").read_text())["tables"] == {}
    (folder.parent / "helper.py").write_text("key = bytes\n")
    assert "has changed" in CliRunner().invoke(app, f"{LINE} --out sweep").output


def test_another_scenario_is_refused(folder):
    script = folder.parent / "scenario.py"
    script.write_text(script.read_text().replace('b"x"', 'b"y"'))
    assert "has changed" in CliRunner().invoke(app, f"{LINE} --out sweep --dry-run").output
