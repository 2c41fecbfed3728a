"""The statements, commands and calls on keys of a phase, each with its part of its operation's time."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.drivers.catalog import NOTES
from ycsbpy.measure.call_counts import BEGINNINGS, OTHER_STATEMENTS, StatementCounts, timed_calls
from ycsbpy.measure.diagnosis import Subject
from ycsbpy.measure.series_names import kind_of
from ycsbpy.measure.statement_groups import grouped, groups_of
from ycsbpy.measure.waits import Activity
from ycsbpy.ops import TOTAL

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from ycsbpy.measure.diagnosis import Finding
    from ycsbpy.measure.summary import Summary

__all__ = ["Blame", "Call", "calls_of", "subject_of"]

_TAKING = {
    Activity.TABLE_LOCK: re.compile(r"^(LOCK|ALTER|TRUNCATE|OPTIMIZE|REFRESH|createIndexes|collMod)\b", re.IGNORECASE),
    Activity.GLOBAL_LOCK: re.compile(r"^(FLUSH|BACKUP|fsync)\b", re.IGNORECASE),
}
_ON_DOCUMENTS = re.compile(r"(find|aggregate|count|distinct|findAndModify|insert|update|delete) ([^\s:]+)($|:| by )")
_LEAST_NAMED_SHARE = 0.2
_SHORT_TEXT = 40


class Call(NamedTuple):
    """All calls with one text in one kind of operation. An operation that is no scenario's is one call without a text.

    ``ns`` is their part of the ``operation_ns`` that all ``operations`` of this kind took. It is less than the sum of
    their times if calls ran at once. ``texts`` are the statements of a group on numbered tables, or only ``text``."""

    operation: str
    text: str
    counts: StatementCounts
    ns: float
    operations: int
    operation_ns: float
    fastest_operation_ns: float
    texts: tuple[str, ...] = ()

    @property
    def share(self) -> float:
        return self.ns / self.operation_ns

    @property
    def mean_ns(self) -> float:
        return self.counts.sum_ns / self.counts.count

    @property
    def per_operation(self) -> float:
        return self.counts.count / self.operations

    @property
    def is_commit(self) -> bool:
        return self.text.lower() in ("commit", "committransaction")

    @property
    def is_on_documents(self) -> bool:
        """Whether it is a command of MongoDB."""
        return _ON_DOCUMENTS.match(self.text) is not None

    def takes_lock(self, kind: Activity) -> bool:
        """Whether the text shows that the statement locks a table or the whole server."""
        return kind in _TAKING and _TAKING[kind].match(self.text) is not None

    @property
    def name(self) -> str:
        """How a finding refers to it."""
        if not self.text:
            return self.operation
        if self.text == OTHER_STATEMENTS:
            return f"a statement of {self.operation}"
        if len(self.text) <= _SHORT_TEXT and " " not in self.text:
            return self.text
        if self.counts.places:
            return f"the statement ({self.counts.places[0]})"
        return f'"{self.text[:_SHORT_TEXT]}…"' if len(self.text) > _SHORT_TEXT else f'"{self.text}"'


class Blame(NamedTuple):
    """A finding, and the call that causes it. ``server_share`` is the part of the server's time that the call takes,
    if the finding rests on that. ``operation`` is the kind whose time it explains, if it is about one."""

    finding: Finding
    call: Call | None = None
    server_share: float = 0.0
    operation: str = ""


def calls_of(summary: Summary) -> list[Call]:
    """The calls of all operations, the one with the most time first."""
    calls = [call for name in summary.by_kind for call in _calls_in(summary, name)]
    return sorted(calls, key=lambda call: -call.ns)


def _calls_in(summary: Summary, operation: str) -> Iterator[Call]:
    series = [each.service for name, each in summary.series.items() if name != TOTAL and kind_of(name) == operation]
    count, all_ns = sum(each.total for each in series), sum(each.sum_ns for each in series)
    if not count or not all_ns:
        return
    fastest_ns = min(each.min_ns for each in series if each.total)
    counts = summary.calls.get(operation)
    if counts is None:
        yield Call(operation, "", StatementCounts(count, sum_ns=all_ns), all_ns, count, all_ns, fastest_ns)
        return
    named, groups = grouped(timed_calls(counts)), groups_of(timed_calls(counts))
    if OTHER_STATEMENTS in named:  # rare texts are like the others, and have their names only because they came first
        for text in [text for text, each in named.items() if each.count < count / 20 and text != OTHER_STATEMENTS]:
            named[OTHER_STATEMENTS] += named.pop(text)
    waited_ns = max(0, all_ns - counts.own_ns - counts.paused_ns)
    for text, each in counts.statements.items():
        left_ns = waited_ns - sum(other.sum_ns for other in named.values())
        if text.startswith(BEGINNINGS) and left_ns > each.sum_ns / 2 > 0:  # it was not sent with the next statement
            named[text] = each
    fitted = min(1.0, waited_ns / (sum(each.sum_ns for each in named.values()) or 1))
    for text, each in named.items():
        texts = tuple(groups.get(text, [text]))
        yield Call(operation, text, each, each.sum_ns * fitted, count, all_ns, fastest_ns, texts)


def subject_of(calls: Sequence[Call], blame: Blame | None, operations: Collection[str]) -> Subject | None:
    """The call that a diagnosis begins with: that of its first finding, or else the dearest one of these operations."""
    if blame is not None and blame.call is not None:
        call, server_share = blame.call, blame.server_share
    else:
        candidates = (call for call in calls if call.operation in operations or TOTAL in operations)
        call, server_share = next(candidates, None), 0.0  # type: ignore[assignment]
        if call is None or call.share < _LEAST_NAMED_SHARE or NOTES in call.text:  # the user cannot change those
            return None
    if call.text in ("", OTHER_STATEMENTS):
        return None
    share, per_operation = round(call.share, 4), round(call.per_operation, 2)
    return Subject(call.operation, call.text, call.counts.places, share, per_operation, round(server_share, 4))
