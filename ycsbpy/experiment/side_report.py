"""Makes the report of one side of an interleaved pair, with its failures and nothing that suspensions distort."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.conclusion.report import without_measurements
from ycsbpy.errors import RunError
from ycsbpy.measure.count_types import ClientLoad
from ycsbpy.measure.dataclass_json import to_json_value
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.report.comparison.work import Work
from ycsbpy.report.named_document import TURNS_ENTRY, NamedReport
from ycsbpy.report.sweep.turn_totals import TurnTotals

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.experiment.turns import SideResult
    from ycsbpy.report.document import Document

__all__ = ["report_of_side"]

_WARNINGS_ABOUT_TIMING = (
    ProblemKind.NO_ANSWERS,
    ProblemKind.STALL_OMITTED,
    ProblemKind.DELAYED_BY_PYTHON,
    ProblemKind.STORE_UNREACHABLE,
    ProblemKind.STARTED_LATE,
    ProblemKind.BUSY_MACHINE,
)


def report_of_side(result: SideResult, asked: Config, *, was_first: bool) -> Document:
    """Return the report to save. ``asked`` has the duration that the user has asked for, which is half the job's."""
    document, seconds = result.document, result.seconds
    phase = document.phases[-1]
    ended, load = phase.accounting, phase.client_load
    if load is not None and seconds:  # the shares are those of the whole phase
        load = ClientLoad(load.threads, load.cpu * phase.seconds / seconds, load.waiting * phase.seconds / seconds)
    totals = TurnTotals(
        was_first=was_first,
        started_wall_ns=phase.started_wall_ns,
        seconds=seconds,
        operations=phase.records + ended.not_found * phase.batch,
        errors=ended.failed + ended.unknown,
        cpu_ns=result.usage.cpu_ns,
        written_bytes=result.usage.written_bytes,
        is_limited_by_client=load is not None and load.is_limit,
        work=Work.from_report(NamedReport("", document)),
    )
    problems = [one for one in document.headlines if one.exit_code or one.kind not in _WARNINGS_ABOUT_TIMING]
    if not document.exit_code and (reason := _why_unusable(totals, phase.stopped_by)):
        problems.append(make_problem(ProblemKind.FAILED, reason, RunError.exit_code))
    duration = {"maxexecutiontime": asked.everything()["maxexecutiontime"]}
    return replace(
        without_measurements(document, problems),
        events=(),
        environment={**document.environment, TURNS_ENTRY: to_json_value(totals)},
        config={**document.config, **duration},
        everything={**document.everything, **duration},
    )


def _why_unusable(totals: TurnTotals, stopped_by: str) -> str:
    if stopped_by != "time limit":
        return "the run ended before its turns did"
    if not totals.seconds:
        return "the run missed all its turns, because the sweep was suspended or the machine is overloaded"
    return "" if totals.metrics else "nothing succeeded"
