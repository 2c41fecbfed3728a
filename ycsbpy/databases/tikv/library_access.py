"""Adapts a TiKV client library to the ``KeyValueApi`` interface, adding table prefixes, timeouts and error conversion.

Keys passed to a library include the table prefix. When a library gives up retrying, it raises ``CallFailed``, which
lists each attempt's error. A ``deadline`` is a time on the event loop's clock.
"""

import asyncio
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING, Protocol

from ycsbpy.databases.tikv.client.errors import Failure, WriteOutcome, result_from_failures
from ycsbpy.databases.tikv.client.region_client import CallFailed
from ycsbpy.drivers.access import (
    CONFLICT_ERRORS,
    AccessError,
    AutoCommitKeyValueApi,
    KeyValueApi,
    Pair,
    Transaction,
    require_bytes,
    unsupported_call_error,
)
from ycsbpy.drivers.rowcodec import table_range
from ycsbpy.ops import Outcome

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Container, Iterable, Mapping, Sequence


_REGION_INDEPENDENT_ERRORS = frozenset({"ttl_not_enabled", "invalid_cf", "api_version_not_matched", "invalid_key_mode"})


class RawKvClientProtocol(Protocol):
    async def get(self, key: bytes, deadline: float) -> bytes | None: ...
    async def get_many(self, keys: Iterable[bytes], deadline: float) -> dict[bytes, bytes]: ...
    async def scan(
        self, start: bytes, end: bytes, count: int, deadline: float, *, reverse: bool, keys_only: bool
    ) -> list[Pair]: ...
    async def put(self, key: bytes, value: bytes, deadline: float, *, ttl: int | None, atomic: bool) -> None: ...
    async def put_many(
        self, pairs: Mapping[bytes, bytes], deadline: float, *, ttl: int | None, atomic: bool
    ) -> None: ...
    async def delete(self, key: bytes, deadline: float, *, atomic: bool) -> None: ...
    async def delete_many(self, keys: Iterable[bytes], deadline: float, *, atomic: bool) -> None: ...
    async def compare_and_swap(
        self, key: bytes, expected: bytes | None, value: bytes, deadline: float, *, ttl: int | None
    ) -> tuple[bool, bytes | None]: ...


class TikvTransactionProtocol(Protocol):
    async def get(self, key: bytes) -> bytes | None: ...
    async def get_for_update(self, key: bytes) -> bytes | None: ...
    async def get_many(self, keys: Iterable[bytes]) -> dict[bytes, bytes]: ...
    async def get_many_for_update(self, keys: Iterable[bytes]) -> dict[bytes, bytes]: ...
    async def scan(self, start: bytes, end: bytes, count: int, *, reverse: bool, keys_only: bool) -> list[Pair]: ...
    async def commit(self) -> None: ...

    # These methods may be synchronous.
    def put(self, key: bytes, value: bytes) -> Awaitable[None] | None: ...
    def delete(self, key: bytes) -> Awaitable[None] | None: ...
    def rollback(self) -> Awaitable[None] | None: ...


class TxnClientProtocol(Protocol):
    async def begin(self, deadline: float, *, is_pessimistic: bool, is_latest: bool) -> TikvTransactionProtocol:
        """Begin a transaction. With ``is_latest``, it only reads the latest values, and needs no timestamp."""


class _TableKeyPrefixer:
    """Adds and removes a table's key prefix."""

    def __init__(self, name: str) -> None:
        self.prefix, self._end = table_range(name, b"")

    def prefixed_keys(self, keys: Iterable[bytes]) -> list[bytes]:
        return [self.prefix + key for key in keys]

    def prefixed_range(self, start: bytes, end: bytes) -> tuple[bytes, bytes]:
        return self.prefix + start, self.prefix + end if end else self._end

    def strip_prefix(self, pairs: Iterable[Pair]) -> list[Pair]:
        return [(key[len(self.prefix) :], value) for key, value in pairs]


class RawKeyValueApi(KeyValueApi):
    """Key-value access to one table through TiKV's raw API."""

    def __init__(self, library: RawKvClientProtocol, table: str, seconds: float, *, atomic: bool) -> None:
        self._library = library
        self._table = _TableKeyPrefixer(table)
        self._seconds = seconds
        self._atomic = atomic

    def _deadline(self) -> float:
        return asyncio.get_running_loop().time() + self._seconds

    async def get(self, key: bytes, *, for_update: bool = False) -> bytes | None:
        return await _await_and_convert_error(self._library.get(self._table.prefix + key, self._deadline()))

    async def get_many(self, keys: Iterable[bytes], *, for_update: bool = False) -> dict[bytes, bytes]:
        found = await _await_and_convert_error(
            self._library.get_many(self._table.prefixed_keys(keys), self._deadline())
        )
        return dict(self._table.strip_prefix(found.items()))

    async def scan(
        self, start: bytes, end: bytes, count: int, *, reverse: bool = False, keys_only: bool = False
    ) -> list[Pair]:
        start, end = self._table.prefixed_range(start, end)
        if count < 1 or start >= end:
            return []
        scan = self._library.scan(start, end, count, self._deadline(), reverse=reverse, keys_only=keys_only)
        return self._table.strip_prefix(await _await_and_convert_error(scan))

    async def put(self, key: bytes, value: bytes, *, ttl: int | None = None) -> None:
        put = self._library.put(
            self._table.prefix + key, require_bytes(value, "value"), self._deadline(), ttl=ttl, atomic=self._atomic
        )
        await _await_and_convert_error(put, write=True)

    async def put_many(self, pairs: Mapping[bytes, bytes], *, ttl: int | None = None) -> None:
        whole = {self._table.prefix + key: require_bytes(value, "value") for key, value in pairs.items()}
        await _await_batch_write(self._library.put_many(whole, self._deadline(), ttl=ttl, atomic=self._atomic))

    async def delete(self, key: bytes) -> None:
        await _await_and_convert_error(
            self._library.delete(self._table.prefix + key, self._deadline(), atomic=self._atomic), write=True
        )

    async def delete_many(self, keys: Iterable[bytes]) -> None:
        await _await_batch_write(
            self._library.delete_many(self._table.prefixed_keys(keys), self._deadline(), atomic=self._atomic)
        )

    async def compare_and_swap(
        self, key: bytes, expected: bytes | None, value: bytes, *, ttl: int | None = None
    ) -> tuple[bool, bytes | None]:
        if not self._atomic:
            raise unsupported_call_error("atomic")
        whole = self._table.prefix + key
        swap = self._library.compare_and_swap(whole, expected, require_bytes(value, "value"), self._deadline(), ttl=ttl)
        return await _await_and_convert_error(swap, write=True)

    def begin(self, *, pessimistic: bool = False) -> Transaction:
        raise unsupported_call_error("begin")


class TxnKeyValueApi(AutoCommitKeyValueApi):
    """Key-value access to one table through TiKV's transactional API."""

    def __init__(
        self,
        library: TxnClientProtocol,
        table: str,
        seconds: float,
        *,
        read_timestamps: bool,
        conflicts: Container[str] = CONFLICT_ERRORS,
    ) -> None:
        """Set up access to ``table``. ``conflicts`` names the errors after which a transaction can be retried."""
        super().__init__(seconds)
        self.table = _TableKeyPrefixer(table)
        self.conflicts = conflicts
        self._library = library
        self._read_timestamps = read_timestamps

    def begin(self, *, pessimistic: bool = False) -> Transaction:
        return _Transaction(self, is_pessimistic=pessimistic)

    def _begin_read_transaction(self) -> Transaction:
        return _Transaction(self, is_latest=not self._read_timestamps)

    async def begin_tikv_transaction(self, *, is_pessimistic: bool, is_latest: bool) -> TikvTransactionProtocol:
        deadline = asyncio.get_running_loop().time() + self._retry_timeout_s
        return await self._library.begin(deadline, is_pessimistic=is_pessimistic, is_latest=is_latest)


class _Transaction(Transaction):
    """Wraps a client library's transaction for use on one table. The transaction begins on first use, and concurrent
    calls are serialised."""

    def __init__(self, access: TxnKeyValueApi, *, is_pessimistic: bool = False, is_latest: bool = False) -> None:
        self._access = access
        self._table = access.table
        self._is_pessimistic = is_pessimistic
        self._is_latest = is_latest
        self._lock = asyncio.Lock()
        self._inner: TikvTransactionProtocol | None = None
        self._has_ended = False

    @asynccontextmanager
    async def _use_transaction_exclusively(self) -> AsyncIterator[TikvTransactionProtocol]:
        async with self._lock:
            if self._has_ended:
                raise unsupported_call_error("ended")
            try:
                self._inner = self._inner or await self._access.begin_tikv_transaction(
                    is_pessimistic=self._is_pessimistic, is_latest=self._is_latest
                )
                yield self._inner
            except CallFailed as failure:
                error = _failures_to_exception(failure.failures, write=self._has_ended)
                result = error.result
                error.is_conflict = result.outcome is Outcome.FAILED and result.error in self._access.conflicts
                raise error from None

    async def get(self, key: bytes, *, for_update: bool = False) -> bytes | None:
        async with self._use_transaction_exclusively() as inner:
            return await (inner.get_for_update if for_update else inner.get)(self._table.prefix + key)

    async def get_many(self, keys: Iterable[bytes], *, for_update: bool = False) -> dict[bytes, bytes]:
        async with self._use_transaction_exclusively() as inner:
            found = await (inner.get_many_for_update if for_update else inner.get_many)(self._table.prefixed_keys(keys))
        return dict(self._table.strip_prefix(found.items()))

    async def scan(
        self, start: bytes, end: bytes, count: int, *, reverse: bool = False, keys_only: bool = False
    ) -> list[Pair]:
        start, end = self._table.prefixed_range(start, end)
        if count < 1 or start >= end:
            return []
        async with self._use_transaction_exclusively() as inner:
            return self._table.strip_prefix(await inner.scan(start, end, count, reverse=reverse, keys_only=keys_only))

    async def put(self, key: bytes, value: bytes, *, ttl: int | None = None) -> None:
        await self.put_many({key: value}, ttl=ttl)

    async def put_many(self, pairs: Mapping[bytes, bytes], *, ttl: int | None = None) -> None:
        if ttl:
            raise unsupported_call_error("ttl")
        async with self._use_transaction_exclusively() as inner:
            for key, value in pairs.items():
                await _await_if_needed(inner.put(self._table.prefix + key, require_bytes(value, "value")))

    async def delete(self, key: bytes) -> None:
        await self.delete_many([key])

    async def delete_many(self, keys: Iterable[bytes]) -> None:
        async with self._use_transaction_exclusively() as inner:
            for key in self._table.prefixed_keys(keys):
                await _await_if_needed(inner.delete(key))

    async def commit(self) -> None:
        async with self._use_transaction_exclusively() as inner:
            self._has_ended = True
            await inner.commit()

    async def rollback(self) -> None:
        async with self._lock:
            had_ended, self._has_ended = self._has_ended, True
            if self._inner is not None and not had_ended:
                await _await_if_needed(self._inner.rollback())


async def _await_if_needed(call: Awaitable[None] | None) -> None:
    if call is not None:
        await call


def _failures_to_exception(failures: Sequence[Failure], *, write: bool) -> AccessError:
    result = result_from_failures(failures, write=write)
    return AccessError(result.outcome, result.error, result.detail)


async def _await_and_convert_error[ResultT](call: Awaitable[ResultT], *, write: bool = False) -> ResultT:
    try:
        return await call
    except CallFailed as error:
        raise _failures_to_exception(error.failures, write=write) from None


async def _await_batch_write(call: Awaitable[None]) -> None:
    """Await a raw multi-key write, and convert a failure to ``AccessError``.

    One Region may fail while others apply their keys, so the outcome is normally ``UNKNOWN``. It is ``FAILED`` only for
    errors that every Region would return, such as an invalid column family.
    """
    try:
        await call
    except CallFailed as error:
        last = error.failures[-1]
        raise _failures_to_exception(
            [last]
            if last.name in _REGION_INDEPENDENT_ERRORS
            else [last._replace(write_outcome=WriteOutcome.MAYBE_APPLIED)],
            write=True,
        ) from None
