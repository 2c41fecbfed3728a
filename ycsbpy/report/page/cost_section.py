"""The parts of pages that show what each statement cost the server, and how that has changed."""

from html import escape
from typing import TYPE_CHECKING

from ycsbpy.report.formatting.cost import COST_COLUMNS, list_cost_blocks, list_cost_remarks, statement_cost_table
from ycsbpy.report.page.elements import render_table, render_verdict_list

if TYPE_CHECKING:
    from ycsbpy.comparison.cost_result import CostComparison
    from ycsbpy.measure.summary import Summary

_CSS_CLASS_BY_VERDICT = {"costs more": "bad", "costs less": "good"}


def render_statement_costs(summary: Summary) -> str:
    """Render the section of a run's page; empty if the server keeps no table of statements."""
    cells = [[escape(cell) for cell in row] for row in statement_cost_table(summary)]
    if not cells:
        return ""
    table = render_table(cells[0], cells[1:], css_class="statements", text_columns=2, optional_columns=(0, 4))
    return f"<h2>Cost to the server</h2>\n{table}"


def render_cost_changes(cost: CostComparison | None) -> str:
    """Render a small table for each statement whose cost has changed; empty if there are none."""
    parts = []
    for block in list_cost_blocks(cost):
        parts.append(f'<p class="statement cost">{escape(block.statement)}</p>')
        if block.finding:
            parts.append(render_verdict_list([("warn", block.finding)]))
        if block.rows:
            rows = (
                [*cells, verdict and f'<span class="{_CSS_CLASS_BY_VERDICT[verdict]}">{verdict}</span>']
                for *cells, verdict in block.rows
            )
            parts.append(render_table(COST_COLUMNS, rows, css_class="comparison cost"))
    parts += (f'<p class="soft">Note: {escape(remark)}.</p>' for remark in list_cost_remarks(cost))
    return "\n".join(parts)
