"""Shows the result of a phase on a terminal: the verdict, the outages, the metrics, "Why", and then the details.

It uses ``rich``, which detects the width and omits colours where they are not wanted (``NO_COLOR``, a pipe).
"""

from __future__ import annotations

import io
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from rich.console import Console
from rich.table import Table
from rich.text import Text

from ycsbpy.config.values import Latency
from ycsbpy.measure.overview import Glance, downsample_max, format_headline_metrics, has_latencies, result_columns
from ycsbpy.measure.verdict_lines import list_verdict_lines
from ycsbpy.report.chart import sparkline
from ycsbpy.report.formatting.brief import brief_phase_details
from ycsbpy.report.formatting.details import phase_details
from ycsbpy.report.formatting.diagnosis import format_diagnosis
from ycsbpy.report.formatting.impacts import format_impacts
from ycsbpy.report.formatting.stages import format_rate_stage_table

if TYPE_CHECKING:
    from collections.abc import Sequence

    from rich.console import ConsoleOptions, RenderableType, RenderResult

    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.summary import Summary

_WIDE_TERMINAL_COLUMNS = 96
"""The minimum terminal width at which the table also shows p99.9 and the maximum latency."""
_MIN_SPARKLINE_POINTS, _MAX_SPARKLINE_POINTS = 4, 60
_METRIC_SEPARATOR = "    "
_COLOURS = {"bad": "red", "warn": "yellow", "good": "green"}
_METRIC_TEXT_STYLES = {"main": "bold", "plain": "", "warn": "yellow", "bad": "bold red"}


@dataclass(frozen=True, slots=True)
class ResultView:
    """The result of a phase, as a ``rich`` renderable.

    ``problems`` are shown first, the worst at the top, then ``warnings``. ``notes`` are (title, sentence) pairs that
    are shown last, such as the cluster and the seed. ``is_brief`` leaves out the routine details.
    """

    summary: Summary
    problems: Sequence[Problem] = ()
    warnings: Sequence[str] = ()
    notes: Sequence[tuple[str, str]] = ()
    latency_display_mode: Latency = field(default=Latency.BOTH)
    is_brief: bool = False

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        width = options.max_width
        yield render_notices(self.problems, self.warnings, self.summary)
        yield ""
        yield from map(Text, format_impacts(self.summary, is_brief=self.is_brief))
        yield Text("  ").append(
            _render_headline_metrics(self.summary.glance(service=self.latency_display_mode is Latency.OP, records=True))
        )
        yield ""
        if has_latencies(self.summary):  # otherwise, the table would only repeat the line above
            rows = self.summary.glances(service=self.latency_display_mode is Latency.OP, over_time=True, records=True)
            yield _build_operation_metrics_table(rows, width)
            yield ""
        yield from map(Text, format_rate_stage_table(self.summary, service=self.latency_display_mode is Latency.OP))
        if why := format_diagnosis(self.summary):
            yield _details_table(why)
            yield ""
        yield _details_table([*self._details(), *self.notes])

    def _details(self) -> list[tuple[str, str]]:
        if self.is_brief:
            return brief_phase_details(self.summary, self.latency_display_mode)
        return phase_details(self.summary, self.latency_display_mode, below_table=True)


def as_text(renderable: RenderableType, width: int = 80) -> str:
    """Convert a ``rich`` renderable to plain text without colours."""
    console = _make_console(file=io.StringIO(), width=width, color_system=None, force_jupyter=False)
    with console.capture() as captured:
        console.print(renderable)
    return "\n".join(line.rstrip() for line in captured.get().splitlines())


def show(renderable: RenderableType) -> None:
    """Print a ``rich`` renderable to standard output. In a pipe, trailing spaces are removed."""
    console = _make_console()
    if console.is_terminal:
        console.print(renderable)
    elif text := as_text(renderable, console.width):
        console.out(text)


def render_notices(
    problems: Sequence[Problem], warnings: Sequence[str] = (), summary: Summary | None = None
) -> RenderableType:
    """Render a line for each problem, then one for each warning. Without problems, say that ``summary`` has ended."""
    table = Table.grid(padding=(0, 1))
    for line in list_verdict_lines(summary, problems, warnings):
        style = f"bold {_COLOURS[line.level]}"
        title = Text(
            f"{line.title}: " if line.title and line.text else line.title, "bold" if line.level == "good" else style
        )
        table.add_row(Text(line.sign, style), Text.assemble(title, line.text))
    return table


def _make_console(**options: Any) -> Console:
    return Console(highlight=False, markup=False, emoji=False, **options)


def _render_headline_metrics(glance: Glance) -> Text:
    parts = (
        Text.assemble(one.text_before_value, (one.value, _METRIC_TEXT_STYLES[one.style_name]), one.text_after_value)
        for one in format_headline_metrics(glance)
    )
    return Text(_METRIC_SEPARATOR).join(parts)


def _build_operation_metrics_table(rows: Sequence[Glance], width: int) -> Table:
    """Build the table with a row per kind of operation. A wide enough terminal also gets the p99 over time."""
    columns = {
        one.title: one.cells
        for one in result_columns(rows)
        if width >= _WIDE_TERMINAL_COLUMNS or not one.is_hidden_when_narrow
    }
    table = Table(box=None, pad_edge=False, padding=(0, 2, 0, 0), header_style="dim")
    table.add_column("", no_wrap=True)
    for title in columns:
        table.add_column(title, justify="right", no_wrap=True)
    used = 4 + max((len(row.name) for row in rows), default=0)
    used += sum(2 + max(map(len, (title, *cells))) for title, cells in columns.items())
    free_width = min(_MAX_SPARKLINE_POINTS, width - used)
    drawn = free_width >= 13 and max((len(row.p99_over_time_ns) for row in rows), default=0) >= _MIN_SPARKLINE_POINTS
    if drawn:
        table.add_column("p99 over time", no_wrap=True)
    for row, *cells in zip(rows, *columns.values(), strict=True):
        line = [Text(sparkline(downsample_max(row.p99_over_time_ns, free_width)), "cyan")] if drawn else []
        table.add_row(f"  {row.name}", *cells, *line)
    return table


def _details_table(pairs: Sequence[tuple[str, str]]) -> Table:
    table = Table.grid(padding=(0, 3, 0, 0))
    table.add_column(no_wrap=True, style="dim")
    table.add_column()
    before = ""
    for title, text in pairs:
        table.add_row(f"  {title if title != before else ''}", Text(text))
        before = title
    return table
