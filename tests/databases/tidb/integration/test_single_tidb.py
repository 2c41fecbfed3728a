"""Session variables, digests, the plan cache and DDL jobs on a real TiDB. None of these needs TiKV."""

import asyncio
import datetime as dt
import itertools

import pytest
from scenariokit import run
from serverkit import invoke
from shared_servers import on
from tidb_cluster import SingleTiDB

import ycsbpy
from ycsbpy.measure.diagnosis import get_server_counters
from ycsbpy.measure.statement_names import normalize_statement

pytestmark = [pytest.mark.real, pytest.mark.release, on(SingleTiDB)]


@pytest.fixture
def items(server, table):
    columns = "id int PRIMARY KEY, n int, doc json, at timestamp"
    server.sql(f"CREATE TABLE {table} ({columns}); INSERT INTO {table} (id) VALUES (1), (2)")
    return table


def diagnosed(server, operation, count, **properties):
    scenario = ycsbpy.Scenario("planted")
    scenario.operation(operation)
    return run(server, scenario, diagnosis=True, threadcount=1, operationcount=count, **properties)


def test_variables_that_do_not_act_on_the_session(server, table):
    load = f"load --table {table} -p recordcount=1 -p mysql.session."
    assert "all clients" in invoke(server, load + "tidb_general_log=1", 2).stderr
    assert server.sql("SELECT @@tidb_general_log") == "0"
    assert "no effect in TiDB" in invoke(server, load + "sort_buffer_size=65536").output


def test_each_statement_is_found_in_the_summary(server, items):
    statements = {
        "-- it's\nSELECT id # why?\nFROM {0} /* a\n-- b */ WHERE n = $1 -- end": 1,
        "SELECT doc->>'$.a', doc->'$.b' FROM {0} WHERE n <> $1 OR n != 2 OR n <=> 1 >> 2;": 1,
        "SELECT /*! STRAIGHT_JOIN */ a.n FROM {0} a STRAIGHT_JOIN test.{0} b WHERE a.n = -$1": 1,
        "SELECT /*+ MAX_EXECUTION_TIME(9999) */ at FROM {0} USE INDEX FOR ORDER BY (PRIMARY) WHERE n IN ($1)": [1, 2],
        "SELECT n FROM {0} WHERE at > $1": dt.datetime(2020, 1, 1, tzinfo=dt.UTC),
        "SELECT n FROM {0} WHERE at < NOW() - $1": dt.timedelta(days=1),
        "SELECT _utf8mb4 'a', N'b', x'00', 0x1F, .5e3, DATE'2020-01-01', @v, @@autocommit FROM {0} LIMIT $1": 1,
        "SELECT n AS `it's #1`, n AS a$1b, n AS 2nd, n AS Größe, n AS _x FROM {0} WHERE n IS NOT NULL AND $1": 1,
        "WITH c AS (SELECT * FROM {0}) SELECT COUNT(*) FROM c WHERE n = $1 GROUP BY n ORDER BY 1": 1,
        **{
            f"SELECT {', '.join(f'n AS c{count}_{number}' for number in range(count))} FROM {{0}} WHERE n = $1": 1
            for count in (50, 250, 400)
        },
    }

    async def each(db, draw):
        for text, value in statements.items():
            await db.sql(text.format(items), value)

    summary = diagnosed(server, each, 2)
    executions = get_server_counters(summary.diagnosis).counter_increase_by_label("executions")
    assert [executions.get(normalize_statement(text)) for text in summary.calls["each"].statements] == [2] * len(
        statements
    )


@pytest.mark.parametrize(
    ("setting", "have_reasons"),
    [
        ("tidb_session_plan_cache_size=2", []),
        ("tidb_session_plan_cache_size=1", [False, False]),
        ("tidb_enable_prepared_plan_cache=OFF", [True, True]),
    ],
)
def test_low_hit_rates_of_the_plan_cache(server, items, setting, have_reasons):
    async def two(db, draw):
        for column in ("n", "at"):
            await db.sql(f"SELECT {column} FROM {items} WHERE id BETWEEN $1 AND $2", 1, 5)

    counters = get_server_counters(diagnosed(server, two, 50, **{"mysql.db": f"test?{setting}"}).diagnosis)
    assert [bool(low.reason) for low in counters.low_plan_cache] == have_reasons


def test_the_first_use_of_each_limit_is_no_needless_miss(server, items):
    limits = itertools.count(1)

    async def scan(db, draw):
        await db.sql(f"SELECT n FROM {items} LIMIT $1", next(limits))

    assert not get_server_counters(diagnosed(server, scan, 50).diagnosis).low_plan_cache


def test_only_the_ddl_job_during_the_run_is_named(server, items):
    numbers = itertools.count()

    async def read(db, draw):
        if next(numbers) == 1:
            await asyncio.to_thread(server.sql, f"ALTER TABLE {items} ADD INDEX (n)")
        await db.sql(f"SELECT n FROM {items}")

    summary = diagnosed(server, read, 3, **{"mysql.user": "app", "mysql.session.time_zone": "+08:00"})
    (job,) = get_server_counters(summary.diagnosis).ddl_jobs
    assert f"add index on {items}" in job.name
    assert not summary.diagnosis.gap


def test_a_sweep_with_stale_reads_loads_its_tables_and_finds_their_rows(server, tmp_path):
    sweep = f"sweep -P oltp_point_select --vary mysql.session.tidb_read_staleness=-2,0 --out {tmp_path}"
    assert "found no row" not in invoke(server, sweep, recordcount=10, operationcount=10).output
    invoke(server, "drop --yes -P oltp")
