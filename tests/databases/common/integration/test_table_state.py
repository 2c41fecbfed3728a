"""All commands agree on whether a scenario's tables are somebody else's, lost, incomplete or complete."""

import asyncio
from functools import partial

import pytest
from ownershipkit import scenario_of
from scenariokit import answer_of, load, run
from serverkit import ask, notes
from servers import Etcd, MariaDB, MongoDB, PostgreSQL, Redis
from shared_servers import TIKV, on

import ycsbpy
from ycsbpy.errors import RunError, UsageError

on_all = on(TIKV, MariaDB, PostgreSQL, Redis, Etcd, MongoDB)
with_tables = on(MariaDB, PostgreSQL, Redis, MongoDB)


def write(db, kind, name, number):
    if kind in ("pg", "mysql"):
        return db.sql(f"INSERT INTO {name} VALUES ($1)", number)
    if kind == "redis":
        return db.command("SET", f"{name}:{number}", 1)
    if kind == "mongodb":
        return db.command({"insert": name, "documents": [{"_id": number}]})
    return db.put(b"item/%d" % number, b"1")


def shop(server, table, *parts, calls=None, writes=True):
    """A scenario with one load step and the further ``parts``, which add their names to ``calls``."""
    kind, calls = server.database, [] if calls is None else calls
    scenario = ycsbpy.Scenario(table, recordcount=3, tables=[] if kind in ("tikv", "etcd") else [f"{table}_a"])

    @scenario.schema
    async def create(db):
        if kind in ("pg", "mysql"):
            await db.sql(f"CREATE TABLE {table}_a (id int)")

    @scenario.load
    async def first(db, draw):
        if writes:
            await write(db, kind, f"{table}_a", draw.number)

    @scenario.operation
    async def look(db, draw):
        pass

    for part in parts:

        async def function(db, *_, part=part):
            calls.append(part)

        async def step(db, draw, part=part):
            calls.append(part)

        step.__name__ = function.__name__ = part
        if part.startswith("step"):
            scenario.load(count=1)(step)
        else:
            (scenario.before_run(writes=True) if part == "reset" else scenario.after_load)(function)
    return scenario


def resume(server, scenario):
    return ycsbpy.load(scenario, database=server.database, properties=server.properties, resume=True)


def remove(server, table):
    """Delete the table as another program would."""
    if server.database in ("pg", "mysql"):
        server.sql(f"DROP TABLE {table}_a")
    else:
        keys = [f"{table}_a:{number}" for number in range(3)]
        words = ("DEL", *keys) if server.database == "redis" else ({"drop": f"{table}_a"},)
        answer_of(server, lambda db: db.command(*words))


def create_as_application(server, table):
    if server.database in ("pg", "mysql"):
        server.sql(f"CREATE TABLE {table}_a (id int)")
    answer_of(server, lambda db: write(db, server.database, f"{table}_a", 0))


@on_all
@pytest.mark.in_ci_with(server=[None, PostgreSQL, Redis])
def test_a_run_needs_the_parts_that_were_added_since_the_load(server, table):
    calls = []
    load(server, shop(server, table))
    for parts in (["step"], ["step", "index"], ["step", "index", "view"]):
        scenario = shop(server, table, *parts, calls=calls)
        with pytest.raises(RunError, match="--resume"):
            run(server, scenario)
        resume(server, scenario)
        assert calls[-1] == parts[-1]
        assert run(server, scenario, recordcount=2).accounting.ok == 1
    assert run(server, shop(server, table, "step_renamed")).accounting.ok == 1
    with pytest.raises(RunError, match="start over"):
        run(server, shop(server, table, "step", "step_added"))


@with_tables
def test_a_reset_of_somebody_elses_table_needs_the_users_word(server, table):
    calls = []
    create_as_application(server, table)
    assert [problem.kind for problem in run(server, shop(server, table)).problems].count("not_loaded") == 1
    with pytest.raises(UsageError, match="--ignore-manifest"):
        run(server, shop(server, table, "reset", calls=calls))
    assert calls == []
    run(server, shop(server, table, "reset", calls=calls), ignoremanifest=True)
    assert calls == ["reset"]


@with_tables
def test_tables_that_are_gone_or_replaced_are_not_complete(server, table):
    load(server, shop(server, table))
    remove(server, table)
    with pytest.raises(RunError, match="dropdata"):
        run(server, shop(server, table))
    if server.database != "redis":  # a prefix has no identity
        create_as_application(server, table)
        assert "not_loaded" in {problem.kind for problem in run(server, shop(server, table)).problems}
        for command in (resume, run):
            with pytest.raises(UsageError):
                command(server, shop(server, table, "reset"))


@on(PostgreSQL, Redis)
def test_empty_tables_are_lost_only_if_their_load_has_filled_them(server, table):
    load(server, shop(server, table))
    server.sql(f"TRUNCATE {table}_a") if server.database == "pg" else remove(server, table)
    with pytest.raises(RunError, match="emptied"):
        run(server, shop(server, table))
    load(server, scenario := shop(server, table, writes=False), dropdata=True)
    assert run(server, scenario).accounting.ok == 1


@on_all
def test_a_run_is_refused_after_a_load_has_lost_its_table(server, table):
    scenario = shop(server, table)

    @scenario.after_load
    async def lose_notes(db):
        await asyncio.to_thread(ask, server, table, lambda _, opened: opened.catalog.forget(table))

    assert any(problem.exit_code for problem in load(server, scenario).problems)
    with pytest.raises(RunError):
        run(server, scenario)


@on(PostgreSQL, MongoDB)
def test_a_refusal_names_the_table_under_which_the_scenario_was_loaded(server, table):
    scenario, other = shop(server, table), {"table": f"{table}_sweep"}
    load(server, scenario, **other)
    with pytest.raises(UsageError, match=f"--table {table}_sweep"):
        load(server, scenario)
    ycsbpy.drop(scenario, database=server.database, properties={**server.properties, **other})
    load(server, scenario)
    assert notes(server, f"{table}_sweep") == {}


def kinds_of(summary):
    return {problem.kind for problem in summary.problems}


@with_tables
def test_a_queue_that_a_run_has_consumed_runs_with_a_warning(server, table):
    def queue():
        scenario = shop(server, table)

        @scenario.operation(weight=1e9)
        async def take_all(db, draw):
            await delete_rows(db)

        return scenario

    def delete_rows(db):
        if server.database == "redis":
            return db.command("DEL", *(f"{table}_a:{number}" for number in range(3)))
        if server.database == "mongodb":
            return db.command({"delete": f"{table}_a", "deletes": [{"q": {}, "limit": 0}]})
        return db.sql(f"DELETE FROM {table}_a")

    load(server, queue())
    assert ["not_loaded" in kinds_of(run(server, queue(), seed=1)) for _ in range(3)] == [False, True, True]
    load(server, queue())
    run(server, shop(server, table))
    answer_of(server, delete_rows)
    with pytest.raises(RunError, match="emptied"):
        run(server, queue())


@on(PostgreSQL, MongoDB)
def test_a_run_is_refused_if_the_schema_has_changed_since_the_load(server, table):
    create, index, ping = f"CREATE TABLE {table} (id int)", f"CREATE INDEX ON {table} (id)", "SELECT 1"
    insert = f"INSERT INTO {table} VALUES (1)"
    if server.database == "mongodb":
        create, ping, insert = {"create": table}, {"ping": 1}, {"insert": table, "documents": [{"n": 1}]}
        index = {"createIndexes": table, "indexes": [{"key": {"n": 1}, "name": "by_n"}]}
    edited = partial(scenario_of, tables=[table], operation=ping, record=insert, after_load=[])
    load(server, edited(create), table=table)
    assert "check_overridden" not in kinds_of(run(server, edited(create, operation=lambda: None), table=table))
    for changed in (edited(create, index), edited(create, after_load=[index])):
        with pytest.raises(UsageError, match=r"changed after the load.*dropdata=true.*--force"):
            run(server, changed, table=table)
        assert "check_overridden" in kinds_of(run(server, changed, table=table, force=True))
    load(server, changed, table=table, dropdata=True)
    assert run(server, changed, table=table).accounting.ok == 1


@on(Redis)
def test_a_run_that_finds_only_its_own_inserts_stops_early(server, table):
    properties = {**server.properties, "table": table, "operationcount": 10**6, "target": 1000, "maxexecutiontime": 30}
    summary = ycsbpy.run("workloadd", database=server.database, properties=properties)
    assert summary.stopped_by == "missing records"
