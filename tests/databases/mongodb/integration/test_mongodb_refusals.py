"""A user needs only the privileges that the manual lists, and what cannot work is refused before the first write."""

import pytest
from serverkit import invoke
from servers import PASSWORD


def user_with(client, table, actions, more=()):
    """The properties of a user who may only do this with the table."""
    name = "-".join([table, *actions])
    privileges = [{"resource": {"db": "ycsb", "collection": table}, "actions": actions}, *more]
    client.admin.command("createRole", name, privileges=privileges, roles=[])
    client.admin.command("createUser", name, pwd=PASSWORD, roles=[name])
    return {"mongodb.username": name, "table": table, "recordcount": 20}


@pytest.mark.release
def test_rights_on_the_database_of_the_url_are_enough(mongodb, client, table):
    client.app.command("createUser", table, pwd="secret", roles=["readWrite"])
    url = f"mongodb://{table}:secret@{mongodb.address}/app"
    properties = {"mongodb.url": url, "mongodb.username": "", "mongodb.password": "", "table": table}
    refusal = invoke(mongodb, "load", 2, recordcount=5, **properties).stderr
    assert f"lacks the privilege to insert in ycsb.{table}" in refusal
    assert "write -p mongodb.db=app" in refusal
    for command in ("load -p recordcount=5", "run -P workloada -p operationcount=9", "verify data", "drop --yes"):
        assert "mongodb.db" not in invoke(mongodb, command, **properties, **{"mongodb.db": "app"}).stderr


def test_the_unused_database_of_the_url_is_named(mongodb, client, table):
    told = invoke(mongodb, "load", table=table, recordcount=5, **{"mongodb.url": f"mongodb://{mongodb.address}/app"})
    assert "the table is in the database ycsb" in told.stderr
    assert client.ycsb[table].count_documents({}) == 5


@pytest.mark.release
def test_each_command_needs_only_its_privileges(mongodb, client, table):
    invoke(mongodb, "load", **user_with(client, table, ["insert"]))
    reader = user_with(client, table, ["find"])
    invoke(mongodb, "run -P workloadc", operationcount=20, **reader)
    invoke(mongodb, "verify data", **reader)
    assert "privilege to update" in invoke(mongodb, "run -P workloada", 2, **reader).stderr
    assert "not authorized" in invoke(mongodb, "drop --yes", 2, **reader).stderr
    invoke(mongodb, "run -P workloada", operationcount=20, **user_with(client, table, ["find", "update"]))
    listing = {"resource": {"db": "ycsb", "collection": ""}, "actions": ["listCollections"]}
    owner = user_with(client, table, ["find", "listIndexes", "dropCollection"], [listing])
    assert "privilege to insert" in invoke(mongodb, "load", 2, dropdata=True, **owner).stderr
    assert client.ycsb[table].count_documents({}) == 20
    invoke(mongodb, "drop --yes", **owner)
    assert table not in client.ycsb.list_collection_names()


def test_a_user_without_a_role_is_refused(mongodb, client, table):
    client.admin.command("createUser", table, pwd=PASSWORD, roles=[])
    told = invoke(mongodb, "load", 2, table=table, recordcount=5, **{"mongodb.username": table}).stderr
    assert "name a user with a role" in told


def test_a_view_and_a_write_concern_for_replicas_are_refused(mongodb, client, table):
    url = {"mongodb.url": f"mongodb://{mongodb.address}/?w=2"}
    assert "not in a replica set" in invoke(mongodb, "load", 2, table=table, recordcount=5, **url).stderr
    client.ycsb.create_collection(table, viewOn="other", pipeline=[])
    assert "is a view" in invoke(mongodb, "load", 2, table=table, recordcount=5).stderr
    assert not client.ycsb["ycsbpy.tables"].count_documents({"_id.table": table})


@pytest.mark.release
def test_the_largest_record_is_loaded_and_a_larger_one_is_refused(mongodb, table):
    properties = {"table": table, "recordcount": 1, "fieldcount": 16, "dropdata": True}
    invoke(mongodb, "load", fieldlength=2**20 - 20, **properties)
    assert "lower fieldcount" in invoke(mongodb, "load", 2, fieldlength=2**20, **properties).stderr
    invoke(mongodb, "verify data", table=table)
