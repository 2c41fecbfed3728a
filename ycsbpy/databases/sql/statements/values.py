"""Encodes less common ``db.sql`` parameter types for the native engine, which directly supports ``None``, ``bool``,
``int``, ``float``, ``Decimal``, ``str`` and ``bytes``."""

import datetime as dt
import json
from decimal import Decimal
from enum import IntEnum
from numbers import Integral, Real
from typing import TYPE_CHECKING, Any, NamedTuple
from uuid import UUID

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

UNEXPECTED_LIST_ERROR_HINT = "write db.sql(text, item) without a tuple around the values, or IN ($1) for a list"
MICROSECOND = dt.timedelta(microseconds=1)


class ValueKind(IntEnum):
    """The category of a parameter value, which determines its SQL type. The numbers must match
    ``ext/bindings/sql_request.pxi``."""

    NULL = 0
    BOOLEAN = 1
    INTEGER = 2
    LARGE_INTEGER = 3
    FLOAT = 4
    INTEGER_VALUED_FLOAT = 5
    DECIMAL = 6
    INTEGER_VALUED_DECIMAL = 7
    TEXT = 8
    BYTES = 9
    DATE = 10
    TIME = 11
    DATETIME = 12
    AWARE_DATETIME = 13
    """A ``datetime`` with a time zone."""
    INTERVAL = 14
    UUID = 15
    JSON = 16
    LIST = 17
    LIST_OF_INTEGERS = 18
    LIST_OF_FLOATS = 19


class TextEncodedValue(NamedTuple):
    """An SQL parameter encoded as text. ``kind`` is its type before encoding, such as date or UUID."""

    kind: ValueKind
    text: str


def encode_postgres_parameter(value: object) -> object:
    """Convert a PostgreSQL parameter to a type that the engine supports, or to a ``TextEncodedValue``. Raises
    ``TypeError``."""
    if isinstance(value, list | tuple):
        return TextEncodedValue(_kind_of_list(value), array_literal(value))
    return _encode_scalar(value, utc_suffix="+00")


def encode_mysql_parameter(value: object) -> object:
    """Convert a MySQL parameter to a type that the engine supports, or to a ``TextEncodedValue``. Lists become JSON,
    because MySQL has no arrays."""
    if isinstance(value, list | tuple):
        return TextEncodedValue(ValueKind.JSON, json_text(value))
    return _encode_scalar(value, utc_suffix="")


def json_text(value: object) -> str:
    try:
        return json.dumps(value, ensure_ascii=False, allow_nan=False, default=_json_default)
    except ValueError as error:
        raise TypeError(f"db.sql cannot write this {type(value).__name__} as JSON: {error}") from None


def array_literal(items: Sequence[object], *, decodes_bytes: bool = False) -> str:
    """Format a list as a PostgreSQL array literal. With ``decodes_bytes``, bytes are decoded rather than written in
    hex."""
    return "{" + ",".join([_array_element_literal(item, decodes_bytes) for item in items]) + "}"


def _encode_scalar(value: object, *, utc_suffix: str) -> object:
    if isinstance(value, dt.datetime) and value.utcoffset() is not None:
        return TextEncodedValue(
            ValueKind.AWARE_DATETIME, value.astimezone(dt.UTC).replace(tzinfo=None).isoformat(" ") + utc_suffix
        )
    for value_type, kind, write in _TEXT_ENCODERS:
        if isinstance(value, value_type):
            return TextEncodedValue(kind, write(value))
    return _to_builtin_type(value)


def _to_builtin_type(value: object) -> object:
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
    """Format a ``timedelta`` as HH:MM:SS, such as ``48:00:00`` for two days.

    Days are avoided, because in PostgreSQL a day lasts 23 or 25 hours when the clocks change.
    """
    seconds, microseconds = divmod(abs(interval) // MICROSECOND, 1_000_000)
    sign = "-" if interval.days < 0 else ""
    fraction = f".{microseconds:06}" if microseconds else ""
    return f"{sign}{seconds // 3600:02}:{seconds // 60 % 60:02}:{seconds % 60:02}{fraction}"


def _kind_of_list(items: Sequence[object]) -> ValueKind:
    types = set(map(type, items)) - {type(None)}
    if types == {int}:
        return ValueKind.LIST_OF_INTEGERS
    return ValueKind.LIST_OF_FLOATS if types and types <= {int, float} else ValueKind.LIST


def _array_element_literal(item: object, decodes_bytes: bool) -> str:
    if type(item) in (int, float, bool):
        return str(item)
    if item is None:
        return "NULL"
    if isinstance(item, list | tuple):
        return array_literal(item, decodes_bytes=decodes_bytes)
    plain = item if type(item) is str else _encode_scalar(item, utc_suffix="+00")
    if isinstance(plain, bytes):
        text = plain.decode() if decodes_bytes else f"\\x{plain.hex()}"
    else:
        text = plain.text if isinstance(plain, TextEncodedValue) else str(plain)
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'


def _json_default(value: object) -> object:
    """Convert a value that JSON does not support, as the ``default`` hook of ``json.dumps``."""
    if isinstance(value, dt.date | dt.time):
        return value.isoformat()
    plain = _encode_scalar(value, utc_suffix="")
    if isinstance(plain, TextEncodedValue):
        return plain.text
    if isinstance(plain, Decimal):
        return int(plain) if plain.is_finite() and plain == plain.to_integral_value() else float(plain)
    return plain.decode() if isinstance(plain, bytes) else plain


_TEXT_ENCODERS: Sequence[tuple[type, ValueKind, Callable[[Any], str]]] = (
    (dt.datetime, ValueKind.DATETIME, str),  # it is a date too, so it comes first
    (dt.date, ValueKind.DATE, str),
    (dt.time, ValueKind.TIME, str),
    (dt.timedelta, ValueKind.INTERVAL, _interval_text),
    (UUID, ValueKind.UUID, str),
    (dict, ValueKind.JSON, json_text),
)
