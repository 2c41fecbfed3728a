"""``draw.seconds`` in the batches of a load, in workers, and in records that a load would repeat."""

import pytest
from scenariokit import load, run
from servers import MongoDB, PostgreSQL, Redis
from shared_servers import on

import ycsbpy
from ycsbpy.drivers.connection_log import current_connection_log


def scenario_with(table, load_step, schema=None, **options):
    scenario = ycsbpy.Scenario(table, recordcount=12, **options)
    if schema:
        scenario.schema(schema)
    scenario.load(load_step)
    scenario.operation(name="again")(load_step)
    return scenario


@on(PostgreSQL, MongoDB)
def test_each_record_has_the_time_of_its_batch(server, table):
    times = {}

    async def create(db):
        await (db.command({"create": table}) if server.database == "mongodb" else db.sql(f"CREATE TABLE {table} ()"))

    async def note(db, draw):
        times.update((each.number, each.seconds) for each in ycsbpy.Batch(draw))

    load(server, scenario_with(table, note, create, tables=[table]), target=1000, **{"batch.size": 6})
    assert times == {number: number // 6 * 6 / 1000 for number in range(12)}


@on(PostgreSQL)
@pytest.mark.long
def test_workers_share_the_time_after_a_warm_up(server, table):
    server.sql(f"CREATE TABLE {table} (number int PRIMARY KEY, seconds float8)")
    scenario = ycsbpy.Scenario("timed")

    @scenario.operation
    async def note(db, draw):
        upsert = "ON CONFLICT (number) DO UPDATE SET seconds = $2"
        await db.sql(f"INSERT INTO {table} VALUES ($1, $2) {upsert}", draw.number, draw.seconds)

    run(server, scenario, operationcount=40, target=100, warmup="100ms", threadcount=2, workers=2)
    assert server.sql(f"SELECT COUNT(*) FROM {table} WHERE seconds = number / 100.0::float8") == "40"
    server.sql(f"DROP TABLE {table}")


@on(Redis)
def test_a_record_that_uses_the_time_is_not_repeated_after_a_lost_connection(server, table):
    async def add(db, draw):
        await db.command("SADD", f"{table}:", f"{draw.number} {draw.seconds}")
        if draw.number == 7:
            current_connection_log().record_lost_connection("the server")

    summary = load(server, scenario_with(table, add, tables=[f"{table}:"]))
    assert any(problem.exit_code for problem in summary.problems)
    assert server.cli("SCARD", f"{table}:") == "12"
