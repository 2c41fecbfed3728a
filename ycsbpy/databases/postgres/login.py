"""The login to PostgreSQL and CockroachDB, step by step. scramp computes SCRAM.

The native engine takes all steps here. The Python path takes the first, and leaves the others to asyncpg if that can do
what the settings demand. So both decide about TLS, and check the server's request, in the same code.
"""

from __future__ import annotations

import hashlib
import struct
from typing import TYPE_CHECKING, NamedTuple, Protocol

from ycsbpy.databases.sql.dialect import NoTlsError
from ycsbpy.drivers.native_path import NeedsPythonError
from ycsbpy.drivers.server_entry import install_command

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.databases.common.tls import TlsContext
    from ycsbpy.databases.postgres.settings import PostgresSettings, Server

__all__ = ["TO_PRIMARY", "Attempt", "Handshake", "NotAdmittedError", "Request", "WrongRoleError"]

TO_PRIMARY = "/*NO LOAD BALANCE*/ "
"""Pgpool-II sends a statement that begins with a comment to the primary."""

_VERSION_3, _WANTS_TLS = 3 << 16, 80877103
_OK, _CLEAR, _MD5, _GSS, _SSPI, _SASL, _SASL_MORE, _SASL_END = 0, 3, 5, 7, 9, 10, 11, 12
_SCRAM, _BOUND_SCRAM = "SCRAM-SHA-256", "SCRAM-SHA-256-PLUS"
_LOGIN_NAMES = {_OK: "none", _CLEAR: "password", _MD5: "md5", _GSS: "gss", _SSPI: "sspi", _SASL: "scram-sha-256"}
_NOT_NOW = (b"57P03", b"53300")
"""The server is starting, or full. That says nothing about TLS."""
_ROLE = f"{TO_PRIMARY}SELECT pg_catalog.pg_is_in_recovery(), current_setting('transaction_read_only')::bool"


class NotAdmittedError(ConnectionError):
    """The server has refused before it asked for a password, perhaps because of TLS or the lack of it."""


class WrongRoleError(ConnectionError):
    """The server is not what ``target_session_attrs`` asks for."""

    def __init__(self, role: str) -> None:
        super().__init__(f"it is not {role} (pg.target_session_attrs)")


class Attempt(NamedTuple):
    """One way to connect."""

    server: Server
    tls: TlsContext | None
    role: str
    """What the server must be, as ``target_session_attrs`` names it."""


class Request(NamedTuple):
    """A step of the login that the server asks for."""

    method: int
    data: bytes = b""

    @property
    def needs_password(self) -> bool:
        return self.method in (_CLEAR, _MD5, _SASL)

    @property
    def message(self) -> bytes:
        """As the server has sent it."""
        return b"R" + struct.pack(">II", 8 + len(self.data), self.method) + self.data


class _Channel(Protocol):
    """A ``Wire`` of the engine, or a ``Stream`` of the Python path."""

    async def connect(self, address: tuple[str, int] | str) -> None: ...
    async def start_tls(self, context: TlsContext, host: str) -> None: ...
    async def send(self, data: bytes) -> None: ...
    async def receive(self, count: int) -> bytes: ...


class Handshake:
    """The messages of one attempt. The methods raise ``OSError``, and have no time limit of their own."""

    def __init__(self, channel: _Channel, settings: PostgresSettings, attempt: Attempt) -> None:
        self._channel, self._settings, self._attempt = channel, settings, attempt
        self.cancel_key = b""
        """With this, the session's statements can be cancelled. ``finish`` sets it."""

    async def connect(self) -> None:
        """Connect, with TLS if the attempt has it. Raises ``NoTlsError``."""
        server, tls = self._attempt.server, self._attempt.tls
        await self._channel.connect(server.target)
        if tls is not None and self._settings.starts_with_tls:
            try:
                await self._channel.start_tls(tls, server.host)
            except ConnectionResetError:
                raise ConnectionError(
                    "it has closed the connection; pg.sslnegotiation=direct needs PostgreSQL 17"
                ) from None
        elif tls is not None:
            await self._ask_for_tls()
            await self._channel.start_tls(tls, server.host)

    async def begin(self) -> Request:
        """Connect, and return the server's first request if the settings allow it. Raises ``NoTlsError`` and
        ``NotAdmittedError`` if the server might take the other choice about TLS."""
        await self.connect()
        parameters = "".join(f"{name}\0{text}\0" for name, text in self._settings.startup.items())
        await self._send(b"", struct.pack(">I", _VERSION_3) + parameters.encode() + b"\0")
        request = await self._request(refusal=NotAdmittedError)
        self._check(request)
        return request

    async def _ask_for_tls(self) -> None:
        await self._channel.send(struct.pack(">II", 8, _WANTS_TLS))
        answer = await self._channel.receive(1)
        if answer == b"N":
            raise NoTlsError
        if answer != b"S":  # the text of an error is not shown, because anybody could have sent it
            raise ConnectionError("it responded to the TLS request with an error, or in another protocol")

    def _check(self, request: Request) -> None:
        name, allowed = _LOGIN_NAMES.get(request.method, "unknown"), self._settings.allowed_logins
        if request.method == _SASL and _SCRAM.encode() not in request.data:
            raise ConnectionError("it asks for an authentication method that ycsbpy does not support, such as OAuth")
        if allowed is not None and name not in allowed:
            raise ConnectionError(
                f'it asks for the authentication method "{name}", which pg.require_auth does not allow'
            )
        if self._settings.channel_binding == "require" and not self._can_bind(request):
            raise ConnectionError("it offers no SCRAM login over TLS, which pg.channel_binding=require needs")

    def _can_bind(self, request: Request) -> bool:
        is_offered = request.method == _SASL and _BOUND_SCRAM.encode() in request.data.split(b"\0")
        return is_offered and self._attempt.tls is not None

    async def authenticate(self, request: Request, certificate: Callable[[], bytes]) -> Request:
        """Answer the first request, and return the server's consent. ``certificate`` gives the server's, in DER.
        Raises ``NeedsPythonError`` for a login that only asyncpg has."""
        if request.method == _OK:
            return request
        if not request.needs_password:
            raise NeedsPythonError(
                "the engine knows only PostgreSQL's logins with a password or a certificate", "use such a user"
            )
        password = self._settings.password_for(self._attempt.server)
        if request.method == _CLEAR:
            await self._send(b"p", password.encode() + b"\0")
        elif request.method == _MD5:
            stored = _md5((password + self._settings.login.user).encode())
            await self._send(b"p", b"md5%s\0" % _md5(stored + request.data))
        else:
            await self._scram(request, password, certificate)
        return await self._request(_OK)

    async def _scram(self, request: Request, password: str, certificate: Callable[[], bytes]) -> None:
        try:
            from scramp import ScramClient, ScramException
        except ImportError:
            raise NeedsPythonError(
                f"this login needs the package scramp; install with: {install_command('scramp')}"
            ) from None
        mechanism, binding = _SCRAM, None
        if self._settings.channel_binding != "disable" and self._can_bind(request):
            mechanism, binding = _BOUND_SCRAM, ("tls-server-end-point", _end_point(certificate()))
        try:
            client = ScramClient([mechanism], "user", password, binding)  # the server knows the name already
            first = client.get_client_first().encode()
            await self._send(b"p", mechanism.encode() + struct.pack(">xI", len(first)) + first)
            client.set_server_first((await self._request(_SASL_MORE)).data.decode())
            await self._send(b"p", client.get_client_final().encode())
        except ScramException:
            raise NeedsPythonError(
                "scramp does not take this password, or this server's challenge", "try another password"
            ) from None
        client.set_server_final((await self._request(_SASL_END)).data.decode())

    async def finish(self) -> None:
        """Wait until the session is ready. Raises ``WrongRoleError``."""
        reported = {}
        while (message := await self._receive()).kind != b"Z":
            if message.kind == b"S":
                name, value, _ = message.body.split(b"\0")
                reported[name] = value == b"on"
            elif message.kind == b"K":
                self.cancel_key = message.body
        if (role := self._attempt.role) == "any":
            return
        if reported.keys() >= {b"in_hot_standby", b"default_transaction_read_only"}:
            is_standby = reported[b"in_hot_standby"]
            only_reads = is_standby or reported[b"default_transaction_read_only"]
        else:
            is_standby, only_reads = await self._ask_for_role()
        fits = {"primary": not is_standby, "standby": is_standby, "read-write": not only_reads, "read-only": only_reads}
        if not fits[role]:
            raise WrongRoleError(role)

    async def _ask_for_role(self) -> tuple[bool, bool]:
        """Whether it is a standby, and whether it only reads. Servers before version 14 do not report it."""
        await self._send(b"Q", _ROLE.encode() + b"\0")
        row = b""
        while (message := await self._receive()).kind != b"Z":
            if message.kind == b"D":
                row = message.body
        is_standby, only_reads = struct.unpack(">6xc4xc", row)
        return is_standby == b"t", only_reads == b"t"

    async def _send(self, kind: bytes, body: bytes) -> None:
        await self._channel.send(kind + struct.pack(">I", 4 + len(body)) + body)

    async def _receive(self, refusal: type[ConnectionError] = ConnectionError) -> _Message:
        """Raises ``refusal`` for an error of the server."""
        kind, size = struct.unpack(">cI", await self._channel.receive(5))
        body = await self._channel.receive(size - 4)
        if kind == b"E":
            fields = {field[:1]: field[1:] for field in body.split(b"\0")}
            text = fields.get(b"M", b"an error without a message").decode(errors="replace")
            raise ConnectionError(text) if fields.get(b"C") in _NOT_NOW else refusal(text)
        return _Message(kind, body)

    async def _request(self, expected: int | None = None, refusal: type[ConnectionError] = ConnectionError) -> Request:
        while (message := await self._receive(refusal)).kind == b"N":
            pass
        request = Request(int.from_bytes(message.body[:4], "big"), message.body[4:])
        if message.kind != b"R" or len(message.body) < 4 or expected not in (None, request.method):
            raise ConnectionError("its response to the login is not understood; is this the port of PostgreSQL?")
        return request


class _Message(NamedTuple):
    kind: bytes
    body: bytes


def _md5(data: bytes) -> bytes:
    return hashlib.md5(data, usedforsecurity=False).hexdigest().encode()


def _end_point(certificate: bytes) -> bytes:
    """The hash that binds a login to the server's certificate (RFC 5929, section 4.1)."""
    from asn1crypto.x509 import Certificate

    algorithm = Certificate.load(certificate).hash_algo
    return hashlib.new("sha256" if algorithm in ("md5", "sha1") else algorithm, certificate).digest()
