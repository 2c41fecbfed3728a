"""ycsbpy counts a read-modify-write as one operation, YCSB and go-ycsb count three. Outputs in their formats do the
same."""

from __future__ import annotations

import json
from collections import Counter
from typing import TYPE_CHECKING, Any

import pytest
from blocking import BlockingMemoryDriver
from click.testing import CliRunner
from phasekit import MS, OK, SECOND, Numbered, go

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.drivers.memory import MemoryDriver, MemoryTables
from ycsbpy.measure.summary import with_inner
from ycsbpy.ops import OpKind, Phase, Result
from ycsbpy.report.document import read_document
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.testing import VirtualClock

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

    from ycsbpy.measure.count_types import Series
    from ycsbpy.measure.summary import Summary

RECORDS: dict[str, Any] = {"recordcount": 100, "fieldcount": 2, "fieldlength": 3}


def run(*, blocking: bool = False, loaded: int = 100, **properties: Any) -> Summary:
    """Run 1,000 operations of workload F."""
    tables = MemoryTables(["field0", "field1"])
    ycsbpy.load(driver=MemoryDriver(tables), **{**RECORDS, "recordcount": loaded})
    driver = BlockingMemoryDriver(tables) if blocking else MemoryDriver(tables)
    return ycsbpy.run("workloadf", driver=driver, seed=1, **{**RECORDS, "operationcount": 1000, **properties})


def counts(series: Mapping[str, Series]) -> dict[str, int]:
    return {name: one.count for name, one in series.items()}


@pytest.mark.parametrize("blocking", [False, True])
@pytest.mark.parametrize("target", [0, 100_000])
def test_what_is_inside_is_counted_beside_the_whole(blocking: bool, target: float) -> None:
    summary = run(blocking=blocking, target=target)
    whole = summary.by_kind["READ_MODIFY_WRITE"].ok
    assert 400 < whole < 600
    assert counts(summary.series) == {"READ": 1000 - whole, "READ_MODIFY_WRITE": whole, "TOTAL": 1000}
    assert counts(summary.inner) == {"READ": whole, "UPDATE": whole}
    assert counts(with_inner(summary.series, summary.inner)) == {
        "READ": 1000,
        "READ_MODIFY_WRITE": whole,
        "UPDATE": whole,
        "TOTAL": 1000 + whole,
    }
    longest = summary.series["READ_MODIFY_WRITE"].service.max_ns
    assert all(one.service.max_ns <= longest for one in summary.inner.values())
    assert all((one.response is not None) == (target > 0) for one in summary.inner.values())


def test_a_read_that_finds_nothing_has_no_update() -> None:
    summary = run(loaded=50, requestdistribution="uniform", readproportion=0, readmodifywriteproportion=1)
    ok, missing = summary.accounting.ok, summary.accounting.not_found
    assert min(ok, missing) > 300
    assert counts(summary.inner) == {"READ": ok, "READ-NOT_FOUND": missing, "UPDATE": ok}
    counted = counts(with_inner(summary.series, summary.inner))
    assert (counted["READ_MODIFY_WRITE"], counted["TOTAL"]) == (1000, 2 * ok)


def test_dropped_read_modify_writes_are_in_the_response_times_of_both_parts() -> None:
    """The database does not respond in the second half of a run of 2 s, so most operations of that half never begin."""
    clock = VirtualClock()
    stall_from = clock.now_ns() + SECOND

    async def answer(_: int) -> Result:
        await clock.sleep_ns(MS)
        if clock.now_ns() >= stall_from:
            await clock.sleep_until_ns(stall_from + SECOND)
        return OK

    plan = PhasePlan(Phase.RUN, None, clients=10, target_rate=1000, time_limit_s=2)
    summary = go(clock, plan, answer, Numbered(lambda _: OpKind.READ_MODIFY_WRITE))
    assert summary.accounting.dropped > 900
    counted = with_inner(summary.series, summary.inner)
    for name in ("READ", "UPDATE", "TOTAL"):
        response = counted[name].response
        assert response is not None
        assert response.value_at_percentile(90) > 700 * MS


def printed(*arguments: str) -> str:
    properties = ("recordcount=100", "operationcount=1000", "fieldcount=1")
    flags = [flag for text in properties for flag in ("-p", text)]
    done = CliRunner().invoke(app, ["run", "memory", "-P", "workloadf", "--seed", "1", *flags, *arguments])
    assert done.exit_code == 0, done.output
    return done.stdout


@pytest.mark.parametrize("profile", ["ycsb", "go-ycsb"])
def test_go_ycsbs_table_counts_as_go_ycsb(profile: str) -> None:
    text = printed("-p", "outputstyle=json", "-p", f"profile={profile}", "--interval", "0")
    found = json.loads(next(line for line in text.splitlines() if line.startswith("[")))
    rows = {row["Operation"]: int(row["Count"]) for row in found}
    assert rows["READ"] == 1000
    assert rows["TOTAL"] == 1000 + rows["UPDATE"]
    assert rows["UPDATE"] == rows["READ_MODIFY_WRITE"]


def test_go_ycsbs_raw_lines_count_as_go_ycsb(tmp_path: Path) -> None:
    raw = tmp_path / "raw.csv"
    printed("-p", "profile=go-ycsb", "-p", "measurementtype=raw", "-p", f"measurement.output_file={raw}")
    lines = Counter(line.split(",")[0] for line in raw.read_text().splitlines()[1:])
    assert lines["READ"] == 1000
    assert lines["UPDATE"] == lines["READ_MODIFY_WRITE"] == lines["TOTAL"] - 1000


def test_javas_exporter_counts_as_java(tmp_path: Path) -> None:
    """Java's names have hyphens. The ``Return`` lines are missing, because they count database calls."""
    report = tmp_path / "report.json"
    text = printed("--exporter", "text", "--json", str(report))
    figures = dict(line.rsplit(", ", 1) for line in text.splitlines() if line.startswith("["))
    whole = figures["[READ-MODIFY-WRITE], Operations"]
    assert figures["[READ], Operations"] == figures["[READ], Return=OK"] == "1000"
    assert figures["[UPDATE], Operations"] == figures["[UPDATE], Return=OK"] == whole
    assert "[READ-MODIFY-WRITE], Return=OK" not in figures
    [phase] = read_document(str(report)).phases
    assert counts(phase.inner) == {"READ": int(whole), "UPDATE": int(whole)}
