"""The totals over the turns of one side of an interleaved pair, which its report has instead of phases."""

import math
from dataclasses import dataclass, field, fields, replace
from typing import TYPE_CHECKING

from ycsbpy.comparison.rows import CPU_METRIC_NAME, MIN_WRITTEN_BYTES, WRITTEN_METRIC_NAME
from ycsbpy.comparison.run import ClientSize, Run
from ycsbpy.comparison.work import Work  # noqa: TC001  the annotations are read
from ycsbpy.errors import UsageError
from ycsbpy.measure.dataclass_json import from_json_value
from ycsbpy.report.run_extract import TURNS_ENTRY, extract_run
from ycsbpy.report.sweep.function_samples import FunctionSamples  # noqa: TC001  the annotations are read
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY, MetricWithUncertainty, widen_for_few_operations

if TYPE_CHECKING:
    from ycsbpy.report.document import Document

MIN_OPERATIONS_BY_RANK = {50.0: 20, 99.0: 200}
"""The percentiles that are compared, and how many operations of a kind each needs in a run for a narrow interval."""


@dataclass(frozen=True, slots=True)
class Latencies:
    """The number and the percentiles of one kind's successful operations."""

    count: int
    p50_ns: int
    p99_ns: int


@dataclass(frozen=True, slots=True)
class TurnTotals:
    """The totals of one side. The reports of 0.12.0 lack the fields that have defaults.

    - ``seconds``: the clients' mean active time, from each turn's start to that client's last response.
    - ``whole_seconds``: the time from each turn's start to its last response.
    - ``operations``: those with a response, or their records if they are batches.
    - ``cpu_ns``, ``written_bytes``: the kernel's counts for the store.
    - ``start_seconds``, ``load_seconds``: how long the store took to respond, and to be loaded.
    - ``repeats``: how often the pair was repeated because the sweep itself was late.
    - ``was_sweep_late``: whether it was late in this last attempt too.
    - ``samples``: those of ``--functions``, from further turns.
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
    whole_seconds: float = 0.0
    clients: int = 0
    latencies: dict[str, Latencies] = field(default_factory=dict)
    start_seconds: float = 0.0
    load_seconds: float = 0.0
    repeats: int = 0
    was_sweep_late: bool = False
    samples: FunctionSamples | None = None

    @classmethod
    def read(cls, document: Document) -> TurnTotals:
        """Return the totals in the report of a side. Raises ``ValueError``."""
        totals: TurnTotals = from_json_value(cls, document.environment.get(TURNS_ENTRY), TURNS_ENTRY)
        return totals

    @property
    def metrics(self) -> dict[str, float]:
        """The throughput, the store's costs per operation, and the percentiles. Empty if nothing was measured."""
        if self.operations <= 0 or self.seconds <= 0:
            return {}
        return {
            THROUGHPUT_METRIC_KEY: self.operations / self.seconds,
            CPU_METRIC_NAME: max(1, self.cpu_ns) / self.operations,
            WRITTEN_METRIC_NAME: max(MIN_WRITTEN_BYTES, self.written_bytes / self.operations),
            **{f"{kind}.p{rank:g}": max(1, value_ns) for (kind, rank), value_ns in self.percentiles.items()},
        }

    @property
    def percentiles(self) -> dict[tuple[str, float], int]:
        """The latencies in nanoseconds, by the kind of operation and the rank."""
        return {
            (kind, rank): value_ns
            for kind, each in self.latencies.items()
            for rank, value_ns in ((50.0, each.p50_ns), (99.0, each.p99_ns))
        }

    def has_enough(self, kind: str, rank: float) -> bool:
        """Whether the side had enough operations of a kind for this percentile."""
        return kind in self.latencies and self.latencies[kind].count >= MIN_OPERATIONS_BY_RANK[rank]

    @property
    def whole_rate(self) -> float:
        """The operations per second of the turns' whole length."""
        return self.operations / (self.whole_seconds or self.seconds)

    @property
    def has_cut_turns(self) -> bool:
        """Whether the turns ended without waiting for their responses, as in 0.12.0."""
        return not self.whole_seconds


@dataclass(frozen=True, slots=True, repr=False)
class _SideRun(Run):
    """A run that took turns, with its totals."""

    totals: TurnTotals = field(kw_only=True)


def totals_of(run: Run) -> TurnTotals | None:
    """Return the totals of a run that took turns; ``None`` if it has failed."""
    return run.totals if isinstance(run, _SideRun) and run.figures else None


def read_side(name: str, document: Document) -> Run:
    """Return the run of a side from its saved report. Raises ``UsageError`` if that is damaged."""
    try:
        totals = TurnTotals.read(document)
    except ValueError as error:
        raise UsageError(f"{name}: is no report of an interleaved run: {error}") from error
    run = extract_run(name, document)
    if document.exit_code or not totals.metrics:
        return run
    figures = {metric: MetricWithUncertainty(math.log(value), 0.0) for metric, value in totals.metrics.items()}
    for kind, rank in totals.percentiles:
        metric, count = f"{kind}.p{rank:g}", totals.latencies[kind].count
        figures[metric] = widen_for_few_operations(figures[metric], count, MIN_OPERATIONS_BY_RANK[rank])
    run = replace(
        run,
        failure=None,
        failure_beside_outages=None,
        figures=figures,
        kinds=tuple(totals.latencies),
        started_s=totals.started_wall_ns / 1e9,
        errors=totals.errors,
        operation_count=totals.operations + totals.errors,
        whole_rate=totals.whole_rate,
        work=totals.work,
        client_size=ClientSize(totals.clients),
        is_limited_by_client=totals.is_limited_by_client,
    )
    return _SideRun(**{one.name: getattr(run, one.name) for one in fields(run)}, totals=totals)
