"""The login of the native engine's connections to PostgreSQL and CockroachDB. scramp computes SCRAM."""

from __future__ import annotations

import hashlib
import os
import re
import struct
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.drivers.native_path import NeedsPythonError

if TYPE_CHECKING:
    from ycsbpy.drivers.servers.sql.dialect import Dialect
    from ycsbpy.drivers.servers.sql.settings import Login
    from ycsbpy.drivers.servers.wire import Wire

__all__ = ["log_in"]

_VERSION_3, _WANTS_TLS = 3 << 16, 80877103
_OK, _CLEAR, _MD5, _SASL, _SASL_MORE, _SASL_END = 0, 3, 5, 10, 11, 12
_SCRAM = "SCRAM-SHA-256"
_PGPASS_LINE = re.compile(r"((?:\\.|[^:\\])*):" * 4 + r"((?:\\.|[^:\\])*)")


async def log_in(wire: Wire, dialect: Dialect, address: tuple[str, int]) -> None:
    login = dialect.login
    if dialect.tls is not None:
        await wire.send(struct.pack(">II", 8, _WANTS_TLS))
        if await wire.receive(1) != b"S":
            raise ConnectionError("it does not use TLS")
        await wire.start_tls(dialect.tls, address[0])
    settings = f"user\0{login.user}\0database\0{login.database}\0client_encoding\0UTF8\0\0"
    await _send(wire, b"", struct.pack(">I", _VERSION_3) + settings.encode())
    method, data = await _request(wire)
    if method != _OK:
        host = "localhost" if dialect.socket else address[0]
        await _prove(wire, method, data, login.user, _password(login, host, address[1]))
        await _request(wire, _OK)
    while (await _receive(wire))[0] != b"Z":  # settings, and the key for cancelling
        pass


async def _prove(wire: Wire, method: int, data: bytes, user: str, password: str) -> None:
    if method == _CLEAR:
        await _send(wire, b"p", password.encode() + b"\0")
    elif method == _MD5:
        await _send(wire, b"p", b"md5%s\0" % _md5(_md5((password + user).encode()) + data))
    elif method == _SASL and _SCRAM.encode() in data.split(b"\0"):
        await _scram(wire, password)
    else:
        raise NeedsPythonError("the engine knows only PostgreSQL's logins with a password or a certificate")


async def _scram(wire: Wire, password: str) -> None:
    try:
        from scramp import ScramClient, ScramException
    except ImportError:
        raise NeedsPythonError("the engine needs the package scramp for this login") from None
    try:
        client = ScramClient([_SCRAM], "user", password)  # the server knows the name already
        first = client.get_client_first().encode()
        await _send(wire, b"p", _SCRAM.encode() + struct.pack(">xI", len(first)) + first)
        client.set_server_first((await _request(wire, _SASL_MORE))[1].decode())
        await _send(wire, b"p", client.get_client_final().encode())
    except ScramException:
        raise NeedsPythonError("the engine's SCRAM does not take this password, or this server's challenge") from None
    client.set_server_final((await _request(wire, _SASL_END))[1].decode())


def _md5(data: bytes) -> bytes:
    return hashlib.md5(data, usedforsecurity=False).hexdigest().encode()


def _password(login: Login, host: str, port: int) -> str:
    """The one that the driver's library finds too."""
    if password := login.password or os.environ.get("PGPASSWORD"):
        return password
    file = Path(os.environ.get("PGPASSFILE") or Path(os.environ.get("HOME", "/"), ".pgpass"))
    if file.is_file() and not file.stat().st_mode & 0o077:
        for match in filter(None, map(_PGPASS_LINE.match, file.read_text(errors="replace").splitlines())):
            *place, password = (re.sub(r"\\(.)", r"\1", part) for part in match.groups())
            wanted = (host, str(port), login.database, login.user)
            if all(given in ("*", needed) for given, needed in zip(place, wanted, strict=True)):
                return password
    raise NeedsPythonError("the server wants a password, and the engine has found none")


async def _send(wire: Wire, kind: bytes, body: bytes) -> None:
    await wire.send(kind + struct.pack(">I", 4 + len(body)) + body)


async def _receive(wire: Wire) -> tuple[bytes, bytes]:
    """Raises ``ConnectionError`` for an error of the server."""
    kind, size = struct.unpack(">cI", await wire.receive(5))
    body = await wire.receive(size - 4)
    if kind == b"E":
        fields = {field[:1]: field[1:] for field in body.split(b"\0")}
        raise ConnectionError(fields.get(b"M", b"an error without a message").decode(errors="replace"))
    return kind, body


async def _request(wire: Wire, expected: int | None = None) -> tuple[int, bytes]:
    """The server's next step of the login, and its data."""
    kind, body = await _receive(wire)
    while kind == b"N":
        kind, body = await _receive(wire)
    step = int.from_bytes(body[:4], "big")
    if kind != b"R" or len(body) < 4 or expected not in (None, step):
        raise ConnectionError("its answer to the login is not understood")
    return step, body[4:]
