"""A transactional TiKV client in pure Python, built on grpcio.

Transactions have snapshot isolation. They read the data as of their start, and buffer their writes until ``commit``
applies them atomically. If two concurrent transactions write the same key, the later commit fails with
``write_conflict``.
"""

import asyncio
from typing import TYPE_CHECKING

from ycsbpy.databases.tikv.client.errors import WriteOutcome
from ycsbpy.databases.tikv.client.region_client import CallFailed, RegionClient
from ycsbpy.databases.tikv.txn.commit import CommitOptions, Committer
from ycsbpy.databases.tikv.txn.locks import LockManager
from ycsbpy.databases.tikv.txn.pessimistic import PessimisticLocks
from ycsbpy.databases.tikv.txn.snapshot import Snapshot
from ycsbpy.databases.tikv.txn.timestamps import MAX_TS, TsoClient
from ycsbpy.drivers.write_overlay import UncommittedWrites

if TYPE_CHECKING:
    from collections.abc import Iterable

    import grpc

    from ycsbpy.databases.tikv.client.keyspace import KeyCodec
    from ycsbpy.databases.tikv.client.pd_client import PdClient
    from ycsbpy.databases.tikv.client.pd_directory import PdDirectory


class TxnClient:
    """A client for TiKV's transactional API, bound to one event loop."""

    def __init__(
        self,
        directory: PdDirectory,
        codec: KeyCodec,
        credentials: grpc.ChannelCredentials | None,
        client: PdClient,
        *,
        options: CommitOptions | None = None,
        connections: int = 1,
    ) -> None:
        """Create a transactional client that gets timestamps from the PD ``client``. ``close`` closes ``directory``,
        but leaves ``client`` open."""
        self.regions = RegionClient(directory, codec, credentials, connections)
        self.timestamps = TsoClient(client, credentials)
        self.locks = LockManager(self.regions, self.timestamps)
        self._options = options or CommitOptions()

    async def close(self) -> None:
        """Wait for background lock cleanup, then close all connections."""
        await self.locks.close()
        await self.timestamps.close()
        await self.regions.close()

    async def begin(self, deadline: float, *, is_pessimistic: bool = False, is_latest: bool = False) -> Transaction:
        """Begin a transaction that must end by ``deadline``, on the event loop's clock. Raises ``CallFailed``.

        With ``is_latest``, the transaction reads the latest values without a timestamp, and must not write.
        """
        began = asyncio.get_running_loop().time()
        start_ts = MAX_TS if is_latest else await self.timestamps.next(deadline)
        return Transaction(self.locks, start_ts, self._options, deadline, began=began, is_pessimistic=is_pessimistic)


class Transaction:
    """A TiKV transaction. Pass keys without the keyspace prefix. A failed read or commit raises ``CallFailed``."""

    def __init__(
        self,
        locks: LockManager,
        start_ts: int,
        options: CommitOptions,
        deadline: float,
        *,
        began: float,
        is_pessimistic: bool = False,
    ) -> None:
        self.start_ts = start_ts
        self.commit_ts = 0
        """The commit timestamp. Set by ``commit`` if the transaction has written or locked anything."""
        self._locks = locks
        self._codec = locks.regions.codec
        self._options = options
        self._deadline = deadline
        self._began = began
        self._snapshot = Snapshot(locks, start_ts, deadline)
        self._writes: dict[bytes, bytes | None] = {}
        self._write_buffer = UncommittedWrites()
        self._local_values = self._write_buffer.values
        """The values that override the snapshot: buffered writes, and the latest values of locked keys."""
        self._pessimistic_locks = PessimisticLocks(locks, start_ts, deadline, began) if is_pessimistic else None

    async def get(self, key: bytes) -> bytes | None:
        """Return the value; ``None`` if the key does not exist."""
        prefixed = self._codec.add_prefix(key)
        return self._local_values[prefixed] if prefixed in self._local_values else await self._snapshot.get(prefixed)

    async def get_many(self, keys: Iterable[bytes]) -> dict[bytes, bytes]:
        """Return the values of the keys that exist."""
        prefixed = set(map(self._codec.add_prefix, keys))
        own = {key: self._local_values[key] for key in prefixed if key in self._local_values}
        found = {**await self._snapshot.get_many(prefixed - own.keys()), **own}
        return {self._without_prefix(key): value for key, value in found.items() if value is not None}

    async def get_for_update(self, key: bytes) -> bytes | None:
        """Read a key that will be written. A pessimistic transaction locks the key and returns its latest value."""
        prefixed = self._codec.add_prefix(key)
        if self._pessimistic_locks is not None and prefixed not in self._local_values:
            newest = await self._pessimistic_locks.lock(prefixed)
            self._write_buffer.update({prefixed: self._writes.get(prefixed, newest)})
        return await self.get(key)

    async def get_many_for_update(self, keys: Iterable[bytes]) -> dict[bytes, bytes]:
        """Read keys that will be written. A pessimistic transaction locks them in key order."""
        if self._pessimistic_locks is None:
            return await self.get_many(keys)
        found = {key: await self.get_for_update(key) for key in sorted(set(keys))}
        return {key: value for key, value in found.items() if value is not None}

    async def scan(
        self, start: bytes, end: bytes, count: int, *, reverse: bool = False, keys_only: bool = False
    ) -> list[tuple[bytes, bytes]]:
        """Return up to ``count`` pairs from ``start`` (inclusive) to ``end`` (exclusive), in order, across Regions."""
        first, last = self._codec.add_prefix(start), self._codec.add_prefix(end)
        if first >= last:
            return []
        pairs = await self._write_buffer.scan(
            self._snapshot.scan, first, last, count, reverse=reverse, keys_only=keys_only
        )
        return [(self._without_prefix(key), value) for key, value in pairs]

    def put(self, key: bytes, value: bytes) -> None:
        """Write a value when the transaction is committed."""
        self._buffer_writes({self._codec.add_prefix(key): value})

    def delete(self, key: bytes) -> None:
        """Delete a key when the transaction is committed. The key need not exist."""
        self._buffer_writes({self._codec.add_prefix(key): None})

    def _buffer_writes(self, values: dict[bytes, bytes | None]) -> None:
        self._writes.update(values)
        self._write_buffer.update(values)

    async def commit(self) -> None:
        """Commit all writes atomically.

        On error, raises ``CallFailed``, which lists the error of each attempt. If any attempt is marked
        ``MAYBE_APPLIED``, the transaction may have been committed anyway.
        """
        held = self._pessimistic_locks
        if not self._writes and not (held and held.keys):
            return
        if held is not None:
            await self._lock_written_keys(held)
        commit = Committer(
            self._locks,
            self.start_ts,
            self._writes,
            self._options,
            self._deadline,
            began=self._began,
            for_update_ts=held.for_update_ts if held else 0,
            primary=held.primary if held else b"",
            locked=held.keys if held else (),
        )
        try:
            self.commit_ts = await commit.run()
        finally:
            if held is not None:
                held.stop_heartbeat()

    async def _lock_written_keys(self, held: PessimisticLocks) -> None:
        """Take pessimistic locks on the written keys that are not locked yet."""
        try:
            for key in sorted(self._writes.keys() - held.keys):
                await held.lock(key)
        except CallFailed as error:
            self.rollback()
            nothing_sent = [failure._replace(write_outcome=WriteOutcome.NOT_APPLIED) for failure in error.failures]
            raise CallFailed(nothing_sent) from None

    def rollback(self) -> None:
        """Abandon the transaction. Pessimistic locks are released in the background."""
        if self._pessimistic_locks is not None:
            self._pessimistic_locks.release()

    def _without_prefix(self, key: bytes) -> bytes:
        return key.removeprefix(self._codec.prefix)
