"""Expands ``${name}`` in property values, as go-ycsb does.

``name`` is looked up first among the properties, where the last assignment wins, and then in the environment. An
unknown name expands to an empty string.
"""

import os
import re
from contextlib import contextmanager
from contextvars import ContextVar
from types import MappingProxyType
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

_REFERENCE_PATTERN = re.compile(r"\$\{([^{}]{1,200})\}")
_MAX_REFERENCES = 100
_MAX_VARIABLE_VALUE_CHARS = 2**16
_DEFERRED = ContextVar["Mapping[str, str]"]("deferred_variables", default=MappingProxyType({}))


@contextmanager
def defer_variables(stand_ins: Mapping[str, str]) -> Iterator[None]:
    """Read configurations whose references to these variables get their values later, as for each run of a sweep.

    Until then, a property has the value that it would have with ``stand_ins``.
    """
    token = _DEFERRED.set(stand_ins)
    try:
        yield
    finally:
        _DEFERRED.reset(token)


def deferred_variables(text: str) -> dict[str, str]:
    """Return the stand-ins of the deferred variables to which a text refers."""
    return {name: value for name, value in _DEFERRED.get().items() if name in find_references(text)}


def substitute(text: str, values: Mapping[str, str]) -> str:
    """Replace the references to these variables, and leave all others."""
    return _REFERENCE_PATTERN.sub(lambda match: values.get(match[1], match[0]), text)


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
        if name in _DEFERRED.get() and name not in values:
            return f"${{{name}}}"
        value = values.get(name, os.environ.get(name))
        if count > _MAX_REFERENCES or len(value or "") > _MAX_VARIABLE_VALUE_CHARS:
            raise ValueError(
                f"a value can use ${{…}} {_MAX_REFERENCES} times, "
                f"each for up to {_MAX_VARIABLE_VALUE_CHARS:,} characters"
            )
        used[name] = value is not None
        return replaced(value or "", (*ancestors, name))

    return replaced(text, ()), used
