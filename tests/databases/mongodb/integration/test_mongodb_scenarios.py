"""Scenarios with commands of MongoDB: answers, outcomes, transactions, and the collections of a load."""

import asyncio
import re
from pathlib import Path

import pytest
from mongodb_clusters import SetOfOne
from scenariokit import answer_of, load, perform, run
from serverkit import invoke
from servers import MongoDB

import ycsbpy
from ycsbpy.errors import NotSupportedError, RunError, UsageError

pymongo = pytest.importorskip("pymongo")

MANUAL = Path(__file__).parents[4] / "docs/databases/mongodb.md"


@pytest.fixture(scope="module")
def server(shared_servers):
    return shared_servers.of(SetOfOne)


@pytest.fixture(scope="module")
def database(server):
    with pymongo.MongoClient(server.address) as client:
        yield client.ycsb


def insert(table, *ids, **more):
    return {"insert": table, "documents": [{"_id": one} for one in ids], **more}


def ids_in(collection):
    return sorted(document["_id"] for document in collection.find())


def failing(server, command, times=1, **data):
    server.command("configureFailPoint", "failCommand", mode={"times": times}, data={"failCommands": [command], **data})


def test_the_example_of_the_manual_keeps_its_check_under_contention(server, database, tmp_path):
    path = tmp_path / "wallets.py"
    path.write_text(re.search(r"## Custom commands\n.*?```python\n(.*?)```", MANUAL.read_text(), re.DOTALL)[1])
    assert "{'insert': 'wallet', 'documents': [{'_id': 0," in invoke(server, f"load -P {path} --dry-run").output
    assert "{'find': 'wallet'" in invoke(server, f"run -P {path} --dry-run").output
    strict = tmp_path / "strict.py"
    strict.write_text(path.read_text().replace("transaction=True", 'transaction="serializable"'))
    assert "MongoDB has no transaction=" in invoke(server, f"run -P {strict} --dry-run", 2).stderr
    invoke(server, f"load -P {path}", recordcount=4)
    summary = run(server, str(path), operationcount=40, threadcount=4, diagnosis=True, **{"mongodb.timeout": 120})
    assert summary.accounting.ok == 40
    assert summary.diagnosis.setup.layout == "wallet (index by_coins)"
    assert summary.calls["give"].keys_found >= 40
    assert summary.calls["give"].bytes_written > 0
    statements = summary.calls["give"].statements
    assert list(statements) == ["find wallet by _id", "update wallet by _id", "commitTransaction"]
    assert statements["update wallet by _id"].failed == summary.calls["give"].repeated_transactions
    assert "holds" in invoke(server, f"verify data -P {path}").output
    database.wallet.delete_one({"coins": {"$gt": 0}})
    invoke(server, f"verify data -P {path}", 3)
    assert "dropped the collection wallet" in invoke(server, f"drop --yes -P {path}").output
    assert "wallet" not in database.list_collection_names()


def test_an_answer_has_the_whole_cursor_up_to_a_limit(server, database, table, monkeypatch):
    database[table].insert_many({"_id": number} for number in range(300))
    find = {"find": table, "batchSize": 7}
    assert len(answer_of(server, lambda db: db.command(find))["cursor"]["firstBatch"]) == 300
    assert find == {"find": table, "batchSize": 7}
    monkeypatch.setattr("ycsbpy.databases.mongodb.scenario_sessions._MAX_RESULT_BYTES", 1000)
    summary, _ = perform(server, lambda db: db.command(find))
    assert [error.error for error in summary.errors] == ["result_too_large"]
    assert server.command("serverStatus")["metrics"]["cursor"]["open"]["total"] == 0


@pytest.mark.parametrize(
    ("commands", "outcome", "words"),
    [
        (lambda table: [insert(table, 1)], "failed", "duplicate key"),
        (lambda table: [insert(table, 2, 1)], "unknown", "duplicate key"),
        (lambda table: [insert(table, 2), {"fnd": table}], "unknown", "no such command"),
        (lambda table: [{"find": table}, {"fnd": table}], "failed", "no such command"),
        (lambda table: [insert(table, 2, writeConcern={"w": 3})], "unknown", "Not enough data-bearing nodes"),
        (
            lambda table: [{"aggregate": table, "pipeline": [{"$merge": f"{table}2"}], "writeConcern": {"w": 3}}],
            "unknown",
            "Not enough data-bearing nodes",
        ),
        (lambda table: [insert(table, 2**70)], "failed", "8-byte ints"),
        (lambda table: [insert(table, 2, writeConcern={"w": 0})], "failed", "writes are not acknowledged"),
        (lambda table: [{"find": table, "tailable": True}], "failed", "would never end"),
        (lambda table: ["find"], "failed", "takes one document"),
    ],
)
def test_only_a_command_that_is_done_as_a_whole_succeeds(server, database, table, commands, outcome, words):
    async def send(db):
        for command in commands(table):
            await db.command(command)

    database[table].insert_one({"_id": 1})
    summary, _ = perform(server, send)
    assert getattr(summary.accounting, outcome) == 1
    (error,) = summary.errors
    assert words in error.example
    assert "scenariokit.py:" in error.example or "data-bearing" in words
    if outcome == "failed":
        assert ids_in(database[table]) == [1]


def test_a_conflict_is_repeated_and_gathered_commands_keep_their_order(server, database, table):
    database.create_collection(table)
    failing(server, "delete", errorCode=112)

    async def work(db):
        remove = {"delete": table, "deletes": [{"q": {"_id": 1}, "limit": 1}]}
        await asyncio.gather(db.command(insert(table, 1, 2)), db.command(remove), db.command(insert(table, 3)))

    summary, _ = perform(server, work, transaction="repeatable read")
    assert (summary.accounting.ok, summary.calls["single"].repeated_transactions) == (1, 1)
    assert ids_in(database[table]) == [2, 3]


@pytest.mark.parametrize(
    ("command", "transaction", "outcome"),
    [("insert", False, "unknown"), ("find", True, "failed"), ("commitTransaction", True, "unknown")],
)
def test_a_lost_answer_is_unknown_unless_the_transaction_is_rolled_back(server, table, command, transaction, outcome):
    async def work(db):
        await db.command(insert(table, 1))
        await db.command({"find": table})

    failing(server, command, times=2 if command == "commitTransaction" else 1, closeConnection=True)
    summary, _ = perform(server, work, transaction=transaction)
    assert getattr(summary.accounting, outcome) == 1
    if outcome == "failed":
        assert answer_of(server, lambda db: db.command(insert(table, 1)))["n"] == 1, "the transaction has kept a lock"


def items(table, broken, *, transaction=False, document=lambda number: {"_id": number}):
    scenario = ycsbpy.Scenario(table, recordcount=9, tables=[table])

    @scenario.load(transaction=transaction)
    async def item(db, draw):
        await db.command({"insert": table, "documents": [document(draw.number)]})
        assert draw.number not in broken
        await db.command({"insert": table, "documents": [document(draw.number + 100)]})

    return scenario


def resume(server, scenario):
    return ycsbpy.load(scenario, database="mongodb", properties=server.properties, resume=True)


@pytest.mark.parametrize("transaction", [False, True])
def test_a_continued_load_meets_its_own_documents(server, database, table, transaction):
    with pytest.raises(RunError):
        load(server, items(table, {3}, transaction=transaction))
    assert len([number for number in ids_in(database[table]) if number >= 100]) == 8
    assert resume(server, items(table, (), transaction=transaction)).accounting.ok == 6
    assert ids_in(database[table]) == [*range(9), *range(100, 109)]
    with pytest.raises(UsageError, match="an earlier load has filled the collection"):
        load(server, items(table, ()))


def test_the_inserts_of_a_block_are_merged_and_a_mistake_names_its_line(server, database, table):
    scenario, ids = ycsbpy.Scenario(table, recordcount=30, tables=[table]), [*range(24), 0, *range(25, 30)]

    @scenario.schema
    async def create(db):
        await db.command({"create": table})

    @scenario.load
    async def item(db, draw):
        await db.command(insert(table, ids[draw.number]))
        if draw.number == 4:
            assert (await db.command({"count": table}))["n"] == 5

    summary = load(server, scenario, **{"batch.size": 10})
    assert summary.calls["item"].statements[f"insert {table}"].count == 4
    assert summary.calls["item"].calls == 30 + 1 + 3, "the wait at the end of a block is no time of the scenario's code"
    assert (summary.accounting.ok, summary.accounting.unknown) == (2, 1)
    line = scenario.load_step.function.__code__.co_firstlineno + 2
    assert summary.errors[0].example.startswith(f"test_mongodb_scenarios.py:{line}: E11000")
    ids[24] = 24
    assert resume(server, scenario).accounting.ok == 1
    assert ids_in(database[table]) == ids


def test_a_continued_load_writes_no_document_without_an_id(server, database, table):
    with pytest.raises(RunError):
        load(server, items(table, {3}, document=lambda number: {"n": number}))
    with pytest.raises(UsageError, match="dropdata=true"):
        resume(server, items(table, (), document=lambda number: {"n": number}))
    assert database[table].count_documents({}) == 17


def test_a_collection_of_somebody_else_is_neither_filled_nor_dropped(server, database, table):
    load(server, items(table, ()))
    database[table].drop()
    database[table].insert_one({"_id": 500})
    for properties in ({}, {"dropdata": True}):
        with pytest.raises(UsageError, match="has not created the collection"):
            load(server, items(table, ()), **properties)
    assert ids_in(database[table]) == [500]


def test_transactions_that_the_server_lacks_are_refused_before_the_load(server, shared_servers, table):
    single = shared_servers.of(MongoDB)
    with pytest.raises(NotSupportedError, match="replica set of one member"):
        load(single, items(table, (), transaction=True))
    with pymongo.MongoClient(single.address) as client:
        assert table not in client.ycsb.list_collection_names()
    with pytest.raises(NotSupportedError, match='write True, or "repeatable read"'):
        load(server, items(table, (), transaction="serializable"))


def test_commands_count_the_documents_that_they_change(server, table):
    def counts_of(command):
        counts = perform(server, lambda db: db.command(command))[0].calls["single"]
        return counts.rows_changed, counts.bytes_written > 0

    change = {"$inc": {"n": 1}}
    delete = {"delete": table, "deletes": [{"q": {}, "limit": 0}]}
    assert counts_of(insert(table, 1, 2, 3)) == (3, True)
    assert counts_of({"update": table, "updates": [{"q": {}, "u": change, "multi": True}]}) == (3, True)
    assert counts_of({"findAndModify": table, "query": {}, "update": change}) == (1, True)
    assert counts_of({"count": table}) == (0, False)
    assert [counts_of(delete), counts_of(delete)] == [(3, True), (0, False)]
