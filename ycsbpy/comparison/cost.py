"""Pairs the statements of old and new runs by their text, and compares what each cost the server.

Counts hardly vary between runs, so one run on each side is enough. What remains is chance: a run draws other values,
and another mix of operations.
"""

from __future__ import annotations

import math
from collections import defaultdict
from dataclasses import replace
from statistics import fmean
from typing import TYPE_CHECKING

from ycsbpy.comparison.cost_result import CostChange, CostComparison, CountChange
from ycsbpy.comparison.ratios import pooled_ratio
from ycsbpy.measure.cost import COUNTS, CallCost
from ycsbpy.measure.merge_rules import Ratio
from ycsbpy.statistics.comparison import EQUIVALENCE_MARGIN
from ycsbpy.wording import format_truncated_list

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from ycsbpy.comparison.gate import Gate
    from ycsbpy.comparison.run import Run
    from ycsbpy.measure.cost import Cost

_STANDARD_ERRORS = 3
"""The distance that proves a change. Servers report no variance, so a call's deviation is taken to equal its mean."""


def compare_costs(old: Sequence[Run], new: Sequence[Run], gate: Gate) -> CostComparison:
    margin = min([EQUIVALENCE_MARGIN, *(condition.share for condition in gate.cost_conditions)])
    # A baseline can begin with the reports of a release that counted nothing.
    before = [run for run in old if run.cost] or old
    obstacle = _explain_obstacle([*before, *new])
    changes = [] if obstacle else _compare_statements(before, new)
    hint = next((run.cost.hint for run in (*new, *old) if run.cost and run.cost.hint), "")
    statements = tuple(_with_new_findings(changes, old, new))
    return CostComparison(statements, margin, obstacle, hint, _describe_unequal_data(before, new))


def _describe_unequal_data(old: Sequence[Run], new: Sequence[Run]) -> str:
    """Counts grow with the data, and in a timed run the faster side adds more of it."""
    before, after = (fmean(run.operation_count for run in side) for side in (old, new))
    if not any(map(_may_change_size_of_data, (*old, *new))) or math.isclose(before, after, rel_tol=EQUIVALENCE_MARGIN):
        return ""
    counts = f"{before:,.0f} and {after:,.0f} operations"
    return f"the runs did {counts}, so their data may have differed; set operationcount instead of a duration"


def _may_change_size_of_data(run: Run) -> bool:
    if run.database_call_counts is not None:
        return run.has_writes
    return any(kind.endswith(("INSERT", "DELETE")) for kind in run.kinds)


def _explain_obstacle(runs: Sequence[Run]) -> str:
    if names := format_truncated_list(run.file for run in runs if run.cost is None):
        return f"{names} has no counts of the server's work; measure it again"
    bases = dict.fromkeys(run.cost.basis for run in runs if run.cost)
    return f"different servers count differently ({'; '.join(bases)})" if len(bases) > 1 else ""


def _compare_statements(old: Sequence[Run], new: Sequence[Run]) -> list[CostChange]:
    sides = [[run.cost for run in side if run.cost] for side in (old, new)]
    sides = _with_equal_groups(sides)
    changes = []
    if all(any(cost.statements for cost in side) for side in sides):
        for text in dict.fromkeys(text for side in sides for cost in side for text in cost.statements):
            sent = ([cost.statements[text] for cost in side if text in cost.statements] for side in sides)
            changes.append(_compare(text, *map(_pool, sent)))
    counted = {count.name for change in changes for count in change.counts}
    before, after = (_pool([cost.operation for cost in side]) for side in sides)
    whole = _compare("", before, after, without=counted, mix_factor=_find_mix_factor(old, new))
    return [*sorted(changes, key=_effect_of, reverse=True), whole]


def _with_equal_groups(sides: Sequence[Sequence[Cost]]) -> list[list[Cost]]:
    """Count statements together in all runs if one server does, as PostgreSQL 18 does with lists of any length."""
    joined: dict[str, str] = {}

    def group_of(name: str) -> str:
        while name in joined:
            name = joined[name]
        return name

    for name, other in (pair for side in sides for cost in side for pair in cost.counted_with.items()):
        if group_of(name) != group_of(other):
            joined[group_of(name)] = group_of(other)

    def regroup(cost: Cost) -> Cost:
        groups = defaultdict(list)
        for name, each in cost.statements.items():
            groups[group_of(name)].append(each)
        doubts = {name: max(each.doubt for each in group) for name, group in groups.items()}
        return replace(cost, statements={name: replace(_pool(groups[name]), doubt=doubts[name]) for name in groups})

    return [list(map(regroup, side)) for side in sides]


def _pool(costs: Sequence[CallCost]) -> CallCost:
    """Return the mean of several runs. Those with a doubt are left out, if there are others."""
    costs = [cost for cost in costs if not cost.doubt] or costs
    calls = sum(cost.calls for cost in costs)
    if not calls:
        return CallCost(0, doubt="only one side has sent it")
    names = [name for name in COUNTS if all(name in cost.counts for cost in costs)]
    counts = {name: sum(cost.counts[name] * cost.calls for cost in costs) / calls for name in names}
    time_ns = sum(cost.time_ns * cost.calls for cost in costs) / calls
    return CallCost(calls, counts, time_ns, costs[-1].places, costs[-1].doubt, max(cost.rounding for cost in costs))


def _compare(
    text: str, old: CallCost, new: CallCost, *, without: Collection[str] = (), mix_factor: float = 1.0
) -> CostChange:
    chance = mix_factor * math.exp(_STANDARD_ERRORS * math.sqrt(1 / max(1, old.calls) + 1 / max(1, new.calls)))
    rounding = old.rounding + new.rounding
    names = [name for name in old.counts if name in new.counts and name not in without]
    return CostChange(
        text,
        new.places or old.places,
        old.calls,
        new.calls,
        tuple(CountChange(name, old.counts[name], new.counts[name], chance, rounding) for name in names),
        old.time_ns,
        new.time_ns,
        new.doubt or old.doubt,
    )


def _find_mix_factor(old: Sequence[Run], new: Sequence[Run]) -> float:
    """Return how much the mean of all operations can differ by the mix alone: if all cost is in one kind of them."""
    factor = 1.0
    for kind in {kind for run in (*old, *new) for kind in run.work.mix}:
        shares = [pooled_ratio([run.work.mix.get(kind, Ratio()) for run in side]) for side in (old, new)]
        if all(shares):  # otherwise the sides did different work
            factor = max(factor, max(shares) / min(shares))
    return factor


def _effect_of(change: CostChange) -> float:
    """Return the change over all calls. Counts of different units are measured in the smallest changes that matter."""
    sizes = (abs(count.new - count.old) / COUNTS[count.name].min_change for count in change.trusted_counts)
    return max(sizes, default=0.0) * change.new_calls


def _with_new_findings(changes: Sequence[CostChange], old: Sequence[Run], new: Sequence[Run]) -> list[CostChange]:
    """Give each statement the finding that blames it in most new runs, and in no old one."""
    known = {run.statement_finding.statement for run in old if run.statement_finding}
    found = [run.statement_finding for run in new if run.statement_finding]
    by_text = {change.statement: change for change in changes}
    for finding in found:
        text = finding.statement
        if text not in known and 2 * sum(other.statement == text for other in found) > len(new):
            by_text[text] = replace(by_text.get(text, CostChange(text, finding.places)), finding=finding.title)
    return list(by_text.values())
