"""Splits a connection URL into its parts. Each database's ``entry`` module maps the parts to properties.

>>> url = DatabaseUrl("postgres://ann@db:6432/bench?sslmode=require")
>>> url.user, url.host_and_port(url.address), url.db, url.options
('ann', ('db', '6432'), 'bench', {'sslmode': 'require'})

Error messages never quote the URL, because the password cannot be masked in a URL that does not parse.
"""

import re
from urllib.parse import unquote

from ycsbpy.config.origins import Origin
from ycsbpy.errors import UsageError

_SCHEME_PATTERN = re.compile(r"([A-Za-z][A-Za-z0-9+.:_-]{0,40})://")
_URL_PATTERN = re.compile(
    r"(?:(?P<user>[^:/?]*)(?::(?P<password>[^/?]*))?@)?(?P<address>[^/?@]*)(?:/(?P<db>[^?@]*))?(?:\?(?P<query>.*))?",
    re.DOTALL,
)
_HOST_PORT_PATTERN = re.compile(r"(?:\[(?P<ipv6>[^]]+)\]|(?P<host>[^:,[\]]*))(?::(?P<port>[0-9]*|\$\{SWEEP_PORT\}))?")
_QUERY_OPTION_PATTERN = re.compile(r"([A-Za-z][\w.-]*)=(.*)", re.DOTALL)
_PERCENT_ENCODING_HINT = "in a password, write / as %2F, ? as %3F and % as %25"
BAD_PORT_PATTERN = re.compile(
    r"\b(?:mongodb|postgres|mysql|mariadb|tidb|redis)[\w+]*://(?![^/?]*@)[^:/?\[]*:"
    r"(?!(?:[0-9]{0,5}|PORT|\$\{\w+\})(?:[,/?;\s]|$))(?P<rest>.+)",
    re.DOTALL,
)
"""Matches a URL whose first host is followed by no port, but probably by a password: the ``@`` is missing, or the
password has a ``/`` or a ``?``."""


def check_ports(url: str, where: str) -> None:
    """Raise ``UsageError`` if a parser would take pieces of the password for a port or for options, and quote them."""
    if BAD_PORT_PATTERN.search(url):
        raise UsageError(
            f"{where}: its port is no number; put @ between a password and the host; {_PERCENT_ENCODING_HINT}"
        )


def is_url(text: object) -> bool:
    return isinstance(text, str) and _SCHEME_PATTERN.match(text) is not None


def scheme_of(url: str) -> str:
    return url.partition("://")[0].lower()


def drop_empty_values(**values: str) -> dict[str, str]:
    """Return the keyword arguments whose values are not empty."""
    return {name: value for name, value in values.items() if value}


class DatabaseUrl:
    """A parsed connection URL. Missing parts are empty. Parsing, or reading a part, may raise ``UsageError``."""

    def __init__(self, text: str) -> None:
        self.scheme, rest = scheme_of(text), text.partition("://")[2]
        self.text = f"{self.scheme}://{rest}"
        self._parts = self._match_or_raise(_URL_PATTERN, rest)
        check_ports(self.text, Origin.URL)
        self.address: str = self._parts["address"]
        self.db = _percent_decode(self._parts["db"])
        options = [
            self._match_or_raise(_QUERY_OPTION_PATTERN, written)
            for written in (self._parts["query"] or "").split("&")
            if written
        ]
        self.options = {option[1]: _percent_decode(option[2]) for option in options}

    @property
    def user(self) -> str:
        return _percent_decode(self._parts["user"])

    @property
    def password(self) -> str:
        return _percent_decode(self._parts["password"])

    def host_and_port(self, address: str) -> tuple[str, str]:
        """Split one of the URL's addresses into host and port."""
        parts = self._match_or_raise(_HOST_PORT_PATTERN, address)
        return _percent_decode(parts["ipv6"] or parts["host"]), parts["port"] or ""

    def _match_or_raise(self, pattern: re.Pattern[str], text: str) -> re.Match[str]:
        if (parts := pattern.fullmatch(text)) is None:
            whole = f"{self.scheme}://USER:PASSWORD@HOST:PORT/DATABASE?NAME=VALUE"
            raise UsageError(f"{Origin.URL}: write {whole}; {_PERCENT_ENCODING_HINT}")
        return parts


def _percent_decode(text: str | None) -> str:
    try:
        return unquote(text or "", errors="strict")
    except UnicodeDecodeError:
        raise UsageError(f"{Origin.URL}: its escapes are not UTF-8; {_PERCENT_ENCODING_HINT}") from None
