"""Generates operations in Python ahead of time, and queues them for the C++ engine to send.

This serves custom ``Workload`` classes, trace replays and scenarios that read no values. Operations are generated in
order, on the event loop's thread. Slow generation can delay the start of an operation, but not its response.

In three cases, the Python driver sends the remaining operations:

- The engine cannot send an operation, for example because a value is not ``bytes``.
- A time-limited run inserts auto-incremented keys. When time runs out, queued inserts are discarded. Their keys would
  then be missing from the table, so such inserts must not be queued.
- A scenario's operations find no rows so often that calling them again costs more than running them in Python.
"""

from __future__ import annotations

import asyncio
import time
from collections import deque
from copy import copy
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ycsbpy._native.engine import OperationQueue
from ycsbpy.drivers.registry import database_of
from ycsbpy.ops import Operation, OpKind
from ycsbpy.runner.batches import generate_batch
from ycsbpy.runner.pacing import count_due_operations, make_send_schedule
from ycsbpy.runner.python_delays import SlowOpGenerationDetector
from ycsbpy.workload.base import PhaseHooks, Workload

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Mapping

    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.engine_adapter import NativeEngineAdapter, SqlPlanner
    from ycsbpy.ops import Phase, Result
    from ycsbpy.runner.engine import EngineResult
    from ycsbpy.runner.phase_state import PhaseState
    from ycsbpy.runner.plan import PhasePlan

MAX_QUEUE_BYTES = 4 << 20
"""The capacity of the queue of pregenerated operations: about 40,000 reads, or 3,000 YCSB inserts."""
_OPS_TO_CHECK_FOR_NATIVE_SUPPORT = 1000
"""The number of operations inspected before a phase. If the native engine cannot send one of them, the whole phase runs
in Python."""
_INITIAL_QUEUE_FILL_TIMEOUT_S = 0.2
"""The time limit for each round of pregenerating operations before the measurement starts."""
_REPLANS_PER_OPERATION, _MAX_EXCESS_REPLANS = 1.2, 50
"""Python takes over when some stretch of operations has had this excess over so many replans each. The margin keeps a
chance cluster of empty results in the engine."""


class _NondeterministicInsertKeyError(Exception):
    """Raised if generating the same insert twice gives two different keys, as with an auto-increment counter.

    Such inserts must not be generated in advance: one that is never sent would use up a key, and later reads of that
    key would miss.
    """


class OperationPregenerator:
    """Generates a phase's operations in advance into ``queue``, from which the native engine takes them."""

    def __init__(
        self,
        plan: PhasePlan,
        workload: Workload,
        driver: DriverBase,
        adapter: NativeEngineAdapter,
        planner: SqlPlanner | None = None,
    ) -> None:
        """Create the queue that passes operations to the C++ engine. With a ``planner``, the queued operations are
        a scenario's plans rather than YCSB reads and writes."""
        self._plan, self._workload, self._planner = plan, workload, planner
        self._times = plan.trace_schedule or make_send_schedule(plan)
        self.queue = OperationQueue(
            adapter.get_record_encoding_limits(),
            database_of(driver).data_limits,
            max_bytes=MAX_QUEUE_BYTES,
            blind_updates=bool(workload.blind_updates),
            keeps_key_order=workload.key_order is not None and plan.batch_size == 1,
            has_ttls=planner is None and bool(workload.own_calls(driver, plan.phase)),  # only in a trace replay
            due_ns=None if plan.trace_schedule is None else plan.trace_schedule.due_ns,
        )
        self._count = count_due_operations(plan, spare=1)  # or the engine would run out of work, and end early
        self._generate_once: Callable[[Phase, int], Any] = (
            workload.draw if plan.batch_size == 1 else self._generate_batch
        )
        self._generate: Callable[[Phase, int], Any] = self._generate_once
        is_trace = workload.key_order is not None  # a trace is read only once, and its keys are given
        if planner is not None:
            self._generate = planner.plan
            planner.on_replan, planner.leave_rest_to_python = self._count_replan, self._discard_queue
        elif plan.time_limit_s is not None and plan.engine != "native" and not is_trace:
            self._generate = self._generate_op_and_check_determinism
        self._order_dependent_inserts: list[Any] = []
        """Both versions of the first insert, if generating it twice gave different keys; otherwise empty."""
        self._is_generation_done = False
        self._why_discarded = ""
        self._excess_replans, self._taken_at_last_replan = 0.0, 0
        self._error: Exception | None = None
        self._unsent_operations: list[Any] = []
        """Operations that were generated but that the engine will not send."""
        self._watch = SlowOpGenerationDetector(is_paced=self._times is not None)

    def _generate_batch(self, phase: Phase, batch_index: int) -> list[Operation]:
        return generate_batch(self._workload, phase, batch_index, self._plan.batch_size, self._plan.max_operations)

    # -- generating

    def _generate_op_and_check_determinism(self, phase: Phase, number: int) -> Any:
        """Generate an operation. Raises ``_NondeterministicInsertKeyError`` if the workload uses auto-incremented keys.

        To detect such keys, the workload's first insert is requested twice, and the two keys are compared.
        """
        generated = self._generate_once(phase, number)
        if self._generate is self._generate_once or not (keys := _inserted_keys(generated)):
            return generated
        self._generate = self._generate_once
        first = _clone_operation_or_batch(generated)
        second = self._generate_once(phase, number)
        if _inserted_keys(second) == keys:
            return first
        self._order_dependent_inserts = [first, second]
        raise _NondeterministicInsertKeyError

    def why_native_engine_cannot_start(self) -> str:
        """Generate the workload's first operations, and test whether the C++ engine supports them. Return the reason if
        it does not, or else an empty string.

        The operations are kept, in case the Python driver has to send them instead.
        """

        def generate_and_keep(phase: Phase, number: int) -> Any:
            generated = self._generate(phase, number)
            self._unsent_operations.append(_clone_operation_or_batch(generated))
            return generated

        self._enqueue_initial_operations(generate_and_keep, min(_OPS_TO_CHECK_FOR_NATIVE_SUPPORT, self._count))
        return self._unsupported_reason()

    def prefill_queue(self) -> None:
        """Pregenerate the first operations, so that the clients have work as soon as the measurement starts."""
        self._unsent_operations.clear()
        self._enqueue_initial_operations(self._generate, self._count)

    def _enqueue_initial_operations(self, generate: Callable[[Phase, int], Any], count: int) -> None:
        until = time.monotonic() + _INITIAL_QUEUE_FILL_TIMEOUT_S
        while (
            not self._is_generation_done
            and self.queue.added_operation_count < count
            and not self.queue.is_full()
            and time.monotonic() < until
        ):
            self._generate_chunk(generate, count)
            self.queue.submit_buffered_operations()

    async def run_engine_and_refill_queue(
        self, run_engine: Callable[[], Awaitable[EngineResult]], state: PhaseState
    ) -> EngineResult:
        """Run the native engine, and keep its queue of operations filled until it finishes."""
        feeder = asyncio.create_task(self._keep_queue_filled(state))
        try:
            with self._watch.watching(state.stopwatch):
                ended = await run_engine()
        finally:
            feeder.cancel()
            await asyncio.wait([feeder])
        if not feeder.cancelled():
            feeder.result()
        return ended._replace(client_stats=replace(ended.client_stats, client_bottleneck_detector=self._watch))

    async def _keep_queue_filled(self, state: PhaseState) -> None:
        loop, has_space = asyncio.get_running_loop(), asyncio.Event()
        loop.add_reader(self.queue.not_full_event_fd(), has_space.set)
        try:
            while not self._is_generation_done and not _has_phase_ended(state):
                if self.queue.is_full():
                    has_space.clear()
                    await has_space.wait()
                    continue
                first = self.queue.added_operation_count
                self._generate_chunk(self._generate, self._count)
                if waiting_since_ns := self.queue.submit_buffered_operations():
                    self._add_time_waited_for_generator(state, first, waiting_since_ns)
                await asyncio.sleep(0)
        finally:
            self.queue.close()
            loop.remove_reader(self.queue.not_full_event_fd())

    def _generate_chunk(self, generate: Callable[[Phase, int], Any], count: int) -> None:
        """Generate the next operations into the queue's buffer. ``count`` limits the total across all calls."""
        plan, queue = self._plan, self.queue
        try:
            queue.generate_operations(
                generate,
                plan.phase,
                plan.shard.to_global_operation_numbers(
                    queue.added_operation_count, count - queue.added_operation_count
                ),
                plan.batch_size > 1,
            )
        except _NondeterministicInsertKeyError:
            pass  # ``_unsupported_reason`` reports it
        except Exception as error:  # noqa: BLE001  ``why_engine_stopped_early`` raises it, if the phase gets that far
            self._error = error
        self._is_generation_done = (
            self._error is not None or bool(self._unsupported_reason()) or queue.added_operation_count == self._count
        )

    def _add_time_waited_for_generator(self, state: PhaseState, index: int, waiting_since_ns: int) -> None:
        """Record how long a client waited for the operation at this queue index to be generated."""
        schedule, deadline_ns = state.dispenser.schedule, state.dispenser.deadline_ns
        due_ns = 0 if schedule is None else schedule.due_ns(self._operation_number_at(index))
        now_ns = state.clock.now_ns()
        self._watch.late_ns += max(0, min(now_ns, deadline_ns or now_ns) - max(waiting_since_ns, due_ns))

    def _operation_number_at(self, index: int) -> int:
        return self._plan.shard.to_global_operation_numbers(index, 1)[0]

    # -- on the engine's threads

    def _count_replan(self) -> None:
        taken = self.queue.count_taken_operations()
        allowed = _REPLANS_PER_OPERATION * (taken - self._taken_at_last_replan)
        self._excess_replans, self._taken_at_last_replan = max(0, self._excess_replans + 1 - allowed), taken
        if self._excess_replans > _MAX_EXCESS_REPLANS:
            self._discard_queue("the operations test more than one empty result each, which Python does faster")

    def _discard_queue(self, reason: str) -> None:
        """Let the engine finish only the operations that it has taken, unless the user insists on it."""
        if self._plan.engine != "native" and self.queue.count_taken_operations() < self._count:
            self._why_discarded = self._why_discarded or reason
            self.queue.discard()

    # -- after the engine has ended

    def why_engine_stopped_early(self, state: PhaseState) -> str:
        """Return why the C++ engine left the phase unfinished, such as an unsupported operation, or an empty string if
        the phase is over. Given a reason, the caller falls back to the Python driver.

        Call this after the engine has stopped. If an exception in the workload stopped it, that exception is re-raised.
        """
        if self._workload.key_order is not None:
            self._workload.key_order.waits += self.queue.count_ops_delayed_by_busy_key()
        if not self.queue.is_exhausted():
            return ""
        if self._error is not None:
            raise self._error
        return "" if _has_phase_ended(state) else self._unsupported_reason()

    def workload_for_rest_of_phase(self) -> Workload:
        """Return the remaining operations as a workload, so that the Python driver can finish a run that the C++ engine
        cannot. Operations that were already generated but not sent come first."""
        if self._planner is not None:  # its operations depend only on their numbers
            return self._workload
        generated = self._unsent_operations
        if not generated and self.queue.last_rejection_reason:
            generated = [self.queue.last_rejected_operation]
        generated = [*generated, *self._order_dependent_inserts]
        if self._plan.batch_size > 1:
            generated = [operation for batch in generated for operation in batch]
        return _PartlyPregeneratedWorkload(
            self._workload, generated, generates_on_demand=bool(self._order_dependent_inserts)
        )

    def _unsupported_reason(self) -> str:
        if self._why_discarded:
            return self._why_discarded
        if self._order_dependent_inserts:
            return "the workload's inserts depend on the order of generation, and a timed run must leave none unsent"
        if not self.queue.last_rejection_reason:
            return ""
        return (
            f"operation {self._operation_number_at(self.queue.added_operation_count):,} "
            f"{self.queue.last_rejection_reason}"
        )


class _PartlyPregeneratedWorkload(Workload, PhaseHooks):
    """A workload that first produces a list of already generated operations, and then continues with the wrapped
    workload. This way, no operation is lost when a run switches from the C++ engine to the Python driver."""

    def __init__(self, workload: Workload, generated: Iterable[Operation], *, generates_on_demand: bool) -> None:
        self._workload, self._generated = workload, deque(generated)
        self.table, self.kind_names, self.key_order = workload.table, workload.kind_names, workload.key_order
        self.batches, self.blind_updates = workload.batches, workload.blind_updates
        self.generates_ops_lazily = generates_on_demand

    def draw(self, phase: Phase, number: int) -> Operation:
        """Return the next pregenerated operation, or generate a new one if none is left."""
        return self._generated.popleft() if self._generated else self._workload.draw(phase, number)

    def draw_as(self, kind: OpKind, phase: Phase, number: int) -> Operation:
        """Return the next pregenerated operation, or generate one of type ``kind`` if none is left."""
        return self._generated.popleft() if self._generated else self._workload.draw_as(kind, phase, number)

    def own_calls(self, driver: DriverBase, phase: Phase) -> Mapping[int, Callable[[Operation], Awaitable[Result]]]:
        return self._workload.own_calls(driver, phase)


def _has_phase_ended(state: PhaseState) -> bool:
    deadline_ns = state.dispenser.deadline_ns
    return bool(state.stop.reason) or (deadline_ns is not None and state.clock.now_ns() >= deadline_ns)


def _inserted_keys(generated: Any) -> list[bytes]:
    """Return the keys that an operation or a batch inserts."""
    rows = generated if type(generated) is list else [generated]
    return [row.key for row in rows if isinstance(row, Operation) and row.kind == OpKind.INSERT]


def _clone_operation_or_batch(generated: Any) -> Any:
    """Copy an operation or a batch, because the workload may reuse its objects for the next operation."""
    if type(generated) is list:
        return [_clone_operation_or_batch(row) for row in generated]
    if type(generated) is not Operation or generated.key is None:
        return generated
    return Operation(
        generated.number,
        generated.kind,
        generated.key,
        key_number=generated.key_number,
        fields=copy(generated.fields) if isinstance(generated.fields, list) else generated.fields,
        values=copy(generated.values) if isinstance(generated.values, dict) else generated.values,
        scan_length=generated.scan_length,
    )
