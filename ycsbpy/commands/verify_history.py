"""Checks that a recorded history is linearizable: ``ycsbpy verify history``."""

import math
from typing import TYPE_CHECKING

from ycsbpy.errors import DataIntegrityError, UsageError
from ycsbpy.history.calls import read_history
from ycsbpy.history.linearizable import find_violations
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from pathlib import Path

    from ycsbpy.history.calls import LoggedOperation


def check_linearizability(file: Path, show: Callable[[str], None]) -> str:
    """Check that a history file is linearizable, and return a one-line summary.

    If it is not, passes the conflicting calls to ``show`` and raises ``DataIntegrityError``.
    """
    history, is_complete = read_history(file)
    violations, calls, records = find_violations(history)
    for violation in violations:
        show(f"{violation.key}: {violation.reason}")
        for line in _format_call_timeline(violation.calls):
            show(f"  {line}")
    if violations:
        first = violations[0]
        wrong = f"{len(violations):,} of {format_count(records, 'record')}"
        raise DataIntegrityError(
            f"history: the responses for {wrong} contradict each other; {first.key}: {first.reason}"
        )
    if not calls:
        raise UsageError(f"{file}: contains no calls")
    rest = "" if is_complete else "; the run did not end normally, so reads whose write was not recorded are left out"
    return f"one order explains all {calls:,} responses for {format_count(records, 'record')}{rest}"


def _format_call_timeline(calls: Sequence[LoggedOperation]) -> list[str]:
    """Format recorded reads and writes, one per line, with start and end times relative to the first one."""
    origin = calls[0].began_ns
    lines = []
    for call in calls:
        began, ended = (f"{(ns - origin) / 1e6:.3f} ms" if ns < math.inf else "no response" for ns in call[3:5])
        what = "write" if call.is_write else "read"
        lines.append(f"{began:>13} to {ended:>13}  {what:5}  {call.value or 'no record'}")
    return lines
