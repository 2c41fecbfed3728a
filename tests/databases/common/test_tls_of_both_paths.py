"""The engine and the Python drivers decide alike whether to use TLS, and which certificates to refuse.

Each path connects to a listener that speaks just enough of its protocol to get to the first message.
"""

import asyncio
import contextlib
import socket
import ssl
import struct
from concurrent.futures import ThreadPoolExecutor

import pytest

from ycsbpy._native.engine import HAS_TLS
from ycsbpy.config import make_config
from ycsbpy.databases.common.login_socket import LoginSocket
from ycsbpy.databases.etcd.members import MemberConnections
from ycsbpy.drivers.registry import database_of, driver_class, driver_properties
from ycsbpy.errors import ClusterError

pytestmark = pytest.mark.skipif(not HAS_TLS, reason="the engine was built without OpenSSL")

CERTIFICATES = ("server", "elsewhere", "other-server")
"""The right one, one for another host, and one of another authority."""
PLAIN = ("plain", "plain", "plain")
ANY = ("TLS", "TLS", "TLS")
ISSUER = ("TLS", "TLS", "refused")
NAME = ("TLS", "refused", "refused")
NONE = ("refused", "refused", "refused")

ADDRESSES = {
    "mysql": "mysql.port={port}",
    "pg": "pg.port={port}",
    "redis": "redis.addr=127.0.0.1:{port} redis.password=word",
    "etcd": "etcd.endpoints=https://127.0.0.1:{port} etcd.dial_timeout=60s",
    "mongodb": "",
}
URL = "mongodb.url=mongodb://127.0.0.1:{port}/?directConnection=true&serverSelectionTimeoutMS=20"
OF_SQL = [
    ("", PLAIN),
    ("{db}.sslrootcert={ca}", NAME),
    ("{db}.sslmode=prefer", ANY),
    ("{db}.sslmode=require", ANY),
    ("{db}.sslmode=require {db}.sslrootcert={ca}", ISSUER),
    ("{db}.sslmode=verify-ca {db}.sslrootcert={ca}", ISSUER),
    ("{db}.sslmode=verify-full {db}.sslrootcert={ca}", NAME),
    ("{db}.sslmode=verify-full SSL_CERT_FILE={ca}", NAME),
]
FORMS = [
    *((database, *form) for database in ("mysql", "pg") for form in OF_SQL),
    ("redis", "", PLAIN),
    ("redis", "redis.tls=true", NONE),
    ("redis", "redis.tls=true SSL_CERT_FILE={ca}", NAME),
    ("redis", "redis.tls_ca={ca}", NAME),
    ("redis", "redis.tls_insecure_skip_verify=true", ANY),
    ("etcd", "etcd.endpoints=127.0.0.1:{port}", PLAIN),
    ("etcd", "", NONE),
    ("etcd", "etcd.cacert_file={ca}", NAME),
    ("etcd", "SSL_CERT_FILE={ca}", NAME),
    ("etcd", "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH={ca}", NAME),
    ("mongodb", URL, PLAIN),
    ("mongodb", URL + "&tls=false", PLAIN),
    ("mongodb", URL + "&tls=true", NONE),
    ("mongodb", URL + "&ssl=true SSL_CERT_FILE={ca}", NAME),
    ("mongodb", URL + "&tlsCAFile={ca}", NAME),
    ("mongodb", URL + " mongodb.tls_ca_file={ca}", NAME),
    ("mongodb", URL + "&tlsCAFile={ca}&tlsAllowInvalidHostnames=true", ISSUER),
    ("mongodb", URL + "&tlsAllowInvalidCertificates=false SSL_CERT_FILE={ca}", NAME),
    ("mongodb", URL + "&tlsAllowInvalidHostnames=false SSL_CERT_FILE={ca}", NAME),
    ("mongodb", URL + "&tlsDisableOCSPEndpointCheck=false SSL_CERT_FILE={ca}", NAME),
    ("mongodb", URL + "&tlsInsecure=false SSL_CERT_FILE={ca}", NAME),
    ("mongodb", URL + "&tlsInsecure=true", PLAIN),
    ("mongodb", URL + "&tls=true&tlsInsecure=true", ANY),
    ("mongodb", URL + "&tls=true&tlsAllowInvalidCertificates=true", ANY),
    ("mongodb", URL + " mongodb.tls_skip_verify=true", PLAIN),
    ("mongodb", URL + "&tls=true mongodb.tls_skip_verify=true", ANY),
]
_PATIENCE_S = 60
_TLS_RECORD = b"\x16\x03"


def mysql_wants_tls(client):
    capabilities = struct.pack("<HBHHB10x", 0xAA0D, 45, 2, 0x0008, 21)
    greeting = b"\x0a8.0.0\0" + b"\1\0\0\0" + b"saltsalt\0" + capabilities + b"saltsaltsalt\0mysql_native_password\0"
    client.sendall(struct.pack("<I", len(greeting)) + greeting)
    return bool(struct.unpack_from("<4xI", client.recv(36, socket.MSG_WAITALL))[0] & 0x800)


def postgres_wants_tls(client):
    if client.recv(8, socket.MSG_WAITALL) != struct.pack(">II", 8, 80877103):
        return False
    client.sendall(b"S")
    return True


def begins_with_tls(client):
    return client.recv(2, socket.MSG_PEEK | socket.MSG_WAITALL) == _TLS_RECORD


def first_connection(listener, database, context):
    """What the first client does: ``plain``, ``TLS`` if it sends something after the handshake, or ``refused``."""
    client, _ = listener.accept()
    with client:
        client.settimeout(_PATIENCE_S)
        if not {"mysql": mysql_wants_tls, "pg": postgres_wants_tls}.get(database, begins_with_tls)(client):
            return "plain"
        with contextlib.suppress(ssl.SSLError, ConnectionError), context.wrap_socket(client, server_side=True) as tls:
            if tls.recv(1):
                return "TLS"
        return "refused"


def password_of_first_connection(listener, context):
    """Ask a client of MySQL for its password in cleartext, and return its response."""
    with contextlib.ExitStack() as stack:
        client = stack.enter_context(listener.accept()[0])
        client.settimeout(_PATIENCE_S)
        if has_tls := mysql_wants_tls(client):
            client = stack.enter_context(context.wrap_socket(client, server_side=True))
        packets = stack.enter_context(client.makefile("rb"))
        if has_tls:
            packets.read(int.from_bytes(packets.read(4)[:3], "little"))
        else:
            client.recv(4096)  # the rest of the login
        switch = b"\xfemysql_clear_password\0"
        client.sendall(struct.pack("<I", (2 + has_tls) << 24 | len(switch)) + switch)
        return packets.read(int.from_bytes(packets.read(4)[:3], "little"))


async def in_python(driver):
    await driver.open()


async def in_the_engine(driver):
    path, wire = database_of(driver).create_engine_adapter(), LoginSocket()
    with contextlib.closing(wire):
        await path.prepare_to_connect()
        await path.log_in_with_timeout(wire, 0, 0)
        await wire.send(b"etcd's login has no message")


async def seen_of(connect, database, properties, seen):
    driver = driver_class(database).from_config(make_config(properties, extra=driver_properties(database)))
    connecting = asyncio.create_task(connect(driver))
    try:
        return await asyncio.wrap_future(seen)
    finally:
        connecting.cancel()
        with contextlib.suppress(asyncio.CancelledError, ClusterError, OSError):
            await connecting
        await driver.close()


@pytest.mark.parametrize(("database", "settings", "expected"), FORMS, ids=[f"{form[0]} {form[1]}" for form in FORMS])
@pytest.mark.long
def test_both_paths_send_and_refuse_the_same(database, settings, expected, certificates, monkeypatch):
    async def without_token(*_):
        return ""

    def outcome(connect, certificate):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificates / f"{certificate}.pem", certificates / f"{certificate}-key.pem")
        context.set_alpn_protocols(["h2"])
        with socket.create_server(("127.0.0.1", 0)) as listener, ThreadPoolExecutor(1) as thread:
            listener.settimeout(_PATIENCE_S)
            text = f"{ADDRESSES[database]} {settings}"
            words = text.format(db=database, port=listener.getsockname()[1], ca=certificates / "ca.pem").split()
            properties = dict(word.split("=", 1) for word in words)
            for variable in [name for name in properties if name.isupper()]:
                monkeypatch.setenv(variable, properties.pop(variable))
            seen = thread.submit(first_connection, listener, database, context)
            seen.add_done_callback(lambda _: listener.close())
            return asyncio.run(seen_of(connect, database, properties, seen))

    monkeypatch.setenv("SSL_CERT_FILE", str(certificates / "client.pem"))  # the system trusts neither authority
    monkeypatch.delenv("GRPC_DEFAULT_SSL_ROOTS_FILE_PATH", raising=False)
    monkeypatch.setattr("ycsbpy.databases.mongodb.driver._CLOSE_TIMEOUT_S", 0.001)
    monkeypatch.setattr(MemberConnections, "fetch_auth_token", without_token)  # it would connect in Python first
    for connect in (in_python, in_the_engine):
        assert tuple(outcome(connect, certificate) for certificate in CERTIFICATES) == expected, connect.__name__


@pytest.mark.parametrize("connect", [in_python, in_the_engine])
@pytest.mark.parametrize(("mode", "expected"), [("verify-full", b"sesame\0"), ("disable", b"")])
def test_mysql_gets_a_cleartext_password_only_over_tls(connect, mode, expected, certificates):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificates / "server.pem", certificates / "server-key.pem")
    with socket.create_server(("127.0.0.1", 0)) as listener, ThreadPoolExecutor(1) as thread:
        listener.settimeout(_PATIENCE_S)
        properties = {"mysql.port": listener.getsockname()[1], "mysql.password": "sesame", "mysql.sslmode": mode}
        properties["mysql.sslrootcert"] = certificates / "ca.pem" if expected else None
        seen = thread.submit(password_of_first_connection, listener, context)
        assert asyncio.run(seen_of(connect, "mysql", properties, seen)) == expected
