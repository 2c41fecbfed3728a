"""A load or a run does not start while a server that should share its load is down."""

from types import SimpleNamespace

import pytest
from mongodb_clusters import Router, primary_of, three_members
from processes import reserved_port
from serverkit import invoke
from servers import Etcd, MariaDB, PostgreSQL, RedisCluster
from shared_servers import on

import ycsbpy
from ycsbpy.errors import ClusterError

pytestmark = pytest.mark.long


def with_second_server(server, address):
    """The properties that list ``address`` before the server."""
    both = f"{address},{server.address}"
    return {
        "etcd": {"etcd.endpoints": both},
        "mysql": {"tidb.instances": both},
        "pg": {"pg.host": both, "pg.load_balance_hosts": "random"},
        "mongodb": {"mongodb.url": f"mongodb://{both}/ycsb"},
    }[server.database]


def begin_load(server, table):
    invoke(server, "load --target 20 --duration 0.2", 1, table=table, recordcount=40)


def assert_only_measurements_are_refused(server, address, **properties):
    assert address in invoke(server, "load", 4, **properties | {"table": "unwritten", "recordcount": 5}).stderr
    invoke(server, "load --resume --threads 4", **properties)
    assert "--force" in invoke(server, "run -P workloadc", 4, **properties).stderr
    arguments = {"database": server.database, "properties": server.properties | properties, "operationcount": 20}
    with pytest.raises(ClusterError, match="degraded"):
        ycsbpy.run("workloada", **arguments)
    forced = ycsbpy.run("workloada", **arguments, threads=4, force=True)
    assert forced.accounting.ok == 20
    assert [address in one.text for one in forced.problems if one.kind == "check_overridden"] == [True]
    invoke(server, "verify data", **properties)
    invoke(server, "drop --yes", **properties)


@on(Etcd, MariaDB, PostgreSQL, Router)
def test_a_listed_server_is_down(server, table):
    begin_load(server, table)
    with reserved_port() as port:
        address = f"127.0.0.1:{port}"
        assert_only_measurements_are_refused(server, address, table=table, **with_second_server(server, address))


@on(Etcd)
def test_the_refusal_names_the_other_check_that_force_would_override(server, table):
    server.cli("put", f"{table}:config", "precious")
    with reserved_port() as port:
        address = f"127.0.0.1:{port}"
        result = invoke(server, "load", 2, table=table, recordcount=5, **with_second_server(server, address))
    (line,) = result.stderr.splitlines()
    assert address in line
    assert "--table" in line


@on(Etcd, MariaDB, PostgreSQL, Router)
def test_all_listed_servers_are_up(server, table):
    other_name = server.address.replace("127.0.0.1", "localhost")
    invoke(server, "load --threads 4", table=table, recordcount=8, **with_second_server(server, other_name))


@on(PostgreSQL)
@pytest.mark.parametrize("choice", [{"pg.load_balance_hosts": "disable"}, {"pg.target_session_attrs": "primary"}])
def test_a_host_for_failover_shares_no_load(server, table, choice):
    with reserved_port() as port:
        invoke(server, "load", table=table, recordcount=8, **with_second_server(server, f"127.0.0.1:{port}") | choice)


@pytest.mark.real
def test_a_store_is_down(tikv_clusters):
    with tikv_clusters.own(stores=3) as cluster:
        cluster.wait_replicated()
        tikv = SimpleNamespace(database="tikv", properties={"tikv.pd": cluster.pd_address})
        begin_load(tikv, "degraded")
        store = cluster.stores[2]
        cluster.kill_store(2)
        assert_only_measurements_are_refused(tikv, store.address, table="degraded")


@pytest.mark.release
def test_a_secondary_counts_only_if_it_gets_reads(table):
    with three_members() as members:
        primary = primary_of(members)
        url = f"mongodb://{primary.address}/ycsb?replicaSet=set"
        secondary = next(member for member in members if member is not primary)
        secondary.kill()
        invoke(primary, "load", table=table, recordcount=8, **{"mongodb.url": url})
        refused = invoke(
            primary, "run -P workloadc", 4, table=table, **{"mongodb.url": f"{url}&readPreference=nearest"}
        )
    assert secondary.address in refused.stderr


@pytest.mark.release
def test_a_master_of_redis_is_down(table):
    with RedisCluster() as cluster:
        invoke(cluster, "load", table=table, recordcount=8)
        cluster.processes()[-1].kill()
        invoke(cluster, "run -P workloadc", 4, table=table)
