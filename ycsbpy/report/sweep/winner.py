"""Picks the best variant of a sweep if its lead is statistically significant, and explains the verdict."""

from __future__ import annotations

import re
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.comparison.compare import compare
from ycsbpy.comparison.levels import comparisons_of_ranking
from ycsbpy.comparison.rows import format_percent_change
from ycsbpy.comparison.run import is_client_limited
from ycsbpy.comparison.settings import differing_settings
from ycsbpy.comparison.work import find_work_difference
from ycsbpy.report.sweep.comparability import (
    find_equivalent_variants,
    group_by_workload_and_size,
    may_come_from_load,
    pair_with_baseline_server,
    throughput_metric_name,
)
from ycsbpy.report.sweep.variant_pairs import VariantPair
from ycsbpy.report.sweep.variants import LOAD_SETTINGS, SweepVariant, is_address, named_runs, variant_name
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY, MetricChange, PerformanceVerdict
from ycsbpy.wording import format_truncated_list

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from ycsbpy.comparison.estimators import IndependentRuns
    from ycsbpy.comparison.gate import Gate
    from ycsbpy.comparison.result import Comparison
    from ycsbpy.comparison.run import Run

SINGLE_LOAD_NOTE = (
    "a change with * may come from the load, because each side was loaded only once; "
    "only repetitions with --reload always average that out"
)
_NUMBER_WITH_UNIT_PATTERN = re.compile(r"(\d+(?:\.\d+)?) ?(?:([kKMGT])i?B?|([^\d:.]*))")


class WinnerDecision(NamedTuple):
    """The outcome of ranking the sweep variants that ran the same workload.

    ``best`` is the winner, or ``None`` if no variant is significantly ahead.
    """

    best: SweepVariant | None
    summary: str
    """The outcome in words, such as ``Best throughput: threadcount=32``."""
    detail: str = ""
    """How far ahead the winner is. Without a winner, the configurations that were tied or not fully measured."""
    notes: tuple[str, ...] = ()
    inconclusive_comparisons: Sequence[MetricChange] = ()
    """The differences between the fastest configuration and the others. Set only if its lead is not significant."""
    leaders: Sequence[SweepVariant] = ()
    """The variants that are tied, or the winner and the next one. Empty if the variants cannot be ranked."""
    pairs: Sequence[VariantPair] = ()
    """The leaders, compared in every metric, unless the table of servers does that."""

    @property
    def text(self) -> str:
        return f"{self.summary} ({self.detail})" if self.detail else self.summary


def pick_winners(variants: Sequence[SweepVariant], gate: Gate, estimator: IndependentRuns) -> Iterator[WinnerDecision]:
    """Pick the fastest configuration for each workload and data size.

    Configurations are ranked by throughput, or by p99 latency if all have the same target rate. Those with a failed run
    are excluded, and so are those in which more operations failed than in another.
    """
    measured = [variant for variant in variants if variant.points and not variant.failures]
    contests = group_by_workload_and_size(measured)
    if len(contests) == len(measured) > 1:
        title = _metric_title(ranking_metric(measured))
        yield WinnerDecision(None, f"No best {title}: the variants are different tests or data sizes")
    varied = differing_settings([variant.values for variant in measured])
    contests = [candidates for candidates in contests if len(candidates) > 1]
    for candidates in contests:
        within = differing_settings([variant.values for variant in candidates])
        workload_settings = {
            name: value for name, value in candidates[0].values.items() if name in varied and name not in within
        }
        metric = throughput_metric_name(candidates) if ranking_metric(candidates) == THROUGHPUT_METRIC_KEY else "p99"
        # A winner must not contradict the table of servers, so it gets that gate, and at most that share of the budget.
        shares = max(estimator.comparisons, comparisons_of_ranking(len(candidates), len(contests)))
        judge = partial(compare, gate=gate, estimator=replace(estimator, comparisons=shares), only=metric)
        reasons = _explain_excess_failures(candidates)
        sound = [each for each in candidates if each.name not in reasons]
        if len(sound) > 1:
            decision = _pick_fastest_variant(sound, workload_settings, metric, judge)
        else:
            decision = _judge_only_sound_variant(sound[0], candidates, workload_settings, metric)
        if not pair_with_baseline_server(candidates):
            shares = max(shares, (len(candidates) - 1) * len(contests))
            pairs = _compare_leaders(decision, sound, replace(estimator, comparisons=shares))
            decision = decision._replace(pairs=pairs)
        left_out = (f"{name} is left out of the ranking: {reason}" for name, reason in reasons.items())
        yield decision._replace(notes=(*left_out, *decision.notes))


def _compare_leaders(
    decision: WinnerDecision, candidates: Sequence[SweepVariant], estimator: IndependentRuns
) -> list[VariantPair]:
    """Compare each leader with the first of them, because the ranking's one metric can hide a slower operation.

    Other clients or another rate are expected to give other latencies, so such variants are compared only in a tie.
    """
    old, *others = (each for each in candidates if each in (decision.leaders or candidates))
    if not decision.inconclusive_comparisons:
        others = [each for each in others if all(each.values.get(one) == old.values.get(one) for one in LOAD_SETTINGS)]
    return [VariantPair(old, new, compare(named_runs(old), named_runs(new), estimator=estimator)) for new in others]


def _explain_excess_failures(candidates: Sequence[SweepVariant]) -> dict[str, str]:
    """Find the variants in which clearly more operations failed than in the one with the fewest failures.

    Return the figures for each, by its name.
    """
    soundest = min(candidates, key=_failed_share)
    reasons = {}
    for variant in candidates:
        difference = find_work_difference(*([run.work for run in side.points] for side in (soundest, variant)))
        if difference is not None and difference.at_fault == "new":
            reasons[variant.name] = difference.reason
    return reasons


def _failed_share(variant: SweepVariant) -> float:
    operations = sum(point.operation_count for point in variant.points)
    return sum(point.errors for point in variant.points) / max(1, operations)


def ranking_metric(variants: Sequence[SweepVariant]) -> str:
    """Return the metric that ranks variants: throughput, or p99 at one target rate that some have reached."""
    runs = [point for variant in variants for point in variant.points if point.figures]
    has_one_target = len({run.target for run in runs}) == 1 and any(run.target for run in runs)
    return "p99" if has_one_target and not all(run.has_missed_target for run in runs) else THROUGHPUT_METRIC_KEY


def _limited_by_client(variants: Sequence[SweepVariant]) -> list[SweepVariant]:
    return [each for each in variants if is_client_limited(each.points)]


def _pick_fastest_variant(
    candidates: Sequence[SweepVariant],
    workload_settings: Mapping[str, str],
    metric: str,
    judge: Callable[[Sequence[Run], Sequence[Run]], Comparison],
) -> WinnerDecision:
    name = partial(_short_name, workload_settings)
    title = _metric_title(metric)
    subject = _describe_contest(metric, workload_settings)
    by_rate = metric != "p99"
    bound = "a lower bound" if by_rate else "an upper bound"
    first, *others = sorted(candidates, key=lambda variant: variant.figures[metric].value, reverse=by_rate)
    comparisons = [judge(named_runs(each), named_runs(first)) for each in others]
    unequal = (
        f"{name(first)} and {name(each)} did {one.work_difference}"
        for each, one in zip(others, comparisons, strict=True)
        if one.work_difference
    )
    if reason := next(unequal, "") or find_equivalent_variants(candidates).get(first.name):
        return WinnerDecision(None, f"No best {subject}: {reason}")
    if _limited_by_client(others):  # any of them could be ahead with a faster client
        limited = _limited_by_client(candidates)
        if len(limited) == len(candidates):
            return WinnerDecision(
                None, f"No best {subject}: the client limited all variants, so each {title} is {bound}"
            )
        text = f"the client limited {len(limited)} of {len(candidates)} variants, whose {title} is {bound}"
        return WinnerDecision(None, f"No best {subject}: {text}", format_truncated_list(map(name, limited)))
    if unbounded := [each for each in others if any(run.capacity and run.capacity.high is None for run in each.points)]:
        text = f"a search that ends below the database's limit gives {bound}"
        return WinnerDecision(None, f"No best {subject}: {text}", format_truncated_list(map(name, unbounded)))
    changes = [(one.rows + one.overall)[0].change for one in comparisons]
    best = name(first)
    if _distinct_fsync_enabled_values(first) == {False} and any(
        True in _distinct_fsync_enabled_values(each) for each in others
    ):
        best += ", which does not wait for syncs"
    if _limited_by_client([first]):
        best += f"; the client limited it, so its {title} is {bound}"
    # The service times of a variant that has missed the target rate say nothing against one that has kept up.
    behind = [] if by_rate or _has_missed_target(first) else list(filter(_has_missed_target, others))
    undecided = [each for each, one in zip(others, changes, strict=True) if one.speed is not PerformanceVerdict.FASTER]
    if close := [each for each in undecided if each not in behind]:
        names = format_truncated_list(map(name, [first, *close]))
        summary = f"Best {subject}: too close to call"
        return WinnerDecision(None, summary, names, inconclusive_comparisons=changes, leaders=[first, *close])
    lead = f"{format_percent_change(changes[0].change)} against {name(others[0])}"
    if (first, others[0]) in pair_with_baseline_server(candidates):  # in the direction of the table of servers
        lead = f"{name(others[0])}: {format_percent_change(changes[0].old / changes[0].new - 1)}"
    if others[0] in behind:
        lead = f"{name(others[0])} missed the target"
    notes = tuple(_suggest_wider_sweep_ranges(first, candidates))
    if may_come_from_load(others[0], first, changes[0]):
        lead, notes = f"{lead}*", (SINGLE_LOAD_NOTE, *notes)
    return WinnerDecision(first, f"Best {subject}: {best}", lead, notes, leaders=[first, others[0]])


def _has_missed_target(variant: SweepVariant) -> bool:
    return all(point.has_missed_target for point in variant.points)


def _judge_only_sound_variant(
    sound: SweepVariant, candidates: Sequence[SweepVariant], workload_settings: Mapping[str, str], metric: str
) -> WinnerDecision:
    """Let a variant win if it is also ahead of those that are left out. A table of servers says "different work"."""
    name = _short_name(workload_settings, sound)
    subject = _describe_contest(metric, workload_settings)
    pick = min if metric == "p99" else max
    leader = pick(candidates, key=lambda each: each.figures[metric].value)
    if leader is sound and not pair_with_baseline_server(candidates):
        return WinnerDecision(sound, f"Best {subject}: {name}", "the only variant that remains")
    return WinnerDecision(None, f"No best {subject}: only {name} remains")


def _short_name(workload_settings: Mapping[str, str], variant: SweepVariant) -> str:
    return variant_name({name: value for name, value in variant.values.items() if name not in workload_settings})


def _describe_contest(metric: str, workload_settings: Mapping[str, str]) -> str:
    """Name what is ranked, such as ``throughput for workloada``."""
    if not workload_settings:
        return _metric_title(metric)
    workload = (
        variant_name(workload_settings).replace("workload=workload", "workload").replace("workload=", "workload ")
    )
    return f"{_metric_title(metric)} for {workload}"


def _metric_title(metric: str) -> str:
    return metric if metric == "p99" else "throughput"


def _distinct_fsync_enabled_values(variant: SweepVariant) -> set[bool | None]:
    """Return the distinct disk sync modes of a configuration's runs.

    ``True`` means that writes waited for a sync, ``False`` that they did not, and ``None`` that the mode is unknown.
    """
    return {run.server_settings.syncs for run in variant.points if run.server_settings and run.has_writes}


def _suggest_wider_sweep_ranges(best: SweepVariant, candidates: Sequence[SweepVariant]) -> Iterator[str]:
    """Yield a note for each setting whose best value was the largest or smallest one tested.

    A value outside the tested range may be better still.
    """
    for name, value in best.values.items():
        sizes = _parse_numbers_with_units({each.values[name] for each in candidates})
        if name == "label" or is_address(name) or len(set(sizes.values())) < 2:
            continue
        if sizes[value] == max(sizes.values()):
            yield f"{name}={value} is the largest value tried, so a larger one may be better still"
        elif sizes[value] == min(sizes.values()) > 1:
            yield f"{name}={value} is the smallest value tried, so a smaller one may be better still"


def _parse_numbers_with_units(values: set[str]) -> dict[str, float]:
    """Parse values such as ``8``, ``512MB`` or ``30s`` as numbers; empty unless all have the same unit."""
    sizes, units = {}, set()
    for value in values:
        if not (found := _NUMBER_WITH_UNIT_PATTERN.fullmatch(value)):
            return {}
        number, prefix, unit = found.groups()
        sizes[value] = float(number) * 1024 ** " KMGT".index((prefix or " ").upper())
        units.add(unit or "")
    return sizes if len(units) == 1 else {}
