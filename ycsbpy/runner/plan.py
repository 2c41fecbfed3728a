"""The settings of one phase (load, warm-up or run): its length, clients, rate and error limits."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from ycsbpy.config.shard import UNSHARDED, Shard
from ycsbpy.config.stages import mean_rate
from ycsbpy.config.values import AllowedErrors
from ycsbpy.drivers.transient_errors import ALWAYS_RETRIED_ERRORS
from ycsbpy.measure.facts import Limits, PhaseFacts
from ycsbpy.measure.summary import summary_from_counts
from ycsbpy.ops import Phase

if TYPE_CHECKING:
    from ycsbpy.config.stages import RateRamp
    from ycsbpy.measure.load_steps import DataLoadStepPlan
    from ycsbpy.measure.objectives import Objective
    from ycsbpy.measure.phase_counts import PhaseCounts
    from ycsbpy.measure.summary import Summary
    from ycsbpy.runner.trace_schedule import TraceSchedule

AUTOMATIC_READS_PER_BATCH = 0
_EXPECTED_SERVICE_TIME_S = 0.001
_MIN_EXPECTED_RECORDS = 16


@dataclass(frozen=True, slots=True)
class InsertRetryPolicy:
    """The settings for retrying failed inserts. There are two alternative modes:

    - A fixed number of retries (``max_retries``), ``retry_interval_s`` apart.
    - Retries of transient errors with a backoff (``backoff_delays_s``).

    Each pause varies randomly by up to 20%.
    """

    max_retries: int = 0
    retry_interval_s: float = 3.0
    backoff_delays_s: tuple[float, ...] = ()
    """The pauses in seconds before the first, second, … retry of a transient error while loading data. Further retries
    reuse the last pause."""
    transient_from_start: frozenset[str] = ALWAYS_RETRIED_ERRORS
    """The errors that are retried even before the phase's first success."""


@dataclass(frozen=True, slots=True)
class PhasePlan:
    """The settings of one phase: a load, a warm-up or a run.

    - ``max_operations``: the number of operations; with ``None``, only ``time_limit_s`` limits the phase.
    - ``target_rate``: the operations per second; ``None`` for as fast as possible.
    - ``stages``: a rate that changes over time, used instead of ``target_rate``.
    - ``arrival_seed``: if set, operations arrive at random times.
    - ``catch_up``: the policy for late operations; see ``OperationDispenser``.
    - ``report_interval_s``: the seconds between interval reports; 0 for none.
    - ``measurement_window_s``: the seconds between points of the time series.
    - ``batch_size``: the records per operation. Above 1, ``max_operations`` and ``target_rate`` count records.
    - ``give_up_after_s``: the seconds without a successful operation that end the phase; 0 means never.
    - ``allowed_errors``: how many operations may fail.
    - ``missing_records_are_errors``: whether every record that is read must exist.

    If several load generators share the phase, ``max_operations`` and ``target_rate`` are totals, while ``clients`` is
    for this ``shard``.
    """

    phase: Phase
    max_operations: int | None
    clients: int = 1
    target_rate: float | None = None
    time_limit_s: float | None = None
    report_interval_s: float = 0.0
    measurement_window_s: float = 1.0
    batch_size: int = 1
    insert_retries: InsertRetryPolicy = InsertRetryPolicy()
    give_up_after_s: float = 0.0
    allowed_errors: AllowedErrors = field(default_factory=AllowedErrors)
    missing_records_are_errors: bool = False
    slos: tuple[Objective, ...] = ()
    shard: Shard = UNSHARDED
    slo_abort_after_s: float = 0.0
    """The phase is aborted after missing an SLO for this many seconds; 0 means never."""
    stages: tuple[RateRamp, ...] = ()
    arrival_seed: int | None = None
    catch_up: str = "burst"
    trace_schedule: TraceSchedule | None = None
    """When the operations of a replayed trace are due. ``target_rate`` is then their average rate."""
    allowed_misses: AllowedErrors = field(default_factory=lambda: AllowedErrors(percent=1))
    """How many operations may find no record before the run counts as invalid. Applies only with
    ``missing_records_are_errors``."""
    engine: str = "auto"
    """Where the clients run: ``native``, ``python`` or ``auto``."""
    threads: int = 0
    """The native engine's thread count; 0 means automatic."""
    can_split_across_processes: bool = True
    """Whether this phase could be split with ``--workers``. Used only to choose the advice when the client is the
    bottleneck."""
    clients_in_all_processes: int = 0
    """The total client count of all shards; 0 if the phase is not sharded."""
    load_step_sizes: tuple[DataLoadStepPlan, ...] = ()
    """The record count and batch size of each data-loading function in the user's scenario script. Empty unless such a
    script is loading data."""
    aborts_if_table_empty: bool = False
    """Whether to abort the phase if the table appears to be empty, because all lookups so far returned "not found".
    Applies only with ``missing_records_are_errors``."""
    starts_with_empty_table: bool = False
    """Whether the run starts without records, and so can only find those that it inserts."""
    max_outage_s: float | None = None
    """The longest time without a successful operation before the benchmark is aborted, in seconds.

    ``give_up_after_s`` applies instead if this is ``None``, or if the failures do not look like a database
    outage: nothing has succeeded yet, or a load has had a non-transient error.
    """
    stops_on_permanent_errors: bool = False
    """Whether to abort the phase after a few seconds with nothing but permanent errors."""
    reads_per_batch: int = 1
    """How many reads TiKV's native engine sends together in a phase that only reads. Unlike with ``batch_size``, each
    remains an operation of its own. With ``AUTOMATIC_READS_PER_BATCH``, the size of the records decides."""
    has_auto_clients: bool = False
    """Whether clients start when an operation is due and none is free. ``clients`` is then their limit."""
    has_fixed_clients: bool = False
    """Whether no phase of the job may have more clients, because the driver was opened for this number."""
    has_rate_slo: bool = False
    ingest_method: str = ""
    """The ``IngestMethod`` of a load with ``--ingest``, for its summary."""
    target_rate_curve: tuple[tuple[float, float], ...] = field(init=False, repr=False)
    """This process's target rate over time, as ``(seconds, records per second)`` points joined by straight lines.
    Empty without ``stages``. It is computed once, because the clients' thread reads it every second."""

    def __post_init__(self) -> None:
        points: list[tuple[float, float]] = []
        at = 0.0
        for stage in self.stages:
            points += [(at, stage.start / self.shard.count)]
            at += stage.seconds
            points += [(at, stage.end / self.shard.count)]
        object.__setattr__(self, "target_rate_curve", tuple(dict.fromkeys(points)))

    def build_summary(self, counts: PhaseCounts) -> Summary:
        """Build a phase's summary from its counters and this plan."""
        planned = replace(
            counts,
            phase=self.phase.name.lower(),
            clients=self.clients,
            has_auto_clients=self.has_auto_clients,
            target=self.shard_target_rate,
            targets=self.target_rate_curve,
            batch=self.batch_size,
        )
        facts = PhaseFacts(self.limits, covers_all_shards=self.shard.is_unsharded)
        return replace(summary_from_counts(planned), _facts=facts)

    @property
    def limits(self) -> Limits:
        """The settings against which the phase is judged."""
        counts_misses = self.missing_records_are_errors or self.phase == Phase.LOAD
        return Limits(
            is_load=self.phase == Phase.LOAD,
            allowed_errors=self.allowed_errors,
            allowed_misses=self.allowed_misses if counts_misses else None,
            starts_with_empty_table=self.starts_with_empty_table,
            give_up_after_s=self.give_up_after_s,
            max_outage_s=self.max_outage_s,
            slos=self.slos,
            has_rate_slo=self.has_rate_slo,
        )

    @property
    def shard_operation_count(self) -> int | None:
        """The number of operations that this load generator does; ``None`` for no limit."""
        return None if self.max_operations is None else self.shard.operations_in_shard(self.total_operation_count)

    @property
    def total_operation_count(self) -> int:
        """The planned number of operations across all load generators; 0 if the phase is limited only by time."""
        if self.load_step_sizes:
            return sum(step.batch_count for step in self.load_step_sizes)
        return -(-(self.max_operations or 0) // self.batch_size)

    @property
    def shard_target_rate(self) -> float | None:
        """The target rate for this process: the overall rate divided by the number of load generators. For a varying
        rate, this is the average."""
        whole = mean_rate(self.stages) if self.stages else self.target_rate
        return None if whole is None else whole / self.shard.count

    @property
    def peak_shard_rate(self) -> float:
        """The highest target rate for this process; 0 without a target."""
        return max((rate for _, rate in self.target_rate_curve), default=self.shard_target_rate or 0.0)

    @property
    def expected_client_count(self) -> int:
        """The number of clients for which threads and connections are sized. It leaves out those that start only if
        operations pile up."""
        if not self.has_auto_clients:
            return self.active_client_count
        records = max(_MIN_EXPECTED_RECORDS, round(self.peak_shard_rate * _EXPECTED_SERVICE_TIME_S))
        return min(self.active_client_count, max(1, self.threads, records // self.batch_size))

    @property
    def active_client_count(self) -> int:
        """The number of clients to start: the configured count, capped at the number of operations to run."""
        return (
            self.clients
            if self.shard_operation_count is None
            else min(self.clients, max(1, self.shard_operation_count))
        )
