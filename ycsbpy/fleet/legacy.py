"""Combines the reports of several load generators into one, for reports in ycsbpy's old file format (schema 1)."""

from dataclasses import replace
from functools import reduce
from typing import TYPE_CHECKING

from ycsbpy.errors import UsageError
from ycsbpy.measure.problems import ProblemKind, make_problem, worst_first
from ycsbpy.measure.summary import Summary

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.report.document import Document

_NO_TIMELINE_PROBLEM = make_problem(
    ProblemKind.NO_TIME_LINE, "the seconds of schema 1 have no histograms, so they cannot be merged"
)


def merge_legacy_reports(documents: Mapping[str, Document]) -> Document:
    """Merge the reports of load generators that ran at the same time, for reports in the old file format (schema 1).

    That format has no shard numbers, so the runs are matched by their command and their overlap in time.
    """
    (first_path, first), *others = documents.items()
    if not others:
        return first
    phases: dict[str, Summary] = {}
    for path, document in documents.items():
        if [phase.phase for phase in document.phases] != [first.command]:
            raise UsageError(f"{path}: has not measured a {first.command}, the command of {first_path}")
        summary = document.phases[0]
        for other, other_summary in phases.items():
            if summary.started_wall_ns == other_summary.started_wall_ns:
                raise UsageError(f"{path}: is the same run as {other}")
            if (
                not -summary.elapsed_ns
                < summary.started_wall_ns - other_summary.started_wall_ns
                < other_summary.elapsed_ns
            ):
                raise UsageError(f"{path}: did not run at the same time as {other}")
            if summary.batch != other_summary.batch:
                raise UsageError(f"{path}: has another batch.size than {other}")
        phases[path] = summary
    merged = reduce(Summary.merged, phases.values())
    ended_ns = max(phase.started_wall_ns + phase.elapsed_ns for phase in phases.values())
    return replace(
        first,
        phases=(replace(merged, elapsed_ns=ended_ns - merged.started_wall_ns),),
        problems=worst_first(
            (*(one for document in documents.values() for one in document.problems), _NO_TIMELINE_PROBLEM)
        ),
        warnings=tuple(dict.fromkeys(line for document in documents.values() for line in document.warnings)),
    )
