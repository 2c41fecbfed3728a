"""Decides which of several benchmarked configurations can be compared fairly.

They must run the same workload on the same amount of data, and differ in a setting that has an effect.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.config.properties import names_with_role
from ycsbpy.config.property_class import Role
from ycsbpy.report.formatting.caveats import hit_ratio_mismatch_warning
from ycsbpy.report.named_document import differing_settings
from ycsbpy.report.sweep.variants import (
    SERVER_COLUMN_NAME,
    SIGNIFICANCE_LEVEL,
    WORKLOAD_SETTING_NAME,
    get_run_environment,
    has_sql_changed_between_runs,
    variant_name,
)
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY, THROUGHPUT_P_VALUE_THRESHOLD, PooledRunToRunVariance

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.report.sweep.variants import SweepVariant

__all__ = [
    "bonferroni_significance_level",
    "describe_workload_mismatch",
    "estimate_run_to_run_variance",
    "find_equivalent_variants",
    "find_varied_server_setting",
    "group_by_workload_and_size",
    "pair_with_baseline_server",
    "throughput_metric_name",
]

_LATENCY_SIGNIFICANCE_LEVEL = 0.005
_WORKLOAD_DEFINING_PROPERTIES = {"command", *names_with_role(Role.KEYS, Role.RECORDS, Role.LOAD, Role.WORK)}


def group_by_workload_and_size(variants: Sequence[SweepVariant]) -> list[list[SweepVariant]]:
    """Group the tested configurations, so that each group ran the same workload on the same amount of data."""
    points = [variant.points[-1] for variant in variants]
    defining = _WORKLOAD_DEFINING_PROPERTIES.union(
        *(get_run_environment(point).params_affecting_workload for point in points)
    )
    used = [
        {name: text for name, text in point.settings.items() if name not in get_run_environment(point).unused_settings}
        for point in points
    ]
    names = differing_settings(used)
    names = [name for name in names if name in defining or name.startswith("weight.")]
    groups: dict[object, list[SweepVariant]] = {}
    for variant, point in zip(variants, points, strict=True):
        values = (
            (name, point.settings.get(name)) for name in names if name not in get_run_environment(point).unused_settings
        )
        groups.setdefault((variant.values.get(WORKLOAD_SETTING_NAME), *values), []).append(variant)
    return list(groups.values())


def describe_workload_mismatch(variants: Sequence[SweepVariant]) -> str:
    """Explain why these runs of one workload cannot be compared fairly; empty if they can.

    The possible reasons are different SQL, and different rates of "row not found" results.
    """
    if has_sql_changed_between_runs(variants):
        return "the runs sent different statements"
    return hit_ratio_mismatch_warning(
        [get_run_environment(point).hit_ratio for point in each.points] for each in variants
    )


def find_equivalent_variants(variants: Sequence[SweepVariant]) -> dict[str, str]:
    """Find the tested configurations that differ from another one only in settings that had no effect.

    Return a mapping from each such configuration's name to an explanation.
    """
    points = {variant.name: (variant, point) for variant in variants for point in variant.points if point.figures}
    reasons = {
        name: text for _, point in points.values() for name, text in get_run_environment(point).unused_settings.items()
    }
    groups: dict[object, dict[str, dict[str, str]]] = {}
    for variant, point in points.values():
        info, settings = get_run_environment(point), {**variant.values, **point.settings}
        settings.pop("file", None)  # the properties in the file are among the settings
        # A run reports an unused setting only if the user set it. For defaults, rely on the other runs.
        ignored = info.unused_settings.keys() | (reasons.keys() - info.properties.keys())
        effective = frozenset(item for item in settings.items() if item[0] not in ignored)
        groups.setdefault((point.subject and point.subject.database, effective), {})[variant.name] = settings
    found: dict[str, str] = {}
    for group in groups.values():
        if names := differing_settings(list(group.values())):
            found |= dict.fromkeys(group, "; ".join(f"{name} has no effect ({reasons[name]})" for name in names))
    return found


def find_varied_server_setting(variants: Sequence[SweepVariant]) -> str:
    """Return the sweep parameter that switches between servers, such as ``database``; empty if there is none."""
    varied = differing_settings([variant.values for variant in variants])
    names = [
        name for name in varied if name in ("database", SERVER_COLUMN_NAME) or name.endswith((".pd", ".host", ".port"))
    ]
    names += [name for name in varied if name.startswith("env.")]  # --before may install each version in turn
    return next(iter(names), "")


def pair_with_baseline_server(variants: Sequence[SweepVariant]) -> list[tuple[SweepVariant, SweepVariant]]:
    """Return (baseline, other) pairs of configurations that differ only in the server.

    The server of the first configuration is the baseline.
    """
    if not (variable := find_varied_server_setting(variants)):
        return []
    by_name, baseline = {each.name: each for each in variants}, {variable: variants[0].values[variable]}
    pairs = [(by_name.get(variant_name({**new.values, **baseline}), new), new) for new in variants]
    return [(old, new) for old, new in pairs if old is not new]


def bonferroni_significance_level(variants: Sequence[SweepVariant], metric: str) -> float:
    """Return the p-value threshold for a difference in ``metric`` between two servers.

    The threshold is divided by the number of such comparisons among ``variants`` (Bonferroni's correction).
    """
    level = THROUGHPUT_P_VALUE_THRESHOLD if metric in (THROUGHPUT_METRIC_KEY, "tpmc") else _LATENCY_SIGNIFICANCE_LEVEL
    return level / pairs if (pairs := len(pair_with_baseline_server(variants))) else SIGNIFICANCE_LEVEL


def estimate_run_to_run_variance(variants: Sequence[SweepVariant], metric: str) -> PooledRunToRunVariance:
    """Estimate how much a metric varies between repeated runs, pooled over all tested configurations."""
    variable = find_varied_server_setting(variants)
    rows: dict[str, list[SweepVariant]] = {}
    for variant in variants:
        rows.setdefault(variant_name({**variant.values, variable: ""}), []).append(variant)
    return PooledRunToRunVariance(
        [each.estimates(metric) for each in row if not each.failures] for row in rows.values()
    )


def throughput_metric_name(variants: Sequence[SweepVariant]) -> str:
    """Choose the throughput metric: ``tpmc`` if all results have it, or else ``rate`` (operations per second)."""
    return "tpmc" if {"tpmc" in each.figures for each in variants if each.figures} == {True} else THROUGHPUT_METRIC_KEY
