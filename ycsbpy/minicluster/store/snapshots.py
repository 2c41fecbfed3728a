"""Snapshots: copying a Region's data to a replica that needs entries which are already compacted.

A snapshot contains the Region's rows as of the sender's applied index. The sender reads them from iterators of the
engine, which do not see later writes, and sends them in chunks over TiKV's Snapshot stream. The receiver stores the
chunks in a file. When the file is complete, the receiver passes the snapshot to Raft and then replaces the Region's
data in several writes. During that time the Region is marked as *applying*. If the process ends before it is done, the
next start ingests the file again.
"""

import asyncio
import logging
import os
from typing import TYPE_CHECKING, Protocol

from google.protobuf.message import DecodeError

from ycsbpy.minicluster import wire
from ycsbpy.minicluster.peerchange import conf_state_of
from ycsbpy.minicluster.raft import LogCorruptionError, Snapshot, TemporarilyUnavailableError
from ycsbpy.minicluster.store.engine import CF_NAMES, DATA_CFS, DELETE_RANGE, PUT, Mutation, Row
from ycsbpy.minicluster.store.peer import PeerHost
from ycsbpy.minicluster.store.peerstorage import APPLYING, NORMAL, PeerStorage, state_mutation
from ycsbpy.proto import commandpb_pb2 as commandpb
from ycsbpy.proto import raft_serverpb_pb2 as raft_serverpb

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path
    from typing import BinaryIO

    from ycsbpy.minicluster.model import Region
    from ycsbpy.minicluster.raft import Ready
    from ycsbpy.minicluster.store.engine import KvEngine
    from ycsbpy.minicluster.store.peer import RaftPeer

log = logging.getLogger(__name__)

VERSION = 2  # TiKV's version number for snapshots that are sent as a stream of rows
CHUNK_BYTES = 512 << 10
MAX_CONCURRENT = 8

Views = dict[int, "Iterator[Row]"]


class BadSnapshotError(Exception):
    """A received snapshot is invalid or cannot be accepted."""


class SnapshotHost(PeerHost, Protocol):
    """What snapshots need from the store. ``MultiRaft`` implements it."""

    engine: KvEngine
    peers: dict[int, RaftPeer]
    applying: bool

    def can_accept_snapshot(self, message: raft_serverpb.RaftMessage, region: Region) -> bool:
        """Whether the store can accept the snapshot that starts with ``message``."""
        ...

    def deliver(self, message: raft_serverpb.RaftMessage) -> None:
        """Pass a snapshot's message to its replica after the data has arrived."""
        ...

    def write(self, mutations: list[Mutation]) -> None:
        """Write to the engine. The store stops if that fails."""
        ...

    def flush(self) -> None:
        """Send the queued messages."""
        ...


def chunks(views: Views) -> Iterator[bytes]:
    """Encode the rows of a snapshot in chunks. The last chunk contains the number of rows."""
    total = 0
    for cf, rows in views.items():
        message = commandpb.SnapshotRows(cf=cf)
        size = 0
        for key, value in rows:
            message.keys.append(key)
            message.values.append(value)
            size += len(key) + len(value)
            total += 1
            if size >= CHUNK_BYTES:
                yield message.SerializeToString()
                message = commandpb.SnapshotRows(cf=cf)
                size = 0
        if message.keys:
            yield message.SerializeToString()
    yield commandpb.SnapshotRows(last=True, total=total).SerializeToString()


class SnapshotFile:
    """The file of a snapshot that is being received. ``message`` is delivered when the file is complete."""

    def __init__(self, path: Path, region: Region, message: raft_serverpb.RaftMessage, *, sync: bool = False) -> None:
        """With ``sync``, the file is on the disk when ``finish`` returns, so that it survives a power failure."""
        self.region = region
        self.message = message
        self._path = path
        self._partial = path.with_suffix(".part")
        self._file: BinaryIO = self._partial.open("wb")
        self._sync = sync
        self._rows = 0
        self.complete = False

    def add(self, chunk: bytes) -> None:
        """Add a chunk. Raises ``BadSnapshotError`` if it is invalid."""
        rows = _rows_of(chunk)
        if self.complete:
            raise BadSnapshotError("received a snapshot chunk after the final one")
        self._file.write(len(chunk).to_bytes(4) + chunk)
        self._rows += len(rows.keys)
        if rows.last:
            if rows.total != self._rows:
                raise BadSnapshotError(f"{self._rows} rows arrived instead of {rows.total}")
            self.complete = True

    def finish(self) -> None:
        """Close the complete file and give it its final name."""
        if self._sync:
            self._file.flush()
            os.fsync(self._file.fileno())
        self._file.close()
        self._partial.replace(self._path)
        if self._sync:
            _sync_folder(self._path.parent)

    def discard(self) -> None:
        """Delete the file."""
        self._file.close()
        self._partial.unlink(missing_ok=True)
        self._path.unlink(missing_ok=True)


def _sync_folder(folder: Path) -> None:
    """Write a folder's entries to the disk."""
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def _rows_of(chunk: bytes) -> commandpb.SnapshotRows:
    try:
        rows = commandpb.SnapshotRows.FromString(chunk)
    except DecodeError:
        raise BadSnapshotError("a chunk cannot be decoded") from None
    if rows.cf not in DATA_CFS or len(rows.keys) != len(rows.values):
        raise BadSnapshotError("a chunk is inconsistent")
    return rows


class Snapshots:
    """The snapshots that a store sends and receives."""

    def __init__(self, host: SnapshotHost, folder: Path) -> None:
        self._host = host
        self._folder = folder
        self._views: dict[tuple[int, int], Views] = {}
        self._receiving: dict[int, SnapshotFile] = {}
        self._ingesting: dict[int, Region] = {}
        self._tasks: set[asyncio.Task[None]] = set()
        self._to_retry: set[RaftPeer] = set()
        self.sending = 0

    @property
    def receiving(self) -> int:
        """Number of snapshots that are being received."""
        return len(self._receiving)

    # ---- sending ----

    def make(self, peer: RaftPeer, to: int) -> Snapshot:
        """Make a snapshot of a replica's data; see ``Storage.snapshot``."""
        storage = peer.storage
        if self._host.applying or self.sending >= MAX_CONCURRENT:  # the data may be behind the applied index
            self._retry_after_pass(peer)
            raise TemporarilyUnavailableError("entries are being applied, or too many snapshots are being sent")
        index = storage.applied
        region = peer.region
        self._views[region.id, to] = {cf: self._host.engine.rows(cf, region.start, region.end) for cf in DATA_CFS}
        data = raft_serverpb.RaftSnapshotData(region=wire.region_to_pb(region), version=VERSION)
        for cf in DATA_CFS:
            data.meta.cf_files.add(cf=CF_NAMES[cf])
        term = peer.raw.raft.log.term(index)
        log.info("region %d: made a snapshot at index %d for peer %d", region.id, index, to)
        return Snapshot(index, term, conf_state_of(region), data.SerializeToString())

    def _retry_after_pass(self, peer: RaftPeer) -> None:
        """Let the leader request the snapshot again after this pass."""
        if not self._to_retry:
            asyncio.get_running_loop().call_soon(self._retry)
        self._to_retry.add(peer)

    def _retry(self) -> None:
        peers, self._to_retry = self._to_retry, set()
        if self.sending >= MAX_CONCURRENT:
            return  # the next heartbeat response requests it again
        for peer in peers:
            if not peer.stopped and peer.is_leader:
                peer.raw.raft.append_due = True
                self._host.schedule(peer)

    def take_views(self, region_id: int, to: int) -> Views | None:
        """Remove and return the iterators of the snapshot that was made for a peer."""
        return self._views.pop((region_id, to), None)

    # ---- receiving ----

    def start_receiving(self, message: raft_serverpb.RaftMessage) -> SnapshotFile:
        """Start to receive a snapshot. Raises ``BadSnapshotError`` if it cannot be accepted."""
        try:
            data = raft_serverpb.RaftSnapshotData.FromString(message.message.snapshot.data)
            region = wire.region_from_pb(data.region)
        except DecodeError, ValueError:
            raise BadSnapshotError("the snapshot cannot be decoded") from None
        if region.id in self._receiving or len(self._receiving) >= MAX_CONCURRENT:
            raise BadSnapshotError("other snapshots are being received")
        if not self._host.can_accept_snapshot(message, region):
            raise BadSnapshotError(f"the store cannot accept a snapshot of region {region.id} now")
        meta = message.message.snapshot.metadata
        try:
            self._folder.mkdir(parents=True, exist_ok=True)
            path = self._path(region.id, meta.term, meta.index)
            file = SnapshotFile(path, region, message, sync=self._host.engine.sync)
        except OSError as error:
            raise BadSnapshotError(f"cannot store the snapshot: {error.strerror}") from None
        self._receiving[region.id] = file
        return file

    def finish_receiving(self, file: SnapshotFile) -> None:
        """The stream has ended: deliver the snapshot. Raises ``BadSnapshotError`` if it is incomplete."""
        self._receiving.pop(file.region.id, None)
        if not file.complete or not self._host.can_accept_snapshot(file.message, file.region):
            file.discard()
            raise BadSnapshotError("the snapshot is incomplete or no longer needed")
        file.finish()
        peer = self._host.peers[file.region.id]
        self._host.deliver(file.message)
        if peer.raw.raft.log.snapshot is None:
            file.discard()  # Raft did not need it

    def abort_receiving(self, file: SnapshotFile) -> None:
        """The stream failed."""
        self._receiving.pop(file.region.id, None)
        file.discard()

    def overlaps(self, region: Region) -> bool:
        """Whether a snapshot of another Region, received or being ingested now, covers some of the same keys."""
        others = [file.region for file in self._receiving.values()] + list(self._ingesting.values())
        return any(other.id != region.id and other.overlaps(region.start, region.end) for other in others)

    def _path(self, region_id: int, term: int, index: int) -> Path:
        return self._folder / f"{region_id}-{term}-{index}.snap"

    # ---- replacing a replica's data ----

    def ingest(self, peer: RaftPeer, ready: Ready) -> None:
        """Start to replace a replica's data. The ready's promises are sent when that is done."""
        snapshot = ready.snapshot
        assert snapshot is not None
        region = wire.region_from_pb(raft_serverpb.RaftSnapshotData.FromString(snapshot.data).region)
        path = self._path(region.id, snapshot.term, snapshot.index)
        if not path.exists():
            raise LogCorruptionError(f"the file of the snapshot at index {snapshot.index} is missing")
        old = peer.region if peer.initialized else region
        mutations = [state_mutation(region, APPLYING), *peer.storage.restore_mutations(snapshot, ready.hard_state)]
        if ready.entries:
            mutations += peer.storage.append_mutations(ready.entries, None)
        for start, end in {(old.start, old.end), (region.start, region.end)}:
            mutations += [(DELETE_RANGE, cf, start, end) for cf in DATA_CFS]
        self._host.write(mutations)
        self._ingesting[region.id] = region
        task = asyncio.get_running_loop().create_task(self._ingest(peer, ready, region, path))
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _ingest(self, peer: RaftPeer, ready: Ready, region: Region, path: Path) -> None:
        rows = size = 0
        try:
            for mutations in _file_mutations(path):
                self._host.write(mutations)
                rows += len(mutations)
                size += sum(len(key) + len(value) for _, _, key, value in mutations)
                await asyncio.sleep(0)
        except BadSnapshotError, OSError:
            log.exception("region %d: cannot ingest the snapshot in %s", region.id, path)
            return  # ``ingesting`` stays set, so the replica takes no further part
        finally:
            self._ingesting.pop(region.id, None)
        self._host.write([state_mutation(region, NORMAL)])
        path.unlink(missing_ok=True)  # noqa: ASYNC240  (one system call)
        assert ready.snapshot is not None
        log.info("region %d: ingested the snapshot at index %d with %d rows", region.id, ready.snapshot.index, rows)
        peer.replica.stats.set_counted(size, rows)
        peer.log_bytes = 0
        peer.finish_restore(region)
        peer.raw.persisted(ready.number)
        peer.raw.applied(ready.snapshot.index)
        peer.send_all(ready.promises)
        self._host.schedule(peer)
        self._host.flush()

    def resume(self, region: Region) -> None:
        """At start, ingest a snapshot again that was being ingested when the process ended."""
        storage = PeerStorage(self._host.engine, region.id)
        storage.load(region)
        index, term = storage.truncated
        path = self._path(region.id, term, index)
        try:
            self._host.engine.write([(DELETE_RANGE, cf, region.start, region.end) for cf in DATA_CFS])
            for mutations in _file_mutations(path):
                self._host.engine.write(mutations)
        except (OSError, BadSnapshotError) as error:
            raise LogCorruptionError(f"region {region.id}: the snapshot in {path} cannot be read: {error}") from None
        self._host.engine.write([state_mutation(region, NORMAL)])
        path.unlink()

    def delete_leftovers(self) -> None:
        """At start, delete files that an earlier process left."""
        for path in self._folder.glob("*"):
            if path.suffix in (".snap", ".part"):
                path.unlink(missing_ok=True)

    def discard_views(self, region_id: int) -> None:
        """Discard the snapshots made by a replica that is deleted."""
        for key in [key for key in self._views if key[0] == region_id]:
            del self._views[key]

    async def close(self) -> None:
        """Stop ingesting. The next start continues it."""
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        self._views.clear()


def _file_mutations(path: Path) -> Iterator[list[Mutation]]:
    """Read the rows of a snapshot file. Raises ``BadSnapshotError`` if the file is incomplete."""
    total = 0
    with path.open("rb") as file:
        while head := file.read(4):
            size = int.from_bytes(head)
            chunk = file.read(size)
            if len(chunk) != size:
                raise BadSnapshotError("the file is incomplete")
            rows = _rows_of(chunk)
            total += len(rows.keys)
            yield [(PUT, rows.cf, key, value) for key, value in zip(rows.keys, rows.values, strict=True)]
            if rows.last and rows.total == total:
                return
    raise BadSnapshotError(f"the file is incomplete: it ends after {total} rows")
