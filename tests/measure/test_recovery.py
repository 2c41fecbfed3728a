"""The summary of how a phase recovered from a fault."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import pytest
import reportkit

from ycsbpy._native.recording import LatencyCounts
from ycsbpy.conclusion.phase import with_recovery_stats
from ycsbpy.measure.call_counts import CallCounts
from ycsbpy.measure.count_types import ErrorCount
from ycsbpy.measure.events import ClusterEvent
from ycsbpy.measure.outages.recovery import measure_recovery
from ycsbpy.measure.recovery import Recovery
from ycsbpy.measure.windows import Window, WindowSeries
from ycsbpy.report.legacy import mark_recoveries_in_legacy_report

if TYPE_CHECKING:
    from ycsbpy.measure.summary import Summary

SECOND = 1_000_000_000
START = 5_000 * SECOND


def window(second: int, good: int, failed: int = 0, unknown: int = 0) -> Window:
    series = {}
    for name, count in (("READ", good), ("READ-FAILED", failed), ("UPDATE-UNKNOWN", unknown)):
        counts = LatencyCounts()
        counts.record(1000, count)
        if count:
            series[name] = WindowSeries(counts.coarse())
    return Window(second * SECOND, (second + 1) * SECOND, series)


def windows(*rates: int) -> list[Window]:
    return [window(second, rate) for second, rate in enumerate(rates)]


def event(at_s: float, kind: str, text: str = "", *, is_recovery: bool = False) -> ClusterEvent:
    return ClusterEvent(START + round(at_s * SECOND), kind, text, is_recovery=is_recovery)


def test_without_a_fault_there_is_nothing_to_recover_from() -> None:
    assert measure_recovery(windows(100, 20, 100), START, [event(1, "leader"), event(9, "lost")]) is None
    assert measure_recovery([], START, []) is None


def test_an_error_in_the_first_window_is_not_said_to_be_at_its_start() -> None:
    recovery = measure_recovery([window(0, 90, failed=1), window(1, 100)], START, [])
    assert recovery.text.startswith("first error in the first interval;")


def test_short_windows_show_that_the_rate_did_not_come_back() -> None:
    whole = [window(0, 20), window(1, 20), window(2, 0, failed=20), window(3, 0, failed=20)]
    short = [Window(one.start_ns // 5, one.end_ns // 5, one.series) for one in whole]
    recovery = measure_recovery(short, START, [])
    assert (recovery.rate_before, recovery.worst_rate, recovery.back_ns) == (100, 0, None)


def test_a_store_that_does_not_answer_for_a_while() -> None:
    rates = windows(50, 90, 110, 100, 60, 0, 0, 98, 20, 99, 101, 100, 50)
    events = [
        event(1, "replicas", is_recovery=True),
        event(4.5, "lost"),
        event(6, "replicas", "1"),
        event(11, "replicas", is_recovery=True),
    ]
    recovery = measure_recovery(rates, START, events)
    assert recovery == Recovery(
        first_error_ns=round(4.5 * SECOND),
        rate_before=100,
        worst_rate=0,
        back_ns=round(4.5 * SECOND),
        failed=0,
        unknown=0,
        replicas_ns=round(6.5 * SECOND),
    )
    assert recovery.text == (
        "first error after 4.5 s; the throughput was back after 4.5 s; worst second 0 ops/s instead of 100; "
        "no operation failed; all replicas complete after 6.5 s"
    )


def test_the_worst_second_is_that_of_all_faults() -> None:
    rates, events = windows(100, 100, 44, *[100] * 13, 0, 100), [event(2, "lost"), event(16, "lost")]
    assert "worst second 0 ops/s instead of 100, at 0:16" in measure_recovery(rates, START, events).text
    assert measure_recovery(rates, START, events, is_steady=False).worst_rate == 44


def test_failures_count_from_their_window() -> None:
    line = [*windows(100, 100), window(2, 40, 3), window(3, 20, 2, 1), window(4, 30)]
    recovery = measure_recovery(line, START, [])
    assert recovery is not None
    assert (recovery.first_error_ns, recovery.failed, recovery.unknown) == (2 * SECOND, 5, 1)
    assert (recovery.back_ns, recovery.worst_rate) == (None, 20)
    assert "the throughput did not come back" in recovery.text


@pytest.mark.parametrize("later", [100, 10])
def test_a_fault_that_does_not_change_the_rate(later: int) -> None:
    line = [*windows(100, 100), window(2, 99, 1), *(window(second, 100) for second in range(3, 12)), window(12, later)]
    recovery = measure_recovery(line, START, [])
    assert recovery is not None
    assert recovery.back_ns == 0


def test_replicas_that_are_still_missing() -> None:
    rates, lost = windows(100, 100, 0, 100, 100), event(2, "lost")
    for missing in (event(3, "replicas", "1 Region without all replicas"), event(-5, "replicas", "before the phase")):
        recovery = measure_recovery(rates, START, [lost, missing])
        assert recovery is not None
        assert recovery.text.endswith("replicas were still missing at the end")
    later = event(60, "replicas", is_recovery=True)
    restored = measure_recovery(rates, START, [lost, missing, later])  # as chaos sees it after its run
    assert (restored.replicas_missing, restored.replicas_ns) == (False, 58 * 10**9)
    for ignored in (event(60, "replicas", "2 Regions"), event(60, "pd", "PD does not respond")):
        assert measure_recovery(rates, START, [lost, missing, ignored]) == recovery
    assert measure_recovery(rates, START, [lost, later]).replicas_ns is None
    unknown = measure_recovery(rates, START, [lost])
    assert unknown is not None
    assert "replicas" not in unknown.text


def test_nobody_looks_for_missing_replicas_any_more() -> None:
    """The table has become too large, or PD does not answer."""
    rates, missing = windows(100, 100, 0, 100, 100), [event(2, "lost"), event(3, "replicas", "1 Region")]
    silent, back = event(3.5, "pd", "PD does not respond"), event(4, "pd", is_recovery=True)
    (back_in_an_old_report,) = mark_recoveries_in_legacy_report([event(4, "pd", "PD answers again")])
    for events, is_missing in (([silent], False), ([silent, back], True), ([silent, back_in_an_old_report], True)):
        recovery = measure_recovery(rates, START, [*missing, *events])
        assert recovery is not None
        assert recovery.replicas_missing == is_missing


def with_conflicts(conflicts: int, timeouts: int = 0, unknown: int = 0) -> Summary:
    """A phase with conflicts in its second window, also some with an unknown outcome, and timeouts in its fourth."""
    counts = [("FAILED", "write_conflict", conflicts), ("FAILED", "timeout", timeouts)]
    counts.append(("UNKNOWN", "write_conflict", unknown))
    errors = tuple(ErrorCount("READ", outcome, name, count, "") for outcome, name, count in counts if count)
    line = (window(0, 100), window(1, 100, conflicts, unknown), window(2, 100), window(3, 100, timeouts))
    summary = reportkit.document().phases[0]
    accounting = replace(summary.accounting, failed=conflicts + timeouts, unknown=unknown)
    summary = replace(summary, accounting=accounting, recovery=None)
    return replace(summary, errors=errors, windows=line, started_wall_ns=START)


def test_conflicting_transactions_are_no_fault() -> None:
    assert with_recovery_stats(with_conflicts(3), []).recovery is None
    recovery = with_recovery_stats(with_conflicts(3), [event(2.5, "lost")]).recovery
    assert recovery is not None
    assert "first error after 2.5 s" in recovery.text
    assert "no operation failed" in recovery.text


def test_an_exception_is_no_fault_if_it_is_the_scenarios_own() -> None:
    summary = replace(with_conflicts(3), errors=(ErrorCount("READ", "FAILED", "raised_KeyError", 3),))
    assert with_recovery_stats(summary, []).recovery is not None  # of a driver
    assert with_recovery_stats(replace(summary, calls={"READ": CallCounts(calls=3)}), []).recovery is None


def test_conflicts_hide_when_other_operations_failed() -> None:
    assert with_recovery_stats(with_conflicts(3, timeouts=2), []).recovery is None


def test_a_conflict_with_an_unknown_outcome_is_a_fault() -> None:
    recovery = with_recovery_stats(with_conflicts(0, unknown=1), []).recovery
    assert recovery is not None
    assert "first error after 1.0 s" in recovery.text
    recovery = with_recovery_stats(with_conflicts(2, unknown=1), [event(0.5, "lost")]).recovery
    assert recovery is not None
    assert (recovery.failed, recovery.unknown) == (0, 1)
