"""What a sweep says about a scenario that names no tables."""

import pytest
from click.testing import CliRunner
from servers import MariaDB, PostgreSQL
from shared_servers import on

import ycsbpy
from ycsbpy.cli.app import app

pytestmark = on(MariaDB, PostgreSQL)

SCENARIO = """
import ycsbpy

visits = ycsbpy.Scenario("visits", recordcount=3)

@visits.operation
async def visit(db, draw):
    await {call}
"""
INSERT = 'db.sql("INSERT INTO hits VALUES (1)")'


@pytest.fixture
def url(server, table, tmp_path, monkeypatch):
    """An application's database with the table ``hits``."""
    monkeypatch.chdir(tmp_path)
    server.sql(f"CREATE DATABASE {table}")
    url = f"{'postgres' if server.database == 'pg' else 'mysql'}://root@127.0.0.1:{server.port}/{table}"
    send(url, "CREATE TABLE hits (n int)")
    return url


def send(url, statement):
    scenario = ycsbpy.Scenario("application")

    @scenario.operation
    async def execute(db, draw):
        await db.sql(statement)

    assert ycsbpy.run(scenario, database=url, operationcount=1, diagnosis=False).accounting.ok == 1


@pytest.mark.parametrize("call", [INSERT, 'db.put(b"key", b"value")'], ids=["sql", "keys"])
def test_a_sweep_names_its_table_only_if_that_exists(url, tmp_path, call):
    (tmp_path / "visits.py").write_text(SCENARIO.format(call=call))
    done = CliRunner().invoke(app, f"sweep {url} -P visits.py -p operationcount=3 --vary threadcount=1 --out out")
    assert done.exit_code == 0, done.output
    assert ("table sweep_" in done.output) == (call != INSERT)


def test_writes_are_as_durable_as_all_tables_of_the_database(server, url, tmp_path):
    (tmp_path / "visits.py").write_text(SCENARIO.format(call=INSERT))

    def syncs():
        return ycsbpy.run("visits.py", database=url, operationcount=3).diagnosis.setup.syncs

    assert syncs() is not None
    is_postgres = server.database == "pg"
    send(url, "CREATE UNLOGGED TABLE cache (n int)" if is_postgres else "CREATE TABLE cache (n int) ENGINE=MEMORY")
    assert syncs() is None
