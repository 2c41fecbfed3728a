"""A realistic document for the tests of reports: a run with two kinds of operations on three stores.

Store 3 does not answer for five seconds, and a Region splits.
"""

from __future__ import annotations

import json
import math
import re
from dataclasses import replace
from functools import cache
from pathlib import Path
from statistics import NormalDist
from typing import TYPE_CHECKING, Any

from ycsbpy._native.recording import LatencyCounts
from ycsbpy.measure.capacity import CapacityLimitReason, CapacityPoint, CapacitySearchResult
from ycsbpy.measure.count_types import Accounting, Attempts, ClientLoad, ErrorCount, Series
from ycsbpy.measure.events import ClusterEvent
from ycsbpy.measure.objectives import Objective
from ycsbpy.measure.outages.recovery import measure_recovery
from ycsbpy.measure.problems import Problem, worst_first
from ycsbpy.measure.summary import Summary
from ycsbpy.measure.windows import StoreWindow, Window, WindowSeries
from ycsbpy.report.document import Document, environment

if TYPE_CHECKING:
    from collections.abc import Iterable

SECOND, MS = 1_000_000_000, 1_000_000
STORES = {1: "10.0.1.5:20160", 2: "10.0.1.6:20160", 3: "10.0.1.7:20160"}
MEDIANS = {"READ": 1.1 * MS, "UPDATE": 3.4 * MS}
BEGAN = 1_797_516_183 * SECOND
EVENTS = tuple(
    ClusterEvent(BEGAN + round(at_s * SECOND), kind, text, store, region)
    for at_s, kind, text, store, region in (
        (24.3, "split", "Region 12 split into 12 and 18", 0, 12),
        (61.2, "lost", "store 3 at 10.0.1.7:20160 does not respond", 3, 0),
        (63.2, "leader", "Region 12: store 1 leads instead of store 3", 1, 12),
        (63.4, "leader", "Region 18: store 2 leads instead of store 3", 2, 18),
        (65.1, "back", "store 3 at 10.0.1.7:20160 responds again", 3, 0),
    )
)
STALL = range(60, 65)
"""The seconds in which store 3 does not answer."""
_RANKS = [*((step + 0.5) / 40 for step in range(40)), 0.993, 0.9975, 0.9996]
_COUNTS = [50] * 40 + [8, 4, 1]


@cache
def latencies(median_ns: float, waited_ns: int = 0) -> LatencyCounts:
    """About 2,000 latencies with a log-normal distribution and a few outliers."""
    counts = LatencyCounts()
    for rank, count in zip(_RANKS, _COUNTS, strict=True):
        factor = math.exp(0.45 * NormalDist().inv_cdf(rank)) * (1 if rank < 0.99 else 3)
        counts.record(round(median_ns * factor) + waited_ns, count)
    return counts


def let_start_together(*paths):
    """Change the report files of shards that ran one after the other, as if they had had one ``--start-at``."""
    for path in map(Path, paths):
        report = json.loads(path.read_text())
        report["phases"][-1]["started_wall_ns"] = BEGAN
        path.write_text(json.dumps(report))


def added(parts: Iterable[LatencyCounts]) -> LatencyCounts:
    total = LatencyCounts()
    for part in parts:
        total.add(part)
    return total


def one_second(second: int) -> dict[str, tuple[list[LatencyCounts], LatencyCounts]]:
    """Series → service times per store, and response times. The stores have equal numbers of leaders."""
    slow = 1.15 + 0.15 * math.sin(second / 9)
    series = {}
    for kind, median in MEDIANS.items():
        parts = [latencies(round(median * slow * (1.25 if store == 2 else 1), -4)) for store in STORES]
        if second in STALL:
            parts[2] = LatencyCounts()
        response = parts
        if second == STALL.stop:  # a third of the operations had been due while store 3 did not answer
            response = [*parts[:2], latencies(round(median * slow, -4), 3 * SECOND)]
        series[kind] = parts, added(response)
        if second in STALL:
            timed_out = LatencyCounts()
            timed_out.record(2 * SECOND, 9)
            series[f"{kind}-FAILED"] = [LatencyCounts(), LatencyCounts(), timed_out], timed_out
    return series


def summary(seconds: int = 120) -> Summary:
    """The result of the run, with a target rate."""
    all_seconds = [one_second(second) for second in range(seconds)]
    windows = []
    for second, series in enumerate(all_seconds):
        stores = {
            store: StoreWindow(
                added(parts[store - 1] for name, (parts, _) in series.items() if "-" not in name).coarse(),
                sum(parts[store - 1].total for name, (parts, _) in series.items() if "-" in name),
            )
            for store in STORES
        }
        figures = {
            name: WindowSeries(added(parts).coarse(), response.coarse()) for name, (parts, response) in series.items()
        }
        windows.append(Window(second * SECOND, (second + 1) * SECOND, figures, stores))
    names = sorted({name for series in all_seconds for name in series})
    totals = {
        name: Series(
            added(part for series in all_seconds if name in series for part in series[name][0]),
            added(series[name][1] for series in all_seconds if name in series),
        )
        for name in names
    }
    by_kind = {}
    for kind in MEDIANS:
        failed = totals[f"{kind}-FAILED"].count if f"{kind}-FAILED" in totals else 0
        by_kind[kind] = Accounting(totals[kind].count + failed, totals[kind].count, failed=failed)
    done = by_kind["READ"] + by_kind["UPDATE"]
    message = "store 3 at 10.0.1.7:20160 did not respond within 2 s"
    result = Summary(
        phase="run",
        started_wall_ns=BEGAN,
        elapsed_ns=seconds * SECOND,
        cpu_ns=seconds * 300 * MS,
        clients=64,
        target=13_000.0,
        accounting=done,
        by_kind=by_kind,
        series={**totals, "TOTAL": totals["READ"] + totals["UPDATE"]},
        errors=tuple(
            ErrorCount(kind, "FAILED", "timeout", ended.failed, message)
            for kind, ended in by_kind.items()
            if ended.failed
        ),
        attempts=Attempts(done.done + 40, {"not_leader": 28, "server_is_busy": 12}),
        client_load=ClientLoad(2, 0.31, 0.02),
        stores=STORES,
        recovery=measure_recovery(windows, BEGAN, EVENTS),
        windows=tuple(windows),
    )
    verdicts = tuple(Objective.parse(text).judge(result) for text in ("READ.p99<5ms", "UPDATE.p99<50ms"))
    problems = [
        Problem(
            "Store unreachable", f"store 3 (10.0.1.7:20160) did not respond for 5 s, {done.failed} operations affected"
        ),
        *(verdict.problem for verdict in verdicts if verdict.problem),
    ]
    return replace(result, objectives=verdicts, problems=worst_first(problems))


def document(seconds: int = 120) -> Document:
    """The document of the run."""
    return Document(
        command="run",
        database="tikv",
        profile="ycsb",
        seed=7,
        config={
            "recordcount": "1000000",
            "maxexecutiontime": str(seconds),
            "threadcount": "64",
            "allowerrors": "0.1%",
            "target": "13000",
        },
        everything={},
        cluster={"kind": "given", "pd": "10.0.1.5:2379", "version": "v8.5.0"},
        driver={"name": "native"},
        phases=(summary(seconds),),
        events=EVENTS,
        environment={**environment(), "arguments": ["run", "-P", "workloada", "-p", "tikv.pd=10.0.1.5:2379"]},
        written_at="2026-12-17T14:13:04+00:00",
    )


def capacity() -> CapacitySearchResult:
    """The result of a search for the highest rate."""
    points = [
        CapacityPoint(rate, 10, met=rate < 16_000, late=0.001, percentiles_ns={50.0: 10**6, 99.0: round(rate * 300)})
        for rate in (1_000.0, 2_000.0, 4_000.0, 8_000.0, 15_000.0, 16_500.0, 20_000.0)
    ]
    return CapacitySearchResult(15_400, 15_100, 15_800, CapacityLimitReason.CLUSTER, ("READ.p99 < 5ms",),
                                "READ.p99 < 5ms", "READ", tuple(points), held=True, clients=64)  # fmt: skip


def data_of(html: str) -> dict[str, Any]:
    """The data inside a figure's HTML."""
    found = re.search(r'<script type="application/json">(.*)</script></figure>$', html)
    assert found is not None
    data: dict[str, Any] = json.loads(found[1])
    return data
