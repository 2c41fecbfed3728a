"""Performs the MongoDB handshake and SCRAM login on the native engine's connections."""

import asyncio
import hashlib
import platform
import struct
from typing import TYPE_CHECKING, Any, NamedTuple

import bson

from ycsbpy.databases.common.connections import one_line_message
from ycsbpy.drivers.engine_adapter import UnsupportedByNativeEngineError
from ycsbpy.drivers.server_entry import install_command
from ycsbpy.version import __version__

if TYPE_CHECKING:
    from ycsbpy.databases.common.login_socket import LoginSocket
    from ycsbpy.databases.mongodb.connector import Document

SCRAM_MECHANISMS = _SHA_256, _SHA_1 = "SCRAM-SHA-256", "SCRAM-SHA-1"
_OP_MSG = 2013
AUTHENTICATION_FAILED_CODE = 18
_OP_MSG_HEADER = struct.Struct("<iiiiIB")
"""The ``OP_MSG`` header: messageLength, requestID, responseTo, opCode, flagBits, and the first section's kind."""


class Credentials(NamedTuple):
    """The credentials for a MongoDB login. If ``mechanism`` is empty, SCRAM-SHA-256 is used if the server offers it for
    this account, and otherwise SCRAM-SHA-1."""

    username: str
    password: str
    database: str
    mechanism: str


async def handshake(login_socket: LoginSocket, user: Credentials | None, application: str) -> Document:
    """Send the ``isMaster`` handshake and return the server's response."""
    client: Document = {"driver": {"name": "ycsbpy", "version": __version__}, "os": {"type": platform.system()}}
    if application:
        client["application"] = {"name": application}
    hello: Document = {"isMaster": 1, "client": client}
    if user is not None:
        hello["saslSupportedMechs"] = f"{user.database}.{user.username}"
    return await _run_command(login_socket, "admin", hello)


async def log_in(login_socket: LoginSocket, user: Credentials, hello: Document) -> None:
    """Authenticate one of the native engine's connections with SCRAM.

    If the login fails, raise ``UnsupportedByNativeEngineError``, so that the benchmark can fall back to PyMongo. The
    password cannot be at fault, because PyMongo used it successfully at startup.
    """
    try:
        from scramp import ScramClient, ScramException
    except ImportError:
        raise UnsupportedByNativeEngineError(
            f"this login needs the package scramp; install with: {install_command('scramp')}"
        ) from None
    mechanism, password = user.mechanism, user.password
    if not mechanism:
        mechanism = _SHA_256 if _SHA_256 in hello.get("saslSupportedMechs", ()) else _SHA_1
    if mechanism == _SHA_1:
        password = hashlib.md5(f"{user.username}:mongo:{password}".encode(), usedforsecurity=False).hexdigest()
    try:
        await _run_scram_exchange(login_socket, user, ScramClient([mechanism], user.username, password))
    except (ScramException, PermissionError) as error:
        raise UnsupportedByNativeEngineError(f"the engine cannot log in: {one_line_message(error)}") from None


async def _run_scram_exchange(login_socket: LoginSocket, user: Credentials, scram: Any) -> None:
    start = {"saslStart": 1, "mechanism": scram.mechanism_name, "options": {"skipEmptyExchange": True}}
    response = await _run_command(login_socket, user.database, {**start, "payload": scram.get_client_first().encode()})
    scram.set_server_first(response["payload"].decode())
    proof = await asyncio.to_thread(scram.get_client_final)  # it takes milliseconds
    further = {"saslContinue": 1, "conversationId": response["conversationId"]}
    response = await _run_command(login_socket, user.database, {**further, "payload": proof.encode()})
    scram.set_server_final(response["payload"].decode())
    if not response["done"]:  # before MongoDB 4.4
        response = await _run_command(login_socket, user.database, {**further, "payload": b""})
    if not response["done"]:
        raise ConnectionError("the login does not end")


async def _run_command(login_socket: LoginSocket, database: str, command: Document) -> Document:
    body = bson.encode({**command, "$db": database})
    await login_socket.send(_OP_MSG_HEADER.pack(_OP_MSG_HEADER.size + len(body), 1, 0, _OP_MSG, 0, 0) + body)
    length, _, *rest = _OP_MSG_HEADER.unpack(await login_socket.receive(_OP_MSG_HEADER.size))
    if rest != [1, _OP_MSG, 0, 0]:
        raise ConnectionError("it speaks another protocol")
    response: Document = bson.decode(await login_socket.receive(length - _OP_MSG_HEADER.size))
    if response.get("code") == AUTHENTICATION_FAILED_CODE:
        raise PermissionError(response.get("errmsg"))
    if not response.get("ok"):
        raise ConnectionError(response.get("errmsg", "it refuses the login"))
    return response
