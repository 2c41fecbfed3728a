"""Several load steps and ``after_load``: their declaration, their order, and how their records are counted."""

import asyncio
from contextlib import nullcontext

import pytest
from click.testing import CliRunner
from hypothesis import given, settings
from hypothesis import strategies as st

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.drivers.memory import MemoryDriver
from ycsbpy.errors import ClusterError, RunError, UsageError
from ycsbpy.measure.load_steps import DataLoadStepPlan, batch_count_to_record_count, record_count_to_batch_count
from ycsbpy.ops import Phase
from ycsbpy.runner.pacing import make_send_schedule
from ycsbpy.runner.plan import PhasePlan


def shop(seen, *, fails_at=None, **options):
    """Each record notes its step and number when it ends. Record 0 is the slowest of its step."""
    scenario = ycsbpy.Scenario("shop", recordcount=20, **options)
    scenario.parameter("shelves", 3)

    async def note(name, draw):
        for _ in range(5 if draw.number == 0 else 1):
            await asyncio.sleep(0)
        assert (name, draw.number) != fails_at
        seen.append((name, draw.number))

    @scenario.load(count=lambda shelves, recordcount: shelves * recordcount // 10)
    async def shelf(db, draw):
        await note("shelf", draw)

    @scenario.load(count=0)
    async def nothing(db, draw):
        await note("nothing", draw)

    @scenario.load
    async def item(db, draw):
        await note("item", draw)

    @scenario.load(count=2)
    async def clerk(db, draw):
        await note("clerk", draw)

    @scenario.after_load
    async def open_doors(db):
        assert fails_at != "after_load"
        seen.append(("after_load", 0))

    @scenario.operation
    async def look(db, draw):
        seen.append(("look", 0))

    return scenario


def in_order(**counts):
    return [name for name, count in counts.items() for _ in range(count)]


def test_a_step_begins_when_the_one_before_it_is_complete():
    seen = []
    summary = ycsbpy.load(shop(seen), database="memory", threadcount=8, shelves=4)
    assert [name for name, _ in seen] == in_order(shelf=8, item=20, clerk=2, after_load=1)
    assert sorted(number for name, number in seen if name == "item") == list(range(20))
    assert {name: ended.ok for name, ended in summary.by_kind.items()} == {"shelf": 8, "item": 20, "clerk": 2}
    assert (summary.accounting.planned, summary.records) == (30, 30)


def test_a_run_on_a_new_database_loads_all_steps_first():
    seen = []
    ycsbpy.run(shop(seen), database="memory", operationcount=1)
    assert [name for name, _ in seen] == in_order(shelf=6, item=20, clerk=2, after_load=1, look=1)
    with pytest.raises(ClusterError, match="AssertionError"):
        ycsbpy.run(shop([], fails_at=("shelf", 1)), database="memory")
    with pytest.raises(RunError, match="open_doors has failed"):
        ycsbpy.run(shop([], fails_at="after_load"), database="memory")


@pytest.mark.parametrize(
    ("fails_at", "last"), [(("shelf", 1), "shelf"), (("clerk", 1), "clerk"), ("after_load", "clerk")]
)
def test_nothing_follows_a_failure_even_if_errors_are_allowed(tmp_path, fails_at, last):
    seen, report = [], tmp_path / "load.json"
    with nullcontext() if fails_at == "after_load" else pytest.raises(RunError):
        ycsbpy.load(shop(seen, fails_at=fails_at), database="memory", threadcount=8, allowerrors="100%", save=report)
    document = ycsbpy.read_document(report)
    assert seen[-1][0] == last
    assert [problem.kind for problem in document.headlines if problem.exit_code] == ["load_incomplete"]
    assert document.phases[-1].accounting.adds_up


def test_a_time_limit_ends_the_clients_that_wait_for_a_step():
    seen = []
    summary = ycsbpy.load(shop(seen), database="memory", threadcount=16, target=10, maxexecutiontime="0.15s")
    assert summary.stopped_by == "time limit"
    assert {name for name, _ in seen} <= {"shelf"}


def test_only_the_first_step_draws_as_a_single_step_does():
    def draws(steps):
        scenario, drawn = ycsbpy.Scenario("draws", recordcount=1), []
        for number in range(steps):

            async def step(db, draw):
                drawn.append(draw.bytes(16))

            step.__name__ = f"step{number}"
            scenario.load(step)
        ycsbpy.load(scenario, database="memory", seed=1)
        return drawn

    assert draws(3)[:1] == draws(1)
    assert len(set(draws(3))) == 3


def test_after_load_needs_no_load_step():
    scenario, driver = ycsbpy.Scenario("only", recordcount=1), MemoryDriver()

    @scenario.after_load
    async def fill(db):
        await db.put(b"key", b"value")

    ycsbpy.load(scenario, driver=driver)
    assert asyncio.run(driver.access("only").get(b"key")) == b"value"


@pytest.mark.parametrize("part", [{"shard": "0/2", "seed": 1}, {"insertstart": 5}, {"insertcount": 5}])
def test_a_part_of_a_load_with_an_order_is_refused(part):
    seen = []
    with pytest.raises(UsageError, match="would not wait for each other"):
        ycsbpy.load(shop(seen), database="memory", **part)
    assert not seen


def counted(count, seen=None):
    scenario = ycsbpy.Scenario("counted")

    @scenario.load(count=count)
    async def step(db, draw):
        seen.append(draw.number)

    return scenario


def test_a_single_step_with_a_count_can_be_divided():
    seen = []
    ycsbpy.load(
        counted(lambda recordcount: 2 * recordcount, seen), database="memory", recordcount=3, shard="1/2", seed=1
    )
    assert seen == [1, 3, 5]


def test_a_recordcount_that_no_step_uses_is_named():
    problems = ycsbpy.load(counted(1, []), database="memory", recordcount=3).problems
    assert any("does not use recordcount" in problem.text for problem in problems)


@pytest.mark.parametrize(
    "count", [-1, 2.5, "7", 0, lambda: -1, lambda recordcount: recordcount / 10, lambda: 1 // 0, lambda unknown: 1]
)
def test_a_wrong_count_is_refused(count):
    with pytest.raises(UsageError, match="count"):
        ycsbpy.load(counted(count), database="memory")


STEPS = """
import ycsbpy

shop = ycsbpy.Scenario("shop", recordcount=50_000)

@shop.load
async def item(db, draw):
    await db.put(b"item/%d" % draw.number, b"7")

@shop.load(count=lambda recordcount: recordcount // 10)
async def offer(db, draw, recordcount):
    price = await db.get(b"item/%d" % (recordcount - 1 - draw.number))
    await db.put(b"offer/%d" % draw.number, b"%d" % int(price))

@shop.after_load
async def announce(db):
    await db.put(b"is/open", b"yes")

@shop.operation
async def look(db, draw):
    await db.get(b"is/open")
"""


@pytest.mark.parametrize("command", ["load memory --dry-run", "explain"])
@pytest.mark.parametrize("recordcount", [20, 50_000])
@pytest.mark.long
def test_a_dry_run_shows_each_step(tmp_path, command, recordcount):
    """With many records, the second step misses those that the dry run has left out. That is no failure."""
    (file := tmp_path / "shop.py").write_text(STEPS)
    result = CliRunner().invoke(app, [*command.split(), "-P", str(file), "-p", f"recordcount={recordcount}"])
    assert result.exit_code == 0, result.output
    assert f"{recordcount + recordcount // 10:,} records" in result.output
    assert all(name in result.output for name in ("item/0", f"item/{recordcount - 1}", "is/open"))


@settings(derandomize=True, max_examples=50)
@given(st.lists(st.tuples(st.integers(1, 30), st.integers(1, 9)), min_size=2, max_size=4))
def test_each_block_is_due_with_its_first_record(sizes):
    steps = tuple(DataLoadStepPlan(f"step{place}", *size) for place, size in enumerate(sizes))
    blocks = [
        len(range(step.records)[at : at + step.batch_size])
        for step in steps
        for at in range(0, step.records, step.batch_size)
    ]
    plan = PhasePlan(Phase.LOAD, sum(blocks), target_rate=1000.0, batch_size=9, load_step_sizes=steps)
    times = make_send_schedule(plan)
    assert plan.shard_operation_count == len(blocks) == record_count_to_batch_count(steps, sum(blocks))
    for number in range(len(blocks)):
        assert batch_count_to_record_count(steps, number) == sum(blocks[:number])
        assert times.due_ns(number) == sum(blocks[:number]) * 1_000_000
        assert times.count_operations_due_before(times.due_ns(number) + 1) == number + 1


@pytest.mark.parametrize(
    "tables", [lambda: "item", lambda: set() - {1}, lambda: [1], lambda: 1 // 0, lambda unknown: ["item"]]
)
def test_a_wrong_function_for_the_tables_is_refused(tables):
    with pytest.raises(UsageError, match="tables"):
        ycsbpy.load(shop([], tables=tables), database="memory")
