"""The registry entry and URL syntax for PostgreSQL."""

from typing import TYPE_CHECKING

from ycsbpy.config.origins import Origin
from ycsbpy.databases.postgres import libpq
from ycsbpy.databases.sql.urls import url_to_properties
from ycsbpy.drivers.server_entry import DatabaseRegistryEntry, UrlSyntax

if TYPE_CHECKING:
    from ycsbpy.config.database_url import DatabaseUrl


def _read_postgresql_url(url: DatabaseUrl) -> dict[str, str]:
    """Parse a PostgreSQL URL into connection options. The URL may list several hosts, or none, in which case ``host``
    is empty.

    The legacy options ``ssl`` and ``requiressl`` are converted to ``sslmode``.
    """
    written = url_to_properties(url, url.address.split(","))
    values = {name: value for name, value in written.items() if value or name in ("options", "password")}
    if values.get("ssl") == "true":
        del values["ssl"]
        values.setdefault("sslmode", "require")
    if "requiressl" in values:
        values.setdefault("sslmode", "require" if values["requiressl"].startswith("1") else "prefer")
        del values["requiressl"]
    return {"host": ""} | libpq.merge_ports_into_hosts(values, Origin.URL)


POSTGRESQL = DatabaseRegistryEntry(
    name="pg",
    aliases=("postgresql", "cockroach", "cdb"),
    title="PostgreSQL and CockroachDB",
    driver="ycsbpy.databases.postgres.driver:PostgresDriver",
    database="ycsbpy.databases.postgres.database:PostgresDatabase",
    required_client_libraries=("asyncpg",),
    pip_requirements=("asyncpg>=0.32", "scramp>=1.5", "asn1crypto>=1.5.1"),
    url_syntax=UrlSyntax(
        schemes=("postgres", "postgresql"), example="postgres://USER@HOST/DATABASE", parse_url=_read_postgresql_url
    ),
    names_in_other_tools=(
        "jdbc",
        "sql",
        "postgres",
        "postgrenosql",
        "psql",
        "pgsql",
        "cockroachdb",
        "yugabyte",
        "yugabytedb",
    ),
    list_credential_files=libpq.credential_files,
    connection_settings=("options", "prepare", "ssl", r"\w*timeout"),
    table_storage_settings=("search_path|role|tablespace|access_method|compression",),
)
