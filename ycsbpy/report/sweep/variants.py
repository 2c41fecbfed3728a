"""Groups the runs that have equal settings, and combines their metrics. Each group is called a variant."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import TYPE_CHECKING

from ycsbpy.config.properties import PROPERTIES
from ycsbpy.errors import ObjectiveMissed, RunError
from ycsbpy.measure.capacity import CapacityLimitReason
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem
from ycsbpy.measure.sql_throughput import THROUGHPUT_TITLES
from ycsbpy.ops import TOTAL
from ycsbpy.report.formatting.caveats import is_limited_by_client
from ycsbpy.report.formatting.diagnosis import is_too_short_to_diagnose
from ycsbpy.report.formatting.report_title import ReportTitle
from ycsbpy.report.named_document import differing_settings
from ycsbpy.report.sweep.run_info import RunEnvironment
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY, combine_estimates
from ycsbpy.wording import format_latency, format_rate

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.measure.capacity import CapacitySearchResult
    from ycsbpy.report.document import Document
    from ycsbpy.report.named_document import NamedReport
    from ycsbpy.statistics.comparison import IntervalEstimate, MetricWithUncertainty

__all__ = [
    "CHECKOUT_SETTING_NAME",
    "PERCENTILES",
    "SERVER_COLUMN_NAME",
    "SIGNIFICANCE_LEVEL",
    "WORKLOAD_SETTING_NAME",
    "SweepRunResult",
    "SweepVariant",
    "format_metric",
    "get_run_environment",
    "group_runs_by_settings",
    "rate_unit",
    "variant_name",
]

WORKLOAD_SETTING_NAME = "workload"
CHECKOUT_SETTING_NAME = "go-ycsb"
SERVER_COLUMN_NAME = "server"
"""The name shown for a sweep's ``database`` setting once its URLs are replaced by names such as ``MariaDB 10.11``."""
PERCENTILES = (50.0, 99.0, 99.9)
SIGNIFICANCE_LEVEL = 0.05
_BOTTLENECK_LABEL_BY_STOP_REASON = {
    CapacityLimitReason.CLIENT: "This client",
    CapacityLimitReason.MAX_RATE: "--max-rate",
}


@dataclass(frozen=True, slots=True)
class SweepRunResult:
    """A compact summary of one run's report, so that hundreds of runs fit into memory.

    - ``file``: the report's path.
    - ``failure``: the worst problem that made the run fail, if any.
    - ``figures``: the metrics, such as ``rate`` and ``READ.p99``. Empty after any failure other than a missed SLO.
    - ``errors``: the number of operations that failed or have an unknown outcome.
    - ``settings``: the properties that can affect the results.
    - ``started_s``, ``target``: the run's Unix start time and its target rate.
    - ``subject``: the workload, database and client count, for titles.
    - ``capacity``: the result of a search for the maximum throughput, if the run was one.
    - ``is_embedded``: whether the database was ycsbpy's built-in test cluster.
    - ``is_private``: whether files with this result should be readable only by their owner.
    """

    file: str
    failure: Problem | None = None
    figures: Mapping[str, MetricWithUncertainty] = field(default_factory=dict)
    label: str = ""
    started_s: float = 0.0
    settings: Mapping[str, str] = field(default_factory=dict, repr=False)
    errors: int = 0
    target: float | None = None
    limit: str = ""
    """The run's bottleneck in a few words. ``why`` has the evidence."""
    why: str = ""
    warnings: tuple[Problem, ...] = ()
    capacity: CapacitySearchResult | None = None
    is_embedded: bool = False
    is_private: bool = False
    subject: ReportTitle | None = field(default=None, repr=False)
    _ycsbpy_build_id: tuple[str, ...] = field(default=(), repr=False)
    """The ycsbpy version and its known property names, used to detect runs made by different builds.

    The names are included because two builds with the same version can have different properties.
    """
    _run_info: RunEnvironment = field(default_factory=RunEnvironment, repr=False)
    limit_rule: str = field(default="", repr=False)
    """The diagnosis rule that found the bottleneck, if any."""

    @classmethod
    def from_report(cls, named: NamedReport) -> SweepRunResult:
        """Extract a run's metrics, settings and bottleneck from its full report."""
        document, failure = named.document, named.failure
        cluster = "embedded" if document.is_embedded else document.cluster.get("pd", document.database)
        if failure is None and not named.has_metrics:
            failure = make_problem(ProblemKind.FAILED, "nothing succeeded", RunError.exit_code)
        point = cls(
            file=named.name,
            failure=failure,
            label=named.label,
            started_s=named.start_unix_time_s,
            settings={**named.settings, "command": document.command, "cluster": cluster},
            errors=sum(run.accounting.failed + run.accounting.unknown for run in document.phases[-1:]),
            warnings=tuple(problem for problem in document.headlines if not problem.exit_code),
            capacity=document.capacity,
            is_embedded=document.is_embedded,
            is_private=document.is_private,
            subject=ReportTitle.from_document(document),
            _ycsbpy_build_id=_identify_ycsbpy_build(document),
            _run_info=RunEnvironment.from_report(named),
        )
        if not named.has_metrics or (failure and failure.exit_code != ObjectiveMissed.exit_code):
            return point
        figures = {THROUGHPUT_METRIC_KEY: named.estimate_throughput()}
        has_its_rate = point.capacity is None and named.measured_phase.target and not named.has_missed_target_rate
        if point._run_info.is_limited_by_client and not has_its_rate:
            figures[THROUGHPUT_METRIC_KEY] = figures[THROUGHPUT_METRIC_KEY]._replace(at_least=True)
        for kind in (TOTAL, *sorted(named.successful_operation_names)):
            found = named.estimate_percentiles(kind, PERCENTILES, SIGNIFICANCE_LEVEL)
            figures |= {f"{kind}.p{rank:g}".removeprefix(f"{TOTAL}."): found[rank] for rank in PERCENTILES}
        figures |= named.estimate_overall_metrics(SIGNIFICANCE_LEVEL)
        limit, rule = _find_bottleneck(named)
        why = " ".join(map(str, named.measured_phase.findings))
        return replace(
            point,
            figures=figures,
            target=None if point.capacity else named.measured_phase.target,
            limit=limit,
            why=why,
            limit_rule=rule,
        )


def get_run_environment(run: SweepRunResult) -> RunEnvironment:
    """Return a run's client environment and server settings. This accessor keeps them out of the public API."""
    return run._run_info  # noqa: SLF001


def _identify_ycsbpy_build(document: Document) -> tuple[str, ...]:
    common = (entry for entry in PROPERTIES if not entry.ignored and not entry.extensible)  # a driver may replace one
    known = [entry.name for entry in common if entry.name in document.everything]
    return (str(document.environment.get("versions", {}).get("ycsbpy")), *known)


def _find_bottleneck(named: NamedReport) -> tuple[str, str]:
    """Return a run's bottleneck in a few words, and the diagnosis rule that found it, if any."""
    run, capacity = named.measured_phase, named.document.capacity
    if capacity is not None and capacity.limit in _BOTTLENECK_LABEL_BY_STOP_REASON:
        return _BOTTLENECK_LABEL_BY_STOP_REASON[capacity.limit], ""
    if is_limited_by_client(named):
        return next((each.title for each in run.findings if each.rule == "client_cpu"), "This client"), ""
    if run.findings:
        return run.findings[0].title, run.findings[0].rule
    if capacity is not None:
        return capacity.objective, ""
    if run.target and not named.has_missed_target_rate:
        return "The target rate", ""
    limit = "too short to tell" if is_too_short_to_diagnose(run) else "unknown"
    return limit, ""


@dataclass(frozen=True)
class SweepVariant:
    """The results for one combination of a sweep's varied settings.

    ``values`` has the settings, and ``points`` has the result of each repetition. ``missing`` counts the repetitions
    that have not run yet.
    """

    values: Mapping[str, str]
    points: tuple[SweepRunResult, ...]
    missing: int = 0
    _side_setting: str = field(default="", kw_only=True, repr=False, compare=False)
    """The setting whose values the sweep compares; empty if no sweep has chosen one."""

    @property
    def name(self) -> str:
        return variant_name(self.values)

    @property
    def failures(self) -> list[Problem]:
        return [point.failure for point in self.points if point.failure]

    @property
    def limit(self) -> str:
        """The most frequent bottleneck among the runs of this configuration, in a few words."""
        counts = Counter(each.limit for each in self.points if each.limit)
        return max(counts, key=lambda limit: counts[limit], default="")

    @property
    def limit_rule(self) -> str:
        """The identifier of this configuration's most frequent bottleneck, such as ``few_clients``, or an empty
        string."""
        return next((each.limit_rule for each in self.points if each.limit == self.limit), "")

    @cached_property
    def figures(self) -> dict[str, IntervalEstimate]:
        """The metrics of this configuration, combined over its runs, with 95 % confidence intervals.

        Latencies are in nanoseconds.
        """
        names = dict.fromkeys(name for point in self.points for name in point.figures)
        # Old reports.
        partial = {
            name for name in THROUGHPUT_TITLES if len(self.estimates(name)) < len(self.estimates(THROUGHPUT_METRIC_KEY))
        }
        return {
            name: combine_estimates(self.estimates(name), SIGNIFICANCE_LEVEL) for name in names if name not in partial
        }

    def estimates(self, name: str) -> list[MetricWithUncertainty]:
        """Return the named metric of each run that has it."""
        return [point.figures[name] for point in self.points if name in point.figures]


def rate_unit(variants: Sequence[SweepVariant]) -> str:
    """Return what the rates of these variants count: ``records`` if any of them has batches, and otherwise ``ops``."""
    sizes = (get_run_environment(point).work.batch_size for variant in variants for point in variant.points)
    return "records" if max(sizes, default=1) > 1 else "ops"


def format_metric(name: str, value: float) -> str:
    """Format the value of a throughput or a latency for a table."""
    return format_rate(value) if name == THROUGHPUT_METRIC_KEY or name in THROUGHPUT_TITLES else format_latency(value)


def variant_name(values: Mapping[str, str]) -> str:
    """Build a configuration's display name from its settings, such as ``workload=a threadcount=8``."""
    words = (value if name in ("label", SERVER_COLUMN_NAME) else f"{name}={value}" for name, value in values.items())
    return " ".join(words) or "all runs"


def group_runs_by_settings(points: Sequence[SweepRunResult]) -> tuple[SweepVariant, ...]:
    """Group the runs that have equal settings.

    If every run label is used at least twice, as with three ``before`` and three ``after`` runs, the groups are also
    split by label. Otherwise the labels probably just identify single runs, such as nightly builds.
    """
    points = sorted(points, key=lambda point: point.started_s)
    names = differing_settings([point.settings for point in points])
    if min(Counter(point.label for point in points).values()) > 1:
        names.append("label")

    def groups(by: Sequence[str]) -> dict[tuple[str, ...], list[SweepRunResult]]:
        found: dict[tuple[str, ...], list[SweepRunResult]] = {}
        for point in points:
            values = (point.label if name == "label" else point.settings.get(name, "") for name in by)
            found.setdefault(tuple(value or "unset" for value in values), []).append(point)
        return found

    count = len(groups(names))
    has_labels = all(point.label for point in points) and len(groups(["label"])) == len(groups([*names, "label"]))
    # Keep only the settings that distinguish the variants, preferring the command and the workload.
    for name in sorted(names, key=lambda name: name in ("command", WORKLOAD_SETTING_NAME)):
        if len(groups(fewer := [other for other in names if other != name])) == count:
            names = fewer
    if has_labels and len(groups(["label"])) == count > 1:
        names = ["label"]
    runs = groups(names)
    in_order = sorted(runs, key=lambda values: [_number_or_zero(value) for value in values])
    return tuple(SweepVariant(dict(zip(names, values, strict=True)), tuple(runs[values])) for values in in_order)


def _number_or_zero(text: str) -> float:
    return float(text) if text.replace(".", "", 1).isdecimal() else 0.0
