"""A load of records completes by itself although connections break or its server restarts."""

import pytest
from balancer import balancer
from serverkit import said
from servers import MariaDB, Redis
from shared_servers import FIVE_DATABASES, on

import ycsbpy
from ycsbpy.measure.problems import ProblemKind, has_problem
from ycsbpy.ops import Operation, OpKind
from ycsbpy.tables.progress.checkpointer import Checkpointer

RECORDS = 300


def load_with_lost_response(server, table, **properties):
    """The server applies a write in the middle of the load, and the connection breaks before the response."""
    with balancer(server.port) as proxy:

        def break_connection(_response):
            proxy.change_answer = lambda data: data
            raise ConnectionResetError

        for keys in (100, 150, 200):  # one may hit the connection of the metadata
            proxy.after_keys(keys, lambda: setattr(proxy, "change_answer", break_connection))
        values = {"table": table, "recordcount": RECORDS, "keyprefix": "balanced", "threadcount": 2, **properties}
        return ycsbpy.load(database=server.database, **server.properties_at(proxy.port), **values)


@on(*FIVE_DATABASES)
@pytest.mark.parametrize(("engine", "batch"), [("native", 1), ("native", 7), ("python", 7)])
def test_a_lost_response_is_retried_and_counted(server, table, engine, batch):
    summary = load_with_lost_response(server, table, engine=engine, **{"batch.size": batch})
    assert (summary.records, summary.errors, summary.engine) == (RECORDS, (), engine)
    assert summary.attempts.failed["connection_lost"] > 0
    assert not any(problem.exit_code for problem in summary.problems)
    assert f"{RECORDS} of {RECORDS} records are there" in said(server, "verify data", table=table)


@on(Redis)
def test_an_explicit_limit_of_zero_turns_retries_off(server, table):
    summary = load_with_lost_response(server, table, core_workload_insertion_retry_limit=0)
    assert summary.accounting.unknown > 0
    assert not summary.attempts.failed


@on(MariaDB)
@pytest.mark.parametrize("engine", ["native", "python"])
def test_an_insert_into_a_table_without_a_key_is_not_retried(server, table, engine):
    server.sql(f"CREATE TABLE {table} (YCSB_KEY VARCHAR(64), FIELD0 VARCHAR(100))")
    assert load_with_lost_response(server, table, engine=engine, fieldcount=1).accounting.unknown > 0
    assert int(server.sql(f"SELECT COUNT(*) - COUNT(DISTINCT YCSB_KEY) FROM {table}")) == 0


class Inserts(ycsbpy.Workload):
    def draw(self, phase, number):
        return Operation(number, OpKind.INSERT, b"balanced%d" % number, values={"field0": b"value"})


@on(Redis)
def test_a_workload_class_is_retried_in_the_engine_with_a_warning_that_it_is_unchecked(server, table):
    summary = load_with_lost_response(server, table, workload=Inserts())
    assert (summary.records, summary.engine) == (RECORDS, "native")
    assert has_problem(summary.problems, ProblemKind.LOAD_NOT_CHECKED)


@on(Redis)
def test_the_last_checkpoint_is_stored_after_an_outage(server, table, monkeypatch):
    async def end_during_outage(keeper, summary, end=Checkpointer.store_final_checkpoint):
        with server.killed():
            await end(keeper, summary)

    monkeypatch.setattr(Checkpointer, "store_final_checkpoint", end_during_outage)
    said(server, "load", table=table, recordcount=RECORDS)
    assert "the load is complete" in said(server, "load --resume", table=table)
