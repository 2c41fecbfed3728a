"""A virtual clock for tests. Its time advances only while all tasks sleep."""

from __future__ import annotations

import asyncio
import heapq
import itertools
from typing import TYPE_CHECKING, Any

from ycsbpy.clock import NS_PER_SECOND, Clock

if TYPE_CHECKING:
    from collections.abc import Coroutine


class _RunUntilIdleEventLoop(asyncio.SelectorEventLoop):
    """An event loop that can run until no callback is ready."""

    _has_new_callbacks = False

    def call_soon(self, *arguments: Any, **options: Any) -> asyncio.Handle:  # type: ignore[override]
        self._has_new_callbacks = True
        return super().call_soon(*arguments, **options)

    def run_until_idle(self) -> None:
        while True:
            self._has_new_callbacks = False
            self.stop()  # after one iteration
            self.run_forever()
            if not self._has_new_callbacks:
                return


class VirtualClock(Clock):
    """A clock whose time stands still while any task runs, and jumps to the next deadline when all tasks sleep.

    ``run(main())`` runs a coroutine on its own event loop. Only ``sleep_until_ns`` advances the time, so a test of
    hours takes milliseconds and always has the same result. (trio's autojump clock works in the same way.) All code
    under test must wait with this clock. If it waits for a real socket, ``run`` reports that it is stuck.
    """

    def __init__(self, start_ns: int = 1_000_000_000_000, wall_ns: int = 1_700_000_000 * NS_PER_SECOND) -> None:
        self._now = start_ns
        self._wall_offset = wall_ns - start_ns
        self._order = itertools.count()
        self._sleepers: list[tuple[int, int, asyncio.Future[None]]] = []

    def now_ns(self) -> int:
        return self._now

    def wall_ns(self) -> int:
        return self._now + self._wall_offset

    def advance(self, ns: int) -> None:
        """Advance the clock by ``ns`` without running timers that are due, to simulate a busy processor."""
        self._now += ns

    async def sleep_until_ns(self, deadline_ns: int) -> None:
        if deadline_ns <= self._now:
            return
        sleeper: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        heapq.heappush(self._sleepers, (deadline_ns, next(self._order), sleeper))
        await sleeper

    async def sleep_ns(self, ns: int) -> None:
        """Sleep for ``ns`` nanoseconds of this clock."""
        await self.sleep_until_ns(self._now + ns)

    def run[T](self, main: Coroutine[Any, Any, T]) -> T:
        """Run ``main`` to its end and return its result. Raises ``RuntimeError`` if all tasks wait for something other
        than this clock."""
        loop = _RunUntilIdleEventLoop()
        try:
            task = loop.create_task(main)
            while not task.done():
                loop.run_until_idle()
                if not task.done() and not self._wake_next_sleeper():
                    task.cancel()
                    loop.run_until_complete(asyncio.gather(task, return_exceptions=True))
                    raise RuntimeError("all tasks wait, and none of them for this clock")
            return task.result()
        finally:
            loop.run_until_complete(loop.shutdown_asyncgens())
            loop.close()

    def _wake_next_sleeper(self) -> bool:
        while self._sleepers:
            deadline, _, sleeper = heapq.heappop(self._sleepers)
            if sleeper.done():
                continue
            self._now = max(self._now, deadline)
            sleeper.set_result(None)
            return True
        return False
