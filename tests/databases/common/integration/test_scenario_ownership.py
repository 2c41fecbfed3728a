"""Only tables that are proven to be a scenario's are deleted, and each refusal leaves a way out."""

import json
import shlex

import pytest
from mysql_family import MySQL
from ownershipkit import scenario_of
from scenariokit import answer_of, load, run
from serverkit import ask, invoke, notes, said
from servers import MariaDB, MongoDB, PostgreSQL, Redis
from shared_servers import on

import ycsbpy
from ycsbpy.errors import UsageError

NOTES = """
import ycsbpy

notes = ycsbpy.Scenario("NAME", recordcount=4, tables=["NAME", "NAME_tag", "NAME_view"])
notes.parameter("index", True)

@notes.schema
async def create(db, index):
    await db.sql("CREATE TABLE NAME (id int PRIMARY KEY, n int)")
    await db.sql("CREATE TABLE NAME_tag (id int, FOREIGN KEY (id) REFERENCES NAME (id))")
    await db.sql("CREATE VIEW NAME_view AS SELECT id FROM NAME")
    await db.sql("INSERT INTO NAME VALUES (-1, 0)")
    if index:
        await db.sql("CREATE INDEX NAME_n ON NAME (n)")

@notes.load
async def add(db, draw):
    await db.sql("INSERT INTO NAME VALUES ($1, 0)", draw.number)

@notes.operation
async def look(db, draw):
    await db.sql("SELECT n FROM NAME WHERE id = 1")
"""


@pytest.fixture
def file(tmp_path, table, monkeypatch):
    """The flag that names the scenario."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "notes.py").write_text(NOTES.replace("NAME", table))
    return "-P notes.py"


def drop(server, scenario):
    return ycsbpy.drop(scenario, database=server.database, properties=server.properties)


def change_note(server, table, name, change):
    stored = json.loads(notes(server, table)[name])
    change(stored)
    ask(server, table, lambda _, opened: opened.write_metadata(name, json.dumps(stored)))


def advised_statement(refusal):
    return refusal.partition("delete them with: ")[2]


@pytest.mark.in_ci_with(server=[MariaDB])
@pytest.mark.parametrize(
    "replacement",
    [
        "rename TABLE NAME_tag TO NAME_old; CREATE TABLE NAME_tag LIKE NAME_old",
        "CREATE OR REPLACE VIEW NAME_view AS SELECT n FROM NAME",
    ],
    ids=["table", "view"],
)
@on(MariaDB, MySQL)
def test_a_copy_in_place_of_our_table_stays(server, table, file, replacement):
    invoke(server, f"load {file}")
    server.sql(replacement.replace("NAME", table))
    for command in ("drop --yes", "load -p dropdata=true"):
        assert "has not created" in said(server, f"{command} {file}", 2)
    assert server.sql(f"SELECT COUNT(*) FROM {table}_view") == "5"


@on(MariaDB)
def test_a_later_copy_stays_also_without_its_original(server, table, file):
    def make_older(note):
        note["tables"][f"{table}_tag"] = note["tables"][f"{table}_tag"].rpartition("/")[0] + "/1"

    invoke(server, f"load {file}")
    change_note(server, table, "created", make_older)
    server.sql(f"ALTER TABLE {table}_tag ADD INDEX more (id); CREATE TABLE {table}_new LIKE {table}_tag")
    assert "an earlier load has filled" in said(server, f"load {file}", 2)  # an index and a backup change nothing
    server.sql(f"DROP TABLE {table}_tag; RENAME TABLE {table}_new TO {table}_tag")
    assert "has not created" in said(server, f"drop --yes {file}", 2)


@on(MariaDB)
def test_the_identities_of_0_4_0_are_still_ours(server, table, file):
    def keep_marks(note):
        note["tables"] = {name: identity.partition("/")[0] for name, identity in note["tables"].items()}

    invoke(server, f"load {file}")
    change_note(server, table, "created", keep_marks)
    assert "dropped the tables" in said(server, f"drop --yes {file}")


@on(MariaDB, PostgreSQL)
def test_the_statement_of_a_refusal_clears_the_way(server, table, file):
    """The note is that of a load which was killed during its schema."""
    invoke(server, f"load {file}")
    change_note(server, table, "created", lambda note: note.update(tables={}, ready=False, unfinished=True))
    refusal = said(server, f"drop --yes {file}", 2)
    assert "has not created" not in refusal
    server.sql(advised_statement(refusal))
    invoke(server, f"load {file}")


@pytest.mark.parametrize("options", [{"timeseries": {"timeField": "at"}}, {"viewOn": "other", "pipeline": []}])
@on(MongoDB)
def test_a_later_collection_without_a_uuid_stays(server, table, options):
    scenario = ycsbpy.Scenario(table, recordcount=1, tables=[table])

    @scenario.schema
    async def create(db):
        await db.command({"create": table, **options})

    load(server, scenario)
    assert "dropped the collection" in str(drop(server, scenario))
    load(server, scenario)
    replacement = options if "timeseries" in options else {**options, "viewOn": "third"}
    for command in ({"drop": table}, {"create": table, **replacement}):
        answer_of(server, lambda db, command=command: db.command(command))
    with pytest.raises(UsageError, match="has not created"):
        drop(server, scenario)


@on(Redis)
def test_keys_can_be_dropped_after_redis_has_lost_the_notes(server, table):
    scenario = ycsbpy.Scenario(table, recordcount=3, tables=[f"{table}[*]:"])

    @scenario.load
    async def add(db, draw):
        if draw.number == 1:
            server.cli("DEL", f"ycsbpy.tables/{table}")
        await db.command("SET", f"{table}[*]:{draw.number}", 1)

    assert load(server, scenario).problems
    assert "dropped the prefix" in str(drop(server, scenario))

    server.cli("MSET", f"{table}[*]:1", 1, f"{table}*:1", 1)
    with pytest.raises(UsageError) as refusal:
        drop(server, scenario)
    server.cli(*shlex.split(advised_statement(str(refusal.value)).removeprefix("(on each master) ")))
    assert server.cli("KEYS", f"{table}*").split() == [f"{table}*:1"]


@on(PostgreSQL)
@pytest.mark.release
def test_a_parameter_of_the_schema_belongs_to_the_description(server, table, file):
    assert "warning" not in said(server, f"load {file}", index=False)
    assert "warning" not in said(server, f"run {file}", operationcount=1)
    for refused in ("run", "load --resume", "load -p insertstart=4 -p recordcount=6"):
        assert "with false" in said(server, f"{refused} {file}", 2, index=True)
    sweep = f"sweep {file} --repeat 1 -p operationcount=1 --vary"
    for varied in ("index=true,false", "recordcount=4,5"):
        assert said(server, f"{sweep} {varied}", 2).count("run ycsbpy drop") == 1
    invoke(server, f"drop --yes {file}")
    assert said(server, f"{sweep} index=true,false").count("creating the schema") == 2


@on(PostgreSQL)
def test_a_load_of_0_4_0_has_not_stored_the_parameters_of_its_schema(server, table, file):
    def forget_schema(description):
        del description["schema"], description["more"]["index"]

    invoke(server, f"load {file}")
    change_note(server, table, "", forget_schema)
    assert "complete" in said(server, f"load --resume {file}")
    assert "warning" not in said(server, f"run {file}", operationcount=1)
    assert "did not store it" in said(server, f"run {file}", operationcount=1, index=False)


@on(PostgreSQL)
def test_the_keys_of_a_schema_are_the_scenarios_own(server, table):
    scenario = ycsbpy.Scenario(table, recordcount=1)

    @scenario.schema
    async def create(db):
        await db.put(b"settings", b"1")

    @scenario.operation
    async def look(db, draw):
        assert await db.get(b"settings")

    load(server, scenario)
    assert not json.loads(notes(server, table)[""])["shared"]
    assert run(server, scenario).accounting.ok == 1


@pytest.mark.parametrize("has_load", [True, False])
@on(MongoDB)
def test_a_renamed_collection_stays_the_users(server, table, has_load):
    ping = {"ping": 1}
    answer_of(server, lambda db: db.command({"insert": f"{table}_app", "documents": [{}]}))
    database = answer_of(server, lambda db: db.command({"dbStats": 1}))["db"]
    source = f"{database}.{table}_app"
    rename = {"renameCollection": source, "to": source.removesuffix("_app"), "dropTarget": True, "$db": "admin"}
    scenario = scenario_of(*[ping] * has_load, tables=[table], operation=ping, record=ping, before_run=[rename])
    if has_load:
        load(server, scenario, table=table)
    run(server, scenario, table=table)
    with pytest.raises(UsageError):
        ycsbpy.drop(scenario, database=server.database, properties={**server.properties, "table": table})
    assert answer_of(server, lambda db: db.command({"count": table}))["n"] == 1


@on(MongoDB)
def test_a_collection_of_another_database_is_not_moved_into_our_name(server, table):
    database = answer_of(server, lambda db: db.command({"dbStats": 1}))["db"]
    rename = {"renameCollection": f"other.{table}", "to": f"{database}.{table}", "$db": "admin"}
    with pytest.raises(UsageError, match="another database"):
        load(server, scenario_of(rename, tables=[table], record={"ping": 1}), table=table)


@on(Redis)
def test_only_a_key_that_the_function_has_written_is_renamed_into_our_prefix(server, table):
    def load_with(*pipeline):
        load(server, scenario_of(list(pipeline), tables=[f"{table}:"], record=[["PING"]]), table=table)

    users, temporary, ours = f"{table}_app", f"{table}_new", f"{table}:1"
    server.cli("SET", users, 7)
    with pytest.raises(UsageError, match="COPY"):
        load_with(["EXISTS", users], ["RENAME", users, temporary], ["RENAME", temporary, ours])
    load_with(["SET", temporary, 1], ["RENAME", temporary, ours], ["COPY", users, ours, "REPLACE"])
    assert server.cli("GET", users) == server.cli("GET", ours) == "7"
