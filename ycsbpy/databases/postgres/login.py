"""The login handshake for PostgreSQL and CockroachDB: TLS negotiation, the startup message and authentication. The
scramp package computes SCRAM.

Both the C++ load generator and the asyncpg driver log in through this module. asyncpg performs the authentication step
itself, unless the user sets ``channel_binding`` or ``require_auth``.
"""

from __future__ import annotations

import hashlib
import struct
from typing import TYPE_CHECKING, NamedTuple, Protocol

from ycsbpy.databases.sql.dialect import NoTlsError
from ycsbpy.databases.sql.tls_policy import explain_cleartext_refusal
from ycsbpy.drivers.connection_log import LoginRejectedError
from ycsbpy.drivers.engine_adapter import UnsupportedByNativeEngineError
from ycsbpy.drivers.server_entry import install_command

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.databases.common.tls import TlsContext
    from ycsbpy.databases.postgres.settings import PostgresSettings, ServerAddress

ROUTE_TO_PRIMARY_HINT = "/*NO LOAD BALANCE*/ "
"""A comment prefix that makes Pgpool-II send the statement to the primary."""

_PROTOCOL_VERSION_3, _SSL_REQUEST_CODE = 3 << 16, 80877103
_AUTH_OK, _AUTH_CLEARTEXT, _AUTH_MD5, _AUTH_GSS, _AUTH_SSPI, _AUTH_SASL, _AUTH_SASL_CONTINUE, _AUTH_SASL_FINAL = (
    0,
    3,
    5,
    7,
    9,
    10,
    11,
    12,
)
_SCRAM, _SCRAM_PLUS = "SCRAM-SHA-256", "SCRAM-SHA-256-PLUS"
_AUTH_METHOD_NAMES = {
    _AUTH_OK: "none",
    _AUTH_CLEARTEXT: "password",
    _AUTH_MD5: "md5",
    _AUTH_GSS: "gss",
    _AUTH_SSPI: "sspi",
    _AUTH_SASL: "scram-sha-256",
}
_ERROR_CLASS_BY_SQLSTATE: dict[bytes, type[ConnectionError]] = {b"57P03": ConnectionError, b"53300": LoginRejectedError}
"""The errors of a server that is starting or has too many connections. They are unrelated to TLS, so the login is not
retried in the other TLS mode."""
_SERVER_ROLE_QUERY = (
    f"{ROUTE_TO_PRIMARY_HINT}SELECT pg_catalog.pg_is_in_recovery(), current_setting('transaction_read_only')::bool"
)


class RejectedBeforeAuthError(ConnectionError):
    """The server rejected the connection before authentication, possibly because it requires or forbids TLS."""


class ServerRoleMismatchError(ConnectionError):
    """The server's role does not match ``target_session_attrs``."""

    def __init__(self, role: str) -> None:
        super().__init__(f"it is not {role} (pg.target_session_attrs)")


class ConnectAttempt(NamedTuple):
    """The server, TLS context and required role of one connection attempt."""

    server: ServerAddress
    tls: TlsContext | None
    target_session_attrs: str
    """The role that the server must have, such as ``primary``, ``standby`` or ``any``."""


class AuthRequest(NamedTuple):
    """An authentication request from the server."""

    method: int
    data: bytes = b""

    @property
    def needs_password(self) -> bool:
        return self.method in (_AUTH_CLEARTEXT, _AUTH_MD5, _AUTH_SASL)

    @property
    def wire_bytes(self) -> bytes:
        """The request in its original wire format."""
        return b"R" + struct.pack(">II", 8 + len(self.data), self.method) + self.data


class _ByteStream(Protocol):
    """The byte stream for a login: a ``LoginSocket`` for the native engine, or a ``LoginStream`` for asyncpg."""

    async def connect(self, address: tuple[str, int] | str) -> None: ...
    async def start_tls(self, context: TlsContext, host: str) -> None: ...
    async def send(self, data: bytes) -> None: ...
    async def receive(self, count: int) -> bytes: ...


class Handshake:
    """Performs the login handshake for one connection attempt. The methods raise ``OSError``, and have no timeout."""

    def __init__(self, channel: _ByteStream, settings: PostgresSettings, attempt: ConnectAttempt) -> None:
        self._channel, self._settings, self._attempt = channel, settings, attempt
        self.cancel_key = b""
        """The key for cancelling the session's statements. Set by ``wait_until_ready``."""

    async def connect(self) -> None:
        """Connect to the server, and start TLS if it is configured. Raises ``NoTlsError`` if the server refuses TLS."""
        server, tls = self._attempt.server, self._attempt.tls
        await self._channel.connect(server.connect_address)
        if tls is not None and self._settings.uses_direct_tls:
            try:
                await self._channel.start_tls(tls, server.host)
            except ConnectionResetError:
                raise ConnectionError(
                    "it has closed the connection; pg.sslnegotiation=direct needs PostgreSQL 17"
                ) from None
        elif tls is not None:
            await self._request_tls()
            await self._channel.start_tls(tls, server.host)

    async def start_login(self) -> AuthRequest:
        """Connect, send the startup message, and return the server's authentication request.

        Raises ``ConnectionError`` if the user's settings forbid the requested authentication method. Raises
        ``NoTlsError`` or ``RejectedBeforeAuthError`` if a retry with or without TLS might succeed.
        """
        await self.connect()
        parameters = "".join(f"{name}\0{text}\0" for name, text in self._settings.startup_parameters.items())
        await self._send(b"", struct.pack(">I", _PROTOCOL_VERSION_3) + parameters.encode() + b"\0")
        request = await self._receive_auth_request(error_class=RejectedBeforeAuthError)
        self._check_auth_method(request)
        return request

    async def _request_tls(self) -> None:
        await self._channel.send(struct.pack(">II", 8, _SSL_REQUEST_CODE))
        response = await self._channel.receive(1)
        if response == b"N":
            raise NoTlsError
        if response != b"S":  # the text of an error is not shown, because anybody could have sent it
            raise ConnectionError("it responded to the TLS request with an error, or in another protocol")

    def _check_auth_method(self, request: AuthRequest) -> None:
        name, allowed = _AUTH_METHOD_NAMES.get(request.method, "unknown"), self._settings.allowed_auth_methods
        if request.method == _AUTH_SASL and _SCRAM.encode() not in request.data:
            raise ConnectionError("it asks for an authentication method that ycsbpy does not support, such as OAuth")
        if allowed is not None and name not in allowed:
            raise ConnectionError(
                f'it asks for the authentication method "{name}", which pg.require_auth does not allow'
            )
        if self._settings.channel_binding == "require" and not self._can_use_scram_channel_binding(request):
            raise ConnectionError("it offers no SCRAM login over TLS, which pg.channel_binding=require needs")
        is_protected = self._attempt.tls is not None or self._attempt.server.unix_socket_path
        if request.method == _AUTH_CLEARTEXT and not (is_protected or self._settings.login.allows_cleartext_password):
            raise RejectedBeforeAuthError(explain_cleartext_refusal("pg"))

    def _can_use_scram_channel_binding(self, request: AuthRequest) -> bool:
        is_offered = request.method == _AUTH_SASL and _SCRAM_PLUS.encode() in request.data.split(b"\0")
        return is_offered and self._attempt.tls is not None

    async def authenticate(self, request: AuthRequest, certificate: Callable[[], bytes]) -> AuthRequest:
        """Authenticate, and return the server's AuthenticationOk message.

        ``certificate`` returns the server's certificate in DER. Raises ``UnsupportedByNativeEngineError`` for a method
        that only asyncpg supports.
        """
        if request.method == _AUTH_OK:
            return request
        if not request.needs_password:
            raise UnsupportedByNativeEngineError(
                "the engine knows only PostgreSQL's logins with a password or a certificate", "use such a user"
            )
        password = self._settings.password_for(self._attempt.server)
        if request.method == _AUTH_CLEARTEXT:
            await self._send(b"p", password.encode() + b"\0")
        elif request.method == _AUTH_MD5:
            stored = _md5((password + self._settings.login.user).encode())
            await self._send(b"p", b"md5%s\0" % _md5(stored + request.data))
        else:
            await self._authenticate_with_scram(request, password, certificate)
        return await self._receive_auth_request(_AUTH_OK)

    async def _authenticate_with_scram(
        self, request: AuthRequest, password: str, certificate: Callable[[], bytes]
    ) -> None:
        try:
            from scramp import ScramClient, ScramException
        except ImportError:
            raise UnsupportedByNativeEngineError(
                f"this login needs the package scramp; install with: {install_command('scramp')}"
            ) from None
        mechanism, binding = _SCRAM, None
        if self._settings.channel_binding != "disable" and self._can_use_scram_channel_binding(request):
            mechanism, binding = _SCRAM_PLUS, ("tls-server-end-point", _channel_binding_hash(certificate()))
        try:
            client = ScramClient([mechanism], "user", password, binding)  # the server knows the name already
            first = client.get_client_first().encode()
            await self._send(b"p", mechanism.encode() + struct.pack(">xI", len(first)) + first)
            client.set_server_first((await self._receive_auth_request(_AUTH_SASL_CONTINUE)).data.decode())
            await self._send(b"p", client.get_client_final().encode())
        except ScramException:
            raise UnsupportedByNativeEngineError(
                "scramp does not take this password, or this server's challenge", "try another password"
            ) from None
        client.set_server_final((await self._receive_auth_request(_AUTH_SASL_FINAL)).data.decode())

    async def wait_until_ready(self) -> None:
        """Wait for the server's ReadyForQuery message. Raises ``ServerRoleMismatchError`` if the server does not match
        ``target_session_attrs``, such as a standby where a primary is required."""
        reported = {}
        while (message := await self._receive()).type_byte != b"Z":
            if message.type_byte == b"S":
                name, value, _ = message.body.split(b"\0")
                reported[name] = value == b"on"
            elif message.type_byte == b"K":
                self.cancel_key = message.body
        if (role := self._attempt.target_session_attrs) == "any":
            return
        if reported.keys() >= {b"in_hot_standby", b"default_transaction_read_only"}:
            is_standby = reported[b"in_hot_standby"]
            only_reads = is_standby or reported[b"default_transaction_read_only"]
        else:
            is_standby, only_reads = await self._query_standby_and_read_only()
        fits = {"primary": not is_standby, "standby": is_standby, "read-write": not only_reads, "read-only": only_reads}
        if not fits[role]:
            raise ServerRoleMismatchError(role)

    async def _query_standby_and_read_only(self) -> tuple[bool, bool]:
        """Query whether the server is a standby, and whether it is read-only. Before version 14, the login does not
        report this."""
        await self._send(b"Q", _SERVER_ROLE_QUERY.encode() + b"\0")
        row = b""
        while (message := await self._receive()).type_byte != b"Z":
            if message.type_byte == b"D":
                row = message.body
        is_standby, only_reads = struct.unpack(">6xc4xc", row)
        return is_standby == b"t", only_reads == b"t"

    async def _send(self, kind: bytes, body: bytes) -> None:
        await self._channel.send(kind + struct.pack(">I", 4 + len(body)) + body)

    async def _receive(self, error_class: type[ConnectionError] = LoginRejectedError) -> _Message:
        """Read one protocol message from the server. Raise ``error_class`` if the server sends an ErrorResponse."""
        kind, size = struct.unpack(">cI", await self._channel.receive(5))
        body = await self._channel.receive(size - 4)
        if kind == b"E":
            fields = {field[:1]: field[1:] for field in body.split(b"\0")}
            text = fields.get(b"M", b"an error without a message").decode(errors="replace")
            raise _ERROR_CLASS_BY_SQLSTATE.get(fields.get(b"C", b""), error_class)(text)
        return _Message(kind, body)

    async def _receive_auth_request(
        self, expected: int | None = None, error_class: type[ConnectionError] = LoginRejectedError
    ) -> AuthRequest:
        while (message := await self._receive(error_class)).type_byte == b"N":
            pass
        request = AuthRequest(int.from_bytes(message.body[:4], "big"), message.body[4:])
        if message.type_byte != b"R" or len(message.body) < 4 or expected not in (None, request.method):
            raise ConnectionError("its response to the login is not understood; is this the port of PostgreSQL?")
        return request


class _Message(NamedTuple):
    type_byte: bytes
    body: bytes


def _md5(data: bytes) -> bytes:
    return hashlib.md5(data, usedforsecurity=False).hexdigest().encode()


def _channel_binding_hash(certificate: bytes) -> bytes:
    """Return the certificate hash for ``tls-server-end-point`` channel binding (RFC 5929, section 4.1)."""
    from asn1crypto.x509 import Certificate

    algorithm = Certificate.load(certificate).hash_algo
    return hashlib.new("sha256" if algorithm in ("md5", "sha1") else algorithm, certificate).digest()
