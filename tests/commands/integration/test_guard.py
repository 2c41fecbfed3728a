"""Work that would harm a cluster is refused on every path."""

import asyncio
from bisect import bisect_right
from contextlib import closing
from dataclasses import replace

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.config import TikvSettings
from ycsbpy.databases.tikv.client.errors import PD_UNREACHABLE_FAILURE
from ycsbpy.databases.tikv.client.keyspace import is_tidb_key
from ycsbpy.databases.tikv.client.pd_client import InFlightPdCalls, PdClient
from ycsbpy.databases.tikv.client.pd_directory import Disk, PdDirectory
from ycsbpy.databases.tikv.client.region_client import CallFailed
from ycsbpy.databases.tikv.find_cluster import Cluster
from ycsbpy.databases.tikv.python_driver import TikvPythonDriver
from ycsbpy.databases.tikv.safety import disk_space
from ycsbpy.databases.tikv.safety import txn_detection as signs
from ycsbpy.databases.tikv.safety.disk_space import ReservedDiskSpace, compute_reserved_disk_space
from ycsbpy.databases.tikv.safety.guard import ClusterSafetyChecker
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.jobs.table_queries import is_table_empty, query_table
from ycsbpy.measure.progress import PhaseProgress
from ycsbpy.minicluster import MiniCluster
from ycsbpy.proto import pdpb_pb2 as pdpb
from ycsbpy.proto.memcomparable import memcomparable

OF_A_NEW_CLUSTER = [bytes.fromhex("7800000000000000FB"), bytes.fromhex("7800000100000000FB")]
FOUND = "has transactional data (the column family write has the key"
MIB, GIB = 1 << 20, 1 << 30


@pytest.fixture(scope="module")
def shared(tikv_clusters):
    """PD of somebody's cluster. Its transactional table has never split, and is in another Region than usertable."""
    with tikv_clusters.own(split_keys=OF_A_NEW_CLUSTER) as cluster:
        load(cluster.pd_address, table="zapp", ignoremanifest=True, **{"tikv.type": "txn"})
        yield cluster.pd_address


def load(pd, **more):
    return ycsbpy.load("workloada", properties={"tikv.pd": pd, "recordcount": 10}, **more)


def command(pd, line, *more):
    return CliRunner().invoke(app, [*line.split(), *map(str, more), "--pd", pd])


def config_of(pd, **more):
    return ycsbpy.make_config({"tikv.pd": pd, **more})


@pytest.mark.real
@pytest.mark.parametrize(
    "line",
    [
        "load -P workloada",
        "load -P workloada --pre-split 4 -p tikv.apiversion=V1TTL",
        "load -P workloada --ignore-manifest -p tikv.driver=python",
        "load -P workloada -P forcing",
        "run -P workloadc",
        "capacity -P workloadc --slo p99<5ms",
        "verify data -P workloada",
        "replay trace",
        "shell -c help",
        pytest.param("load -P workloada --workers 2", marks=pytest.mark.long),
    ],
)
def test_raw_work_beside_transactions_is_refused(shared, line, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "trace").write_text(CliRunner().invoke(app, ["trace", "-P", "workloada", "--phase", "load"]).stdout)
    (tmp_path / "forcing").write_text("force=true")
    result = command(shared, line)
    assert result.exit_code == 2, result.output
    assert all(text in result.stderr for text in (FOUND, "zapp:user", "tikv.type=txn", "API V2", "--force"))
    assert is_table_empty("tikv", config_of(shared))


def test_an_open_driver_is_guarded_on_its_own_cluster(shared):
    async def test():
        driver = TikvPythonDriver.from_config(config_of(shared))
        await driver.open()
        try:
            with pytest.raises(UsageError, match="transactional data"):
                await ycsbpy.run_async("workloada", driver=driver)
        finally:
            await driver.close()

    asyncio.run(test())


def test_the_report_records_an_override(shared, tmp_path):
    result = command(shared, "load -p recordcount=5 --table forced --force --json", tmp_path / "report")
    assert result.exit_code == 0, result.output
    document = ycsbpy.read_document(str(tmp_path / "report"))
    assert document.config["force"] == "true"
    assert any(problem.title == "Check overridden" and FOUND in problem.text for problem in document.headlines)


@pytest.mark.real
@pytest.mark.long
def test_a_playground_is_guarded_like_any_cluster(playground_flags, monkeypatch, tmp_path):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))

    def on_playground(line):
        return CliRunner().invoke(app, line.split())

    assert on_playground(f"playground -d --kv 1 {' '.join(playground_flags)}").exit_code == 0
    try:
        assert on_playground("load -P workloada -p recordcount=10 -p tikv.type=txn --table zapp").exit_code == 0
        refused = on_playground("load -P workloada")
        assert (refused.exit_code, FOUND in refused.stderr) == (2, True)
        with pytest.raises(UsageError, match="transactional data"):
            ycsbpy.load("workloada")
        judged = "run -P workloadc -p operationcount=10 -p tikv.type=txn --table zapp --slo p99<60s"
        assert on_playground(judged).exit_code == 0
        forced = ycsbpy.load("workloada", recordcount=10, force=True)
        assert "check_overridden" in [problem.kind for problem in forced.problems]
    finally:
        on_playground("clean --all")


def test_no_variable_turns_the_checks_off(shared, monkeypatch):
    monkeypatch.setenv("YCSBPY_OWN_CLUSTERS", shared)
    with pytest.raises(UsageError, match="transactional data"):
        load(shared, table="mixed")


def test_a_region_that_cannot_be_read_is_not_taken_for_an_empty_one(shared, monkeypatch):
    async def fails(*_):
        raise CallFailed([PD_UNREACHABLE_FAILURE])

    monkeypatch.setattr(PdDirectory, "gc_safe_point", lambda _: 0)
    monkeypatch.setattr(signs, "_first_mvcc_key", fails)
    with pytest.raises(ClusterError, match="cannot tell whether this cluster has transactional data"):
        load(shared)


def test_the_other_signs_and_a_new_cluster():
    with MiniCluster(stores=1, split_keys=OF_A_NEW_CLUSTER, store_flags=["--keep-versions=9000"]) as cluster:
        pd, txn = cluster.pd_address, {"tikv.type": "txn", "table": "zapp"}
        result = command(pd, "load -p recordcount=40 --pre-split 4")
        assert result.exit_code == 0, result.output
        assert "split the table into 4 Regions; PD moves none, with 1 store for 3 replicas" in result.stderr
        assert command(pd, "shell -p tikv.cf=lock -c", "read user1").exit_code == 0
        assert "crash" in command(pd, "shell -p tikv.cf=lock -c", "delete user1").stderr

        load(pd, **txn)
        ycsbpy.drop(properties={"tikv.pd": pd, **txn})
        assert load(pd).accounting.ok == 10  # no version is left

        with closing(PdClient(TikvSettings.from_config(config_of(pd)))) as client:
            request = pdpb.UpdateGCSafePointRequest(safe_point=7)
            client.call(InFlightPdCalls(), "UpdateGCSafePoint", request, pdpb.UpdateGCSafePointResponse)
        with pytest.raises(UsageError, match="GC safe point is 7"):
            load(pd)
        load(pd, presplit=2, **txn)
        with pytest.raises(UsageError, match="the column family write has the key 'zapp:user"):
            load(pd)


@pytest.mark.parametrize(
    ("key", "is_sign"),
    [
        (b"usertable:user42", False),
        (b"members:user42", False),
        (b"t1:\0\0\0\1", False),
        (b"t\x80\0\0\0\0\0\0:", True),  # TiDB's table 58
        (b"t\x80::::::::_r", True),
        (b"m" + memcomparable(b"DB:1") + b"\0\0\0\0\0\0\0h", True),
        (b"m" + memcomparable(b"Diff:123456"), True),
        (b"orders/42", True),
    ],
)
def test_only_bounds_that_a_dropped_table_can_leave_are_no_sign(key, is_sign):
    assert signs._region_bound_implies_txn_data(memcomparable(key)) == is_sign


def test_the_schema_of_tidb_is_neither_written_nor_dropped():
    schema = memcomparable(b"DB:1")[3:] + b"\0\0\0\0\0\0\0h" + memcomparable(b"Table:2")  # after "mDB:"

    async def put(driver, _):
        await driver.access("mDB").put(schema, b"{}")

    async def get(driver, _):
        return await driver.access("mDB").get(schema)

    with MiniCluster(stores=1) as cluster:
        pd, txn = cluster.pd_address, "-p tikv.type=txn"
        config = config_of(pd, **{"tikv.type": "txn"})
        query_table("tikv", config, None, put, None)
        for line in (
            ["drop --table mDB --all-keys --yes"],
            ["drop --table mDB:1 --all-keys --yes"],
            ["load -P workloada --table mDiff"],
            ["run -P workloada --table mDB"],
            ["shell -c", "table mDB", "-c", "delete 1"],
        ):
            refused = command(pd, *line, *txn.split())
            assert refused.exit_code, line
            assert "TiDB keeps its schema" in refused.output, line
        assert command(pd, f"load -P workloada -p recordcount=3 --table mDB --force {txn}").exit_code == 0
        assert "3 " in command(pd, f"drop --table mDB --all-keys --yes --force {txn}").stdout
        assert query_table("tikv", config, None, get, None) == b"{}"


@pytest.mark.parametrize(
    ("key", "expected"),
    [
        (b"m" + memcomparable(b"Diff:123456") + b"\0\0\0\0\0\0\0s", True),
        (b"t\x80\0\0\0\0\0\0:_r\x80", True),
        (b"main:\1\2\3\4\xfa\5", False),
        (b"mDB:user1", False),
    ],
)
def test_only_whole_keys_of_tidb_are_kept_from_a_drop(key, expected):
    assert is_tidb_key(key) == expected


def test_data_behind_many_empty_regions_and_notes_are_found(monkeypatch):
    bounds = [memcomparable(b"a:user%02d" % number) for number in range(12)]
    monkeypatch.setattr(signs, "_MAX_REGIONS_TO_SPOT_CHECK", 2)
    with MiniCluster(stores=1, split_keys=bounds, store_flags=["--keep-versions=9000"]) as cluster:
        pd, txn = cluster.pd_address, "shell -p tikv.type=txn --table"
        assert command(pd, f"{txn} ycsbpy.tables -c", "insert a:user-1 field0=x").exit_code == 0
        assert load(pd).accounting.ok == 10
        assert command(pd, f"{txn} zapp -c", "insert k field0=x").exit_code == 0
        assert "has the key 'zapp:k'" in command(pd, "load -P workloada").stderr
        assert command(pd, f"{txn} a -c", "insert user05x field0=x").exit_code == 0
        ycsbpy.drop(properties={"tikv.pd": pd, "tikv.type": "txn", "table": "zapp"}, all_keys=True)
        assert "has the key 'a:user05x'" in command(pd, "load -P workloada").stderr


@pytest.mark.parametrize("key", [b"app1", b"orders:1", b"t\x80", b"users:1", b"v", b"zzz"])
def test_one_encoded_bound_among_100000_is_found_with_few_questions(key):
    tables = (b"cache:", b"queue:", b"user:", b"usertable:", b"y:")
    starts = sorted([b"", memcomparable(key), *(b"%suser%d" % (one, n) for one in tables for n in range(20_000))])
    regions, asked = list(zip(starts, [*starts[1:], b""], strict=True)), []

    class Pd:
        def bounds(self, start, count):
            asked.append(start)
            first = bisect_right(starts, start) - 1
            return regions[first : first + count]

    assert memcomparable(key) in dict(signs._sample_regions(Pd(), b"mine:"))
    assert len(asked) < 60


@pytest.mark.parametrize("family", ["write", "lock"])
@pytest.mark.parametrize("line", ["load -P workloada", "run -P workloada", "drop --yes"])
def test_writes_to_the_families_of_transactions_are_refused(shared, family, line):
    result = command(shared, f"{line} -p tikv.cf={family}")
    assert result.exit_code == 2, result.output
    assert f"tikv.cf={family}: raw writes to this column family crash" in result.stderr


def test_only_a_temporary_cluster_takes_writes_to_all_families():
    config = config_of("127.0.0.1:1", **{"tikv.cf": "write"})
    embedded = Cluster({"version": "v8.5.0+ycsbpy.0"}, config, TikvSettings.from_config(config))
    ClusterSafetyChecker(replace(embedded, is_newly_started=True), print).reject_damaging_writes()
    with pytest.raises(UsageError, match="crash"):
        ClusterSafetyChecker(embedded, print).reject_damaging_writes()


def test_a_load_that_cannot_fit_is_refused(cluster):
    line = "load -p recordcount=1000000000000 --table huge -p maxexecutiontime=0.1"
    result = command(cluster.pd_address, line)
    assert result.exit_code == 2, result.output
    assert "(1 replica of 1004000 GiB)" in result.stderr
    assert is_table_empty("tikv", config_of(cluster.pd_address, table="huge"))
    assert "Check overridden: this load needs" in command(cluster.pd_address, f"{line} --force").stderr


@pytest.mark.parametrize(("free", "fits"), [((9, 9, 9), False), ((8, 8, 8, 8), True), ((1, 1, 999), False)])
def test_replicas_need_distinct_stores(cluster, free, fits):
    disks = [Disk(store, 1000, 50 + size) for store, size in enumerate(free)]
    tikv = TikvSettings.from_config(config_of(cluster.pd_address))
    assert fits != bool(disk_space._insufficient_space_message(disk_space.DiskSpaceMonitor(10), disks, tikv))


def test_stores_on_one_disk_fill_it_together(cluster):
    own, shared = ([Disk(store, 400 * MIB, 400 * MIB, sharers) for store in range(3)] for sharers in (1, 3))
    tikv = TikvSettings.from_config(config_of(cluster.pd_address))
    large = disk_space.DiskSpaceMonitor(200 * MIB)
    assert [bool(disk_space._insufficient_space_message(large, disks, tikv)) for disks in (own, shared)] == [
        False,
        True,
    ]
    watch = disk_space.DiskSpaceMonitor(100 * MIB)
    watch.progress(PhaseProgress(ycsbpy.Phase.LOAD, 10, 100, 10**9, None, 0, None))
    assert not watch.low_space_message(own)
    assert watch.low_space_message(shared) == (
        "store 0 has 400 MiB of 400 MiB free, and 20 MiB must stay free (5 % of the capacity); "
        "with its Raft log, the load could write 600 MiB there before PD's next statistics"
    )


@pytest.mark.parametrize(("fall_a_second", "stops_at"), [(0, 36), (1, None)])
def test_what_was_written_since_the_figure_last_changed_counts_as_used(fall_a_second, stops_at):
    """The load writes 10 MiB a second, twice."""
    watch = disk_space.DiskSpaceMonitor(1000 * MIB)

    def is_full(second):
        watch.progress(PhaseProgress(ycsbpy.Phase.LOAD, second, 100, second * 10**9, None, 0, None))
        return watch.low_space_message([Disk(1, 1000 * MIB, (990 - fall_a_second * second) * MIB)])

    assert next(filter(is_full, range(1, 60)), None) == stops_at


def test_a_small_load_runs_on_a_large_disk_that_is_almost_full():
    disks = [Disk(1, 1_000_000 * MIB, 20_000 * MIB)]
    assert not disk_space.DiskSpaceMonitor(MIB).low_space_message(disks)
    assert disk_space.DiskSpaceMonitor(10_000 * MIB).low_space_message(disks) == (
        "store 1 has 19.53 GiB of 976.6 GiB free, and 48.83 GiB must stay free (5 % of the capacity)"
    )


@pytest.mark.parametrize(
    ("capacity", "setting", "reserve"),
    [(6, "5GiB", 5), (200, "5GiB", 10), (200, "0KiB", 0), (6, "", 5), (200, "", 10), (4096, "1TiB", 1024)],
)
def test_the_reserve_is_that_of_tikv(capacity, setting, reserve):
    assert compute_reserved_disk_space(Disk(1, capacity * GIB, 0), setting).reserved_bytes == reserve * GIB


@pytest.mark.parametrize(
    ("free", "size", "options", "floor"),
    [
        (20, 10, {}, 8),
        (9, 0.01, {}, 8),  # a small load does not make the store refuse the transactions of others
        (6, 0.01, {}, 5),  # it refuses them already, but drop must remain possible
        (6, 1, {}, 8),
        (10, 5, {"is_forced": True}, 7),
        (10, 5, {"is_forced": True, "is_txn": True}, 8),
        (2, 5, {"is_forced": True}, 1),
    ],
)
def test_what_a_load_leaves_free_with_a_reserve_of_8(free, size, options, floor):
    watch = disk_space.DiskSpaceMonitor(int(size * GIB), {1: ReservedDiskSpace(8 * GIB)}, **options)
    assert watch.min_free_bytes(Disk(1, 100 * GIB, free * GIB)) == floor * GIB


def test_a_load_stops_before_a_store_is_full_and_continues_later(cluster, monkeypatch):
    pd, free = cluster.pd_address, [900 * MIB]
    with monkeypatch.context() as patch:
        patch.setattr(disk_space, "DISK_POLL_INTERVAL_S", 0.05)
        patch.setattr(PdDirectory, "disks", lambda _: [Disk(1, 1000 * MIB, free[-1])])
        patch.setattr(disk_space.DiskSpaceMonitor, "progress", lambda _, now: now.ended and free.append(40 * MIB))
        result = command(pd, "load -p recordcount=600 --target 10 --table filling")
    assert result.exit_code == 4, result.output
    assert "Disk almost full: store 1 has 40 MiB" in result.stderr
    assert "--resume" in result.stderr
    table = {"tikv.pd": pd, "table": "filling", "threadcount": 32}
    assert 0 < ycsbpy.load(properties=table, resume=True).accounting.ok < 600
    assert ycsbpy.verify_data(properties=table).records == 600
