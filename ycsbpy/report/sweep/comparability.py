"""Decides which of several benchmarked configurations can be compared fairly.

They must run the same workload on the same amount of data, and differ in a setting that has an effect.
"""

from __future__ import annotations

import math
from functools import cached_property
from statistics import mode
from typing import TYPE_CHECKING

from ycsbpy.measure.sql_throughput import THROUGHPUT_TITLES
from ycsbpy.report.comparison.work import WorkDifference, find_work_difference
from ycsbpy.report.formatting.caveats import format_truncated_list, unequal_clients_warning
from ycsbpy.report.named_document import differing_settings
from ycsbpy.report.sweep.variants import (
    CHECKOUT_SETTING_NAME,
    SERVER_COLUMN_NAME,
    SIGNIFICANCE_LEVEL,
    WORKLOAD_SETTING_NAME,
    get_run_environment,
    variant_name,
)
from ycsbpy.statistics.comparison import (
    THROUGHPUT_METRIC_KEY,
    THROUGHPUT_P_VALUE_THRESHOLD,
    MetricChange,
    MetricWithUncertainty,
    PooledRunToRunVariance,
    compare,
)
from ycsbpy.statistics.pairing import remove_drift
from ycsbpy.wording import format_command

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ycsbpy.report.sweep.variants import SweepVariant

__all__ = [
    "ADDRESS_PROPERTY_SUFFIXES",
    "VariantComparer",
    "bonferroni_significance_level",
    "choose_side_setting",
    "compare_clients",
    "compare_work",
    "describe_sides",
    "describe_uncompared_servers",
    "find_equivalent_variants",
    "find_side_setting",
    "find_varied_server_setting",
    "group_by_workload_and_size",
    "has_one_load_each",
    "may_come_from_load",
    "pair_values",
    "pair_with_baseline_server",
    "server_choice",
    "side_setting_of",
    "throughput_metric_name",
]

_LATENCY_SIGNIFICANCE_LEVEL = 0.005
_MAX_EFFECT_OF_LOAD = 0.05
ADDRESS_PROPERTY_SUFFIXES = (".host", ".hostaddr", ".port", ".socket", ".url", ".addr", ".instances", ".endpoints")


def group_by_workload_and_size(variants: Sequence[SweepVariant]) -> list[list[SweepVariant]]:
    """Group the tested configurations, so that each group was set to run the same workload on the same data."""
    settings = [get_run_environment(variant.points[-1]).work.settings for variant in variants]
    names = differing_settings(settings)
    groups: dict[object, list[SweepVariant]] = {}
    for variant, each in zip(variants, settings, strict=True):
        groups.setdefault((variant.values.get(WORKLOAD_SETTING_NAME), *map(each.get, names)), []).append(variant)
    return list(groups.values())


def compare_work(old: SweepVariant, new: SweepVariant) -> WorkDifference | None:
    return find_work_difference(*([get_run_environment(run).work for run in side.points] for side in (old, new)))


def compare_clients(old: SweepVariant, new: SweepVariant) -> str:
    return unequal_clients_warning([get_run_environment(run).client_size for run in (*old.points, *new.points)])


def has_one_load_each(old: SweepVariant, new: SweepVariant) -> bool:
    """Whether each variant made all its runs on one load, and not on the same load as the other."""
    first, second = ({get_run_environment(run).table for run in side.points} - {""} for side in (old, new))
    server = find_varied_server_setting([old.values, new.values])
    return len(first) == len(second) == 1 and (first != second or (bool(server) and not server.startswith("env.")))


def may_come_from_load(old: SweepVariant, new: SweepVariant, change: MetricChange) -> bool:
    """Whether a proven change is so small that two equal loads may differ as much."""
    return 0 < max(change.low, -change.high) < _MAX_EFFECT_OF_LOAD and has_one_load_each(old, new)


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


def choose_side_setting(values: Sequence[Mapping[str, str]], *, is_interleaved: bool) -> str:
    """Return the setting whose values a new sweep compares: the first one that can select a server. Empty if none can.

    Checkouts come first in any place, because they are always versions of the same code. If the settings select no
    server, an interleaved sweep compares the only one that it varies.
    """
    varied = differing_settings(values)
    if CHECKOUT_SETTING_NAME in varied:
        return CHECKOUT_SETTING_NAME
    servers = (name for name in values[0] if name in varied and (_is_address(name) or name.startswith("env.")))
    return next(servers, varied[0] if is_interleaved and len(varied) == 1 else "")


def side_setting_of(variants: Sequence[SweepVariant]) -> str:
    """Return the setting whose values are compared: that of the variants' sweep, or else one that selects a server."""
    chosen = (each._side_setting for each in variants)  # noqa: SLF001  ours
    return next(chosen, "") or find_varied_server_setting([each.values for each in variants])


def describe_sides(setting: str, values: Iterable[str]) -> str:
    """Say what a sweep compares, as in ``comparing by env.build: new against old``."""
    baseline, *others = dict.fromkeys(values)
    return f"comparing by {setting}: {format_truncated_list(others)} against {baseline}"


def describe_uncompared_servers(values: Sequence[Mapping[str, str]], side: str) -> str:
    """Return a warning for a gate if a varied address or database only adds rows; empty if none does."""
    name = next((name for name in differing_settings(values) if _is_address(name) and name != side), "")
    if not name:
        return ""
    order = list(values[0])
    can_lead = side != CHECKOUT_SETTING_NAME and order.index(name) > order.index(side)
    advice = f"put {format_command('--vary', name)} first" if can_lead else f"do not vary {side}"
    return f"the gates compare the values of {side}, not those of {name}; to compare those, {advice}"


def find_varied_server_setting(values: Sequence[Mapping[str, str]]) -> str:
    """Return a setting that switches between servers, whatever the settings' order; empty if there is none."""
    varied = differing_settings(values)
    names = sorted(filter(_is_address, varied), key=lambda name: name != CHECKOUT_SETTING_NAME)
    names += [name for name in varied if name.startswith("env.")]  # --before may install each version in turn
    return next(iter(names), "")


def find_side_setting(values: Sequence[Mapping[str, str]]) -> str:
    """Return the setting whose values took turns in an interleaved sweep that has not stored it."""
    varied = differing_settings(values)
    return find_varied_server_setting(values) or (varied[0] if len(varied) == 1 else "")


def server_choice(values: Mapping[str, str]) -> tuple[str, ...]:
    """Return those of a variant's values that may select another server, or make ``--before`` install one."""
    return tuple(
        value
        for name, value in values.items()
        if _is_address(name) or name in ("file", "label") or name.startswith("env.")
    )


def _is_address(name: str) -> bool:
    return name in ("database", SERVER_COLUMN_NAME, CHECKOUT_SETTING_NAME) or name.endswith(
        (".pd", *ADDRESS_PROPERTY_SUFFIXES)
    )


def pair_with_baseline_server(
    variants: Sequence[SweepVariant], variable: str = ""
) -> list[tuple[SweepVariant, SweepVariant]]:
    """Return (baseline, other) pairs of configurations that differ only in the server, or in ``variable``.

    The server of the first configuration is the baseline.
    """
    pairs = pair_values([each.values for each in variants], variable or side_setting_of(variants))
    return [(variants[old], variants[new]) for old, new in pairs]


def pair_values(values: Sequence[Mapping[str, str]], variable: str) -> list[tuple[int, int]]:
    """Return the positions of each variant's baseline and of the variant, which differ only in ``variable``."""
    if not variable:
        return []
    by_name, baseline = {variant_name(each): index for index, each in enumerate(values)}, values[0][variable]
    pairs = [(by_name.get(variant_name({**each, variable: baseline}), new), new) for new, each in enumerate(values)]
    return [(old, new) for old, new in pairs if old != new]


def bonferroni_significance_level(variants: Sequence[SweepVariant], metric: str) -> float:
    """Return the p-value threshold for a difference in ``metric`` between two servers.

    The threshold is divided by the number of such comparisons among ``variants`` (Bonferroni's correction).
    """
    level = THROUGHPUT_P_VALUE_THRESHOLD if metric in (THROUGHPUT_METRIC_KEY, "tpmc") else _LATENCY_SIGNIFICANCE_LEVEL
    return level / pairs if (pairs := len(pair_with_baseline_server(variants))) else SIGNIFICANCE_LEVEL


class VariantComparer:
    """Tests one metric for differences between a sweep's variants, with the noise pooled over all of them.

    Variants that ran back to back in every round are compared without the drift that they shared.
    """

    def __init__(self, variants: Sequence[SweepVariant], metric: str) -> None:
        self._metric, self._server = metric, side_setting_of(variants)
        self._variants = [each for each in variants if not each.failures]
        self._paired: dict[str, list[MetricWithUncertainty]] = {}
        if blocks := self._find_blocks():
            runs, freedom = remove_drift([[each.estimates(metric) for each in block] for block in blocks])
            for block, sides in zip(blocks, runs, strict=True):
                self._paired.update(zip((each.name for each in block), sides, strict=True))
            self._paired_noise = self._pool(self._paired, freedom)

    def compare(self, old: SweepVariant, new: SweepVariant, level: float) -> MetricChange:
        if {old.name, new.name} <= self._paired.keys() and _block_ids(old) == _block_ids(new):
            sides, noise = [self._paired[old.name], self._paired[new.name]], self._paired_noise
        else:
            sides, noise = [old.estimates(self._metric), new.estimates(self._metric)], self._noise
        if not new.points[0].capacity:  # a client-limited run gets a closed interval too, and its own verdict
            sides = [[run._replace(at_least=False) for run in side] for side in sides]
        is_rate = self._metric == THROUGHPUT_METRIC_KEY or self._metric in THROUGHPUT_TITLES
        return compare(sides[0], sides[1], level, more_is_faster=is_rate, shared=noise)

    @cached_property
    def _noise(self) -> PooledRunToRunVariance:
        return self._pool({each.name: each.estimates(self._metric) for each in self._variants})

    def _find_blocks(self) -> list[list[SweepVariant]]:
        blocks: dict[tuple[str, ...], list[SweepVariant]] = {}
        for variant in self._variants:
            ids = _block_ids(variant)
            if all(ids) and sum(math.isfinite(run.error) for run in variant.estimates(self._metric)) == len(ids) > 1:
                blocks.setdefault(ids, []).append(variant)
        shapes = {ids: (len(ids), len(block)) for ids, block in blocks.items() if len(block) > 1}
        usual = mode(shapes.values()) if shapes else None
        return [blocks[ids] for ids in shapes if shapes[ids] == usual]

    def _pool(self, runs: Mapping[str, list[MetricWithUncertainty]], freedom: float = 1.0) -> PooledRunToRunVariance:
        rows: dict[str, list[list[MetricWithUncertainty]]] = {}
        for each in self._variants:
            rows.setdefault(variant_name({**each.values, self._server: ""}), []).append(runs.get(each.name, []))
        return PooledRunToRunVariance(rows.values(), freedom)


def _block_ids(variant: SweepVariant) -> tuple[str, ...]:
    return tuple(get_run_environment(run).block for run in variant.points)


def throughput_metric_name(variants: Sequence[SweepVariant]) -> str:
    """Choose the throughput metric: ``tpmc`` if all results have it, or else ``rate`` (operations per second)."""
    return "tpmc" if {"tpmc" in each.figures for each in variants if each.figures} == {True} else THROUGHPUT_METRIC_KEY
