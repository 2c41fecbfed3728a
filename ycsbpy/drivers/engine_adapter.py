"""The interface that a database implements so that ``runner/engine.py`` can run its phases in the native engine."""

from __future__ import annotations

from abc import ABC, abstractmethod
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy._native.workload import BACKLOG_POLICY_SEND_AT_ONCE
from ycsbpy.errors import NotSupportedError
from ycsbpy.ops import Phase

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping, Sequence

    from ycsbpy._native.engine import LoadGeneratorBase, OperationQueue
    from ycsbpy._native.recording import LatencySampleQueue
    from ycsbpy._native.workload import IntegrityChecker, OperationSource, Schedule
    from ycsbpy.drivers.named_text import NamedText
    from ycsbpy.drivers.sessions import ExampleStatement
    from ycsbpy.measure.call_counts import CallCounts
    from ycsbpy.ops import Operation


class UnsupportedByNativeEngineError(NotSupportedError):
    """Raised if the native engine cannot connect or run a scenario, but Python can. ``remedy`` tells the user what to
    change so that the native engine works."""

    def __init__(self, text: str, remedy: str = "") -> None:
        super().__init__(text)
        self.remedy = remedy


@dataclass(frozen=True, slots=True)
class RequiredWorkloadFeatures:
    """The features that a phase needs from the native engine.

    ``operations`` lists the operation types, such as ``READ``. A batched read is also listed as ``READ``.
    """

    operations: frozenset[str]
    batch_size: int = 1
    needs_strict_data_integrity: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class RecordEncodingLimits:
    """The C++ load generator's restrictions on records for one database, such as "values must be UTF-8". They apply in
    addition to the driver's ``DataLimits``."""

    configured_field_names: Sequence[str]
    """The workload's configured field names."""
    is_supported_field_name: Callable[[str], object] = lambda _: True
    """Returns whether the C++ load generator can send a field with this name. It is called only for names other than
    the configured ``field0``, ``field1`` and so on."""
    stores_extra_field_names: bool = False
    """Whether the encoded record includes the names of extra fields, as on TiKV. Extra fields are those other than the
    configured ``field0``, ``field1`` and so on."""
    needs_utf8_values: bool = False
    """Whether values must be UTF-8 without NUL."""
    unsupported_batch_reason: Callable[[Sequence[Operation]], str] = lambda _: ""
    """Returns why the C++ engine cannot send a batch of operations, or an empty string if it can. The caller prefixes
    the text with "operation N"."""
    operations_are_raw_sql: bool = False
    """Whether the queue holds a ``SqlPlanner``'s plans instead of YCSB ``Operation`` objects."""


@dataclass(frozen=True, slots=True)
class PlannedStatement:
    """An SQL text that one of a scenario's operations sends, with its ``name`` in reports and its source lines."""

    text: str | NamedText
    kind: int
    is_in_transaction: bool
    name: str
    places: tuple[str, ...]


class SqlPlanner(ABC):
    """Turns a scenario's operations into plans, which the native engine runs (``ext/servers/sql/plan.hpp``)."""

    file_name: str
    operation_names: Mapping[int, str]
    """The names of the phase's operations, by kind."""
    statements: Sequence[PlannedStatement]
    """The statements so far. A plan refers to one by its index."""
    examples: Sequence[ExampleStatement] = ()
    """The statements that were found before the phase, once for each combination of their values' types."""
    steps_to_prepare = b""
    """A step for each example that an operation sends if it finds its rows."""
    prepared_text_count = 0
    failure_names: Collection[str]
    """The errors with which plans have ended so far. All are script errors."""
    max_retries: int
    on_replan: Callable[[], None]
    leave_rest_to_python: Callable[[str], None]
    """The owner of the engine's queue sets these two, and ``replan`` calls them. The text is the reason."""

    @abstractmethod
    async def try_operations(self) -> None:
        """Call the operations with made-up results, to find ``examples``. Raises ``UnsupportedByNativeEngineError`` if
        one needs Python."""

    @abstractmethod
    def plan(self, phase: Phase, number: int) -> tuple[int, bytes, bytes | None] | str:
        """Return an operation's kind and plan, or why it needs Python. The third item, if any, has the steps that
        follow if the plan's only assumption is wrong."""

    @abstractmethod
    def replan(self, kind: int, number: int, results: bytes) -> bytes:
        """Return the steps that follow the calls whose ``results`` the engine has got. Any thread may call this."""


class EnginePlan(NamedTuple):
    """What the native engine must know about a phase. A field has the same name in the C++ ``PhasePlan``."""

    phase: Phase = Phase.RUN
    max_operations: int | None = None
    """The operations of all shards, or their rows if they are batched; ``None`` for no limit."""
    threads: int = 1
    """The maximum number of the engine's threads. An adapter replaces 0 by its own choice."""
    clients: int = 1
    max_clients: int = 0
    """If not 0, clients start on demand up to this number, and ``clients`` is only the expected number. Only for TiKV,
    with a schedule."""
    shard: int = 0
    shards: int = 1
    batch_size: int = 1
    """The maximum rows per batch. A batch has one operation kind, and is measured as one operation."""
    reads_per_batch: int = 1
    """How many operations of a read-only phase are sent as one batch, although each is measured and counted by itself.
    0 chooses the number from the size of the records. Only for TiKV."""
    schedule: Schedule | None = None
    """When the operations of all shards are due; ``None`` for as fast as possible."""
    catch_up: int = BACKLOG_POLICY_SEND_AT_ONCE
    backoff_delays_ns: Sequence[int] = ()
    """The delay before each retry; the last one repeats. Without any, there are no retries."""
    transient: Sequence[bytes] = ()
    """The names of the errors to retry."""
    transient_from_start: Sequence[bytes] = ()
    """Replaces ``transient`` until a thread's first operation has succeeded."""
    retries_inserts: bool = False
    """Whether an insert without a response may be sent again. Only for TiKV."""
    strict: IntegrityChecker | None = None
    """Detects lost and corrupted writes, for ``dataintegrity=strict``. Only for TiKV."""
    recorded_as: Sequence[int] = range(6)
    """For each operation kind, the index of its latency histograms."""
    absent_as: int = 0
    """That index for unbatched reads that deliberately request a nonexistent key."""
    samples: LatencySampleQueue | None = None
    """Receives each operation's timing. Threads wait while it is full."""
    samples_inner: bool = False
    """Whether ``samples`` also receives the two steps of each read-modify-write."""


class NativeLoadGenerator(ABC):
    """A native engine together with its Python background tasks, such as reconnects and topology queries."""

    engine: LoadGeneratorBase

    @abstractmethod
    def connect(self, timeout_s: float) -> None:
        """Discover the servers, and block for up to ``timeout_s`` while connecting to them before the phase starts.

        Raises ``ClusterError`` or ``UnsupportedByNativeEngineError``.
        """

    @abstractmethod
    def start(self) -> None:
        """Start the Python background tasks that serve the native engine, for example by looking up the cluster's
        topology. Called after the engine has started."""

    @abstractmethod
    def cancel(self) -> None:
        """Cancel the background tasks and a running ``connect``, without waiting. Thread-safe."""

    @abstractmethod
    def close(self) -> None:
        """Wait for the background tasks to end, after the engine has stopped."""


class NativeEngineAdapter(ABC):
    """The interface that a database driver implements so that the C++ load generator (the native engine) can run its
    workloads."""

    @abstractmethod
    def why_workload_is_unsupported(self, work: RequiredWorkloadFeatures) -> str:
        """Return why the engine cannot run this phase, or an empty string. The driver need not be open."""

    @abstractmethod
    def get_record_encoding_limits(self) -> RecordEncodingLimits:
        """Return the native engine's restrictions on records for this database, such as UTF-8 values. Operations
        generated in Python are checked against them."""

    async def inspect_servers(self, requests: int) -> None:  # noqa: B027  optional
        """Ask the servers what decides the size of an engine whose clients keep ``requests`` records in flight."""

    def is_server_size_assumed(self) -> bool:
        """Return whether ``inspect_servers`` had to assume a size, because a server did not tell its own."""
        return False

    @abstractmethod
    def create_load_generator(
        self, source: OperationSource | OperationQueue, table: str, plan: EnginePlan
    ) -> NativeLoadGenerator:
        """Create the C++ load generator for one benchmark phase. The driver must be open."""

    def create_adapter_for_custom_sql(self, planner: SqlPlanner) -> NativeEngineAdapter:
        """Return an adapter that makes the native engine run a scenario's plans, rather than the standard YCSB
        operations. Only SQL databases support this."""
        raise NotImplementedError

    async def inspect_statements(self) -> None:  # noqa: B027  only for custom SQL
        """Ask the server what the engine must know about a scenario's statements, before the engine is created."""

    def sql_call_counts_by_operation(self) -> Mapping[str, CallCounts]:
        """Return the calls, rows and bytes counted so far for custom SQL statements, by operation name. The result is
        empty for standard YCSB workloads."""
        return {}

    def empty_read_count(self) -> int:
        """Return the phase's ``Summary.empty_reads`` so far."""
        return 0

    def is_bug_in_user_script(self, error: str) -> bool:
        """Return whether an error name from the engine indicates a bug in the scenario."""
        return False

    def create_native_transport(self, table: str, clients: int) -> NativeLoadGenerator | None:
        """Create a C++ engine that does the network I/O for a workload that runs in Python. Return ``None`` if the
        driver does its own network I/O."""
        return None

    async def route_driver_requests_through(self, engine: NativeLoadGenerator) -> None:
        """Make the driver send its requests through ``engine``, which must come from
        ``create_native_transport`` and be connected."""
        raise NotImplementedError

    def total_response_pickup_delay_ns(self) -> int:
        """Return the total time between the native engine receiving responses and the Python thread picking them up."""
        return 0
