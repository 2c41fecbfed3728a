"""Warnings for comparisons of runs: client-side effects, and the limits of the confidence intervals."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.values import printable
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
    "ClientSize",
    "describe_batches",
    "describe_min_detectable_regression",
    "format_truncated_list",
    "is_limited_by_client",
    "native_vs_python_client_warning",
    "too_few_runs_warning",
    "unequal_clients_warning",
    "unequal_loads_warning",
    "unequal_tls_warning",
]

_MIN_RUNS_FOR_VARIANCE = 3
_RELATIVE_SLOWDOWN_TO_DETECT = 0.05
"""A typical slowdown between two database releases. Reports state how many repetitions could detect a slowdown of this
size."""
_MAX_ADVISED_RUNS = 30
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


class ClientSize(NamedTuple):
    """A run's clients, and the processes, engine threads and connections per store that ran them; 0 if unknown."""

    clients: int = 0
    processes: int = 0
    threads: int = 0
    connections: int = 0

    @classmethod
    def from_summary(cls, run: Summary) -> ClientSize:
        threads = run.client_load.threads if run.engine == "native" and run.client_load else 0
        return cls(run.clients, max(1, len(run.load_generators)), threads, run.connections_per_store)


def unequal_clients_warning(runs: Sequence[ClientSize]) -> str:
    """Return a warning if runs differ in their processes, or in the threads or connections for equally many clients."""
    groups = [("processes (--workers)", [run.processes for run in runs])]
    for clients in sorted({run.clients for run in runs}):
        alike = [run for run in runs if run.clients == clients]
        groups.append(("engine threads (native.threads)", [run.threads for run in alike]))
        groups.append(("connections per store (tikv.conncount)", [run.connections for run in alike]))
    for what, counts in groups:
        if len(distinct := dict.fromkeys(filter(None, counts))) > 1:
            return f"the runs had {' and '.join(map(str, distinct))} {what}, so a change may be the client's"
    return ""


def unequal_loads_warning(runs: Iterable[tuple[str, bool]]) -> str:
    """Return a warning if only some runs had an ingested table. ``runs`` has each one's name, and whether it had."""
    listed = list(runs)
    names = [name for name, is_ingested in listed if is_ingested]
    if not 0 < len(names) < len(listed):
        return ""
    return f"only the table of {format_truncated_list(names)} was ingested, so its layout on disk and its caches differ"


def unequal_tls_warning(runs: Iterable[tuple[str, str]]) -> str:
    """Return a warning if only some runs used TLS. ``runs`` has each one's name, and ``on``, ``off`` or nothing."""
    listed = list(runs)
    if not {"on", "off"} <= {tls for _, tls in listed}:
        return ""
    names = format_truncated_list(dict.fromkeys(name for name, tls in listed if tls == "on"))
    return f"TLS was on in {names}, and off in other runs; it costs CPU time on the client and the server"


def is_limited_by_client(named: NamedReport) -> bool:
    """Return whether the client, rather than the database, was the bottleneck of a run."""
    run, capacity = named.measured_phase, named.document.capacity
    if capacity is not None:
        return capacity.limit is CapacityLimitReason.CLIENT
    if has_problem(run.problems, ProblemKind.DELAYED_BY_PYTHON):
        return True
    loads = [run.client_load, *(generator.load for generator in run.load_generators)]
    return not is_too_short_to_diagnose(run) and any(load is not None and load.is_limit for load in loads)


def describe_batches(batch_sizes: Iterable[int]) -> str:
    """Return a note on the units of compared runs, if the operations of any of them are batches."""
    if max(batch_sizes, default=1) == 1:
        return ""
    return "rates count records, but each latency is that of a whole batch"


def too_few_runs_warning(runs: int) -> str:
    """Return a warning if there are too few runs to measure the variance between them; otherwise an empty string."""
    if runs >= _MIN_RUNS_FOR_VARIANCE:
        return ""
    basis = "one run, the intervals rest" if runs == 1 else "two runs, the intervals rest mostly"
    return f"with {basis} on an assumption about how much runs differ"


def describe_min_detectable_regression(
    changes: Iterable[MetricChange], runs: int, latency: str = "", *, needs_reloads: bool = False
) -> str:
    """Return a sentence on how large a regression must be for these runs to detect it.

    The sentence also estimates the repetitions needed to detect a regression of 5 %.

    - ``changes``: the measured changes. Only those that are not statistically significant are used.
    - ``runs``: the number of runs of each build.
    - ``latency``: the percentile that ``changes`` refer to, such as ``p95``; empty for throughput.
    - ``needs_reloads``: whether all runs of each side share one load, which repetitions cannot average out.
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
    means = "--reload always and about" if needs_reloads else "about"
    text += f"; {_RELATIVE_SLOWDOWN_TO_DETECT:.0%} would need {means} {float(f'{needed:.2g}'):,.0f} repetitions"
    return text if needed <= _MAX_ADVISED_RUNS else f"{text}, so try longer runs or quieter machines"


def format_truncated_list(names: Iterable[str]) -> str:
    """Format the first few names: ``a, b, c, d and 2 more``."""
    distinct = list(dict.fromkeys(names))
    text = ", ".join(distinct[:_MAX_NAMES_SHOWN])
    if len(distinct) > _MAX_NAMES_SHOWN:
        text += f" and {len(distinct) - _MAX_NAMES_SHOWN} more"
    return text
