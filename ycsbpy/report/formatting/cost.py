"""Formats what each statement cost the server in pages, rows and log: for one run, and for a comparison."""

from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.comparison.rows import format_percent_change
from ycsbpy.config.values import printable
from ycsbpy.measure.cost import COUNTS
from ycsbpy.report.formatting.store_cost import format_counts
from ycsbpy.report.formatting.text_table import format_text_table, wrap_text
from ycsbpy.wording import format_latency, format_rate

if TYPE_CHECKING:
    from ycsbpy.comparison.cost_result import CostChange, CostComparison
    from ycsbpy.measure.summary import Summary

COST_COLUMNS = ("for each call", "old", "new", "change", "")
MAX_CHANGES_IN_TEXT = 10
_MAX_STATEMENT_CHARS = 400


def statement_cost_table(summary: Summary) -> list[list[str]]:
    """Return the header and a row for each statement of a run; empty if the server keeps no table of them."""
    statements = summary.cost.statements if summary.cost else {}
    rows = []
    for text, cost in statements.items():
        time = format_latency(cost.time_ns) if cost.time_ns else ""
        counts = "; ".join(filter(None, [format_counts(cost), cost.doubt]))
        place = cost.places[0].removeprefix("./") if cost.places else ""
        rows.append([place, printable(text, _MAX_STATEMENT_CHARS), f"{cost.calls:,}", counts, time])
    return [["Line", "Statement", "calls", "for each call", "time in the server"], *rows] if rows else []


class CostBlock(NamedTuple):
    """One statement whose cost has changed: the lines above its table, and the rows below ``COST_COLUMNS``."""

    statement: str
    finding: str
    rows: list[list[str]]


def list_cost_blocks(comparison: CostComparison | None, limit: int | None = None) -> list[CostBlock]:
    """Describe the first statements whose cost has changed, largest effect first."""
    if comparison is None:
        return []
    return [_build_block(comparison, change) for change in comparison.changes[:limit]]


def list_cost_remarks(comparison: CostComparison | None, limit: int | None = None) -> list[str]:
    """Return the sentences below those blocks."""
    if comparison is None or not (changes := comparison.changes):
        return []
    more = len(changes) - len(changes[:limit])
    omitted = f"{more:,} more have changed; the HTML and JSON of compare list them" if more else ""
    return list(filter(None, [omitted, comparison.caveat, comparison.hint]))


def format_cost_changes(comparison: CostComparison | None) -> list[str]:
    """Format the statements whose cost has changed as lines for a terminal; empty if there are none."""
    lines: list[str] = []
    for block in list_cost_blocks(comparison, MAX_CHANGES_IN_TEXT):
        lines += ["", *wrap_text(block.statement), *wrap_text(block.finding and f"! {block.finding}")]
        if block.rows:
            lines += format_text_table([COST_COLUMNS, *block.rows], numeric_columns=(1, 2, 3))
    remarks = list_cost_remarks(comparison, MAX_CHANGES_IN_TEXT)
    return lines[1:] + [line for remark in remarks for line in wrap_text(f"note: {remark}")]


def _build_block(comparison: CostComparison, change: CostChange) -> CostBlock:
    places = ", ".join(place.removeprefix("./") for place in change.places[:3])
    text = printable(change.statement, _MAX_STATEMENT_CHARS) or "All operations together"
    rows = []
    for count in change.trusted_counts:
        verdict = comparison.verdict_of(count)
        percent = format_percent_change(count.new / count.old - 1) if verdict and count.old else ""
        rows.append([COUNTS[count.name].title, format_rate(count.old), format_rate(count.new), percent, verdict])
    if change.old_time_ns and change.new_time_ns:
        times = map(format_latency, (change.old_time_ns, change.new_time_ns))
        rows.append(["time in the server", *times, "", ""])
    if change.old_calls or change.new_calls:
        rows.append(["number of calls", f"{change.old_calls:,}", f"{change.new_calls:,}", "", ""])
    finding = change.finding and f"{change.finding}, only in the new runs"
    return CostBlock(f"{places}: {text}" if places else text, finding, rows)
