"""Decides which replica serves a request, once per request context.

A client sends the same context (Region, epoch, peer, flags) with every request for a Region. So the decision is cached
by the bytes of the context, and the cache is cleared when a Region, leader or term changes. Rejections are not cached.
"""

from typing import TYPE_CHECKING

from google.protobuf.message import DecodeError

from ycsbpy.minicluster.store.checks import admit
from ycsbpy.minicluster.store.rawkv import StorageError
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb

if TYPE_CHECKING:
    from ycsbpy.minicluster.store.regions import Replica, ReplicaMap


class ForeignClusterError(Exception):
    """The request is for another cluster. The call or stream is aborted."""


class BadRequestError(Exception):
    """The request cannot be decoded."""


class ReadLaterError(Exception):
    """The replica must confirm its leadership, or apply more entries, before it can serve the read."""

    def __init__(self, replica: Replica) -> None:
        super().__init__()
        self.replica = replica


class Admitted:
    """A replica that can serve requests with a certain context, and its range."""

    __slots__ = ("deadline_ms", "end", "replica", "start", "version")

    def __init__(self, replica: Replica, deadline_ms: int) -> None:
        self.replica = replica
        self.start = replica.region.start
        self.end = replica.region.end
        self.version = replica.region.epoch.version
        self.deadline_ms = deadline_ms

    def contains(self, key: bytes) -> bool:
        return self.start <= key and (not self.end or key < self.end)


class Admissions:
    """A cache of request contexts and the replicas that serve them."""

    MAX_CACHED = 4096

    def __init__(self, replicas: ReplicaMap, cluster_id: int, storage: str) -> None:
        self._replicas = replicas
        self._cluster_id = cluster_id
        self._storage = storage
        self._cache: dict[bytes, Admitted] = {}
        self.confirmed_leader: Replica | None = None
        """A replica that has just confirmed its leadership, so that its reads need no lease."""
        replicas.on_change(self._cache.clear)

    def read(self, context: bytes, command: str) -> Admitted:
        """Like a call, but for reads. Also raises ``ReadLaterError``."""
        admitted = self(context, command, is_raw_read=True)
        replica = admitted.replica
        if replica is not self.confirmed_leader and not replica.group.may_read():
            raise ReadLaterError(replica)
        return admitted

    def __call__(self, context: bytes, command: str, *, is_raw_read: bool = False) -> Admitted:
        """Return the replica for a request with this context. ``command`` is its name in error messages.

        Raises ``RegionError``, ``ForeignClusterError``, ``BadRequestError``, and ``StorageError`` for an unsupported
        API version.
        """
        cached = self._cache.get(context)
        if cached is not None:
            return cached
        try:
            message = kvrpcpb.Context.FromString(context)
        except DecodeError:
            raise BadRequestError("the request's context cannot be decoded") from None
        if message.cluster_id not in (0, self._cluster_id):
            raise ForeignClusterError("the cluster id of the request does not match the TiKV cluster")
        if message.api_version != kvrpcpb.V1:
            version = message.api_version
            name = kvrpcpb.APIVersion.Name(version) if version in kvrpcpb.APIVersion.values() else str(version)
            raise StorageError(
                "Api version in request does not match with TiKV storage, "
                f"cmd: {command}, storage: {self._storage}, request: {name}"
            )
        admitted = Admitted(admit(self._replicas, message, is_raw_read=is_raw_read), message.max_execution_duration_ms)
        if not admitted.replica.is_leader:
            return admitted  # not cached, because a write with the same context must be refused
        if len(self._cache) >= self.MAX_CACHED:  # some contexts contain a unique value, such as a trace id
            self._cache.clear()
        self._cache[context] = admitted
        return admitted
