"""The ``pg.*`` properties. Every libpq option has a property, so a psql URL works unchanged."""

from dataclasses import fields, replace

from ycsbpy.config.config import Config, ServerHostProperty
from ycsbpy.config.property_class import Property, Refusal
from ycsbpy.config.values import Kind
from ycsbpy.databases.postgres import libpq
from ycsbpy.databases.sql.settings import login_properties

_TLS_VERSIONS = ("TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3")
_HOST_HELP = (
    "The server's name or address, perhaps with :PORT; or the folder of its Unix socket. Several, with commas between "
    "them, are tried in this order."
)


class _PostgresHostProperty(ServerHostProperty):
    def apply_client_defaults(self, config: Config, *, is_url: bool) -> Config:
        return libpq.apply_libpq_defaults(config, is_url=is_url)


def _customize_property_for_postgres(shared: Property) -> Property:
    """Return the PostgreSQL version of a login property that MySQL has too. For example, ``pg.sslmode`` also accepts
    ``allow``."""
    if shared.name == "pg.host":
        return _PostgresHostProperty(**{field.name: getattr(shared, field.name) for field in fields(shared)})
    if shared.name == "pg.sslmode":
        more = " allow uses TLS only if the server demands it. On loopback, it is the default instead of disable."
        return replace(shared, meaning=shared.meaning + more, choices=(*shared.choices, "allow"))
    if shared.name == "pg.sslrootcert":
        return replace(shared, meaning=f"{shared.meaning} system means those of the system, and needs verify-full.")
    return shared


def _choice_property(option: str, meaning: str, *choices: str) -> Property:
    """Define a ``pg.*`` choice property whose default is the first choice."""
    return Property(f"pg.{option}", Kind.CHOICE, choices[0], meaning, choices=choices)


def _mark_values_unsupported(entry: Property, reason: str, *values: str) -> Property:
    return replace(entry, refused=(Refusal(reason, values),))


def _define_ignored_properties(reason: str, *options: str, default: str | None = None) -> list[Property]:
    return [Property(f"pg.{option}", Kind.TEXT, default, "An option of libpq.", ignored=reason) for option in options]


PROPERTIES = (
    *map(_customize_property_for_postgres, login_properties("pg", 5432, go_ycsb_has_tls=True, host_help=_HOST_HELP)),
    _choice_property(
        "prepare",
        "Whether to use prepared statements, which each connection prepares once. Otherwise, the SQL is sent with "
        "each execution, which works with any connection pooler. auto prepares unless there is a pooler.",
        *("auto", "always", "never"),
    ),
    # -- the session
    Property("pg.options", Kind.TEXT, None, "Settings of each session, such as -c synchronous_commit=off."),
    Property("pg.application_name", Kind.TEXT, None, "The connections' name in the server; by default, ycsbpy TABLE."),
    Property(
        "pg.fallback_application_name",
        Kind.TEXT,
        None,
        "The connections' name in the server, unless pg.application_name is set.",
    ),
    # -- the choice of a server
    Property("pg.service", Kind.TEXT, None, "A section of ~/.pg_service.conf or PGSERVICEFILE, with further options."),
    Property(
        "pg.hostaddr",
        Kind.TEXT,
        None,
        "The IP address of each host. The host name is then used only for authentication.",
    ),
    _choice_property(
        "target_session_attrs",
        "Which of the hosts is acceptable.",
        *("any", "read-write", "read-only", "primary", "standby", "prefer-standby"),
    ),
    _choice_property(
        "load_balance_hosts", "With random, the acceptable hosts get connections round-robin.", "disable", "random"
    ),
    Property("pg.connect_timeout", Kind.INT, "0", "Connection timeout in seconds for each host; 0 means 10."),
    # -- the login
    Property("pg.passfile", Kind.PATH, None, "File with passwords.", unset="PGPASSFILE, or ~/.pgpass"),
    Property(
        "pg.require_auth",
        Kind.LIST,
        None,
        "The authentication methods that the server may ask for; with !, those it may not.",
    ),
    _choice_property(
        "channel_binding",
        "Whether SCRAM authentication uses TLS channel binding, which protects against a man in the middle.",
        *("disable", "prefer", "require"),
    ),
    Property("pg.krbsrvname", Kind.TEXT, "postgres", "The server's name for Kerberos."),
    _mark_values_unsupported(
        _choice_property("gssencmode", "Whether Kerberos encrypts the connection.", "prefer", "disable", "require"),
        "only TLS can encrypt connections; set pg.sslmode",
        "require",
    ),
    Property("pg.requirepeer", Kind.TEXT, None, "The user who must run the server. With it, Unix sockets are refused."),
    # -- TLS
    _mark_values_unsupported(
        _choice_property("sslcertmode", "Whether the client's certificate is sent.", "allow", "disable", "require"),
        "ycsbpy cannot tell whether the server has asked for the certificate; write allow",
        "require",
    ),
    Property("pg.sslcrl", Kind.PATH, None, "Certificate revocation list (CRL) file. It needs the Python path."),
    Property("pg.sslcrldir", Kind.PATH, None, "Folder with certificate revocation lists."),
    _choice_property(
        "sslnegotiation",
        "direct begins TLS without negotiating it first. It needs the Python path.",
        "postgres",
        "direct",
    ),
    Property(
        "pg.ssl_min_protocol_version",
        Kind.CHOICE,
        "TLSv1.2",
        "Minimum TLS version; none before 1.2 is used. TLSv1.3 needs the Python path.",
        choices=_TLS_VERSIONS,
    ),
    _choice_property(
        "ssl_max_protocol_version", "Maximum TLS version. TLSv1.2 needs the Python path.", "TLSv1.3", "TLSv1.2"
    ),
    *_define_ignored_properties(
        "pg.timeout ends a call on a dead connection",
        *("keepalives", "keepalives_idle", "keepalives_interval", "keepalives_count", "tcp_user_timeout"),
    ),
    *_define_ignored_properties("text is always sent as UTF8", "client_encoding", default="UTF8"),
    *_define_ignored_properties("the host's name is always sent", "sslsni", default="1"),
    *_define_ignored_properties("TLS never compresses", "sslcompression", default="0"),
    *_define_ignored_properties("the key must not be encrypted", "sslpassword"),
    *_define_ignored_properties("the keys of TLS are not logged", "sslkeylogfile"),
    *_define_ignored_properties("it is for Windows", "gsslib", default="gssapi"),
    *_define_ignored_properties("credentials are never delegated", "gssdelegation", default="0"),
    *_define_ignored_properties("workloads use ordinary sessions", "replication", default="false"),
    *_define_ignored_properties("version 3.0 is used", "min_protocol_version", "max_protocol_version", default="3.0"),
    *(
        replace(entry, secret=True)
        for entry in _define_ignored_properties("set pg.password", "scram_client_key", "scram_server_key")
    ),
    *_define_ignored_properties(
        "OAuth is not supported", "oauth_issuer", "oauth_client_id", "oauth_client_secret", "oauth_scope"
    ),
)
