"""The server information in a report, for any database: settings, and the growth of counters during a phase."""

from __future__ import annotations

from collections.abc import Mapping  # noqa: TC003  reports are read by their annotations
from dataclasses import dataclass, field

from ycsbpy.measure.dataclass_json import dataclass_from_json
from ycsbpy.measure.waits import Waits  # noqa: TC001  the same

__all__ = [
    "TIDB_STORAGE_ENGINE_SETTING",
    "DdlJob",
    "LivenessProbe",
    "PoorlyCachedStatement",
    "RegionCounts",
    "ServerCounters",
    "Setup",
]

TIDB_STORAGE_ENGINE_SETTING = "store"
"""The name of TiDB's storage engine setting. Its value is ``tikv`` if the data is in TiKV."""


@dataclass(frozen=True, slots=True)
class Setup:
    """A database's write durability, and its main settings that affect performance.

    ``syncs`` is whether a write waits for a disk sync; ``None`` if unknown. A write is acknowledged when ``copies`` of
    the ``replicas`` have it; both include the leader, and are 0 if unknown. With ``only_leader_syncs``, the other
    copies have received the write, but need not have synced it.

    ``write_settings`` has the server and client settings that determine durability, and ``settings`` the others.
    ``layout`` describes the table's shards, partitions, indexes or engine in one line. It is empty for a table as
    ycsbpy creates it, and ``None`` in reports of releases that did not record it.
    """

    syncs: bool | None = None
    copies: int = 0
    replicas: int = 0
    write_settings: Mapping[str, str] = field(default_factory=dict)
    settings: Mapping[str, str] = field(default_factory=dict)
    only_leader_syncs: bool = False
    layout: str | None = ""

    @classmethod
    def from_json(cls, data: Mapping[str, object]) -> Setup:
        return dataclass_from_json(cls, {"layout": None, **data})


@dataclass(frozen=True, slots=True)
class LivenessProbe:
    """A liveness check sent to the servers while operations were stalled. Times are in nanoseconds since 1970.

    ``is_answered`` is whether all ``servers`` responded. ``silent`` has the addresses known not to have responded.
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
    """A TiDB DDL job that ran during a benchmark phase. Times are in nanoseconds since 1970."""

    name: str
    from_wall_ns: int
    until_wall_ns: int
    has_ended: bool


@dataclass(frozen=True, slots=True)
class PoorlyCachedStatement:
    """A statement that often misses TiDB's plan cache. ``reason`` is TiDB's explanation for not caching its plan."""

    statement: str
    executions: int
    hit_rate: float
    reason: str


@dataclass(frozen=True, slots=True)
class ServerCounters:
    """The growth of the servers' counters during a phase, caused by any of their clients.

    The counters cover ``servers`` servers and ``seconds`` seconds, and may include up to ``lag_s`` seconds of earlier
    work. ``growth`` uses the names in ``databases/common/watcher.py``, and omits counters that the database lacks.

    ``requests_per_record`` has the maximum number of requests that the driver sends for a read, an update and so on.
    ``cache_setting`` names the setting for the cache size. ``probes`` has the liveness checks sent during stalls.
    ``replaced`` has the addresses where a different server responded at the end, as after an election. ``waits`` has
    samples of the benchmark's sessions, if the database provides them. ``round_trip_s`` is the latency of a trivial
    query; 0 if not measured. ``record_bytes`` is the record size of a built-in workload.

    On TiDB, ``regions`` is set if the user has given PD's address. ``why_uncacheable`` has TiDB's reasons for not
    caching plans, by normalised statement; the diagnosis derives ``low_plan_cache`` from these and ``growth``.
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
    waits: Waits | None = None
    round_trip_s: float = 0.0
    record_bytes: int = 0
    is_tidb: bool = False
    regions: tuple[RegionCounts, ...] = ()
    ddl_jobs: tuple[DdlJob, ...] = ()
    why_uncacheable: Mapping[str, str] = field(default_factory=dict)
    low_plan_cache: tuple[PoorlyCachedStatement, ...] = ()

    def of(self, name: str) -> float:
        """Return the growth of a counter, or 0 if the database lacks it."""
        return self.growth.get(name, 0.0)

    def growth_by_name(self, counter: str) -> dict[str, float]:
        """Return the growth of a counter for each table or command."""
        prefix = f"{counter}:"
        return {name.removeprefix(prefix): value for name, value in self.growth.items() if name.startswith(prefix)}
