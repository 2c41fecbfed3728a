"""Sleeping with the event loop's timers, as on macOS. All other tests use Linux's timerfd."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from ycsbpy.clock import SystemClock

if TYPE_CHECKING:
    import pytest


def test_sleeping_without_a_timerfd(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ycsbpy.clock._new_timer", lambda: None)
    clock = SystemClock()
    ended: list[int] = []

    async def sleep(ms: int) -> None:
        deadline_ns = start_ns + ms * 1_000_000
        await clock.sleep_until_ns(deadline_ns)
        assert clock.now_ns() >= deadline_ns
        ended.append(ms)

    async def sleepers() -> None:
        await asyncio.gather(*(sleep(ms) for ms in (60, 1, 30)))

    start_ns = clock.now_ns()
    asyncio.run(sleepers())
    clock.close()
    assert sorted(ended) == [1, 30, 60]
