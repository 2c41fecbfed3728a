"""Formats rows of text as columns, separated by two spaces like TiUP's tables."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.config.masking import without_controls

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

__all__ = ["columns"]


def columns(
    head: Sequence[str], rows: Sequence[Sequence[str]], *, underlined: bool = True, numbers: Collection[str] = ()
) -> list[str]:
    """Format a table with a header line, which can be underlined. The columns in ``numbers`` are right-aligned."""
    lines = [list(head), *([["-" * len(name) for name in head]] if underlined else []), *[list(row) for row in rows]]
    lines = [[without_controls(cell) for cell in line] for line in lines]  # some cells come from servers
    widths = [max(len(line[column]) for line in lines) for column in range(len(head))]

    def put(name: str, cell: str, width: int) -> str:
        return cell.rjust(width) if name in numbers else cell.ljust(width)

    return ["  ".join(map(put, head, line, widths)).rstrip() for line in lines]
