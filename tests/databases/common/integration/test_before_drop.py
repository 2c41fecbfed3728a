"""What a scenario does around its runs: ``before_drop``, resets, and the data of a cache without a load."""

import pytest
from mysql_family import MySQL
from scenariokit import answer_of, load, run
from serverkit import invoke, notes, said
from servers import Etcd, MariaDB, MongoDB, PostgreSQL, Redis
from shared_servers import TIKV, on

import ycsbpy
from ycsbpy.errors import RunError, UsageError

CHAIN = (  # each depends on the one before it
    "CREATE TYPE NAME_mood AS ENUM ('ok')",
    "CREATE TABLE NAME (mood NAME_mood)",
    "CREATE FUNCTION NAME_all() RETURNS SETOF NAME LANGUAGE sql AS 'SELECT * FROM NAME'",
    "CREATE VIEW NAME_view AS SELECT 1 AS one FROM NAME_all()",
)
UNCHAIN = ("DROP TYPE NAME_mood", "DROP FUNCTION NAME_all")
PROCEDURE = (
    "CREATE TABLE NAME (id int)",
    "CREATE PROCEDURE NAME_p() SELECT 1",
    "CREATE VIEW NAME_view AS SELECT 1 AS a",
)


def scenario_of(table, schema, cleaning):
    scenario = ycsbpy.Scenario(table, recordcount=1, tables=[table, f"{table}_view"])

    @scenario.schema
    async def create(db):
        for statement in schema:
            await db.sql(statement.replace("NAME", table))

    @scenario.before_drop
    async def clean(db):
        for statement in cleaning:
            await db.sql(statement.replace("NAME", table))

    return scenario


def drop(server, scenario):
    return ycsbpy.drop(scenario, database=server.database, properties=server.properties)


def objects(server, table):
    """How many tables, types and routines have a name that begins like that."""
    places = {"information_schema.tables": "table_name", "information_schema.routines": "routine_name"}
    if server.database != "mysql":
        places["pg_type"] = "typname"
    counts = (f"(SELECT COUNT(*) FROM {place} WHERE {name} LIKE '{table}%')" for place, name in places.items())
    return answer_of(server, lambda db: db.sql(f"SELECT {' + '.join(counts)}"))[0][0]


@pytest.mark.in_ci_with(server=[MariaDB, PostgreSQL])
@on(MariaDB, MySQL, PostgreSQL)
def test_all_objects_go_also_after_a_schema_has_failed(server, table):
    schema, cleaning = (PROCEDURE, ["DROP PROCEDURE NAME_p"]) if server.database == "mysql" else (CHAIN, UNCHAIN)
    for done in (1, 3):
        with pytest.raises(RunError):
            load(server, scenario_of(table, [*schema[:done], "CREATE NOTHING"], cleaning))
    drop(server, scenario_of(table, schema, cleaning))
    assert objects(server, table) == 0
    for properties in ({}, {"dropdata": True}):
        load(server, scenario_of(table, schema, cleaning), **properties)
    setting = "SET @unused = 1" if server.database == "mysql" else "SET search_path = public"
    drop(server, scenario_of(table, schema, ["; ".join(["BEGIN", setting, *cleaning, "COMMIT"])]))
    assert objects(server, table) == 0


@on(PostgreSQL)
def test_objects_of_somebody_else_stay(server, table):
    scenario = scenario_of(table, CHAIN, UNCHAIN)
    server.sql(CHAIN[0].replace("NAME", table))
    for _ in range(2):
        drop(server, scenario)
        with pytest.raises(RunError, match="already exists"):
            load(server, scenario)
    server.sql(f"DROP TYPE {table}_mood")
    load(server, scenario)
    server.sql(f"DROP VIEW {table}_view; CREATE VIEW {table}_view AS SELECT 1")
    before = objects(server, table)
    with pytest.raises(UsageError):
        drop(server, scenario)
    assert objects(server, table) == before


@on(PostgreSQL)
def test_objects_of_somebody_else_stay_after_a_drop_has_kept_a_table(server, table):
    scenario = scenario_of(table, ["CREATE VIEW NAME_view AS SELECT 1", *CHAIN], UNCHAIN)
    server.sql(CHAIN[0].replace("NAME", table))
    with pytest.raises(RunError, match="already exists"):
        load(server, scenario)
    without_view = scenario_of(table, CHAIN, UNCHAIN)
    without_view.tables = (table,)
    assert "kept" in str(drop(server, without_view))
    drop(server, scenario)
    assert objects(server, table) == 1


@on(PostgreSQL)
def test_a_drop_can_be_repeated_when_the_obstacle_has_gone(server, table):
    scenario = scenario_of(table, CHAIN, UNCHAIN)
    load(server, scenario)
    with pytest.raises(RunError, match="syntax error"):
        drop(server, scenario_of(table, CHAIN, ["DROP TPYE NAME_mood"]))
    server.sql(f"CREATE TABLE {table}_other (mood {table}_mood)")
    before = objects(server, table)
    with pytest.raises(UsageError, match=f"{table}_other"):
        drop(server, scenario)
    assert objects(server, table) == before
    server.sql(f"DROP TABLE {table}_other")
    drop(server, scenario)
    assert objects(server, table) == 0


@on(TIKV, Etcd, PostgreSQL)
def test_a_scenario_of_keys_is_reset_checked_and_cleaned(server, table):
    scenario, seen = ycsbpy.Scenario(table, recordcount=1), []

    @scenario.load
    async def add(db, draw):
        await db.put(b"item/0", b"loaded")

    @scenario.before_run(writes=True)
    async def reset(db):
        await db.put(b"count/", b"0")

    @scenario.operation
    async def count(db, draw):
        await db.put(b"count/", b"%d" % (int(await db.get(b"count/")) + 1))

    @scenario.check
    async def is_two(db):
        assert await db.get(b"count/") == b"2"

    @scenario.before_drop
    async def clean(db):
        seen.append(await db.get(b"item/0"))

    load(server, scenario)
    for count, exit_codes in ((3, {3}), (2, set())):
        problems = run(server, scenario, operationcount=count, **{"check.after": True}).problems
        assert {problem.exit_code for problem in problems} - {0} == exit_codes
    assert drop(server, scenario).kept == 0
    drop(server, scenario)
    assert seen == [b"loaded"]


@on(MariaDB)
def test_a_reset_may_rebuild_a_table(server, table):
    scenario = scenario_of(table, PROCEDURE, ["DROP PROCEDURE NAME_p"])

    @scenario.before_run(writes=True)
    async def reset(db):
        await db.sql(f"CREATE OR REPLACE TABLE {table} (id int)")

    @scenario.operation
    async def add(db, draw):
        await db.sql(f"INSERT INTO {table} VALUES (1)")

    load(server, scenario)
    run(server, scenario)
    drop(server, scenario)
    assert objects(server, table) == 0


@on(Redis, MongoDB)
def test_a_cache_that_starts_empty_can_be_dropped(server, table):
    scenario = ycsbpy.Scenario(table, tables=[table])
    write = ("SET", f"{table}:1", 1) if server.database == "redis" else ({"insert": table, "documents": [{}]},)

    @scenario.operation
    async def fill(db, draw):
        await db.command(*write)

    run(server, scenario)
    run(server, scenario)
    assert str(drop(server, scenario)).startswith("dropped")
    assert notes(server, table) == {}

    answer_of(server, lambda db: db.command(*write))  # an application's
    run(server, scenario)
    assert notes(server, table) == {}
    with pytest.raises(UsageError):
        drop(server, scenario)


@on(TIKV, Etcd)
def test_a_cache_of_keys_can_be_dropped(server, table):
    scenario = ycsbpy.Scenario(table)

    @scenario.operation
    async def look_aside(db, draw):
        if await db.get(key := b"page/%d" % draw.number) is None:
            await db.put(key, b"text")

    run(server, scenario, operationcount=5)
    dropped = drop(server, scenario)
    assert (dropped.deleted, dropped.kept) == (5, 0)


COUNTER = """
import ycsbpy

counter = ycsbpy.Scenario("NAME", tables=["NAME:"])

@counter.before_run(writes=True)
async def script(db):
    await db.command([("INCR", "NAME:resets"), ("SET", "NAME:count", 0)])
    return await db.command("SCRIPT", "LOAD", "return redis.call('INCR', KEYS[1])")

@counter.operation
async def count(db, draw, script):
    await db.command("EVALSHA", script, 1, "NAME:count")

@counter.check
async def all_are_counted(db):
    assert await db.command("GET", "NAME:count") == b"40"
"""


@pytest.mark.long
@on(Redis)
def test_workers_share_one_reset_and_one_verdict(server, table, tmp_path):
    (tmp_path / "counter.py").write_text(COUNTER.replace("NAME", table))
    file = f"-P {tmp_path / 'counter.py'}"
    output = said(server, f"run {file} --workers 2 --threads 2 --check", operationcount=40)
    assert output.count("Proven: all_are_counted holds") == 1
    assert server.cli("GET", f"{table}:resets") == "1"
    assert "use --workers" in said(server, f"run {file} --shard 1/2 --seed 1", 2)
    invoke(server, f"drop --yes {file}")


@on(PostgreSQL)
def test_a_materialized_view_without_data_does_not_stop_the_next_load(server, table):
    schema = ["CREATE TABLE NAME (id int)", "CREATE MATERIALIZED VIEW NAME_view AS SELECT 1 WITH NO DATA"]
    for _ in range(2):
        load(server, scenario_of(table, schema, []))
    assert server.sql(f"SELECT ispopulated FROM pg_matviews WHERE matviewname = '{table}_view'") == "f"
