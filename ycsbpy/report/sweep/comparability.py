"""Decides which of several benchmarked configurations can be compared fairly.

They must run the same workload on the same amount of data, and differ in a setting that has an effect.
"""

from typing import TYPE_CHECKING

from ycsbpy.comparison.settings import differing_settings
from ycsbpy.errors import UsageError
from ycsbpy.report.sweep.variants import (
    CHECKOUT_SETTING_NAME,
    WORKLOAD_SETTING_NAME,
    is_address,
    variant_name,
)
from ycsbpy.statistics.comparison import (
    THROUGHPUT_METRIC_KEY,
)
from ycsbpy.wording import format_command, format_truncated_list

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ycsbpy.report.sweep.variants import SweepVariant
    from ycsbpy.statistics.comparison import MetricChange

_MAX_EFFECT_OF_LOAD = 0.05


def group_by_workload_and_size(variants: Sequence[SweepVariant]) -> list[list[SweepVariant]]:
    """Group the tested configurations, so that each group was set to run the same workload on the same data."""
    settings = [variant.points[-1].work.settings for variant in variants]
    names = differing_settings(settings)
    groups: dict[object, list[SweepVariant]] = {}
    for variant, each in zip(variants, settings, strict=True):
        groups.setdefault((variant.values.get(WORKLOAD_SETTING_NAME), *map(each.get, names)), []).append(variant)
    return list(groups.values())


def has_one_load_each(old: SweepVariant, new: SweepVariant) -> bool:
    """Whether each variant made all its runs on one load, and not on the same load as the other."""
    first, second = ({run.table for run in side.points} - {""} for side in (old, new))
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
    reasons = {name: text for _, point in points.values() for name, text in point.unused_settings.items()}
    groups: dict[object, dict[str, dict[str, str]]] = {}
    for variant, point in points.values():
        settings = {**variant.values, **point.settings}
        settings.pop("file", None)  # the properties in the file are among the settings
        # A run reports an unused setting only if the user set it. For defaults, rely on the other runs.
        ignored = point.unused_settings.keys() | (reasons.keys() - point.properties.keys())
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
    servers = (name for name in values[0] if name in varied and (is_address(name) or name.startswith("env.")))
    return next(servers, varied[0] if is_interleaved and len(varied) == 1 else "")


def side_setting_of(variants: Sequence[SweepVariant]) -> str:
    """Return the setting whose values are compared: that of the variants' sweep, or else one that selects a server."""
    chosen = (each._side_setting for each in variants)  # noqa: SLF001  ours
    return next(chosen, "") or find_varied_server_setting([each.values for each in variants])


def describe_sides(setting: str, values: Iterable[str]) -> str:
    """Say what a sweep compares, as in ``comparing by env.build: new against old``."""
    baseline, *others = dict.fromkeys(values)
    return f"comparing by {setting}: {format_truncated_list(others)} against {baseline}"


def check_gate_sees_all_servers(values: Sequence[Mapping[str, str]], side: str) -> None:
    """Raise ``UsageError`` if a varied address or database only adds rows, so that a gate would never compare it."""
    if name := next((name for name in differing_settings(values) if is_address(name) and name != side), ""):
        order = list(values[0])
        can_lead = side != CHECKOUT_SETTING_NAME and order.index(name) > order.index(side)
        advice = f"put {format_command('--vary', name)} first" if can_lead else f"do not vary {side}"
        raise UsageError(
            f"--fail-on would compare the values of {side}, not those of {name}; to compare those, {advice}, and "
            f"otherwise run a sweep for each {name}"
        )


def find_varied_server_setting(values: Sequence[Mapping[str, str]]) -> str:
    """Return a setting that switches between servers, whatever the settings' order; empty if there is none."""
    varied = differing_settings(values)
    names = sorted(filter(is_address, varied), key=lambda name: name != CHECKOUT_SETTING_NAME)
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
        if is_address(name) or name in ("file", "label") or name.startswith("env.")
    )


def pair_with_baseline_server(variants: Sequence[SweepVariant]) -> list[tuple[SweepVariant, SweepVariant]]:
    """Return (baseline, other) pairs of configurations that differ only in the server.

    The server of the first configuration is the baseline.
    """
    pairs = pair_values([each.values for each in variants], side_setting_of(variants))
    return [(variants[old], variants[new]) for old, new in pairs]


def pair_values(values: Sequence[Mapping[str, str]], variable: str) -> list[tuple[int, int]]:
    """Return the positions of each variant's baseline and of the variant, which differ only in ``variable``."""
    if not variable:
        return []
    by_name, baseline = {variant_name(each): index for index, each in enumerate(values)}, values[0][variable]
    pairs = [(by_name.get(variant_name({**each, variable: baseline}), new), new) for new, each in enumerate(values)]
    return [(old, new) for old, new in pairs if old != new]


def throughput_metric_name(variants: Sequence[SweepVariant]) -> str:
    """Choose the throughput metric: ``tpmc`` if all results have it, or else ``rate`` (operations per second)."""
    return "tpmc" if {"tpmc" in each.figures for each in variants if each.figures} == {True} else THROUGHPUT_METRIC_KEY
