"""Chooses the varied setting whose values a sweep compares, and checks that turns and gates are possible."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.errors import UsageError
from ycsbpy.ops import Phase
from ycsbpy.report.sweep.comparability import choose_side_setting, find_side_setting

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.experiment.plan import SweepCase, SweepOptions

__all__ = ["can_give_sides", "check_can_compare", "choose_sides"]


def choose_sides(cases: Sequence[SweepCase], options: SweepOptions) -> tuple[str, list[str]]:
    """Return the setting whose values are compared, and a warning if it is not the one that the user has put first."""
    settings = [case.redacted_settings for case in cases]
    first, other = choose_side_setting(settings, is_interleaved=options.interleave), find_side_setting(settings)
    if options.interleave and not can_give_sides(first, cases, options) and can_give_sides(other, cases, options):
        return other, [f"--interleave needs exactly two sides, so the values of {first} are not compared"]
    return first, []


def can_give_sides(setting: str, cases: Sequence[SweepCase], options: SweepOptions) -> bool:
    count = len({case.redacted_settings.get(setting) for case in cases})
    return count == 2 if options.interleave else count > 1


def check_can_compare(cases: Sequence[SweepCase], options: SweepOptions, side: str) -> None:
    """Raise ``UsageError`` if the variants have no old and new side for turns or a gate, or lack a gated metric."""
    if options.interleave and not can_give_sides(side, cases, options):
        raise UsageError("--interleave: needs exactly two sides, as in --vary go-ycsb=A,B or --vary env.build=A,B")
    if (options.gate.conditions or options.needs_comparisons) and not side:
        raise UsageError("--fail-on, --markdown and --junit compare servers; vary database, pd, go-ycsb or an env.NAME")
    operations = set.intersection(*(set(case.job.workload.operation_names(Phase.RUN)) for case in cases))
    options.gate.check_is_possible(operations, is_interleaved=options.interleave, is_capacity=options.capacity)
