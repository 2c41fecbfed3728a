"""What a running phase tells its observers."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.measure.call_counts import CallCounts
    from ycsbpy.measure.events import ClusterEvent
    from ycsbpy.measure.load_steps import StepSize
    from ycsbpy.measure.objectives import Verdict
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.summary import ErrorCount, Interval, LostStore
    from ycsbpy.measure.windows import Window
    from ycsbpy.ops import Phase

__all__ = ["Observer", "Observers", "Progress", "Silent"]


@dataclass(frozen=True, slots=True)
class Progress:
    """The progress of a phase. ``planned`` is ``None`` if the number of operations has no limit. Of the ``begun``
    operations, ``ended`` have ended. Each consists of up to ``batch`` records. ``target`` is the target rate of
    records in the middle of the last window, and ``objectives`` are judged by this window."""

    phase: Phase
    ended: int
    planned: int | None
    elapsed_ns: int
    seconds: float | None
    errors: int
    window: Window | None
    begun: int = 0
    target: float | None = None
    objectives: tuple[Verdict, ...] = ()
    lost_stores: tuple[LostStore, ...] = ()
    """The stores that do not answer now."""
    events: tuple[ClusterEvent, ...] = ()
    """The latest events in the cluster, the newest last."""
    batch: int = 1
    keys: tuple[tuple[bytes, int, int], ...] = ()
    """A uniform sample of the window's requests, each with its first key, Region and store."""
    error_counts: tuple[ErrorCount, ...] = ()
    calls: Mapping[str, CallCounts] = field(default_factory=dict)
    """What the calls of a scenario's operations have done since the phase began."""
    steps: tuple[StepSize, ...] = ()
    """Those of a scenario's load, for all load generators together."""
    records_by_kind: Mapping[str, int] = field(default_factory=dict)
    """The records that each step of a load in blocks has written since the phase began."""
    block_sizes: Mapping[str, float] = field(default_factory=dict)
    """The average records in each step's blocks of the ``window``."""


class Observer(Protocol):
    """Receives the progress of a phase. It is called on the event loop, so its methods must return quickly."""

    def progress(self, progress: Progress) -> None:
        """A window ended."""

    def interval(self, interval: Interval) -> None:
        """An interval ended."""

    def problem(self, problem: Problem) -> None:
        """A problem was detected. Each problem is reported once."""


class Silent:
    """An observer that ignores events."""

    def progress(self, progress: Progress) -> None: ...

    def interval(self, interval: Interval) -> None: ...

    def problem(self, problem: Problem) -> None: ...


class Observers:
    """Passes all events on to several observers."""

    def __init__(self, *observers: Observer) -> None:
        self._observers = observers

    def progress(self, progress: Progress) -> None:
        for observer in self._observers:
            observer.progress(progress)

    def interval(self, interval: Interval) -> None:
        for observer in self._observers:
            observer.interval(interval)

    def problem(self, problem: Problem) -> None:
        for observer in self._observers:
            observer.problem(problem)
