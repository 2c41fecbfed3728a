"""Connects to MongoDB, and classifies its errors by whether a write may have been applied.

PyMongo manages the sockets itself, so a "connection" in ycsbpy's pool is a PyMongo session. The pool has three
purposes:

- It limits the number of concurrent calls.
- It saves creating a session for each call.
- After a failure, it makes calls wait until the server responds again.
"""

import re
import warnings
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

from bson.errors import BSONError
from pymongo import AsyncMongoClient
from pymongo.asynchronous.client_session import AsyncClientSession
from pymongo.errors import (
    ConnectionFailure,
    NotPrimaryError,
    OperationFailure,
    ProtocolError,
    PyMongoError,
    ServerSelectionTimeoutError,
)
from pymongo.monitoring import ServerHeartbeatFailedEvent, ServerHeartbeatListener
from pymongo.read_concern import ReadConcern
from pymongo.uri_parser import parse_uri

from ycsbpy.config.database_url import check_ports
from ycsbpy.config.property_class import Property
from ycsbpy.config.values import Kind, printable
from ycsbpy.databases.common.cancellations import CallCanceller
from ycsbpy.databases.common.connections import Connector, one_line_message
from ycsbpy.databases.common.reconnects import ReconnectTracker
from ycsbpy.databases.common.sampler import session_application_name
from ycsbpy.databases.common.settings import format_address, mark_as_supported_by_go_ycsb, timeout_property
from ycsbpy.databases.common.tls import tls_context
from ycsbpy.databases.mongodb.cancel import MongoAbandonedCall
from ycsbpy.drivers.connection_log import current_connection_log
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from collections.abc import Callable
    from ssl import SSLContext

    from ycsbpy.config import Config

Document = dict[str, Any]

_URL_PROPERTY, _CA_PROPERTY, _SKIP_VERIFY_PROPERTY = "mongodb.url", "mongodb.tls_ca_file", "mongodb.tls_skip_verify"
_USER_PROPERTY, _PASSWORD_PROPERTY = "mongodb.username", "mongodb.password"

_GO_YCSB_PROPERTIES = mark_as_supported_by_go_ycsb(
    Property(
        _URL_PROPERTY,
        Kind.TEXT,
        "mongodb://127.0.0.1:27017/ycsb?w=1",
        "The connection string, with write concern, read preference and TLS. As in go-ycsb, its database is used only "
        "for authentication.",
        minimum=1,
    ),
    Property(_USER_PROPERTY, Kind.TEXT, "", "The user. It replaces that of the connection string."),
    Property(_PASSWORD_PROPERTY, Kind.TEXT, "", "The password."),
    Property("mongodb.authdb", Kind.TEXT, "admin", "The database in which that user is defined.", minimum=1),
    Property(_CA_PROPERTY, Kind.PATH, "", "The CA certificate file. Setting it turns on TLS."),
    Property(_SKIP_VERIFY_PROPERTY, Kind.BOOL, "false", "With TLS, accept any certificate of the server."),
    Property("mongodb.uri", Kind.TEXT, None, "", ignored=f"go-ycsb ignores it too; the address is {_URL_PROPERTY}"),
    Property("mongodb.namespace", Kind.TEXT, None, "", ignored="go-ycsb ignores it too; the collection is the table"),
)
PROPERTIES = (
    *_GO_YCSB_PROPERTIES,
    Property("mongodb.db", Kind.TEXT, "ycsb", "The database of the table.", minimum=1),
    timeout_property("mongodb"),
)

_TLS_URL_PATTERN = re.compile(r"^mongodb\+srv://|[?&](tls|ssl)\w*=(?!false)", re.IGNORECASE)
_CONNECTION_CLOSED_PATTERN = re.compile("connection (is )?(already )?(closed|reset|lost)|broken pipe", re.IGNORECASE)
"""Matches PyMongo's errors for a connection that the server has closed. Their wording depends on the timing."""
_SERVER_SELECTION_TIMEOUT_S = 5.0
LOCAL_READ_CONCERN = ReadConcern("local")
"""The read concern that sees every acknowledged write on the primary. The server's default may be ``majority``, which
does not."""
UNAUTHORIZED_ERROR_CODE = 13
_NOT_APPLIED_CODES = {
    2: "bad_value",
    9: "failed_to_parse",
    UNAUTHORIZED_ERROR_CODE: "unauthorized",
    14: "type_mismatch",
    56: "empty_field_name",
    66: "immutable_field",
    73: "invalid_namespace",
    121: "document_validation_failure",
    166: "command_not_supported_on_view",
    10334: "bson_object_too_large",
    11000: "duplicate_key",
    17419: "bson_object_too_large",
}
"""The error codes which prove that nothing was written. Other errors can interrupt a write, or come from a router that
has lost track of the write."""
NOT_PRIMARY_CODES = {
    91: "shutdown_in_progress",
    189: "primary_stepped_down",
    10107: "not_writable_primary",
    11600: "interrupted_at_shutdown",
    11602: "interrupted_due_to_repl_state_change",
    13435: "not_primary_no_secondary_ok",
    13436: "not_primary_or_secondary",
}
"""The errors that mean "no longer the primary"."""
UNAVAILABLE_CODES = NOT_PRIMARY_CODES | {
    6: "host_unreachable",
    7: "host_not_found",
    89: "network_timeout",
    133: "failed_to_satisfy_read_preference",
    202: "network_interface_exceeded_time_limit",
    262: "exceeded_time_limit",
    9001: "socket_exception",
    13388: "stale_config",
}
"""The errors of a failover, or of a shard that mongos cannot reach. The names are needed because ``writeErrors``
entries contain only the code."""
NOT_READY_CODES = {134: "read_concern_majority_not_available_yet", 462: "ingress_request_rate_limit_exceeded"}
"""The errors of a server that can be reached, but does not take the call yet."""
_TRANSIENT_ERROR_NAMES = UNAVAILABLE_CODES | NOT_READY_CODES | {24: "lock_timeout", 112: "write_conflict"}


def classify_server_error(error: Mapping[str, Any]) -> Result:
    """Convert a server's error document to the ``Result`` of a write."""
    code, text = error.get("code", 0), one_line_message(Exception(error.get("errmsg", "")))
    if code in _NOT_APPLIED_CODES:
        return Result(Outcome.FAILED, error=_NOT_APPLIED_CODES[code], detail=text)
    name = re.sub(r"(?<=[a-z])(?=[A-Z])", "_", error.get("codeName", f"error_{code}")).lower()
    return Result(Outcome.UNKNOWN, error=_TRANSIENT_ERROR_NAMES.get(code, name), detail=text)


def classify_error(error: Exception) -> Result | None:
    """Convert a PyMongo exception to the ``Result`` of a write.

    Handles server errors, server selection timeouts and invalid BSON. Returns ``None`` for anything else, such as a
    lost connection.
    """
    if isinstance(error, OperationFailure | NotPrimaryError) and isinstance(error.details, Mapping):
        return classify_server_error(error.details)
    if isinstance(error, ServerSelectionTimeoutError):
        return Result(Outcome.FAILED, error="no_connection", detail=short_error_message(error))
    if isinstance(error, BSONError):
        return Result(Outcome.FAILED, error="bad_document", detail=one_line_message(error))
    return None


class _HeartbeatListener(ServerHeartbeatListener):
    """Calls ``on_lost`` with a server's address when PyMongo's heartbeat to that server fails."""

    def __init__(self, on_lost: Callable[[Any], None]) -> None:
        self._on_lost = on_lost

    def started(self, event: object) -> None:
        pass

    def succeeded(self, event: object) -> None:
        pass

    def failed(self, event: ServerHeartbeatFailedEvent) -> None:
        self._on_lost(event.connection_id)


class MongoConnector(Connector[AsyncClientSession]):
    """Creates the PyMongo client and its sessions. The constructor does not connect, and raises ``PropertyError`` for
    invalid settings."""

    connection_errors = (ConnectionFailure, ProtocolError)

    def __init__(self, config: Config) -> None:
        url = config.text(_URL_PROPERTY)
        check_ports(url, _URL_PROPERTY)
        _check_url_options(config)
        self.options = _client_options(config)
        self.reconnect_tracker = ReconnectTracker(
            NOT_PRIMARY_CODES.values(), reaches_primary=lambda: self._reaches_primary(url)
        )
        self.cancellations = CallCanceller()
        self._socket_generation = 0
        self._open_sessions: set[AsyncClientSession] = set()
        try:
            with warnings.catch_warnings(action="ignore", category=UserWarning):  # about other makers' servers
                self.client = AsyncMongoClient[Document](
                    url, event_listeners=[_HeartbeatListener(self._on_server_lost)], **self.options
                )
        except (PyMongoError, ValueError, TypeError, OSError) as error:
            raise config.error(_URL_PROPERTY, one_line_message(error)) from None
        if not self.client.write_concern.acknowledged:
            raise config.error(_URL_PROPERTY, "with w=0, writes are not acknowledged; use w=1")
        self.address = re.split("[/?]", url.rpartition("://")[2].rpartition("@")[2])[0]
        self.server_label = f"mongodb at {self.address}"
        self._has_one_host = url.startswith("mongodb://") and "," not in self.address

    def can_read_pymongo_tls_context(self) -> bool:
        """Return whether this version of PyMongo has the private attribute that ``pymongo_tls_context`` reads."""
        return hasattr(self.client.options.pool_options, "_ssl_context")

    def pymongo_tls_context(self) -> SSLContext | None:
        """Return PyMongo's TLS context, or ``None`` without TLS. This is more reliable than parsing the URL, where many
        options imply TLS."""
        pool_options: Any = self.client.options.pool_options
        context: SSLContext | None = pool_options._ssl_context  # noqa: SLF001  no public attribute tells it
        return context

    async def connect(self) -> AsyncClientSession:
        await self._reset_sockets_after_failover()
        await self.client.admin.command("ping", read_preference=self.client.read_preference)
        session = self.client.start_session(causal_consistency=False)
        self._open_sessions.add(session)
        return session

    async def _reaches_primary(self, url: str) -> bool:
        """Ask on a new connection whether a single address leads to a primary. PyMongo itself follows a replica set."""
        if self.client.topology_description.topology_type_name != "Single":
            return False
        async with AsyncMongoClient[Document](url, **self.options) as client:
            return bool((await client.admin.command("ismaster"))["ismaster"])

    async def _reset_sockets_after_failover(self) -> None:
        """Make PyMongo open new sockets if there has been a failover since the last reset.

        This is needed if the same address now leads to the new primary, for example through a proxy. The old sockets
        would stay connected to the former primary.
        """
        if self._socket_generation != self.reconnect_tracker.rounds:
            self._socket_generation = self.reconnect_tracker.rounds
            try:
                for address in self.client.topology_description.server_descriptions():
                    if server := self.client._topology.get_server_by_address(address):  # noqa: SLF001  no public way
                        await server.pool.reset_without_pause()  # sockets that are in use are closed after their calls
            except AttributeError:
                current_connection_log().no_reconnect_reason = "this version of PyMongo keeps its old sockets"

    def disconnected_server_name(self, connection: AsyncClientSession) -> str:
        known = self.client.topology_description.server_descriptions()
        failed = [
            format_address(host, port) if port else host for (host, port), server in known.items() if server.error
        ]
        return f"mongodb at {','.join(sorted(failed))}" if failed else self.server_label

    def cancel_call(self, connection: AsyncClientSession) -> None:
        self.kill_session(connection.session_id)

    def kill_session(self, session: Mapping[str, Any] | None) -> None:
        """Kill a session's commands and transaction in the background. The session must not be used again."""
        self.cancellations.add(MongoAbandonedCall(self.server_label, self.client, session))

    def abort(self, connection: AsyncClientSession) -> None:
        """Discard the session of a failed call. No cleanup is needed: PyMongo has already closed the socket, and the
        server expires idle sessions."""
        self._open_sessions.discard(connection)

    def is_open(self, connection: AsyncClientSession) -> bool:
        return connection in self._open_sessions

    def _on_server_lost(self, address: Any) -> None:
        """Mark all sessions as closed if the lost server was the primary.

        PyMongo replaces the sockets silently, so the pool would not notice the failure otherwise.
        """
        server = self.client.topology_description.server_descriptions().get(address)
        if server is not None and server.is_writable:
            self._open_sessions.clear()

    def explain_connect_error(self, error: Exception) -> str:
        reason = short_error_message(error)
        if (
            _CONNECTION_CLOSED_PATTERN.search(reason)
            and self.can_read_pymongo_tls_context()
            and self.pymongo_tls_context() is None
        ):
            return f"{reason}; if the server requires TLS, add tls=true to mongodb.url"
        if self._has_left_its_host():
            advice = f"to use only {self.address}, as for a forwarded port, add directConnection=true to mongodb.url"
            return f"{reason}; the replica set gives its members other addresses; {advice}"
        return reason

    def _has_left_its_host(self) -> bool:
        """Return whether the URL's only host has named the members of its replica set, and is not among them."""
        topology = self.client.topology_description
        if topology.replica_set_name is None or topology.has_known_servers or not self._has_one_host:
            return False
        return parse_uri(f"mongodb://{self.address}")["nodelist"][0] not in topology.server_descriptions()


def _split_url_options(config: Config) -> list[str]:
    return list(filter(None, re.split("[&;]", config.text(_URL_PROPERTY).partition("?")[2])))


def url_options(config: Config) -> dict[str, str]:
    """Map the lowercase name of each URL option to the option as written, such as ``retryWrites=true``."""
    return {option.partition("=")[0].lower(): option for option in _split_url_options(config)}


def url_credentials(config: Config) -> str:
    """Return the credentials in the URL: ``USER:PASSWORD``, ``USER`` or an empty string."""
    return config.text(_URL_PROPERTY).partition("?")[0].split("://", 1)[-1].rpartition("@")[0]


def _check_url_options(config: Config) -> None:
    """Raise an error that names any URL option which PyMongo rejects. PyMongo's own message omits the name."""
    for option in _split_url_options(config):
        try:
            parse_uri(f"mongodb://localhost/?{option}")
        except (PyMongoError, ValueError, TypeError, OSError) as error:
            if "mongodb+srv://" in str(error):
                continue  # the option is valid with that scheme, and the client checks the real one
            raise config.error(
                _URL_PROPERTY, f"{printable(option.partition('=')[0])}: {one_line_message(error)}"
            ) from None


def _client_options(config: Config) -> dict[str, Any]:
    url = config.text(_URL_PROPERTY)
    options: dict[str, Any] = {"connect": False, "retryReads": False, "retryWrites": False}
    options |= {"maxPoolSize": None, "maxConnecting": 2**16}  # our pool is the limit
    if "serverselectiontimeoutms=" not in url.lower():  # expires first, because its error gives the cause
        options["serverSelectionTimeoutMS"] = max(
            1, int(1000 * min(_SERVER_SELECTION_TIMEOUT_S, config.number("mongodb.timeout") / 2))
        )
    if "appname=" not in url.lower():
        options["appname"] = session_application_name(config)
    options |= _login_options(config)
    if config.text(_CA_PROPERTY):
        tls_context(config, ca=_CA_PROPERTY)  # checks the file
        options["tlsCAFile"] = str(Path(config.text(_CA_PROPERTY)).expanduser())
    if config.boolean(_SKIP_VERIFY_PROPERTY) and (config.text(_CA_PROPERTY) or _TLS_URL_PATTERN.search(url)):
        options["tlsInsecure"] = True
    return options


def _login_options(config: Config) -> dict[str, str]:
    """Return PyMongo's login options for the properties ``mongodb.username`` and ``mongodb.password``.

    If both properties are set, they override the credentials in the URL. If only the password is set, the user name
    comes from the URL.
    """
    user, password, credentials = config.text(_USER_PROPERTY), config.text(_PASSWORD_PROPERTY), url_credentials(config)
    if user and password:
        return {"username": user, "password": password, "authSource": config.text("mongodb.authdb")}
    if user:
        raise config.error(_USER_PROPERTY, f"needs {_PASSWORD_PROPERTY} too")
    if password and (not credentials or ":" in credentials):
        raise config.error(_PASSWORD_PROPERTY, f"needs {_USER_PROPERTY} too")
    return {"password": password} if password else {}


def short_error_message(error: Exception) -> str:
    """Return PyMongo's error message without the appended dump of servers, settings or the command."""
    return re.split(r" \(configured timeouts|, Timeout: |, full error: | \{ ", one_line_message(error))[0]
