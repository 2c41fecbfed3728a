"""The native engines: they run one phase of a workload, on threads that do not need the GIL.

The engine for TiKV does not connect to PD. The caller must take ``questions`` and answer them with PD's help until the
phase is over. The engine for other servers does not connect at all. The caller must ``add`` its connections.
"""

from collections.abc import Callable, Sequence
from typing import Any, final

from ycsbpy._native.calls import Caller
from ycsbpy._native.recording import Recorder
from ycsbpy._native.workload import OperationSource, StrictData
from ycsbpy.drivers.data_limits import DataLimits
from ycsbpy.drivers.native_path import RecordForm

HAS_TLS: bool
"""Whether this build supports TLS."""

@final
class OperationQueue:
    """Operations that Python has drawn for one engine. Only one thread may call these methods."""

    def __init__(
        self,
        form: RecordForm,
        limits: DataLimits,
        *,
        most_bytes: int,
        blind_updates: bool,
        keeps_key_order: bool,
        has_ttls: bool,
        due_ns: Callable[[int], int] | None,
    ) -> None:
        """With ``has_ttls``, the ``key_number`` of an insert is its time to live. ``due_ns`` says when an operation is
        due, instead of the engine's schedule."""

    @property
    def count(self) -> int:
        """How many operations were added."""

    @property
    def obstacle(self) -> str:
        """Why the next operation was not added, such as "has a key that is no text". No other one may follow it."""

    @property
    def refused(self) -> Any:
        """That operation."""

    def draw_block(self, draw: Callable[[Any, int], Any], phase: int, numbers: range, are_batches: bool) -> None:
        """Add what ``draw`` returns for the first of these numbers, for about a millisecond or up to 64 KiB. A batch is
        a list of operations. Raises what ``draw`` raises; the operations before it stay."""

    def put_block(self) -> int:
        """Give the added operations to the engine. Return since when a client has waited for them; 0 if none has."""

    def close(self) -> None:
        """Let the clients end after the last operation."""

    def is_full(self) -> bool:
        """Whether it has ``most_bytes``. If so, ``room_fd`` becomes readable when a quarter of them is free again."""

    def room_fd(self) -> int: ...
    def is_used_up(self) -> bool:
        """Whether a client has asked for an operation after the last one."""

    def key_waits(self) -> int:
        """How many operations could have begun, but had to wait for an earlier one on their key."""

class PhaseEngine:
    """What the engines for all databases have. Times are nanoseconds of ``time.monotonic_ns()``. Only TiKV has stores;
    for other databases, the methods about them return nothing.

    Their ``general`` arguments are ``threads``, ``clients`` and these:

    - ``domain``: one of the ``DOMAIN_...`` constants of ``ycsbpy._native.workload``.
    - ``count``: number of operations; ``None``: unlimited.
    - ``shard``: (index, number) of this engine, if several share the phase. The other numbers are those of the whole.
    - ``schedule``: when operations are due; ``None``: as fast as possible.
    - ``catch_up``: what happens to operations that are more than ``LATE_NS`` late: one of the ``CATCH_UP_...``
      constants of ``ycsbpy._native.workload``.
    - ``timeout_ns``: time limit for an operation.
    - ``samples``: receives a sample of each operation. Threads wait while it is full. With ``samples_inner``, it also
      receives the reads and updates inside read-modify-writes.
    - ``batch_size``: rows per operation. If it is more than 1, ``count`` refers to rows, and the results to operations.
    All rows have the kind of the first one. The last operation may have fewer rows.
    - ``recorded_as``: for each kind of operation, the number under which it is recorded.
    - ``absent_as``: the same for a single read of an absent key.
    - ``backoff_ns``: the pauses before the retries of an operation; the last one repeats. Empty for no retries.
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
        """Sums over all threads: operations ``begun``, those ``dropped`` because they were late, ``requests`` sent,
        operations ``recorded``, ``errors``, and data integrity ``violations`` with the first ``violation``. Also
        ``ended_ns``, the end of the last operation, and ``worst_lag_ns``, the longest delay of a start after its
        intended time."""

    def loads(self) -> list[tuple[int, int, int]]:
        """For each thread, in nanoseconds: its lifetime, its CPU time, and the time that it waited for a CPU. Available
        when the thread has ended."""

    def errors(self) -> list[tuple[int, int, str, int, str]]:
        """Errors as (kind, outcome, name, count, example message)."""

    def attempts(self) -> dict[str, int]:
        """Number of failed attempts by the name of their error, including those that were retried."""

    def lost_stores(self) -> list[tuple[int, str, int, int]]: ...
    def addresses(self) -> dict[int, str]: ...
    def take_store_counts(self) -> list[tuple[int, bytes, int]]: ...
    def take_times(self) -> list[tuple[int, str, int]]: ...
    def take_keys(self) -> list[tuple[bytes, int, int]]: ...
    def merge_into(self, recorder: Recorder) -> None:
        """Move everything recorded since the last call into a recorder. Raises ``ValueError`` if the recorder does not
        have all kinds of operations."""

    def merge_inner_into(self, recorder: Recorder) -> None:
        """Like ``merge_into``, for the reads and updates inside read-modify-writes."""

    @property
    def running(self) -> bool: ...
    @property
    def broken(self) -> str:
        """The error that ended a thread unexpectedly; empty if there was none."""

@final
class Engine(PhaseEngine):
    """Runs one phase on TiKV with operations from ``source``. If that is a ``Caller``, one thread serves its calls
    until ``stop``; then the clients are in Python, and the engine must have no key range.

    - ``threads``: maximum number of threads. There are fewer if a thread would have less than ``clients_per_store``
      clients for each store.
    - ``clients``, ``connections``: number of clients, and of connections to each store. Both are divided among the
      threads; each thread has at least one connection.
    - ``batch_limit``: maximum number of commands in one message.
    - ``repeats_writes``: whether an insert without a response may be sent again.
    - ``key_prefix``, ``key_end``: the table's key range. From ``api_version`` 2 on, with the prefix of the keyspace.
    - ``column_family``: empty for the default column family.
    - ``api_version``: a ``kvrpcpb.APIVersion``.
    - ``ttl``: time to live of written values in seconds; 0: unlimited.
    - ``strict``: stamps and logs the writes and checks the reads, for ``dataintegrity=strict``.
    - ``tls``: the contents of the files ``tikv.ca``, ``tikv.cert`` and ``tikv.key``. Without the first, TLS is off.
      Without the second, no client certificate is sent.
    - ``transactions``: ``None`` for raw commands. Otherwise, each operation or batch is one transaction, with these
      settings: whether one-phase commit and async commit are allowed, and how often a transaction is repeated after a
      write conflict. The caller must then also call ``set_pd_leader``, and answer each ``lock_question``.

    Raises ``ValueError`` if ``batch_size`` is more than 1 and the workload has scans. Raises ``RuntimeError`` if a
    certificate is invalid, or if TLS is needed and ``HAS_TLS`` is false.
    """

    def __init__(
        self,
        source: OperationSource | OperationQueue | Caller,
        *,
        clients_per_store: int = 1,
        connections: int,
        batch_limit: int,
        repeats_writes: bool = False,
        key_prefix: bytes = b"",
        key_end: bytes = b"",
        column_family: bytes = b"",
        api_version: int = 0,
        keyspace_id: int = 0,
        replica_read: str = "leader",
        ttl: int = 0,
        strict: StrictData | None = None,
        tls: tuple[bytes, bytes, bytes] = (b"", b"", b""),
        transactions: tuple[bool, bool, int] | None = None,
        txn_timestamps: int = 1,
        **general: Any,
    ) -> None: ...
    def learn(self, answer: bytes, field: int) -> tuple[int, bytes]:
        """Add the Regions in a response from PD. ``field`` is the number of the field that has them: 4 in a
        ``ScanRegionsResponse``, 2 in a ``BatchScanRegionsResponse``. Returns the number of Regions, and the end key of
        the last one as PD encodes it. Raises ``ValueError`` if the response is invalid."""

    def set_address(self, store_id: int, address: str) -> None:
        """Set the address of a store. An empty address removes it."""

    def stores_without_address(self) -> list[int]:
        """Stores that lead Regions but whose address is unknown."""

    def questions(self, wait_ns: int) -> tuple[list[tuple[bytes, bytes]], list[int], bool]:
        """Questions that the caller must ask PD: sorted key ranges whose Regions are needed, stores whose addresses may
        have changed, and whether the leader of PD must be looked up again, because it gives no timestamps. Waits up to
        ``wait_ns`` for the first question. When the phase is over, returns immediately, without questions."""

    def answered(self, problem: str = "") -> None:
        """Tell the engine that the caller has handled the last ``questions`` with ``learn``, ``set_address`` and
        ``set_pd_leader``. ``problem`` says why PD could not answer, or is empty."""

    def set_pd_leader(self, address: str, cluster_id: int) -> None:
        """Set the member of PD that gives out timestamps."""

    def lock_question(
        self, wait_ns: int
    ) -> tuple[tuple[int, int, int, int], int, bytes, bool, bytes, list[bytes], int] | None:
        """The next question about a transaction, or ``None`` after ``wait_ns`` or when the phase is over. It has a
        ticket for the answer and the arguments for a ``LockResolver``: the start timestamp, and either the lock and
        whether it is in the way of a write, or an empty lock, the primary and all keys. The last value is the time of
        ``time.monotonic_ns()`` until which the operation waits."""

    def lock_answered(
        self,
        ticket: tuple[int, int, int, int],
        state: int | None,
        *,
        pause_ns: int = 0,
        commit_ts: int = 0,
        problem: str = "",
    ) -> None:
        """Answer a ``lock_question``. ``state`` is a ``LockState``, or ``None`` if the answer was not found out; then
        ``problem`` says why. If the question had no lock, any ``state`` means that it was settled with this
        ``commit_ts``."""

    def lost_stores(self) -> list[tuple[int, str, int, int]]:
        """Stores that have not responded for at least a second, as (id, address, since, operations). ``since`` is the
        time from which requests or connections have failed. ``operations`` have waited for the store since then."""

    def addresses(self) -> dict[int, str]:
        """The addresses of the stores that lead Regions, by their id."""

    def take_store_counts(self) -> list[tuple[int, bytes, int]]:
        """What each store answered since the last call: its id, the service times of successful requests as packed
        ``CoarseCounts``, and the number of failed requests."""

    def take_times(self) -> list[tuple[int, str, int]]:
        """Where the time went since the last call: kind of operation, name and sum (``ext/tikv/worker/time_sums.hpp``).
        Rows with the same kind and name must be added."""

    def take_keys(self) -> list[tuple[bytes, int, int]]:
        """A uniform sample of at most 256 requests since the last call: first key, Region and store."""

@final
class Tls:
    """``ca``, ``cert`` and ``key`` are the contents of PEM files, or empty. ``ca_folder`` has further authorities.
    ``check`` is ``nothing``, ``issuer`` or ``name``. Raises ``RuntimeError``."""

    def __init__(self, *, ca: bytes, ca_folder: bytes, cert: bytes, key: bytes, check: str, http2: bool) -> None: ...

@final
class Wire:
    """Owns a connected socket that does not block. No method waits. They raise ``RuntimeError`` if it is lost."""

    def __init__(self, fd: int) -> None: ...
    def start_tls(self, tls: Tls, host: str) -> None: ...
    def handshake(self) -> bool:
        """Continue the handshake, and return whether it is done."""

    def read(self, count: int) -> bytes:
        """At most ``count`` bytes; none if none have arrived."""

    def write(self, data: bytes) -> int:
        """Returns how many bytes were taken."""

    def has_unsent(self) -> bool: ...
    def peer_certificate(self) -> bytes:
        """The server's certificate in DER; empty without TLS."""

    def close(self) -> None: ...

@final
class ServerEngine(PhaseEngine):
    """Runs one phase with a codec of ``ext/servers/worker/codecs.cpp``. The threads call ``answer`` with the codec's
    questions. A connection is closed if a message has more than ``longest_message`` bytes."""

    def __init__(
        self,
        source: OperationSource | OperationQueue,
        codec: str,
        answer: Callable[[list[bytes]], Sequence[bytes | str | int]],
        *,
        longest_message: int,
        **general: Any,
    ) -> None: ...
    def add(self, thread: int, pool: int, ticket: int, wire: Wire, login: Sequence[bytes | str | int]) -> None:
        """Give a connection to a thread. ``ticket`` names it in ``take_lost``."""

    def lost_fd(self) -> int:
        """Becomes readable when a connection is lost."""

    def take_lost(self) -> list[int]: ...
    def take_unanswered(self) -> list[tuple[int, int]]:
        """The ticket and the socket (or -1) of each connection that was closed without the answer to a call. The caller
        must close the socket. A connection is here before it is in ``take_lost``, and also after a forced stop."""

    def set_problem(self, pool: int, problem: str) -> None:
        """Why no connection of a pool can be made, for the errors of calls that wait in vain; empty if one can."""

    def tell(self, news: Sequence[bytes | str | int]) -> None:
        """Pass news to the codec of each thread."""

    def statement_counts(self) -> list[dict[str, Any]]:
        """The fields of ``ext/servers/worker/statement_counts.hpp``, for each thread and statement of a scenario."""

    def disconnect(self) -> None:
        """Close all connections. No thread may be running."""
