"""One Region's replica on this store: its Raft node, pending commands and pending reads.

``MultiRaft`` drives all replicas of a store in passes. In each pass it calls, in this order: ``propose_queued``
(propose the commands that arrived since the last pass), ``prepare_write`` (add Raft's changes to the store's next
write), ``Applier.apply`` (apply committed entries) and, after the write, ``handle_written`` (report it to Raft and let
reads run).
"""

import asyncio
import logging
from collections import deque
from functools import partial
from typing import TYPE_CHECKING, NamedTuple, Protocol

from ycsbpy.clock import NS_PER_SECOND, Clock
from ycsbpy.minicluster.model import Epoch, Peer, Region, Role
from ycsbpy.minicluster.peerchange import change_peers, conf_state_of, is_joint
from ycsbpy.minicluster.raft import (
    ConfChangeSingle,
    ConfChangeTransition,
    ConfChangeType,
    ConfChangeV2,
    Config,
    Entry,
    LogCorruptionError,
    MessageType,
    ProposalDroppedError,
    RawNode,
)
from ycsbpy.minicluster.raft import Role as RaftRole
from ycsbpy.minicluster.store.checks import (
    RegionError,
    check_epoch,
    deadline_exceeded,
    not_leader,
    proposal_dropped,
    region_not_found,
    stale_command,
)
from ycsbpy.minicluster.store.commands import ChangePeers, Command, Outcome, Result, Write, encode, size_of
from ycsbpy.minicluster.store.proposals import resolve
from ycsbpy.minicluster.store.raftcodec import ProtobufConfChanges, message_from_pb
from ycsbpy.minicluster.store.reads import PendingReads
from ycsbpy.minicluster.store.regions import Replica, ReplicaMap

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.minicluster.peerchange import PeerChange
    from ycsbpy.minicluster.raft import Message, Ready, Snapshot
    from ycsbpy.minicluster.store.engine import Mutation
    from ycsbpy.minicluster.store.options import RaftOptions
    from ycsbpy.minicluster.store.peerstorage import PeerStorage
    from ycsbpy.proto import raft_serverpb_pb2 as raft_serverpb

log = logging.getLogger(__name__)

MAX_JOINED_BYTES = 1 << 20
"""Writes are joined into one log entry up to this size."""

ACCEPTED_FROM_STORES = frozenset(
    {
        MessageType.APPEND,
        MessageType.APPEND_RESPONSE,
        MessageType.HEARTBEAT,
        MessageType.HEARTBEAT_RESPONSE,
        MessageType.REQUEST_VOTE,
        MessageType.REQUEST_VOTE_RESPONSE,
        MessageType.REQUEST_PRE_VOTE,
        MessageType.REQUEST_PRE_VOTE_RESPONSE,
        MessageType.SNAPSHOT,
        MessageType.TIMEOUT_NOW,
        MessageType.READ_INDEX,
        MessageType.READ_INDEX_RESP,
    }
)
"""Message types that other stores may send. Proposals and transfers start only on the leader's own store."""

MAX_OTHER_PEERS = 64

CODEC = ProtobufConfChanges()


class PeerHost(Protocol):
    """What a replica needs from its store. ``MultiRaft`` implements it."""

    store_id: int
    clock: Clock
    options: RaftOptions
    replicas: ReplicaMap

    def schedule(self, peer: RaftPeer) -> None:
        """Handle this replica in the next pass."""
        ...

    def count_finished(self, commands: int, size: int) -> None:
        """Commands are no longer in progress and do not count toward the limits any more."""
        ...

    def mark_awake(self, peer: RaftPeer) -> None:
        """Resume the regular ticks of this replica, which stop while it is idle."""
        ...

    def mark_asleep(self, peer: RaftPeer) -> None:
        """Stop the regular ticks of this replica while it is idle."""
        ...

    def send(self, peer: RaftPeer, message: Message) -> None:
        """Send a Raft message."""
        ...

    def send_extra(self, peer: RaftPeer, to: Peer, kind: str) -> None:
        """Send a message that is not part of Raft; ``kind`` names an ``ExtraMessageType``."""
        ...

    def make_snapshot(self, peer: RaftPeer, to: int) -> Snapshot:
        """Make a snapshot of the replica's data for the peer ``to``; see ``Storage.snapshot``."""
        ...


class _Queued(NamedTuple):
    """A command that is not yet proposed."""

    command: Command
    version: int
    future: asyncio.Future[Result]
    deadline_ns: int


class _Pending(NamedTuple):
    """A proposed entry, and the futures that wait until it is applied."""

    entry_index: int
    term: int
    command: Command
    epoch: Epoch
    futures: list[asyncio.Future[Result]]


class RaftPeer:
    """One replica. Its ``region`` has no peers until the replica has received a snapshot."""

    def __init__(self, host: PeerHost, region: Region, peer: Peer, storage: PeerStorage, *, fresh: bool) -> None:
        self.host = host
        self.region = region
        self.peer = peer
        self.storage = storage
        self.replica = Replica(region, peer, group=self)
        storage.make_snapshot = partial(host.make_snapshot, self)
        options = host.options
        config = Config(
            peer.id,
            election_tick=options.election_ticks,
            heartbeat_tick=options.heartbeat_ticks,
            applied=storage.applied,
            fresh=fresh,
            tick_ns=options.tick_ns,
            max_committed_size_per_ready=16 << 20,
        )
        self.raw = RawNode(config, storage, CODEC, clock=host.clock.now_ns)
        self.scheduled = False
        self.asleep = False
        self.stopped = False
        """Whether the replica was removed from its Region, or stopped because its log is corrupt."""
        self.ingesting = False
        """Whether a snapshot is replacing the replica's data."""
        self.last_contact_ns: dict[int, int] = {}
        """Peer id → time of its last message. Only leaders keep this."""
        self.other_peers: dict[int, Peer] = {}
        """Senders that are not in the known Region. They need responses, since the Region may be outdated."""
        self.log_bytes = 0
        self.leaderless_ticks = 0
        self._sleeping_followers: set[int] | None = None
        self._down: set[int] = set()
        self._lagging = 0
        self._queue: list[_Queued] = []
        self._queued_bytes = 0
        self._pending: deque[_Pending] = deque()
        self._reads = PendingReads(self.raw)

    @property
    def initialized(self) -> bool:
        """Whether the replica knows its Region."""
        return bool(self.region.peers)

    @property
    def is_leader(self) -> bool:
        return self.raw.role == RaftRole.LEADER

    def peer_by_id(self, peer_id: int) -> Peer | None:
        """A peer of the Region, or another one that has sent a message."""
        return next((peer for peer in self.region.peers if peer.id == peer_id), None) or self.other_peers.get(peer_id)

    # ---- commands ----

    def propose(self, command: Command, version: int, deadline_ns: int = 0) -> asyncio.Future[Result]:
        """Queue a command for the next pass; see ``Proposals``."""
        future: asyncio.Future[Result] = asyncio.get_running_loop().create_future()
        self._queue.append(_Queued(command, version, future, deadline_ns))
        self._queued_bytes += size_of(command)
        self.wake()
        self.host.schedule(self)
        return future

    def propose_queued(self) -> None:
        """Propose the queued commands, and request a read index for new reads."""
        if self._reads.has_new:
            self._request_reads()
        if not self._queue or (self._pending and self._queued_bytes < MAX_JOINED_BYTES):
            return  # group commit: commands that arrive while an entry is in progress share the next entry
        queue, self._queue, self._queued_bytes = self._queue, [], 0
        if not self.is_leader:
            for queued in queue:
                self._reject(queued, not_leader(self.replica))
            return
        groups = self._join_writes(queue)
        if not groups:
            return
        epoch = self.region.epoch
        entries = [Entry(data=encode(command, epoch)) for command, _ in groups]
        try:
            first = self.raw.propose_entries(entries)
        except ProposalDroppedError:
            for command, futures in groups:
                self.host.count_finished(len(futures), size_of(command))
                resolve(futures, proposal_dropped())
            return
        term = self.raw.term
        for offset, (command, futures) in enumerate(groups):
            self._pending.append(_Pending(first + offset, term, command, epoch, futures))

    def _join_writes(self, queue: list[_Queued]) -> list[tuple[Command, list[asyncio.Future[Result]]]]:
        """Join consecutive writes. Reject commands whose deadline has passed or whose epoch is outdated."""
        groups: list[tuple[Command, list[asyncio.Future[Result]]]] = []
        now_ns = self.host.clock.now_ns()
        version = self.region.epoch.version
        joined_size = -1
        for queued in queue:
            command, expected_version, future, deadline_ns = queued
            if 0 < deadline_ns <= now_ns:
                self._reject(queued, deadline_exceeded())
                continue
            if expected_version != version:
                self._reject(queued, self.epoch_error(expected_version))
                continue
            if not isinstance(command, Write):
                groups.append((command, [future]))
                joined_size = -1
                continue
            if joined_size >= 0 and joined_size + command.size <= MAX_JOINED_BYTES:
                joined, futures = groups[-1]
                assert isinstance(joined, Write)
                joined.mutations.extend(command.mutations)
                futures.append(future)
                joined_size += command.size
                groups[-1] = (Write(joined.mutations, joined_size), futures)
            else:
                groups.append((Write(list(command.mutations), command.size), [future]))
                joined_size = command.size
        return groups

    def _reject(self, queued: _Queued, outcome: Outcome) -> None:
        """Respond to a command that was not proposed."""
        self.host.count_finished(1, size_of(queued.command))
        resolve([queued.future], outcome)

    def _fail_pending(self, pending: _Pending, outcome: Outcome) -> None:
        """Respond to a command that was proposed, but whose entry was lost or is no longer waited for."""
        if not isinstance(pending.command, ChangePeers):
            self.host.count_finished(len(pending.futures), size_of(pending.command))
        resolve(pending.futures, outcome)

    def take_pending(self, entry: Entry) -> _Pending | None:
        """Remove and return the proposal of a committed entry. Proposals whose entries were replaced fail."""
        pending = self._pending
        while pending and pending[0].entry_index <= entry.index:
            first = pending.popleft()
            if first.entry_index == entry.index and first.term == entry.term:
                if not isinstance(first.command, ChangePeers):
                    self.host.count_finished(len(first.futures), size_of(first.command))
                return first
            self._fail_pending(first, stale_command())
        return None

    def epoch_error(self, version: int) -> Outcome:
        """The error for a command that expects another epoch version."""
        try:
            check_epoch(self.host.replicas, self.replica, version)
        except RegionError as error:
            return error
        return stale_command()

    def change_peers(self, changes: Sequence[PeerChange], conf_ver: int) -> asyncio.Future[Result]:
        """Propose a change of the Region's peers. Raises ``ValueError`` if it is not allowed now."""
        if not self.is_leader:
            raise ValueError("this replica is not the leader")
        region = self.region
        if conf_ver != region.epoch.conf_ver:
            raise ValueError(f"the change expects conf_ver {conf_ver}, but the region has {region.epoch.conf_ver}")
        changed = change_peers(region, changes)
        self._check_leader_stays(changed, changes)
        command = ChangePeers(tuple(changes))
        context = encode(command, region.epoch)
        singles = tuple(ConfChangeSingle(change.change_type, change.peer.id) for change in changes)
        transition = ConfChangeTransition.EXPLICIT if len(changes) > 1 else ConfChangeTransition.AUTO
        self.wake()
        try:
            index = self.raw.propose_conf_change(ConfChangeV2(singles, transition, context))
        except ProposalDroppedError as error:
            raise ValueError(str(error)) from None
        future: asyncio.Future[Result] = asyncio.get_running_loop().create_future()
        self._pending.append(_Pending(index, self.raw.term, command, region.epoch, [future]))
        self.host.schedule(self)
        return future

    def _check_leader_stays(self, changed: Region, changes: Sequence[PeerChange]) -> None:
        """Raise ``ValueError`` if the change removes or demotes the leader, or promotes a peer that lags too far."""
        own = next((peer for peer in changed.peers if peer.id == self.peer.id), None)
        if own is None or own.role == Role.LEARNER:
            other = self._best_voter(changed)
            if other is not None:
                self.transfer_leader(other)
            raise ValueError("the leader cannot remove or demote itself; transfer the leadership first")
        tracker = self.raw.raft.tracker
        for change in changes:
            progress = tracker.progress.get(change.peer.id)
            adds = change.change_type == ConfChangeType.ADD_NODE
            if adds and progress is not None and progress.matched < self.storage.truncated[0]:
                raise ValueError(f"peer {change.peer.id} has not caught up with the log yet")

    def _best_voter(self, region: Region) -> Peer | None:
        progress = self.raw.raft.tracker.progress
        voters = [peer for peer in region.peers if peer.role == Role.VOTER and peer.id in progress]
        return max(voters, key=lambda peer: progress[peer.id].matched, default=None)

    def transfer_leader(self, peer: Peer) -> None:
        """Ask a peer to become leader. This can fail."""
        self.wake()
        self.raw.transfer_leader(peer.id)
        self.host.schedule(self)

    # ---- reads ----

    def may_read(self) -> bool:
        """Whether this replica can serve a read now, because its lease is valid and everything committed is applied."""
        index = self.raw.lease_read_index(self.host.clock.now_ns())
        return 0 < index <= self.storage.applied

    def read_barrier(self) -> asyncio.Future[None]:
        """Resolved when a read that arrived now can run. Raises ``RegionError`` if no leader is known."""
        future: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        if not self.raw.leader_id:
            future.set_exception(not_leader(self.replica))
            return future
        self._reads.add(future)
        self.wake()
        self.host.schedule(self)
        return future

    def _request_reads(self) -> None:
        if self.raw.leader_id:
            self._reads.request()
        else:
            self._reads.fail_new(not_leader(self.replica))

    # ---- messages and ticks ----

    def receive(self, message: raft_serverpb.RaftMessage) -> None:
        """Handle a message from another replica.

        Raises ``ValueError`` if it is not a valid Raft message, and ``LogCorruptionError``.
        """
        sender = message.from_peer
        raft_message = message_from_pb(message.message)
        kind = raft_message.msg_type
        if kind not in ACCEPTED_FROM_STORES or raft_message.sender != sender.id:
            raise ValueError(f"type {kind} with sender {raft_message.sender}, sent by peer {sender.id}")
        if kind == MessageType.READ_INDEX and len(raft_message.entries) != 1:
            raise ValueError(f"a request for a read index without its context, sent by peer {sender.id}")
        if sender.id in self.last_contact_ns:
            self.last_contact_ns[sender.id] = self.host.clock.now_ns()
        if all(peer.id != sender.id for peer in self.region.peers) and (
            sender.id in self.other_peers or len(self.other_peers) < MAX_OTHER_PEERS
        ):
            self.other_peers[sender.id] = Peer(sender.id, sender.store_id)
        if self.asleep and kind not in (MessageType.HEARTBEAT, MessageType.HEARTBEAT_RESPONSE):
            self.wake()
        self.raw.step(raft_message)
        if self._lagging and kind == MessageType.APPEND_RESPONSE:
            self.update_lagging()
        self.host.schedule(self)

    def tick(self) -> None:
        """Advance the time by one tick."""
        if self.asleep or self.ingesting:
            return
        if self.raw.tick():
            self.host.schedule(self)
        options = self.host.options
        if self._reads.tick(options.election_ticks):
            self.host.schedule(self)
        if self.is_leader:
            self.leaderless_ticks = 0
            if self.raw.idle_ticks >= options.sleep_ticks:
                self._try_to_sleep()
        elif self.raw.leader_id and self.raw.raft.election_elapsed <= 2 * options.election_ticks:
            self.leaderless_ticks = 0
        else:
            # A learner never campaigns, so it keeps its last leader_id even if that leader is gone.
            self.leaderless_ticks += 1

    # ---- sleeping groups ----

    def wake(self) -> None:
        """Resume ticks and heartbeats, because there is something to do."""
        self._sleeping_followers = None
        if self.asleep:
            self.asleep = False
            now_ns = self.host.clock.now_ns()
            self.last_contact_ns = {
                peer_id: contact_ns if peer_id in self._down else now_ns
                for peer_id, contact_ns in self.last_contact_ns.items()
            }
            self.raw.wake()
            self.host.mark_awake(self)
            self.host.schedule(self)

    def _try_to_sleep(self) -> None:
        """Ask the followers to sleep. The leader stops its heartbeats once all reachable followers sleep."""
        down = self.down_peers()
        if not self.raw.may_sleep([peer.id for peer, _ in down]) or self._queue:
            return
        others = [peer for peer in self.region.peers if peer.id != self.peer.id]
        reachable = {peer.id for peer in others} - {peer.id for peer, _ in down}
        if self._sleeping_followers is None:
            self._sleeping_followers = set()
        if reachable <= self._sleeping_followers:
            self._sleep()
            return
        if self.raw.idle_ticks % self.host.options.heartbeat_ticks == 0:
            for peer in others:
                if peer.id in reachable - self._sleeping_followers:
                    self.host.send_extra(self, peer, "MsgHibernateRequest")

    def _sleep(self) -> None:
        self._sleeping_followers = None
        self.asleep = True
        self.host.mark_asleep(self)

    def handle_sleep_request(self, peer: Peer) -> None:
        """The leader wants to stop its heartbeats. Sleep, so that this follower does not campaign."""
        if self.raw.may_sleep() and not self.is_leader and self.raw.leader_id == peer.id:
            self.host.send_extra(self, peer, "MsgHibernateResponse")
            if not self.asleep:
                self._sleep()

    def handle_sleep_response(self, peer: Peer) -> None:
        """A follower sleeps and will not campaign."""
        if self._sleeping_followers is not None:
            self._sleeping_followers.add(peer.id)

    # ---- one pass ----

    def prepare_write(self, ready: Ready, mutations: list[Mutation]) -> bool:
        """Add Raft's changes to the store's next write. Returns False if a snapshot must be ingested first."""
        if ready.soft_state is not None:
            self._update_leader(ready.soft_state.leader_id)
        if ready.snapshot is not None:
            self.ingesting = True
            return False
        if ready.entries or ready.must_sync:
            mutations += self.storage.append_mutations(ready.entries, ready.hard_state)
            for entry in ready.entries:
                self.log_bytes += len(entry.data)
        return True

    def _update_leader(self, leader_id: int) -> None:
        leader = self.peer_by_id(leader_id) if leader_id else None
        if self.replica.is_leader and not self.is_leader:
            self._fail_proposals()
        self._sleeping_followers = None
        if self.is_leader:
            now_ns = self.host.clock.now_ns()
            self.last_contact_ns = {peer.id: now_ns for peer in self.region.peers}
            leader = self.peer
        self.host.replicas.set_leader(self.replica, leader, self.raw.term)
        if self._reads:
            self._reads.fail(not_leader(self.replica))

    def _fail_proposals(self) -> None:
        """This replica is no longer the leader, so it cannot know whether its proposals will be committed."""
        proposals, self._pending = self._pending, deque()
        for pending in proposals:
            self._fail_pending(pending, stale_command())
        self.host.schedule(self)

    def handle_written(self, ready: Ready) -> None:
        """The changes in ``ready`` are written, and its committed entries are applied."""
        raw = self.raw
        raw.persisted(ready.number)
        if ready.committed_entries:
            raw.applied(self.storage.applied if not self.stopped else ready.committed_entries[-1].index)
        if self._queue and not self._pending:
            self.host.schedule(self)
        self._reads.confirm(ready.read_states)
        self._reads.resolve(self.storage.applied)

    def send_all(self, messages: Sequence[Message]) -> None:
        for message in messages:
            self.host.send(self, message)

    # ---- changes of the Region ----

    def set_region(self, region: Region) -> None:
        """Update the Region after a split, a change of its peers, or a snapshot."""
        self.region = region
        own = region.peer_on(self.host.store_id)
        if own is not None and own.id == self.peer.id:
            self.peer = self.replica.peer = own
        self.storage.conf_state = conf_state_of(region)
        self.host.replicas.put(self.replica, region)

    def track_changed_peers(self) -> None:
        """As the leader, start to track new peers after a change of the Region's peers."""
        now_ns = self.host.clock.now_ns()
        self.last_contact_ns = {peer.id: self.last_contact_ns.get(peer.id, now_ns) for peer in self.region.peers}
        self.raw.wake()  # the first heartbeat creates a new replica on its store
        self._lagging = len(self.pending_peers())

    def finish_restore(self, region: Region) -> None:
        """The data of a snapshot is in place."""
        self.ingesting = False
        leader = next((peer for peer in region.peers if peer.id == self.raw.leader_id), None)
        self.replica.leader, self.replica.term = leader, self.raw.term
        self.other_peers.clear()
        self.set_region(region)

    # ---- reports to PD ----

    def down_peers(self) -> list[tuple[Peer, int]]:
        """Peers without contact for ``max_peer_down_s``, and the seconds since the last one.

        In a sleeping group these are the peers that were down when it fell asleep.
        """
        limit_ns, now_ns = self.host.options.max_peer_down_ns, self.host.clock.now_ns()
        contacts = self.last_contact_ns
        if not self.asleep:
            self._down = {peer_id for peer_id, contact_ns in contacts.items() if now_ns - contact_ns >= limit_ns}
        return [
            (peer, (now_ns - contacts[peer.id]) // NS_PER_SECOND)
            for peer in self.region.peers
            if peer.id in self._down and peer.id != self.peer.id and peer.id in contacts
        ]

    def pending_peers(self) -> list[Peer]:
        """Peers that need a snapshot, because the entries they lack are compacted."""
        if not self.is_leader:
            return []
        first = self.storage.truncated[0]
        progress = self.raw.raft.tracker.progress
        return [
            peer
            for peer in self.region.peers
            if peer.id != self.peer.id and (peer.id not in progress or progress[peer.id].matched < first)
        ]

    def update_lagging(self) -> None:
        """Report to PD at once if a pending peer has caught up, because PD waits for that."""
        lagging = len(self.pending_peers())
        if lagging != self._lagging:
            self._lagging = lagging
            self.host.replicas.notify()

    @property
    def joint(self) -> bool:
        """Whether the Region is in a joint configuration."""
        return is_joint(self.region)

    # ---- the end ----

    def close(self, error: RegionError | None = None) -> None:
        """Fail everything that waits for this replica."""
        error = error or region_not_found(self.region.id)
        for queued in self._queue:
            self._reject(queued, error)
        self._queue, self._queued_bytes = [], 0
        for pending in self._pending:
            self._fail_pending(pending, error)
        self._pending.clear()
        self._reads.fail(error)

    def stop(self, error: LogCorruptionError) -> None:
        """Stop this replica, because its log is corrupt."""
        log.error("region %d: the replica stops: %s", self.region.id, error)
        self.stopped = True
        self.asleep = True
        self.close()
        self.host.replicas.set_leader(self.replica, None, self.replica.term)
