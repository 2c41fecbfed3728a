"""Latches: commands on the same key run one after the other.

A command holds the latches of its keys from before it reads them until its changes are applied. So it always decides on
the current data.
"""

import asyncio
from contextlib import asynccontextmanager
from time import perf_counter
from typing import TYPE_CHECKING

from ycsbpy.minicluster.store.timers import LATCHES

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Collection


class Latches:
    """The latches of all keys of a store. A key that nobody uses costs no memory."""

    def __init__(self) -> None:
        self._last: dict[bytes, asyncio.Future[None]] = {}
        """Key → the end of the last command that holds its latch or waits for it."""

    def __len__(self) -> int:
        return len(self._last)

    @asynccontextmanager
    async def hold(self, keys: Collection[bytes]) -> AsyncIterator[None]:
        """Wait for the earlier commands on ``keys``, and hold the latches in the ``with`` block.

        A command joins the queues of all its keys at once and waits only for earlier ones, so there is no deadlock. The
        caller must not be cancelled while it waits, because later commands wait only for this one.
        """
        last, began = self._last, perf_counter()
        earlier = {last[key] for key in keys if key in last}
        end = asyncio.get_running_loop().create_future()
        last.update(dict.fromkeys(keys, end))
        try:
            for each in earlier:
                await each
            LATCHES.add(began)
            yield
        finally:
            end.set_result(None)
            for key in keys:
                if last.get(key) is end:
                    del last[key]
