"""Makes text safe to print and to store: masks passwords and other secrets, and removes escape sequences.

>>> masked("db.password", "hunter2"), masked("db.url", "mysql://app:hunter2@db:3306/x")
('***', 'mysql://app:***@db:3306/x')

A secret is recognised by the name of its property, or by its place in an address. The process remembers the secrets of
all properties that it has parsed, because a driver's error can repeat them in any form.
"""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING
from urllib.parse import quote, quote_plus, unquote

from ycsbpy.config.properties import PROPERTY_TABLE

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

__all__ = ["MASK", "is_secret", "masked", "masked_arguments", "remember", "safe_text", "without_controls"]

MASK = "***"
_SECRET = re.compile(
    r"passw|passphrase|pwd|secret|token|credential|authorization|(^|[._-])(pass|auth|sig|signature)$"
    r"|(api|access|account|primary|private)[._-]?key",
    re.IGNORECASE,
)
_NAME = re.compile(r"""(?<![\w.-])(?P<name>[\w.-]++)(?: ?= ?|["']: ?(?=["']))""")
_QUOTED = r"""'((?:\\.|''|[^'\\])++)'|"((?:\\.|""|[^"\\])++)"|\{((?:\}\}|[^}])++)\}"""
_VALUE_IN_QUERY = re.compile(r"([^&\s]+)")
_VALUE_IN_LIST = re.compile(rf"{_QUOTED}|([^;\n]+)")
_VALUE_IN_WORDS = re.compile(rf"{_QUOTED}|((?:\\ |\S)+)")
_BEARER = re.compile(r"\b(?:Bearer|Authorization: Basic) ([\w.~+/=-]{8,})")
_PART_OF_VALUE, _PART_OF_TEXT = re.compile(r"(?:://)?((?:(?!://).)++)"), re.compile(r"(?:://)?((?:(?!://)\S)++)")
_PROPERTY_FLAG = re.compile(r"--prop=|-[a-oq-z]*p=?|")
_CONTROLS = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069\ud800-\udfff]")
_SHORTEST = 4
"""A shorter secret is masked only where its name or place shows it. Elsewhere, it is too likely something else."""
_UNMISTAKABLE = 7
"""A secret of this length is masked also inside of a word."""

_known: set[str] = set()


def is_secret(name: str) -> bool:
    """Whether the name of a property or flag suggests that it holds a secret."""
    return _SECRET.search(name) is not None


def remember(name: str, text: str, *, secret: bool = False) -> None:
    """Note the secrets in the value of a property. With ``secret``, the whole value is one, whatever its name is."""
    found = [text[begin:end] for begin, end in _places(text, _PART_OF_VALUE)]
    for value in (*found, text.strip()) if secret or is_secret(name) else found:
        if len(value) >= _SHORTEST and value.lower() not in ("true", "false", "none"):
            raw = value.encode(errors="replace")
            escaped = (repr(value)[1:-1], repr(raw)[2:-1], json.dumps(value)[1:-1])
            forms = (value, unquote(value), quote(raw, safe=""), quote_plus(raw), *escaped)
            _known.update(form for form in forms if len(form) >= _SHORTEST)


def masked(name: str, text: str) -> str:
    """The value of a property with secrets masked."""
    if is_secret(name):
        return MASK if text else ""
    if name == "label" or name not in PROPERTY_TABLE:  # the password "ycsb" must not hide profile=ycsb
        text = _without_known(text)
    return _without_places(text, _PART_OF_VALUE)


def safe_text(text: str) -> str:
    """Text from a driver, a server or a file, without secrets and without what a terminal would obey."""
    return without_controls(_without_places(_without_known(text), _PART_OF_TEXT))


def without_controls(text: str) -> str:
    """Replace control characters, except newlines and tabs."""
    return _CONTROLS.sub("\N{REPLACEMENT CHARACTER}", text)


def masked_arguments(arguments: Sequence[str], secret: Collection[str] = ()) -> list[str]:
    """A command line with secrets masked. ``secret`` are additional names of secret properties."""
    shown = []
    hide_next = False
    for argument in arguments:
        name, equals, value = _PROPERTY_FLAG.sub("", argument, count=1).partition("=")
        name = name.strip()
        if hide_next:
            shown.append(MASK)
        elif equals and ":" not in name:
            shown.append(
                argument.removesuffix(value) + (MASK if name.lower() in map(str.lower, secret) else masked(name, value))
            )
        else:
            shown.append(_without_places(argument, _PART_OF_VALUE))
        hide_next = not hide_next and not equals and argument.startswith("--") and is_secret(argument)
    return shown


def _without_known(text: str) -> str:
    for secret in sorted((secret for secret in tuple(_known) if secret in text), key=len, reverse=True):
        pattern = re.escape(secret)
        text = re.sub(pattern if len(secret) >= _UNMISTAKABLE else rf"(?<![^\W_]){pattern}(?![^\W_])", MASK, text)
    return text


def _without_places(text: str, parts: re.Pattern[str]) -> str:
    kept, position = [], 0
    for begin, end in sorted(_places(text, parts)):
        if begin >= position:
            kept.append(text[position:begin])
        position = max(position, end)
    return MASK.join([*kept, text[position:]])


def _places(text: str, parts: re.Pattern[str]) -> Iterator[tuple[int, int]]:
    """Where secrets begin and end: in ``password=S``, ``Bearer S`` and ``user:S@host``. ``parts`` finds the stretches
    of the text that can be one address."""
    end = 0
    for name in _NAME.finditer(text):
        if name.start() >= end and is_secret(name["name"]):
            before = text[max(0, name.start() - 2) : name.start()].rstrip()[-1:]
            form = {"?": _VALUE_IN_QUERY, "&": _VALUE_IN_QUERY, ";": _VALUE_IN_LIST}.get(before, _VALUE_IN_WORDS)
            if value := form.match(text, name.end()):
                begin, end = value.span(value.lastindex or 0)
                yield begin, end
                if (first := text.find(";", begin, end)) > begin:  # perhaps it begins a list
                    yield begin, first
    yield from (token.span(1) for token in _BEARER.finditer(text))
    for part in parts.finditer(text) if "@" in text else ():
        colon, at = text.find(":", *part.span(1)), text.rfind("@", *part.span(1))
        if 0 <= colon < at - 1:
            yield colon + 1, at
