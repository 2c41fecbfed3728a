"""gRPC servers without generated code: handlers are registered by method path and work on bytes.

This is necessary because the services are called ``pdpb.PD`` and ``tikvpb.Tikv``, but our protobuf packages have other
names.
"""

import os
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from typing import Any

# Keep gRPC's C core from writing to stderr, which can be the user's terminal.
os.environ.setdefault("GRPC_VERBOSITY", "NONE")

import grpc
from grpc import aio

Context = aio.ServicerContext[bytes, bytes]
UnaryHandler = Callable[[bytes, Context], Awaitable[bytes]]
StreamHandler = Callable[[AsyncIterator[bytes], Context], Awaitable[None]]

_MAX_PENDING_CALLS = 1_000_000
_MAX_PENDING_S = 3600
MESSAGE_BYTES = 256 << 20
"""Maximum size of a message that a server accepts. TiKV has no limit; clients send much smaller ones."""

SERVING = b"\x08\x01"  # HealthCheckResponse{status: SERVING}


class Router(grpc.GenericRpcHandler):
    """Finds the handler for a method path. Unknown methods get UNIMPLEMENTED with the message of a grpc-go server."""

    def __init__(self, unary: Mapping[str, UnaryHandler], streams: Mapping[str, StreamHandler] | None = None) -> None:
        self._handlers: dict[str, grpc.RpcMethodHandler[bytes, bytes]] = {}
        for path, handler in unary.items():
            self._handlers[path] = grpc.unary_unary_rpc_method_handler(handler)
        for path, stream in (streams or {}).items():
            self._handlers[path] = grpc.stream_stream_rpc_method_handler(stream)
        self._services = {path.split("/")[1] for path in self._handlers}

    def service(self, handler_call_details: grpc.HandlerCallDetails) -> grpc.RpcMethodHandler[bytes, bytes]:
        """Return the handler of a call. It is never ``None``."""
        path = handler_call_details.method
        handler = self._handlers.get(path)
        if handler is not None:
            return handler
        service, _, method = path.removeprefix("/").rpartition("/")
        service_exists = service in self._services
        text = f"unknown method {method} for service {service}" if service_exists else f"unknown service {service}"

        async def abort(_requests: Any, context: Context) -> None:
            await context.abort(grpc.StatusCode.UNIMPLEMENTED, text)

        return grpc.stream_stream_rpc_method_handler(abort)


def health_routes() -> dict[str, UnaryHandler]:
    """``grpc.health.v1.Health/Check``, with which clients check whether the server is alive."""

    async def check(_request: bytes, _context: Context) -> bytes:
        return SERVING

    return {"/grpc.health.v1.Health/Check": check}


def server_options() -> list[tuple[str, int]]:
    """TiKV's options for its gRPC server, and a timeout for clients that never complete the handshake.

    The server pings after 10 s of silence and closes the connection if there is no response within 3 s. Clients can
    ping as often as they like. Without ``so_reuseport=0``, two servers could share a port without noticing.
    """
    return [
        ("grpc.so_reuseport", 0),
        ("grpc.max_receive_message_length", MESSAGE_BYTES),
        # By default, gRPC cancels calls at random when more than 1,000 are queued, and each that has waited for 30 s.
        ("grpc.server.max_pending_requests", _MAX_PENDING_CALLS),
        ("grpc.server.max_pending_requests_hard_limit", _MAX_PENDING_CALLS),
        ("grpc.server_max_unrequested_time_in_server", _MAX_PENDING_S),
        ("grpc.max_send_message_length", -1),
        ("grpc.max_concurrent_streams", 1024),
        ("grpc.keepalive_time_ms", 10_000),
        ("grpc.keepalive_timeout_ms", 3_000),
        ("grpc.keepalive_permit_without_calls", 1),
        ("grpc.http2.max_ping_strikes", 0),
        ("grpc.http2.max_pings_without_data", 0),
        ("grpc.server_handshake_timeout_ms", 10_000),
    ]


def channel_options() -> list[tuple[str, int]]:
    """Options for clients: separate connections, no message limit, and fast reconnects after a restart of the
    server."""
    return [
        ("grpc.use_local_subchannel_pool", 1),
        ("grpc.max_receive_message_length", -1),
        ("grpc.max_send_message_length", -1),
        ("grpc.initial_reconnect_backoff_ms", 100),
        ("grpc.min_reconnect_backoff_ms", 100),
        ("grpc.max_reconnect_backoff_ms", 1_000),
        ("grpc.enable_http_proxy", 0),
    ]
