"""A store's HTTP API with ``/status``, ``/config`` and ``/metrics``, like TiKV's status address.

Metrics have TiKV's names, so that dashboards and tools for TiKV work. There are only those that the store measures.
Their text is written here, because importing ``prometheus_client`` would stall the store in the middle of a run.
"""

import re
import time
from collections import defaultdict
from typing import TYPE_CHECKING, Any

from ycsbpy.minicluster.store.timers import CALLS, LATCHES
from ycsbpy.processes.cpus import usable_cpus
from ycsbpy.webserver import Handler, Response, json_response, page_router

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ycsbpy.minicluster.store.node import StoreNode


def _metrics(node: StoreNode) -> Iterator[str]:
    leaders = sum(peer.is_leader for peer in node.raft.peers.values())
    calls: dict[str, float] = defaultdict(float)
    for name, timer in CALLS.items():
        kind = re.sub("(?<=[a-z])(?=[A-Z])", "_", re.sub("^K[vV]", "", name)).lower()
        kind = kind if kind.startswith("raw") else f"kv_{kind}"
        calls[f'_sum{{type="{kind}"}}'] += timer.seconds
        calls[f'_count{{type="{kind}"}}'] += timer.count
    families: list[tuple[str, str, Mapping[str, float]]] = [
        (
            "tikv_raftstore_region_count",
            "gauge",
            {'{type="region"}': len(node.raft.replicas), '{type="leader"}': leaders},
        ),
        ("tikv_server_cpu_cores_quota", "gauge", {"": usable_cpus()}),
        ("process_cpu_seconds_total", "counter", {"": time.process_time()}),
        ("tikv_thread_cpu_seconds_total", "counter", {'{name="event_loop"}': time.thread_time()}),
        ("tikv_grpc_resource_group_total", "counter", {"": sum(timer.count for timer in CALLS.values())}),
        ("tikv_grpc_msg_duration_seconds", "summary", calls),
        ("tikv_scheduler_latch_wait_duration_seconds", "summary", {"_sum": LATCHES.seconds, "_count": LATCHES.count}),
    ]
    for name, kind, samples in families:
        yield f"# TYPE {name} {kind}\n"
        yield from (f"{name}{series} {float(value)}\n" for series, value in samples.items())


def handler(node: StoreNode, release: str, config: Mapping[str, Any]) -> Handler:
    """The handler of all requests to a store."""
    identity = node.identity
    status = {"version": release, "store_id": identity.store_id, "cluster_id": identity.cluster_id, "status": "ok"}
    return page_router(
        {
            "/status": lambda _: json_response(status),
            "/config": lambda _: json_response(config),
            "/metrics": lambda _: Response("".join(_metrics(node)), "text/plain; version=0.0.4; charset=utf-8"),
        }
    )
