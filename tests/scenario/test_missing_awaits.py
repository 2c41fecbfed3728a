"""A forgotten ``await`` is noticed through a private function of Python, which the program gets back."""

import warnings

import pytest

import ycsbpy
from ycsbpy.scenario.unawaited import find_missing_await_location

HOOK = "_warn_unawaited_coroutine"
PYTHONS_OWN = getattr(warnings, HOOK)


def run(function):
    scenario = ycsbpy.Scenario("s")
    scenario.operation()(function)
    return ycsbpy.run(scenario, database="memory", operationcount=6, threadcount=3)


async def helper():
    pass


def test_python_calls_the_function_and_gets_it_back():
    async def forgets(db, draw):
        helper()

    summary = run(forgets)
    assert summary.accounting.failed == 6
    assert "the call of helper has no await" in summary.errors[0].example
    assert getattr(warnings, HOOK) is PYTHONS_OWN
    assert PYTHONS_OWN.__name__ == HOOK  # importing ycsbpy has not replaced it
    with pytest.warns(RuntimeWarning, match="never awaited"):
        helper()


def test_a_run_without_a_scenario_leaves_it_alone():
    seen = set()

    class Watching(ycsbpy.MemoryDriver):
        async def insert(self, *arguments):
            seen.add(getattr(warnings, HOOK))
            return await super().insert(*arguments)

    ycsbpy.load(driver=Watching(), recordcount=3)
    assert seen == {PYTHONS_OWN}


def test_a_scenario_runs_without_it(monkeypatch):
    async def read(db, draw):
        await db.get(b"k")

    monkeypatch.delattr(warnings, HOOK)
    assert run(read).accounting.ok == 6
    assert not hasattr(warnings, HOOK)


def test_a_function_that_the_program_sets_meanwhile_stays(monkeypatch):
    async def replaces(db, draw):
        setattr(warnings, HOOK, print)

    monkeypatch.setattr(warnings, HOOK, PYTHONS_OWN)  # for its undoing
    run(replaces)
    assert getattr(warnings, HOOK) is print


async def forgets_a_statement(db, draw):
    await db.sql("SELECT 1")
    db.sql("SELECT 2")


async def forgets_a_command(db, draw):
    await db.command("PING")
    db.command("PING")


@pytest.mark.parametrize("step", [forgets_a_statement, forgets_a_command])
def test_the_line_of_an_own_call_without_await_is_found(step):
    assert find_missing_await_location(step) == (__file__, step.__code__.co_firstlineno + 2)
