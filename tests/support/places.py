"""The fixture ``place``: a database of each kind, with the clients through which an application uses it."""

import asyncio
import base64
import json
import sqlite3
from contextlib import closing
from types import SimpleNamespace

import pytest
from serverkit import ask
from servers import Etcd, MariaDB, MongoDB, PostgreSQL, Redis

import ycsbpy
from ycsbpy.config import TikvSettings
from ycsbpy.databases.tikv.tables.deletion import open_key_deleter

SERVERS = {"mysql": MariaDB, "pg": PostgreSQL, "redis": Redis, "redis-string": Redis, "etcd": Etcd, "mongodb": MongoDB}
SQL = ["sqlite", "mysql", "pg"]
TIKV = [pytest.param(kind, marks=pytest.mark.real) for kind in ("raw", "txn")]
ALL = [*TIKV, "sqlite", *SERVERS]


def on(*places):
    return pytest.mark.parametrize("place", places, indirect=True)


@pytest.fixture(scope="module")
def place(request, tikv_clusters, tmp_path_factory):
    """A database, with its own client as ``server``."""
    kind = request.param
    if kind in ("raw", "txn"):
        with tikv_clusters.shared(kind) as cluster:
            yield SimpleNamespace(database="tikv", properties={"tikv.pd": cluster.pd_address, "tikv.type": kind})
    elif kind == "sqlite":
        yield SimpleNamespace(database=kind, properties={"sqlite.db": tmp_path_factory.mktemp(kind) / "a.db"})
    else:
        with SERVERS[kind]() as server:
            layout = {"redis.datatype": "string"} if kind == "redis-string" else {}
            yield SimpleNamespace(database=server.database, properties=server.properties | layout, server=server)


def sql(place, statement):
    if place.database != "sqlite":
        return place.server.sql(statement)
    with closing(sqlite3.connect(place.properties["sqlite.db"])) as connection, connection:
        return "\n".join("|".join(map(str, row)) for row in connection.execute(statement))


def in_tikv(place, work):
    async def connected():
        async with open_key_deleter(TikvSettings.from_config(ycsbpy.make_config(place.properties))) as keys:
            return await work(keys)

    return asyncio.run(connected())


def in_mongodb(place, table, work):
    import pymongo

    with pymongo.MongoClient(place.server.address) as client:
        return work(client.ycsb[table])


def put(place, table, key, field="name"):
    """Write a record with one field, as an application would."""
    text = json.dumps({field: base64.b64encode(b"precious").decode()})

    async def put_in_tikv(keys):
        if place.properties["tikv.type"] == "raw":
            return await keys._calls.put_many({f"{table}:{key}".encode(): text.encode()}, keys._new_request_deadline())
        transaction = await keys._client.begin(keys._new_request_deadline())
        transaction.put(f"{table}:{key}".encode(), text.encode())
        return await transaction.commit()

    if place.database == "tikv":
        in_tikv(place, put_in_tikv)
    elif place.database == "etcd":
        place.server.cli("put", f"{table}:{key}", text)
    elif place.database == "mongodb":
        in_mongodb(place, table, lambda collection: collection.insert_one({"_id": key, field: "precious"}))
    elif "redis.datatype" in place.properties:
        place.server.cli("set", f"{table}/{key}", text)
    elif place.database == "redis":
        place.server.cli("hset", f"{table}/{key}", field, "precious")
    else:
        sql(place, f"CREATE TABLE IF NOT EXISTS {table} (YCSB_KEY VARCHAR(64) PRIMARY KEY, FIELD0 TEXT, {field} TEXT)")
        sql(place, f"INSERT INTO {table} (YCSB_KEY, {field}) VALUES ('{key}', 'precious')")


def keys_of(place, table):
    async def scan(keys):
        pages = keys.scan_key_pages(f"{table}:".encode(), f"{table};".encode())
        return [key.decode() async for _, _, page in pages for key in page]

    if place.database in SQL:
        return set(sql(place, f"SELECT YCSB_KEY FROM {table}").split())
    if place.database == "mongodb":
        return set(in_mongodb(place, table, lambda collection: collection.distinct("_id")))
    if place.database == "tikv":
        stored = in_tikv(place, scan)
    elif place.database == "etcd":
        stored = place.server.cli("get", "--prefix", "--keys-only", f"{table}:").split()
    else:
        stored = place.server.cli("keys", f"{table}/*").split()
    return {key[len(table) + 1 :] for key in stored}


def contents_of(place, table):
    """All keys and values of a table, as the database's own client shows them."""

    async def read(keys):
        return await keys.read_values([f"{table}:{key}".encode() for key in names])

    if place.database in SQL:
        return sql(place, f"SELECT * FROM {table} ORDER BY 1")
    if place.database == "mongodb":
        return in_mongodb(place, table, lambda collection: list(collection.find()))
    if place.database == "etcd":
        return place.server.cli("get", "--prefix", f"{table}:")
    names = sorted(keys_of(place, table))
    if place.database == "tikv":
        return in_tikv(place, read)
    command = "get" if "redis.datatype" in place.properties else "hgetall"
    return {key: place.server.cli(command, f"{table}/{key}") for key in names}


def erase(place, table, keys=None, key_column="YCSB_KEY"):
    """Delete these keys of a table, or the whole table, and leave ycsbpy's metadata."""

    async def delete(driver, _):
        for key in keys:
            await driver.delete(table, key.encode())

    if place.database in SQL and keys is None:
        sql(place, f"DROP TABLE {table}")
    elif place.database in SQL:
        sql(place, f"DELETE FROM {table} WHERE {key_column} IN ({str(list(keys))[1:-1]})")
    else:
        keys = keys_of(place, table) if keys is None else keys
        ask(place, table, delete)
