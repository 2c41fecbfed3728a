"""A scenario's calls on etcd, which go through a native connection."""

import asyncio

import pytest
from scenariokit import answer_of, perform, run
from servers import PASSWORD, Etcd
from shared_servers import on

import ycsbpy
from ycsbpy.databases.etcd.native_calls import NativeCalls

pytestmark = pytest.mark.sanitized


@pytest.fixture
def sent_natively(monkeypatch):
    """For each request that was offered to a native connection, whether the connection took it."""
    taken, try_send = [], NativeCalls.try_send

    def noting(calls, request, metadata):
        sent = try_send(calls, request, metadata)
        taken.append(sent is not None)
        return sent

    monkeypatch.setattr(NativeCalls, "try_send", noting)
    return taken


@on(Etcd, fixture="secured")
def test_many_clients_get_their_own_values_over_tls_with_a_login(secured, table, sent_natively):
    scenario = ycsbpy.Scenario(table)

    @scenario.operation
    async def echo(db, draw):
        key, value = b"%d" % draw.number, draw.bytes(1_200_000 if draw.number % 50 == 0 else draw.uniform(100))
        await db.put(key, value)
        assert await asyncio.gather(db.get(key), db.get(b"absent")) == [value, None]

    summary = run(secured, scenario, operationcount=200, threadcount=32)
    assert summary.accounting.ok == 200
    assert sum(sent_natively) > 500


@on(Etcd)
def test_an_error_of_the_server_keeps_its_outcome_and_its_advice(server, table):
    summary, _ = perform(server, lambda db: db.put(b"key", bytes(1_800_000)), table=table)
    [error] = summary.errors
    assert (error.outcome, error.error) == ("FAILED", "invalid_argument")
    assert "--max-request-bytes" in error.example


@on(Etcd)
def test_a_call_that_is_given_up_disturbs_no_other(server, table):
    scenario = ycsbpy.Scenario(table)

    @scenario.operation
    async def some_give_up(db, draw):
        key, value = b"%d" % draw.number, draw.bytes(100_000)
        call = asyncio.ensure_future(db.put(key, value))
        if draw.number % 10 == 0:
            await asyncio.sleep(0)
            call.cancel()
        await call
        assert await db.get(key) == value

    accounting = run(server, scenario, operationcount=100, threadcount=8).accounting
    assert (accounting.ok, accounting.failed + accounting.unknown) == (90, 10)


@pytest.mark.parametrize(("is_write", "outcome"), [(False, "FAILED"), (True, "UNKNOWN")])
@pytest.mark.parametrize(("fault", "name"), [("frozen", "timeout"), ("killed", "connection_lost")])
@pytest.mark.each_value_once
def test_a_lost_response_is_unknown_only_for_a_write(is_write, outcome, fault, name):
    with Etcd() as etcd:

        async def work(db):
            await db.get(b"key")
            with getattr(etcd, fault)():
                await (db.put(b"key", b"value") if is_write else db.get(b"key"))

        summary, _ = perform(etcd, work, **{"etcd.timeout": "2s"})
    assert [(error.outcome, error.error) for error in summary.errors] == [(outcome, name)]


def test_a_token_that_has_ended_is_replaced(sent_natively):
    with Etcd() as etcd:
        etcd.demand_passwords()

        async def work(db):
            await db.put(b"key", b"value")
            etcd.cli("auth", "disable")  # this ends all tokens
            etcd.demand_passwords()
            sent_natively.clear()
            return await db.get(b"key"), sent_natively.copy()

        assert answer_of(etcd, work, **{"etcd.username": "root", "etcd.password": PASSWORD}) == (b"value", [True, True])
