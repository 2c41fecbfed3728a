"""The data types of Raft: entries, messages, hard states, snapshots and configurations.

They follow the fields and numbers of ``eraftpb``, but do not depend on protobuf. Field names are the same, except that
``from`` is called ``sender`` because ``from`` is a Python keyword.

Logs, messages and storage share ``Entry`` objects. Do not change an entry after it was created, except for
``Entry.wire``, which caches its encoded form.
"""

import enum
from dataclasses import dataclass, field
from typing import Final, Protocol

NO_NODE: Final = 0
"""No node has this id. It means "no vote" or "no known leader"."""

NO_LIMIT: Final = (1 << 64) - 1
"""A size limit that allows everything."""

ENTRY_OVERHEAD: Final = 12
"""Bytes added to the data and context of an entry when its size is counted."""

CAMPAIGN_TRANSFER: Final = b"CampaignTransfer"
"""Context of a vote request that is part of a leadership transfer. Voters accept it during a leader's lease."""


class EntryType(enum.IntEnum):
    """``eraftpb.EntryType``."""

    NORMAL = 0
    CONF_CHANGE = 1
    CONF_CHANGE_V2 = 2


class MessageType(enum.IntEnum):
    """``eraftpb.MessageType``. Some types are used only inside a node (``is_local``)."""

    HUP = 0
    BEAT = 1
    PROPOSE = 2
    APPEND = 3
    APPEND_RESPONSE = 4
    REQUEST_VOTE = 5
    REQUEST_VOTE_RESPONSE = 6
    SNAPSHOT = 7
    HEARTBEAT = 8
    HEARTBEAT_RESPONSE = 9
    UNREACHABLE = 10
    SNAP_STATUS = 11
    CHECK_QUORUM = 12
    TRANSFER_LEADER = 13
    TIMEOUT_NOW = 14
    READ_INDEX = 15
    READ_INDEX_RESP = 16
    REQUEST_PRE_VOTE = 17
    REQUEST_PRE_VOTE_RESPONSE = 18


class Role(enum.IntEnum):
    """A node's role in its current term."""

    FOLLOWER = 0
    CANDIDATE = 1
    LEADER = 2
    PRE_CANDIDATE = 3


class ConfChangeType(enum.IntEnum):
    """``eraftpb.ConfChangeType``."""

    ADD_NODE = 0
    REMOVE_NODE = 1
    ADD_LEARNER_NODE = 2


class ConfChangeTransition(enum.IntEnum):
    """``eraftpb.ConfChangeTransition``: whether a change uses a joint configuration, and how that ends.

    ``AUTO`` makes a single change directly, and otherwise means ``IMPLICIT``. With ``IMPLICIT`` the leader leaves the
    joint configuration by itself. With ``EXPLICIT`` the caller must propose an empty change to leave it.
    """

    AUTO = 0
    IMPLICIT = 1
    EXPLICIT = 2


@dataclass(slots=True)
class Entry:
    """A log entry (``eraftpb.Entry``). ``wire`` caches its encoded form."""

    term: int = 0
    index: int = 0
    entry_type: int = 0
    data: bytes = b""
    context: bytes = b""
    wire: bytes | None = field(default=None, compare=False, repr=False)


def entry_size(entry: Entry) -> int:
    """The size of an entry as it counts toward size limits."""
    return len(entry.data) + len(entry.context) + ENTRY_OVERHEAD


@dataclass(frozen=True, slots=True)
class ConfState:
    """A configuration as it is stored and sent (``eraftpb.ConfState``), with ids in ascending order.

    ``voters_outgoing`` is empty unless the configuration is joint. ``learners_next`` are the outgoing voters that
    become learners when the joint configuration ends.
    """

    voters: tuple[int, ...] = ()
    learners: tuple[int, ...] = ()
    voters_outgoing: tuple[int, ...] = ()
    learners_next: tuple[int, ...] = ()
    auto_leave: bool = False

    def sorted(self) -> ConfState:
        """The same configuration with sorted ids, so that equal configurations compare equal."""
        return ConfState(
            tuple(sorted(self.voters)),
            tuple(sorted(self.learners)),
            tuple(sorted(self.voters_outgoing)),
            tuple(sorted(self.learners_next)),
            self.auto_leave,
        )


@dataclass(frozen=True, slots=True)
class Snapshot:
    """State that replaces the log up to ``index`` (``eraftpb.Snapshot``; its metadata are fields here)."""

    index: int = 0
    term: int = 0
    conf_state: ConfState = field(default_factory=ConfState)
    data: bytes = b""


@dataclass(frozen=True, slots=True)
class HardState:
    """State that must be durable before a node sends its responses (``eraftpb.HardState``)."""

    term: int = 0
    vote: int = 0
    commit: int = 0


@dataclass(frozen=True, slots=True)
class SoftState:
    """State that is not stored: the known leader and the node's own role."""

    leader_id: int = NO_NODE
    role: Role = Role.FOLLOWER


@dataclass(frozen=True, slots=True)
class ReadState:
    """The answer to a read request: the read named by ``context`` may run once ``index`` is applied."""

    index: int
    context: bytes


@dataclass(slots=True)
class Message:
    """A message between nodes of a group (``eraftpb.Message``)."""

    msg_type: int = 0
    to: int = 0
    sender: int = 0
    term: int = 0
    log_term: int = 0
    index: int = 0
    entries: list[Entry] = field(default_factory=list)
    commit: int = 0
    commit_term: int = 0
    snapshot: Snapshot | None = None
    reject: bool = False
    reject_hint: int = 0
    context: bytes = b""


@dataclass(frozen=True, slots=True)
class ConfChangeSingle:
    """One step of a configuration change (``eraftpb.ConfChangeSingle``)."""

    change_type: ConfChangeType
    node_id: int


@dataclass(frozen=True, slots=True)
class ConfChangeV2:
    """A configuration change (``eraftpb.ConfChangeV2``). An empty one leaves a joint configuration."""

    changes: tuple[ConfChangeSingle, ...] = ()
    transition: ConfChangeTransition = ConfChangeTransition.AUTO
    context: bytes = b""

    def leaves_joint(self) -> bool:
        return self.transition == ConfChangeTransition.AUTO and not self.changes

    def enters_joint(self) -> bool:
        """Whether this change needs a joint configuration. A single ``AUTO`` change does not."""
        return self.transition != ConfChangeTransition.AUTO or len(self.changes) > 1

    def auto_leave(self) -> bool:
        """Whether the leader leaves the joint configuration by itself."""
        return self.transition != ConfChangeTransition.EXPLICIT


class ConfChangeCodec(Protocol):
    """Encodes configuration changes into ``Entry.data``. The store uses protobuf, like TiKV."""

    def encode(self, change: ConfChangeV2) -> bytes:
        """Encode a membership change for the data of a ``CONF_CHANGE_V2`` entry."""
        ...

    def decode(self, entry_type: int, data: bytes) -> ConfChangeV2:
        """Decode the change in an entry. Empty data means "leave the joint configuration".

        Raises ValueError if the data is invalid.
        """
        ...


VOTE_REQUESTS: Final = frozenset({MessageType.REQUEST_VOTE, MessageType.REQUEST_PRE_VOTE})

_LOCAL: Final = frozenset(
    {
        MessageType.HUP,
        MessageType.BEAT,
        MessageType.UNREACHABLE,
        MessageType.SNAP_STATUS,
        MessageType.CHECK_QUORUM,
    }
)
_RESPONSES: Final = frozenset(
    {
        MessageType.APPEND_RESPONSE,
        MessageType.REQUEST_VOTE_RESPONSE,
        MessageType.HEARTBEAT_RESPONSE,
        MessageType.UNREACHABLE,
        MessageType.REQUEST_PRE_VOTE_RESPONSE,
    }
)


def is_local(msg_type: int) -> bool:
    """Whether this type is used only inside a node and never sent over the network."""
    return msg_type in _LOCAL


def is_response(msg_type: int) -> bool:
    """Whether this type is a response. Responses from nodes that are not members are ignored."""
    return msg_type in _RESPONSES
