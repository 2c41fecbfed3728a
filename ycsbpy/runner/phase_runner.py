"""Defines ``PhaseRunner``: a function that runs a benchmark phase (load, warm-up or run), in this process or in worker
processes.

Watchers run around such a function and attach facts to its summary. A capacity search calls it at rising rates.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.measure.progress import CompositeProgressObserver, NullObserver, ProgressObserver
from ycsbpy.measure.sinks import MeasurementSinks
from ycsbpy.measure.summary import Summary
from ycsbpy.runner.phases import run_phase
from ycsbpy.runner.stop import StopSignal

if TYPE_CHECKING:
    from ycsbpy.clock import Clock
    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.runner.common_start import PhaseStartBarrier
    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.workload.base import Workload


@dataclass(frozen=True, slots=True)
class RunPhaseArguments:
    """A request to run a phase. The fields are the arguments of ``run_phase``."""

    plan: PhasePlan
    workload: Workload
    driver: Driver | SyncDriver | None
    """The open driver, or ``None`` if workers run the phase with their own drivers."""
    clock: Clock
    stop: StopSignal = field(default_factory=StopSignal)
    observer: ProgressObserver = field(default_factory=NullObserver)
    sinks: MeasurementSinks = field(default_factory=MeasurementSinks)
    start_barrier: PhaseStartBarrier | None = None
    notify: Callable[[str], None] = lambda _: None

    def with_observer(self, observer: ProgressObserver) -> RunPhaseArguments:
        """Return a copy with an additional observer."""
        return replace(self, observer=CompositeProgressObserver(self.observer, observer))


PhaseRunner = Callable[[RunPhaseArguments], Awaitable[Summary]]
"""A function that runs a phase and returns its summary. Failed operations and early stops are reported in the summary,
not raised."""

PhaseWatcher = Callable[[PhaseRunner, RunPhaseArguments], Awaitable[Summary]]
"""A function that runs a phase once with the given runner, observes or steers it meanwhile, and attaches facts to its
summary. It derives no verdict."""

CapacitySearchFunction = Callable[[PhaseRunner, RunPhaseArguments], Awaitable[Summary]]
"""A function that runs a phase repeatedly with different settings, such as rising rates in a capacity search, and
returns the summary to report."""


async def run_watched(watchers: Sequence[PhaseWatcher], run: PhaseRunner, request: RunPhaseArguments) -> Summary:
    """Run a phase within all watchers. The first begins first, and ends last."""
    if not watchers:
        return await run(request)
    return await watchers[0](partial(run_watched, watchers[1:], run), request)


async def run_in_process(request: RunPhaseArguments) -> Summary:
    """Run a phase in this process."""
    assert request.driver is not None
    return await run_phase(
        request.plan,
        request.workload,
        request.driver,
        request.clock,
        stop=request.stop,
        observer=request.observer,
        sinks=request.sinks,
        start=request.start_barrier,
        notify=request.notify,
    )
