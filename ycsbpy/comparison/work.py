"""Decides whether two sets of runs did the same work. If not, neither is faster."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from ycsbpy.comparison.ratios import (
    pooled_ratio,
    unequal_amounts,
    unequal_mix,
    unequal_shortfalls,
)
from ycsbpy.comparison.settings import differing_settings, scenarios_with_changed_statements
from ycsbpy.measure.count_types import FAILURES
from ycsbpy.measure.dataclass_json import dataclass_from_json, dataclass_to_json, from_json_value, to_json_value
from ycsbpy.measure.merge_rules import Ratio
from ycsbpy.ops import TOTAL
from ycsbpy.wording import format_truncated_list

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ycsbpy.measure.merge_rules import WorkCounter

_MIX_TOLERANCE = 0.01
_RECORDS_LEFT_TOLERANCE = 0.02
_KIND_TOLERANCE = 0.4
"""By how much a share may differ in one kind of operation, if it does not differ in all kinds together."""
_RARE_KIND_SHARE = 0.1
"""The amounts of a kind of operation that is rarer than this may differ by twice the usual factor."""


class WorkCheck(NamedTuple):
    """The comparison of a ``WorkCounter`` for one kind of operation, or for ``TOTAL``."""

    text: str
    tolerance: float
    factor: float
    kind: str

    @classmethod
    def of(cls, counter: WorkCounter, kind: str) -> WorkCheck:
        return cls(counter.text, counter.tolerance, counter.factor, kind)


@dataclass(frozen=True)
class Work:
    """The work of one run: the settings that define it, and what was measured.

    - ``mix``: each kind's share of the operations.
    - ``ratios``: the values of the counters that describe work.
    - ``table_size``: the records that loads have left in the table, which may exceed ``recordcount``; 0 if unknown.
    """

    settings: Mapping[str, str] = field(default_factory=dict)
    scenario_checksum: str = ""
    batch_size: int = 1
    mix: Mapping[str, Ratio] = field(default_factory=dict)
    ratios: Mapping[WorkCheck, Ratio] = field(default_factory=dict)
    records_left: Ratio = field(default_factory=Ratio)
    table_size: int = 0

    def to_json(self) -> dict[str, Any]:
        return dataclass_to_json(self, ratios=to_json_value(list(self.ratios.items())))

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Work:
        """Read what ``to_json`` has returned. Raises ``ValueError``."""

        def read_ratio(values: object) -> Ratio:
            return Ratio(*from_json_value(tuple[float, int, int, float], values))

        ratios = from_json_value(list[tuple[tuple[str, float, float, str], list[Any]]], data["ratios"])
        return dataclass_from_json(
            cls,
            data,
            mix={kind: read_ratio(values) for kind, values in from_json_value(dict[str, Any], data["mix"]).items()},
            ratios={WorkCheck(*check): read_ratio(values) for check, values in ratios},
            records_left=read_ratio(data["records_left"]),
        )

    def without_failures(self) -> Work:
        """Return the work without the share of failed operations, which is a result if an outage is measured."""
        return replace(self, ratios={check: one for check, one in self.ratios.items() if check.text != FAILURES.text})


class WorkDifference(NamedTuple):
    """Why two sides cannot be ranked, and which of them had more failures, if that is the reason."""

    reason: str
    at_fault: Literal["old", "new", ""] = ""

    def __str__(self) -> str:
        return f"different work: {self.reason}"


def find_work_difference(old: Sequence[Work], new: Sequence[Work]) -> WorkDifference | None:
    """Return the most serious difference between the work of two sides. Its text gives the figure of ``new`` first."""
    runs = [*old, *new]
    measured = list(_compare_counters(old, new))
    if failures := [difference for difference in measured if difference.at_fault]:
        return failures[0]
    if names := differing_settings([run.settings for run in runs]):
        return WorkDifference(f"unequal {format_truncated_list(names)}")
    if len(sizes := sorted({run.table_size for run in runs} - {0})) > 1:
        return WorkDifference(f"the tables had {sizes[0]:,} and {sizes[-1]:,} records")
    if scenarios_with_changed_statements({run.scenario_checksum for run in runs}):
        return WorkDifference("the runs sent different statements")
    before, after = ([run.records_left for run in side if run.records_left.whole > 0] for side in (old, new))
    if before and after and unequal_mix(before, after, _RECORDS_LEFT_TOLERANCE):
        return WorkDifference(_describe_shares(before, after, "of the loaded rows were left"))
    return measured[0] if measured else _find_mix_difference(old, new)


def _compare_counters(old: Sequence[Work], new: Sequence[Work]) -> Iterator[WorkDifference]:
    """Yield a difference for each counter that has one. Shares come first, because they explain the amounts."""
    runs = [*old, *new]
    checks = dict.fromkeys(check for run in runs for check in run.ratios)
    for check in sorted(checks, key=lambda check: (check.factor, check.kind != TOTAL)):
        before, after = (_known_ratios(side, check) for side in (old, new))
        if not before or not after:
            continue
        where = "" if check.kind == TOTAL else f" in {check.kind}"
        if check.factor:
            share = pooled_ratio([run.mix.get(check.kind, Ratio()) for run in runs])
            is_rare = check.kind != TOTAL and share < _RARE_KIND_SHARE
            if unequal_amounts(before, after, check.tolerance, check.factor * (2 if is_rare else 1)):
                values = f"{pooled_ratio(after):,.1f} against {pooled_ratio(before):,.1f}"
                yield WorkDifference(f"{values} {check.text}{where}")
        elif unequal_shortfalls(before, after, check.tolerance if check.kind == TOTAL else _KIND_TOLERANCE):
            reason = _describe_shares(before, after, check.text + where)
            if check.text == FAILURES.text:
                yield WorkDifference(reason, "new" if pooled_ratio(after) > pooled_ratio(before) else "old")
            else:
                yield WorkDifference(reason)


def _known_ratios(side: Sequence[Work], check: WorkCheck) -> list[Ratio]:
    return [run.ratios[check] for run in side if check in run.ratios and run.ratios[check].whole > 0]


def _find_mix_difference(old: Sequence[Work], new: Sequence[Work]) -> WorkDifference | None:
    """Compare the share of each kind of operation. A kind that one side lacks counts even if it is rare."""
    runs = [*old, *new]
    if len({run.batch_size for run in runs}) > 1:  # then the kinds have other names and units
        return None
    for kind in sorted({kind for run in runs for kind in run.mix}):
        before, after = (_shares_of_kind(side, kind) for side in (old, new))
        is_on_both = pooled_ratio(before) and pooled_ratio(after)
        if before and after and unequal_mix(before, after, _MIX_TOLERANCE if is_on_both else 0):
            return WorkDifference(_describe_shares(before, after, f"of the operations were {kind}"))
    return None


def _shares_of_kind(side: Sequence[Work], kind: str) -> list[Ratio]:
    totals = (max((share.whole for share in run.mix.values()), default=0) for run in side)
    return [run.mix.get(kind, Ratio(0, total)) for run, total in zip(side, totals, strict=True) if total > 0]


def _describe_shares(before: Sequence[Ratio], after: Sequence[Ratio], what: str) -> str:
    return f"{pooled_ratio(after):.1%} against {pooled_ratio(before):.1%} {what}"
