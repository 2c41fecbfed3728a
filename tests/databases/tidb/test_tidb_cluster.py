"""What ``--pd`` asks the cluster behind a TiDB, and what it refuses to ask."""

import asyncio
import json
from types import SimpleNamespace

import pytest
from tidb_recordings import answers

from ycsbpy.databases.tidb import nodes
from ycsbpy.databases.tidb.cluster import check_same_cluster, count_regions
from ycsbpy.databases.tikv.observe.pd_http import PdHttp
from ycsbpy.errors import ClusterError, UsageError

REGISTER = {"/tidb/server/info/8ee55783": json.dumps({"ip": "10.0.0.7", "status_port": 10080})}


def check(server_id):
    async def rows_after(_statements, _query):
        return [("server_id", server_id)]

    driver = SimpleNamespace(execute_then_query=rows_after, dialect=SimpleNamespace(address="db1:4000"))
    asyncio.run(check_same_cluster(driver, SimpleNamespace(pd=("pd1:2379",), tls_files=None)))


def test_only_the_pd_that_knows_the_node_is_taken(monkeypatch):
    monkeypatch.setattr(PdHttp, "stored", lambda _pd, _prefix: REGISTER)
    check("8ee55783")
    with pytest.raises(UsageError, match="another cluster"):
        check("0be1ca11")


@pytest.mark.parametrize(
    ("pd", "asked"), [("10.0.0.1:2379", ["10.0.0.7:1"]), ("127.0.0.1:1", ["10.0.0.7:1", "127.0.0.1:2"])]
)
def test_a_node_that_calls_itself_localhost_is_not_looked_for_on_the_clients_machine(pd, asked, monkeypatch):
    monkeypatch.setattr(nodes, "fetch_status_page", lambda *_: "tidb_server_maxprocs 4")
    read = nodes.read_node_metrics(["10.0.0.7:1", "127.0.0.1:2"], PdHttp([pd]))
    assert [address for address, figures in read.items() if figures] == asked


def test_a_node_that_has_restarted_or_is_silent_is_left_out_and_named():
    first, last = map(nodes.parse_node_metrics, answers("healthy_b_pd")["metrics"])
    alone = nodes.node_metric_deltas({"a": first}, {"a": last})
    among_others = nodes.node_metric_deltas(
        {"a": first, "b": first, "c": {}}, {"a": last, "b": {**last, "started": 1.0}, "c": last}
    )
    assert alone.tikv_request_metrics
    assert (among_others.tikv_request_metrics, among_others.counters) == (alone.tikv_request_metrics, alone.counters)
    assert (alone.missing_data_reason, among_others.missing_data_reason[-4:]) == ("", "b, c")


def test_regions_are_counted_in_the_range_of_each_table():
    paths = []
    answer = {"store_peer_count": {"4": 2, "1": 1}, "store_leader_count": None}
    counts = count_regions(SimpleNamespace(get=lambda path: paths.append(path) or answer), [0x170, 5])
    assert (counts.replicas, counts.leaders) == ({1: 2, 4: 4}, {})
    first, end = (f"t%80%00%00%00%00%00%01%FF{last}{'%00' * 7}%F8" for last in "pq")
    assert paths[0] == f"/stats/region?start_key={first}&end_key={end}"
    with pytest.raises(ClusterError):
        count_regions(SimpleNamespace(get=lambda _: "no JSON"), [1])
