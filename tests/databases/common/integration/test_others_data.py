"""On no database do ``drop``, ``dropdata`` or a sweep take an application's data for a benchmark's."""

import asyncio
import base64
import json
from types import SimpleNamespace

import pytest
from serverkit import invoke
from servers import Etcd, MariaDB, MongoDB, PostgreSQL, Redis

import ycsbpy
from ycsbpy.config import TikvSettings
from ycsbpy.databases.tikv.tables.deletion import open_key_deleter
from ycsbpy.experiment.tables import SweepTableManager

RECORDS = {
    "sess-1": ["payload"],
    "user42": ["name"],
    "user5-between": ["address1", "address2"],
    "myhash": ["field1", "field2"],
}
"""The keys and fields of applications. Each has something in common with a benchmark's."""


def as_json(fields):
    return json.dumps(dict.fromkeys(fields, base64.b64encode(b"precious").decode()))


class InTikv:
    def __init__(self, server):
        self.settings = TikvSettings.from_config(ycsbpy.make_config(server.properties))

    def do(self, work):
        async def connected():
            async with open_key_deleter(self.settings) as keys:
                return await work(keys)

        return asyncio.run(connected())

    def put(self, table, key, fields):
        self.do(
            lambda keys: keys._calls.put_many(
                {f"{table}:{key}".encode(): as_json(fields).encode()}, keys._new_request_deadline()
            )
        )

    def has(self, table, key):
        return bool(self.do(lambda keys: keys.read_values([f"{table}:{key}".encode()])))


class InRedis:
    def __init__(self, server):
        self.cli = server.cli

    def put(self, table, key, fields):
        self.cli("hset", f"{table}/{key}", *(word for name in fields for word in (name, "precious")))

    def has(self, table, key):
        return self.cli("exists", f"{table}/{key}") == "1"


class InEtcd(InRedis):
    def put(self, table, key, fields):
        self.cli("put", f"{table}:{key}", as_json(fields))

    def has(self, table, key):
        return bool(self.cli("get", f"{table}:{key}"))


class InMongoDB:
    def __init__(self, server):
        self.address = server.address

    def do(self, table, work):
        import pymongo

        with pymongo.MongoClient(self.address) as client:
            return work(client.ycsb[table])

    def put(self, table, key, fields):
        self.do(table, lambda collection: collection.insert_one({"_id": key, **dict.fromkeys(fields, b"precious")}))

    def has(self, table, key):
        return bool(self.do(table, lambda collection: collection.find_one(key)))


class InSql:
    """The application has a table of its own, or adds its columns to that of a benchmark."""

    def __init__(self, server):
        self.sql = server.sql

    def put(self, table, key, fields):
        self.sql(f"CREATE TABLE IF NOT EXISTS {table} (YCSB_KEY VARCHAR(64) PRIMARY KEY)")
        for name in fields:
            self.sql(f"ALTER TABLE {table} ADD {name.replace('field', 'own')} TEXT")
        self.sql(f"INSERT INTO {table} (YCSB_KEY) VALUES ('{key}')")

    def has(self, table, key):
        exists = self.sql(f"SELECT 1 FROM information_schema.tables WHERE table_name = '{table}'")
        return bool(exists) and self.sql(f"SELECT count(*) FROM {table} WHERE YCSB_KEY = '{key}'") == "1"


APPLICATIONS = {MariaDB: InSql, PostgreSQL: InSql, Redis: InRedis, Etcd: InEtcd, MongoDB: InMongoDB}


@pytest.fixture(scope="module", params=[None, *APPLICATIONS], ids=lambda kind: getattr(kind, "name", "tikv"))
def place(request, tikv_clusters):
    """A server, and an application on it."""
    if request.param is None:
        with tikv_clusters.own(stores=1) as cluster:
            server = SimpleNamespace(database="tikv", properties={"tikv.pd": cluster.pd_address, "force": True})
            yield server, InTikv(server)
    else:
        with request.param() as server:
            yield server, APPLICATIONS[request.param](server)


def refusal(server):
    """The exit code: where a table is dropped in one step, all of it stays."""
    return 2 if server.database in ("mysql", "pg", "mongodb") else 0


@pytest.mark.parametrize("is_loaded", [False, True])
@pytest.mark.parametrize("key", RECORDS)
@pytest.mark.each_value_once
def test_drop_and_dropdata_keep_it(place, table, key, is_loaded):
    server, application = place
    if is_loaded:
        invoke(server, "load --threads 8", table=table, recordcount=250, fieldcount=1, **{"batch.size": 50})
    application.put(table, key, RECORDS[key])
    assert "--all-keys" in invoke(server, "drop --yes", refusal(server), table=table).output
    invoke(server, "load --force", refusal(server), table=table, recordcount=1, dropdata=True)
    assert application.has(table, key)
    invoke(server, "drop --yes --all-keys", table=table)
    assert not application.has(table, key)


def test_a_sweep_keeps_it(place, tmp_path, monkeypatch):
    (server, application), drop, tables = place, SweepTableManager.drop, set()

    async def write_then_drop(self, case, config):
        for own in self._state.tables.values():
            if (name := self._state.table_name(own)) not in tables:
                tables.add(name)
                await asyncio.to_thread(application.put, name, "sess-1", ["payload"])
        await drop(self, case, config)

    monkeypatch.setattr(SweepTableManager, "drop", write_then_drop)
    arguments = {"properties": server.properties, "recordcount": 5, "operationcount": 5, "out": tmp_path}
    ycsbpy.sweep("workloada", database=server.database, vary={"threadcount": [1, 2]}, reload="always", **arguments)
    assert tables
    assert all(application.has(name, "sess-1") for name in tables)
