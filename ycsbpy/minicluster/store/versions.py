"""Transactional data as it is stored, and reads at a timestamp.

Keys are stored in TiKV's memcomparable form, so the bounds of Regions must have that form too. The column family
``lock`` has at most one lock for each key, with the new value. The column family ``write`` has a row for each version,
newest first, with its value. This differs from TiKV, which keeps long values in ``default``.

A rollback has a row of its own, directly after the place of a version with the same timestamp. So a rollback never
takes the place of a commit, or the other way round.
"""

from __future__ import annotations

import heapq
from itertools import islice
from operator import itemgetter
from typing import TYPE_CHECKING, Any, NamedTuple

from google.protobuf.message import DecodeError

from ycsbpy.minicluster.store.engine import CF_LOCK, CF_WRITE, DELETE, PUT, KvEngine, Mutation, Row
from ycsbpy.minicluster.store.rawkv import StorageError
from ycsbpy.proto import commandpb_pb2 as commandpb
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

MAX_TS = (1 << 64) - 1
"""As a read timestamp: the newest version."""

SLICE_ROWS = 1000
MAX_SKIPPED = 32
GROUP = 8
STORED_GROUP = GROUP + 1
MARKERS = [bytes([0xFF - missing]) for missing in range(GROUP + 1)]
AFTER_VERSIONS = b"\xff" * STORED_GROUP
ROLLBACK_SUFFIX = b"\0"
VALUE = bytes([kvrpcpb.Put])
LOCK = bytes([kvrpcpb.Lock])
DELETION = bytes([kvrpcpb.Del])

NO_EXPIRY = bytes(8)
"""The end of each version, so that raw scans of the column family work on a store with TTLs too."""


def encode_key(key: bytes) -> bytes:
    """The memcomparable form: groups of eight bytes, padded with zeros, each with a byte that says how many it has."""
    missing = GROUP - len(key) % GROUP
    padded = key + bytes(missing)
    groups = [padded[start : start + GROUP] for start in range(0, len(padded), GROUP)]
    return b"\xff".join(groups) + MARKERS[missing]


def decode_key(stored: bytes) -> bytes:
    """The key of a memcomparable form."""
    key = b"".join([stored[start : start + GROUP] for start in range(0, len(stored), STORED_GROUP)])
    return key[: len(key) - 0xFF + stored[-1]]


def row_key(row: bytes) -> bytes:
    """The stored key that a row of the column family ``write`` belongs to; the row itself if it is raw data."""
    key = row[:-9] if _is_rollback(row) else row[:-8]
    return key if key and len(key) % STORED_GROUP == 0 and key[-1] >= 0xFF - GROUP else row


def _is_rollback(row: bytes) -> bool:
    return len(row) % STORED_GROUP == 0


def _version_row(key: bytes, commit_ts: int) -> bytes:
    return key + (MAX_TS - commit_ts).to_bytes(8)


class Version(NamedTuple):
    """What a transaction committed for a key. ``kind`` is ``Put``, ``Del`` or ``Lock``; a ``Lock`` changes nothing."""

    commit_ts: int
    start_ts: int
    kind: int
    value: bytes


class Reader(NamedTuple):
    """A read at ``ts``. ``resolved`` and ``committed`` are the transactions whose status the client already knows: the
    read ignores the locks of the first, and returns the locked values of the second."""

    ts: int
    resolved: Collection[int] = ()
    committed: Collection[int] = ()

    def meets(self, lock: commandpb.StoredLock) -> bool:
        """Whether the lock matters to this read: it blocks the read, or has the value to return."""
        info = lock.info
        if info.lock_type not in (kvrpcpb.Put, kvrpcpb.Del) or max(info.lock_version, info.min_commit_ts) > self.ts:
            return False
        if info.lock_version in self.committed or info.lock_version in self.resolved:
            return info.lock_version in self.committed
        # The newest version of a primary key can be read in spite of its lock, because it is not committed yet.
        return self.ts != MAX_TS or info.use_async_commit or info.primary_lock != info.key


class Versions:
    """The locks and versions in an engine. All keys are in their stored form."""

    def __init__(self, engine: KvEngine) -> None:
        self._engine = engine

    # ---- locks ----

    def lock(self, key: bytes) -> commandpb.StoredLock | None:
        """The lock on a key."""
        stored = self._engine.get(CF_LOCK, key)
        return None if stored is None else _decode_lock(stored)

    def locks(self, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[tuple[bytes, commandpb.StoredLock]]:
        """The locks in ``[start, end)``, with their keys."""
        for key, stored in self._engine.rows(CF_LOCK, start, end, reverse=reverse):
            yield key, _decode_lock(stored)

    # ---- versions ----

    def of(self, key: bytes, newest_ts: int = MAX_TS) -> Iterator[Version]:
        """The versions of a key that are not newer than ``newest_ts``, newest first."""
        for row, stored in self._engine.rows(CF_WRITE, _version_row(key, newest_ts), key + AFTER_VERSIONS):
            if not _is_rollback(row):
                yield _decode_version(row, stored)

    def rows(self, start: bytes, end: bytes) -> Iterator[Row]:
        """The rows of all versions and rollbacks in ``[start, end)``."""
        return self._engine.rows(CF_WRITE, start, end)

    def value(self, key: bytes, ts: int = MAX_TS) -> Version | None:
        """The version with the value of a key at ``ts``, or ``None`` if the key did not exist."""
        version = self.newest_change(key, ts)
        return version if version is not None and version.kind == kvrpcpb.Put else None

    def newest_change(self, key: bytes, ts: int = MAX_TS) -> Version | None:
        """The newest version up to ``ts`` that is a value or a deletion."""
        return next((version for version in self.of(key, ts) if version.kind != kvrpcpb.Lock), None)

    def commit_ts(self, key: bytes, start_ts: int) -> int:
        """When the transaction was committed for this key; 0 if it was not."""
        for version in self.of(key):
            if version.start_ts == start_ts:
                return version.commit_ts
            if version.commit_ts < start_ts:
                break
        return 0

    def is_rolled_back(self, key: bytes, start_ts: int) -> bool:
        """Whether the transaction was rolled back for this key."""
        return self._engine.get(CF_WRITE, _version_row(key, start_ts) + ROLLBACK_SUFFIX) is not None

    # ---- reads ----

    def get(self, key: bytes, reader: Reader) -> commandpb.StoredLock | Version | None:
        """The version that the reader gets, or the lock that blocks it; ``None`` if the key does not exist."""
        lock = self.lock(key)
        return _seen(lock, reader) if lock is not None and reader.meets(lock) else self.value(key, reader.ts)

    def scan(
        self, start: bytes, end: bytes, reader: Reader, *, reverse: bool = False
    ) -> Iterator[tuple[bytes, commandpb.StoredLock | Version]]:
        """The keys of ``[start, end)``, each with the version that the reader gets or the lock that blocks it."""
        locks = ((key, lock) for key, lock in self.locks(start, end, reverse=reverse) if reader.meets(lock))
        versions = self._values(start, end, reader.ts, reverse=reverse)
        sources: list[Iterator[tuple[bytes, Any]]] = [locks, versions]
        last = b""
        for key, found in heapq.merge(*sources, key=itemgetter(0), reverse=reverse):
            if key == last:  # the lock came first, and hides the version
                continue
            last = key
            seen = found if isinstance(found, Version) else _seen(found, reader)
            if seen is not None:
                yield key, seen

    def _values(self, start: bytes, end: bytes, ts: int, *, reverse: bool) -> Iterator[tuple[bytes, Version]]:
        """The version of each key at ``ts``."""
        key, skipped = b"", MAX_SKIPPED
        while skipped >= MAX_SKIPPED:
            skipped = 0
            for row, stored in self._engine.rows(CF_WRITE, start, end, reverse=reverse):
                if row.startswith(key) and key:
                    skipped += 1
                    if skipped >= MAX_SKIPPED:  # a new iterator is faster than this one
                        break
                    continue
                key, skipped = row_key(row), 0
                if stored[:1] == VALUE and not reverse and MAX_TS - int.from_bytes(row[-8:]) <= ts:
                    yield key, _decode_version(row, stored)  # the first row is the newest one
                elif (version := self.value(key, ts)) is not None:
                    yield key, version
            start, end = (start, key) if reverse else (key + AFTER_VERSIONS, end)


def _seen(lock: commandpb.StoredLock, reader: Reader) -> commandpb.StoredLock | Version | None:
    """What a reader gets from a lock that it meets: the lock itself, or its value if the client knows that the
    transaction is committed."""
    if lock.info.lock_version not in reader.committed:
        return lock
    return Version(0, lock.info.lock_version, kvrpcpb.Put, lock.value) if lock.info.lock_type == kvrpcpb.Put else None


# ---- garbage collection ----


def obsolete_rows(rows: Iterator[Row], safe_ts: int) -> Iterator[list[bytes]]:
    """The rows of the column family ``write`` that no read at ``safe_ts`` or later needs.

    There is one list for each thousand rows, so that the caller can do something else in between. It must delete the
    lists in this order. All transactions that started up to ``safe_ts`` must be finished.
    """
    done = deletion = b""
    while chunk := list(islice(rows, SLICE_ROWS)):
        obsolete = []
        for row, stored in chunk:
            key = row_key(row)
            if deletion and key != done:  # it had to hide the older versions until now
                obsolete.append(deletion)
                deletion = b""
            if key == row or MAX_TS - int.from_bytes(row[len(key) : len(key) + 8]) > safe_ts:
                continue
            if _is_rollback(row) or stored[:1] == LOCK or key == done:
                obsolete.append(row)
                continue
            done = key
            if stored[:1] == DELETION:
                deletion = row
        yield obsolete
    if deletion:
        yield [deletion]


# ---- changes ----


def put_lock(key: bytes, lock: commandpb.StoredLock) -> Mutation:
    """Write or replace the lock on a key."""
    return PUT, CF_LOCK, key, lock.SerializeToString()


def delete_lock(key: bytes) -> Mutation:
    """Delete the lock on a key."""
    return DELETE, CF_LOCK, key, b""


def put_version(key: bytes, version: Version) -> Mutation:
    """Write a version."""
    stored = bytes([version.kind]) + version.start_ts.to_bytes(8) + version.value + NO_EXPIRY
    return PUT, CF_WRITE, _version_row(key, version.commit_ts), stored


def put_rollback(key: bytes, start_ts: int) -> Mutation:
    """Remember that a transaction was rolled back, so that a late prewrite fails."""
    return PUT, CF_WRITE, _version_row(key, start_ts) + ROLLBACK_SUFFIX, bytes([kvrpcpb.Rollback]) + NO_EXPIRY


def _decode_lock(stored: bytes) -> commandpb.StoredLock:
    try:
        return commandpb.StoredLock.FromString(stored)
    except DecodeError:
        raise StorageError("the column family lock contains raw data") from None


def _decode_version(row: bytes, stored: bytes) -> Version:
    if len(stored) < 17:
        raise StorageError("the column family write contains raw data")
    return Version(MAX_TS - int.from_bytes(row[-8:]), int.from_bytes(stored[1:9]), stored[0], stored[9:-8])
