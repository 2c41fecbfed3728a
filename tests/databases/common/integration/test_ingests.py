"""``load --ingest`` writes the records of an ordinary load to every database, and survives what that one survives."""

import asyncio
import json
import signal
import sqlite3
import subprocess
import sys
from contextlib import closing
from types import SimpleNamespace

import pytest
from click.testing import CliRunner
from serverkit import arguments, ask, invoke, lose, notes, said
from servers import MariaDB, MongoDB, PostgreSQL, Redis
from shared_servers import FIVE_DATABASES, on
from tidb_cluster import TiDB

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.drivers.connection_log import current_connection_log
from ycsbpy.errors import RunError, UsageError
from ycsbpy.processes.child import python_environment
from ycsbpy.report.document import read_document
from ycsbpy.runner.stop import StopSignal
from ycsbpy.tables.progress.checkpointer import Checkpointer

SMALL = {"fieldcount": 1, "fieldlength": 8}
KILLED_ONCE_PROGRESS_IS_STORED = """
import os, signal, sys
from ycsbpy.cli.app import app
from ycsbpy.tables.progress.checkpointer import Checkpointer

write = Checkpointer._write_checkpoint

async def write_and_die(self):
    has_progress = self.finished.records if self.is_ingest else self._next
    await write(self)
    if has_progress:
        os.kill(os.getpid(), signal.SIGKILL)

Checkpointer._write_checkpoint = write_and_die
app(sys.argv[1:])
"""


@pytest.fixture
def sqlite(tmp_path):
    return SimpleNamespace(database="sqlite", properties={"sqlite.db": tmp_path / "a.db"})


@pytest.fixture(autouse=True)
def _short_wait_for_killed_commands(monkeypatch):
    monkeypatch.setattr("ycsbpy.tables.heartbeat.HEARTBEAT_TIMEOUT_S", 1.5)


def load(server, table, **more):
    return ycsbpy.load("workloada", database=server.database, properties=server.properties, table=table, **more)


def method_of(server):
    sorts = isinstance(server, MariaDB | PostgreSQL | MongoDB) or server.database == "sqlite"
    return "key_order" if sorts and not isinstance(server, TiDB) else "batches"


def stored_rows(sqlite, table):
    """The rows in the order of their inserts."""
    with closing(sqlite3.connect(sqlite.properties["sqlite.db"])) as connection:
        return connection.execute(f"SELECT * FROM {table} ORDER BY rowid").fetchall()


def assert_is_whole(server, table, records):
    assert f"{records:,} of {records:,} records are there" in said(server, "verify data -p batch.size=100", table=table)
    assert "the load is complete" in said(server, "load --resume", table=table)
    assert "ingested" not in notes(server, table)


def check_kill_and_resume(server, table, report, flags):
    records = 10_000
    properties = {"table": table, "recordcount": records, "dataintegrity": True, "batch.size": 1, **SMALL}
    words = arguments(server, "load --ingest --threads 1 --interval 0.02", properties)
    command = [sys.executable, "-P", "-c", KILLED_ONCE_PROGRESS_IS_STORED, *words]
    killed = subprocess.run(command, env=python_environment(), capture_output=True, text=True, timeout=300, check=False)
    assert killed.returncode == -signal.SIGKILL, killed.stderr
    assert "the load is unfinished" in said(server, "run -P workloadc", 1, table=table)
    assert "--resume" in said(server, "load --ingest", 2, **properties)

    invoke(server, f"load --resume {flags} --json {report}", table=table)
    [rest] = read_document(str(report)).phases
    assert 0 < rest.records < records
    assert (rest.ingest_method, rest.batch > 1) == (method_of(server), True)
    assert_is_whole(server, table, records)


@pytest.mark.long
@on(*FIVE_DATABASES)
def test_every_record_is_there_after_kill_and_resume(server, table, tmp_path):
    check_kill_and_resume(server, table, tmp_path / "rest.json", "--ingest" * (method_of(server) == "batches"))


@pytest.mark.long
def test_every_record_is_there_after_kill_and_resume_on_sqlite(sqlite, table, tmp_path):
    check_kill_and_resume(sqlite, table, tmp_path / "rest.json", "--ingest")


@on(*FIVE_DATABASES)
@pytest.mark.parametrize("engine", ["auto", "python"])
@pytest.mark.each_value_once
def test_the_result_and_the_manifest_tell_the_method(server, table, engine):
    summary = load(server, table, ingest=True, recordcount=2500, dataintegrity=True, engine=engine)
    assert (summary.records, summary.ingest_method, summary.batch >= 100) == (2500, method_of(server), True)
    assert not any(problem.exit_code for problem in summary.problems)
    assert json.loads(notes(server, table)[""]).get("ingested", False) == (method_of(server) == "key_order")
    assert_is_whole(server, table, 2500)


@pytest.mark.parametrize("more", [{}, {"profile": "go-ycsb"}, {"fieldlengthdistribution": "uniform"}], ids=str)
def test_the_records_are_those_of_an_ordinary_load_in_key_order(sqlite, more):
    same = {"recordcount": 2100, "seed": 1, "valueseed": 2, **more}
    assert load(sqlite, "ordinary", **same, **{"batch.size": 100}).ingest_method == ""
    load(sqlite, "ingested", ingest=True, **same)
    ordinary = stored_rows(sqlite, "ordinary")
    assert stored_rows(sqlite, "ingested") == sorted(ordinary) != ordinary


def test_the_output_names_only_the_batches_and_clients_that_were_used(sqlite):
    output = said(sqlite, "load --ingest", recordcount=2000)
    assert "in batches of 1,000" in output
    assert '"batch.size"' not in output
    assert '"threadcount"' not in output
    assert '"threadcount"="3"' in said(sqlite, "load --ingest --threads 3", table="other", recordcount=10)


def test_reports_and_comparisons_know_of_the_order(sqlite, tmp_path):
    load(sqlite, "ordinary", **{"batch.size": 100})
    assert "1,000 ingested in key order" in ycsbpy.table(load(sqlite, "ingested", ingest=True))
    for table in ("ordinary", "ingested"):
        invoke(sqlite, f"run -P workloadc --json {tmp_path / table}.json", table=table)
    files = [f"{tmp_path / table}.json" for table in ("ordinary", "ingested")]
    assert [read_document(file).environment.get("ingested") for file in files] == [None, True]
    assert "was ingested" in str(ycsbpy.compare(*files))


def test_batches_fit_large_records_and_the_users_own_settings_stay(sqlite):
    assert load(sqlite, "large", ingest=True, recordcount=3, fieldlength=500_000).batch == 1
    summary = load(sqlite, "own", ingest=True, threads=3, **{"batch.size": 7})
    assert (summary.batch, summary.clients, summary.ingest_method) == (7, 3, "key_order")


def test_a_driver_without_batches_gets_clients(monkeypatch):
    monkeypatch.setattr("ycsbpy.drivers.memory.MemoryDriver.batches", False)
    summary = ycsbpy.load("workloada", database="memory", ingest=True)
    assert (summary.records, summary.batch, summary.clients, summary.ingest_method) == (1000, 1, 16, "batches")


@pytest.mark.parametrize(
    "flags", ["--workers 2", "--shard 1/2 --seed 1", "-p insertstart=5", "--target 10", "-p workload=closedeconomy"]
)
def test_what_only_an_ordinary_load_does_is_refused(sqlite, flags):
    assert "--ingest" in said(sqlite, f"load --ingest -p recordcount=10 -p updateproportion=0 {flags}", 2)
    assert not sqlite.properties["sqlite.db"].exists()


@on(MariaDB, Redis)
def test_a_table_with_records_is_refused_unless_it_is_dropped(server, table):
    load(server, table, recordcount=5)
    with pytest.raises(UsageError, match="needs an empty table"):
        load(server, table, ingest=True, recordcount=5, force=True)
    assert load(server, table, ingest=True, recordcount=7, dropdata=True).records == 7


def interrupt(server, table, **more):
    """Begin a slow load of 5,000 records, and stop it after a tenth."""
    stop = StopSignal()
    draw = ycsbpy.CoreWorkload.completed

    def completed(workload, phase, operation, result):
        draw(workload, phase, operation, result)
        if operation.number == 500:
            stop.request()

    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(ycsbpy.CoreWorkload, "completed", completed)
        summary = load(server, table, recordcount=5000, stop=stop, **{"batch.size": 1}, **SMALL, **more)
    assert summary.accounting.not_started


@pytest.mark.parametrize(
    ("first", "then", "method"), [(True, None, "key_order"), (True, False, ""), (False, True, "batches")]
)
def test_either_kind_of_load_completes_the_other(sqlite, table, first, then, method):
    interrupt(sqlite, table, ingest=first)
    assert load(sqlite, table, resume=True, ingest=then).ingest_method == method
    assert json.loads(notes(sqlite, table)[""]).get("ingested", False) == (method == "key_order")
    assert_is_whole(sqlite, table, 5000)


def change_note(server, table, **members):
    text = json.dumps(json.loads(notes(server, table)["ingested"]) | members)
    ask(server, table, lambda _, opened: opened.write_metadata("ingested", text))


def test_wrong_progress_is_no_success(sqlite, table):
    interrupt(sqlite, table, ingest=True)
    change_note(sqlite, table, records=4000)
    with pytest.raises(RunError, match="stored progress is wrong"):
        load(sqlite, table, resume=True)
    assert "the load is unfinished" in said(sqlite, "run -P workloadc", 1, table=table)


@on(MariaDB, PostgreSQL, MongoDB)
@pytest.mark.parametrize("hole", [[], [123]], ids=["intact", "lost"])
@pytest.mark.each_value_once
def test_all_records_are_read_after_a_lost_connection(server, table, hole, monkeypatch):
    async def end_with_loss(checkpointer, summary):
        current_connection_log().record_lost_connection("the server")
        await asyncio.to_thread(lose, server, table, hole)
        await end(checkpointer, summary)

    end = Checkpointer.store_final_checkpoint
    monkeypatch.setattr("ycsbpy.tables.records.lost_records._MIN_INTACT_RECORDS_TO_END_SCAN", 1)
    monkeypatch.setattr("ycsbpy.tables.records.lost_records._SAMPLE_DISTANCES_BEFORE_FAILOVER", [])
    with monkeypatch.context() as patched:
        patched.setattr(Checkpointer, "store_final_checkpoint", end_with_loss)
        shape = {"recordcount": 2000, "insertorder": "ordered", "batch.size": 50, **SMALL}
        summary = load(server, table, ingest=True, threads=1, **shape)
    assert [problem.kind for problem in summary.problems if problem.exit_code] == ["records_lost"] * len(hole)
    assert load(server, table, resume=True).records == 2000 * len(hole)
    assert_is_whole(server, table, 2000)


class LossyPostgreSQL(PostgreSQL):
    def commands(self):
        return [[*words, "--synchronous_commit=off", "--wal_writer_delay=10s"] for words in super().commands()]


@pytest.mark.long
def test_what_a_crashed_server_has_lost_is_found_and_written_again(table, monkeypatch):
    def completed(workload, phase, operation, result):
        acknowledge(workload, phase, operation, result)
        if operation.number == 500:
            server.sql("CHECKPOINT")
        elif operation.number == 900:
            server.kill()
            server.start()

    acknowledge = ycsbpy.CoreWorkload.completed
    with LossyPostgreSQL() as server:
        with monkeypatch.context() as patched:
            patched.setattr(ycsbpy.CoreWorkload, "completed", completed)
            shape = {"recordcount": 2000, "batch.size": 50, **SMALL}
            summary = load(server, table, ingest=True, engine="python", threads=1, **shape)
        assert summary.problems[0].kind == "records_lost"
        assert load(server, table, resume=True).ingest_method == "key_order"
        assert_is_whole(server, table, 2000)


def test_a_suspicion_outlasts_the_command(sqlite, table, monkeypatch):
    async def end_after_lost_connection(checkpointer, summary):
        checkpointer.failover_watch.record_possible_failover()
        await end(checkpointer, summary)

    end = Checkpointer.store_final_checkpoint
    with monkeypatch.context() as patched:
        patched.setattr(Checkpointer, "store_final_checkpoint", end_after_lost_connection)
        interrupt(sqlite, table, ingest=True)
    with closing(sqlite3.connect(sqlite.properties["sqlite.db"])) as connection, connection:
        connection.execute(f"DELETE FROM {table} WHERE rowid = 77")
    assert load(sqlite, table, resume=True).problems[0].kind == "records_lost"
    load(sqlite, table, resume=True)
    assert_is_whole(sqlite, table, 5000)


@pytest.mark.parametrize(
    ("flags", "is_named"),
    [
        ("", True),
        ("-p batch.size=100", True),
        ("--ingest", False),
        ("-p insertstart=1", False),
        ("--duration 9", False),
    ],
)
def test_a_long_ordinary_load_names_it_once(sqlite, flags, is_named, monkeypatch):
    assert long_load_output(sqlite, f"load {flags}", monkeypatch).count("--ingest is quicker") == is_named


@pytest.mark.parametrize("link", ["go-ycsb", "ycsb"])
def test_a_link_does_not_name_it(sqlite, link, monkeypatch):
    assert "--ingest" not in long_load_output(sqlite, "load", monkeypatch, program=link)


def long_load_output(server, command, monkeypatch, program="ycsbpy", **properties):
    """The output of a huge load that is stopped at its third report of progress."""

    def progress(checkpointer, progress):
        reports.append(progress)
        if sum(bool(each.ended) for each in reports) == 3:
            signal.raise_signal(signal.SIGINT)

    reports = []
    monkeypatch.setattr("ycsbpy.jobs.ingest.hint._MIN_SECONDS_TO_ESTIMATE", 0)
    monkeypatch.setattr("ycsbpy.jobs.ingest.hint._LONG_LOAD_S", 10)
    monkeypatch.setattr(Checkpointer, "progress", progress)
    properties |= {"recordcount": 20_000_000, "timeseries.granularity": 100}
    output = CliRunner().invoke(app, arguments(server, command, properties), prog_name=program).output
    assert len(reports) >= 3, output
    return output


@on(Redis)
def test_a_load_that_would_gain_nothing_does_not_name_it(server, table, monkeypatch):
    flags = "load -p batch.size=2"
    assert "--ingest" not in long_load_output(server, flags, monkeypatch, table=table, **SMALL)
    invoke(server, "drop --yes", table=table)
