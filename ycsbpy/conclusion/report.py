"""The step at the end of each job, which derives the verdict of its report.

It reads only facts (``measure/facts.py``), and never its own earlier output. So whoever learns a fact later, as the
comparison with a baseline does, attaches it and calls ``conclude`` again, instead of editing the result.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ycsbpy.conclusion.lost_writes import qualify_proofs, unchecked_writes_warning
from ycsbpy.conclusion.phase import conclude_phase
from ycsbpy.conclusion.superseding import find_superseded_kinds
from ycsbpy.errors import Interrupted, RunError
from ycsbpy.measure.problems import ProblemKind, has_problem
from ycsbpy.report.document import job_facts_of, replace_document_fields

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document


def conclude(document: Document, **later_facts: Any) -> Document:
    """Return the report with its problems, outages, SLO verdicts and diagnosis. Keywords set fields of ``JobFacts``."""
    document = replace(document, _facts=replace(job_facts_of(document), **later_facts))
    phases = [conclude_phase(phase, document) for phase in document.phases]
    in_phases = [problem for phase in phases for problem in phase.problems]
    # A phase's own count supersedes a sample of the same kind from before or after it.
    in_job = [problem for problem in _job_problems(document, phases) if not has_problem(in_phases, problem.kind)]
    superseded = find_superseded_kinds([*in_job, *in_phases], [phase.stopped_by for phase in phases])

    def keep(problems: Sequence[Problem]) -> tuple[Problem, ...]:
        return tuple(problem for problem in dict.fromkeys(problems) if problem.kind not in superseded)

    proofs = job_facts_of(document).passed_checks
    if document.command == "run":
        proofs = qualify_proofs(proofs, keep([*in_job, *in_phases]))
    return replace_document_fields(
        document,
        phases=tuple(replace(phase, problems=keep(phase.problems)) for phase in phases),
        problems=keep(in_job),
        proofs=proofs,
    )


def with_later_problems(document: Document, *problems: Problem) -> Document:
    """Add problems that arose after the job, such as an unwritable report, and that change nothing else."""
    facts = job_facts_of(document)
    facts = replace(facts, observed=(*facts.observed, *problems))
    return replace(document, problems=(*document.problems, *problems), _facts=facts)


def with_later_warnings(document: Document, *warnings: str) -> Document:
    """Add warnings that arose around the job, where no ``RunningJob`` could keep them."""
    return replace(document, warnings=tuple(dict.fromkeys((*document.warnings, *warnings))))


def without_measurements(document: Document, problems: Sequence[Problem]) -> Document:
    """Return a report that has only these problems, because its metrics would mislead."""
    return replace(document, phases=(), problems=tuple(problems), _facts=None)


def _job_problems(document: Document, phases: Sequence[Summary]) -> Iterator[Problem]:
    facts = job_facts_of(document)
    for problem in facts.observed:
        is_skipped_work = problem.kind == ProblemKind.NOT_PROVEN or problem.exit_code == Interrupted.exit_code
        yield replace(problem, exit_code=RunError.exit_code) if facts.is_stop_planned and is_skipped_work else problem
    if facts.leaves_writes_unchecked and phases:
        yield from unchecked_writes_warning(phases[-1], document.events)
