"""``sweep --interleave`` without processes: what it refuses, its schedule, and its verdicts on planted totals."""

import csv
import io
import json
import shlex
import xml.etree.ElementTree as ET
from collections import Counter
from dataclasses import replace
from itertools import pairwise

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.experiment.pair_runner import PairRunner
from ycsbpy.experiment.turns import SideError, SideResult, _schedule, seconds_within
from ycsbpy.measure.count_types import ClientLoad
from ycsbpy.processes.process_tree import ResourceUsage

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
        (f"{SIDES} --interleave --fail-on 'p99 +5%'", "distorts latencies"),
        (f"{SIDES} --interleave --capacity --slo 'p99<1ms'", "--capacity"),
        (f"{SIDES} --interleave --workers 2", "--workers"),
        (f"{SIDES} --interleave --repeat 4", "--repeat 5"),
        (f"{SIDES} --interleave --duration 0.1", "0.2 s"),
        (f"{SIDES} --interleave -p measurement.output_file=x", "distorts latencies"),
        (f"{SIDES} --fail-on 'cpu +5%'", "compares only"),
        (f"{SIDES} --fail-on 'SCAN.p99 +5%'", "compares only"),
        (f"{SIDES} --fail-inconclusive", "needs a condition"),
        (f"{SIDES} --vary env.port=1,2", "SWEEP_PORT"),
        (f"{REDIS} --vary threads=1,2", "needs --server"),
        ("redis://127.0.0.1:1 -P workloada --server false --repeat 2", "only address"),
        ("'redis://db.invalid:${SWEEP_PORT}' -P workloada --server false --repeat 2", "only address"),
        ("memory -P workloada --vary threads=1,2 --markdown", "compare servers"),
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


@pytest.mark.parametrize("limit_s", [0.4, 0.5, 6, 61.3])
def test_both_sides_get_equal_time_with_the_same_centre(limit_s):
    turns = _schedule(100, limit_s)
    seconds, moments = Counter(), Counter()
    for (_, began), (side, ended) in pairwise([(None, 100), *turns]):
        seconds[side] += ended - began
        moments[side] += (ended - began) * (began + ended) / 2
    assert (seconds[0], seconds[1], moments[0]) == pytest.approx((limit_s / 2, limit_s / 2, moments[1]))


def test_only_turns_within_the_phase_count():
    assert seconds_within([(0, 2), (3, 4), (5, float("inf"))], 1, 7) == 4


@pytest.fixture(scope="module")
def report(tmp_path_factory):
    file = tmp_path_factory.mktemp("side") / "run.json"
    words = f"run memory -P workloadc -p recordcount=10 -p operationcount=0 --duration 0.2 --json {file}"
    assert invoke(words).exit_code == 0
    return ycsbpy.read_document(str(file))


class PlantedPairs:
    """Replaces the processes of a pair. The new side needs ``slowdown`` times the time, and ``cpu`` times the CPU."""

    def __init__(self, report, folder):
        self.report, self.folder, self.first_sides = report, folder, []
        self.slowdown = self.cpu = 1.0
        self.written_bytes, self.client_load, self.error = 10**10, None, None

    async def run_pair(self, runs):
        if self.error:
            raise SideError(0, self.error)
        self.first_sides.append(runs[0].case.name)
        return [self.side(run) for run in runs]

    def side(self, run):
        is_new = run.case.varied_settings["env.build"] == "new"
        phase = replace(self.report.phases[-1], client_load=self.client_load)
        drift, noise = 1 + run.repetition % 3 / 2, 1 + is_new * (run.repetition % 5 - 2) / 1000
        seconds = phase.seconds / 2 * drift * noise * (self.slowdown if is_new else 1)
        usage = ResourceUsage(round(1e9 * drift * noise * (self.cpu if is_new else 1)), self.written_bytes)
        return SideResult(replace(self.report, phases=(phase,), problems=()), seconds, usage)

    def sweep(self, **more):
        given = {"database": "redis://127.0.0.1:${SWEEP_PORT}", "server": "false", "repeat": 5, "out": self.folder}
        return ycsbpy.sweep("workloadc", vary={"env.build": "old,new"}, interleave=True, quiet=True, **given | more)


@pytest.fixture
def planted(report, tmp_path, monkeypatch):
    pairs = PlantedPairs(report, tmp_path / "out")
    monkeypatch.setattr(PairRunner, "_run_pair", pairs.run_pair)
    return pairs


def verdicts(result):
    [comparison] = result.comparisons
    return {row.name: row.change.speed.name for row in comparison.rows}


def test_a_small_slowdown_shows_through_a_large_drift_in_every_output(planted, tmp_path):
    planted.slowdown = 1 / 0.97
    result = planted.sweep(fail_on="rate -1%", junit_file=tmp_path / "junit.xml")
    assert (result.exit_code, verdicts(result)) == (5, {"rate": "SLOWER", "cpu": "SAME", "written": "SAME"})
    assert [one.values for one in result.best] == [{"env.build": "old"}]
    *_, new = csv.DictReader(io.StringIO(result.to_csv()))
    assert (float(new["rate_change"]), new["rate_verdict"]) == (-0.03, "slower")
    assert ET.parse(tmp_path / "junit.xml").find("testsuite").get("failures") == "1"
    page = (planted.folder / "sweep.html").read_text()
    assert all("-3.0%" in text for text in (str(result), result.to_markdown(), page))
    assert max(map(len, str(result).splitlines())) <= 80


def test_background_work_fails_a_gate_on_cpu(planted):
    planted.cpu = 1.05
    assert (planted.sweep(fail_on="rate -1%").exit_code, planted.sweep(fail_on="cpu +2%").exit_code) == (0, 5)


def test_a_limited_client_passes_no_gate_on_throughput(planted):
    planted.client_load, planted.cpu = ClientLoad(1, 0.9, 0), 1.05
    result = planted.sweep(fail_on="rate -5%", fail_inconclusive=True)
    assert (result.exit_code, verdicts(result)) == (5, {"rate": "UNKNOWN", "cpu": "SLOWER", "written": "SAME"})
    assert [problem.kind for problem in result.problems] == ["inconclusive", "limited_by_the_client"]


def test_uncounted_writes_pass_no_gate(planted):
    planted.written_bytes = 0
    result = planted.sweep()
    assert ("written" in verdicts(result), "written" in " ".join(result.notes)) == (False, False)
    assert planted.sweep(fail_on="written +5%", fail_inconclusive=True).exit_code == 5


def test_a_failure_ends_the_row_and_passes_no_gate(planted):
    planted.sweep()
    planted.error = ClusterError("it crashed")
    result = planted.sweep(repeat=20, fail_on="rate -50%")
    assert (result.exit_code, len(result.points), verdicts(result)) == (4, 11, {})


def test_resuming_adds_whole_pairs_with_a_random_first_side(planted):
    planted.sweep()
    (planted.folder / "env.build=new.2.json").unlink()
    [row] = planted.sweep(repeat=30)._paired_rows
    assert (len(planted.first_sides), len(row.changes("rate")), len(set(planted.first_sides))) == (31, 30, 2)
    for changed in ({"server": "true"}, {"duration": 1}):
        with pytest.raises(UsageError, match="other settings"):
            planted.sweep(**changed)


def test_no_distorted_figure_is_saved_or_shown(planted, tmp_path):
    old, new = (variant.points[0].file for variant in planted.sweep().variants)
    saved = json.loads((planted.folder / "env.build=old.1.json").read_text())
    assert (saved["phases"], saved["events"]) == ([], [])
    assert [invoke(words).exit_code for words in (f"compare {old} {new}", f"report {old} -o {tmp_path}/a")] == [2, 2]
    assert invoke(f"report {planted.folder} -o {tmp_path}/again.html").exit_code == 0
    assert "p99" not in (tmp_path / "again.html").read_text().partition("<body")[2].partition("<script")[0]
