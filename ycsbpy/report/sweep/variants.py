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

WORKLOAD_SETTING_NAME = "workload"
CHECKOUT_SETTING_NAME = "go-ycsb"
SERVER_COLUMN_NAME = "server"
"""The name shown for a sweep's ``database`` setting once its URLs are replaced by names such as ``MariaDB 10.11``."""
ADDRESS_PROPERTY_SUFFIXES = (".host", ".hostaddr", ".port", ".socket", ".url", ".addr", ".instances", ".endpoints")
LOAD_SETTINGS = {"target": "target rate", "threadcount": "number of clients"}
"""The settings that say how hard a database is driven, and what they are called."""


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


def is_address(name: str) -> bool:
    """Whether a setting selects a database, or a build of one."""
    names = ("database", SERVER_COLUMN_NAME, CHECKOUT_SETTING_NAME)
    return name in names or name.endswith((".pd", *ADDRESS_PROPERTY_SUFFIXES))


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
    groups: dict[tuple[str, ...], list[Run]] = {}
    for point in points:
        key = tuple(point.label if name == "label" else point.settings.get(name, "") for name in names)
        groups.setdefault(key, []).append(point)
    values = _name_groups(list(groups.values()))
    order: dict[tuple[str, str], tuple[float, int]] = {}  # numbers by their size, and texts as they first appear
    for name, text in (item for each in values for item in each.items()):
        order.setdefault((name, text), (_number_or_zero(text), len(order)))
    variants = (SweepVariant(each, tuple(runs)) for each, runs in zip(values, groups.values(), strict=True))
    return tuple(sorted(variants, key=lambda variant: [order[item] for item in variant.values.items()]))


def _name_groups(groups: Sequence[Sequence[Run]]) -> list[dict[str, str]]:
    """Return the few settings that tell groups of runs apart. The database, the clients and the rate always count."""
    settings = [_describe_group(group) for group in groups]
    differing = differing_settings(settings)

    def count(names: Sequence[str]) -> int:
        return len({tuple(each.get(name, "") for name in names) for each in settings})

    def needed(names: Sequence[str], beside: Sequence[str]) -> list[str]:
        """Drop each name that the others make superfluous, beginning with the first."""
        left = list(names)
        for name in names:
            if count([*beside, *(other for other in left if other != name)]) == count([*beside, *names]):
                left.remove(name)
        return left

    of_servers = [name for name in differing if name == "cluster" or is_address(name)]
    kept = needed(sorted(of_servers, key=lambda name: name == "database"), ())
    kept += [name for name in differing if name in LOAD_SETTINGS]
    if "label" in differing and not all(group[0].block and "=" in group[0].label for group in groups):
        kept.insert(0, "label")  # the user's; that of a sweep only repeats its settings
    others = [name for name in differing if name not in (*of_servers, *kept)]
    others.sort(key=lambda name: (name != "label", name in ("command", WORKLOAD_SETTING_NAME)))
    names = [*needed(others, kept), *kept]
    return [{name: each.get(name) or "unset" for name in names} for each in settings]


def _describe_group(runs: Sequence[Run]) -> dict[str, str]:
    """Return the settings of equal runs, with their database, the letter of their workload, and their label."""
    first = runs[0]
    settings = {"database": first.database, **first.settings}
    if first.subject and first.subject.workload_name:
        settings[WORKLOAD_SETTING_NAME] = first.subject.workload_name
    return settings | ({"label": first.label} if all(run.label == first.label for run in runs) else {})


def _number_or_zero(text: str) -> float:
    return float(text) if text.replace(".", "", 1).isdecimal() else 0.0
