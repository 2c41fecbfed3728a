"""The table of problems that supersede others, which would only repeat them or suggest another cause.

Two more rules depend on times or metrics. ``outages.py`` leaves out the symptoms of an outage that the user's command
has caused, and ``find_problems`` derives nothing from the metrics of a scenario with a bug.
"""

from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.measure.problems import ProblemCause, ProblemKind
from ycsbpy.runner.stop import TABLE_LOST

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from ycsbpy.measure.problems import Problem


class _Rule(NamedTuple):
    """A problem of this ``kind`` supersedes others, if it has the given ``cause`` and the job was so ``stopped_by``."""

    kind: ProblemKind
    supersedes: tuple[ProblemKind, ...]
    cause: ProblemCause | None = None
    stopped_by: str | None = None


_RULES = (
    # The other server may have the writes that seem lost.
    _Rule(ProblemKind.SPLIT_BRAIN, (ProblemKind.WRITES_LOST, ProblemKind.WRITES_NOT_CHECKED)),
    _Rule(ProblemKind.WRITES_LOST, (ProblemKind.WRITES_NOT_CHECKED,)),
    _Rule(ProblemKind.TABLE_LOST, (ProblemKind.RECORDS_NOT_FOUND, ProblemKind.SLOWER_UPDATES), stopped_by=TABLE_LOST),
    _Rule(ProblemKind.WRITE_CONFLICTS, (ProblemKind.OPERATIONS_FAILED, ProblemKind.OUTCOME_UNKNOWN)),
    _Rule(ProblemKind.INCOMPLETE, (ProblemKind.LOAD_INCOMPLETE,)),
    _Rule(ProblemKind.ROWS_NOT_FOUND, (ProblemKind.NOTHING_FOUND,)),
    _Rule(ProblemKind.STARTED_LATE, (ProblemKind.NOT_TOGETHER,)),
    _Rule(ProblemKind.TARGET_MISSED, (ProblemKind.NO_ANSWERS,), cause=ProblemCause.NO_SERVER_RESPONSES),
    _Rule(ProblemKind.TARGET_MISSED, (ProblemKind.POPULAR_KEYS,), cause=ProblemCause.POPULAR_KEYS),
)


def find_superseded_kinds(problems: Iterable[Problem], stop_reasons: Collection[str]) -> set[str]:
    """Return the kinds of problems that a report with these ``problems`` leaves out."""
    superseded: set[str] = set()
    for problem in problems:
        for rule in _RULES:
            has_cause = rule.cause is None or rule.cause == problem.cause
            has_stopped = rule.stopped_by is None or rule.stopped_by in stop_reasons
            if rule.kind == problem.kind and has_cause and has_stopped:
                superseded.update(rule.supersedes)
    return superseded
