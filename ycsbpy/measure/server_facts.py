"""What a report knows about the servers of any database: how they are set up, and what they counted in a phase."""

from __future__ import annotations

from collections.abc import Mapping  # noqa: TC003  reports are read by their annotations
from dataclasses import dataclass, field

from ycsbpy.measure.known_fields import made_of
from ycsbpy.measure.waits import Waits  # noqa: TC001  the same

__all__ = ["TIDB_STORE", "Counters", "DdlJob", "LowHitRate", "Probe", "RegionCounts", "Setup"]

TIDB_STORE = "store"
"""The setting that is ``tikv`` if a TiDB keeps its records there."""


@dataclass(frozen=True, slots=True)
class Setup:
    """When a write is acknowledged, and the few settings that decide figures.

    ``syncs`` says whether a write waits for a sync of the disk; ``None`` if that is not known. It waits until
    ``copies`` of the ``replicas`` have it; these count the leader too, and are 0 if they are not known.
    With ``only_leader_syncs``, the other copies have received the write, but need not have synced it.
    ``write_settings`` are the server's and our settings that decide this, and ``settings`` the others. ``layout`` names
    the table's shards, partitions, indexes or engine in one line; it is empty for a table as ycsbpy creates it, and
    ``None`` in a report of a release that did not look.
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
        return made_of(cls, {"layout": None, **data})


@dataclass(frozen=True, slots=True)
class Probe:
    """A question that tells whether the servers were alive while operations waited. Times are since 1970.

    It ``is_answered`` if all ``servers`` have answered. ``silent`` has the addresses of those that are known not to.
    """

    asked_wall_ns: int
    ended_wall_ns: int
    is_answered: bool
    servers: int = 1
    silent: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class RegionCounts:
    """Where the Regions of our tables were from a ``second`` of the phase on: how many each store held, and led."""

    second: float
    replicas: Mapping[int, int]
    leaders: Mapping[int, int]


@dataclass(frozen=True, slots=True)
class DdlJob:
    """A schema change in TiDB, and the part of a phase in which it ran. Times are since 1970."""

    name: str
    from_wall_ns: int
    until_wall_ns: int
    has_ended: bool


@dataclass(frozen=True, slots=True)
class LowHitRate:
    """A statement that often misses TiDB's plan cache. ``reason`` is TiDB's, if it refuses to cache the plan."""

    statement: str
    executions: int
    hit_rate: float
    reason: str


@dataclass(frozen=True, slots=True)
class Counters:
    """By how much the counters of ``servers`` servers grew in ``seconds`` around a phase, for all their clients.

    ``growth`` has the names of ``databases/common/watcher.py``, and lacks those that the database does not count. It
    may include up to ``lag_s`` seconds of our earlier work. ``requests_per_record`` has the most requests that the
    driver sends for a read, an update and so on. ``cache_setting`` names the setting of the cache's size.
    ``probes`` were sent only while no operation was answered. At the ``replaced`` addresses, another server answered
    at the end, as after an election. ``waits`` are the samples of our own sessions, if the database has any.
    ``round_trip_s`` is the time of a trivial query, and 0 if it was not measured. ``record_bytes`` is the size of a
    built-in workload's records. ``regions`` are known on TiDB, if the user has named its PD. ``why_uncacheable``
    has TiDB's reasons by the words of statements; the diagnosis derives ``low_plan_cache`` from these and the growth.
    """

    seconds: float = 0.0
    servers: int = 0
    growth: Mapping[str, float] = field(default_factory=dict)
    restarted: tuple[str, ...] = ()
    lag_s: float = 0.0
    requests_per_record: Mapping[str, int] = field(default_factory=dict)
    cache_setting: str = ""
    probes: tuple[Probe, ...] = ()
    replaced: tuple[str, ...] = ()
    waits: Waits | None = None
    round_trip_s: float = 0.0
    record_bytes: int = 0
    is_tidb: bool = False
    regions: tuple[RegionCounts, ...] = ()
    ddl_jobs: tuple[DdlJob, ...] = ()
    why_uncacheable: Mapping[str, str] = field(default_factory=dict)
    low_plan_cache: tuple[LowHitRate, ...] = ()

    def of(self, name: str) -> float:
        """The growth of a counter; 0 if there is none."""
        return self.growth.get(name, 0.0)

    def by_name(self, counter: str) -> dict[str, float]:
        """The growth of a counter for each table or command."""
        prefix = f"{counter}:"
        return {name.removeprefix(prefix): value for name, value in self.growth.items() if name.startswith(prefix)}
