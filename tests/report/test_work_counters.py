"""Every counter says whether it describes work. Other work is never faster, and equal work passes its gate."""

import random
from dataclasses import fields, replace
from itertools import permutations

import pytest
import reportkit
from comparekit import compared, run_of

from ycsbpy._native.recording import LatencyCounts
from ycsbpy.comparison.gate import Gate
from ycsbpy.comparison.ratios import unequal_amounts, unequal_shortfalls, variance_of_blocks
from ycsbpy.comparison.work import find_work_difference
from ycsbpy.jobs.baseline import Baseline
from ycsbpy.measure.call_counts import CallCounts, StatementCounts
from ycsbpy.measure.count_types import Accounting
from ycsbpy.measure.merge_rules import WORK_KEY, Ratio, WorkCounter, declared_work
from ycsbpy.measure.phase_counts import PhaseCounts
from ycsbpy.measure.windows import Window, WindowSeries, added
from ycsbpy.report.document import Document
from ycsbpy.report.storage.report_sources import NamedReport
from ycsbpy.report.sweep.variants import SweepVariant
from ycsbpy.report.sweep_result import SweepResult

RUN = replace(reportkit.summary(6), target=None, problems=(), client_load=None)
GATE = "rate -5%"
N = 10_000
SOUND = CallCounts(
    calls=2 * N,
    keys_found=1000 * N,
    bytes_read=50_000 * N,
    bytes_written=100 * N,
    rows_changed=300 * N,
    swaps=N,
    statements={"SELECT": StatementCounts(2 * N)},
)
OTHER_WORK = {
    "not_found": {"ended": Accounting(ok=N - 1000, not_found=1000)},
    "failed": {"ended": Accounting(ok=N - 1000, failed=1000)},
    "unknown": {"ended": Accounting(ok=N - 1000, unknown=1000)},
    "calls": {"calls": N // 2},
    "keys_found": {"keys_found": 100 * N},
    "keys_absent": {"keys_absent": 8 * N // 10},
    "bytes_read": {"bytes_read": 5000 * N},
    "bytes_written": {"bytes_written": 20 * N},
    "rows_changed": {"rows_changed": 3 * N},
    "swaps": {"swaps": N // 2},
    "lost_swaps": {"lost_swaps": N // 2},
    "events": {"events": {"missing rows": N // 2}},
    "expected": {"expected": {"duplicate_key": N}},
}


def named(run, version=""):
    environment = {"versions": {"ycsbpy": version}} if version else {}
    return NamedReport("run.json", Document("run", "pg", "", 0, {}, {}, {}, {}, (run,), environment=environment))


def report(speed=1, ended=None, version="", **calls):
    ended = ended or Accounting(ok=N)
    counts = {"accounting": ended, "by_kind": {"READ": ended}, "calls": {"READ": replace(SOUND, **calls)}}
    return named(replace(RUN, elapsed_ns=round(RUN.elapsed_ns / speed), **counts), version)


def report_of_blocks(blocks):
    """Each block is a second, and has the number of operations for series such as ``READ-FAILED``."""

    def series(count):
        latencies = LatencyCounts()
        latencies.record(reportkit.MS, count)
        return WindowSeries(latencies.coarse())

    windows = [
        Window(at * reportkit.SECOND, (at + 1) * reportkit.SECOND, {name: series(n) for name, n in block.items() if n})
        for at, block in enumerate(blocks)
    ]
    totals = added(blocks)
    by_kind = {kind: Accounting(ok=totals[kind], failed=totals.get(f"{kind}-FAILED", 0)) for kind in ("READ", "UPDATE")}
    return named(replace(RUN, windows=windows, by_kind=by_kind, accounting=by_kind["READ"] + by_kind["UPDATE"]))


def difference(old, new):
    return find_work_difference(*([run_of(each).work for each in side] for side in (old, new)))


def sweep_of(*reports):
    runs = enumerate(map(run_of, reports))
    return SweepResult(tuple(SweepVariant({"variant": str(number)}, (run,)) for number, run in runs))


def test_each_counter_says_whether_it_describes_work():
    """Declare a new counter with ``work=``. If it describes work, add an example to ``OTHER_WORK``."""
    for cls in (PhaseCounts, Accounting, CallCounts):
        for one in fields(cls):
            assert isinstance(one.metadata.get(WORK_KEY), bool | WorkCounter), f"{cls.__name__}.{one.name}"
    of_phase = {"accounting", "by_kind", "calls", "empty_reads", "scanned_rows", "read_bytes"}
    assert declared_work(PhaseCounts).keys() == of_phase
    assert {*declared_work(Accounting), *declared_work(CallCounts)} == OTHER_WORK.keys()


@pytest.mark.parametrize("counter", OTHER_WORK)
def test_other_work_is_never_faster(counter):
    sound, other = report(), report(30, **OTHER_WORK[counter])
    for old, new in permutations([sound, other]):
        comparison = compared([old], [new], GATE)
        assert {row.change.speed.value for row in comparison.rows} == {"different work"}
        assert ([check.result for check in comparison.checks], comparison.exit_code) == (["failed"], 5)
        assert Baseline((run_of(old),), Gate.parse(GATE)).compare(new.document)[0].exit_code == comparison.exit_code
        assert sweep_of(old, new).best == []


@pytest.mark.parametrize(
    "changes",
    [
        {"keys_found": 800 * N, "bytes_read": 40_000 * N},
        {"calls": 20 * N, "transactions": N, "own_ns": 10**9, "events": {"mine": N}},
        {"swaps": 0},
        {"rows_changed": 0},
        {"rows_changed": 600 * N, "statements": {"INSERT … ON DUPLICATE KEY UPDATE": StatementCounts(2 * N)}},
        {"swaps": 4 * N, "lost_swaps": 3 * N, "keys_found": 4000 * N},
        {
            "repeated_transactions": 3 * N,
            "keys_found": 4000 * N,
            "statements": {"SELECT": StatementCounts(8 * N, 3 * N)},
        },
    ],
)
def test_small_differences_retries_and_other_ways_are_the_same_work(changes):
    assert compared([report()], [report(30, **changes)]).rows[0].change.speed.value == "faster"


def test_a_counter_that_a_release_lacked_is_unknown():
    new = report(expected={"rollback": N // 2})
    assert difference([report(version="0.4.0")], [new]) is None
    assert difference([report(version="0.10.0")], [new]) is not None


def with_empty_reads(count, version="0.14.0", **driver):
    document = report(version=version).document
    phase = replace(document.phases[-1], empty_reads=count)
    return NamedReport("run.json", replace(document, phases=(phase,), driver=driver))


def test_empty_reads_are_other_work_unless_a_report_lacks_their_count():
    empty = [with_empty_reads(N)]
    assert difference([with_empty_reads(0)], empty) is not None
    assert difference([with_empty_reads(0, "0.13.0", checkout="go-ycsb")], empty) is not None
    assert difference([with_empty_reads(0, "0.13.0")], empty) is None
    assert difference([with_empty_reads(N - 10)], empty) is None


@pytest.mark.parametrize(
    ("counter", "kind", "old", "new", "is_same"),
    [
        ("scanned_rows", "SCAN", 50, 0, False),
        ("scanned_rows", "SCAN", 50, 30, False),
        ("scanned_rows", "SCAN", 1, 0, False),
        ("scanned_rows", "SCAN", 50, 45, True),
        ("scanned_rows", "SCAN", None, 0, True),
        ("read_bytes", "READ", 1000, 0, False),
        ("read_bytes", "READ", 1000, 100, False),
        ("read_bytes", "READ_MODIFY_WRITE", 8, 0, False),
        ("read_bytes", "READ", 1000, 500, True),
        ("read_bytes", "READ", None, 0, True),
    ],
)
def test_scans_and_reads_must_return_as_much(counter, kind, old, new, is_same):
    def returning(amount):
        counts = {"accounting": Accounting(ok=N), "by_kind": {kind: Accounting(ok=N)}, counter: amount and amount * N}
        return [named(replace(RUN, **counts))]

    assert (difference(returning(old), returning(new)) is None) == is_same


def test_the_size_of_the_batches_of_a_load_is_no_work():
    def load(batch):
        run = report(ended=Accounting(ok=N // batch), calls=N // batch).document.phases[-1]
        return named(replace(run, batch=batch, records_by_kind={"READ": N}))

    assert difference([load(100)], [load(10)]) is None


def test_conflicts_vary_between_equal_runs():
    runs = [report(ended=Accounting(ok=10**6 - n, failed=n)) for n in (32_000, 35_000, 38_000, 43_000, 46_000, 49_000)]
    assert [difference([old], [new]) for old, new in permutations(runs, 2)] == [None] * 30
    assert difference(runs[:3], runs[3:]) is None


def test_the_spread_of_the_old_runs_counts_but_a_broken_run_does_not_excuse_itself():
    def runs(*percents):
        return [report(ended=Accounting(ok=N - 100 * each, failed=100 * each)) for each in percents]

    assert difference(runs(4, 4, 4), runs(12)).at_fault == "new"
    assert difference(runs(1, 2, 9), runs(12)) is None
    assert difference(runs(0, 0, 0), runs(0, 0, 50)).at_fault == "new"


def test_the_spread_between_blocks_counts_but_an_outage_does_not_excuse_itself():
    def run(*failures):
        return [report_of_blocks([{"READ": N, "UPDATE": N - each, "UPDATE-FAILED": each} for each in failures])]

    assert difference(run(*[400] * 5), run(*[1600] * 5)).at_fault == "new"
    assert difference(run(0, 0, 2000, 0, 0), run(*[1600] * 5)) is None
    assert difference(run(*[0] * 5), run(0, 0, N, 0, 0)).at_fault == "new"


def test_a_faster_store_gets_further_after_the_first_writes():
    old, new = (report_of_blocks([{"UPDATE": 100, "READ": reads}] + [{"READ": reads}] * 4) for reads in (200, 2000))
    assert difference([old], [new]) is None


@pytest.mark.parametrize("runs", [1, 3])
def test_few_false_alarms_and_few_misses(runs):
    """Failures vary by 15 % between runs and by 30 % between blocks. Rows vary by 10 % between runs."""
    rng, trials = random.Random(runs), 300

    def failures(share, operations):
        level = share * rng.lognormvariate(0, 0.15)
        means = [min(1, level * rng.lognormvariate(0, 0.3)) * operations for _ in range(10)]
        blocks = [Ratio(max(0, round(rng.gauss(mean, mean**0.5))), operations) for mean in means]
        return Ratio(sum(block.part for block in blocks), 10 * operations, 0, variance_of_blocks(blocks))

    def alarms(old, new, operations):
        sides = ([[failures(share, operations) for _ in range(runs)] for share in (old, new)] for _ in range(trials))
        return sum(unequal_shortfalls(*pair, tolerance=0.01) for pair in sides) / trials

    def row_alarms(*rows):
        sides = (
            [[Ratio(each * N * rng.lognormvariate(0, 0.1), N) for _ in range(runs)] for each in rows]
            for _ in range(trials)
        )
        return sum(unequal_amounts(*pair, tolerance=1, factor=1.5) for pair in sides) / trials

    assert max(alarms(share, share, size) for share in (0.01, 0.04, 0.2) for size in (20, N)) <= 0.01
    assert min(alarms(0, 0.03, N), alarms(0.04, 0.3, N)) >= 0.95
    assert row_alarms(1000, 1000) <= 0.01
    assert row_alarms(1000, 100) >= 0.95


@pytest.mark.parametrize(
    ("speeds", "best"), [((0.1, 1), ["1"]), ((0.1, 1, 30), ["2"]), ((900, 1, 30), ["2"]), ((900, 1), [])]
)
def test_a_failing_variant_is_left_out_and_the_rest_are_ranked(speeds, best):
    failing = report(speeds[0], Accounting(ok=N, failed=6 * N))
    result = sweep_of(failing, *map(report, speeds[1:]))
    assert [each.values["variant"] for each in result.best] == best
    assert result.notes[0].startswith("variant=0 is left out")
