"""Splits Regions that are too large.

The store checks a Region when its estimated size has grown by 1/16 of ``split_size``. The estimate is too high if rows
were overwritten. So if it reaches ``max_size``, the store counts the rows, which gives the exact size and a split key
after each ``split_size`` bytes. The last key is dropped if the last piece would be small. The store then gets new ids
from PD, proposes the split to all replicas, and reports the new Regions to PD.
"""

import asyncio
import heapq
import logging
from dataclasses import dataclass
from itertools import batched
from operator import itemgetter
from typing import TYPE_CHECKING

from ycsbpy.minicluster import wire
from ycsbpy.minicluster.model import SplitIds, valid_split_keys
from ycsbpy.minicluster.store import encoding
from ycsbpy.minicluster.store.checks import RegionError
from ycsbpy.minicluster.store.commands import Split
from ycsbpy.minicluster.store.engine import CF_WRITE, DATA_CFS
from ycsbpy.minicluster.store.versions import encode_key, row_key
from ycsbpy.proto import errorpb_pb2 as errorpb
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb
from ycsbpy.proto import pdpb_pb2 as pdpb

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.minicluster.model import Region
    from ycsbpy.minicluster.store.admission import Admissions
    from ycsbpy.minicluster.store.engine import KvEngine
    from ycsbpy.minicluster.store.multiraft import MultiRaft
    from ycsbpy.minicluster.store.pdlink import PdLink
    from ycsbpy.minicluster.store.peer import RaftPeer

log = logging.getLogger(__name__)

SLICE_ROWS = 1000


@dataclass(frozen=True)
class SplitOptions:
    """TiKV's ``[coprocessor]`` settings with the defaults of version 8.5. Sizes are in bytes.

    A Region of at least ``max_size`` (0: 1.5 times ``split_size``) is split after each ``split_size`` bytes, into at
    most ``batch_limit`` new Regions at once. ``check_s`` is the interval of the checks in seconds.
    """

    split_size: int = 256 << 20
    max_size: int = 0
    batch_limit: int = 10
    check_s: float = 10.0

    @property
    def split_threshold(self) -> int:
        """The size from which a Region is split."""
        return self.max_size or self.split_size // 2 * 3

    @property
    def check_growth(self) -> int:
        """How many bytes a Region must grow before its size is checked again for a split."""
        return max(self.split_size // 16, 1)


class SizeScan:
    """Counts rows in key order and determines the split keys."""

    def __init__(self, options: SplitOptions) -> None:
        self._options = options
        self.size = 0
        self.rows = 0
        self._size_since_key = 0
        self._keys: list[bytes] = []

    def add(self, key: bytes, size: int) -> None:
        """Count a row. ``size`` is the size of its key and value."""
        self.size += size
        self.rows += 1
        self._size_since_key += size
        limit = self._options.split_size
        if self._size_since_key > limit and len(self._keys) < self._options.batch_limit:
            self._keys.append(key)
            self._size_since_key = size if self._size_since_key - size == limit else 0  # same as TiKV

    def split_keys(self) -> list[bytes]:
        """The split keys; empty if the Region is not too large."""
        options = self._options
        if self.size < options.split_threshold:
            return []
        keys = list(self._keys)
        if keys and self._size_since_key + options.split_size < options.split_threshold:
            keys.pop()
        return keys


def middle_key(rows: Sequence[tuple[bytes, int]]) -> bytes:
    """The key in the middle of the data, by size; empty if there are fewer than two rows."""
    total = sum(size for _, size in rows)
    passed = 0
    for index, (key, size) in enumerate(rows):
        if index and passed * 2 >= total:
            return key
        passed += size
    return rows[-1][0] if len(rows) > 1 else b""


class Splitter:
    """Splits the Regions whose leader is on this store."""

    def __init__(self, raft: MultiRaft, engine: KvEngine, link: PdLink, options: SplitOptions) -> None:
        self._raft = raft
        self._engine = engine
        self._link = link
        self._options = options
        self._busy: set[int] = set()

    async def run(self) -> None:
        """Check the Regions periodically."""
        while True:
            await asyncio.sleep(self._options.check_s)
            for peer in list(self._raft.peers.values()):
                try:
                    await self._check(peer)
                except RegionError as error:
                    log.info("region %d was not split: %s", peer.region.id, error)
                except Exception:
                    log.exception("cannot check the size of region %d", peer.region.id)

    async def _check(self, peer: RaftPeer) -> None:
        stats = peer.replica.stats
        if not peer.is_leader or peer.joint or peer.region.id in self._busy:
            return
        growth = stats.size - stats.size_at_check
        if stats.size_known and (growth < self._options.check_growth or stats.size < self._options.split_threshold):
            return
        scan = await self._scan(peer)
        if scan is None:
            return
        keys = scan.split_keys()
        if keys:
            await self.split(peer, keys, pdpb.SIZE)

    async def _scan(self, peer: RaftPeer) -> SizeScan | None:
        """Count a Region's rows. Returns ``None`` if the Region changed in the meantime."""
        region = peer.region
        scan = SizeScan(self._options)
        before = peer.replica.stats.size
        for rows in batched(self._rows(region), SLICE_ROWS, strict=False):
            for key, size in rows:
                scan.add(key, size)
            await asyncio.sleep(0)
            if peer.region != region or not peer.is_leader:
                return None
        written = max(0, peer.replica.stats.size - before)
        peer.replica.stats.set_counted(scan.size + written, scan.rows)
        self._raft.replicas.notify()
        return scan

    def _rows(self, region: Region) -> Iterator[tuple[bytes, int]]:
        """The key and size of each row, in key order. The versions of a key have the same key, so they stay
        together."""
        families = [self._sizes(cf, region) for cf in DATA_CFS]
        return heapq.merge(*families, key=itemgetter(0))

    def _sizes(self, cf: int, region: Region) -> Iterator[tuple[bytes, int]]:
        for row, value in self._engine.rows(cf, region.start, region.end):
            yield row_key(row) if cf == CF_WRITE else row, len(row) + len(value)

    async def find_middle_key(self, peer: RaftPeer) -> bytes:
        """The key in the middle of a Region's data; empty if there is none."""
        rows: list[tuple[bytes, int]] = []
        for chunk in batched(self._rows(peer.region), SLICE_ROWS, strict=False):
            rows += chunk
            await asyncio.sleep(0)
        return middle_key(rows)

    async def split(self, peer: RaftPeer, keys: Sequence[bytes], reason: pdpb.SplitReason) -> list[Region]:
        """Split a Region at ``keys`` and return the pieces in key order.

        Raises ``RegionError`` if the Region changed or has another leader, and the errors of ``PdLink.call``.
        """
        region = peer.region
        valid = valid_split_keys(region, keys)
        if not valid:
            raise RegionError(errorpb.Error(message="no valid key found for split"))
        self._busy.add(region.id)
        try:
            request = pdpb.AskBatchSplitRequest(region=wire.region_to_pb(region), split_count=len(valid), reason=reason)
            answer = await self._link.call("AskBatchSplit", request, pdpb.AskBatchSplitResponse)
            ids = tuple(SplitIds(each.new_region_id, tuple(each.new_peer_ids)) for each in answer.ids)
            command = Split(tuple(valid), ids, share_size=reason == pdpb.SIZE)
            await self._raft.propose(peer.replica, region.epoch.version, command)
        finally:
            self._busy.discard(region.id)
        replicas = [self._raft.peers.get(region_id) for region_id in [*(each.region_id for each in ids), region.id]]
        pieces = sorted((each.region for each in replicas if each is not None), key=lambda piece: piece.start)
        log.info("region %d split at %d keys", region.id, len(valid))
        report = pdpb.ReportBatchSplitRequest(regions=[wire.region_to_pb(piece) for piece in pieces])
        await self._link.call("ReportBatchSplit", report, pdpb.ReportBatchSplitResponse)
        return pieces

    async def split_for_pd(self, peer: RaftPeer, command: pdpb.SplitRegion) -> None:
        """Split as PD requests: at its keys, or in the middle of the data."""
        keys = list(command.keys)
        if command.policy != pdpb.USEKEY:
            key = await self.find_middle_key(peer)
            keys = [key] if key else []
        if valid_split_keys(peer.region, keys):
            await self.split(peer, keys, pdpb.ADMIN)

    async def split_all(self, keys: Sequence[bytes]) -> None:
        """Split the Regions led by this store at ``keys``, at the start of a cluster."""
        for peer in list(self._raft.peers.values()):
            if peer.is_leader and valid_split_keys(peer.region, keys):
                await self.split(peer, keys, pdpb.ADMIN)

    async def handle_call(self, admit: Admissions, request: kvrpcpb.SplitRegionRequest) -> bytes:
        """TiKV's ``SplitRegion`` call. The keys of transactional clients are stored in another form."""
        admitted = admit(request.context.SerializeToString(), "split_region")
        peer = self._raft.peers[admitted.replica.region.id]
        keys = list(request.split_keys) or ([request.split_key] if request.split_key else [])
        if not request.is_raw_kv:
            keys = [encode_key(key) for key in keys]
        try:
            pieces = await self.split(peer, keys, pdpb.ADMIN)
        except RegionError as error:
            return encoding.region_error(error.error)
        response = kvrpcpb.SplitRegionResponse(regions=[wire.region_to_pb(piece) for piece in pieces])
        if len(pieces) == 2:
            response.left.CopyFrom(response.regions[0])
            response.right.CopyFrom(response.regions[1])
        return response.SerializeToString()
