"""Checks the etcd server and the user's permissions before a job's first write."""

from typing import TYPE_CHECKING, Any

import grpc

from ycsbpy.config.values import printable
from ycsbpy.drivers.force import refuse_unless_forced
from ycsbpy.drivers.rowcodec import record_key, table_prefix
from ycsbpy.errors import ClusterError, NotSupportedError
from ycsbpy.proto.etcdpb_pb2 import PutRequest, RangeRequest, RequestOp, TxnRequest
from ycsbpy.wording import format_command

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.config import Config
    from ycsbpy.drivers.database import JobToValidate
    from ycsbpy.measure.problems import Problem

    SendRequest = Callable[[object], Awaitable[Any]]

_PD_CLUSTER_ID_KEY = b"/pd/cluster_id"


def metadata_prefix(table: str) -> bytes:
    return b"ycsbpy.tables:" + table_prefix(table)


async def send_ignoring_permission_error(send: SendRequest, request: object) -> Any:
    """Send a request and return the response, or ``None`` if permission is denied."""
    try:
        return await send(request)
    except ClusterError as error:
        cause = error.__cause__
        if isinstance(cause, grpc.aio.AioRpcError) and cause.code() is grpc.StatusCode.PERMISSION_DENIED:
            return None
        raise


async def check_job_allowed(send: SendRequest, intent: JobToValidate) -> None:
    """Raise ``UsageError`` if the etcd user lacks a permission that the job needs.

    Also reject writes if the server is really TiKV's placement driver (PD), which embeds etcd and uses the same port.
    """
    config, table = intent.config, intent.table
    key = record_key(table, config.text("keyprefix").encode(errors="surrogateescape") + b"0")
    if intent.writes_data:
        if overridden := await check_not_pd(send, config):
            intent.warn(overridden.text)
        await check_writable(send, table, key)
    if await send_ignoring_permission_error(send, RangeRequest(key=key, keys_only=True)) is None:
        raise _permission_error("read", table)
    prefix = metadata_prefix(table)
    if (
        not config.boolean("ignoremanifest")
        and await send_ignoring_permission_error(send, RangeRequest(key=prefix)) is None
    ):
        intent.warn(
            f"the user may not read the prefix {printable(prefix.decode(errors='replace'))}, so the table has no "
            "manifest, and commands do not notice each other"
        )


async def check_not_pd(send: SendRequest, config: Config) -> Problem | None:
    """Refuse writes to the PD of a TiKV cluster. With ``--force``, return a warning instead.

    PD embeds etcd and has the same default port. A load could fill PD's storage, which stops the TiKV cluster.
    """
    response = await send_ignoring_permission_error(send, RangeRequest(key=_PD_CLUSTER_ID_KEY, keys_only=True))
    if response is None or not response.kvs:
        return None
    danger = "etcd.endpoints names the PD of a TiKV cluster, and writes would harm it"
    return refuse_unless_forced(config, danger, "name another etcd")


async def check_writable(send: SendRequest, table: str, key: bytes) -> None:
    """Raise an error if the user may not write ``key``.

    To test this without writing, a put is sent in a transaction branch that never runs. etcd still checks the put's
    permission.
    """
    try:
        response = await send_ignoring_permission_error(send, TxnRequest(failure=[RequestOp(put=PutRequest(key=key))]))
    except ClusterError:  # a full etcd can still delete; other errors will show in the operations
        return
    if response is None:
        raise _permission_error("readwrite", table)


def _permission_error(permission: str, table: str) -> NotSupportedError:
    grant = format_command("etcdctl", "role", "grant-permission", "ROLE", "--prefix", permission, f"{table}:")
    return NotSupportedError(f"the etcd user lacks a permission on the table: {grant}")
