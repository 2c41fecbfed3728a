"""The server information in a report, for any database: settings, the growth of counters, and lost writes."""

from collections.abc import Mapping  # noqa: TC003  reports are read by their annotations
from dataclasses import dataclass, field

from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.measure.cost import StatementTotals  # noqa: TC001  the same
from ycsbpy.measure.dataclass_json import dataclass_from_json
from ycsbpy.measure.waits import SessionWaitStats  # noqa: TC001  the same
from ycsbpy.wording import format_count, format_elapsed_hms

TIDB_STORAGE_ENGINE_SETTING = "store"
"""The name of TiDB's storage engine setting. Its value is ``tikv`` if the data is in TiKV."""


@dataclass(frozen=True, slots=True)
class DatabaseSetup:
    """A database's write durability, and its main settings that affect performance.

    - ``syncs``: whether a write waits for a disk sync; ``None`` if unknown.
    - ``replicas``: the number of replicas, including the leader; 0 if unknown.
    - ``copies``: how many of the replicas must have a write before it is acknowledged; 0 if unknown.
    - ``only_leader_syncs``: whether followers may acknowledge a write before they have synced it.
    - ``write_settings``: the server and client settings that determine durability.
    - ``settings``: the other settings.
    - ``layout``: one line on the table's shards, partitions, indexes or engine. Empty for ycsbpy's default table, and
      ``None`` in old reports.
    """

    syncs: bool | None = None
    copies: int = 0
    replicas: int = 0
    write_settings: Mapping[str, str] = field(default_factory=dict)
    settings: Mapping[str, str] = field(default_factory=dict)
    only_leader_syncs: bool = False
    layout: str | None = ""

    @classmethod
    def from_json(cls, data: Mapping[str, object]) -> DatabaseSetup:
        return dataclass_from_json(cls, {"layout": None, **data})


@dataclass(frozen=True, slots=True)
class LivenessProbe:
    """A liveness check sent to the servers while operations were stalled.

    - ``asked_wall_ns``, ``ended_wall_ns``: when the check was sent and when it ended, in nanoseconds since 1970.
    - ``servers``, ``is_answered``: the number of servers checked, and whether all responded.
    - ``silent``: the addresses known not to have responded.
    """

    asked_wall_ns: int
    ended_wall_ns: int
    is_answered: bool
    servers: int = 1
    silent: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class RegionCounts:
    """A snapshot of how the benchmark tables' Regions are distributed over the TiKV stores.

    ``replicas`` and ``leaders`` map store ids to counts. ``second`` is the snapshot's time since the phase began.
    """

    second: float
    replicas: Mapping[int, int]
    leaders: Mapping[int, int]


@dataclass(frozen=True, slots=True)
class DdlJob:
    """A TiDB DDL job that ran during a benchmark phase.

    The job ran from ``from_wall_ns`` to ``until_wall_ns``, in nanoseconds since 1970.
    """

    name: str
    from_wall_ns: int
    until_wall_ns: int
    has_ended: bool


@dataclass(frozen=True, slots=True)
class StatementPlanCacheStats:
    """A statement that often misses TiDB's plan cache. ``reason`` is TiDB's explanation for not caching its plan."""

    statement: str
    executions: int
    hit_rate: float
    reason: str


@dataclass(frozen=True, slots=True)
class ServerCounters:
    """Server-side statistics for one benchmark phase. The counters include the work of other clients.

    - ``growth``: how much each of the server's counters increased. ``databases/common/watcher.py`` defines their names.
    - ``seconds``, ``servers``: the duration and the number of servers that ``growth`` covers.
    - ``lag_s``: the server's maximum delay in updating its counters. Because of this delay, ``growth`` may include work
      from just before the phase.
    - ``requests_per_record``: for each operation type, the maximum number of requests needed for one record.
    - ``cache_setting``: the name of the server's cache size setting.
    - ``probes``: the results of pinging the servers when operations stopped getting responses.
    - ``restarted``: the addresses of the servers that restarted during the phase.
    - ``replaced``: the addresses that another server took over during the phase, as in a failover.
    - ``waits``: the sampled activity of the benchmark's sessions, if the database provides it.
    - ``round_trip_s``: the latency of a trivial query; 0 if not measured.
    - ``record_bytes``: the size of one record of a built-in workload.
    - ``cost_basis``, ``cost_hint``: see ``Cost``. The basis is empty if the server counts no cost.
    - ``statements``: what the server's table of statements says about ours, if it keeps one.

    Only for TiDB:

    - ``regions``: the Region counts per store, if the user gave PD's address.
    - ``why_uncacheable``: for each normalised statement, why its plan cannot be cached.
    - ``low_plan_cache``: the statements that often miss the plan cache.
    """

    seconds: float = 0.0
    servers: int = 0
    growth: Mapping[str, float] = field(default_factory=dict)
    restarted: tuple[str, ...] = ()
    lag_s: float = 0.0
    requests_per_record: Mapping[str, int] = field(default_factory=dict)
    cache_setting: str = ""
    probes: tuple[LivenessProbe, ...] = ()
    replaced: tuple[str, ...] = ()
    waits: SessionWaitStats | None = None
    round_trip_s: float = 0.0
    record_bytes: int = 0
    is_tidb: bool = False
    regions: tuple[RegionCounts, ...] = ()
    ddl_jobs: tuple[DdlJob, ...] = ()
    why_uncacheable: Mapping[str, str] = field(default_factory=dict)
    low_plan_cache: tuple[StatementPlanCacheStats, ...] = ()
    cost_basis: str = ""
    cost_hint: str = ""
    statements: StatementTotals | None = None

    def counter_delta(self, name: str) -> float:
        """Return how much a server counter increased during the phase, or 0 if the database has no such counter."""
        return self.growth.get(name, 0.0)

    def counter_increase_by_label(self, counter: str) -> dict[str, float]:
        """Return how much a server counter increased during the phase, for each table or command."""
        prefix = f"{counter}:"
        return {name.removeprefix(prefix): value for name, value in self.growth.items() if name.startswith(prefix)}


@dataclass(frozen=True, slots=True)
class WriteCheck:
    """What became of the probe writes of ``check_writes``.

    - ``acknowledged``: the probes that the database has acknowledged. No others are judged.
    - ``lost``: those of them that were gone after the run.
    - ``unknown``, ``unknown_reason``: those that could not be read, or are missing but may not be lost, and why.
    - ``lost_spans_s``: when the first and the last probe of each lost series were acknowledged, in seconds from the
      start of the phase.
    - ``longest_gap_s``: the longest time without an acknowledged probe. A shorter loss can go unnoticed.
    - ``shard_term``: ``Region`` or ``shard`` if the probes may all lie in one such part of the database.
    - ``is_split_brain``: whether two servers accept writes. ``unknown`` then has the probes that a new connection
      lacks.
    - ``untested_s``: the second at which each failure began that the workload met, but the probes did not.
    """

    acknowledged: int
    lost: int = 0
    unknown: int = 0
    unknown_reason: str = ""
    lost_spans_s: tuple[tuple[float, float], ...] = ()
    longest_gap_s: float = 0.0
    shard_term: str = ""
    is_split_brain: bool = False
    untested_s: tuple[float, ...] = ()

    def __post_init__(self) -> None:
        object.__setattr__(self, "unknown_reason", sanitize_for_output(self.unknown_reason))  # it can quote a server

    @property
    def verdict(self) -> str:
        """A sentence such as ``none of 2,400 probe writes was lost``."""
        return self._describe_fate(with_details=True)

    def __str__(self) -> str:
        return f"{self.verdict}; {self._describe_limits()}"

    def _describe_fate(self, *, with_details: bool) -> str:
        if not self.acknowledged:
            return self.unknown_reason
        probes = format_count(self.acknowledged, "probe write")
        if self.is_split_brain:
            lack = f"a new connection lacks {self.unknown:,} of {probes}"
            return f"{self.unknown_reason}, and {lack}" if with_details else lack
        parts = []
        if self.lost:
            spans = " and ".join(_format_span(*span) for span in self.lost_spans_s)
            when = f", acknowledged {spans}" if with_details else ""
            parts.append(f"{self.lost:,} of {probes} {'was' if self.lost == 1 else 'were'} lost{when}")
        if self.unknown:
            why = f": {self.unknown_reason}" if with_details else ""
            parts.append(f"the fate of {self.unknown:,} of {probes} is unknown{why}")
        return "; ".join(parts) or f"none of {probes} was lost"

    def _describe_limits(self) -> str:
        text = f"they are a sample with gaps of up to {self.longest_gap_s:.2f} s"
        if self.shard_term:
            text += f", and may all lie in one {self.shard_term}"
        if self.shard_term == "shard":
            text += " if the database has several"
        if not self.untested_s:
            return text
        first = format_elapsed_hms(self.untested_s[0])
        others = f" and {format_count(len(self.untested_s) - 1, 'other')}" if self.untested_s[1:] else ""
        return f"they did not test the failure at {first}{others}, which they never met; {text}"


def describe_probes(check: WriteCheck) -> str:
    """Return the line "Probes" of a result. It leaves out the details that the result's problems give."""
    return f"{check._describe_fate(with_details=False)}; {check._describe_limits()}"  # noqa: SLF001  this module


def _format_span(first_s: float, last_s: float) -> str:
    first, last = f"{first_s:.1f}", f"{last_s:.1f}"
    return f"at second {first}" if first == last else f"from second {first} to {last}"
