"""The time line of a phase: windows in a file, and the merged windows of two load generators."""

from __future__ import annotations

import os
import pickle
from typing import TYPE_CHECKING, Any

from hypothesis import given
from strategies import windows

from ycsbpy._native.recording import LatencyCounts
from ycsbpy.measure.collector import LatencyCollector
from ycsbpy.measure.windows import StoreWindow, Window, WindowLog, WindowSeries, merged_windows

if TYPE_CHECKING:
    import pytest

SECOND = 1_000_000_000


def counted(*values_ns: int) -> LatencyCounts:
    counts = LatencyCounts()
    for value in values_ns:
        counts.record(value)
    return counts


def reads(number: int) -> dict[str, WindowSeries]:
    return {"READ": WindowSeries(counted(*[1000] * number).coarse())}


def test_a_window_tells_its_figures() -> None:
    window = Window(
        0,
        2 * SECOND,
        {
            "READ": WindowSeries(counted(1000, 3000).coarse(), counted(5000, 7000).coarse()),
            "UPDATE": WindowSeries(counted(2000).coarse(), counted(9000).coarse()),
            "UPDATE-FAILED": WindowSeries(counted(10**9).coarse(), counted(10**9).coarse()),
            "READ-NOT_FOUND": WindowSeries(counted(10).coarse(), counted(10).coarse()),
        },
    )
    total, served = window.glance(), window.glance("READ", service=True)
    assert (total.count, total.rate, total.max_ns, total.failed, total.not_found) == (3, 1.5, 9000, 1, 1)
    assert (served.count, served.max_ns, served.failed, served.not_found) == (2, 3000, 0, 1)
    assert Window(0, 1).glance().count == 0


@given(windows())
def test_a_log_returns_what_was_written(windows: tuple[Window, ...]) -> None:
    log = WindowLog(windows)
    assert tuple(log) == windows
    assert log == windows
    assert log[1:] == windows[1:]
    assert log[-1:] == windows[-1:]
    assert pickle.loads(pickle.dumps(log)) == windows


def full(*_: object) -> Any:
    raise OSError(28, "No space left on device")


def test_no_window_is_lost_while_the_disk_is_full(monkeypatch):
    monkeypatch.setattr("ycsbpy.measure.windows._FLUSH_THRESHOLD_BYTES", 50)
    pwrite, log, added = os.pwrite, WindowLog(), []
    for write in (pwrite, lambda file, data, at: pwrite(file, data[:7], at), full, pwrite):
        monkeypatch.setattr(os, "pwrite", write)
        for _ in range(3):
            added.append(Window(len(added), len(added) + 1, reads(len(added))))
            log.append(added[-1])
            assert list(log) == added
    assert not log.problem


def test_a_disk_that_stays_full_ends_the_time_line_and_not_the_run(monkeypatch: pytest.MonkeyPatch) -> None:
    collector = LatencyCollector([], 0, paced=False)
    monkeypatch.setattr("ycsbpy.measure.windows._FLUSH_THRESHOLD_BYTES", 1)
    monkeypatch.setattr("ycsbpy.measure.windows._MAX_TIME_SERIES_MEMORY_BYTES", 1)
    monkeypatch.setattr(os, "pwrite", full)
    collector.close_window(SECOND)
    monkeypatch.undo()
    collector.close_window(2 * SECOND)
    assert tuple(collector.windows) == (Window(0, SECOND),)
    [problem] = collector.time_series_warnings()
    assert problem.text.startswith("it ends after 1 s, because")
    assert problem.text.endswith("No space left on device")


@given(windows(), windows())
def test_merging_loses_nothing(ours: tuple[Window, ...], theirs: tuple[Window, ...]) -> None:
    merged = merged_windows(ours, theirs)
    whole = Window(0, 0)
    for window in (*ours, *theirs):
        whole = whole.until(window)
    again = Window(0, 0)
    for window in merged:
        again = again.until(window)
        assert window.seconds > 0
    assert (again.series, again.stores) == (whole.series, whole.stores)


def test_windows_that_end_together_are_merged() -> None:
    ours = [Window(second * SECOND, (second + 1) * SECOND, reads(5)) for second in range(4)]
    late = 3_000_000
    theirs = [
        Window(0, SECOND + late, reads(1)),
        Window(SECOND + late, 3 * SECOND, reads(2)),  # two seconds, because the event loop was late
        Window(3 * SECOND, 4 * SECOND, reads(1)),
        Window(4 * SECOND, 5 * SECOND, reads(1)),
    ]
    merged = merged_windows(ours, theirs)
    assert [round(window.end_ns / SECOND) for window in merged] == [1, 3, 4, 5]
    assert [window.series["READ"].count for window in merged] == [6, 12, 6, 1]


def test_stores_are_merged_too() -> None:
    ours = Window(
        0,
        SECOND,
        {},
        {1: StoreWindow(counted(5).coarse(), 1), 2: StoreWindow(counted(6).coarse())},
    )
    theirs = Window(0, SECOND, {}, {1: StoreWindow(counted(7).coarse(), 2)})
    [merged] = merged_windows([ours], [theirs])
    assert {store: (part.service.total, part.failed) for store, part in merged.stores.items()} == {1: (2, 3), 2: (1, 0)}
