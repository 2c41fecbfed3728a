"""``ycsbpy drop`` leaves no version, no lock and no file of a table, and says what stays."""

import asyncio
from contextlib import suppress

import pytest
from click.testing import CliRunner
from processes import until

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.config import TikvSettings
from ycsbpy.databases.tikv.client.keyspace import KeyCodec
from ycsbpy.databases.tikv.client.region_client import StoreRpc
from ycsbpy.databases.tikv.python_driver import new_calls
from ycsbpy.databases.tikv.tables import compaction, deletion
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb

pytestmark = pytest.mark.real

TXN = {"tikv.type": "txn"}


@pytest.fixture(scope="module")
def cluster(tikv_clusters):
    """Each test leaves it empty."""
    with tikv_clusters.own(store_flags=["--keep-versions=9000"]) as running:
        yield running


def command(cluster, line):
    return CliRunner().invoke(app, [*line.split(), "--pd", cluster.pd_address])


def succeeds(cluster, line):
    result = command(cluster, line)
    assert result.exit_code == 0, result.output
    return result.stdout


def settings_of(cluster, **more):
    return TikvSettings.from_config(ycsbpy.make_config({"tikv.pd": cluster.pd_address, **more}))


def stored(cluster):
    """The keys of all column families."""

    async def scan(family):
        calls = new_calls(settings_of(cluster, **{"tikv.cf": family}), KeyCodec())
        try:
            return await calls.scan(b"\0", b"\xff", 100, asyncio.get_running_loop().time() + 60, keys_only=True)
        finally:
            await calls.close()

    return [key for family in ("default", "write", "lock") for key, _ in asyncio.run(scan(family))]


def leave_locks(cluster, keys, ttl_ms):
    """Like a pessimistic transaction that is killed after it has locked keys, the first one as its primary key."""

    async def lock():
        async with deletion.open_key_deleter(settings_of(cluster, **TXN)) as all_keys:
            now = await all_keys._client.timestamps.next(all_keys._new_request_deadline())
            for key in keys:
                request = kvrpcpb.PessimisticLockRequest(
                    primary_lock=keys[0], start_version=now, for_update_ts=now, lock_ttl=ttl_ms
                )
                request.mutations.add(op=kvrpcpb.PessimisticLock, key=key)
                call = StoreRpc("KvPessimisticLock", kvrpcpb.PessimisticLockResponse, lambda request=request: request)
                assert not (await all_keys._regions.run(call, key, all_keys._new_request_deadline())).errors

    asyncio.run(lock())


@pytest.mark.release
def test_raw_work_is_possible_after_a_split_table_of_transactions(cluster):
    succeeds(cluster, "load -p tikv.type=txn -p recordcount=60 --threads 8 --pre-split 6")
    assert "transactional data" in command(cluster, "load -p recordcount=5 --table raw").stderr
    assert "6 Regions stay until PD merges them" in succeeds(cluster, "drop -p tikv.type=txn --yes")
    assert stored(cluster) == []
    succeeds(cluster, "load -p recordcount=5")
    succeeds(cluster, "drop --yes")
    assert stored(cluster) == []


def test_stale_locks_on_absent_keys_are_resolved(cluster, monkeypatch):
    monkeypatch.setattr(deletion, "KEYS_PER_PAGE", 4)
    table = {"tikv.pd": cluster.pd_address, "table": "stale", **TXN}
    ycsbpy.load(properties=table, recordcount=10)
    leave_locks(cluster, [b"stale:absent", b"stale:zero"], 500)
    dropped = ycsbpy.drop(properties=table)
    assert (dropped.deleted, list(dropped.remarks)) == (10, [])
    assert stored(cluster) == []


@pytest.mark.long
def test_versions_beside_a_foreign_key_are_reported(cluster):
    table = {"tikv.pd": cluster.pd_address, "table": "beside", **TXN}
    ycsbpy.load(properties=table, recordcount=10)
    ycsbpy.load(properties=table, recordcount=1, keyprefix="b:user", ignoremanifest=True)
    assert "the old versions of 10 keys stay on the disks" in str(ycsbpy.drop(properties=table))
    ycsbpy.drop(properties=table, all_keys=True)
    assert stored(cluster) == []


def test_a_table_without_records_loses_the_versions_of_its_notes(cluster):
    table = {"tikv.pd": cluster.pd_address, "table": "never", **TXN}
    assert command(cluster, "run -P workloada -p tikv.type=txn -p operationcount=1 --table never").exit_code == 1
    assert stored(cluster)
    assert ycsbpy.drop(properties=table).deleted == 0
    assert stored(cluster) == []


def test_a_scenario_whose_keys_are_known_from_its_load_does_no_operation(cluster):
    scenario, done = ycsbpy.Scenario("quiet", recordcount=3), []

    @scenario.load()
    async def fill(db, draw):
        await db.put(b"k%d" % draw.number, b"v")

    @scenario.operation()
    async def order(db, draw):
        done.append(draw.number)

    ycsbpy.load(scenario, properties={"tikv.pd": cluster.pd_address})
    assert ycsbpy.drop(scenario, properties={"tikv.pd": cluster.pd_address}).deleted == 3
    assert not done


@pytest.mark.real(only=True)
@pytest.mark.parametrize(
    ("kind", "records", "field", "is_flushed"),
    [("raw", 500, 2500, True), ("txn", 500, 2500, False), ("txn", 250, 5000, True)],
)
def test_the_files_of_a_table_are_freed(cluster, kind, records, field, is_flushed):
    """Values of 32 KiB and more go to Titan's files."""

    def file_bytes():
        with suppress(FileNotFoundError):
            files = cluster.folder.glob("store-0/data/db/**/*")
            return sum(file.stat().st_size for file in files if file.suffix in (".sst", ".blob", ".log"))
        return file_bytes()

    table = f"--table large{records} -p tikv.type={kind}"
    succeeds(cluster, f"load {table} -p recordcount={records} -p fieldlength={field} --threads 8")
    if is_flushed:
        everything = deletion.DeletionStats(
            b"", b"\xff", store_addresses={store.id: store.address for store in cluster.stores}
        )
        asyncio.run(compaction._compact_deleted_range(everything, settings_of(cluster, **TXN)))
    assert file_bytes() > 9_000_000
    assert "compacted the table's range on 1 store" in succeeds(cluster, f"drop {table} --yes")
    assert until(lambda: file_bytes() < 500_000, 60), file_bytes()
