"""Monitoring for a local TiKV cluster: writes Prometheus configuration files, and serves a web dashboard.

The Prometheus ``job`` labels match those that TiUP uses, so TiKV's usual Grafana dashboards work. The web page itself
is in the module ``dashboard``.
"""

import contextlib
import json
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.tikv.playground.statedir import write_state_file
from ycsbpy.databases.tikv.playground.topology import Role
from ycsbpy.errors import ClusterError

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable
    from pathlib import Path

    from ycsbpy.databases.tikv.observe.benchmarks import BenchmarkMetrics
    from ycsbpy.databases.tikv.playground.topology import Topology

SCRAPE_INTERVAL = "15s"


def prometheus_targets(topology: Topology) -> list[dict[str, Any]]:
    """Return each component's ``/metrics`` addresses, in the format of Prometheus' file-based discovery."""
    groups = []
    for role in Role:
        targets = [
            instance.status_address
            for instance in topology.instances
            if instance.role is role and instance.status_address and not instance.ended
        ]
        if targets:
            groups.append({"targets": targets, "labels": {"job": str(role)}})
    return groups


def write_prometheus_config(folder: Path, topology: Topology) -> Path:
    """Write ``prometheus.yml`` and ``targets.json``, and return the former's path. Raises ``ClusterError``."""
    config, targets = folder / "prometheus.yml", folder / "targets.json"
    try:
        folder.mkdir(exist_ok=True, mode=0o700)
        if not config.exists():
            write_state_file(config, _prometheus_config(targets))
        write_state_file(targets, json.dumps(prometheus_targets(topology), indent=2) + "\n")
    except OSError as error:
        raise ClusterError(f"cannot write in {folder}: {error.strerror}") from None
    return config


def _prometheus_config(targets: Path) -> str:
    return f"""\
global:
  scrape_interval: {SCRAPE_INTERVAL}
  evaluation_interval: {SCRAPE_INTERVAL}
scrape_configs:
  - job_name: cluster
    honor_labels: true
    file_sd_configs:
      - files: [{json.dumps(str(targets))}]
        refresh_interval: 5s
"""


@contextlib.asynccontextmanager
async def serve_dashboard(
    host: str, port: int, topology: Callable[[], Topology], benchmarks: BenchmarkMetrics
) -> AsyncIterator[str]:
    """Serve ``/dashboard`` and ``/topology``; yields the address of the dashboard."""
    from ycsbpy import webserver
    from ycsbpy.databases.tikv.observe.dashboard import create_dashboard_http_handlers

    try:
        listener = webserver.listen(host, port)
    except OSError as error:
        raise ClusterError(f"the dashboard cannot listen on {host}:{port}: {error.strerror}") from None
    with create_dashboard_http_handlers(topology().endpoints, topology().tag, benchmarks) as pages:
        pages["/topology"] = lambda _: webserver.json_response(topology().to_json())
        async with webserver.serve_http(listener, webserver.page_router(pages), host):
            yield f"http://{host}:{port}/dashboard"
