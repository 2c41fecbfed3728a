"""Applies committed commands to a Region's data, its range, its peers and its log.

The commands of all Regions of a store are collected in one ``WriteSet``. Only compare-and-swap reads the data, so it
first writes what was collected before it.
"""

import logging
from typing import TYPE_CHECKING, Protocol

from ycsbpy.minicluster.model import Epoch, split_region
from ycsbpy.minicluster.peerchange import change_peers
from ycsbpy.minicluster.raft import ConfChangeError, EntryType, LogCorruptionError
from ycsbpy.minicluster.store.checks import RegionError
from ycsbpy.minicluster.store.commands import ChangePeers, Command, CompactLog, Outcome, Split, Write, decode
from ycsbpy.minicluster.store.peer import CODEC, PeerHost
from ycsbpy.minicluster.store.peerstorage import NORMAL, state_mutation
from ycsbpy.minicluster.store.rawkv import CompareAndSwap, StorageError
from ycsbpy.proto import errorpb_pb2 as errorpb

if TYPE_CHECKING:
    import asyncio
    from collections.abc import Callable, Sequence

    from ycsbpy.minicluster.model import Peer, Region
    from ycsbpy.minicluster.raft import Entry
    from ycsbpy.minicluster.store.commands import Result
    from ycsbpy.minicluster.store.engine import KvEngine, Mutation
    from ycsbpy.minicluster.store.peer import RaftPeer
    from ycsbpy.minicluster.store.rawkv import RawKv

log = logging.getLogger(__name__)


class WriteSet:
    """The changes of one pass. After they are written, ``outcomes`` are delivered and ``after`` is called."""

    def __init__(self, engine: KvEngine) -> None:
        self._engine = engine
        self.mutations: list[Mutation] = []
        self.outcomes: list[tuple[list[asyncio.Future[Result]], Outcome]] = []
        self.after: list[Callable[[], None]] = []

    def flush(self) -> None:
        """Write the changes collected so far."""
        if self.mutations:
            mutations, self.mutations = self.mutations, []
            self._engine.write(mutations)


class ApplyHost(PeerHost, Protocol):
    """The functions of the store that are needed to apply committed log entries. ``MultiRaft`` implements them."""

    kv: RawKv

    def create_child(
        self, parent: RaftPeer, region: Region, batch: WriteSet, *, parent_leads: bool, share_size: bool
    ) -> None:
        """Create the replica of a new Region after a split."""
        ...

    def destroy(self, peer: RaftPeer) -> None:
        """Delete a replica that was removed from its Region, with its data."""
        ...

    def send_tombstone(self, region: Region, sender: Peer, to: Peer) -> None:
        """Tell a peer that it was removed from its Region."""
        ...


class Applier:
    """The state machine of a store's replicas."""

    def __init__(self, host: ApplyHost) -> None:
        self._host = host

    def apply(self, peer: RaftPeer, entries: Sequence[Entry], batch: WriteSet) -> None:
        """Apply committed entries: add their changes and outcomes to ``batch``."""
        storage = peer.storage
        for entry in entries:
            pending = peer.take_pending(entry)
            if entry.entry_type != EntryType.NORMAL:
                outcome = self._apply_conf_change(peer, entry, batch)
            elif entry.data:
                epoch, command = (pending.epoch, pending.command) if pending is not None else _decode(entry)
                outcome = self._apply_command(peer, epoch, command, batch, has_caller=pending is not None)
            else:
                outcome = None
            if pending is not None:
                batch.outcomes.append((pending.futures, outcome))
            storage.applied = entry.index
            if peer.stopped:
                break
        batch.mutations.append(storage.apply_mutation(storage.applied))

    def _apply_command(
        self, peer: RaftPeer, epoch: Epoch, command: Command, batch: WriteSet, *, has_caller: bool
    ) -> Outcome:
        if isinstance(command, CompactLog):
            entries = peer.storage.last - peer.storage.truncated[0]
            if mutations := peer.storage.compact_mutations(command.last, command.term):
                batch.mutations += mutations
                peer.log_bytes = peer.log_bytes * max(0, peer.storage.last - command.last) // max(entries, 1)
            return None
        if epoch.version != peer.region.epoch.version:
            return peer.epoch_error(epoch.version) if has_caller else None
        if isinstance(command, Write):
            batch.mutations += command.mutations
            peer.replica.stats.add_write(command.size, len(command.mutations))
            return None
        if isinstance(command, CompareAndSwap):
            return self._compare_and_swap(peer, command, batch)
        if isinstance(command, Split):
            return self._split(peer, epoch, command, batch)
        raise LogCorruptionError("a change of peers must be in a configuration change entry, not in a normal one")

    def _compare_and_swap(self, peer: RaftPeer, command: CompareAndSwap, batch: WriteSet) -> Outcome:
        batch.mutations.append(peer.storage.apply_mutation(peer.storage.applied))
        batch.flush()
        result, mutations = self._host.kv.compare_and_swap(command)
        batch.mutations += mutations
        for _, _, key, value in mutations:
            peer.replica.stats.add_write(len(key) + len(value), 1)
        return result

    def _split(self, peer: RaftPeer, epoch: Epoch, command: Split, batch: WriteSet) -> Outcome:
        region = peer.region
        if epoch.conf_ver != region.epoch.conf_ver:
            return peer.epoch_error(epoch.version - 1)
        try:
            pieces = split_region(region, command.keys, command.ids)
        except ValueError as error:
            return RegionError(errorpb.Error(message=f"no valid key found for split: {error}"))
        is_leader = peer.is_leader
        peer.replica.stats.split(len(pieces), share=command.share_size)
        for piece in pieces:
            if piece.id == region.id:
                batch.mutations.append(state_mutation(piece, NORMAL))
                peer.set_region(piece)
        for piece in pieces:
            if piece.id != region.id:
                self._host.create_child(peer, piece, batch, parent_leads=is_leader, share_size=command.share_size)
        if is_leader:
            peer.raw.raft.commit_due = True  # so that followers split now and not at the next heartbeat
        return None

    def _apply_conf_change(self, peer: RaftPeer, entry: Entry, batch: WriteSet) -> Outcome:
        change = CODEC.decode(entry.entry_type, entry.data)
        old = peer.region
        try:
            region = _changed_region(old, change.context)
            peer.raw.apply_conf_change(change)
        except (ValueError, ConfChangeError) as error:
            log.info("region %d: the change of peers was rejected: %s", old.id, error)
            return StorageError(f"the change of peers was rejected: {error}")
        removed = [before for before in old.peers if all(now.id != before.id for now in region.peers)]
        peer.set_region(region)
        batch.mutations.append(state_mutation(region, NORMAL))
        log.info("region %d: the peers are now %s", region.id, _describe_peers(region))
        if any(each.id == peer.peer.id for each in removed):
            peer.stopped = True
            batch.after.append(lambda: self._host.destroy(peer))
        elif peer.is_leader:
            peer.track_changed_peers()
            for each in removed:
                self._host.send_tombstone(region, peer.peer, each)
        return None


def _decode(entry: Entry) -> tuple[Epoch, Command]:
    try:
        return decode(entry.data)
    except ValueError as error:
        raise LogCorruptionError(f"entry {entry.index}: {error}") from error


def _changed_region(region: Region, context: bytes) -> Region:
    """The Region after the change of peers that the context of a configuration change contains.

    Raises ``ValueError`` if the change is invalid or expects another epoch.
    """
    epoch, command = decode(context)
    if not isinstance(command, ChangePeers):
        raise ValueError("the configuration change does not contain the changed peers")
    if epoch.conf_ver != region.epoch.conf_ver:
        raise ValueError(f"the change expects conf_ver {epoch.conf_ver}, but the region has {region.epoch.conf_ver}")
    return change_peers(region, command.changes)


def _describe_peers(region: Region) -> str:
    return ", ".join(
        f"{peer.id} on store {peer.store_id}" + (f" ({peer.role.name})" if peer.role else "") for peer in region.peers
    )
