"""The tables that ycsbpy creates neither stop a logical replication, nor count as lost if it leaves them out."""

import re

import pytest
from balancer import balancer
from serverkit import invoke, said
from servers import PostgreSQL, eventually

import ycsbpy

TABLES = "SELECT string_agg(tablename, ' ') FROM pg_tables WHERE schemaname = 'public'"
RUN = "run -P workloada -p recordcount=5 -p operationcount=10 --target 50"


class Publisher(PostgreSQL):
    def commands(self):
        return [[*command, "--wal_level=logical"] for command in super().commands()]


class NewColumn(ycsbpy.Workload):
    fields = ycsbpy.Fields("coupon")

    def draw(self, phase, number):
        return ycsbpy.Operation(number, ycsbpy.OpKind.INSERT, "k", values={"coupon": "v"})


@pytest.fixture
def pair():
    with Publisher() as old, PostgreSQL() as new:
        for server in (old, new):
            invoke(server, "load --ignore-manifest", recordcount=5)
        yield old, new


def subscribe(old, new, tables, options=""):
    old.sql(f"CREATE PUBLICATION moved FOR {tables}")
    source = f"host=127.0.0.1 port={old.port} user=root dbname=postgres {options}"
    new.sql(f"CREATE SUBSCRIPTION green CONNECTION '{source}' PUBLICATION moved WITH (copy_data = false)")
    assert eventually(lambda: old.sql("SELECT state FROM pg_stat_replication") == "streaming")


@pytest.mark.long
@pytest.mark.parametrize(
    ("tables", "options", "user"),
    [
        ("ALL TABLES", "", "app"),
        pytest.param("TABLES IN SCHEMA public", "application_name=other", "root", marks=pytest.mark.release),
    ],
)
def test_a_job_creates_no_table_that_stops_a_subscription(pair, tables, options, user):
    old, new = pair
    subscribe(old, new, tables, options)
    old.sql("CREATE USER app; GRANT ALL ON usertable TO app; GRANT ALL ON SCHEMA public TO app")
    run = f"{RUN} -p pg.user={user}"
    assert "ycsbpy_probes" in said(old, f"{run} --check-writes --ignore-manifest", 2)
    assert "ycsbpy_notes" in said(old, run, 2)
    invoke(old, f"{run} --ignore-manifest")
    assert old.sql(TABLES) == "usertable"
    with pytest.raises(ycsbpy.errors.UsageError, match="slot green"):
        ycsbpy.run(
            NewColumn, database="pg", properties=old.properties, recordcount=5, operationcount=1, ignoremanifest=True
        )
    assert not old.sql("SELECT 1 FROM information_schema.columns WHERE column_name = 'coupon'")
    refusal = said(old, "load --ignore-manifest", 2, table="advised", recordcount=5)
    assert "subscription green" in refusal
    assert old.sql(TABLES) == "usertable"
    for server in pair:
        server.sql("CREATE TABLE advised (LIKE usertable INCLUDING ALL)")
    new.sql(re.search("ALTER SUBSCRIPTION .* PUBLICATION", refusal)[0])
    invoke(old, "load --ignore-manifest", table="advised", recordcount=5)
    assert eventually(lambda: new.sql("SELECT count(*) FROM advised") == "5")
    invoke(old, "load --ignore-manifest", recordcount=5)  # the subscriber has this table
    assert "subscription green" in said(old, "load --force", table="other", recordcount=5)


@pytest.mark.release
def test_another_consumer_gets_a_warning():
    with Publisher() as server:
        server.sql("CREATE PUBLICATION everything FOR ALL TABLES")
        assert "slot" not in said(server, "load", recordcount=5)
        server.sql("SELECT pg_create_logical_replication_slot('debezium', 'pgoutput')")
        assert "slot debezium" in said(server, f"{RUN} --check-writes")


@pytest.mark.release
def test_probes_and_metadata_that_are_not_published_are_not_lost(pair):
    old, new = pair
    subscribe(old, new, "TABLE usertable")
    old.sql("CREATE PUBLICATION unused FOR ALL TABLES")
    with balancer(old.port) as front:

        def switch_over():
            front.to = new.port
            old.kill()

        properties = {**old.properties_at(front.port), "recordcount": 5, "allowerrors": "100%"}
        summary = ycsbpy.run(
            "workloada",
            database="pg",
            properties=properties,
            target=50,
            steady=2,
            during=switch_over,
            check_writes=True,
        )
    assert [one.kind for one in summary.problems if one.exit_code] == ["writes_unknown"]
    assert (summary.write_check.lost, summary.write_check.unknown) == (0, summary.write_check.acknowledged)
