"""Splits the query of a JDBC URL into its options, as the JDBC drivers do."""

from __future__ import annotations

from typing import TYPE_CHECKING
from urllib.parse import unquote_plus

from ycsbpy.config.values import printable

if TYPE_CHECKING:
    from ycsbpy.cli.java.translation import Translation

_BOOLEANS = {**dict.fromkeys(("true", "yes", "1", ""), True), **dict.fromkeys(("false", "no", "0"), False)}
"""The spellings of all three drivers. An option without a value is true."""


class JdbcOptions:
    """The options that have not been translated yet. Their names ignore case.

    ``is_encoded`` says whether ``+`` and ``%`` in a value are escapes. Raises ``PropertyError``.
    """

    def __init__(self, translation: Translation, query: str, *, is_encoded: bool) -> None:
        self._translation = translation
        self._values: dict[str, str] = {}
        self._spellings: dict[str, str] = {}
        self.after_password: set[str] = set()
        """The options without a value that follow a password, and so may be a part of it."""
        follows_password = False
        for option in filter(None, query.split("&")):
            name, equals, value = option.partition("=")
            follows_password = name.lower().endswith("password") if equals else follows_password
            if follows_password and not equals:
                self.after_password.add(printable(name))
            try:
                self._values[name.lower()] = unquote_plus(value, errors="strict") if is_encoded else value
            except UnicodeDecodeError:
                raise translation.error("db.url", "its escapes are not UTF-8; write % as %25") from None
            self._spellings[name.lower()] = printable(name)

    def __contains__(self, name: str) -> bool:
        return name.lower() in self._values

    def remaining(self) -> list[str]:
        """Return the names as they are written."""
        return [self._spellings[name] for name in self._values]

    def get(self, name: str) -> str:
        return self._values.get(name.lower(), "")

    def pop(self, name: str) -> str:
        return self._values.pop(name.lower(), "")

    def boolean(self, name: str) -> bool | None:
        """Return ``None`` if the option is missing or unclear."""
        return _BOOLEANS.get(self.get(name).strip().lower()) if name in self else None

    def is_unclear(self, name: str) -> bool:
        """Return whether the option is there, but is neither true nor false."""
        return name in self and self.boolean(name) is None

    def pop_boolean(self, name: str) -> bool | None:
        """Like ``boolean``, but remove the option unless it is unclear."""
        if (value := self.boolean(name)) is not None:
            self.pop(name)
        return value

    def pop_tls_switch(self, name: str) -> bool | None:
        """Remove an option that turns on TLS or its checks. An unclear value counts as true, with a warning."""
        if not self.is_unclear(name):
            return self.pop_boolean(name)
        written = f"{self._spellings[name.lower()]}={printable(self.pop(name))}"
        self._translation.warnings.append(f"db.url: {written} is neither true nor false, so TLS is required")
        return True
