"""Formats the statistics of a scenario's database calls, as sentences for the terminal and as full tables."""

from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.measure.call_counts import OTHER_STATEMENTS, READS_WITH_DATA_EVENT, first_attempts, reads_rows
from ycsbpy.measure.series_names import operation_name_of
from ycsbpy.measure.statement_groups import sum_across_numbered_tables
from ycsbpy.report.formatting.detail_titles import ReportLineTitle
from ycsbpy.report.formatting.diagnosis import select_latency_breakdowns
from ycsbpy.wording import format_count, format_latency, format_rate

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.measure.call_counts import CallCounts
    from ycsbpy.measure.summary import Summary

_MIN_SHOWN_CONFLICT_FRACTION = 0.05
"""Failed compare-and-swaps and transaction retries are reported only if they exceed this fraction of all
compare-and-swaps or transactions."""
_MIN_SHOWN_FRACTION_IN_USER_CODE = 0.2
_MIN_SHOWN_NS_IN_USER_CODE = 1_000_000
_MIN_SHOWN_MB_PER_S = 1.0
"""Data rates below this many MB/s are not shown, because they limit neither a network nor a disk."""
_MAX_EVENTS_SHOWN = 5
_HIT_RATIO_TITLE = "hit ratio"
_TRAFFIC_COLUMN_TITLES = {"hit_ratio": _HIT_RATIO_TITLE, "read_mb_s": "MB/s read", "written_mb_s": "MB/s written"}


def describe_database_call_outcomes(summary: Summary) -> list[tuple[str, str]]:
    """Return (title, sentence) pairs that describe anything notable in a scenario's database calls.

    Examples are frequent retries, expected errors and the scenario's custom counters. Most runs have none.
    """
    lines: list[tuple[str, str]] = []
    for name, counts in sorted(summary.calls.items()):
        if remarks := "; ".join(_describe_database_call_anomalies(summary, name, counts)):
            lines.append((ReportLineTitle.QUERY_ANOMALIES, f"{name}: {remarks}"))
    for name, counts in sorted(summary.calls.items()):
        if outcomes := ", ".join(f"{count:,} x {outcome}" for outcome, count in sorted(counts.expected.items())):
            operations = format_count(summary.by_kind[name].done if name in summary.by_kind else 0, "operation")
            lines.append((ReportLineTitle.EXPECTED_ERRORS, f"{name}: {outcomes} in {operations}"))
    for name, counts in sorted(summary.calls.items()):
        events = [f"{count:,} x {event}" for event, count in _custom_counters_largest_first(counts)]
        if len(events) > _MAX_EVENTS_SHOWN:
            events[_MAX_EVENTS_SHOWN:] = [f"and {len(events) - _MAX_EVENTS_SHOWN} more"]
        if events:
            lines.append((ReportLineTitle.EVENTS, f"{name}: {', '.join(events)}"))
    return lines


def format_database_calls_table(summary: Summary) -> list[list[str]]:
    """Return the table of call statistics: a header, and a row per operation. All-zero columns are omitted."""
    names = sorted(summary.calls)
    counts = [summary.calls[name] for name in names]
    found, absent = "keys found", "keys absent"
    if any(map(reads_rows, counts)):
        found, absent = "rows returned", "empty results"
    sums = {
        "calls": [one.calls for one in counts],
        found: [one.keys_found for one in counts],
        absent: [one.keys_absent for one in counts],
        "bytes read": [one.bytes_read for one in counts],
        "bytes written": [one.bytes_written for one in counts],
        "transactions": [one.transactions for one in counts],
        "retries": [one.repeated_transactions for one in counts],
        "expected": [sum(one.expected.values()) for one in counts],
        "swaps": [one.swaps for one in counts],
        "lost swaps": [one.lost_swaps for one in counts],
    }
    columns = {"Operation": names}
    columns |= {title: [f"{number:,}" for number in numbers] for title, numbers in sums.items() if any(numbers)}
    flows = [_hit_ratio_and_data_rate_cells(one, summary.seconds) for one in counts]
    for title in _TRAFFIC_COLUMN_TITLES.values():
        if any(title in flow for flow in flows):
            columns[title] = [flow.get(title, "-") for flow in flows]
    columns["scenario time, mean"] = [format_latency(_mean_ns_outside_database_calls(summary, name)) for name in names]
    return [list(columns), *map(list, zip(*columns.values(), strict=True))]


def format_custom_counter_table(summary: Summary) -> list[list[str]]:
    """Return an (operation, counter name, value) row for each custom counter that the scenario incremented."""
    return [
        [name, event, f"{count:,}"]
        for name, counts in sorted(summary.calls.items())
        for event, count in _custom_counters_largest_first(counts)
    ]


def format_statement_table(summary: Summary) -> list[list[str]]:
    """Return a table with the count and latency of each statement or command, in order of first use.

    The first row is the header. The column "share" is the statement's percentage of all statement time in its
    operation. Without statements, the table is empty.
    """
    rows = []
    for name, counts in sorted(summary.calls.items()):
        whole_ns = sum(each.sum_ns for each in counts.statements.values())
        for text, each in sum_across_numbered_tables(counts.statements).items():
            times = [format_latency(each.sum_ns / max(1, each.count)), format_latency(each.max_ns)]
            share = f"{each.sum_ns / max(1, whole_ns):.0%}"
            rows.append([name, printable(text, 400), f"{each.count:,}", f"{each.failed:,}", *times, share])
    if not rows:
        return []
    return [["Operation", "Statement", "sent", "failed", "mean", "max", "share"], *rows]


def describe_hit_ratios_and_data_rates(summary: Summary) -> list[tuple[str, str]]:
    """Return a (title, text) pair with each operation's hit ratio and data rates. A hit ratio of 100 % is omitted."""
    lines: list[tuple[str, str]] = []
    for name, counts in sorted(summary.calls.items()):
        cells = _hit_ratio_and_data_rate_cells(counts, summary.seconds)
        if not counts.keys_absent:
            cells.pop(_HIT_RATIO_TITLE, None)
        if cells:
            lines.append((ReportLineTitle.HIT_RATIO_AND_BANDWIDTH, f"{name}: {_join_labelled_values(cells)}"))
    return lines


def compute_hit_ratio_and_data_rates(counts: CallCounts, seconds: float) -> dict[str, float]:
    """Return the read hit ratio and the MB/s read and written, where they apply."""
    metrics = {}
    requested = counts.keys_found + counts.keys_absent
    if requested and not reads_rows(counts):
        metrics["hit_ratio"] = counts.keys_found / requested
    for name, size in (("read_mb_s", counts.bytes_read), ("written_mb_s", counts.bytes_written)):
        if size and seconds:
            metrics[name] = size / 1e6 / seconds
    return metrics


def format_hit_ratio_and_data_rates(counts: CallCounts, seconds: float) -> str:
    """Format the hit ratio and any significant data rates: ``hit ratio 93.1%, 12.5 MB/s read``."""
    return _join_labelled_values(_hit_ratio_and_data_rate_cells(counts, seconds))


def _join_labelled_values(cells: dict[str, str]) -> str:
    return ", ".join(
        f"{title} {cell}" if title == _HIT_RATIO_TITLE else f"{cell} {title}" for title, cell in cells.items()
    )


def _hit_ratio_and_data_rate_cells(counts: CallCounts, seconds: float) -> dict[str, str]:
    cells = {}
    for name, value in compute_hit_ratio_and_data_rates(counts, seconds).items():
        if name == "hit_ratio":  # rounded down, so that only a run without a miss has 100 %
            cells[_HIT_RATIO_TITLE] = (
                f"{1000 * counts.keys_found // (counts.keys_found + counts.keys_absent) / 10:.1f}%"
            )
        elif value >= _MIN_SHOWN_MB_PER_S:
            cells[_TRAFFIC_COLUMN_TITLES[name]] = format_rate(value)
    return cells


def _describe_database_call_anomalies(summary: Summary, name: str, counts: CallCounts) -> Iterator[str]:
    if counts.finds_nothing and counts.bytes_written and summary.phase != "load":  # without writes, it is a problem
        yield "no query returned a row" if reads_rows(counts) else "no read found its key"
    if counts.lost_swaps > _MIN_SHOWN_CONFLICT_FRACTION * counts.swaps > 0:
        yield f"{counts.lost_swaps / counts.swaps:.0%} of {format_count(counts.swaps, 'swap')} found another value"
    if counts.repeated_transactions > _MIN_SHOWN_CONFLICT_FRACTION * first_attempts(counts):
        times = format_count(counts.repeated_transactions, "time")
        yield f"{format_count(first_attempts(counts), 'transaction')}, retried {times} after conflicts"
    if OTHER_STATEMENTS in counts.statements:
        yield "hundreds of different statements; pass values as parameters ($1), not with an f-string"
    service_ns = sum(one.service.sum_ns for key, one in summary.series.items() if operation_name_of(key) == name)
    scenario_ns = _mean_ns_outside_database_calls(summary, name)
    is_explained = any(each.operation == name and each.of("scenario") for each in select_latency_breakdowns(summary))
    if (
        scenario_ns >= _MIN_SHOWN_NS_IN_USER_CODE
        and counts.own_ns >= _MIN_SHOWN_FRACTION_IN_USER_CODE * service_ns
        and not is_explained
    ):
        yield f"{format_latency(scenario_ns)} of each are the scenario's own code or sleep"


def _mean_ns_outside_database_calls(summary: Summary, name: str) -> float:
    ended = summary.by_kind.get(name)
    return summary.calls[name].own_ns / ended.done if ended and ended.done else 0.0


def _custom_counters_largest_first(counts: CallCounts) -> list[tuple[str, int]]:
    names = sorted(counts.events.keys() - {READS_WITH_DATA_EVENT}, key=lambda name: (-counts.events[name], name))
    return [(name, counts.events[name]) for name in names]
