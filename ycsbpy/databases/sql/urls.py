"""Converts a MySQL or PostgreSQL connection URL to properties such as host, port and user."""

from typing import TYPE_CHECKING

from ycsbpy.config.database_url import drop_empty_values

if TYPE_CHECKING:
    from ycsbpy.config.database_url import DatabaseUrl

_OPTION_ALIASES = {
    "dbname": "db",
    "unix_socket": "socket",
    "ssl-mode": "sslmode",
    "ssl-ca": "sslrootcert",
    "ssl-cert": "sslcert",
    "ssl-key": "sslkey",
}
"""Maps the option names of PostgreSQL and MySQL clients to ycsbpy's property names."""
_MYSQL_SSL_MODES = {
    "disabled": "disable",
    "preferred": "prefer",
    "required": "require",
    "verify_ca": "verify-ca",
    "verify_identity": "verify-full",
}


def url_to_properties(url: DatabaseUrl, addresses: list[str]) -> dict[str, str]:
    hosts, ports = zip(*map(url.host_and_port, addresses), strict=True)
    port = ",".join(ports) if any(ports) else ""
    values = drop_empty_values(host=",".join(hosts), port=port, user=url.user, password=url.password, db=url.db)
    for written, value in url.options.items():
        name = _OPTION_ALIASES.get(written, written)
        values[name] = _MYSQL_SSL_MODES.get(value.lower(), value) if name == "sslmode" else value
    return values
