"""Warnings for comparisons of runs: client-side effects, and the limits of the confidence intervals."""

from __future__ import annotations

import math
from statistics import fmean
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.values import printable
from ycsbpy.measure.call_counts import missing_share
from ycsbpy.measure.capacity import CapacityLimitReason
from ycsbpy.measure.problems import ProblemKind, has_problem
from ycsbpy.report.formatting.diagnosis import is_too_short_to_diagnose

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.named_document import NamedReport
    from ycsbpy.statistics.comparison import MetricChange

__all__ = [
    "ClientImplementation",
    "HitRatio",
    "describe_min_detectable_regression",
    "format_truncated_list",
    "hit_ratio_mismatch_warning",
    "is_limited_by_client",
    "native_vs_python_client_warning",
    "thread_count_mismatch_warning",
    "too_few_runs_warning",
]

_MIN_RUNS_FOR_VARIANCE = 3
_RELATIVE_SLOWDOWN_TO_DETECT = 0.05
"""A typical slowdown between two database releases. Reports state how many repetitions could detect a slowdown of this
size."""
_MAX_ADVISED_RUNS = 30
_MAX_HIT_RATIO_DIFFERENCE = 0.02
_MAX_NAMES_SHOWN = 4
_CLIENT_IMPLEMENTATION_LABELS = {"native": "in the native engine", "python": "in Python", "mixed": "partly in Python"}


class ClientImplementation(NamedTuple):
    """Whether a run's clients ran in the native engine or in Python, and why. ``engine`` is empty if unknown."""

    engine: str = ""
    python_fallback_reason: str = ""

    @classmethod
    def from_report(cls, named: NamedReport) -> ClientImplementation:
        document = named.document
        if not document.phases:
            return cls()
        run = document.phases[-1]
        if not run.engine and "server" in document.driver:
            return cls("python", "an earlier ycsbpy had no native engine for this database")
        return cls(run.engine, printable(run.why_python, 200))

    def __str__(self) -> str:
        phrase = _CLIENT_IMPLEMENTATION_LABELS[self.engine]
        return f"{phrase} (because {self.python_fallback_reason})" if self.python_fallback_reason else phrase


def native_vs_python_client_warning(runs: Iterable[tuple[str, ClientImplementation]]) -> str:
    """Return a warning if some runs used the native engine and others Python; otherwise an empty string."""
    names: dict[ClientImplementation, list[str]] = {}
    for name, path in runs:
        if path.engine in _CLIENT_IMPLEMENTATION_LABELS:
            names.setdefault(path, []).append(name)
    if len({path.engine for path in names}) < 2:
        return ""
    phrases = "; ".join(f"{format_truncated_list(names[path])} ran {path}" for path in sorted(names, reverse=True))
    return f"{phrases}; Python adds more of its own time to each operation"


def thread_count_mismatch_warning(runs: Iterable[Summary]) -> str:
    """Return a warning if runs with the same client count used different numbers of native engine threads; otherwise an
    empty string."""
    threads_by_clients: dict[int, list[int]] = {}
    for run in runs:
        if run.engine == "native" and run.client_load is not None:
            threads_by_clients.setdefault(run.clients, []).append(run.client_load.threads)
    for threads in threads_by_clients.values():
        if len(set(threads)) > 1:
            counts = " and ".join(map(str, dict.fromkeys(threads)))
            return f"the runs had {counts} engine threads (native.threads), so a change may be the client's"
    return ""


class HitRatio(NamedTuple):
    """The fraction of a run's requests that found their row. A miss is far less work for the server."""

    fraction: float = 1.0
    operation_count: int = 1

    @classmethod
    def from_summary(cls, run: Summary) -> HitRatio:
        operations = max(1, run.accounting.done)
        return cls(1 - max(missing_share(run.calls), run.accounting.not_found / operations), operations)


def hit_ratio_mismatch_warning(compared_run_groups: Iterable[Sequence[HitRatio]]) -> str:
    """Return a warning if requests found their rows significantly more often in some runs than in others.

    Each item of the argument is one set of runs in the comparison, such as all old runs or all new runs. Return an
    empty string if the sets agree.
    """
    totals = [
        HitRatio(fmean(run.fraction for run in runs), sum(run.operation_count for run in runs))
        for runs in compared_run_groups
        if runs
    ]
    low, high = min(totals, default=HitRatio()), max(totals, default=HitRatio())
    error = math.sqrt(sum(share * (1 - share) / operations for share, operations in (low, high)))
    if high.fraction - low.fraction <= max(_MAX_HIT_RATIO_DIFFERENCE * high.fraction, 4 * error):
        return ""
    return f"different work: some runs found {low.fraction:.1%} of their rows, and others {high.fraction:.1%}"


def is_limited_by_client(named: NamedReport) -> bool:
    """Return whether the client, rather than the database, was the bottleneck of a run."""
    run, capacity = named.measured_phase, named.document.capacity
    if capacity is not None:
        return capacity.limit is CapacityLimitReason.CLIENT
    if has_problem(run.problems, ProblemKind.DELAYED_BY_PYTHON):
        return True
    loads = [run.client_load, *(generator.load for generator in run.load_generators)]
    return not is_too_short_to_diagnose(run) and any(load is not None and load.is_limit for load in loads)


def too_few_runs_warning(runs: int) -> str:
    """Return a warning if there are too few runs to measure the variance between them; otherwise an empty string."""
    if runs >= _MIN_RUNS_FOR_VARIANCE:
        return ""
    basis = "one run, the intervals rest" if runs == 1 else "two runs, the intervals rest mostly"
    return f"with {basis} on an assumption about how much runs differ"


def describe_min_detectable_regression(changes: Iterable[MetricChange], runs: int, latency: str = "") -> str:
    """Return a sentence on how large a regression must be for these runs to detect it.

    The sentence also estimates the repetitions needed to detect a regression of 5 %.

    - ``changes``: the measured changes. Only those that are not statistically significant are used.
    - ``runs``: the number of runs of each build.
    - ``latency``: the percentile that ``changes`` refer to, such as ``p95``; empty for throughput.
    """
    unproven = [each for each in changes if each.low <= 0 <= each.high]
    if not (bounded := [each for each in unproven if math.isfinite(each.min_detectable_change_ratio)]):
        is_short = any(math.isinf(each.noise) for each in unproven)
        return "these runs have too few operations to detect any change" if is_short else ""
    sizes = sorted(
        each.min_detectable_change_ratio - 1 if latency else 1 - 1 / each.min_detectable_change_ratio
        for each in bounded
    )
    best, worst = (f"{math.ceil(100 * size):,}%" for size in (sizes[0], sizes[-1]))
    regression = f"rise in {latency}" if latency else "drop in throughput"
    text = f"the smallest {regression} that these runs could detect is {best}"
    if best != worst:
        text += f" to {worst}, depending on the row"
    if sizes[-1] <= _RELATIVE_SLOWDOWN_TO_DETECT:
        return text
    needed = max(runs + 1, *(math.ceil(each.runs_needed_to_detect(_RELATIVE_SLOWDOWN_TO_DETECT)) for each in bounded))
    text += f"; {_RELATIVE_SLOWDOWN_TO_DETECT:.0%} would need about {float(f'{needed:.2g}'):,.0f} repetitions"
    return text if needed <= _MAX_ADVISED_RUNS else f"{text}, so try longer runs or quieter machines"


def format_truncated_list(names: Iterable[str]) -> str:
    """Format the first few names: ``a, b, c, d and 2 more``."""
    distinct = list(dict.fromkeys(names))
    text = ", ".join(distinct[:_MAX_NAMES_SHOWN])
    if len(distinct) > _MAX_NAMES_SHOWN:
        text += f" and {len(distinct) - _MAX_NAMES_SHOWN} more"
    return text
