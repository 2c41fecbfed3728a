"""The pool and the time limit, with connections that are plain objects. Real servers are in ``integration``."""

import asyncio
import contextlib
from types import SimpleNamespace

import pytest

from ycsbpy.databases.common.calls import READ_OUTCOME_IF_NO_RESPONSE, WRITE_OUTCOME_IF_NO_RESPONSE, DatabaseCallRunner
from ycsbpy.databases.common.connections import Connector, Pool, SharedConnection
from ycsbpy.databases.common.reconnects import ReconnectTracker
from ycsbpy.drivers.connection_log import ConnectionLog, use_connection_log
from ycsbpy.errors import ClusterError
from ycsbpy.ops import Outcome, Result

OK = Result(Outcome.OK)


class Objects(Connector):
    server_label = "the test's server"

    def __init__(self):
        self.made, self.room = [], 1000

    async def connect(self):
        await asyncio.sleep(0)
        if sum(one.open for one in self.made) >= self.room:
            raise OSError("no\nroom")
        self.made.append(SimpleNamespace(open=True))
        return self.made[-1]

    def abort(self, connection):
        connection.open = False

    def is_open(self, connection):
        return connection.open


def refusal(error):
    return Result(Outcome[error.args[0]], error="refused") if isinstance(error, KeyError) else None


async def answer(connection):
    await asyncio.sleep(0)
    return OK


async def hang(connection):
    await asyncio.Event().wait()


async def fail(connection, error):
    raise error


def test_calls_queue_in_their_order():
    async def main():
        calls, pool, order = DatabaseCallRunner(60, refusal), Pool(Objects(), 2), []

        async def work(connection, number):
            order.append(number)
            return await answer(connection)

        assert (
            await asyncio.gather(*(calls.run(pool, READ_OUTCOME_IF_NO_RESPONSE, work, number) for number in range(20)))
            == [OK] * 20
        )
        assert (order, len(pool.connector.made)) == (list(range(20)), 2)

    asyncio.run(main())


@pytest.mark.parametrize("kind", [Pool, SharedConnection])
@pytest.mark.parametrize(
    ("work", "if_lost", "outcome", "error", "connections"),
    [
        ((hang,), READ_OUTCOME_IF_NO_RESPONSE, Outcome.FAILED, "timeout", 2),
        ((hang,), WRITE_OUTCOME_IF_NO_RESPONSE, Outcome.UNKNOWN, "timeout", 2),
        ((fail, OSError()), READ_OUTCOME_IF_NO_RESPONSE, Outcome.FAILED, "connection_lost", 2),
        ((fail, OSError()), WRITE_OUTCOME_IF_NO_RESPONSE, Outcome.UNKNOWN, "connection_lost", 2),
        ((fail, TypeError()), READ_OUTCOME_IF_NO_RESPONSE, Outcome.FAILED, "raised_TypeError", 2),
        ((fail, TypeError()), WRITE_OUTCOME_IF_NO_RESPONSE, Outcome.UNKNOWN, "raised_TypeError", 2),
        ((fail, KeyError("FAILED")), WRITE_OUTCOME_IF_NO_RESPONSE, Outcome.FAILED, "refused", 1),
        ((fail, KeyError("UNKNOWN")), WRITE_OUTCOME_IF_NO_RESPONSE, Outcome.UNKNOWN, "refused", 1),
        ((fail, KeyError("UNKNOWN")), READ_OUTCOME_IF_NO_RESPONSE, Outcome.FAILED, "refused", 1),
    ],
)
def test_what_a_failure_means(kind, work, if_lost, outcome, error, connections):
    async def main():
        calls, pool = DatabaseCallRunner(0.05, refusal), kind(Objects())
        await pool.open()
        result = await calls.run(pool, if_lost, *work)
        assert (result.outcome, result.error, asyncio.current_task().cancelling()) == (outcome, error, 0)
        calls.timeout_s = 60
        assert await calls.run(pool, READ_OUTCOME_IF_NO_RESPONSE, answer) == OK
        assert len(pool.connector.made) == connections

    asyncio.run(main())


@pytest.mark.parametrize("kind", [Pool, SharedConnection])
def test_a_write_that_found_no_server_has_failed_and_a_later_one_waits_for_it(kind):
    async def main():
        pool = kind(Objects())
        await pool.open()
        pool.connector.made[0].open, pool.connector.room = False, 0
        result = await DatabaseCallRunner(0.2, refusal).run(pool, WRITE_OUTCOME_IF_NO_RESPONSE, answer)
        assert (result.outcome, result.error) == (Outcome.FAILED, "no_connection")
        asyncio.get_running_loop().call_later(0.02, setattr, pool.connector, "room", 1)
        assert await DatabaseCallRunner(60, refusal).run(pool, WRITE_OUTCOME_IF_NO_RESPONSE, answer) == OK

    asyncio.run(main())


def test_cancelled_calls_stay_cancelled_and_leave_their_places():
    async def main():
        calls, pool = DatabaseCallRunner(60, refusal), Pool(Objects(), 1)
        await pool.open()
        tasks = [asyncio.create_task(calls.run(pool, WRITE_OUTCOME_IF_NO_RESPONSE, hang)) for _ in range(3)]
        await asyncio.sleep(0)
        for task in tasks:
            task.cancel()
            await asyncio.sleep(0)
        await asyncio.wait(tasks)
        assert all(task.cancelled() for task in tasks)
        assert await calls.run(pool, READ_OUTCOME_IF_NO_RESPONSE, answer) == OK
        assert sum(one.open for one in pool.connector.made) == 1

    asyncio.run(main())


def reported(scene):
    with use_connection_log(ConnectionLog()) as log:
        asyncio.run(scene)
    return {problem.title: problem.text for problem in log.warnings_for_report()}


@pytest.mark.parametrize("is_idle", [True, False])
@pytest.mark.parametrize(("lost", "is_left_out"), [((1,), False), ((0, 1), False), ((1, 3), True)])
def test_lost_connections_are_reported_if_the_others_are_enough(lost, is_left_out, is_idle):
    class TwoServers(Objects):
        def server_label_of(self, connection):
            return f"server {connection.number % 2}"

    async def work(connection):
        if connection.number in lost:
            raise OSError

    async def main():
        calls, pool = DatabaseCallRunner(60, refusal), Pool(TwoServers())
        await pool.fill(4)
        for number, connection in enumerate(pool.connector.made):
            connection.number, connection.open = number, not (is_idle and number in lost)
        for _ in range(8):
            await calls.run(pool, READ_OUTCOME_IF_NO_RESPONSE, work)

    problems = reported(main())
    servers = ", ".join(sorted({f"server {number % 2}" for number in lost}))
    assert problems["Connections lost"].startswith(f"{len(lost)} to {servers} broke")
    assert problems["Connections lost"].endswith("none was reopened")
    assert problems.get("Server left out", "").startswith("server 1: ") == is_left_out


@pytest.mark.parametrize("kind", [Pool, SharedConnection])
@pytest.mark.parametrize("asks", [True, False])
def test_a_connection_that_we_give_up_is_not_lost(kind, asks):
    async def main():
        calls, pool = DatabaseCallRunner(60, refusal), kind(Objects())
        await pool.open()
        task = asyncio.create_task(
            calls.run_admin_call(pool, hang) if asks else calls.run(pool, READ_OUTCOME_IF_NO_RESPONSE, hang)
        )
        await asyncio.sleep(0)
        task.cancel()
        await asyncio.wait([task])
        assert await calls.run(pool, READ_OUTCOME_IF_NO_RESPONSE, answer) == OK
        assert len(pool.connector.made) == 2
        pool.close()

    assert not reported(main())


def test_the_pause_between_renewals_grows_and_is_forgotten():
    now = SimpleNamespace(s=0.0)
    renewals, rounds = ReconnectTracker(clock=lambda: now.s), []
    for eighths in [*range(16 * 8), *range(100 * 8, 101 * 8)]:
        now.s = eighths / 8
        if renewals.try_mark_for_reconnect("one"):
            rounds.append(now.s)
    assert rounds == [0, 0.25, 0.75, 1.75, 3.75, 7.75, 11.75, 15.75, 100, 100.25, 100.75]
    assert renewals.needs_reconnect("one", renewals.rounds - 1)
    assert not renewals.needs_reconnect("one", renewals.rounds)
    assert not renewals.needs_reconnect("another", 0)


@pytest.mark.parametrize("moves_at", [0.9, 4.6, 8, 30.1])
@pytest.mark.parametrize("is_down", [False, True])
def test_a_new_primary_ends_the_pause_and_a_wrong_answer_causes_no_storm(moves_at, is_down):
    now, checks, rounds = SimpleNamespace(s=0.0), [], {}

    async def reaches_primary():
        checks.append(now.s)
        if is_down and now.s < moves_at:
            raise OSError
        return now.s >= moves_at

    async def main():
        renewals = ReconnectTracker(clock=lambda: now.s, reaches_primary=reaches_primary)
        for step in range(40 * 20):
            now.s = step / 20
            renewals.record_failover_error("one", "read only")
            rounds.setdefault(renewals.rounds, now.s)
            await asyncio.gather(*asyncio.all_tasks() - {asyncio.current_task()})

    asyncio.run(main())
    assert min(at for at in rounds.values() if at >= moves_at) <= moves_at + 0.35
    assert len(rounds) <= 25
    assert len(checks) <= 5 * moves_at + 10


class Demoted(Objects):
    """Its refusals show the wrong server, and its time stands still."""

    def __init__(self):
        super().__init__()
        self.reconnect_tracker = ReconnectTracker(["refused"], clock=lambda: 0.0)


@pytest.mark.parametrize("kind", [Pool, SharedConnection])
def test_a_server_that_stays_read_only_gets_no_storm_of_connections(kind):
    async def main():
        connector = Demoted()
        calls, pool, for_notes = DatabaseCallRunner(60, refusal), kind(connector), kind(connector)
        await for_notes.open()
        for _ in range(100):
            assert (
                await calls.run(pool, WRITE_OUTCOME_IF_NO_RESPONSE, fail, KeyError("FAILED"))
            ).outcome is Outcome.FAILED
        assert await calls.run_admin_call(for_notes, answer) == OK
        assert [one.open for one in connector.made] == [False, False, True, True]

    problems = reported(main())
    assert list(problems) == ["Connections renewed"]
    assert problems["Connections renewed"].startswith("once")


@pytest.mark.parametrize("kind", [Pool, SharedConnection])
@pytest.mark.parametrize(("outcome", "tries"), [("FAILED", 2), ("UNKNOWN", 1)])
def test_our_own_call_gets_a_second_connection_if_the_wrong_server_has_not_applied_it(kind, outcome, tries):
    async def main():
        pool = kind(Demoted())
        with pytest.raises(ClusterError):
            await DatabaseCallRunner(60, refusal).run_admin_call(pool, fail, KeyError(outcome))
        assert len(pool.connector.made) == tries

    asyncio.run(main())


def test_a_call_without_a_connection_is_told_about_its_own_server():
    async def main():
        calls, dead, busy = DatabaseCallRunner(0.05, refusal), Pool(Objects()), Pool(Objects(), 0)
        dead.connector.room = 0
        await calls.run(dead, READ_OUTCOME_IF_NO_RESPONSE, answer)
        assert (await calls.run(busy, READ_OUTCOME_IF_NO_RESPONSE, answer)).detail.startswith("no connection within")

    asyncio.run(main())


def test_a_server_without_room_for_all_clients_is_one_line():
    async def main():
        pool = Pool(Objects())
        pool.connector.room = 20
        with pytest.raises(ClusterError, match=r"server: no room \(50 clients need a connection each, and 20 got one"):
            await pool.fill(50)
        assert not any(one.open for one in pool.connector.made)

    asyncio.run(main())


@pytest.mark.parametrize("room", [0, 1])
def test_the_limit_holds_if_a_library_swallows_the_cancellation(room):
    class Swallowing(Objects):
        async def connect(self):
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.Event().wait()
            return await super().connect()

    async def main():
        pool = Pool(Swallowing())
        pool.connector.room = room
        result = await DatabaseCallRunner(0.02, refusal).run(pool, WRITE_OUTCOME_IF_NO_RESPONSE, hang)
        assert (result.outcome, result.error) == (Outcome.FAILED, "no_connection")

    asyncio.run(main())
