"""The files for Prometheus, and the web server, which answers only requests to loopback names."""

from __future__ import annotations

import asyncio
import json
from typing import TYPE_CHECKING

from processes import reserved_port
from tornado.httpclient import AsyncHTTPClient

from ycsbpy.databases.tikv.observe.benchmarks import BenchmarkMetrics
from ycsbpy.databases.tikv.playground.monitor import prometheus_targets, serve_dashboard, write_prometheus_config
from ycsbpy.databases.tikv.playground.topology import Instance, Role, Topology

if TYPE_CHECKING:
    from pathlib import Path

PD = Instance("pd-0", Role.PD, 1, address="h:1", status_address="h:1")
STORES = [Instance(f"tikv-{n}", Role.TIKV, n, status_address=f"h:2{n}", ended="signal 9" * (n == 2)) for n in range(3)]
TOPOLOGY = Topology("t", "minicluster", endpoints=("h:1",), instances=(PD, *STORES))


def test_targets(tmp_path: Path) -> None:
    assert prometheus_targets(TOPOLOGY) == [
        {"targets": ["h:1"], "labels": {"job": "pd"}},
        {"targets": ["h:20", "h:21"], "labels": {"job": "tikv"}},
    ]
    config = write_prometheus_config(tmp_path / "p", TOPOLOGY)
    assert json.dumps(str(tmp_path / "p" / "targets.json")) in config.read_text()
    assert json.loads((tmp_path / "p" / "targets.json").read_text()) == prometheus_targets(TOPOLOGY)


def test_the_site_answers_under_its_own_name_only() -> None:
    async def look(port: int) -> None:
        fetch = AsyncHTTPClient().fetch
        async with serve_dashboard("127.0.0.1", port, lambda: TOPOLOGY, BenchmarkMetrics()) as address:
            base = f"http://127.0.0.1:{port}"
            assert address == f"{base}/dashboard"
            for path in ("", "/picture", "/page.css", "/page.js", "/timeline.json"):
                assert (await fetch(address + path)).code == 200
            assert Topology.from_json(json.loads((await fetch(f"{base}/topology")).body)) == TOPOLOGY
            for path in ("/topology", "/dashboard", "/dashboard/timeline.json"):
                assert (await fetch(base + path, headers={"Host": "evil.example"}, raise_error=False)).code == 403

    with reserved_port() as port:
        asyncio.run(look(port))
