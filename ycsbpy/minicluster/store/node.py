"""A store's life in the cluster: identity, bootstrap, registration, ticks, heartbeats and PD's commands."""

import asyncio
import logging
import os
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND, Clock
from ycsbpy.errors import ClusterError
from ycsbpy.minicluster import wire
from ycsbpy.minicluster.model import Peer, Region, Store
from ycsbpy.minicluster.store.engine import CF_RAFT, DELETE, PUT, KvEngine
from ycsbpy.minicluster.store.multiraft import MultiRaft
from ycsbpy.minicluster.store.pdlink import PdLink, PdRefusedError
from ycsbpy.minicluster.store.peerstorage import delete_replica_state, region_key
from ycsbpy.minicluster.store.regions import ReplicaMap
from ycsbpy.minicluster.store.reports import PdCommands, Reports
from ycsbpy.minicluster.store.splits import SplitOptions, Splitter
from ycsbpy.minicluster.store.transport import Transport
from ycsbpy.proto import pdpb_pb2 as pdpb

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from pathlib import Path

    from ycsbpy.minicluster.store.options import RaftOptions
    from ycsbpy.minicluster.store.rawkv import RawKv

log = logging.getLogger(__name__)

IDENTITY_KEY = b"identity"
REPORT_TIMEOUT_S = 10.0
DISK_CHECK_TICKS = 10


@dataclass(frozen=True)
class Identity:
    """The cluster and store that the data in a folder belongs to."""

    cluster_id: int
    store_id: int


async def load_identity(engine: KvEngine, link: PdLink) -> Identity:
    """Return the identity stored in the engine, or get a new id from PD and store it.

    Raises ``ClusterError`` if the data belongs to another cluster.
    """
    stored = engine.get(CF_RAFT, IDENTITY_KEY)
    if stored is not None:
        identity = Identity(int.from_bytes(stored[:8]), int.from_bytes(stored[8:16]))
        if identity.cluster_id != link.cluster_id:
            raise ClusterError(
                f"the data is from cluster {identity.cluster_id}, but PD is in cluster {link.cluster_id}"
            )
        return identity
    answer = await link.call("AllocID", pdpb.AllocIDRequest(count=1), pdpb.AllocIDResponse)
    identity = Identity(link.cluster_id, answer.id)
    engine.write([(PUT, CF_RAFT, IDENTITY_KEY, identity.cluster_id.to_bytes(8) + identity.store_id.to_bytes(8))])
    return identity


class StoreNode:
    """A store without its gRPC service. It is the ``Reporter`` of its ``PdLink``.

    ``reserve_bytes``: if less disk space is free, writes fail with ``DiskFull``, while committed entries can still be
    applied. ``fatal`` is called if the engine cannot write.
    """

    def __init__(
        self,
        engine: KvEngine,
        kv: RawKv,
        identity: Identity,
        link: PdLink,
        folder: Path,
        clock: Clock,
        *,
        raft: RaftOptions | None = None,
        split: SplitOptions | None = None,
        region_heartbeat_s: float = 60.0,
        reserve_bytes: int = 0,
        fatal: Callable[[str], None],
    ) -> None:
        self.identity = identity
        self.replicas = ReplicaMap(identity.store_id)
        self.raft = MultiRaft(engine, kv, self.replicas, clock, folder, raft, fatal=fatal)
        self.transport = Transport(self.raft, self.find_address)
        self.raft.network = self.transport
        self.splitter = Splitter(self.raft, engine, link, split or SplitOptions())
        self.reports = Reports(self.raft, folder, clock, region_heartbeat_s)
        self.commands = PdCommands(self.raft, link, self.splitter)
        self._engine = engine
        self._link = link
        self._folder = folder
        self._clock = clock
        self._reserve_bytes = reserve_bytes
        self._tasks: list[asyncio.Task[None]] = []
        self.replicas.on_change(link.report_soon)
        self.raft.load()

    # ---- joining the cluster ----

    async def join(self, address: str, status_address: str, release: str, version: str) -> None:
        """Bootstrap the cluster if necessary, register with PD, and start working."""
        store = Store(
            id=self.identity.store_id,
            address=address,
            status_address=status_address,
            version=version,
            git_hash=f"ycsbpy-{release}",
            start_timestamp=self.reports.started_s,
            deploy_path=str(self._folder),
        )
        answer = await self._link.call("IsBootstrapped", pdpb.IsBootstrappedRequest(), pdpb.IsBootstrappedResponse)
        if not answer.bootstrapped:
            await self._bootstrap(store)
        try:
            await self._link.call(
                "PutStore", pdpb.PutStoreRequest(store=wire.store_to_pb(store)), pdpb.PutStoreResponse
            )
        except PdRefusedError as error:
            raise ClusterError(str(error)) from None
        self.raft.start()
        loop = asyncio.get_running_loop()
        self._tasks = [loop.create_task(self._run_ticks()), loop.create_task(self.splitter.run())]
        self._link.start(self)

    async def _bootstrap(self, store: Store) -> None:
        """Bootstrap the cluster with a first Region. If another store was faster, delete our Region."""
        ids = [await self._link.call("AllocID", pdpb.AllocIDRequest(count=1), pdpb.AllocIDResponse) for _ in range(2)]
        region = Region(ids[0].id, peers=(Peer(ids[1].id, store.id),))
        prepared = self.raft.prepare_first_region(region)
        request = pdpb.BootstrapRequest(store=wire.store_to_pb(store), region=wire.region_to_pb(region))
        try:
            await self._link.call("Bootstrap", request, pdpb.BootstrapResponse)
        except PdRefusedError as error:
            if error.kind != pdpb.ALREADY_BOOTSTRAPPED:
                raise ClusterError(str(error)) from None
            first = await self._link.call("GetRegion", pdpb.GetRegionRequest(), pdpb.GetRegionResponse)
            if first.region.id != region.id:
                self._engine.write([*delete_replica_state(region.id), (DELETE, CF_RAFT, region_key(region.id), b"")])
                return
        self.raft.start_first_region(region, prepared)

    async def find_address(self, store_id: int) -> str:
        """The address of a store. Raises ``LookupError`` if PD does not know it."""
        try:
            answer = await self._link.call(
                "GetStore", pdpb.GetStoreRequest(store_id=store_id), pdpb.GetStoreResponse, timeout_s=3.0
            )
        except (PdRefusedError, ClusterError) as error:
            raise LookupError(str(error)) from None
        address = answer.store.peer_address or answer.store.address
        if not address:
            raise LookupError(f"PD does not know the address of store {store_id}")
        return address

    async def wait_until_reported(self) -> None:
        """Return when PD knows all Regions that this store leads, and their leaders.

        Raises ``ClusterError`` after ten seconds.
        """
        deadline_ns = self._clock.now_ns() + int(REPORT_TIMEOUT_S * NS_PER_SECOND)
        for peer in list(self.raft.peers.values()):
            while peer.is_leader:
                request = pdpb.GetRegionByIDRequest(region_id=peer.region.id)
                answer = await self._link.call("GetRegionByID", request, pdpb.GetRegionResponse)
                known = answer.region.region_epoch
                epoch = peer.region.epoch
                if known.version >= epoch.version and known.conf_ver >= epoch.conf_ver and answer.leader.id:
                    break
                if self._clock.now_ns() >= deadline_ns:
                    raise ClusterError(f"PD does not accept the heartbeat of region {peer.region.id}")
                await asyncio.sleep(0.01)

    # ---- time ----

    async def _run_ticks(self) -> None:
        tick_s = self.raft.options.tick_ms / 1000
        count = 0
        while True:
            await asyncio.sleep(tick_s)
            self.raft.tick()
            self.transport.tick()
            count += 1
            if count % DISK_CHECK_TICKS == 0:
                self._check_disk()
                self._link.report_soon()

    def _check_disk(self) -> None:
        disk = os.statvfs(self._folder)
        left = disk.f_bavail * disk.f_frsize
        reason = f"disk full: {left >> 20} MiB left" if left < self._reserve_bytes else ""
        if bool(reason) != bool(self.raft.disk_full_reason):
            log.warning("%s", reason or "the disk is no longer full")
        self.raft.disk_full_reason = reason

    async def close(self) -> None:
        """Stop all tasks."""
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        await self.commands.close()
        await self.transport.close()
        self.raft.close()
        await self.raft.snapshots.close()

    # ---- Reporter ----

    def store_stats(self) -> pdpb.StoreStats:
        """See ``Reporter``."""
        return self.reports.store_stats()

    def region_reports(self, *, all_regions: bool = False) -> Iterable[pdpb.RegionHeartbeatRequest]:
        """See ``Reporter``."""
        if all_regions:
            self.reports.reset()
        return self.reports.region_reports()

    def command(self, command: pdpb.RegionHeartbeatResponse) -> None:
        """See ``Reporter``."""
        self.commands.command(command)
