"""A stand-in for the ImportSST service of TiKV's stores, with the Regions that PD would report.

It answers as TiKV 8.5 does. What would crash a real store, or leave its replicas unequal, is noted in ``crashes``.
"""

import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from itertools import count, pairwise

import grpc

from ycsbpy.databases.tikv.client.pd_directory import PdDirectory, RegionPeers
from ycsbpy.databases.tikv.ingest import loader
from ycsbpy.proto import errorpb_pb2 as errorpb
from ycsbpy.proto import import_sstpb_pb2 as import_sstpb
from ycsbpy.proto import metapb_pb2 as metapb
from ycsbpy.proto.memcomparable import memcomparable

MAX_SHORT_VALUE = 255
"""A transactional value up to this size is stored in the column family ``write`` alone."""


@dataclass
class Store:
    info: metapb.Store
    server: grpc.Server | None = None
    files: dict = field(default_factory=dict)
    """The uploaded files by UUID: their metas, their pairs, and the timestamps of their batches."""
    data: dict = field(default_factory=dict)


class ImportService:
    """``before(event, store_id)`` is called for ``meta``, ``batch``, ``confirm``, ``ingest`` and ``answer``. It may
    change the cluster, raise ``Abort``, or return an ``errorpb.Error`` for ``ingest``. ``on_ingest`` gets the pairs."""

    def __init__(self, *, is_txn=False, stores=3, certificates=None):
        self.is_txn, self._certificates = is_txn, certificates
        self.before = lambda event, store_id: None
        self.on_ingest = lambda pairs: None
        self.crashes, self.uploads, self.ingests, self.commit_timestamps = [], [], [], []
        self.largest_message = 0
        self.lock = threading.RLock()
        self._ids = count(100)
        self.stores = {}
        for _ in range(stores):
            self.add_store()
        peers = [metapb.Peer(id=next(self._ids), store_id=store_id) for store_id in self.stores]
        self.regions = [metapb.Region(id=next(self._ids), peers=peers, region_epoch={"conf_ver": 1, "version": 1})]
        self.leaders = {self.regions[0].id: 1}
        """The store that leads each Region."""

    def encode(self, key):
        return memcomparable(key) if self.is_txn else key

    # ---- changes of the cluster

    def add_store(self, **info):
        store_id = len(self.stores) + 1
        self.stores[store_id] = Store(metapb.Store(id=store_id, **{"version": "8.5.0", **info}))
        self.start_store(store_id)
        return store_id

    def start_store(self, store_id):
        store = self.stores[store_id]
        write = grpc.stream_unary_rpc_method_handler(
            partial(self._write, store), import_sstpb.WriteRequest.FromString, _serialize
        )
        ingest = grpc.unary_unary_rpc_method_handler(
            partial(self._ingest, store), import_sstpb.MultiIngestRequest.FromString, _serialize
        )
        methods = {"Write" if self.is_txn else "RawWrite": write, "MultiIngest": ingest}
        handler = grpc.method_handlers_generic_handler("import_sstpb.ImportSST", methods)
        store.server = grpc.server(ThreadPoolExecutor(16), [handler])
        if self._certificates is None:
            port = store.server.add_insecure_port("127.0.0.1:0")
        else:
            ca, key, cert = (
                (self._certificates / f"{name}.pem").read_bytes() for name in ("ca", "server-key", "server")
            )
            credentials = grpc.ssl_server_credentials([(key, cert)], ca, require_client_auth=True)
            port = store.server.add_secure_port("127.0.0.1:0", credentials)
        store.server.start()
        store.info.address = f"127.0.0.1:{port}"

    def stop_store(self, store_id):
        self.stores[store_id].info.address = "127.0.0.1:1"  # another test may get its port
        return self.stores[store_id].server.stop(None)

    def region_of(self, key):
        key = self.encode(key)
        return next(one for one in self.regions if one.start_key <= key and (not one.end_key or key < one.end_key))

    def split(self, *keys):
        with self.lock:
            for key in keys:
                right = self.region_of(key)
                if right.start_key != self.encode(key):
                    right.region_epoch.version += 1
                    left = metapb.Region()
                    left.CopyFrom(right)
                    left.id, left.end_key = next(self._ids), self.encode(key)
                    right.start_key = left.end_key
                    for peer in left.peers:
                        peer.id = next(self._ids)
                    self.regions.insert(self.regions.index(right), left)
                    self.leaders[left.id] = left.peers[left.id % len(left.peers)].store_id

    def merge(self, index):
        """Merge a Region into the next one, which has the same stores."""
        with self.lock:
            source, target = self.regions.pop(index), self.regions[index]
            target.start_key = source.start_key
            target.region_epoch.version = max(source.region_epoch.version, target.region_epoch.version) + 1

    def add_peer(self, region, store_id, **peer):
        """Add a peer, which gets the Region's data, but no file that has only been uploaded."""
        with self.lock:
            self.stores[store_id].data |= self.replica(region, self.leaders[region.id])
            region.peers.add(id=next(self._ids), store_id=store_id, **peer)
            region.region_epoch.conf_ver += 1

    def remove_peer(self, region, store_id):
        with self.lock:
            region.peers.remove(next(peer for peer in region.peers if peer.store_id == store_id))
            region.region_epoch.conf_ver += 1
            if self.leaders[region.id] == store_id:
                self.leaders[region.id] = region.peers[0].store_id

    # ---- its state

    def region_peers(self, key):
        with self.lock:
            region = metapb.Region.FromString(self.region_of(key).SerializeToString())
            leader = next(peer for peer in region.peers if peer.store_id == self.leaders[region.id])
            stores = {peer.store_id: metapb.Store() for peer in region.peers}
            for store_id, store in stores.items():
                store.CopyFrom(self.stores[store_id].info)
            return RegionPeers(region, leader, stores)

    def replica(self, region, store_id):
        data = self.stores[store_id].data
        return {key: value for key, value in data.items() if _contains(region, self.encode(key))}

    def records(self):
        """All pairs, after checking that the replicas of each Region are equal."""
        found = {}
        for region in self.regions:
            first, *others = (self.replica(region, peer.store_id) for peer in region.peers)
            assert all(other == first for other in others), f"the replicas of Region {region.id} differ"
            found |= first
        return found

    # ---- the service

    def _hook(self, event, store, context):
        try:
            return self.before(event, store.info.id)
        except Abort as abort:
            return context.abort(*abort.args)

    def _region_on(self, store, region_id):
        mine = (one for one in self.regions if any(peer.store_id == store.info.id for peer in one.peers))
        return next((one for one in mine if one.id == region_id), None)

    def _write(self, store, requests, context):
        if (first := next(requests, None)) is None:
            context.abort(grpc.StatusCode.UNKNOWN, "InvalidChunk")
        meta, pairs, timestamps = first.meta, [], set()
        self._hook("meta", store, context)
        with self.lock:
            if (store.info.id, meta.uuid) in self.uploads or len(meta.uuid) != 16:
                self.crashes.append("an upload has no UUID of its own")
            self.uploads.append((store.info.id, meta.uuid))
            region = self._region_on(store, meta.region_id)
            if region is None or region.region_epoch != meta.region_epoch:
                context.abort(grpc.StatusCode.UNKNOWN, 'RequestTooOld("the request is staler than the local region")')
        for request in requests:
            self._hook("batch", store, context)
            self.largest_message = max(self.largest_message, request.ByteSize())
            pairs += [(pair.key, pair.value) for pair in request.batch.pairs]
            timestamps.add(request.batch.commit_ts)
        if any(left >= right for (left, _), (right, _) in pairwise(pairs)):
            context.abort(grpc.StatusCode.UNKNOWN, "Keys must be added in strict ascending order")
        families = ["default"] * any(not self.is_txn or len(value) > MAX_SHORT_VALUE for _, value in pairs)
        families += ["write"] * (self.is_txn and bool(pairs))
        response = import_sstpb.WriteResponse(metas=[meta] * len(families))
        for one, family in zip(response.metas, families, strict=True):
            one.cf_name = family
        store.files[meta.uuid] = list(response.metas), pairs, timestamps  # however short the stream was
        return self._hook("confirm", store, context) or response

    def _ingest(self, store, request, context):
        error = self._hook("ingest", store, context)
        with self.lock:
            error = error or self._apply(store, request)
        return import_sstpb.IngestResponse(error=self._hook("answer", store, context) or error)

    def _apply(self, store, request):
        meta, region = request.ssts[0], self._region_on(store, request.context.region_id)
        if region is None:
            return errorpb.Error(region_not_found={})
        leader = next(peer for peer in region.peers if peer.store_id == self.leaders[region.id])
        if request.context.peer.id != leader.id or store.info.id != leader.store_id:
            return errorpb.Error(not_leader={"leader": leader})
        if meta.uuid not in store.files:  # the only file that is checked
            return errorpb.Error(stale_command={})
        if region.region_epoch != meta.region_epoch:
            return errorpb.Error(epoch_not_match={})
        if not (_contains(region, meta.range.start) and _contains(region, meta.range.end)):
            return errorpb.Error(key_not_in_region={})
        metas, pairs, timestamps = file = store.files[meta.uuid]
        if list(request.ssts) != metas:
            self.crashes.append("an ingest lacks a column family")
        if (self.encode(pairs[0][0]), self.encode(pairs[-1][0])) != (meta.range.start, meta.range.end):
            self.crashes.append("a file does not have the keys of its range")
        if not self.is_txn and timestamps != {0}:
            self.crashes.append("raw records have a time to live")
        for peer in region.peers:
            replica = self.stores[peer.store_id]
            if peer.is_witness or replica.files.pop(meta.uuid, None) != file:
                self.crashes.append(f"the file of store {peer.store_id} is missing or differs")
            replica.data.update(pairs)
        self.ingests.append(len(pairs))
        self.commit_timestamps += timestamps
        self.on_ingest(pairs)
        return None


class Abort(Exception):  # noqa: N818  it is a gRPC status
    """Ends a call with this status code and text."""


def _serialize(message):
    return message.SerializeToString()


def _contains(region, key):
    return region.start_key <= key and (not region.end_key or key < region.end_key)


@contextmanager
def import_service(monkeypatch, **options):
    """Let ingests split, look up and load the Regions of a stand-in. The test fails if a store would have crashed."""
    service = ImportService(**options)

    def split(_directory, _settings, _codec, _first, boundaries, subject):
        service.split(*boundaries)
        return f"split {subject}"

    monkeypatch.setattr(PdDirectory, "region_peers", lambda _, key: service.region_peers(key))
    monkeypatch.setattr(loader, "split_at_keys", split)
    try:
        yield service
    finally:
        for store_id in service.stores:
            service.stop_store(store_id).wait()
    assert not service.crashes
