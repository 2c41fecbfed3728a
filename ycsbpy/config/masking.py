"""Makes text safe to print and to store: masks passwords and other secrets, and removes escape sequences.

A secret is recognised by the name of its property, or by its position in an address:

>>> masked("db.password", "hunter2"), masked("db.url", "mysql://app:hunter2@db:3306/x")
('***', 'mysql://app:***@db:3306/x')

Labels, image names and key prefixes can resemble ``user:password@host`` by accident. They are masked only if they also
contain a scheme, a port, a path or an IP address:

>>> masked("tokens", "500"), masked("label", "nightly 02:00 @rack3"), masked("env.image", "tikv:v8.1@prod")
('500', 'nightly 02:00 @rack3', 'tikv:v8.1@prod')

The secrets of all parsed properties are remembered for the whole process. They can then be masked in any text, such as
a driver's error message.

Use masked text only for display and storage, and never compare it: all secrets become the same ``***``. When ``ycsbpy
sweep`` compares runs that differ in a secret value, it numbers the masks, as in ``*** (1)``.
"""

import hashlib
import json
import re
from functools import lru_cache
from itertools import pairwise
from typing import TYPE_CHECKING
from urllib.parse import quote, quote_plus, unquote

from ycsbpy.config.database_url import BAD_PORT_PATTERN
from ycsbpy.config.properties import PROPERTY_TABLE

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator, Sequence

MASK = "***"
_SECRET_NAME_PATTERN = re.compile(
    r"passw|passphrase|pwd|secret|token|credential|authorization|(^|[._-])(pass|auth|sig|signature)$"
    r"|(api|access|account|primary|private)[._-]?key|\.(pw|requirepass|masterauth)$",
    re.IGNORECASE,
)
_NEWER_SECRET_NAME_PATTERN = re.compile(
    r"jwt|bearer|(pg|db|sql|redis|mongo|etcd|root|user|admin|ssh|key|store)(pass|pw|auth)$|(^|[._-])(pw|creds?|pepper)$"
    r"|(crypt(o|ion)?|sign(ing)?|hmac|master|licen[cs]e|ssh|aes|auth)[._-]?key$",
    re.IGNORECASE,
)
"""Matches further names of secrets. ``mask_secrets_by_legacy_rules`` must not know them."""
_CUSTOM_SECRET_NAME_PATTERN = re.compile(
    r"(key|(?<!by)pass|pw|salt|cookie|(?<![a-z])(pin|auth|creds?))[0-9]*($|[._-](?!prefix|format|order))", re.IGNORECASE
)
"""Matches the names that mean a secret in a sweep's ``env.NAME`` and in an application's setting for PostgreSQL.

Elsewhere, a ``key`` is that of a record.
"""
_NON_SECRET_NAME_PATTERN = re.compile(
    r"([._-](file|path|dir|type|kind|mode|method)|distribution)$|^(.*[._-])?(tokeni[sz]er?|secretary|require_auth)$",
    re.IGNORECASE,
)
_NON_SECRET_QUANTITY_PATTERN = re.compile(
    r"token[._-]?[a-z]|(password|secret|credential|key)s|(^|[._-])(per|max|min|num|n)[._-]"
    r"|((?<!ac)count|length|len|size|bytes|bits|rate|ttl|timeout|rounds|retries|share|fraction|proportion)$",
    re.IGNORECASE,
)
"""Matches names such as ``max_tokens``, whose numeric values are quantities rather than secrets."""
_NUMERIC_VALUE_PATTERN = re.compile(
    r"(?>[+-]?[0-9][0-9._]*+(?:e[+-]?[0-9]+)?(?:[kmg%]|ms|s|h)?[,;:)]*+ ?)++", re.IGNORECASE
)
_BOOLEAN_VALUE_PATTERN = re.compile(r"(?:true|false|none)[,;:.)]*", re.IGNORECASE)
_ADDRESS_NAME_PATTERN = re.compile(
    r"ur[il]|dsn|addr|host|endpoint|conn|server|proxy|instances|(^|[._-])(pd|db)$", re.IGNORECASE
)
_FREE_TEXT_PROPERTY_PATTERN = re.compile(
    r"(label|image|tag|version|build|branch|commit|title|note|comment)s?$", re.IGNORECASE
)
_USER_DB_OR_HOST_PROPERTY_PATTERN = re.compile(r"\.(user|username|db|authdb|database|host)$|^database$", re.IGNORECASE)
_SCHEME_OR_DSN_PATTERN = re.compile(r"^\s*[\w+:.-]++://|@(?:tcp|unix)\(")
_ENDS_INSIDE_URL_PATTERN = re.compile(r"://\S*\Z")
_HOST_AFTER_AT_SIGN_PATTERN = re.compile(r"@(?!sha\d+:)(?:[\w.-]*+(?::[0-9]|/|\()|\[|(?:[0-9]+\.){3}[0-9])")
"""Matches the ``@host`` of ``user:password@host``.

To avoid false matches such as ``tikv:v8@prod``, the host must be an IP address, or be followed by a port or path.
"""
_IMAGE_TAG_OR_TIME_PATTERN = re.compile(
    r"[^@]*@sha\d+:|(?:[0-9]+/[^@:]*:)?(?:v?[0-9]+\.[0-9][\w.+-]*|latest|nightly)@|[0-5][0-9](?::[0-5][0-9])?@"
)
_PORT_AND_PATH_PATTERN = re.compile(r"[0-9]{2,5}/(?:[^@]*/|[^@]*[?&]\w+=[^@&]*)?")
_ASSIGNED_NAME_PATTERN = re.compile(r"""(?<![\w.-])(?P<name>[\w.-]++)(?: ?= ?|["']: ?(?=["']))""")
_QUOTED_VALUE_PATTERN = r"""'((?>\\.|''|[^'\\])++)'|"((?>\\.|""|[^"\\])++)"|\{((?>\}\}|[^}])++)\}"""
_URL_QUERY_VALUE_PATTERN = re.compile(r"([^&\s]+)")
_OPTIONS_WITHOUT_VALUES_PATTERN = re.compile(r"(?:&[^&=\s]*+(?!=))+")
"""Matches the rest of a password with ``&`` in a URL's query."""
_SEMICOLON_DELIMITED_VALUE_PATTERN = re.compile(rf"{_QUOTED_VALUE_PATTERN}|([^;\n]+)")
_SPACE_DELIMITED_VALUE_PATTERN = re.compile(rf"{_QUOTED_VALUE_PATTERN}|((?:\\ |\S)+)")
_AUTH_TOKEN_PATTERN = re.compile(r"\b(?:Bearer|Authorization: Basic) ([\w.~+/=-]{8,})")
_JSON_WEB_TOKEN_PATTERN = re.compile(r"(?<![\w-])(?:20|3D)?(eyJ[\w-]{8,}+\.[\w-]{8,}+\.[\w-]*+)")
_CUSTOM_SETTING_PATTERN = re.compile(r"(?<![\w.-])(?P<name>[\w-]++\.[\w.-]++)(?:=|%3D)", re.IGNORECASE)
_CUSTOM_VALUE_PATTERN, _CUSTOM_VALUE_IN_URL_PATTERN = (
    re.compile(r"(?:\\.|\S)++"),
    re.compile(r"(?:%5C%20|\\ |(?!%20)[^&\s])++", re.IGNORECASE),
)
_AUTH_MECHANISM_PATTERN = re.compile(r"authMechanismProperties=([^&;\s]+)", re.IGNORECASE)
_AUTH_PROPERTY_PATTERN = re.compile(r"(\w+)(?::|%3A)([^,]+)", re.IGNORECASE)
_ADDRESS_IN_VALUE_PATTERN, _ADDRESS_IN_TEXT_PATTERN = (
    re.compile(r"(?:://)?((?>(?!://).)++)"),
    re.compile(r"(?:://)?((?>(?!://)\S)++)"),
)
_DOTTED_NAME_PATTERN = re.compile(r"[a-z]+(?:[._][a-z]+)+")
_PROPERTY_FLAG_PATTERN = re.compile(r"--prop=|-[a-oq-z]*p=?|")
_SHELL_COMMAND_FLAGS = ("--before", "--during", "--server")
_CONTROL_CHARS_PATTERN = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069\ud800-\udfff]")
_MIN_SECRET_LENGTH = 4
"""The minimum length for masking a secret wherever it occurs.

Shorter secrets would match unrelated text. They are masked only in context, as in ``password=abc`` or
``user:abc@host``.
"""
_MIN_LENGTH_TO_MASK_INSIDE_WORDS = 7
"""The minimum length for masking a secret even inside a longer word."""

_known_secrets: set[str] = set()
_known_non_secrets: set[str] = set()
"""Strings that are exempt from masking although they look like the password in ``user:password@host``.

They come from harmless properties, such as a run's label or a key prefix.
"""


def is_secret(name: str, text: str = "") -> bool:
    """Return whether a property or flag appears to be a secret, judging by its name and, if given, its value."""
    return _is_name_of_secret(name, is_custom=name.lower().startswith("env.")) and _may_be_secret_value(name, text)


def _may_be_secret_value(name: str, text: str) -> bool:
    if _BOOLEAN_VALUE_PATTERN.fullmatch(text.strip()):
        return False
    return not (_NON_SECRET_QUANTITY_PATTERN.search(name) and _NUMERIC_VALUE_PATTERN.fullmatch(text.strip()))


@lru_cache(maxsize=1024)
def _is_name_of_secret(name: str, *, is_custom: bool) -> bool:
    if _NON_SECRET_NAME_PATTERN.search(name):
        return False
    if is_custom and _CUSTOM_SECRET_NAME_PATTERN.search(name):
        return True
    return bool(_SECRET_NAME_PATTERN.search(name) or _NEWER_SECRET_NAME_PATTERN.search(name))


def resembles_secret_name(name: str) -> bool:
    """Return whether a property name suggests a secret, allowing for misspellings such as ``pasword``."""
    import difflib

    last_word = re.split("[._-]", name.lower())[-1]
    return is_secret(name) or bool(difflib.get_close_matches(last_word, ("password", "secret", "token"), cutoff=0.7))


def mask_unless_property_name(text: str) -> str:
    """Make a malformed ``-p`` argument safe to quote in an error message.

    The argument may be a password, because the MySQL client takes its password with ``-p``. So ``hunter2`` becomes
    ``***``, while a recognised property name such as ``recordcount`` stays visible.
    """
    name, *rest = re.split(r"([\s:=])", text, maxsplit=1)
    if not text or (name.lower() in PROPERTY_TABLE and not resembles_secret_name(name)):
        return text
    if not _DOTTED_NAME_PATTERN.fullmatch(name) or not resembles_secret_name(name):
        return MASK
    return name + rest[0] + MASK if rest else name


def register_secrets(name: str, text: str, *, secret: bool = False) -> None:
    """Register the secrets in a property's value, so that later output masks them.

    With ``secret``, the whole value is a secret regardless of the property's name.
    """
    spans = set(_secret_spans(text, name))
    if _never_holds_server_address(name) and not secret:
        _known_non_secrets.update(
            text[begin:end]
            for begin, end in _password_spans(text, _ADDRESS_IN_TEXT_PATTERN)
            if (begin, end) not in spans
        )
    found = [text[begin:end] for begin, end in spans]
    found += [piece for one in found for piece in re.split("[/?#@:&=,]", one)]  # URL parsers quote these pieces
    for value in (*found, text.strip()) if secret or is_secret(name, text) else found:
        if len(value) >= _MIN_SECRET_LENGTH and value.lower() not in ("true", "false", "none"):
            raw = value.encode(errors="replace")
            escaped = (repr(value)[1:-1], repr(raw)[2:-1], json.dumps(value)[1:-1])
            forms = (value, unquote(value), quote(raw, safe=""), quote_plus(raw), *escaped)
            _known_secrets.update(form for form in forms if len(form) >= _MIN_SECRET_LENGTH)


def masked(name: str, text: str) -> str:
    """Return a property's value with its secrets masked."""
    if not text:
        return ""
    if is_secret(name, text):
        return MASK
    # The password "ycsb" must not hide profile=ycsb or mysql.user=ycsb, which would even give it away.
    is_setting = (
        (name in PROPERTY_TABLE and name != "label")
        or _USER_DB_OR_HOST_PROPERTY_PATTERN.search(name)
        or _NUMERIC_VALUE_PATTERN.fullmatch(text)
    )
    return _mask_detected_secrets(text if is_setting else _mask_known_secrets(text), name)


def mask_secrets_by_legacy_rules(name: str, text: str) -> str:
    """Mask a property's value exactly as earlier releases did, which hid more than is hidden now.

    The result is compared with masked values that those releases stored, so this function must not change.
    """
    if _SECRET_NAME_PATTERN.search(name):
        return MASK if text else ""
    return _mask_spans(
        text,
        [
            *_secret_spans_in_assignments(text, lambda one, _: _SECRET_NAME_PATTERN.search(one)),
            *_password_spans(text, _ADDRESS_IN_VALUE_PATTERN),
        ],
    )


@lru_cache(maxsize=1024)
def secret_fingerprint(secret: str) -> str:
    """Return a short hash of a secret, so that a later command can detect that the secret has changed.

    The hash is saved to disk, so it must not reveal the secret. It is slow to compute, and has only 16 bits, so that
    many wrong guesses match it too.
    """
    return hashlib.pbkdf2_hmac("sha256", secret.encode(errors="replace"), b"ycsbpy sweep", 20_000, 2).hex()


def sanitize_for_output(text: str) -> str:
    """Mask secrets and replace terminal control characters in text from a driver, a server or a file."""
    return replace_control_chars(mask_secrets(text))


def mask_secrets(text: str) -> str:
    """Mask the registered secrets in a text, and those that it shows by their form."""
    return _mask_detected_secrets(_mask_known_secrets(text))


def make_record_text_printable(text: str) -> str:
    """Mask registered secrets and replace control characters in text that contains database keys or values.

    Unlike ``sanitize_for_output``, this does not mistake a key such as ``user:ann@example.com`` for credentials.
    """
    return replace_control_chars(_mask_known_secrets(text))


def replace_control_chars(text: str) -> str:
    """Replace control characters, except newlines and tabs."""
    return _CONTROL_CHARS_PATTERN.sub("\N{REPLACEMENT CHARACTER}", text)


def mask_command_line(arguments: Sequence[str], secret: Collection[str] = ()) -> list[str]:
    """Return a command line with secrets masked, and with only the program of each shell command.

    ``secret`` has additional names of secret properties.
    """
    shown: list[str] = []
    hide_next = False
    for previous, argument in pairwise(["", *arguments]):
        name, equals, value = _PROPERTY_FLAG_PATTERN.sub("", argument, count=1).partition("=")
        name = name.strip()
        if hide_next:
            shown.append(MASK)
        elif previous in _SHELL_COMMAND_FLAGS or (equals and name in _SHELL_COMMAND_FLAGS):
            from ycsbpy.config.shell_commands import program_of

            shown.append(program_of(argument) if previous in _SHELL_COMMAND_FLAGS else f"{name}={program_of(value)}")
        elif equals and ":" not in name:
            shown.append(
                argument.removesuffix(value) + (MASK if name.lower() in map(str.lower, secret) else masked(name, value))
            )
        else:
            shown.append(_mask_detected_secrets(argument, "address"))
        hide_next = not hide_next and not equals and argument.startswith("--") and is_secret(argument)
    return shown


def _mask_known_secrets(text: str) -> str:
    if "…" in text:
        text = _mask_truncated_secrets(text)
    for secret in sorted((secret for secret in tuple(_known_secrets) if secret in text), key=len, reverse=True):
        pattern = re.escape(secret)
        text = re.sub(
            pattern if len(secret) >= _MIN_LENGTH_TO_MASK_INSIDE_WORDS else rf"(?<![^\W_]){pattern}(?![^\W_])",
            MASK,
            text,
        )
    return text


def _mask_truncated_secrets(text: str) -> str:
    """Mask a secret that was cut short by truncation, such as ``hunt…`` for ``hunter2``."""
    *parts, last = re.split(r"""(['"]?…)""", text)
    for index in range(0, len(parts), 2):
        part = parts[index]
        sizes = (
            n for one in tuple(_known_secrets) for n in range(_MIN_SECRET_LENGTH, len(one)) if part.endswith(one[:n])
        )
        if size := max(sizes, default=0):
            parts[index] = part[:-size] + MASK
    return "".join([*parts, last])


def _mask_detected_secrets(text: str, name: str = "") -> str:
    if not any(mark in text for mark in ("=", ":", "Bearer", "eyJ")):  # ``_secret_spans`` would find nothing
        return text
    return _mask_spans(text, _secret_spans(text, name))


def _mask_spans(text: str, spans: Iterable[tuple[int, int]]) -> str:
    kept, position = [], 0
    for begin, end in sorted(spans):
        if begin >= position:
            kept.append(text[position:begin])
        position = max(position, end)
    return MASK.join([*kept, text[position:]])


def _secret_spans(text: str, name: str) -> Iterator[tuple[int, int]]:
    """Yield the (start, end) offsets of secrets, as in ``password=SECRET``, ``Bearer SECRET`` or ``user:SECRET@host``.

    ``name`` is the property whose value is ``text``, or empty for other text. The name helps to decide whether the text
    is a server address.
    """
    for begin, end in _secret_spans_in_assignments(text, is_secret):
        rest = _OPTIONS_WITHOUT_VALUES_PATTERN.match(text, end) if "://" in text else None
        yield begin, end if rest is None or not rest[0].strip("&") else rest.end()
    yield from (token.span(1) for token in _AUTH_TOKEN_PATTERN.finditer(text))
    yield from (token.span(1) for token in _JSON_WEB_TOKEN_PATTERN.finditer(text))
    if "options=" in f"{name}={text}".lower():
        yield from _secret_spans_in_session_options(text)
    for option in _AUTH_MECHANISM_PATTERN.finditer(text):  # MongoDB's AWS_SESSION_TOKEN:S
        yield from (one.span(2) for one in _AUTH_PROPERTY_PATTERN.finditer(text, *option.span(1)) if is_secret(one[1]))
    is_address = (
        bool(name)
        and not _never_holds_server_address(name)
        and bool(_ADDRESS_NAME_PATTERN.search(name) or _SCHEME_OR_DSN_PATTERN.search(text))
    )
    if is_address and (url := BAD_PORT_PATTERN.search(text)) and "@" not in url["rest"]:
        yield url.span("rest")
    for begin, end in _password_spans(text, _ADDRESS_IN_VALUE_PATTERN if is_address else _ADDRESS_IN_TEXT_PATTERN):
        if _ENDS_INSIDE_URL_PATTERN.search(text, max(0, begin - 300), begin) or _HOST_AFTER_AT_SIGN_PATTERN.match(
            text, end
        ):
            is_password = not _PORT_AND_PATH_PATTERN.fullmatch(text, begin, end)
        elif is_address:
            is_password = True
        else:
            is_password = not (
                _never_holds_server_address(name)
                or text[begin:end] in _known_non_secrets
                or _IMAGE_TAG_OR_TIME_PATTERN.match(text, begin)
            )
        if is_password:
            yield begin, end


def _never_holds_server_address(name: str) -> bool:
    """Return whether a property is known not to hold a server address, such as ``label`` or ``keyprefix``.

    In these properties, a value like ``tikv:v8@prod`` should not be mistaken for ``user:password@host``.
    """
    return not _ADDRESS_NAME_PATTERN.search(name) and (
        name in PROPERTY_TABLE or _FREE_TEXT_PROPERTY_PATTERN.search(name) is not None
    )


def _secret_spans_in_assignments(text: str, is_hidden: Callable[[str, str], object]) -> Iterator[tuple[int, int]]:
    end = 0
    for name in _ASSIGNED_NAME_PATTERN.finditer(text):
        if name.start() >= end and is_hidden(name["name"], ""):
            before = text[max(0, name.start() - 2) : name.start()].rstrip()[-1:]
            form = {
                "?": _URL_QUERY_VALUE_PATTERN,
                "&": _URL_QUERY_VALUE_PATTERN,
                ";": _SEMICOLON_DELIMITED_VALUE_PATTERN,
            }.get(before, _SPACE_DELIMITED_VALUE_PATTERN)
            value = form.match(text, name.end())
            if value and is_hidden(name["name"], value[value.lastindex or 0]):
                begin, end = value.span(value.lastindex or 0)
                yield begin, end
                if (first := text.find(";", begin, end)) > begin:  # perhaps it begins a list
                    yield begin, first


def _secret_spans_in_session_options(text: str) -> Iterator[tuple[int, int]]:
    """Yield the offsets of the secrets in PostgreSQL's ``options``, such as ``-c app.key=SECRET``, also in a URL."""
    value_pattern, end = _CUSTOM_VALUE_IN_URL_PATTERN if "://" in text else _CUSTOM_VALUE_PATTERN, 0
    for setting in _CUSTOM_SETTING_PATTERN.finditer(text):
        name = setting["name"]
        if setting.start() >= end and _is_name_of_secret(name, is_custom=True):
            value = value_pattern.match(text, setting.end())
            if value and _may_be_secret_value(name, value[0]):
                end = value.end()
                yield value.span()


def _password_spans(text: str, address_pattern: re.Pattern[str]) -> Iterator[tuple[int, int]]:
    """Yield the (start, end) offsets of the password in each ``user:password@host`` in ``text``.

    ``address_pattern`` matches one possible address. In each match, the password is the text between the first ``:``
    and the last ``@``.
    """
    for part in address_pattern.finditer(text) if "@" in text else ():
        colon, at = text.find(":", *part.span(1)), text.rfind("@", *part.span(1))
        if 0 <= colon < at - 1:
            yield colon + 1, at
