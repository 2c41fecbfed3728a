"""``Rollback`` and ``expect=``. Real servers are in ``databases/common/integration/test_expected_refusals.py``."""

import asyncio
import contextlib

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy import Rollback, Scenario
from ycsbpy.cli.app import app
from ycsbpy.drivers.access import AccessError
from ycsbpy.drivers.memory import InMemoryKeyValueApi
from ycsbpy.errors import UsageError
from ycsbpy.ops import Outcome


def run_one(function, *, transaction=True, expect=(), count=1, **more):
    """Return the summary, and the keys that the operations have left."""
    scenario, driver, left = Scenario("s", transactions=True), ycsbpy.MemoryDriver(), []
    scenario.operation(transaction=transaction, name="it", expect=expect)(function)
    summary = ycsbpy.run(scenario, driver=driver, operationcount=count, threadcount=1, **more)
    reader = Scenario("s", transactions=True)

    @reader.operation
    async def read(db, draw):
        left.extend(key for key, _ in await db.scan())

    ycsbpy.run(reader, driver=driver, operationcount=1)
    return summary, left


def outcomes(summary):
    return summary.accounting.ok, [error.error for error in summary.errors], summary.calls["it"].expected


async def write_and_roll_back(db, draw=None):
    await db.put(b"undone", b"x")
    raise Rollback


def test_a_rollback_is_a_counted_success_that_writes_nothing():
    summary, left = run_one(write_and_roll_back, count=3)
    assert outcomes(summary) == (3, [], {"rollback": 3})
    assert (left, summary.calls["it"].bytes_written) == ([], 0)


def test_a_rollback_may_come_from_a_task_group():
    async def in_group(db, draw):
        async with asyncio.TaskGroup() as group:
            group.create_task(write_and_roll_back(db))

    assert outcomes(run_one(in_group)[0]) == (1, [], {"rollback": 1})


@pytest.mark.parametrize("is_caught", [False, True])
def test_the_rollback_of_an_inner_transaction_ends_the_operation_unless_it_is_caught(is_caught):
    async def outer(db, draw):
        with contextlib.suppress(*[Rollback] if is_caught else []):
            await db.transaction(write_and_roll_back)
        await db.put(b"after", b"x")

    summary, left = run_one(outer, transaction=False)
    assert outcomes(summary) == (1, [], {"rollback": 1})
    assert left == ([b"after"] if is_caught else [])


@pytest.mark.parametrize(("transaction", "more"), [(False, {}), (True, {"properties": {"tikv.type": "raw"}})])
def test_a_rollback_that_undoes_nothing_is_a_failure(transaction, more):
    summary, _ = run_one(write_and_roll_back, transaction=transaction, **more)
    assert outcomes(summary) == (0, ["raised_Rollback"], {})
    assert "only in a transaction" in summary.errors[0].example


def test_a_load_step_cannot_roll_back():
    scenario = Scenario("s", recordcount=2)
    scenario.load(transaction=True)(write_and_roll_back)
    with pytest.raises(ycsbpy.errors.RunError, match="not in a load step"):
        ycsbpy.load(scenario, driver=ycsbpy.MemoryDriver())


def test_a_rollback_hides_no_forgotten_await():
    async def forgets(db, draw):
        db.put(b"a", b"x")
        raise Rollback

    assert run_one(forgets)[0].accounting.ok == 0


def test_an_expected_conflict_is_not_repeated():
    async def conflicts(db, draw):
        async def lose(transaction):
            await transaction.put(b"key", b"ours")
            await db.put(b"key", b"theirs")

        await db.transaction(lose)

    summary, _ = run_one(conflicts, transaction=False, expect=["write_conflict"])
    assert outcomes(summary) == (1, [], {"write_conflict": 1})
    assert summary.calls["it"].repeated_transactions == 0


@pytest.mark.parametrize(
    ("error", "result"),
    [
        (AccessError(Outcome.FAILED, "unique_violation"), (1, [], {"duplicate_key": 1})),
        (AccessError(Outcome.UNKNOWN, "unique_violation"), (0, ["unique_violation"], {})),
        (AccessError(Outcome.FAILED, "check_violation"), (0, ["check_violation"], {})),
    ],
)
def test_only_a_named_refusal_that_has_written_nothing_is_expected(monkeypatch, error, result):
    async def refuse(*_, **__):
        raise error

    async def writes(db, draw):
        await db.delete(b"key")

    monkeypatch.setattr(InMemoryKeyValueApi, "delete", refuse)
    scenario = Scenario("s")
    scenario.operation(name="it", expect=["duplicate_key"])(writes)
    assert outcomes(ycsbpy.run(scenario, driver=ycsbpy.MemoryDriver(), operationcount=1)) == result


@pytest.mark.parametrize("expect", ["deadlock", ["timeout"], ["connection_lost"], ["raised_KeyError"], [1062], [""]])
def test_what_is_no_refusal_cannot_be_expected(expect):
    with pytest.raises(UsageError, match="expect"):
        Scenario("s").operation(expect=expect)(write_and_roll_back)


def test_the_command_shows_and_saves_rollbacks(tmp_path):
    path, report = tmp_path / "s.py", tmp_path / "run.json"
    path.write_text(
        "import ycsbpy\ns = ycsbpy.Scenario('s')\n@s.operation(transaction=True, expect=['deadlock'])\n"
        "async def it(db, draw):\n    await db.put(b'k', b'v')\n    raise ycsbpy.Rollback\n"
    )
    run = ["run", "memory", "-P", str(path), "-p", "operationcount=7"]
    assert "7 x rollback" in CliRunner().invoke(app, [*run, "--json", str(report)]).output
    assert ycsbpy.read_document(report).phases[-1].calls["it"].expected == {"rollback": 7}
    dry = CliRunner().invoke(app, [*run, "--dry-run"])
    assert dry.exit_code == 0
    assert "rollback" in dry.output
    assert "deadlock" in dry.output
