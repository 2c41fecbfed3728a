"""Java YCSB's command lines reach each server, through a real link."""

import re
import subprocess
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner
from serverkit import flags, lose
from servers import PASSWORD, MariaDB, MongoDB, PostgreSQL, Redis
from shared_servers import on

from ycsbpy.cli.app import app

STATUS_OF_MISSES = {
    "jdbc": {"READ": "NOT_FOUND", "UPDATE": "UNEXPECTED_STATE"},
    "mongodb": {"READ": "NOT_FOUND", "UPDATE": "NOT_FOUND"},
    "redis": {"READ": "ERROR", "UPDATE": "NOT_FOUND"},
}


def in_javas_spelling(server):
    if server.database == "redis":
        return "redis", {"redis.host": "127.0.0.1", "redis.port": server.port}
    if server.database == "mongodb":
        url = f"mongodb://{server.address}/ycsb"
        return "mongodb", {"mongodb.url": url, "mongodb.writeConcern": "journaled", "batchsize": 10}
    url = f"mysql://{server.address}/test" if server.database == "mysql" else f"postgresql://{server.address}/postgres"
    return "jdbc", {"db.url": f"jdbc:{url}", "db.user": "root", "db.batchsize": 10, "jdbc.batchupdateapi": "true"}


@on(MariaDB, PostgreSQL, Redis, MongoDB)
def test_a_load_a_run_that_misses_and_a_drop(server, table, tmp_path):
    binding, properties = in_javas_spelling(server)
    properties |= {"table": table, "recordcount": 25, "operationcount": 200, "insertorder": "ordered"}
    words = [binding, "-P", "workloads/workloada", *flags(properties), "-threads", "2", "-s"]
    link = tmp_path / "ycsb"
    link.symlink_to(Path(sys.executable).with_name("ycsbpy"))
    loaded = subprocess.run([link, "load", *words], capture_output=True, text=True, timeout=120, check=True)
    assert "[INSERT], Return=OK, 25\n" in loaded.stdout
    assert "[CLEANUP], Operations, 2\n" in loaded.stdout

    lose(server, table, range(12))
    result = CliRunner().invoke(app, ["run", *words, "-p", "seed=1"], prog_name="ycsb")
    assert result.exit_code == 1, result.output
    assert dict(re.findall(r"\[(\w+)\], Return=(?!OK)(\w+)", result.stdout)) == STATUS_OF_MISSES[binding]
    assert CliRunner().invoke(app, ["drop", *words, "--yes"]).exit_code == 0


@on(PostgreSQL, fixture="secured")
def test_a_jdbc_url_with_tls_and_a_password(secured, table, tmp_path):
    files = f"sslrootcert={secured.pem('ca')}&sslcert={secured.pem('client')}&sslkey={secured.pem('client-key')}"
    url = f"jdbc:postgresql://{secured.address}/postgres?ssl=true&{files}"
    properties = {"db.url": url, "db.user": "bench", "db.passwd": PASSWORD, "table": table, "recordcount": 5}
    words = ["load", "jdbc", *flags(properties), "-v", "--json", str(tmp_path / "report.json")]
    result = CliRunner().invoke(app, words, prog_name="ycsb")
    assert result.exit_code == 0, result.output
    assert PASSWORD not in result.output + (tmp_path / "report.json").read_text()


def through_link(line, code=0):
    result = CliRunner().invoke(app, line, prog_name="ycsb", catch_exceptions=False)
    assert result.exit_code == code, result.output
    return result


@on(MariaDB, PostgreSQL, MongoDB)
def test_one_file_with_batches_serves_all_commands_of_a_workload_that_scans_and_inserts(server, table):
    binding, properties = in_javas_spelling(server)
    words = " ".join([binding, *flags(properties), f"-P workloade -table {table} -p recordcount=25 -threads 2"])
    assert "[INSERT], Return=OK, 25\n" in through_link(f"load {words}").stdout
    inserts = re.search(r"INSERT\], Return=OK, (\d+)", through_link(f"run {words} -p seed=1").stdout)[1]
    assert int(inserts) > 0
    through_link(f"verify data {words}")
    through_link(f"drop {words} --yes")


@pytest.mark.long
@on(Redis)
def test_workers_report_their_time_for_closing(server, table):
    words = f"load redis -p redis.port={server.port} -p redis.host=127.0.0.1 -p recordcount=9 -table {table}"
    output = through_link(f"{words} -threads 2 --workers 2").stdout
    assert float(re.search(r"CLEANUP\], AverageLatency\(us\), (\S+)", output)[1]) > 0


@on(MariaDB)
@pytest.mark.parametrize(
    ("rest", "reason"),
    [
        ("test?password=wrong", "Access denied"),
        ("nowhere", "Unknown database"),
        ("test?useSSL=yes&requireSSL=yes", "does not use TLS"),
    ],
)
def test_a_server_without_tls_gives_its_own_reason_unless_tls_is_required(server, rest, reason):
    line = f"load jdbc -P workloada -p db.user=root -p db.url=jdbc:mysql://{server.address}/{rest}"
    assert reason in through_link(line, 4).stderr.splitlines()[-1]


@on(PostgreSQL)
def test_a_plus_in_a_jdbc_url_is_a_space(server, table):
    server.sql(f"CREATE SCHEMA {table}")
    url = f"jdbc:postgresql://{server.address}/postgres?options=-c+search_path%3D{table}"
    through_link(f"load jdbc -p recordcount=3 -p db.user=root -p db.url={url}")
    assert server.sql(f"SELECT count(*) FROM {table}.usertable") == "3"


@on(MongoDB)
def test_the_old_options_of_javas_mongodb_driver_are_accepted(server, table):
    url = f"mongodb://{server.address}/ycsb?wtimeout=5000&slaveOk=true&safe=true&maxLifeTimeMS=1"
    through_link(f"load mongodb -p mongodb.url={url} -p recordcount=3 -table {table}")
    through_link(f"run mongodb -p mongodb.url={url}&w=0 -P workloadc -table {table}")
