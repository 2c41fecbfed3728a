"""Groups the runs that have equal settings, and combines their metrics. Each group is called a variant."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import TYPE_CHECKING

from ycsbpy.comparison.settings import differing_settings
from ycsbpy.measure.sql_throughput import THROUGHPUT_TITLES
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY, combine_estimates
from ycsbpy.wording import format_latency, format_rate

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.comparison.run import Run
    from ycsbpy.measure.problems import Problem
    from ycsbpy.statistics.comparison import IntervalEstimate, MetricWithUncertainty

__all__ = [
    "CHECKOUT_SETTING_NAME",
    "SERVER_COLUMN_NAME",
    "WORKLOAD_SETTING_NAME",
    "SweepVariant",
    "format_metric",
    "group_runs_by_settings",
    "named_runs",
    "rate_unit",
    "variant_name",
]

WORKLOAD_SETTING_NAME = "workload"
CHECKOUT_SETTING_NAME = "go-ycsb"
SERVER_COLUMN_NAME = "server"
"""The name shown for a sweep's ``database`` setting once its URLs are replaced by names such as ``MariaDB 10.11``."""


@dataclass(frozen=True)
class SweepVariant:
    """The results for one combination of a sweep's varied settings.

    ``values`` has the settings, and ``points`` has the result of each repetition. ``missing`` counts the repetitions
    that have not run yet.
    """

    values: Mapping[str, str]
    points: tuple[Run, ...]
    missing: int = 0
    _side_setting: str = field(default="", kw_only=True, repr=False, compare=False)
    """The setting whose values the sweep compares; empty if no sweep has chosen one."""

    @property
    def name(self) -> str:
        return variant_name(self.values)

    @cached_property
    def _runs(self) -> tuple[Run, ...]:
        return tuple(replace(point, file=self.name) for point in self.points)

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
        return {name: combine_estimates(self.estimates(name)) for name in names if name not in partial}

    def estimates(self, name: str) -> list[MetricWithUncertainty]:
        """Return the named metric of each run that has it."""
        return [point.figures[name] for point in self.points if name in point.figures]


def named_runs(variant: SweepVariant) -> tuple[Run, ...]:
    """Return a variant's runs with its name in place of their files, so that comparisons and caveats name it."""
    return variant._runs  # noqa: SLF001  this module


def rate_unit(variants: Sequence[SweepVariant]) -> str:
    """Return what the rates of these variants count: ``records`` if any of them has batches, and otherwise ``ops``."""
    sizes = (point.work.batch_size for variant in variants for point in variant.points)
    return "records" if max(sizes, default=1) > 1 else "ops"


def format_metric(name: str, value: float) -> str:
    """Format the value of a throughput or a latency for a table."""
    return format_rate(value) if name == THROUGHPUT_METRIC_KEY or name in THROUGHPUT_TITLES else format_latency(value)


def variant_name(values: Mapping[str, str]) -> str:
    """Build a configuration's display name from its settings, such as ``workload=a threadcount=8``."""
    words = (value if name in ("label", SERVER_COLUMN_NAME) else f"{name}={value}" for name, value in values.items())
    return " ".join(words) or "all runs"


def group_runs_by_settings(points: Sequence[Run]) -> tuple[SweepVariant, ...]:
    """Group the runs that have equal settings.

    If every run label is used at least twice, as with three ``before`` and three ``after`` runs, the groups are also
    split by label. Otherwise the labels probably just identify single runs, such as nightly builds.
    """
    points = sorted((point.without_failed_figures() for point in points), key=lambda point: point.started_s)
    names = differing_settings([point.settings for point in points])
    if min(Counter(point.label for point in points).values()) > 1:
        names.append("label")

    def groups(by: Sequence[str]) -> dict[tuple[str, ...], list[Run]]:
        found: dict[tuple[str, ...], list[Run]] = {}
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
