"""A client's variables. ``%s`` gives the text of each, so pasting them into a statement needs no Python code."""

import re

from ycsbpy.scenario.pgbench.functions import PgbenchError, Value, format_value, parse_value

_INTEGER_PATTERN = re.compile(r"0|-?[1-9][0-9]{0,17}")


class _Formatted(str):
    """The text of a value that an expression has given. It keeps the value, because a double loses digits."""

    __slots__ = ("value",)
    value: Value


def _format(value: Value) -> _Formatted:
    text = _Formatted(format_value(value))
    text.value = value
    return text


NULL = _format(None)


class Variables(dict[str, int | str]):
    """Each is an integer, or else a text."""

    def __missing__(self, name: str) -> str:
        """As in pgbench, a name that is no variable stays in a statement, as in ``'HH24:MI'``."""
        return f":{name}"

    def set_value(self, name: str, value: Value) -> None:
        if type(value) is int:
            self[name] = value
        else:
            self[name] = NULL if value is None else _format(value)

    def set_text(self, name: str, text: str) -> None:
        """Store a text from a parameter or from the server."""
        self[name] = int(text) if _INTEGER_PATTERN.fullmatch(text) else text

    def value_of(self, name: str) -> Value:
        stored = self.get(name)
        if stored is None:
            raise PgbenchError(f":{name} is not set")
        if isinstance(stored, int):
            return stored
        return stored.value if isinstance(stored, _Formatted) else parse_value(stored)
