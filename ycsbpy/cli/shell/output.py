"""Formats the results of shell commands as tables, or as one line of JSON per command.

In JSON, values in UTF-8 are strings and all others are ``{"base64": "…"}``, so no value is changed.
"""

import base64
import json
from functools import lru_cache
from typing import TYPE_CHECKING, Any

from ycsbpy.cli.shell.language import COMMANDS, escape_bytes, quote_bytes
from ycsbpy.cli.terminal.columns import format_columns
from ycsbpy.config.masking import sanitize_for_output

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.ops import Result, Row

_JSON_ENCODER = json.JSONEncoder(ensure_ascii=False)


def format_record(row: Row) -> list[str]:
    """Format one record with a line per field."""
    header, underline, *labels = _record_labels(tuple(row))
    lines = [(label + escape_bytes(value)).rstrip() for label, value in zip(labels, row.values(), strict=True)]
    return [f"{header}Value", f"{underline}-----", *lines]


@lru_cache(maxsize=16)
def _record_labels(fields: tuple[str, ...]) -> list[str]:
    """Return the first column of a record's table, padded up to the second. Most records have the same fields."""
    cells = ["Field", "-----", *map(_escape_field_name, fields)]
    width = max(map(len, cells)) + 2
    return [cell.ljust(width) for cell in cells]


def format_records(rows: Sequence[Row], keys: Sequence[bytes] | None, width: int | None) -> list[str]:
    """Format records as a table. If it would be wider than ``width``, each field gets its own line instead.

    Records are numbered if the driver does not return their keys.
    """
    if not rows:
        return ["0 records"]
    names = (
        [escape_bytes(key) for key in keys] if keys is not None else [str(number + 1) for number in range(len(rows))]
    )
    head = "Key" if keys is not None else "Record"
    fields = list(dict.fromkeys(name for row in rows for name in row))
    cells = [
        [name, *(escape_bytes(row[field]) if field in row else "" for field in fields)]
        for name, row in zip(names, rows, strict=True)
    ]
    lines = format_columns((head, *map(_escape_field_name, fields)), cells)
    if width is not None and max(map(len, lines)) > width:
        lines = [
            line for name, row in zip(names, rows, strict=True) for line in _format_vertically(f"{head} {name}", row)
        ]
    return [*lines, f"{len(rows)} record{'s' * (len(rows) != 1)}"]


def _format_vertically(title: str, row: Row) -> list[str]:
    widest = max((len(_escape_field_name(field)) for field in row), default=0)
    return [
        title,
        *(f"  {_escape_field_name(field):<{widest}}  {escape_bytes(value)}".rstrip() for field, value in row.items()),
    ]


def _escape_field_name(field: str) -> str:
    """Escape a field name for display, because names from the database may contain any character."""
    return escape_bytes(field.encode(errors="backslashreplace"))


def format_result_json(command: str, table: str, key: bytes, result: Result) -> str:
    """Format one result as a line of JSON."""
    payload: dict[str, Any] = {
        "command": command,
        "table": table,
        "key": _bytes_to_json(key),
        "outcome": result.outcome.name.lower(),
    }
    if result.row is not None:
        payload["row"] = _row_to_json(result.row)
    if result.rows is not None:
        keys = result.keys if result.keys is not None else [None] * len(result.rows)
        payload["records"] = [
            {**({} if record_key is None else {"key": _bytes_to_json(record_key)}), "row": _row_to_json(row)}
            for record_key, row in zip(keys, result.rows, strict=True)
        ]
    if result.error:
        payload |= {"error": sanitize_for_output(result.error), "detail": sanitize_for_output(result.detail)}
    line = _JSON_ENCODER.encode(payload)
    if line.isprintable():
        return line
    return "".join(char if char.isprintable() else json.dumps(char)[1:-1] for char in line)


def _row_to_json(row: Mapping[str, bytes]) -> dict[str, Any]:
    return {name: _bytes_to_json(value) for name, value in row.items()}


def _bytes_to_json(data: bytes) -> str | dict[str, str]:
    try:
        return data.decode()
    except UnicodeDecodeError:
        return {"base64": base64.b64encode(data).decode("ascii")}


def help_lines(command: str) -> list[str]:
    """Return the help for one shell command, or for all commands if ``command`` is empty."""
    if command:
        return [COMMANDS[command].usage, f"  {COMMANDS[command].summary}"]
    widest = max(len(syntax.usage) for syntax in COMMANDS.values())
    lines = [f"{syntax.usage:<{widest}}  {syntax.summary}" for syntax in COMMANDS.values()]
    example = quote_bytes(b"two words")
    return [
        *lines,
        f"Quote values with blanks, for example field0={example}; \\xNN is a byte. Press Tab for completion.",
    ]
