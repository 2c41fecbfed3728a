"""A URL in place of the database's name reaches each server that has one, and its password is kept nowhere."""

import json
from urllib.parse import quote

import pytest
from click.testing import CliRunner
from serverkit import invoke
from servers import PASSWORD, MariaDB, MongoDB, PostgreSQL, Redis
from shared_servers import on

import ycsbpy
from ycsbpy.cli.app import app

CLIENT = "sslmode=verify-full&sslrootcert={ca}&sslcert={cert}&sslkey={key}"
URLS = {
    MariaDB: "mysql://bench:{password}@{address}/test?" + CLIENT,
    PostgreSQL: "postgresql://bench:{password}@{address}/postgres?" + CLIENT,
    Redis: "rediss://:{password}@{address}/3?tls_ca={ca}&tls_cert={cert}&tls_key={key}",
    MongoDB: "mongodb://bench:{password}@{address}/mine?authSource=admin&tls=true&tlsCAFile={ca}",
}
OWN_DATABASE = {Redis: {"redis.db": 3}, MongoDB: {"mongodb.db": "mine"}}
on_each = on(*URLS, fixture="secured")
on_one = on(
    PostgreSQL,
    *(pytest.param(kind, marks=pytest.mark.release) for kind in (MariaDB, Redis, MongoDB)),
    fixture="secured",
)
"""For what does not depend on the database, once its URL has been understood."""


@pytest.fixture(autouse=True)
def _nothing_is_known(monkeypatch, tmp_path):
    monkeypatch.setattr("ycsbpy.config.masking._known_secrets", set())
    monkeypatch.chdir(tmp_path)


def url_of(server, password=PASSWORD):
    files = {"ca": server.pem("ca"), "cert": server.pem("client"), "key": server.pem("client-key")}
    return URLS[type(server)].format(password=quote(password, safe=""), address=server.address, **files)


@pytest.fixture
def command(monkeypatch):
    def run(line, url, exit_code=0):
        words = [word.format(url) for word in line.split()]
        monkeypatch.setattr("sys.argv", ["ycsbpy", *words])
        done = CliRunner().invoke(app, words, catch_exceptions=False)
        assert done.exit_code == exit_code, done.output
        return done.output

    return run


def assert_no_password(folder, *texts):
    files = [f"{file} {file.read_text()}" for file in folder.rglob("*") if file.is_file()]
    for form in (PASSWORD, quote(PASSWORD, safe=""), "rd_201"):  # the last one as in the name of a file
        assert not [text[:200] for text in (*texts, *files) if form in text]


@on_each
def test_the_commands_take_a_url(secured, table, command, tmp_path):
    (tmp_path / "trace").write_text('{"kind":"insert","key":"user1","values":{"field0":"x"}}\n')
    lines = [
        "load {} -P workloada -p recordcount=20 -v --json load.json --report load.html",
        "run {} -P workloada --dry-run",
        "run {} -P workloada -p operationcount=20 --junit run.xml --json run.json",
        "replay trace {}",
        "shell {} -c help",
    ]
    outputs = [command(f"{line} --table {table}", url_of(secured)) for line in lines]
    assert json.loads((tmp_path / "run.json").read_text())["database"] == secured.database
    assert "20 of 20" in invoke(secured, "verify data", table=table, **OWN_DATABASE.get(type(secured), {})).stdout
    assert "dropped the table" in command(f"drop {{}} --yes --table {table}", url_of(secured))
    assert_no_password(tmp_path, *outputs)


@on_one
@pytest.mark.release
def test_python_takes_a_url(secured, table, tmp_path):
    place = {"database": url_of(secured), "table": table}
    assert ycsbpy.load("workloada", recordcount=20, **place).accounting.ok == 20
    summary = ycsbpy.run("workloada", operationcount=20, save="run.html", **place)
    assert summary.accounting.ok == 20
    assert ycsbpy.drop(**place).was_described
    swept = ycsbpy.sweep("workloada", recordcount=20, operationcount=20, repeat=2, out="out", **place)
    assert (swept.exit_code, len(swept.points)) == (0, 2)
    assert_no_password(tmp_path, repr(summary), str(swept))


@pytest.mark.release
@on_one
def test_workers_get_the_password(secured, table, command, tmp_path):
    line = f"load {{}} -P workloada -p recordcount=20 --threads 2 --workers 2 --table {table} --json load.json"
    assert_no_password(tmp_path, command(line, url_of(secured)))
    assert ycsbpy.read_document("load.json").phases[0].accounting.ok == 20


@on_one
@pytest.mark.release
def test_a_sweep_varies_urls(secured, command, tmp_path):
    line = "sweep -P workloada -p recordcount=20 -p operationcount=20 --vary database=memory,{} --out out"
    outputs = [command(f"{line} {flag}", url_of(secured)) for flag in ("", "--resume")]
    assert "2 of 2 runs are in the folder" in outputs[1]
    assert f":***@{secured.address}" in outputs[0]
    assert_no_password(tmp_path, *outputs)


@on_each
def test_a_wrong_password_is_not_repeated(secured, table, command):
    assert "wr0ng" not in command(f"load {{}} -P workloada --table {table}", url_of(secured, "wr0ng/one"), 4)
