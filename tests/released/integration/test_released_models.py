"""The sweeps and reports of shipped models stay usable, however the models' files change."""

import json
import re

import pytest
from click.testing import CliRunner
from releases import give_tpcb_new_parameters, unpacked

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.config.builtin_workloads import builtin_scenario_paths

pytest.importorskip("asyncpg")

SIZES = {"tpcb": "-p recordcount=40", "oltp": "-p recordcount=40 -p point_selects=3 -p range_size=5"}
ARCHIVES = {"5c4d0ef7": "model-sweeps", "8416b153": "servers"}


def sweep_folder(release, model, tmp_path):
    return unpacked(release, ARCHIVES[release], tmp_path / release) / f"postgresql.{model}.sweep"


def dry_sweep(folder, model, more=""):
    """The address is among the settings, so this is a dry run with the one that the release had."""
    url = json.loads((folder / "threadcount=1.1.json").read_text())["environment"]["arguments"][1]
    line = f"sweep {url} -P {model} {SIZES[model]} -p operationcount=10 --vary threadcount=1,2 --dry-run {more}"
    line += f" --resume --out {folder}"
    return " ".join(CliRunner().invoke(app, line.split()).output.split())


def differences(*reports):
    return [line for line in ycsbpy.compare(*map(str, reports)).warnings if "the runs differ" in line]


@pytest.mark.parametrize("release", ARCHIVES)
@pytest.mark.parametrize("model", SIZES)
def test_a_sweep_is_continued(release, model, tmp_path):
    assert "1 of 2 runs" in dry_sweep(sweep_folder(release, model, tmp_path), model)


@pytest.mark.parametrize("release", ARCHIVES)
def test_a_new_parameter_refuses_a_sweep_only_with_another_value(release, tmp_path, monkeypatch):
    folder = sweep_folder(release, "tpcb", tmp_path)
    give_tpcb_new_parameters(monkeypatch, tmp_path)
    assert "1 of 2 runs" in dry_sweep(folder, "tpcb")
    refusal = dry_sweep(folder, "tpcb", "-p padding=5")
    assert "(padding was 0 and is 5 now)" in refusal
    assert re.search(r"drop .* --table sweep_\w+_1, and then write another --out", refusal)


@pytest.mark.parametrize("model", SIZES)
def test_the_reports_of_two_files_with_the_same_work_do_not_differ(model, tmp_path):
    assert not differences(*(sweep_folder(release, model, tmp_path) / "threadcount=1.1.json" for release in ARCHIVES))


def test_a_parameter_that_an_old_report_lacks_had_its_default(tmp_path):
    old = unpacked("5c4d0ef7", "servers", tmp_path / "old") / "postgresql.oltp.json"
    new = unpacked("8416b153", "servers", tmp_path / "new") / "postgresql.oltp.json"
    assert "the runs differ in tables: 1, 2" in differences(old, new)


def test_a_changed_copy_of_a_model_is_another_scenario(tmp_path):
    (tmp_path / "economy.py").write_text(builtin_scenario_paths()["economy"].read_text() + "# changed\n")
    for name, model in (("old", "economy"), ("new", tmp_path / "economy.py")):
        line = f"run memory -P {model} -p recordcount=9 -p operationcount=9 --json {tmp_path}/{name}.json"
        assert CliRunner().invoke(app, line.split()).exit_code == 0
    [difference] = differences(tmp_path / "old.json", tmp_path / "new.json")
    assert "scenario.checksum" in difference
