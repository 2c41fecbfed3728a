"""The parts of a sweep's result in Markdown."""

from typing import TYPE_CHECKING

from ycsbpy.report.export.comparison_formats import escape_markdown
from ycsbpy.report.sweep.server_comparison import describe_changes
from ycsbpy.report.sweep.tables import count_setting_columns, measured_metrics, variant_table

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ycsbpy.report.sweep.server_comparison import ServerComparison
    from ycsbpy.report.sweep.variants import SweepVariant


def markdown_table(rows: Sequence[SweepVariant], changes: Sequence[ServerComparison]) -> str:
    """Format one table with each variant's throughput and latencies, and its changes against the first server."""
    metrics = measured_metrics(rows, ("tpmc", "p50", "p95", "p99"))
    head, *lines = variant_table(rows, metrics)
    count = count_setting_columns(rows)
    columns = describe_changes(changes)
    head = [*head, *columns]
    rule = ["---"] * count + ["---:"] * (3 + len(metrics)) + ["---"] * (1 + len(columns))
    table = [list(map(escape_markdown, head)), rule]
    for row, cells in zip(rows, lines, strict=True):
        of_changes = (texts.get(row.name, "") for texts in columns.values())
        table.append([*map(escape_markdown, cells[:count]), *cells[count:-1], escape_markdown(cells[-1]), *of_changes])
    return "\n".join(f"| {' | '.join(cells)} |" for cells in table)


def markdown_list(texts: Iterable[str]) -> str:
    """Format sentences as a list. The mark of a warning needs no backslash, because no bracket follows it."""
    return "\n".join(f"- {escape_markdown(text)}".replace("- \\! ", "- ! ", 1) for text in texts if text)
