"""The connection and table settings that ``mysql.*`` and ``pg.*`` have in common."""

from __future__ import annotations

from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Literal, NamedTuple

from ycsbpy.config.length_histogram import read_length_histogram
from ycsbpy.config.property_class import Property, Section, Tool
from ycsbpy.config.values import Kind
from ycsbpy.databases.common.settings import parse_host_and_port, timeout_property
from ycsbpy.databases.common.tls import tls_context
from ycsbpy.databases.sql.tls_policy import crosses_network, default_sslmode, is_tls_waived
from ycsbpy.drivers.catalog import NOTES

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.config import Config
    from ycsbpy.databases.common.tls import TlsContext

TlsVerificationLevel = Literal["nothing", "issuer", "name"]

KEY_COLUMN, MAX_KEY_LENGTH = "YCSB_KEY", 64

MAX_NAME_BYTES = 63
"""The maximum identifier length. PostgreSQL silently truncates longer names, so two tables could collide."""
_TLS_FILE_OPTION_HELP = {
    "sslrootcert": "File with the trusted CA certificates.",
    "sslcert": "File with the client's certificate.",
    "sslkey": "File with the key of the client's certificate.",
}


def login_properties(prefix: str, port: int, *, go_ycsb_has_tls: bool, host_help: str) -> tuple[Property, ...]:
    """Define the address, login and TLS properties under ``prefix``. ``host_help`` is the help text of the host
    property."""
    go, section = (Tool.GO,), Section.DRIVER
    return (
        Property(f"{prefix}.host", Kind.TEXT, "127.0.0.1", host_help, section, go, minimum=1),
        Property(f"{prefix}.port", Kind.INT, str(port), "The server's port.", section, go, minimum=1, maximum=65535),
        Property(f"{prefix}.user", Kind.TEXT, "root", "The user.", section, go, minimum=1),
        Property(f"{prefix}.password", Kind.TEXT, "", "The user's password.", section, go),
        Property(f"{prefix}.db", Kind.TEXT, "test", "The database, which must exist.", section, go, minimum=1),
        Property(
            f"{prefix}.sslmode",
            Kind.CHOICE,
            "disable",
            "Whether to use TLS. verify-ca checks that your CA signed the certificate, and verify-full also its name. "
            f"require checks nothing, unless {prefix}.sslrootcert is set; then it is verify-ca. prefer is require if "
            "the server has TLS. If this is not set, a CA means verify-full, a client certificate require, and a host "
            "other than loopback prefer. Such a host gets a cleartext password only with TLS, or if you set disable.",
            section,
            go if go_ycsb_has_tls else (),
            choices=("disable", "prefer", "require", "verify-ca", "verify-full"),
        ),
        *(Property(f"{prefix}.{name}", Kind.PATH, None, meaning) for name, meaning in _TLS_FILE_OPTION_HELP.items()),
        timeout_property(prefix),
    )


@dataclass(frozen=True, slots=True)
class SqlConnectionSettings:
    """The address, credentials and TLS settings for an SQL server."""

    host: str
    port: int
    socket: str
    """The path of a Unix socket, which replaces the host; or empty."""
    user: str
    password: str = field(repr=False)
    database: str
    tls: TlsContext | None
    needs_tls: bool
    """Whether TLS is required. If not, ``tls`` is used only if the server supports TLS."""
    statement_timeout_s: float
    allows_cleartext_password: bool
    """Whether a TCP connection without TLS may carry the password, also if encrypted with the server's own key."""

    @classmethod
    def from_config(
        cls, config: Config, prefix: str, socket: str, instances: Sequence[tuple[str, int]] = ()
    ) -> SqlConnectionSettings:
        """Build the login settings from the properties under ``prefix``. Raises ``PropertyError``.

        If given, ``instances`` are the addresses that are used instead of the host.
        """
        database, mode = database_name(config, prefix), config.text(f"{prefix}.sslmode")
        host, port = config.text(f"{prefix}.host"), config.integer(f"{prefix}.port")
        if not socket:
            host, port = parse_single_address(config, prefix, f"{prefix}.host")
        names = dict(zip(("ca", "cert", "key"), (f"{prefix}.{name}" for name in _TLS_FILE_OPTION_HELP), strict=True))
        files = {role: str(Path(config.text(name)).expanduser()) for role, name in names.items() if config.value(name)}
        hosts = [] if socket else [each for each, _ in instances] or [host]
        is_exposed = crosses_network(hosts) and not is_tls_waived(config, prefix)
        if not config.was_set(f"{prefix}.sslmode"):
            mode = default_sslmode(has_ca="ca" in files, needs_tls=bool(files), prefers_tls=is_exposed) or mode
        needs_tls = mode not in ("disable", "prefer")
        if socket and needs_tls:
            name = f"{prefix}.sslmode" if config.was_set(f"{prefix}.sslmode") else names[next(iter(files))]
            raise config.error(name, "a Unix socket has no TLS; leave this out, or use TCP")
        if mode == "disable" and files:
            raise config.error(names[next(iter(files))], f"needs TLS; add -p {prefix}.sslmode=verify-full")
        check = sslmode_verification_level(config, prefix, mode)
        return cls(
            host=host,
            port=port,
            socket=socket,
            user=config.text(f"{prefix}.user"),
            password=config.text(f"{prefix}.password"),
            database=database,
            tls=None if mode == "disable" or socket else tls_context(config, check=check, **names),
            needs_tls=needs_tls,
            statement_timeout_s=config.number(f"{prefix}.timeout"),
            allows_cleartext_password=not is_exposed,
        )


def database_name(config: Config, prefix: str) -> str:
    database, options = split_name_and_options(config.text(f"{prefix}.db"))
    if options and prefix != "mysql":
        reason = f"options after the name are those of Go's library; for TLS, set {prefix}.sslmode"
        raise config.error(f"{prefix}.db", reason)
    if not database:
        raise config.error(f"{prefix}.db", "needs the name of a database before the ?")
    return database


def split_name_and_options(database: str) -> tuple[str, str]:
    """Split a database name such as ``test?name=value`` into the name and its options. Users of go-ycsb pass connection
    options in this way."""
    name, _, options = database.partition("?")
    return (name, options) if "=" in options else (database, "")


def parse_single_address(config: Config, prefix: str, name: str) -> tuple[str, int]:
    """Parse the property ``name`` as a single host with an optional port."""
    text, default_port = config.text(name).strip(), config.integer(f"{prefix}.port")
    if "://" in text or "@" in text:
        raise config.error(name, "takes only a host; write a URL in place of the database's name")
    if prefix == "mysql" and text.startswith("/"):
        raise config.error(name, "takes only a host; for a Unix socket, set mysql.socket")
    if prefix == "mysql" and "," in text:
        raise config.error(name, "takes only one host; for several, set tidb.instances")
    if text.count(":") > 1 and not text.startswith("["):  # IPv6
        return text, default_port
    host, port = parse_host_and_port(config, name, text, default_port)
    if port != default_port and config.was_set(f"{prefix}.port"):
        raise config.error(name, f"has the port {port}, but {prefix}.port is {default_port}; set only one")
    return host, port


def sslmode_verification_level(config: Config, prefix: str, mode: str) -> TlsVerificationLevel:
    """Return the level of certificate verification for an ``sslmode``. Raises ``PropertyError``."""
    if mode == "verify-full":
        return "name"
    if config.value(f"{prefix}.sslrootcert"):
        return "issuer"
    if mode == "verify-ca":
        raise config.error(
            f"{prefix}.sslmode",
            f"needs your CA, since anybody can get a certificate that the system trusts; set {prefix}.sslrootcert, "
            f"or {prefix}.sslmode=verify-full",
        )
    return "nothing"


class QualifiedTableName(NamedTuple):
    schema: str
    table: str


def schema_and_table(table: str) -> QualifiedTableName | None:
    """Split ``schema.table`` into its parts, or return ``None`` if the name has another form."""
    schema, _, name = table.partition(".")
    return QualifiedTableName(schema, name) if schema and name and "." not in name else None


def check_table_and_field_names(config: Config) -> None:
    """Raise ``PropertyError`` if the table or field names are not valid in SQL."""
    parts = schema_and_table(config.text("table")) or (config.text("table"),)
    last_field = f"{config.text('fieldnameprefix')}{config.integer('fieldcount') - 1}"
    for name, text in (*(("table", part) for part in parts), ("fieldnameprefix", last_field)):
        if not text.isprintable():
            raise config.error(name, "a name in SQL must be printable text")
        if len(text.encode()) > MAX_NAME_BYTES:
            raise config.error(name, f"a name in SQL has at most {MAX_NAME_BYTES} bytes")
    if parts[-1].lower() == NOTES:
        raise config.error("table", "is reserved for ycsbpy's metadata; choose another name")


def max_value_length(config: Config) -> int:
    """Return the maximum length of a field value, which determines the column size."""
    if config.text("fieldlengthdistribution") == "histogram":
        return read_length_histogram(Path(config.text("fieldlengthhistogram")).expanduser()).max_length
    shortest = 4 if config.text("workload") == "closedeconomy" else 1  # its first balances have four digits
    return max(shortest, config.integer("fieldlength"))
