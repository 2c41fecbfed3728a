"""Restricting settings in ``pg.options`` reach only the clients of a run."""

import pytest
from serverkit import invoke
from servers import PostgreSQL
from shared_servers import on

from ycsbpy.databases.postgres.session_timeouts import disable_timeouts


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        (r"--Lock-Timeout=1\ s -cwork_mem=1MB", "-c Lock-Timeout=0 -cwork_mem=1MB"),
        ("-cstatement_timeout=0.5s -c deadlock_timeout=5", "-c statement_timeout=0 -c deadlock_timeout=5"),
        ("-c default_transaction_read_only=on", "-c default_transaction_read_only=on"),
    ],
)
def test_only_restrictions_are_removed(options, expected):
    assert disable_timeouts(options) == expected


@on(PostgreSQL)
@pytest.mark.parametrize(
    "flags", ["-p engine=native", "-p engine=python", pytest.param("--workers 2", marks=pytest.mark.long)]
)
def test_a_timeout_reaches_only_the_clients_of_a_run(server, table, flags):
    columns = "YCSB_KEY varchar(64) PRIMARY KEY, FIELD0 text, seen text DEFAULT current_setting('lock_timeout')"
    server.sql(f"CREATE TABLE {table} ({columns})")
    given = {"pg.options": "-clock_timeout=77s", "table": table, "recordcount": 8, "fieldcount": 1, "threadcount": 2}
    assert "only in runs" in invoke(server, f"load {flags}", **given).output
    inserts = {"insertproportion": 1, "readproportion": 0, "updateproportion": 0, "operationcount": 4}
    invoke(server, f"run {flags}", **inserts, **given)
    assert server.sql(f"SELECT seen, COUNT(*) FROM {table} GROUP BY 1 ORDER BY 1").split() == ["0|8", "77s|4"]
