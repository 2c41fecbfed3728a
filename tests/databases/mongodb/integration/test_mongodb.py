"""What only the driver for MongoDB does."""

import pytest
from serverkit import invoke, session_on
from servers import MongoDB

from ycsbpy.ops import Operation, OpKind, Outcome


@pytest.fixture(scope="module")
def mongodb(shared_servers):
    return shared_servers.of(MongoDB)


@pytest.fixture
def database(mongodb):
    import pymongo

    with pymongo.MongoClient(mongodb.address) as client:
        yield client.ycsb


@pytest.mark.parametrize("document", [{"name": b"Ada"}, {"_id": "user1", "name": "Ada"}])
def test_a_collection_with_documents_of_others_is_not_dropped(mongodb, database, table, document):
    invoke(mongodb, "load --ignore-manifest", table=table, recordcount=5)
    database[table].insert_one(dict(document))
    assert "is not a benchmark table" in invoke(mongodb, "drop --yes", 2, table=table).stderr
    invoke(mongodb, "load", 2, table=table, recordcount=5, dropdata=True)
    assert database[table].count_documents({}) == 6
    invoke(mongodb, "drop --yes --all-keys", table=table)
    assert table not in database.list_collection_names()


def test_an_empty_collection_of_others_is_not_dropped(mongodb, database, table):
    database[table].create_index("expires")
    database.create_collection(f"{table}0", validator={"name": {"$type": "string"}})
    assert 'the field "expires"' in invoke(mongodb, "drop --yes", 2, table=table).stderr
    assert "validator" in invoke(mongodb, "drop --yes", 2, table=f"{table}0").stderr


def test_a_refused_record_fails_alone(mongodb, database, table):
    database.create_collection(table, validator={"_id": {"$ne": "b"}})
    rows = [Operation(0, OpKind.INSERT, key, values={"field0": b"value"}) for key in (b"a", b"b", b"c")]
    with session_on(mongodb, table) as session:
        results = session.finish(session.driver.batch_insert(table, rows))
    assert [result.outcome for result in results] == [Outcome.OK, Outcome.FAILED, Outcome.OK]


def test_a_scan_may_be_larger_than_one_reply(mongodb, table):
    row = {"field0": b"v" * 6_000_000}
    with session_on(mongodb, table) as session:
        for key in (b"a", b"b", b"c"):
            session.insert(table, key, row)
        assert session.scan(table, b"a", 10).rows == [row] * 3


@pytest.mark.parametrize("name", ["_id", "a.b", "$a"])
def test_a_field_that_mongodb_would_interpret_is_not_written(mongodb, database, table, name):
    with session_on(mongodb, table) as session:
        assert session.insert(table, b"key", {name: b"value"}).outcome is Outcome.FAILED
    assert database[table].count_documents({}) == 0


def test_a_batch_may_be_larger_than_one_command(mongodb, database, table):
    properties = {"table": table, "recordcount": 20, "fieldlength": 100_000, "batch.size": 20}
    for _ in range(2):  # the second load replaces the records
        invoke(mongodb, "load", **properties)
    assert database[table].count_documents({}) == 20


def test_the_database_can_be_chosen(mongodb, database, table):
    invoke(mongodb, "load", table=table, recordcount=5, **{"mongodb.db": "other"})
    assert database.client.other[table].count_documents({}) == 5
    assert table not in database.list_collection_names()
