"""The names and URLs of MySQL and PostgreSQL."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.config.config import IN_URL
from ycsbpy.config.database_url import without_empty
from ycsbpy.drivers.servers.entry import ServerEntry, UrlForm
from ycsbpy.drivers.servers.sql import libpq

if TYPE_CHECKING:
    from ycsbpy.config.database_url import DatabaseUrl

__all__ = ["MYSQL", "POSTGRESQL"]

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


def _read_mysql_url(url: DatabaseUrl) -> dict[str, str]:
    return _read_url(url, [url.address])


def _read_postgresql_url(url: DatabaseUrl) -> dict[str, str]:
    """PostgreSQL's URLs can have several hosts, empty options and old spellings. The result always has a host, which
    is empty if the URL has none."""
    written = _read_url(url, url.address.split(","))
    values = {name: value for name, value in written.items() if value or name in ("options", "password")}
    if values.get("ssl") == "true":
        del values["ssl"]
        values.setdefault("sslmode", "require")
    if "requiressl" in values:
        values.setdefault("sslmode", "require" if values["requiressl"].startswith("1") else "prefer")
        del values["requiressl"]
    return {"host": ""} | libpq.with_ports_in_hosts(values, IN_URL)


def _read_url(url: DatabaseUrl, addresses: list[str]) -> dict[str, str]:
    hosts, ports = zip(*map(url.host_and_port, addresses), strict=True)
    port = ",".join(ports) if any(ports) else ""
    values = without_empty(host=",".join(hosts), port=port, user=url.user, password=url.password, db=url.db)
    for written, value in url.options.items():
        name = _OTHER_NAMES.get(written, written)
        values[name] = _MYSQL_MODES.get(value.lower(), value) if name == "sslmode" else value
    return values


MYSQL = ServerEntry(
    name="mysql",
    aliases=("tidb", "mariadb"),
    title="MySQL, MariaDB and TiDB",
    driver="ycsbpy.drivers.servers.sql.mysql:MysqlDriver",
    libraries=("asyncmy", "cryptography"),
    extra=("asyncmy>=0.3", "cryptography>=42"),
    url=UrlForm(
        schemes=("mysql", "tidb"),
        example="mysql://USER@HOST/DATABASE",
        read=_read_mysql_url,
        defaults={"tidb": {"port": "4000"}},  # the bare name tidb has 3306, as in go-ycsb
    ),
    other_names=("jdbc", "sql", "percona", "vitess"),
)
POSTGRESQL = ServerEntry(
    name="pg",
    aliases=("postgresql", "cockroach", "cdb"),
    title="PostgreSQL and CockroachDB",
    driver="ycsbpy.drivers.servers.sql.postgres:PostgresDriver",
    libraries=("asyncpg",),
    extra=("asyncpg>=0.32", "scramp>=1.4.5", "asn1crypto>=1.5.1"),
    url=UrlForm(schemes=("postgres", "postgresql"), example="postgres://USER@HOST/DATABASE", read=_read_postgresql_url),
    other_names=("jdbc", "sql", "postgres", "postgrenosql", "psql", "pgsql", "cockroachdb", "yugabyte", "yugabytedb"),
    login_files=libpq.login_files,
)
