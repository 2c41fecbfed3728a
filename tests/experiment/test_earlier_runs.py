"""A sweep measures. Only ``--resume`` uses the runs of an earlier command."""

import re
import shlex

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.errors import UsageError
from ycsbpy.experiment import library
from ycsbpy.experiment.legacy import legacy_settings_checksums

LINE = "sweep memory -P workloadc -p recordcount=5 -p operationcount=5 --vary threads=1,2"
SMALL = {"database": "memory", "recordcount": 5, "operationcount": 5, "quiet": True}


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def invoke(flags=""):
    return CliRunner().invoke(app, shlex.split(f"{LINE} {flags}"))


def contents(folder):
    return {file.name: file.read_bytes() for file in folder.iterdir()}


def test_the_same_command_measures_again_in_a_new_folder(tmp_path):
    outputs = [invoke("--before 'echo >> runs'").output for _ in range(2)]
    folders = {re.search(r"the folder (\S+)", output)[1] for output in outputs}
    assert folders == {folder.name for folder in tmp_path.glob("sweep-*")}
    assert (len(folders), len((tmp_path / "runs").read_text())) == (2, 4)


@pytest.mark.parametrize("flags", ["", "--repeat 2", "--dry-run", "-p fieldcount=1"])
def test_a_folder_with_runs_is_refused_and_stays_as_it_is(tmp_path, flags):
    assert invoke("--out out").exit_code == 0
    before = contents(tmp_path / "out")
    refusal = invoke(f"--out out {flags}")
    assert (refusal.exit_code, "--resume" in refusal.output, contents(tmp_path / "out")) == (2, True, before)


def test_a_folder_whose_runs_could_not_be_made_needs_no_resume():
    failed = invoke("--out 'my out' --before false")
    assert (failed.exit_code, "--resume --out 'my out'" in " ".join(failed.output.split())) == (1, True)
    mended = invoke("--out 'my out' --before true")
    assert (mended.exit_code, "--resume" in mended.output) == (0, False)


def test_resume_needs_the_folder(tmp_path):
    refusal = invoke("--resume")
    assert (refusal.exit_code, "--out" in refusal.output, contents(tmp_path)) == (2, True, {})
    with pytest.raises(UsageError, match="--out"):
        ycsbpy.sweep("workloadc", repeat=2, resume=True, **SMALL)


def test_resume_begins_a_sweep_and_adds_only_new_values_and_repetitions():
    def runs_made(values, **more):
        made = []
        result = ycsbpy.sweep("workloadc", vary={"threads": values}, out="out", before=made.append, **more, **SMALL)
        assert result.exit_code == 0
        return sorted(each["threadcount"] for each in made), len(result.points)

    assert runs_made([1], resume=True) == (["1"], 1)
    assert runs_made([1, 2], resume=True, repeat=2) == (["1", "2", "2"], 4)
    assert runs_made([1, 2], resume=True, repeat=2) == ([], 4)
    with pytest.raises(UsageError, match="has 4 runs"):
        runs_made([3])


@pytest.mark.parametrize(
    ("arguments", "is_same"), [({"ingest": True}, True), ({"properties": {"load.ingest": True}}, True), ({}, False)]
)
def test_the_settings_of_a_sweep_that_0_14_began_with_ingest_are_recognised(monkeypatch, arguments, is_same):
    stored = "04200e38"  # what 0.14.0 computed for this call with ingest=True

    async def list_checksums(plan, *_, **__):
        return legacy_settings_checksums(plan, plan.cases[0])

    monkeypatch.setattr(library, "run_sweep", list_checksums)
    checksums = ycsbpy.sweep("workloadc", vary={"threadcount": [1]}, recordcount=5, operationcount=5, **arguments)
    assert (stored in checksums) == is_same
