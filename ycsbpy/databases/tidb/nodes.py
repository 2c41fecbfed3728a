"""Finds the TiDB nodes of a cluster, and reads from their metrics how long their requests to PD and TiKV take."""

import json
import re
from collections import Counter
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.databases.tikv.diagnosis.scraper import fetch_status_page
from ycsbpy.measure.store_info import host_of

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.databases.tikv.observe.pd_http import PdHttp
    from ycsbpy.measure.store_info import Store

_NODE_REGISTRY_PREFIX = "/tidb/server/info/"
_METRICS_TIMEOUT_S = 3.0
_TIKV_REQUEST_NAMES = {
    "Get": "kv_get",
    "BatchGet": "kv_batch_get",
    "Cop": "coprocessor",
    "Prewrite": "kv_prewrite",
    "Commit": "kv_commit",
}
"""Maps TiDB's request type labels to TiKV's."""
_METRIC_SHORT_NAMES = {
    "tidb_tikvclient_request_seconds_sum": "sum",
    "tidb_tikvclient_request_seconds_count": "count",
    "pd_client_cmd_handle_cmds_duration_seconds_sum": "all_timestamps_s",
    "pd_client_cmd_handle_cmds_duration_seconds_count": "all_timestamps",
    "process_cpu_seconds_total": "cpu_s",
    "process_start_time_seconds": "started",
    "tidb_server_maxprocs": "cores",
}
_METRIC_LINE_PATTERN = re.compile(rf"\n({'|'.join(_METRIC_SHORT_NAMES)})(\{{.*\}})? ([0-9.e+-]+)")
_METRIC_LABEL_PATTERN = re.compile(r'(\w+)="([^"]*)"')

NodeMetrics = Mapping[str, float]


class NodeMetricDeltas(NamedTuple):
    """The growth of the TiDB nodes' metrics during a phase.

    ``tikv_request_metrics`` has the total time and the number of requests per TiKV store and request type, under keys
    such as ``1.kv_get.sum`` and ``1.kv_get.count``. ``missing_data_reason`` names the nodes without data.
    """

    counters: NodeMetrics
    tikv_request_metrics: NodeMetrics
    missing_data_reason: str


def registered_nodes(pd: PdHttp) -> dict[str, str]:
    """Return each TiDB node's status address, keyed by ``server_id``. Raises ``ClusterError``."""
    nodes = {}
    for key, value in pd.stored(_NODE_REGISTRY_PREFIX).items():
        with suppress(ValueError, KeyError, TypeError):
            node = json.loads(value)
            host = f"[{node['ip']}]" if ":" in node["ip"] else node["ip"]
            nodes[key.removeprefix(_NODE_REGISTRY_PREFIX)] = f"{host}:{node['status_port']}"
    return nodes


def read_node_metrics(addresses: Sequence[str], pd: PdHttp) -> dict[str, NodeMetrics]:
    """Fetch each TiDB node's metrics. They are empty for a node that does not respond."""

    def read(address: str) -> NodeMetrics:
        is_ours = host_of(address) not in ("localhost", "0.0.0.0") or host_of(pd.address) == "localhost"  # noqa: S104
        return parse_node_metrics(fetch_status_page(address, "/metrics", pd.tls, _METRICS_TIMEOUT_S)) if is_ours else {}

    with ThreadPoolExecutor(8) as threads:
        return dict(zip(addresses, threads.map(read, addresses), strict=True))


def parse_node_metrics(metrics: str) -> NodeMetrics:
    """Parse the required metrics from a node's ``/metrics`` page, excluding TiDB's internal requests."""
    values: Counter[str] = Counter()
    for metric, listed, number in _METRIC_LINE_PATTERN.findall(f"\n{metrics}"):
        name, labels = _METRIC_SHORT_NAMES[metric], dict(_METRIC_LABEL_PATTERN.findall(listed))
        if name in ("sum", "count"):
            if labels.get("type") not in _TIKV_REQUEST_NAMES or labels.get("scope") == "true":
                continue
            name = f"{labels.get('store')}.{_TIKV_REQUEST_NAMES[labels['type']]}.{name}"
        elif labels.get("type", "wait") != "wait":  # of PD's commands, only the waits for timestamps
            continue
        with suppress(ValueError):
            values.update({name: float(number)})
    return values


def node_metric_deltas(first: Mapping[str, NodeMetrics], last: Mapping[str, NodeMetrics]) -> NodeMetricDeltas:
    """Compute the metric deltas between two readings of all nodes."""
    counters: dict[str, float] = {}
    sums: Counter[str] = Counter()
    missing = []
    for address, before in first.items():
        after = last.get(address, {})
        if not before or before.get("started") != after.get("started"):
            missing.append(address)
            continue
        grown = {name: max(0.0, value - before.get(name, 0.0)) for name, value in after.items()}
        sums.update(grown)
        counters[f"node_cpu_s:{address}"] = round(grown.get("cpu_s", 0.0), 3)
        if after.get("cores"):
            counters[f"node_cores:{address}"] = after["cores"]
    requests = {name: value for name, value in sums.items() if name.endswith((".sum", ".count")) and value}
    # The summary lacks the time of reads by key. Scans are left out, because TiDB's statistics need many of their own.
    counters["store_read_s"] = sum(seconds for name, seconds in requests.items() if name.endswith("get.sum"))
    counters |= {name: sums[name] for name in ("all_timestamps_s", "all_timestamps")}
    return NodeMetricDeltas(counters, requests, f"the metrics of TiDB at {', '.join(missing)}" if missing else "")


def with_tidb_request_times(store: Store, requests: NodeMetrics) -> Store:
    """Return a copy of a TiKV store's statistics that also includes the request latencies measured by TiDB."""
    prefix = f"{store.id}."
    own = {f"tidb.{name.removeprefix(prefix)}": round(n, 6) for name, n in requests.items() if name.startswith(prefix)}
    return replace(store, figures={**store.figures, **own})
