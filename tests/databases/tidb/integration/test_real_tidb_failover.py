"""``--check-writes`` through a real TiDB, while the store that leads the probes and the table is killed."""

import pytest
from pdhelp import transfer_leader
from scenariokit import load
from tidb_cluster import TiDB

import ycsbpy

pytestmark = pytest.mark.real(only=True)


class ReplicatedTiDB(TiDB):
    nodes, stores = 1, 3


def test_a_killed_leader_causes_downtime_but_loses_no_write():
    with ReplicatedTiDB() as server:
        cluster = server.cluster
        load(server, "workloada", table="failover", recordcount=200, threadcount=4)

        def kill_the_leader():
            [probes] = [name for name in server.sql("SHOW TABLES").split() if name.startswith("ycsbpy_probes_")]
            cluster.wait_replicated()
            for table in (probes, "failover"):
                for region in server.sql(f"SHOW TABLE {table} REGIONS").splitlines():
                    transfer_leader(cluster.pd_address, int(region.split()[0]), cluster.stores[0].id)
            cluster.kill_store(0)

        settings = {"table": "failover", "target": 100, "threadcount": 16, "allowerrors": "100%", **server.properties}
        periods = {"during": kill_the_leader, "steady": 5, "duration": 300}
        summary = ycsbpy.run("workloada", database=server.database, properties=settings, check_writes=True, **periods)
        assert "ycsbpy_probes_" not in server.sql("SHOW TABLES")
    check, downtime_s = summary.write_check, summary.impacts[0].during.downtime_s
    assert (check.lost, check.unknown) == (0, 0)
    assert check.acknowledged > 0
    assert downtime_s > 0
    assert check.longest_gap_s > 5  # the probes have waited for an election too, which TiKV begins after 10 s
