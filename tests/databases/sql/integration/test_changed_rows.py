"""A scenario's statements count the rows that they change, so that runs which change fewer are not faster."""

import pytest
from comparekit import run_of
from mysql_family import MySQL
from scenariokit import perform
from servers import MariaDB, PostgreSQL
from shared_servers import on

import ycsbpy
from ycsbpy.comparison.work import find_work_difference
from ycsbpy.report.storage.report_sources import NamedReport


@pytest.fixture
def filled(server, table):
    server.sql(f"CREATE TABLE {table} (id INT PRIMARY KEY, n INT)")
    server.sql(f"INSERT INTO {table} VALUES {', '.join(f'({number}, 0)' for number in range(300))}")
    yield table
    server.sql(f"DROP TABLE {table}")


@on(MariaDB, MySQL, PostgreSQL)
@pytest.mark.parametrize("transaction", [False, True])
def test_fewer_changed_rows_are_different_work(server, filled, transaction):
    def work_of(rows):
        async def update(db):
            await db.sql("SELECT 1")
            await db.sql(f"UPDATE {filled} SET n = n + 1 WHERE id < $1", rows)

        summary, _ = perform(server, update, transaction=transaction, operationcount=20)
        assert summary.calls["single"].rows_changed == 20 * rows
        return [run_of(NamedReport("run", summary._report)).work]

    usual = work_of(300)
    assert [find_work_difference(usual, work_of(rows)) is None for rows in (290, 3, 0)] == [True, False, False]


@on(MariaDB, MySQL, PostgreSQL)
def test_rows_that_are_rolled_back_do_not_count(server, filled):
    async def undo(db):
        await db.sql(f"DELETE FROM {filled}")
        raise ycsbpy.Rollback

    assert perform(server, undo, transaction=True)[0].calls["single"].rows_changed == 0
