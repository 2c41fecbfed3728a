"""Shows that work goes on which has no progress to count, such as one long statement."""

from __future__ import annotations

import asyncio
import time
from contextlib import contextmanager
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

__all__ = ["telling_time"]

_LONGEST_PAUSE_S = 60.0


@contextmanager
def telling_time(say: Callable[[str], None], beginning: str, first_pause_s: float) -> Iterator[None]:
    """While the block awaits something, say how long it has taken, after pauses that double."""
    loop, began_s = asyncio.get_running_loop(), time.monotonic()
    timer: asyncio.TimerHandle

    def tell(last_pause_s: float) -> None:
        nonlocal timer
        say(f"{beginning} {time.monotonic() - began_s:.0f} s so far …")
        pause_s = min(2 * last_pause_s, _LONGEST_PAUSE_S)
        timer = loop.call_later(pause_s, tell, pause_s)

    timer = loop.call_later(first_pause_s, tell, first_pause_s)
    try:
        yield
    finally:
        timer.cancel()
