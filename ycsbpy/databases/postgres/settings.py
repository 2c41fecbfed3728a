"""Parses the ``pg.*`` properties into the connection settings that Python and the native engine share."""

from __future__ import annotations

import os
import re
import ssl
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.input_files import NOT_UTF8, is_utf8
from ycsbpy.config.masking import register_secrets
from ycsbpy.config.values import printable
from ycsbpy.databases.common.sampler import session_application_name
from ycsbpy.databases.common.settings import format_address, parse_host_and_port
from ycsbpy.databases.common.tls import tls_context
from ycsbpy.databases.postgres.libpq import (
    default_tls_file,
    has_default_ca,
    is_socket_folder,
    password_file,
    read_client_file,
)
from ycsbpy.databases.sql.settings import (
    SqlConnectionSettings,
    database_name,
    parse_single_address,
    sslmode_verification_level,
)
from ycsbpy.databases.sql.tls_policy import crosses_network, default_sslmode, is_tls_waived
from ycsbpy.drivers.connection_log import LoginRejectedError
from ycsbpy.errors import PropertyError, UsageError

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.config import Config
    from ycsbpy.databases.common.tls import TlsContext

_AUTH_METHODS = frozenset({"none", "password", "md5", "scram-sha-256", "gss", "sspi", "oauth"})
_TLS_ATTEMPTS_BY_SSLMODE = {"disable": (False,), "allow": (False, True), "prefer": (True, False)}
_DEFAULT_TLS_FILES = {
    "pg.sslrootcert": "root.crt",
    "pg.sslcert": "postgresql.crt",
    "pg.sslkey": "postgresql.key",
    "pg.sslcrl": "root.crl",
    "pg.sslcrldir": "",
}
_TLS_OPTIONS_UNSUPPORTED_NATIVELY = ("pg.sslcrl", "pg.sslcrldir", "pg.sslnegotiation", "pg.ssl_max_protocol_version")
_PGPASS_LINE_PATTERN = re.compile(r"((?:\\.|[^:\\])*):" * 4 + r"((?:\\.|[^:\\])*)")
_CONNECT_TIMEOUT_S = 10.0


class LoginRefusedError(LoginRejectedError):
    """The server does not admit this user, or wants a password that is not set."""


class ServerAddress(NamedTuple):
    host: str
    """A host name, an IP address, or a Unix socket directory."""
    port: int
    ip_address: str = ""
    """The IP address to connect to instead of resolving ``host``."""

    @property
    def unix_socket_path(self) -> str:
        """The path of the server's Unix socket, or an empty string for TCP."""
        if self.ip_address or not is_socket_folder(self.host):
            return ""
        return str(Path(self.host, f".s.PGSQL.{self.port}"))

    @property
    def connect_address(self) -> tuple[str, int] | str:
        """The socket address to connect to: a host and port, or a path."""
        return re.sub("^@", "\0", self.unix_socket_path) or (self.ip_address or self.host, self.port)

    def __str__(self) -> str:
        return self.unix_socket_path or format_address(self.ip_address or self.host, self.port)


@dataclass(frozen=True, slots=True, kw_only=True)
class PostgresSettings:
    login: SqlConnectionSettings
    """The credentials, with the address of the first server."""
    servers: tuple[ServerAddress, ...]
    target_session_attrs: str
    """The role that the server must have, such as ``primary``, ``standby`` or ``any``."""
    load_balance_hosts: bool
    connect_timeout_s: float
    """The connect timeout for each server."""
    use_tls_per_attempt: tuple[bool, ...]
    """Whether to use TLS, for each successive connection attempt."""
    uses_direct_tls: bool
    """Whether to start TLS without negotiation (``sslnegotiation=direct``)."""
    tls_option_unsupported_natively: str
    """The name of a TLS property in use that the native engine does not support, or an empty string."""
    startup_parameters: Mapping[str, str]
    """The parameters of the startup message."""
    allowed_auth_methods: frozenset[str] | None
    """The allowed authentication methods, or ``None`` to allow all."""
    channel_binding: str
    password_file: Path
    kerberos_service_name: str

    @classmethod
    def from_config(cls, config: Config) -> PostgresSettings:
        """Build the settings from the ``pg.*`` properties. Raises ``PropertyError``."""
        servers, seconds = _parse_servers(config), config.number("pg.timeout")
        if config.value("pg.requirepeer") and any(server.unix_socket_path for server in servers):
            raise config.error("pg.requirepeer", "ycsbpy does not check who runs the server; leave it out")
        hosts = [server.ip_address or server.host for server in servers if not server.unix_socket_path]
        is_exposed = crosses_network(hosts) and not is_tls_waived(config, "pg")
        mode = _sslmode(config, is_exposed=is_exposed) if hosts else "disable"
        tls, python_only = None, ""
        if mode != "disable":
            try:
                tls, python_only = _build_tls_context(config, mode)
            except PropertyError:
                if mode != "allow" or config.was_set("pg.sslmode"):
                    raise
                mode = "disable"  # nobody has asked for TLS, so an unusable file in ~/.postgresql is no error
        password = config.text("pg.password") or os.environ.get("PGPASSWORD", "")
        register_secrets("pg.password", password)
        first = servers[0]
        login = SqlConnectionSettings(
            host=first.host,
            port=first.port,
            socket=first.unix_socket_path,
            user=config.text("pg.user"),
            password=password,
            database=database_name(config, "pg"),
            tls=tls,
            needs_tls=mode not in _TLS_ATTEMPTS_BY_SSLMODE,
            statement_timeout_s=seconds,
            allows_cleartext_password=not is_exposed,
        )
        name = config.value("pg.application_name") or config.value("pg.fallback_application_name")
        options = str(config.value("pg.options") or "")
        if not name and "application_name" not in options.replace("-", "_"):
            name = session_application_name(config)
        startup = {"user": login.user, "database": login.database, "client_encoding": "UTF8"}
        startup |= {"options": options, "application_name": str(name or "")}
        return cls(
            login=login,
            servers=servers,
            target_session_attrs=config.text("pg.target_session_attrs"),
            load_balance_hosts=config.text("pg.load_balance_hosts") == "random",
            connect_timeout_s=max(0, config.integer("pg.connect_timeout"))
            or min(_CONNECT_TIMEOUT_S, seconds / len(servers)),
            use_tls_per_attempt=_TLS_ATTEMPTS_BY_SSLMODE.get(mode, (True,)),
            uses_direct_tls=config.text("pg.sslnegotiation") == "direct",
            tls_option_unsupported_natively=python_only,
            startup_parameters={parameter: text for parameter, text in startup.items() if text},
            allowed_auth_methods=_parse_require_auth(config),
            channel_binding=config.text("pg.channel_binding"),
            password_file=password_file(config),
            kerberos_service_name=config.text("pg.krbsrvname"),
        )

    def password_for(self, server: ServerAddress) -> str:
        """Return the configured password, or else look it up in the password file. Raises ``ConnectionError`` if there
        is none."""
        login, file = self.login, self.password_file
        if login.password:
            return login.password
        if not file.is_file():
            raise LoginRefusedError("it wants a password; set pg.password")
        if file.stat().st_mode & 0o077:
            raise LoginRefusedError(f"it wants a password, and {file} is not used because others may read it")
        hosts = {server.host, "localhost"} if server.unix_socket_path else {server.host}
        wanted = (hosts, {str(server.port)}, {login.database}, {login.user})
        try:
            entries = [line for line in read_client_file(file) if not line.startswith("#")]
        except UsageError as error:
            raise LoginRefusedError(f"it wants a password, but {error}") from None
        for match in filter(None, map(_PGPASS_LINE_PATTERN.match, entries)):
            *fields, password = (re.sub(r"\\(.)", r"\1", part) for part in match.groups())
            if all(given == "*" or given in fitting for given, fitting in zip(fields, wanted, strict=True)):
                if not is_utf8(password):
                    raise LoginRefusedError(f"it wants a password, but in {file} {NOT_UTF8}")
                return password
        advice = "set pg.password" if all(map(is_utf8, entries)) else NOT_UTF8
        raise LoginRefusedError(f"it wants a password, and no line of {file} fits; {advice}")


def _parse_servers(config: Config) -> tuple[ServerAddress, ...]:
    ip_addresses = str(config.value("pg.hostaddr") or "").split(",")
    name = "pg.hostaddr" if any(ip_addresses) and not config.was_set("pg.host") else "pg.host"
    hosts = config.text(name).split(",")
    if not any(ip_addresses):
        ip_addresses = [""] * len(hosts)
    if len(ip_addresses) != len(hosts):
        raise config.error("pg.hostaddr", "needs one address for each host")
    if len(hosts) == 1 and not is_socket_folder(hosts[0]):
        return (ServerAddress(*parse_single_address(config, "pg", name), ip_addresses[0].strip()),)
    return tuple(
        ServerAddress(*_parse_host_entry(config, name, host.strip()), ip_address.strip())
        for host, ip_address in zip(hosts, ip_addresses, strict=True)
    )


def _parse_host_entry(config: Config, name: str, text: str) -> tuple[str, int]:
    """Parse one host list entry or socket directory into host and port. The port defaults to ``pg.port``."""
    usual_port = config.integer("pg.port")
    if is_socket_folder(text):
        parts = re.fullmatch(r"(?P<folder>.*):(?P<port>[0-9]{1,5})", text)
        return (parts["folder"], int(parts["port"])) if parts else (text, usual_port)
    if text.count(":") > 1 and not text.startswith("["):  # IPv6
        return text, usual_port
    return parse_host_and_port(config, name, text or "127.0.0.1", usual_port)


def _parse_require_auth(config: Config) -> frozenset[str] | None:
    if not (written := config.items("pg.require_auth")):
        return None
    names = frozenset(name.removeprefix("!") for name in written)
    if unknown := sorted(names - _AUTH_METHODS):
        raise config.error(
            "pg.require_auth", f'"{printable(unknown[0], 40)}" is none of {", ".join(sorted(_AUTH_METHODS))}'
        )
    if len({name.startswith("!") for name in written}) > 1:
        raise config.error("pg.require_auth", "write ! before all authentication methods, or before none")
    return _AUTH_METHODS - names if written[0].startswith("!") else names


# -- TLS


def _trusts_system_cas(config: Config) -> bool:
    return (config.value("pg.sslrootcert") or os.environ.get("PGSSLROOTCERT")) == "system"


def _sslmode(config: Config, *, is_exposed: bool) -> str:
    """Return the configured ``sslmode``, or else the one that the other settings imply."""
    files = [name for name in _DEFAULT_TLS_FILES if config.value(name)]
    is_direct = config.text("pg.sslnegotiation") == "direct"
    if not config.was_set("pg.sslmode"):
        follows_libpq = not config.as_go_ycsb  # libpq's variables and files do not change go-ycsb's mode
        mode = default_sslmode(
            has_ca="pg.sslrootcert" in files or (follows_libpq and has_default_ca()) or _trusts_system_cas(config),
            needs_tls=bool(files) or is_direct or config.text("pg.channel_binding") == "require",
            prefers_tls=is_exposed or (follows_libpq and bool(os.environ.get("PGSSLCERT"))),
        )
        return mode or "allow"
    mode = config.text("pg.sslmode")
    if mode == "disable" and files:
        raise config.error(files[0], "needs TLS; add -p pg.sslmode=verify-full")
    if mode not in ("disable", "verify-full") and _trusts_system_cas(config):
        raise config.error(
            "pg.sslmode", "anybody can get a certificate that sslrootcert=system trusts; write verify-full"
        )
    if is_direct and mode in _TLS_ATTEMPTS_BY_SSLMODE:
        raise config.error("pg.sslnegotiation", "direct needs TLS; add -p pg.sslmode=verify-full")
    return mode


def _build_tls_context(config: Config, mode: str) -> tuple[TlsContext, str]:
    """Build the TLS context. Also return the first TLS property in use that the native engine does not support."""
    trusts_system = _trusts_system_cas(config)
    config = _with_default_tls_files(config)
    if trusts_system:
        config = config.without("pg.sslrootcert")
    if config.text("pg.sslcertmode") == "disable":
        config = config.without("pg.sslcert", "pg.sslkey")
    check = sslmode_verification_level(config, "pg", mode)
    if check == "nothing":
        config = config.without("pg.sslcrl", "pg.sslcrldir")
    context = tls_context(config, ca="pg.sslrootcert", cert="pg.sslcert", key="pg.sslkey", check=check)
    python_only = [name for name in _TLS_OPTIONS_UNSUPPORTED_NATIVELY if not config.is_default(name)]
    if config.text("pg.ssl_min_protocol_version") == "TLSv1.3":
        context.minimum_version = ssl.TLSVersion.TLSv1_3
        python_only.append("pg.ssl_min_protocol_version")
    if config.text("pg.ssl_max_protocol_version") == "TLSv1.2":
        context.maximum_version = ssl.TLSVersion.TLSv1_2
    if config.text("pg.sslnegotiation") == "direct":
        context.set_alpn_protocols(["postgresql"])
    _load_revocation_lists(context, config)
    return context, next(iter(python_only), "")


def _load_revocation_lists(context: TlsContext, config: Config) -> None:
    for name, argument in (("pg.sslcrl", "cafile"), ("pg.sslcrldir", "capath")):
        if config.value(name):
            path = Path(config.text(name)).expanduser()
            try:
                context.load_verify_locations(**{argument: str(path)})
            except OSError as error:
                reason = "has no list of revoked certificates" if isinstance(error, ssl.SSLError) else error.strerror
                raise config.error(name, f"{path}: {reason}") from None
            context.verify_flags |= ssl.VERIFY_CRL_CHECK_CHAIN


def _with_default_tls_files(config: Config) -> Config:
    """Fill in unset TLS file properties from environment variables or ``~/.postgresql``.

    libpq and go-ycsb look for certificates and keys in the same locations. go-ycsb has no properties for these files,
    so its users rely on this lookup.
    """
    for name, file in _DEFAULT_TLS_FILES.items():
        variable = name.replace(".", "").upper()
        if config.value(name):
            continue
        if os.environ.get(variable):
            config = config.with_value(name, os.environ[variable], variable)
        elif file and (usual := default_tls_file(file)):
            config = config.with_value(name, str(usual), "~/.postgresql")
    return config
