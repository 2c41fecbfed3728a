"""Tables and sentences that fit a terminal of 80 columns."""

from __future__ import annotations

import textwrap
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

__all__ = ["table_lines", "wrapped"]

_WIDTH = 80


def wrapped(text: str) -> list[str]:
    """A sentence in lines, without control characters."""
    return textwrap.wrap(printable(text, 2000), _WIDTH, subsequent_indent="  ", break_on_hyphens=False)


def table_lines(rows: Sequence[Sequence[str]], numbers: Collection[int]) -> list[str]:
    """A table with right-aligned ``numbers``. A first cell that would make it too wide gets a line of its own."""
    rows = [[printable(cell) for cell in row] for row in rows]
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    room = _WIDTH - sum(widths[1:]) - 2 * len(widths)
    widths[0] = max((len(row[0]) for row in rows if len(row[0]) <= room), default=0)
    lines = []
    for first, *rest in rows:
        cells = [first, *rest]
        if len(first) > widths[0]:
            lines += wrapped(f"  {first}")
            cells = ["", *rest]
        padded = (f"  {cell:{'>' if at in numbers else '<'}{widths[at]}}" for at, cell in enumerate(cells))
        lines.append("".join(padded).rstrip())
    return lines
