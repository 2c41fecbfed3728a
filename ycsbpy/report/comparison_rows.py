"""The figures of a comparison, and the conditions of a gate that judge them."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING, Literal, NamedTuple

from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError
from ycsbpy.ops import TOTAL
from ycsbpy.statistics.comparison import RATE, Speed

if TYPE_CHECKING:
    from ycsbpy.statistics.comparison import Change

__all__ = [
    "CAPACITY",
    "OVERALL",
    "Check",
    "ComparisonRow",
    "FailOn",
    "bound_text",
    "change_text",
    "interval_text",
    "verdict_text",
]

CAPACITY = "capacity"
OVERALL = ("tps", "qps", "tpmc", "mean", "p95")
"""The figures of ``NamedDocument.overall``."""
_FAIL_ON = re.compile(
    r"(?P<name>rate|capacity|([^\W\d]\w*\.)?p[1-9][0-9]?(\.[0-9]{1,4})?)"
    r"\s*(?P<sign>[+-])\s*(?P<share>[0-9]{1,6}(\.[0-9]+)?)\s*%"
)
_UNITS = {RATE: "1/s", CAPACITY: "1/s", "tps": "1/s", "qps": "1/s", "tpmc": "1/min"}
_WIDEST = 100
"""An interval whose ends have a larger ratio says nothing."""


@dataclass(frozen=True, slots=True)
class ComparisonRow:
    """One figure. ``kind`` is the kind of operation. For a rate, it is ``TOTAL`` or ``CAPACITY``, and ``rank`` is None.
    In ``Comparison.overall``, ``kind`` is the figure's name and ``rank`` is None. Latencies are in nanoseconds."""

    kind: str
    rank: float | None
    change: Change

    @property
    def name(self) -> str:
        """``rate``, ``capacity`` or ``READ.p99``, as in objectives."""
        if self.rank is None:
            return RATE if self.kind == TOTAL else self.kind
        return f"{self.kind}.p{self.rank:g}"

    @property
    def unit(self) -> str:
        """``1/s``, ``1/min`` or ``ns``."""
        return _UNITS.get(self.name, "ns")


@dataclass(frozen=True, slots=True)
class FailOn:
    """A change that must not happen, such as ``READ.p99 +5%``, ``p99 +5%`` for each kind, or ``rate -5%``."""

    name: str
    share: float

    @classmethod
    def parse(cls, text: str) -> FailOn:
        """Parse a condition. Raises ``UsageError`` if it is invalid."""
        match = _FAIL_ON.fullmatch(text.strip())
        if match is None or (match["sign"] == "-") != (match["name"] in (RATE, CAPACITY)):
            examples = '"p99 +5%", "READ.p99 +5%" or "rate -5%"'
            raise UsageError(f'"{printable(text)}" is not a condition for --fail-on; write for example {examples}')
        return cls(match["name"], float(match["share"]) / 100)

    def __str__(self) -> str:
        return f"{self.name} {'-' if self.rank is None else '+'}{100 * self.share:g}%"

    @property
    def rank(self) -> float | None:
        """The percentile that it is about; None for the rate."""
        if self.name in (RATE, CAPACITY):
            return None
        _, _, digits = self.name.rpartition("p")
        return float(digits)

    def concerns(self, kind: str, rank: float | None) -> bool:
        """Whether it is about this figure."""
        if rank is None:
            return self.name in (RATE, kind)
        own_kind, _, _ = self.name.rpartition(".p")
        return rank == self.rank and own_kind.upper() in ("", kind.upper())


class Check(NamedTuple):
    """A condition and one of the figures that it is about."""

    condition: FailOn
    row: ComparisonRow

    @property
    def result(self) -> Literal["passed", "failed", "inconclusive"]:
        """Whether the whole interval is on one side of the allowed change."""
        change = self.row.change
        least, most = (-change.high, -change.low) if self.row.rank is None else (change.low, change.high)
        if least > self.condition.share:
            return "failed"
        return "passed" if most <= self.condition.share else "inconclusive"


def change_text(change: float) -> str:
    """A change in percent, like the limits of a gate. Only a fall to nothing is shown as -100 %."""
    if -1 < change < -0.99:
        return f"{max(change, -0.999):+.1%}"
    return f"{change:+z,.0%}"


def interval_text(change: Change) -> str:
    """The interval of a change; empty if it says nothing."""
    low, high = change.low, change.high
    if 1 + high > _WIDEST * (1 + low):
        if low > 0:
            return f"{change_text(low)} or more"
        return f"{change_text(high)} or less" if high < 0 else ""
    excludes_zero = low * high > 0  # then rounding must not make it reach zero
    return " to ".join(f"{end:+.1%}" if excludes_zero and abs(end) < 0.005 else change_text(end) for end in (low, high))


def bound_text(*changes: Change) -> str:
    """The size that none of these changes exceeds, by their intervals."""
    return f"{max(0.01, *(max(-each.low, each.high) for each in changes)):.0%}"


def verdict_text(change: Change) -> str:
    """The verdict for readers, who would take "no difference" without its bound literally."""
    return f"within ±{bound_text(change)}" if change.speed is Speed.SAME else change.speed.value
