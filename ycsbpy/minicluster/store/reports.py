"""A store's heartbeats to PD, and the execution of PD's commands."""

import asyncio
import logging
import shutil
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.clock import NS_PER_SECOND, Clock
from ycsbpy.errors import ClusterError
from ycsbpy.minicluster import wire
from ycsbpy.minicluster.model import Role
from ycsbpy.minicluster.peerchange import PeerChange
from ycsbpy.minicluster.raft import ConfChangeType
from ycsbpy.minicluster.store.checks import RegionError
from ycsbpy.minicluster.store.pdlink import PdRefusedError
from ycsbpy.minicluster.store.proposals import ignore_result
from ycsbpy.minicluster.store.rawkv import StorageError
from ycsbpy.proto import pdpb_pb2 as pdpb

if TYPE_CHECKING:
    from collections.abc import Coroutine, Iterator, Sequence
    from pathlib import Path

    from ycsbpy.minicluster.model import Peer
    from ycsbpy.minicluster.store.multiraft import MultiRaft
    from ycsbpy.minicluster.store.pdlink import PdLink
    from ycsbpy.minicluster.store.peer import RaftPeer
    from ycsbpy.minicluster.store.splits import Splitter

log = logging.getLogger(__name__)


class Disk(NamedTuple):
    """Size and free space of a file system, and the size of the store's files, in bytes."""

    capacity: int
    available: int
    used: int


class Reports:
    """Creates heartbeats. A Region is reported when it has changed, and every ``interval_s``."""

    def __init__(self, raft: MultiRaft, folder: Path, clock: Clock, interval_s: float) -> None:
        self._raft = raft
        self._folder = folder
        self._clock = clock
        self._interval_ns = int(interval_s * NS_PER_SECOND)
        self.started_s = clock.wall_ns() // NS_PER_SECOND
        self._last_reports: dict[int, tuple[object, int]] = {}
        self._reported_s = self.started_s
        self._reported_bytes = self._reported_keys = 0  # the part of the Regions' counters in earlier store heartbeats

    def store_stats(self) -> pdpb.StoreStats:
        """See ``Reporter``."""
        raft = self._raft
        disk = self._disk()
        now_s = self._clock.wall_ns() // NS_PER_SECOND
        written_bytes = sum(peer.replica.stats.bytes_written for peer in raft.peers.values())
        written_keys = sum(peer.replica.stats.keys_written for peer in raft.peers.values())
        stats = pdpb.StoreStats(
            store_id=raft.store_id,
            capacity=disk.capacity,
            available=disk.available,
            used_size=disk.used,
            sending_snap_count=raft.snapshots.sending,
            receiving_snap_count=raft.snapshots.receiving,
            start_time=self.started_s,
            is_busy=bool(raft.disk_full_reason),
            bytes_written=max(0, written_bytes - self._reported_bytes),
            keys_written=max(0, written_keys - self._reported_keys),
            interval=pdpb.TimeInterval(start_timestamp=self._reported_s, end_timestamp=now_s),
        )
        self._reported_s, self._reported_bytes, self._reported_keys = now_s, written_bytes, written_keys
        return stats

    def _disk(self) -> Disk:
        disk = shutil.disk_usage(self._folder)
        return Disk(disk.total, disk.free, _folder_size(self._folder))

    def region_reports(self) -> Iterator[pdpb.RegionHeartbeatRequest]:
        """See ``Reporter``."""
        now_ns = self._clock.now_ns()
        for peer in list(self._raft.peers.values()):
            if not peer.is_leader:
                self._last_reports.pop(peer.region.id, None)
                continue
            down, pending = peer.down_peers(), peer.pending_peers()
            state = (
                peer.region,
                peer.raw.term,
                tuple(each for each, _ in down),
                tuple(pending),
                peer.replica.stats.size_known,
            )
            last_state, reported_ns = self._last_reports.get(peer.region.id, (None, 0))
            if state != last_state or now_ns - reported_ns >= self._interval_ns:
                self._last_reports[peer.region.id] = (state, now_ns)
                yield self._report(peer, down, pending)

    def reset(self) -> None:
        """Report all Regions again, because there is a new stream."""
        self._last_reports.clear()

    def _report(
        self, peer: RaftPeer, down: Sequence[tuple[Peer, int]], pending: Sequence[Peer]
    ) -> pdpb.RegionHeartbeatRequest:
        stats = peer.replica.stats
        report = pdpb.RegionHeartbeatRequest(
            region=wire.region_to_pb(peer.region),
            leader=wire.peer_to_pb(peer.peer),
            term=peer.raw.term,
            down_peers=[pdpb.PeerStats(peer=wire.peer_to_pb(each), down_seconds=seconds) for each, seconds in down],
            pending_peers=[wire.peer_to_pb(each) for each in pending],
            approximate_size=stats.size,
            approximate_keys=stats.total_keys,
            bytes_written=stats.bytes_written,
            keys_written=stats.keys_written,
        )
        self._reported_bytes -= stats.bytes_written
        self._reported_keys -= stats.keys_written
        stats.bytes_written = stats.keys_written = 0
        return report


def _folder_size(folder: Path) -> int:
    total = 0
    for entry in folder.rglob("*"):
        try:
            total += entry.stat().st_size
        except OSError:  # RocksDB removes files at any time
            continue
    return total


class PdCommands:
    """Executes PD's commands for Regions led by this store. A command that cannot be executed now is dropped, since PD
    repeats it."""

    def __init__(self, raft: MultiRaft, link: PdLink, splitter: Splitter) -> None:
        self._raft = raft
        self._link = link
        self._splitter = splitter
        self._tasks: set[asyncio.Task[None]] = set()
        raft.on_stale = self.check_stale

    def command(self, command: pdpb.RegionHeartbeatResponse) -> None:
        """See ``Reporter``. Commands with another epoch, or for Regions not led by this store, are outdated and
        ignored."""
        peer = self._raft.peers.get(command.region_id)
        if peer is None or not peer.is_leader or command.target_peer.id not in (0, peer.peer.id):
            return
        epoch = peer.region.epoch
        if (command.region_epoch.conf_ver, command.region_epoch.version) != (epoch.conf_ver, epoch.version):
            return
        if command.HasField("change_peer_v2"):
            self._change(peer, list(command.change_peer_v2.changes))
        elif command.HasField("transfer_leader"):
            self._transfer(peer, command.transfer_leader)
        elif command.HasField("split_region"):
            self._spawn(peer, "split", self._splitter.split_for_pd(peer, command.split_region))

    def _change(self, peer: RaftPeer, messages: Sequence[pdpb.ChangePeer]) -> None:
        changes = [
            PeerChange(ConfChangeType(message.change_type), wire.peer_from_pb(message.peer)) for message in messages
        ]
        try:
            ignore_result(peer.change_peers(changes, peer.region.epoch.conf_ver))
        except ValueError as error:
            log.info("region %d: cannot execute PD's change of peers: %s", peer.region.id, error)

    def _transfer(self, peer: RaftPeer, command: pdpb.TransferLeader) -> None:
        candidates = [command.peer.id, *(each.id for each in command.peers)]
        voters = {each.id: each for each in peer.region.peers if each.role in (Role.VOTER, Role.INCOMING_VOTER)}
        progress = peer.raw.raft.tracker.progress
        available = [voters[each] for each in candidates if each in voters and each in progress]
        if available and available[0].id != peer.peer.id:
            peer.transfer_leader(max(available, key=lambda each: progress[each.id].matched))

    def _spawn(self, peer: RaftPeer, name: str, action: Coroutine[object, object, None]) -> None:
        async def guarded() -> None:
            try:
                await action
            except (RegionError, StorageError, PdRefusedError, ClusterError) as error:
                log.info("region %d: %s was not possible: %s", peer.region.id, name, error)
            except Exception:
                log.exception("region %d: %s failed", peer.region.id, name)

        task = asyncio.get_running_loop().create_task(guarded())
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    def check_stale(self, peer: RaftPeer) -> None:
        """Ask PD whether a replica was removed, because it has had no leader for a while or sleeps."""
        self._spawn(peer, "checking whether it was removed", self._delete_if_removed(peer))

    async def _delete_if_removed(self, peer: RaftPeer) -> None:
        request = pdpb.GetRegionByIDRequest(region_id=peer.region.id)
        answer = await self._link.call("GetRegionByID", request, pdpb.GetRegionResponse)
        if not answer.HasField("region") or peer.stopped or peer.ingesting or peer.is_leader:
            return
        region = wire.region_from_pb(answer.region)
        own = region.peer_on(self._raft.store_id)
        newer = region.epoch.conf_ver > peer.region.epoch.conf_ver
        if newer and (own is None or own.id != peer.peer.id):
            self._raft.destroy(peer)

    async def close(self) -> None:
        """Cancel the commands in progress."""
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
