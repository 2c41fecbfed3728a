"""Raw follower reads are refused on the versions of TiKV that they crash, and a crash fails a test on real stores."""

import uuid

import pytest
from realcluster import StoreLogs

import ycsbpy
from ycsbpy.databases.tikv.find_cluster import Cluster
from ycsbpy.databases.tikv.safety import follower_reads
from ycsbpy.errors import UsageError


@pytest.mark.parametrize(
    ("versions", "crash"),
    [
        ("6.5.12 7.1.7 7.5.5 7.5.6-20260826-d3da475 7.5.8 8.1.2 8.5.0 v8.5.8 8.5.10 9.0.0-beta.1", True),
        ("6.1.7 6.5.11 7.1.6 7.5.4 8.1.1 8.4.0 9.0.0 unknown", False),
    ],
)
def test_the_affected_versions(versions, crash):
    assert {follower_reads.raw_follower_reads_crash(version) for version in versions.split()} == {crash}


@pytest.mark.real
@pytest.mark.timeout(600)
def test_raw_follower_reads_are_refused_where_they_crash(tikv_clusters, monkeypatch):
    with tikv_clusters.own(stores=3) as cluster:
        table = {"tikv.pd": cluster.pd_address, "table": f"f{uuid.uuid4().hex[:8]}", "tikv.replica_read": "follower"}
        one_read = {"properties": table, "operationcount": 1}  # it has no later read that could overtake it
        ycsbpy.load("workloadc", properties=table, recordcount=10)
        if not tikv_clusters.are_real:
            assert ycsbpy.run("workloadc", **one_read).accounting.ok == 1
            monkeypatch.setattr(Cluster, "is_tikv_emulator", False)
        elif not follower_reads.raw_follower_reads_crash(cluster.views()[0].version):
            monkeypatch.setattr(follower_reads, "raw_follower_reads_crash", lambda _: True)
        for replica in ("follower", "mixed"):
            with pytest.raises(UsageError, match=r"#20000.*tikv\.replica_read=leader"):
                ycsbpy.run("workloadc", properties=table | {"tikv.replica_read": replica})
        with pytest.raises(UsageError, match="#20000"):
            ycsbpy.verify_data("workloadc", properties=table)
        ycsbpy.load("workloadc", properties=table, recordcount=10)
        ycsbpy.run("workloadc", properties=table | {"tikv.replica_read": "leader"}, operationcount=1)
        forced = ycsbpy.run("workloadc", force=True, **one_read)
        assert forced.accounting.ok == 1
        assert "check_overridden" in [problem.kind for problem in forced.problems]


@pytest.mark.real
def test_transactional_follower_reads_are_allowed(tikv_clusters, monkeypatch):
    with tikv_clusters.shared("txn", stores=3) as cluster:
        monkeypatch.setattr(Cluster, "is_tikv_emulator", False)
        table = {"tikv.pd": cluster.pd_address, "table": f"f{uuid.uuid4().hex[:8]}", "tikv.type": "txn"}
        ycsbpy.load("workloadc", properties=table, recordcount=10)
        summary = ycsbpy.run("workloadc", properties=table | {"tikv.replica_read": "follower"}, operationcount=20)
        assert summary.accounting.ok == 20


def test_each_fatal_line_of_a_store_is_shown_once(tmp_path):
    logs, log = StoreLogs(), tmp_path / "tikv.log"
    logs.follow(log)
    assert logs.new_fatal_lines() == []
    log.write_text("[12:00] [INFO] ready\n[12:01] [FATAL] assertion failed\n")
    assert logs.new_fatal_lines() == [f"{log}: [12:01] [FATAL] assertion failed"]
    assert logs.new_fatal_lines() == []
