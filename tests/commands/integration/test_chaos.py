"""``ycsbpy chaos`` on a playground."""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING

import pytest
from click.testing import CliRunner

from ycsbpy.cli.app import app

if TYPE_CHECKING:
    from pathlib import Path


@pytest.mark.release
@pytest.mark.parametrize("seed", [pytest.param(1, marks=pytest.mark.real), pytest.param(2, marks=pytest.mark.release)])
@pytest.mark.parametrize("more", [[], ["--transactions"]])
@pytest.mark.in_ci_with(more=[["--transactions"]])
def test_all_answers_are_consistent_while_stores_fail(
    seed: int, more: list[str], tmp_path: Path, playground_flags: list[str]
) -> None:
    report = tmp_path / "report.json"
    flags = [*playground_flags, "--seconds", "25", "--seed", str(seed), "--json", str(report), *more]
    result = CliRunner().invoke(app, ["chaos", *flags])
    assert result.exit_code == 0, result.output
    refused = "could not cut connections: the system does not allow it"  # in a container without CAP_SYS_PTRACE
    assert "chaos: could not" not in result.stderr.replace(refused, "").replace("could not kill: TiUP cannot", "")
    assert len(re.findall("^chaos: ", result.stderr, re.MULTILINE)) >= 3
    written = json.loads(report.read_text())
    assert written["phases"][0]["accounting"]["ok"] > 100
    assert len(written["proofs"]) == (4 if more else 3)
    faults = [event["text"] for event in written["events"] if event["kind"] == "fault"]
    assert faults == re.findall("^chaos: .*$", result.stderr, re.MULTILINE)


@pytest.mark.long
def test_raw_calls_are_checked_too(tmp_path: Path) -> None:
    """A short run, because only a release runs the long one without transactions."""
    report = tmp_path / "report.json"
    flags = ["--backend", "minicluster", "--seconds", "5", "--records", "100", "--threads", "4", "--seed", "1"]
    result = CliRunner().invoke(app, ["chaos", *flags, "--json", str(report)])
    assert result.exit_code == 0, result.output
    assert len(json.loads(report.read_text())["proofs"]) == 3


@pytest.mark.long
def test_a_run_without_a_fault_fails(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ycsbpy.databases.tikv.chaos._FAULT_KINDS", ("cut connections",))
    monkeypatch.setattr("ycsbpy.databases.tikv.chaos.cut_connections", lambda _: 0)
    flags = ["--backend", "minicluster", "--seconds", "5", "--records", "20", "--threads", "2"]
    result = CliRunner().invoke(app, ["chaos", *flags, "--json", str(tmp_path / "report.json")])
    assert result.exit_code == 1, result.output
    [problem] = [one for one in json.loads((tmp_path / "report.json").read_text())["problems"] if one["exit_code"]]
    assert (problem["kind"], "no fault" in problem["text"]) == ("not_proven", True)
