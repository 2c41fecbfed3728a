"""Who runs a phase: this process (``run_here``), or workers (``fleet``).

A watcher is a ``PhaseRunner`` around another one. A ``Search`` calls a ``PhaseRunner`` once for each of its steps.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from ycsbpy.measure.progress import Observer, Observers, Silent
from ycsbpy.measure.sinks import Sinks
from ycsbpy.measure.summary import Summary
from ycsbpy.runner.phases import run_phase
from ycsbpy.runner.stop import StopSignal

if TYPE_CHECKING:
    from ycsbpy.clock import Clock
    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.runner.common_start import CommonStart
    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.workload.base import Workload

__all__ = ["PhaseOrder", "PhaseRunner", "Search", "run_here"]


@dataclass(frozen=True, slots=True)
class PhaseOrder:
    """A phase to run, and who follows it. The fields are the arguments of ``run_phase``."""

    plan: PhasePlan
    workload: Workload
    driver: Driver | SyncDriver | None
    """``None`` if workers run the phase, because each worker has its own driver."""
    clock: Clock
    stop: StopSignal = field(default_factory=StopSignal)
    observer: Observer = field(default_factory=Silent)
    sinks: Sinks = field(default_factory=Sinks)
    start: CommonStart | None = None
    say: Callable[[str], None] = lambda _: None

    def with_observer(self, observer: Observer) -> PhaseOrder:
        """The same order with one more observer."""
        return replace(self, observer=Observers(self.observer, observer))


PhaseRunner = Callable[[PhaseOrder], Awaitable[Summary]]
"""Runs a phase, and returns its summary. Failed operations and stops are in the summary; they raise nothing."""

Search = Callable[[PhaseRunner, PhaseOrder], Awaitable[Summary]]
"""Runs several variants of a phase, and returns the summary that stands for all of them."""


async def run_here(order: PhaseOrder) -> Summary:
    """Run a phase in this process."""
    assert order.driver is not None
    return await run_phase(
        order.plan,
        order.workload,
        order.driver,
        order.clock,
        stop=order.stop,
        observer=order.observer,
        sinks=order.sinks,
        start=order.start,
        say=order.say,
    )
