"""The tables and notes that a release has left in each database server are found by the same command lines."""

import asyncio
import json
import re

import pytest
from click.testing import CliRunner
from releases import restore, unpacked
from servers import Etcd, MariaDB, MongoDB, PostgreSQL, Redis, RedisStrings

from ycsbpy.cli.app import app

SWEEP = (
    "-P workloada -p recordcount=20 -p fieldcount=2 -p fieldlength=40 -p dataintegrity=true -p operationcount=50 "
    "--vary threadcount=1,2"
)
ADDRESSES = {
    MariaDB: "mysql -p mysql.port={port}",
    PostgreSQL: "pg -p pg.port={port} -p pg.db=postgres",
    Redis: "redis -p redis.addr=127.0.0.1:{port}",
    RedisStrings: "redis -p redis.addr=127.0.0.1:{port} -p redis.datatype=string",
    Etcd: "etcd -p etcd.endpoints=http://127.0.0.1:{port}",
    MongoDB: "mongodb -p mongodb.url=mongodb://127.0.0.1:{port}/other?w=1",  # its tables are in ycsb all the same
}


@pytest.fixture(scope="module")
def files(tmp_path_factory):
    return unpacked("b1cd6dfe", "servers", tmp_path_factory.mktemp("released"))


@pytest.fixture(scope="module", params=ADDRESSES, ids=lambda kind: kind.name)
def server(request, files):
    with request.param() as running:
        restore(running, (files / f"{running.name}.dump").read_text())
        yield running


def command(server, table, words, exit_code=0):
    address = ADDRESSES[type(server)].format(port=server.port)
    done = CliRunner().invoke(app, f"{words} {address} --table {table}".split(), catch_exceptions=False)
    assert done.exit_code == exit_code, done.output
    return " ".join(done.output.split())


@pytest.mark.parametrize("table", ["plain", "Go.table"])
@pytest.mark.each_value_once
def test_a_table_has_its_description_and_records(server, table):
    assert "was loaded with 2" in command(server, table, "run -P workloadc -p fieldcount=3", 2)
    assert "all successful" in command(server, table, "run -P workloada -p operationcount=30")
    assert "20 of 20 records are there" in command(server, table, "verify data")
    assert "and its manifest" in command(server, table, "drop --yes")
    assert "there is no table" in command(server, table, "drop --yes")


def test_a_killed_load_is_resumed(server):
    assert "begins at record 8" in command(server, "half", "load --resume")
    assert "20 of 20 records are there" in command(server, "half", "verify data")


def test_the_deletes_of_a_run_are_no_loss(server):
    assert "15 of 15 records are there" in command(server, "deletes", "verify data")
    assert "all successful" in command(server, "deletes", "run -P workloadc -p operationcount=30")


@pytest.mark.long
def test_a_killed_drop_is_noticed_and_repeated(server):
    assert "was interrupted" in command(server, "dropping", "run -P workloadc", 1)
    assert "and its manifest" in command(server, "dropping", "drop --yes")


def test_a_report_is_a_baseline(server, files):
    command(server, "new", "load -P workloada -p recordcount=20 -p fieldcount=2 -p fieldlength=40")
    assert "READ.p99" in command(
        server, "new", f"run -P workloada -p operationcount=90 --baseline {files / server.name}.json"
    )


def test_the_settings_of_a_sweep_are_recognised(server, files):
    """The address is among them, so this is a dry run with the one that the release had."""
    folder = files / f"{server.name}.sweep"
    config = json.loads((folder / "threadcount=1.1.json").read_text())["config"]
    own = [f"-p{name}={value}" for name, value in config.items() if name.startswith(f"{server.database}.")]
    words = ["sweep", server.database, *SWEEP.split(), *own, "--resume", "--out", str(folder), "--dry-run"]
    assert "1 of 2 runs" in CliRunner().invoke(app, words).output


@pytest.mark.in_ci_with(server=[MariaDB, Redis])
def test_a_sweep_leaves_no_table_of_its_beginning(server, tmp_path, monkeypatch):
    """The key of a table changes when its driver gets another property."""
    monkeypatch.chdir(tmp_path)
    line = f"sweep {SWEEP} --out out"
    with monkeypatch.context() as release:
        release.setattr("ycsbpy.experiment.data_plan._table_location_settings", lambda _: ["earlier"])
        release.setattr("ycsbpy.experiment.runner.SweepRunner._drop_table", lambda *_: asyncio.sleep(0))
        left = re.findall(r"the table (\w+) stays", command(server, "swept", line))
    assert left
    next(tmp_path.glob("out/*threadcount=2*")).unlink()
    continued = command(server, "swept", f"{line} --resume")
    assert "stays" not in continued
    for table in left:
        assert "there is no table" in command(server, table, "drop --yes")
