"""A thread-safe gRPC client for PD, TiKV's placement driver.

One ``PdClient`` serves all components of a job, and follows changes of PD's leader. Each component has its own
``InFlightPdCalls``, so that it can cancel its calls without affecting the others.

Calls raise ``ClusterError`` with a one-line message if PD is unreachable or has no cluster.
"""

import contextlib
import threading
from typing import TYPE_CHECKING, Any, Self

import grpc
from google.protobuf.message import DecodeError, Message

from ycsbpy.config.tls import explain_connection_error
from ycsbpy.errors import ClusterError, DriverError
from ycsbpy.proto import pdpb_pb2 as pdpb

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from ycsbpy.config import TikvSettings


CHANNEL_OPTIONS = (
    ("grpc.max_receive_message_length", -1),
    ("grpc.max_send_message_length", -1),
    ("grpc.use_local_subchannel_pool", 1),  # without this, channels to the same address share one connection
    ("grpc.enable_http_proxy", 0),
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 1_000),  # by default, gRPC pauses for up to two minutes
)
"""Options for the channels to PD and to stores."""

_CALL_TIMEOUT_S = 3.0
_CLOSED_MESSAGE = "the connection to PD has been closed"


class PdResponseError(ClusterError):
    """PD responded with an error. ``name`` is the error's type in ``pdpb.ErrorType``."""

    def __init__(self, method: str, name: str, message: str) -> None:
        super().__init__(f"PD responded to {method} with {name}: {message}")
        self.name = name


class UnimplementedError(ClusterError):
    """This version of PD does not implement the called method."""


class UnparsedResponse:
    """A PD response of which only the header is parsed."""

    def __init__(self, data: bytes) -> None:
        self.header = pdpb.BootstrapResponse.FromString(data).header  # this message has only a header
        self.data = data

    @classmethod
    def FromString(cls, data: bytes) -> Self:  # noqa: N802  the name that protobuf uses
        return cls(data)


class InFlightPdCalls:
    """A group of in-flight PD calls that can be cancelled together."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._running: set[Any] = set()
        self._is_cancelled = False

    def cancel(self) -> None:
        """Cancel the PD calls that were started through this object. They raise ``ClusterError``, as do all later
        calls."""
        with self._lock:
            self._is_cancelled = True
            running = list(self._running)
        for call in running:
            call.cancel()

    def run_cancellable_rpc(self, begin: Callable[[], Any]) -> Any:
        """Start a call with ``begin``, which returns a ``grpc.Future``, and wait for the result."""
        with self._lock:
            if self._is_cancelled:
                raise ClusterError(_CLOSED_MESSAGE)
            try:
                call = begin()
            except ValueError as error:  # raised by grpcio if the channel was closed
                raise ClusterError(_CLOSED_MESSAGE) from error
            self._running.add(call)
        try:
            return call.result()
        except grpc.FutureCancelledError:
            raise ClusterError(_CLOSED_MESSAGE) from None
        finally:
            with self._lock:
                self._running.discard(call)


class PdClient:
    """A client for the PD of one cluster. Raises ``DriverError`` if a certificate cannot be read."""

    def __init__(self, settings: TikvSettings) -> None:
        self._credentials = credentials(settings)
        self._lock = threading.Lock()
        self._channels: dict[str, grpc.Channel] = {}
        self._is_closed = False
        self._leader = ""
        self._endpoints = [_address_from_url(endpoint) for endpoint in settings.pd]
        self.cluster_id = 0

    def close(self) -> None:
        """Close all connections. Running and later calls fail at once."""
        with self._lock:
            channels, self._channels = list(self._channels.values()), {}
            self._is_closed = True
        for channel in channels:
            channel.close()

    def call[ResponseT: Message | UnparsedResponse](
        self,
        calls: InFlightPdCalls,
        method: str,
        request: Any,
        response_class: type[ResponseT],
        service: str = "pdpb.PD",
        seconds: float | None = None,
    ) -> ResponseT:
        """Call PD's leader. If the leader is unknown or has changed, look it up and try once more."""
        for last in (False, True):
            leader = self.find_leader(calls)
            try:
                request.header.cluster_id = self.cluster_id
                response: Any = self._call_unary_rpc(
                    calls, leader, f"/{service}/{method}", request, response_class, seconds
                )
            except grpc.RpcError as error:
                text = f"PD's leader at {leader} does not respond to {method}: {self._error_text(error)}"
                if getattr(error, "code", lambda: None)() is grpc.StatusCode.UNIMPLEMENTED:
                    raise UnimplementedError(text) from None
                self.forget_leader()
                if last:
                    raise ClusterError(text) from None
                continue
            if response.header.error.type:
                name = pdpb.ErrorType.Name(response.header.error.type)
                raise PdResponseError(method, name, response.header.error.message)
            parsed: ResponseT = response
            return parsed
        raise AssertionError

    def find_leader(self, calls: InFlightPdCalls) -> str:
        """Return the address of PD's leader, querying the members if it is not cached."""
        with self._lock:
            leader, endpoints = self._leader, list(self._endpoints)
        if leader:
            return leader
        problems = []
        for endpoint in endpoints:
            try:
                response = self._call_unary_rpc(
                    calls, endpoint, "/pdpb.PD/GetMembers", pdpb.GetMembersRequest(), pdpb.GetMembersResponse
                )
            except grpc.RpcError as error:
                problems.append(f"{endpoint}: {self._error_text(error)}")
                continue
            if self.cluster_id and response.header.cluster_id != self.cluster_id:
                raise ClusterError(f"PD at {endpoint} belongs to another cluster ({response.header.cluster_id})")
            if not response.leader.client_urls:
                problems.append(f"{endpoint}: it knows no leader")
                continue
            with self._lock:
                self.cluster_id = response.header.cluster_id
                self._leader = _address_from_url(response.leader.client_urls[0])
                known = [_address_from_url(url) for member in response.members for url in member.client_urls]
                # Try the responsive member first next time, because each unresponsive one costs time.
                self._endpoints = list(dict.fromkeys([endpoint, *endpoints, *known]))
                return self._leader
        raise ClusterError(f"no PD responds at {', '.join(endpoints)}: {'; '.join(problems)}")

    def forget_leader(self) -> None:
        """Clear the cached PD leader, so that the next call looks it up again."""
        with self._lock:
            self._leader = ""

    def _call_unary_rpc[ResponseT: Message | UnparsedResponse](
        self,
        calls: InFlightPdCalls,
        address: str,
        path: str,
        request: Message,
        response_class: type[ResponseT],
        seconds: float | None = None,
    ) -> ResponseT:
        stub: Any = self._channel(address).unary_unary(path)
        data = calls.run_cancellable_rpc(
            lambda: stub.future(request.SerializeToString(), timeout=seconds or _CALL_TIMEOUT_S)
        )
        try:
            parsed: Any = response_class.FromString(data)
        except DecodeError as error:
            raise ClusterError(f"PD at {address} sent an invalid response to {path}") from error
        response: ResponseT = parsed
        return response

    def _error_text(self, error: grpc.RpcError) -> str:
        with contextlib.suppress(AttributeError):
            address, problem = explain_connection_error(error.details() or "", tls=self._credentials is not None)
            return problem if address else f"{error.code().name}: {problem}"
        return str(error)

    def _channel(self, address: str) -> grpc.Channel:
        with self._lock:
            if self._is_closed:
                raise ClusterError(_CLOSED_MESSAGE)
            channel = self._channels.get(address)
            if channel is None:
                channel = self._channels[address] = self._new_channel(address)
        return channel

    def _new_channel(self, address: str) -> grpc.Channel:
        if self._credentials is None:
            return grpc.insecure_channel(address, CHANNEL_OPTIONS)
        return grpc.secure_channel(address, self._credentials, CHANNEL_OPTIONS)


def credentials(settings: TikvSettings) -> grpc.ChannelCredentials | None:
    """Return gRPC's TLS credentials, or ``None`` without TLS. Raises ``DriverError`` if a file cannot be read."""
    if settings.ca is None:
        return None
    return grpc.ssl_channel_credentials(read_pem(settings.ca), read_pem(settings.key), read_pem(settings.cert))


def read_pem(path: Path | None) -> bytes | None:
    """Read a PEM file, or return ``None`` without a path. Raises ``DriverError`` if the file cannot be read."""
    if path is None:
        return None
    try:
        return path.read_bytes()
    except OSError as error:
        raise DriverError(f"{path}: cannot be read: {error.strerror}") from error


def _address_from_url(url: str) -> str:
    return url.rpartition("//")[2].rstrip("/")
