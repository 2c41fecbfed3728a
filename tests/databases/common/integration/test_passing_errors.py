"""A load retries the errors that a real server returns only for a moment."""

import pytest
from mongodb_clusters import SetOfOne
from scenariokit import load
from servers import MariaDB
from shared_servers import on

both_paths = pytest.mark.parametrize("engine", ["native", "python"])


@both_paths
@on(MariaDB)
def test_a_prepared_statement_whose_table_has_changed(server, table, engine):
    settings = {"table": table, "recordcount": 5, "engine": engine}
    load(server, "workloada", **settings)
    server.sql(
        f"TRUNCATE {table}; CREATE SEQUENCE {table}_calls;\nDELIMITER //\n"
        f"CREATE TRIGGER {table}_fails BEFORE INSERT ON {table} FOR EACH ROW "
        f"IF NEXTVAL({table}_calls) <= 2 THEN SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1615; END IF//"
    )
    summary = load(server, "workloada", **settings)
    assert (summary.accounting.ok, summary.attempts.failed) == (5, {"need_reprepare": 2})


@both_paths
@pytest.mark.parametrize("code", [24, 112, 134, 462])
@pytest.mark.each_value_once
def test_a_busy_mongodb(shared_servers, table, engine, code):
    server = shared_servers.of(SetOfOne)
    failure = {"failCommands": ["insert", "update"], "errorCode": code, "namespace": f"ycsb.{table}"}
    server.command("configureFailPoint", "failCommand", mode={"times": 2}, data=failure)
    summary = load(server, "workloada", table=table, recordcount=5, engine=engine)
    assert (summary.accounting.ok, sum(summary.attempts.failed.values())) == (5, 2)
