"""How leftovers are pursued, with plain objects. Real servers are in ``integration/test_leftovers.py``."""

import asyncio
from unittest import mock

import pytest

from ycsbpy.databases.common import cancellations
from ycsbpy.databases.common.cancellations import CallCanceller, CannotCancelError, StatementToCancel


class Scripted(StatementToCancel):
    """Each attempt gives the next answer, and the last one repeats. ``None`` never answers."""

    server_label, manual_kill_advice = "the test's server", "look there"

    def __init__(self, *answers):
        self.answers, self.attempts, self.is_closed = answers, 0, False

    async def cancel(self):
        answer = self.answers[min(self.attempts, len(self.answers) - 1)]
        self.attempts += 1
        if answer is None:
            await asyncio.Event().wait()
        if isinstance(answer, Exception):
            raise answer
        return answer

    def close(self):
        self.is_closed = True


@pytest.fixture(autouse=True)
def no_pauses(monkeypatch):
    monkeypatch.setattr(cancellations, "_INITIAL_BACKOFF_S", 0)
    monkeypatch.setattr(cancellations, "_MAX_BACKOFF_S", 0)


def finish(*leftovers):
    async def main():
        pursuer = CallCanceller()
        for leftover in leftovers:
            pursuer.add(leftover)
        problem = await pursuer.wait_for_cancellations()
        assert await pursuer.wait_for_cancellations() is None
        assert len(asyncio.all_tasks()) == 1
        return problem

    problem = asyncio.run(main())
    assert all(leftover.is_closed for leftover in leftovers)
    return problem


def test_attempts_go_on_until_the_leftover_has_ended_or_its_server_is_gone():
    late, gone = Scripted(*[OSError("full")] * 50, False, True), Scripted(ConnectionRefusedError())
    assert finish(late, gone) is None
    assert (late.attempts, gone.attempts) == (52, 1)


def test_all_that_are_not_cancelled_make_one_warning():
    refused, missed = Scripted(CannotCancelError("no right")), Scripted(False)
    problem = finish(refused, missed)
    assert (problem.title, problem.exit_code) == ("Not cancelled", 0)
    assert problem.text.startswith("2 calls")
    assert (refused.attempts, missed.attempts) == (1, 20)


def test_a_silent_server_gets_few_attempts_and_the_wait_ends(monkeypatch):
    monkeypatch.setattr(cancellations, "_PENDING_CANCELS_TIMEOUT_S", 0.01)
    monkeypatch.setattr(cancellations, "_ATTEMPT_TIMEOUT_S", 600)
    silent = [Scripted(None) for _ in range(100)]
    assert finish(*silent).text.startswith("100 calls")
    assert sum(leftover.attempts for leftover in silent) == 8


@pytest.mark.parametrize(("number", "may_pass"), [(1095, False), (1105, False), (1317, True), (2013, True)])
def test_mysql_is_asked_again_only_after_an_error_that_may_pass(number, may_pass):
    errors = pytest.importorskip("asyncmy.errors")
    from ycsbpy.databases.mysql.cancel import MysqlStatementToCancel, SessionIdentity

    session, connection = SessionIdentity(7, "process", "host"), mock.AsyncMock(abort=mock.Mock())
    connection.execute_unprepared.side_effect = errors.OperationalError(number, "no")
    leftover = MysqlStatementToCancel("mysql", session, mock.AsyncMock(return_value=(connection, session)))
    with pytest.raises(errors.OperationalError if may_pass else CannotCancelError):
        asyncio.run(leftover.cancel())


@pytest.mark.parametrize(("error", "is_advised"), [(ConnectionResetError(), False), (OSError("full"), True)])
def test_nothing_can_be_killed_behind_a_proxy_that_hangs_up(error, is_advised):
    problem = finish(Scripted(error, CannotCancelError()))
    assert (Scripted.manual_kill_advice in problem.text) == is_advised


def test_kill_is_not_advised_if_the_address_leads_to_another_server():
    pytest.importorskip("asyncmy")
    from ycsbpy.databases.mysql.cancel import MysqlStatementToCancel, SessionIdentity

    connect = mock.AsyncMock(return_value=(mock.AsyncMock(abort=mock.Mock()), SessionIdentity(7, "new", "standby")))
    leftover = MysqlStatementToCancel("mysql", SessionIdentity(7, "old", "primary"), connect)
    leftover.is_closed = True
    assert leftover.manual_kill_advice not in finish(leftover).text
