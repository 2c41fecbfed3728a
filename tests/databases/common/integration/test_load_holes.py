"""A load counts the acknowledged records that its database has lost, and ``--resume`` writes them."""

import asyncio
import json
from concurrent.futures import ThreadPoolExecutor

import pytest
from processes import until
from serverkit import ask, invoke, lose, notes, said
from servers import Redis
from shared_servers import FIVE_DATABASES, TIKV, on

import ycsbpy
from ycsbpy.drivers.connection_log import current_connection_log
from ycsbpy.errors import ClusterError
from ycsbpy.tables.checks import after_load
from ycsbpy.tables.progress.checkpointer import Checkpointer
from ycsbpy.tables.records import lost_records

SHAPE = {"recordcount": 400, "insertorder": "ordered", "fieldcount": 1, "threadcount": 4}
HOLE = [200, 203, 204]
"""No sample reads these."""


@pytest.fixture(autouse=True)
def _short_stretches(monkeypatch):
    monkeypatch.setattr(lost_records, "_MIN_INTACT_RECORDS_TO_END_SCAN", 32)
    monkeypatch.setattr(lost_records, "_READ_BATCH_SIZE", 16)
    monkeypatch.setattr(lost_records, "_SAMPLE_DISTANCES_BEFORE_FAILOVER", [])
    monkeypatch.setattr(lost_records, "_RETRY_PAUSES_S", (0,))
    monkeypatch.setattr(after_load, "_REPLICA_LAG_RETRY_DELAYS_S", (0,))


@pytest.fixture
def losing(server, table, monkeypatch):
    """The next load loses a connection at the record 210, and the records of ``HOLE``."""

    async def end_with_loss(keeper, summary):
        with monkeypatch.context() as patched:
            patched.setattr(keeper.failover_watch, "_first_record_not_yet_inserted", lambda: 210)
            current_connection_log().record_lost_connection("the server")
        await asyncio.to_thread(lose, server, table, HOLE)
        monkeypatch.setattr(Checkpointer, "store_final_checkpoint", end)
        await end(keeper, summary)

    end = Checkpointer.store_final_checkpoint
    monkeypatch.setattr(Checkpointer, "store_final_checkpoint", end_with_loss)


def is_whole(server, table, records=400):
    is_complete = "the load is complete" in said(server, "load --resume", table=table)
    return is_complete and f"{records} of {records} records are there" in said(server, "verify data", table=table)


def note_progress(server, table, **members):
    [(name, text)] = [(name, text) for name, text in notes(server, table).items() if name.startswith("load-")]
    ask(server, table, lambda _, opened: opened.write_metadata(name, json.dumps({**json.loads(text), **members})))


@on(TIKV, *FIVE_DATABASES)
@pytest.mark.parametrize("engine", ["native", "python"])
@pytest.mark.each_value_once
def test_a_disturbed_load_counts_its_hole_and_resume_fills_it(server, table, engine, losing):
    output = said(server, "load", 1, table=table, engine=engine, **SHAPE)
    assert "Records lost: 3 acknowledged records are gone (between the numbers 200 and 204); load --resume" in output
    assert "3 acknowledged records are gone" in said(server, "load --resume", table=table, engine=engine)
    assert is_whole(server, table)


@on(Redis)
def test_other_commands_tell_of_a_noted_hole(server, table, losing):
    invoke(server, "load", 1, table=table, **SHAPE)
    reads = {"table": table, "recordcount": 300, "requestdistribution": "sequential", "operationcount": 5}
    assert "has lost records of the table" in said(server, "run -P workloadc", **reads)
    assert "397 of 400 records are there, 3 missing" in said(server, "verify data", 3, table=table)


@on(Redis)
def test_an_undisturbed_load_reads_only_its_sample(server, table, monkeypatch):
    monkeypatch.setattr("ycsbpy.tables.records.failover_watch._STALL_THRESHOLD_NS", 10**12)
    monkeypatch.setattr(lost_records, "records_exist", None)
    invoke(server, "load", table=table, **SHAPE)


@on(Redis)
def test_a_disturbed_load_that_cannot_be_read_is_no_success(server, table, losing, monkeypatch):
    async def fail(*_):
        raise ClusterError("no response")

    with monkeypatch.context() as patched:
        patched.setattr(lost_records, "records_exist", fail)
        assert "Load not checked: connections broke" in said(server, "load", 1, table=table, **SHAPE)
    assert "3 acknowledged records are gone" in said(server, "load --resume", table=table)
    assert is_whole(server, table)


@on(TIKV)
@pytest.mark.parametrize("integrity", ["true", "strict"])
def test_resume_searches_before_a_note_that_has_outlived_its_records(server, table, integrity):
    invoke(server, "load", table=table, dataintegrity=integrity, **SHAPE)
    note_progress(server, table, next=210)
    lose(server, table, [*HOLE, *range(210, 400)])
    invoke(server, "load --resume", table=table)
    assert is_whole(server, table)


@on(Redis)
@pytest.mark.parametrize("shards", [["0/3", "1/3", "2/3"], ["0/1"]], ids=["each shard", "all at once"])
@pytest.mark.release
def test_resume_fills_the_holes_of_shards(server, table, shards):
    for shard in range(3):
        invoke(server, f"load --seed 1 --shard {shard}/3", table=table, **SHAPE, **{"batch.size": 7})
    lose(server, table, range(331, 385, 2))
    outputs = [said(server, f"load --resume --shard {shard}", table=table) for shard in shards]
    assert sum(int(output.split(" acknowledged records")[0].split()[-1]) for output in outputs) == 27
    assert is_whole(server, table)


@on(Redis)
def test_resume_leaves_what_runs_have_deleted(server, table):
    invoke(server, "load", table=table, **{**SHAPE, "recordcount": 40})
    invoke(server, "run", table=table, operationcount=10, readproportion=0, updateproportion=0, deleteproportion=1)
    assert is_whole(server, table, 30)
    lose(server, table, [10, 20])
    assert "2 acknowledged records are gone" in said(server, "load --resume", table=table)
    assert is_whole(server, table, 30)


class RedisWithoutLog(Redis):
    def command(self, port):
        return [*super().command(port), "--appendonly", "no"]


@pytest.mark.parametrize(("engine", "has_snapshot"), [("native", True), ("python", False)])
def test_a_server_that_restarts_with_older_data(engine, has_snapshot):
    def keys():
        return int(server.cli("dbsize"))

    with RedisWithoutLog() as server, ThreadPoolExecutor() as threads:
        given = {"database": "redis", "properties": {**server.properties, "engine": engine}}
        load = threads.submit(ycsbpy.load, **given, **{**SHAPE, "recordcount": 600}, target=100)
        assert until(lambda: keys() > 20)
        if has_snapshot:
            assert server.cli("save") == "OK"
        saved = keys()
        assert until(lambda: keys() > saved + 5)
        with server.killed():
            pass
        summary = load.result()
        lost = summary.accounting.ok - len(server.cli("keys", "usertable/*").split())
        assert f"Records lost: {lost} acknowledged records are gone" in "".join(map(str, summary.problems))
        assert ycsbpy.load(**given, resume=True).accounting.failed == 0
        assert is_whole(server, "usertable", 600)
