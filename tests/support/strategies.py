"""Hypothesis strategies for several tests."""

from __future__ import annotations

import itertools

from hypothesis import strategies as st

from ycsbpy._native.recording import MAX_TRACKABLE_NS, LatencyCounts
from ycsbpy.measure.count_types import Accounting, Attempts, ClientLoad, ErrorCount, Series
from ycsbpy.measure.problems import Problem
from ycsbpy.measure.summary import Summary
from ycsbpy.measure.windows import StoreWindow, Window, WindowSeries

latencies = st.integers(1, MAX_TRACKABLE_NS)


@st.composite
def counted(draw: st.DrawFn, min_size: int = 0) -> LatencyCounts:
    counts = LatencyCounts()
    for value in draw(st.lists(latencies, min_size=min_size, max_size=8)):
        counts.record(value, draw(st.integers(1, 5)))
    return counts


@st.composite
def windows(draw: st.DrawFn) -> tuple[Window, ...]:
    """Windows of a second, without gaps. Some are late."""
    coarse = counted().map(LatencyCounts.coarse)
    lengths = draw(st.lists(st.floats(0.9, 2.2), max_size=6))
    ends = [round(10**9 * end) for end in itertools.accumulate(lengths, initial=0)]
    series = st.dictionaries(st.sampled_from(["READ", "UPDATE-FAILED"]), st.builds(WindowSeries, coarse, coarse))
    stores = st.dictionaries(st.integers(1, 3), st.builds(StoreWindow, coarse, st.integers(0, 5)))
    return tuple(Window(start, end, draw(series), draw(stores)) for start, end in itertools.pairwise(ends))


@st.composite
def accountings(draw: st.DrawFn) -> Accounting:
    parts = draw(st.lists(st.integers(0, 2**40), min_size=6, max_size=6))
    return Accounting(sum(parts), *parts)


errors = st.builds(
    ErrorCount,
    kind=st.sampled_from(["READ", "UPDATE"]),
    outcome=st.sampled_from(["FAILED", "UNKNOWN"]),
    error=st.sampled_from(["timeout", "server_is_busy"]),
    count=st.integers(1, 100),
    example=st.sampled_from(["", "first", "second"]),
)


attempts = st.builds(
    Attempts,
    requests=st.integers(0, 2**40),
    failed=st.dictionaries(st.sampled_from(["not_leader", "timeout"]), st.integers(1, 100)),
)


problems = st.builds(Problem, st.sampled_from(["Target missed", "Gave up"]), st.just("why"), st.sampled_from([0, 1, 3]))


loads = st.builds(ClientLoad, st.integers(1, 64), st.floats(0, 1), st.floats(0, 1))


@st.composite
def summaries(draw: st.DrawFn, *, paced: bool | None = None) -> Summary:
    if paced is None:
        paced = draw(st.booleans())
    names = draw(st.sets(st.sampled_from(["READ", "UPDATE", "UPDATE-FAILED", "TOTAL"])))
    series = {name: Series(draw(counted(1)), draw(counted(1)) if paced else None) for name in sorted(names)}
    return Summary(
        phase="run",
        started_wall_ns=draw(st.integers(0, 2**62)),
        elapsed_ns=draw(st.integers(1, 2**50)),
        cpu_ns=draw(st.integers(0, 2**50)),
        clients=draw(st.integers(1, 1000)),
        target=draw(st.integers(1, 10**6)) / 1 if paced else None,
        accounting=draw(accountings()),
        by_kind={kind: draw(accountings()) for kind in draw(st.sets(st.sampled_from(["READ", "UPDATE"])))},
        series=series,
        errors=tuple({(error.kind, error.outcome, error.error): error for error in draw(st.lists(errors))}.values()),
        stopped_by=draw(st.sampled_from(["", "time limit", "interrupt"])),
        integrity_violations=draw(st.integers(0, 10)),
        integrity_example=draw(st.sampled_from(["", "user1"])),
        attempts=draw(st.none() | attempts),
        client_load=draw(st.none() | loads),
        problems=tuple(draw(st.lists(problems, unique=True))),
    )
