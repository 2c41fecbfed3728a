"""A run as comparisons see it: the only extract of a report, small enough to keep thousands."""

from __future__ import annotations

import re
from dataclasses import dataclass, field, replace
from statistics import fmean
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.comparison.work import Work
from ycsbpy.errors import ObjectiveMissed

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.measure.call_counts import CallCounts
    from ycsbpy.measure.capacity import CapacitySearchResult
    from ycsbpy.measure.cost import Cost
    from ycsbpy.measure.impacts import Impact
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.server_info import DatabaseSetup
    from ycsbpy.statistics.comparison import MetricWithUncertainty

_SET_ASIDE_PATTERN = re.compile(r"\.failed(-[0-9]+)?\.json(\.\w+)?$", re.IGNORECASE)


class ReportTitle(NamedTuple):
    """The parts of a report's title: ``work`` ("workload A"), ``database`` ("TiKV") and ``clients`` ("64 clients")."""

    work: str
    database: str
    clients: str
    workload_name: str = ""
    """The workload's name, such as ``A``. Empty for a data load, a trace, a scenario or a custom operation mix."""


class ClientImplementation(NamedTuple):
    """Whether a run's clients ran in the native engine or in Python, and why. ``engine`` is empty if unknown."""

    engine: str = ""
    python_fallback_reason: str = ""


class ClientSize(NamedTuple):
    """A run's clients, and the processes, engine threads and connections per store that ran them; 0 if unknown."""

    clients: int = 0
    processes: int = 0
    threads: int = 0
    connections: int = 0


class StatementFinding(NamedTuple):
    """A finding that blames one statement, such as a full scan. YCSB's are named after their operations."""

    rule: str
    title: str
    statement: str
    places: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class SweepRunResult:
    """A compact summary of one run's report.

    - ``file``: the report's path.
    - ``failure``: the worst problem that made the run fail, if any.
    - ``figures``: the metrics, such as ``rate`` and ``READ.p99``. A sweep has none after any failure other than a
      missed SLO.
    - ``errors``: the number of operations that failed or have an unknown outcome.
    - ``settings``: the properties that can affect the results.
    - ``started_s``, ``target``: the run's Unix start time and its target rate.
    - ``limit``, ``why``: the run's bottleneck in a few words, and the evidence.
    - ``subject``: the workload, database and client count, for titles.
    - ``capacity``: the result of a search for the maximum throughput, if the run was one.
    - ``is_embedded``: whether the database was ycsbpy's built-in test cluster.
    - ``is_private``: whether files with this result should be readable only by their owner.
    """

    file: str
    failure: Problem | None = None
    figures: Mapping[str, MetricWithUncertainty] = field(default_factory=dict)
    label: str = ""
    started_s: float = 0.0
    settings: Mapping[str, str] = field(default_factory=dict, repr=False)
    errors: int = 0
    target: float | None = None
    limit: str = ""
    why: str = ""
    warnings: tuple[Problem, ...] = ()
    capacity: CapacitySearchResult | None = None
    is_embedded: bool = False
    is_private: bool = False
    subject: ReportTitle | None = None
    limit_rule: str = ""
    """The diagnosis rule that found the bottleneck, if any."""


@dataclass(frozen=True, slots=True, repr=False)
class Run(SweepRunResult):
    """That summary, with all that comparisons and their views need besides. These fields are not public."""

    # What was measured.
    kinds: tuple[str, ...] = ()
    """The kinds of operation that succeeded."""
    service_figures: Mapping[str, MetricWithUncertainty] = field(default_factory=dict)
    """With a target rate, the latencies from sending. Those in ``figures`` are then from the scheduled start."""
    latency_curves: Mapping[tuple[str, bool], Sequence[float]] = field(default_factory=dict, compare=False)
    """On request, percentiles and their latencies in turn, by the kind and by whether they are service times."""
    whole_rate: float = 0.0
    """For a run that took turns, the operations per second of the turns' whole length."""
    has_missed_target: bool = False
    has_time_series: bool = True
    is_ingest: bool = False
    duration_s: float = 0.0
    operation_count: int = 0
    impacts: tuple[Impact, ...] = ()
    failure_beside_outages: Problem | None = None
    """``failure``, apart from errors that all lie in the periods of commands or outages."""
    database_call_counts: CallCounts | None = None
    """The calls of all of a scenario's operations; ``None`` for other workloads."""
    bottleneck_command: str = ""
    incomplete_diagnosis_reason: str = ""
    store_cost: Mapping[str, float] = field(default_factory=dict)
    cost: Cost | None = None
    statement_finding: StatementFinding | None = None

    # What was asked for.
    work: Work = field(default_factory=Work)
    conditions: Mapping[str, str] = field(default_factory=dict)
    """How the work was offered, such as the clients and the target rate. It lacks what is unknown or our choice."""
    properties: Mapping[str, str] = field(default_factory=dict)
    """The properties that differ from their defaults."""
    unused_settings: Mapping[str, str] = field(default_factory=dict)
    """Maps each setting that had no effect on the run to the reason."""
    block: str = ""
    """An id that a sweep's runs share if they were made back to back."""
    table: str = ""
    """The table of a sweep's run. Each load of a sweep has another name. Empty if the run loaded its own data."""
    has_writes: bool = False
    is_table_ingested: bool = False

    # The client.
    client_implementation: ClientImplementation = field(default_factory=ClientImplementation)
    client_size: ClientSize = field(default_factory=ClientSize)
    is_limited_by_client: bool = False
    machine: tuple[object, ...] = ()
    ycsbpy_build: str = ""
    """The version and a checksum of its properties' names, which builds of one version can differ in."""
    has_legacy_redis_writes: bool = False
    environment_details: tuple[tuple[str, str], ...] = ()
    """The server, the client's machine and the command, as pairs of a title and a text."""

    # The server.
    database: str = ""
    server: str = ""
    """The product and its version, if the driver names them."""
    server_version: str = ""
    """The server with its version or build, as reports name it; empty if unknown."""
    build: str = ""
    """The fingerprint of a binding's build. Several commits can have the same."""
    cluster_id: str = ""
    cluster_kind: str = ""
    stores: Mapping[str, str] = field(default_factory=dict)
    """The versions, labels and settings of TiKV's stores."""
    server_settings: DatabaseSetup | None = None
    write_acknowledgement: str = ""
    """When the server acknowledges a write; empty if unknown."""
    tls: str = ""
    """``on``, ``off``, or empty if the report does not say."""

    @property
    def is_set_aside(self) -> bool:
        """Whether the file's name, ``*.failed.json``, says that the run did not pass."""
        return bool(_SET_ASIDE_PATTERN.search(self.file))

    def estimate(self, metric: str, *, service: bool) -> MetricWithUncertainty | None:
        """Return a metric, if the run has it. With ``service``, a latency is measured from sending."""
        if not self.figures:
            return None
        return (self.service_figures.get(metric) if service else None) or self.figures.get(metric)

    def without_failed_figures(self) -> Run:
        """Return the run without figures if it has failed, unless it has only missed an SLO."""
        has_failed = self.failure and self.failure.exit_code != ObjectiveMissed.exit_code
        return replace(self, figures={}, limit="", why="", limit_rule="") if has_failed else self


def is_client_limited(side: Sequence[Run]) -> bool:
    """Whether the client was the bottleneck in at least half of a side's runs."""
    return bool(side) and fmean(run.is_limited_by_client for run in side) >= 0.5
