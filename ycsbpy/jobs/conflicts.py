"""Keeps transaction conflicts from failing a run when ycsbpy is used as a drop-in replacement for the go-ycsb tool.

Several clients on a small table always conflict. go-ycsb counts the conflicts and exits with 0, and scripts rely on
that.
"""

from typing import TYPE_CHECKING

from ycsbpy.drivers.access import WRITE_CONFLICT
from ycsbpy.measure.problems import ProblemKind, make_problem

if TYPE_CHECKING:
    from ycsbpy.jobs.job import Job
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.summary import Summary

_CONFLICT_ERRORS = (WRITE_CONFLICT, "deadlock")


def _is_conflict(error: str, *, is_classified: bool) -> bool:
    if not is_classified:
        return "conflict" in error or "deadlock" in error
    return error in _CONFLICT_ERRORS


def allowed_conflicts_warning(job: Job, run: Summary) -> Problem | None:
    """In go-ycsb mode, return the warning that supersedes a run's failure if all its errors are transaction conflicts.

    There is none if the user has set an error limit with ``allowerrors``. Neither is there one for a load,
    where a conflict leaves records missing.
    """
    if not job.config.as_go_ycsb or job.command != "run" or job.config.was_set("allowerrors"):
        return None
    ended = run.accounting
    is_classified = job.declared_database.traits.classifies_errors
    conflicts = sum(count.count for count in run.errors if _is_conflict(count.error, is_classified=is_classified))
    unknown = ended.unknown if is_classified else 0
    if not conflicts or conflicts != ended.failed + ended.unknown or unknown or not ended.ok:
        return None
    advice = "--allow-errors 0 makes them fail the run"
    if is_classified:
        advice = f"on TiKV, txn.retries sets how often such transactions are retried; {advice}"
    return make_problem(ProblemKind.WRITE_CONFLICTS, f"{conflicts:,} of {ended.done:,} operations failed; {advice}")
