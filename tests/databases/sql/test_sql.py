"""What the SQL drivers refuse without a server, and what concerns servers that the tests do not have."""

import importlib.util

import pytest
from click.testing import CliRunner
from processes import reserved_port

from ycsbpy.cli.app import app
from ycsbpy.cli.completion import completers
from ycsbpy.config import load_config, make_config
from ycsbpy.databases.mysql.driver import _MysqlDialect
from ycsbpy.databases.mysql.login import explain_login_error
from ycsbpy.drivers.registry import driver_class, driver_properties
from ycsbpy.ops import Outcome

asyncmy, asyncpg = pytest.importorskip("asyncmy"), pytest.importorskip("asyncpg")
mysql = pytest.importorskip("ycsbpy.databases.mysql.driver")
postgres = pytest.importorskip("ycsbpy.databases.postgres.driver")


def load(words):
    prefix = "pg" if words.startswith(("p", "c")) else "mysql"
    with reserved_port() as port:
        return CliRunner().invoke(app, f"load {words} -p {prefix}.port={port} -p recordcount=1")


def dialect(name, **properties):
    return driver_class(name).from_config(make_config(properties, extra=driver_properties(name))).dialect


@pytest.mark.parametrize(
    ("words", "reason"),
    [
        ("tidb -p tidb.instances=a:b", "a:b is not an address"),
        ("mysql -p mysql.db=test?tls=true", "for TLS, set mysql.sslmode"),
        ("mysql -p mysql.host=127.0.0.1:1", "has the port 1, but mysql.port is"),
        ("mysql -p mysql.host=127.0.0.1,127.0.0.2", "set tidb.instances"),
        ("mysql -p mysql.host=/no/mysql.sock", "set mysql.socket"),
        ("mysql -p mysql.socket=/no/mysql.sock -p mysql.sslmode=require", "a Unix socket has no TLS"),
        ("pg -p pg.host=postgres://me:secret@127.0.0.1/db", "write a URL in place of the database's name"),
        ("pg --table other.ycsbpy_notes", "is reserved for ycsbpy's metadata"),
        ("mariadb -p mysql.sslrootcert=ca.pem -p mysql.sslmode=disable", "needs TLS; add -p mysql.sslmode=verify-full"),
        ("pg -p pg.sslmode=require -p pg.sslrootcert=/no/ca.pem", "pg.sslrootcert=/no/ca.pem: No such file"),
        (f"cdb --table {'t' * 64}", "at most 63 bytes"),
        ("cockroach --table YCSBPY_notes", "is reserved for ycsbpy's metadata"),
        ("postgresql -p zeropadding=61", "keys have up to 65 bytes, and postgresql holds 64"),
        ("rocksdb", "--go-ycsb DIR"),
    ],
)
def test_bad_input_is_one_line(words, reason):
    result = load(words)
    assert (result.exit_code, len(result.stderr.splitlines())) == (2, 1), result.output
    assert reason in result.stderr
    assert "secret" not in result.stderr


def test_a_connection_string_of_psql_is_not_repeated():
    result = CliRunner().invoke(app, ["load", "host=127.0.0.1 password=secret", "-p", "recordcount=1"])
    assert (result.exit_code, "secret" in result.output) == (2, False)
    assert "neither a name nor a URL such as postgres://" in result.stderr


def test_a_failed_connection_follows_the_warning_about_its_password():
    with reserved_port() as port:
        result = CliRunner().invoke(app, f"run pg -P workloada -p pg.port={port} -p pg.password=a${{UNSET_PART}}")
    warning, error = result.stderr.splitlines()
    assert "pg.password: ${***} is not set" in warning
    assert "cannot connect" in error


@pytest.mark.parametrize(
    ("host", "address"),
    [("db_1:4000", ("db_1", 4000)), ("[::1]:4000", ("::1", 4000)), ("[::1]", ("::1", 3306)), ("::1", ("::1", 3306))],
)
def test_a_host_may_have_a_port(host, address):
    assert dialect("mysql", **{"mysql.host": host}).addresses == [address]


def test_a_missing_library_is_one_line_with_the_command(monkeypatch):
    pytest.importorskip("setuptools")  # a program may have imported it, and it then watches the search for pip
    find = importlib.util.find_spec
    monkeypatch.setattr(importlib.util, "find_spec", lambda name: None if name == "asyncmy" else find(name))
    result = load("tidb")
    (line,) = result.stderr.splitlines()
    assert (result.exit_code, line.partition(";")[0]) == (1, "ycsbpy: tidb needs asyncmy")
    assert line.endswith(" 'asyncmy>=0.3' 'cryptography>=51.0'")


@pytest.mark.parametrize(
    ("module", "version", "name"),
    [
        (mysql, "8.0.11-TiDB-v8.5.1", "TiDB v8.5.1"),
        (mysql, "10.11.6-MariaDB-0+deb12u1", "MariaDB 10.11.6"),
        (mysql, "8.4.2", "MySQL 8.4.2"),
        (postgres, "PostgreSQL 17.2 on x86_64-pc-linux-gnu, compiled by gcc", "PostgreSQL 17.2"),
        (postgres, "CockroachDB CCL v24.3.1 (x86_64-pc-linux-gnu, built 2024/12/12)", "CockroachDB CCL v24.3.1"),
    ],
)
def test_the_name_of_the_server(module, version, name):
    assert module.product_and_version(version) == name


@pytest.mark.parametrize(
    ("number", "sqlstate", "outcome"),
    [
        (1213, "40001", Outcome.FAILED),  # deadlock
        (9007, "HY000", Outcome.FAILED),  # TiDB's write conflict
        (1105, "HY000", Outcome.UNKNOWN),  # any error of a proxy
        (1317, "70100", Outcome.UNKNOWN),  # interrupted, perhaps while it waited for a replica
        (1053, "08S01", None),  # shutdown
        (2013, None, None),  # the library's own: no answer
    ],
)
def test_what_an_error_of_mysql_proves(number, sqlstate, outcome):
    error = asyncmy.errors.OperationalError(number, "text")
    error.sqlstate = sqlstate
    refusal = dialect("mysql").classify_error(error)
    assert (refusal and refusal.outcome) == outcome


def tidb(**variables):
    server = dialect("tidb")
    server.apply_server_info("8.0.11-TiDB-v8.5.1", {"max_allowed_packet": str(64 * 2**20), **variables})
    return server


@pytest.mark.parametrize("number", [8027, 8113, 9001, 9002, 9003, 9004, 9005])
def test_errors_that_prove_a_failure_only_in_tidb(number):
    assert tidb().error_result(number, "HY000", "text").outcome is Outcome.FAILED
    assert dialect("mysql").error_result(number, "HY000", "text").outcome is Outcome.UNKNOWN


def test_a_missing_right_in_tidb():
    assert tidb().error_result(8121, "HY000", "privilege check for 'Update' fail").error == "not_allowed"


def test_a_table_that_tidb_has_lost_since_the_statement_was_prepared():
    lost = "Schema change caused error: [schema:1146]Table 'test.usertable' doesn't exist"
    assert tidb().error_result(8113, "HY000", lost).error == "no_such_table"
    assert tidb().error_result(8113, "HY000", "Schema change caused error: [planner:1054]").error == "schema_changed"


@pytest.mark.parametrize(
    ("variables", "mebibytes"),
    [
        ({}, 6),
        ({"tidb_txn_entry_size_limit": "0", "tidb_config": "hidden"}, 6),
        ({"tidb_config": '{"performance": {"txn-entry-size-limit": 8388608}}'}, 8),
        ({"tidb_txn_entry_size_limit": str(10 * 2**20), "tidb_config": '{"performance": {}}'}, 10),
    ],
)
def test_the_largest_row_of_tidb(variables, mebibytes):
    assert tidb(**variables).why_record_is_too_large(mebibytes * 2**20) == ""
    assert "raise tidb_txn_entry_size_limit" in tidb(**variables).why_record_is_too_large(mebibytes * 2**20 + 1)


def test_tidb_has_a_limit_of_columns_but_no_pages():
    server = tidb(default_storage_engine="InnoDB", innodb_page_size="16384")
    assert (server.why_table_is_too_wide(1016, 100), server.why_table_is_too_wide(1017, 1)) == (
        "",
        "a table has at most 1,016 fields",
    )


@pytest.mark.parametrize(
    ("sqlstate", "outcome"), [("40001", Outcome.FAILED), ("40003", Outcome.UNKNOWN), ("57P01", None), ("08003", None)]
)
def test_what_an_error_of_postgresql_proves(sqlstate, outcome):
    refusal = dialect("pg").classify_error(asyncpg.PostgresError.new({"C": sqlstate, "M": "text"}))
    assert (refusal and refusal.outcome) == outcome


def test_the_files_of_tls_are_found_as_by_go_ycsb(certificates, monkeypatch, tmp_path):
    monkeypatch.setenv("HOME", str(tmp_path))
    assert dialect("pg", **{"pg.sslmode": "require"}).login.tls.get_ca_certs() == []
    monkeypatch.setenv("PGSSLROOTCERT", str(certificates / "ca.pem"))
    assert len(dialect("pg", **{"pg.sslmode": "require"}).login.tls.get_ca_certs()) == 1


def test_the_properties_of_a_driver_are_listed_and_completed():
    assert "pg.sslmode" in CliRunner().invoke(app, "properties cockroach").stdout
    assert "round-robin" in CliRunner().invoke(app, "properties tidb.instances").stdout
    assert [item.value for item in completers.complete_properties(None, None, "mysql.po")] == ["mysql.port="]


def test_mysql_with_require_secure_transport_gets_a_hint():
    dialect = _MysqlDialect(load_config(extra=driver_properties("mysql")))
    error = Exception(3159, "Connections using insecure transport are prohibited.")
    assert "mysql.sslmode=require" in explain_login_error(error, dialect, "9.0.0", offers_tls=True)
    assert not explain_login_error(Exception(1045, "Access denied"), dialect, "9.0.0", offers_tls=False)
