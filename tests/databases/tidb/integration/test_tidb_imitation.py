"""ycsbpy copes with the habits of TiDB that ``tidb_imitation`` has."""

import sys

import pytest
from serverkit import invoke
from servers import MariaDB
from shared_servers import on
from tidb_imitation import TiDBImitation

SMALL = {"recordcount": 4, "operationcount": 10, "fieldcount": 1}
CHECKS = ("@@sql_select_limit", "SHOW VARIABLES", "SHOW COLUMNS", "SHOW INDEX", "SHOW CREATE", "EXPLAIN", "STATUS")
"""A part of each statement that only asks about the server or the table."""


def words_of(result):
    return " ".join(result.output.split())


@on(MariaDB)
@pytest.mark.parametrize("engine", ["native", "python"])
def test_nothing_makes_it_panic(server, table, engine):
    with TiDBImitation(server) as tidb:
        invoke(tidb, "load", table=table, engine=engine, **SMALL)
        told = words_of(invoke(tidb, "run -P workloada", table=table, engine=engine, **SMALL))
    assert not tidb.panics
    assert "all successful" in told
    assert "Server: TiDB v6.1.0" in told
    assert "acknowledged" not in told  # its variables of InnoDB mean nothing


@on(MariaDB)
def test_a_check_that_ends_the_connection_does_not_end_the_command(server, table):
    with TiDBImitation(server, panics_at=CHECKS) as tidb:
        invoke(tidb, "load", table=table, **SMALL)
        told = words_of(invoke(tidb, "run -P workloada", table=table, **SMALL))
    assert "all successful" in told
    assert "lost" not in told
    assert server.sql(f"SELECT count(*) FROM {table}") == "4"


@on(MariaDB)
@pytest.mark.parametrize(
    ("login", "advice"),
    [(b"caching_sha2_password", "set mysql.sslmode=require"), (b"client_ed25519", "needs pynacl; install with")],
)
def test_a_login_that_cannot_work_names_the_remedy(server, login, advice, monkeypatch):
    monkeypatch.setitem(sys.modules, "nacl", None)
    with TiDBImitation(server, login=login) as tidb:
        assert advice in words_of(invoke(tidb, "load", 4, **SMALL, **{"mysql.password": "word"}))
