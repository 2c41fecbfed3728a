"""A dry run has the transactions that a run on the named database would have."""

import pytest
from click.testing import CliRunner

from ycsbpy.cli.app import app

ON_KEYS = """import ycsbpy
s = ycsbpy.Scenario("s", transactions={transactions})
async def work(db):
    await db.put(b"k", b"v")
    raise ycsbpy.Rollback
@s.operation
async def it(db, draw):
    await db.transaction(work)
"""
ON_TABLES = """import ycsbpy
s = ycsbpy.Scenario("s", tables=["t"])
async def work(db):
    await db.sql("DELETE FROM t")
@s.schema
async def create(db):
    await db.sql("CREATE TABLE t (a int)")
@s.{decorator}
async def it(db, draw):
    await {call}
"""


def dry_run(tmp_path, source, command):
    """Return the exit code, and the calls of the last example."""
    (tmp_path / "s.py").write_text(source)
    result = CliRunner().invoke(app, [*command.split(), "-P", str(tmp_path / "s.py")])
    example = result.stdout.rpartition("\nit (")[2]
    return result.exit_code, [line.split()[0] for line in example.splitlines() if line.startswith("  ")]


def test_an_inner_transaction_can_be_rolled_back(tmp_path):
    source = ON_KEYS.format(transactions=True)
    assert dry_run(tmp_path, source, "run --dry-run") == (0, ["begin", "put", "rollback"])


def test_an_inner_transaction_is_refused_on_raw_data(tmp_path):
    exit_code, calls = dry_run(tmp_path, ON_KEYS.format(transactions=False), "run --dry-run")
    assert (bool(exit_code), calls) == (True, ["failed:"])


@pytest.mark.parametrize(
    ("command", "decorator", "call"),
    [
        ("run pg --dry-run", "operation", "db.transaction(work)"),
        ("explain", "operation", "db.transaction(work)"),
        ("run pg --dry-run -p tikv.type=raw", "operation(transaction=True)", "work(db)"),
        ("load pg --dry-run", "load(transaction=True)", "db.transaction(work)"),  # its block is one transaction
    ],
)
def test_an_sql_server_has_transactions_whatever_the_kind_of_data_in_tikv(tmp_path, command, decorator, call):
    source = ON_TABLES.format(decorator=decorator, call=call)
    assert dry_run(tmp_path, source, command) == (0, ["begin", "sql", "commit"])
