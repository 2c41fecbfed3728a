"""Derives the fields that are missing in reports from earlier releases.

For example, whether a run failed is inferred from its error counts.
"""

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ycsbpy.config.properties import PROPERTY_TABLE
from ycsbpy.config.values import AllowedErrors
from ycsbpy.measure.dataclass_json import from_json_value
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem, worst_first
from ycsbpy.measure.script_errors import select_user_script_errors
from ycsbpy.ops import is_error_from_python_exception
from ycsbpy.wording import format_rate

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ycsbpy.measure.events import ClusterEvent
    from ycsbpy.measure.summary import Summary

_OLD_REPORT_WARNING = make_problem(
    ProblemKind.OLD_REPORT,
    "schema 1 has no histograms for each second, no store metrics and no events, so how steady the run was and "
    "the recovery from faults cannot be computed; where seconds are joined, the highest percentile is shown",
)

_MAX_FRACTION_BEHIND_SCHEDULE, _MAX_SECONDS_BEHIND_SCHEDULE = 0.02, 0.1


def infer_failures_in_legacy_report(data: Mapping[str, Any], phases: Sequence[Summary]) -> dict[str, Any]:
    """Rebuild the ``Problem`` objects that a report in the old JSON format (schema 1) lacks.

    They are needed to reproduce the run's exit code. Return two keyword arguments for ``Document``: ``phases``, each
    with its problems added, and the ``problems`` that belong to no phase.
    """
    text = from_json_value(dict[str, str], data.get("everything"), "everything").get("allowerrors", "0")
    allowed = from_json_value(PROPERTY_TABLE["allowerrors"].parse, text, "everything", "allowerrors")
    assert isinstance(allowed, AllowedErrors)
    files = from_json_value(list[str], data.get("problems", []), "problems")
    problems = [make_problem(ProblemKind.FILE_NOT_WRITTEN, reason) for reason in files]
    if not phases:
        problems.append(make_problem(ProblemKind.INTERRUPTED, "nothing was measured yet"))
    return {
        "phases": tuple(
            replace(phase, problems=worst_first(_infer_failures_in_legacy_phase(phase, allowed))) for phase in phases
        ),
        "problems": (*problems, _OLD_REPORT_WARNING),
    }


def _infer_failures_in_legacy_phase(phase: Summary, allowed: AllowedErrors) -> Iterator[Problem]:
    ended = phase.accounting
    if phase.integrity_violations:
        text = f"{phase.integrity_violations:,} reads returned wrong data; the first: {phase.integrity_example}"
        yield make_problem(ProblemKind.WRONG_DATA, text)
    if phase.stopped_by == "interrupt":
        yield make_problem(ProblemKind.INTERRUPTED, "the results cover only the time before the interruption")
    if not allowed.allows(ended.failed + ended.unknown, ended.done):
        text = f"{ended.failed:,} of {ended.done:,}, and {ended.unknown:,} with an unknown outcome"
        yield make_problem(ProblemKind.OPERATIONS_FAILED, text)
    if ended.not_found:
        yield make_problem(
            ProblemKind.RECORDS_NOT_FOUND,
            f"{ended.not_found:,} of {ended.done:,} operations found no record",
            is_warning=True,
        )
    if phase.target and phase.elapsed_ns:
        records = ended.done * phase.batch
        late_s = phase.seconds - records / phase.target - phase.last_service_ns / 1e9
        if late_s > max(_MAX_SECONDS_BEHIND_SCHEDULE, _MAX_FRACTION_BEHIND_SCHEDULE * phase.seconds):
            yield make_problem(
                ProblemKind.TARGET_MISSED,
                f"{format_rate(records / phase.seconds)} of {format_rate(phase.target)} per second",
            )


def classify_errors_in_legacy_report(summary: Summary) -> Summary:
    """Flag the errors in an old report that were caused by bugs in the user's script.

    Reports from before ycsbpy 0.7.0 lack this flag (``ErrorCount.is_mistake``). All Python exceptions that the script
    raised are flagged. A database error is flagged only if the report's failure messages blame it on the script.
    """
    quotes = [problem.text for problem in select_user_script_errors(summary.problems)]
    errors = []
    for error in summary.errors:
        is_quoted = bool(error.example) and any(text.startswith(error.example) for text in quotes)
        is_exception = error.kind in summary.calls and is_error_from_python_exception(error.error)
        errors.append(replace(error, is_mistake=is_quoted or is_exception))
    return replace(summary, errors=tuple(errors))


def mark_recoveries_in_legacy_report(events: Sequence[ClusterEvent]) -> tuple[ClusterEvent, ...]:
    """Set ``ClusterEvent.is_recovery``, which reports from before ycsbpy 0.12.0 lack."""
    texts = ("all replicas are complete", "PD responds again", "PD answers again")
    return tuple(replace(event, is_recovery=True) if event.text in texts else event for event in events)


def unused_settings_in_legacy_report(warnings: Sequence[str]) -> dict[str, str]:
    """Parse an old report's "the scenario does not use …" warnings into a mapping of property name to reason.

    Reports from before ycsbpy 0.7.0 have no separate field for unused properties.
    """
    prefix = "the scenario does not use "
    lists = (warning.removeprefix(prefix) for warning in warnings if warning.startswith(prefix))
    return {name: "the scenario does not use it" for names in lists for name in names.split(", ")}
