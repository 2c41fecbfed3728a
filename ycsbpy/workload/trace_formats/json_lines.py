"""Reads and writes ycsbpy's trace format, which has one JSON object per line.

Each line that ycsbpy writes includes the format version, so any subset of the lines is a valid trace.

Keys and values are bytes. They are stored as JSON strings in UTF-8, with Python's ``surrogateescape`` for invalid
bytes.

Old releases (format version 1) used Latin-1 instead. Hand-written lines without a version also count as version 1, but
are UTF-8. So Latin-1 is assumed only if the line is pure ASCII and has the ``number`` field that ycsbpy writes.
"""

import json
import math
from typing import TYPE_CHECKING, Any

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config.json_lines import field_error, get_enum_field, get_field_of_type, parse_json_object
from ycsbpy.config.settings import MAX_ROW_BYTES
from ycsbpy.formats import VersionedFormat
from ycsbpy.ops import OpKind
from ycsbpy.workload.trace_formats.request import (
    MAX_FIELD_NAMES_IN_WARNING,
    MAX_SCAN_LENGTH,
    MAX_TIMESTAMP,
    MAX_TTL,
    LineFormat,
    TraceRequest,
    format_name_list,
    pack_request_arguments,
    parse_iso_timestamp,
    validate_key,
)

if TYPE_CHECKING:
    from ycsbpy.ops import Operation

_TRACE_FILE_FORMAT = VersionedFormat("trace", 2)
_KIND_BY_NAME = {kind.name.lower(): int(kind) for kind in list(OpKind)[:6]}
_WRITE_KINDS = frozenset(map(int, (OpKind.UPDATE, OpKind.INSERT, OpKind.READ_MODIFY_WRITE)))
_OPERATION_JSON_KEYS = ("at", "kind", "key", "fields", "scan_length", "values", "size", "ttl")
_KNOWN_JSON_KEYS = frozenset((*_OPERATION_JSON_KEYS, "number", _TRACE_FILE_FORMAT.version_key))
_VALUES_SYNTAX_HINT = 'an object with strings, such as {"field0": "x"}'


def format_trace_line(operation: Operation, due_ns: int | None) -> str:
    """Format an operation as one JSON line of a trace."""
    line: dict[str, Any] = {"number": operation.number, "kind": OpKind(operation.kind).name.lower()}
    if due_ns is not None:
        line["at"] = due_ns / NS_PER_SECOND
    line["key"] = operation.key.decode(errors="surrogateescape")
    if operation.fields is not None:
        line["fields"] = list(operation.fields)
    if operation.kind == OpKind.SCAN:
        line["scan_length"] = operation.scan_length
    if operation.values is not None:
        line["values"] = {name: value.decode(errors="surrogateescape") for name, value in operation.values.items()}
    return json.dumps(line | _TRACE_FILE_FORMAT.version_field)


class JsonLinesFormat(LineFormat):
    """Parses a trace in JSON Lines format. ``file`` is the file's name for error messages."""

    name = "JSON lines"

    def __init__(self, file: str) -> None:
        self._file = file
        self._unknown_keys: dict[str, int] = {}

    def parse_line(self, line: str, number: int) -> list[TraceRequest]:
        members = parse_json_object(line)
        if not _KNOWN_JSON_KEYS.issuperset(members) and len(self._unknown_keys) <= MAX_FIELD_NAMES_IN_WARNING:
            self._unknown_keys |= {
                name: self._unknown_keys.get(name, number) for name in members if name not in _KNOWN_JSON_KEYS
            }
        return [self._parse_request(members, line, number)]

    def _parse_request(self, members: dict[str, Any], line: str, number: int) -> TraceRequest:
        version = members.get(_TRACE_FILE_FORMAT.version_key, 1)
        if type(version) is not int or not 1 <= version <= _TRACE_FILE_FORMAT.version:
            version = _TRACE_FILE_FORMAT.check_version(members, f"{self._file}:{number}")
        is_legacy_latin1 = version == 1 and "number" in members and line.isascii()
        kind = get_enum_field(members, "kind", _KIND_BY_NAME)
        key = validate_key(_encode_text(get_field_of_type(members, "key", (str,), "a string"), is_legacy_latin1))
        size = _parse_int(members, "size", MAX_ROW_BYTES) if "size" in members else None
        ttl = _parse_int(members, "ttl", MAX_TTL) if "ttl" in members else None
        fields = _parse_fields(members) if "fields" in members else None
        values = _parse_field_values_to_write(members, is_legacy_latin1) if "values" in members else None
        if kind in _WRITE_KINDS and values is None and size is None:
            raise ValueError(
                f'{_operation_name_with_article(kind)} needs "values", {_VALUES_SYNTAX_HINT}, or a "size" in bytes'
            )
        if kind not in _WRITE_KINDS and values is not None:
            raise ValueError(f'{_operation_name_with_article(kind)} has no "values"; they are only for writes')
        length = _parse_int(members, "scan_length", MAX_SCAN_LENGTH) if "scan_length" in members else None
        is_plain = fields is None and values is None and length is None
        details = None if is_plain else pack_request_arguments((fields, values, 1 if length is None else length))
        at = members.get("at")
        if type(at) is str and ":" in at and (seconds := parse_iso_timestamp(at)) is not None:
            at = seconds
        if at is not None and not (type(at) is float and -MAX_TIMESTAMP <= at <= MAX_TIMESTAMP):
            at = _parse_number(members, "at", -MAX_TIMESTAMP, MAX_TIMESTAMP, "a number of seconds")
        return TraceRequest(at, kind, key, size, ttl or 0, details)

    def warnings(self) -> list[str]:
        if not self._unknown_keys:
            return []
        unknown = f"{format_name_list(self._unknown_keys)} (from line {min(self._unknown_keys.values())})"
        return [f"unknown members are ignored: {unknown}; known are {', '.join(_OPERATION_JSON_KEYS)}"]


def _operation_name_with_article(kind: int) -> str:
    return f"{'an' if kind in (OpKind.INSERT, OpKind.UPDATE) else 'a'} {OpKind(kind).name.lower()}"


def _encode_text(text: str, is_legacy_latin1: bool) -> bytes:
    if text.isascii() or (is_legacy_latin1 and max(text) <= "\xff"):
        return text.encode("latin-1")
    try:
        return text.encode(errors="surrogateescape")
    except UnicodeEncodeError:
        raise ValueError("a \\uXXXX escape is only one half of a surrogate pair; write both halves") from None


def _parse_number(members: dict[str, Any], name: str, minimum: float, maximum: float, expected: str) -> float | None:
    if (value := members.get(name)) is None:
        return None
    try:
        number = float(value) if type(value) in (float, int, str) else math.nan
    except ValueError, OverflowError:
        number = math.nan
    if not minimum <= number <= maximum:
        raise field_error(members, name, expected)
    return number


def _parse_int(members: dict[str, Any], name: str, maximum: int) -> int | None:
    if type(value := members[name]) is int and 0 <= value <= maximum:
        return value
    expected = f"a whole number from 0 to {maximum}"
    number = _parse_number(members, name, 0, maximum, expected)
    if number is not None and not number.is_integer():
        raise field_error(members, name, expected)
    return None if number is None else int(number)


def _parse_fields(members: dict[str, Any]) -> list[str] | None:
    fields = members.get("fields")
    if fields is None or (type(fields) is list and all(type(name) is str for name in fields)):
        return fields
    raise field_error(members, "fields", 'a list of names, such as ["field0"]')


def _parse_field_values_to_write(members: dict[str, Any], is_legacy_latin1: bool) -> dict[str, bytes] | None:
    if (values := members["values"]) is None:
        return None
    try:
        names, texts = "".join(values), "".join(values.values())
    except TypeError, AttributeError:  # no object, or something in it is no text
        raise field_error(members, "values", _VALUES_SYNTAX_HINT) from None
    if not names.isprintable():
        raise field_error(members, "values", _VALUES_SYNTAX_HINT)
    if texts.isascii():
        return {name: text.encode() for name, text in values.items()}
    return {name: _encode_text(text, is_legacy_latin1) for name, text in values.items()}
