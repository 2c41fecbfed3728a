"""``ycsbpy drop`` deletes one table, and no other key."""

import asyncio

import pytest
from click.testing import CliRunner, _NamedTextIOWrapper

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.config import TikvSettings
from ycsbpy.databases.tikv.client.region_client import StoreRpc
from ycsbpy.databases.tikv.tables import deletion
from ycsbpy.drivers.rowcodec import RowCodec
from ycsbpy.errors import PropertyError
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb
from ycsbpy.proto.memcomparable import memcomparable

ROW = RowCodec(["field0"]).encode({"field0": b"value"})
KINDS = pytest.mark.parametrize("kind", ["raw", "txn"])


class Database:
    def __init__(self, pd, kind):
        self.properties = {"tikv.pd": pd, "tikv.type": kind, "force": True}
        self.settings = TikvSettings.from_config(ycsbpy.make_config(self.properties))

    def load(self, table, **more):
        return ycsbpy.load(properties=self.properties, table=table, recordcount=30, threadcount=8, **more)

    def drop(self, table, **more):
        return ycsbpy.drop(properties=self.properties, table=table, **more)

    def do(self, work):
        async def connected():
            async with deletion.open_key_deleter(self.settings) as keys:
                return await work(keys)

        return asyncio.run(connected())

    def put(self, pairs):
        async def put(keys):
            if self.settings.type == "raw":
                return await keys._calls.put_many(pairs, keys._new_request_deadline())
            transaction = await keys._client.begin(keys._new_request_deadline())
            for pair in pairs.items():
                transaction.put(*pair)
            return await transaction.commit()

        self.do(put)

    def all_keys(self):
        async def scan(keys):
            return {key async for _, _, page in keys.scan_key_pages(b"\0", b"\xff") for key in page}

        return self.do(scan)


@pytest.fixture(scope="module")
def pd(tikv_clusters):
    with tikv_clusters.own(split_keys=[memcomparable(key) for key in (b"a:user4", b"x:user4")]) as cluster:
        yield cluster.pd_address


@pytest.mark.real
@pytest.mark.parametrize(("kind", "a"), [("raw", "a"), ("txn", "x")])
def test_neighbours_and_foreign_keys_stay(pd, kind, a, monkeypatch):
    monkeypatch.setattr(deletion, "KEYS_PER_PAGE", 7)
    database = Database(pd, kind)
    database.load(f"{a}b")
    database.load(f"{a}/load-")
    database.load(a, keyprefix="b:user", ignoremanifest=True)  # go-ycsb's table a:b
    database.put({f"{a}{rest}".encode(): b"foreign" for rest in ("", "9", ";", ":", ":config", ":user5/name")})
    database.put({f"{a}:user2:user1".encode(): ROW})
    before = database.all_keys()
    database.load(a)
    database.put({f"{a}:by the shell".encode(): ROW})

    dropped = database.drop(a)
    assert (dropped.deleted, dropped.kept, dropped.was_described) == (31, 34, True)
    assert database.all_keys() == before
    assert database.drop(f"{a}:b").deleted == 30
    assert database.drop(a, all_keys=True).deleted == 4
    assert database.all_keys() == {key for key in before if not key.startswith(f"{a}:".encode())}
    assert database.load(a, resume=True).accounting.ok == 30


def test_a_keyprefix_with_a_colon_names_only_the_inner_table(pd):
    database = Database(pd, "raw")
    database.load("outer")
    before = database.all_keys()
    database.load("outer", keyprefix="b:user", ignoremanifest=True)
    assert str(database.drop("outer", keyprefix="b:user")) == "dropped the table outer:b: 30 keys"
    assert database.all_keys() == before


@pytest.mark.real
def test_data_of_the_other_kind_in_the_same_range_stay(pd):
    """TiKV keeps long values of transactions in the column family of raw data."""
    raw, txn = Database(pd, "raw"), Database(pd, "txn")
    txn.load("k")
    with pytest.raises(PropertyError, match=r"write tikv\.type=txn"):
        raw.drop("k")
    version = memcomparable(b"k:user1") + bytes(8)
    raw.put({b"k:user1": ROW, version: ROW})
    assert txn.drop("k").deleted == 30
    assert raw.drop("k", all_keys=True).deleted == 1
    assert version in raw.all_keys()


@pytest.mark.real
def test_the_locks_of_a_killed_load_are_resolved(pd):
    async def lock(keys):
        key, now = b"locked:user1", await keys._client.timestamps.next(keys._new_request_deadline())
        request = kvrpcpb.PrewriteRequest(primary_lock=key, start_version=now, lock_ttl=300)
        request.mutations.add(key=key, value=ROW)
        await keys._regions.run(
            StoreRpc("KvPrewrite", kvrpcpb.PrewriteResponse, lambda: request), key, keys._new_request_deadline()
        )

    database = Database(pd, "txn")
    before = database.all_keys()
    database.load("locked")
    database.do(lock)
    database.drop("locked")
    assert database.all_keys() == before


@KINDS
def test_a_scenario_has_any_keys(pd, kind):
    scenario, database = ycsbpy.Scenario(f"any{kind}"), Database(pd, kind)

    @scenario.load()
    async def fill(db, draw):
        await db.put_many({b"session:%d" % draw.number: b"text", b"\xff\0%d" % draw.number: b"\1"})

    for table, named in ((f"any{kind}", {}), (f"named{kind}", {"files": scenario})):
        before, neighbour = database.all_keys(), {f"{table}:b:user1".encode(): ROW}
        database.load(table, workload=scenario)
        database.put(neighbour)
        assert database.drop(table, **named).deleted == 60
        assert database.all_keys() == before | neighbour.keys()


def test_it_asks_on_a_terminal_and_needs_yes_otherwise(pd, monkeypatch):
    Database(pd, "raw").load("asked")
    drop = ["drop", "--pd", pd, "--table", "asked"]
    assert CliRunner().invoke(app, drop, input="y\n").exit_code == 2
    monkeypatch.setattr(_NamedTextIOWrapper, "isatty", lambda _: True)
    result = CliRunner().invoke(app, drop, input="\n")
    assert result.exit_code == 1
    assert f"Delete the table asked from the cluster at {pd}? [y/N]" in result.stderr
    assert "dropped the table asked: 30 keys and its manifest" in CliRunner().invoke(app, drop, input="y\n").stdout
    assert CliRunner().invoke(app, [*drop, "--yes"]).stdout == "there is no table asked; nothing was deleted\n"


FOREIGN = {b"abc": b"x", b"9f:meta": b"y", b"flag": b"\0", b"sessions_total": b"7", b"user7": b"\0"}


@pytest.mark.parametrize("when", ["never", "before", "after"])
def test_an_application_keeps_its_keys_beside_a_scenario(pd, when):
    database, table = Database(pd, "txn"), f"app{when}"
    before = database.all_keys()
    if when == "before":
        database.load(table, files="economy")
    database.put(foreign := {f"{table}:".encode() + key: value for key, value in FOREIGN.items()})
    if when == "after":
        database.load(table, files="economy")
    in_table = {key for key in database.all_keys() if key.startswith(f"{table}:".encode())}
    kept = in_table if when == "after" else foreign.keys()  # in a table that had keys, no shape proves anything
    assert ycsbpy.drop("economy", properties=database.properties, table=table).kept == len(kept)
    assert database.all_keys() == before | kept
    assert database.drop(table).deleted == 0
    assert database.drop(table, all_keys=True).deleted == len(kept)
