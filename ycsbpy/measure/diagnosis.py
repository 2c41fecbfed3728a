"""Why a phase was as fast as it was: where its time went, and what limited it. ``ycsbpy.diagnosis`` finds this out."""

from __future__ import annotations

from dataclasses import asdict, dataclass, field
from typing import TYPE_CHECKING, Any

from ycsbpy.measure.known_fields import checked, plain
from ycsbpy.measure.server_facts import Counters, Setup
from ycsbpy.measure.store_facts import Store, stores_from_json, stores_to_json

if TYPE_CHECKING:
    from collections.abc import Mapping

__all__ = ["FEW_CLIENTS", "IN_STORES", "PARTS", "Breakdown", "Diagnosis", "Finding", "KeyMap"]

FEW_CLIENTS = "few_clients"
"""The rule that advises more clients."""

RESTART, EVICTIONS = "restart", "evictions"
"""The rules whose findings are also problems of their phase."""

SLOW_NETWORK, UNEXPLAINED_TIME, SLOW_STORES = "slow_network", "unexplained_time", "slow_stores"

CALL_RULES = (
    *("full_scan", "wide_reads", "slow_statement", "slow_command", "large_results", "round_trips"),
    *(SLOW_NETWORK, UNEXPLAINED_TIME),
)
"""The rules that find the cause in a statement, a command or a call on keys."""

SHORTEST_S = 0.95
"""A phase must last this many seconds to show what limited it."""

IN_STORES = {
    "read_queue": "queue of the read pool",
    "read": "reading",
    "block_read": "reading blocks from disk",
    "latch": "latches",
    "scheduler": "scheduler",
    "throttle": "flow control",
    "raft_queue": "queue of the raftstore",
    "sync": "syncing the Raft log",
    "replication": "rest of the Raft commit",
    "apply_queue": "apply queue",
    "apply": "applying",
    "grpc": "waiting for a gRPC thread",
    "store_rest": "unexplained in the stores",
}
"""The stages inside a store, with their names for people."""

BEHIND_TIDB = {"store_reads": "waiting for reads in the stores", "store_writes": "waiting for commits in the stores"}
"""The time in the stores as TiDB sees it, as far as the stores' own metrics have not divided it."""

IN_CLIENT = ("python", "engine", "core")
"""The parts in which an answer waits for a thread of the client."""

WAITING_IN_SERVER = ("lock_waits", "log", "replicas", "disk", "queues", "sleep", "quota", "other_waits")

UNDIVIDED = ("unexplained", "server")
"""What is left on a server that tells how long it works, and on one that does not."""

PARTS = {
    "client": "waiting for a free client",
    "python": "waiting for Python",
    "engine": "waiting for the client's engine",
    "core": "waiting for a core in the client",
    "scenario": "the scenario's own code or sleep",
    "network": "round trips",
    "timestamps": "timestamps from PD",
    "locks": "locks and conflicts",
    "retries": "other retries",
    **IN_STORES,
    **BEHIND_TIDB,
    "tidb": "in TiDB or its calls to the stores",
    "running": "running in the server",
    "lock_waits": "waiting for locks",
    "log": "waiting for the log",
    "replicas": "waiting for replicas",
    "disk": "reading from disk",
    "queues": "queues in the server",
    "sleep": "sleeping in the server",
    "quota": "waiting for the resource group",
    "other_waits": "other waits in the server",
    "unexplained": "unexplained",
    "rest": "network and unexplained",
    "server": "the server and unexplained",
    "calls": "waiting for its calls",
}
"""All parts of an operation's time."""

_ONCE_SERVER = (*IN_CLIENT, "network", "running", *WAITING_IN_SERVER, *UNDIVIDED)


@dataclass(frozen=True, slots=True)
class Breakdown:
    """Where the time of one kind of operation went, whatever its outcome. ``parts_ns`` has means by the names of
    ``PARTS``. They add up to the mean latency."""

    operation: str
    count: int
    parts_ns: Mapping[str, float]

    @property
    def mean_ns(self) -> float:
        return sum(self.parts_ns.values())

    @property
    def service_ns(self) -> float:
        """The mean time from sending to the answer."""
        return self.mean_ns - self.of("client")

    def of(self, *parts: str) -> float:
        """The sum of some parts. ``of("server")`` alone is all the time of the calls, as in earlier releases."""
        if parts == ("server",) and not self.parts_ns.keys().isdisjoint(("tidb", *BEHIND_TIDB)):
            parts = (*_ONCE_SERVER, "timestamps", "retries", *IN_STORES, *BEHIND_TIDB, "tidb")
        elif parts == ("server",) and self.parts_ns.keys().isdisjoint(("rest", *IN_STORES)):
            parts = _ONCE_SERVER
        return sum(self.parts_ns.get(part, 0.0) for part in parts)


@dataclass(frozen=True, slots=True)
class Finding:
    """One cause. ``rule`` is a stable name for programs. ``explains_ns`` estimates how much of the mean latency of all
    operations it explains; it is 0 for what limits only the rate. ``stores`` are the ids of those that it is about."""

    rule: str
    title: str
    evidence: str
    advice: str
    explains_ns: float = 0.0
    stores: tuple[int, ...] = ()

    def __str__(self) -> str:
        return f"{self.title}: {self.evidence}. {self.advice}."


@dataclass(frozen=True, slots=True)
class Subject:
    """The statement, command or kind of call on keys that a diagnosis begins with. An ``operation`` makes it
    ``per_operation`` times at these ``places``, and it takes this ``share`` of that operation's service time. If it was
    chosen by the server's clock, it takes the ``server_share`` of the server's time."""

    operation: str
    text: str
    places: tuple[str, ...]
    share: float
    per_operation: float
    server_share: float = 0.0


@dataclass(frozen=True, slots=True)
class KeyMap:
    """Requests over key range and time, estimated from the keys of ``samples`` requests.

    ``first_keys`` has the lowest key that was seen in each range. ``rates`` has a column for each time, which ends at
    its entry of ``ends_s``, with the requests per second to each range. ``hot_keys`` has the most frequent keys with
    their share of the requests, and ``hot_regions`` the ids of such Regions, of their leader stores, and their share.
    """

    samples: int
    first_keys: tuple[str, ...]
    ends_s: tuple[float, ...]
    rates: tuple[tuple[float, ...], ...]
    hot_keys: tuple[tuple[str, float], ...]
    hot_regions: tuple[tuple[int, int, float], ...]


@dataclass(frozen=True, slots=True)
class Diagnosis:
    """The diagnosis of a phase that did ``rate`` operations a second. ``findings`` has at most three, the most
    important first. ``ruled_out`` names what was not the limit, and ``gap`` what could not be measured."""

    rate: float
    findings: tuple[Finding, ...] = ()
    breakdowns: tuple[Breakdown, ...] = ()
    stores: tuple[Store, ...] = ()
    keys: KeyMap | None = field(default=None, repr=False)
    ruled_out: str = ""
    gap: str = ""
    is_short: bool = False
    """Whether the phase was too short for findings."""
    missed: tuple[Breakdown, ...] = ()
    """The kinds of operations that missed an objective for their latency. The findings are then about these."""
    setup: Setup | None = None
    """When the database acknowledges a write, and the few settings that decide figures."""
    _counters: Counters | None = field(default=None, repr=False)
    """What the servers have counted. For TiKV, the ``stores`` have this."""
    _subject: Subject | None = field(default=None, repr=False)
    _operation: str = field(default="", repr=False)
    """The kind of operation that the first finding explains; empty if it is about all."""

    def to_json(self) -> dict[str, Any]:
        return {
            "rate": self.rate,
            "findings": [_with_lists(asdict(finding)) for finding in self.findings],
            "ruled_out": self.ruled_out,
            "gap": self.gap,
            "is_short": self.is_short,
            "breakdowns": [asdict(each) | {"mean_ns": each.mean_ns} for each in self.breakdowns],
            "missed": [asdict(each) | {"mean_ns": each.mean_ns} for each in self.missed],
            **stores_to_json(self.stores),
            "keys": None if self.keys is None else _with_lists(asdict(self.keys)),
            "setup": plain(self.setup),
            "counters": plain(self._counters),
            "statement": plain(self._subject),
            "operation": self._operation,
        }

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Diagnosis:
        """The reverse of ``to_json``. Raises ``KeyError``, ``TypeError`` or ``ValueError`` for invalid data."""
        return cls(
            rate=float(data["rate"]),
            findings=tuple(map(_finding, data["findings"])),
            breakdowns=tuple(map(_breakdown, data["breakdowns"])),
            stores=stores_from_json(data),
            keys=None if data["keys"] is None else _key_map(data["keys"]),
            ruled_out=str(data["ruled_out"]),
            gap=str(data["gap"]),
            is_short=bool(data["is_short"]),
            missed=tuple(map(_breakdown, data.get("missed", ()))),
            setup=checked(Setup | None, data.get("setup"), "setup"),
            _counters=checked(Counters | None, data.get("counters"), "counters"),
            _subject=checked(Subject | None, data.get("statement"), "statement"),
            _operation=checked(str, data.get("operation", ""), "operation"),
        )


def counters_of(diagnosis: Diagnosis) -> Counters | None:
    """The part of a diagnosis that is not published."""
    return diagnosis._counters  # noqa: SLF001


def subject_in(diagnosis: Diagnosis) -> Subject | None:
    """The call that takes the time. This is not published either."""
    return diagnosis._subject  # noqa: SLF001


def explained_operation(diagnosis: Diagnosis) -> str:
    """The kind of operation that a diagnosis is about; empty if it is about all."""
    return diagnosis._subject.operation if diagnosis._subject else diagnosis._operation  # noqa: SLF001


def _with_lists(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: _with_lists(each) for name, each in value.items()}
    return [*map(_with_lists, value)] if isinstance(value, tuple) else value


def _finding(data: Mapping[str, Any]) -> Finding:
    rule, title, evidence, advice = (str(data[name]) for name in ("rule", "title", "evidence", "advice"))
    return Finding(rule, title, evidence, advice, float(data["explains_ns"]), tuple(map(int, data["stores"])))


def _breakdown(data: Mapping[str, Any]) -> Breakdown:
    parts = {str(name): max(0.0, float(ns)) for name, ns in dict(data["parts_ns"]).items()}
    return Breakdown(str(data["operation"]), int(data["count"]), parts)


def _key_map(data: Mapping[str, Any]) -> KeyMap:
    keys = KeyMap(
        samples=int(data["samples"]),
        first_keys=tuple(map(str, data["first_keys"])),
        ends_s=tuple(map(float, data["ends_s"])),
        rates=tuple(tuple(max(0.0, float(rate)) for rate in column) for column in data["rates"]),
        hot_keys=tuple((str(key), float(share)) for key, share in data["hot_keys"]),
        hot_regions=tuple((int(region), int(store), float(share)) for region, store, share in data["hot_regions"]),
    )
    if [*map(len, keys.rates)] != [len(keys.first_keys)] * len(keys.ends_s):
        raise ValueError("the map of keys needs one rate for each range and time")
    return keys
