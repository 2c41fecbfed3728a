"""Keeps users' text, such as the name of an operation, from being evaluated when a spreadsheet opens a CSV file."""

import csv
import io
import re
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

_UNSAFE_PATTERN = re.compile(r"\s*[=+\-@].*|(?!(\d+\.){3})[\d.][\d\s.,:/eE%+-]*")
"""Matches text that a spreadsheet would misread as a formula, a date or a different number."""


def escape_spreadsheet_text(text: str) -> str:
    """Return a text as one line, prefixed with an apostrophe if a spreadsheet would evaluate it."""
    text = re.sub(r";(?=\s*[=+\-@])", ",", printable(text, 1000))  # some spreadsheets divide rows at semicolons
    return f"'{text}" if _UNSAFE_PATTERN.fullmatch(text) else text


def format_csv_text(text: str) -> str:
    """Return a text as one cell of a CSV line. It is quoted only if necessary."""
    text = escape_spreadsheet_text(text)
    if re.search('[,;"]', text):
        return '"' + text.replace('"', '""') + '"'
    return text


def format_csv(rows: Iterable[Sequence[object]]) -> str:
    """Format rows as CSV text in which a spreadsheet evaluates nothing, and which it recognises as UTF-8."""
    file = io.StringIO()
    csv.writer(file, quoting=csv.QUOTE_NONNUMERIC).writerows(
        [escape_spreadsheet_text(cell) if isinstance(cell, str) else cell for cell in row] for row in rows
    )
    text = file.getvalue()
    return text if text.isascii() else "\N{BYTE ORDER MARK}" + text
