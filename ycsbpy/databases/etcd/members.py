"""Keeps one gRPC channel to each etcd member. Requests go round-robin, and skip unreachable members.

For a scenario, a channel also has a native connection (``native_calls.py``), which takes over the requests for keys.
"""

import asyncio
from contextlib import suppress
from itertools import cycle
from typing import TYPE_CHECKING, Any

import grpc

from ycsbpy.config.tls import explain_connection_error
from ycsbpy.databases.common.connections import ConnectionSource, Connector, SharedConnection, one_line_message
from ycsbpy.databases.common.reconnects import ReconnectTracker
from ycsbpy.databases.common.settings import format_address, read_go_duration_s
from ycsbpy.drivers.connection_log import current_connection_log
from ycsbpy.errors import ClusterError
from ycsbpy.ops import Outcome, Result
from ycsbpy.proto import etcdpb_pb2 as etcdpb

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.config import Config
    from ycsbpy.databases.common.tls import TlsContext
    from ycsbpy.databases.etcd.native_calls import NativeCalls

_CHANNEL_OPTIONS = (
    ("grpc.max_receive_message_length", -1),
    ("grpc.use_local_subchannel_pool", 1),  # a new channel must not inherit the connection of a failed one
    ("grpc.enable_http_proxy", 0),
    ("grpc.enable_retries", 0),
    ("grpc.enable_channelz", 0),
)
_GRPC_METHOD_BY_REQUEST: dict[Any, tuple[str, Any]] = {
    etcdpb.RangeRequest: ("KV/Range", etcdpb.RangeResponse),
    etcdpb.PutRequest: ("KV/Put", etcdpb.PutResponse),
    etcdpb.DeleteRangeRequest: ("KV/DeleteRange", etcdpb.DeleteRangeResponse),
    etcdpb.TxnRequest: ("KV/Txn", etcdpb.TxnResponse),
    etcdpb.LeaseGrantRequest: ("Lease/LeaseGrant", etcdpb.LeaseGrantResponse),
    etcdpb.AuthenticateRequest: ("Auth/Authenticate", etcdpb.AuthenticateResponse),
    etcdpb.MemberListRequest: ("Cluster/MemberList", etcdpb.MemberListResponse),
    etcdpb.StatusRequest: ("Maintenance/Status", etcdpb.StatusResponse),
}
_RECONNECT_PAUSE_S = 0.35
_WRITE_REJECTED_GRPC_CODES = {
    grpc.StatusCode.INVALID_ARGUMENT,
    grpc.StatusCode.PERMISSION_DENIED,
    grpc.StatusCode.UNAUTHENTICATED,
    grpc.StatusCode.UNIMPLEMENTED,
}
_UNAVAILABLE_ERRORS = ("etcdserver: no leader", "etcdserver: rpc not supported for learner")
_ERRORS_REQUIRING_RECONNECT = (*_UNAVAILABLE_ERRORS, "etcdserver: request timed out")
"""Error messages after which the driver reconnects. The timeout is included because it is the usual error from a member
that is cut off from its peers."""
_WRITE_REJECTED_MESSAGES = (
    *_UNAVAILABLE_ERRORS,
    "etcdserver: too many requests",
    "grpc: received message larger than max",
)
"""Error messages which prove that a write was not applied.

"database space exceeded" is not among them: the write that crosses the quota gets that error, but is applied.
"""
_NAME_BY_MESSAGE = {"etcdserver: too many requests": "too_many_requests", "etcdserver: request timed out": "timeout"}
"""The transient errors whose gRPC status can also be that of a permanent error, such as a full database."""
STALE_TOKEN_ERRORS = (
    "etcdserver: invalid auth token",
    "etcdserver: revision of auth store is old",
    "auth: revision in header is old",
    "etcdserver: user name is empty",
)
"""Error messages that call for a new login. etcd has not executed the request.

Either the token has expired, or the users, roles or authentication mode have changed since the login.
"""
KEY_NOT_FOUND_MESSAGE = "etcdserver: key not found"
_AUTH_DISABLED_ERROR = "etcdserver: authentication is not enabled"


def classify_error(error: Exception) -> Result | None:
    """Convert an error response from etcd to a write's ``Result``. Return ``None`` if etcd did not respond."""
    if not isinstance(error, grpc.aio.AioRpcError):
        return None
    return classify_status(error.code(), error.details() or "")


def classify_status(code: grpc.StatusCode, message: str) -> Result | None:
    text = one_line_message(Exception(message or code.name))
    name = next((name for start, name in _NAME_BY_MESSAGE.items() if text.startswith(start)), code.name.lower())
    if code in _WRITE_REJECTED_GRPC_CODES or text.startswith(_WRITE_REJECTED_MESSAGES + STALE_TOKEN_ERRORS):
        return Result(Outcome.FAILED, error=name, detail=text)
    if text.startswith("etcdserver:"):
        return Result(Outcome.UNKNOWN, error=name, detail=text)
    return None


class Channel:
    """A gRPC channel to one etcd member, with its authentication token."""

    def __init__(self, member: EtcdConnector, channel: grpc.aio.Channel) -> None:
        self.member = member
        self.channel = channel
        self._methods: dict[type, Any] = {
            request: channel.unary_unary(f"/etcdserverpb.{path}", request.SerializeToString, response.FromString)
            for request, (path, response) in _GRPC_METHOD_BY_REQUEST.items()
        }
        self._token: tuple[tuple[str, str], ...] | None = None
        self._login_lock = asyncio.Lock()
        self.native_calls: NativeCalls | None = None

    @property
    def auth_token(self) -> str:
        return dict(self._token or ()).get("token", "")

    async def call(self, request: object, *, may_log_in: bool = True) -> Any:
        """Send a request to the etcd member, and return the response. If the auth token is stale, log in again and
        retry once."""
        token = self._token
        try:
            if self.native_calls is not None and (sent := self.native_calls.try_send(request, token)) is not None:
                return _GRPC_METHOD_BY_REQUEST[type(request)][1].FromString(await sent)
            return await self._methods[type(request)](request, metadata=token)
        except grpc.aio.AioRpcError as error:
            if classify_error(error) is None:
                raise ConnectionError(error.details()) from None
            if not (may_log_in and self.member.login.name and error.details() in STALE_TOKEN_ERRORS):
                raise
        async with self._login_lock:
            if self._token is token:
                await self.log_in()
        return await self.call(request, may_log_in=False)

    async def log_in(self) -> None:
        """Get a new token. If authentication is disabled, continue without one, as etcd's own client does."""
        try:
            response = await self._methods[etcdpb.AuthenticateRequest](self.member.login)
        except grpc.aio.AioRpcError as error:
            if error.details() != _AUTH_DISABLED_ERROR:
                raise
            self._token = None
        else:
            self._token = (("token", response.token),)


class EtcdConnector(Connector[Channel]):
    """Opens gRPC channels to one etcd member, and records the last connection error."""

    connection_errors = (grpc.aio.BaseError,)

    def __init__(
        self, host: str, port: int, tls: TlsContext | None, credentials: grpc.ChannelCredentials | None, config: Config
    ) -> None:
        """Set up the connector. ``tls`` configures TLS for the native engine, and ``credentials`` for grpcio, both from
        the same certificate files."""
        self.host, self.port, self.tls = host, port, tls
        self.address = format_address(host, port)
        self.server_label = f"etcd at {self.address}"
        self.connect_timeout_s = read_go_duration_s(config, "etcd.dial_timeout")
        self.version = "unknown"
        self._has_connected = False
        self.sends_natively = False
        self.connect_error = ""
        """The last connection error. Cleared when a phase begins while this member is connected."""
        self.close_tasks: set[asyncio.Task[None]] = set()
        self.login = etcdpb.AuthenticateRequest(
            name=config.text("etcd.username"), password=config.text("etcd.password")
        )
        self._credentials = credentials
        self._close_grace_s = 2 * config.number("etcd.timeout")
        self._probe_request = etcdpb.RangeRequest(key=b"ycsbpy", serializable=config.boolean("etcd.serializable_reads"))

    async def connect(self) -> Channel:
        target = f"dns:///{self.address}"
        if self._credentials is None:
            channel = Channel(self, grpc.aio.insecure_channel(target, _CHANNEL_OPTIONS))
        else:
            channel = Channel(self, grpc.aio.secure_channel(target, self._credentials, _CHANNEL_OPTIONS))
        try:
            if self.login.name:
                await channel.log_in()
            with suppress(grpc.aio.AioRpcError):  # the status may require the root user
                self.version = (await channel.call(etcdpb.StatusRequest())).version
            await self.check_serves_reads(channel)
            if self.sends_natively:
                await self.add_native_calls(channel)
        except BaseException:
            self.abort(channel)
            raise
        self._has_connected = True
        return channel

    async def add_native_calls(self, channel: Channel) -> None:
        from ycsbpy.databases.etcd.native_calls import NativeCalls  # only scenarios need it

        paths = {request: path for request, (path, _) in _GRPC_METHOD_BY_REQUEST.items() if path.startswith("KV/")}
        channel.native_calls = await NativeCalls.connect(self.host, self.port, self.tls, paths)

    async def connect_with_timeout(self) -> Channel:
        try:
            return await super().connect_with_timeout()
        except ClusterError as error:
            self.connect_error = str(error)
            raise

    async def check_serves_reads(self, channel: Channel) -> None:
        """Send a test read to the etcd member, and raise an error if it cannot serve reads.

        A status request would not be enough: a partitioned or just restarted member answers it while reads still fail.
        """
        try:
            await channel.call(self._probe_request)
        except grpc.aio.AioRpcError as error:
            if error.code() is not grpc.StatusCode.PERMISSION_DENIED:
                raise

    def abort(self, connection: Channel) -> None:
        """Close a channel in the background, after its pending calls have completed or timed out."""
        if connection.native_calls is not None:
            connection.native_calls.connection.close_when_idle()
        task = asyncio.create_task(connection.channel.close(self._close_grace_s))
        self.close_tasks.add(task)
        task.add_done_callback(self.close_tasks.discard)

    def server_label_of(self, connection: Channel) -> str:
        return connection.member.server_label

    def is_open(self, connection: Channel) -> bool:
        if connection.native_calls is not None:
            return connection.native_calls.connection.is_usable
        return connection.channel.get_state() is grpc.ChannelConnectivity.READY

    def explain_connect_error(self, error: Exception) -> str:
        if isinstance(error, grpc.aio.AioRpcError):
            error = Exception(error.details())
        has_tls = self._credentials is not None
        _, reason = explain_connection_error(
            one_line_message(error), tls=has_tls, tls_settings_hint="https:// in etcd.endpoints"
        )
        if "user name is empty" in reason:
            return "it needs a user; set etcd.username and etcd.password, or etcd.cert_file"
        return reason.partition("; perhaps")[0] if self._has_connected else reason


class MemberConnections(ConnectionSource[Channel]):
    """Distributes calls round-robin over the connections to all etcd members.

    A disconnected member is reconnected in the background, so no call waits while another member is available.
    """

    def __init__(self, connectors: Sequence[EtcdConnector]) -> None:
        super().__init__(connectors[0])
        self.connectors = connectors
        self.renewals = ReconnectTracker(_ERRORS_REQUIRING_RECONNECT)
        for connector in connectors:
            connector.reconnect_tracker = self.renewals
        self._members = {connector: SharedConnection(connector) for connector in connectors}
        self._round_robin = cycle(self._members.values())
        self._reconnect_tasks: dict[SharedConnection[Channel], asyncio.Task[None]] = {}

    def connected_members(self) -> list[EtcdConnector]:
        return [connector for connector, member in self._members.items() if member.take_idle()]

    async def find_unavailable(self) -> list[str]:
        """Describe the members that have no connection."""
        connected = self.connected_members()
        return [one.connect_error or one.server_label for one in self.connectors if one not in connected]

    async def open(self) -> None:
        """Connect to all members. Raises ``ClusterError`` if none responds."""
        results = await asyncio.gather(*(member.take() for member in self._members.values()), return_exceptions=True)
        errors = [response for response in results if isinstance(response, BaseException)]
        if len(errors) == len(results):
            raise errors[0]

    async def send_natively(self) -> None:
        """Give each channel a native connection, from now on. A member that refuses one counts as disconnected."""
        await asyncio.gather(*(self._add_native_calls(*pair) for pair in self._members.items()))

    async def _add_native_calls(self, connector: EtcdConnector, member: SharedConnection[Channel]) -> None:
        connector.sends_natively = True
        channel = member.take_idle()
        if channel is None or channel.native_calls is not None:
            return
        try:
            async with asyncio.timeout(connector.connect_timeout_s):
                await connector.add_native_calls(channel)
        except OSError:
            member.discard(channel)

    def take_idle(self) -> Channel | None:
        for _ in self._members:
            member = next(self._round_robin)
            if (channel := member.take_idle()) is not None:
                return channel
            if member not in self._reconnect_tasks and len(self._members) > 1:
                self._reconnect_tasks[member] = asyncio.create_task(self._reconnect(member))
        return None

    async def take(self) -> Channel:
        return self.take_idle() or await next(self._round_robin).take()

    async def fetch_auth_token(self, connector: EtcdConnector) -> str:
        """Return an authentication token that the member currently accepts for reads.

        The token is empty if no user is configured. Raises ``ClusterError``.
        """
        member = self._members[connector]
        if (channel := member.take_idle()) is not None:
            try:
                async with asyncio.timeout(connector.connect_timeout_s):
                    await connector.check_serves_reads(channel)
            except TimeoutError:
                current_connection_log().record_timeout(channel)
                member.discard(channel)
            except OSError, grpc.aio.AioRpcError:
                member.discard(channel)
        return (await member.take()).auth_token

    async def _reconnect(self, member: SharedConnection[Channel]) -> None:
        try:
            await member.take()
        except ClusterError:
            await asyncio.sleep(_RECONNECT_PAUSE_S)
        finally:
            del self._reconnect_tasks[member]

    def give_back(self, connection: Channel) -> None:
        pass

    def discard(self, connection: Channel, *, is_lost: bool = True) -> None:
        self._members[connection.member].discard(connection, is_lost=is_lost)

    def close(self) -> None:
        for attempt in self._reconnect_tasks.values():
            attempt.cancel()
        for member in self._members.values():
            member.close()

    async def wait_closed(self) -> None:
        await asyncio.gather(*self._reconnect_tasks.values(), return_exceptions=True)
        await asyncio.gather(*(task for connector in self._members for task in connector.close_tasks))
