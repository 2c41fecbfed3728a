"""A URL that ends in /admin puts new tables into ycsb, and still finds those that a release has put into admin."""

import pytest
from click.testing import CliRunner
from servers import PASSWORD, MongoDB

import ycsbpy
from ycsbpy.cli.app import app

pymongo = pytest.importorskip("pymongo")

AS_RELEASED = "-p mongodb.db=admin"
"""What the release 69d794f3 made of such a URL."""


@pytest.fixture(scope="module")
def plain(shared_servers):
    return shared_servers.of(MongoDB)


@pytest.fixture
def connected(plain):
    with pymongo.MongoClient(plain.address) as client:
        yield client


def said(command, url, table):
    result = CliRunner().invoke(app, [*command.split(), url, "--table", table], catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return " ".join(result.output.split())


def counts(client, table):
    return client.admin[table].count_documents({}), client.ycsb[table].count_documents({})


def test_a_table_in_admin_is_found_until_it_is_dropped(plain, connected, table):
    url = f"mongodb://{plain.address}/admin"
    said(f"load -p recordcount=7 {AS_RELEASED}", url, table)
    for engine in ("native", "python"):
        summary = ycsbpy.run(
            "workloada", database=url, properties={"table": table, "operationcount": 20, "engine": engine}
        )
        assert summary.accounting.ok == 20
    assert "is in the database admin" in said("verify data", url, table)
    said("load --resume", url, table)
    said("load -p recordcount=5 -p dropdata=true", url, table)
    assert counts(connected, table) == (5, 0)
    said("drop --yes", url, table)
    assert "database admin" not in said("load -p recordcount=3", url, table)
    assert counts(connected, table) == (0, 3)


def test_the_notes_of_a_load_without_records_are_found(plain, connected, table):
    url = f"mongodb://{plain.address}/admin"
    said(f"load -p recordcount=7 {AS_RELEASED}", url, table)
    connected.admin[table].drop()
    assert "and its manifest" in said("drop --yes", url, table)
    assert not connected.admin["ycsbpy.tables"].count_documents({"_id.table": table})


def test_the_property_of_the_url_never_leads_to_admin(plain, connected, table):
    said(f"load -p recordcount=7 {AS_RELEASED}", f"mongodb://{plain.address}", table)
    said(f"load -p recordcount=3 -p mongodb.url=mongodb://{plain.address}/admin", "mongodb", table)
    assert counts(connected, table) == (7, 3)


@pytest.mark.parametrize(("database", "expected"), [("admin", (4, 0)), ("ycsb", (0, 4))])
def test_a_user_with_rights_on_one_database_gets_that(mongodb, client, table, database, expected):
    client.admin.command("createUser", table, pwd=PASSWORD, roles=[{"role": "readWrite", "db": database}])
    properties = {**mongodb.properties, "mongodb.username": table, "table": table, "recordcount": 4}
    ycsbpy.load(database=f"mongodb://{mongodb.address}/admin", properties=properties)
    assert counts(client, table) == expected
