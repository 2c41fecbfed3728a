"""Encodes less common ``db.sql`` parameter types for the native engine, which directly supports ``None``, ``bool``,
``int``, ``float``, ``Decimal``, ``str`` and ``bytes``."""

from __future__ import annotations

import datetime as dt
import json
from decimal import Decimal
from enum import IntEnum
from numbers import Integral, Real
from typing import TYPE_CHECKING, Any, NamedTuple
from uuid import UUID

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

__all__ = [
    "ADVICE_ON_LISTS",
    "MICROSECOND",
    "Kind",
    "Written",
    "array_text",
    "json_text",
    "mysql_value",
    "postgres_value",
]

ADVICE_ON_LISTS = "write db.sql(text, item) without a tuple around the values, or IN ($1) for a list"
MICROSECOND = dt.timedelta(microseconds=1)


class Kind(IntEnum):
    """The category of a parameter value, which determines its SQL type. The numbers must match
    ``ext/bindings/sql_request.pxi``."""

    NULL = 0
    BOOLEAN = 1
    INTEGER = 2
    LARGE_INTEGER = 3
    FLOAT = 4
    WHOLE_FLOAT = 5
    DECIMAL = 6
    WHOLE_DECIMAL = 7
    TEXT = 8
    BYTES = 9
    DATE = 10
    TIME = 11
    DATETIME = 12
    MOMENT = 13
    """A ``datetime`` with a time zone."""
    INTERVAL = 14
    UUID = 15
    JSON = 16
    LIST = 17
    LIST_OF_INTEGERS = 18
    LIST_OF_FLOATS = 19


class Written(NamedTuple):
    """A parameter value encoded as text, with its original kind."""

    kind: Kind
    text: str


def postgres_value(value: object) -> object:
    """Convert a PostgreSQL parameter to a type that the engine supports, or to a ``Written``. Raises ``TypeError``."""
    if isinstance(value, list | tuple):
        return Written(_kind_of_list(value), array_text(value))
    return _single_value(value, utc_suffix="+00")


def mysql_value(value: object) -> object:
    """Convert a MySQL parameter to a type that the engine supports, or to a ``Written``. Lists become JSON, because
    MySQL has no arrays."""
    if isinstance(value, list | tuple):
        return Written(Kind.JSON, json_text(value))
    return _single_value(value, utc_suffix="")


def json_text(value: object) -> str:
    try:
        return json.dumps(value, ensure_ascii=False, allow_nan=False, default=_part_of_json)
    except ValueError as error:
        raise TypeError(f"db.sql cannot write this {type(value).__name__} as JSON: {error}") from None


def array_text(items: Sequence[object], *, has_texts: bool = False) -> str:
    """Format a list as a PostgreSQL array literal. With ``has_texts``, bytes are decoded rather than written in hex."""
    return "{" + ",".join([_element_text(item, has_texts) for item in items]) + "}"


def _single_value(value: object, *, utc_suffix: str) -> object:
    if isinstance(value, dt.datetime) and value.utcoffset() is not None:
        return Written(Kind.MOMENT, value.astimezone(dt.UTC).replace(tzinfo=None).isoformat(" ") + utc_suffix)
    for value_type, kind, write in _WRITERS:
        if isinstance(value, value_type):
            return Written(kind, write(value))
    return _base_value(value)


def _base_value(value: object) -> object:
    """Convert an instance of a subclass, such as an enum or a NumPy number, to its built-in type."""
    if isinstance(value, str):
        return str.__str__(value)
    if isinstance(value, bytes | bytearray | memoryview):
        return bytes(value)
    if isinstance(value, Integral):
        return int(value)
    if isinstance(value, Decimal | Real):
        return Decimal(value) if isinstance(value, Decimal) else float(value)
    raise TypeError(
        f"db.sql cannot pass a {type(value).__name__}; pass None, bool, int, float, Decimal, str, bytes, a date, "
        "a time, a timedelta, a UUID, a dict or a list"
    )


def _interval_text(interval: dt.timedelta) -> str:
    """Format an interval as HH:MM:SS, so that a day has 24 hours on both servers, even across a daylight saving
    change."""
    seconds, microseconds = divmod(abs(interval) // MICROSECOND, 1_000_000)
    sign = "-" if interval.days < 0 else ""
    fraction = f".{microseconds:06}" if microseconds else ""
    return f"{sign}{seconds // 3600:02}:{seconds // 60 % 60:02}:{seconds % 60:02}{fraction}"


def _kind_of_list(items: Sequence[object]) -> Kind:
    types = set(map(type, items)) - {type(None)}
    if types == {int}:
        return Kind.LIST_OF_INTEGERS
    return Kind.LIST_OF_FLOATS if types and types <= {int, float} else Kind.LIST


def _element_text(item: object, has_texts: bool) -> str:
    if type(item) in (int, float, bool):
        return str(item)
    if item is None:
        return "NULL"
    if isinstance(item, list | tuple):
        return array_text(item, has_texts=has_texts)
    plain = item if type(item) is str else _single_value(item, utc_suffix="+00")
    if isinstance(plain, bytes):
        text = plain.decode() if has_texts else f"\\x{plain.hex()}"
    else:
        text = plain.text if isinstance(plain, Written) else str(plain)
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'


def _part_of_json(part: object) -> object:
    """Convert a value that JSON does not support, as the ``default`` hook of ``json.dumps``."""
    if isinstance(part, dt.date | dt.time):
        return part.isoformat()
    plain = _single_value(part, utc_suffix="")
    if isinstance(plain, Written):
        return plain.text
    if isinstance(plain, Decimal):
        return int(plain) if plain.is_finite() and plain == plain.to_integral_value() else float(plain)
    return plain.decode() if isinstance(plain, bytes) else plain


_WRITERS: Sequence[tuple[type, Kind, Callable[[Any], str]]] = (
    (dt.datetime, Kind.DATETIME, str),  # it is a date too, so it comes first
    (dt.date, Kind.DATE, str),
    (dt.time, Kind.TIME, str),
    (dt.timedelta, Kind.INTERVAL, _interval_text),
    (UUID, Kind.UUID, str),
    (dict, Kind.JSON, json_text),
)
