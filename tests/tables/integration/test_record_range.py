"""Commands work on the records that a table holds now."""

import pytest

import ycsbpy
from ycsbpy.errors import DataIntegrityError, PropertyError, RunError
from ycsbpy.jobs.table_queries import query_table
from ycsbpy.tables.records.lookup import records_exist
from ycsbpy.workload.registry import make_workload

pytestmark = pytest.mark.real

NONE = {"readproportion": 0, "updateproportion": 0}
READS = {**NONE, "readproportion": 1, "operationcount": 60}
CHURN = {**NONE, "readproportion": 0.2, "insertproportion": 0.4, "deleteproportion": 0.4, "operationcount": 60}


def existing(table, end):
    config = ycsbpy.make_config({**table, "recordcount": 1})
    found = query_table(
        "tikv", config, None, lambda driver, _: records_exist(driver, make_workload(config, 0), range(end)), None
    )
    return [number for number, is_there in enumerate(found) if is_there]


def failures(summary):
    return [problem.title for problem in summary.problems if problem.exit_code]


@pytest.mark.parametrize("by", ["a run", "another tool"])
def test_added_records_count(table, by):
    ycsbpy.load(properties=table, recordcount=20)
    if by == "a run":
        ycsbpy.run(properties=table, **NONE, insertproportion=1, operationcount=20)
    else:
        ycsbpy.load(properties=table, recordcount=40, ignoremanifest=True)
    assert ycsbpy.run(properties=table, **READS, recordcount=40).accounting.ok == 60
    assert ycsbpy.verify_data(properties=table, recordcount=40).records == 40
    assert "has grown to 40 records since its load" in str(ycsbpy.run(properties=table, **READS).problems)
    with pytest.raises(PropertyError, match="has 40 records"):
        ycsbpy.run(properties=table, **READS, recordcount=41)


@pytest.mark.release
def test_each_run_deletes_the_oldest_remaining_records(table):
    ycsbpy.load(properties=table, recordcount=40)
    first, end = 0, 40
    for seed in range(3):  # until no loaded record is left
        summary = ycsbpy.run(properties={**table, "threadcount": 1}, **CHURN, recordcount=40, seed=seed)
        first, end = first + summary.by_kind["DELETE"].ok, end + summary.by_kind["INSERT"].ok
        assert (summary.accounting.ok, failures(summary)) == (60, [])
    assert first > 40
    assert existing(table, end + 5) == list(range(first, end))
    assert ycsbpy.run(properties=table, **READS).accounting.ok == 60
    assert ycsbpy.verify_data(properties=table).records == min(40, end - first)


def test_a_new_load_begins_at_the_first_record_again(table):
    for again in ({}, {"ignoremanifest": True}, {}):
        ycsbpy.load(properties=table, recordcount=20, **again)
        ycsbpy.run(properties=table, **NONE, deleteproportion=1, operationcount=5)
        assert existing(table, 20) == list(range(5, 20))


def test_records_that_no_run_has_deleted_are_missing(table):
    ycsbpy.load(properties=table, recordcount=20)
    ycsbpy.run(properties=table, **NONE, recordcount=20, deleteproportion=1, operationcount=5, ignoremanifest=True)
    with pytest.raises(DataIntegrityError, match="5 records are not as loaded"):
        ycsbpy.verify_data(properties=table)


def test_deletes_need_records(table):
    deletes = {**NONE, "recordcount": 10, "deleteproportion": 1, "operationcount": 15}
    with pytest.raises(RunError, match="has none of the records to work on: it was not loaded"):
        ycsbpy.run(properties=table, **deletes)
    ycsbpy.load(properties=table, recordcount=10)
    [problem] = [one for one in ycsbpy.run(properties=table, **deletes).problems if one.exit_code]
    assert str(problem).startswith("Table emptied: at least 5 deletes had no record left")
    with pytest.raises(RunError, match="runs have deleted them"):
        ycsbpy.run(properties=table, **deletes)


def scenario(step, **parameters):
    shop = ycsbpy.Scenario("shop", recordcount=5)
    for name, default in parameters.items():
        shop.parameter(name, default, "")
    shop.load(step)

    @shop.operation()
    async def look(db, draw):
        await db.get(b"item/0")

    return shop


async def with_size(db, draw, size):
    await db.put(b"item/%d" % draw.number, bytes(size))


async def with_width(db, draw, width):
    await db.put(b"item/%d" % draw.number, bytes(width))


def test_changed_parameters_of_a_load_are_named(table):
    del table["fieldcount"]

    def warnings(changed):
        problems = ycsbpy.run(changed, properties=table, operationcount=3).problems
        assert "Not loaded" not in str(problems)
        return [problem.text for problem in problems if "was loaded" in problem.text]

    ycsbpy.load(scenario(with_size, size=3), properties=table)
    [text] = warnings(scenario(with_width, width=3))
    assert "was loaded without the parameter width and with size=3, which the load step no longer has" in text
    [text] = warnings(scenario(with_size, size=4))
    assert text.startswith("size=3 is used, not the default 4")
    ycsbpy.load(scenario(with_size, size=3), properties=table, size=9)
    assert warnings(scenario(with_size, size=3)) == []
