"""How the cost of each statement has changed, and whether that meets a condition of ``--fail-on``."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.comparison.rows import format_percent_change
from ycsbpy.config.values import printable
from ycsbpy.measure.cost import ANY_COST, COUNTS, MIN_CALLS_TO_JUDGE
from ycsbpy.wording import format_count, format_rate, format_truncated_list

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ycsbpy.comparison.gate import GateResult, RegressionThreshold

_MAX_SHARE_OF_RARE_CALLS = 0.01
_MAX_NAME_CHARS = 80


@dataclass(frozen=True, slots=True)
class CountChange:
    """One count of a statement, such as ``pages``, for each call in the old and in the new runs.

    ``chance`` is the factor by which the two may differ only because of the values and operations that were drawn.
    ``rounding`` is the difference that can come from a server's rounded means.
    """

    name: str
    old: float
    new: float
    chance: float = 1.0
    rounding: float = 0.0

    def has_risen(self, share: float, *, provably: bool = True) -> bool:
        """Whether the count has risen by more than a share, such as 0.2, and by an amount that matters."""
        return self._exceeds(self.new, self.old, (1 + share) * (self.chance if provably else 1))

    def has_fallen(self, share: float) -> bool:
        """Whether the old count provably exceeds the new one in that way."""
        return self._exceeds(self.old, self.new, (1 + share) * self.chance)

    def _exceeds(self, larger: float, smaller: float, factor: float) -> bool:
        return larger > factor * smaller and larger - smaller >= COUNTS[self.name].min_change + self.rounding

    def __str__(self) -> str:
        change = format_percent_change(self.new / self.old - 1) if self.old else f"from 0 to {format_rate(self.new)}"
        return f"{COUNTS[self.name].title} {change}"


@dataclass(frozen=True, slots=True)
class CostChange:
    """The cost of one statement in the old and in the new runs.

    - ``statement``: its text; empty for the mean of all operations.
    - ``places``: where the scenario sends it, such as ``shop.py:12``.
    - ``old_calls``, ``new_calls``: its calls in all runs of each side.
    - ``old_time_ns``, ``new_time_ns``: its mean time in the server; 0 if unknown.
    - ``doubt``: why its counts cannot be judged; empty if they can.
    - ``finding``: a diagnosis that only the new runs have, such as ``Full scan of customers``.
    """

    statement: str
    places: tuple[str, ...] = ()
    old_calls: int = 0
    new_calls: int = 0
    counts: tuple[CountChange, ...] = ()
    old_time_ns: float = 0.0
    new_time_ns: float = 0.0
    doubt: str = ""
    finding: str = ""

    @property
    def title(self) -> str:
        """The statement's beginning and its source line, for a sentence."""
        text = printable(self.statement, _MAX_NAME_CHARS) or "each operation"
        return f"{text} ({printable(self.places[0]).removeprefix('./')})" if self.places else text

    @property
    def is_rare(self) -> bool:
        """Whether it has too few calls to pass. A large rise can still be proven."""
        calls = (self.old_calls, self.new_calls)
        return (max(calls) if self.doubt else min(calls)) < MIN_CALLS_TO_JUDGE

    @property
    def trusted_counts(self) -> tuple[CountChange, ...]:
        """``counts``, unless there is a ``doubt``."""
        return () if self.doubt else self.counts


class CostVerdict(NamedTuple):
    """The result of a condition on the cost. The reason of a pass says what was judged."""

    result: GateResult
    reason: str


@dataclass(frozen=True, slots=True)
class CostComparison:
    """The costs of old and new runs.

    - ``statements``: each statement, largest effect first. One without a text follows them, with the counts that are
      known only for all operations together.
    - ``obstacle``: why no counts can be compared; empty if they can.
    - ``hint``: the extension, right or setting with which the server would say more.
    - ``caveat``: why a change may come from the data rather than from the build.
    - ``margin``: the relative change from which a count has changed: 10 %, or a stricter limit.
    """

    statements: tuple[CostChange, ...]
    margin: float
    obstacle: str = ""
    hint: str = ""
    caveat: str = ""

    @property
    def changes(self) -> list[CostChange]:
        """The statements that provably cost more or less, or have a new finding."""
        return [each for each in self.statements if each.finding or any(map(self.verdict_of, each.trusted_counts))]

    def verdict_of(self, count: CountChange) -> str:
        """Return ``costs more`` or ``costs less`` if that is proven, and otherwise an empty string."""
        if count.has_risen(self.margin):
            return "costs more"
        return "costs less" if count.has_fallen(self.margin) else ""

    def describe_rises(self) -> str:
        """Name the counts that have provably risen, with their statements; empty if there are none."""
        return _describe(
            (each, [count for count in each.trusted_counts if count.has_risen(self.margin)]) for each in self.statements
        )

    def judge(self, condition: RegressionThreshold) -> CostVerdict:
        """Return whether every count that a condition limits is within it, for every statement."""
        limited = [
            (each, [count for count in each.trusted_counts if condition.applies_to_count(count.name)])
            for each in self._select(condition)
        ]
        if proven := _describe(
            (each, [one for one in counts if one.has_risen(condition.share)]) for each, counts in limited
        ):
            return CostVerdict("failed", proven)
        judged = [(each, counts) for each, counts in limited if not each.is_rare]
        rare = [each for each, _ in limited if each.is_rare]
        doubt = self.obstacle or self._find_doubt([each for each, _ in judged], rare, condition)
        if doubt:
            return CostVerdict("inconclusive", doubt)
        if unproven := _describe(
            (each, [one for one in counts if one.has_risen(condition.share, provably=False)]) for each, counts in judged
        ):
            return CostVerdict("inconclusive", f"{unproven} may be chance; more calls would decide")
        too_rare = f"; too rare to judge: {format_truncated_list(each.title for each in rare)}" if rare else ""
        return CostVerdict("passed", _describe_judged(judged) + too_rare)

    def _select(self, condition: RegressionThreshold) -> list[CostChange]:
        """Return the statements if they have a count of the condition, and all operations together if those have."""

        def has_count(change: CostChange) -> bool:
            return any(condition.applies_to_count(count.name) for count in change.counts)

        statements = [each for each in self.statements if each.statement and (each.old_calls or each.new_calls)]
        whole = [each for each in self.statements if not each.statement and has_count(each)]
        if not any(map(has_count, statements)):
            return whole
        if condition.name == ANY_COST:  # the statements' counts are of use even on a server that others use
            whole = [each for each in whole if not each.doubt and not each.is_rare]
        return statements + whole

    def _find_doubt(
        self, judged: Sequence[CostChange], rare: Sequence[CostChange], condition: RegressionThreshold
    ) -> str:
        hint = f"; {self.hint}" if self.hint else ""
        if not judged and not rare:
            doubts = (each.doubt for each in self.statements if not each.statement and not each.counts)
            return next(filter(None, doubts), f"the runs have no count of {condition.name}") + hint
        if doubted := next((each for each in judged if each.doubt), None):
            return f"{doubted.title}: {doubted.doubt}" if doubted.statement else doubted.doubt + hint
        # The calls of all operations together are those of the statements again.
        frequent = [each for each in judged if each.statement] if any(each.statement for each in rare) else judged
        rare_calls, other_calls = (sum(each.old_calls + each.new_calls for each in group) for group in (rare, frequent))
        if rare_calls > _MAX_SHARE_OF_RARE_CALLS * (rare_calls + other_calls):
            names = format_truncated_list(each.title for each in rare)
            return f"too rare to judge: {names}; longer runs would give each {MIN_CALLS_TO_JUDGE} calls"
        return ""


def _describe(changes: Iterable[tuple[CostChange, Sequence[CountChange]]]) -> str:
    texts = [f"{' and '.join(map(str, counts))} for {each.title}" for each, counts in changes if counts]
    shown = 2
    return "; ".join(texts[:shown]) + (f"; and {len(texts) - shown:,} more" if len(texts) > shown else "")


def _describe_judged(judged: Sequence[tuple[CostChange, Sequence[CountChange]]]) -> str:
    parts = []
    for is_statement in (True, False):
        group = [counts for each, counts in judged if bool(each.statement) == is_statement]
        if titles := " and ".join(dict.fromkeys(COUNTS[count.name].title for counts in group for count in counts)):
            parts.append(f"{titles} of {format_count(len(group), 'statement') if is_statement else 'each operation'}")
    rounding = max(count.rounding for _, counts in judged for count in counts)
    blur = f"; the server rounds its means, which can hide {format_rate(rounding)} rows" if rounding else ""
    return f"judged {', and '.join(parts)}{blur}"
