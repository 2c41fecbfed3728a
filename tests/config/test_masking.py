"""Secrets are neither printed nor written."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.config import load_config
from ycsbpy.config.masking import is_secret, masked, masked_arguments, safe_text
from ycsbpy.config.properties import PROPERTIES
from ycsbpy.config.property_class import Property
from ycsbpy.config.values import Kind
from ycsbpy.errors import PropertyError, UsageError

if TYPE_CHECKING:
    from pathlib import Path

EXTRA = (
    Property("db.password", Kind.TEXT, None, "A password."),
    Property("db.pin", Kind.INT, None, "A secret whose name does not tell.", secret=True),
    Property("db.url", Kind.TEXT, None, "An address."),
)


def test_no_property_of_ours_is_taken_for_a_secret() -> None:
    assert [entry.name for entry in PROPERTIES if is_secret(entry.name)] == []


@pytest.mark.parametrize("name", ["mysql.password", "db.passwd", "PGPASSWORD", "api_key", "auth-token", "s3.secretkey"])
def test_names_of_secrets(name: str) -> None:
    assert masked(name, "hunter2") == "***"
    assert masked(name, "") == ""


def test_properties_in_force() -> None:
    config = load_config(
        (), ["db.password=hunter2", "db.pin=4711", "db.url=pg://app:hunter2@host/x", "table=t"], extra=EXTRA
    )
    shown = {"db.password": "***", "db.pin": "***", "db.url": "pg://app:***@host/x", "table": "t"}
    assert config.non_default() == shown
    assert config.text("db.password") == "hunter2"
    assert config.secret_names() == {"db.pin"}


def test_a_secret_is_not_in_an_error() -> None:
    with pytest.raises(PropertyError) as caught:
        load_config((), ["db.pin=hunter2"], extra=EXTRA)
    assert "hunter2" not in str(caught.value)


def test_a_command_line() -> None:
    typed = ["run", "-p", "db.password=x", "-pdb.pin=x", "-p", "db.pin=x", "--db-token", "x", "--token=x", "-p", "a=b"]
    shown = ["run", "-p", "db.password=***", "-pdb.pin=***", "-p", "db.pin=***", "--db-token", "***", "--token=***"]
    assert masked_arguments(typed, {"db.pin"}) == [*shown, "-p", "a=b"]
    assert masked_arguments(["mysql://me:x@host"]) == ["mysql://me:***@host"]


def test_a_report_has_no_secret_and_only_its_owner_reads_it(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    report = tmp_path / "report.json"
    arguments = ["load", "memory", "-P", "workloada", "--lenient", "-p", "db.password=hunter2", "--json", str(report)]
    monkeypatch.setattr("sys.argv", ["ycsbpy", *arguments])
    done = CliRunner().invoke(app, arguments)
    assert done.exit_code == 0, done.output
    assert "hunter2" not in done.output + report.read_text()
    assert "db.password=***" in json.loads(report.read_text())["environment"]["arguments"]
    assert report.stat().st_mode & 0o077 == 0


@pytest.mark.parametrize(
    ("form", "secret"),
    [
        ("pg://db/x?user=u&password={}&ssl=1", "a;b%2Fc"),
        ("u:{}@tcp(db:3306)/x", "a:b@c d"),
        ("host=db password={} port=1", "a&b;c"),
        ("host=db password = '{}' port=1", r"a \' b"),
        ("mysql://u:{}@db/x", "S/a?b#c@d"),
        ("jdbc:mysql://u@corp:{}@db/x", "a=b+c"),
        ("redis://:{0}@a:1,redis://:{0}@b:1", "twice-1"),
        ("Server=db; Pwd={};Database=x", "two words"),
        ("Server=db;PWD={{{}}};Database=x", "a;b=c"),
        ('{{"user": "u", "apiKey": "{}"}}', "in-json"),
    ],
)
def test_a_secret_inside_of_a_value(form, secret):
    value, shown = form.format(secret), form.format("***")
    assert load_config((), [f"db.url={value}"], extra=EXTRA).non_default() == {"db.url": shown}
    assert masked_arguments([f"--prop=db.url={value}"]) == [f"--prop=db.url={shown}"]
    assert safe_text(f"<{secret}> is wrong") == "<***> is wrong"


@pytest.mark.parametrize("flag", ["--prop=", "-p", "-vp", "-p=", " "])
@pytest.mark.parametrize("name", ["db.password", "DB.pin", "pass"])
def test_each_way_to_write_a_property(flag, name):
    assert masked_arguments([f"{flag}{name}=a=b"], {"db.pin"}) == [f"{flag}{name}=***"]


def test_a_password_hides_no_setting(monkeypatch):
    monkeypatch.setattr("ycsbpy.config.masking._known", set())
    assert load_config((), ["db.password=1000", "target=1000"], extra=EXTRA).non_default()["target"] == "1000"


def test_the_errors_of_a_driver(tmp_path):
    class Refusing(ycsbpy.MemoryDriver):
        properties = EXTRA

        async def insert(self, *_):
            return ycsbpy.Result(ycsbpy.Outcome.FAILED, error="no\x1b[2J", detail="\x9b0m 4711 h%26nter u:other@db")

    given = {"db.pin": 4711, "db.password": "h&nter", "recordcount": 1}
    summary = ycsbpy.load(driver=Refusing(), properties=given, save=tmp_path / "r.json")
    assert summary.errors[0].example == "\ufffd0m *** *** u:***@db"
    assert "\x1b" not in ycsbpy.table(summary)
    assert "nter " not in (tmp_path / "r.json").read_text()


def test_what_is_made_of_a_private_report_is_private(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for shard in range(2):
        ycsbpy.load(database="memory", recordcount=4, seed=1, shard=f"{shard}/2", save=f"{shard}.json")
    (tmp_path / "1.json").chmod(0o600)
    for line in ("report 1.json -o a", "merge 0.json 1.json -o b", "compare 0.json 1.json --report c"):
        CliRunner().invoke(app, line)
        assert (tmp_path / line[-1]).stat().st_mode & 0o077 == 0, line


@pytest.mark.parametrize("between", [" ", ":"])
def test_a_secret_without_its_equals_sign_is_not_repeated(between):
    with pytest.raises(UsageError) as caught:
        load_config(overrides=[f"db.password{between}hunter22"])
    assert str(caught.value) == f'-p "db.password{between}***": write name=value'
