"""A PD and stores with real sockets that fail on command, for driver tests that need faults.

Everything runs on the test's event loop. Each store is behind a small TCP relay, because grpc.aio cannot close a
connection from inside a handler. The most important case is a request that arrives but whose answer is lost.
"""

from __future__ import annotations

import asyncio
import bisect
import contextlib
import time
from collections import defaultdict, deque
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Self

import grpc
from processes import reserved_port

from ycsbpy.databases.tikv.client.keyspace import KeyCodec
from ycsbpy.proto import errorpb_pb2 as errorpb
from ycsbpy.proto import keyspacepb_pb2 as keyspacepb
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb
from ycsbpy.proto import metapb_pb2 as metapb
from ycsbpy.proto import pdpb_pb2 as pdpb
from ycsbpy.proto import tikvpb_pb2 as tikvpb

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Coroutine

CLUSTER_ID = 7711300814816027944


def run(test: Coroutine[Any, Any, None]) -> None:
    """Run a test on its own event loop. It fails after four minutes, shortly before pytest would end it. With
    sanitizers on a busy machine, a test of three seconds can take more than a minute."""

    async def limited() -> None:
        async with asyncio.timeout(240):
            await test

    asyncio.run(limited())


@dataclass
class Fault:
    """The fault that one request causes.

    ``applied`` is True if a write takes effect anyway. Exactly one of the other fields is set: the name of a region
    error's field, the text of a store's error, a gRPC status, ``cut`` (all connections to the store break) or
    ``silence`` (no answer).
    """

    region_error: str = ""
    error: str = ""
    status: grpc.StatusCode | None = None
    cut: bool = False
    silence: bool = False
    applied: bool = False
    times: int = 1
    message: str = ""
    backoff_ms: int = 0


@dataclass
class RegionState:
    id: int
    start: bytes
    end: bytes
    version: int
    leader: int  # store id


class Relay:
    """A TCP relay in front of a store, which listens on the port ``to``. ``cut`` resets all its connections."""

    def __init__(self, to: int, port: int = 0) -> None:
        """``port`` 0 means a free port. To start again after ``stop``, the relay needs a reserved one."""
        self.to = to
        self.port = port
        self._writers: set[asyncio.StreamWriter] = set()
        self._tasks: set[asyncio.Task[None]] = set()
        self._accepted: set[asyncio.StreamWriter] = set()
        self._server: asyncio.Server | None = None
        self._is_up = False

    async def start(self) -> None:
        self._is_up = True
        self._server = await asyncio.start_server(self._accept, "127.0.0.1", self.port)
        self.port = self._server.sockets[0].getsockname()[1]

    async def stop(self) -> None:
        assert self._server is not None
        self._is_up = False
        for listener in self._server.sockets:
            asyncio.get_running_loop().remove_reader(listener.fileno())
        await asyncio.sleep(0)  # asyncio would lose a connection that it accepted just before the server is closed
        self._server.close()
        self.cut()
        for task in list(self._tasks):
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        self._accepted.clear()
        await self._server.wait_closed()

    @property
    def connections(self) -> int:
        """The number of open connections to the store."""
        return len(self._accepted)

    def cut(self) -> None:
        for writer in list(self._writers):
            writer.transport.abort()

    async def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if not self._is_up:  # it was accepted just before ``stop``
            self._close(writer)
            return
        self._writers.add(writer)  # before the first await, so that ``cut`` finds it
        try:
            back_reader, back_writer = await asyncio.open_connection("127.0.0.1", self.to)
        except OSError:
            self._close(writer)
            return
        if writer.is_closing():  # it was cut meanwhile
            self._close(writer)
            self._close(back_writer)
            return
        self._writers.add(back_writer)
        self._accepted.add(writer)
        for source, sink in ((reader, back_writer), (back_reader, writer)):
            task = asyncio.get_running_loop().create_task(self._pump(source, sink))
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)

    async def _pump(self, source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
        try:
            with contextlib.suppress(OSError, asyncio.IncompleteReadError):
                while data := await source.read(65536):
                    sink.write(data)
                    await sink.drain()
        finally:
            self._close(sink)

    def _close(self, writer: asyncio.StreamWriter) -> None:
        writer.transport.abort()
        self._writers.discard(writer)
        self._accepted.discard(writer)


class ScriptedCluster:
    """A cluster with ``pds`` members of PD and ``stores`` stores. Regions are split at ``splits``. ``data`` has the
    rows of all stores.

    Only the PD member ``pd_leader`` answers all requests; the others only return the list of members. ``pd`` is the
    first member.
    """

    def __init__(
        self,
        *,
        stores: int = 1,
        pds: int = 1,
        splits: tuple[bytes, ...] = (),
        bootstrapped: bool = True,
        tls: grpc.ServerCredentials | None = None,
        store_tls: grpc.ServerCredentials | None = None,
        keyspaces: dict[str, int] | None = None,
    ) -> None:
        """With ``keyspaces``, the cluster uses API V2, and ``splits`` must be complete keys with the keyspace's
        prefix."""
        self._codec = KeyCodec(2 if keyspaces else 0)
        self._keyspaces = keyspaces or {}
        self.methods = dict(STORE_METHODS)
        """The calls that stores answer. Subclasses add their own."""
        self.data: dict[bytes, bytes] = {}
        self.damaged: set[bytes] = set()
        """Keys whose values the stores cannot read."""
        self.bootstrapped = bootstrapped
        self._tls = tls
        self._store_tls = store_tls or tls
        self.requests: list[tuple[str, int]] = []
        """The method and the store of each request that has arrived."""
        self.times: list[float] = []
        """The time on a monotonic clock at which each command of a batch arrived, in seconds."""
        self.batches: list[int] = []
        """The number of commands in each BatchCommands message."""
        self.lookups = 0
        """The number of times that PD was queried for a Region by key."""
        self.seen: list[Any] = []
        """All requests."""
        self.on_request: Callable[[], None] = lambda: None
        self.faults: dict[str, deque[Fault]] = defaultdict(deque)
        bounds = [b"", *splits, b""]
        self.regions = [RegionState(100 + i, bounds[i], bounds[i + 1], 1, 1) for i in range(len(bounds) - 1)]
        self._store_ids = range(1, stores + 1)
        self.relays: dict[int, Relay] = {}
        self._ports = contextlib.ExitStack()
        self.tombstones: set[int] = set()
        """The ids of stores that PD reports as Tombstone."""
        self._servers: list[grpc.aio.Server] = []
        self._pd_servers: list[grpc.aio.Server] = []
        self._pd_ports = [0] * pds
        self.pd_leader = 0
        self.asked: list[int] = []
        """The PD member that each lookup was sent to, also if it did not answer."""
        self.on_scan: Callable[[], Awaitable[None]] | None = None
        """PD awaits this function before it answers a scan of Regions."""
        self.pd_regions: list[RegionState] = []
        """The Regions that PD returns while its data is outdated; if empty, it returns the current ones."""
        self.names_siblings = True
        """Whether the error for a wrong epoch also describes the Regions that were split off."""
        self.compression: grpc.Compression | None = None
        """How the stores compress their answers. Set it before they start."""
        self.pd_hangs = False
        """Whether PD accepts requests but never answers."""

    @property
    def pd(self) -> str:
        return f"127.0.0.1:{self._pd_ports[0]}"

    async def stop_pd(self, member: int) -> None:
        """Stop a PD member permanently."""
        await self._pd_servers[member].stop(None)

    def inject(self, method: str, **fault: Any) -> None:
        self.faults[method].append(Fault(**fault))

    def count(self, method: str) -> int:
        return sum(1 for name, _ in self.requests if name == method)

    async def __aenter__(self) -> Self:
        for store_id in self._store_ids:
            server = grpc.aio.server(compression=self.compression)
            handlers = {name: self._store_handler(store_id, name) for name in self.methods}
            handlers["BatchCommands"] = self._batch_handler(store_id)
            server.add_generic_rpc_handlers((grpc.method_handlers_generic_handler("tikvpb.Tikv", handlers),))
            relay = Relay(_listen(server, self._store_tls), self._ports.enter_context(reserved_port()))
            await server.start()
            await relay.start()
            self._servers.append(server)
            self.relays[store_id] = relay
        for member in range(len(self._pd_ports)):
            await self._start_pd(member)
        return self

    async def _start_pd(self, member: int) -> None:
        async def is_leader(context: Any) -> None:
            self.asked.append(member)
            if self.pd_hangs:
                await asyncio.Event().wait()
            if member != self.pd_leader:
                await context.abort(grpc.StatusCode.UNAVAILABLE, "not leader")

        server = grpc.aio.server()
        handlers = {
            "GetMembers": _unary(self._members, pdpb.GetMembersRequest, pdpb.GetMembersResponse),
            "GetRegion": _unary(self._region, pdpb.GetRegionRequest, pdpb.GetRegionResponse, is_leader),
            "GetStore": _unary(self._store, pdpb.GetStoreRequest, pdpb.GetStoreResponse, is_leader),
            "ScanRegions": _unary(self._scan_regions, pdpb.ScanRegionsRequest, pdpb.ScanRegionsResponse, is_leader),
        }
        handlers |= self.pd_streams(member)
        server.add_generic_rpc_handlers((grpc.method_handlers_generic_handler("pdpb.PD", handlers),))
        if self._keyspaces:
            load = _unary(self._load_keyspace, keyspacepb.LoadKeyspaceRequest, keyspacepb.LoadKeyspaceResponse)
            handlers = {"LoadKeyspace": load}
            server.add_generic_rpc_handlers((grpc.method_handlers_generic_handler("keyspacepb.Keyspace", handlers),))
        self._pd_ports[member] = _listen(server, self._tls)
        await server.start()
        self._pd_servers.append(server)

    def pd_streams(self, member: int) -> dict[str, grpc.RpcMethodHandler[Any, Any]]:
        """The handlers of PD's streams, by method. Subclasses override this."""
        return {}

    async def __aexit__(self, *_: object) -> None:
        for relay in self.relays.values():
            await relay.stop()
        self._ports.close()
        for server in [*self._servers, *self._pd_servers]:
            await server.stop(None)

    def move_leader(self, index: int, store_id: int) -> None:
        self.regions[index].leader = store_id

    def split(self, key: bytes) -> None:
        i = next(i for i, r in enumerate(self.regions) if r.start <= key and (not r.end or key < r.end))
        old = self.regions[i]
        new = RegionState(max(r.id for r in self.regions) + 1, key, old.end, old.version + 1, old.leader)
        old.end, old.version = key, old.version + 1
        self.regions.insert(i + 1, new)

    # -- PD

    def _header(self) -> pdpb.ResponseHeader:
        header = pdpb.ResponseHeader(cluster_id=CLUSTER_ID)
        if not self.bootstrapped:
            header.error.type = pdpb.NOT_BOOTSTRAPPED
            header.error.message = "cluster is not bootstrapped"
        return header

    async def _members(self, _: Any) -> Any:
        members = [
            pdpb.Member(name=f"pd{number}", client_urls=[f"http://127.0.0.1:{port}"])
            for number, port in enumerate(self._pd_ports)
        ]
        header = pdpb.ResponseHeader(cluster_id=CLUSTER_ID)
        return pdpb.GetMembersResponse(header=header, members=members, leader=members[self.pd_leader])

    async def _region(self, request: Any) -> Any:
        response = pdpb.GetRegionResponse(header=self._header())
        self.lookups += 1
        if self.bootstrapped:
            known = self.pd_regions or self.regions
            starts = [r.start for r in known]
            key = self._codec.from_pd_key(request.region_key)
            region = known[bisect.bisect_right(starts, key) - 1]
            response.region.CopyFrom(self._meta(region))
            response.leader.CopyFrom(self._peer(region, region.leader))
        return response

    async def _scan_regions(self, request: Any) -> Any:
        response = pdpb.ScanRegionsResponse(header=self._header())
        if self.on_scan is not None:
            await self.on_scan()
        start, end = self._codec.from_pd_key(request.start_key), self._codec.from_pd_key(request.end_key)
        for region in (self.pd_regions or self.regions) if self.bootstrapped else []:
            if (not region.end or region.end > start) and (not end or region.start < end):
                response.regions.add(region=self._meta(region), leader=self._peer(region, region.leader))
        return response

    async def _store(self, request: Any) -> Any:
        store = metapb.Store(id=request.store_id, address=f"127.0.0.1:{self.relays[request.store_id].port}")
        if request.store_id in self.tombstones:
            store.state = metapb.Tombstone
        return pdpb.GetStoreResponse(header=self._header(), store=store)

    async def _load_keyspace(self, request: Any) -> Any:
        response = keyspacepb.LoadKeyspaceResponse(header=self._header())
        number = self._keyspaces.get(request.name)
        if number is None:
            response.header.error.type = pdpb.ENTRY_NOT_FOUND
            response.header.error.message = "keyspace does not exist"
        else:
            response.keyspace.id, response.keyspace.name = number, request.name
            response.keyspace.state = keyspacepb.DISABLED if request.name == "disabled" else keyspacepb.ENABLED
        return response

    def _peer(self, region: RegionState, store_id: int) -> Any:
        return metapb.Peer(id=region.id * 10 + store_id, store_id=store_id)

    def _meta(self, region: RegionState) -> Any:
        return metapb.Region(
            id=region.id,
            start_key=region.start and self._codec.to_pd_key(region.start),
            end_key=region.end and self._codec.to_pd_key(region.end),
            region_epoch=metapb.RegionEpoch(conf_ver=1, version=region.version),
            peers=[self._peer(region, s) for s in self._store_ids],
        )

    # -- stores

    def _store_handler(self, store_id: int, name: str) -> Any:
        request_type, response_type, apply = self.methods[name]

        async def handle(request: Any, context: Any) -> Any:
            self.requests.append((name, store_id))
            self.seen.append(request)
            self.on_request()
            response = response_type()
            fault = self._take_fault(name)
            if fault is not None:
                if fault.applied:
                    apply(self, None, request, response_type())
                return await self._fail(fault, store_id, response, context)
            region = self._check(store_id, request.context, response)
            if region is not None:
                apply(self, region, request, response)
            return response

        return grpc.unary_unary_rpc_method_handler(handle, request_type.FromString, response_type.SerializeToString)

    def _batch_handler(self, store_id: int) -> Any:
        """BatchCommands. Each command is served or gets its own fault. A status or a cut ends the stream, and with it
        all other commands that wait for an answer."""

        async def handle(requests: Any, context: Any) -> None:
            async for data in requests:
                batch = tikvpb.BatchCommandsRequest.FromString(data)
                answers = tikvpb.BatchCommandsResponse()
                self.batches.append(len(batch.request_ids))
                for request_id, request in zip(batch.request_ids, batch.requests, strict=True):
                    field = request.WhichOneof("cmd")
                    response = await self._command(store_id, field, getattr(request, field), context)
                    if response is not None:
                        getattr(answers.responses.add(), field).CopyFrom(response)
                        answers.request_ids.append(request_id)
                if answers.request_ids:
                    await context.write(answers.SerializeToString())

        return grpc.stream_stream_rpc_method_handler(handle)

    async def _command(self, store_id: int, field: str, request: Any, context: Any) -> Any:
        name = "".join(part.capitalize() for part in field.split("_"))
        _, response_type, apply = self.methods[name]
        self.requests.append((name, store_id))
        self.seen.append(request)
        self.times.append(time.monotonic())
        self.on_request()
        response = response_type()
        fault = self._take_fault(name)
        if fault is None:
            region = self._check(store_id, request.context, response)
            if region is not None:
                apply(self, region, request, response)
            return response
        if fault.applied:
            apply(self, None, request, response_type())
        if fault.silence:
            return None
        return await self._fail(fault, store_id, response, context)

    def _take_fault(self, name: str) -> Fault | None:
        waiting = self.faults[name]
        if not waiting:
            return None
        fault = waiting[0]
        fault.times -= 1
        if not fault.times:
            waiting.popleft()
        return fault

    async def _fail(self, fault: Fault, store_id: int, response: Any, context: Any) -> Any:
        if fault.region_error:
            response.region_error.message = fault.message or fault.region_error
            if fault.region_error != "message_only":
                getattr(response.region_error, fault.region_error).SetInParent()
            if fault.backoff_ms:
                response.region_error.server_is_busy.backoff_ms = fault.backoff_ms
        elif fault.error:
            response.error = fault.error
        elif fault.status is not None:
            await context.abort(fault.status, fault.message or "scripted")
        elif fault.cut:
            self.relays[store_id].cut()
            await asyncio.Event().wait()
        elif fault.silence:
            await asyncio.Event().wait()
        return response

    def _check(self, store_id: int, context: Any, response: Any) -> RegionState | None:
        region = next((r for r in self.regions if r.id == context.region_id), None)
        error = errorpb.Error(message="scripted")
        if context.api_version != self._codec.api_version:
            response.error = "Api version in request does not match with TiKV storage"
            return None
        if context.peer.store_id != store_id:
            error.store_not_match.request_store_id, error.store_not_match.actual_store_id = (
                context.peer.store_id,
                store_id,
            )
        elif region is None:
            error.region_not_found.region_id = context.region_id
        elif region.leader != store_id:
            error.not_leader.region_id = region.id
            error.not_leader.leader.CopyFrom(self._peer(region, region.leader))
        elif region.version != context.region_epoch.version:
            split_off = [r for r in self.regions if r is not region and r.version > context.region_epoch.version]
            regions = [region, *split_off] if self.names_siblings else [region]
            error.epoch_not_match.current_regions.extend(map(self._meta, regions))
        else:
            return region
        response.region_error.CopyFrom(error)
        return None


def _listen(server: grpc.aio.Server, tls: grpc.ServerCredentials | None) -> int:
    if tls is None:
        return server.add_insecure_port("127.0.0.1:0")
    return server.add_secure_port("127.0.0.1:0", tls)


def _unary(
    handler: Callable[[Any], Awaitable[Any]],
    request_type: Any,
    response_type: Any,
    check: Callable[[Any], Awaitable[None]] | None = None,
) -> Any:
    async def handle(request: Any, context: Any) -> Any:
        if check is not None:
            await check(context)
        return await handler(request)

    return grpc.unary_unary_rpc_method_handler(handle, request_type.FromString, response_type.SerializeToString)


def _get(cluster: ScriptedCluster, region: Any, request: Any, response: Any) -> None:
    value = cluster.data.get(request.key)
    response.not_found = value is None
    response.value = value or b""


def _put(cluster: ScriptedCluster, region: Any, request: Any, response: Any) -> None:
    cluster.data[request.key] = request.value


def _delete(cluster: ScriptedCluster, region: Any, request: Any, response: Any) -> None:
    cluster.data.pop(request.key, None)


def _scan(cluster: ScriptedCluster, region: Any, request: Any, response: Any) -> None:
    if request.cf == "write":  # only transactions write there
        return
    end = min(filter(None, (region.end, request.end_key)), default=b"")
    keys = sorted(k for k in cluster.data if k >= max(region.start, request.start_key) and (not end or k < end))
    for key in keys[: request.limit]:
        response.kvs.append(_pair(cluster, key))


def _pair(cluster: ScriptedCluster, key: bytes) -> kvrpcpb.KvPair:
    if key in cluster.damaged:
        return kvrpcpb.KvPair(error=kvrpcpb.KeyError(abort="Corruption: block checksum mismatch"))
    return kvrpcpb.KvPair(key=key, value=cluster.data[key])


def _outside(region: RegionState | None, keys: list[bytes], response: Any) -> bool:
    """Whether a key is outside the Region. If so, this adds the region error to the response, because a batch must stay
    within one Region."""
    wrong = [k for k in keys if region and (k < region.start or (region.end and k >= region.end))]
    if wrong:
        response.region_error.key_not_in_region.key = wrong[0]
    return bool(wrong)


def _batch_get(cluster: ScriptedCluster, region: Any, request: Any, response: Any) -> None:
    if not _outside(region, list(request.keys), response):
        for key in request.keys:
            if key in cluster.data:
                response.pairs.append(_pair(cluster, key))


def _batch_put(cluster: ScriptedCluster, region: Any, request: Any, response: Any) -> None:
    if not _outside(region, [pair.key for pair in request.pairs], response):
        cluster.data.update((pair.key, pair.value) for pair in request.pairs)


def _batch_delete(cluster: ScriptedCluster, region: Any, request: Any, response: Any) -> None:
    if not _outside(region, list(request.keys), response):
        for key in request.keys:
            cluster.data.pop(key, None)


STORE_METHODS: dict[str, Any] = {
    "RawBatchGet": (kvrpcpb.RawBatchGetRequest, kvrpcpb.RawBatchGetResponse, _batch_get),
    "RawBatchPut": (kvrpcpb.RawBatchPutRequest, kvrpcpb.RawBatchPutResponse, _batch_put),
    "RawBatchDelete": (kvrpcpb.RawBatchDeleteRequest, kvrpcpb.RawBatchDeleteResponse, _batch_delete),
    "Get": (kvrpcpb.GetRequest, kvrpcpb.GetResponse, _get),
    "RawGet": (kvrpcpb.RawGetRequest, kvrpcpb.RawGetResponse, _get),
    "RawPut": (kvrpcpb.RawPutRequest, kvrpcpb.RawPutResponse, _put),
    "RawDelete": (kvrpcpb.RawDeleteRequest, kvrpcpb.RawDeleteResponse, _delete),
    "RawScan": (kvrpcpb.RawScanRequest, kvrpcpb.RawScanResponse, _scan),
}
