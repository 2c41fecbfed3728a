"""Retries failed inserts, as configured by YCSB's properties ``core_workload_insertion_retry_*``.

go-ycsb has the same properties, but repeats the successful inserts. A load also retries an insert of unknown outcome:
it writes the same record again, and no other operation changes the record. A run does not. After the second attempt is
acknowledged, another client may change the record, and the first attempt could arrive later and overwrite that change.
If an attempt of unknown outcome is followed by a failure, the outcome of the insert is ``UNKNOWN``.

The report counts an insert as one operation, from the first attempt to the last, including pauses. Attempts are counted
separately.
"""

from __future__ import annotations

import asyncio
import random
import threading
from collections import Counter
from typing import TYPE_CHECKING, Any

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.summary import Attempts
from ycsbpy.ops import Operation, OpKind, Outcome, Result

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.clock import Clock
    from ycsbpy.runner.calls import Methods
    from ycsbpy.runner.plan import Retries

__all__ = ["InsertRetries"]

_INSERTS = (OpKind.INSERT, OpKind.BATCH_INSERT)


class InsertRetries:
    """Adds retries to the inserts of a phase and counts them. ``repeats_lost`` also retries after unknown outcomes."""

    def __init__(self, retries: Retries, clock: Clock, *, repeats_lost: bool) -> None:
        self._again_after = (Outcome.FAILED, Outcome.UNKNOWN) if repeats_lost else (Outcome.FAILED,)
        self._is_load = repeats_lost
        self._limit = retries.limit
        self._interval_ns = round(retries.interval * NS_PER_SECOND)
        self._clock = clock
        self._lock = threading.Lock()
        self._again = 0
        self._failed: Counter[str] = Counter()
        self.stopped = threading.Event()
        """Set when the phase stops. It ends all pauses and prevents further retries."""

    def attempts(self, operations: int) -> Attempts:
        """Return the number of requests of a phase with ``operations`` operations, retries included."""
        return Attempts(operations + self._again, dict(self._failed))

    def coroutines(self, methods: Methods) -> Methods:
        """Return the methods with retries of inserts, for calls that are coroutines."""
        return self._wrap_methods(methods, self._coroutine)

    def blocking(self, methods: Methods) -> Methods:
        """Return the methods with retries of inserts, for blocking calls."""
        return self._wrap_methods(methods, self._blocking)

    def _wrap_methods(self, methods: Methods, wrap: Callable[[Callable[[Operation], Any]], Any]) -> Methods:
        inserts = (*_INSERTS, *range(len(OpKind), len(methods))) if self._is_load else _INSERTS  # also own load steps
        return tuple(wrap(method) if kind in inserts else method for kind, method in enumerate(methods))

    def _coroutine(self, insert: Callable[[Operation], Any]) -> Callable[[Operation], Any]:
        async def inserted(op: Operation) -> Result:
            result: Result = await insert(op)
            lost = result.outcome is Outcome.UNKNOWN
            for _ in range(self._limit):
                if not self._tries_again(result):
                    break
                await asyncio.sleep(0)  # other tasks get their turn even without a pause
                await self._clock.sleep_until_ns(self._clock.now_ns() + self._pause_ns())
                if self.stopped.is_set():
                    break
                result = await insert(op)
                self._count()
                lost = lost or result.outcome is Outcome.UNKNOWN
            return _final_result(result, lost=lost)

        return inserted

    def _blocking(self, insert: Callable[[Operation], Any]) -> Callable[[Operation], Any]:
        def inserted(op: Operation) -> Result:
            result: Result = insert(op)
            lost = result.outcome is Outcome.UNKNOWN
            for _ in range(self._limit):
                if not self._tries_again(result) or self.stopped.wait(self._pause_ns() / NS_PER_SECOND):
                    break
                result = insert(op)
                self._count()
                lost = lost or result.outcome is Outcome.UNKNOWN
            return _final_result(result, lost=lost)

        return inserted

    def _tries_again(self, result: Result) -> bool:
        if result.outcome not in self._again_after or self.stopped.is_set():
            return False
        with self._lock:
            self._failed[str(result.error or "unnamed")] += 1
        return True

    def _count(self) -> None:
        with self._lock:
            self._again += 1

    def _pause_ns(self) -> int:
        return round(self._interval_ns * (0.8 + 0.4 * random.random()))  # noqa: S311  clients should not retry all at once


def _final_result(result: Result, *, lost: bool) -> Result:
    """Return ``UNKNOWN`` for a failure if an earlier attempt had an unknown outcome."""
    if lost and result.outcome is Outcome.FAILED:
        return result._replace(outcome=Outcome.UNKNOWN)
    return result
