"""Looks up routing information in PD: the Region of a key, its leader, and the addresses of stores.

The TiKV drivers use this module when a key is missing from their Region cache. Regions are looked up by key
(``GetRegion``), or many at once by ranges (``ScanRegions``, ``BatchScanRegions``). Store addresses are cached only
briefly, because they change when a store moves.
"""

import socket
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import compress
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.databases.tikv.client.keyspace import DEFAULT_KEYSPACE, KeyCodec
from ycsbpy.databases.tikv.client.pd_client import (
    InFlightPdCalls,
    PdClient,
    PdResponseError,
    UnimplementedError,
    UnparsedResponse,
)
from ycsbpy.errors import ClusterError, PropertyError
from ycsbpy.proto import keyspacepb_pb2 as keyspacepb
from ycsbpy.proto import metapb_pb2 as metapb
from ycsbpy.proto import pdpb_pb2 as pdpb

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ycsbpy.config import TikvSettings

_STORE_ADDRESS_CACHE_TTL_S = 1.0
"""How long the address of a store is cached. PD is queried for each store at most once in this time, and only during
lookups of Regions."""
_PROBE_TIMEOUT_S = 1.0
_MAX_CONCURRENT_CALLS = 32
_REGIONS_PER_PAGE = 1024
_MAX_RANGES_TO_QUERY_ONE_BY_ONE = 16
"""The maximum number of ranges to query one by one if PD lacks ``BatchScanRegions``. With more, a single query spans
all ranges."""
_SPLIT_RETRIES = 8
"""The number of times that PD retries a failed split, with backoff."""
_SCATTER_GROUP = "ycsbpy"
"""The name of the scatter group. PD distributes a group's Regions evenly, independently of other Regions."""
_LOOPBACK_PREFIXES = ("127.", "localhost:", "[::1]:")
_STORE_STATE_TOMBSTONE = 2
_NODE_STATE_REMOVED = 3


class Peer(NamedTuple):
    """One replica of a Region. ``store`` is the ID of its store, and ``role`` is a value of ``metapb.PeerRole``."""

    id: int
    store: int
    role: int


class RegionRoute(NamedTuple):
    """The routing information for a Region.

    - ``start``, ``end``: the key range. An empty ``end`` means no upper bound.
    - ``conf_ver``, ``version``: the Region epoch. Membership changes raise the first, splits and merges the second.
    """

    id: int
    start: bytes
    end: bytes
    conf_ver: int
    version: int
    peers: list[Peer]
    leader_id: int
    """The peer ID of the Region's leader."""
    addresses: dict[int, str]
    """The address of each store that has one of the peers."""

    @property
    def leader(self) -> Peer:
        return next(peer for peer in self.peers if peer.id == self.leader_id)


class RegionPeers(NamedTuple):
    """A Region as PD has it. Unlike a ``RegionRoute``, it has the store of every peer, by ID."""

    region: metapb.Region
    leader: metapb.Peer
    stores: dict[int, metapb.Store]


class Disk(NamedTuple):
    """A TiKV store's disk space, as last reported to PD.

    - ``store``: the store's ID.
    - ``capacity``, ``available``: the total and the free space, in bytes.
    - ``sharers``: the number of stores on the same disk.
    - ``address``, ``status_address``: the store's gRPC and HTTP addresses.
    """

    store: int
    capacity: int
    available: int
    sharers: int = 1
    address: str = ""
    status_address: str = ""


class _CachedAddress(NamedTuple):
    address: str
    fetched_at_s: float


class PdDirectory:
    """Looks up Regions and stores in PD. Thread-safe. Keys include the keyspace prefix (see ``KeyCodec``).

    Raises ``ClusterError`` with a one-line message if PD is unreachable or has no cluster, ``DriverError`` if a
    certificate cannot be read, and ``PropertyError`` if the cluster cannot run transactions.
    """

    def __init__(self, settings: TikvSettings, codec: KeyCodec | None = None, client: PdClient | None = None) -> None:
        """Set up Region and store lookups in PD. ``client`` is an existing PD connection to share; by default, a new
        one is created."""
        self._codec = codec or KeyCodec()
        self.client = client or PdClient(settings)
        self._owns_client = client is None
        self._calls = InFlightPdCalls()
        self._call = partial(self.client.call, self._calls)
        self._lock = threading.Lock()
        self._stores: dict[int, _CachedAddress] = {}

    def close(self) -> None:
        """Cancel this object's PD requests. Running and later lookups raise ``ClusterError``. A PD connection that was
        passed to the constructor stays open."""
        self._calls.cancel()
        if self._owns_client:
            self.client.close()

    def find_leader(self) -> None:
        """Connect to PD's leader. The user may have given the address of another member."""
        self._call("GetMembers", pdpb.GetMembersRequest(), pdpb.GetMembersResponse)

    def find_leader_again(self) -> tuple[str, int]:
        """Look up PD's leader, bypassing the cache. Return its address and the cluster ID."""
        self.client.forget_leader()
        return self.client.find_leader(self._calls), self.client.cluster_id

    # ---- lookups

    def region(self, key: bytes) -> RegionRoute | None:
        """Return the Region that holds a key, or ``None`` while the Region has no leader with a known address."""
        request = pdpb.GetRegionRequest(region_key=self._codec.to_pd_key(key))
        response = self._call("GetRegion", request, pdpb.GetRegionResponse)
        if not response.HasField("region") or not response.leader.id:
            return None
        return self._build_region_route(response.region, response.leader, self.address)

    def region_peers(self, key: bytes) -> RegionPeers | None:
        """Return the Region that holds a key, without using a cache, or ``None`` while it has no leader."""
        request = pdpb.GetRegionRequest(region_key=self._codec.to_pd_key(key))
        response = self._call("GetRegion", request, pdpb.GetRegionResponse)
        if not response.HasField("region") or not response.leader.id:
            return None
        stores = {peer.store_id: self._fetch_store(peer.store_id).store for peer in response.region.peers}
        return RegionPeers(response.region, response.leader, stores)

    def regions(self, start: bytes, end: bytes) -> list[RegionRoute]:
        """Return the first page of Regions in a key range, skipping those whose leader is unknown."""
        to_pd = self._codec.to_pd_key
        request = pdpb.ScanRegionsRequest(start_key=to_pd(start), end_key=to_pd(end), limit=_REGIONS_PER_PAGE)
        page = self._call("ScanRegions", request, pdpb.ScanRegionsResponse).regions
        addresses = {store.id: store.address for store in self.stores()}
        routes = (self._build_region_route(each.region, each.leader, addresses.get) for each in page if each.leader.id)
        return [route for route in routes if route is not None]

    def scan(self, ranges: Sequence[tuple[bytes, bytes]], learn: Callable[[bytes, int], tuple[int, bytes]]) -> None:
        """Fetch the Regions of sorted key ranges from PD, and pass each unparsed response to the callback ``learn``.

        The callback receives the response and the protobuf field number of its Region list. It returns the number of
        Regions and the start key of the next page. This allows parsing in C++; Python would take seconds for 100,000
        Regions.
        """
        bounds = [(start and self._codec.to_pd_key(start), end and self._codec.to_pd_key(end)) for start, end in ranges]
        if len(bounds) > 1:
            try:
                return self._batch_scan_regions(bounds, learn)
            except UnimplementedError:  # PD is older than 8.2
                if len(bounds) > _MAX_RANGES_TO_QUERY_ONE_BY_ONE:
                    (first_start, _), (_, last_end) = bounds[0], bounds[-1]
                    bounds = [(first_start, last_end)]
        for start, end in bounds:
            self._scan_region_pages(start, end, learn)
        return None

    def _batch_scan_regions(
        self, bounds: Sequence[tuple[bytes, bytes]], on_response: Callable[[bytes, int], tuple[int, bytes]]
    ) -> None:
        for at in range(0, len(bounds), _REGIONS_PER_PAGE):
            request = pdpb.BatchScanRegionsRequest()
            request.ranges.extend(
                pdpb.KeyRange(start_key=start, end_key=end) for start, end in bounds[at : at + _REGIONS_PER_PAGE]
            )
            on_response(self._call("BatchScanRegions", request, UnparsedResponse).data, 2)

    def _scan_region_pages(
        self, start: bytes, end: bytes, on_response: Callable[[bytes, int], tuple[int, bytes]]
    ) -> None:
        count = _REGIONS_PER_PAGE
        while count >= _REGIONS_PER_PAGE:
            request = pdpb.ScanRegionsRequest(start_key=start, end_key=end, limit=_REGIONS_PER_PAGE)
            count, start = on_response(self._call("ScanRegions", request, UnparsedResponse).data, 4)
            if not start or (end and start >= end):
                return

    def bounds(self, start: bytes, count: int) -> list[tuple[bytes, bytes]]:
        """Return the bounds of up to ``count`` Regions, beginning at ``start``. All keys are in PD's encoding."""
        response = self._call(
            "ScanRegions", pdpb.ScanRegionsRequest(start_key=start, limit=count), pdpb.ScanRegionsResponse
        )
        return [(each.region.start_key, each.region.end_key) for each in response.regions]

    def gc_safe_point(self) -> int:
        """Return the timestamp up to which old versions may be deleted, or 0 if it was never set."""
        return self._call("GetGCSafePoint", pdpb.GetGCSafePointRequest(), pdpb.GetGCSafePointResponse).safe_point

    def disks(self) -> list[Disk]:
        """Return the disk capacity and free space of each TiKV store, except stores that lack statistics or are
        leaving.

        Each result also says how many stores share the disk, so that its free space is not counted twice. Stores on
        localhost are assumed to share a disk if they report the same capacity, unless that capacity is a configured
        quota. A quota is assumed if used and free space add up exactly to the capacity.
        """
        disks, local, stores = [], {}, self.stores()
        with ThreadPoolExecutor(_MAX_CONCURRENT_CALLS) as pool:
            all_stats = list(pool.map(lambda store: self._fetch_store(store.id).stats, stores))
        for store, stats in zip(stores, all_stats, strict=True):
            if stats.capacity and not store.state:
                disks.append(Disk(store.id, stats.capacity, stats.available, 1, store.address, store.status_address))
                if store.address.startswith(_LOOPBACK_PREFIXES) and stats.available + stats.used_size != stats.capacity:
                    local[store.id] = stats.capacity
        sharers = Counter(local.values())
        return [disk._replace(sharers=sharers[disk.capacity]) if disk.store in local else disk for disk in disks]

    def keyspace(self, name: str) -> int:
        """Return the ID of a keyspace. Raises ``ClusterError`` if it does not exist or is not enabled."""
        request = keyspacepb.LoadKeyspaceRequest(name=name)
        try:
            response = self.client.call(
                self._calls, "LoadKeyspace", request, keyspacepb.LoadKeyspaceResponse, "keyspacepb.Keyspace"
            )
        except ClusterError as error:
            if name == DEFAULT_KEYSPACE and isinstance(error, UnimplementedError):
                return 0  # this PD is too old to have other keyspaces
            raise ClusterError(f"keyspace {name}: {error}") from None
        if response.keyspace.state != keyspacepb.ENABLED:
            state = keyspacepb.KeyspaceState.Name(response.keyspace.state).lower()
            raise ClusterError(f"keyspace {name} is {state}")
        return response.keyspace.id

    def stores(self) -> Sequence[metapb.Store]:
        """Return all TiKV stores that have not been removed. TiFlash stores get no operations, and are excluded."""
        request = pdpb.GetAllStoresRequest(exclude_tombstone_stores=True)
        stores = self._call("GetAllStores", request, pdpb.GetAllStoresResponse).stores
        return [store for store in stores if not is_tiflash(store)]

    def unreachable_stores(self) -> list[tuple[int, str]]:
        """Return the ID and address of each store that does not accept connections."""
        stores = self.stores()
        with ThreadPoolExecutor(_MAX_CONCURRENT_CALLS) as pool:
            reachable = list(pool.map(accepts_connections, (store.address for store in stores)))
        return [(store.id, store.address) for store, reached in zip(stores, reachable, strict=True) if not reached]

    def address(self, store_id: int) -> str:
        """Return a store's address, or an empty string if the store is removed or unknown."""
        now = time.monotonic()
        with self._lock:
            known = self._stores.get(store_id)
        if known is not None and now - known.fetched_at_s < _STORE_ADDRESS_CACHE_TTL_S:
            return known.address
        try:
            response = self._fetch_store(store_id)
        except PdResponseError:
            address = ""
        else:
            gone = response.store.state == _STORE_STATE_TOMBSTONE or response.store.node_state == _NODE_STATE_REMOVED
            address = "" if gone else response.store.address
        with self._lock:
            self._stores[store_id] = _CachedAddress(address, fetched_at_s=now)
        return address

    def _fetch_store(self, store_id: int) -> pdpb.GetStoreResponse:
        return self._call("GetStore", pdpb.GetStoreRequest(store_id=store_id), pdpb.GetStoreResponse)

    def forget_stores(self) -> None:
        """Clear the cache of store addresses."""
        with self._lock:
            self._stores.clear()

    # ---- changes

    def split_regions(self, keys: Sequence[bytes], seconds: float) -> None:
        """Split Regions at the keys that are not boundaries yet. If the timeout (``seconds``) expires, some splits may
        be missing."""
        request = pdpb.SplitRegionsRequest(split_keys=map(self._codec.to_pd_key, keys), retry_limit=_SPLIT_RETRIES)
        self._call("SplitRegions", request, pdpb.SplitRegionsResponse, seconds=seconds)

    def scatter_regions(self, regions: Sequence[int], seconds: float) -> Sequence[int]:
        """Ask PD to spread Regions and their leaders over the stores. Return the IDs of the Regions that PD rejected.

        PD moves the Regions in the background. The caller should retry rejected Regions. PD's built-in retry option
        does not help, because it reuses the outdated Region state of its first attempt.
        """
        request = pdpb.ScatterRegionRequest(regions_id=regions, group=_SCATTER_GROUP)
        response = self._call("ScatterRegion", request, pdpb.ScatterRegionResponse, seconds=seconds)
        if response.finished_percentage == 100:
            return ()
        return response.failed_regions_id or regions  # old versions do not name them

    def changing(self, regions: Sequence[int]) -> list[int]:
        """Return the IDs of the given Regions that PD is still changing, for example by moving a replica."""
        with ThreadPoolExecutor(_MAX_CONCURRENT_CALLS) as pool:
            return list(compress(regions, pool.map(self._has_running_operator, regions)))

    def _has_running_operator(self, region: int) -> bool:
        try:
            response = self._call("GetOperator", pdpb.GetOperatorRequest(region_id=region), pdpb.GetOperatorResponse)
        except PdResponseError:  # there is no operator
            return False
        return response.status == pdpb.RUNNING

    def _build_region_route(
        self, region: metapb.Region, leader: metapb.Peer, address_of: Callable[[int], str | None]
    ) -> RegionRoute | None:
        addresses = {}
        for peer in region.peers:
            if address := address_of(peer.store_id):
                addresses[peer.store_id] = address
            elif peer.store_id == leader.store_id:
                return None
        epoch = region.region_epoch
        try:
            start, end = self._codec.from_pd_key(region.start_key), self._codec.from_pd_key(region.end_key)
        except ValueError as error:
            if self._codec.is_txn and not self._codec.api_version:
                reason = "this cluster has Regions that were split at raw keys, so transactions are impossible"
                advice = "use another cluster, or a fresh playground: ycsbpy playground stop, then ycsbpy playground -d"
                raise PropertyError("tikv.type", f"{reason}; {advice}") from None
            reason = f"Region {region.id} begins or ends at a key that is not encoded ({error})"
            raise ClusterError(f"{reason}; if the cluster has API V1, write -p tikv.apiversion=V1") from None
        return RegionRoute(
            id=region.id,
            start=start,
            end=end,
            conf_ver=epoch.conf_ver,
            version=epoch.version,
            peers=[Peer(peer.id, peer.store_id, int(peer.role)) for peer in region.peers],
            leader_id=leader.id,
            addresses=addresses,
        )


def is_tiflash(store: metapb.Store) -> bool:
    return any(label.key == "engine" and label.value.startswith("tiflash") for label in store.labels)


def accepts_connections(address: str) -> bool:
    """Return whether a TCP port is open, which does not prove that a store is behind it."""
    host, _, port = address.rpartition(":")
    try:
        socket.create_connection((host.strip("[]"), int(port)), _PROBE_TIMEOUT_S).close()
    except OSError, ValueError:
        return False
    return True
