"""Progress messages of long commands on standard error.

On a terminal, one line is updated in place. Otherwise, a new line is printed every 10 seconds, so that logs show the
progress.
"""

import shutil
import sys
import time
from contextlib import contextmanager
from typing import TYPE_CHECKING

import click

from ycsbpy.cli.terminal.echo import notify, wrap_for_terminal
from ycsbpy.measure.progress import NullObserver
from ycsbpy.report.terminal.live_progress import format_progress, make_live_progress
from ycsbpy.wording import WarningLine, format_count

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ycsbpy.databases.tikv.observe.health import Verdict
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.progress import PhaseProgress, ProgressObserver
    from ycsbpy.report.terminal.live_progress import LiveProgress

PROGRESS_LOG_INTERVAL_S = 10.0


class MessageThrottle:
    """Limits messages to one every ``PROGRESS_LOG_INTERVAL_S`` seconds."""

    def __init__(self, now: Callable[[], float] = time.monotonic) -> None:
        self._now = now
        self._next_due = now() + PROGRESS_LOG_INTERVAL_S

    def is_due(self) -> bool:
        """Return whether the next message is due, and if so restart the interval."""
        now = self._now()
        if now < self._next_due:
            return False
        self._next_due = now + PROGRESS_LOG_INTERVAL_S
        return True


class ProgressLine:
    """A status line that shows why a replication or balance check has not passed yet."""

    def __init__(self, throttle: MessageThrottle | None = None) -> None:
        self._is_terminal = sys.stderr.isatty()
        self._throttle = throttle or MessageThrottle()
        self._started_at = time.monotonic()

    def show(self, regions: int, operators: int, verdict: Verdict) -> None:
        """Show the numbers of Regions and PD operators, and why the replication or balance check has not passed yet."""
        first = verdict.findings[0].text if verdict.findings else "passing; waiting until it is stable"
        self.show_text(f"{format_count(regions, 'Region')}, {format_count(operators, 'operator')}: {first}")

    def show_text(self, text: str) -> None:
        if self._is_terminal:
            width = shutil.get_terminal_size().columns - 1  # a wrapped line could not be updated in place
            waited = time.monotonic() - self._started_at
            click.echo(f"\r\x1b[K{f'{waited:.0f} s  {text}'[:width]}", nl=False, err=True)
        elif self._throttle.is_due():
            click.echo(f"waiting: {text}", err=True)

    def clear(self) -> None:
        """Erase the progress line from the terminal."""
        if self._is_terminal:
            click.echo("\r\x1b[K", nl=False, err=True)


@contextmanager
def progress_observer() -> Iterator[ProgressObserver]:
    """Yield an observer that shows the progress of a load or run."""
    live = make_live_progress()
    if live is None:
        yield LogProgressObserver()
        return
    with live:
        yield _LiveProgressObserver(live)


class LogProgressObserver(NullObserver):
    """Prints progress as separate lines."""

    def __init__(self, throttle: MessageThrottle | None = None) -> None:
        self._throttle = throttle or MessageThrottle()

    def progress(self, progress: PhaseProgress) -> None:
        """Print the progress if the next message is due."""
        if self._throttle.is_due():
            click.echo(f"{progress.phase.name.lower()}: {format_progress(progress)}", err=True)

    def problem(self, problem: Problem) -> None:
        """Print the problem as a warning."""
        notify(WarningLine(str(problem)))


class _LiveProgressObserver(NullObserver):
    """Shows a job's progress on the terminal's live status line."""

    def __init__(self, line: LiveProgress) -> None:
        self._line = line

    def progress(self, progress: PhaseProgress) -> None:
        self._line.progress(progress)

    def problem(self, problem: Problem) -> None:
        """Print the problem as a warning above the live status line."""
        self._line.print(wrap_for_terminal(WarningLine(str(problem)), sys.stderr), whole=True)
