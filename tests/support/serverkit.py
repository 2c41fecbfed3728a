"""Runs ycsbpy's commands and drivers on a server of ``servers.py``."""

from __future__ import annotations

import contextlib
import re
import subprocess
import sys
from typing import TYPE_CHECKING

import pytest
from click.testing import CliRunner

from ycsbpy.cli.app import app
from ycsbpy.config import make_config
from ycsbpy.drivers.registry import driver_class, driver_properties
from ycsbpy.drivers.server_names import missing_library_message
from ycsbpy.jobs import table_queries
from ycsbpy.processes.child import python_environment
from ycsbpy.report.document import read_document
from ycsbpy.testing.driver_contract import Session

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from pathlib import Path

    from click.testing import Result
    from servers import Server

    from ycsbpy.drivers.base import Driver


def flags(properties: Mapping[str, object]) -> list[str]:
    return [word for name, value in properties.items() for word in ("-p", f"{name}={value}")]


def arguments(server: Server, command: str, properties: Mapping[str, object]) -> list[str]:
    """``command`` is a command with its flags, such as ``load --resume``."""
    return [*command.split(), server.database, *flags({**server.properties, **properties})]


def invoke(server: Server, command: str, exit_code: int = 0, /, **properties: object) -> Result:
    """Run a command in this process, and check its exit code."""
    result = CliRunner().invoke(app, arguments(server, command, properties), catch_exceptions=False)
    assert result.exit_code == exit_code, result.output
    return result


@contextlib.contextmanager
def started(server: Server, command: str, /, **properties: object) -> Iterator[subprocess.Popen[str]]:
    """Run a command in another process, which is killed at the end of the block. It reports five times a second."""
    words = [sys.executable, "-P", "-m", "ycsbpy", *arguments(server, command, properties), "--interval", "0.2"]
    with subprocess.Popen(
        words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env=python_environment(), text=True
    ) as process:
        try:
            yield process
        finally:
            process.kill()


def assert_tells_restart(server: Server, report: Path, output: str) -> None:
    """Check that a run's JSON report has the restart, and that its output names the server once.

    The output has a warning after a quick restart, and an outage's block after a slow one.
    """
    assert "server_restarted" in [problem.kind for problem in read_document(str(report)).headlines], output
    assert len(re.findall(rf"{re.escape(server.address)}\s+(?:has\s+)?restarted", output)) == 1, output


def config_of(database, values):
    """The configuration for a database's driver. Skips the test if the driver's library is not installed."""
    if reason := missing_library_message(database):
        pytest.skip(reason)
    return make_config(values, extra=driver_properties(database))


def driver_for(server: Server, /, **properties: object) -> Driver:
    """The server's driver, not open."""
    config = make_config({**server.properties, **properties}, extra=driver_properties(server.database))
    return driver_class(server.database).from_config(config)


@contextlib.contextmanager
def session_on(server: Server, name: str, /, **properties: object) -> Iterator[Session]:
    """The server's open driver. The table of that name exists."""
    with Session(driver_for(server, table=name, **properties)) as session:
        session.finish(session.driver.catalog().create(name))
        yield session


@contextlib.contextmanager
def impatient_session_on(server: Server, name: str, /, **properties: object) -> Iterator[Session]:
    """Like ``session_on``, with short time limits. The table is created first, under the usual limits."""
    with session_on(server, name, **properties):
        pass
    with Session(driver_for(server, table=name, **properties, **server.impatient)) as session:
        yield session


def ask(server, table, question):
    """Await ``question(driver, opened_table)`` on a connection of its own."""
    config = make_config({**server.properties, "table": table}, extra=driver_properties(server.database))
    return table_queries.query_table(server.database, config, None, question, None)


def notes(server, table):
    async def read(_, opened):
        return opened.metadata

    return ask(server, table, read)


def lose(server, table, numbers):
    """Delete records of a table with ``insertorder=ordered``, without a note."""

    async def delete(driver, _):
        for number in numbers:
            await driver.delete(table, b"user%d" % number)

    ask(server, table, delete)


def said(server, command, exit_code=0, /, **properties):
    """The output of a command, in one line."""
    return " ".join(invoke(server, command, exit_code, **properties).output.split())
