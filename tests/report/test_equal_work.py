"""Sweeps, comparisons and baselines agree on whether two sides did the same work."""

from dataclasses import replace

import pytest
import reportkit
from comparekit import compared, run_of, server_changes

import ycsbpy
from ycsbpy.comparison.gate import Gate
from ycsbpy.comparison.work import find_work_difference
from ycsbpy.config.properties import names_with_role
from ycsbpy.config.property_class import Role
from ycsbpy.jobs.baseline import Baseline
from ycsbpy.measure.call_counts import CallCounts
from ycsbpy.measure.count_types import Accounting
from ycsbpy.report.document import Document
from ycsbpy.report.storage.report_sources import NamedReport
from ycsbpy.report.sweep.server_comparison import server_comparison_table
from ycsbpy.report.sweep.variants import SweepVariant
from ycsbpy.report.sweep_result import SweepResult
from ycsbpy.report.trend.result import find_trend

RUN = replace(reportkit.summary(6), target=None, problems=(), client_load=None)
GATE = "rate -5%"


def report(
    speed=1, reads=500_000, updates=500_000, failed=0, *, settings=None, server="TiDB 8.5", empty=0, **environment
):
    by_kind = {"READ": Accounting(ok=reads), "UPDATE": Accounting(ok=updates - failed, failed=failed)}
    ended = Accounting(ok=reads + updates - failed, failed=failed)
    calls = {"READ": CallCounts(keys_found=reads - empty, keys_absent=empty)}
    run = replace(RUN, elapsed_ns=round(RUN.elapsed_ns / speed), by_kind=by_kind, accounting=ended, calls=calls)
    document = Document(
        "run", "tidb", "", 0, {}, settings or {}, {}, {"server": server}, (run,), environment=environment
    )
    return NamedReport("run.json", document)


def sweep_of(old, new):
    sides = (("a", old), ("b", new))
    return SweepResult(tuple(SweepVariant({"database": name}, tuple(map(run_of, runs))) for name, runs in sides))


@pytest.mark.parametrize(
    ("old", "new", "gate"),
    [
        ({}, {"failed": 500_000}, "failed"),
        ({}, {"failed": 12_000}, "failed"),
        ({}, {"failed": 9_000}, "passed"),
        ({"failed": 300_000}, {"failed": 305_000}, "passed"),
        ({"reads": 50, "updates": 50}, {"reads": 58, "updates": 42, "failed": 3}, "passed"),
        ({"failed": 500_000, "speed": 900}, {}, "failed"),
        ({}, {"reads": 510_000}, "passed"),
        ({}, {"reads": 600_000}, "failed"),
        ({"updates": 2000}, {"updates": 2000, "failed": 2000}, "failed"),
        ({"updates": 2000, "failed": 2000}, {"updates": 2000}, "failed"),
        ({}, {"empty": 400_000}, "failed"),
        ({"records_left": [900, 900]}, {"records_left": [800, 900]}, "failed"),
        ({}, {"records_left": [900, 900]}, "passed"),
        ({"table_size": 1000}, {"table_size": 10_000}, "failed"),
        ({"table_size": 1000}, {"table_size": 1000}, "passed"),
        ({}, {"table_size": 1000}, "passed"),
        ({"settings": {"maxkeylength": "90"}}, {"settings": {"maxkeylength": "30"}}, "failed"),
    ],
)
def test_a_side_wins_only_with_the_same_work(old, new, gate):
    old, new = report(**old), report(30, **new)
    comparison, result = compared([old], [new], GATE), sweep_of([old], [new])
    verdict = "faster" if gate == "passed" else "different work"
    assert comparison.rows[0].change.speed.value == server_changes(result.variants)[0].verdict == verdict
    assert bool(result.best) == (gate == "passed") == (not comparison.problems)
    trend = find_trend(result.points)
    assert [each.rows[0].change.speed.value for each in trend.newest.values()] == ([] if trend.breaks else [verdict])
    checked, _ = Baseline((run_of(old),), Gate.parse(GATE)).compare(new.document)
    assert checked.exit_code == comparison.exit_code == (5 if gate == "failed" else 0)


@pytest.mark.parametrize("role", Role)
def test_only_properties_of_the_client_are_ranked(role):
    for name in names_with_role(role):
        old, new = ([run_of(report(settings={name: text})).work] for text in "12")
        assert (find_work_difference(old, new) is None) == (role is Role.CLIENT), name


@pytest.mark.parametrize(("server", "titles"), [("TiDB 9.0", ["old", "new"]), ("MySQL 8.4", ["TiDB", "MySQL"])])
def test_labels_and_direction(server, titles):
    result = sweep_of([report()], [report(0.5, server=server)])
    head, rate, *_ = server_comparison_table(server_changes(result.variants))
    assert (head[1:3], rate[3]) == (titles, "-50%")
    assert "-50%" in result.verdicts[0]
    assert ("(old)" in str(result)) == ("old" in titles)


@pytest.mark.parametrize("loads", [1, 6])
def test_a_small_change_after_one_load_names_the_remedy(loads):
    result = sweep_of(
        *(
            [report(speed, settings={"table": f"sweep_{n % loads}"}, sweep_block=str(n)) for n in range(6)]
            for speed in (1, 0.95)
        )
    )
    assert server_comparison_table(server_changes(result.variants))[1][-1] == "slower" + "*" * (loads == 1)
    assert ("--reload always" in str(result.notes)) == ("--reload always" in result.to_csv()) == (loads == 1)


def test_variants_with_the_same_work_run_back_to_back_until_a_resume(tmp_path):
    def blocks():
        vary = {"threads": [1, 2], "fieldcount": [1, 2]}
        small = {"database": "memory", "recordcount": 5, "operationcount": 5}
        result = ycsbpy.sweep("workloadc", vary=vary, out=tmp_path, resume=True, **small)
        ids = [point.block for point in result.points]
        return list(map(ids.index, ids))

    assert blocks() == [0, 1, 0, 1]
    (tmp_path / "threadcount=2,fieldcount=2.1.json").unlink()
    assert blocks() == [0, 1, 0, 3]
