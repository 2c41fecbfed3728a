"""Manages tables and their metadata in etcd.

A table consists of the keys that begin with ``TABLE:``. A metadata entry has the key ``ycsbpy.tables:TABLE:NAME``.
"""

from functools import partial
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.common.records import from_json
from ycsbpy.databases.etcd.checks import check_not_pd, check_writable, metadata_prefix, send_ignoring_permission_error
from ycsbpy.drivers.catalog import Catalog
from ycsbpy.drivers.rowcodec import table_prefix
from ycsbpy.proto.etcdpb_pb2 import DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence

    from google.protobuf.message import Message

    from ycsbpy.config import Config
    from ycsbpy.drivers.catalog import Selection
    from ycsbpy.ops import Row


MAX_TXN_REQUESTS = 127
"""The maximum number of requests that ycsbpy puts into one etcd transaction.

etcd's default limit is 128. Batch updates wrap each put in a sub-transaction, and that nesting level uses up one of the
128.
"""
MAX_TXN_BYTES = 1_400_000
"""The maximum size of one transaction. By default, etcd rejects requests above 1.5 MiB."""
_KEYS_PER_PAGE = 5000
_COMPACTION_ADVICE = "etcd keeps the old revisions; etcdctl compact and etcdctl defrag free their space"


class EtcdCatalog(Catalog):
    """Manages the benchmark's tables and their metadata in etcd."""

    def __init__(self, send: Callable[[object], Awaitable[Any]], config: Config) -> None:
        self._send = send
        self._config = config

    async def notes(self, table: str) -> dict[str, str]:
        """Return all metadata entries that ycsbpy has stored for a table, by name."""
        prefix = metadata_prefix(table)
        response = await send_ignoring_permission_error(
            self._send, RangeRequest(key=prefix, range_end=_prefix_range_end(prefix))
        )
        if response is None:  # `check_job_allowed` warns about the missing permission
            return {}
        return {_decode_utf8(pair.key[len(prefix) :]): _decode_utf8(pair.value) for pair in response.kvs}

    async def write_note(self, table: str, name: str, text: str) -> None:
        """Store one named metadata entry for a table."""
        await self._send(PutRequest(key=metadata_prefix(table) + name.encode(), value=text.encode()))

    async def delete_note(self, table: str, name: str) -> None:
        """Delete one of a table's metadata entries."""
        await self._send(DeleteRangeRequest(key=metadata_prefix(table) + name.encode()))

    async def is_empty(self, table: str) -> bool:
        prefix = table_prefix(table)
        return not (
            await self._send(RangeRequest(key=prefix, range_end=_prefix_range_end(prefix), limit=1, keys_only=True))
        ).kvs

    async def create(self, table: str) -> None:
        await check_not_pd(self._send, self._config)

    async def drop(self, table: str, selection: Selection) -> Sequence[str]:
        prefix, has_deleted = table_prefix(table), False
        start, end = prefix + selection.start, _prefix_range_end(prefix + selection.start)
        await check_writable(self._send, table, start)
        while page := (
            await self._send(RangeRequest(key=start, range_end=end, limit=_KEYS_PER_PAGE, keys_only=True))
        ).kvs:
            chosen = await selection.choose(
                [pair.key[len(prefix) :] for pair in page], partial(self._read_rows, prefix)
            )
            start = page[-1].key + b"\0"
            if len(chosen) == len(page):
                await self._send(DeleteRangeRequest(key=page[0].key, range_end=start))
            else:
                await self._send_in_transactions(
                    [RequestOp(delete_range=DeleteRangeRequest(key=prefix + key)) for key in chosen]
                )
            has_deleted = has_deleted or bool(chosen)
        return [_COMPACTION_ADVICE] if has_deleted else []

    async def _read_rows(self, prefix: bytes, keys: Sequence[bytes]) -> Mapping[bytes, Row | None]:
        responses = await self._send_in_transactions([RequestOp(range=RangeRequest(key=prefix + key)) for key in keys])
        pairs = (pair for response in responses for pair in response.range.kvs)
        return {pair.key[len(prefix) :]: from_json(pair.value) for pair in pairs}

    async def _send_in_transactions(self, requests: Sequence[RequestOp]) -> list[Any]:
        responses: list[Any] = []
        for at in range(0, len(requests), MAX_TXN_REQUESTS):
            responses += (await self._send(TxnRequest(success=requests[at : at + MAX_TXN_REQUESTS]))).responses
        return responses


def split_into_transactions[Request: Message](requests: Sequence[Request]) -> Iterator[list[Request]]:
    """Split a batch into parts that each fit in one transaction."""
    part: list[Request] = []
    size = 0
    for request in requests:
        if part and (len(part) == MAX_TXN_REQUESTS or size + request.ByteSize() > MAX_TXN_BYTES):
            yield part
            part, size = [], 0
        part.append(request)
        size += request.ByteSize()
    if part:
        yield part


def _prefix_range_end(prefix: bytes) -> bytes:
    """Return the exclusive end of the key range for ``prefix``, which must end with a colon."""
    return prefix[:-1] + b";"


def _decode_utf8(data: bytes) -> str:
    return data.decode(errors="replace")
