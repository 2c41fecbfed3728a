"""Sends a scenario's requests to an etcd member on a native connection, for a fraction of grpcio's CPU time."""

from typing import TYPE_CHECKING, Any, Self

import grpc

from ycsbpy._native.channels import GrpcMethod, GrpcRequest, NativeGrpcConnection
from ycsbpy.databases.common.login_socket import LoginSocket
from ycsbpy.databases.common.settings import format_address
from ycsbpy.drivers.engine_adapter import UnsupportedByNativeEngineError

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.databases.common.tls import TlsContext

type Metadata = tuple[tuple[str, str], ...] | None

_STATUS_CODES = {code.value[0]: code for code in grpc.StatusCode}


class NativeCalls:
    """A native connection to one member. Its requests raise the same errors as those of grpcio.

    ``paths`` has the gRPC method of each type of request that it takes, such as ``KV/Range``.
    """

    def __init__(self, connection: NativeGrpcConnection, paths: Mapping[type, str], *, is_secure: bool) -> None:
        self.connection = connection
        self._paths = paths
        self._is_secure = is_secure
        self._metadata: Metadata = None
        self._methods = self._encode_headers()

    @classmethod
    async def connect(cls, host: str, port: int, tls: TlsContext | None, paths: Mapping[type, str]) -> Self | None:
        """Connect to a member, or return ``None`` if it needs TLS that the engine lacks. Raises ``OSError``."""
        wire = LoginSocket()
        try:
            await wire.connect((host, port))
            if tls is not None:
                await wire.start_tls(tls, host, http2=True)
            connection = NativeGrpcConnection(wire.native_socket, wire.fd, format_address(host, port), _status_error)
        except UnsupportedByNativeEngineError:
            wire.close()
            return None
        except BaseException:
            wire.close()
            raise
        return cls(connection, paths, is_secure=tls is not None)

    def try_send(self, request: Any, metadata: Metadata) -> GrpcRequest | None:
        """Send a request, or return ``None`` if grpcio has to, for example because all streams are in use."""
        if metadata is not self._metadata:
            self._metadata = metadata
            self._methods = self._encode_headers()
        method = self._methods.get(type(request))
        return None if method is None else self.connection.try_send(method, request.SerializeToString())

    def _encode_headers(self) -> dict[type, GrpcMethod]:
        authority = self.connection.server.encode()
        token = dict(self._metadata or ()).get("token", "").encode()
        return {
            request: GrpcMethod(f"/etcdserverpb.{path}".encode(), authority, self._is_secure, token)
            for request, path in self._paths.items()
        }


def _status_error(code: int, message: str) -> grpc.aio.AioRpcError:
    return grpc.aio.AioRpcError(_STATUS_CODES[code], grpc.aio.Metadata(), grpc.aio.Metadata(), message)
