"""``dropdata`` keeps what the owner has made of a collection, and the report names that."""

import pytest
from mongodb_clusters import Router
from serverkit import invoke
from servers import PASSWORD

import ycsbpy

pymongo = pytest.importorskip("pymongo")


def layout_after_load(server, table, **more):
    properties = {**server.properties, "table": table, "recordcount": 10, **more}
    return ycsbpy.load(database="mongodb", properties=properties).diagnosis.setup.layout


@pytest.mark.long
def test_a_sharded_collection_stays_sharded_and_another_one_is_named(table):
    with Router() as router, pymongo.MongoClient(router.address) as client:
        assert layout_after_load(router, "plain") == "not sharded, so one shard gets all operations"
        client.admin.command("shardCollection", f"ycsb.{table}", key={"_id": "hashed"})
        before = client.config.collections.find_one({"_id": f"ycsb.{table}"})
        assert layout_after_load(router, table) == "sharded by a hashed _id, on 1 shard"
        output = invoke(router, "load", table=table, recordcount=4, dropdata=True).output
        assert f"emptied the table {table}" in output
        assert "it keeps its layout: sharded by a hashed _id" in output
        assert client.config.collections.find_one({"_id": f"ycsb.{table}"}) == before
        assert client.ycsb[table].count_documents({}) == 4
        invoke(router, "drop --yes", table=table)
        assert table not in client.ycsb.list_collection_names()

        in_admin = {"table": table, "mongodb.db": "admin"}
        invoke(router, "load", recordcount=4, **in_admin)
        assert "cannot drop a collection in admin" in invoke(router, "drop --yes", **in_admin).output
        assert client.admin[table].count_documents({}) == 0


def test_an_index_stays_if_records_can_be_deleted_and_is_named_if_not(mongodb, client, table):
    assert layout_after_load(mongodb, table) == ""
    client.ycsb[table].create_index("field0", name="first")
    assert layout_after_load(mongodb, table, dropdata=True, recordcount=4) == "index first"
    assert client.ycsb[table].count_documents({}) == 4

    actions = ["find", "insert", "listIndexes", "listCollections", "dropCollection"]
    privileges = [{"resource": {"db": "ycsb", "collection": ""}, "actions": actions}]
    privileges.append({"resource": {"db": "ycsb", "collection": "ycsbpy.tables"}, "actions": ["update", "remove"]})
    client.admin.command("createRole", table, privileges=privileges, roles=[])
    client.admin.command("createUser", table, pwd=PASSWORD, roles=[table])
    output = invoke(mongodb, "load", table=table, recordcount=3, dropdata=True, **{"mongodb.username": table}).output
    assert "warning: lost with the table: index first" in output
    assert "lacks the privilege to remove" in output

    users = client.ycsb[f"{table}_users"]
    users.insert_one({"_id": "user1", "field0": b"mine"})
    users.create_index("field0", name="first")
    invoke(mongodb, "load", 2, table=users.name, recordcount=3, dropdata=True, **{"mongodb.username": table})
    assert (users.count_documents({}), "first" in users.index_information()) == (1, True)


def test_a_capped_collection_that_cannot_hold_the_load_is_refused(mongodb, client, table):
    client.ycsb.create_collection(table, capped=True, size=2**20, max=5)
    refusal = " ".join(invoke(mongodb, "load", 2, table=table, recordcount=6).stderr.split())
    assert "capped at 1,048,576 bytes and 5 records, so it cannot hold 6 records" in refusal
    assert "deletes the oldest records" in " ".join(invoke(mongodb, "load", table=table, recordcount=5).stderr.split())
