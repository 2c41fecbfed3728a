"""Parses the database argument, a name or a URL, into a name and properties. Other code then need not handle URLs.

>>> parse_database_name_or_url("postgres://ann@db:6432/bench?sslmode=require")
('pg', {'pg.host': 'db', 'pg.port': '6432', 'pg.user': 'ann', 'pg.db': 'bench', 'pg.sslmode': 'require'})
"""

import re
from typing import TYPE_CHECKING

from ycsbpy.config.config import Placed
from ycsbpy.config.database_url import DatabaseUrl, is_url, scheme_of
from ycsbpy.config.masking import register_secrets
from ycsbpy.config.origins import Origin
from ycsbpy.config.values import printable
from ycsbpy.drivers.server_names import BUILT_IN_DATABASES, SERVER_DRIVERS
from ycsbpy.drivers.user_drivers import name_of_class
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ycsbpy.drivers.base import Driver, SyncDriver

type DatabaseSource = type[Driver | SyncDriver] | str
"""How a program names a database: by its name, its URL, or the class of its driver."""

_ADDRESS_PATTERN = re.compile(
    r"hosts?|(?P<database>\w+)\.(\w*[._])?"
    r"(host\w*|port|addr\w*|endpoints?|ur[li]|socket|instances|cluster(file)?|service|db|dbname|database|dir|path)"
)
"""Matches the properties with which go-ycsb, Java YCSB and ycsbpy say where a database is."""


def database_as_text(database: object) -> str:
    """Return a ``DatabaseSource`` as the command line would name it. Raises ``UsageError`` for anything else."""
    if isinstance(database, type):
        return name_of_class(database)
    if not isinstance(database, str):
        raise UsageError(f"database: pass a name, a URL or a driver's class, not a {type(database).__name__} object")
    return database


def parse_database_name_or_url(text: str) -> tuple[str, dict[str, str]]:
    """Parse a database name or URL into the name and the properties that the URL sets.

    Pass the properties to ``load_config`` as ``flags``. Raises ``UsageError``.
    """
    if not is_url(text):
        return text, {}
    register_secrets("database", text)
    scheme = scheme_of(text)
    for server in BUILT_IN_DATABASES:
        if server.url_syntax is not None and scheme in server.url_syntax.schemes:
            values = {
                name: Placed(value, Origin.URL_SCHEME)
                for name, value in server.url_syntax.defaults_by_scheme.get(scheme, {}).items()
            }
            values |= {
                name: Placed(value, Origin.URL)
                for name, value in server.url_syntax.parse_url(DatabaseUrl(text)).items()
            }
            return server.name, {f"{server.name}.{name}": value for name, value in values.items()}
    raise UsageError(f"{scheme}:// is not the URL of a database{_scheme_hint(scheme)}")


def unknown_database_hint(name: str) -> str:
    """Return a suffix for the "unknown database" error that suggests the right name, such as ``pg`` for ``psql``.
    Return an empty string if there is no suggestion."""
    meant = [server for server in BUILT_IN_DATABASES if name.lower() in (*server.aliases, *server.names_in_other_tools)]
    if not meant:
        return ""
    hint = "; write " + " or ".join(server.name for server in meant)
    if examples := [server.url_syntax.example for server in meant if server.url_syntax is not None]:
        hint += ", or " + " or ".join(examples)
    return hint


def describe_other_address(names: Iterable[str]) -> str:
    """Return what to do if one of these properties of a command for TiKV is another database's address, or else ""."""
    for name in names:
        if (address := _ADDRESS_PATTERN.fullmatch(name.lower())) and address["database"] != "tikv":
            database = address["database"] if address["database"] in SERVER_DRIVERS else "its name"
            return f"{printable(name)} is for another database, so write {database} after the command"
    return ""


def _scheme_hint(scheme: str) -> str:
    known = [
        each for server in BUILT_IN_DATABASES if server.url_syntax is not None for each in server.url_syntax.schemes
    ]
    if scheme.removeprefix("jdbc:") in known:
        return '; leave out "jdbc:"'
    if scheme in ("tikv", "pd"):
        return "; for TiKV, write --pd HOST:PORT"
    for server in BUILT_IN_DATABASES:
        if advice := server.unsupported_scheme_hints.get(scheme):
            return f"; {advice}"
    return unknown_database_hint(scheme.removeprefix("jdbc:")) or f"; write one of {'://, '.join(known)}://"
