"""Derives what a result says about lost writes: the probes' verdict, or that a failover may have lost some."""

from typing import TYPE_CHECKING

from ycsbpy.drivers.transient_errors import READ_ONLY_ERRORS
from ycsbpy.measure.diagnosis import get_server_counters
from ycsbpy.measure.facts import facts_of, has_observed
from ycsbpy.measure.problems import ProblemKind, has_problem, make_problem
from ycsbpy.ops import READING_KINDS

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.measure.events import ClusterEvent
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.summary import Summary

_SIGNS_OF_FAILOVER = (
    ProblemKind.CONNECTIONS_RENEWED,
    ProblemKind.SERVER_LEFT_OUT,
    ProblemKind.MEMBER_LEFT_OUT,
    ProblemKind.STORE_UNREACHABLE,
)
_CAVEATS_OF_PROOFS = {
    ProblemKind.SPLIT_BRAIN: "two servers accept writes",
    ProblemKind.WRITES_LOST: "acknowledged writes were lost",
    ProblemKind.WRITES_UNKNOWN: "it is unknown whether acknowledged writes were lost",
    ProblemKind.WRITES_NOT_CHECKED: "lost writes were not checked",
}


def probe_problems(summary: Summary) -> Iterator[Problem]:
    if (check := summary.write_check) is None:
        return
    if check.is_split_brain:
        yield make_problem(ProblemKind.SPLIT_BRAIN, check.verdict)
    elif check.lost:
        yield make_problem(ProblemKind.WRITES_LOST, check.verdict)
    elif check.unknown_reason:
        yield make_problem(ProblemKind.WRITES_UNKNOWN, check.verdict)


def unchecked_writes_warning(summary: Summary, events: Sequence[ClusterEvent]) -> Iterator[Problem]:
    """Warn if a run that no check has watched may have lost writes."""
    may_have_written = any(ended.ok for kind, ended in summary.by_kind.items() if kind not in READING_KINDS)
    if may_have_written and (has_signs_of_failover(summary) or any(event.kind == "lost" for event in events)):
        what = _describe_certain_failover(summary) or "the server may have restarted or failed over"
        yield make_problem(
            ProblemKind.WRITES_NOT_CHECKED, f"{what}, and lost writes were not checked; add --check-writes"
        )


def has_signs_of_failover(summary: Summary) -> bool:
    """Whether a server may have restarted or been replaced. Connections that we closed after a timeout are no sign."""
    errors = {error.error for error in summary.errors}
    if facts_of(summary).breaks or _describe_certain_failover(summary) or errors & READ_ONLY_ERRORS:
        return True
    if any(has_observed(summary, kind) for kind in _SIGNS_OF_FAILOVER):
        return True
    # A driver that does not log its connections, such as a plugin, has only its errors to tell.
    has_log = has_observed(summary, ProblemKind.CONNECTIONS_LOST)
    return not has_log and not errors.isdisjoint(("connection_lost", "no_connection"))


def _describe_certain_failover(summary: Summary) -> str:
    counters = get_server_counters(summary.diagnosis) if summary.diagnosis else None
    if counters is not None and counters.restarted:
        return "a server has restarted"
    return "another server has taken over" if counters is not None and counters.replaced else ""


def qualify_proofs(passed_checks: tuple[str, ...], problems: Sequence[Problem]) -> tuple[str, ...]:
    """Say what a run's checks prove. Data can be consistent although writes are missing."""
    for kind, caveat in _CAVEATS_OF_PROOFS.items():
        if has_problem(problems, kind):
            return tuple(f"only that the remaining data are consistent ({one}), but {caveat}" for one in passed_checks)
    return passed_checks
