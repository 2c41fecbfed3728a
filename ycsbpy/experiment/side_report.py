"""Makes the report of one side of an interleaved pair, with the totals of its turns instead of phases."""

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.conclusion.report import without_measurements
from ycsbpy.errors import RunError
from ycsbpy.jobs.execute import most_severe_error
from ycsbpy.measure.client_cpu import judge_client
from ycsbpy.measure.dataclass_json import to_json_value
from ycsbpy.measure.problems import ProblemKind
from ycsbpy.report.run_extract import TURNS_ENTRY, extract_run
from ycsbpy.report.sweep.turn_totals import Latencies, TurnTotals
from ycsbpy.runner.stop import MEASURED

if TYPE_CHECKING:
    from ycsbpy.experiment.turns import SideResult
    from ycsbpy.measure.count_types import Series
    from ycsbpy.report.document import Document
    from ycsbpy.report.sweep.function_samples import FunctionSamples

_WARNINGS_ABOUT_TIMING = (
    ProblemKind.NO_ANSWERS,
    ProblemKind.DELAYED_BY_PYTHON,
    ProblemKind.STORE_UNREACHABLE,
    ProblemKind.STARTED_LATE,
    ProblemKind.BUSY_MACHINE,
)


class SideHistory(NamedTuple):
    """What happened to a side before its turns. ``TurnTotals`` explains the fields."""

    was_first: bool
    start_seconds: float
    load_seconds: float
    repeats: int


def count_operations(document: Document) -> int:
    """Return how many operations of a side had a response. Raises ``YcsbpyError`` if its run has failed."""
    if (error := most_severe_error(document)) is not None:
        raise error
    phase = document.phases[-1]
    if phase.stopped_by != MEASURED:
        raise RunError("the run ended before its turns did")
    if not (operations := phase.records + phase.accounting.not_found * phase.batch):
        raise RunError("nothing succeeded")
    return operations


def report_of_side(result: SideResult, history: SideHistory) -> Document:
    """Return the report to save. Raises ``YcsbpyError`` if the run has failed."""
    document = result.document
    operations = count_operations(document)
    phase, run = document.phases[-1], extract_run("", document)
    ended = phase.accounting
    totals = TurnTotals(
        started_wall_ns=phase.started_wall_ns,
        seconds=result.times.active_ns / NS_PER_SECOND,
        whole_seconds=result.times.whole_ns / NS_PER_SECOND,
        clients=phase.clients,
        operations=operations,
        errors=ended.failed + ended.unknown,
        latencies={kind: _latencies_of(phase.series[kind]) for kind in run.kinds},
        cpu_ns=result.usage.cpu_ns,
        written_bytes=result.usage.written_bytes,
        is_limited_by_client=bool(judge_client(phase, is_warmed_up=True)),
        work=run.work,
        was_sweep_late=result.was_sweep_late,
        **history._asdict(),
    )
    problems = [one for one in document.headlines if one.kind not in _WARNINGS_ABOUT_TIMING]
    environment = {**document.environment, TURNS_ENTRY: to_json_value(totals)}
    return replace(without_measurements(document, problems), events=(), environment=environment)


def with_samples(report: Document, samples: FunctionSamples) -> Document:
    totals = replace(TurnTotals.read(report), samples=samples)
    return replace(report, environment={**report.environment, TURNS_ENTRY: to_json_value(totals)})


def _latencies_of(series: Series) -> Latencies:
    counts = series.service
    return Latencies(series.count, *(min(counts.value_at_percentile(rank), counts.max_ns) for rank in (50, 99)))
