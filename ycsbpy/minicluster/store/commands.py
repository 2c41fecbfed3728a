"""The commands that can be proposed to a Region, and their encoding in log entries.

Applying a command depends only on the command and the data, not on time or randomness, so that all replicas stay equal.
Each entry also contains the Region's epoch from when the command was proposed. If the Region has changed since, all
replicas reject the command alike.
"""

from typing import NamedTuple

from google.protobuf.message import DecodeError

from ycsbpy.minicluster import wire
from ycsbpy.minicluster.model import Epoch, SplitIds
from ycsbpy.minicluster.peerchange import PeerChange
from ycsbpy.minicluster.raft import ConfChangeType
from ycsbpy.minicluster.store.checks import RegionError
from ycsbpy.minicluster.store.engine import DATA_CFS, DELETE_RANGE, Mutation
from ycsbpy.minicluster.store.rawkv import CasResult, CompareAndSwap, StorageError
from ycsbpy.proto import commandpb_pb2 as commandpb


class Write(NamedTuple):
    """An atomic list of puts, deletes and range deletes. ``size`` is the total size of their keys and values."""

    mutations: list[Mutation]
    size: int


class Split(NamedTuple):
    """Split the Region at ``keys``. ``ids`` are for the new Regions.

    The right-most piece keeps the Region's id. With ``share_size`` the pieces get equal parts of the estimated size,
    which would be wrong for keys that a user chose.
    """

    keys: tuple[bytes, ...]
    ids: tuple[SplitIds, ...]
    share_size: bool = True


class CompactLog(NamedTuple):
    """Delete the log up to the entry ``last``, whose term is ``term``."""

    last: int
    term: int


class ChangePeers(NamedTuple):
    """Change the Region's peers, or leave the joint state if ``changes`` is empty. This is the context of a Raft
    configuration change."""

    changes: tuple[PeerChange, ...]


type Command = Write | CompareAndSwap | Split | CompactLog | ChangePeers

type Result = CasResult | None
"""The result of a successful command."""

type Outcome = CasResult | RegionError | StorageError | None
"""The result of a command, or the error if it was not executed."""

_KINDS = frozenset(operation << 4 | cf for operation in range(DELETE_RANGE + 1) for cf in DATA_CFS)


def size_of(command: Command) -> int:
    """The size of a command as it counts toward the limits. Only writes count."""
    return command.size if isinstance(command, Write) else 0


def encode(command: Command, epoch: Epoch) -> bytes:
    """Encode a command for a Region with this epoch."""
    message = commandpb.Command(version=epoch.version, conf_ver=epoch.conf_ver)
    if isinstance(command, Write):
        operations, families, keys, values = zip(*command.mutations, strict=True)
        message.kinds = bytes([operation << 4 | cf for operation, cf in zip(operations, families, strict=True)])
        message.keys.extend(keys)
        message.values.extend(values)
    elif isinstance(command, CompareAndSwap):
        swap = message.swap
        swap.cf, swap.key, swap.value, swap.delete = command.cf, command.key, command.value, command.delete
        swap.ttl, swap.now_s = command.ttl, command.now_s
        swap.previous_exists, swap.previous = command.previous is not None, command.previous or b""
    elif isinstance(command, Split):
        split = message.split
        split.keys.extend(command.keys)
        split.share_size = command.share_size
        for ids in command.ids:
            split.ids.add(region_id=ids.region_id, peer_ids=ids.peer_ids)
    elif isinstance(command, CompactLog):
        message.compact_log.index, message.compact_log.term = command.last, command.term
    else:
        message.change_peers.SetInParent()
        for change in command.changes:
            message.change_peers.changes.add(change_type=int(change.change_type), peer=wire.peer_to_pb(change.peer))
    return message.SerializeToString()


def decode(data: bytes) -> tuple[Epoch, Command]:
    """Decode a command and the epoch it expects. Raises ``ValueError`` if the data is invalid."""
    try:
        message = commandpb.Command.FromString(data)
    except DecodeError as error:
        raise ValueError("not a command") from error
    return Epoch(message.conf_ver, message.version), _command(message)


def _command(message: commandpb.Command) -> Command:
    if message.kinds:
        return _write(message)
    if message.HasField("swap"):
        swap = message.swap
        previous = swap.previous if swap.previous_exists else None
        if swap.cf not in DATA_CFS:
            raise ValueError(f"unknown column family {swap.cf}")
        return CompareAndSwap(swap.cf, swap.key, previous, swap.value, swap.delete, swap.ttl, swap.now_s)
    if message.HasField("split"):
        split = message.split
        ids = tuple(SplitIds(each.region_id, tuple(each.peer_ids)) for each in split.ids)
        return Split(tuple(split.keys), ids, split.share_size)
    if message.HasField("compact_log"):
        return CompactLog(message.compact_log.index, message.compact_log.term)
    if message.HasField("change_peers"):
        return ChangePeers(
            tuple(
                PeerChange(ConfChangeType(change.change_type), wire.peer_from_pb(change.peer))
                for change in message.change_peers.changes
            )
        )
    raise ValueError("unknown command")


def _write(message: commandpb.Command) -> Write:
    kinds, keys, values = message.kinds, list(message.keys), list(message.values)
    if not (len(kinds) == len(keys) == len(values) and _KINDS.issuperset(kinds)):
        raise ValueError("inconsistent write command")
    mutations = [(kind >> 4, kind & 15, key, value) for kind, key, value in zip(kinds, keys, values, strict=True)]
    return Write(mutations, sum(map(len, keys)) + sum(map(len, values)))
