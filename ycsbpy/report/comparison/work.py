"""Decides whether two sets of runs did the same work. If not, neither is faster."""

from __future__ import annotations

import math
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Literal, NamedTuple

from ycsbpy.config.properties import names_with_role
from ycsbpy.config.property_class import Role
from ycsbpy.measure.call_counts import CallCounts, missing_share
from ycsbpy.report.comparison.scenario_changes import changed_statement_warnings, list_params_affecting_workload
from ycsbpy.report.comparison.unused_settings import unused_settings
from ycsbpy.report.formatting.caveats import format_truncated_list
from ycsbpy.report.named_document import differing_settings
from ycsbpy.scenario.builtin_identity import CHECKSUM_PROPERTY

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ycsbpy.report.named_document import NamedReport

__all__ = ["Work", "WorkDifference", "find_work_difference"]

_DATA_PROPERTIES = {"workload", *names_with_role(Role.KEYS, Role.RECORDS, Role.LOAD)}
_TOLERANCE, _MISS_TOLERANCE = 0.01, 0.02
"""By how much two shares may differ: those of failures or of a kind of operation, and those of missing rows."""
_EMPTY_READ_TOLERANCE = 0.1
"""The same for a scenario's reads without a result. It is wide, because they may depend on speed, as in a cache."""
_MIN_Z_SCORE = 4


class _Share(NamedTuple):
    part: float = 0
    whole: int = 0
    """0 if the share is unknown."""


@dataclass(frozen=True, slots=True)
class Work:
    """The work of one run: the settings that define it, and what was measured."""

    settings: Mapping[str, str] = field(default_factory=dict)
    scenario_checksum: str = ""
    batch_size: int = 1
    completed: Mapping[str, int] = field(default_factory=dict)
    """The operations that did not fail, by kind."""
    failures: _Share = field(default_factory=_Share)
    misses: _Share = field(default_factory=_Share)
    empty_reads: _Share = field(default_factory=_Share)
    records_left: _Share = field(default_factory=_Share)

    @classmethod
    def from_report(cls, named: NamedReport) -> Work:
        document, unused = named.document, unused_settings(named.document)
        names = _DATA_PROPERTIES.union(
            list_params_affecting_workload(document), () if document.command == "load" else names_with_role(Role.WORK)
        )
        settings = {"command": document.command} | {
            name: text
            for name, text in named.settings.items()
            if (name in names or name.startswith("weight.")) and name not in unused
        }
        if not named.has_metrics:
            return cls(settings)
        run = named.measured_phase
        ended, calls = run.accounting, sum(run.calls.values(), CallCounts())
        return cls(
            settings,
            scenario_checksum=named.settings.get(CHECKSUM_PROPERTY, ""),
            batch_size=run.batch,
            completed={kind: each.ok + each.not_found for kind, each in run.by_kind.items()},
            failures=_Share(ended.failed + ended.unknown, ended.done),
            misses=_Share(max(ended.not_found, missing_share(run.calls) * ended.done), ended.done),
            empty_reads=_Share(calls.keys_absent, calls.keys_absent + calls.keys_found),
            records_left=_Share(*document.environment.get("records_left", ())[:2]),
        )

    def share_of(self, kind: str) -> _Share:
        return _Share(self.completed.get(kind, 0), sum(self.completed.values()))


class WorkDifference(NamedTuple):
    """Why two sides cannot be ranked, and which of them did not do the work that it was given, if any."""

    reason: str
    at_fault: Literal["old", "new", ""] = ""

    def __str__(self) -> str:
        return f"different work: {self.reason}"


def find_work_difference(old: Sequence[Work], new: Sequence[Work]) -> WorkDifference | None:
    """Return the most serious difference between the work of two sides. Its text gives the figure of ``new`` first."""

    def unequal(share_of: Callable[[Work], _Share], tolerance: float) -> tuple[float, float] | None:
        return _unequal_shares([share_of(run) for run in new], [share_of(run) for run in old], tolerance)

    runs = [*old, *new]
    if shares := unequal(lambda run: run.failures, _TOLERANCE):
        return WorkDifference(_describe(shares, "of the operations failed"), "new" if shares[0] > shares[1] else "old")
    if names := differing_settings([run.settings for run in runs]):
        return WorkDifference(f"unequal {format_truncated_list(names)}")
    if changed_statement_warnings([{CHECKSUM_PROPERTY: run.scenario_checksum} for run in runs]):
        return WorkDifference("the runs sent different statements")
    if shares := unequal(lambda run: run.records_left, _MISS_TOLERANCE):
        return WorkDifference(_describe(shares, "of the loaded rows were left"))
    if shares := unequal(lambda run: run.misses, _MISS_TOLERANCE) or unequal(
        lambda run: run.empty_reads, _EMPTY_READ_TOLERANCE
    ):
        return WorkDifference(_describe(shares, "of the rows were not found"))
    return _find_mix_difference(old, new)


def _find_mix_difference(old: Sequence[Work], new: Sequence[Work]) -> WorkDifference | None:
    """Compare the share of each kind of operation. A kind that one side lacks counts even if it is rare."""
    runs = [*old, *new]
    if len({run.batch_size for run in runs}) > 1:  # then the kinds have other names and units
        return None
    for kind in sorted({kind for run in runs for kind in run.completed}):
        after, before = ([run.share_of(kind) for run in side] for side in (new, old))
        is_on_both = all(any(share.part for share in side) for side in (after, before))
        if shares := _unequal_shares(after, before, _TOLERANCE if is_on_both else 0):
            return WorkDifference(
                _describe(shares, f"of the successful operations were {kind}"), "new" if shares[1] else ""
            )
    return None


def _describe(shares: tuple[float, float], what: str) -> str:
    return f"{shares[0]:.1%} against {shares[1]:.1%} {what}"


def _unequal_shares(first: Sequence[_Share], second: Sequence[_Share], tolerance: float) -> tuple[float, float] | None:
    """Return the shares of two sides if they differ by more than the tolerance, and by more than chance explains."""
    a, b = (_Share(sum(each.part for each in side), sum(each.whole for each in side)) for side in (first, second))
    if min(a.whole, b.whole) <= 0:
        return None
    pooled = (a.part + b.part) / (a.whole + b.whole)
    error = math.sqrt(abs(pooled * (1 - pooled)) * (1 / a.whole + 1 / b.whole))
    shares = a.part / a.whole, b.part / b.whole
    return shares if abs(shares[0] - shares[1]) > max(tolerance, _MIN_Z_SCORE * error) else None
