"""Java YCSB's flags and properties become ycsbpy's, unless a command line had a meaning without them."""

import shlex
from pathlib import Path

import pytest
from click.testing import CliRunner

from ycsbpy.cli.app import app
from ycsbpy.drivers.memory import MemoryDriver
from ycsbpy.drivers.server_names import missing_library_message

pytestmark = pytest.mark.skipif(
    any(map(missing_library_message, ("mysql", "pg", "redis", "mongodb"))), reason="a library is not installed"
)
MYSQL = "jdbc -p db.url=jdbc:mysql://db/x"
POSTGRESQL = "jdbc -p db.url=jdbc:postgresql://db/x"
MONGODB = "mongodb -p mongodb.url=mongodb://db/x"
SCENARIO = """
import ycsbpy
own = ycsbpy.Scenario("own")
own.parameter("batchsize", 1, "Its own.")
@own.operation
async def one(db, draw, batchsize): ...
"""


@pytest.fixture
def read(tmp_path, monkeypatch):
    """Runs a command line until its job would start. The result has its ``database`` and its ``config``."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("ycsbpy.config.masking._known_secrets", set())

    def run(line, file="", name="ycsbpy", code=0):
        found = {}

        def execute(arguments, *_, **__):
            found.update(database=arguments.database, config=arguments.config())

        monkeypatch.setattr("ycsbpy.cli.job_runner.execute_load", execute)
        monkeypatch.setattr("ycsbpy.cli.job_runner.execute_run", execute)
        Path("file").write_text(file.replace(" ", "\n"))
        result = CliRunner().invoke(app, shlex.split(line), prog_name=name)
        assert result.exit_code == code, result.output
        vars(result).update(found)
        return result

    return run


def has(result, settings):
    expected = dict(pair.split("=", 1) for pair in shlex.split(settings))
    assert {name: result.config.everything()[name] for name in expected} == expected


def without_effect(result):
    return {name for warning in result.config.warnings for name in getattr(warning, "reasons", ())}


@pytest.mark.parametrize(
    ("line", "settings"),
    [
        ("run memory -threads 4 -target=50 -l first -table t", "threadcount=4 target=50 label=first table=t"),
        ("run memory -p status=false -s -t", "status=true"),
        ("run memory -threads 4 -p threadcount=8", "threadcount=8"),
        ("load memory -load -p threadcount=8 -threads 4", "threadcount=4"),
        ("run memory --table -s -l -t", "table=-s label=-t"),
        ("run basic -db site.ycsb.db.RedisClient -p redis.host=db", "redis.addr=db:6379"),
        ("run redis -p redis.port=7 -p redis.cluster=true", "redis.addr=localhost:7 redis.mode=cluster"),
        ("run redis -p redis.host=::1 -p redis.timeout=50", "redis.addr=[::1]:6379 redis.read_timeout=50ms"),
        (f"run {MYSQL} -p db.user=ann", "mysql.host=db mysql.db=x mysql.user=ann mysql.sslmode=prefer"),
        (f"run {MYSQL}?user=bob -p db.user=ann", "mysql.user=ann"),
        (f"run {POSTGRESQL}?user=bob -p db.user=ann", "pg.user=bob"),
        (f"run {MYSQL}?useSSL=false&socketTimeout=2500", "mysql.sslmode=disable mysql.timeout=2.5"),
        (f"run {MYSQL}?sslMode=VERIFY_IDENTITY", "mysql.sslmode=verify-full"),
        (f"run {MYSQL}?useSSL=true&verifyServerCertificate=true", "mysql.sslmode=verify-ca"),
        (f"run {MYSQL}?sessionVariables=a=1,b=ON", "mysql.session.a=1 mysql.session.b=ON"),
        ("run jdbc -p db.url=jdbc:mariadb://db:7/x", "mysql.port=7 mysql.sslmode=disable"),
        ("run jdbc -p db.url=jdbc:mariadb://db/x?useSsl=true", "mysql.sslmode=verify-full"),
        ("run jdbc -p db.url=jdbc:tidb://db:4000/x;", "mysql.port=4000"),
        ("run jdbc -p db.url=jdbc:postgresql://a:1,b:2/ -p db.user=ann", "pg.host=a:1,b:2 pg.db=ann"),
        (f"run {POSTGRESQL}?ssl&currentSchema=s", "pg.sslmode=verify-full 'pg.options=-c search_path=s'"),
        (f"run {POSTGRESQL}?ssl=true&sslfactory=org.postgresql.ssl.NonValidatingFactory", "pg.sslmode=require"),
        (f"run {POSTGRESQL}?prepareThreshold=0&socketTimeout=4", "pg.prepare=never pg.timeout=4"),
        (f"load {MYSQL} -p db.batchsize=50 -p jdbc.batchupdateapi=true", "batch.size=50"),
        (f"load {MYSQL} -p db.batchsize=50 -p jdbc.autocommit=false", "batch.size=50"),
        (f"load {MONGODB} -p batchsize=50 -p mongodb.upsert=True", "batch.size=50"),
        (f"run {MONGODB} -p mongodb.writeConcern=MAJORITY", "mongodb.url=mongodb://db/x?w=majority"),
        (f"run {MONGODB}?j=true&compression=snappy -s", "mongodb.url=mongodb://db/x?journal=true"),
        (
            "run mongodb://db -p mongodb.readPreference=secondary_preferred",
            "mongodb.url=mongodb://db/?readPreference=secondaryPreferred",
        ),
    ],
)
def test_translations(read, line, settings):
    has(read(line), settings)


def test_a_file_of_the_jdbc_binding(read):
    file = "db.driver=org.postgresql.Driver db.url=jdbc:postgresql://db:7/x db.user=ann db.passwd=hunter22"
    result = read("-cp driver.jar run jdbc -P workloads/workloadb -P file -jvm-args '-Xmx1g -ea'", file)
    assert (result.database, result.config.text("pg.password"), result.config.warnings) == ("pg", "hunter22", ())
    has(result, "pg.host=db pg.port=7 pg.user=ann pg.password=*** readproportion=0.95")
    assert [line.split(": ")[1] for line in result.stderr.splitlines()] == ["-jvm-args", "-cp"]


@pytest.mark.parametrize(
    ("line", "names"),
    [
        (f"load {MYSQL}?cachePrepStmts=true -p db.batchsize=50", {"cachePrepStmts", "db.batchsize"}),
        (
            f"run {MYSQL} -p db.batchsize=9 -p jdbc.batchupdateapi=on -p jdbc.fetchsize=9",
            {"db.batchsize", "jdbc.fetchsize"},
        ),
        (f"run {MONGODB}?w=1 -p mongodb.writeConcern=unacknowledged", {"mongodb.writeConcern"}),
        (
            f"run {MONGODB} -p mongodb.writeConcern=strict -p mongodb.upsert=false",
            {"mongodb.writeConcern", "mongodb.upsert"},
        ),
        (
            f"load {MONGODB} -p mongodb.batchsize=9 -p mongodb.maxconnections=9",
            {"mongodb.batchsize", "mongodb.maxconnections"},
        ),
        ("run redis -p redis.timeout=0", {"redis.timeout"}),
    ],
)
def test_settings_without_effect_are_named(read, line, names):
    result = read(line)
    assert without_effect(result) == names
    has(result, "batch.size=1")


@pytest.mark.parametrize(
    ("line", "named"),
    [
        (
            f"run {MYSQL}?useCompression=true;jdbc:mysql://b/x -p jdbc.autocommit=false",
            ["shards", "useCompression", "jdbc.autocommit=false"],
        ),
        (f"load {MYSQL} -p jdbc.batchupdateapi=true", ["db.batchsize"]),
        ("run jdbc -p db.url=jdbc:mysql://a,b/x", ["several hosts"]),
        (f"run {MONGODB}?w=0 -P workloadd -p batchsize=9", ["w=0", "batchsize=9"]),
        (
            f"load {MONGODB} -p mongodb.writeConcern=errors_ignored -threads 4 -p mongodb.maxconnections=3",
            ["mongodb.writeConcern", "mongodb.maxconnections"],
        ),
        ("run jdbc", ["db.url"]),
        ("run jdbc -p db.url=jdbc:h2:tcp://db/x", ["db.url", "postgresql"]),
        (f"run {MYSQL} -p jdbc.autocommit=maybe", ["jdbc.autocommit"]),
        ("run redis -p redis.port=70000", ["redis.port"]),
        ("run redis -p redis.host=", ["redis.host"]),
        ("run redis -p redis.host=db -p redis.hots=db", ["redis.hots"]),
        ("run memory -db site.ycsb.db.CassandraCQLClient", ["CassandraCQLClient"]),
        ("run memory -load", ["-load"]),
        ("run memory -threads", ["-threads"]),
    ],
)
def test_refusals_are_one_line(read, line, named):
    [message] = read(line, code=2).stderr.splitlines()
    assert [name for name in named if name not in message] == []


@pytest.mark.parametrize(
    ("line", "file", "address"),
    [
        ("redis://ours:1 -P file", "redis.host=java", "ours:1"),
        ("redis -P file", "redis.addr=ours:1 redis.host=java", "ours:1"),
        ("redis -P file -p redis.host=java", "redis.addr=ours:1", "java:6379"),
    ],
)
def test_of_two_spellings_the_command_line_wins_and_else_ours(read, line, file, address):
    result = read(f"run {line}", file)
    has(result, f"redis.addr={address}")
    assert any("redis.host" in warning for warning in result.config.warnings) == (address == "ours:1")


@pytest.mark.parametrize(
    ("line", "settings"),
    [
        ("redis --lenient -p redis.host=db", "redis.addr=localhost:6379"),
        ("redis -p redis.host=db -p label=${redis.host}", "redis.addr=localhost:6379 label=db"),
        (f"{MONGODB} --lenient -p mongodb.writeConcern=unacknowledged", "mongodb.url=mongodb://db/x mongodb.db=ycsb"),
        (f"{MONGODB} -s", "mongodb.db=ycsb"),
    ],
)
def test_command_lines_keep_their_meaning(read, line, settings):
    has(read(f"load {line}"), settings)


@pytest.mark.parametrize("name", ["ycsbpy", "ycsb"])
def test_a_scenario_keeps_its_parameter(read, name):
    Path("own.py").write_text(SCENARIO)
    result = read(f"load {MONGODB} -P own.py -p batchsize=7 -threads 2", name=name)
    has(result, "batchsize=7 batch.size=1 exporter=none")
    assert without_effect(result) == set()


@pytest.mark.parametrize("database", ["jdbc", "redis", "basic"])
def test_a_plugin_keeps_its_name_and_its_properties(read, monkeypatch, database):
    class Plugin:
        dist, value, load = None, "plugin", staticmethod(lambda: MemoryDriver)

    monkeypatch.setattr("ycsbpy.drivers.registry._entry_points", lambda: {database: [Plugin]})
    result = read(f"run {database} -p redis.host=db -p db.url=jdbc:mysql://db/x", name="ycsb")
    assert (result.database, set(result.config.unknown)) == (database, {"redis.host", "db.url"})


@pytest.mark.parametrize("name", ["ycsb", "ycsb.sh"])
def test_the_link_has_javas_defaults_and_only_warns_of_unknown_properties(read, name):
    result = read(f"run {MONGODB} -p forks.own=1", name=name)
    has(result, "mongodb.db=x status=false exporter=text insertfrom=recordcount hdrhistogram.unit=us")
    assert len(result.config.warnings) == 1
    own = read(f"run {MONGODB} -P file -s", "mongodb.db=y exporter=json insertfrom=found", name)
    has(own, "mongodb.db=y status=true exporter=json insertfrom=found")


def test_only_javas_command_lines_on_redis_get_a_note_about_the_work(read):
    lines = ("run redis", "run redis -s", "run redis -p redis.host=db")
    assert [len(read(line).config.warnings) for line in lines] == [0, 1, 1]


def test_a_variable_that_is_not_set_is_named(read, monkeypatch):
    monkeypatch.setenv("DB_HOST", "there")
    result = read("run jdbc -p db.url=jdbc:mysql://${DB_HOST}/x -p db.passwd=a${nowhere}")
    has(result, "mysql.host=there")
    assert [warning.partition(":")[0] for warning in result.config.warnings] == ["db.passwd"]
