"""Blocking drivers on threads. The tests use the real clock, but no result depends on how long something takes."""

from __future__ import annotations

import asyncio
import sys
import threading
from types import SimpleNamespace
from typing import TYPE_CHECKING, ClassVar, Self

import pytest
from concluding import run_phase

from ycsbpy._native.recording import LatencySampleQueue
from ycsbpy.clock import NS_PER_SECOND, SystemClock
from ycsbpy.config import make_config
from ycsbpy.drivers.base import SyncDriver
from ycsbpy.drivers.memory import MemoryTables
from ycsbpy.errors import RunError
from ycsbpy.measure.sinks import MeasurementSinks
from ycsbpy.ops import Operation, OpKind, Outcome, Phase, Result
from ycsbpy.runner import python_delays, threads
from ycsbpy.runner.plan import InsertRetryPolicy, PhasePlan
from ycsbpy.runner.stop import StopSignal
from ycsbpy.testing import VirtualClock
from ycsbpy.workload.base import Workload
from ycsbpy.workload.core import CoreWorkload

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ycsbpy.config import Config
    from ycsbpy.measure.summary import Summary

OK = Result(Outcome.OK, row={})


class Numbered(Workload):
    def __init__(self, kind: OpKind = OpKind.READ) -> None:
        self.kind = kind
        self.drawn: list[int] = []
        self.ended: list[tuple[int, Outcome]] = []

    def draw(self, phase: Phase, number: int) -> Operation:
        self.drawn.append(number)
        return Operation(number, self.kind, b"%d" % number, values={"field0": b"x"})

    def completed(self, phase: Phase, operation: Operation, result: Result) -> None:
        self.ended.append((operation.number, result.outcome))


class Blocking(SyncDriver):
    name: ClassVar[str] = "blocking"

    def __init__(self, answer: Callable[[int], Result]) -> None:
        self.answer = answer

    @classmethod
    def from_config(cls, config: Config) -> Self:
        raise NotImplementedError

    def open(self) -> None: ...

    def close(self) -> None: ...

    def read(self, table: str, key: bytes, fields: Sequence[str] | None) -> Result:
        return self.answer(int(key))

    def scan(self, table: str, start_key: bytes, count: int, fields: Sequence[str] | None) -> Result:
        return self.answer(int(start_key))

    def insert(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        return self.answer(int(key))

    def update(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        return self.answer(int(key))

    def delete(self, table: str, key: bytes) -> Result:
        return self.answer(int(key))


def go(plan: PhasePlan, answer: Callable[[int], Result], workload: Workload, stop: StopSignal | None = None) -> Summary:
    return asyncio.run(run_phase(plan, workload, Blocking(answer), SystemClock(), stop=stop))


@pytest.mark.parametrize("clients", [1, 3, 16])
@pytest.mark.parametrize("target", [None, 50_000.0])
def test_each_operation_once(clients: int, target: float | None) -> None:
    workload = Numbered()
    summary = go(PhasePlan(Phase.RUN, 2000, clients, target), lambda _: OK, workload)
    assert sorted(workload.drawn) == list(range(2000))
    assert summary.accounting.ok == summary.accounting.planned == 2000
    assert summary.series["READ"].count == 2000
    assert (summary.series["READ"].response is None) == (target is None)


def test_clients_call_at_the_same_time() -> None:
    together = threading.Barrier(4, timeout=60)

    def answer(_: int) -> Result:
        together.wait()
        return OK

    assert go(PhasePlan(Phase.RUN, 8, clients=4), answer, Numbered()).accounting.ok == 8


def test_late_operations_can_be_dropped() -> None:
    """The first operation takes ten seconds, after which the others are too late."""
    clock = VirtualClock()

    def answer(_: int) -> Result:
        clock.advance(10 * NS_PER_SECOND)
        return OK

    plan = PhasePlan(Phase.RUN, 100, target_rate=100, catch_up="none")
    summary = asyncio.run(run_phase(plan, Numbered(), Blocking(answer), clock))
    assert (summary.accounting.ok, summary.accounting.dropped, summary.accounting.not_started) == (1, 99, 0)


def test_outcomes_and_a_driver_that_raises() -> None:
    def answer(number: int) -> Result:
        if number % 4 == 3:
            raise OSError("gone")
        return [OK, Result(Outcome.NOT_FOUND), Result(Outcome.FAILED, error="refused")][number % 4]

    summary = go(PhasePlan(Phase.LOAD, 400, clients=5), answer, Numbered(OpKind.INSERT))
    done = summary.accounting
    assert (done.ok, done.not_found, done.failed, done.unknown) == (100, 100, 100, 100)
    assert {one.error: one.count for one in summary.errors} == {"refused": 100, "raised_OSError": 100}


def test_the_time_limit_ends_a_slow_schedule() -> None:
    clock = VirtualClock()

    class Ending(Numbered):
        def draw(self, phase: Phase, number: int) -> Operation:
            if number == 3:  # the first operation has ended, and all others wait
                clock.advance(NS_PER_SECOND)
            return super().draw(phase, number)

    workload = Ending(OpKind.INSERT)
    plan = PhasePlan(Phase.RUN, 1000, clients=3, target_rate=0.01, time_limit_s=0.05)
    summary = asyncio.run(run_phase(plan, workload, Blocking(lambda _: OK), clock))
    assert summary.stopped_by == "time limit"
    assert (summary.accounting.ok, summary.accounting.not_started) == (1, 999)
    assert sorted(number for number, outcome in workload.ended if outcome is Outcome.FAILED) == [1, 2, 3]


def test_an_interrupt_wakes_those_who_wait() -> None:
    stop = StopSignal()

    async def main() -> Summary:
        loop = asyncio.get_running_loop()

        def answer(_: int) -> Result:
            loop.call_soon_threadsafe(stop.request)
            return OK

        plan = PhasePlan(Phase.RUN, 1000, clients=4, target_rate=0.001)
        return await run_phase(plan, Numbered(), Blocking(answer), SystemClock(), stop=stop)

    summary = asyncio.run(main())
    assert summary.stopped_by == "interrupt"
    assert (summary.accounting.ok, summary.accounting.not_started) == (1, 999)


def test_a_workload_that_breaks_ends_the_phase_with_its_reason() -> None:
    class Breaking(Numbered):
        def draw(self, phase: Phase, number: int) -> Operation:
            if number == 50:
                raise ZeroDivisionError("in draw")
            return super().draw(phase, number)

    with pytest.raises(RunError, match="ZeroDivisionError: in draw"):
        go(PhasePlan(Phase.RUN, 1000, clients=4), lambda _: OK, Breaking())


@pytest.mark.parametrize("where", ["the driver", "the workload"])
def test_a_failed_test_or_an_exit_in_a_client_reaches_the_caller(where: str) -> None:
    """Their exceptions are no subclasses of ``Exception``."""

    class Failing(Numbered):
        def draw(self, phase: Phase, number: int) -> Operation:
            if where == "the workload" and number == 5:
                pytest.fail("not expected")
            return super().draw(phase, number)

    def answer(number: int) -> Result:
        if where == "the driver" and number == 5:
            pytest.fail("not expected")
        return OK

    with pytest.raises(pytest.fail.Exception, match="not expected"):
        go(PhasePlan(Phase.RUN, 1000, clients=4), answer, Failing())


def test_threads_put_down_every_operation() -> None:
    names = [[(f"{kind.name}/{outcome.name}", "", True) for outcome in Outcome] for kind in OpKind]
    samples = LatencySampleQueue(names, wide=False, totals=False)
    answer = Result(Outcome.FAILED, error="no")
    plan = PhasePlan(Phase.RUN, 5000, 8)
    driver = Blocking(lambda number: OK if number % 3 else answer)
    summary = asyncio.run(run_phase(plan, Numbered(), driver, SystemClock(), sinks=MeasurementSinks(samples)))
    samples.close()
    lines = (samples.take_csv_lines(0) or b"").decode().splitlines()
    assert sum(line.startswith("READ/OK,") for line in lines) == summary.accounting.ok == 3333
    assert sum(line.startswith("READ/FAILED,") for line in lines) == summary.accounting.failed == 1667


class Batching(Blocking):
    """Tables behind a lock, with batches; reads of one key bring wrong data."""

    batches: ClassVar[bool] = True

    def __init__(self, wrong: bytes = b"") -> None:
        super().__init__(lambda _: OK)
        self.tables = MemoryTables(["field0"])
        self.lock = threading.Lock()
        self.sizes: list[int] = []
        self.wrong = wrong

    def batch_insert(self, table: str, rows: Sequence[Operation]) -> list[Result]:
        with self.lock:
            self.sizes.append(len(rows))
            return [self.tables.insert(table, row.key, row.values or {}) for row in rows]

    def batch_read(self, table: str, rows: Sequence[Operation]) -> list[Result]:
        with self.lock:
            self.sizes.append(len(rows))
            found = [self.tables.read(table, row.key, row.fields) for row in rows]
        bad = Result(Outcome.OK, {"field0": b"wrong"})
        return [bad if row.key == self.wrong else one for row, one in zip(rows, found, strict=True)]


def test_threads_send_batches_and_look_at_what_they_bring() -> None:
    values = {"recordcount": 100, "operationcount": 1000, "fieldcount": 1, "fieldlength": 5, "dataintegrity": True}
    workload = CoreWorkload.from_config(make_config({**values, "readproportion": 1, "updateproportion": 0}), 1)
    driver = Batching(workload.key(42))
    again = InsertRetryPolicy(1, 0.001)
    load = PhasePlan(Phase.LOAD, 100, 5, batch_size=7, insert_retries=again)
    loaded = asyncio.run(run_phase(load, workload, driver, SystemClock()))
    assert sorted(driver.sizes) == [2, *[7] * 14]
    assert loaded.accounting.ok == loaded.accounting.planned == 15
    run = asyncio.run(run_phase(PhasePlan(Phase.RUN, 1000, 5, batch_size=7), workload, driver, SystemClock()))
    assert sum(driver.sizes) == 1100
    assert 0 < run.by_kind["BATCH_READ"].failed <= run.integrity_violations  # a batch may have a record twice
    assert "user" in run.integrity_example
    assert run.accounting.done == 143


def test_a_call_that_never_ends_is_given_up_by_the_second_interrupt() -> None:
    stop, never = StopSignal(), threading.Event()

    async def main() -> Summary:
        loop = asyncio.get_running_loop()

        def answer(number: int) -> Result:
            if number == 3:
                loop.call_soon_threadsafe(stop.request)
                loop.call_soon_threadsafe(stop.request)
                never.wait()
            return OK

        return await run_phase(PhasePlan(Phase.RUN, 4), Numbered(), Blocking(answer), SystemClock(), stop=stop)

    try:
        summary = asyncio.run(main())
    finally:
        never.set()
    assert (summary.accounting.ok, summary.accounting.failed) == (3, 1)
    assert [one.error for one in summary.errors] == ["interrupted"]


@pytest.mark.parametrize("blocks", ["the driver", "the workload"])
def test_cancelling_a_phase_does_not_wait_for_its_threads(blocks: str) -> None:
    """They end later, when the event loop is closed."""
    never, threads = threading.Event(), set[threading.Thread]()

    async def main() -> None:
        begun = asyncio.Event()
        loop = asyncio.get_running_loop()

        def block() -> None:
            threads.add(threading.current_thread())
            loop.call_soon_threadsafe(begun.set)
            never.wait()

        class Slow(Numbered):
            def draw(self, phase: Phase, number: int) -> Operation:
                if blocks == "the workload":
                    block()
                return super().draw(phase, number)

        def answer(_: int) -> Result:
            block()
            return OK

        phase = asyncio.create_task(run_phase(PhasePlan(Phase.RUN, 100), Slow(), Blocking(answer), SystemClock()))
        await begun.wait()
        phase.cancel()
        with pytest.raises(asyncio.CancelledError):
            await phase

    try:
        asyncio.run(main())
    finally:
        never.set()
        for thread in threads:
            thread.join()


@pytest.fixture
def set_switch_interval():
    before = sys.getswitchinterval()
    yield sys.setswitchinterval
    sys.setswitchinterval(before)


def test_counts_are_exact_wherever_threads_are_interrupted(set_switch_interval):
    set_switch_interval(1e-6)
    workload, failed = Numbered(), Result(Outcome.FAILED, error="no")
    summary = go(PhasePlan(Phase.RUN, 20_000, clients=16), lambda number: OK if number % 4 else failed, workload)
    assert sorted(number for number, _ in workload.ended) == list(range(20_000))
    assert (summary.accounting.ok, summary.accounting.failed, summary.errors[0].count) == (15_000, 5000, 5000)


def test_clients_that_keep_the_gil_take_turns_between_their_calls(set_switch_interval):
    set_switch_interval(100)
    callers = set()

    def answer(_number):
        callers.add(threading.get_ident())
        if len(callers) == 4:
            raise SystemExit
        return OK

    with pytest.raises(SystemExit):
        go(PhasePlan(Phase.RUN, 2_000_000, clients=4), answer, Numbered())


def test_a_successful_operation_takes_no_lock(monkeypatch):
    locks = []

    class Coordinator(threads._ClientThreadCoordinator):
        def __getattribute__(self, name):
            locks.append(name == "lock")
            return super().__getattribute__(name)

    monkeypatch.setattr(threads, "_ClientThreadCoordinator", Coordinator)
    assert go(PhasePlan(Phase.RUN, 1000, clients=4), lambda _: OK, Numbered()).accounting.ok == 1000
    assert sum(locks) == 4  # when each thread ends


@pytest.mark.parametrize(("cpu_in_turns", "warns"), [(0.95, True), (0.2, False)])
def test_busy_turns_show_that_python_is_the_limit_without_a_full_core(cpu_in_turns, warns, monkeypatch):
    def sleep(_seconds):
        watch.on_yield(cpu_in_turns)
        if watch._samples == 20:
            watch.__exit__()

    monkeypatch.setattr(python_delays, "time", SimpleNamespace(sleep=sleep, monotonic_ns=lambda: 0))
    monkeypatch.setattr(python_delays, "_read_wall_cpu_and_queue_ns", lambda: (4 * NS_PER_SECOND, NS_PER_SECOND, 0))
    monkeypatch.setattr(Blocking, "has_server", True)
    watch = python_delays.GilContentionWatch(Blocking(lambda _: OK))
    watch._sample_gil_waits()
    watch.on_thread_exit()
    assert (watch.detect_client_bottleneck(0, "") is not None) == warns
