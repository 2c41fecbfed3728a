"""Secrets are neither printed nor written."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import pytest
from click.testing import CliRunner

from ycsbpy.cli.app import app
from ycsbpy.config import load_config
from ycsbpy.config.masking import is_secret, masked, masked_arguments
from ycsbpy.config.properties import PROPERTIES
from ycsbpy.config.property_class import Property
from ycsbpy.config.values import Kind
from ycsbpy.errors import PropertyError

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
