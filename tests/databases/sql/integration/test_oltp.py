"""The model oltp on sysbench's tables, on subsets of its own, and with sysbench's options."""

from collections import Counter

import pytest
from scenariokit import load, run
from serverkit import invoke
from servers import MariaDB, PostgreSQL
from shared_servers import on

PREPARED = {"table_prefix": "sbtest", "tables": 2, "recordcount": 3}


@pytest.fixture(autouse=True)
def _loaded_tables(server, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    load(server, "oltp", recordcount=3, tables=2, dropdata=True)
    yield
    server.sql("DROP TABLE IF EXISTS sbtest1, sbtest2")
    invoke(server, "drop --yes -P oltp")


def rows_in(server, *tables):
    return sum(int(server.sql(f"SELECT COUNT(*) FROM {table}")) for table in tables)


def sent_by(summary):
    sent = Counter()
    for calls in summary.calls.values():
        for text, statement in calls.statements.items():
            sent[text.split()[0]] += statement.count
    return sent


@on(MariaDB, PostgreSQL)
@pytest.mark.in_ci_with(server=[MariaDB])
def test_the_tables_of_sysbench_are_used_and_never_dropped(server):
    for table in ("sbtest1", "sbtest2"):
        server.sql(f"CREATE TABLE {table} (id serial PRIMARY KEY, k int, c char(120), pad char(60))")
        server.sql(f"INSERT INTO {table} (k, c, pad) SELECT k, c, pad FROM oltp_rows")
    notes = server.sql("SELECT * FROM ycsbpy_notes")
    invoke(server, "sweep -P oltp --vary test=read_write,insert --reload always", operationcount=4, **PREPARED)
    invoke(server, "verify data -P oltp", **PREPARED)
    for command in ("drop --yes --all-keys", "load -p dropdata=true", "load --resume"):
        assert "table_prefix" in invoke(server, f"{command} -P oltp", 2, **PREPARED).output
    assert "sbtest3" in invoke(server, "run -P oltp_delete", 1, **PREPARED | {"tables": 3}).output
    assert "recordcount is 99" in invoke(server, "run -P oltp", 1, **PREPARED | {"recordcount": 99}).output
    assert server.sql("SELECT * FROM ycsbpy_notes") == notes
    assert rows_in(server, "oltp_rows", "oltp_rows2") == 6
    invoke(server, "drop --yes -P oltp")
    assert rows_in(server, "sbtest1", "sbtest2") == 10


@on(PostgreSQL)
def test_a_subset_has_the_loaded_size(server):
    server.sql("DELETE FROM oltp_rows2")
    assert "all 3 rows" in invoke(server, "run -P oltp --check", tables=1, operationcount=5).output
    invoke(server, "sweep -P oltp_insert --repeat 2", tables=1, operationcount=5)
    assert [rows_in(server, "oltp_rows"), rows_in(server, "oltp_rows2")] == [13, 0]
    assert "write -p tables=2" in invoke(server, "run -P oltp", 2, tables=3).output
    invoke(server, "load -P oltp --resume", 2, tables=1)


@on(PostgreSQL)
def test_a_subset_of_an_unfinished_load_is_refused(server):
    invoke(server, "drop --yes -P oltp")
    load(server, "oltp", recordcount=1001, tables=2, index_first=True, insertcount=1500, **{"batch.size": 500})
    assert "unfinished" in invoke(server, "run -P oltp", 1, tables=1, operationcount=1).output
    assert "was created with" in invoke(server, "load -P oltp", 2, recordcount=1001, tables=2, insertstart=1500).output


@on(PostgreSQL)
@pytest.mark.release
def test_a_second_load_adds_rows(server):
    load(server, "oltp", recordcount=3, dropdata=True)
    load(server, "oltp", recordcount=6, insertstart=3)
    assert "all 6 rows" in invoke(server, "run -P oltp_insert --check", operationcount=1).output


@on(MariaDB)
def test_the_counts_of_queries_without_a_transaction(server):
    counts = {"point_selects": 2, "sum_ranges": 0, "order_ranges": 3, "index_updates": 4, "delete_inserts": 2}
    summary = run(server, "oltp_read_write", skip_trx="on", **counts)
    assert sent_by(summary) == {"SELECT": 7, "UPDATE": 5, "DELETE": 2, "INSERT": 2}


@on(MariaDB, PostgreSQL)
def test_deleted_rows_are_noticed_and_written_again(server):
    invoke(server, "run -P oltp_delete --check --seed 1", tables=1, operationcount=30)
    invoke(server, "verify data -P oltp", 3)
    written = invoke(server, "run -P oltp_write_only --check --seed 1", 1, tables=1, operationcount=30).output
    assert ("Rows not found" in written, "all 3 rows are there" in written) == (True, True)


@on(MariaDB, PostgreSQL)
@pytest.mark.parametrize("auto_inc", [True, False])
@pytest.mark.each_value_once
def test_runs_with_the_same_seed_insert_new_rows(server, auto_inc):
    load(server, "oltp", recordcount=3, auto_inc=auto_inc, dropdata=True)
    for _ in range(2):
        invoke(server, "run -P oltp_insert --check --seed 1", operationcount=2)
    assert rows_in(server, "oltp_rows") == 7


@on(PostgreSQL)
def test_a_duplicate_id_from_the_server_is_a_failure(server):
    server.sql("ALTER TABLE oltp_rows ALTER id RESTART WITH 1")
    assert "auto_inc=false" in invoke(server, "run -P oltp_insert", 1, tables=1, operationcount=1).output


@on(PostgreSQL)
def test_a_sweep_runs_nothing_after_deletes_from_the_tables_of_the_user(server):
    for properties in ({}, PREPARED):
        refused = invoke(server, "sweep -P oltp --vary test=oltp_delete,point_select", 2, **properties)
        assert "--reload" in refused.output
    assert rows_in(server, "oltp_rows", "oltp_rows2") == 6
    invoke(server, "sweep -P oltp --vary test=oltp_point_select,oltp_delete", operationcount=1)
    assert rows_in(server, "oltp_rows", "oltp_rows2") == 5


@on(PostgreSQL)
@pytest.mark.long
def test_variants_with_other_connection_options_take_turns_with_their_tables(server):
    invoke(server, "drop --yes -P oltp")
    vary = "--vary pg.options=-cwork_mem=1MB,-cwork_mem=2MB"
    told = invoke(server, f"sweep -P oltp {vary} --repeat 2", recordcount=3, operationcount=1).output
    assert "into the scenario's tables" in told
    assert "table sweep_" not in told
    assert server.sql("SELECT to_regclass('oltp_rows')") == ""
