"""Restricting settings in ``pg.options`` reach only the clients of a run."""

import pytest
from serverkit import invoke
from servers import PostgreSQL
from shared_servers import on

from ycsbpy.databases.postgres.options import without_restrictions


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        (r"--Lock-Timeout=1\ s -cwork_mem=1MB", "-c Lock-Timeout=0 -cwork_mem=1MB"),
        ("-cstatement_timeout=0.5s -c deadlock_timeout=5", "-c statement_timeout=0 -c deadlock_timeout=5"),
        ("-c default_transaction_read_only=on", ""),
        ("-c default_transaction_read_only=off", "-c default_transaction_read_only=off"),
    ],
)
def test_only_restrictions_are_removed(options, expected):
    assert without_restrictions(options) == expected


@on(PostgreSQL)
@pytest.mark.parametrize(
    "flags", ["-p engine=native", "-p engine=python", pytest.param("--workers 2", marks=pytest.mark.long)]
)
def test_read_only_sessions_do_not_break_a_load(server, table, flags):
    given = {"pg.options": "-cdefault_transaction_read_only=on", "table": table, "recordcount": 8, "threadcount": 2}
    assert "only in runs" in invoke(server, f"load {flags}", **given).output
    assert server.sql(f"SELECT 1 FROM ycsbpy_notes WHERE about = '{table}'")
    result = invoke(server, f"run -P workloada {flags}", 1, seed=1, operationcount=9, **given)
    assert "read_only_sqltransaction" in result.output
