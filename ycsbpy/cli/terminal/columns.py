"""Formats rows of text as columns, separated by two spaces like TiUP's tables."""

from typing import TYPE_CHECKING

from ycsbpy.config.masking import replace_control_chars

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence


def format_columns(
    header: Sequence[str],
    rows: Sequence[Sequence[str]],
    *,
    underlined: bool = True,
    numeric_columns: Collection[str] = (),
) -> list[str]:
    """Format a table with a header line, which can be underlined. The columns in ``numeric_columns`` are
    right-aligned."""
    lines = [
        list(header),
        *([["-" * len(name) for name in header]] if underlined else []),
        *[list(row) for row in rows],
    ]
    lines = [[replace_control_chars(cell) for cell in line] for line in lines]  # some cells come from servers
    widths = [max(len(line[column]) for line in lines) for column in range(len(header))]

    def pad(name: str, cell: str, width: int) -> str:
        return cell.rjust(width) if name in numeric_columns else cell.ljust(width)

    return ["  ".join(map(pad, header, line, widths, strict=False)).rstrip() for line in lines]
