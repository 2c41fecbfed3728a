"""The Raft consensus algorithm, without any I/O.

A caller feeds a node with ticks and messages, and reads from it what to write, send and apply. Messages follow the
protocol of TiKV's and etcd's Raft libraries: pre-vote, check-quorum, leader lease, read index, learners, simple and
joint configuration changes, leadership transfer, snapshots and pipelined appends. This package does not interpret the
data of the entries. Start with ``rawnode``: it lists the caller's duties in numbered steps.

::

    rawnode        RawNode and Ready: the interface for callers
    core           ticks and messages, dispatched to the handlers below
    election       campaigns, votes, leadership transfer
    membership     proposals and configuration changes
    reads          heartbeats, lease reads, read index
    replication    appends, snapshots, and their responses
    state          a node's variables and roles
    ---            helpers that do not depend on the modules above
    log, storage   the log in memory, and the interface to the stored log
    tracker, progress, confchange, quorum     members, replication progress, configurations, majorities
    lease, readonly                           the leader lease, and pending reads
    messages, config, errors                  data types, settings, exceptions
"""

from ycsbpy.minicluster.raft.config import Config
from ycsbpy.minicluster.raft.errors import (
    CompactedError,
    ConfChangeError,
    LogCorruptionError,
    ProposalDroppedError,
    RaftConfigError,
    RaftError,
    StorageError,
    TemporarilyUnavailableError,
    UnavailableError,
)
from ycsbpy.minicluster.raft.messages import (
    NO_LIMIT,
    NO_NODE,
    VOTE_REQUESTS,
    ConfChangeCodec,
    ConfChangeSingle,
    ConfChangeTransition,
    ConfChangeType,
    ConfChangeV2,
    ConfState,
    Entry,
    EntryType,
    HardState,
    Message,
    MessageType,
    ReadState,
    Role,
    Snapshot,
    SoftState,
)
from ycsbpy.minicluster.raft.progress import Progress, ProgressState
from ycsbpy.minicluster.raft.rawnode import RawNode, Ready
from ycsbpy.minicluster.raft.storage import Storage

__all__ = [
    "NO_LIMIT",
    "NO_NODE",
    "VOTE_REQUESTS",
    "CompactedError",
    "ConfChangeCodec",
    "ConfChangeError",
    "ConfChangeSingle",
    "ConfChangeTransition",
    "ConfChangeType",
    "ConfChangeV2",
    "ConfState",
    "Config",
    "Entry",
    "EntryType",
    "HardState",
    "LogCorruptionError",
    "Message",
    "MessageType",
    "Progress",
    "ProgressState",
    "ProposalDroppedError",
    "RaftConfigError",
    "RaftError",
    "RawNode",
    "ReadState",
    "Ready",
    "Role",
    "Snapshot",
    "SoftState",
    "Storage",
    "StorageError",
    "TemporarilyUnavailableError",
    "UnavailableError",
]
