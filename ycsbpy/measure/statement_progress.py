"""Shows the progress of long statements, such as those that build indexes."""

import asyncio
import time
from contextlib import contextmanager
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterator, Sequence

_MAX_REPORT_INTERVAL_S = 60.0
_PROGRESS_INTERVAL_S = 5.0
_MAX_CONCURRENT_STATEMENTS = 16
"""The limit on concurrent long statements, such as index builds.

A higher limit would use more sort memory in the server. It would also gain nothing on TiDB, which has a lower limit of
its own (ten index builds).
"""


@contextmanager
def report_elapsed_time(notify: Callable[[str], None], prefix: str, first_pause_s: float) -> Iterator[None]:
    """Report the elapsed time at doubling intervals while the ``with`` block is waiting."""
    loop, began_s = asyncio.get_running_loop(), time.monotonic()
    timer: asyncio.TimerHandle

    def report(last_pause_s: float) -> None:
        nonlocal timer
        notify(f"{prefix} {time.monotonic() - began_s:.0f} s so far …")
        pause_s = min(2 * last_pause_s, _MAX_REPORT_INTERVAL_S)
        timer = loop.call_later(pause_s, report, pause_s)

    timer = loop.call_later(first_pause_s, report, first_pause_s)
    try:
        yield
    finally:
        timer.cancel()


async def run_concurrently(
    calls: Sequence[Callable[[], Awaitable[object]]], limit: int, notify: Callable[[str], None], title: str
) -> None:
    """Run long async calls, such as index builds, up to ``limit`` at a time. Report the progress through ``notify``.

    After an error, no further call starts. Running calls may finish, because cancelling them could waste hours of work.
    Then the first error is raised.
    """
    waiting, errors = iter(calls), list[Exception]()
    done, reported_s = 0, time.monotonic()

    async def work() -> None:
        nonlocal done, reported_s
        while not errors and (call := next(waiting, None)) is not None:
            try:
                await call()
            except Exception as error:  # noqa: BLE001  raised below
                errors.append(error)
                return
            done += 1
            if done < len(calls) and time.monotonic() > reported_s + _PROGRESS_INTERVAL_S:
                reported_s = time.monotonic()
                notify(f"{title}: {done:,} of {len(calls):,} done …")

    async with asyncio.TaskGroup() as group:
        for _ in range(min(limit, _MAX_CONCURRENT_STATEMENTS)):
            group.create_task(work())
    if errors:
        raise errors[0]
