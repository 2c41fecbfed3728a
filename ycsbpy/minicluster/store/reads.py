"""Reads that wait until the leader is confirmed and their replica has applied everything committed before them."""

import time
from typing import TYPE_CHECKING

from ycsbpy.minicluster.store.proposals import resolve

if TYPE_CHECKING:
    import asyncio

    from ycsbpy.minicluster.raft import RawNode, ReadState
    from ycsbpy.minicluster.store.checks import RegionError


class PendingReads:
    """The pending reads of one replica: first new, then requested from Raft, then confirmed, then done."""

    def __init__(self, raw: RawNode) -> None:
        self._raw = raw
        self._new: list[asyncio.Future[None]] = []
        self._requested: dict[bytes, list[asyncio.Future[None]]] = {}
        """Context of a read-index request → the reads that it covers."""
        self._confirmed: list[tuple[int, list[asyncio.Future[None]]]] = []
        """Index that must be applied → reads."""
        self._requests = time.time_ns()  # so that an answer from before a restart matches no request
        self._ticks = 0

    def __bool__(self) -> bool:
        return bool(self._new or self._requested or self._confirmed)

    @property
    def has_new(self) -> bool:
        """Whether ``request`` has something to do."""
        return bool(self._new)

    def add(self, future: asyncio.Future[None]) -> None:
        """Add a read. ``future`` is resolved when it can run."""
        self._new.append(future)

    def request(self) -> None:
        """Request one read index for all new reads."""
        futures, self._new = self._new, []
        self._requests += 1
        context = self._requests.to_bytes(8)
        self._requested[context] = futures
        self._raw.read_index(context)

    def fail_new(self, error: RegionError) -> None:
        """Fail the reads that are not yet requested."""
        futures, self._new = self._new, []
        resolve(futures, error)

    def tick(self, timeout_ticks: int) -> bool:
        """Count one tick. Returns whether ``request`` must be called again, because requests may have been lost."""
        if not self._requested:
            return False
        self._ticks += 1
        if self._ticks <= timeout_ticks:
            return False
        self._ticks = 0
        for futures in self._requested.values():
            self._new += futures
        self._requested.clear()
        return True

    def confirm(self, states: list[ReadState]) -> None:
        """Handle Raft's responses to the requests."""
        for state in states:
            futures = self._requested.pop(state.context, None)
            if futures is not None:
                self._confirmed.append((state.index, futures))
        if not self._requested:
            self._ticks = 0

    def resolve(self, applied: int) -> None:
        """Let the reads run whose index is applied."""
        if not self._confirmed:
            return
        waiting = []
        for index, futures in self._confirmed:
            if index <= applied:
                resolve(futures, None)
            else:
                waiting.append((index, futures))
        self._confirmed = waiting

    def fail(self, error: RegionError) -> None:
        """Fail all reads."""
        for futures in [self._new, *self._requested.values(), *(futures for _, futures in self._confirmed)]:
            resolve(futures, error)
        self._new, self._confirmed = [], []
        self._requested.clear()
