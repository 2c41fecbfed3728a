"""Formats the stages of a run whose target rate changes: a few as a table, and many as one line."""

from typing import TYPE_CHECKING

from ycsbpy.measure.overview import in_records
from ycsbpy.measure.target_rate.stage_metrics import compute_metrics_per_rate_stage, list_stage_spans
from ycsbpy.report.formatting.text_table import format_text_table
from ycsbpy.wording import format_elapsed_hms, format_rate

if TYPE_CHECKING:
    from ycsbpy.measure.summary import Summary

_MAX_STAGES_IN_TABLE = 20


def build_rate_stage_table(summary: Summary, *, service: bool = False) -> list[list[str]]:
    """Return a header, and a row of metrics for each stage of the target rate; empty with none or many of them."""
    if len(list_stage_spans(summary.targets)) > _MAX_STAGES_IN_TABLE:
        return []
    stages = compute_metrics_per_rate_stage(summary.targets, summary.windows, summary.batch, service=service)
    if not stages:
        return []
    rows = [
        ["Stage", "until", "mean target", f"{summary.glance(records=True).unit}/s", "p50", "p99", "errors", "not found"]
    ]
    for stage in stages:
        total = in_records(stage.total, summary.batch)
        rates = format_rate(stage.target * summary.batch), format_rate(total.rate)
        metrics = total.time(total.p50_ns), total.time(total.p99_ns), f"{total.failed:,}", f"{total.not_found:,}"
        rows.append([str(stage.number), format_elapsed_hms(round(stage.end_s)), *rates, *metrics])
    if any(stage.total.not_found for stage in stages):
        return rows
    return [row[:-1] for row in rows]  # without the column "not found"


def format_rate_stage_table(summary: Summary, *, service: bool = False) -> list[str]:
    """Format a text table with the metrics of each stage of the target rate schedule, followed by an empty line."""
    rows = build_rate_stage_table(summary, service=service)
    return [*format_text_table(rows, numeric_columns=range(1, len(rows[0]))), ""] if rows else []


def describe_many_stages(summary: Summary, *, service: bool = False) -> list[tuple[str, str]]:
    """Return the (title, sentence) pair that stands for the table if there are many stages, and otherwise nothing."""
    count = len(list_stage_spans(summary.targets))
    if count <= _MAX_STAGES_IN_TABLE:
        return []
    text = f"{count:,} planned"
    stages = compute_metrics_per_rate_stage(summary.targets, summary.windows, summary.batch, service=service)
    if worst := max((one for one in stages if one.total.count), key=lambda one: one.total.p99_ns, default=None):
        text += f"; worst p99: {worst.total.time(worst.total.p99_ns)} at {format_elapsed_hms(worst.start_s)}"
        text += f", target {format_rate(worst.target * summary.batch)}/s"
    return [("Stages", text)]
