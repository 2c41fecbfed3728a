"""Statistics of a scenario's database calls: their number, latency, bytes, and keys found or absent.

They reveal what operation counts hide. For example, an operation can succeed although none of its reads finds a key.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass, fields
from typing import TYPE_CHECKING, Any

from ycsbpy.measure.merge_rules import Ratio, WorkCounter, make_counter_field
from ycsbpy.measure.windows import added

if TYPE_CHECKING:
    from ycsbpy.measure.count_types import Accounting

OTHER_STATEMENTS = "(all others)"
"""The name under which statements are counted together once an operation has sent too many distinct ones."""

BEGINNINGS = ("BEGIN", "START TRANSACTION", "SET TRANSACTION")
_MISSING_ROWS_EVENT = "missing rows"
"""The name of the counter that a scenario script increments when an expected row is missing."""
READS_WITH_DATA_EVENT, EMPTY_READS_EVENT = "recorded reads with data", "recorded reads without data"
"""The names of the counters with which an imported scenario reports what its reads have found."""
_DELETE_PATTERN = re.compile(r"\s*(db\.delete|(DELETE|DEL|UNLINK|TRUNCATE)\b)", re.IGNORECASE)
_MYSQL_UPSERT_PATTERN = re.compile(r"^\s*REPLACE\b|\bON\s+DUPLICATE\s+KEY\b", re.IGNORECASE)
_REDIS_COMMAND_PATTERN = re.compile(r"[A-Z_.]+( [A-Z_…-]+)?")


@dataclass(frozen=True, slots=True)
class StatementCounts:
    """The execution count, failure count and latency of one statement or command.

    ``sum_ns`` is the total latency of all executions. ``places`` shows where the scenario's code sends the statement,
    such as ``shop.py:12``. The location is recorded only at first use.
    """

    count: int = 0
    failed: int = 0
    sum_ns: int = 0
    max_ns: int = 0
    places: tuple[str, ...] = ()

    def __add__(self, other: StatementCounts) -> StatementCounts:
        count, failed, sum_ns = self.count + other.count, self.failed + other.failed, self.sum_ns + other.sum_ns
        places = tuple(sorted({*self.places, *other.places}))
        return StatementCounts(count, failed, sum_ns, max(self.max_ns, other.max_ns), places)


def _per_operation(amount: int, counts: CallCounts, ended: Accounting) -> Ratio:
    abandoned = ended.failed + ended.unknown + counts.repeated_transactions + counts.lost_swaps
    return Ratio(amount, ended.ok + ended.not_found, abandoned)


def _empty_reads(counts: CallCounts, ended: Accounting) -> Ratio:
    """Return the share of the reads that found nothing. A query is one read, however many rows it returns."""
    reads = counts.keys_found + counts.keys_absent
    if "db.get_many" not in counts.key_calls:  # there, each key is a read
        sent = sum(each.count for each in timed_calls(counts).values())
        reads = min(reads, max(sent, counts.calls, ended.done, counts.keys_absent))
    return Ratio(counts.keys_absent, reads)


def _changed_rows(counts: CallCounts, ended: Accounting) -> Ratio:
    """Return the rows that an operation changes, or unknown if none were counted.

    Key-value calls, Redis and earlier releases count none. Statements that change nothing show in ``bytes_written``.
    """
    if not counts.rows_changed:
        return Ratio()
    ratio = _per_operation(counts.rows_changed, counts, ended)
    if any(map(_MYSQL_UPSERT_PATTERN.search, counts.statements)):  # they count an overwritten row twice, like a retry
        return ratio._replace(abandoned=ratio.abandoned + ratio.whole)
    return ratio


def _missing_rows(counts: CallCounts, _ended: Accounting) -> Ratio:
    missing = counts.events.get(_MISSING_ROWS_EVENT, 0)
    return Ratio(missing, max(missing, counts.calls))


def _expected_errors(counts: CallCounts, ended: Accounting) -> Ratio:
    errors = sum(counts.expected.values())
    return Ratio(errors, max(errors, ended.done))


def _successful_swaps(counts: CallCounts, ended: Accounting) -> Ratio:
    return _per_operation(counts.swaps - counts.lost_swaps, counts, ended) if counts.swaps else Ratio()


# The same work may take one call or many, and may read a row before it changes it. Servers encode values differently.
_WITHOUT_CALLS = WorkCounter(
    "of the operations made no call", lambda counts, ended: Ratio(max(0, ended.done - counts.calls), ended.done), 0.1
)
_ROWS = WorkCounter(
    "rows returned per operation",
    lambda counts, ended: _per_operation(counts.keys_found, counts, ended),
    tolerance=1,
    factor=1.5,
)
_CHANGED_ROWS = WorkCounter("rows changed per operation", _changed_rows, tolerance=1, factor=1.5)
_BYTES_READ = WorkCounter(
    "bytes read per operation",
    lambda counts, ended: _per_operation(counts.bytes_read, counts, ended),
    tolerance=256,
    factor=3,
)
_BYTES_WRITTEN = WorkCounter(
    "bytes written per operation",
    lambda counts, ended: _per_operation(counts.bytes_written, counts, ended),
    tolerance=1,
    factor=3,
)
_SWAPS = WorkCounter("successful compare-and-swaps per operation", _successful_swaps, tolerance=0.1, factor=1.5)
_EMPTY_READS = WorkCounter("of the reads found nothing", _empty_reads, tolerance=0.15)  # a hot key may expire
_MISSING_ROWS = WorkCounter("of the statements found no row", _missing_rows, tolerance=0.02, since=(0, 7))
_EXPECTED_ERRORS = WorkCounter(
    "of the operations met an expected error or a rollback", _expected_errors, tolerance=0.02, since=(0, 5)
)


@dataclass(frozen=True, slots=True)
class CallCounts:
    """Statistics of the database calls made by one operation of a scenario, summed over all its executions.

    - ``calls``: the number of database calls, including retries.
    - ``keys_found``, ``keys_absent``: the keys that reads found or missed. Each returned row counts as found. An empty
      scan counts as one absent key.
    - ``bytes_read``, ``bytes_written``: the size of keys and values. Writes count once acknowledged or committed.
    - ``transactions``, ``repeated_transactions``: the first attempts, and the retries after a conflict.
    - ``swaps``, ``lost_swaps``: all compare-and-swap calls, and those that found an unexpected value.
    - ``own_ns``: the time spent running the scenario's code or sleeping.
    - ``own_in_transactions_ns``: the part of ``own_ns`` during which a transaction was open.
    - ``paused_ns``: the backoff time between conflicts and their retries.
    - ``events``: the custom counters that the scenario increments with ``db.count``.
    - ``statements``: the count and latency of each SQL statement or command, by its text.
    - ``key_calls``: the count and latency of key-value calls, by names such as ``db.get``.
    - ``expected``: the counts of errors allowed with ``expect=``, and of deliberate rollbacks (key ``rollback``).
    - ``rows_changed``: the rows that SQL statements or MongoDB commands inserted, deleted, or matched in an update.

    Failed executions are included.
    """

    calls: int = make_counter_field(work=_WITHOUT_CALLS)
    keys_found: int = make_counter_field(work=_ROWS)
    keys_absent: int = make_counter_field(work=_EMPTY_READS)
    bytes_read: int = make_counter_field(work=_BYTES_READ)
    bytes_written: int = make_counter_field(work=_BYTES_WRITTEN)
    transactions: int = make_counter_field(work=False)
    repeated_transactions: int = make_counter_field(work=False)
    swaps: int = make_counter_field(work=_SWAPS)
    lost_swaps: int = make_counter_field(work=_SWAPS)
    own_ns: int = make_counter_field(work=False)
    paused_ns: int = make_counter_field(work=False)
    events: Mapping[str, int] = make_counter_field(work=_MISSING_ROWS, default_factory=dict)
    statements: Mapping[str, StatementCounts] = make_counter_field(work=False, default_factory=dict)
    key_calls: Mapping[str, StatementCounts] = make_counter_field(work=False, default_factory=dict)
    own_in_transactions_ns: int = make_counter_field(work=False)
    expected: Mapping[str, int] = make_counter_field(work=_EXPECTED_ERRORS, default_factory=dict)
    rows_changed: int = make_counter_field(work=_CHANGED_ROWS)

    @property
    def finds_nothing(self) -> bool:
        """Whether there were reads, and none found its key."""
        return self.keys_absent > 0 and self.keys_found == 0

    def __add__(self, other: CallCounts) -> CallCounts:
        sums: dict[str, Any] = {}
        for one in fields(self):
            ours, theirs = getattr(self, one.name), getattr(other, one.name)
            sums[one.name] = added((ours, theirs)) if isinstance(ours, Mapping) else ours + theirs
        return CallCounts(**sums)


def reads_rows(counts: CallCounts) -> bool:
    """Whether an operation reads with SQL or MongoDB queries, rather than by key.

    Reports show no hit ratio for such operations, because it would be inflated: a query that returns 100 rows counts as
    100 hits, but a query that returns none counts as only one miss.

    The check uses the recorded statement texts, so that it also works for stored reports.
    """
    return not counts.key_calls and not all(map(_REDIS_COMMAND_PATTERN.fullmatch, counts.statements))


def first_attempts(counts: CallCounts) -> int:
    """Return the number of transactions, excluding retries. Without explicit transactions, each call counts as one."""
    return counts.transactions or counts.calls - counts.repeated_transactions


def timed_calls(counts: CallCounts) -> dict[str, StatementCounts]:
    """Return the count and latency of an operation's database calls, by call name or statement text.

    On an SQL database, a key-value call such as ``db.get`` is translated to SQL, and both the call and the SQL are
    timed. To avoid double counting, SQL statements are returned only if there are no key-value calls.

    ``BEGIN`` and its equivalents are omitted, because they may be timed together with the next statement.
    """
    named = counts.key_calls or counts.statements
    return {text: each for text, each in named.items() if each.count and not text.startswith(BEGINNINGS)}


def count_missing_rows(calls: Mapping[str, CallCounts]) -> tuple[int, int]:
    """Return how many statements should have found a row but did not, and the number of all statements.

    The scenario reports each such statement by incrementing its ``missing rows`` counter.
    """
    missing = sum(counts.events.get(_MISSING_ROWS_EVENT, 0) for counts in calls.values())
    return missing, max(missing, sum(counts.calls for counts in calls.values()))


def sends_deletes(calls: Mapping[str, CallCounts]) -> bool:
    """Whether a scenario has sent a statement, a command or a call that deletes."""
    texts = (text for counts in calls.values() for text in (*counts.statements, *counts.key_calls))
    return any(map(_DELETE_PATTERN.match, texts))
