"""The plan of a phase."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from ycsbpy.config.shard import WHOLE, Shard
from ycsbpy.config.stages import mean_rate
from ycsbpy.config.values import AllowedErrors
from ycsbpy.measure.summary import summary_of

if TYPE_CHECKING:
    from ycsbpy.config.stages import Stage
    from ycsbpy.measure.load_steps import StepSize
    from ycsbpy.measure.objectives import Objective
    from ycsbpy.measure.phase_counts import PhaseCounts
    from ycsbpy.measure.summary import Summary
    from ycsbpy.ops import Phase
    from ycsbpy.runner.recorded_times import RecordedTimes

__all__ = ["PhasePlan", "Retries"]


@dataclass(frozen=True, slots=True)
class Retries:
    """How often a failed insert is retried, and the pause before each retry in seconds (varied by up to 20%)."""

    limit: int = 0
    interval: float = 3.0
    backoff: tuple[float, ...] = ()
    """For a load without a ``limit``: the pauses before the retries of transient errors. The last pause repeats."""


@dataclass(frozen=True, slots=True)
class PhasePlan:
    """One phase.

    ``count`` is the number of operations; with ``None``, only ``seconds`` limits the phase. ``target`` is the number of
    operations per second of all clients together; with ``None``, they run as fast as possible. ``stages`` replace it if
    the rate changes. With an ``arrival_seed``, operations arrive at random. ``catch_up`` is for late operations: see
    ``Dispenser``. ``interval`` is the time
    between interval reports, 0 for none, and ``window`` the time between points of the time series, both in seconds.
    With ``batch`` above 1, each operation is one call for this number of records, and ``count`` and ``target`` count
    records.

    If several load generators share the phase, ``count`` and ``target`` are those of all together, and ``clients`` are
    those of this ``shard``.

    The phase ends after ``give_up_after`` seconds without a successful operation; 0 means never. ``allowed_errors`` is
    how many operations may fail. ``finds_all`` is True if every record that is read must exist.
    """

    phase: Phase
    count: int | None
    clients: int = 1
    target: float | None = None
    seconds: float | None = None
    interval: float = 0.0
    window: float = 1.0
    batch: int = 1
    insert_retries: Retries = Retries()
    give_up_after: float = 0.0
    allowed_errors: AllowedErrors = field(default_factory=AllowedErrors)
    finds_all: bool = False
    objectives: tuple[Objective, ...] = ()
    shard: Shard = WHOLE
    abort_after: float = 0.0
    """The phase ends if it misses an objective for this number of seconds; 0 means never."""
    stages: tuple[Stage, ...] = ()
    arrival_seed: int | None = None
    catch_up: str = "burst"
    recorded: RecordedTimes | None = None
    """When the operations of a replayed trace are due. ``target`` is then their average rate."""
    allowed_misses: AllowedErrors = field(default_factory=lambda: AllowedErrors(percent=1))
    """With ``finds_all``: if more operations find no record, the run did not measure what the user intended."""
    engine: str = "auto"
    """Where the clients must run: ``native`` or ``python``."""
    threads: int = 0
    """Of the native engine; with 0, it chooses."""
    allows_workers: bool = True
    """Whether workers could run the phase. Only the advice about a slow client depends on it."""
    all_clients: int = 0
    """The clients of all shards together; 0 if there are no other shards."""
    steps: tuple[StepSize, ...] = ()
    """Those of a scenario's load. ``count`` is the sum of their records, and no block is larger than ``batch``."""
    stops_if_empty: bool = False
    """With ``finds_all``: whether the phase ends early if no operation finds its record."""
    begins_empty: bool = False
    """Whether the records were missing before the run, so that it can find only those that it inserts."""
    max_outage: float | None = None
    """Replaces ``give_up_after`` once an operation has succeeded, unless a load has had a permanent error."""

    def summary(self, counts: PhaseCounts) -> Summary:
        """The summary of a phase that has followed this plan."""
        planned = replace(
            counts,
            phase=self.phase.name.lower(),
            clients=self.clients,
            target=self.own_target,
            targets=self.target_points,
            batch=self.batch,
        )
        return summary_of(planned)

    @property
    def target_points(self) -> tuple[tuple[float, float], ...]:
        """This load generator's part of the rate of the stages, as pairs of seconds since the start and records per
        second, with straight lines between them; empty without stages."""
        points: list[tuple[float, float]] = []
        at = 0.0
        for stage in self.stages:
            points += [(at, stage.start / self.shard.count)]
            at += stage.seconds
            points += [(at, stage.end / self.shard.count)]
        return tuple(dict.fromkeys(points))

    @property
    def operations(self) -> int | None:
        """The number of operations that this load generator does; ``None`` for no limit."""
        return None if self.count is None else self.shard.share(self.all_operations)

    @property
    def all_operations(self) -> int:
        """The operations of all load generators, in a phase with a ``count``."""
        if self.steps:
            return sum(step.operations for step in self.steps)
        return -(-(self.count or 0) // self.batch)

    @property
    def own_target(self) -> float | None:
        """The part of the target, or of the average rate of the stages, that this load generator has to reach."""
        whole = mean_rate(self.stages) if self.stages else self.target
        return None if whole is None else whole / self.shard.count

    @property
    def busy_clients(self) -> int:
        """The number of clients that have at least one operation."""
        return self.clients if self.operations is None else min(self.clients, max(1, self.operations))
