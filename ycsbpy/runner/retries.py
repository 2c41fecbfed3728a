"""Retries the failed operations of clients that run in Python.

By default, transient errors are retried with a backoff, and only while loading data. The C++ engine does the same.

With YCSB's ``core_workload_insertion_retry_limit``, inserts are retried after any error, in all phases.

An insert that timed out may still be applied later. After a successful retry, that late write could overwrite another
client's update. So such inserts are retried only while loading, when there are no updates.

A retried insert counts as one operation, whose latency includes all attempts and pauses.
"""

import asyncio
import random
import threading
from collections import Counter
from typing import TYPE_CHECKING, Any

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.drivers.transient_errors import TRANSIENT_ERRORS
from ycsbpy.measure.count_types import Attempts
from ycsbpy.ops import Operation, OpKind, Outcome, Phase, Result
from ycsbpy.runner.driver_calls import check_driver_return_type
from ycsbpy.workload.base import hooks_of

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

    from ycsbpy.clock import Clock
    from ycsbpy.runner.driver_calls import HandlersByOperationType
    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.workload.base import Workload

_INSERT_KINDS = (OpKind.INSERT, OpKind.BATCH_INSERT)
_FAILURE_OUTCOMES = (Outcome.FAILED, Outcome.UNKNOWN)


class InsertRetrier:
    """Wraps a phase's driver calls so that failed writes are retried, and counts the retries."""

    def __init__(self, plan: PhasePlan, workload: Workload, clock: Clock, deadline_ns: int | None = None) -> None:
        self._is_load = plan.phase == Phase.LOAD
        self._limit = plan.insert_retries.max_retries
        self._pauses_s = plan.insert_retries.backoff_delays_s or (plan.insert_retries.retry_interval_s,)
        self._workload = workload
        self._custom_kinds: Collection[int] = ()
        self._transient = plan.insert_retries.transient_from_start
        self._clock = clock
        self._deadline_ns = deadline_ns
        self._lock = threading.Lock()
        self._retry_count = 0
        self._failed: Counter[str] = Counter()
        self.stopped = threading.Event()
        """Set when the phase stops. It ends all pauses and prevents further retries."""

    def count_requests_and_retries(self, operations: int, engine_attempts: Attempts | None) -> Attempts | None:
        """Return the phase's request counts, including retries. Pass ``engine_attempts`` if the C++ engine sent and
        counted the requests."""
        if not self._limit and not self._failed:
            return engine_attempts
        return (engine_attempts or Attempts(operations + self._retry_count)) + Attempts(0, dict(self._failed))

    def add_retries_to_async_handlers(
        self, methods: HandlersByOperationType, custom_kinds: Collection[int] = ()
    ) -> HandlersByOperationType:
        """Wrap async driver methods with retries. ``custom_kinds`` are the operation kinds that the workload implements
        itself."""
        self._custom_kinds = custom_kinds
        return self._add_retries_to_handlers(methods, self._add_retries_to_async_call)

    def add_retries_to_blocking_handlers(self, methods: HandlersByOperationType) -> HandlersByOperationType:
        """Wrap blocking driver methods with retries."""
        return self._add_retries_to_handlers(methods, self._add_retries_to_blocking_call)

    def _add_retries_to_handlers(
        self, methods: HandlersByOperationType, wrap: Callable[[Callable[[Operation], Any]], Any]
    ) -> HandlersByOperationType:
        if not self._limit:
            return tuple(map(wrap, methods))
        # Includes custom steps.
        inserts = (*_INSERT_KINDS, *range(len(OpKind), len(methods))) if self._is_load else _INSERT_KINDS
        return tuple(wrap(method) if kind in inserts else method for kind, method in enumerate(methods))

    def _add_retries_to_async_call(self, insert: Callable[[Operation], Any]) -> Callable[[Operation], Any]:
        async def insert_with_retries(op: Operation) -> Result:
            result, retries, had_unknown_outcome = check_driver_return_type(await insert(op)), 0, False
            while self._should_retry(op, result, retries):
                await asyncio.sleep(0)  # other tasks get their turn even without a pause
                await self._clock.sleep_until_ns(
                    self._clock.now_ns() + round(self._retry_delay_s(retries) * NS_PER_SECOND)
                )
                if self.stopped.is_set():
                    break
                retries, had_unknown_outcome = retries + 1, had_unknown_outcome or result.outcome is Outcome.UNKNOWN
                result = check_driver_return_type(await insert(op))
                self._count_retry()
            return _result_after_retries(result, had_unknown_outcome=had_unknown_outcome)

        return insert_with_retries

    def _add_retries_to_blocking_call(self, insert: Callable[[Operation], Any]) -> Callable[[Operation], Any]:
        def insert_with_retries(op: Operation) -> Result:
            result, retries, had_unknown_outcome = check_driver_return_type(insert(op)), 0, False
            while self._should_retry(op, result, retries) and not self.stopped.wait(self._retry_delay_s(retries)):
                retries, had_unknown_outcome = retries + 1, had_unknown_outcome or result.outcome is Outcome.UNKNOWN
                result = check_driver_return_type(insert(op))
                self._count_retry()
            return _result_after_retries(result, had_unknown_outcome=had_unknown_outcome)

        return insert_with_retries

    def _should_retry(self, op: Operation, result: Result, retries: int) -> bool:
        if result.outcome not in _FAILURE_OUTCOMES:
            self._transient = TRANSIENT_ERRORS
            return False
        if self._limit:
            may_retry = retries < self._limit and (self._is_load or result.outcome is Outcome.FAILED)
        else:
            has_time = self._deadline_ns is None or self._clock.now_ns() < self._deadline_ns
            may_retry = has_time and str(result.error) in self._transient and self._is_safe_to_retry(op, result)
        if not may_retry or self.stopped.is_set():
            return False
        with self._lock:
            self._failed[str(result.error or "unnamed")] += 1
        return True

    def _is_safe_to_retry(self, op: Operation, result: Result) -> bool:
        if op.kind in self._custom_kinds:
            return hooks_of(self._workload).is_safe_to_retry(op, result)
        return result.outcome is Outcome.FAILED or op.kind in _INSERT_KINDS

    def _count_retry(self) -> None:
        with self._lock:
            self._retry_count += 1

    def _retry_delay_s(self, retries: int) -> float:
        pause_s = self._pauses_s[min(retries, len(self._pauses_s) - 1)]
        return pause_s * (0.8 + 0.4 * random.random())  # noqa: S311  clients should not retry all at once


def _result_after_retries(result: Result, *, had_unknown_outcome: bool) -> Result:
    """Return the final result of a retried write. A failure becomes ``UNKNOWN`` if an earlier attempt may have been
    applied."""
    if had_unknown_outcome and result.outcome is Outcome.FAILED:
        return result._replace(outcome=Outcome.UNKNOWN)
    return result
