"""Checks the members of a line of JSON. Letter case does not count in their names. Errors are ``ValueError``, and say
what was expected."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, TypeVar

from ycsbpy.config.input_files import parse_json
from ycsbpy.config.values import printable

if TYPE_CHECKING:
    from collections.abc import Mapping

__all__ = ["json_object", "member", "unexpected", "word"]

_Meaning = TypeVar("_Meaning")


def json_object(line: str) -> dict[str, Any]:
    """The members of a line, by their names in lower case."""
    try:
        value = parse_json(line)
    except ValueError as error:
        raise ValueError(f"{error}; expected one object {{…}} on each line") from None
    if type(value) is not dict:
        raise ValueError("expected one object {…} on each line")
    return {name.lower(): inner for name, inner in value.items()}


def member(members: Mapping[str, Any], name: str, types: tuple[type, ...], expected: str) -> Any:
    """A member that must have one of these types."""
    value = members.get(name)
    if type(value) not in types:
        raise unexpected(members, name, expected)
    return value


def word(members: Mapping[str, Any], name: str, meanings: Mapping[str, _Meaning]) -> _Meaning:
    """The meaning of a member that must be one of some words, in any letter case."""
    try:
        return meanings[members[name].lower()]
    except (KeyError, AttributeError):
        raise unexpected(members, name, f"one of {', '.join(meanings)}") from None


def unexpected(members: Mapping[str, Any], name: str, expected: str) -> ValueError:
    """The error for a member that is missing or wrong."""
    found = printable(json.dumps(members[name], ensure_ascii=False), 40) if name in members else "missing"
    return ValueError(f'"{name}" is {found}; expected {expected}')
