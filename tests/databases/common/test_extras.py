"""Hints and the doctor know all packages of a database's extra."""

import importlib.metadata
import shlex
import tomllib
from pathlib import Path

import pytest

from ycsbpy import make_config
from ycsbpy.cli.subcommands import doctor_checks
from ycsbpy.drivers.server_names import BUILT_IN_DATABASES

EXTRAS = tomllib.loads((Path(__file__).parents[3] / "pyproject.toml").read_text())["project"]["optional-dependencies"]


@pytest.mark.parametrize("server", BUILT_IN_DATABASES, ids=lambda server: server.name)
def test_a_server_knows_its_extra(server):
    assert list(server.pip_requirements) == {**EXTRAS, "sqlite": []}[server.name]  # sqlite3 comes with Python


def test_all_has_each_extra_for_users():
    (requirement,) = EXTRAS["all"]
    for_users = {name for name, packages in EXTRAS.items() if packages} - {"all", "test", "check", "docs"}
    for_users.remove("tikv-client")  # pip finds no build of it, so it would fail to install `all`
    assert set(requirement.removeprefix("ycsbpy[").removesuffix("]").split(",")) == for_users


@pytest.mark.parametrize(("scramp", "state"), [(None, "warn"), ("1.4.4", "warn"), ("1.10.0", "ok")])
def test_the_doctor_checks_the_whole_extra(scramp, state, monkeypatch):
    pytest.importorskip("asyncpg")
    installed = importlib.metadata.version

    def version(package):
        if package == "scramp" and scramp is None:
            raise importlib.metadata.PackageNotFoundError(package)
        return scramp if package == "scramp" else installed(package)

    monkeypatch.setattr(importlib.metadata, "version", version)
    (check,) = [check for check in doctor_checks.check_drivers(make_config()) if check.name == "driver pg"]
    assert check.state == state
    assert check.text.endswith(shlex.join(EXTRAS["pg"])) == (state == "warn")
