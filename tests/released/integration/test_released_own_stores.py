"""The sweeps of a release that started their own stores keep their verdicts, and those without turns are continued."""

import csv
import json
import shutil
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner
from releases import unpacked

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.commands.html_report import read_sweep, write_functions_csv
from ycsbpy.experiment import executed_code
from ycsbpy.report.interleaved_result import InterleavedResult
from ycsbpy.report.sweep.state import SweepState

needs_linux = pytest.mark.skipif(sys.platform != "linux", reason="it needs Linux")
needs_redis = pytest.mark.skipif(not shutil.which("redis-server"), reason="redis-server is not in PATH")

# A folder has a checksum of its server's command, so these must stay as the release got them.
REDIS = 'redis-server --bind 127.0.0.1 --port $SWEEP_PORT --dir "$SWEEP_DATA" --save ""'
INTERLEAVED_SERVER = f"{REDIS} --appendonly yes --appendfsync $SWEEP_FSYNC"
PLAIN_SERVER = f"{REDIS} --appendonly $SWEEP_AOF"


@pytest.fixture(autouse=True, params=["e1329192"])
def in_released_files(request, tmp_path, monkeypatch):
    monkeypatch.chdir(unpacked(request.param, "sweeps", tmp_path))
    yield
    for plugin in ("old_store", "new_store"):
        sys.modules.pop(plugin, None)


def command(*arguments, exit_code=0):
    done = CliRunner().invoke(app, arguments, catch_exceptions=False)
    assert done.exit_code == exit_code, done.output
    return " ".join(done.output.split())


def result_in(folder):
    return read_sweep(Path(folder), SweepState.read(Path(folder)))


def reports_in(folder):
    return {path: path.read_bytes() for path in Path(folder).glob("*=*.json")}


def stored_arguments(folder):
    """The command line that resumes a folder, with the command of ``--server``, which a report hides."""
    arguments = json.loads(next(iter(reports_in(folder).values())))["environment"]["arguments"]
    server = INTERLEAVED_SERVER if "--interleave" in arguments else PLAIN_SERVER
    return [server if word == "…" else word for word in arguments] + ["--resume"]


def verdicts_of(result):
    """Up to 0.14.0, a sweep without turns compared only the throughput and the metrics of its gate."""
    has_turns = isinstance(result, InterleavedResult)
    return {
        "exit_code": result.exit_code,
        "problems": [problem.kind for problem in result.problems],
        "runs": {variant.name: len(variant.points) for variant in result.variants},
        "best": [variant.name for variant in result.best],
        "comparisons": [
            [*each.old, *each.new, {row.name: row.change.speed.value for row in each.rows if has_turns or not row.rank}]
            for each in result.comparisons
        ],
    }


def released_verdicts(folder):
    return json.loads(Path("verdicts.json").read_text())[folder]


def csv_rows(path):
    return list(csv.DictReader(Path(path).read_text().splitlines()))


@pytest.mark.parametrize(
    ("folder", "verdict"),
    [
        ("interleaved", "always: slower"),
        ("interleaved-killed", "4 of 12 runs"),
        ("server-killed", "2 of 12 runs"),
        ("plugins-killed", "1 of 4 runs"),
    ],
)
def test_a_folder_opens_with_the_verdicts_of_the_release(folder, verdict):
    reports = reports_in(folder)
    released = released_verdicts(folder)
    if folder.startswith("interleaved"):  # corrected: its turns hid waits, and written bytes prove no change of speed
        released["problems"].append("unequal_runs")
        for *_, rows in released["comparisons"]:
            if rows.get("written") in ("slower", "faster"):
                rows["written"] = "inconclusive"
    assert verdicts_of(result_in(folder)) == released
    assert verdict in command("report", folder)
    assert verdict in Path(folder, "sweep.html").read_text()
    assert reports_in(folder) == reports


def test_an_interleaved_sweep_keeps_its_figures_and_intervals():
    command("report", "interleaved", "--csv", "now.csv")
    released = csv_rows("interleaved/sweep.csv")
    released[-1]["written_verdict"] = "higher"  # corrected: written bytes prove no change of speed
    assert [{name: row[name] for name in released[0]} for row in csv_rows("now.csv")] == released


@needs_linux
@pytest.mark.parametrize("folder", ["interleaved", "interleaved-killed"])
def test_pairs_whose_turns_hid_waits_pass_no_gate_and_get_no_new_ones(folder):
    reports = reports_in(folder)
    refusal = command(*stored_arguments(folder), exit_code=2)
    assert ("0.12.0" in refusal, "another --out" in refusal, reports_in(folder)) == (True, True, reports)


@pytest.mark.parametrize(
    ("folder", "runs"),
    [pytest.param("server-killed", 12, marks=[needs_linux, needs_redis, pytest.mark.long]), ("plugins-killed", 4)],
)
def test_a_killed_sweep_without_turns_is_continued(folder, runs):
    reports = reports_in(folder)
    assert f"{len(reports)} of {runs} runs are in the folder" in command(*stored_arguments(folder))
    assert reports.items() <= reports_in(folder).items()
    result = result_in(folder)
    assert [ycsbpy.read_document(point.file).phases[0].accounting.ok for point in result.points] == [50] * runs
    assert [[*each.old, *each.new] for each in result.comparisons] == [
        sides for *sides, _ in released_verdicts(folder)["comparisons"]
    ]


of_0_13 = pytest.mark.parametrize("in_released_files", ["6ced4072"], indirect=True)


@of_0_13
@pytest.mark.parametrize("folder", ["functions", "turns-killed", "plugins-killed"])
def test_drained_turns_open_with_the_verdicts_of_their_release(folder):
    assert verdicts_of(result_in(folder)) == released_verdicts(folder)


@of_0_13
def test_sampled_functions_keep_their_changes():
    command("report", "functions", "--csv", "now.csv")
    released = csv_rows("functions/sweep.csv")
    assert [{name: row[name] for name in released[0]} for row in csv_rows("now.csv")] == released
    write_functions_csv(result_in("functions"), "now.csv")
    released = csv_rows("functions/functions.csv")
    assert (released[0]["name"], csv_rows("now.csv")[: len(released)]) == ("planted_work", released)


@of_0_13
@needs_linux
@pytest.mark.long
@pytest.mark.parametrize(("folder", "runs"), [("turns-killed", 10), ("plugins-killed", 4)])
def test_a_killed_sweep_is_continued_only_with_the_plugins_that_it_has_executed(folder, runs):
    reports, source = reports_in(folder), Path("old_store.py").read_text()
    Path("old_store.py").write_text(f"{source}# edited")
    assert "old_store.py has changed" in command(*stored_arguments(folder), exit_code=2)
    Path("old_store.py").write_text(source)
    command(*stored_arguments(folder))
    assert (reports.items() <= reports_in(folder).items(), len(result_in(folder).points)) == (True, runs)


@of_0_13
@needs_linux
def test_a_finished_sweep_keeps_its_gates_result_until_its_server_changes(monkeypatch):
    digest = executed_code._digest

    def without_system_files(path):  # the release ran with another machine's C library
        return digest(path) if path.resolve().is_relative_to(Path.cwd()) else ""

    monkeypatch.setattr(executed_code, "_digest", without_system_files)
    arguments = ["sh start.sh" if word == INTERLEAVED_SERVER else word for word in stored_arguments("functions")]
    assert "gate 'cpu +5%': failed" in command(*arguments, exit_code=5)
    Path("start.sh").write_text("exit 1")
    assert "start.sh has changed" in command(*arguments, exit_code=2)


@pytest.mark.parametrize(
    ("in_released_files", "folder", "gate"),
    [
        ("059bea54", "gate-failed", "rate -10%"),
        ("059bea54", "gate-passed", "rate -99%"),
        ("61359fa8", "gate-inconclusive", "rate -99.5%"),
    ],
    indirect=["in_released_files"],
)
def test_a_folder_keeps_its_gate_and_the_verdict(folder, gate):
    assert verdicts_of(result_in(folder)) == released_verdicts(folder)
    assert f"gate '{gate}': {folder.removeprefix('gate-')}" in command("report", folder)


@pytest.mark.parametrize("in_released_files", ["61359fa8"], indirect=True)
def test_a_suite_keeps_the_workload_that_it_has_skipped():
    assert verdicts_of(result_in("suite")) == released_verdicts("suite")
    assert "workload E" in command("report", "suite")
