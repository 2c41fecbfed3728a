"""A plugin gets all that a built-in driver gets."""

import time

import pytest
from blocking import BlockingMemoryDriver

import ycsbpy
from ycsbpy.drivers import registry
from ycsbpy.drivers.catalog import Catalog
from ycsbpy.drivers.database import Database
from ycsbpy.drivers.memory import MemoryTables
from ycsbpy.errors import NotSupportedError, PropertyError

CALLS = ("read", "scan", "insert", "update", "delete")


class Notes(Catalog):
    def __init__(self, tables):
        self.tables, self.texts = tables, {}

    async def notes(self, table):
        return dict(self.texts)

    async def write_note(self, table, name, text):
        self.texts[name] = text

    async def delete_note(self, table, name):
        self.texts.pop(name, None)

    async def is_empty(self, table):
        return not self.tables.scan(table, b"", 1, None).rows

    async def drop(self, table, selection):
        self.tables.clear()
        selection.dropped_whole()
        return []


def plugin(base, monkeypatch, **more):
    """A driver of this form, which can also be named. ``events`` says what happened to it."""
    tables, events = MemoryTables(), []

    def method(function):
        async def awaited(_, *arguments):
            return function(*arguments)

        return awaited if base is ycsbpy.Driver else lambda _, *arguments: function(*arguments)

    body = {name: method(getattr(tables, name)) for name in CALLS}
    body |= {name: method(lambda name=name: events.append(name)) for name in ("open", "close")}
    body |= {"name": "mine", "tables": tables, "events": events, "from_config": classmethod(lambda cls, _: cls())}
    kind = type("Mine", (base,), {**body, **more})
    monkeypatch.setitem(registry._BUILT_IN_DRIVERS, "mine", f"{__name__}:Mine")
    monkeypatch.setitem(globals(), "Mine", kind)
    return kind


forms = pytest.mark.parametrize("base", [ycsbpy.Driver, ycsbpy.SyncDriver])


@forms
@pytest.mark.parametrize("is_named", [True, False])
def test_a_catalog_gives_descriptions_resume_and_drop(base, is_named, monkeypatch):
    kind = plugin(base, monkeypatch)
    notes = Notes(kind.tables)
    kind.catalog = lambda _: notes
    place = {"database": "mine"} if is_named else {"driver": kind()}
    first = ycsbpy.load(**place, recordcount=30, fieldcount=2, target=20, duration="0.1s").accounting.ok
    assert ycsbpy.load(**place, resume=True).accounting.ok == 30 - first
    assert ycsbpy.load(**place, resume=True).accounting.ok == 0
    kind.events.clear()
    assert ycsbpy.run("workloada", **place, operationcount=200).accounting.ok == 200
    assert kind.events == (["open", "close"] if is_named else [])
    assert ycsbpy.verify_data(**place).records == 30
    with pytest.raises(PropertyError, match="was loaded with 2"):
        ycsbpy.run("workloada", **place, fieldcount=3)
    ycsbpy.load(**place, recordcount=3, dropdata=True)
    assert len(kind.tables.scan("usertable", b"", 99, None).rows) == 3
    assert ycsbpy.drop(**place).is_whole
    assert notes.texts == {}


def test_a_driver_that_has_read_a_described_property_is_made_again(monkeypatch):
    counts = []

    def from_config(cls, config):
        counts.append(config.integer("fieldcount"))
        return cls()

    kind = plugin(ycsbpy.Driver, monkeypatch, from_config=classmethod(from_config))
    notes = Notes(kind.tables)
    kind.catalog = lambda _: notes
    ycsbpy.load(database="mine", recordcount=5, fieldcount=2)
    ycsbpy.run("workloadc", database="mine", operationcount=5)
    assert counts == [2, 10, 2]
    assert kind.events == ["open", "close"] * 3


@forms
def test_a_driver_is_told_of_its_clients(base, monkeypatch):
    counts = []

    async def awaited(_, count):
        counts.append(count)

    expect = awaited if base is ycsbpy.Driver else lambda _, count: counts.append(count)
    ycsbpy.load(driver=plugin(base, monkeypatch, expect_clients=expect)(), recordcount=9, threads=3)
    assert counts == [3]


@pytest.mark.parametrize(("has_server", "cpu", "is_said"), [(True, 0.95, True), (True, 0.2, False), (False, 1, False)])
def test_busy_threads_of_a_blocking_driver_are_a_problem(has_server, cpu, is_said, monkeypatch):
    """Each of two threads has used half of the CPU time, in a phase of 100 seconds."""
    times = (time.monotonic_ns() + 100 * 10**9, int(cpu * 50 * 10**9), 0)
    monkeypatch.setattr("ycsbpy.runner.python_delays._read_wall_cpu_and_queue_ns", lambda: times)
    driver = type("Mine", (BlockingMemoryDriver,), {"has_server": has_server})(MemoryTables())
    assert ("Delayed by Python" in str(ycsbpy.load(driver=driver, recordcount=9, threads=2).problems)) == is_said


def test_a_blocking_driver_is_refused_before_it_is_opened(monkeypatch, tmp_path):
    kind = plugin(ycsbpy.SyncDriver, monkeypatch)
    for files, more in (("closedeconomy", {}), ("workloada", {"history": str(tmp_path / "h")})):
        with pytest.raises(NotSupportedError):
            ycsbpy.run(files, database="mine", **more)
    assert kind.events == []


def test_the_hooks_of_a_database_are_called_in_the_order_of_the_steps(monkeypatch):
    class Watcher:
        def __init__(self, driver):
            self.driver = driver

        async def read_baseline_stats(self, *, reads):
            self.driver.events.append("begin")

        async def stop(self):
            pass

        async def add_stats_to_summary(self, summary):
            self.driver.events.append(summary.accounting.ok)
            return summary

    class Mine(Database):
        def validate_job_before_connect(self, intent):
            self.driver.events.append("check")

        async def check_server_can_run_job(self, intent):
            self.driver.events.append((intent.operations, intent.max_record_bytes))

        def create_server_watcher(self):
            return Watcher(self.driver)

    kind = plugin(ycsbpy.Driver, monkeypatch)
    monkeypatch.setattr("ycsbpy.drivers.registry.Database", Mine)  # the class that plugins share
    ycsbpy.load(database="mine", recordcount=4)
    assert kind.events == ["check", "open", "check", ({"INSERT"}, 1000), "begin", 4, "close"]


class Inserts(ycsbpy.Workload):
    settings = "its own"

    def draw(self, phase, number):
        return ycsbpy.Operation(number, ycsbpy.OpKind.INSERT, b"%d" % number, values={"field0": b"v"})


@forms
def test_plugins_may_have_settings_of_their_own(base, monkeypatch):
    driver = plugin(base, monkeypatch, settings="its own")()
    assert ycsbpy.run(workload=Inserts(), driver=driver, recordcount=5, operationcount=9).accounting.ok == 9
