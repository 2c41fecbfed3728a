"""The MySQL login handshake for the native engine's connections, and advice for failed logins.

It computes the responses to password challenges itself, because asyncmy has no public functions for this.
"""

import struct
from functools import partial
from hashlib import sha1, sha256
from itertools import cycle
from typing import TYPE_CHECKING

from asyncmy.constants import CLIENT, COMMAND, ER

from ycsbpy.databases.mysql.cancel import SessionIdentity, parse_session_identity
from ycsbpy.databases.mysql.session_setup import set_up_session
from ycsbpy.databases.sql.tls_policy import explain_cleartext_refusal
from ycsbpy.drivers.connection_log import LoginRejectedError
from ycsbpy.drivers.engine_adapter import UnsupportedByNativeEngineError
from ycsbpy.drivers.server_entry import install_command

if TYPE_CHECKING:
    from ycsbpy.databases.common.login_socket import LoginSocket
    from ycsbpy.databases.sql.dialect import Dialect

_REQUIRED_CAPABILITIES = CLIENT.PROTOCOL_41 | CLIENT.SECURE_CONNECTION | CLIENT.PLUGIN_AUTH | CLIENT.CONNECT_WITH_DB
_PROCEDURE_CAPABILITIES = CLIENT.MULTI_RESULTS | CLIENT.PS_MULTI_RESULTS
_OPTIONAL_CAPABILITIES = (
    CLIENT.LONG_PASSWORD | CLIENT.LONG_FLAG | CLIENT.TRANSACTIONS | CLIENT.FOUND_ROWS | _PROCEDURE_CAPABILITIES
)
"""The client capability flags to request. With ``FOUND_ROWS``, an update counts matched rows even if they are
unchanged."""
_UTF8MB4, _MAX_PACKET_BYTES = 45, 1 << 30
_OK_PACKET_HEADER, _AUTH_MORE_DATA, _AUTH_SWITCH, _ERROR_PACKET_HEADER = b"\x00", b"\x01", b"\xfe", b"\xff"
_FAST_AUTH_SUCCESS, _FULL_AUTH_REQUIRED, _REQUEST_PUBLIC_KEY = b"\x01\x03", b"\x01\x04", b"\x02"
_SECURE_TRANSPORT_REQUIRED = 3159
_PUBLIC_KEY_NOT_ALLOWED = 2061
"""The client's error for a login that would encrypt the password with a key that anybody could have sent."""
_PLUGIN_NOT_LOADED = 2059
_CLEARTEXT_NEEDS_TLS = "it asks for the password in cleartext, which needs TLS; set mysql.sslmode=require"
_TWO_BYTE_LENGTH_PREFIX = b"\xfc"
_NATIVE_PASSWORD_PLUGIN, _SHA2_PASSWORD_PLUGIN = b"mysql_native_password", b"caching_sha2_password"
_CLEARTEXT_PLUGIN = b"mysql_clear_password"
"""The plugin for servers that pass the password on, to PAM, LDAP or a cloud's IAM."""

_SALT_BYTES = 20
"""The length of the salt, excluding the zero byte that a server may append."""


class _ServerError(LoginRejectedError):
    def __init__(self, packet: bytes) -> None:
        has_sqlstate = packet[3:4] == b"#"
        super().__init__(packet[9 if has_sqlstate else 3 :].decode(errors="replace"))
        self.number = int.from_bytes(packet[1:3], "little")
        self.sqlstate = packet[4:9].decode(errors="replace") if has_sqlstate else ""


class _PacketStream:
    def __init__(self, login_socket: LoginSocket) -> None:
        self._wire = login_socket
        self._sequence = 0

    async def receive(self) -> bytes:
        """Read one packet. Raises ``ConnectionError`` for an error packet."""
        header = await self._wire.receive(4)
        self._sequence = (header[3] + 1) % 256
        packet = await self._wire.receive(int.from_bytes(header[:3], "little"))
        if packet.startswith(_ERROR_PACKET_HEADER):
            raise _ServerError(packet)
        return packet

    async def send(self, packet: bytes) -> None:
        await self._wire.send(struct.pack("<I", self._sequence << 24 | len(packet)) + packet)
        self._sequence += 1

    async def exchange(self, packet: bytes) -> bytes:
        await self.send(packet)
        return await self.receive()

    async def send_query(self, sql: str) -> bytes:
        self._sequence = 0
        return await self.exchange(bytes([COMMAND.COM_QUERY]) + sql.encode())

    async def fetch_single_string(self, sql: str) -> str:
        """Run a query that returns a single string of less than 64 KiB, and return the string."""
        await self.send_query(sql)
        _column, _end, row, _end = [await self.receive() for _ in range(4)]
        return row[3 if row.startswith(_TWO_BYTE_LENGTH_PREFIX) else 1 :].decode(errors="replace")


async def log_in(
    login_socket: LoginSocket, dialect: Dialect, host: str, *, identity_query: str
) -> SessionIdentity | None:
    """Log in to MySQL and set up the session. If ``identity_query`` is given, run it and return the session's identity,
    which a later ``KILL`` needs."""
    login, packets = dialect.login, _PacketStream(login_socket)
    number, offered, salt, plugin = _read_greeting(await packets.receive())
    if offered & _REQUIRED_CAPABILITIES != _REQUIRED_CAPABILITIES:
        raise UnsupportedByNativeEngineError("the server's protocol is older than that of MySQL 5.5")
    flags = _REQUIRED_CAPABILITIES | _OPTIONAL_CAPABILITIES | (0 if dialect.tls is None else CLIENT.SSL)
    head = struct.pack("<IIB23x", flags, _MAX_PACKET_BYTES, _UTF8MB4)
    if dialect.tls is not None:
        if not offered & CLIENT.SSL:
            raise ConnectionError("it does not use TLS")
        await packets.send(head)
        await login_socket.start_tls(dialect.tls, host)

    password, is_secure = login.password.encode(), dialect.tls is not None or bool(dialect.socket)
    if plugin not in _SCRAMBLER_BY_PLUGIN:  # it is only the server's default, and the user may have another one
        plugin = _NATIVE_PASSWORD_PLUGIN
    proof = _SCRAMBLER_BY_PLUGIN[plugin](password, salt)
    user, database = login.user.encode(), login.database.encode()
    reply = await packets.exchange(b"%s%s\0%c%s%s\0%s\0" % (head, user, len(proof), proof, database, plugin))
    if reply.startswith(_AUTH_SWITCH):
        plugin, _, salt = reply[1:].partition(b"\0")
        reply = await packets.exchange(_response_for_plugin(plugin, password, salt, is_secure=is_secure))
    if plugin == _SHA2_PASSWORD_PLUGIN and reply == _FAST_AUTH_SUCCESS:
        reply = await packets.receive()
    elif plugin == _SHA2_PASSWORD_PLUGIN and reply == _FULL_AUTH_REQUIRED:
        if not (is_secure or login.allows_cleartext_password):
            raise LoginRejectedError(explain_cleartext_refusal("mysql"))
        reply = await _send_password(packets, password, salt, is_secure=is_secure)

    _parse_ok_status(reply)  # it must be an OK
    await set_up_session(partial(_execute_and_get_status_flags, packets, dialect), dialect.session_setup_statements)
    if set_variables := dialect.sql_to_set_session_variables():
        await packets.send_query(set_variables)
    return parse_session_identity(await packets.fetch_single_string(identity_query), number) if identity_query else None


def _response_for_plugin(plugin: bytes, password: bytes, salt: bytes, *, is_secure: bool) -> bytes:
    """Return the response to the authentication plugin that the server has chosen for the user."""
    if plugin == _CLEARTEXT_PLUGIN:
        if not is_secure:
            raise LoginRejectedError(_CLEARTEXT_NEEDS_TLS)
        return password + b"\0"
    if plugin not in _SCRAMBLER_BY_PLUGIN:
        raise UnsupportedByNativeEngineError(
            f"the engine does not support the authentication plugin {plugin[:64].decode(errors='replace')!r}",
            "use a user with caching_sha2_password or mysql_native_password",
        )
    return _SCRAMBLER_BY_PLUGIN[plugin](password, salt)


def explain_login_error(error: Exception, dialect: Dialect, server_version: str, *, offers_tls: bool) -> str:
    """Return a message with advice for a failed asyncmy login, or an empty string if the original message is enough."""
    if "pynacl" in str(error):
        return f"the login ed25519 needs pynacl; install with: {install_command('pynacl')}"
    if refusal := _explain_withheld_password(error, dialect):
        return refusal
    is_denied = error.args[:1] == (ER.ACCESS_DENIED_ERROR,)
    if is_denied and "-TiDB-" in server_version and dialect.login.password and dialect.tls is None:
        # TiDB has no RSA key. It takes the request for one as a wrong password.
        return (
            f"{dialect.error_message(error)}; a user with caching_sha2_password needs TLS in TiDB: "
            "set mysql.sslmode=require"
        )
    if error.args[:1] == (_SECURE_TRANSPORT_REQUIRED,):
        return f"{dialect.error_message(error).rstrip('.')}; set mysql.sslmode=require"
    if is_denied and offers_tls and dialect.tls is None and not dialect.socket:
        # An account with REQUIRE SSL gets the same error as a wrong password.
        return f"{dialect.error_message(error)}; if the server requires TLS for this user, set mysql.sslmode=require"
    return ""


def _explain_withheld_password(error: Exception, dialect: Dialect) -> str:
    if error.args[:1] == (_PUBLIC_KEY_NOT_ALLOWED,) and not dialect.login.allows_cleartext_password:
        return explain_cleartext_refusal("mysql")
    is_withheld = error.args[:1] == (_PLUGIN_NOT_LOADED,) and "insecure connection" in str(error)
    return _CLEARTEXT_NEEDS_TLS if is_withheld else ""


async def _execute_and_get_status_flags(packets: _PacketStream, dialect: Dialect, sql: str) -> int:
    try:
        return _parse_ok_status(await packets.send_query(sql))
    except _ServerError as error:
        if dialect.error_result(error.number, error.sqlstate, str(error)) is None:
            raise
        return 0


async def _send_password(packets: _PacketStream, password: bytes, salt: bytes, *, is_secure: bool) -> bytes:
    if is_secure:
        return await packets.exchange(password + b"\0")
    key = (await packets.exchange(_REQUEST_PUBLIC_KEY)).removeprefix(_AUTH_MORE_DATA)
    return await packets.exchange(_encrypted_password(password, salt, key))


def _read_greeting(packet: bytes) -> tuple[int, int, bytes, bytes]:
    """Parse the server greeting into connection id, capability flags, salt and default authentication plugin."""
    _, _, rest = packet.partition(b"\0")  # after the version
    if not packet.startswith(b"\x0a") or len(rest) < 31:
        raise ConnectionError("it speaks another protocol")
    number, salt, low, high, salt_length = struct.unpack_from("<I8sxH3xHB10x", rest)
    end = 31 + max(13, salt_length - 8)
    return number, high << 16 | low, salt + rest[31:43], rest[end:].partition(b"\0")[0]


def _parse_ok_status(packet: bytes) -> int:
    """Return the status flags of an OK packet with no affected rows."""
    if not packet.startswith(_OK_PACKET_HEADER) or len(packet) < 5:
        raise ConnectionError("its response to the login is not understood")
    return int.from_bytes(packet[3:5], "little")


def scramble_native_password(password: bytes, salt: bytes) -> bytes:
    """Compute the authentication response for ``mysql_native_password``."""
    if not password:
        return b""
    hashed = sha1(password).digest()  # noqa: S324  the protocol prescribes SHA-1
    return _xor(hashed, sha1(salt[:_SALT_BYTES] + sha1(hashed).digest()).digest())  # noqa: S324


def scramble_sha2_password(password: bytes, salt: bytes) -> bytes:
    """Compute the first authentication response for ``caching_sha2_password``."""
    if not password:
        return b""
    hashed = sha256(password).digest()
    return _xor(hashed, sha256(sha256(hashed).digest() + salt[:_SALT_BYTES]).digest())


_SCRAMBLER_BY_PLUGIN = {
    _NATIVE_PASSWORD_PLUGIN: scramble_native_password,
    _SHA2_PASSWORD_PLUGIN: scramble_sha2_password,
}


def _encrypted_password(password: bytes, salt: bytes, public_key: bytes) -> bytes:
    """Encrypt the password with the server's RSA key. This is needed without TLS if the server has not cached the
    password."""
    from cryptography.hazmat.primitives import hashes, serialization
    from cryptography.hazmat.primitives.asymmetric import padding, rsa

    key = serialization.load_pem_public_key(public_key)
    if not salt or not isinstance(key, rsa.RSAPublicKey) or key.key_size < 1024:
        raise ConnectionError("its salt or its RSA key is too weak to protect the password")
    digest = hashes.SHA1()  # noqa: S303  the protocol prescribes SHA-1
    return key.encrypt(_xor(password + b"\0", salt[:_SALT_BYTES]), padding.OAEP(padding.MGF1(digest), digest, None))


def _xor(data: bytes, mask: bytes) -> bytes:
    return bytes(one ^ other for one, other in zip(data, cycle(mask)))
