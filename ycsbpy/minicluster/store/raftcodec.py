"""Conversion between the Raft package's types and TiKV's eraftpb.

An entry is encoded once. The same bytes are used for the log, for every append, and for the follower's log.
"""

from typing import TYPE_CHECKING

from google.protobuf.message import DecodeError

from ycsbpy.minicluster.raft import (
    ConfChangeSingle,
    ConfChangeTransition,
    ConfChangeType,
    ConfChangeV2,
    ConfState,
    Entry,
    EntryType,
    Message,
    Snapshot,
)
from ycsbpy.minicluster.store.encoding import varint
from ycsbpy.proto import eraftpb_pb2 as eraftpb

if TYPE_CHECKING:
    from ycsbpy.minicluster.raft import HardState

NUMBER_LIMIT = 1 << 63
_KINDS = frozenset(map(int, EntryType))


def entry_bytes(entry: Entry) -> bytes:
    """Encode an entry. The result is cached in the entry."""
    wire = entry.wire
    if wire is None:
        parts = [b"\x08" + varint(entry.entry_type)] if entry.entry_type else []
        parts += [b"\x10", varint(entry.term), b"\x18", varint(entry.index)]
        if entry.data:
            parts += [b"\x22", varint(len(entry.data)), entry.data]
        if entry.context:
            parts += [b"\x32", varint(len(entry.context)), entry.context]
        wire = entry.wire = b"".join(parts)
    return wire


def entry_from_bytes(wire: bytes) -> Entry:
    """Decode an entry. Raises ``ValueError`` if the data is invalid."""
    try:
        message = eraftpb.Entry.FromString(wire)
    except DecodeError as error:
        raise ValueError("not an entry") from error
    if int(message.entry_type) not in _KINDS:
        raise ValueError(f"unknown entry type {message.entry_type}")
    return Entry(message.term, message.index, message.entry_type, message.data, message.context, wire)


def message_to_pb(message: Message) -> eraftpb.Message:
    encoded = eraftpb.Message(
        msg_type=message.msg_type,
        to=message.to,
        sender=message.sender,
        term=message.term,
        log_term=message.log_term,
        index=message.index,
        commit=message.commit,
        commit_term=message.commit_term,
        reject=message.reject,
        reject_hint=message.reject_hint,
        context=message.context,
    )
    if message.entries:
        encoded.entries.extend(map(entry_bytes, message.entries))
    if message.snapshot is not None:
        encoded.snapshot.CopyFrom(_snapshot_to_pb(message.snapshot))
    return encoded


def message_from_pb(message: eraftpb.Message) -> Message:
    """Convert a message. Raises ``ValueError`` if an entry is invalid, or if a number is so large that incrementing it
    could overflow."""
    if max(message.term, message.log_term, message.index, message.commit, message.reject_hint) >= NUMBER_LIMIT:
        raise ValueError("a term or an index is 2^63 or more")
    return Message(
        message.msg_type,
        message.to,
        message.sender,
        message.term,
        message.log_term,
        message.index,
        [entry_from_bytes(wire) for wire in message.entries],
        message.commit,
        message.commit_term,
        _snapshot_from_pb(message.snapshot) if message.HasField("snapshot") else None,
        message.reject,
        message.reject_hint,
        message.context,
    )


def hard_state_to_pb(state: HardState) -> eraftpb.HardState:
    return eraftpb.HardState(term=state.term, vote=state.vote, commit=state.commit)


def _snapshot_to_pb(snapshot: Snapshot) -> eraftpb.Snapshot:
    encoded = eraftpb.Snapshot(data=snapshot.data)
    meta = encoded.metadata
    meta.index, meta.term = snapshot.index, snapshot.term
    state = snapshot.conf_state
    meta.conf_state.voters.extend(state.voters)
    meta.conf_state.learners.extend(state.learners)
    meta.conf_state.voters_outgoing.extend(state.voters_outgoing)
    meta.conf_state.learners_next.extend(state.learners_next)
    meta.conf_state.auto_leave = state.auto_leave
    return encoded


def _snapshot_from_pb(snapshot: eraftpb.Snapshot) -> Snapshot:
    meta = snapshot.metadata
    state = meta.conf_state
    conf_state = ConfState(
        tuple(state.voters),
        tuple(state.learners),
        tuple(state.voters_outgoing),
        tuple(state.learners_next),
        state.auto_leave,
    )
    return Snapshot(meta.index, meta.term, conf_state.sorted(), snapshot.data)


class ProtobufConfChanges:
    """Encodes configuration changes as ``eraftpb.ConfChangeV2``. Also decodes the older ``ConfChange``."""

    def encode(self, change: ConfChangeV2) -> bytes:
        """See ``ConfChangeCodec``."""
        message = eraftpb.ConfChangeV2(transition=int(change.transition), context=change.context)  # type: ignore[arg-type]
        for single in change.changes:
            message.changes.add(change_type=int(single.change_type), node_id=single.node_id)
        return message.SerializeToString()

    def decode(self, entry_type: int, data: bytes) -> ConfChangeV2:
        """See ``ConfChangeCodec``."""
        try:
            if entry_type == EntryType.CONF_CHANGE:
                old = eraftpb.ConfChange.FromString(data)
                single = ConfChangeSingle(ConfChangeType(old.change_type), old.node_id)
                return ConfChangeV2((single,), context=old.context)
            message = eraftpb.ConfChangeV2.FromString(data)
        except DecodeError as error:
            raise ValueError("not a configuration change") from error
        changes = tuple(ConfChangeSingle(ConfChangeType(each.change_type), each.node_id) for each in message.changes)
        return ConfChangeV2(changes, ConfChangeTransition(message.transition), message.context)
