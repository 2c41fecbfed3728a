"""Shows the stores, their Regions over time and recent events on a terminal."""

from __future__ import annotations

import time
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ycsbpy.cli.terminal.columns import format_columns
from ycsbpy.wording import format_count, format_elapsed_hms

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from rich.console import Console, ConsoleOptions, RenderableType, RenderResult

    from ycsbpy.databases.tikv.observe.snapshot import StoreFacts
    from ycsbpy.databases.tikv.observe.timeline import Timeline

STORE_TABLE_HEADER = ("Store", "Address", "State", "Regions", "Leaders", "Size (MiB)", "Score")
LIVE_VIEW_HEADER = (*STORE_TABLE_HEADER[:5], "MiB", *STORE_TABLE_HEADER[6:])
LEFT_ALIGNED_COLUMNS = {"Address", "State"}
"""The text columns in the table of TiKV stores, which are aligned left, unlike the numeric columns."""

SPARKLINE_TITLE, SPARKLINE_COLUMN = "over time", 4
SPARKLINE_CHARS = " ▁▂▃▄▅▆▇█"
SPARKLINE_WIDTH = 40
MAX_EVENTS_SHOWN = 6


def live_cluster_view(timeline: Timeline, footer: str = "") -> RenderableType:
    """Build a terminal-wide view of a TiKV cluster's stores, Region counts and recent events. ``footer`` is its last
    line."""
    return _LiveClusterView(timeline, footer)


@dataclass(frozen=True, slots=True)
class _LiveClusterView:
    timeline: Timeline
    footer: str = ""

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        yield _render_view(self.timeline, self.footer, options.max_width)


def _render_view(timeline: Timeline, footer: str, width: int) -> RenderableType:
    from rich.console import Group
    from rich.table import Table
    from rich.text import Text

    samples = timeline.samples
    if not samples:
        return Text(footer or "PD has not responded yet")
    last = samples[-1]
    rows = format_stores_as_rows(last.stores)
    spark_width = _sparkline_width(rows, width)
    table = Table(box=None, pad_edge=False, header_style="bold")
    for at, name in enumerate(LIVE_VIEW_HEADER):
        if at == SPARKLINE_COLUMN and spark_width:
            table.add_column(SPARKLINE_TITLE, no_wrap=True)
        table.add_column(name, justify="left" if name in LEFT_ALIGNED_COLUMNS else "right", no_wrap=True)
    max_value = max((store.regions for sample in samples for store in sample.stores), default=0)
    for store, row in zip(last.stores, rows, strict=True):
        past = [
            (sample.at_s, next((other.regions for other in sample.stores if other.id == store.id), 0))
            for sample in samples
        ]
        spark = [sparkline(past, max_value, end_s=last.at_s, width=spark_width)] if spark_width else []
        style = "" if store.up else "red" if store.state != "Tombstone" else "dim"
        table.add_row(*row[:SPARKLINE_COLUMN], *spark, *row[SPARKLINE_COLUMN:], style=style)
    up = sum(store.up for store in last.stores)
    replicas = sum(store.regions for store in last.stores)
    now = time.strftime("%H:%M:%S", time.localtime(timeline.started_at + last.at_s))
    head = (
        f"{format_count(last.regions, 'Region')}  {format_count(replicas, 'replica')}  "
        f"{format_count(up, 'store')} Up  {format_count(last.operators, 'operator')}  {now}"
    )
    events = [
        Text(f"{format_elapsed_hms(event.at_s):>8}  {event.text}") for event in timeline.events[-MAX_EVENTS_SHOWN:]
    ]
    return Group(Text(head, style="bold"), table, *events, *([Text(footer, style="dim")] if footer else []))


def _sparkline_width(rows: Sequence[Sequence[str]], width: int) -> int:
    """Return the width that the other columns leave for the sparkline, or 0 if it is too narrow."""
    taken = sum(max(map(len, column)) for column in zip(LIVE_VIEW_HEADER, *rows, strict=True)) + 2 * len(
        LIVE_VIEW_HEADER
    )
    return min(SPARKLINE_WIDTH, width - taken) if width - taken >= len(SPARKLINE_TITLE) else 0


def format_store_table(stores: Iterable[StoreFacts]) -> list[str]:
    """Format the stores as a plain-text table."""
    return format_columns(
        STORE_TABLE_HEADER,
        format_stores_as_rows(stores),
        underlined=False,
        numeric_columns={*STORE_TABLE_HEADER} - LEFT_ALIGNED_COLUMNS,
    )


def format_stores_as_rows(stores: Iterable[StoreFacts]) -> list[tuple[str, ...]]:
    """Return one row of table cells per store, sorted by store id. The columns match ``STORE_TABLE_HEADER``."""
    return [
        (str(s.id), s.address, s.state, str(s.regions), str(s.leaders), str(s.size_mib), f"{s.score:.1f}")
        for s in sorted(stores, key=lambda store: store.id)
    ]


def sparkline(
    points: Sequence[tuple[float, float]], max_value: float, *, end_s: float, width: int = SPARKLINE_WIDTH
) -> str:
    """Draw a sparkline from time 0 to ``end_s``. Each character shows the value at the end of its interval."""
    chars = []
    value, index = 0.0, 0
    for column in range(width):
        until = end_s * (column + 1) / width
        while index < len(points) and points[index][0] <= until:
            value = points[index][1]
            index += 1
        level = 0 if value <= 0 or max_value <= 0 else max(1, round(value / max_value * (len(SPARKLINE_CHARS) - 1)))
        chars.append(SPARKLINE_CHARS[level])
    return "".join(chars)
