"""A refusal names every check that ``--force`` would override."""

import asyncio

import pytest

from ycsbpy.config import make_config
from ycsbpy.drivers import force
from ycsbpy.drivers.force import collect_refusals, refuse_unless_forced
from ycsbpy.errors import ClusterError, RunError, UsageError, YcsbpyError

CONFIG = make_config({})


def error_of(check, side_effects=()):
    async def admit():
        async with collect_refusals(side_effects):
            refuse_unless_forced(CONFIG, "a store is down", "start it", ClusterError)
            await check()

    with pytest.raises(YcsbpyError) as raised:
        asyncio.run(admit())
    assert "a store is down" in str(raised.value)
    return raised.value


def test_one_refusal_keeps_its_exit_code():
    assert type(error_of(lambda: asyncio.sleep(0))) is ClusterError


def test_a_later_refusal_is_named_too():
    async def check():
        refuse_unless_forced(CONFIG, "foreign rows", "choose another table")

    error = error_of(check)
    assert type(error) is UsageError
    assert "foreign rows; choose another table" in str(error)


def test_what_else_the_flag_would_change_is_named():
    assert "sends files" in str(error_of(lambda: asyncio.sleep(0), ["sends files"]))


def test_a_later_error_hides_no_refusal():
    async def check():
        raise RunError("no privilege")

    assert "no privilege" in str(error_of(check))


def test_a_check_that_gets_no_response_is_not_passed_over_in_silence(monkeypatch):
    monkeypatch.setattr(force, "_TIME_FOR_OTHER_CHECKS_S", 0)
    assert "other checks" in str(error_of(asyncio.Event().wait))


def test_a_task_that_outlives_the_checks_raises_its_own_refusal():
    async def admit():
        admitted = asyncio.Event()

        async def watch():
            await admitted.wait()
            refuse_unless_forced(CONFIG, "the disk is full", "add space")

        async with collect_refusals():
            watching = asyncio.create_task(watch())
        admitted.set()
        await watching

    with pytest.raises(UsageError, match="the disk is full"):
        asyncio.run(admit())
