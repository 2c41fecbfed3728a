"""Parses and validates JSON Lines records. Field names are case-insensitive, and errors are ``ValueError``."""

import json
from typing import TYPE_CHECKING, Any

from ycsbpy.config.input_files import parse_json, require_utf8
from ycsbpy.config.values import printable

if TYPE_CHECKING:
    from collections.abc import Mapping


_MAX_BRACKETS = 4_000_000
"""Each may open a list, which needs twenty times the memory of its text."""


def parse_json_object(line: str) -> dict[str, Any]:
    """Parse a line as a JSON object, and convert its keys to lower case."""
    require_utf8(line)
    if len(line) > _MAX_BRACKETS and line.count("[") + line.count("{") > _MAX_BRACKETS:
        raise ValueError(f"the line has too many brackets; the limit is {_MAX_BRACKETS:,}")
    try:
        value = parse_json(line)
    except ValueError as error:
        raise ValueError(f"{error}; expected one object {{…}} on each line") from None
    if type(value) is not dict:
        raise ValueError("expected one object {…} on each line")
    return {name.lower(): inner for name, inner in value.items()}


def get_field_of_type(members: Mapping[str, Any], name: str, types: tuple[type, ...], expected: str) -> Any:
    """Return a JSON field, or raise ``ValueError`` if its type is not in ``types``."""
    value = members.get(name)
    if type(value) not in types:
        raise field_error(members, name, expected)
    return value


def get_enum_field[ChoiceT](members: Mapping[str, Any], name: str, choices: Mapping[str, ChoiceT]) -> ChoiceT:
    """Look up a JSON field's string value in ``choices``, ignoring case. Raises ``ValueError`` if it is not there."""
    try:
        return choices[members[name].lower()]
    except KeyError, AttributeError:
        raise field_error(members, name, f"one of {', '.join(choices)}") from None


def field_error(members: Mapping[str, Any], name: str, expected: str) -> ValueError:
    """Create the error for a missing or invalid JSON field."""
    found = printable(json.dumps(members[name], ensure_ascii=False), 40) if name in members else "missing"
    return ValueError(f'"{name}" is {found}; expected {expected}')
