"""Parses the text of a property into a typed value, with helpful errors.

Other tools silently replace a malformed number by the default (``recordcount=1e3`` runs with 0 records). Here, each
kind of property has one strict parser. It raises ``ValueError`` with a reason such as "is not a whole number; write
1000". The caller adds the property's name and the place where it was set.
"""

from __future__ import annotations

import enum
import math
import re
from dataclasses import dataclass
from decimal import Decimal
from typing import TYPE_CHECKING

from ycsbpy.errors import did_you_mean

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence


class Kind(enum.Enum):
    """The data type of a property. Each member's value is the type's description in the documentation.

    Drivers mostly use ``TEXT``, ``INT``, ``FLOAT``, ``BOOL``, ``CHOICE``, ``LIST``, ``PATH`` and ``DURATION``.
    """

    INT = "whole number"
    FLOAT = "number"
    BOOL = "true or false"
    CHOICE = "one of"
    TEXT = "text"
    PATH = "file"
    LIST = "comma-separated list"
    INTERVAL = "seconds, or op, intended or both"
    ERRORS = "N or N%"
    DURATION = "time, such as 10s or 2m"
    SECONDS = "time in whole seconds, such as 90 or 2h"


class Latency(enum.StrEnum):
    """The kind of latency that result tables show, named as in Java YCSB."""

    OP = "op"
    """Service time: from sending the request until the response arrives."""
    INTENDED = "intended"
    """Response time: from the scheduled start until the response arrives."""
    BOTH = "both"


@dataclass(frozen=True, slots=True)
class MeasurementInterval:
    """The parsed property ``measurement.interval``, which means different things in go-ycsb and Java YCSB.

    - ``seconds``: the time between status lines (go-ycsb).
    - ``latency``: whether to show latency from an operation's actual start, its scheduled start, or both (Java YCSB).
    """

    seconds: float | None = None
    latency: Latency | None = None

    def __str__(self) -> str:
        if self.latency is not None:
            return self.latency.value
        return "" if self.seconds is None else format_value(self.seconds)


@dataclass(frozen=True, slots=True)
class AllowedErrors:
    """How many operations may fail: ``percent`` of all started operations, or ``count`` if ``percent`` is None.

    A write whose outcome is unknown, for example after a timeout, counts as failed.
    """

    count: int = 0
    percent: float | None = None

    def allows(self, errors: int, started: int) -> bool:
        """Return whether `errors` out of `started` operations are within the limit. Unknown outcomes count as
        errors."""
        if self.percent is None:
            return errors <= self.count
        return errors * 100 <= self.percent * started

    def __str__(self) -> str:
        return str(self.count) if self.percent is None else f"{format_value(self.percent)}%"


Value = int | float | bool | str | tuple[str, ...] | MeasurementInterval | AllowedErrors
"""The type of a parsed value."""

_INTEGER_PATTERN = re.compile(r"[+-]?[0-9]+")
_NUMBER_PATTERN = re.compile(r"[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]+)?")
_GROUPED_DIGITS_PATTERN = re.compile(r"[0-9]{1,3}([,_' ][0-9]{3})+|[0-9]+(_[0-9]+)+")
_SUFFIXED_NUMBER_PATTERN = re.compile(r"([0-9]+(?:\.[0-9]+)?) ?([kKmMgG])")
_MULTIPLIER_BY_SUFFIX = {"k": 10**3, "m": 10**6, "g": 10**9}
_BOOL_BY_TEXT = {
    "true": True,
    "yes": True,
    "on": True,
    "1": True,
    "false": False,
    "no": False,
    "off": False,
    "0": False,
}
_SECONDS_PER_UNIT = {
    "d": 86400.0,
    "h": 3600.0,
    "min": 60.0,
    "ms": 1e-3,
    "m": 60.0,
    "sec": 1.0,
    "s": 1.0,
    "us": 1e-6,
    "µs": 1e-6,
}
_DURATION_TERM_PATTERN = re.compile(rf"([0-9]+(?:\.[0-9]+)?|\.[0-9]+) ?({'|'.join(_SECONDS_PER_UNIT)}) ?")
_DURATION_PATTERN = re.compile(f"(?:{_DURATION_TERM_PATTERN.pattern})+")
MAX_DURATION_S = 1e8
_MAX_NUMBER_CHARS = 64  # int() has a limit as well


@dataclass(frozen=True, slots=True)
class Bounds:
    """The constraints on a property's value: allowed `choices`, or an inclusive range.

    For a string or list, the range limits its length.
    """

    choices: Sequence[str] = ()
    minimum: float | None = None
    maximum: float | None = None


def parse_value(kind: Kind, text: str, bounds: Bounds = Bounds()) -> Value:
    """Parse a property's text as the type `kind`. Surrounding white space is removed, except for ``Kind.TEXT``.

    Raises ``ValueError`` with the reason and, if possible, a suggested correction.
    """
    text = str.__str__(text)  # native code rejects subclasses of str, such as Placed or enum members
    return _PARSERS[kind](text if kind is Kind.TEXT else text.strip(), bounds)


def parse_duration(text: str) -> float:
    """Parse a time such as ``30s``, ``1m30s``, ``500ms`` or ``30`` into seconds. Raises ``ValueError``."""
    text = text.strip().lower()
    if _NUMBER_PATTERN.fullmatch(text) and float(text) >= 0:
        seconds = float(text)
    elif len(text) <= _MAX_NUMBER_CHARS and _DURATION_PATTERN.fullmatch(text):
        terms = _DURATION_TERM_PATTERN.findall(text)
        seconds = round(sum(float(number) * _SECONDS_PER_UNIT[unit] for number, unit in terms), 9)
    else:
        raise ValueError(f"{_quote_for_message(text)} is not a duration; write for example 30s, 5m or 1h")
    if seconds > MAX_DURATION_S:
        raise ValueError(f"{_quote_for_message(text)} is too long; the maximum is {format_value(MAX_DURATION_S)} s")
    return seconds


def format_value(value: Value) -> str:
    """Format a value as in a properties file; the reverse of ``parse_value``."""
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, float):
        return str(int(value)) if value.is_integer() and abs(value) < 2**53 else repr(float(value))
    if isinstance(value, tuple):
        return ",".join(value)
    return str(value)


def printable(text: str, max_length: int = 200) -> str:
    """Prepare user input for a message: one line, without control characters, and of limited length."""
    short = text if len(text) <= max_length else text[: max_length - 3] + "…"
    return "".join(c if c.isprintable() else "\N{REPLACEMENT CHARACTER}" for c in short)


def _quote_for_message(text: str) -> str:
    return f'"{printable(text, 40)}"'


def _parse_integer(text: str, bounds: Bounds) -> int:
    if not text:
        raise ValueError("is empty; write a whole number")
    if not _INTEGER_PATTERN.fullmatch(text) or len(text) > _MAX_NUMBER_CHARS:
        guess = _suggest_intended_integer(text)
        raise ValueError(
            f"{_quote_for_message(text)} is not a whole number{'' if guess is None else f'; write {guess}'}"
        )
    value = int(text)
    _check_range(value, bounds)
    return value


def _suggest_intended_integer(text: str) -> int | None:
    """Guess the integer that the user meant by ``1e3``, ``1000.0``, ``1,000``, ``1_000`` or ``1k``."""
    if len(text) > _MAX_NUMBER_CHARS:
        return None
    if _GROUPED_DIGITS_PATTERN.fullmatch(text):
        return int(re.sub(r"[^0-9]", "", text))
    scale = 1
    if suffixed := _SUFFIXED_NUMBER_PATTERN.fullmatch(text):
        text, scale = suffixed[1], _MULTIPLIER_BY_SUFFIX[suffixed[2].lower()]
    if not _NUMBER_PATTERN.fullmatch(text):
        return None
    try:
        exact = Decimal(text) * scale
    except ArithmeticError:
        return None
    if exact.adjusted() > 20 or exact != exact.to_integral_value():
        return None
    return int(exact)


def _parse_number(text: str, bounds: Bounds) -> float:
    if not text:
        raise ValueError("is empty; write a number")
    if not _NUMBER_PATTERN.fullmatch(text) or not math.isfinite(float(text)):
        guess = _suggest_intended_number(text)
        raise ValueError(f"{_quote_for_message(text)} is not a number{'' if guess is None else f'; write {guess}'}")
    value = float(text)
    try:
        _check_range(value, bounds)
    except ValueError as error:
        if bounds.maximum == 1 and 1 < value <= 100:
            raise ValueError(f"{error}; write {format_value(value / 100)} for {format_value(value)} %") from None
        raise
    return value


def _suggest_intended_number(text: str) -> str | None:
    """Guess the number that the user meant by ``95%`` or ``0,95``."""
    if text.endswith("%") and _NUMBER_PATTERN.fullmatch(text[:-1].strip()):
        return format_value(float(text[:-1]) / 100)
    if text.count(",") == 1 and _NUMBER_PATTERN.fullmatch(pointed := text.replace(",", ".")):
        return pointed
    return None


def _check_range(value: float, bounds: Bounds, unit: str = "") -> None:
    if bounds.minimum is not None and value < bounds.minimum:
        raise ValueError(
            f"{format_value(value)}{unit} is too small; the minimum is {format_value(bounds.minimum)}{unit}"
        )
    if bounds.maximum is not None and value > bounds.maximum:
        raise ValueError(
            f"{format_value(value)}{unit} is too large; the maximum is {format_value(bounds.maximum)}{unit}"
        )


def _parse_boolean(text: str, _bounds: Bounds) -> bool:
    try:
        return _BOOL_BY_TEXT[text.lower()]
    except KeyError:
        raise ValueError(f"{_quote_for_message(text)} is neither true nor false") from None


def _parse_choice(text: str, bounds: Bounds) -> str:
    for choice in bounds.choices:
        if choice.lower() == text.lower():
            return choice

    hint = did_you_mean(text, bounds.choices) or f"; choose from {', '.join(bounds.choices)}"
    raise ValueError(f"{_quote_for_message(text)} is not one of its choices{hint}")


def _parse_seconds(text: str, bounds: Bounds) -> float:
    seconds = float(text) if _NUMBER_PATTERN.fullmatch(text) else parse_duration(text)
    _check_range(seconds, Bounds(minimum=bounds.minimum or 0, maximum=bounds.maximum or MAX_DURATION_S), " s")
    return seconds


def _parse_whole_seconds(text: str, bounds: Bounds) -> int:
    if not (seconds := _parse_seconds(text, bounds)).is_integer():
        raise ValueError(f"{_quote_for_message(text)} is not a whole number of seconds")
    return int(seconds)


def _parse_interval(text: str, bounds: Bounds) -> MeasurementInterval:
    for latency in Latency:
        if latency.value == text.lower():
            return MeasurementInterval(latency=latency)
    try:
        return MeasurementInterval(
            seconds=(_parse_number if _NUMBER_PATTERN.fullmatch(text) else _parse_seconds)(text, bounds)
        )
    except ValueError as error:
        if _NUMBER_PATTERN.fullmatch(text):
            raise
        raise ValueError(f"{_quote_for_message(text)} is neither seconds nor op, intended or both") from error


def _parse_allowed_errors(text: str, _bounds: Bounds) -> AllowedErrors:
    if not text.endswith("%"):
        return AllowedErrors(count=_parse_integer(text, Bounds(minimum=0)))
    percent = _parse_number(text[:-1].strip(), Bounds())
    if not 0 <= percent <= 100:
        raise ValueError(f"{_quote_for_message(text)} is not between 0% and 100%")
    return AllowedErrors(percent=percent)


def _validate_utf8_and_length(text: str, bounds: Bounds) -> str:
    try:
        text.encode()
    except UnicodeEncodeError:  # a command-line argument in another encoding
        raise ValueError("is not UTF-8") from None
    _check_length(len(text), "characters", bounds)
    return text


def _parse_path(text: str, bounds: Bounds) -> str:
    if "\0" in text:
        raise ValueError("cannot contain the character NUL")
    _check_length(len(text), "characters", bounds)
    return text


def _parse_list(text: str, bounds: Bounds) -> tuple[str, ...]:
    items = tuple(item for part in _validate_utf8_and_length(text, Bounds()).split(",") if (item := part.strip()))
    _check_length(len(items), "items", bounds)
    return items


def _check_length(length: int, unit: str, bounds: Bounds) -> None:
    if bounds.minimum is not None and length < bounds.minimum:
        raise ValueError(
            "is empty" if length == 0 else f"has {length} {unit}; the minimum is {format_value(bounds.minimum)}"
        )
    if bounds.maximum is not None and length > bounds.maximum:
        raise ValueError(f"has {length} {unit}; the maximum is {format_value(bounds.maximum)}")


_PARSERS: dict[Kind, Callable[[str, Bounds], Value]] = {
    Kind.INT: _parse_integer,
    Kind.FLOAT: _parse_number,
    Kind.BOOL: _parse_boolean,
    Kind.CHOICE: _parse_choice,
    Kind.TEXT: _validate_utf8_and_length,
    Kind.PATH: _parse_path,
    Kind.LIST: _parse_list,
    Kind.INTERVAL: _parse_interval,
    Kind.ERRORS: _parse_allowed_errors,
    Kind.DURATION: _parse_seconds,
    Kind.SECONDS: _parse_whole_seconds,
}
