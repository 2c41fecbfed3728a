"""Gives the variants of a sweep to the comparison, as its sides."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.comparison.compare import compare
from ycsbpy.comparison.estimators import IndependentRuns, Pairs
from ycsbpy.comparison.result import Comparison
from ycsbpy.comparison.settings import differing_settings
from ycsbpy.errors import ObjectiveMissed
from ycsbpy.measure.problems import ProblemKind, make_problem, worst_first
from ycsbpy.report.sweep.comparability import find_equivalent_variants, pair_with_baseline_server, side_setting_of
from ycsbpy.report.sweep.variants import named_runs, variant_name

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.comparison.gate import Gate
    from ycsbpy.comparison.run import Run
    from ycsbpy.report.sweep.variants import SweepVariant


class VariantPair(NamedTuple):
    """Two variants that differ only in the setting that gives the sides, and their comparison."""

    old: SweepVariant
    new: SweepVariant
    comparison: Comparison


def pool_noise(variants: Sequence[SweepVariant]) -> IndependentRuns:
    """Return the estimator that learns the noise from all sound variants, and has a share for each pair of servers."""
    side = side_setting_of(variants)
    tests: dict[str, list[Sequence[Run]]] = {}
    for variant in variants:
        if variant.points and not variant.failures:
            tests.setdefault(variant_name({**variant.values, side: ""}), []).append(named_runs(variant))
    return IndependentRuns(list(tests.values()), comparisons=max(1, len(pair_with_baseline_server(variants))))


def compare_with_first_server(
    variants: Sequence[SweepVariant], gate: Gate, estimator: IndependentRuns | Pairs
) -> Iterator[VariantPair]:
    """Compare each server or build with the first, for each combination of the other settings."""
    side = side_setting_of(variants)
    for old, new in pair_with_baseline_server(variants):
        comparison = _compare_pair(old, new, gate, estimator)
        yield VariantPair(old, new, replace(comparison, labels=(old.values[side], new.values[side])))


def runs_that_took_turns(old: SweepVariant, new: SweepVariant) -> tuple[list[Run], list[Run]]:
    """Return the runs of both sides of those pairs in which both have succeeded."""
    before, after = ({run.block: run for run in named_runs(side) if run.figures} for side in (old, new))
    blocks = [block for block in before if block in after]
    return [before[block] for block in blocks], [after[block] for block in blocks]


def _compare_pair(old: SweepVariant, new: SweepVariant, gate: Gate, estimator: IndependentRuns | Pairs) -> Comparison:
    sides = runs_that_took_turns(old, new) if isinstance(estimator, Pairs) else (named_runs(old), named_runs(new))
    failed = [
        make_problem(ProblemKind.FAILED, f"{variant.name}: {failure}", ObjectiveMissed.exit_code)
        for variant in (old, new)
        for failure in worst_first(variant.failures)[:1]
    ]
    if failed or not all(sides):
        failed = failed or [make_problem(ProblemKind.UNFINISHED, "nothing was compared")]
        return Comparison((old.name,), (new.name,), (), failed=tuple(failed), conditions=gate.conditions)
    # A value such as a URL or a file sets further properties. A setting that only gives the rows excuses nothing.
    varied = differing_settings([old.values, new.values])
    varied += differing_settings([run.settings for side in sides for run in side])
    comparison = compare(sides[0], sides[1], gate, estimator, varied=varied)
    if not isinstance(estimator, Pairs) and (reason := find_equivalent_variants([old, new]).get(new.name)):
        obstacle = make_problem(ProblemKind.NOT_COMPARED, reason)
        comparison = replace(comparison, obstacles=(*comparison.obstacles, obstacle))
    return replace(comparison, warnings=(), notes=())  # the sweep has each of these once, for all its rows
