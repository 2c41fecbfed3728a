"""Implements the key-value API of scenarios on etcd. A key is stored as ``TABLE:KEY``.

A transaction reads from a snapshot taken at its first read, and sends all its writes in one commit request. The commit
fails with a conflict in these cases:

- Optimistic transaction: another client has changed a key that the transaction writes.
- Pessimistic transaction: another client has changed a key that the transaction read for update. TiKV would lock such a
  key, but etcd has no key locks.
"""

from __future__ import annotations

import asyncio
import time
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.databases.common.calls import READ_OUTCOME_IF_NO_RESPONSE, WRITE_OUTCOME_IF_NO_RESPONSE
from ycsbpy.databases.etcd.catalog import MAX_TXN_REQUESTS, split_into_transactions
from ycsbpy.databases.etcd.members import Channel
from ycsbpy.drivers.access import WRITE_CONFLICT, AccessError, AutoCommitKeyValueApi, unsupported_call_error
from ycsbpy.drivers.buffered_transaction import (
    BufferedTransaction,
    validate_and_sort_key_values,
    validate_and_sort_keys,
    write_conflict_error,
)
from ycsbpy.drivers.leader_reads import must_read_from_leader
from ycsbpy.drivers.rowcodec import table_range
from ycsbpy.ops import Outcome, Result
from ycsbpy.proto.etcdpb_pb2 import (
    Compare,
    DeleteRangeRequest,
    LeaseGrantRequest,
    PutRequest,
    RangeRequest,
    RequestOp,
    TxnRequest,
)

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence

    from ycsbpy.config import Config
    from ycsbpy.databases.common.calls import DatabaseCallRunner
    from ycsbpy.databases.etcd.members import MemberConnections
    from ycsbpy.drivers.access import Pair, Transaction

_LEASE_REUSE_S = 1
"""How long an etcd lease is reused for further puts with the same TTL. The lease is granted for the TTL plus this time,
so that no key expires early."""
_MAX_SCAN_LIMIT = 2**62
_REVISION_COMPACTED_MESSAGE = "etcdserver: mvcc: required revision has been compacted"
_ADVICE_BY_ERROR = {
    "etcdserver: too many operations in txn request": "write or lock fewer keys at once, or raise etcd's --max-txn-ops",
    "etcdserver: request is too large": "write less at once, or raise etcd's --max-request-bytes",
}


class _Lease(NamedTuple):
    id: int
    reusable_until: float


class _ReadResponse(NamedTuple):
    """The response to a read. ``records_by_key`` maps each key to etcd's ``KeyValue``, in response order."""

    revision: int
    records_by_key: dict[bytes, Any]

    @property
    def values(self) -> dict[bytes, bytes]:
        return {key: pair.value for key, pair in self.records_by_key.items()}


class _TableClient:
    """Builds and sends the etcd requests for one table. Revision 0 means the latest revision."""

    def __init__(self, calls: DatabaseCallRunner, members: MemberConnections, name: str) -> None:
        self._calls, self._members = calls, members
        self.prefix, self._end = table_range(name, b"")

    async def send_request(self, outcome_if_no_response: Outcome, request: object) -> Any:
        """Send one request and return the response. Raises ``AccessError``."""
        response = await self._calls.run(self._members, outcome_if_no_response, Channel.call, request)
        if not isinstance(response, Result):
            return response
        if response.detail == _REVISION_COMPACTED_MESSAGE:  # another attempt gets a new snapshot
            raise AccessError(Outcome.FAILED, WRITE_CONFLICT, response.detail)
        advice = _ADVICE_BY_ERROR.get(response.detail)
        raise AccessError(
            response.outcome, response.error, f"{response.detail}; {advice}" if advice else response.detail
        )

    async def read(self, keys: Sequence[bytes], revision: int, *, may_be_stale: bool = False) -> _ReadResponse:
        """Read all keys at the same revision, even if that takes several requests."""
        stored: dict[bytes, Any] = {}
        for first in range(0, len(keys), MAX_TXN_REQUESTS):
            requests = [
                RangeRequest(key=self.prefix + key, revision=revision, serializable=may_be_stale and not first)
                for key in keys[first : first + MAX_TXN_REQUESTS]
            ]
            if len(requests) == 1:
                response = await self.send_request(READ_OUTCOME_IF_NO_RESPONSE, requests[0])
                stored |= self._records_by_unprefixed_key(response.kvs)
            else:
                response = await self.send_request(
                    READ_OUTCOME_IF_NO_RESPONSE, TxnRequest(success=[RequestOp(range=each) for each in requests])
                )
                stored |= self._records_by_unprefixed_key(
                    pair for each in response.responses for pair in each.range.kvs
                )
            revision = revision or response.header.revision
        return _ReadResponse(revision, stored)

    async def scan(self, start: bytes, end: bytes, count: int, *, reverse: bool, **options: Any) -> _ReadResponse:
        """Read up to ``count`` keys of a range. ``options`` are further fields of the ``RangeRequest``."""
        if count <= 0 or (end and start >= end):  # to etcd, 0 means no limit
            return _ReadResponse(options.get("revision", 0), {})
        request = RangeRequest(
            key=self.prefix + start,
            range_end=self.prefix + end if end else self._end,
            limit=min(count, _MAX_SCAN_LIMIT),
            sort_order=RangeRequest.DESCEND if reverse else RangeRequest.NONE,
            **options,
        )
        response = await self.send_request(READ_OUTCOME_IF_NO_RESPONSE, request)
        return _ReadResponse(
            request.revision or response.header.revision, self._records_by_unprefixed_key(response.kvs)
        )

    def build_put_or_delete(self, key: bytes, value: bytes | None, lease: int = 0) -> RequestOp:
        """Build a put request, or a delete request if ``value`` is ``None``."""
        if value is None:
            return RequestOp(delete_range=DeleteRangeRequest(key=self.prefix + key))
        return RequestOp(put=PutRequest(key=self.prefix + key, value=value, lease=lease))

    def build_revision_condition(self, key: bytes, revision: int) -> Compare:
        """Build the condition that ``key`` was last written at ``revision``. With revision 0, the key must be
        absent."""
        return Compare(key=self.prefix + key, target=Compare.MOD, mod_revision=revision)

    def _records_by_unprefixed_key(self, pairs: Iterable[Any]) -> dict[bytes, Any]:
        return {pair.key[len(self.prefix) :]: pair for pair in pairs}


class EtcdKeyValueApi(AutoCommitKeyValueApi):
    """A scenario's key-value access to one etcd table. Supports both transactions and raw calls."""

    def __init__(
        self, calls: DatabaseCallRunner, members: MemberConnections, config: Config, table: str, *, atomic: bool
    ) -> None:
        super().__init__(calls.timeout_s)
        self.call_seconds = calls.timeout_s
        """The timeout for all attempts of a transaction, used instead of ``tikv.timeout``."""
        self._table = _TableClient(calls, members, table)
        self._atomic = atomic
        self._is_raw = config.text("tikv.type") == "raw"
        self._allows_stale_reads = config.boolean("etcd.serializable_reads")
        self._leases: dict[int, _Lease] = {}
        """The etcd lease that new puts reuse, for each TTL in seconds."""

    @property
    def _uses_serializable_reads(self) -> bool:
        return self._allows_stale_reads and not must_read_from_leader()

    def begin(self, *, pessimistic: bool = False) -> Transaction:
        return _Transaction(self._table, pessimistic=pessimistic)

    async def get(self, key: bytes, *, for_update: bool = False) -> bytes | None:
        validate_and_sort_keys([key])
        request = RangeRequest(key=self._table.prefix + key, serializable=self._uses_serializable_reads)
        found = (await self._table.send_request(READ_OUTCOME_IF_NO_RESPONSE, request)).kvs
        return found[0].value if found else None

    async def get_many(self, keys: Iterable[bytes], *, for_update: bool = False) -> dict[bytes, bytes]:
        return (
            await self._table.read(validate_and_sort_keys(keys), 0, may_be_stale=self._uses_serializable_reads)
        ).values

    async def scan(
        self, start: bytes, end: bytes, count: int, *, reverse: bool = False, keys_only: bool = False
    ) -> list[Pair]:
        found = await self._table.scan(
            start, end, count, reverse=reverse, keys_only=keys_only, serializable=self._uses_serializable_reads
        )
        return list(found.values.items())

    async def put(self, key: bytes, value: bytes, *, ttl: int | None = None) -> None:
        """Write one key without a transaction, which etcd runs more slowly."""
        validate_and_sort_key_values({key: value})
        request = PutRequest(key=self._table.prefix + key, value=value, lease=await self._lease_id_for(ttl))
        await self._table.send_request(WRITE_OUTCOME_IF_NO_RESPONSE, request)

    async def put_many(self, pairs: Mapping[bytes, bytes], *, ttl: int | None = None) -> None:
        values = validate_and_sort_key_values(pairs)
        lease = await self._lease_id_for(ttl)
        await self._write([self._table.build_put_or_delete(key, value, lease) for key, value in values.items()])

    async def delete_many(self, keys: Iterable[bytes]) -> None:
        await self._write([self._table.build_put_or_delete(key, None) for key in validate_and_sort_keys(keys)])

    async def compare_and_swap(
        self, key: bytes, expected: bytes | None, value: bytes, *, ttl: int | None = None
    ) -> tuple[bool, bytes | None]:
        if not self._atomic:
            raise unsupported_call_error("atomic")
        table = self._table
        validate_and_sort_key_values({key: value})
        condition = table.build_revision_condition(key, 0)
        if expected is not None:
            condition = Compare(key=table.prefix + key, target=Compare.VALUE, value=expected)
        write = table.build_put_or_delete(key, value, await self._lease_id_for(ttl))
        read = RequestOp(range=RangeRequest(key=table.prefix + key))
        response = await table.send_request(
            WRITE_OUTCOME_IF_NO_RESPONSE, TxnRequest(compare=[condition], success=[write], failure=[read])
        )
        if response.succeeded:
            return True, expected
        return False, next((pair.value for pair in response.responses[0].range.kvs), None)

    async def _write(self, writes: Sequence[RequestOp]) -> None:
        """Send puts and deletes atomically, in one etcd transaction.

        In non-transactional mode, a large batch is split into several transactions instead. The user selects that mode
        with the setting ``tikv.type=raw``, which etcd shares with TiKV.
        """
        parts = split_into_transactions(writes) if self._is_raw or not writes else [writes]
        for number, part in enumerate(parts):
            try:
                await self._table.send_request(WRITE_OUTCOME_IF_NO_RESPONSE, TxnRequest(success=part))
            except AccessError as error:
                outcome = Outcome.UNKNOWN if number else error.result.outcome
                raise AccessError(outcome, error.result.error, error.result.detail) from None

    async def _lease_id_for(self, ttl: int | None) -> int:
        """Return the ID of a lease for a put with this TTL, or 0 if there is no TTL."""
        if not ttl:
            return 0
        if ttl < 0:
            raise ValueError(f"ttl must be 0 or more, not {ttl}")
        now = time.monotonic()
        if ttl in self._leases and now < self._leases[ttl].reusable_until:
            return self._leases[ttl].id
        # It writes no key.
        granted = await self._table.send_request(
            READ_OUTCOME_IF_NO_RESPONSE, LeaseGrantRequest(ttl=ttl + _LEASE_REUSE_S)
        )
        self._leases = {seconds: lease for seconds, lease in self._leases.items() if now < lease.reusable_until}
        self._leases[ttl] = _Lease(granted.id, now + _LEASE_REUSE_S)
        return self._leases[ttl].id


class _Transaction(BufferedTransaction):
    def __init__(self, table: _TableClient, *, pessimistic: bool) -> None:
        super().__init__(pessimistic=pessimistic)
        self._table = table
        self._revision = 0
        self._first_read_lock = asyncio.Lock()
        self._mod_revisions: dict[bytes, int] = {}
        """The ``mod_revision`` of each key read so far, or 0 for a missing key. The commit compares these revisions to
        detect conflicts."""

    async def _read_at_snapshot(self, read: Callable[[int], Awaitable[_ReadResponse]]) -> dict[bytes, bytes]:
        """Read from the transaction's snapshot, and return the values by key.

        ``read`` is a callback that reads at a given etcd revision. The transaction's first read establishes the
        snapshot, so concurrent reads wait until that read has finished.
        """
        found = None
        async with self._first_read_lock:
            if not self._revision:
                found = await read(0)
                self._revision = found.revision
        found = found or await read(self._revision)
        self._mod_revisions |= {key: pair.mod_revision for key, pair in found.records_by_key.items()}
        return found.values

    async def _read(self, keys: Sequence[bytes]) -> dict[bytes, bytes]:
        values = await self._read_at_snapshot(lambda revision: self._table.read(keys, revision))
        self._mod_revisions |= {key: 0 for key in keys if key not in values}
        return values

    async def _scan(self, start: bytes, end: bytes, count: int, *, reverse: bool, keys_only: bool) -> list[Pair]:
        def scan(revision: int) -> Awaitable[_ReadResponse]:
            return self._table.scan(start, end, count, reverse=reverse, keys_only=keys_only, revision=revision)

        return list((await self._read_at_snapshot(scan)).items())

    async def _commit(self) -> None:
        """Commit the buffered writes, or raise a write conflict.

        There is a conflict if another client has changed one of these keys since the transaction's first read:

        - In a pessimistic transaction: the keys that were read for update.
        - In an optimistic transaction: the keys to be written.

        A transaction that has read nothing never conflicts.
        """
        compared = sorted(self._locked if self._pessimistic or not self._revision else self._writes)
        if not compared and not self._writes:
            return
        await self._read([key for key in compared if key not in self._mod_revisions])
        request = TxnRequest(
            compare=[self._table.build_revision_condition(key, self._mod_revisions[key]) for key in compared],
            success=[self._table.build_put_or_delete(key, value) for key, value in self._writes.items()],
        )
        if not (
            await self._table.send_request(
                WRITE_OUTCOME_IF_NO_RESPONSE if self._writes else READ_OUTCOME_IF_NO_RESPONSE, request
            )
        ).succeeded:
            raise write_conflict_error()
