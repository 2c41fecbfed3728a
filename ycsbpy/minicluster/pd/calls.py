"""What PD's gRPC calls have in common: decoding, checking the cluster id, response headers and errors.

Except for a few calls, another cluster id fails with FAILED_PRECONDITION. All responses have a header with the cluster
id. The header has an error only if there is one, because some clients treat any error field as a failure. PD reports
some errors in the header with status OK (``PdError``), and others with the status UNKNOWN (``CallError``).
"""

from __future__ import annotations

import inspect
from typing import TYPE_CHECKING, Any, Protocol

import grpc
from google.protobuf.message import DecodeError, Message

from ycsbpy.minicluster.pd.state import ErrorType, PdError
from ycsbpy.proto import pdpb_pb2 as pdpb

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.minicluster.rpc import Context, UnaryHandler


class CallError(Exception):
    """The call fails with the status UNKNOWN."""


class _ResponseMessage(Protocol):
    """Messages with a response header."""

    @property
    def header(self) -> pdpb.ResponseHeader: ...

    def SerializeToString(self) -> bytes: ...  # noqa: N802  (protobuf's name)


class CallFactory:
    """Creates byte handlers from functions that work on messages, for one cluster."""

    def __init__(self, cluster_id: int) -> None:
        self.cluster_id = cluster_id
        self.header = pdpb.ResponseHeader(cluster_id=cluster_id)

    def call[Request: Message](
        self,
        request_class: type[Request],
        response_class: Callable[[], _ResponseMessage],
        handle: Callable[[Request, Any], Awaitable[None] | None],
        *,
        any_cluster: bool = False,
    ) -> UnaryHandler:
        """Create the handler of a unary call. ``handle`` fills the response; it can be a coroutine."""

        async def handler(data: bytes, context: Context) -> bytes:
            request = await parse(request_class, data, context)
            if not any_cluster:
                await self.check_cluster(request.header.cluster_id, context)  # type: ignore[attr-defined]
            response = response_class()
            response.header.CopyFrom(self.header)
            try:
                pending = handle(request, response)
                if inspect.isawaitable(pending):
                    await pending
            except PdError as error:
                response = response_class()
                response.header.CopyFrom(self.error_header(error))
            except CallError as error:
                await context.abort(grpc.StatusCode.UNKNOWN, str(error))
            return response.SerializeToString()

        return handler

    async def check_cluster(self, cluster_id: int, context: Context) -> None:
        """Abort a call that is for another cluster."""
        if cluster_id != self.cluster_id:
            await context.abort(
                grpc.StatusCode.FAILED_PRECONDITION,
                f"mismatch cluster id, need {self.cluster_id} but got {cluster_id}",
            )

    def error_header(self, error: PdError) -> pdpb.ResponseHeader:
        """The response header for an error."""
        kind = pdpb.ErrorType.Name(int(error.kind))
        return pdpb.ResponseHeader(cluster_id=self.cluster_id, error=pdpb.Error(type=kind, message=str(error)))


async def parse[Request: Message](request_class: type[Request], data: bytes, context: Context) -> Request:
    """Decode a message. Aborts the call if the data is invalid."""
    try:
        return request_class.FromString(data)
    except DecodeError:
        await context.abort(grpc.StatusCode.INTERNAL, f"cannot decode the {request_class.DESCRIPTOR.name}")
        raise


def convert_known[Source, Converted](convert: Callable[[Source], Converted], message: Source) -> Converted:
    """Convert a message. A value that is unknown to us, for example from a newer client, becomes a ``PdError``."""
    try:
        return convert(message)
    except ValueError as error:
        raise PdError(ErrorType.UNKNOWN, f"invalid request: {error}") from None
