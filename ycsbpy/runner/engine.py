"""Runs the clients of a phase in the native (C++) engine.

Python passes the plan to the engine, and reads its counters periodically. Operations wait for the interpreter only in
the rare cases where the engine calls back into the database's Python adapter. The engine generates built-in workloads
itself; Python generates other workloads ahead of time (``look_ahead.py``).

Clients that run in Python can also use an engine, only to send their requests (``start_engine_for_network_io``).
"""

from __future__ import annotations

import asyncio
import time
from contextlib import asynccontextmanager
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy._native.recording import CoarseCounts
from ycsbpy._native.workload import Schedule
from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.drivers.connection_log import current_connection_log
from ycsbpy.drivers.engine_adapter import EnginePlan
from ycsbpy.drivers.transient_errors import TRANSIENT_ERRORS
from ycsbpy.errors import RunError
from ycsbpy.measure.count_types import Attempts, ClientLoad
from ycsbpy.measure.summary import LostStore
from ycsbpy.measure.windows import StoreWindow
from ycsbpy.ops import OpKind, Phase
from ycsbpy.runner.blocking import run_in_thread_until_done
from ycsbpy.runner.pacing import CATCH_UP_POLICIES, make_send_schedule
from ycsbpy.runner.phase_state import FinalClientStats

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable, Coroutine, Mapping, Sequence

    from ycsbpy._native.engine import LoadGeneratorBase, OperationQueue
    from ycsbpy._native.recording import LatencyRecorder
    from ycsbpy.drivers.engine_adapter import NativeEngineAdapter, NativeLoadGenerator
    from ycsbpy.measure.sinks import MeasurementSinks
    from ycsbpy.runner.phase_state import PhaseState
    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.runner.stop import StopSignal
    from ycsbpy.workload.base import Workload

_CONNECT_TIMEOUT_S = 2.0
"""The longest wait for connections to open before a phase. After it, the phase starts even if some are not ready
yet."""

_KEEPALIVE_INTERVAL_S = 1.0
"""The interval for polling idle connections before a phase starts. A TiKV store closes a connection if its HTTP/2 PING
gets no response within three seconds."""


@asynccontextmanager
async def connect_native_engine(
    plan: PhasePlan,
    workload: Workload,
    adapter: NativeEngineAdapter,
    stop: StopSignal,
    sinks: MeasurementSinks,
    queue: OperationQueue | None = None,
) -> AsyncIterator[NativeEngineRunner]:
    """Create a native engine for a phase, and connect it to the database servers.

    The engine takes its operations from ``queue``, if given. If ``stop`` is requested, connecting is cancelled and the
    engine starts no operation.
    """
    await stop.unless_requested(adapter.inspect_servers(plan.expected_client_count * plan.batch_size))
    source = workload.native_source if queue is None else queue
    assert source is not None
    engine_plan = _make_engine_plan(plan, workload, sinks, has_queue=queue is not None)
    native = adapter.create_load_generator(source, workload.table, engine_plan)
    try:
        await _connect_unless_stopped(native, stop)
        yield NativeEngineRunner(native, stop)
    finally:
        _cancel_engine(native)


async def start_engine_for_network_io(
    adapter: NativeEngineAdapter, table: str, stop: StopSignal, clients: int = 1
) -> NativeEngineStatsReader | None:
    """Start the C++ engine as a network layer for clients whose logic runs in Python.

    Return ``None`` if the driver does its own networking, or if the benchmark was stopped.
    """
    await stop.unless_requested(adapter.inspect_servers(clients))
    if (native := adapter.create_native_transport(table, clients)) is None:
        return None
    await _connect_unless_stopped(native, stop)
    if stop.reason:
        return None
    await adapter.route_driver_requests_through(native)
    return NativeEngineStatsReader(native.engine)


async def _connect_unless_stopped(native: NativeLoadGenerator, stop: StopSignal) -> None:
    cancel = partial(_cancel_engine, native)
    with stop.listening(cancel):
        await run_in_thread_until_done(partial(native.connect, _CONNECT_TIMEOUT_S), cancel=cancel)


def _cancel_engine(native: NativeLoadGenerator) -> None:
    native.engine.stop()
    native.cancel()


class EngineStatsSnapshot(NamedTuple):
    """A snapshot of the native engine's operation and error counts since the start of the phase. Operation latency
    histograms are collected separately."""

    started_operations: int
    integrity_violations: int
    integrity_missing: int
    first_integrity_error: str
    scanned_rows: int
    read_bytes: int
    error_counts_with_examples: Sequence[tuple[int, int, str, int, str]]
    """The operation kind, outcome, name, count and an example message of each error."""
    unreachable_stores: Sequence[LostStore]
    metrics_by_tikv_store: Mapping[int, StoreWindow]
    """The latencies and failures of the requests to each TiKV store since the previous snapshot, by store id."""
    latency_breakdown: Sequence[tuple[int, str, int]] = ()
    """Where operations spent their time since the previous snapshot, as (operation kind, component such as lock waits,
    total time)."""
    key_samples_with_region_and_store: Sequence[tuple[bytes, int, int]] = ()
    """A sample of the keys requested since the previous snapshot, as (key, TiKV Region id, store id)."""


class EngineResult(NamedTuple):
    """The final statistics of a benchmark phase that the C++ engine ran.

    ``dropped_operations`` counts operations that were too late to start. ``stop_reason`` is empty if the phase was not
    stopped.
    """

    client_stats: FinalClientStats
    started_operations: int
    dropped_operations: int
    stop_reason: str
    stopped_at_ns: int


class NativeEngineStatsReader:
    """Reads the C++ engine's statistics while a benchmark runs.

    When the clients run in Python, these statistics cover only network requests, not whole operations.
    """

    def __init__(self, engine: LoadGeneratorBase) -> None:
        self._engine = engine

    def request_counts(self) -> Attempts:
        return Attempts(
            int(self._engine.operation_and_error_counts()["requests"]), self._engine.failed_attempts_by_error()
        )

    def collect_latencies_and_counters(
        self, recorder: LatencyRecorder, inner_recorder: LatencyRecorder
    ) -> EngineStatsSnapshot:
        """Collect the C++ engine's new latency measurements, and return its operation and error counts.

        Whole operations go to ``recorder``. The read and the update inside each read-modify-write go to
        ``inner_recorder``.
        """
        engine = self._engine
        engine.merge_latencies_into(recorder)
        totals = engine.operation_and_error_counts()  # read after the latencies, to cover every recorded operation
        engine.merge_rmw_latencies_into(inner_recorder)
        stores = {
            store_id: StoreWindow(CoarseCounts.unpack(service), failed)
            for store_id, service, failed in engine.drain_request_stats_by_store()
        }
        lost = [LostStore(*store) for store in engine.unresponsive_stores()]
        errors = [
            (kind, outcome, name, count, sanitize_for_output(text))
            for kind, outcome, name, count, text in engine.errors()
        ]
        return EngineStatsSnapshot(
            started_operations=int(totals["begun"]),
            integrity_violations=int(totals["violations"]),
            integrity_missing=int(totals["missing_records"]),
            first_integrity_error=str(totals["violation"]),
            scanned_rows=int(totals["scanned_rows"]),
            read_bytes=int(totals["read_bytes"]),
            error_counts_with_examples=errors,
            unreachable_stores=lost,
            metrics_by_tikv_store=stores,
            latency_breakdown=engine.take_latency_breakdown(),
            key_samples_with_region_and_store=engine.take_key_sample(),
        )

    def addresses_by_store_id(self) -> dict[int, str]:
        """Return the addresses of the TiKV nodes that host Region leaders, keyed by store id."""
        return self._engine.addresses_by_store_id()

    def connections_per_store(self) -> int:
        """Return the engine's connections to each TiKV store; 0 on other databases."""
        return self._engine.connections_per_store()


class NativeEngineRunner(NativeEngineStatsReader):
    """A native engine that is connected to the database and ready to run a phase. Created by
    ``connect_native_engine``."""

    def __init__(self, native: NativeLoadGenerator, stop: StopSignal) -> None:
        super().__init__(native.engine)
        self._native = native
        self._stop = stop

    async def keep_connected_until_start(self, wait_for_start: Callable[[], Coroutine[Any, Any, int]]) -> int:
        """Keep the idle connections alive until the phase starts, and return the start time. TiKV closes a connection
        that does not respond to its HTTP/2 PINGs."""
        waiting = asyncio.create_task(wait_for_start())
        try:
            while True:
                done, _ = await asyncio.wait([waiting], timeout=_KEEPALIVE_INTERVAL_S)
                if done:
                    return waiting.result()
                await run_in_thread_until_done(partial(self._engine.connect, 0))
        finally:
            waiting.cancel()

    async def close(self) -> None:
        """Close the connections. This is only needed if ``run`` is not called."""
        began_ns = time.perf_counter_ns()
        await run_in_thread_until_done(self._native.close)
        current_connection_log().closing_ns = time.perf_counter_ns() - began_ns

    async def run(self, phase: PhaseState) -> EngineResult:
        """Run the phase and return when its last operation has ended."""
        engine, stop = self._engine, self._stop
        origin_ns, deadline_ns = phase.origin_ns, phase.dispenser.deadline_ns
        stopped_ns = 0

        def on_stop() -> None:
            nonlocal stopped_ns
            stopped_ns = stopped_ns or phase.clock.now_ns()
            engine.stop(at_once=stop.forced)

        gate = None if phase.turns is None else phase.turns.gate
        engine.start(origin_ns, -1 if deadline_ns is None else deadline_ns, gate)
        self._native.start()
        try:
            with stop.listening(on_stop), phase.waking_at_turns(engine.wake):
                await run_in_thread_until_done(engine.join, cancel=partial(engine.stop, at_once=True))
        finally:
            await self.close()
        if engine.thread_error:
            raise RunError(f"a thread of the engine failed: {engine.thread_error}")
        stopped_by = stop.reason
        if not stopped_by and deadline_ns is not None:
            stopped_by, stopped_ns = "time limit", deadline_ns
        totals = engine.operation_and_error_counts()
        begun, dropped = int(totals["begun"]), int(totals["dropped"])
        return EngineResult(_collect_client_stats(engine, origin_ns), begun, dropped, stopped_by, stopped_ns)


def _collect_client_stats(engine: LoadGeneratorBase, origin_ns: int) -> FinalClientStats:
    totals = engine.operation_and_error_counts()
    return FinalClientStats(
        ended_ns=int(totals["ended_ns"]) or origin_ns,
        has_lacked_clients=bool(totals["has_lacked_clients"]),
        started_clients=int(totals["clients"]),
        request_attempts=NativeEngineStatsReader(engine).request_counts(),
        client_cpu_usage=ClientLoad.of(engine.thread_cpu_times()),
    )


def _make_engine_plan(plan: PhasePlan, workload: Workload, sinks: MeasurementSinks, *, has_queue: bool) -> EnginePlan:
    schedule = make_send_schedule(plan)
    assert schedule is None or isinstance(schedule, Schedule), "a scenario's load runs in Python"
    return EnginePlan(
        threads=plan.threads,
        clients=plan.expected_client_count,
        max_clients=plan.active_client_count if plan.has_auto_clients else 0,
        phase=plan.phase,
        max_operations=plan.max_operations,
        shard=plan.shard.index,
        shards=plan.shard.count,
        schedule=schedule,
        catch_up=CATCH_UP_POLICIES[plan.catch_up],
        retries_inserts=plan.phase == Phase.LOAD and not has_queue,  # a load in Python may write a key twice
        backoff_delays_ns=[round(pause * NS_PER_SECOND) for pause in plan.insert_retries.backoff_delays_s],
        transient=[name.encode() for name in TRANSIENT_ERRORS],
        transient_from_start=[name.encode() for name in plan.insert_retries.transient_from_start],
        batch_size=plan.batch_size,
        reads_per_batch=plan.reads_per_batch,
        recorded_as=_recorded_operation_kinds(plan.batch_size),
        absent_as=len(workload.kind_names) - 1 if workload.absent_share else 0,
        samples=sinks.samples,
        samples_inner=sinks.logs_read_modify_write_steps,
        strict=workload.strict_data,
    )


def _recorded_operation_kinds(batch_size: int) -> list[int]:
    """Return, for each of the six basic operation kinds, the kind under which its latency is recorded.

    With batches, ``READ`` becomes ``BATCH_READ``, and so on. Scans are never batched.
    """
    kinds = list(OpKind)[:6]
    return [int(kind if batch_size == 1 or kind is OpKind.SCAN else kind.batch) for kind in kinds]
