"""The lines with which a result begins, the same on a terminal, on a page, in a notebook and in ``print(summary)``."""

from typing import TYPE_CHECKING, NamedTuple, Protocol

from ycsbpy.measure.problems import ProblemCause, ProblemKind, has_problem
from ycsbpy.wording import format_count, format_seconds

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ycsbpy.measure.impacts import Impact
    from ycsbpy.measure.problems import Problem

_SIGNS = {"bad": "✗", "warn": "!", "good": "✓"}
_PHASE_NAMES = {"load": "Load", "run": "Run", "warmup": "Warm-up"}
_REMARKS = (ProblemKind.WARNING, ProblemKind.NOT_A_BENCHMARK)
"""These warnings concern the setup, and do not say how a phase went."""
_REWORDED_STOP_REASONS = {
    "a missed objective": "a missed SLO",
    "low disk space": "a lack of space on the server",
    "a refused call": "a rejected call",
    "a mistake in the scenario": "a programming error in the scenario",
}


class _Phase(Protocol):
    """The part of ``Summary`` that is needed here. ``Summary`` itself uses this module."""

    @property
    def phase(self) -> str: ...
    @property
    def seconds(self) -> float: ...
    @property
    def stopped_by(self) -> str: ...
    @property
    def problems(self) -> tuple[Problem, ...]: ...
    @property
    def impacts(self) -> tuple[Impact, ...]: ...


class VerdictLine(NamedTuple):
    """A line at the top of a result. ``level`` is ``bad``, ``warn`` or ``good``. Title or text may be empty."""

    level: str
    title: str
    text: str = ""

    @property
    def sign(self) -> str:
        return _SIGNS[self.level]

    def __str__(self) -> str:
        return ": ".join(filter(None, (self.title, self.text)))


def select_problems_to_show(problems: Iterable[Problem]) -> list[Problem]:
    """Leave out the warnings that the account of an outage gives."""
    return [problem for problem in problems if problem.cause != ProblemCause.OUTAGE]


def list_verdict_lines(
    summary: _Phase | None, problems: Iterable[Problem], warnings: Iterable[str] = ()
) -> list[VerdictLine]:
    """Return the verdict, and then the other problems and warnings. Without a problem, it says that the phase ended."""
    lines: list[VerdictLine] = []
    remarks: list[VerdictLine] = []
    for problem in select_problems_to_show(problems):
        line = VerdictLine("bad" if problem.exit_code else "warn", problem.title, problem.text)
        (remarks if problem.kind in _REMARKS else lines).append(line)
    if summary is not None and not lines:
        lines.append(_finished_line(summary))
    return [*lines, *remarks, *(VerdictLine("warn", "", text) for text in warnings)]


def _finished_line(summary: _Phase) -> VerdictLine:
    title = f"{_PHASE_NAMES[summary.phase]} finished in {format_seconds(summary.seconds)}"
    if summary.stopped_by:
        title += f" ({stop_reason(summary)})"
    if outages := sum(impact.kind == "outage" for impact in summary.impacts):
        return VerdictLine("warn", f"{title}, with {format_count(outages, 'outage')}")
    return VerdictLine("good", title)


def stop_reason(summary: _Phase) -> str:
    """Return why a phase ended early, worded for display. ``stopped_by`` is stored in reports, so it cannot change."""
    if summary.stopped_by == "interrupt" and not has_problem(summary.problems, ProblemKind.INTERRUPTED):
        return "a stop request"
    return _REWORDED_STOP_REASONS.get(summary.stopped_by, summary.stopped_by)
