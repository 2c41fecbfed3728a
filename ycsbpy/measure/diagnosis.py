"""Data types for a phase's latency breakdown and bottlenecks, which ``ycsbpy.diagnosis`` computes."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any

from ycsbpy.measure.cost import Cost
from ycsbpy.measure.dataclass_json import dataclass_from_json, dataclass_to_json, from_json_value, to_json_value
from ycsbpy.measure.server_info import DatabaseSetup, ServerCounters
from ycsbpy.measure.store_info import Store, stores_from_json, stores_to_json

if TYPE_CHECKING:
    from collections.abc import Mapping

FEW_CLIENTS = "few_clients"
"""The name of the diagnosis rule that recommends more clients."""

SERVER_RESTARTED_RULE_ID, KEYS_EVICTED_RULE_ID = "restart", "evictions"
"""The identifiers of the checks that detect a server restart and evicted keys.

Their results are shown at the top of a report.
"""

DISRUPTION_RULE_ID = "disruption"
"""The identifier of the finding that an outage or an operation has shaped the phase's figures."""

SLOW_NETWORK_RULE_ID, UNEXPLAINED_TIME_RULE_ID, SLOW_STORES_RULE_ID = "slow_network", "unexplained_time", "slow_stores"

STATEMENT_WORK_RULES = ("full_scan", "wide_reads", "slow_statement", "slow_command", "large_results")
"""The rules which find that one statement makes the server do much work."""

SINGLE_STATEMENT_BOTTLENECKS = (*STATEMENT_WORK_RULES, "round_trips", SLOW_NETWORK_RULE_ID, UNEXPLAINED_TIME_RULE_ID)
"""The names of the bottleneck detection rules whose findings point to one statement, command or key-value call."""

MIN_RUN_SECONDS_FOR_DIAGNOSIS = 0.95
"""The minimum duration of a phase for which bottlenecks are diagnosed, in seconds."""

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
"""The stages of a request inside a TiKV store, with their display names."""

TIDB_WAITING_FOR_TIKV_LABELS = {
    "store_reads": "waiting for reads in the stores",
    "store_writes": "waiting for commits in the stores",
}
"""The components of a latency breakdown in which TiDB waits for TiKV, with their display names.

They are used when TiKV's own metrics give no finer breakdown.
"""

CLIENT_LATENCY_COMPONENTS = ("python", "engine", "core")
"""The latency components caused by a busy client: a response has arrived, but is not yet being processed."""

SERVER_WAIT_COMPONENTS = ("lock_waits", "log", "replicas", "disk", "queues", "sleep", "quota", "other_waits")

UNEXPLAINED_LATENCY_COMPONENTS = ("unexplained", "server")
"""The names of the latency components whose cause is unknown.

- ``unexplained``: the latency that is left after subtracting all measured components.
- ``server``: used instead if the server's execution time could not be measured. It includes that execution time.
"""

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
    **TIDB_WAITING_FOR_TIKV_LABELS,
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
"""All parts of a latency breakdown, with their display names."""


@dataclass(frozen=True, slots=True)
class Breakdown:
    """The mean latency of one operation type, split into components such as network time and lock waits.

    ``parts_ns`` maps each component (a key of ``PARTS``) to its mean time. The components add up to the mean latency.
    Unsuccessful operations are included.
    """

    operation: str
    count: int
    parts_ns: Mapping[str, float]

    @property
    def mean_ns(self) -> float:
        return sum(self.parts_ns.values())

    @property
    def service_ns(self) -> float:
        """The mean service time, from sending an operation until its response arrives."""
        return self.mean_ns - self.of("client")

    def of(self, *parts: str) -> float:
        """Return the sum of the named latency components, such as ``"network"``, in nanoseconds per operation."""
        return sum(self.parts_ns.get(part, 0.0) for part in parts)

    def to_json(self) -> dict[str, Any]:
        return dataclass_to_json(self, mean_ns=self.mean_ns)

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Breakdown:
        stored = dataclass_from_json(cls, data)
        return replace(stored, parts_ns={part: max(0.0, ns) for part, ns in stored.parts_ns.items()})


@dataclass(frozen=True, slots=True)
class Finding:
    """A diagnosed bottleneck, with evidence and advice.

    - ``rule``: a stable identifier that programs can test, such as ``few_clients``.
    - ``explains_ns``: an estimate of how much the bottleneck adds to the mean latency of all operations. It is 0 for a
      bottleneck that limits only the throughput.
    - ``stores``: the ids of the affected TiKV stores.
    """

    rule: str
    title: str
    evidence: str
    advice: str
    explains_ns: float = 0.0
    stores: tuple[int, ...] = ()

    def __str__(self) -> str:
        return f"{self.title}: {self.evidence}. {self.advice}."


@dataclass(frozen=True, slots=True)
class MostTimeConsumingCall:
    """The statement, command or key-value call that took the most time, according to the bottleneck diagnosis.

    - ``operation``: the name of the operation that makes the call.
    - ``text``: the statement's text, or the name of the command or call.
    - ``places``: the call's source locations in the scenario.
    - ``share``: the call's fraction of the operation's service time.
    - ``per_operation``: how many times one operation makes the call.
    - ``server_share``: the call's fraction of the server's time, if the server's statistics identified the call.
    """

    operation: str
    text: str
    places: tuple[str, ...]
    share: float
    per_operation: float
    server_share: float = 0.0


@dataclass(frozen=True, slots=True)
class KeyMap:
    """A heat map of requests by key range and time, estimated from a sample of the requests.

    - ``samples``: the number of sampled requests.
    - ``first_keys``: the lowest key seen in each key range.
    - ``ends_s``: the end time of each period.
    - ``rates``: the requests per second, indexed by ``[period][key range]``.
    - ``hot_keys``: the most frequent keys, as (key, fraction of requests).
    - ``hot_regions``: the busiest Regions, as (Region id, leader store id, fraction of requests).
    """

    samples: int
    first_keys: tuple[str, ...]
    ends_s: tuple[float, ...]
    rates: tuple[tuple[float, ...], ...]
    hot_keys: tuple[tuple[str, float], ...]
    hot_regions: tuple[tuple[int, int, float], ...]

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> KeyMap:
        keys = dataclass_from_json(cls, data)
        if [*map(len, keys.rates)] != [len(keys.first_keys)] * len(keys.ends_s):
            raise ValueError("the map of keys needs one rate for each range and time")
        return replace(keys, rates=tuple(tuple(max(0.0, rate) for rate in period) for period in keys.rates))


@dataclass(frozen=True, slots=True)
class Diagnosis:
    """The bottleneck analysis of one benchmark phase.

    - ``rate``: the analysed throughput, in operations per second.
    - ``findings``: at most three bottlenecks, the most important first.
    - ``breakdowns``: where each operation type spent its time.
    - ``keys``: a heat map of requests by key range.
    - ``ruled_out``: the causes that were excluded.
    - ``gap``: a description of what could not be measured.
    """

    rate: float
    findings: tuple[Finding, ...] = ()
    breakdowns: tuple[Breakdown, ...] = ()
    stores: tuple[Store, ...] = ()
    keys: KeyMap | None = field(default=None, repr=False)
    ruled_out: str = ""
    gap: str = ""
    is_short: bool = False
    """Whether the phase was too short to diagnose bottlenecks."""
    missed: tuple[Breakdown, ...] = ()
    """The latency breakdowns of the operations that missed a latency SLO.

    If there are any, the search for bottlenecks focuses on these operations.
    """
    setup: DatabaseSetup | None = None
    """The database's write durability, and its main settings that affect performance."""
    _counters: ServerCounters | None = field(default=None, repr=False)
    """The growth of the servers' counters. For TiKV, see ``stores`` instead."""
    _subject: MostTimeConsumingCall | None = field(default=None, repr=False)
    _operation: str = field(default="", repr=False)
    """The name of the operation, such as ``READ``, that the main bottleneck slows down; empty if it affects all."""
    _store_cost: Mapping[str, float] = field(default_factory=dict, repr=False, hash=False)
    """What the work at ``rate`` cost the TiKV stores; see ``Summary.store_cost``."""
    _cost: Cost | None = field(default=None, repr=False, hash=False)

    def to_json(self) -> dict[str, Any]:
        return {
            "rate": self.rate,
            "findings": to_json_value(self.findings),
            "ruled_out": self.ruled_out,
            "gap": self.gap,
            "is_short": self.is_short,
            "breakdowns": to_json_value(self.breakdowns),
            "missed": to_json_value(self.missed),
            **stores_to_json(self.stores),
            "keys": to_json_value(self.keys),
            "setup": to_json_value(self.setup),
            "counters": to_json_value(self._counters),
            "statement": to_json_value(self._subject),
            "operation": self._operation,
            "store_cost": dict(self._store_cost),
            "cost": to_json_value(self._cost),
        }

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Diagnosis:
        """Parse the output of ``to_json``. Raises ``KeyError``, ``TypeError`` or ``ValueError`` for invalid data."""
        return dataclass_from_json(
            cls,
            data,
            stores=stores_from_json(data),
            _counters=from_json_value(ServerCounters | None, data.get("counters"), "counters"),
            _subject=from_json_value(MostTimeConsumingCall | None, data.get("statement"), "statement"),
            _operation=from_json_value(str, data.get("operation", ""), "operation"),
            _store_cost=from_json_value(dict[str, float], data.get("store_cost", {}), "store_cost"),
            _cost=from_json_value(Cost | None, data.get("cost"), "cost"),
        )


def get_server_counters(diagnosis: Diagnosis) -> ServerCounters | None:
    """Return the server-side statistics of a diagnosis, if any. This accessor keeps them out of the public API."""
    return diagnosis._counters  # noqa: SLF001


def get_most_time_consuming_call(diagnosis: Diagnosis) -> MostTimeConsumingCall | None:
    """Return the statement or command that took the most time, if the diagnosis identified one."""
    return diagnosis._subject  # noqa: SLF001


def get_diagnosed_operation_name(diagnosis: Diagnosis) -> str:
    """Return the name of the operation that the main bottleneck slows down; empty if it affects all operations."""
    return diagnosis._subject.operation if diagnosis._subject else diagnosis._operation  # noqa: SLF001
