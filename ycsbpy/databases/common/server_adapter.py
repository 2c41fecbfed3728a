"""The base class that connects a database's Python driver to its codec in the native engine (``ext/servers/``)."""

import asyncio
from abc import abstractmethod
from typing import TYPE_CHECKING, ClassVar

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.databases.common.connections import one_line_message
from ycsbpy.databases.common.reconnects import ReconnectTracker
from ycsbpy.drivers.engine_adapter import NativeEngineAdapter
from ycsbpy.errors import ClusterError, YcsbpyError
from ycsbpy.ops import Outcome, Phase, Result
from ycsbpy.processes.open_files import raise_file_limit
from ycsbpy.processes.shared_limits import can_use_all_cores, max_engine_threads

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy._native.engine import OperationQueue
    from ycsbpy._native.workload import OperationSource
    from ycsbpy.databases.common.engine_connections import LoadGeneratorConnections
    from ycsbpy.databases.common.login_socket import LoginSocket
    from ycsbpy.drivers.engine_adapter import EnginePlan, NativeLoadGenerator, RequiredWorkloadFeatures

    CodecArgs = Sequence[bytes | str | int]

_MIN_CLIENTS_PER_THREAD = 16
"""The minimum number of clients that share one native engine thread. With fewer, the thread would sleep and wake up for
most operations, which wastes CPU time."""
_MAX_CLIENTS_WITH_OWN_THREAD = 64
"""The maximum number of clients that get a thread each. Every thread has its own histograms and file descriptors."""
_KEEP_CONNECTION, _CLOSE_CONNECTION, _RECONNECT = range(3)
"""The actions on a connection after an error, matching the enum in ``ext/servers/worker/context.hpp``."""


class NativeEngineServerAdapter(NativeEngineAdapter):
    """The database-specific Python code that supports the native (C++) engine. A subclass:

    - opens and authenticates the engine's connections;
    - classifies the server's errors;
    - supplies settings and SQL texts.

    Each phase has its own instance. Engine threads call ``classify_error`` and ``provide_codec_config`` synchronously.
    """

    codec_name: str
    max_message_bytes = 1 << 30
    """The size limit of a reply message in bytes. A larger message closes the connection."""
    fails_on_any_connect_error: ClassVar[bool] = True
    """Whether all connections must be open before the phase starts. If false, the phase starts once each engine thread
    has one open connection in each connection pool."""
    failover_errors: ClassVar[frozenset[str]] = frozenset()
    """The names of errors that indicate a failover, and so make the native engine reconnect. Errors that already make
    the Python driver reconnect need not be listed."""

    product_name: str
    """The database's name in messages, such as ``mysql`` or ``TiDB``."""
    server_label: str
    """The server's name in messages, such as ``mysql at 127.0.0.1:3306``."""
    call_timeout_s: float
    connect_timeout_s = 10.0
    connection_setup_timeout_s = 0.0
    """The timeout for initialising connections after login, for subclasses that prepare many statements on each
    connection. It applies only if it is longer than the normal connect timeout."""
    reconnect_tracker = ReconnectTracker()
    """Decides which connections to reopen after a failover. The Python driver uses the same tracker."""
    max_client_threads_per_core = 0
    """The maximum number of threads per CPU core in thread-per-client mode; 0 disables that mode. If there are more
    clients, they share threads, which is then faster."""

    # -- set before the engine's first query
    table: str
    is_load_phase: bool
    batch_size: int
    connections: LoadGeneratorConnections

    def why_workload_is_unsupported(self, work: RequiredWorkloadFeatures) -> str:
        return "strict checks need TiKV" if work.needs_strict_data_integrity else ""

    def thread_count_for_clients(self, clients: int) -> int:
        """Return the number of native engine threads to spread ``clients`` over: about one per 16 clients, limited by
        the available CPU cores."""
        return max(1, min(max_engine_threads(), clients // _MIN_CLIENTS_PER_THREAD))

    def default_thread_count(self, clients: int, *, is_closed_loop_run: bool) -> int:
        """Choose the number of load generator threads if the user has not set ``native.threads``.

        Clients normally share threads. Each client gets its own thread only if:

        - there are few clients,
        - the SQL server is on this machine, and ycsbpy may use all CPU cores, and
        - the command is ``ycsbpy run``, without a rate limit.

        The kernel can then run each client on the same core as its server thread. In other cases, the extra threads
        would only cost CPU time.
        """
        max_dedicated = min(self.max_client_threads_per_core * max_engine_threads(), _MAX_CLIENTS_WITH_OWN_THREAD)
        if is_closed_loop_run and clients <= max_dedicated and can_use_all_cores():
            return clients
        return self.thread_count_for_clients(clients)

    def pool_sizes(self, clients: int, threads: int) -> Mapping[int, int]:
        """Return the number of connections to open, by pool id. Each pool is divided among the engine threads, and each
        thread gets at least one connection."""
        return {0: clients}

    async def prepare_to_connect(self) -> None:
        """Do any setup that is needed before the phase's first connection."""

    @abstractmethod
    async def log_in(self, login_socket: LoginSocket, pool: int, connection_index: int) -> CodecArgs:
        """Connect and log in, at the start or after a lost connection. Return the values that the C++ protocol code
        needs to take over the connection.

        Raises ``UnsupportedByNativeEngineError`` if the native engine does not support this login, and any other
        exception for a failure.
        """

    @abstractmethod
    def classify_error(self, code: str, message: str) -> Result | None:
        """Convert a server error to a ``Result``, or return ``None`` if the connection must be closed.

        Implementations must map a "no such table" error to the outcome ``NOT_FOUND``. The caller caches the results by
        ``code``.
        """

    @abstractmethod
    def provide_codec_config(self, topic: str, args: Sequence[bytes]) -> CodecArgs:
        """Return data that the native engine's protocol codec requests from Python, such as its settings or an SQL
        text."""

    def server_label_of(self, login_socket: LoginSocket) -> str:
        """Return the name of the server that a socket is connected to, such as ``mysql at 127.0.0.1:3306``."""
        return f"{self.product_name} at {login_socket.address}" if login_socket.address else self.server_label

    def on_connection_lost(self, pool: int) -> None:
        """Handle a lost connection or a failed reconnect in this pool."""

    def create_load_generator(
        self, source: OperationSource | OperationQueue, table: str, plan: EnginePlan
    ) -> NativeLoadGenerator:
        from ycsbpy._native.engine import NonTikvLoadGenerator
        from ycsbpy.databases.common.engine_connections import LoadGeneratorConnections

        self.table, self.is_load_phase, self.batch_size = table, plan.phase == Phase.LOAD, plan.batch_size
        is_closed_loop_run = not self.is_load_phase and plan.schedule is None
        threads = plan.threads or self.default_thread_count(plan.clients, is_closed_loop_run=is_closed_loop_run)
        threads = min(threads, plan.clients)
        raise_file_limit()
        engine = NonTikvLoadGenerator(
            source,
            plan._replace(threads=threads),
            self.codec_name,
            self._handle_callback_from_cpp,
            timeout_ns=round(self.call_timeout_s * NS_PER_SECOND),
            max_message_bytes=self.max_message_bytes,
        )
        self.connections = LoadGeneratorConnections(engine, self, plan.clients, threads)
        return self.connections

    async def log_in_with_timeout(self, login_socket: LoginSocket, pool: int, connection_index: int) -> CodecArgs:
        """Call ``log_in`` with the connect timeout. Raises ``ClusterError`` or ``UnsupportedByNativeEngineError``."""
        try:
            async with asyncio.timeout(self.connect_timeout_s):
                return await self.log_in(login_socket, pool, connection_index)
        except YcsbpyError:
            raise
        except TimeoutError:
            reason = f"no response within {self.connect_timeout_s:g} s"
            raise ClusterError(f"cannot connect to {self.server_label_of(login_socket)}: {reason}") from None
        except Exception as error:  # the server's messages are not trusted
            reason = "nothing listens there" if isinstance(error, ConnectionRefusedError) else one_line_message(error)
            raise ClusterError(f"cannot connect to {self.server_label_of(login_socket)}: {reason}") from error

    def _handle_failover_error(self, slot_id: bytes, message: bytes) -> CodecArgs:
        return self.connections.connection_ids_to_reopen(int(slot_id), message.decode(errors="replace"))

    def _handle_callback_from_cpp(self, query: Sequence[bytes]) -> CodecArgs:
        topic, *args = query
        if topic == b"outdated":
            return self._handle_failover_error(*args)
        if topic != b"error":
            return self.provide_codec_config(topic.decode(), args)
        code, message = (word.decode(errors="replace") for word in args)
        result, after = self.classify_error(code, message), _KEEP_CONNECTION
        if result is None:
            result, after = (
                Result(Outcome.UNKNOWN, error="connection_lost", detail=sanitize_for_output(message)),
                _CLOSE_CONNECTION,
            )
        elif self.reconnect_tracker.is_failover_error(result) or result.error in self.failover_errors:
            after = _RECONNECT
        return result.error, result.detail, result.outcome, after
