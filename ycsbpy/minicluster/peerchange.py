"""Changes of a Region's peers, by TiKV's rules.

The functions are pure: they return a new ``Region``. The Raft group makes the matching change of its configuration
(``raft.confchange``) at the same time. ``conf_ver`` increases by one for each changed peer.
"""

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.minicluster.model import Epoch, Peer, Region, Role
from ycsbpy.minicluster.raft import ConfChangeType, ConfState

if TYPE_CHECKING:
    from collections.abc import Sequence

_AFTER_JOINT = {Role.INCOMING_VOTER: Role.VOTER, Role.DEMOTING_VOTER: Role.LEARNER}


class PeerChange(NamedTuple):
    """Add ``peer`` as voter or learner, change its role, or remove it."""

    change_type: ConfChangeType
    peer: Peer


def conf_state_of(region: Region) -> ConfState:
    """The configuration of the Raft group that matches the roles of the Region's peers."""
    roles: dict[Role, list[int]] = {role: [] for role in Role}
    for peer in region.peers:
        roles[peer.role].append(peer.id)
    joint = is_joint(region)
    return ConfState(
        voters=tuple(sorted(roles[Role.VOTER] + roles[Role.INCOMING_VOTER])),
        learners=tuple(sorted(roles[Role.LEARNER])),
        voters_outgoing=tuple(sorted(roles[Role.VOTER] + roles[Role.DEMOTING_VOTER])) if joint else (),
        learners_next=tuple(sorted(roles[Role.DEMOTING_VOTER])),
    )


def is_joint(region: Region) -> bool:
    """Whether the Region is in a joint state."""
    return any(peer.role in _AFTER_JOINT for peer in region.peers)


def roles_by_store(region: Region, *, without: int = 0) -> dict[int, Role]:
    """Store id → role of the Region's peer there, except for the store ``without``."""
    return {peer.store_id: peer.role for peer in region.peers if peer.store_id != without}


def change_peers(region: Region, changes: Sequence[PeerChange]) -> Region:
    """The Region after ``changes``. No change leaves the joint state, one change is made directly, and several enter
    the joint state.

    Raises ``ValueError`` if the change is not allowed.
    """
    if not changes:
        return _leave(region)
    if is_joint(region):
        raise ValueError("the region is in a joint state and must leave it first")
    if len({change.peer.id for change in changes}) != len(changes):
        raise ValueError("a peer is changed twice")
    peers = list(region.peers)
    for change in changes:
        _change_peer(peers, change, joint=len(changes) > 1)
    return _changed(region, peers, len(changes))


def _leave(region: Region) -> Region:
    if not is_joint(region):
        raise ValueError("the region is not in a joint state")
    peers = [replace(peer, role=_AFTER_JOINT.get(peer.role, peer.role)) for peer in region.peers]
    return _changed(region, peers, sum(peer.role in _AFTER_JOINT for peer in region.peers))


def _changed(region: Region, peers: list[Peer], count: int) -> Region:
    epoch = Epoch(region.epoch.conf_ver + count, region.epoch.version)
    return replace(region, peers=tuple(peers), epoch=epoch)


def _change_peer(peers: list[Peer], change: PeerChange, *, joint: bool) -> None:
    peer = change.peer
    position = next((index for index, each in enumerate(peers) if each.store_id == peer.store_id), None)
    if change.change_type == ConfChangeType.REMOVE_NODE:
        _remove(peers, position, peer, joint=joint)
        return
    voter = change.change_type == ConfChangeType.ADD_NODE
    if position is None:
        role = (Role.INCOMING_VOTER if joint else Role.VOTER) if voter else Role.LEARNER
        peers.append(replace(peer, role=role))
        return
    existing = peers[position]
    if existing.id != peer.id:
        raise ValueError(f"store {peer.store_id} has peer {existing.id}, not {peer.id}")
    if voter and existing.role == Role.LEARNER:
        peers[position] = replace(existing, role=Role.INCOMING_VOTER if joint else Role.VOTER)
    elif not voter and existing.role == Role.VOTER:
        peers[position] = replace(existing, role=Role.DEMOTING_VOTER if joint else Role.LEARNER)
    else:
        raise ValueError(f"peer {peer.id} is already a {existing.role.name.lower()}")


def _remove(peers: list[Peer], position: int | None, peer: Peer, *, joint: bool) -> None:
    if position is None or peers[position].id != peer.id:
        raise ValueError(f"there is no peer {peer.id} on store {peer.store_id}")
    if joint and peers[position].role == Role.VOTER:
        raise ValueError(f"peer {peer.id} is a voter, which cannot be removed in a joint change: demote it first")
    del peers[position]
