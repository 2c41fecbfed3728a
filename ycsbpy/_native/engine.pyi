"""The native engines, which run one phase of a workload on threads that do not need the GIL.

Both engines need help from Python throughout the phase. For TiKV, Python polls the engine for routing lookups and sends
them to PD. For other databases, Python opens the connections and hands them to the engine.
"""

from collections.abc import Callable, Sequence
from typing import Any, final

from ycsbpy._native.calls import EngineCallSender
from ycsbpy._native.recording import Recorder
from ycsbpy._native.workload import IntegrityChecker, OperationSource
from ycsbpy.drivers.data_limits import DataLimits
from ycsbpy.drivers.engine_adapter import RecordConstraints

HAS_TLS: bool
"""Whether this build supports TLS."""

@final
class OperationQueue:
    """A queue that passes operations generated in Python to a native engine. Only one thread may call its methods."""

    def __init__(
        self,
        form: RecordConstraints,
        limits: DataLimits,
        *,
        max_bytes: int,
        blind_updates: bool,
        keeps_key_order: bool,
        has_ttls: bool,
        due_ns: Callable[[int], int] | None,
    ) -> None:
        """Create an empty queue.

        If ``has_ttls`` is true, each insert carries its time to live in ``Operation.key_number``. If ``due_ns`` is
        given, it maps an operation's number to its scheduled start, and replaces the engine's schedule.
        """

    @property
    def count(self) -> int:
        """The number of operations added to the queue so far."""

    @property
    def unsupported_reason(self) -> str:
        """Why the native engine cannot run the last generated operation, such as "is a batch of scans"; or empty.

        Once this is set, no more operations may be added.
        """

    @property
    def rejected_operation(self) -> Any:
        """The operation that was not added because the engine cannot run it."""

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

        If a client is idle because the queue ran empty, return the time at which it began to wait. Otherwise return 0.
        """

    def close(self) -> None:
        """Signal that no more operations follow, so that the clients stop after the last one."""

    def is_full(self) -> bool:
        """Return whether the queue is at its size limit.

        If so, the caller can wait on ``free_space_fd``, which becomes readable once a quarter of the queue is free.
        """

    def free_space_fd(self) -> int: ...
    def is_exhausted(self) -> bool:
        """Return whether the queue is exhausted: a client has requested an operation beyond the last one."""

    def same_key_wait_count(self) -> int:
        """Return how many operations were delayed by an earlier operation on the same key."""

class PhaseEngine:
    """The base class of the native engines, which run one phase of a workload.

    Times are nanoseconds of ``time.monotonic_ns()``. Only TiKV has stores; for other databases, the methods about
    stores return empty results.

    The ``general`` arguments of the subclasses are ``threads``, ``clients`` and these:

    - ``domain``: one of the ``DOMAIN_...`` constants of ``ycsbpy._native.workload``.
    - ``count``: number of operations; ``None``: unlimited.
    - ``shard``: (index, count) if several engines share the phase. The other arguments describe the whole phase.
    - ``schedule``: when operations are due; ``None``: as fast as possible.
    - ``catch_up``: what happens to operations that are more than ``LATE_THRESHOLD_NS`` late: one of the
      ``CATCH_UP_...`` constants of ``ycsbpy._native.workload``.
    - ``timeout_ns``: timeout of an operation.
    - ``samples``: receives a sample of each operation. Threads wait while it is full. With ``samples_inner``, it also
      receives the reads and updates inside read-modify-writes.
    - ``batch_size``: rows per operation. If it is more than 1, ``count`` refers to rows, and the results to operations.
      All rows have the kind of the first one. The last operation may have fewer rows.
    - ``recorded_as``: for each kind of operation, the number under which it is recorded.
    - ``absent_as``: the number under which a single read of an absent key is recorded.
    - ``backoff_ns``: the delays before the retries of an operation; the last one repeats. Empty for no retries.
    - ``transient``, ``transient_from_start``: the errors to retry (``ycsbpy.drivers.transient_errors``).
    """

    def connect(self, until_ns: int) -> None:
        """Get all connections ready, so that the first operations do not have to wait. Returns when each connection
        is established or has failed, at ``until_ns`` at the latest, or after ``stop``."""

    def start(self, origin_ns: int, deadline_ns: int = -1) -> None:
        """Start the threads. The first operation is due at ``origin_ns``. No operation begins after ``deadline_ns``
        (-1: no limit)."""

    def stop(self, *, at_once: bool = False) -> None:
        """Begin no more operations. With ``at_once``, also cancel the running ones."""

    def join(self) -> None:
        """Wait for the threads to end."""

    def totals(self) -> dict[str, int | str]:
        """Return the counters of all threads combined.

        - ``begun``, ``recorded``: the numbers of operations started and measured.
        - ``dropped``: the number of operations skipped for being late.
        - ``requests``, ``errors``: the numbers of requests sent and of errors.
        - ``violations``, ``violation``: the number of data integrity violations, and the first one's message.
        - ``ended_ns``: when the last operation ended.
        - ``worst_lag_ns``: the longest delay of a scheduled start.
        """

    def thread_cpu_times(self) -> list[tuple[int, int, int]]:
        """Return (lifetime, CPU time, time waiting for a CPU) in nanoseconds for each thread, once it has ended."""

    def errors(self) -> list[tuple[int, int, str, int, str]]:
        """Return the errors as (operation kind, outcome, name, count, example message)."""

    def attempts(self) -> dict[str, int]:
        """Return the number of failed attempts by error name, including attempts that were retried."""

    def lost_stores(self) -> list[tuple[int, str, int, int]]: ...
    def addresses(self) -> dict[int, str]: ...
    def take_store_counts(self) -> list[tuple[int, bytes, int]]: ...
    def take_latency_breakdown(self) -> list[tuple[int, str, int]]: ...
    def take_key_sample(self) -> list[tuple[bytes, int, int]]: ...
    def merge_into(self, recorder: Recorder) -> None:
        """Move the latencies measured since the last call into ``recorder``.

        Raises ``ValueError`` if the recorder has too few operation types.
        """

    def merge_rmw_latencies_into(self, recorder: Recorder) -> None:
        """Move the separate latencies of each read-modify-write's read step and write step into ``recorder``."""

    @property
    def running(self) -> bool: ...
    @property
    def thread_error(self) -> str:
        """The error that ended a thread unexpectedly; empty if there was none."""

@final
class Engine(PhaseEngine):
    """Runs one phase on TiKV with operations from ``source``.

    If ``source`` is a ``EngineCallSender``, the clients run in Python and one thread serves their calls until ``stop``.
    The engine must then have no key range.

    - ``threads``: maximum number of threads. There are fewer if a thread would have less than ``clients_per_store``
      clients for each store.
    - ``clients``, ``connections``: number of clients, and of connections to each store. Both are divided among the
      threads; each thread has at least one connection.
    - ``batch_limit``: maximum number of commands in one message.
    - ``retries_inserts``: whether an insert without a response may be sent again.
    - ``key_prefix``, ``key_end``: the table's key range. From ``api_version`` 2 on, with the prefix of the keyspace.
    - ``column_family``: empty for the default column family.
    - ``api_version``: a ``kvrpcpb.APIVersion``.
    - ``ttl``: time to live of written values in seconds; 0: unlimited.
    - ``strict``: stamps and logs the writes and checks the reads, for ``dataintegrity=strict``.
    - ``tls``: the contents of the files ``tikv.ca``, ``tikv.cert`` and ``tikv.key``. Without the first, TLS is off.
      Without the second, no client certificate is sent.
    - ``transactions``: ``None`` for raw commands, or (allow one-phase commit, allow async commit, maximum retries after
      write conflicts) to run each operation or batch as a transaction. The caller must then also call ``set_pd_leader``
      and poll ``take_lock_query``.

    Raises ``ValueError`` if ``batch_size`` is more than 1 and the workload has scans. Raises ``RuntimeError`` if a
    certificate is invalid, or if TLS is needed and ``HAS_TLS`` is false.
    """

    def __init__(
        self,
        source: OperationSource | OperationQueue | EngineCallSender,
        *,
        clients_per_store: int = 1,
        connections: int,
        batch_limit: int,
        retries_inserts: bool = False,
        key_prefix: bytes = b"",
        key_end: bytes = b"",
        column_family: bytes = b"",
        api_version: int = 0,
        keyspace_id: int = 0,
        replica_read: str = "leader",
        ttl: int = 0,
        strict: IntegrityChecker | None = None,
        tls: tuple[bytes, bytes, bytes] = (b"", b"", b""),
        transactions: tuple[bool, bool, int] | None = None,
        txn_timestamps: int = 1,
        **general: Any,
    ) -> None: ...
    def update_regions(self, response: bytes, field: int) -> tuple[int, bytes]:
        """Update the engine's Region cache from a serialised PD response.

        ``field`` is the protobuf field with the Regions: 4 in a ``ScanRegionsResponse``, 2 in a
        ``BatchScanRegionsResponse``. Returns the number of Regions, and the last one's end key as PD encodes it. Raises
        ``ValueError`` if the response is invalid.
        """

    def set_store_address(self, store_id: int, address: str) -> None:
        """Set the address of a store. An empty address removes it."""

    def stores_without_address(self) -> list[int]:
        """Return the ids of the stores that lead Regions but whose address is unknown."""

    def pd_queries(self, wait_ns: int) -> tuple[list[tuple[bytes, bytes]], list[int], bool]:
        """Return the lookups that the engine needs Python to send to PD.

        If there are none, wait up to ``wait_ns``, unless the phase has ended. The tuple has:

        - the sorted key ranges whose Regions are needed;
        - the ids of the stores whose addresses may have changed;
        - whether to look up PD's leader again, because timestamp requests fail.
        """

    def complete_pd_queries(self, problem: str = "") -> None:
        """Notify the engine that its last PD queries are complete.

        Pass the results to ``Engine.update_regions``, ``set_store_address`` and ``set_pd_leader`` first. ``problem`` is
        the error message if PD did not respond.
        """

    def set_pd_leader(self, address: str, cluster_id: int) -> None:
        """Set the PD member from which timestamps are requested."""

    def take_lock_query(
        self, wait_ns: int
    ) -> tuple[tuple[int, int, int, int], int, bytes, bool, bytes, list[bytes], int] | None:
        """Return the engine's next request to resolve a blocking lock or an unknown commit status.

        Return ``None`` after ``wait_ns``, or when the phase is over. The tuple has:

        - a ticket to pass to ``complete_lock_query``;
        - the start timestamp of the client's transaction;
        - the encoded ``LockInfo``, or empty bytes in a request for the commit status;
        - whether the lock blocks a write;
        - the transaction's primary key, then all its keys (only for the commit status);
        - the deadline, in ``time.monotonic_ns()``.
        """

    def complete_lock_query(
        self,
        lock_ticket: tuple[int, int, int, int],
        state: int | None,
        *,
        pause_ns: int = 0,
        commit_ts: int = 0,
        problem: str = "",
    ) -> None:
        """Give the engine the result of resolving a blocking lock or an unknown commit status.

        - ``lock_ticket``: the request's id, from ``take_lock_query``.
        - ``state``: the lock's ``LockState``; for a commit status, any ``LockState``. ``None`` means that resolving
          failed.
        - ``commit_ts``: for a commit status, the commit timestamp, or 0 if the transaction was rolled back.
        - ``problem``: the error message if resolving failed.
        """

    def lost_stores(self) -> list[tuple[int, str, int, int]]:
        """Return the stores that have not responded for at least a second.

        Each is (id, address, time of the first failure, number of operations that have waited for it since then).
        """

    def addresses(self) -> dict[int, str]:
        """Return the addresses of the stores that lead Regions, by store id."""

    def take_store_counts(self) -> list[tuple[int, bytes, int]]:
        """Return and reset the request statistics of each store.

        Each entry is (store id, service times as packed ``CoarseCounts``, number of failed requests).
        """

    def take_latency_breakdown(self) -> list[tuple[int, str, int]]:
        """Return and reset the time spent on timestamps, locks, retries and each TiKV command.

        Each row is (operation type, component name, sum) for one thread, so the caller must add up matching rows. See
        ``ext/tikv/worker/time_breakdown.hpp``.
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
class NativeSocket:
    """Owns a connected, non-blocking socket with optional TLS. Methods raise ``RuntimeError`` if it disconnects."""

    def __init__(self, fd: int) -> None: ...
    def start_tls(self, tls: NativeTlsContext, host: str) -> None: ...
    def handshake(self) -> bool:
        """Continue the TLS handshake, and return whether it is done."""

    def read(self, count: int) -> bytes:
        """Read up to ``count`` bytes without blocking. The result is empty if no data has arrived."""

    def write(self, data: bytes) -> int:
        """Write without blocking, and return the number of bytes accepted."""

    def has_unsent(self) -> bool: ...
    def peer_certificate(self) -> bytes:
        """Return the server's certificate in DER format; empty without TLS."""

    def close(self) -> None: ...

@final
class ServerEngine(PhaseEngine):
    """Runs one phase on a database other than TiKV, with a protocol codec from ``ext/servers/worker/codecs.cpp``.

    The codec calls ``reply`` from the engine's threads when it needs information from Python. A connection is closed
    if a message exceeds ``max_message_bytes`` bytes.
    """

    def __init__(
        self,
        source: OperationSource | OperationQueue,
        codec: str,
        reply: Callable[[list[bytes]], Sequence[bytes | str | int]],
        *,
        max_message_bytes: int,
        **general: Any,
    ) -> None: ...
    def add(self, thread: int, pool: int, slot_id: int, wire: NativeSocket, login: Sequence[bytes | str | int]) -> None:
        """Hand an authenticated connection to an engine thread. ``slot_id`` identifies it if it is later lost."""

    def lost_connection_event_fd(self) -> int:
        """Return a file descriptor that becomes readable when a connection is lost."""

    def take_lost_connections(self) -> list[int]: ...
    def take_interrupted_connections(self) -> list[tuple[int, int]]:
        """Return the connections that the engine abandoned with a request in flight, including at a forced stop.

        Each is (the ``slot_id`` passed to ``add``, the socket's file descriptor or -1). The caller must close the
        socket. ``take_lost_connections`` never reports such a connection before this method can.
        """

    def set_connect_error(self, pool: int, problem: str) -> None:
        """Set the error message for requests that time out because a pool cannot connect. An empty string clears it."""

    def broadcast(self, update: Sequence[bytes | str | int]) -> None:
        """Send a message to the protocol codec of every engine thread."""

    def statement_counts(self) -> list[dict[str, Any]]:
        """Return the execution counts and latencies of a scenario's SQL, with one dict per thread and statement.

        ``ext/servers/worker/statement_counts.hpp`` defines the keys.
        """

    def disconnect(self) -> None:
        """Close all connections. No thread may be running."""
