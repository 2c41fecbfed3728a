"""Shows a comparison of runs as text for terminals, as Markdown for pull requests, or as JSON."""

import math
import re
from dataclasses import replace
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.comparison.result import explain_cost_result, runs_of
from ycsbpy.comparison.rows import (
    WRITTEN_METRIC_NAME,
    PeriodRow,
    describe_change_of_count,
    format_max_plausible_change,
    format_row_change,
    format_row_interval,
    format_row_verdict,
    format_value_of_row,
)
from ycsbpy.config.values import printable
from ycsbpy.measure.dataclass_json import dataclass_to_json, to_json_value
from ycsbpy.measure.sql_throughput import THROUGHPUT_TITLES
from ycsbpy.report.formatting.cost import (
    COST_COLUMNS,
    MAX_CHANGES_IN_TEXT,
    format_cost_changes,
    list_cost_blocks,
    list_cost_remarks,
)
from ycsbpy.report.formatting.store_cost import describe_store_cost_change, mean_store_cost
from ycsbpy.report.formatting.text_table import format_text_table, wrap_text
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY, PerformanceVerdict
from ycsbpy.wording import format_truncated_list

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.comparison.cost_result import CostComparison
    from ycsbpy.comparison.result import Comparison
    from ycsbpy.comparison.rows import ComparisonRow

WORSE_VERDICTS = (PerformanceVerdict.SLOWER, PerformanceVerdict.COSTS_MORE)
WORST_VERDICT_FIRST = (
    *WORSE_VERDICTS,
    PerformanceVerdict.DIFFERENT_WORK,
    PerformanceVerdict.UNKNOWN,
    PerformanceVerdict.FASTER,
    PerformanceVerdict.SAME,
)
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


def comparison_notes(comparison: Comparison) -> list[str]:
    """Return the notes below a comparison's table, beginning with what the work has cost TiKV's stores."""
    old, new = runs_of(comparison)
    batch = max((run.work.batch_size for run in (*old, *new)), default=1)
    costs = _store_costs(comparison)
    cost = "" if comparison.work_difference else describe_store_cost_change(costs["old"], costs["new"], batch)
    return list(filter(None, [cost, *comparison.notes]))


def _store_costs(comparison: Comparison) -> dict[str, dict[str, float]]:
    old, new = (mean_store_cost([run.store_cost for run in side]) for side in runs_of(comparison))
    return {"old": old, "new": new}


def _summarize_workloads(comparison: Comparison) -> list[str]:
    gates = (text for text, _ in describe_regression_checks(comparison))
    warnings = (f"! {warning}" for warning in comparison.warnings)
    return [*(conclusion.text for conclusion in comparison_conclusions(comparison)), *gates, *warnings]


def comparison_rows(comparison: Comparison) -> tuple[ComparisonRow, ...]:
    """Return all rows of a comparison's table: the periods, each kind of operation, and all kinds together."""
    return comparison.periods + comparison.rows + comparison.overall


def format_comparison_text(comparison: Comparison) -> list[str]:
    """Format a comparison as lines of at most 80 characters."""
    if comparison.workloads:
        lines = [line for text in _summarize_workloads(comparison) for line in wrap_text(text)]
        for name, part in comparison.workloads.items():
            lines += ["", *wrap_text(f"{name}:"), *format_comparison_text(part)]
        return lines
    above = [
        *(headline.text for headline in comparison_conclusions(comparison)),
        *(text for text, _ in describe_regression_checks(comparison)),
        *(f"! {warning}" for warning in comparison.warnings),
    ]
    below = [f"note: {note}" for note in comparison_notes(comparison)]
    if max(map(len, comparison.labels)) > _MAX_COLUMN_TITLE_CHARS:
        above += [f"{side}: {label}" for side, label in zip(("old", "new"), comparison.labels, strict=True) if label]
        comparison = replace(comparison, labels=("", ""))
    rows = [comparison_column_titles(comparison), *map(format_comparison_row, comparison_rows(comparison))]
    lines = [line for text in above for line in wrap_text(text)]
    if costs := format_cost_changes(comparison.cost):
        lines += ["", *costs]
    if comparison.rows:
        lines += ["", *format_text_table(rows, numeric_columns=(1, 2, 3))]
    if below:
        lines += ["", *(line for text in below for line in wrap_text(text))]
    return lines


def comparison_markdown(comparison: Comparison) -> str:
    """Format a comparison as Markdown with a table. Names, labels and error messages are escaped."""
    if comparison.workloads:
        parts = ["\n".join(f"- {escape_markdown(text)}" for text in _summarize_workloads(comparison))]
        for name, part in comparison.workloads.items():
            parts += [f"### {escape_markdown(name)}", comparison_markdown(part)]
        return "\n\n".join(parts)
    rows = [
        f"| {' | '.join(map(escape_markdown, comparison_column_titles(comparison)))} |",
        "| --- | ---: | ---: | ---: | --- | --- |",
    ]
    for name, *metrics in map(format_comparison_row, comparison_rows(comparison)):
        rows.append(f"| {' | '.join((escape_markdown(name), *metrics))} |")
    above = [*(text for text, _ in describe_regression_checks(comparison)), *comparison.warnings]
    warnings = [f"- {escape_markdown(text)}" for text in above]
    notes = [f"- {escape_markdown(text)}" for text in comparison_notes(comparison)]
    sentences = escape_markdown("; ".join(headline.text for headline in comparison_conclusions(comparison)))
    costs = cost_markdown(comparison.cost)
    paragraphs = [[f"**{sentences}**"], warnings, costs, rows if comparison.rows else [], notes]
    return "\n\n".join("\n".join(lines) for lines in paragraphs if lines)


def cost_markdown(cost: CostComparison | None) -> list[str]:
    """Return the lines of Markdown for the statements whose cost has changed."""
    lines: list[str] = []
    for block in list_cost_blocks(cost, MAX_CHANGES_IN_TEXT):
        lines += ["", f"**{escape_markdown(block.statement)}**"]
        if block.finding:
            lines += ["", escape_markdown(block.finding)]
        if block.rows:
            table = [COST_COLUMNS, ("---", "---:", "---:", "---:", "---"), *block.rows]
            lines += ["", *(f"| {' | '.join(cells)} |" for cells in table)]
    for remark in list_cost_remarks(cost, MAX_CHANGES_IN_TEXT):
        lines += ["", f"Note: {escape_markdown(remark)}"]
    return lines[1:]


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
        "store_cost": _store_costs(comparison),
        "cost": comparison.cost and _cost_to_json(comparison.cost),
        "gates": {str(condition): comparison.result_of(condition) for condition in comparison.conditions},
        "checks": [
            {"condition": str(check.condition), "figure": check.row.name, "result": check.result}
            for check in comparison.checks
        ],
        "problems": to_json_value(comparison.problems),
        "warnings": list(comparison.warnings),
        "notes": comparison_notes(comparison),
        "workloads": {name: comparison_json(part) for name, part in comparison.workloads.items()},
    }


def _cost_to_json(cost: CostComparison) -> dict[str, Any]:
    statements = []
    for change in cost.statements:
        counts = {
            count.name: {"old": count.old, "new": count.new, "verdict": "" if change.doubt else cost.verdict_of(count)}
            for count in change.counts
        }
        statements.append(dataclass_to_json(change, counts=counts, is_rare=change.is_rare))
    return dataclass_to_json(cost, statements=statements)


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
    if comparison.workloads:
        firsts = {name: next(comparison_conclusions(part)) for name, part in comparison.workloads.items()}
        for name in sorted(firsts, key=lambda name: WORST_VERDICT_FIRST.index(firsts[name].verdict)):
            yield firsts[name]._replace(summary=f"{name}: {firsts[name].summary}")
        return
    worse = [*comparison.failed, *comparison.behind]
    yield from (ComparisonConclusion(str(problem), PerformanceVerdict.SLOWER) for problem in worse)
    if comparison.conditions or not comparison.rows:
        yield from (ComparisonConclusion(str(one), PerformanceVerdict.DIFFERENT_WORK) for one in comparison.obstacles)
    if not comparison.rows:
        return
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
    changed = {PerformanceVerdict.COSTS_MORE: comparison.cost.describe_rises() if comparison.cost else ""}
    for speed in (PerformanceVerdict.SLOWER, PerformanceVerdict.FASTER):
        # The overall rows would otherwise only repeat the change.
        shown = rows[speed] or [row for row in comparison.overall if row.change.speed is speed]
        changed[speed] = format_truncated_list((f"{row.name} {format_row_change(row)}" for row in shown), 12)
    for verdict in filter(changed.get, WORST_VERDICT_FIRST):
        yield ComparisonConclusion(f"{names}: {verdict.value}", verdict, changed[verdict])
    if worse or periods or any(changed.values()):
        return
    if rows[PerformanceVerdict.UNKNOWN]:
        word = "within the limits" if comparison.conditions and not comparison.problems else "inconclusive"
        text = f"{names}: {word} (no change is proven, but there may be one)"
        yield ComparisonConclusion(text, PerformanceVerdict.UNKNOWN)
    else:
        yield ComparisonConclusion(
            f"{names}: no difference above {format_max_plausible_change(of_speed)}",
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
        result = comparison.result_of(condition)
        judged = explain_cost_result(comparison, condition) if condition.is_of_cost and result == "passed" else ""
        yield f"gate '{condition}': {result}" + (judged and f" ({judged})"), result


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
