from __future__ import annotations

import io
import re
import sys
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy._native.recording import CoarseCounts, LatencyCounts
from ycsbpy.cli.terminal.progress import progress_observer
from ycsbpy.measure.events import ClusterEvent
from ycsbpy.measure.objectives import Objective, TimeSpanMetrics
from ycsbpy.measure.problems import Problem
from ycsbpy.measure.progress import PhaseProgress
from ycsbpy.measure.summary import LostStore
from ycsbpy.measure.windows import StoreWindow, Window, WindowSeries
from ycsbpy.ops import Phase
from ycsbpy.report.terminal.live_progress import LiveProgress, format_progress, format_store_metrics, make_live_progress

if TYPE_CHECKING:
    import pytest

SECOND = 1_000_000_000


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


def progress(ended: int = 500, planned: int | None = 2000, seconds: float | None = None) -> PhaseProgress:
    reads = LatencyCounts()
    reads.record(1_200_000, 400)
    window = Window(SECOND, 2 * SECOND, {"READ": WindowSeries(reads.coarse())})
    return PhaseProgress(Phase.RUN, ended, planned, 2 * SECOND, seconds, 1, window)


def test_facts_are_complete() -> None:
    assert format_progress(progress()) == " 25%   400 ops/s   p99 1.2 ms   1 error   0:06 left"


def test_the_target_and_missed_objectives_are_shown() -> None:
    objectives = [Objective.parse(text) for text in ("READ.p99<1ms", "READ.p50<1s", "SCAN.p99<1ms")]
    seen = progress()
    assert seen.window is not None
    figures = TimeSpanMetrics(seen.window.series, 400.0, 500.0)
    seen = replace(seen, target=500.0, objectives=tuple(objective.judge(figures) for objective in objectives))
    assert "4,000 of 500 records/s" in format_progress(replace(seen, batch=10))
    assert " 400 of 500 ops/s   p99 1.2 ms   1 error   ✗ READ.p99 < 1ms   0:06 left" in format_progress(seen)


def test_stores_are_shown_with_the_slowest_first() -> None:
    slow, fast = LatencyCounts(), LatencyCounts()
    slow.record(20_000_000, 10)
    fast.record(1_200_000, 1340)
    stores = {
        1: StoreWindow(fast.coarse()),
        4: StoreWindow(slow.coarse(), 3),
        5: StoreWindow(CoarseCounts(), 7),
    }
    window = Window(0, SECOND, {}, stores)
    lost = LostStore(5, "10.0.0.5:20160", 0, 7)
    line = format_store_metrics(replace(progress(), window=window, lost_stores=(lost,)))
    assert line == "store 5: no response   store 4: 10/s p99 20 ms 3 retried or failed   store 1: 1,340/s p99 1.2 ms"
    assert format_store_metrics(progress()) == ""


def test_the_bar_takes_the_free_width(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TERM", "xterm")
    done = progress(ended=2000)
    for width in (64, 80, 120):
        monkeypatch.setenv("COLUMNS", str(width))
        terminal = Terminal()
        with LiveProgress(terminal) as live:
            live.progress(done)
        bar, text = re.findall(r"(━+)\S* (100%.*?left)", terminal.getvalue())[-1]
        assert text == format_progress(done)
        assert len(f"  run {bar} {text}") == width


def test_a_time_limit_may_come_first() -> None:
    assert format_progress(progress(seconds=4)).endswith("0:02 left")


def test_without_an_end_there_is_no_time_left() -> None:
    assert format_progress(progress(planned=None)) == "500 done   400 ops/s   p99 1.2 ms   1 error"


def test_nothing_is_drawn_in_a_pipe() -> None:
    assert make_live_progress(io.StringIO()) is None


def test_the_line_is_drawn_and_gone_at_the_end() -> None:
    terminal = Terminal()
    line = make_live_progress(terminal)
    assert isinstance(line, LiveProgress)
    with line:
        line.progress(progress())
        line.print("READ - Takes(s): 1.0")
        event = ClusterEvent(0, "lost", "store 4 does not respond", 4)
        line.progress(replace(progress(ended=900), events=(event,)))
    drawn = terminal.getvalue()
    assert " 45% " in drawn
    assert "READ - Takes(s): 1.0" in drawn
    assert "store 4 does not respond" in drawn
    assert drawn.endswith(("\x1b[2K", "\x1b[?25h\r\x1b[1A\x1b[2K"))


def test_a_warning_is_above_the_line(monkeypatch: pytest.MonkeyPatch) -> None:
    terminal = Terminal()
    monkeypatch.setattr(sys, "stderr", terminal)
    with progress_observer() as observer:
        observer.progress(progress())
        observer.problem(Problem("Records not found", "5 of 9"))
        observer.progress(progress())
    assert re.search(r"\x1b\[2Kwarning: Records not found: 5 of 9\n", terminal.getvalue())


def test_a_cleared_line_does_not_show_the_figures_of_the_run_before(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TERM", "xterm")
    terminal = Terminal()
    with LiveProgress(terminal) as line:
        line.progress(progress())
        line.clear()
        line.print("the next run")
        assert "ops/s" not in terminal.getvalue().partition("the next run")[2]
        line.progress(progress())
        assert "ops/s" in terminal.getvalue().partition("the next run")[2]
