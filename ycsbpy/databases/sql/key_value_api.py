"""Implements key-value calls, such as ``get`` and ``put``, on an SQL server, with the same snapshot isolation as on
TiKV.

An optimistic transaction reads at ``REPEATABLE READ``, and detects conflicts at its commit:

- To write an existing key, it locks the row and checks that the row's version is unchanged.
- To write a new key, it uses ``INSERT``, which fails if another transaction has created the key.

A pessimistic transaction uses up to two connections:

- One locks and writes at ``READ COMMITTED``, so it sees the newest values. It locks an absent key by inserting a row.
- The other reads from the snapshot.

``REPEATABLE READ`` alone would not be enough:

- InnoDB allows lost updates.
- PostgreSQL lets an upsert restore a concurrently deleted row.
- Neither can lock an absent key exclusively.
"""

from __future__ import annotations

import time
from contextlib import suppress
from typing import TYPE_CHECKING, cast

from ycsbpy.databases.sql.key_value_table import fits_one_statement
from ycsbpy.drivers.access import AccessError, AutoCommitKeyValueApi, unsupported_call_error
from ycsbpy.drivers.buffered_transaction import (
    BufferedTransaction,
    validate_and_sort_key_values,
    validate_and_sort_keys,
    write_conflict_error,
)

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence

    from ycsbpy.databases.sql.key_value_table import KeyValueTable, VersionedRow
    from ycsbpy.databases.sql.sessions import SqlSession, SqlTransaction
    from ycsbpy.drivers.access import Pair, Transaction


class SqlKeyValueApi(AutoCommitKeyValueApi):
    """Implements key-value calls, such as ``get`` and ``put``, on an SQL session.

    A call normally sends one SQL statement. A large batch of keys is split into several statements in one transaction.
    """

    def __init__(self, session: SqlSession, table: KeyValueTable, *, atomic: bool) -> None:
        super().__init__(session.session_factory.call_timeout_s)
        self._session, self._table, self._atomic = session, table, atomic

    def begin(self, *, pessimistic: bool = False) -> Transaction:
        if pessimistic and not self._session.session_factory.only_reads:
            return _PessimisticTransaction(self._session, self._table)
        return _OptimisticTransaction(self._session, self._table, pessimistic=False)

    async def get(self, key: bytes, *, for_update: bool = False) -> bytes | None:
        validate_and_sort_keys([key])
        return await self._retry_on_conflict(lambda: self._table.get_value(self._session, key))

    async def get_many(self, keys: Iterable[bytes], *, for_update: bool = False) -> dict[bytes, bytes]:
        wanted = validate_and_sort_keys(keys)
        if not fits_one_statement(dict.fromkeys(wanted)):
            return await super().get_many(wanted)
        return dict(_to_key_value_pairs(await self._retry_on_conflict(lambda: self._table.read(self._session, wanted))))

    async def scan(
        self, start: bytes, end: bytes, count: int, *, reverse: bool = False, keys_only: bool = False
    ) -> list[Pair]:
        def scan() -> Awaitable[list[VersionedRow]]:
            return self._table.scan(self._session, start, end, count, reverse=reverse, keys_only=keys_only)

        return _to_key_value_pairs(await self._retry_on_conflict(scan))

    async def put_many(self, pairs: Mapping[bytes, bytes], *, ttl: int | None = None) -> None:
        _reject_ttl(ttl)
        values = validate_and_sort_key_values(pairs)
        if fits_one_statement(values):
            await self._retry_on_conflict(lambda: self._table.put(self._session, values))
        else:
            await super().put_many(values)

    async def delete_many(self, keys: Iterable[bytes]) -> None:
        deleted = validate_and_sort_keys(keys)
        if fits_one_statement(dict.fromkeys(deleted)):
            await self._retry_on_conflict(lambda: self._table.delete(self._session, deleted))
        else:
            await super().delete_many(deleted)

    async def compare_and_swap(
        self, key: bytes, expected: bytes | None, value: bytes, *, ttl: int | None = None
    ) -> tuple[bool, bytes | None]:
        _reject_ttl(ttl)
        if not self._atomic:
            raise unsupported_call_error("atomic")
        validate_and_sort_key_values({key: value})
        validate_and_sort_key_values({key: b"" if expected is None else expected})

        async def swap() -> tuple[bool, bytes | None]:
            if expected is None:
                has_written = await self._table.insert(self._session, {key: value})
            else:
                has_written = await self._table.replace_if_equal(self._session, key, expected, value)
            before = expected if has_written else await self.get(key)
            if before == expected and not has_written:
                raise write_conflict_error()
            return has_written, before

        return await self._retry_on_conflict(swap)

    async def _retry_on_conflict[ResultT](self, call: Callable[[], Awaitable[ResultT]]) -> ResultT:
        """Retry a call after conflicts until the timeout. Even a single statement can be a deadlock victim."""
        deadline = time.monotonic() + self._retry_timeout_s
        while True:
            try:
                return await call()
            except AccessError as error:
                if not error.is_conflict or time.monotonic() >= deadline:
                    raise


class _SnapshotTransaction(BufferedTransaction):
    """A key-value transaction that reads from a ``REPEATABLE READ`` snapshot. Subclasses add optimistic or pessimistic
    writes."""

    def __init__(self, session: SqlSession, table: KeyValueTable, *, pessimistic: bool) -> None:
        super().__init__(pessimistic=pessimistic)
        self._table = table
        self._snapshot = cast("SqlTransaction", session.begin(isolation="repeatable read"))
        self._versions: dict[bytes, int | None] = {}
        """The snapshot version of each key that was read; ``None`` if the key was absent."""

    async def _read(self, keys: Sequence[bytes]) -> dict[bytes, bytes]:
        rows = await self._table.read(self._snapshot, keys)
        self._versions |= dict.fromkeys(keys) | {row.key: row.version for row in rows}
        return dict(_to_key_value_pairs(rows))

    async def _scan(self, start: bytes, end: bytes, count: int, *, reverse: bool, keys_only: bool) -> list[Pair]:
        rows = await self._table.scan(self._snapshot, start, end, count, reverse=reverse, keys_only=keys_only)
        self._versions |= {row.key: row.version for row in rows}
        return _to_key_value_pairs(rows)

    async def _end_snapshot(self) -> None:
        """End the read-only snapshot transaction. Errors are ignored, because its reads remain valid."""
        with suppress(AccessError):
            await self._snapshot.commit()
        await self._snapshot.rollback()

    async def rollback(self) -> None:
        await super().rollback()
        await self._snapshot.rollback()


class _OptimisticTransaction(_SnapshotTransaction):
    async def _commit(self) -> None:
        if not self._writes:
            await self._end_snapshot()
            return
        table, transaction, writes = self._table, self._snapshot, dict(sorted(self._writes.items()))
        await self._read([key for key in writes if key not in self._versions])
        present = {key: self._versions[key] for key in writes if self._versions[key] is not None}
        newest = await table.read(transaction, list(present), locks=True)
        if {row.key: row.version for row in newest} != present:
            raise write_conflict_error()
        if not await table.insert(transaction, {key: writes[key] for key in writes if key not in present}):
            raise write_conflict_error()
        await table.put(transaction, {key: writes[key] for key in present if writes[key] is not None})
        await table.delete(transaction, [key for key in writes if writes[key] is None])
        await transaction.commit()


class _PessimisticTransaction(_SnapshotTransaction):
    def __init__(self, session: SqlSession, table: KeyValueTable) -> None:
        super().__init__(session, table, pessimistic=True)
        self._locking = cast("SqlTransaction", session.begin(isolation="read committed"))

    async def _lock(self, keys: Sequence[bytes]) -> dict[bytes, bytes]:
        table, transaction = self._table, self._locking
        found = dict(_to_key_value_pairs(await table.read(transaction, keys, locks=True)))
        if absent := [key for key in keys if key not in found]:
            await table.lock_absent_keys(transaction, absent)
            found.update(_to_key_value_pairs(await table.read(transaction, absent, locks=True)))
        return found

    async def _commit(self) -> None:
        """Apply the buffered writes and commit.

        A key to be deleted is first locked by an upsert, so that no other transaction can write it before the commit.
        DELETE alone would take no lock if the key is absent.
        """
        table, transaction = self._table, self._locking
        writes = sorted(self._writes.items())
        await table.put(
            transaction, {key: value for key, value in writes if value is not None or key not in self._locked}
        )
        await table.delete(transaction, sorted(key for key, value in self._overlay.values.items() if value is None))
        await transaction.commit()
        await self._end_snapshot()

    async def rollback(self) -> None:
        try:
            await self._locking.rollback()
        finally:
            await super().rollback()


def _to_key_value_pairs(rows: Iterable[VersionedRow]) -> list[Pair]:
    return [(row.key, row.value) for row in rows]


def _reject_ttl(ttl: int | None) -> None:
    if ttl:
        raise unsupported_call_error("ttl in sql")
