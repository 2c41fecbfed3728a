"""The totals over the turns of one side of an interleaved pair, which its report has instead of phases."""

from __future__ import annotations

import math
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ycsbpy.errors import UsageError
from ycsbpy.measure.dataclass_json import from_json_value
from ycsbpy.report.comparison.rows import CPU_METRIC_NAME, MIN_WRITTEN_BYTES, WRITTEN_METRIC_NAME
from ycsbpy.report.comparison.work import Work  # noqa: TC001  the annotations are read
from ycsbpy.report.named_document import TURNS_ENTRY, NamedReport
from ycsbpy.report.sweep.run_info import describe_server_version
from ycsbpy.report.sweep.variants import SweepRunResult, get_run_environment
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY, MetricWithUncertainty

if TYPE_CHECKING:
    from ycsbpy.report.document import Document

__all__ = ["TurnTotals", "read_side"]


@dataclass(frozen=True, slots=True)
class TurnTotals:
    """The totals of one side. ``seconds`` sums its turns, and ``cpu_ns`` and ``written_bytes`` are its store's.

    ``operations`` counts those with a response, or their records if they are batches.
    """

    was_first: bool
    started_wall_ns: int
    seconds: float
    operations: int
    errors: int
    cpu_ns: int
    written_bytes: int
    is_limited_by_client: bool
    work: Work

    @classmethod
    def read(cls, document: Document) -> TurnTotals:
        """Return the totals in the report of a side. Raises ``ValueError``."""
        totals: TurnTotals = from_json_value(cls, document.environment.get(TURNS_ENTRY), TURNS_ENTRY)
        return totals

    @property
    def metrics(self) -> dict[str, float]:
        """The throughput, and the store's costs per operation. Empty if nothing was measured."""
        if self.operations <= 0 or self.seconds <= 0:
            return {}
        return {
            THROUGHPUT_METRIC_KEY: self.operations / self.seconds,
            CPU_METRIC_NAME: max(1, self.cpu_ns) / self.operations,
            WRITTEN_METRIC_NAME: max(MIN_WRITTEN_BYTES, self.written_bytes / self.operations),
        }


def read_side(named: NamedReport) -> SweepRunResult:
    """Return the result of a side from its saved report. Raises ``UsageError`` if that is damaged."""
    document = named.document
    try:
        totals = TurnTotals.read(document)
    except ValueError as error:
        raise UsageError(f"{named.name}: is no report of an interleaved run: {error}") from error
    point, failure = SweepRunResult.from_report(named), named.failure
    metrics = {} if failure else totals.metrics
    environment = replace(
        get_run_environment(point),
        is_limited_by_client=totals.is_limited_by_client,
        work=totals.work,
        block=document.environment.get("sweep_block", ""),
        server_version=describe_server_version(document),
        build=document.driver.get("build", ""),
    )
    return replace(
        point,
        failure=failure if failure or metrics else point.failure,
        figures={name: MetricWithUncertainty(math.log(value), 0.0) for name, value in metrics.items()},
        started_s=totals.started_wall_ns / 1e9,
        errors=totals.errors,
        _run_info=environment,
    )
