"""Only a record whose insert was acknowledged can be lost, and a loss beside those in doubt is still found."""

import json
import re

import pytest
from processes import until
from serverkit import ask, lose, notes, said, started
from servers import MariaDB, Redis
from shared_servers import FIVE_DATABASES, TIKV, on
from test_losses import SHAPE

import ycsbpy
from ycsbpy.databases.tikv.python_driver import TikvPythonDriver
from ycsbpy.drivers.registry import driver_class
from ycsbpy.ops import Outcome, Result
from ycsbpy.workload.insert_tracker import MAX_MISSING_RECORD_RANGES

INSERTS = {"readproportion": 0, "updateproportion": 0, "insertproportion": 1}
MIX = {"readproportion": 0.5, "updateproportion": 0, "insertproportion": 0.25, "deleteproportion": 0.25}
pytestmark = pytest.mark.usefixtures("loaded")


@pytest.fixture
def loaded(server, table):
    said(server, "load --threads 4", table=table, dataintegrity=True, **SHAPE)


def run_with_failures(server, table, failed, unknown=(), exit_code=0, **properties):
    """The ``failed`` inserts do not reach the server. The ``unknown`` ones do, and lose their answers."""
    is_tikv = server.database == "tikv"
    driver = TikvPythonDriver if is_tikv else driver_class(server.database)
    insert = driver.insert

    async def insert_or_fail(self, into, key, values):
        number = int(key.removeprefix(b"user")) if into == table else -1  # TiKV's notes are inserted too
        if number in failed:
            return Result(Outcome.FAILED, error="no_connection")
        result = await insert(self, into, key, values)
        return Result(Outcome.UNKNOWN, error="timeout") if number in unknown else result

    in_python = {"tikv.driver" if is_tikv else "engine": "python"}
    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(driver, "insert", insert_or_fail)
        return said(server, "run", exit_code, table=table, allowerrors="100%", **{**INSERTS, **in_python, **properties})


@on(TIKV, *FIVE_DATABASES)
@pytest.mark.in_ci_with(server=[TIKV, MariaDB, Redis])
def test_inserts_that_were_not_acknowledged_are_in_doubt(server, table):
    run_with_failures(server, table, {*range(110, 300), 303, 304}, {109, 302}, operationcount=205)
    assert "has grown to 303 records" in said(server, "verify data", table=table)
    everything = {"table": table, "recordcount": 303}
    assert re.search("192 records are in doubt.* 111 of 111 records", said(server, "verify data", **everything))
    reads = {"requestdistribution": "sequential", "operationcount": 111}
    assert "Records in doubt: 192 records" in said(server, "run -P workloadc", **reads, **everything)
    lose(server, table, [108, 300])
    assert "109 of 111 records are correct, 2 missing" in said(server, "verify data", 3, **everything)
    assert "Wrong data" in said(server, "run -P workloadc", 3, **reads, **everything)


@on(Redis)
@pytest.mark.parametrize("engine", ["native", "python"])
@pytest.mark.release
def test_runs_delete_their_way_through_a_gap(server, table, engine):
    run_with_failures(server, table, range(110, 1110), operationcount=1100)
    deletes = {"table": table, "readproportion": 0, "updateproportion": 0, "deleteproportion": 1, "engine": engine}
    for count, left in ((100, 100), (10, 90), (5, 85)):
        said(server, "run", operationcount=count, **deletes)
        assert f"{left} of {left} records are there" in said(server, "verify data", table=table, engine=engine)
    lose(server, table, [1199])
    assert "1 missing" in said(server, "verify data", 3, table=table, engine=engine)


@on(Redis)
@pytest.mark.parametrize(("lost", "exit_code"), [((), 0), (range(50, 90), 1)], ids=["no loss", "a loss"])
def test_a_run_that_meets_its_own_gap_reports_only_a_real_loss(server, table, lost, exit_code):
    lose(server, table, lost)
    output = run_with_failures(server, table, range(100, 1000), (), exit_code, operationcount=600, seed=1, **MIX)
    assert " not found" in output
    assert ("the run's deletes do not explain that" in output) == bool(lost)


@on(Redis)
def test_a_later_run_inserts_the_last_failed_records_again(server, table):
    run_with_failures(server, table, range(105, 110), operationcount=10)
    said(server, "run", table=table, operationcount=10, **INSERTS)
    assert "inserts" not in notes(server, table)
    lose(server, table, [107])
    assert "114 of 115 records" in said(server, "verify data", 3, table=table, recordcount=115)


@on(Redis)
def test_more_gaps_than_a_note_holds_hide_no_loss(server, table):
    failed = range(100, 100 + 4 * MAX_MISSING_RECORD_RANGES, 2)
    run_with_failures(server, table, failed, operationcount=4 * MAX_MISSING_RECORD_RANGES)
    assert len(notes(server, table)["inserts"]) < 4000
    everything = {"table": table, "recordcount": failed.stop}
    assert f"{len(failed)} records are in doubt" in said(server, "verify data", **everything)
    lose(server, table, [103, failed.stop - 3])
    assert ", 2 missing" in said(server, "verify data", 3, **everything)


@on(Redis)
def test_the_inserts_that_a_shard_did_not_begin_are_in_doubt(server, table):
    shards = {"table": table, "operationcount": 3000, "insertfrom": "recordcount", "seed": 1, **INSERTS}
    said(server, "run --shard 1/2", **shards)
    properties = {**server.properties, **shards, "shard": "0/2"}
    done = ycsbpy.run(database="redis", properties=properties, target=20, duration=0.2).accounting.ok
    for _ in range(2):
        output = said(server, "verify data", table=table, recordcount=3100)
        assert f"{1500 - done:,} records are in doubt" in output
        said(server, "run", table=table, operationcount=1, **INSERTS)
    assert [name for name in notes(server, table) if name.startswith("inserts")] == ["inserts"]
    lose(server, table, [612, 3099])
    assert ", 2 missing" in said(server, "verify data", 3, table=table, recordcount=3100)


@on(Redis)
def test_only_the_last_inserts_of_a_killed_run_are_in_doubt(server, table):
    with started(server, "run --target 20", table=table, operationcount=10_000, **INSERTS):
        assert until(lambda: json.loads(notes(server, table).get("inserts", "{}")).get("end", 0) > 102)
    noted = json.loads(notes(server, table)["inserts"])["end"]
    said(server, "load --ignore-manifest", table=table, dataintegrity=True, **{**SHAPE, "recordcount": noted + 50})
    lose(server, table, [noted + 1])
    everything = {"table": table, "recordcount": noted + 50}
    assert "1 record is in doubt" in said(server, "verify data", **everything)
    lose(server, table, [noted - 1])
    assert ", 1 missing" in said(server, "verify data", 3, **everything)


@on(Redis)
def test_a_load_fills_the_gaps(server, table):
    run_with_failures(server, table, [105], operationcount=10)
    said(server, "load", table=table, dataintegrity=True, **{**SHAPE, "recordcount": 120})
    lose(server, table, [105])
    assert "119 of 120 records" in said(server, "verify data", 3, table=table)


@on(Redis)
@pytest.mark.parametrize("note", ['{"end": 5000, "gaps": [[100, 9]], "rest": null}', '{"gaps": [[-1]]}', "[]"])
def test_a_note_that_is_outdated_or_damaged_accuses_nobody(server, table, note):
    ask(server, table, lambda _, opened: opened.write_metadata("inserts", note))
    said(server, "run", table=table, operationcount=5, **INSERTS)
    output = said(server, "verify data", table=table, recordcount=105)
    assert "105 of 105 records are there" in output


@on(Redis)
def test_a_restart_of_the_server_during_a_run_loses_nothing(table):
    with Redis() as own:

        def note():
            return json.loads(notes(own, table).get("inserts", "{}"))

        said(own, "load --threads 4", table=table, dataintegrity=True, **SHAPE)
        with started(own, "run --threads 4 --target 50", table=table, operationcount=10**6, **INSERTS) as run:
            assert until(lambda: note().get("end", 0) > 100)
            with own.killed():
                assert any("the most frequent error" in line for line in run.stdout)
            assert until(lambda: note()["gaps"])
            end = note()["end"]
            assert until(lambda: note()["end"] > end + 50)
            run.terminate()
            run.communicate(timeout=60)
        everything = {"table": table, "recordcount": note()["end"]}
        assert "in doubt" in said(own, "verify data", **everything)
        assert "Records in doubt" in said(own, "run -P workloadc", operationcount=500, **everything)
