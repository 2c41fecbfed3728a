"""A store process: the engine, the node and the gRPC server."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import os
import socket
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Any

from grpc import aio

from ycsbpy.clock import NS_PER_SECOND, SystemClock
from ycsbpy.errors import ClusterError
from ycsbpy.minicluster.model import COMPATIBLE_VERSION
from ycsbpy.minicluster.ondemand import serving_on_demand
from ycsbpy.minicluster.rpc import Router, health_routes, server_options
from ycsbpy.minicluster.store.admission import Admissions
from ycsbpy.minicluster.store.collector import Collector
from ycsbpy.minicluster.store.engine_choice import open_engine
from ycsbpy.minicluster.store.health import HealthReporter
from ycsbpy.minicluster.store.node import StoreNode, load_identity
from ycsbpy.minicluster.store.options import RaftOptions
from ycsbpy.minicluster.store.pdlink import PdLink
from ycsbpy.minicluster.store.rawkv import RawKv
from ycsbpy.minicluster.store.rawservice import RawCalls
from ycsbpy.minicluster.store.remote import RemoteCalls
from ycsbpy.minicluster.store.splits import SplitOptions
from ycsbpy.minicluster.store.storeservice import StoreService
from ycsbpy.minicluster.store.transactions import Transactions
from ycsbpy.minicluster.store.transport import RaftService
from ycsbpy.minicluster.store.txnservice import TransactionCalls
from ycsbpy.minicluster.store.versions import Versions

if TYPE_CHECKING:
    from collections.abc import AsyncIterator
    from pathlib import Path

log = logging.getLogger(__name__)

STOP_GRACE_S = 0.2


@dataclass(frozen=True)
class StoreOptions:
    """``pd``: host:port of PD's members. ``split_keys``: split the Regions at these keys at the start, for tests.

    ``status_port``: port of ``/status`` and ``/metrics``. ``reserve_bytes``: disk space that
    writes must leave free. ``keep_versions_s``: how long transactions can read old versions.
    """

    folder: Path
    pd: tuple[str, ...]
    host: str = "127.0.0.1"
    port: int = 0
    ttl_enabled: bool = True
    sync: bool = False
    split_keys: tuple[bytes, ...] = ()
    region_heartbeat_s: float = 60.0
    status_port: int = 0
    raft: RaftOptions = field(default_factory=RaftOptions)
    split: SplitOptions = field(default_factory=SplitOptions)
    keep_versions_s: float = 600.0
    reserve_bytes: int = 64 << 20
    pd_timeout_s: float = 30.0
    release: str = "0"


@contextlib.asynccontextmanager
async def serve(options: StoreOptions) -> AsyncIterator[dict[str, Any]]:
    """Run a store. Yields its address and ids. Raises ``ClusterError`` if it cannot start."""
    clock = SystemClock()
    async with contextlib.AsyncExitStack() as stack:
        server = aio.server(options=server_options())
        address = _bind(server, options)
        link = PdLink(options.pd, clock, region_heartbeat_s=options.region_heartbeat_s)
        stack.push_async_callback(link.close)
        engine = open_engine(options.folder, sync=options.sync)
        stack.callback(engine.close)
        await link.connect(options.pd_timeout_s)
        identity = await load_identity(engine, link)
        kv = RawKv(engine, ttl_enabled=options.ttl_enabled, now_s=lambda: clock.wall_ns() // NS_PER_SECOND)
        node = StoreNode(
            engine,
            kv,
            identity,
            link,
            options.folder,
            clock,
            raft=options.raft,
            split=options.split,
            region_heartbeat_s=options.region_heartbeat_s,
            reserve_bytes=options.reserve_bytes,
            fatal=_exit_after_engine_error,
        )
        stack.push_async_callback(node.close)
        storage = "V1ttl" if options.ttl_enabled else "V1"
        admissions = Admissions(node.replicas, identity.cluster_id, storage)
        calls = RawCalls(kv, admissions, node.raft, clock)
        split = partial(node.splitter.handle_call, admissions)
        rules = Transactions(Versions(engine), lambda: clock.wall_ns() // 1_000_000)
        transactions = TransactionCalls(rules, admissions, node.raft, clock, link.take_timestamp)
        stack.push_async_callback(transactions.close)
        remote = RemoteCalls(link, node.find_address)
        collector = Collector(link, remote, node.replicas, transactions, options.keep_versions_s)
        service = StoreService(calls, transactions, HealthReporter(identity.store_id, clock), split)
        raft_service = RaftService(node.raft, node.transport.last_contact_ns)
        streams = {**service.streams(), **raft_service.streams()}
        server.add_generic_rpc_handlers((Router({**service.unary(), **health_routes()}, streams),))
        await server.start()
        stack.push_async_callback(server.stop, STOP_GRACE_S)
        status_address = await _status(stack, node, options)
        await node.join(address, status_address, options.release, COMPATIBLE_VERSION)
        collecting = asyncio.ensure_future(collector.run())
        stack.callback(collecting.cancel)
        if options.split_keys:
            await node.splitter.split_all(options.split_keys)
        await node.wait_until_reported()
        yield {
            "address": address,
            "status_address": status_address,
            "store_id": identity.store_id,
            "cluster_id": identity.cluster_id,
        }


def _exit_after_engine_error(reason: str) -> None:
    """End the process at once after an engine error, because no promise can be kept any more. The stored data is
    intact."""
    log.critical("the store stops because its engine cannot write: %s", reason)
    logging.shutdown()
    os._exit(1)


async def _status(stack: contextlib.AsyncExitStack, node: StoreNode, options: StoreOptions) -> str:
    try:
        listener = socket.create_server((options.host, options.status_port), backlog=128)
    except OSError as error:
        address = f"{options.host}:{options.status_port}"
        raise ClusterError(f"cannot serve the status on {address}: {error.strerror}") from None
    raftstore = {"sync-log": options.sync, "raft-base-tick-interval": f"{options.raft.tick_ms}ms"}
    config = {"raftstore": raftstore, "storage": {"enable-ttl": options.ttl_enabled}}
    api = "ycsbpy.minicluster.store.statusserver"
    await stack.enter_async_context(serving_on_demand(listener, options.host, api, node, options.release, config))
    return f"{options.host}:{listener.getsockname()[1]}"


def _bind(server: aio.Server, options: StoreOptions) -> str:
    address = f"{options.host}:{options.port}"
    try:
        port = server.add_insecure_port(address)
    except RuntimeError:
        port = 0
    if port == 0:
        raise ClusterError(f"cannot listen on {address}: the port is in use, or this machine does not have the address")
    return f"{options.host}:{port}"
