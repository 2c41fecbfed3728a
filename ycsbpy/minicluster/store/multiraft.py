"""All Raft groups of one store.

Proposals, messages and ticks only schedule a replica. At the end of the event loop's iteration, one pass handles all
scheduled replicas together: queued commands become log entries, the log entries and applied commands of all Regions
are written in one batch, and each other store gets one ``BatchRaft`` message. Messages that do not depend on the write
are sent before it; votes, acknowledgements and client responses after it.

A message can also be for a replica that does not exist here. By TiKV's rules, a vote request or a leader's first
heartbeat creates the replica, unless it was removed in the same or a newer configuration, or another Region here has
the same keys. If the sender itself was removed from the Region, it is told so.
"""

import asyncio
import logging
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.minicluster import wire
from ycsbpy.minicluster.model import Epoch, Peer, Region
from ycsbpy.minicluster.raft import VOTE_REQUESTS, LogCorruptionError, MessageType
from ycsbpy.minicluster.store.applying import Applier, WriteSet
from ycsbpy.minicluster.store.checks import RegionError, disk_full, region_not_found, server_is_busy
from ycsbpy.minicluster.store.commands import Command, CompactLog, Result, size_of
from ycsbpy.minicluster.store.engine import DATA_CFS, DELETE_RANGE, EngineError, KvEngine, Mutation
from ycsbpy.minicluster.store.frames import FrameEncoder, encode_extra, encode_tombstone
from ycsbpy.minicluster.store.options import RaftOptions
from ycsbpy.minicluster.store.peer import RaftPeer
from ycsbpy.minicluster.store.peerstorage import (
    APPLYING,
    TOMBSTONE,
    PeerStorage,
    delete_replica_state,
    region_states,
    state_mutation,
)
from ycsbpy.minicluster.store.proposals import ignore_result, resolve
from ycsbpy.minicluster.store.snapshots import Snapshots
from ycsbpy.proto import raft_serverpb_pb2 as raft_serverpb

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path
    from typing import Protocol

    from ycsbpy.clock import Clock
    from ycsbpy.minicluster.raft import Message, Ready, Snapshot
    from ycsbpy.minicluster.store.rawkv import RawKv
    from ycsbpy.minicluster.store.regions import Replica, ReplicaMap

    class Network(Protocol):
        """Sends messages to other stores. ``Transport`` implements it."""

        def post(self, store_id: int, frame: bytes, region_id: int, peer_id: int) -> None:
            """Queue an encoded ``RaftMessage`` for a store."""
            ...

        def flush(self) -> None:
            """Send the queued messages."""
            ...

        def send_snapshot(self, store_id: int, first: bytes, peer: RaftPeer, to: int) -> None:
            """Send the snapshot that was made for the peer ``to``. ``first`` is its encoded ``RaftMessage``."""
            ...


log = logging.getLogger(__name__)

MAX_EARLY_VOTES = 256
SLEEP_CHECK_ROUNDS = 6
"""Every ``stale_ticks``, one in so many sleeping replicas is checked (TiKV: each one every five minutes)."""


class MultiRaft:
    """The Raft groups of one store. ``fatal`` is called if the engine cannot be written."""

    MAX_UNINITIALIZED = 256
    """Maximum number of replicas that do not know their Region yet. Messages do not create more."""

    def __init__(
        self,
        engine: KvEngine,
        kv: RawKv,
        replicas: ReplicaMap,
        clock: Clock,
        folder: Path,
        options: RaftOptions | None = None,
        *,
        fatal: Callable[[str], None],
    ) -> None:
        self.engine = engine
        self.kv = kv
        self.replicas = replicas
        self.store_id = replicas.store_id
        self.clock = clock
        self.options = options or RaftOptions()
        self.network: Network | None = None
        self.snapshots = Snapshots(self, folder / "snap")
        self.peers: dict[int, RaftPeer] = {}
        """Region id → replica."""
        self.tombstones: dict[int, Region] = {}
        """Regions whose replica here was removed, as of its removal."""
        self.applying = False
        """Whether entries are being applied, so that the data may be older than the applied indexes."""
        self.disk_full_reason = ""
        """Not empty if writes are refused because the disk is full."""
        self.on_stale: Callable[[RaftPeer], None] = lambda _peer: None
        """Called for a replica that may have been removed: it has had no leader for a while, or sleeps."""
        self._applier = Applier(self)
        self._frames = FrameEncoder()
        self._fatal = fatal
        self._stopped = False
        self._awake: dict[int, RaftPeer] = {}
        self._scheduled: list[RaftPeer] = []
        self._pass_scheduled = False
        self._commands = 0
        self._command_bytes = 0
        self._early_votes: dict[int, raft_serverpb.RaftMessage] = {}
        """Vote requests for Regions that a split will create here."""
        self._ticks = 0

    # ---- creating and deleting replicas ----

    def load(self) -> None:
        """Load the replicas stored in the engine. Raises ``LogCorruptionError``."""
        for state in region_states(self.engine):
            region = wire.region_from_pb(state.region)
            if state.state == TOMBSTONE:
                self.tombstones[region.id] = region
                continue
            if state.state == APPLYING:
                self.snapshots.resume(region)
            peer = region.peer_on(self.store_id)
            if peer is None:
                log.error("region %d has no peer on this store", region.id)
                continue
            storage = PeerStorage(self.engine, region.id)
            storage.load(region)
            self._add(region, peer, storage, fresh=False).replica.stats.size_known = False
        self.snapshots.delete_leftovers()

    def start(self) -> None:
        """Let replicas campaign at once if they are the only ones of their Region."""
        for peer in list(self.peers.values()):
            if peer.raw.campaign():
                self.schedule(peer)

    def prepare_first_region(self, region: Region) -> PeerStorage:
        """Write the state of a new cluster's first Region, before PD confirms the bootstrap."""
        storage = PeerStorage(self.engine, region.id)
        self.engine.write(storage.initial_mutations(region))
        return storage

    def start_first_region(self, region: Region, storage: PeerStorage) -> RaftPeer:
        """Create the replica of a prepared Region. It campaigns at once."""
        peer = region.peer_on(self.store_id)
        assert peer is not None
        created = self._add(region, peer, storage, fresh=True)
        created.raw.campaign()
        self.schedule(created)
        return created

    def _add(self, region: Region, peer: Peer, storage: PeerStorage, *, fresh: bool) -> RaftPeer:
        created = RaftPeer(self, region, peer, storage, fresh=fresh)
        created.replica.term = created.raw.term
        self.peers[region.id] = created
        self._awake[region.id] = created
        if created.initialized:
            self.replicas.add(created.replica)
        return created

    def create_child(
        self, parent: RaftPeer, region: Region, batch: WriteSet, *, parent_leads: bool, share_size: bool
    ) -> None:
        """See ``ApplyHost``."""
        peer = region.peer_on(self.store_id)
        if peer is None:
            return
        storage = PeerStorage(self.engine, region.id)
        existing = self.peers.get(region.id)
        if existing is not None:
            if existing.initialized:
                raise LogCorruptionError(f"a split creates region {region.id}, which already exists here")
            storage.hard_state = existing.storage.hard_state
            existing.close()
            self._awake.pop(region.id, None)
        batch.mutations += storage.initial_mutations(region)
        child = self._add(region, peer, storage, fresh=True)
        stats, parent_stats = child.replica.stats, parent.replica.stats
        if share_size:
            stats.size, stats.total_keys = parent_stats.size, parent_stats.total_keys
            stats.size_known = parent_stats.size_known
        else:
            stats.size_known = False
        early_vote = self._early_votes.pop(region.id, None)

        def start() -> None:
            if parent_leads:
                child.raw.campaign()
            if early_vote is not None:
                self._pass_to_peer(child, early_vote)
            self.schedule(child)

        batch.after.append(start)

    def destroy(self, peer: RaftPeer) -> None:
        """See ``ApplyHost``. Only a tombstone of the replica remains."""
        region = peer.region
        log.info("region %d: deleting the replica on this store, peer %d", region.id, peer.peer.id)
        peer.stopped = True
        peer.close()
        self.peers.pop(region.id, None)
        self._awake.pop(region.id, None)
        self._frames.remove(region.id)
        self.snapshots.discard_views(region.id)
        mutations = delete_replica_state(region.id)
        if peer.initialized:
            mutations += [(DELETE_RANGE, cf, region.start, region.end) for cf in DATA_CFS]
            mutations.append(state_mutation(region, TOMBSTONE))
            self.tombstones[region.id] = region
            if self.replicas.get(region.id) is peer.replica:
                self.replicas.remove(region.id)
        self.write(mutations)

    def make_snapshot(self, peer: RaftPeer, to: int) -> Snapshot:
        """See ``PeerHost``."""
        return self.snapshots.make(peer, to)

    # ---- proposals ----

    def propose(self, replica: Replica, version: int, command: Command, deadline_ns: int = 0) -> asyncio.Future[Result]:
        """See ``Proposals``. Fails with ``ServerIsBusy`` if too many commands are in progress."""
        size = size_of(command)
        if (
            self.disk_full_reason
            or self._commands >= self.options.max_queued
            or (self._command_bytes and self._command_bytes + size > self.options.max_queued_bytes)
        ):
            future: asyncio.Future[Result] = asyncio.get_running_loop().create_future()
            resolve([future], self._overload_error())
            return future
        peer = replica.group
        assert isinstance(peer, RaftPeer)
        return self._enqueue(peer, command, version, deadline_ns)

    def _enqueue(self, peer: RaftPeer, command: Command, version: int, deadline_ns: int = 0) -> asyncio.Future[Result]:
        if peer.stopped:  # since the caller has found it
            future: asyncio.Future[Result] = asyncio.get_running_loop().create_future()
            resolve([future], region_not_found(peer.region.id))
            return future
        self._commands += 1
        self._command_bytes += size_of(command)
        return peer.propose(command, version, deadline_ns)

    def _overload_error(self) -> RegionError:
        if self.disk_full_reason:
            return disk_full(self.store_id, self.disk_full_reason)
        return server_is_busy("raftstore is busy")

    def count_finished(self, commands: int, size: int) -> None:
        """See ``PeerHost``."""
        self._commands -= commands
        self._command_bytes -= size

    # ---- the pass ----

    def schedule(self, peer: RaftPeer) -> None:
        """See ``PeerHost``."""
        if not peer.scheduled:
            peer.scheduled = True
            self._scheduled.append(peer)
            if not self._pass_scheduled and not self._stopped:
                self._pass_scheduled = True
                asyncio.get_running_loop().call_soon(self._run_pass)

    def _run_pass(self) -> None:
        try:
            self._handle_scheduled()
        except Exception as error:  # the pass is incomplete, so the store cannot continue
            log.exception("a pass failed")
            self.stop(f"internal error: {error}")

    def _handle_scheduled(self) -> None:
        self._pass_scheduled = False
        peers, self._scheduled = self._scheduled, []
        for peer in peers:
            peer.scheduled = False
            if not peer.stopped:
                self._guard(peer, peer.propose_queued)
        while peers and not self._stopped:
            peers = self._handle_ready(peers)

    def _handle_ready(self, peers: list[RaftPeer]) -> list[RaftPeer]:
        """Handle one ``Ready`` of each replica. Returns the replicas that have another one."""
        batch = WriteSet(self.engine)
        handled: list[tuple[RaftPeer, Ready]] = []
        for peer in peers:
            if not peer.ingesting and not peer.stopped and peer.raw.has_ready():
                self._guard(peer, partial(self._collect, peer, batch, handled))
        if not handled:
            return []
        self.flush()
        self.applying = True
        try:
            for peer, ready in handled:
                if ready.committed_entries:
                    self._guard(peer, partial(self._applier.apply, peer, ready.committed_entries, batch))
            batch.flush()
        except EngineError as error:
            self.stop(str(error))
            for futures, _ in batch.outcomes:
                resolve(futures, disk_full(self.store_id, str(error)))
            return []
        finally:
            self.applying = False
        for peer, ready in handled:
            peer.handle_written(ready)
            peer.send_all(ready.promises)
        for futures, outcome in batch.outcomes:
            resolve(futures, outcome)
        for callback in batch.after:
            callback()
        self.flush()
        return [peer for peer, _ in handled if not peer.stopped and peer.raw.has_ready()]

    def _collect(self, peer: RaftPeer, batch: WriteSet, handled: list[tuple[RaftPeer, Ready]]) -> None:
        ready = peer.raw.ready()
        peer.send_all(ready.messages)
        if peer.prepare_write(ready, batch.mutations):
            handled.append((peer, ready))
        else:
            self.snapshots.ingest(peer, ready)

    def _guard(self, peer: RaftPeer, call: Callable[[], object]) -> None:
        """Call a function for a replica. If its log is corrupt, stop only this replica."""
        try:
            call()
        except LogCorruptionError as error:
            self._stop_peer(peer, error)

    def _stop_peer(self, peer: RaftPeer, error: LogCorruptionError) -> None:
        self._awake.pop(peer.region.id, None)
        peer.stop(error)

    def write(self, mutations: list[Mutation]) -> None:
        """Write to the engine outside of a pass. The store stops if that fails."""
        try:
            self.engine.write(mutations)
        except EngineError as error:
            self.stop(str(error))

    def stop(self, reason: str) -> None:
        """Stop the store after an error: fail all requests and call ``fatal``."""
        if not self._stopped:
            self._stopped = True
            for peer in self.peers.values():
                peer.close(disk_full(self.store_id, reason))
            self._fatal(reason)

    def close(self) -> None:
        """Run no more passes."""
        self._stopped = True

    # ---- ticks ----

    def tick(self) -> None:
        """Advance the time of all groups that are awake by one tick."""
        self._ticks += 1
        options = self.options
        for peer in list(self._awake.values()):
            self._guard(peer, peer.tick)
            if peer.leaderless_ticks and peer.leaderless_ticks % options.stale_ticks == 0:
                self.on_stale(peer)
        if self._ticks % options.gc_ticks == 0:
            for peer in list(self._awake.values()):
                if peer.is_leader:
                    self._compact_log(peer)
        if self._ticks % options.stale_ticks == 0:
            self._check_sleeping(self._ticks // options.stale_ticks)

    def _check_sleeping(self, number: int) -> None:
        """Check some of the sleeping replicas.

        A sleeping follower gets no messages. If it was removed while its store was unreachable, it would never notice,
        and its keys would block other Regions. A sleeping leader with a down peer wakes up to contact it, since that
        peer may know only peers that were removed.
        """
        for region_id, peer in list(self.peers.items()):
            if not peer.asleep or (region_id - number) % SLEEP_CHECK_ROUNDS:
                continue
            if not peer.is_leader:
                self.on_stale(peer)
            elif peer.down_peers():
                peer.wake()

    def mark_awake(self, peer: RaftPeer) -> None:
        """See ``PeerHost``."""
        if self.peers.get(peer.region.id) is peer:
            self._awake[peer.region.id] = peer

    def mark_asleep(self, peer: RaftPeer) -> None:
        """See ``PeerHost``."""
        self._awake.pop(peer.region.id, None)

    @property
    def awake_count(self) -> int:
        """Number of replicas that are awake."""
        return len(self._awake)

    def has_peer_on(self, store_id: int) -> bool:
        """Whether any Region of this store also has a peer on the store ``store_id``."""
        return any(
            each.store_id == store_id
            for peer in self.peers.values()
            for each in (*peer.region.peers, *peer.other_peers.values())
        )

    def handle_lost_store(self, store_id: int) -> None:
        """Another store does not respond. Wake the groups with a peer there, which may need a new leader."""
        for peer in list(self.peers.values()):
            if peer.asleep and any(each.store_id == store_id for each in peer.region.peers):
                peer.wake()

    def report_unreachable(self, region_id: int, peer_id: int) -> None:
        """A message to a peer was lost."""
        peer = self.peers.get(region_id)
        if peer is not None and peer.is_leader and peer_id in peer.raw.raft.tracker.progress:
            peer.raw.report_unreachable(peer_id)

    def _compact_log(self, peer: RaftPeer) -> None:
        """Propose to compact the entries that all peers have. If the log is too large, ignore peers that lag."""
        storage, raw = peer.storage, peer.raw
        index = storage.applied
        progress = [each.matched for each in raw.raft.tracker.others]
        if peer.log_bytes < self.options.gc_force_bytes:
            index = min([index, *progress])
        if index - storage.truncated[0] < self.options.gc_entries:
            return
        compact = CompactLog(index, raw.raft.log.term(index))
        # This bypasses the limits of ``propose``: it must also work if the store is overloaded or the disk is full.
        ignore_result(self._enqueue(peer, compact, peer.region.epoch.version))

    # ---- sending ----

    def send(self, peer: RaftPeer, message: Message) -> None:
        """See ``PeerHost``."""
        to = peer.peer_by_id(message.to)
        if to is None or self.network is None:
            return
        frame = self._frames.encode(peer.region, peer.peer, to, message)
        if message.msg_type == MessageType.SNAPSHOT:
            self.network.send_snapshot(to.store_id, frame, peer, to.id)
        else:
            self.network.post(to.store_id, frame, peer.region.id, to.id)

    def send_extra(self, peer: RaftPeer, to: Peer, kind: str) -> None:
        """See ``PeerHost``."""
        if self.network is not None:
            self.network.post(to.store_id, encode_extra(peer.region, peer.peer, to, kind), peer.region.id, to.id)
            self.flush()

    def send_tombstone(self, region: Region, sender: Peer, to: Peer) -> None:
        """See ``ApplyHost``."""
        if self.network is not None:
            self.network.post(to.store_id, encode_tombstone(region, sender, to), region.id, to.id)

    def flush(self) -> None:
        """Send the queued messages."""
        if self.network is not None:
            self.network.flush()

    # ---- receiving ----

    def receive(self, message: raft_serverpb.RaftMessage) -> None:  # noqa: PLR0911  (one for each reason to ignore it)
        """Handle a message from another store. It can create the replica that it is for."""
        if message.to_peer.store_id != self.store_id or not message.HasField("region_epoch"):
            return
        if message.message.msg_type == MessageType.SNAPSHOT and not message.HasField("extra_msg"):
            return  # snapshots have their own stream
        peer = self.peers.get(message.region_id)
        if peer is not None and peer.stopped:
            return
        if message.is_tombstone:
            self._handle_tombstone(peer, message)
            return
        if peer is not None and message.to_peer.id > peer.peer.id:
            # The message is for a newer peer on this store, so the old one was removed. Delete it.
            newer = message.region_epoch.conf_ver > peer.region.epoch.conf_ver
            if peer.ingesting or peer.is_leader or not newer:
                return
            self.destroy(peer)
            peer = None
        if peer is None:
            peer = self._create_for(message)
            if peer is None:
                return
        elif message.to_peer.id < peer.peer.id or self._is_from_removed(peer, message):
            return
        self._pass_to_peer(peer, message)

    def deliver(self, message: raft_serverpb.RaftMessage) -> None:
        """See ``SnapshotHost``."""
        self._pass_to_peer(self.peers[message.region_id], message)

    def _pass_to_peer(self, peer: RaftPeer, message: raft_serverpb.RaftMessage) -> None:
        if message.HasField("extra_msg"):
            sender = peer.peer_by_id(message.from_peer.id)
            if sender is not None:
                self._handle_extra(peer, sender, message.extra_msg.type)
            return
        try:
            peer.receive(message)
        except LogCorruptionError as error:
            self._stop_peer(peer, error)
        except ValueError as error:
            log.warning("region %d: ignored an invalid Raft message: %s", peer.region.id, error)

    def _handle_extra(self, peer: RaftPeer, sender: Peer, kind: int) -> None:
        if kind == raft_serverpb.MsgHibernateRequest:
            peer.handle_sleep_request(sender)
        elif kind == raft_serverpb.MsgHibernateResponse:
            peer.handle_sleep_response(sender)
        elif kind == raft_serverpb.MsgRegionWakeUp:
            peer.wake()

    def _is_from_removed(self, peer: RaftPeer, message: raft_serverpb.RaftMessage) -> bool:
        """Whether the sender is not in the Region any more. If it requests a vote, it is told that it was removed.

        If the sender's ``conf_ver`` is newer, it may be a new peer that this replica does not know yet.
        """
        sender = message.from_peer
        if not peer.initialized or message.region_epoch.conf_ver > peer.region.epoch.conf_ver:
            return False
        if any(each.id == sender.id for each in peer.region.peers):
            return False
        if message.message.msg_type in VOTE_REQUESTS:
            self.send_tombstone(peer.region, peer.peer, Peer(sender.id, sender.store_id))
            self.flush()
        return True

    def _handle_tombstone(self, peer: RaftPeer | None, message: raft_serverpb.RaftMessage) -> None:
        """Another store says that a replica here was removed from its Region."""
        if peer is None or peer.ingesting or message.to_peer.id != peer.peer.id:
            return
        if message.region_epoch.conf_ver > peer.region.epoch.conf_ver:
            self.destroy(peer)

    def _create_for(self, message: raft_serverpb.RaftMessage) -> RaftPeer | None:
        """Create the replica that a message is for, if the message may do that. See the module for the rules."""
        raft = message.message
        kind = raft.msg_type
        if kind not in VOTE_REQUESTS and not (kind == MessageType.HEARTBEAT and raft.commit == 0):
            return None
        region_id = message.region_id
        removed = self.tombstones.get(region_id)
        if removed is not None and message.region_epoch.conf_ver <= removed.epoch.conf_ver:
            if kind in VOTE_REQUESTS and removed.peer_on(message.from_peer.store_id) is None:
                own = Peer(message.to_peer.id, message.to_peer.store_id)
                self.send_tombstone(removed, own, Peer(message.from_peer.id, message.from_peer.store_id))
            return None
        if self.replicas.overlapping(message.start_key, message.end_key, region_id) is not None and (
            message.start_key or message.end_key or kind in VOTE_REQUESTS
        ):
            if kind in VOTE_REQUESTS and len(self._early_votes) < MAX_EARLY_VOTES:
                self._early_votes[region_id] = message
            return None
        if sum(not each.initialized for each in self.peers.values()) >= self.MAX_UNINITIALIZED:
            return None
        region = Region(region_id, epoch=Epoch(0, 0))
        peer = Peer(message.to_peer.id, self.store_id)
        log.info("region %d: creating a replica on this store, peer %d", region_id, peer.id)
        return self._add(region, peer, PeerStorage(self.engine, region_id), fresh=False)

    def can_accept_snapshot(self, message: raft_serverpb.RaftMessage, region: Region) -> bool:
        """See ``SnapshotHost``."""
        peer = self.peers.get(message.region_id)
        if peer is None or peer.peer.id != message.to_peer.id or peer.ingesting or peer.stopped:
            return False
        own = region.peer_on(self.store_id)
        if region.id != message.region_id or own is None or own.id != peer.peer.id:
            return False
        if message.message.msg_type != MessageType.SNAPSHOT or self._is_from_removed(peer, message):
            return False
        if self.replicas.overlapping(region.start, region.end, region.id) is not None:
            return False
        return not self.snapshots.overlaps(region)
