"""Wraps the native engine for a TiKV table, with the Python threads that look up Regions and resolve locks for it.

The engine lists the lookups that it needs (``TikvLoadGenerator.dequeue_pd_queries_to_send``), and parses PD's Region
responses itself.
"""

import asyncio
import threading
import time
from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.drivers.engine_adapter import NativeLoadGenerator
from ycsbpy.drivers.rowcodec import table_range
from ycsbpy.errors import ClusterError

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence
    from concurrent.futures import Future

    from ycsbpy._native.calls import TikvCallSender
    from ycsbpy._native.engine import TikvLoadGenerator
    from ycsbpy.databases.tikv.client.lock_resolver import LockResolution, LockResolver
    from ycsbpy.databases.tikv.client.pd_directory import PdDirectory
    from ycsbpy.databases.tikv.python_driver import TikvPythonDriver

_POLL_TIMEOUT_NS = 200_000_000
LockRequestId = tuple[int, int, int, int]


class TikvEngine(NativeLoadGenerator):
    def __init__(self, engine: TikvLoadGenerator, driver: TikvPythonDriver, table: str) -> None:
        is_txn = driver.codec.is_txn
        self.engine = engine
        self._start, self._end = map(driver.codec.add_prefix, table_range(table, b""))
        self._locks = (
            LockRequestDispatcher(engine, driver.lock_resolver(), driver.settings.timeout_seconds) if is_txn else None
        )
        self._lookups = PdLookupThread(engine, driver.directory(), needs_timestamps=is_txn)

    def connect(self, timeout_s: float) -> None:
        self._lookups.preload_regions(self._start, self._end)
        self.engine.connect(time.monotonic_ns() + round(timeout_s * NS_PER_SECOND))

    def start(self) -> None:
        self._lookups.start()
        if self._locks is not None:
            self._locks.start()

    def cancel(self) -> None:
        self._lookups.cancel()

    def close(self) -> None:
        self._lookups.close()
        if self._locks is not None:
            self._locks.close()


class BackgroundNativeEngine:
    """Runs a native engine that serves key-value calls from Python, until ``close``."""

    def __init__(self, native: NativeLoadGenerator, caller: TikvCallSender) -> None:
        self._native = native
        self._engine = native.engine
        self._caller = caller
        self._loop = asyncio.get_running_loop()
        self._engine.start(time.monotonic_ns())
        native.start()
        self._thread = threading.Thread(target=self._join_native_threads, name="ycsbpy-calls", daemon=True)
        self._thread.start()

    async def close(self, *, at_once: bool = False) -> None:
        """Stop the engine once the calls in flight have finished, and wait briefly for background commits. With
        ``at_once``, do not wait for either."""
        self._caller.flush()
        self._engine.stop(at_once=at_once)
        await asyncio.to_thread(self._thread.join)

    def _join_native_threads(self) -> None:
        self._engine.join()
        self._native.close()
        if self._engine.thread_error:
            self._loop.call_soon_threadsafe(self._caller.close, f"the engine has failed: {self._engine.thread_error}")


class PdLookupThread:
    """A thread that looks up Regions and store addresses in PD for one native engine. Closing it also closes its
    ``PdDirectory``."""

    def __init__(self, engine: TikvLoadGenerator, directory: PdDirectory, *, needs_timestamps: bool = False) -> None:
        self._needs_timestamps = needs_timestamps
        self._engine = engine
        self._directory = directory
        self._thread = threading.Thread(target=self._serve_lookups, name="ycsbpy-lookups", daemon=True)

    def preload_regions(self, start: bytes, end: bytes) -> None:
        """Preload the Regions of a key range and their leaders' addresses. If PD fails, the engine retries later."""
        self._update_routes([(start, end)], [], needs_pd_leader=self._needs_timestamps)

    def start(self) -> None:
        """Start the thread that looks up Regions and store addresses for the native engine. The engine must already be
        running, and the thread ends when the engine stops."""
        self._thread.start()

    def cancel(self) -> None:
        """Cancel all calls to PD, and allow no new ones."""
        self._directory.close()

    def close(self) -> None:
        """Cancel all calls to PD, and wait until the thread ends."""
        self.cancel()
        if self._thread.is_alive():
            self._thread.join()

    def _serve_lookups(self) -> None:
        while self._engine.is_running:
            ranges, stores, needs_pd_leader = self._engine.dequeue_pd_queries_to_send(_POLL_TIMEOUT_NS)
            if ranges or stores or needs_pd_leader:
                self._engine.notify_pd_queries_finished(
                    self._update_routes(ranges, stores, needs_pd_leader=needs_pd_leader)
                )

    def _update_routes(
        self, ranges: Sequence[tuple[bytes, bytes]], stores: Iterable[int], *, needs_pd_leader: bool
    ) -> str:
        """Look up Regions and store addresses in PD, and update the native engine's routing table. Return an error
        message, or an empty string on success."""
        try:
            if needs_pd_leader:
                self._engine.set_pd_leader(*self._directory.find_leader_again())
            self._directory.scan(ranges, self._engine.update_regions)
            for store in {*stores, *self._engine.stores_without_address()}:
                self._engine.set_store_address(store, self._directory.address(store))
        except (ClusterError, ValueError) as error:
            return str(error)
        return ""


class LockRequestDispatcher:
    """A thread that serves one engine's lock resolution requests until the phase ends. Owns the resolver."""

    def __init__(self, engine: TikvLoadGenerator, resolver: LockResolver, seconds: float) -> None:
        """Prepare a background thread that resolves transaction locks for ``engine``. Call ``start`` to run it.

        ``seconds`` is the timeout for determining whether a transaction was committed.
        """
        self._engine = engine
        self._resolver = resolver
        self._seconds = seconds
        self._thread = threading.Thread(target=self._dispatch_loop, name="ycsbpy-locks", daemon=True)

    def start(self) -> None:
        """Start the thread. The engine must already be running."""
        self._thread.start()

    def close(self) -> None:
        """Cancel all pending requests and join the thread. The engine must have stopped."""
        self._resolver.close()
        if self._thread.is_alive():
            self._thread.join()

    def _dispatch_loop(self) -> None:
        while self._engine.is_running:
            request = self._engine.take_lock_resolver_request(_POLL_TIMEOUT_NS)
            if request is not None:
                self._dispatch(*request)

    def _dispatch(
        self,
        request_id: LockRequestId,
        start_ts: int,
        lock: bytes,
        is_write: bool,
        primary: bytes,
        keys: list[bytes],
        deadline_ns: int,
    ) -> None:
        seconds = (deadline_ns - time.monotonic_ns()) / NS_PER_SECOND
        with self._forward_errors_to_engine(request_id):
            if not lock:
                settled = self._resolver.resolve_commit(start_ts, primary, keys, seconds=self._seconds)
                settled.add_done_callback(partial(self._send_commit_ts_to_engine, request_id))
            elif seconds > 0:  # otherwise the operation has ended
                resolved = self._resolver.resolve(lock, start_ts, is_write=is_write, seconds=seconds)
                resolved.add_done_callback(partial(self._send_lock_state_to_engine, request_id))

    def _send_lock_state_to_engine(self, request_id: LockRequestId, future: Future[LockResolution]) -> None:
        with self._forward_errors_to_engine(request_id):
            resolution = future.result()
            self._engine.resume_txn_after_lock_resolution(
                request_id, resolution.state, pause_ns=resolution.retry_delay_ms * 1_000_000
            )

    def _send_commit_ts_to_engine(self, request_id: LockRequestId, future: Future[int]) -> None:
        with self._forward_errors_to_engine(request_id):
            self._engine.resume_txn_after_lock_resolution(request_id, 0, commit_ts=future.result())

    @contextmanager
    def _forward_errors_to_engine(self, request_id: LockRequestId) -> Iterator[None]:
        """Report any exception in the block to the engine, so that the operation does not wait for its timeout."""
        try:
            yield
        except Exception as error:  # noqa: BLE001
            self._engine.resume_txn_after_lock_resolution(request_id, None, problem=str(error) or repr(error))
