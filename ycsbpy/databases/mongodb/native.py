"""Connects ycsbpy's C++ load generator (``ext/servers/mongodb/``) to MongoDB. PyMongo is used to find the primary."""

import asyncio
import re
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any
from uuid import uuid4

import bson
from bson import Binary
from pymongo import ReadPreference
from pymongo.errors import PyMongoError
from pymongo.uri_parser import parse_uri

from ycsbpy.config.values import printable
from ycsbpy.databases.common.server_adapter import NativeEngineServerAdapter
from ycsbpy.databases.common.tls import tls_context, verification_level
from ycsbpy.databases.mongodb.connector import (
    LOCAL_READ_CONCERN,
    NOT_PRIMARY_CODES,
    classify_server_error,
    short_error_message,
)
from ycsbpy.databases.mongodb.login import SCRAM_MECHANISMS, Credentials, handshake, log_in
from ycsbpy.drivers.engine_adapter import RecordEncodingLimits, UnsupportedByNativeEngineError
from ycsbpy.drivers.leader_reads import must_read_from_leader
from ycsbpy.drivers.rowcodec import field_names
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    import socket
    from collections.abc import Mapping, Sequence
    from ssl import SSLContext

    from ycsbpy.config import Config
    from ycsbpy.databases.common.login_socket import LoginSocket
    from ycsbpy.databases.common.server_adapter import CodecArgs
    from ycsbpy.databases.common.tls import TlsContext
    from ycsbpy.databases.mongodb.connector import Document, MongoConnector
    from ycsbpy.databases.mongodb.databases import TableToDatabaseMap
    from ycsbpy.drivers.engine_adapter import RequiredWorkloadFeatures

_SUPPORTED_URL_OPTION_PATTERN = re.compile(
    "appName|authSource|connectTimeoutMS|directConnection|fsync|heartbeatFrequencyMS|journal|localThresholdMS"
    "|maxConnecting|maxIdleTimeMS|maxPoolSize|minPoolSize|readConcernLevel|replicaSet|retryReads|retryWrites"
    "|serverMonitoringMode|serverSelectionTimeoutMS|srv.*|ssl|tls|tlsAllowInvalid.*|tlsCAFile|tlsCertificateKeyFile"
    "|tlsDisableOCSPEndpointCheck|tlsInsecure|uuidRepresentation|w|waitQueue.*|wTimeoutMS",
    re.IGNORECASE,
)
"""Matches the names of MongoDB URL options that are compatible with the native engine, regardless of their values."""
_SUPPORTED_OPTION_VALUES = {
    "authmechanism": SCRAM_MECHANISMS,
    "readpreference": ("primary",),
    "loadbalanced": ("false",),
}
_WIRE_VERSION_OF_4_2 = 8


def is_unreserved_field_name(field: str) -> bool:
    """Return whether a field name has no special meaning in MongoDB."""
    return field != "_id" and "." not in field and not field.startswith("$")


class MongoAdapter(NativeEngineServerAdapter):
    codec_name = "mongodb"
    max_message_bytes = 48_000_000
    failover_errors = frozenset(NOT_PRIMARY_CODES.values())

    def __init__(self, config: Config, connector: MongoConnector, databases: TableToDatabaseMap) -> None:
        self.product_name = "mongodb"
        self.server_label, self.call_timeout_s = connector.server_label, config.number("mongodb.timeout")
        self._config, self._connector, self._client = config, connector, connector.client
        self._databases = databases
        self._read_concern = LOCAL_READ_CONCERN if must_read_from_leader() else connector.client.read_concern
        self._client_options = {name.lower(): value for name, value in connector.options.items()}
        self._tls: TlsContext | None = None
        self._user: Credentials | None = None
        self._application = ""

    def why_workload_is_unsupported(self, work: RequiredWorkloadFeatures) -> str:
        if not self._connector.can_read_pymongo_tls_context():
            return "this version of PyMongo does not reveal how it uses TLS"
        for option in filter(None, re.split("[&;]", self._config.text("mongodb.url").partition("?")[2])):
            name, _, value = option.partition("=")
            if name.lower() in _SUPPORTED_OPTION_VALUES:
                if value not in _SUPPORTED_OPTION_VALUES[name.lower()]:
                    return f"the engine does not support {printable(option)} of mongodb.url"
            elif not _SUPPORTED_URL_OPTION_PATTERN.fullmatch(name):
                return f"the engine does not support the option {printable(name)} of mongodb.url"
        return super().why_workload_is_unsupported(work)

    def get_record_encoding_limits(self) -> RecordEncodingLimits:
        return RecordEncodingLimits(
            configured_field_names=field_names(self._config), is_supported_field_name=is_unreserved_field_name
        )

    async def prepare_to_connect(self) -> None:
        url = self._config.text("mongodb.url")
        parts = await asyncio.to_thread(parse_uri, url if "://" in url else f"mongodb://{url}")  # may query DNS
        options = {name.lower(): value for name, value in parts["options"].items()}
        options = {"username": parts["username"], "password": parts["password"], **options, **self._client_options}
        if options.get("loadbalanced"):
            raise UnsupportedByNativeEngineError("the engine does not work behind MongoDB's load balancer")
        self._application = options.get("appname") or ""
        if options["username"]:
            database = options.get("authsource") or parts["database"] or "admin"
            self._user = Credentials(
                options["username"], options["password"], database, options.get("authmechanism", "")
            )
        if (pymongo_context := self._connector.pymongo_tls_context()) is not None:
            self._tls = self._tls_context(pymongo_context, options)

    def _tls_context(self, pymongo_context: SSLContext, options: Mapping[str, Any]) -> TlsContext:
        """Build the engine's TLS context, with the same certificate verification as PyMongo's."""
        config, ca = self._config, "mongodb.tls_ca_file"
        if options.get("tlscafile"):
            config = config.with_value(ca, options["tlscafile"], "mongodb.url")
        context = tls_context(config, ca=ca, check=verification_level(pymongo_context))
        if both := options.get("tlscertificatekeyfile"):
            context.files = {**context.files, "cert": Path(both), "key": Path(both)}
        return context

    async def log_in(self, login_socket: LoginSocket, pool: int, connection_index: int) -> CodecArgs:
        servers = await self._writable_servers()
        host, port = servers[connection_index % len(servers)]
        await login_socket.connect(host if host.endswith(".sock") else (host, port))
        if self._tls is not None:
            await login_socket.start_tls(self._tls, host)
        hello = await handshake(login_socket, self._user, self._application)
        if hello.get("maxWireVersion", 0) < _WIRE_VERSION_OF_4_2:
            raise UnsupportedByNativeEngineError("the engine needs MongoDB 4.2 or newer")
        reading: Document = {}
        if self._read_concern.document:
            reading["readConcern"] = self._read_concern.document
        if self._is_direct_connection() and "setName" in hello:
            reading["$readPreference"] = ReadPreference.PRIMARY_PREFERRED.document
        elif not hello.get("ismaster"):
            raise ConnectionError(f"{host}:{port} is no longer the primary")
        if self._user is not None:
            await log_in(login_socket, self._user, hello)
        writing: Document = {}
        if self._client.write_concern.document:
            writing["writeConcern"] = self._client.write_concern.document
        session = {"id": Binary.from_uuid(uuid4())} if "logicalSessionTimeoutMinutes" in hello else None
        login_socket.cancel_call = partial(self._cancel_call, session)
        options = (reading, writing, {"lsid": session} if session else {})
        return self.table, self._databases.database_of(self.table).name, *map(_encode_bson_elements, options)

    def _cancel_call(self, session: Document | None, old_socket: socket.socket | None) -> None:
        if old_socket is not None:
            old_socket.close()
        self._connector.kill_session(session)

    def _is_direct_connection(self) -> bool:
        """Return whether the URL selects a direct connection to one server, whatever its role."""
        return self._client.topology_description.topology_type_name == "Single"

    async def _writable_servers(self) -> list[tuple[str, Any]]:
        """Return the address of the primary, or the addresses of a sharded cluster's routers."""
        while True:
            known = self._client.topology_description.server_descriptions()
            if found := [
                address for address, server in known.items() if server.is_writable or self._is_direct_connection()
            ]:
                return sorted(found)
            try:
                await self._client.admin.command("ping")  # waits for a primary
            except PyMongoError as error:
                raise ConnectionError(short_error_message(error)) from None

    def classify_error(self, code: str, message: str) -> Result | None:
        """Convert a MongoDB error that the native engine received to a ``Result``.

        ``code`` has three words: a category (``concern`` for a write concern error), the numeric error code, and its
        name.
        """
        kind, number, name = code.split(" ", 2)
        error: Document = {"code": int(number), "errmsg": message}
        if name:
            error["codeName"] = name
        result = classify_server_error(error)
        return result._replace(outcome=Outcome.UNKNOWN) if kind == "concern" else result

    def provide_codec_config(self, topic: str, args: Sequence[bytes]) -> CodecArgs:
        raise ValueError(f"the codec has no question about {topic}")


def _encode_bson_elements(document: Document) -> bytes:
    """Encode a document as BSON elements, without the length prefix and the terminator."""
    return bson.encode(document)[4:-1]
