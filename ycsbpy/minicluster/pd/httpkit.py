"""Helpers for PD's HTTP handlers: responses, request bodies and parameters."""

import binascii
import json
import re
from typing import Any

from ycsbpy.webserver import Request, Response

type Json = Any

MAX_U64_DIGITS = 20
MAX_U64 = (1 << 64) - 1
MAX_AMOUNT = float(1 << 63)
"""The largest weight, rate or time. Products of larger ones could overflow."""
_INTEGER = re.compile(r"-?[0-9]{1,20}")


class RequestError(Exception):
    """The request fails with this status and PD's error message, as a JSON string."""

    def __init__(self, text: str, status: int = 400) -> None:
        super().__init__(text)
        self.status = status


def json_response(value: Json, *, status: int = 200, compact: bool = False) -> Response:
    """A JSON response, formatted like PD's: indented, except for lists of Regions."""
    text = json.dumps(value, separators=(",", ":")) if compact else json.dumps(value, indent=2) + "\n"
    return Response(text, "application/json; charset=UTF-8", status)


def json_body(request: Request) -> dict[str, Json]:
    """The JSON object in the request. Raises ``RequestError``."""
    try:
        value = json.loads(request.body or "{}")
    except (ValueError, RecursionError) as error:  # invalid JSON, too deeply nested
        raise RequestError(f"the body is not valid JSON: {error}") from None
    if not isinstance(value, dict):
        raise RequestError("the body is not a JSON object")
    return value


def number(text: str) -> int | None:
    """An unsigned integer from a path or a query, or ``None``."""
    return int(text) if text.isascii() and text.isdigit() and len(text) <= MAX_U64_DIGITS else None


def integer(text: str) -> int | None:
    """A signed integer from a query, or ``None``."""
    return int(text) if _INTEGER.fullmatch(text) else None


def amount(value: Json) -> float | None:
    """A number between 0 and ``MAX_AMOUNT`` from a body, or ``None``."""
    if isinstance(value, bool) or not isinstance(value, int | float):
        return None
    return float(value) if 0 <= value <= MAX_AMOUNT else None


def natural(value: Json) -> int | None:
    """A whole number of a body that fits in 64 bits, or ``None``. JSON has one kind of number: 5.0 is 5."""
    if isinstance(value, bool) or not isinstance(value, int | float) or not 0 <= value <= MAX_U64:
        return None
    return int(value) if value == int(value) else None


def naturals(values: Json) -> list[int] | None:
    """A list of whole numbers, not empty, or ``None``."""
    if not isinstance(values, list) or not values:
        return None
    found = [natural(value) for value in values]
    return [each for each in found if each is not None] if None not in found else None


def flagged(request: Request, name: str) -> bool:
    """Whether a query has a flag: alone, or with any value but ``false``."""
    return name in request.query and request.query[name] != "false"


def path_number(request: Request, name: str, what: str) -> int:
    """A number in the path. Raises ``RequestError``."""
    found = number(request.path_parameters[name])
    if found is None:
        raise RequestError(f"invalid {what} id {request.path_parameters[name]!r}")
    return found


def required_number(values: Json, name: str) -> int:
    """A whole number of a body. Raises ``RequestError``."""
    found = natural(values.get(name))
    if found is None:
        raise RequestError(f"missing or invalid {name}")
    return found


def key_of(text: str, *, is_hex: bool) -> bytes:
    """A key in a query: hexadecimal, or its bytes."""
    if not is_hex:
        return text.encode(errors="surrogateescape")
    try:
        return binascii.unhexlify(text)
    except ValueError as error:
        raise RequestError(f"invalid hex key: {error}") from None
