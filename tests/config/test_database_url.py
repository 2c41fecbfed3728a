"""A URL stands for a database and its properties. Names from other tools get the right hint."""

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.config import load_config
from ycsbpy.config.masking import mask_command_line
from ycsbpy.drivers.database_names import parse_database_name_or_url
from ycsbpy.drivers.registry import driver_properties
from ycsbpy.errors import UsageError


@pytest.fixture(autouse=True)
def _nothing_is_known(monkeypatch):
    monkeypatch.setattr("ycsbpy.config.masking._known_secrets", set())


def config_of(url, *overrides):
    database, flags = parse_database_name_or_url(url)
    return load_config(overrides=overrides, flags=flags, extra=driver_properties(database))


@pytest.mark.parametrize(
    ("url", "database", "values"),
    [
        ("postgres://", "pg", {}),
        ("PostgreSQL://ann@db/x", "pg", {"host": "db", "user": "ann", "db": "x"}),
        (
            "postgres://a%40b:p%2F+:@#${x}@[::1]:1",
            "pg",
            {"host": "::1", "port": 1, "user": "a@b", "password": "p/+:@#${x}"},
        ),
        ("postgres://%2Frun/x?user=ann@corp", "pg", {"host": "/run", "db": "x", "user": "ann@corp"}),
        ("postgres:///?host=/run&dbname=x&sslmode=require", "pg", {"host": "/run", "db": "x", "sslmode": "require"}),
        ("mysql://db:4000?ssl-mode=VERIFY_CA", "mysql", {"host": "db", "port": 4000, "sslmode": "verify-ca"}),
        ("redis://:S@db:1/2", "redis", {"addr": "db:1", "password": "S", "db": 2}),
        ("rediss://ann:S@db/", "redis", {"addr": "db", "username": "ann", "password": "S", "tls": True}),
        ("valkey://db:1/2?mode=cluster", "redis", {"addr": "db:1", "db": 2, "mode": "cluster"}),
        ("valkeys://db", "redis", {"addr": "db", "tls": True}),
        ("redis://a:1,b:2?mode=cluster", "redis", {"addr": "a:1,b:2", "mode": "cluster"}),
        ("mongodb://u:S@a:1,b:2/x?w=2", "mongodb", {"url": "mongodb://u:S@a:1,b:2/x?w=2", "db": "x"}),
        ("mongodb+srv://db/?w=2", "mongodb", {"url": "mongodb+srv://db/?w=2"}),
    ],
)
def test_a_url_becomes_properties(url, database, values):
    config = config_of(url)
    assert parse_database_name_or_url(url)[0] == database
    found = {name: config.value(name) for name in config.settings if config.was_set(name)}
    assert found == {f"{database}.{name}": value for name, value in values.items()}


def test_properties_add_to_a_url_and_do_not_override_it():
    config = config_of("postgres://ann@db/x", "pg.password=S", "pg.db=other")
    assert (config.text("pg.password"), config.text("pg.db")) == ("S", "x")


@pytest.mark.parametrize(
    "url",
    [
        "postgres://u:hun/ter@db/x",
        "postgres://u:12/hunter@db/x",
        "mysql://u:hun?ter@db/x",
        "mysql://u:hunter/x",
        "tidb://u:hunter@a:1,b:2/x",
        "redis://:hun%FFter@db",
        "mongodb://u:hun/ter@db",
        "postgres://u:hunter@db:99999/x",
        "postgres://u:hunter@db/x?application=1",
        "postgres:/u:hunter@db/x",
        "u:hunter@tcp(db:3306)/x",
        "oracle://u:hunter@db",
    ],
)
def test_a_wrong_url_gets_one_line_without_its_password(url):
    done = CliRunner().invoke(app, ["run", url, "-P", "workloada", "--dry-run"])
    assert (done.exit_code, done.output.count("\n")) == (2, 1)
    for call in (lambda: ycsbpy.run("workloada", database=url), lambda: ycsbpy.run(f"x://{url}", database="memory")):
        with pytest.raises(UsageError) as caught:
            call()
        assert "hun" not in f"{done.output} {caught.value}"


@pytest.mark.parametrize("password", ["x", "5432", "a b", "a=b", "a@b:c", "a#b"])
@pytest.mark.parametrize("form", ["postgres://u:{}@db/x?sslmode=require", "redis://:{}@db"])
def test_the_command_line_of_a_report_has_no_password(form, password):
    assert mask_command_line(["run", form.format(password)]) == ["run", form.format("***")]


def test_a_sweep_shows_its_urls_without_passwords(tmp_path):
    vary = 'database=postgres://postgres:postgres@a/x,"mongodb://u:S3@a:1,b:2/x",redis://:S3@a'
    done = CliRunner().invoke(app, ["sweep", "-P", "workloada", "--vary", vary, "--dry-run", "--out", str(tmp_path)])
    assert done.exit_code == 0, done.output
    assert "://postgres:postgres" not in done.output
    assert "mongodb://u:***@a:1,b:2/x, redis://:***@a" in done.output


@pytest.mark.parametrize(
    ("words", "hint"),
    [
        ("jdbc", "-p db.url=jdbc:mysql://"),
        ("sql", "mysql://USER@HOST/DATABASE or postgres://"),
        ("jdbc:postgresql://db/x", 'leave out "jdbc:"'),
        ("valkey", "write redis"),
        ("keydb://db", "write redis"),
        ("postgres", "write pg"),
        ("mongodb-async", "write mongodb"),
        ("etcd://db", "etcd.endpoints"),
        ("mysql -p db.url=jdbc:mysql://db/x", "in place of the database's name"),
        ("mysql -p db.passwd=S", '"mysql.password"'),
        ("pg -p db.user=u", '"pg.user"'),
        ("pg -p postgresql.host=db", '"pg.host"'),
        ("redis -p valkey.port=1", "redis.addr=HOST:PORT"),
        ("etcd -p etcd.url=db", "etcd.endpoints=http://"),
        ("mongodb -p mongo.dsn=db", "in place of the database's name"),
        ("mariadb://db", "write mysql, or mysql://"),
        ("mongodb -p mongodb.database=x", '"mongodb.db"'),
        ("mysql://db/x?ssl_ca=f", '"mysql.sslrootcert"?'),
        ("mysql://db/x?ssl_cert=f", '"mysql.sslcert"?'),
        ("mysql://db/x?useSSL=true", '"mysql.sslmode"?'),
        ("tidb://db/x?ssl_verify_identity=true", '"mysql.sslmode"?'),
        ("postgres://db/x?sslca=f", '"pg.sslrootcert"?'),
        ("rediss://db?ssl_ca_certs=f", '"redis.tls_ca"?'),
        ("rediss://db?ssl_keyfile=f", '"redis.tls_key"?'),
        ("etcd -p etcd.ca_file=f", '"etcd.cacert_file"?'),
        ("mongodb -p mongodb.ssl_ca=f", '"mongodb.tls_ca_file"?'),
        ("tidb://root@a:4000,b:4000/db", "-p tidb.instances="),
        ("mysql://a,[::1]/db", "-p tidb.instances="),
        *[
            (f"memory -p {name}", "write -P")
            for name in ("workloada", "workloads/workloadb", "tpcc", "oltp_read_only", "shop.py", "commented")
        ],
        ("memory -P recordcount=5", "write -p"),
        ("memory -p report=r.html", "write --report"),
        ("memory -P commented", ";recordcount (commented:1) is an unknown property; a comment begins with #"),
    ],
)
def test_the_names_of_other_tools_get_a_hint(tmp_path, monkeypatch, words, hint):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "commented").write_text(";recordcount=5\n")
    done = CliRunner().invoke(app, f"run {words} -P workloada --dry-run")
    assert done.exit_code == 2
    assert hint in done.output


@pytest.mark.parametrize(
    ("words", "hint"),
    [
        ("redis -p redis.host=db", "redis.addr=HOST:PORT"),
        ("redis -p redis.cluster=true", "redis.mode=cluster"),
        ("mongodb -p mongodb.writeConcern=majority", "?w=majority"),
    ],
)
def test_a_command_that_does_not_take_javas_properties_has_a_hint(words, hint):
    done = CliRunner().invoke(app, f"explain {words} -P workloada")
    assert done.exit_code == 2
    assert hint in done.output


@pytest.mark.parametrize("workload", ["workloada", "economy"])
@pytest.mark.parametrize(
    ("keyword", "hint"),
    [
        ("report", "save="),
        ("json_path", "save="),
        ("url", "database="),
        ("databse", "database="),
        ("props", "properties="),
        ("baseline", "ycsbpy.run"),
        ("exportr", '"exporter"'),
    ],
)
def test_a_wrong_keyword_in_python_gets_a_hint(workload, keyword, hint):
    with pytest.raises(UsageError, match=hint):
        ycsbpy.load(workload, database="memory", **{keyword: "x"})
