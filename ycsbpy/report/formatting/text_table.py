"""Formats tables and wraps text for a terminal that is 80 columns wide."""

import textwrap
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

_MAX_LINE_WIDTH = 80


def wrap_text(text: str) -> list[str]:
    """Wrap text to 80 columns, without control characters."""
    return textwrap.wrap(printable(text, 2000), _MAX_LINE_WIDTH, subsequent_indent="  ", break_on_hyphens=False)


def format_titled_lines(pairs: Sequence[tuple[str, str]]) -> list[str]:
    """Format (title, text) pairs in two columns. A repeated title is left blank."""
    margin, lines, before = 3 + max((len(title) for title, _ in pairs), default=0), [], ""
    for title, text in pairs:
        first = f"{title if title != before else '':{margin}}"
        lines += textwrap.wrap(
            printable(text, 2000),
            _MAX_LINE_WIDTH,
            initial_indent=first,
            subsequent_indent=" " * margin,
            break_on_hyphens=False,
        )
        before = title
    return lines


def format_text_table(rows: Sequence[Sequence[str]], numeric_columns: Collection[int]) -> list[str]:
    """Format a table as lines of up to 80 characters, right-aligning the columns in ``numeric_columns``.

    To make a wide table fit, the gaps between columns shrink to one space. If that would not be enough, long cells in
    the first column are printed on a line of their own.

    A row that is empty except for its first cell is printed as a subheading.
    """
    rows = [[printable(cell) for cell in row] for row in rows]
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    gap = " " if (_MAX_LINE_WIDTH - sum(widths)) // len(widths) == 1 else "  "
    free_width = _MAX_LINE_WIDTH - sum(widths[1:]) - len(gap) * len(widths)
    widths[0] = max((len(row[0]) for row in rows if len(row[0]) <= free_width), default=0)
    lines = []
    for first, *rest in rows:
        if not any(rest):
            lines += wrap_text(first)
            continue
        cells = [first, *rest]
        if len(first) > widths[0]:
            lines += wrap_text(f"  {first}")
            cells = ["", *rest]
        padded = (f"{gap}{cell:{'>' if at in numeric_columns else '<'}{widths[at]}}" for at, cell in enumerate(cells))
        lines.append("".join(padded).rstrip())
    return lines
