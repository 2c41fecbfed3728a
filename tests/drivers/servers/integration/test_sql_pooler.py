"""PostgreSQL behind a pooler, which gives each statement to any of its sessions."""

import pytest
from pgbouncer import PgBouncer
from serverkit import invoke, started

pytestmark = pytest.mark.parametrize("server", [PgBouncer], indirect=True, ids=lambda kind: kind.name)


def contents(server, table):
    return server.sql(f"SELECT count(*), md5(string_agg(t::text, '' ORDER BY ycsb_key)) FROM {table} t")


def test_a_run_never_reaches_the_table_of_an_earlier_one(server, table):
    """Each run has a process of its own, because processes could give the same names to their statements."""
    first, second = f"{table}a", f"{table}b"
    for name in (first, second):
        invoke(server, "load", table=name, recordcount=20)
    for name, other in ((first, second), (second, first)):
        before = contents(server, name), contents(server, other)
        with started(server, "run -P workloada --threads 8", table=name, operationcount=300) as run:
            output, _ = run.communicate()
        assert run.returncode == 0, output
        assert contents(server, name) != before[0]
        assert contents(server, other) == before[1]
    assert server.sql("SELECT count(*) FROM pg_prepared_statements") == "0"
