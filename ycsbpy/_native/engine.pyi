"""The C++ load generators, which run one phase of a workload on threads that do not need the GIL.

``TikvLoadGenerator`` is for TiKV, and relies on Python to send its routing lookups to PD. ``NonTikvLoadGenerator`` is
for all other databases, and relies on Python to open its connections.
"""

from collections.abc import Callable, Sequence
from typing import Any, final

from ycsbpy._native.calls import TikvCallSender
from ycsbpy._native.recording import LatencyRecorder
from ycsbpy._native.workload import OperationSource
from ycsbpy.drivers.data_limits import DataLimits
from ycsbpy.drivers.engine_adapter import EnginePlan, RecordEncodingLimits

HAS_TLS: bool
"""Whether this build supports TLS."""

class NeedsPython(BaseException):
    """A scenario's operation does something that no plan can express. The text follows the operation's name.

    It is no ``Exception``, so that the operation does not catch it. If it does, ``steps`` raises it again.
    """

    def __init__(self, reason: str) -> None: ...

class SqlPlanRecorder:
    """Records the calls of a scenario's operation as a plan. It assumes that each statement finds and changes rows.

    A subclass defines ``on_first_call()``, ``on_new_statement(text)``, which returns an entry for ``known``, and
    ``why_function_needs_python(code)``, which judges each function that awaits a statement, directly or not.
    """

    def __init__(self, known: dict[Any, tuple[int, int]], some_rows: object) -> None:
        """``known`` has the index and the number of values of each text. ``some_rows`` is a nonzero ``changed``."""

    @property
    def call_count(self) -> int: ...
    @property
    def assumption_count(self) -> int:
        """How many facts about results the plan assumes."""

    @property
    def last_assumed_call(self) -> int: ...
    @property
    def last_assumed_bit(self) -> int: ...
    @property
    def has_used_found_result(self) -> bool:
        """Whether the operation has looked at a bit of ``results`` that is set."""

    def start(self, number: int, kind: int, rollback: int, results: bytes) -> None:
        """Begin a plan. With the ``results`` of its first calls, a byte for each, only the later steps are recorded."""

    def sql(self, text: Any, /, *values: object) -> Any:
        """Record a call of ``db.sql``."""

    def add_statement(self, index: int, values: tuple[object, ...] = ()) -> None: ...
    def add_event(self, name: str, amount: int) -> None: ...
    def add_failure(self, name: str, detail: str) -> None: ...
    def steps(self) -> bytes:
        """Return what was recorded."""

@final
class OperationQueue:
    """A queue that passes operations generated in Python to a native engine. Only one thread may call its methods."""

    def __init__(
        self,
        record_constraints: RecordEncodingLimits,
        limits: DataLimits,
        *,
        max_bytes: int,
        blind_updates: bool,
        keeps_key_order: bool,
        has_ttls: bool,
        due_ns: Callable[[int], int] | None,
    ) -> None:
        """Create an empty queue for the operations that Python generates for the native engine.

        - ``record_constraints``: the table's field names, and the database's restrictions on names and values.
        - ``limits``: which keys, record sizes and operations the database supports.
        - ``blind_updates``: whether an update writes its record without reading it first.
        - ``keeps_key_order``: whether operations on the same key must run in the order of the queue.
        - ``has_ttls``: whether to interpret each insert's ``key_number`` field as a TTL in seconds.
        - ``due_ns``: returns an operation's scheduled start, given its number. ``None`` uses the engine's schedule.
        """

    @property
    def added_operation_count(self) -> int:
        """The number of operations added to the queue so far."""

    @property
    def last_rejection_reason(self) -> str:
        """Why the native engine cannot run the last generated operation, such as "is a batch of scans"; or empty.

        Once this is set, no more operations may be added.
        """

    @property
    def last_rejected_operation(self) -> Any:
        """The operation that this queue rejected because the C++ load generator does not support it, or ``None``."""

    def generate_operations(
        self, draw: Callable[[Any, int], Any], phase: int, numbers: range, are_batches: bool
    ) -> None:
        """Generate operations by calling ``draw(phase, number)`` for each of the ``numbers``, and buffer them.

        Stops early after about a millisecond or 64 KiB, to keep the event loop responsive. With ``are_batches``,
        ``draw`` returns lists of operations. If ``draw`` raises, the exception propagates and earlier operations stay
        buffered.
        """

    def submit_buffered_operations(self) -> int:
        """Pass the buffered operations to the engine.

        If a client was waiting on the empty queue, return the timestamp at which its wait began; otherwise 0. Such a
        wait shows that Python generates operations too slowly.
        """

    def close(self) -> None:
        """Signal that no more operations follow, so that the clients stop after the last one."""

    def discard(self) -> None:
        """Close the queue, and drop the operations that no client has taken. Any thread may call this."""

    def count_taken_operations(self) -> int:
        """Return how many operations the clients have taken. Any thread may call this."""

    def is_full(self) -> bool:
        """Return whether the queue is at its size limit.

        If so, the caller can wait on ``not_full_event_fd``, which becomes readable once a quarter of the queue is free.
        """

    def not_full_event_fd(self) -> int: ...
    def is_exhausted(self) -> bool:
        """Return whether a client has reached the end of the queue, after which no more operations will come."""

    def count_ops_delayed_by_busy_key(self) -> int:
        """Return how many operations were delayed by an earlier operation on the same key."""

class TurnGate:
    """Lets operations begin only during the turns of an interleaved sweep. Any thread may begin and finish them."""

    def open(self, now_ns: int, length_ns: int) -> None:
        """Begin a turn. The previous one must have drained."""

    def close(self) -> None:
        """Let the turn drain. Call this once, when its time is over."""

    def try_begin(self, now_ns: int) -> bool:
        """Return whether an operation may begin now. If so, ``finish`` must follow."""

    def finish(self, now_ns: int) -> None:
        """Record that an operation has ended."""

    def drained_fd(self) -> int:
        """Return a descriptor that becomes readable when the turn is closed and its last operation has ended."""

    def take_overtime(self) -> tuple[int, int]:
        """Return how long the operations went on after the turn's end, as the sum and the maximum in nanoseconds.

        This resets ``drained_fd``.
        """

class LoadGeneratorBase:
    """The base class of the C++ load generators, which run one phase of a workload.

    Times are nanoseconds of ``time.monotonic_ns()``. The methods about TiKV stores return empty results for other
    databases. Each subclass takes a ``plan``, and the timeout of an operation as ``timeout_ns``.
    """

    def connect(self, until_ns: int) -> None:
        """Get all connections ready, so that the first operations do not have to wait. Returns when each connection
        is established or has failed, at ``until_ns`` at the latest, or after ``stop``."""

    def start(self, origin_ns: int, deadline_ns: int = -1, turns: TurnGate | None = None) -> None:
        """Start the threads. The first operation is due at ``origin_ns``. No operation begins after ``deadline_ns``
        (-1: no limit), or while ``turns`` is closed."""

    def wake(self) -> None:
        """Let the threads see that ``turns`` has opened."""

    def stop(self, *, at_once: bool = False) -> None:
        """Begin no more operations. With ``at_once``, also cancel the running ones."""

    def join(self) -> None:
        """Wait for the threads to end."""

    def operation_and_error_counts(self) -> dict[str, int | str]:
        """Return the counters of all threads combined.

        - ``begun``, ``recorded``: the numbers of operations started and measured.
        - ``dropped``: the number of operations skipped for being late.
        - ``requests``, ``errors``: the numbers of requests sent and of errors.
        - ``violations``, ``violation``: the number of reads with wrong data, and the first violation's message.
        - ``missing_records``: the number of reads without a record that ``dataintegrity`` requires.
        - ``scanned_rows``, ``read_bytes``: what the successful scans and reads have returned.
        - ``ended_ns``: when the last operation ended.
        - ``worst_lag_ns``: the longest delay of a scheduled start.
        - ``clients``: the number of clients, including those that were created on demand.
        - ``has_lacked_clients``: whether an operation was due while ``max_clients`` were busy.
        """

    def thread_cpu_times(self) -> list[tuple[int, int, int]]:
        """Return (lifetime, CPU time, time waiting for a CPU) in nanoseconds for each thread, once it has ended."""

    def errors(self) -> list[tuple[int, int, str, int, str]]:
        """Return the errors as (operation kind, outcome, name, count, example message)."""

    def failed_attempts_by_error(self) -> dict[str, int]:
        """Return the number of failed attempts by error name, including attempts that were retried."""

    def unresponsive_stores(self) -> list[tuple[int, str, int, int]]: ...
    def addresses_by_store_id(self) -> dict[int, str]: ...
    def connections_per_store(self) -> int: ...
    def drain_request_stats_by_store(self) -> list[tuple[int, bytes, int]]: ...
    def take_latency_breakdown(self) -> list[tuple[int, str, int]]: ...
    def take_key_sample(self) -> list[tuple[bytes, int, int]]: ...
    def merge_latencies_into(self, recorder: LatencyRecorder) -> None:
        """Move the latencies measured since the last call into ``recorder``.

        Raises ``ValueError`` if the recorder has too few operation types.
        """

    def merge_rmw_latencies_into(self, recorder: LatencyRecorder) -> None:
        """Move the separate latencies of each read-modify-write's read step and write step into ``recorder``."""

    @property
    def is_running(self) -> bool: ...
    @property
    def thread_error(self) -> str:
        """The error that ended a thread unexpectedly; empty if there was none."""

@final
class TikvLoadGenerator(LoadGeneratorBase):
    """The C++ load generator for TiKV. It runs one load, warm-up or run with the operations from ``source``.

    Connections:

    - ``connections``: the total number of connections to each store. Each thread gets at least one.
    - ``batch_limit``: the maximum number of commands in one gRPC message.
    - ``tls``: the PEM contents of (CA, optional client certificate, key). An empty CA disables TLS.

    Requests:

    - ``key_prefix``, ``key_end``: the table's key range. With API V2, both include the keyspace prefix.
    - ``column_family``: empty for the default column family.
    - ``api_version``: a ``kvrpcpb.APIVersion``.
    - ``ttl``: the time to live of written values in seconds, or 0 for no expiry.
    - ``transactions``: (allow one-phase commit, allow async commit, maximum retries after write conflicts), or ``None``
      for RawKV.

    With ``transactions``, each operation or batch is one transaction. The caller must call ``set_pd_leader`` and poll
    ``take_lock_resolver_request``.

    To use this class as a plain TiKV client, pass a ``TikvCallSender`` as ``source`` and no key range. One thread then
    executes Python's requests until it is stopped.

    Raises ``ValueError`` if the plan has batches and the workload has scans. Raises ``RuntimeError`` if a
    certificate is invalid, or if this build lacks the required TLS support.
    """

    def __init__(
        self,
        source: OperationSource | OperationQueue | TikvCallSender,
        plan: EnginePlan,
        *,
        timeout_ns: int,
        connections: int,
        batch_limit: int,
        key_prefix: bytes = b"",
        key_end: bytes = b"",
        column_family: bytes = b"",
        api_version: int = 0,
        keyspace_id: int = 0,
        replica_read: str = "leader",
        ttl: int = 0,
        tls: tuple[bytes, bytes, bytes] = (b"", b"", b""),
        transactions: tuple[bool, bool, int] | None = None,
        txn_timestamps: int = 1,
    ) -> None: ...
    def update_regions(self, response: bytes, protobuf_field: int) -> tuple[int, bytes]:
        """Update the engine's Region cache from a serialised PD response.

        ``protobuf_field`` is the protobuf field with the Regions: 4 in a ``ScanRegionsResponse``, 2 in a
        ``BatchScanRegionsResponse``. Returns the number of Regions, and the last one's end key as PD encodes it. Raises
        ``ValueError`` if the response is invalid.
        """

    def set_store_address(self, store_id: int, address: str) -> None:
        """Set the address of a store. An empty address removes it."""

    def stores_without_address(self) -> list[int]:
        """Return the ids of the stores that lead Regions but whose address is unknown."""

    def dequeue_pd_queries_to_send(self, wait_ns: int) -> tuple[list[tuple[bytes, bytes]], list[int], bool]:
        """Return the lookups that the engine needs Python to send to PD.

        If there are none, wait up to ``wait_ns``, unless the phase has ended. The tuple has:

        - the sorted key ranges whose Regions are needed;
        - the ids of the stores whose addresses may have changed;
        - whether to look up PD's leader again, because timestamp requests fail.
        """

    def notify_pd_queries_finished(self, problem: str = "") -> None:
        """Notify the engine that its last PD queries are complete.

        Pass the results to ``TikvLoadGenerator.update_regions``, ``set_store_address`` and ``set_pd_leader`` first.
        ``problem`` is the error message if PD did not respond.
        """

    def set_pd_leader(self, address: str, cluster_id: int) -> None:
        """Set the PD member from which timestamps are requested."""

    def take_lock_resolver_request(
        self, wait_ns: int
    ) -> tuple[tuple[int, int, int, int], int, bytes, bool, bytes, list[bytes], int] | None:
        """Wait for the engine's next request to resolve a lock or to look up a transaction's commit status.

        Returns ``None`` after ``wait_ns``, or if the phase has ended. Otherwise returns a tuple of:

        - the request's id, to pass to ``resume_txn_after_lock_resolution`` with the result;
        - the transaction's start timestamp;
        - the encoded ``LockInfo`` of the blocking lock, or empty bytes for a status lookup;
        - whether the lock blocks a write;
        - for a status lookup, the transaction's primary key;
        - for a status lookup, all keys that the transaction wrote;
        - the deadline, in ``time.monotonic_ns()``.
        """

    def resume_txn_after_lock_resolution(
        self,
        lock_ticket: tuple[int, int, int, int],
        state: int | None,
        *,
        pause_ns: int = 0,
        commit_ts: int = 0,
        problem: str = "",
    ) -> None:
        """Send the lock resolver's result to the engine, so that the waiting transaction can continue.

        - ``lock_ticket``: the request's id, from ``take_lock_resolver_request``.
        - ``state``: the blocking lock's ``LockState``. Pass 0 if no lock was involved, or ``None`` on failure.
        - ``pause_ns``: the maximum wait before a retry, if the lock is still held.
        - ``commit_ts``: the result of a commit status lookup; 0 means rolled back.
        - ``problem``: the error message on failure.
        """

    def unresponsive_stores(self) -> list[tuple[int, str, int, int]]:
        """Return the stores that have not responded for at least a second.

        Each is (id, address, time of the first failure, number of operations that have waited for it since then).
        """

    def addresses_by_store_id(self) -> dict[int, str]:
        """Return the addresses of the stores that lead Regions, by store id."""

    def connections_per_store(self) -> int:
        """Return the connections of all threads to one store. The number is final once the engine has connected."""

    def drain_request_stats_by_store(self) -> list[tuple[int, bytes, int]]:
        """Return and reset the request statistics of each store.

        Each entry is (store id, service times as packed ``CoarseCounts``, number of failed requests).
        """

    def take_latency_breakdown(self) -> list[tuple[int, str, int]]:
        """Return and reset the totals that show where operations spent their time, such as on locks or retries.

        Each row is (operation type, component name, total). Each thread contributes separate rows, so the caller must
        sum those with the same type and name. ``ext/tikv/worker/time_breakdown.hpp`` lists the components.
        """

    def take_key_sample(self) -> list[tuple[bytes, int, int]]:
        """Return a uniform sample of at most 256 requests since the last call, as (first key, Region id, store id)."""

@final
class NativeTlsContext:
    """A TLS context for native connections. Raises ``RuntimeError`` if it cannot be set up.

    ``ca``, ``cert`` and ``key`` are the contents of PEM files, or empty. ``ca_folder`` has further CA certificates.
    ``check`` selects what to verify: ``nothing``, ``issuer`` or ``name``.
    """

    def __init__(self, *, ca: bytes, ca_folder: bytes, cert: bytes, key: bytes, check: str, http2: bool) -> None: ...

@final
class NonBlockingSocket:
    """Owns a connected, non-blocking socket with optional TLS. Methods raise ``RuntimeError`` if it disconnects."""

    def __init__(self, fd: int) -> None: ...
    def start_tls(self, tls: NativeTlsContext, host: str) -> None: ...
    def handshake(self) -> bool:
        """Continue the TLS handshake, and return whether it is done."""

    def read(self, count: int) -> bytes:
        """Read up to ``count`` bytes without blocking. The result is empty if no data has arrived."""

    def write(self, data: bytes) -> int:
        """Write without blocking, and return the number of bytes accepted."""

    def has_unsent_bytes(self) -> bool: ...
    def peer_certificate(self) -> bytes:
        """Return the server's certificate in DER format; empty without TLS."""

    def close(self) -> None: ...

@final
class NonTikvLoadGenerator(LoadGeneratorBase):
    """The C++ load generator for databases other than TiKV. It runs one load, warm-up or run.

    - ``codec``: the name of the wire protocol's implementation in ``ext/servers/worker/codecs.cpp``.
    - ``reply``: a callback that supplies database-specific details on demand, such as the text of an SQL statement. It
      runs on the engine's threads.
    - ``max_message_bytes``: the size limit of a message. A larger message closes its connection.
    """

    def __init__(
        self,
        source: OperationSource | OperationQueue,
        plan: EnginePlan,
        codec: str,
        reply: Callable[[list[bytes]], Sequence[bytes | str | int]],
        *,
        timeout_ns: int,
        max_message_bytes: int,
    ) -> None: ...
    def add_connection(
        self, thread: int, pool: int, slot_id: int, wire: NonBlockingSocket, login: Sequence[bytes | str | int]
    ) -> None:
        """Hand an authenticated connection to an engine thread. ``slot_id`` identifies it if it is later lost."""

    def lost_connection_event_fd(self) -> int:
        """Return a file descriptor that becomes readable when a connection is lost."""

    def take_lost_connections(self) -> list[tuple[int, bool]]:
        """Return the ``slot_id`` of each lost connection, and whether the engine has closed it after a timeout."""

    def take_interrupted_connections(self) -> list[tuple[int, int]]:
        """Return the connections that the engine abandoned mid-request, so that the caller can cancel those requests.

        This happens, for example, at a forced stop. Each item is (the id passed to ``add_connection``, socket
        descriptor or -1). The caller must close the socket. The engine afterwards also reports these connections as
        lost.
        """

    def set_connect_error(self, pool: int, problem: str) -> None:
        """Set the error message for requests that time out because a pool cannot connect. An empty string clears it."""

    def broadcast_cluster_change(self, update: Sequence[bytes | str | int]) -> None:
        """Pass a database-specific update, such as a change of the cluster's topology, to every engine thread."""

    def scenario_counts(self) -> list[dict[str, Any]]:
        """Return each thread's counts of a scenario's calls, as in ``ext/servers/worker/scenario_counts.hpp``."""

    def disconnect(self) -> None:
        """Close all connections. No thread may be running."""

@final
class GoLoadGenerator(LoadGeneratorBase):
    """The C++ load generator for go-ycsb's bindings. Goroutines fetch its operations.

    - ``classify_error``: is called like the ``reply`` of ``NonTikvLoadGenerator``, but only for errors. One that would
      close a connection stops the phase.
    - ``wakeup_fd``: the pipe through which idle goroutines are woken.
    - ``are_empty_reads_misses``: if not, a read that returns no record succeeds, and is counted.
    """

    def __init__(
        self,
        source: OperationSource | OperationQueue,
        plan: EnginePlan,
        classify_error: Callable[[list[bytes]], Sequence[bytes | str | int]],
        *,
        timeout_ns: int,
        wakeup_fd: int,
        are_empty_reads_misses: bool,
    ) -> None: ...
    def thread_cpu_times(self) -> list[tuple[int, int, int]]:
        """Return nothing, because the clients run on Go's threads."""

    def empty_read_count(self) -> int:
        """Return how many successful calls have returned less than one record for each key."""
