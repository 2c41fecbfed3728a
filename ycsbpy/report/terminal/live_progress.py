"""Shows the live progress of a run on standard error, if that is a terminal.

One line has the rate, p99, errors and remaining time. Further lines show the TiKV stores and the latest cluster events.
The display is erased when the run ends.
"""

from __future__ import annotations

import os
import sys
from datetime import datetime
from typing import TYPE_CHECKING, TextIO

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.load_steps import batch_count_to_record_count
from ycsbpy.wording import format_count, format_elapsed_hms, format_latency, format_rate

if TYPE_CHECKING:
    from collections.abc import Iterator
    from types import TracebackType
    from typing import Self

    from rich.console import RenderableType
    from rich.progress import Progress as Bars
    from rich.progress import TaskID

    from ycsbpy.measure.events import ClusterEvent
    from ycsbpy.measure.progress import PhaseProgress
    from ycsbpy.ops import Phase


def make_live_progress(stream: TextIO | None = None, *, as_go_ycsb: bool = False) -> LiveProgress | None:
    """Create a live progress display, or return ``None`` if the stream (default: stderr) is not a capable terminal."""
    stream = stream or sys.stderr
    if not stream.isatty() or os.environ.get("TERM", "").lower() in ("dumb", "unknown"):
        return None
    return LiveProgress(stream, as_go_ycsb=as_go_ycsb)


def without_zero_errors(line: str) -> str:
    """Remove "0 errors" from a progress line. Scripts for go-ycsb take the word "error" for a failure."""
    return line.replace("   0 errors", "")


class LiveProgress:
    """Draws a run's live progress on a terminal. Use it as a context manager."""

    def __init__(self, stream: TextIO, *, as_go_ycsb: bool = False) -> None:
        from rich.console import Console
        from rich.progress import BarColumn, Progress, SpinnerColumn, TextColumn
        from rich.text import Text

        class WithLines(Progress):
            """A progress bar with lines below it."""

            def get_renderables(self) -> Iterator[RenderableType]:
                yield from super().get_renderables()
                yield from (Text(line, no_wrap=True, overflow="ellipsis") for line in lines)

        self._lines = lines = list[str]()
        console = Console(file=stream, highlight=False, markup=False, emoji=False)
        self._bars: Bars = WithLines(
            SpinnerColumn(),
            TextColumn("{task.description}"),
            BarColumn(bar_width=None),  # the width that the text leaves free
            TextColumn("{task.fields[facts]}"),
            console=console,
            transient=True,
            auto_refresh=False,
        )
        self._task: TaskID | None = None
        self._phase: Phase | None = None
        self._as_go_ycsb = as_go_ycsb

    def __enter__(self) -> Self:
        self._bars.start()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._bars.stop()

    def progress(self, progress: PhaseProgress) -> None:
        if progress.phase != self._phase:
            if self._task is not None:
                self._bars.remove_task(self._task)
            self._task = self._bars.add_task(progress.phase.name.lower(), facts="")
            self._phase = progress.phase
        assert self._task is not None
        self._lines[:] = [
            line for line in (format_store_metrics(progress), *map(format_cluster_event, progress.events)) if line
        ]
        fraction = _fraction_done(progress)
        facts = format_progress(progress)
        self._bars.update(
            self._task,
            total=1.0 if fraction is not None else None,
            completed=fraction or 0.0,
            facts=without_zero_errors(facts) if self._as_go_ycsb else facts,
        )
        self._bars.refresh()

    def clear(self) -> None:
        """Hide the display until the next progress update."""
        if self._task is not None:
            self._bars.remove_task(self._task)
            self._task = self._phase = None
            self._lines.clear()
            self._bars.refresh()

    def print(self, text: str, *, whole: bool = False) -> None:
        """Print text above the progress bar. With ``whole``, no line breaks are inserted into long lines."""
        self._bars.console.print(text, soft_wrap=whole)


def format_progress(progress: PhaseProgress) -> str:
    """Format the progress metrics, such as ``25%   4,012 ops/s   p99 1.2 ms   0 errors   0:21 left``."""
    fraction = _fraction_done(progress)
    done = f"{progress.ended:,} done" if fraction is None else f"{fraction:4.0%}"
    parts = [progress._period or done]  # noqa: SLF001  ours
    if progress.window is not None:
        now = progress._glance()  # noqa: SLF001  ours
        target = f" of {format_rate(progress.target)}" if progress.target is not None else ""
        parts.append(f"{format_rate(now.rate)}{target} {now.unit}/s")
        if now._is_timed:  # noqa: SLF001  ours
            parts.append(f"p99 {now.time(now.p99_ns)}")
        if now.not_found:
            parts.append(f"{now.not_found:,} not found")
    parts.append(format_count(progress.errors, "error"))
    parts += [
        f"✗ {verdict.objective}" for verdict in progress.objectives if verdict.value is not None and not verdict.met
    ]
    left = _seconds_left(progress)
    if left is not None:
        parts.append(f"{format_elapsed_hms(left)} left")
    return "   ".join(parts)


def format_store_metrics(progress: PhaseProgress) -> str:
    """Format each TiKV store's request rate and p99, the slowest store first: ``store 4: 1,340/s p99 1.2 ms``."""
    window = progress.window
    if window is None or not window.stores or window.seconds <= 0:
        return ""
    lost = {store.store_id for store in progress.lost_stores}
    parts = []
    for store_id, part in window.stores.items():
        p99_ns = part.service.value_at_percentile(99)
        text = f"{format_rate(part.service.total / window.seconds)}/s p99 {format_latency(p99_ns) if p99_ns else '-'}"
        if part.failed:
            text += f" {part.failed:,} retried or failed"
        parts.append(
            (store_id not in lost, -p99_ns, f"store {store_id}: {'no response' if store_id in lost else text}")
        )
    return "   ".join(text for _, _, text in sorted(parts))


def format_cluster_event(event: ClusterEvent) -> str:
    """Format a cluster event with its local time: ``14:03:12  store 4 at 10.0.0.4:20160 does not respond``."""
    return f"{datetime.fromtimestamp(event.wall_ns / NS_PER_SECOND):%H:%M:%S}  {event.text}"  # noqa: DTZ006  local time


def _fraction_done(progress: PhaseProgress) -> float | None:
    shares = []
    if len(progress.steps) > 1:
        shares.append(
            batch_count_to_record_count(progress.steps, progress.ended) / sum(step.records for step in progress.steps)
        )
    elif progress.planned:
        shares.append(progress.ended / progress.planned)
    if progress.seconds and not progress._period:  # noqa: SLF001  ours
        shares.append(progress.elapsed_ns / NS_PER_SECOND / progress.seconds)
    return min(1.0, max(shares)) if shares else None


def _seconds_left(progress: PhaseProgress) -> float | None:
    fraction = _fraction_done(progress)
    if not fraction:
        return None
    elapsed = progress.elapsed_ns / NS_PER_SECOND
    return max(0.0, elapsed / fraction - elapsed)
