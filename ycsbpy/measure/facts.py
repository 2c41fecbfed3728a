"""The facts from which ``conclusion`` derives a result's problems, exit code and diagnosis.

While a job runs, engines, watchers and workers only attach facts: to the ``Summary`` of a phase, or to the job's
``Document``. Most facts are the summary's own counts and time line. This module has the rest.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any

from ycsbpy.config.values import AllowedErrors
from ycsbpy.measure.call_counts import count_missing_rows
from ycsbpy.measure.problems import ProblemKind, has_problem
from ycsbpy.ops import OpKind

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ycsbpy.measure.count_types import Accounting
    from ycsbpy.measure.impacts import Impact
    from ycsbpy.measure.objectives import Objective
    from ycsbpy.measure.probe_times import ProbeTimes
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.summary import Summary

_DERIVED_KINDS = (
    ProblemKind.WRONG_DATA,
    ProblemKind.INTERRUPTED,
    ProblemKind.LOAD_INCOMPLETE,
    ProblemKind.RECORDS_NOT_FOUND,
    ProblemKind.NOTHING_FOUND,
    ProblemKind.NOTHING_WRITTEN,
    ProblemKind.ROWS_NOT_FOUND,
    ProblemKind.EMPTY_READS,
    ProblemKind.OPERATIONS_FAILED,
    ProblemKind.OUTCOME_UNKNOWN,
    ProblemKind.NO_ANSWERS,
    ProblemKind.TARGET_MISSED,
    ProblemKind.OBJECTIVE_MISSED,
    ProblemKind.SERVER_RESTARTED,
    ProblemKind.KEYS_EVICTED,
    ProblemKind.NOT_AFFECTED,
    ProblemKind.SPLIT_BRAIN,
    ProblemKind.WRITES_UNKNOWN,
)
"""The problems that follow from what a report stores about a phase."""
_INSERT_KIND_NAMES = (OpKind.INSERT.name, OpKind.BATCH_INSERT.name)


def count_misses(by_kind: Mapping[str, Accounting]) -> tuple[int, int]:
    """Return how many operations found no record, and how many needed one, which are all but inserts."""
    lookups = [outcomes for kind, outcomes in by_kind.items() if kind not in _INSERT_KIND_NAMES]
    return sum(one.not_found for one in lookups), sum(one.done for one in lookups)


def has_misses(summary: Summary) -> bool:
    """Whether any operation or statement of a phase has lacked its record."""
    missing_rows, _ = count_missing_rows(summary.calls)
    return bool(summary.accounting.not_found or summary.empty_reads or missing_rows)


@dataclass(frozen=True, slots=True)
class Limits:
    """The settings against which a phase is judged. ``PhasePlan`` describes them."""

    is_load: bool = False
    allowed_errors: AllowedErrors = field(default_factory=AllowedErrors)
    allowed_misses: AllowedErrors | None = None
    """``None`` if the records need not exist."""
    miss_advice: str = ""
    """What to tell the user about too many misses, if the advice for YCSB's records does not apply."""
    starts_with_empty_table: bool = False
    give_up_after_s: float = 0.0
    max_outage_s: float | None = None
    slos: tuple[Objective, ...] = ()
    has_rate_slo: bool = False
    """Whether the job has an SLO for its rate. A shard's ``slos`` lack one that only all shards can meet together."""

    def allows_misses(self, misses: int, lookups: int) -> bool:
        return self.allowed_misses is None or self.allowed_misses.allows(misses, lookups)

    def has_too_many_misses(self, by_kind: Mapping[str, Accounting]) -> bool:
        return not self.is_load and not self.allows_misses(*count_misses(by_kind))


@dataclass(frozen=True, slots=True)
class ConnectionBreak:
    """A time in which a server ended or refused connections. Those that we closed after a timeout do not count.

    With ``is_failover``, it answered with an error such as "read only" instead, after which the clients reconnected.
    """

    server: str
    first_wall_ns: int
    last_wall_ns: int
    is_failover: bool = False


@dataclass(frozen=True, slots=True)
class CommandFacts:
    """What became of the commands of ``--during``."""

    titles: tuple[str, ...]
    """All commands, also those that were not started."""
    started: tuple[Impact, ...]
    """The times of those that were started, without periods."""
    steady_s: float
    slos: tuple[Objective, ...]
    is_cut_short: bool
    """Whether the run ended before the steady period after the last of them."""


@dataclass(frozen=True, slots=True)
class PhaseFacts:
    """What is known about a phase beyond its metrics.

    Reports store only ``breaks``, ``downtimes_ns`` and the allowed misses.
    """

    limits: Limits = field(default_factory=Limits)
    observed: tuple[Problem, ...] = ()
    """The problems that were seen directly, and that no metric shows, such as a lost worker."""
    breaks: tuple[ConnectionBreak, ...] = ()
    covers_all_shards: bool = True
    commands: CommandFacts | None = None
    store_changes: tuple[Impact, ...] = ()
    """The times at which TiKV's stores joined or left."""
    probe_times: ProbeTimes | None = None
    key_waits: int = 0
    """How many operations of a replay waited for an earlier one on their key."""
    do_metrics_include_warmup: bool = False
    """Whether the server's metrics also cover seconds that were cut off the phase."""
    limiting_step: Summary | None = None
    """The step of a capacity search that shows the bottleneck, which is then diagnosed instead of this phase."""
    downtimes_ns: tuple[Mapping[str, tuple[int, ...]], ...] = ()
    """For each shard of a closed loop, the lengths of the stretches of downtime, by the kind in a latency SLO."""


@dataclass(frozen=True, slots=True)
class JobFacts:
    """What is known about a job beyond its phases."""

    observed: tuple[Problem, ...] = ()
    passed_checks: tuple[str, ...] = ()
    timeouts: Mapping[str, float] = field(default_factory=dict)
    """The driver's timeouts in seconds, by property."""
    leaves_writes_unchecked: bool = False
    """Whether this is a run in which no check would notice lost writes."""
    is_stop_planned: bool = False
    """Whether the user's program has stopped the job, which is no failure, unlike Ctrl-C."""
    was_baseline_faster: bool = False
    """Whether the baseline was faster, and had no more clients."""
    closing_ns: int = 0
    """How long it took to close all connections; with workers, in the slowest one."""


def observations_among(problems: Iterable[Problem]) -> tuple[Problem, ...]:
    """Leave out the problems that the conclusion would derive again."""
    return tuple(problem for problem in problems if problem.kind not in _DERIVED_KINDS)


def facts_of(summary: Summary) -> PhaseFacts:
    """Return the facts of a phase. For one from a file, they are inferred from its problems."""
    if isinstance(facts := summary._facts, PhaseFacts):  # noqa: SLF001  ours
        return facts
    observed = observations_among(summary.problems)
    if summary.write_check is not None:
        observed = tuple(problem for problem in observed if problem.kind != ProblemKind.WRITES_LOST)
    misses = AllowedErrors() if has_problem(summary.problems, ProblemKind.RECORDS_NOT_FOUND) else None
    return PhaseFacts(
        Limits(is_load=summary.phase == "load", allowed_misses=misses),
        observed,
        store_changes=tuple(impact for impact in summary.impacts if impact.kind == "stores"),
    )


def with_facts(summary: Summary, **facts: Any) -> Summary:
    """Return the summary with new values for these fields of ``PhaseFacts``."""
    return replace(summary, _facts=replace(facts_of(summary), **facts))


def with_observed(summary: Summary, *problems: Problem) -> Summary:
    """Return the summary with further problems that were seen directly."""
    return with_facts(summary, observed=(*facts_of(summary).observed, *problems))


def has_observed(summary: Summary, kind: ProblemKind) -> bool:
    return has_problem(facts_of(summary).observed, kind)
