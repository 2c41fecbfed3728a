"""Resolves TiKV transaction locks for the native engine, on a background thread with its own event loop.

Submitting requests is thread-safe. The background thread connects to TiKV when the first request arrives.
"""

import asyncio
import threading
from concurrent.futures import Future
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.tikv.client.region_client import CallFailed
from ycsbpy.errors import ClusterError
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine, Sequence

    from ycsbpy.databases.tikv.client.lock_resolver import LockResolution
    from ycsbpy.databases.tikv.txn.client import TxnClient

_PHASE_ENDED_MESSAGE = "the phase has ended"


class LockResolverThread:
    """A ``LockResolver`` that works on a thread of its own. ``new_client`` is called on that thread."""

    def __init__(self, new_client: Callable[[], TxnClient]) -> None:
        self._new_client = new_client
        self._lock = threading.Lock()
        self._is_closed = False
        self._thread: threading.Thread | None = None
        self._started: Future[tuple[asyncio.AbstractEventLoop, TxnClient, asyncio.Event]] = Future()
        self._running: set[Future[Any]] = set()

    def resolve(self, lock: bytes, start_ts: int, *, is_write: bool, seconds: float) -> Future[LockResolution]:
        parsed = kvrpcpb.LockInfo.FromString(lock)
        return self._submit(
            lambda client, until: client.locks.resolve(parsed, start_ts, until, is_write=is_write), seconds
        )

    def resolve_commit(self, start_ts: int, primary: bytes, keys: Sequence[bytes], *, seconds: float) -> Future[int]:
        return self._submit(lambda client, until: client.locks.resolve_commit(start_ts, primary, keys, until), seconds)

    def close(self) -> None:
        with self._lock:
            self._is_closed = True
            thread, running = self._thread, list(self._running)
        if thread is None:
            return
        if self._started.exception() is None:
            for request in running:
                request.cancel()
            loop, _, closing = self._started.result()
            loop.call_soon_threadsafe(closing.set)
        thread.join()

    def _submit[ResultT](
        self, request: Callable[[TxnClient, float], Coroutine[Any, Any, ResultT]], seconds: float
    ) -> Future[ResultT]:
        with self._lock:
            if self._is_closed:
                raise ClusterError(_PHASE_ENDED_MESSAGE)
            if self._thread is None:
                self._thread = threading.Thread(
                    target=lambda: asyncio.run(self._serve()), name="ycsbpy-locks", daemon=True
                )
                self._thread.start()
            loop, client, _ = self._started.result()

            async def run() -> ResultT:
                try:
                    return await request(client, asyncio.get_running_loop().time() + seconds)
                except CallFailed as error:
                    last = error.failures[-1]
                    raise ClusterError(f"{last.name}: {last.detail}" if last.detail else last.name) from None

            future = asyncio.run_coroutine_threadsafe(run(), loop)
            self._running.add(future)
        future.add_done_callback(self._running.discard)
        return future

    async def _serve(self) -> None:
        try:
            client, closing = self._new_client(), asyncio.Event()
        except BaseException as error:  # noqa: BLE001  those who ask raise it
            self._started.set_exception(error)
            return
        self._started.set_result((asyncio.get_running_loop(), client, closing))
        await closing.wait()
        await client.close()
