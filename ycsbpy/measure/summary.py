"""The result of one phase: counts, latencies and errors. Summaries are immutable, and can be merged.

*Series.* Successful operations are in the series of their kind (``READ``). Other outcomes have separate series
(``READ-NOT_FOUND``, ``READ-FAILED``, ``READ-UNKNOWN``), because errors that return in 50 µs would make the latencies
look better. ``TOTAL`` merges the successful series. Each series has service times, measured from when an operation was
sent. With a target rate, it also has response times, measured from when the operation was due, which is the latency
that users of the database experience.
"""

from __future__ import annotations

import math
from bisect import bisect_right
from dataclasses import dataclass, field, fields, replace
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy._native.recording import CoarseCounts
from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.errors import UsageError, did_you_mean
from ycsbpy.measure import notebook
from ycsbpy.measure.call_counts import CallCounts  # noqa: TC001  reports are read by their annotations
from ycsbpy.measure.count_types import Accounting, Attempts, ClientLoad, ErrorCount, LoadGenerator, Series
from ycsbpy.measure.diagnosis import Diagnosis, Finding  # noqa: TC001  reports are read by their annotations
from ycsbpy.measure.histogram import percentiles
from ycsbpy.measure.impacts import Impact, period_rows
from ycsbpy.measure.load_steps import mean_batch_sizes
from ycsbpy.measure.overview import Glance, downsample_max, has_latencies, in_records, untimed_glance
from ycsbpy.measure.phase_counts import PhaseCounts
from ycsbpy.measure.problems import Problem, worst_first
from ycsbpy.measure.series_names import denotes_successful_operations
from ycsbpy.measure.server_info import RegionCounts, WriteCheck  # noqa: TC001  reports are read by their annotations
from ycsbpy.measure.skipped_records import count_already_loaded_records
from ycsbpy.measure.sql_throughput import count_queries
from ycsbpy.measure.target_rate.stage_metrics import RateStageMetrics, compute_metrics_per_rate_stage, mean_target_rate
from ycsbpy.measure.verdict_lines import list_verdict_lines
from ycsbpy.measure.window_index import get_time_series_cache
from ycsbpy.measure.windows import WindowSeries, added, without_short_end
from ycsbpy.ops import KIND_NAMES, TOTAL, OpKind, Outcome
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping, Sequence
    from pathlib import Path

    from ycsbpy._native.recording import LatencyCounts
    from ycsbpy.measure.cost import Cost
    from ycsbpy.measure.objectives import Verdict
    from ycsbpy.measure.recovery import Recovery
    from ycsbpy.measure.target_rate.target_lag import TargetLag
    from ycsbpy.measure.windows import Window

PERCENTILES = (50.0, 90.0, 95.0, 99.0, 99.9, 99.99)
_MAX_ERROR_MESSAGE_CHARS = 160
_READ_MODIFY_WRITE = OpKind.READ_MODIFY_WRITE.name
INTENDED = "Intended-"
"""The name prefix for latencies measured from the scheduled start, as in Java YCSB's ``Intended-READ``."""


def series_name(kind: int, outcome: int, names: Sequence[str] = KIND_NAMES) -> str:
    """Return the series name for a kind of operation and an outcome: ``READ``, ``READ-FAILED``, …"""
    name = names[kind]
    return name if outcome == Outcome.OK else f"{name}-{Outcome(outcome).name}"


class LostStore(NamedTuple):
    """An unreachable TiKV store.

    ``since_ns`` is when it became unreachable, on the monotonic clock. ``operations`` counts the affected operations.
    """

    store_id: int
    address: str
    since_ns: int
    operations: int


@dataclass(frozen=True, slots=True)
class LatencyStats:
    """Summary statistics of a latency histogram, in nanoseconds. ``percentiles_ns`` has keys such as 99.9."""

    count: int
    mean_ns: float
    min_ns: int
    max_ns: int
    percentiles_ns: Mapping[float, int]

    @classmethod
    def of(cls, counts: LatencyCounts, ranks: Iterable[float] = PERCENTILES) -> LatencyStats:
        """Compute a histogram's statistics. This takes microseconds, so it can be done during a run."""
        return cls(counts.total, _mean_latency_ns(counts), counts.min_ns, counts.max_ns, percentiles(counts, ranks))


_EMPTY_STATS = LatencyStats(0, 0.0, 0, 0, {})


def _compute_overview_metrics(
    name: str, seconds: float, stats: LatencyStats, series: Mapping[str, Series], batch_sizes: Mapping[str, float]
) -> Glance:
    ended = {key: part.count for key, part in series.items()}
    return Glance.of(name, seconds, ended, stats.max_ns, stats.percentiles_ns, batch_sizes, mean_ns=stats.mean_ns)


def _mean_latency_ns(counts: LatencyCounts) -> float:
    return counts.sum_ns / counts.total if counts.total else 0.0


def with_inner(series: Mapping[str, Series], inner: Mapping[str, Series]) -> Mapping[str, Series]:
    """Return latency histograms that count read-modify-writes as YCSB and go-ycsb do.

    Those tools record each read-modify-write three times:

    - Its read counts as a ``READ``.
    - Its update counts as an ``UPDATE``.
    - The whole operation counts as a ``READ_MODIFY_WRITE``, even if it failed.

    ``TOTAL`` includes only the first two, to avoid double counting.

    Pass the latencies of whole operations as ``series``, and those of their read and update steps as ``inner``.
    ``Summary`` has both.
    """
    if not inner:
        return series
    counted = added(
        {_READ_MODIFY_WRITE if name.startswith(_READ_MODIFY_WRITE) else name: part}
        for name, part in (*series.items(), *inner.items())
        if name != TOTAL
    )
    total = added(
        {TOTAL: part}
        for name, part in counted.items()
        if name != _READ_MODIFY_WRITE and denotes_successful_operations(name)
    )
    return {**counted, **total}


def describe_wrong_data(summary: Summary) -> str:
    """Say how many reads found a wrong record, and how many found none. Empty if all were right."""
    counts = {"returned wrong data": summary.integrity_violations, "found no record": summary.integrity_missing}
    parts = [f"{format_count(count, 'read')} {what}" for what, count in counts.items() if count]
    return f"{', and '.join(parts)}; the first: {summary.integrity_example}" if parts else ""


def error_text(error: ErrorCount) -> str:
    """Format an error with its count, operation and example message: ``7 x READ failed: timeout (MESSAGE)``."""
    example = " ".join(error.example.split())
    if len(example) > _MAX_ERROR_MESSAGE_CHARS:
        example = f"{example[:_MAX_ERROR_MESSAGE_CHARS]}…"
    ending = "with an unknown outcome" if error.outcome == Outcome.UNKNOWN.name else "failed"
    text = f"{error.count:,} x {error.kind} {ending}: {error.error}"
    return f"{text} ({example})" if example else text


@dataclass(frozen=True, slots=True)
class Interval:
    """The latencies for one periodic status report. Times are in nanoseconds since the phase began.

    - ``window``: the latencies in this reporting interval.
    - ``total``: the latencies since the phase began.
    - ``window_inner``, ``total_inner``: the same for the reads and updates inside read-modify-writes.
    - ``target``: the interval's average target rate, if the target changes during the run.
    """

    start_ns: int
    end_ns: int
    window: Mapping[str, Series]
    total: Mapping[str, Series]
    total_inner: Mapping[str, Series] = field(default_factory=dict)
    window_inner: Mapping[str, Series] = field(default_factory=dict)
    target: float | None = None
    block_sizes: Mapping[str, float] = field(default_factory=dict)
    """For each step of a data load, the mean number of records per batch in this interval."""
    records_by_kind: Mapping[str, int] = field(default_factory=dict)
    """The number of records that each data-loading function has written since the phase began."""
    batch: int = 1
    """The number of records per operation."""

    @property
    def seconds(self) -> float:
        return (self.end_ns - self.start_ns) / NS_PER_SECOND

    def glance(self, *, service: bool = False, records: bool = False) -> Glance:
        """Return the throughput, latencies and error counts of this interval.

        With ``service``, latencies are measured from sending rather than from the scheduled start. With ``records``,
        the count and the rate are those of records instead of batches.
        """
        series = self.window.get(TOTAL)
        stats = LatencyStats.of(series.latencies(service=service)) if series else _EMPTY_STATS
        glance = _compute_overview_metrics(TOTAL, self.seconds, stats, self.window, self.block_sizes)
        return in_records(glance, self.batch) if records else glance


@dataclass(frozen=True, slots=True, repr=False)
class Summary:
    """The result of one phase, such as a load or a run: throughput, latencies, counts and errors.

    Check ``problems``, which lists the worst problem first, before you use metrics such as ``throughput`` and
    ``p99()``.

    - ``elapsed_ns``: the time from the start of the phase to the end of its last operation.
    - ``cpu_ns``: this process's CPU time during the phase.
    - ``accounting``, ``by_kind``: the operation counts by outcome, in total and for each operation type.
    - ``errors``: the failures of each ``kind`` of operation with one ``error``, such as ``timeout``. Each also has
      their ``outcome``, their ``count``, the first message as ``example``, and ``is_mistake`` for a script error.
    - ``series``: the latency histograms, by names such as ``READ`` and ``READ-FAILED``.
    - ``integrity_example``: a description of one read that returned wrong data, or lacked its record.
    - ``stopped_by``: why the phase was stopped; empty if it completed. Values include ``time limit``, ``interrupt``,
      ``no progress``, ``missing records``, ``a mistake in the scenario`` (a bug) and ``a missed objective`` (an SLO).
    - ``objectives``: a verdict for each SLO.
    - ``windows``: the time series.
    - ``stores``: the addresses of the TiKV stores that appear in ``windows``, if the driver provides them.
    - ``recovery``: how the throughput recovered, if something failed.
    - ``load_generators``: an entry for each process, if several shared the phase.
    - ``attempts``: request counts including retries. They exist if the native engine ran, or inserts were retried.
    - ``client_load``: the CPU utilisation of the native engine's busiest thread.
    - ``batch``: the number of records per operation.
    - ``short_batch``: the unused slots in partly filled batches, such as 50 for 250 records in batches of 100.
    - ``inner``: the latencies of the reads and updates inside read-modify-writes. ``with_inner`` adds them to
      ``series``.
    - ``target``: the target rate, or its average if it changed.
    - ``targets``: the schedule of a changing target rate, as (seconds since the start, operations per second). The rate
      changed linearly between these points.
    - ``scheduled_ns``: the time span over which operations were scheduled to start; 0 if they were scheduled at exactly
      the ``target`` rate.
    """

    phase: str
    started_wall_ns: int
    elapsed_ns: int
    cpu_ns: int
    clients: int
    target: float | None
    accounting: Accounting
    by_kind: Mapping[str, Accounting]
    series: Mapping[str, Series]
    inner: Mapping[str, Series] = field(default_factory=dict)
    errors: tuple[ErrorCount, ...] = ()
    stopped_by: str = ""
    integrity_violations: int = 0
    integrity_example: str = ""
    attempts: Attempts | None = None
    client_load: ClientLoad | None = None
    batch: int = 1
    short_batch: int = 0
    problems: tuple[Problem, ...] = ()
    objectives: tuple[Verdict, ...] = ()
    load_generators: tuple[LoadGenerator, ...] = ()
    targets: tuple[tuple[float, float], ...] = ()
    scheduled_ns: int = 0
    windows: Sequence[Window] = field(default=(), repr=False)
    stores: Mapping[int, str] = field(default_factory=dict)
    recovery: Recovery | None = None
    times: Mapping[str, Mapping[str, int]] = field(default_factory=dict, repr=False)
    """For each kind of operation, the total time spent in each stage of a request. Only the native driver measures
    this."""
    diagnosis: Diagnosis | None = None
    """The latency breakdown, bottlenecks and server settings; ``None`` unless the phase ran on a database server."""
    calls: Mapping[str, CallCounts] = field(default_factory=dict)
    """The statistics of each operation's database calls. Only scenarios have them."""
    engine: str = ""
    """Where the clients ran: ``native`` or ``python``; ``mixed`` if load generators differ. Old reports have none.

    A load that sent files has ``ingest``. It counts records, and has neither ``series`` nor ``windows``."""
    why_python: str = ""
    """The reason why the clients ran in Python, although the native engine supports the database."""
    records_by_kind: Mapping[str, int] = field(default_factory=dict)
    """The number of records written by each data-loading function in the user's script. Set only for batched loads."""
    sql_scenario: str = ""
    """The name of the scenario, if it ran on an SQL server. Reports before version 0.7.0 have none."""
    tpmc_operation: str = ""
    """The name of the operation counted for TPC-C's tpmC metric, such as ``new_order``; empty if there is none."""
    impacts: tuple[Impact, ...] = ()
    """The cost of each command of ``during``, or else of each change of TiKV's stores, and of each other outage. The
    commands come first."""
    region_counts: tuple[RegionCounts, ...] = field(default=(), repr=False)
    """The replicas and leaders of each TiKV store over time, if ``impacts`` has a change of the cluster."""
    connections_per_store: int = 0
    """The connections that the native TiKV driver had to each store, from all processes; 0 for other drivers."""
    write_check: WriteCheck | None = None
    """How many probe writes the database has lost, if the run had ``check_writes``."""
    is_store_size_assumed: bool = False
    """Whether the threads and connections were chosen for an assumed size, because a TiKV store did not tell its
    own."""
    has_auto_clients: bool = False
    """Whether clients started on demand (``threads="auto"``). ``clients`` is then their limit."""
    peak_clients: int = 0
    """With ``has_auto_clients``, how many clients have started, in all processes; otherwise, or if unknown, 0."""
    empty_reads: int = 0
    """The reads, scans and batches for which a plugin or a binding of go-ycsb returned no error, but also lacked a
    record. They count as successful, and towards ``allowmisses``."""
    ingest_method: str = ""
    """The way that a load with ``--ingest`` took: ``files``, ``key_order`` or ``batches``. Reports before version
    0.15.0 have none."""
    scanned_rows: int | None = None
    """The rows that the successful scans returned. ``None`` in reports before version 0.15.0."""
    read_bytes: int | None = None
    """The bytes of the values that the successful reads and read-modify-writes returned, without keys and field names.
    A scenario counts them in ``calls`` instead. ``None`` in reports before version 0.15.0."""
    integrity_missing: int = 0
    """The reads that found no record, although ``dataintegrity`` requires one. Reports before version 0.15.0 count
    them in ``integrity_violations``."""
    client_bottleneck: str | None = None
    """How the client has limited the result, so that the database may do better: ``cpu`` if a thread had no time left,
    ``core`` if it lacked a core, or ``python``. It is empty if the client was no limit, and ``None`` until judged."""
    _facts: Any = field(default=None, repr=False, compare=False, kw_only=True)
    _job_problems: tuple[Problem, ...] = field(default=(), repr=False, compare=False, kw_only=True)
    _report: Any = field(default=None, repr=False, compare=False, init=False)
    """The whole ``Document``, if ``load`` or ``run`` has returned this summary. An edited copy has none."""

    @property
    def findings(self) -> tuple[Finding, ...]:
        """The bottlenecks of the phase, the most important first. A healthy run has none."""
        return self.diagnosis.findings if self.diagnosis else ()

    @property
    def store_cost(self) -> dict[str, float]:
        """What the phase cost all TiKV stores together; empty on other databases.

        The keys are ``cpu_ns_per_operation``, ``disk_mb_s``, ``write_amplification`` and ``data_growth_bytes``. A
        figure that is unknown or would mislead is left out.
        """
        if self.diagnosis is None or self.diagnosis.rate != self.throughput:  # a search diagnoses another step
            return {}
        return dict(self.diagnosis._store_cost)  # noqa: SLF001  ours

    @property
    def cost(self) -> Cost | None:
        """The pages, rows and log that each statement or operation cost the server; ``None`` if it counts none."""
        if self.diagnosis is None or self.diagnosis.rate != self.throughput:
            return None
        return self.diagnosis._cost  # noqa: SLF001  ours

    def __post_init__(self) -> None:
        object.__setattr__(self, "series", {name: replace(one, name=name) for name, one in self.series.items()})

    @property
    def seconds(self) -> float:
        return self.elapsed_ns / NS_PER_SECOND

    @property
    def records(self) -> int:
        """The number of records in the successful operations."""
        return max(0, self.accounting.ok * self.batch - self.short_batch)

    @property
    def block_sizes(self) -> dict[str, float]:
        """For each step of a scenario's data load, the mean number of records per successful batch. Empty for phases
        that do not load in batches."""
        return mean_batch_sizes(self.records_by_kind, self.series)

    @property
    def throughput(self) -> float:
        """Successful operations per second, or records per second if the operations are batches."""
        return self.records / self.seconds if self.elapsed_ns else 0.0

    @property
    def tps(self) -> float | None:
        """Transactions per second, as sysbench counts them.

        Each successful operation is one transaction, even if it sends no ``BEGIN``. Only scripted SQL workloads, such
        as ``oltp``, have this metric. It is ``None`` for other workloads and for data loads.
        """
        return compute_tps_qps_tpmc(self).get("tps")

    @property
    def qps(self) -> float | None:
        """Queries per second, as sysbench counts them.

        Each successful statement counts, even if its transaction is later retried. ``BEGIN`` and ``COMMIT`` count too.
        The value is ``None`` unless the phase is a scenario's run on an SQL server.
        """
        return compute_tps_qps_tpmc(self).get("qps")

    @property
    def tpmc(self) -> float | None:
        """Unofficial tpmC: TPC-C's New-Order transactions per minute, including those that roll back on purpose.

        The value is ``None`` unless the phase ran ``tpcc``, or a custom scenario that names the operation to count by
        calling ``scenario.traits(tpmc=...)``.
        """
        return compute_tps_qps_tpmc(self).get("tpmc")

    @property
    def stages(self) -> tuple[RateStageMetrics, ...]:
        """The throughput and latencies in each stage of the target rate schedule; empty without a schedule."""
        return compute_metrics_per_rate_stage(self.targets, self.windows, self.batch)

    def target_at(self, second: float) -> float | None:
        """Return the target rate at a time since the start; ``None`` without a target."""
        following = bisect_right(self.targets, second, key=lambda point: point[0])
        if 0 < following < len(self.targets):
            (begin, rate), (end, next_rate) = self.targets[following - 1 : following + 1]
            return rate + (next_rate - rate) * (second - begin) / (end - begin)
        return 0.0 if self.targets else self.target

    @property
    def _unused_batch_slots(self) -> int:
        """The number of additional records that would have fitted into partly filled batches.

        For example, 250 records in batches of 100 leave space for 50 more. An existing record that a resumed load skips
        still takes up space, because it was scheduled like any other.
        """
        return self.short_batch - count_already_loaded_records(self.calls, self.records_by_kind)

    @property
    def due_rate(self) -> float | None:
        """The rate at which operations were actually scheduled; ``None`` without a target rate.

        This rate can differ from ``target`` for two reasons. Poisson arrivals are random, and a run with a changing
        target can end partway through its schedule.
        """
        if self.target is None or not self.scheduled_ns:
            return self.target
        due = (self.accounting.done + self.accounting.dropped) * self.batch - self._unused_batch_slots
        return due * NS_PER_SECOND / self.scheduled_ns

    @property
    def target_share(self) -> float | None:
        """The achieved throughput as a fraction of the target rate; ``None`` without a target.

        Operations without a response at the end are missing, beyond the rate times the mean latency before any backlog.
        """
        lag = self._target_lag(counts_failures=False)
        return None if lag is None else lag.share

    def _target_lag(self, *, counts_failures: bool) -> TargetLag | None:
        if not self.due_rate or not self.elapsed_ns:
            return None
        from ycsbpy.measure.target_rate.target_lag import measure_target_lag

        counts = to_raw_phase_counts(self)
        return measure_target_lag(counts, self.due_rate, self._unused_batch_slots, counts_failures=counts_failures)

    @property
    def last_service_ns(self) -> int:
        """The highest latency, from sending to response, in the phase's last two measurement intervals.

        A phase waits for its last responses, so it can end up to this much later than scheduled.
        """
        last = (part.service.max_ns for window in self.windows[-2:] for part in window.series.values())
        return max(last, default=0)

    def percentile(self, rank: float, name: str = TOTAL) -> float:
        """Return a latency percentile in milliseconds, as in ``summary.percentile(99.9, "READ")``. With a target rate,
        this is the response time, which is corrected for coordinated omission. Raises ``UsageError`` if there is no
        such series."""
        return percentiles(self._latencies(name), [rank])[rank] / 1e6

    def _match_case(self, name: str) -> str:
        """Return an operation's name as this summary spells it, such as ``READ`` for ``read``."""
        names = (*self.by_kind, *self.series)
        return name if name in names else next((one for one in names if one.lower() == str(name).lower()), name)

    def _latencies(self, name: str) -> LatencyCounts:
        name = self._match_case(name)
        if not has_latencies(self):
            raise UsageError("this load has ingested files, so it has no latencies")
        if name not in self.series:
            if reason := self._explain_missing_latencies(name):
                raise UsageError(f'this run has no series "{name}", because no such operation succeeded: {reason}')
            near = did_you_mean(name, self.series)
            raise UsageError(f'this run has no series "{name}"{near} (it has {", ".join(self.series) or "none"})')
        return self.series[name].latencies()

    def mean(self, name: str = TOTAL) -> float:
        """Return the mean latency in milliseconds."""
        return _mean_latency_ns(self._latencies(name)) / 1e6

    def _explain_missing_latencies(self, name: str) -> str:
        """Explain why the operation ``name`` never succeeded, by quoting an error from the run.

        Return an empty string if there was no error. Do the same if other operations succeeded and none is called
        ``name``, which suggests a typo by the caller.
        """
        if matching_errors := [error for error in self.errors if error.kind == name]:
            return error_text(matching_errors[0])
        if self.accounting.ok and name not in self.by_kind:
            return ""
        return next(map(str, self.problems), "") or next(map(error_text, self.errors), "")

    def p50(self, name: str = TOTAL) -> float:
        """Return the median latency in milliseconds."""
        return self.percentile(50.0, name)

    def p95(self, name: str = TOTAL) -> float:
        """Return the 95th percentile of the latency in milliseconds."""
        return self.percentile(95.0, name)

    def p99(self, name: str = TOTAL) -> float:
        """Return the 99th percentile of the latency in milliseconds."""
        return self.percentile(99.0, name)

    def glance(self, name: str = TOTAL, *, service: bool = False, records: bool = False) -> Glance:
        """Return the throughput, latencies and error counts of one operation type, or of all together.

        With ``service``, latencies are measured from sending rather than from the scheduled start. With ``records``,
        the count and the rate are those of records instead of batches.
        """
        name = self._match_case(name)
        if not has_latencies(self):
            ended = self.accounting if name == TOTAL else self.by_kind.get(name, Accounting())
            return untimed_glance(name, ended.ok, self.seconds, ended.failed + ended.unknown)
        series = self.series.get(name)
        stats = LatencyStats.of(series.latencies(service=service)) if series else _EMPTY_STATS
        glance = _compute_overview_metrics(name, self.seconds, stats, self.series, self.block_sizes)
        return in_records(glance, self._mean_batch_size) if records else glance

    @property
    def _mean_batch_size(self) -> float:
        return self.records / self.accounting.ok if self.accounting.ok else self.batch

    def glances(self, *, service: bool = False, over_time: bool = False, records: bool = False) -> list[Glance]:
        """Return the throughput, latencies and error counts of each operation type, sorted by name.

        With ``service``, latencies are measured from sending rather than from the scheduled start. With ``records``,
        the count and the rate are those of records instead of batches.

        With ``over_time``, each result also has a time series of its p99. That takes seconds to compute for a day-long
        run.
        """
        glances = [self.glance(name, service=service, records=records) for name in sorted(self.by_kind)]
        if not over_time:
            return glances
        p99_over_time = self._p99_time_series_ns(sorted(self.by_kind), service=service)
        return [replace(glance, p99_over_time_ns=p99_over_time[glance.name]) for glance in glances]

    def to_pandas(self, *, over_time: bool = False, periods: bool = False) -> Any:
        """Return the metrics as a ``pandas.DataFrame``, with a row per operation type and outcome.

        With ``over_time``, these rows are given for each second of the run. With ``periods``, there is instead a row
        for each period of each of the ``impacts``. ``count`` and ``rate`` count a batch as one operation.

        If the run has a target rate, the rows of each second have its ``target``, which is that of all operations.
        """
        if periods:
            return notebook.to_data_frame(period_rows(self.impacts), None)
        return notebook.to_data_frame(
            self._time_series_rows() if over_time else self._build_operation_stats_rows(),
            None if over_time else "operation",
        )

    def plot(self) -> Any:
        """Return a ``matplotlib`` figure of throughput, target rate and latency over time."""
        points = [point for point in self._time_series_rows() if point["operation"] == TOTAL]
        for point, window in zip(points, without_short_end(self.windows), strict=True):
            point["rate"] = in_records(window.glance(block_sizes=self.block_sizes), self.batch).rate
            if "target" in point:
                point["target"] *= self.batch
        return notebook.plot(points, "records" if self.glance(records=True).unit == "records" else "operations")

    def save(self, path: str | Path) -> None:
        """Save the complete result of ``load`` or ``run``: as HTML if the name ends with ``.html``, otherwise as JSON.

        Raises ``RunError`` if the file cannot be written.
        """
        if self._report is None:
            raise UsageError("save: this summary has no report of its own; to save a Document, call write_document")
        notebook.save_report(self._report, str(path))

    def __repr__(self) -> str:
        verdict = list_verdict_lines(self, problems_with_those_of_job(self))[0]
        prefix = "" if verdict.level == "good" else f"{verdict.sign} {verdict.title}; "
        return f"<{prefix}{self.phase} of {self.seconds:.1f} s: {self.glance(records=True).text()}>"

    def __str__(self) -> str:
        lines = (f"{line.sign} {line}" for line in list_verdict_lines(self, problems_with_those_of_job(self)))
        return "\n".join([*lines, self.glance(records=True).text()])

    def _repr_html_(self) -> str:
        return notebook.render_summary_html(self)

    def _p99_time_series_ns(self, names: Collection[str], *, service: bool) -> dict[str, tuple[int | None, ...]]:
        index, last = get_time_series_cache(self.windows), self.windows[-2:]
        values = {name: index.p99_ns(name, service=service) for name in names}
        if last and last[-1].seconds < last[0].seconds / 2:  # the last window is too short
            for each in values.values():
                each[-2:] = downsample_max(each[-2:], 1)
        return {name: tuple(each) for name, each in values.items()}

    def _build_operation_stats_rows(self) -> list[dict[str, Any]]:
        return [
            {"operation": name, **_metric_columns(series, percentiles(series.latencies(), PERCENTILES), self.seconds)}
            for name, series in sorted(self.series.items())
        ]

    def _time_series_rows(self) -> list[dict[str, Any]]:
        """Return a row of metrics for each second, operation type and outcome.

        Every second also has a ``TOTAL`` row, even if no operation succeeded.
        """
        points = []
        for window in without_short_end(self.windows):
            total = window.get() or WindowSeries(CoarseCounts())
            target = mean_target_rate(self.targets, window.start_ns, window.end_ns) if self.targets else self.target
            for name, series in (*window.series.items(), (TOTAL, total)):
                counts = series.latencies()
                percentiles_ns = {rank: counts.value_at_percentile(rank) for rank in PERCENTILES}
                metrics = _metric_columns(series, percentiles_ns, window.seconds)
                if target is not None:
                    metrics["target"] = target / self.batch
                points.append({"second": round(window.start_ns / NS_PER_SECOND, 3), "operation": name, **metrics})
        return points

    def merged(self, other: Summary) -> Summary:
        """Merge the summaries of a phase that ran on two load generators at the same time.

        Counts and histograms are added. The elapsed time is the longer of the two.
        """
        merged = summary_from_counts(to_raw_phase_counts(self) + to_raw_phase_counts(other))
        return replace(merged, problems=worst_first((*self.problems, *other.problems)))


_FIELDS_FROM_PHASE_COUNTS = tuple(one.name for one in fields(PhaseCounts) if one.name != "begun")


def in_job_with_problems(summary: Summary, problems: tuple[Problem, ...]) -> Summary:
    """Return a phase that shows the ``problems`` of its job too, so that it does not look successful by itself."""
    return summary if summary._job_problems == problems else replace(summary, _job_problems=problems)  # noqa: SLF001


def problems_with_those_of_job(summary: Summary) -> tuple[Problem, ...]:
    """Return the problems with which the views of a single phase begin."""
    others = summary._job_problems  # noqa: SLF001  hidden from users
    return worst_first((*others, *summary.problems)) if others else summary.problems


def summary_from_counts(counts: PhaseCounts) -> Summary:
    """Build a phase's summary from its counters. ``conclusion`` adds its problems, SLO verdicts and diagnosis."""
    values = {name: getattr(counts, name) for name in _FIELDS_FROM_PHASE_COUNTS}
    if counts.records_by_kind:  # each load step has its own batch size and a short last batch
        values["short_batch"] = counts.accounting.ok * counts.batch - sum(counts.records_by_kind.values())
    return Summary(**values)


def compute_tps_qps_tpmc(summary: Summary) -> dict[str, float]:
    """Return the SQL throughput metrics (``tps``, ``qps``, ``tpmc``) that apply to a phase."""
    if not summary.sql_scenario or summary.phase == "load" or not summary.elapsed_ns:
        return {}
    counts = {"tps": summary.accounting.ok, "qps": sum(map(count_queries, summary.calls.values()))}
    undeclared = "new_order" if summary.sql_scenario == "tpcc" else ""  # in reports and copies from version 0.7.0
    if (operation := summary.tpmc_operation or undeclared) in summary.by_kind:
        counts["tpmc"] = 60 * summary.by_kind[operation].ok
    return {name: count / summary.seconds for name, count in counts.items()}


def to_raw_phase_counts(summary: Summary) -> PhaseCounts:
    """Return the raw counters that a summary was built from."""
    return PhaseCounts(
        begun=summary.accounting.done, **{name: getattr(summary, name) for name in _FIELDS_FROM_PHASE_COUNTS}
    )


def _metric_columns(
    series: Series | WindowSeries, percentiles_ns: Mapping[float, int], seconds: float
) -> dict[str, float]:
    counts = series.latencies()
    mean_ns = counts.sum_ns / max(1, counts.total)
    latencies = {"mean": mean_ns, **{f"p{rank:g}": ns for rank, ns in percentiles_ns.items()}, "max": counts.max_ns}
    if not counts.total:
        latencies = dict.fromkeys(latencies, math.nan)
    rate = series.count / seconds if seconds > 0 else 0.0
    return {"count": series.count, "rate": rate, **{f"{name}_ms": ns / 1e6 for name, ns in latencies.items()}}


def has_missed_target(summary: Summary) -> bool:
    """Whether a phase has fallen behind its target rate."""
    return lag_behind_target_ns(summary) > 0


def lag_behind_target_ns(summary: Summary) -> float:
    lag = summary._target_lag(counts_failures=True)  # noqa: SLF001  ours
    return lag.late_ns if lag is not None and lag.is_missed and TOTAL in summary.series else 0
