"""Opens the native engine's connections before a phase starts, and replaces the ones that it loses."""

from __future__ import annotations

import asyncio
import socket
import time
from contextlib import closing, suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Protocol

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.databases.common.login_socket import LoginSocket
from ycsbpy.drivers.connection_log import current_connection_log, use_connection_log
from ycsbpy.drivers.engine_adapter import NativeLoadGenerator, UnsupportedByNativeEngineError
from ycsbpy.errors import ClusterError
from ycsbpy.processes.shared_limits import max_concurrent_logins

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ycsbpy._native.engine import NonTikvLoadGenerator
    from ycsbpy.databases.common.reconnects import ReconnectTracker

    CodecArgs = Sequence[bytes | str | int]

_MIN_BACKOFF_S, _MAX_BACKOFF_S = 0.01, 0.35


class _LoginProvider(Protocol):
    """The interface for logging in to a database and sizing its connection pools. ``NativeEngineServerAdapter``
    implements it."""

    reconnect_tracker: ReconnectTracker
    connection_setup_timeout_s: float

    @property
    def fails_on_any_connect_error(self) -> bool: ...
    def pool_sizes(self, clients: int, threads: int) -> Mapping[int, int]: ...
    async def prepare_to_connect(self) -> None: ...
    async def log_in_with_timeout(self, login_socket: LoginSocket, pool: int, connection_index: int) -> CodecArgs: ...
    def server_label_of(self, login_socket: LoginSocket) -> str: ...
    def on_connection_lost(self, pool: int) -> None: ...


@dataclass(slots=True)
class _ConnectionState:
    """The state of one native engine connection across reconnects. The engine identifies the connection by
    ``slot_id``."""

    slot_id: int
    pool_id: int
    index_in_pool: int
    thread_index: int
    is_open: bool = False
    server_label: str = ""
    """The name of the server that was last connected to, such as ``mysql at 127.0.0.1:3306``."""
    failover_count_at_connect: int = 0
    """The number of suspected failovers before this connection was opened. It is used to find the connections that may
    still lead to the old primary."""
    is_being_replaced: bool = False
    """Whether the connection is being replaced on purpose, and so must not be reported as lost."""
    cancel_call: Callable[[socket.socket | None], None] | None = None
    """The callback that asks the server to cancel the statement that runs on this connection."""
    reconnect_task: asyncio.Task[None] | None = field(default=None, repr=False)


class LoadGeneratorConnections(NativeLoadGenerator):
    """Opens database connections for the C++ load generator, and replaces lost ones. Create it on the driver's event
    loop, where its tasks run."""

    engine: NonTikvLoadGenerator

    def __init__(self, engine: NonTikvLoadGenerator, server: _LoginProvider, clients: int, threads: int) -> None:
        self.engine = engine
        self.clients, self.threads = clients, threads
        self._log = current_connection_log()
        self._server = server
        self._loop = asyncio.get_running_loop()
        self._slots: list[_ConnectionState] = []
        self._pools: set[int] = set()
        """The active pools, whose lost connections are replaced."""
        self._max_logins = max_concurrent_logins()
        self._login_semaphore = asyncio.Semaphore(self._max_logins)
        self._opening: asyncio.Task[None] | None = None
        self._is_cancelled = False

    # -- on other threads

    def connect(self, timeout_s: float) -> None:
        try:
            asyncio.run_coroutine_threadsafe(self._open(), self._loop).result()
        except BaseException:
            self.close()
            raise
        self.engine.connect(
            time.monotonic_ns() + round(max(timeout_s, self._server.connection_setup_timeout_s) * NS_PER_SECOND)
        )

    def start(self) -> None:
        pass

    def cancel(self) -> None:
        """Cancel all connection attempts, without waiting. Thread-safe."""
        with suppress(RuntimeError):  # the loop is closed
            self._loop.call_soon_threadsafe(self._stop_connecting)

    def close(self) -> None:
        asyncio.run_coroutine_threadsafe(self._close(), self._loop).result()

    def connection_ids_to_reopen(self, slot_id: int, message: str) -> list[int]:
        """Return the ids of the connections that an engine thread must reopen after a failover error, such as "read
        only", on connection ``slot_id``."""
        failed_slot, reconnects = self._slots[slot_id], self._server.reconnect_tracker
        if reconnects.try_mark_for_reconnect(failed_slot.server_label):
            self._loop.call_soon_threadsafe(self._log.record_failover_reconnect, failed_slot.server_label, message)
        else:
            self._loop.call_soon_threadsafe(reconnects.look_for_primary, failed_slot.server_label)
        slot_ids = []
        for slot in self._slots:
            if (
                slot.thread_index == failed_slot.thread_index
                and slot.is_open
                and reconnects.needs_reconnect(slot.server_label, slot.failover_count_at_connect)
            ):
                slot.is_being_replaced = True
                slot_ids.append(slot.slot_id)
        return slot_ids

    # -- on the event loop

    def broadcast_to_threads(self, update: CodecArgs) -> None:
        """Send an update, such as a new Redis Cluster slot map, to each thread of the native engine."""
        self.engine.broadcast_cluster_change(update)

    def update_pools(self, sizes: Mapping[int, int]) -> None:
        """Adapt the connection pools to a changed set of servers.

        ``sizes`` maps pool ids to connection counts. New pools are connected. Pools that are not listed no longer
        replace their lost connections.
        """
        self._add_pools(sizes)
        for slot in self._slots:
            self._schedule_reconnect(slot)

    def _add_pools(self, sizes: Mapping[int, int]) -> None:
        self._pools = set(sizes)
        for pool in sorted(self._pools - {slot.pool_id for slot in self._slots}):
            each, more = divmod(max(sizes[pool], self.threads), self.threads)
            owners = [thread for thread in range(self.threads) for _ in range(each + (thread < more))]
            for number, thread in enumerate(owners):
                self._slots.append(_ConnectionState(len(self._slots), pool, number, thread))

    async def _open(self) -> None:
        if self._is_cancelled:
            return
        with use_connection_log(self._log):  # inherited by the tasks and callbacks created here
            self._opening = asyncio.create_task(self._connect_all())
        await asyncio.wait([self._opening])
        if not self._opening.cancelled():
            self._opening.result()

    async def _connect_all(self) -> None:
        await self._server.prepare_to_connect()
        self._add_pools(self._server.pool_sizes(self.clients, self.threads))
        failure: BaseException | None = None
        slots = list(self._slots)
        for first in range(0, len(slots), self._max_logins):
            some = slots[first : first + self._max_logins]
            for error in filter(None, await asyncio.gather(*map(self._connect_slot, some), return_exceptions=True)):
                failure = failure or error
                if not isinstance(error, ClusterError):
                    raise error
            if failure and self._server.fails_on_any_connect_error:
                got = sum(slot.is_open for slot in slots)
                raise ClusterError(f"{failure} ({len(slots):,} clients need a connection each, and {got:,} got one)")
        served = {(slot.pool_id, slot.thread_index) for slot in slots if slot.is_open}
        if failure and any((slot.pool_id, slot.thread_index) not in served for slot in slots):
            raise failure
        self._loop.add_reader(self.engine.lost_connection_event_fd(), self._handle_lost_connections)
        for slot in self._slots:
            self._schedule_reconnect(slot)

    async def _connect_slot(self, slot: _ConnectionState) -> None:
        with closing(LoginSocket()) as login_socket, use_connection_log(self._log):
            rounds_before = self._server.reconnect_tracker.rounds
            login = await self._server.log_in_with_timeout(login_socket, slot.pool_id, slot.index_in_pool)
            slot.server_label, slot.failover_count_at_connect, slot.is_being_replaced = (
                self._server.server_label_of(login_socket),
                rounds_before,
                False,
            )
            slot.cancel_call = login_socket.cancel_call
            self.engine.add_connection(slot.thread_index, slot.pool_id, slot.slot_id, login_socket.native_socket, login)
        slot.is_open = True

    def _handle_lost_connections(self) -> None:
        lost = self.engine.take_lost_connections()
        self._cancel_abandoned_calls()
        for slot_id, has_timed_out in lost:
            slot = self._slots[slot_id]
            slot.is_open = False
            if not slot.is_being_replaced:
                self._log.record_lost_connection(slot.server_label, has_timed_out=has_timed_out)
            self._server.on_connection_lost(slot.pool_id)
            self._schedule_reconnect(slot)

    def _cancel_abandoned_calls(self) -> None:
        for slot_id, fd in self.engine.take_interrupted_connections():
            cancel_call = self._slots[slot_id].cancel_call
            assert cancel_call is not None
            cancel_call(socket.socket(fileno=fd) if fd >= 0 else None)

    def _schedule_reconnect(self, slot: _ConnectionState) -> None:
        if not (self._is_cancelled or slot.is_open or slot.reconnect_task) and slot.pool_id in self._pools:
            slot.reconnect_task = self._loop.create_task(self._reconnect_with_backoff(slot))

    async def _reconnect_with_backoff(self, slot: _ConnectionState) -> None:
        """Reopen a lost connection, retrying with backoff until it succeeds or its pool is removed.

        Only a limited number of connections retry at a time, so that thousands of lost connections do not flood the
        server.
        """
        pause, server_before = _MIN_BACKOFF_S, slot.server_label
        while not slot.is_open and slot.pool_id in self._pools:
            async with self._login_semaphore:
                try:
                    await self._connect_slot(slot)
                except (ClusterError, UnsupportedByNativeEngineError) as error:
                    self._log.record_failed_connect(server_before, error)
                    self.engine.set_connect_error(slot.pool_id, str(error))
                    self._server.on_connection_lost(slot.pool_id)
                    await asyncio.sleep(pause)
                    pause = min(2 * pause, _MAX_BACKOFF_S)
                else:
                    self.engine.set_connect_error(slot.pool_id, "")
                    self._log.record_connect(server_before)
        slot.reconnect_task = None

    def _list_connect_tasks(self) -> list[asyncio.Task[None]]:
        return [task for task in (self._opening, *(slot.reconnect_task for slot in self._slots)) if task is not None]

    def _stop_connecting(self) -> None:
        self._is_cancelled = True
        self._loop.remove_reader(self.engine.lost_connection_event_fd())
        for task in self._list_connect_tasks():
            task.cancel()

    async def _close(self) -> None:
        self._stop_connecting()
        self._cancel_abandoned_calls()
        if tasks := self._list_connect_tasks():
            await asyncio.wait(tasks)
        self.engine.disconnect()
