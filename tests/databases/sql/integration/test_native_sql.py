"""What only SQL servers need from the native engine: their logins, the same statements, and very long messages."""

import re
import sys

import pytest
from mysql_family import MySQL
from servers import PASSWORD, MariaDB, PostgreSQL
from shared_servers import on

import ycsbpy

pytestmark = pytest.mark.long


def work(function, server, table, properties):
    properties = {**server.properties, "recordcount": 20, "operationcount": 20, "table": table, **properties}
    summary = function("workloada", database=server.database, properties=properties)
    assert summary.accounting.ok == summary.accounting.planned
    return summary


def logged_statements(server, table, run):
    """The statements on the table with their parameters, as the server has logged them."""
    if isinstance(server, MariaDB):
        log = server.folder / f"{table}.log"
        server.sql(f"SET GLOBAL general_log_file = '{log}', general_log = 1")
        run({})
        server.sql("SET GLOBAL general_log = 0")
        found = re.findall(r"Execute\t(.*)", log.read_text())
    else:
        server.sql(f"CREATE USER {table} SUPERUSER; ALTER USER {table} SET log_statement = 'all'")
        allow(server, table, "trust")
        run({"pg.user": table})
        found = re.findall(r"execute \S+: (.*)\n.*parameters: (.*)", (server.folder / "output.log").read_text())
    return [str(one).replace(table, "TABLE") for one in found if re.search(rf"(FROM|INTO|UPDATE) .{table}", str(one))]


def allow(server, user, method):
    rules = server.folder / "rules"
    rules.write_text(f"host all {user} 127.0.0.1/32 {method}\n{rules.read_text()}")  # the first match counts
    server.sql("SELECT pg_reload_conf()")


@on(MariaDB, PostgreSQL)
@pytest.mark.parametrize("settings", [{"scanproportion": 1}, {"batch.size": 5}], ids=["single", "batches"])
@pytest.mark.release
def test_both_paths_send_the_same_statements(server, table, settings):
    mix = {f"{kind}proportion": 1 for kind in ("read", "update", "insert", "readmodifywrite")}
    mix |= {"seed": 3, "valueseed": 0, "operationcount": 100, "readallfields": False, **settings}
    sent = []
    for engine in ("native", "python"):
        name = table + engine
        work(ycsbpy.load, server, name, {"seed": 3})

        def run(login, name=name, engine=engine):
            work(ycsbpy.run, server, name, {**mix, **login, "engine": engine})

        sent.append(logged_statements(server, name, run))
    assert len(sent[0]) >= 50
    assert sorted(sent[0]) == sorted(sent[1])


@on(MariaDB, PostgreSQL)
def test_more_statements_than_a_connection_keeps(server, table):
    wide = {"fieldcount": 100, "fieldlength": 10, "readallfields": False, "dataintegrity": True, "engine": "native"}
    work(ycsbpy.load, server, table, wide)
    work(ycsbpy.run, server, table, {**wide, "operationcount": 500})


@on(MySQL, PostgreSQL)
@pytest.mark.release
def test_a_record_that_is_longer_than_a_packet(server, table):
    huge = {"recordcount": 1, "fieldcount": 2, "fieldlength": 9_000_000, "dataintegrity": True, "engine": "native"}
    work(ycsbpy.load, server, table, huge)
    work(ycsbpy.run, server, table, {**huge, "operationcount": 1, "updateproportion": 0})


@on(MySQL)
@pytest.mark.parametrize("sslmode", ["disable", "require"])
@pytest.mark.parametrize("is_cached", [True, False], ids=["cached", "full"])
def test_the_logins_of_mysql_8(server, table, sslmode, is_cached, monkeypatch):
    from ycsbpy.databases.mysql.driver import MysqlAdapter

    async def forget_passwords(_path):  # after the driver has logged in
        server.sql("FLUSH PRIVILEGES")

    if not is_cached:
        monkeypatch.setattr(MysqlAdapter, "prepare_to_connect", forget_passwords)
    login = {"mysql.user": "bench", "mysql.password": PASSWORD, "mysql.sslmode": sslmode}
    work(ycsbpy.load, server, table, {**login, "engine": "native"})


@on(MySQL)
def test_a_rare_login_stays_in_python(server, table):
    server.sql(f"CREATE USER {table} IDENTIFIED WITH sha256_password BY 'pw'; GRANT ALL ON test.* TO {table}")
    login = {"mysql.user": table, "mysql.password": "pw", "mysql.sslmode": "require"}
    summary = work(ycsbpy.load, server, table, login)
    assert (summary.engine, summary.why_python) == (
        "python",
        "the engine does not support the authentication plugin 'sha256_password'",
    )


@on(PostgreSQL)
@pytest.mark.parametrize("method", ["password", "md5", "scram-sha-256"])
def test_the_logins_of_postgresql(server, table, method, tmp_path, monkeypatch):
    stored = "md5" if method == "md5" else "scram-sha-256"
    server.sql(f"SET password_encryption = '{stored}'; CREATE USER {table} SUPERUSER PASSWORD 'p w'")
    allow(server, table, method)
    file = tmp_path / "pgpass"
    file.write_text(f"# a comment\n*:*:*:other:wrong\n127.0.0.1:{server.port}:*:{table}:p w\n")
    file.chmod(0o600)
    monkeypatch.setenv("PGPASSFILE", str(file))
    work(ycsbpy.load, server, table, {"pg.user": table, "engine": "native"})
    if method == "scram-sha-256":
        monkeypatch.setitem(sys.modules, "scramp", None)
        assert "needs the package scramp" in work(ycsbpy.load, server, table, {"pg.user": table}).why_python


@on(MySQL)
def test_a_table_too_wide_for_the_user_is_refused_before_the_old_one_is_dropped(server, table):
    user = {"mysql.user": "bench", "mysql.password": PASSWORD, "dropdata": True, "recordcount": 2}
    for count, length in ((196, 100), (300, 5)):
        work(ycsbpy.load, server, table, {**user, "fieldcount": count, "fieldlength": length})
    for count, length in ((197, 100), (300, 10)):
        with pytest.raises(ycsbpy.errors.NotSupportedError, match="grant SESSION_VARIABLES_ADMIN"):
            work(ycsbpy.load, server, table, {**user, "fieldcount": count, "fieldlength": length})
        assert server.sql(f"SELECT COUNT(*) FROM {table}") == "2"
