"""What a phase's work cost the server, in counts that hardly depend on the machine: pages, rows and log."""

from collections.abc import Mapping  # noqa: TC003  reports are read by their annotations
from dataclasses import dataclass, field
from typing import NamedTuple


class Count(NamedTuple):
    """One thing that servers count.

    - ``gate``: its name in ``--fail-on``.
    - ``min_change``: the smallest change for each call that counts as one.
    """

    title: str
    gate: str
    min_change: float


PAGES, ROWS, LOG_BYTES, LOG_RECORDS = "pages", "rows", "log_bytes", "log_records"
COUNTS = {
    PAGES: Count("pages", "cost.pages", 0.5),
    ROWS: Count("rows", "cost.rows", 0.5),
    LOG_BYTES: Count("log bytes", "cost.log", 50.0),
    # PostgreSQL's bytes include images of whole pages, whose number depends on the time of the last checkpoint.
    LOG_RECORDS: Count("log records", "cost.log", 0.5),
}
ANY_COST = "cost"
COST_GATES = (ANY_COST, *dict.fromkeys(count.gate for count in COUNTS.values()))
CALLS, TIME_NS, ROUNDING = "calls", "time_ns", "rounding"
"""The other keys of the totals that a server keeps for a statement."""
MIN_CALLS_TO_JUDGE = 50
OTHERS_TRAFFIC = "the counts include others' traffic"


@dataclass(frozen=True, slots=True)
class StatementTotals:
    """How the server's table of statements has grown during a phase.

    - ``totals``: the calls, counts and time of each of our statements that the table has.
    - ``counted_with``: for a statement that the server cannot tell from another one, the name of that. The two may
      differ only in a constant, for example.
    - ``free``: the statements that control transactions, which have no cost.
    """

    totals: Mapping[str, dict[str, float]] = field(default_factory=dict)
    counted_with: Mapping[str, str] = field(default_factory=dict)
    free: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class CallCost:
    """What one call of a statement, or one operation of a whole run, cost the server on average.

    - ``calls``: how many of them the run has sent.
    - ``counts``: any of ``pages`` (touched), ``rows`` (or keys, examined), and ``log_bytes`` or ``log_records``.
    - ``time_ns``: the time in the server; 0 if unknown.
    - ``places``: where the scenario sends the statement, such as ``shop.py:12``.
    - ``doubt``: why the counts are missing or cannot be trusted, such as others' traffic; empty if they can.
    - ``rounding``: by how much a count may be off, because the server shows only rounded means.
    """

    calls: int
    counts: Mapping[str, float] = field(default_factory=dict)
    time_ns: float = 0.0
    places: tuple[str, ...] = ()
    doubt: str = ""
    rounding: float = 0.0


@dataclass(frozen=True, slots=True)
class Cost:
    """What a phase cost the server.

    - ``basis``: the kind of server and its page size. Counts on different bases cannot be compared.
    - ``operation``: the mean of all operations. With batches, it is that of one record.
    - ``statements``: the cost of each statement by its text, if the server keeps such a table. YCSB's statements have
      the names of their operations, such as ``READ``.
    - ``hint``: the extension, right or setting with which the server would say more.
    - ``counted_with``: for a statement that the server cannot tell from another one, the name under which both are.
    """

    basis: str
    operation: CallCost
    statements: Mapping[str, CallCost] = field(default_factory=dict)
    hint: str = ""
    counted_with: Mapping[str, str] = field(default_factory=dict)
