"""``db.sql_as`` sends a text as it is, or prepared, and keeps everything under the statement's name."""

import dataclasses

import pytest
from scenariokit import answer_of, perform, run
from servers import MariaDB, PostgreSQL
from shared_servers import on

import ycsbpy
from ycsbpy.errors import YcsbpyError

pytestmark = on(MariaDB, PostgreSQL)


def counts_of(summary):
    [calls] = summary.calls.values()
    return {name: counts.count for name, counts in calls.statements.items()}


@pytest.mark.parametrize("options", [{}, {"transaction": True}, {"transaction": True, "expect": ["deadlock"]}])
def test_texts_that_all_differ_are_counted_under_one_name(server, options):
    scenario, answers, sessions = ycsbpy.Scenario("named"), [], []

    @scenario.operation(**options)
    async def ask(db, draw):
        answers.extend(await db.sql_as("SELECT :n", f"SELECT {draw.number}, '$1'"))
        answers.extend(await db.sql_as("SELECT :m", "SELECT $1 + 1, 'x'", draw.number, prepare=True))
        sessions.append(db._table.backend)

    counts = counts_of(run(server, scenario, operationcount=300))
    assert (counts["SELECT :n"], counts["SELECT :m"]) == (300, 300)
    assert answers == [row for number in range(300) for row in ((number, "$1"), (number + 1, "x"))]
    assert len(sessions[0].known) < 5
    assert [sent.text for sent in sessions[0].dialect.sent_statements.texts_of("SELECT :n")] == ["SELECT 0, '$1'"]


@pytest.mark.parametrize("secret", [False, True])
def test_a_secret_text_is_not_quoted_by_an_error(server, secret):
    summary, _ = perform(server, lambda db: db.sql_as("SELECT :x", "SELECT hunter2", secret=secret))
    assert counts_of(summary) == {"SELECT :x": 1}
    assert summary.errors
    assert ("hunter2" in str(dataclasses.asdict(summary))) != secret


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["SELECT 1; SELECT 2"], "several statements"),
        (["SELECT $1", 1], "prepare=True"),
        (["SELECT '\0'"], "zero byte"),
    ],
)
def test_a_text_that_cannot_be_sent_is_a_script_error(server, arguments, message):
    summary, _ = perform(server, lambda db: db.sql_as("it", *arguments))
    assert message in str(dataclasses.asdict(summary))
    assert summary.accounting.ok == 0


def test_a_text_may_end_with_a_semicolon(server):
    assert answer_of(server, lambda db: db.sql_as("it", "SELECT 5;")) == [(5,)]


def test_a_name_does_not_get_a_drop_past_the_checks_of_a_hook(server, table):
    scenario = ycsbpy.Scenario("named")

    @scenario.before_run(writes=True)
    async def tidy(db):
        await db.sql_as("tidy", f"DROP TABLE {table}")

    @scenario.operation
    async def ask(db, draw):
        await db.sql("SELECT 1")

    with pytest.raises(YcsbpyError, match="is for operations"):
        run(server, scenario)
