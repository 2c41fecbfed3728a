"""A run fails if it did less work because records were missing, or because a plugin returned none."""

import pytest

import ycsbpy
from ycsbpy import Operation, OpKind, Outcome, Phase, Result

EACH_ONCE = {"recordcount": 1000, "operationcount": 1000, "insertorder": "ordered", "requestdistribution": "sequential"}


class Forgetful(ycsbpy.MemoryDriver):
    """Loses 8 of the records that a run loads first."""

    async def insert(self, table, key, values):
        is_lost = int(key.removeprefix(b"user")) in range(100, 108)
        return Result(Outcome.OK) if is_lost else await super().insert(table, key, values)


class Stub(ycsbpy.SyncDriver):
    def read(self, *_):
        return Result(Outcome.OK)

    insert = update = delete = scan = read


def failures(summary):
    return [(problem.kind, problem.exit_code) for problem in summary.problems if problem.exit_code]


@pytest.mark.parametrize(
    ("settings", "fails"),
    [
        ({}, True),
        ({"allowmisses": 7}, True),
        ({"allowmisses": 8}, False),
        ({"allowmisses": "1%"}, False),
        ({"insertproportion": 0.01}, True),
        ({"insertproportion": 0.01, "requestdistribution": "latest", "operationcount": 20_000}, True),
        (
            {"insertproportion": 0.01, "requestdistribution": "latest", "operationcount": 20_000, "allowmisses": "1%"},
            False,
        ),
    ],
)
def test_no_record_of_a_complete_load_may_be_missing(settings, fails):
    summary = ycsbpy.run("workloadc", database=Forgetful, seed=1, **EACH_ONCE | settings)
    assert summary.accounting.not_found
    assert failures(summary) == [("records_not_found", 1)] * fails


class Carts(ycsbpy.Workload):
    """Loads 1,000 records, and reads each number once."""

    def draw(self, phase, number):
        if phase == Phase.LOAD:
            return Operation(number, OpKind.INSERT, b"user%d" % number, values={"field0": b"x"})
        return Operation(number, OpKind.READ, b"user%d" % number)


class Redrawn(ycsbpy.CoreWorkload):
    def draw(self, phase, number):
        return super().draw(phase, number)


@pytest.mark.parametrize(
    ("base", "declared", "settings", "fails"),
    [
        (Carts, {}, {}, False),
        (Carts, {}, {"allowmisses": 0}, True),
        (Carts, {}, {"recordcount": 990}, True),
        (Carts, {}, {"recordcount": 500, "allowmisses": "100%"}, False),
        (Carts, {"finds_all": True}, {}, True),
        (Carts, {"finds_all": False}, {"recordcount": 1}, False),
        (Carts, {"finds_all": False}, {"allowmisses": 7}, True),
        (Carts, {"operation_names": lambda _, phase: ["READ"] * (phase != Phase.LOAD)}, {}, True),  # it has no load
        (Redrawn, {}, {}, False),
        (Redrawn, {}, {"insertstart": 90, "insertcount": 20}, True),
        (ycsbpy.CoreWorkload, {}, {}, True),
        (ycsbpy.CoreWorkload, {"finds_all": False}, {}, False),
    ],
)
def test_a_class_may_miss_one_percent_unless_it_declares_otherwise(base, declared, settings, fails):
    summary = ycsbpy.run(type("Own", (base,), declared), database=Forgetful, seed=1, **EACH_ONCE | settings)
    assert summary.accounting.not_found
    assert failures(summary) == [("records_not_found", 1)] * fails


@pytest.mark.parametrize(
    ("workload", "settings", "fails"),
    [
        ("workloada", {}, True),
        ("workloadc", {}, True),
        ("workloade", {}, True),
        ("workloadf", {}, True),
        ("workloadc", {"allowmisses": "100%"}, False),
        ("workloadc", {"absentreadfraction": 1}, False),
        ("workloadc", {"readproportion": 0, "updateproportion": 1}, False),
    ],
)
def test_reads_without_a_record_count_as_misses(workload, settings, fails):
    summary = ycsbpy.run(workload, database=Stub, recordcount=100, operationcount=100, **settings)
    assert failures(summary) == [("empty_reads", 1)] * fails


def test_deletes_do_not_explain_that_no_read_has_a_record():
    summary = ycsbpy.run("workloadc", database=Stub, recordcount=100, operationcount=100, deleteproportion=0.1)
    assert failures(summary) == [("records_not_found", 1)]


@pytest.mark.parametrize(
    ("features", "settings", "fails"),
    [
        ("counts loads", {}, True),
        ("counts", {}, True),
        ("counts loads", {"allowmisses": "100%"}, False),
        ("counts loads deletes", {}, True),
        ("counts loads deletes shrinks", {}, False),
        ("counts loads deletes shrinks", {"allowmisses": 0}, True),
        ("loads", {"allowmisses": 0}, False),
    ],
)
def test_a_scenario_fails_only_for_rows_that_it_calls_missing(features, settings, fails):
    scenario = ycsbpy.Scenario("shop", recordcount=5)

    if "loads" in features:

        @scenario.load
        async def fill(db, draw):
            await db.put(b"item%d" % draw.number, b"x")

    @scenario.operation
    async def view(db, draw):
        if await db.get(b"other") is None and "counts" in features:
            db.count("missing rows")
        if "deletes" in features:
            await db.delete(b"item0")

    if "shrinks" in features:
        scenario.traits(shrinking=["view"])
    summary = ycsbpy.run(scenario, database="memory", operationcount=20, **settings)
    assert failures(summary) == [("rows_not_found", 1)] * fails


@pytest.mark.parametrize(
    ("call", "settings", "fails"),
    [("get", {}, True), ("", {}, True), ("get", {"allowmisses": "100%"}, False), ("put", {}, False)],
)
def test_a_scenario_whose_load_writes_nothing_fails(call, settings, fails):
    scenario = ycsbpy.Scenario("shop", recordcount=5)

    @scenario.load
    async def fill(db, draw):
        if call:
            await (db.get(b"item") if call == "get" else db.put(b"item", b"x"))

    summary = ycsbpy.load(scenario, database="memory", **settings)
    assert failures(summary) == [("nothing_written", 1)] * fails
