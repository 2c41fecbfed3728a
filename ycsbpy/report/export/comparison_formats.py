"""Shows a comparison of runs as text for terminals, as Markdown for pull requests, or as JSON."""

from __future__ import annotations

import math
import re
from dataclasses import replace
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.config.values import printable
from ycsbpy.measure.dataclass_json import to_json_value
from ycsbpy.measure.sql_throughput import THROUGHPUT_TITLES
from ycsbpy.report.comparison.rows import (
    WRITTEN_METRIC_NAME,
    PeriodRow,
    describe_change_of_count,
    format_max_plausible_change_of_rows,
    format_row_change,
    format_row_interval,
    format_row_verdict,
    format_value_of_row,
)
from ycsbpy.report.formatting.text_table import format_text_table, wrap_text
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY, PerformanceVerdict

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.report.compare_documents import Comparison
    from ycsbpy.report.comparison.rows import ComparisonRow

__all__ = [
    "comparison_column_titles",
    "comparison_conclusions",
    "comparison_json",
    "comparison_markdown",
    "comparison_rows",
    "describe_regression_checks",
    "escape_markdown",
    "format_comparison_row",
    "format_comparison_text",
]

_MAX_COLUMN_TITLE_CHARS = 12
_MARKDOWN_SYNTAX_PATTERN = re.compile(r"[\\`*_\[\]|~$#!]|^[-+=]|(?<=\d)[.)](?= )")
_HTML_ESCAPES = str.maketrans({"&": "&amp;", "<": "&lt;", ">": "&gt;"})
_AUTOLINK_PATTERN = re.compile(r"@|#(?=\d)|:(?=//)|www(?=\.)", re.IGNORECASE)
"""Matches text that GitHub turns into a mention or link even if it is escaped.

``escape_markdown`` inserts an invisible character after each match to prevent the link.
"""


class ComparisonConclusion(NamedTuple):
    """One conclusion of a comparison, such as ``new.json: slower (READ.p99 +20%)``."""

    summary: str
    verdict: PerformanceVerdict
    changed_metrics: str = ""

    @property
    def text(self) -> str:
        return f"{self.summary} ({self.changed_metrics})" if self.changed_metrics else self.summary


def comparison_rows(comparison: Comparison) -> tuple[ComparisonRow, ...]:
    """Return all rows of a comparison's table: the periods, each kind of operation, and all kinds together."""
    return comparison.periods + comparison.rows + comparison.overall


def format_comparison_text(comparison: Comparison) -> list[str]:
    """Format a comparison as lines of at most 80 characters."""
    above = [
        *(headline.text for headline in comparison_conclusions(comparison)),
        *(f"! {warning}" for warning in comparison.warnings),
    ]
    below = [
        *(text for text, _ in describe_regression_checks(comparison)),
        *(f"note: {note}" for note in comparison.notes),
    ]
    if max(map(len, comparison.labels)) > _MAX_COLUMN_TITLE_CHARS:
        above += [f"{side}: {label}" for side, label in zip(("old", "new"), comparison.labels, strict=True) if label]
        comparison = replace(comparison, labels=("", ""))
    rows = [comparison_column_titles(comparison), *map(format_comparison_row, comparison_rows(comparison))]
    lines = [line for text in above for line in wrap_text(text)]
    if comparison.rows:
        lines += ["", *format_text_table(rows, numeric_columns=(1, 2, 3))]
    if below:
        lines += ["", *(line for text in below for line in wrap_text(text))]
    return lines


def comparison_markdown(comparison: Comparison) -> str:
    """Format a comparison as Markdown with a table. Names, labels and error messages are escaped."""
    rows = [
        f"| {' | '.join(map(escape_markdown, comparison_column_titles(comparison)))} |",
        "| --- | ---: | ---: | ---: | --- | --- |",
    ]
    for name, *metrics in map(format_comparison_row, comparison_rows(comparison)):
        rows.append(f"| {' | '.join((escape_markdown(name), *metrics))} |")
    below = [*(text for text, _ in describe_regression_checks(comparison)), *comparison.notes]
    warnings, notes = ([f"- {escape_markdown(text)}" for text in texts] for texts in (comparison.warnings, below))
    sentences = escape_markdown("; ".join(headline.text for headline in comparison_conclusions(comparison)))
    return "\n\n".join("\n".join(part) for part in ([f"**{sentences}**"], warnings, rows, notes) if part)


def comparison_json(comparison: Comparison) -> dict[str, Any]:
    """Convert a comparison to JSON data. An unbounded end of an interval is ``None``."""
    verdict = next(comparison_conclusions(comparison)).verdict
    old_label, new_label = comparison.labels
    return {
        "format": "ycsbpy comparison",
        "version": 1,
        "verdict": verdict.value,
        "exit_code": comparison.exit_code,
        "headlines": [headline.text for headline in comparison_conclusions(comparison)],
        "old": {"label": old_label, "reports": list(comparison.old)},
        "new": {"label": new_label, "reports": list(comparison.new)},
        "figures": [_metric_change_to_json(row) for row in comparison.rows],
        "overall": [_metric_change_to_json(row) for row in comparison.overall],
        "periods": [_metric_change_to_json(row) for row in comparison.periods],
        "store_cost": dict(comparison._store_costs),  # noqa: SLF001  ours
        "checks": [
            {"condition": str(check.condition), "figure": check.row.name, "result": check.result}
            for check in comparison.checks
        ],
        "problems": to_json_value(comparison.problems),
        "warnings": list(comparison.warnings),
        "notes": list(comparison.notes),
    }


def _metric_change_to_json(row: ComparisonRow) -> dict[str, Any]:
    return {
        "name": row.name,
        "unit": row.unit,
        "old": row.change.old,
        "new": row.change.new,
        "change": row.change.change if row.change.old else None,
        "low": row.change.low if row.change.low > -1 else None,
        "high": row.change.high if math.isfinite(row.change.high) else None,
        "verdict": row.change.speed.value,
    }


def comparison_conclusions(comparison: Comparison) -> Iterator[ComparisonConclusion]:
    """Yield sentences on what failed, got slower or got faster in the new runs, each with its verdict."""
    worse = [*comparison.failed, *comparison.behind]
    yield from (ComparisonConclusion(str(problem), PerformanceVerdict.SLOWER) for problem in worse)
    new = comparison.new
    _, new_label = comparison.labels
    names = new_label or (", ".join(new) if len(new) < 3 else f"{len(new)} new runs")
    periods = list(_period_conclusions(comparison, names))
    yield from periods
    of_speed = [row for row in comparison.rows if row.name != WRITTEN_METRIC_NAME]
    rows = {speed: [row for row in of_speed if row.change.speed is speed] for speed in PerformanceVerdict}
    if rows[unranked := PerformanceVerdict.DIFFERENT_WORK]:
        yield ComparisonConclusion(f"{names}: different work, so neither side is faster", unranked)
        return
    for speed in (PerformanceVerdict.SLOWER, PerformanceVerdict.FASTER):
        if not rows[speed]:  # otherwise the overall rows would only repeat the change
            rows[speed] = [row for row in comparison.overall if row.change.speed is speed]
        if metrics := ", ".join(f"{row.name} {format_row_change(row)}" for row in rows[speed]):
            yield ComparisonConclusion(f"{names}: {speed.value}", speed, metrics)
    if worse or periods or rows[PerformanceVerdict.SLOWER] or rows[PerformanceVerdict.FASTER]:
        return
    if rows[PerformanceVerdict.UNKNOWN]:
        yield ComparisonConclusion(
            f"{names}: inconclusive (no change is proven, but there may be one)", PerformanceVerdict.UNKNOWN
        )
    else:
        yield ComparisonConclusion(
            f"{names}: no difference above {format_max_plausible_change_of_rows(of_speed)}",
            PerformanceVerdict.SAME,
            "".join(f"but {row.name} is {word}" for row in comparison.rows if (word := describe_change_of_count(row))),
        )


def _period_conclusions(comparison: Comparison, names: str) -> Iterator[ComparisonConclusion]:
    for speed in (PerformanceVerdict.SLOWER, PerformanceVerdict.FASTER):
        rows = [row for row in comparison.periods if row.change.speed is speed]
        if metrics := ", ".join(f"{row.name} {format_row_change(row)}" for row in rows):
            sample = " in one sample" if rows[0].is_one_sample else ""
            yield ComparisonConclusion(f"{names}: {speed.value}{sample}", speed, metrics)


def describe_regression_checks(comparison: Comparison) -> Iterator[tuple[str, str]]:
    """Yield (message, status) for each ``--fail-on`` threshold, such as ``("gate 'p99 +5%': passed", "passed")``.

    The status is ``failed``, ``inconclusive`` or ``passed``. A threshold that covers several metrics gets the worst of
    their statuses.
    """
    for condition in comparison.conditions:
        results = {check.result for check in comparison.checks if check.condition == condition}
        if comparison.failed or comparison.behind:
            results.add("failed")
        result = next((each for each in ("failed", "inconclusive", "passed") if each in results), "inconclusive")
        yield f"gate '{condition}': {result}", result


def comparison_column_titles(comparison: Comparison) -> Sequence[str]:
    old_label, new_label = comparison.labels
    return "", old_label or "old", new_label or "new", "change", "interval", ""


def format_comparison_row(row: ComparisonRow) -> Sequence[str]:
    """Format a row of the comparison table: name, old value, new value, change, confidence interval and verdict.

    The change is left blank unless it is statistically significant, so that readers do not mistake noise for a result.
    """
    change = row.change
    name = THROUGHPUT_METRIC_KEY if isinstance(row, PeriodRow) and row.unit != "ns" else row.name
    old, new = (format_value_of_row(name, value) for value in (change.old, change.new))
    is_proven = change.speed in (PerformanceVerdict.SLOWER, PerformanceVerdict.FASTER)
    is_one_sample = isinstance(row, PeriodRow) and row.is_one_sample
    return (
        THROUGHPUT_TITLES.get(row.name, row.name),
        old,
        new,
        format_row_change(row) if is_proven or is_one_sample or describe_change_of_count(row) else "",
        format_row_interval(row),
        "one sample" if is_one_sample and change.speed is PerformanceVerdict.UNKNOWN else format_row_verdict(row),
    )


def escape_markdown(text: str) -> str:
    """Make a user's text stay text in Markdown."""
    text = _AUTOLINK_PATTERN.sub("\\g<0>\N{WORD JOINER}", printable(text, 2000).strip())
    return _MARKDOWN_SYNTAX_PATTERN.sub(r"\\\g<0>", text).translate(_HTML_ESCAPES)
