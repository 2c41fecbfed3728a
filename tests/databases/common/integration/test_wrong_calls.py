"""A statement or command that the server finds wrong ends the run at its beginning."""

import pytest
from mongodb_clusters import SetOfOne
from scenariokit import perform
from servers import MariaDB, PostgreSQL, Redis
from shared_servers import on

from ycsbpy.runner.stop import MISTAKE

WRONG = {
    "pg": (lambda db: db.sql("SELECT stok"), "SELECT stok"),
    "mysql": (lambda db: db.sql("SELECT stok"), "SELECT stok"),
    "redis": (lambda db: db.command("HGET", "item"), "HGET"),
    "mongodb": (lambda db: db.command({"find": "item", "filtr": {}}), "find item"),
}


@pytest.mark.long
@on(PostgreSQL, MariaDB, Redis, SetOfOne)
def test_the_run_ends_with_the_place_and_the_statement(server):
    call, statement = WRONG[server.database]
    summary, _ = perform(server, call, operationcount=0, duration="1h", target=200)
    # On a busy machine, the run may also warn, correctly, that Python delayed its operations.
    [problem] = (one for one in summary.problems if one.kind != "delayed_by_python")
    assert (summary.stopped_by, summary.recovery) == (MISTAKE, None)
    assert (problem.kind, problem.cause, problem.exit_code) == ("operations_failed", "mistake", 1)
    assert problem.text.startswith("scenariokit.py:")
    assert problem.text.endswith(statement)
