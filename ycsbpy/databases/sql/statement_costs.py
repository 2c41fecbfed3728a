"""Reads what each of our statements cost from the table that the server keeps of all statements.

The table is read before and after a phase, and never reset. The server says which of its entries belong to a text of
ours. The entries of other programs are forgotten.
"""

from abc import ABC, abstractmethod
from dataclasses import replace
from itertools import chain
from typing import TYPE_CHECKING, Any

from ycsbpy.diagnosis.cost import count_sent_statements
from ycsbpy.measure.call_counts import OTHER_STATEMENTS
from ycsbpy.measure.cost import CALLS, LOG_RECORDS, StatementTotals
from ycsbpy.measure.windows import added

if TYPE_CHECKING:
    from collections.abc import Collection, Hashable, Iterable, Mapping, Sequence

    from ycsbpy.databases.sql.statements.sent import SentStatements, SentText
    from ycsbpy.measure.server_info import ServerCounters
    from ycsbpy.measure.summary import Summary

type Entries = Mapping[Any, Mapping[str, float]]
"""The totals of each entry of the server's table, by the server's key."""

TOPIC = "the cost of our statements"
_MAX_IDENTIFIED_STATEMENTS = 2000


class StatementTable(ABC):
    """A server's table of statements."""

    hint = ""
    """What the table needs, if it turns out to be of no use."""

    def __init__(self, sent: SentStatements) -> None:
        self._sent = sent

    @abstractmethod
    async def identify(self, texts: Sequence[SentText]) -> Mapping[SentText, Collection[Hashable]]:
        """Ask the server for the keys of the entries that count each text."""

    async def add_statements(self, phase: Summary, counters: ServerCounters, grown: Entries) -> ServerCounters:
        """Return the counters with the totals of our statements. ``grown`` is how the entries grew during the phase."""
        calls = count_sent_statements(phase)
        free = tuple(filter(self._sent.controls_transaction, calls))
        names = [name for name in calls if name not in free and self._sent.texts_of(name)]
        if not names or phase.phase == "load" or OTHER_STATEMENTS in calls:  # a load merges its statements
            return counters
        if not grown:
            return replace(counters, cost_hint=self.hint)
        names = sorted(names, key=lambda name: -calls[name].count)[:_MAX_IDENTIFIED_STATEMENTS]
        keys_by_name = await self._find_keys({name: calls[name].count for name in names}, grown)
        statements = assign_entries(keys_by_name, grown, free)
        found = sum(totals[CALLS] for totals in statements.totals.values())
        if 2 * found <= sum(calls[name].count for name in names):  # the whole run's counts then say more
            return replace(counters, cost_hint=self.hint)
        for name in filter(self._sent.only_reads, statements.totals):  # it logs if it happens to clean up a page
            statements.totals[name].pop(LOG_RECORDS, None)
        return replace(counters, statements=statements)

    async def _find_keys(self, calls: Mapping[str, int], grown: Entries) -> dict[str, set[Hashable]]:
        """Identify the first text of each statement, and its other texts only if the first lacks some of the calls."""
        keys: dict[str, set[Hashable]] = {name: set() for name in calls}
        for part in (slice(1), slice(1, None)):
            found = {name: sum(grown[key][CALLS] for key in grown.keys() & keys[name]) for name in calls}
            texts = {name: self._sent.texts_of(name)[part] for name in calls if found[name] < calls[name]}
            keys_by_text = await self.identify(list(chain(*texts.values()))) if any(texts.values()) else {}
            for name, own_texts in texts.items():
                keys[name].update(*(keys_by_text[text] for text in own_texts))
        return keys


class CumulativeStatementTable(StatementTable):
    """The ``StatsCollector`` of a table that has totals since the server's start."""

    _first: Entries

    @abstractmethod
    async def read_entries(self) -> Entries:
        """Read the table. It is empty if the server keeps none that we may read."""

    async def read_baseline_stats(self) -> None:
        self._first = await self.read_entries()

    async def collect_phase_stats(self, phase: Summary, counters: ServerCounters) -> tuple[ServerCounters, str]:
        grown = _subtract(await self.read_entries(), self._first) if self._first else {}
        return await self.add_statements(phase, counters, grown), ""


def assign_entries(
    keys_by_name: Mapping[str, Collection[Hashable]], entries: Entries, free: Iterable[str]
) -> StatementTotals:
    """Sum the server's entries for each of our statements. One that several share goes to the first in the alphabet."""
    totals: dict[str, dict[str, float]] = {}
    counted_with: dict[str, str] = {}
    owners: dict[Hashable, str] = {}
    for name in sorted(keys_by_name):
        keys = [key for key in keys_by_name[name] if key in entries]
        first = min((owners[key] for key in keys if key in owners), default=name)
        if first != name:
            counted_with[name] = first
        if unowned := [key for key in keys if key not in owners]:
            totals[first] = added([totals.get(first, {}), *(entries[key] for key in unowned)])
            owners |= dict.fromkeys(unowned, first)
    return StatementTotals(totals, counted_with, tuple(free))


def _subtract(last: Entries, first: Entries) -> Entries:
    """Return how each entry has grown. One that was evicted or reset in between is left out, if that shows."""
    grown = {}
    for key, totals in last.items():
        before = first.get(key, {})
        if totals[CALLS] > before.get(CALLS, 0):
            grown[key] = {name: total - before.get(name, 0) for name, total in totals.items()}
    return {key: totals for key, totals in grown.items() if min(totals.values()) >= 0}
