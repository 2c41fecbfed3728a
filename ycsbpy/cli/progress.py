"""Progress messages of long commands on standard error.

On a terminal, one line is updated in place. Otherwise, a new line is printed every 10 seconds, so that logs show the
progress.
"""

from __future__ import annotations

import shutil
import sys
import time
from contextlib import contextmanager
from typing import TYPE_CHECKING

import click

from ycsbpy.cli.echo import fitted, notify
from ycsbpy.measure.progress import NullObserver
from ycsbpy.report.live import format_progress, live_line
from ycsbpy.wording import counted

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.progress import Observer, Progress
    from ycsbpy.observe.health import Verdict
    from ycsbpy.report.live import LiveLine

__all__ = ["ProgressLine", "Seldom", "loading"]

EVERY_S = 10.0


class Seldom:
    """Limits messages to one every ``EVERY_S`` seconds."""

    def __init__(self, now: Callable[[], float] = time.monotonic) -> None:
        self._now = now
        self._next = now() + EVERY_S

    def due(self) -> bool:
        """Return whether the next message is due, and if so restart the interval."""
        now = self._now()
        if now < self._next:
            return False
        self._next = now + EVERY_S
        return True


class ProgressLine:
    """A status line that shows the first remaining problem while a cluster check is retried."""

    def __init__(self, seldom: Seldom | None = None) -> None:
        self._terminal = sys.stderr.isatty()
        self._seldom = seldom or Seldom()
        self._begun = time.monotonic()

    def show(self, regions: int, operators: int, verdict: Verdict) -> None:
        """Show the Region and operator counts and the first remaining problem."""
        first = verdict.findings[0].text if verdict.findings else "passing; waiting until it is stable"
        self.show_text(f"{counted(regions, 'Region')}, {counted(operators, 'operator')}: {first}")

    def show_text(self, text: str) -> None:
        if self._terminal:
            width = shutil.get_terminal_size().columns - 1  # a wrapped line could not be updated in place
            waited = time.monotonic() - self._begun
            click.echo(f"\r\x1b[K{f'{waited:.0f} s  {text}'[:width]}", nl=False, err=True)
        elif self._seldom.due():
            click.echo(f"waiting: {text}", err=True)

    def clear(self) -> None:
        """Erase the progress line from the terminal."""
        if self._terminal:
            click.echo("\r\x1b[K", nl=False, err=True)


@contextmanager
def loading() -> Iterator[Observer]:
    """Yield an observer that shows the progress of a load or run."""
    live = live_line()
    if live is None:
        yield Lines()
        return
    with live:
        yield _Live(live)


class Lines(NullObserver):
    """Prints progress as separate lines."""

    def __init__(self, seldom: Seldom | None = None) -> None:
        self._seldom = seldom or Seldom()

    def progress(self, progress: Progress) -> None:
        """Print the progress if the next message is due."""
        if self._seldom.due():
            click.echo(f"{progress.phase.name.lower()}: {format_progress(progress)}", err=True)

    def problem(self, problem: Problem) -> None:
        """Print the problem as a warning."""
        notify(f"warning: {problem}")


class _Live(NullObserver):
    """Shows a job's progress on the terminal's live status line."""

    def __init__(self, line: LiveLine) -> None:
        self._line = line

    def progress(self, progress: Progress) -> None:
        self._line.progress(progress)

    def problem(self, problem: Problem) -> None:
        """Print the problem as a warning above the live status line."""
        self._line.print(fitted(f"warning: {problem}", sys.stderr), whole=True)
