"""Java YCSB's command lines reach each server, through a real link."""

import re
import subprocess
import sys
from pathlib import Path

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
