"""Commands that write to one table notice each other."""

import json
import re
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import asdict
from unittest.mock import patch

import pytest
from click.testing import CliRunner
from processes import until
from serverkit import flags

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.databases.tikv.catalog import TikvCatalog
from ycsbpy.errors import ClusterError, RunError, UsageError
from ycsbpy.jobs.build import build_job
from ycsbpy.jobs.execute import run_job
from ycsbpy.jobs.table_queries import query_table
from ycsbpy.runner.stop import StopSignal
from ycsbpy.tables import heartbeat

pytestmark = pytest.mark.real

INSERTS = {"readproportion": 0, "updateproportion": 0, "insertproportion": 1}
SHARD_FLAGS = r"--seed (\d+) --shard (\d/\d)"


@pytest.fixture(autouse=True)
def _quick_beats(monkeypatch):
    monkeypatch.setattr(heartbeat, "HEARTBEAT_INTERVAL_S", 0.1)
    monkeypatch.setattr(heartbeat, "HEARTBEAT_TIMEOUT_S", 60)


def notes(table):
    async def read(_, opened):
        return opened.metadata

    return query_table("tikv", ycsbpy.make_config(table), None, read, None)


def stoppable(command, properties, stop):
    """Do a slow command until it is stopped."""
    return run_job(build_job(command, "tikv", ycsbpy.make_config({**properties, "target": 5})), stop=stop)


@contextmanager
def meanwhile(command, table, **more):
    def count_admitted():
        return sum('"is_admitted": true' in text for text in notes(table).values())

    stop, others = StopSignal(), count_admitted()
    with ThreadPoolExecutor(1) as thread:
        result = thread.submit(stoppable, command, table | more, stop)
        try:
            assert until(lambda: result.done() or count_admitted() > others)
            assert not result.done(), result.result()
            yield
        finally:
            stop.request()


@pytest.mark.parametrize(("settings", "lists_entries"), [({}, False), (INSERTS, True)])
def test_only_a_run_that_can_collide_with_newcomers_lists_the_metadata(table, monkeypatch, settings, lists_entries):
    ycsbpy.load(properties=table, recordcount=100)
    listings = []
    list_notes, renew = TikvCatalog.notes, heartbeat.Heartbeat.check_table_intact_and_renew

    async def renew_and_record(self):
        with patch.object(TikvCatalog, "notes", autospec=True, side_effect=list_notes) as listed:
            await renew(self)
        listings.append(listed.called)

    monkeypatch.setattr(heartbeat.Heartbeat, "check_table_intact_and_renew", renew_and_record)
    with meanwhile("run", table, recordcount=100, operationcount=10_000, **settings):
        listings.clear()
        assert until(lambda: len(listings) > 3)
        assert listings[1:4] == [lists_entries] * 3


def test_a_load_refuses_what_would_spoil_it(table):
    with meanwhile("load", table, recordcount=5000, insertcount=4000):
        with pytest.raises(
            UsageError, match=r"in use: ycsbpy load \(process \d+ on .+\) is loading it with fieldcount=1"
        ):
            ycsbpy.load(properties={**table, "fieldcount": 3}, recordcount=5000)
        with pytest.raises(UsageError, match=r"ycsbpy load .* is loading it;"):
            ycsbpy.drop(properties=table)
        assert ycsbpy.load(properties=table, recordcount=5000, insertstart=4990).accounting.ok == 10
    assert json.loads(notes(table)[""])["fieldcount"] == "1"
    assert not [name for name in notes(table) if name.startswith("user-")]


def test_only_one_run_inserts_unless_the_second_stands_in_for_another_tool(table):
    ycsbpy.load(properties=table, recordcount=10)
    words = ["run", "tikv", *flags(table | INSERTS | {"operationcount": 20, "target": 10, "profile": "ycsb"})]
    with meanwhile("run", table, **INSERTS, operationcount=5000):
        with pytest.raises(UsageError, match=r"in use: ycsbpy run .* the same records.*--shard"):
            ycsbpy.run(properties=table, **INSERTS, operationcount=20)
        assert CliRunner().invoke(app, words).exit_code == 2
        for link in ("go-ycsb", "ycsb"):
            allowed = CliRunner().invoke(app, words, prog_name=link)
            assert (allowed.exit_code, "Shared table" in allowed.stderr) == (0, True), allowed.output
        updates = ycsbpy.run(properties=table, readproportion=0, updateproportion=1, operationcount=5)
    assert "Shared table" not in str(updates.problems)
    assert ycsbpy.run(properties=table, **INSERTS, operationcount=5).accounting.ok == 5


def test_a_second_run_that_inserts_is_forced_or_follows_the_advice(table):
    ycsbpy.load(properties=table, recordcount=10)
    with meanwhile("run", table, **INSERTS, operationcount=5000):
        with pytest.raises(UsageError, match="--force") as refusal:
            ycsbpy.run("workloadd", properties=table, operationcount=20)
        forced = ycsbpy.run("workloadd", properties=table, operationcount=20, force=True)
    assert (forced.accounting.ok, [one for one in forced.problems if one.exit_code]) == (20, [])
    first, second = ({"seed": seed, "shard": shard} for seed, shard in re.findall(SHARD_FLAGS, str(refusal.value)))
    with meanwhile("run", table, **INSERTS, operationcount=5000, **first):
        assert ycsbpy.run(properties=table, **INSERTS, operationcount=20, **second).accounting.ok == 10


@pytest.mark.parametrize("program", ["ycsbpy", "ycsb"])
def test_runs_that_insert_into_separate_ranges_do_not_conflict(table, program):
    ycsbpy.load(properties=table, recordcount=30)
    first, second, third = (
        {"insertstart": 10 * part, "insertcount": 10, "recordcount": (3 - part) * 10**6, "operationcount": 20}
        for part in range(3)
    )
    long = {**INSERTS, "operationcount": 5000}
    with meanwhile("run", table, **first | long), meanwhile("run", table, **second | long):
        words = ["run", "tikv", "-P", "workloade", *flags(table | third | {"target": 40, "insertproportion": 0.5})]
        result = CliRunner().invoke(app, words, prog_name=program)
        assert (result.exit_code, "same records" in result.output) == (0, False), result.output
        with pytest.raises(UsageError, match="the same records"):
            ycsbpy.run("workloade", properties=table | third | {"recordcount": second["recordcount"]})


def test_a_run_fails_if_its_inserts_reach_those_of_another(table):
    ycsbpy.load(properties=table, recordcount=10)
    part = {**INSERTS, "insertcount": 10, "insertfrom": "recordcount"}
    with meanwhile("run", table, **part, recordcount=30, operationcount=5000):
        summary = ycsbpy.run(properties=table, **part, recordcount=10, operationcount=40, target=50)
    assert ("shared_table", 1) in [(one.kind, one.exit_code) for one in summary.problems]


def test_a_killed_command_blocks_nothing(table, monkeypatch):
    monkeypatch.setattr(heartbeat, "HEARTBEAT_TIMEOUT_S", 0.3)
    ycsbpy.load(properties=table, recordcount=10)
    text = json.dumps(asdict(heartbeat.WriterProcessInfo("load", is_admitted=True)))
    query_table("tikv", ycsbpy.make_config(table), None, lambda _, opened: opened.write_metadata("user-1", text), None)
    assert ycsbpy.drop(properties=table).deleted == 10
    assert notes(table) == {}


def test_of_two_loads_that_begin_together_one_goes_on(table):
    together = threading.Barrier(2)

    def load(fields):
        together.wait()
        try:
            return stoppable("load", {**table, "fieldcount": fields, "recordcount": 5000}, stop)
        except UsageError:
            stop.request()
            return None

    stop = StopSignal()
    with ThreadPoolExecutor(2) as threads:
        assert list(threads.map(load, (1, 2))).count(None) == 1


def test_an_interrupted_drop_is_not_called_wrong_data(table, monkeypatch):
    async def fail(*arguments):
        await drop(*arguments)
        raise ClusterError("timeout")

    drop = TikvCatalog.drop
    ycsbpy.load(properties=table, recordcount=10)
    with monkeypatch.context() as patched:
        patched.setattr(TikvCatalog, "drop", fail)
        with pytest.raises(ClusterError, match=r"is not dropped yet \(timeout\)"):
            ycsbpy.drop(properties=table)
    for command, more in ((ycsbpy.run, {}), (ycsbpy.verify_data, {}), (ycsbpy.load, {"resume": True})):
        with pytest.raises(RunError, match=r"the drop of the table .* was interrupted"):
            command("workloadc", properties=table, **more)
    assert "was interrupted" in str(ycsbpy.load(properties=table, recordcount=10).problems)
    assert ycsbpy.verify_data(properties=table).records == 10
