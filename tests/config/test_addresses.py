"""A command does not fall back to a default server if the user has given the address of another.

Nothing here connects: the commands are dry runs, or are refused.
"""

import re
import shlex

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.drivers.server_names import BUILT_IN_DATABASES, missing_library_message
from ycsbpy.errors import NoClusterError, UsageError

ADDRESSES = {
    "tikv": "tikv.pd=127.0.0.1:1",
    "mysql": "mysql.host=127.0.0.1",
    "pg": "pg.host=127.0.0.1",
    "redis": "redis.addr=127.0.0.1:1",
    "etcd": "etcd.endpoints=127.0.0.1:1",
    "mongodb": "mongodb.url=mongodb://127.0.0.1:1",
}
SERVERS = ["tikv", *(entry.name for entry in BUILT_IN_DATABASES if entry.name != "sqlite")]
pytestmark = pytest.mark.skipif(any(map(missing_library_message, SERVERS[1:])), reason="a client library is missing")


@pytest.fixture(autouse=True)
def _files(tmp_path, monkeypatch):
    async def connect(*_, **__):
        pytest.fail("the command went on to its default server")

    monkeypatch.setattr("asyncio.base_events.BaseEventLoop.create_connection", connect)
    monkeypatch.setattr("asyncio.selector_events.BaseSelectorEventLoop.sock_connect", connect)
    monkeypatch.setattr("ycsbpy.databases.tikv.playground.locate.find_tikv_cluster", connect)
    monkeypatch.chdir(tmp_path)
    for database, address in ADDRESSES.items():
        (tmp_path / f"{database}.properties").write_text(address)
    (tmp_path / "all.properties").write_text("\n".join(ADDRESSES.values()))


def invoke(line, **options):
    return CliRunner().invoke(app, shlex.split(line), **options)


def plan(words, **options):
    return invoke(f"run {words} -P workloada --dry-run", **options)


@pytest.mark.parametrize("database", SERVERS)
def test_only_the_address_of_another_database_is_refused(database):
    for other in ADDRESSES.keys() - {database}:
        done = plan(f"{database} -P {other}.properties")
        assert done.exit_code == (4 if database == "tikv" else 2), done.output
        meant, needed = re.search(r"write (\w+) after the command.* with (\S+)$", done.stderr).groups()
        assert (meant, needed) == (other, "--pd" if database == "tikv" else ADDRESSES[database].partition("=")[0])
    assert plan(f"{database} -P {other}.properties -p {ADDRESSES[database]}").exit_code == 0
    assert plan(f"{database} -P all.properties").exit_code == 0


@pytest.mark.parametrize(
    "words",
    [
        "pg -p mysql.port=1",
        "pg -p tidb.instances=db:1",
        "pg -p mysql.db=meant",
        "pg -p mysql.host=db -p pg.db=bench",
        "pg -p mysql.host=db -threads 2",
        "pg --pd db:1",
        "pg --lenient -p db.url=jdbc:postgresql://db/x",
        "pg --lenient -p host=db",
        "postgres:///x -p redis.addr=db:1",
        "mysql -p pg.service=meant",
        "redis --lenient -p redis.host=db",
        "mongodb -p mongodb.uri=mongodb://db",
    ],
)
def test_each_form_of_an_address_counts(words):
    done = plan(words)
    assert (done.exit_code, "give its address" in done.stderr) == (2, True), done.output


@pytest.mark.parametrize(
    ("words", "options"),
    [
        ("postgres://db -P mysql.properties", {}),
        ("--pd db:1 -P pg.properties", {}),
        ("tidb --pd db:1", {}),
        ("pg -p mysql.db=x -p pg.db=x", {}),
        ("pg -p mysql.user=ann", {}),
        ("pg -p app.host=db -p 'label=${app.host}'", {}),
        ("pg --lenient -p log.dir=logs", {}),
        ("redis -p redis.host=db", {}),
        ("jdbc -p db.url=jdbc:postgresql://db/x -P mysql.properties", {}),
        ("memory -P pg.properties", {}),
        ("sqlite -P pg.properties", {}),
        ("pg -P mysql.properties", {"prog_name": "go-ycsb"}),
        ("pg -P mysql.properties", {"prog_name": "ycsb"}),
        ("pg", {"env": {"YCSBPY_CONFIG": "mysql.properties"}}),
        ("pg", {"env": {"YCSBPY_PROPERTY_FILE": "mysql.properties"}}),
        ("pg", {"env": {"YCSBPY_PROP": "mysql.host=db", "YCSBPY_PD": "db:1"}}),
    ],
)
def test_sound_commands_pass(words, options):
    done = plan(words, **options)
    assert done.exit_code == 0, done.output


@pytest.mark.parametrize(
    "command",
    [
        "load pg -P workloada",
        "run pg -P tpcb",
        "capacity pg -P workloada --slo p99<1s",
        "sweep pg -P workloada --repeat 2",
        "verify data pg -P workloada",
        "drop pg --yes",
        "shell pg -c 'read k'",
    ],
)
@pytest.mark.parametrize("file", ["mysql.properties", "tikv.properties"])
def test_each_command_refuses(command, file):
    done = invoke(f"{command} -P {file}")
    assert (done.exit_code, "give its address" in done.stderr) == (2, True), done.output


@pytest.mark.parametrize("words", ["-P mysql.properties", "--pd db:1", "--pd db:1 -P pg.properties"])
def test_a_sweep_uses_the_addresses_of_all_its_variants(words):
    done = invoke(f"sweep -P workloada --vary database=tikv,pg,mysql --dry-run {words}")
    assert done.exit_code == 0, done.output


def test_the_library_agrees():
    with pytest.raises(UsageError, match="write mysql after"):
        ycsbpy.load("workloada", database="pg", properties={"mysql.host": "db"})
    with pytest.raises(UsageError, match="write tikv after"):
        ycsbpy.run("workloada", database="redis", pd="db:1")
    with pytest.raises(NoClusterError, match="write pg after"):
        ycsbpy.run(["workloada", "pg.properties"], slo="p99<1s")
