"""Runs the clients of a phase in the native engine, for the native driver and the core workload.

Python gives the engine the plan, answers its questions about Regions and locks, and reads its counts once per window.
Apart from these questions, operations never wait for the Python interpreter.

If the clients run in Python, the phase gets an engine that only serves their calls (``serving_engine``).
"""

from __future__ import annotations

import asyncio
import time
from contextlib import asynccontextmanager
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy._native.recording import CoarseCounts
from ycsbpy.drivers.rowcodec import table_range
from ycsbpy.drivers.tikv.tikv_native import TikvNativeDriver
from ycsbpy.errors import RunError
from ycsbpy.measure.summary import Attempts, ClientLoad, LostStore
from ycsbpy.measure.windows import StoreWindow
from ycsbpy.ops import OpKind, Phase
from ycsbpy.runner.blocking import to_its_end
from ycsbpy.runner.pacing import CATCH_UP, due_times
from ycsbpy.runner.phase_state import ClientsResult

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable, Coroutine, Mapping, Sequence

    from ycsbpy._native.engine import Engine
    from ycsbpy._native.recording import Recorder
    from ycsbpy.clock import Clock
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.tikv.lock_answers import LockAnswers
    from ycsbpy.drivers.tikv.lookups import Lookups
    from ycsbpy.measure.sinks import Sinks
    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.runner.stop import StopSignal
    from ycsbpy.workload.base import Workload

__all__ = ["CountingEngine", "ReadyEngine", "ready_engine", "serving_engine"]

_CONNECT_NS = 2_000_000_000
"""How long the phase waits for connections before it begins without them."""

_PING_S = 1.0
"""The pause between looks at the connections before the phase begins. A store waits three seconds for an answer."""

_CLIENTS_PER_STORE = 8
"""How many clients each thread has for each store, if the engine chooses the number of threads. With fewer, messages
carry few commands, and an operation needs several times as much CPU."""


@asynccontextmanager
async def ready_engine(
    plan: PhasePlan,
    workload: Workload,
    driver: DriverBase,
    stop: StopSignal,
    sinks: Sinks,
) -> AsyncIterator[ReadyEngine]:
    """Create an engine, load the Regions, and connect to their stores, before the time of the phase starts.

    A stop ends the preparation. The phase then begins no operation.
    """
    assert isinstance(driver, TikvNativeDriver)
    start, end = map(driver.codec.key, table_range(workload.table, b""))
    engine = _make_engine(plan, driver, workload, start, end, sinks)
    lookups, locks = driver.answerers(engine)
    try:
        await _prepare(engine, lookups, start, end, stop)
        yield ReadyEngine(engine, lookups, locks, stop)
    finally:
        engine.stop()
        lookups.cancel()


async def serving_engine(driver: DriverBase, table: str, stop: StopSignal, clients: int = 1) -> CountingEngine | None:
    """Give the native driver a new engine for calls from Python, prepared like that of ``ready_engine``. Return
    ``None`` for other drivers, and after a stop."""
    if not isinstance(driver, TikvNativeDriver):
        return None
    start, end = map(driver.codec.key, table_range(table, b""))
    engine = driver.new_engine(driver.caller, clients=clients)
    lookups, locks = driver.answerers(engine)
    await _prepare(engine, lookups, start, end, stop)
    if stop.reason:
        return None
    await driver.serve_with(engine, lookups, locks)
    return CountingEngine(engine)


async def _prepare(engine: Engine, lookups: Lookups, start: bytes, end: bytes, stop: StopSignal) -> None:
    def stopped() -> None:
        engine.stop()
        lookups.cancel()

    def prepare() -> None:
        lookups.load(start, end)
        engine.connect(time.monotonic_ns() + _CONNECT_NS)

    with stop.listening(stopped):
        await to_its_end(prepare, cancel=stopped)


class EngineCounts(NamedTuple):
    """What the engine has counted since the phase began. Latencies are in the recorders."""

    begun: int
    errors: Sequence[tuple[int, int, str, int, str]]
    """Kind, outcome, name, count and an example."""
    lost_stores: Sequence[LostStore]
    stores: Mapping[int, StoreWindow]
    """What each leader store answered since the last call."""
    times: Sequence[tuple[int, str, int]] = ()
    """Where the time went since the last call: kind, name and sum."""
    keys: Sequence[tuple[bytes, int, int]] = ()
    """A sample of the requests since the last call: key, Region and store."""


class EngineResult(NamedTuple):
    """How a phase in the engine ended. ``given_up`` operations were too late to begin. ``stopped_by`` is empty if
    nothing stopped it."""

    clients: ClientsResult
    begun: int
    given_up: int
    stopped_by: str
    stopped_ns: int


class CountingEngine:
    """What an engine counts during a phase. One that serves calls records no operations, only requests."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def attempts(self) -> Attempts:
        return Attempts(int(self._engine.totals()["requests"]), self._engine.attempts())

    def collect_counts(self, recorder: Recorder, inner_recorder: Recorder) -> EngineCounts:
        """Add the latencies since the last call to the recorders, and return the other counts."""
        engine = self._engine
        engine.merge_into(recorder)
        begun = int(engine.totals()["begun"])  # read after the latencies, so that it includes all that have ended
        engine.merge_inner_into(inner_recorder)
        stores = {
            store_id: StoreWindow(CoarseCounts.unpack(service), failed)
            for store_id, service, failed in engine.take_store_counts()
        }
        lost = [LostStore(*store) for store in engine.lost_stores()]
        return EngineCounts(begun, engine.errors(), lost, stores, engine.take_times(), engine.take_keys())

    def addresses(self) -> dict[int, str]:
        """Return the addresses of the leader stores, by their id."""
        return self._engine.addresses()


class ReadyEngine(CountingEngine):
    """An engine that is connected to the stores. ``ready_engine`` creates it."""

    def __init__(self, engine: Engine, lookups: Lookups, locks: LockAnswers | None, stop: StopSignal) -> None:
        """``locks`` is needed if the operations are transactions."""
        super().__init__(engine)
        self._lookups = lookups
        self._locks = locks
        self._stop = stop

    async def connected_until(self, begins: Callable[[], Coroutine[Any, Any, int]]) -> int:
        """Wait for the start of the phase, and keep the connections open until then. Stores close connections on which
        nobody answers their PINGs."""
        waiting = asyncio.create_task(begins())
        try:
            while not (await asyncio.wait([waiting], timeout=_PING_S))[0]:
                await to_its_end(partial(self._engine.connect, 0))
            return waiting.result()
        finally:
            waiting.cancel()

    async def run(self, origin_ns: int, deadline_ns: int | None, clock: Clock) -> EngineResult:
        """Run the phase from ``origin_ns`` on and return when its last operation has ended."""
        engine, lookups, stop = self._engine, self._lookups, self._stop
        stopped_ns = 0

        def stopped() -> None:
            nonlocal stopped_ns
            stopped_ns = stopped_ns or clock.now_ns()
            engine.stop(at_once=stop.forced)

        engine.start(origin_ns, -1 if deadline_ns is None else deadline_ns)
        lookups.start()
        if self._locks is not None:
            self._locks.start()
        try:
            with stop.listening(stopped):
                await to_its_end(engine.join, cancel=partial(engine.stop, at_once=True))
        finally:
            await to_its_end(lookups.close)
            if self._locks is not None:
                await to_its_end(self._locks.close)
        if engine.broken:
            raise RunError(f"a thread of the engine failed: {engine.broken}")
        stopped_by = stop.reason
        if not stopped_by and deadline_ns is not None:
            stopped_by, stopped_ns = "time limit", deadline_ns
        totals = engine.totals()
        begun, given_up = int(totals["begun"]), int(totals["dropped"])
        return EngineResult(_clients_result(engine, origin_ns), begun, given_up, stopped_by, stopped_ns)


def _clients_result(engine: Engine, origin_ns: int) -> ClientsResult:
    totals = engine.totals()
    return ClientsResult(
        ended_ns=int(totals["ended_ns"]) or origin_ns,
        violations=int(totals["violations"]),
        violation_example=str(totals["violation"]),
        attempts=CountingEngine(engine).attempts(),
        client_load=ClientLoad.of(engine.loads()),
    )


def _make_engine(
    plan: PhasePlan,
    driver: TikvNativeDriver,
    workload: Workload,
    start: bytes,
    end: bytes,
    sinks: Sinks,
) -> Engine:
    """``start`` and ``end`` are the bounds of the table's keys on TiKV."""
    assert workload.native_source is not None
    settings = driver.settings
    return driver.new_engine(
        workload.native_source,
        threads=driver.threads,
        clients_per_store=1 if settings.native_threads else _CLIENTS_PER_STORE,
        clients=plan.busy_clients,
        domain=int(plan.phase),
        count=plan.count,
        shard=(plan.shard.index, plan.shard.count),
        schedule=due_times(plan),
        catch_up=CATCH_UP[plan.catch_up],
        repeats_writes=plan.phase == Phase.LOAD,
        key_prefix=start,
        key_end=end,
        batch_size=plan.batch,
        recorded_as=_recorded_as(plan.batch),
        absent_as=len(workload.kind_names) - 1 if workload.absent_share else 0,
        samples=sinks.samples,
        samples_inner=sinks.samples_inner,
        strict=workload.strict_data,
    )


def _recorded_as(batch_size: int) -> list[int]:
    """The kind under which the engine counts each of the six kinds. Batches have their own kinds; scans have none."""
    kinds = list(OpKind)[:6]
    return [int(kind if batch_size == 1 or kind is OpKind.SCAN else kind.batch) for kind in kinds]
