"""What a report says about PostgreSQL's writes and restarts is true for this table and this session."""

import asyncio

import psutil
import pytest
from processes import until
from serverkit import assert_tells_restart, driver_for, invoke, started
from servers import PostgreSQL, eventually
from shared_servers import on
from slow_disk import SlowPostgreSQL

from ycsbpy.databases.postgres.counters import _summarize_server_setup
from ycsbpy.databases.postgres.hosted_services import adjust_for_hosted_service
from ycsbpy.measure.server_info import DatabaseSetup
from ycsbpy.report.formatting.durability import describe_write_acknowledgement

pytestmark = pytest.mark.long
UNKNOWN = "before or after a sync, on an unknown number of replicas"


def reading(server, table, **properties):
    async def read():
        driver = driver_for(server, table=table, **properties)
        await driver.open()
        try:
            return await driver.read_server_stats()
        finally:
            await driver.close()

    return asyncio.run(read())


def partitions(*kinds):
    parts = [
        f"CREATE {kind} TABLE T{number} PARTITION OF T FOR VALUES WITH (MODULUS {len(kinds)}, REMAINDER {number})"
        for number, kind in enumerate(kinds)
    ]
    return ";".join(["CREATE TABLE T (ycsb_key text) PARTITION BY HASH (ycsb_key)", *parts])


@on(SlowPostgreSQL)
@pytest.mark.parametrize(
    ("definition", "options", "line"),
    [
        (partitions("", ""), "", "after a sync, on one server"),
        (partitions("", ""), "-c synchronous_commit=off", "before a sync, on one server"),
        (partitions("UNLOGGED", "UNLOGGED"), "", "before a sync, on one server"),
        (partitions("UNLOGGED", ""), "", UNKNOWN),
        ("CREATE VIEW T AS SELECT '' AS ycsb_key", "", UNKNOWN),
    ],
    ids=["partitions", "options", "unlogged", "mixed", "view"],
)
def test_the_line_describes_this_table_and_this_session(server, table, definition, options, line):
    server.sql(definition.replace(" T ", f" {table} ").replace(" T0", f" {table}0").replace(" T1", f" {table}1"))
    assert describe_write_acknowledgement(reading(server, table, **{"pg.options": options}).server_settings) == line


@pytest.mark.parametrize(
    ("settings", "line"),
    [
        ({}, "after a sync, on 2 replicas"),
        ({"synchronous_standby_names": "ANY 2 (a, b, c)"}, "after a sync, on 3 replicas"),
        ({"synchronous_commit": "remote_apply"}, "after a sync, on 2 replicas"),
        ({"synchronous_commit": "remote_write"}, "after a sync of only the leader, on 2 replicas"),
        ({"synchronous_commit": "remote_write", "fsync": "off"}, "before a sync, on 2 replicas"),
        ({"synchronous_commit": "local"}, "after a sync, on one server"),
        ({"max_wal_senders": "0"}, "after a sync, on one server"),
        ({"fsync": "off"}, "before or after a sync, on 2 replicas"),
    ],
)
def test_the_line_with_synchronous_standbys(settings, line):
    usual = {"fsync": "on", "synchronous_commit": "on", "synchronous_standby_names": "a", "max_wal_senders": "10"}
    assert describe_write_acknowledgement(_summarize_server_setup(usual | settings, {"rp"})) == line


@on(PostgreSQL)
def test_a_recovery_from_a_crash_is_a_restart_also_for_an_ordinary_user(server, table, tmp_path):
    """The postmaster goes on, and so does the server's uptime."""
    server.sql(f"CREATE USER {table}; CREATE SCHEMA AUTHORIZATION {table}")
    properties = {"table": table, "recordcount": 5, "pg.user": table}
    invoke(server, "load", **properties)
    writer = "SELECT pid FROM pg_stat_activity WHERE backend_type = 'walwriter'"
    command = f"run -P workloadc --duration 2m --target 20 --json {tmp_path}/run.json"
    with started(server, command, operationcount=0, **properties) as run:
        assert until(lambda: "TOTAL" in run.stdout.readline())
        before = server.sql(writer)
        psutil.Process(int(before)).kill()
        assert eventually(lambda: server.sql(writer) not in ("", before))
        run.terminate()
        output = run.communicate()[0]
    assert_tells_restart(server, tmp_path / "run.json", output)


@on(PostgreSQL)
def test_the_copies_of_an_imitated_aurora_are_unknown(server, table):
    server.sql(f"CREATE TABLE {table} (ycsb_key text); CREATE FUNCTION aurora_version() RETURNS text RETURN '15.4.0'")
    try:
        assert describe_write_acknowledgement(reading(server, table).server_settings) == UNKNOWN
    finally:
        server.sql("DROP FUNCTION aurora_version")


@pytest.mark.parametrize(
    ("signs", "copies", "known"),
    [
        ([], 1, (True, 1)),
        (["rds.extensions", "apg_enable_batch_mode_function_execution"], 1, (None, 0)),
        (["neon.timeline_id"], 2, (None, 0)),
        (["cloudsql.iam_authentication"], 1, (True, 0)),
        (["rds.extensions"], 2, (True, 2)),
    ],
)
def test_the_storage_of_a_service_may_have_further_copies(signs, copies, known):
    setup = adjust_for_hosted_service(DatabaseSetup(syncs=True, copies=copies), signs)
    assert (setup.syncs, setup.copies) == known
