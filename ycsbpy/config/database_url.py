"""Turns a connection URL into the name of a database and its properties, so that nothing else has to know URLs.

>>> split_database("postgres://ann@db:6432/bench?sslmode=require")
('pg', {'pg.host': 'db', 'pg.port': '6432', 'pg.user': 'ann', 'pg.db': 'bench', 'pg.sslmode': 'require'})

No message quotes the URL: if it cannot be parsed, nobody knows which part is the password.
"""

from __future__ import annotations

import re
from urllib.parse import unquote

from ycsbpy.config import libpq
from ycsbpy.config.config import IN_URL, Placed
from ycsbpy.config.masking import remember
from ycsbpy.config.unknown_names import database_hint
from ycsbpy.errors import UsageError

__all__ = ["is_url", "split_database"]

_DATABASES = {
    "postgres": "pg",
    "postgresql": "pg",
    "mysql": "mysql",
    "redis": "redis",
    "rediss": "redis",
    "mongodb": "mongodb",
    "mongodb+srv": "mongodb",
}
_SCHEME = re.compile(r"([A-Za-z][A-Za-z0-9+.:_-]{0,40})://")
_PARTS = re.compile(
    r"(?:(?P<user>[^:/?]*)(?::(?P<password>[^/?]*))?@)?(?P<address>[^/?@]*)(?:/(?P<db>[^?@]*))?(?:\?(?P<query>.*))?",
    re.DOTALL,
)
_HOST_AND_PORT = re.compile(r"(?:\[(?P<ipv6>[^]]+)\]|(?P<host>[^:,[\]]*))(?::(?P<port>[0-9]*))?")
_OPTION = re.compile(r"([A-Za-z][\w.-]*)=(.*)", re.DOTALL)
_OTHER_NAMES = {
    "dbname": "db",
    "unix_socket": "socket",
    "ssl-mode": "sslmode",
    "ssl-ca": "sslrootcert",
    "ssl-cert": "sslcert",
    "ssl-key": "sslkey",
}
"""What the clients of PostgreSQL and MySQL call our properties."""
_MYSQL_MODES = {
    "disabled": "disable",
    "preferred": "prefer",
    "required": "require",
    "verify_ca": "verify-ca",
    "verify_identity": "verify-full",
}
_ESCAPES = "in a password, write / as %2F, ? as %3F and % as %25"


def is_url(text: object) -> bool:
    return isinstance(text, str) and _SCHEME.match(text) is not None


def split_database(text: str) -> tuple[str, dict[str, str]]:
    """Return the name of the database that a name or a URL stands for, and the URL's properties as ``flags`` for
    ``load_config``. Raises ``UsageError``."""
    if not is_url(text):
        return text, {}
    remember("database", text)
    scheme, _, rest = text.partition("://")
    scheme = scheme.lower()
    if scheme not in _DATABASES:
        raise UsageError(f"{scheme}:// is not the URL of a database{_scheme_hint(scheme)}")
    database, parts = _DATABASES[scheme], _PARTS.fullmatch(rest)
    if parts is None:
        raise _invalid(scheme)
    options = _options(scheme, parts["query"] or "")
    if database == "mongodb":  # its library reads the rest
        values, options = {"url": f"{scheme}://{rest}", "db": _decoded(parts["db"])}, {}
        if values["db"] == "admin":  # it only serves the login
            del values["db"]
    else:
        values = _login(scheme, parts)
    values = {name: value for name, value in values.items() if value} | options
    if database == "pg":
        values = _as_libpq_reads(values)
    return database, {f"{database}.{name}": Placed(value, IN_URL) for name, value in values.items()}


def _login(scheme: str, parts: re.Match[str]) -> dict[str, str]:
    """The values for what stands before the options. They are empty for parts that the URL does not have."""
    user, password, db = (_decoded(parts[name]) for name in ("user", "password", "db"))
    if _DATABASES[scheme] == "redis":
        values = {"addr": parts["address"], "username": user, "password": password, "db": db}
        if scheme == "rediss":
            values["tls"] = "true"
        return values
    hosts, ports = [], []
    for written in parts["address"].split(",") if _DATABASES[scheme] == "pg" else [parts["address"]]:
        address = _HOST_AND_PORT.fullmatch(written)
        if address is None:
            raise _invalid(scheme)
        hosts.append(_decoded(address["ipv6"] or address["host"]))
        ports.append(address["port"] or "")
    port = ",".join(ports) if any(ports) else ""
    return {"host": ",".join(hosts), "port": port, "user": user, "password": password, "db": db}


def _as_libpq_reads(values: dict[str, str]) -> dict[str, str]:
    """PostgreSQL's URLs can have several hosts, empty options and old spellings. The result always has a host, which
    is empty if the URL has none."""
    values = {name: value for name, value in values.items() if value or name in ("options", "password")}
    if values.get("ssl") == "true":
        del values["ssl"]
        values.setdefault("sslmode", "require")
    if "requiressl" in values:
        values.setdefault("sslmode", "require" if values["requiressl"].startswith("1") else "prefer")
        del values["requiressl"]
    return {"host": ""} | libpq.with_ports_in_hosts(values, IN_URL)


def _options(scheme: str, query: str) -> dict[str, str]:
    """Each option is the property of its name."""
    options = {}
    for written in filter(None, query.split("&")):
        option = _OPTION.fullmatch(written)
        if option is None:
            raise _invalid(scheme)
        name, value = _OTHER_NAMES.get(option[1], option[1]), _decoded(option[2])
        options[name] = _MYSQL_MODES.get(value.lower(), value) if name == "sslmode" else value
    return options


def _decoded(text: str | None) -> str:
    try:
        return unquote(text or "", errors="strict")
    except UnicodeDecodeError:
        raise UsageError(f"{IN_URL}: its escapes are not UTF-8; {_ESCAPES}") from None


def _invalid(scheme: str) -> UsageError:
    return UsageError(f"{IN_URL}: write {scheme}://USER:PASSWORD@HOST:PORT/DATABASE?NAME=VALUE; {_ESCAPES}")


def _scheme_hint(scheme: str) -> str:
    if scheme.removeprefix("jdbc:") in _DATABASES:
        return '; leave out "jdbc:"'
    if scheme in ("etcd", "http", "https"):
        return "; for etcd, write etcd -p etcd.endpoints=http://HOST:PORT"
    if scheme in ("tikv", "pd"):
        return "; for TiKV, write --pd HOST:PORT"
    return database_hint(scheme.removeprefix("jdbc:")) or f"; write one of {'://, '.join(_DATABASES)}://"
