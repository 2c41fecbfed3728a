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
MARIADB = "jdbc -p db.url=jdbc:mariadb://db/x"
MONGODB = "mongodb -p mongodb.url=mongodb://db/x"
LINK_AND_US = ("ycsb", "ycsbpy")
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
        (f"run {MONGODB}?wtimeout=50", "mongodb.url=mongodb://db/x?wTimeoutMS=50"),
        (f"run {MONGODB}?slaveOk=yes", "mongodb.url=mongodb://db/x?readPreference=secondaryPreferred"),
        (f"run {MONGODB}?safe=true&maxLifeTimeMS=9&ssl=1", "mongodb.url=mongodb://db/x?ssl=true&w=1"),
        (f"run {MONGODB}?safe=false&w=2", "mongodb.url=mongodb://db/x?w=2"),
        (
            f"run {MONGODB}?readPreferenceTags=a:b&readPreferenceTags= -p mongodb.readPreference=nearest",
            "mongodb.url=mongodb://db/x?readPreferenceTags=a:b&readPreferenceTags=&readPreference=nearest",
        ),
        (f"run {MONGODB}?w=0 -P workloadc", "mongodb.url=mongodb://db/x"),
        ("run redis -p redis.timeout=1800000000", "redis.read_timeout=7d"),
        (f"run {POSTGRESQL}?socketTimeout=999999999", "pg.timeout=604800"),
        (f"run {POSTGRESQL}?options=-c+jit%3Don", "'pg.options=-c jit=on'"),
        (f"run {MYSQL}?user=a+b%21", "'mysql.user=a b!'"),
        (f"run {MARIADB}?user=a+b%21", "mysql.user=a+b%21"),
        (f"run {MYSQL}?permitMysqlScheme&user=bob -p db.user=ann", "mysql.user=bob mysql.sslmode=disable"),
        (f"run {MONGODB}?j=true&compression=snappy -s", "mongodb.url=mongodb://db/x?journal=true"),
        (
            "run mongodb://db -p mongodb.readPreference=secondary_preferred",
            "mongodb.url=mongodb://db/?readPreference=secondaryPreferred",
        ),
    ],
)
def test_translations(read, line, settings):
    has(read(line), settings)


@pytest.mark.parametrize(
    ("line", "mode", "warnings"),
    [
        (f"{MYSQL}?useSSL=yes&requireSSL=yes", "require", 0),
        (f"{MYSQL}?requireSSL=TRUE&verifyServerCertificate=no", "require", 0),
        (f"{MYSQL}?verifyServerCertificate=YES", "verify-ca", 0),
        (f"{MYSQL}?useSSL=yes", "prefer", 0),
        (f"{MYSQL}?useSSL=no&requireSSL=true", "disable", 0),
        (f"{MYSQL}?useSSL=false&sslMode=required", "require", 0),
        (f"{MYSQL}?useSSL=ture", "require", 1),
        (f"{MYSQL}?requireSSL=on", "require", 1),
        (f"{MYSQL}?permitMysqlScheme&useSsl", "verify-full", 0),
        (f"{MARIADB}?useSsl=1&trustServerCertificate", "require", 0),
        (f"{MARIADB}?useSsl=1&disableSslHostnameVerification=true", "verify-ca", 0),
        (f"{MARIADB}?useSsl=true&sslMode=disable", "verify-full", 0),
        (f"{MARIADB}?useSsl=0", "disable", 0),
        (f"{MARIADB}?useSsl=on", "verify-full", 1),
        (f"{MARIADB}?sslMode=TRUST", "require", 0),
        (f"{MARIADB}?sslMode=true", "verify-full", 0),
        (f"{POSTGRESQL}?ssl=yes", "verify-full", 0),
        (f"{POSTGRESQL}?ssl=on", "verify-full", 1),
        (f"{POSTGRESQL}?ssl=false", "prefer", 0),
        (f"{POSTGRESQL}?gssEncMode=require", "require", 1),
        (f"{POSTGRESQL}?ssl=true&sslmode=Require", "require", 0),
    ],
)
def test_tls_is_as_in_the_jdbc_drivers_and_on_after_an_unclear_value(read, line, mode, warnings):
    result = read(f"run {line}")
    assert (result.config.text(f"{result.database}.sslmode"), len(result.config.warnings)) == (mode, warnings)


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
        (f"run {MYSQL} -P workloadd -p db.batchsize=9 -p jdbc.batchupdateapi=true", {"db.batchsize"}),
        (f"run {MONGODB} -P workloade -p batchsize=9", {"batchsize"}),
        (f"load {MYSQL} -p jdbc.batchupdateapi=true", {"jdbc.batchupdateapi"}),
        (f"run {MONGODB} -P workloadc -p mongodb.writeConcern=unacknowledged", {"w"}),
        (f"run {MONGODB}?slaveOk=true&readPreference=nearest&maxLifeTimeMS=1", {"slaveOk", "maxLifeTimeMS"}),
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
        (f"run {MYSQL}?readOnly&useCompression=yes", ["readOnly", "useCompression", "leave it out"]),
        (f"run {MYSQL}?sslMode=on", ["sslmode", "require"]),
        (f"load {MONGODB}?safe=no", ["safe=false", "w=1"]),
        (f"run {MONGODB}?w=0 -P workloadc --check-writes", ["w=0"]),
        ("run jdbc -p db.url=jdbc:mysql://a,b/x", ["several hosts"]),
        (f"run {MONGODB}?w=0 -P workloadd -p batchsize=9", ["w=0", "w=1"]),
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


@pytest.mark.parametrize(("name", "code"), [("ycsbpy", 0), ("ycsb", 0), ("ycsb.sh", 2)])
def test_the_flag_of_the_other_command_counts_only_where_it_wins_in_java(read, name, code):
    for line in ("load memory -t", "run memory -load"):
        [message] = read(line, name=name, code=code).stderr.splitlines()
        assert line.split()[-1] in message


@pytest.mark.parametrize(
    ("url", "is_direct"),
    [
        ("mongodb://db:1/x?w=2", True),
        ("mongodb://ann:a%2Cb@db", True),
        ("mongodb://a,b/x", False),
        ("mongodb+srv://db/x", False),
        ("mongodb://db/x?replicaSet=set", False),
        ("mongodb://db/x?directConnection=false", False),
        ("mongodb://db/x?loadBalanced=true", False),
    ],
)
def test_the_link_uses_just_the_one_host_of_a_mongodb_url(read, url, is_direct):
    urls = [read(f"run mongodb -s -p mongodb.url={url}", name=name).config.text("mongodb.url") for name in LINK_AND_US]
    assert [one.endswith("directConnection=true") for one in urls] == [is_direct, False]


@pytest.mark.parametrize(
    ("more", "is_named"), [(" -threads 100", False), (" -threads 101", True), ("?maxPoolSize=256 -threads 256", False)]
)
def test_more_connections_than_javas_pool_has_are_named(read, more, is_named):
    assert bool(read(f"run {MONGODB}{more}", name="ycsb").config.warnings) == is_named


@pytest.mark.parametrize("name", LINK_AND_US)
@pytest.mark.parametrize(
    "address",
    [
        "mongodb -p mongodb.url=mongodb://ann:QQQQQQ127.0.0.1:1/x",
        "mongodb -p mongodb.url=mongodb://127.0.0.1:QQQQQQ/x",
        "mongodb -p mongodb.url=mongodb://ann:QQQ?QQ=Q@127.0.0.1:1/x",
        "mongodb -p mongodb.url=mongodb://127.0.0.1:1/x?tlsCertificateKeyFilePassword=QQQQ&QQQQ",
        "mongodb://ann:QQ?Q=QQ@127.0.0.1:1/x",
        "redis://ann:QQ?Q=QQ@127.0.0.1:1",
        "redis://:QQQQQQ127.0.0.1:1",
        "jdbc -p db.url=jdbc:mysql://ann:QQ?QQ@127.0.0.1:1/x",
        "jdbc -p db.url=jdbc:mysql://127.0.0.1:1/x?password=QQ&QQ&user=ann",
        "jdbc -p db.url=jdbc:postgresql://127.0.0.1:1/x?password=QQQQ&QQQQQQ&Q",
    ],
)
def test_no_piece_of_a_password_in_a_malformed_url_is_printed(monkeypatch, name, address):
    monkeypatch.setattr("ycsbpy.config.masking._known_secrets", set())
    result = CliRunner().invoke(app, f"load {address} -P workloada -v", prog_name=name)
    assert result.exit_code in (2, 4), result.output
    assert "QQ" not in result.output
