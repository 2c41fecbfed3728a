"""Progress updates of a running phase, and the observers that receive them."""

# ruff: noqa: RUF009  these calls make fields

from __future__ import annotations

import operator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Protocol

from ycsbpy.measure.load_steps import mean_batch_sizes
from ycsbpy.measure.merge_rules import (
    make_mergeable_field,
    make_optional_mergeable_field,
    make_summed_dict_field,
    make_summed_field,
)
from ycsbpy.measure.overview import Glance, has_latencies, in_records, untimed_glance
from ycsbpy.measure.phase_counts import PhaseCounts
from ycsbpy.measure.sql_throughput import count_queries
from ycsbpy.measure.success_gaps import WindowActivity
from ycsbpy.ops import TOTAL

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.measure.count_types import ErrorCount
    from ycsbpy.measure.events import ClusterEvent
    from ycsbpy.measure.load_steps import DataLoadStepPlan
    from ycsbpy.measure.objectives import Verdict
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.summary import Interval, LostStore
    from ycsbpy.measure.windows import Window
    from ycsbpy.ops import Phase


def _merge_lost_stores(left: tuple[LostStore, ...], right: tuple[LostStore, ...]) -> tuple[LostStore, ...]:
    return tuple({store.store_id: store for store in (*left, *right)}.values())


@dataclass(frozen=True, slots=True)
class PhaseProgress:
    """A snapshot of a running phase's progress.

    - ``ended``: the number of finished operations.
    - ``planned``, ``seconds``: the limits on the operation count and the duration; ``None`` for no limit.
    - ``batch``: the maximum number of records per operation.
    - ``window``: the latencies in the latest measurement interval.
    - ``target``: the target rate in that interval, in records per second. A changing rate is sampled halfway through.
    - ``objectives``: whether each SLO was met in that interval.

    When several workers' snapshots are merged, counts and rates are added. Fields such as ``phase`` and ``elapsed_ns``
    are taken from the first worker.
    """

    phase: Phase
    ended: int = make_summed_field(default=0)
    planned: int | None = make_optional_mergeable_field(operator.add)
    elapsed_ns: int = 0
    seconds: float | None = None
    errors: int = make_summed_field(default=0)
    window: Window | None = None
    counts: PhaseCounts = make_summed_field(default_factory=PhaseCounts)
    """The counters since the phase began, without histograms."""
    target: float | None = make_optional_mergeable_field(operator.add)
    objectives: tuple[Verdict, ...] = ()
    lost_stores: tuple[LostStore, ...] = make_mergeable_field(_merge_lost_stores, default=())
    """The stores that are currently not responding."""
    events: tuple[ClusterEvent, ...] = ()
    """The latest events in the cluster, the newest last."""
    batch: int = 1
    keys: tuple[tuple[bytes, int, int], ...] = ()
    """A uniform sample of recent TiKV requests, as (key, Region id, store id).

    A request for several keys is listed under its first key.
    """
    steps: tuple[DataLoadStepPlan, ...] = ()
    """The record count and batch size of each data-loading function in the user's script. Counts cover all workers."""
    records_in_window: Mapping[str, int] = make_summed_dict_field()
    """The number of records that each data-loading function wrote in the latest measurement interval."""
    queries: int = make_summed_field(default=0)
    """An SQL scenario's queries so far. This is a field, because workers do not send the counts of each statement."""
    _activity: WindowActivity = make_summed_field(default=WindowActivity(), repr=False)
    _period: str = ""
    """In a run with ``--during``, the period that is being measured. Its time limit then says nothing about its end."""

    def __post_init__(self) -> None:
        if self.counts.sql_scenario and not self.queries:
            object.__setattr__(self, "queries", sum(map(count_queries, self.counts.calls.values())))

    @property
    def begun(self) -> int:
        """The number of operations started so far, including those in flight."""
        return self.counts.begun

    @property
    def error_counts(self) -> tuple[ErrorCount, ...]:
        return self.counts.errors

    @property
    def block_sizes(self) -> dict[str, float]:
        """The mean number of records per batch in the latest measurement interval, for each data-loading function."""
        return mean_batch_sizes(self.records_in_window, self.window.series if self.window else {})

    def _glance(self) -> Glance:
        """Return the metrics of ``window``, in records if the operations are batches."""
        assert self.window is not None
        if not has_latencies(self.counts):
            return untimed_glance(TOTAL, sum(self.records_in_window.values()), self.window.seconds)
        return in_records(self.window.glance(block_sizes=self.block_sizes), self.batch)


class ProgressObserver(Protocol):
    """Receives the progress of a phase. It is called on the event loop, so its methods must return quickly."""

    def progress(self, progress: PhaseProgress) -> None:
        """Called at the end of each measurement window, usually once a second."""

    def interval(self, interval: Interval) -> None:
        """Called with the metrics at the end of each reporting interval."""

    def problem(self, problem: Problem) -> None:
        """Called once for each problem, when it is detected."""


class NullObserver:
    """An observer that ignores events."""

    def progress(self, progress: PhaseProgress) -> None: ...

    def interval(self, interval: Interval) -> None: ...

    def problem(self, problem: Problem) -> None: ...


class CompositeProgressObserver:
    """Passes all events on to several observers."""

    def __init__(self, *observers: ProgressObserver) -> None:
        self._observers = observers

    def progress(self, progress: PhaseProgress) -> None:
        for observer in self._observers:
            observer.progress(progress)

    def interval(self, interval: Interval) -> None:
        for observer in self._observers:
            observer.interval(interval)

    def problem(self, problem: Problem) -> None:
        for observer in self._observers:
            observer.problem(problem)
