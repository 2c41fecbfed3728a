"""No database's losses are hidden, and only what runs have deleted may be missing."""

import asyncio
import json
import re
import signal
from dataclasses import asdict

import pytest
from processes import until
from serverkit import ask, invoke, lose, notes, said, started
from servers import Etcd, MariaDB, MongoDB, PostgreSQL, Redis
from shared_servers import FIVE_DATABASES, TIKV, on

import ycsbpy
from ycsbpy.errors import ClusterError
from ycsbpy.tables import heartbeat
from ycsbpy.tables.actions import analyze
from ycsbpy.tables.actions.drop import TableDropper
from ycsbpy.tables.checks import after_load, after_phase
from ycsbpy.tables.progress.checkpointer import Checkpointer

NONE = {"readproportion": 0, "updateproportion": 0}
DELETES = {**NONE, "deleteproportion": 1}
SHAPE = {"recordcount": 100, "insertorder": "ordered", "fieldcount": 1}
on_all = on(TIKV, *FIVE_DATABASES)


@pytest.fixture
def loaded(server, table):
    invoke(server, "load --threads 4", table=table, **SHAPE)
    return table


@on_all
@pytest.mark.in_ci_with(server=[TIKV, MariaDB, Redis])
def test_a_delete_excuses_only_its_own_record(server, loaded):
    invoke(server, "run", table=loaded, operationcount=1, **DELETES)
    assert "99 of 99 records are there" in said(server, "verify data", table=loaded)
    lose(server, loaded, range(1, 90))
    assert "10 of 99 records are there, 89 missing" in said(server, "verify data", 3, table=loaded, **DELETES)
    assert "Records not found" in said(server, "run -P workloadc", 1, table=loaded, operationcount=50)
    assert "the oldest 89 records" in said(server, "run", 1, table=loaded, operationcount=2, **DELETES)
    assert ", 89 missing" in said(server, "verify data", 3, table=loaded)


@on_all
@pytest.mark.in_ci_with(server=[Redis, MariaDB])
def test_deletes_that_did_not_begin_excuse_nothing(server, loaded):
    properties = {**server.properties, **DELETES, "table": loaded, "threadcount": 16, "operationcount": 50}
    done = ycsbpy.run(database=server.database, properties=properties, target=4, duration=0.4).accounting.ok
    lose(server, loaded, [done])
    assert f"of {100 - done} records are there, 1 missing" in said(server, "verify data", 3, table=loaded)


@on_all
@pytest.mark.in_ci_with(server=[Etcd])
def test_deletes_in_a_range_excuse_no_record_before_it(server, loaded):
    invoke(server, "run", table=loaded, insertstart=10, insertcount=70, operationcount=70, **DELETES)
    assert ycsbpy.verify_data(database=server.database, properties=server.properties, table=loaded).records == 30
    lose(server, loaded, [3])
    assert "9 of 10 records are there, 1 missing" in said(server, "verify data", 3, table=loaded)


@on_all
@pytest.mark.in_ci_with(server=[Redis, PostgreSQL])
@pytest.mark.parametrize("threads", [1, 16])
@pytest.mark.each_value_once
def test_a_run_that_deletes_still_notices_missing_records(server, loaded, threads):
    mix = {**NONE, "readproportion": 0.8, "deleteproportion": 0.1, "operationcount": 100, "seed": 1}
    invoke(server, f"run --threads {threads}", table=loaded, requestdistribution="sequential", **mix)
    lose(server, loaded, [number for number in range(100) if number % 3])
    assert "found no record" in said(server, f"run --threads {threads}", 1, table=loaded, **mix)


@on_all
@pytest.mark.in_ci_with(server=[Redis])
def test_what_a_killed_run_may_have_deleted_is_in_doubt(server, loaded):
    def count_noted():
        ranges = json.loads(notes(server, loaded).get("deletes", "{}")).get("done", ())
        return sum(stop - start for start, stop in ranges)

    with started(server, "run --target 4", table=loaded, operationcount=90, **DELETES):
        assert until(lambda: count_noted() > 1)
    noted = count_noted()
    lose(server, loaded, range(noted + 1))
    found = re.search(r"deleted (\d+) records?, now in doubt; (\d+) of", said(server, "verify data", table=loaded))
    assert noted + int(found[1]) + int(found[2]) == 100
    lose(server, loaded, range(95))
    invoke(server, "run", table=loaded, operationcount=1, **DELETES)
    assert f"deleted {95 - noted} records, now in doubt; 4 of 4" in said(server, "verify data", 1, table=loaded)


@on_all
@pytest.mark.in_ci_with(server=[TIKV, Redis])
@pytest.mark.parametrize("was_killed", [False, True])
@pytest.mark.each_value_once
def test_the_note_of_an_earlier_release_excuses_no_loss(server, loaded, was_killed):
    async def write(_, opened):
        await opened.write_metadata("deletes", '{"format": 1, "oldest": 5}')
        if was_killed:
            await opened.write_metadata("user-1", json.dumps(asdict(heartbeat.WriterProcessInfo("run", numbers=True))))

    ask(server, loaded, write)
    lose(server, loaded, range(20))
    expected = "15 records, now in doubt" if was_killed else "15 missing"
    assert expected in said(server, "verify data", 1 if was_killed else 3, table=loaded)


@on_all
@pytest.mark.in_ci_with(server=[TIKV, MariaDB, Redis])
@pytest.mark.parametrize("other", ["drop --yes", "load -p dropdata=true -p fieldcount=2 -p recordcount=5"])
@pytest.mark.each_value_once
def test_a_load_that_stood_still_stops_if_its_table_was_taken(server, table, other, monkeypatch):
    monkeypatch.setattr(heartbeat, "HEARTBEAT_TIMEOUT_S", 0.2)
    with started(server, "load --target 20", table=table, **{**SHAPE, "recordcount": 10_000}) as load:
        assert until(lambda: any('"is_admitted": true' in text for text in notes(server, table).values()))
        load.send_signal(signal.SIGSTOP)
        invoke(server, "drop --yes" if server.database == "tikv" else other, table=table)
        load.send_signal(signal.SIGCONT)
        output = " ".join(load.communicate(timeout=60)[0].split())
    assert load.returncode == 1
    assert f"Table lost: this load has lost the table {table}" in output
    assert "--resume" not in output
    assert '"recordcount": 10000' not in "".join(notes(server, table).values())


async def lose_everything(table):
    await table.catalog.forget(table.name)


async def lose_the_last_writes(table):
    [name] = heartbeat.writers_with_heartbeat(table)
    await table.catalog.write_note(table.name, name, json.dumps({**json.loads(table.metadata[name]), "written_s": 1.0}))


@on_all
@pytest.mark.parametrize(
    ("loss", "exit_code", "why"),
    [(lose_everything, 1, "its metadata is gone"), (lose_the_last_writes, 0, "Writes lost")],
)
@pytest.mark.each_value_once
def test_a_load_tells_if_the_database_loses_its_notes(server, table, loss, exit_code, why, monkeypatch):
    async def end_with_loss(keeper, summary):
        await end(keeper, summary)
        await loss(keeper._table)

    end = Checkpointer.store_final_checkpoint
    monkeypatch.setattr(Checkpointer, "store_final_checkpoint", end_with_loss)
    monkeypatch.setattr(heartbeat.Heartbeat, "check_table_intact_and_renew", lambda _: asyncio.sleep(0))
    monkeypatch.setattr(heartbeat, "HEARTBEAT_INTERVAL_S", 0.05)
    assert why in said(server, "load", exit_code, table=table, recordcount=5)


@on_all
@pytest.mark.in_ci_with(server=[MongoDB])
def test_a_load_without_notes_looks_at_its_records(server, table, monkeypatch):
    async def look_after_loss(driver, *arguments):
        await driver.delete(table, b"user0")
        return await look(driver, *arguments)

    look = after_load.estimate_missing_fraction
    monkeypatch.setattr(after_load, "estimate_missing_fraction", look_after_loss)
    monkeypatch.setattr(after_load, "_REPLICA_LAG_RETRY_DELAYS_S", (0, 0))
    output = said(server, "load --ignore-manifest", 1, table=table, **{**SHAPE, "recordcount": 10})
    assert "Records lost: 1 acknowledged record is gone (number 0); load the table again" in output


@on_all
@pytest.mark.parametrize("step", ["listing", "deleting"])
@pytest.mark.each_value_once
def test_a_drop_that_deleted_nothing_leaves_the_table_usable(server, loaded, step, monkeypatch):
    async def refuse(*_):
        raise ClusterError("not allowed")

    async def choose_in_vain(deletion, *arguments):
        if chosen := await choose(deletion, *arguments):
            await refuse()
        return chosen

    async def catalog_class(_, opened):
        return type(opened.catalog)

    choose = TableDropper.choose
    with monkeypatch.context() as patched:
        if step == "deleting" and server.database in ("tikv", "redis", "etcd"):
            patched.setattr(TableDropper, "choose", choose_in_vain)
        else:
            patched.setattr(ask(server, loaded, catalog_class), "drop", refuse)
        assert "cannot be dropped (not allowed); it stays as it was" in said(server, "drop --yes", 4, table=loaded)
    assert "100 of 100 records are there" in said(server, "verify data", table=loaded)


@on_all
@pytest.mark.in_ci_with(server=[MariaDB, MongoDB])
def test_a_repeated_seed_still_changes_the_records(server, loaded):
    async def read(driver, _):
        return (await driver.read(loaded, b"user0", ["field0"])).row["field0"]

    updates, values = {**NONE, "updateproportion": 1, "requestdistribution": "sequential", "operationcount": 2}, []
    for more in ({}, {}, {"valueseed": 0}, {"valueseed": 0}):
        invoke(server, "run --seed 5", table=loaded, **updates, **more)
        values.append(ask(server, loaded, read))
    assert values[0] != values[1] != values[2] == values[3]


@on_all
def test_the_result_says_if_the_server_skips_updates(server, table):
    invoke(server, "load", table=table, recordcount=5, dataintegrity=True)
    output = said(server, "run -P workloada", table=table, operationcount=10)
    assert ("Equal values: with dataintegrity=true" in output) == (server.database in ("mysql", "mongodb"))


@on_all
@pytest.mark.in_ci_with(server=[Redis])
def test_a_cache_may_evict_records_and_notes(server, table, monkeypatch):
    async def end_with_eviction(keeper, summary):
        await end(keeper, summary)
        await lose_everything(keeper._table)

    end = Checkpointer.store_final_checkpoint
    monkeypatch.setattr(Checkpointer, "store_final_checkpoint", end_with_eviction)
    assert "Metadata evicted" in said(server, "load", table=table, allowmisses="100%", **SHAPE)
    lose(server, table, range(25))
    reads = {"table": table, "requestdistribution": "sequential", "operationcount": 100}
    assert "Hit ratio: 75.0%: 75 of 100 reads" in said(server, "run -P workloadc", allowmisses="25%", **reads)
    assert "allowmisses=100%" in said(server, "run -P workloadc", 1, allowmisses="24%", **reads)
    assert "25 missing" in said(server, "verify data", 3, table=table, allowmisses="100%")


@on_all
@pytest.mark.in_ci_with(server=[PostgreSQL])
def test_only_the_last_shard_updates_the_statistics_and_shows_that(server, table, monkeypatch):
    async def catalog_class(_, opened):
        return type(opened.catalog)

    monkeypatch.setattr(ask(server, table, catalog_class), "analyze", lambda *_: asyncio.sleep(0.01))
    monkeypatch.setattr(analyze, "_PROGRESS_MESSAGE_DELAY_S", 0.001)
    outputs = [said(server, f"load --seed 1 --shard {shard}/3", table=table, recordcount=9) for shard in (0, 2, 1)]
    assert ["updating the statistics" in output for output in outputs] == [False, False, True]


@on_all
def test_a_run_says_that_another_program_has_emptied_its_table(server, table, monkeypatch):
    invoke(server, "load", table=table, **{**SHAPE, "recordcount": 5})

    async def emptying(job, driver, *arguments):
        for number in range(5):
            await driver.delete(table, b"user%d" % number)
        return await after_phase.detect_data_loss(job, driver, *arguments)

    lose(server, table, [2, 3])
    reads = {"table": table, "operationcount": 50, "readproportion": 1, "updateproportion": 0, "seed": 1}
    assert "emptied" not in said(server, "run", 1, **reads)
    monkeypatch.setattr("ycsbpy.jobs.kinds.plain.detect_data_loss", emptying)
    assert f"ycsbpy: Table lost: the table {table} was dropped or emptied" in said(server, "run", 1, **reads)
