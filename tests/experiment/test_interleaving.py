"""``sweep --interleave`` without processes: what it refuses, and its verdicts on planted totals."""

import csv
import io
import json
import shlex
import xml.etree.ElementTree as ET
from dataclasses import replace

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.experiment.pair_runner import PairRunner
from ycsbpy.experiment.turns import SideResult
from ycsbpy.measure.count_types import ClientLoad
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.processes.process_tree import ResourceUsage
from ycsbpy.runner.phase_turns import TurnTimes
from ycsbpy.runner.stop import MEASURED

REDIS = "'redis://127.0.0.1:${SWEEP_PORT}' -P workloada"
SIDES = f"{REDIS} --server false --vary env.build=old,new"


def invoke(words):
    return CliRunner().invoke(app, shlex.split(words))


@pytest.mark.parametrize(
    ("words", "named"),
    [
        ("memory -P workloada --vary threads=1,2 --interleave", "stores that the sweep starts"),
        (f"{REDIS} --server false --vary env.build=a,b,c --interleave", "two sides"),
        (f"{REDIS} --server false --vary threads=1,2 --vary fieldlength=1,2 --interleave", "two sides"),
        (f"{SIDES} --interleave --target 100", "target"),
        (f"{SIDES} --interleave -p stages=1s:100", "stages"),
        (f"{SIDES} --interleave --slo 'p99<1ms'", "slo"),
        (f"{SIDES} --interleave --fail-on 'p99.9 +5%'", "READ.p50, READ.p99, UPDATE.p50"),
        (f"{SIDES} --interleave --capacity --slo 'p99<1ms'", "--capacity"),
        (f"{SIDES} --interleave --workers 2", "--workers"),
        (f"{SIDES} --interleave --repeat 4", "--repeat 5"),
        (f"{SIDES} --interleave --duration 0.1", "0.2 s"),
        (f"{SIDES} --interleave -p measurement.output_file=x", "write no measurements"),
        (f"{SIDES} --fail-on 'cpu +5%'", "have only"),
        (f"{SIDES} --fail-on 'SCAN.p99 +5%'", "have only"),
        (f"{SIDES} --fail-inconclusive", "needs a condition"),
        (f"{SIDES} --vary env.port=1,2", "SWEEP_PORT"),
        (f"{REDIS} --vary threads=1,2", "needs --server"),
        ("redis://127.0.0.1:1 -P workloada --server false --repeat 2", "only address"),
        ("'redis://db.invalid:${SWEEP_PORT}' -P workloada --server false --repeat 2", "only address"),
        ("memory -P workloada --vary threads=1,2 --junit gate.xml", "compare servers"),
        ("memory -P workloada --vary go-ycsb=a,b", "go:memory"),
    ],
)
def test_refusals_have_one_line(words, named):
    result = invoke(f"sweep {words} --dry-run")
    assert (result.exit_code, len(result.stderr.splitlines())) == (2, 1)
    assert named in result.stderr


@pytest.mark.parametrize(
    ("arguments", "runs"),
    [({}, 1), ({"fail_on": "rate -99%"}, 3), ({"fail_on": "rate -99%", "repeat": 1}, 1)],
)
def test_a_gate_has_enough_runs_to_measure_the_noise(arguments, runs):
    sides = {"vary": {"env.build": ["old", "new"]}, "before": lambda values: None}
    small = {"recordcount": 5, "operationcount": 5}
    result = ycsbpy.sweep("workloadc", database="memory", quiet=True, **sides, **small, **arguments)
    assert [len(side.points) for side in result.variants] == [runs, runs]


@pytest.mark.parametrize("line", ["server=touch x", "go-ycsb=.", "vary=go-ycsb=a,b"])
def test_no_file_can_run_code(tmp_path, line):
    (tmp_path / "shared.properties").write_text(line)
    assert invoke(f"sweep memory -P workloada -P {tmp_path}/shared.properties --repeat 2 --dry-run").exit_code == 2


def test_an_exported_variable_keeps_its_meaning(tmp_path, monkeypatch):
    monkeypatch.setenv("SWEEP_DATA", str(tmp_path))
    flags = "-P workloadc -p 'sqlite.db=${SWEEP_DATA}/mine.db' -p recordcount=5 -p operationcount=5"
    assert invoke(f"sweep sqlite {flags} --repeat 2 --out {tmp_path}/out").exit_code == 0
    assert (tmp_path / "mine.db").exists()
    assert invoke(f"sweep {SIDES} --dry-run").exit_code == 2


def test_each_run_has_a_new_store_and_its_report_has_the_text_as_written(tmp_path):
    given = {"database": "sqlite", "sqlite.db": "${SWEEP_DATA}/db", "recordcount": 5, "operationcount": 20}
    before = f'test -z "$(ls -A "$SWEEP_DATA")" && echo "$SWEEP_DATA" >> {tmp_path}/folders'
    result = ycsbpy.sweep("workloadd", repeat=2, out=tmp_path / "out", before=before, quiet=True, **given)
    folders = (tmp_path / "folders").read_text().split()
    assert (result.exit_code, len(set(folders))) == (0, 2)
    assert all(folder.startswith(str(tmp_path / "out")) for folder in folders)
    assert not any(path.is_dir() for path in (tmp_path / "out").iterdir())
    assert {ycsbpy.read_document(point.file).config["sqlite.db"] for point in result.points} == {"${SWEEP_DATA}/db"}


ALL_SAME = dict.fromkeys(("rate", "cpu", "READ.p50", "READ.p99", "written"), "SAME")


def verdicts(result):
    [comparison] = result.comparisons
    return {row.name: row.change.speed.name for row in comparison.rows}


@pytest.mark.parametrize(
    ("figure", "row", "gate", "change"),
    [
        ("active", "rate", "rate -1%", -0.03),
        ("p50", "READ.p50", "p50 +1%", 0.03),
        ("p99", "READ.p99", "READ.p99 +1%", 0.03),
    ],
)
def test_a_small_slowdown_shows_through_a_large_drift_in_every_output(planted, tmp_path, figure, row, gate, change):
    planted.new[figure] = 1 / (1 + change) if row == "rate" else 1 + change
    result = planted.sweep(fail_on=gate, junit_file=tmp_path / "junit.xml")
    assert (result.exit_code, verdicts(result)) == (5, ALL_SAME | {row: "SLOWER"})
    assert [one.values for one in result.best] == [{"env.build": "old"}] * (row == "rate")
    *_, new = csv.DictReader(io.StringIO(result.to_csv()))
    assert (float(new[f"{row}_change"]), new[f"{row}_verdict"]) == (change, "slower")
    assert ET.parse(tmp_path / "junit.xml").find("testsuite").get("failures") == "1"
    assert all(f"{change:+.1%}" in text for text in (str(result), result.to_markdown(), planted.page))
    assert row in result.table()[0]
    assert max(map(len, str(result).splitlines())) <= 80


def test_the_throughput_keeps_a_third_of_the_error_budget(planted):
    [comparison] = planted.sweep().comparisons
    levels = {row.name: row.change._significance_level for row in comparison.rows if row.name != "written"}
    assert (levels["rate"], sum(levels.values())) == pytest.approx((0.05 / 3, 0.05))


@pytest.mark.parametrize(("operations", "unknown"), [(199, ["p99"]), (20, ["p99"]), (19, ["p50", "p99"])])
def test_few_operations_in_one_pair_widen_the_interval_of_a_percentile(planted, operations, unknown):
    planted.operations_by_repetition = {3: operations}
    result = planted.sweep(repeat=6, fail_on="p99 +10%")
    assert all(result.comparisons[0].row(f"READ.{rank}").change.high < 3 for rank in unknown)
    assert (result.exit_code, verdicts(result)) == (6, ALL_SAME | {f"READ.{rank}": "UNKNOWN" for rank in unknown})
    assert sum("raise --duration" in note for note in result.notes) == len(unknown)


@pytest.mark.parametrize(
    ("clients", "whole", "verdict"), [(1, 1, "FASTER"), (2, 1, "UNKNOWN"), (2, 0.9, "FASTER"), (2, 1.1, "UNKNOWN")]
)
def test_unequal_clients_need_both_measures_of_the_throughput(planted, clients, whole, verdict):
    planted.new |= {"active": 0.8, "clients": clients, "whole": whole}
    result = planted.sweep(fail_on="rate -5%")
    assert (verdicts(result)["rate"], result.exit_code) == (verdict, 6 * (whole > 1))


def test_background_work_fails_a_gate_on_cpu(planted):
    planted.new["cpu"] = 1.05
    assert (planted.sweep(fail_on="rate -1%").exit_code, planted.sweep(fail_on="cpu +2%").exit_code) == (0, 5)


@pytest.mark.parametrize("gate", ["rate -5%", "p50 +5%"])
@pytest.mark.parametrize("limit", ["engine", "python"])
def test_a_limited_client_passes_no_gate_on_throughput_or_latency(planted, gate, limit):
    planted.new["cpu"] = 1.05
    if limit == "engine":
        planted.client_load = ClientLoad(1, 0.9, 0)
    else:
        planted.problems = (make_problem(ProblemKind.DELAYED_BY_PYTHON, "clients waited for the GIL"),)
    result = planted.sweep(fail_on=gate)
    expected = dict.fromkeys(ALL_SAME, "UNKNOWN") | {"cpu": "SLOWER", "written": "SAME"}
    assert (result.exit_code, verdicts(result)) == (6, expected)
    assert [problem.kind for problem in result.problems] == ["inconclusive", "limited_by_the_client"]


def test_more_written_bytes_are_shown_and_can_be_gated_but_are_not_slower(planted, tmp_path):
    planted.new["written"] = 4
    result = planted.sweep(junit_file=tmp_path / "junit.xml")
    assert (result.exit_code, verdicts(result)) == (0, ALL_SAME | {"written": "UNKNOWN"})
    for text in (str(result), result.to_markdown(), result.to_csv(), planted.page.partition("<body")[2]):
        assert ("higher" in text, "slower" in text) == (True, False)
    assert ET.parse(tmp_path / "junit.xml").find("testsuite").get("failures") == "0"
    assert [planted.sweep(fail_on=f"written +{limit}%").exit_code for limit in (250, 350)] == [5, 0]


def test_uncounted_writes_pass_no_gate(planted):
    planted.written_bytes = 0
    result = planted.sweep()
    assert ("written" in verdicts(result), "written" in " ".join(result.notes)) == (False, False)
    assert planted.sweep(fail_on="written +5%").exit_code == 6


def test_a_failure_ends_the_row_and_passes_no_gate(planted):
    planted.sweep()
    planted.error = ClusterError("it crashed")
    result = planted.sweep(repeat=20, fail_on="rate -50%")
    assert (result.exit_code, len(result.points), verdicts(result)) == (4, 11, {})


def test_a_pair_whose_operations_failed_is_tried_again(planted, monkeypatch):
    async def run_in_turns(_runner, sides, _repeats):
        phase = replace(planted.report.phases[-1], stopped_by=MEASURED)
        document = replace(planted.report, phases=(phase,), problems=planted.problems)
        return [SideResult(document, TurnTimes(10**9, 10**9), ResourceUsage(10**9, 0)) for _ in sides]

    async def has_table(*_):
        return True

    monkeypatch.undo()
    monkeypatch.setattr(PairRunner, "_start_store", has_table)
    monkeypatch.setattr(PairRunner, "_run_in_turns", run_in_turns)
    planted.problems = (make_problem(ProblemKind.OPERATIONS_FAILED, "7 of 9", 1),)
    result = planted.sweep()
    assert (result.exit_code, "7 of 9" in str(result.problems[0])) == (1, True)
    planted.problems = ()
    result = planted.sweep()
    assert (result.exit_code, len(result.points)) == (0, 10)


@pytest.mark.parametrize(("late", "attempts", "kinds"), [(0, 5, []), (2, 7, []), (4, 8, ["busy_machine"])])
def test_a_pair_is_repeated_at_most_twice_if_the_sweep_was_late(planted, late, attempts, kinds):
    planted.late_attempts = late
    result = planted.sweep()
    assert (len(planted.first_sides), [problem.kind for problem in result.problems]) == (attempts, kinds)
    assert [note.split()[0] for note in result.notes if "repeats" in note] == [str(attempts - 5)] * bool(late)


@pytest.mark.parametrize(("start_s", "is_named"), [(1.9, False), (7, True)])
def test_a_gap_between_the_starts_is_named(planted, start_s, is_named):
    planted.new["start"] = start_s
    assert any(note.startswith("new took up to 6.0 s longer") for note in planted.sweep().notes) == is_named


def test_several_rows_have_the_worst_verdict_as_headline_and_numbers_in_the_csv_file(planted):
    planted.new["active"] = 1.1
    result = planted.sweep(vary={"env.build": "old,new", "recordcount": "55000,66000"})
    assert "new: slower in 2 of 2 rows" in planted.page.partition("</h1>")[0]
    assert [row["recordcount"] for row in csv.DictReader(io.StringIO(result.to_csv()))] == ["55000", "66000"] * 2


def test_resuming_adds_whole_pairs_with_a_random_first_side(planted):
    planted.sweep()
    (planted.folder / "env.build=new.2.json").unlink()
    [row] = planted.sweep(repeat=30)._paired_rows
    assert (len(planted.first_sides), len(row.changes("rate")), len(set(planted.first_sides))) == (31, 30, 2)
    for changed in ({"server": "true"}, {"duration": 1}):
        with pytest.raises(UsageError, match="other settings"):
            planted.sweep(**changed)


def test_no_rate_that_includes_the_pauses_is_saved(planted, tmp_path):
    old, new = (variant.points[0].file for variant in planted.sweep().variants)
    saved = json.loads((planted.folder / "env.build=old.1.json").read_text())
    assert (saved["phases"], saved["events"]) == ([], [])
    assert [invoke(words).exit_code for words in (f"compare {old} {new}", f"report {old} -o {tmp_path}/a")] == [2, 2]
    assert invoke(f"report {planted.folder} -o {tmp_path}/again.html").exit_code == 0


@pytest.mark.parametrize("fail_inconclusive", [False, True])
def test_the_first_line_names_the_gates_that_are_not_proven(planted, fail_inconclusive):
    planted.client_load = ClientLoad(1, 1.0, 0.0)
    gates = ["cpu +5%", "rate -1%", "p99 +20%"]
    result = planted.sweep(fail_on=gates, fail_inconclusive=fail_inconclusive)
    assert result.exit_code == 6 * fail_inconclusive
    for text in (str(result), result.to_markdown()):
        assert [gate in text.splitlines()[0] for gate in gates] == [False, True, True]


def test_a_folder_keeps_the_gates_of_its_latest_command(planted):
    planted.new["cpu"] = 1.2
    for gate, state in (("cpu +0.00001%", "failed"), ("cpu +50%", "passed")):
        planted.sweep(fail_on=gate)
        page = planted.page
        (planted.folder / "sweep.html").unlink()
        report = invoke(f"report {planted.folder}")
        assert (report.exit_code, f"gate '{gate}': {state}" in report.output, planted.page) == (0, True, page)
