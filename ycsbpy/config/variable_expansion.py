"""Expands ``${name}`` in property values, as go-ycsb does.

``name`` is looked up first among the properties, where the last assignment wins, and then in the environment. An
unknown name expands to an empty string.
"""

from __future__ import annotations

import os
import re
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable

if TYPE_CHECKING:
    from collections.abc import Mapping

__all__ = ["expand_references", "find_references"]

_REFERENCE_PATTERN = re.compile(r"\$\{([^{}]{1,200})\}")
_MAX_REFERENCES = 100
_MAX_VARIABLE_VALUE_CHARS = 2**16


def find_references(text: str) -> list[str]:
    """Return the names of all ``${name}`` references in the text."""
    return _REFERENCE_PATTERN.findall(text)


def expand_references(text: str, values: Mapping[str, str]) -> tuple[str, dict[str, bool]]:
    """Replace each ``${name}`` in ``text`` by the property in ``values``, or else the environment variable, of that
    name.

    Returns the expanded text, and a dict that tells for each referenced name whether it was found. Raises
    ``ValueError`` for circular, too many or oversized references.

    Names are case-sensitive, so ``table=${TABLE}`` reads the environment variable and is not circular.
    """
    used: dict[str, bool] = {}
    count = 0

    def replaced(text: str, ancestors: tuple[str, ...]) -> str:
        return _REFERENCE_PATTERN.sub(lambda match: value_of(match[1], ancestors), text)

    def value_of(name: str, ancestors: tuple[str, ...]) -> str:
        nonlocal count
        count += 1
        if name in ancestors:
            raise ValueError(f"${{{printable(name)}}} refers to itself")
        value = values.get(name, os.environ.get(name))
        if count > _MAX_REFERENCES or len(value or "") > _MAX_VARIABLE_VALUE_CHARS:
            raise ValueError(
                f"a value can use ${{…}} {_MAX_REFERENCES} times, "
                f"each for up to {_MAX_VARIABLE_VALUE_CHARS:,} characters"
            )
        used[name] = value is not None
        return replaced(value or "", (*ancestors, name))

    return replaced(text, ()), used
