"""Keeps PyMongo from deadlocking on Python 3.11 when a call is cancelled while it waits for a server.

Without this patch, the following can happen:

1. PyMongo waits on a condition variable with ``asyncio.wait_for``, which starts a helper task.
2. As the wait ends, the helper task acquires PyMongo's topology lock for the caller.
3. The caller is cancelled at that moment, and so never releases the lock.
4. Every later call hangs, and cannot be cancelled.

Python 3.12 uses no helper task.
"""

from __future__ import annotations

import asyncio
import sys
from typing import TYPE_CHECKING

import pymongo.lock

if TYPE_CHECKING:
    from collections.abc import Awaitable


def patch_pymongo_cancel_deadlock() -> None:
    """Patch PyMongo's ``wait_for`` on Python 3.11, where cancelling a call can deadlock the client. This affects all
    PyMongo clients in the process."""
    if sys.version_info < (3, 12):
        vars(pymongo.lock)["wait_for"] = _wait_in_same_task


async def _wait_in_same_task(waiting: Awaitable[bool], seconds: float | None) -> bool:
    async with asyncio.timeout(seconds):
        return await waiting
