"""Forwards the native engine's lock resolution requests to a ``LockResolver``, and returns the results."""

from __future__ import annotations

import threading
import time
from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND

if TYPE_CHECKING:
    from collections.abc import Iterator
    from concurrent.futures import Future

    from ycsbpy._native.engine import TikvLoadGenerator
    from ycsbpy.databases.tikv.client.lock_resolver import LockResolution, LockResolver

_POLL_TIMEOUT_NS = 200_000_000

LockRequestId = tuple[int, int, int, int]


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
