"""The command ``ycsbpy shell``: runs commands on single records, from a terminal, a pipe or the command line."""

from __future__ import annotations

import asyncio
import io
import shutil
import sys
from typing import TYPE_CHECKING

import click

from ycsbpy.cli.flags.options import BenchArguments, database_options
from ycsbpy.cli.java import accept_java_properties
from ycsbpy.cli.shell.database import ShellDatabase
from ycsbpy.cli.shell.prompt import read_interactive_input
from ycsbpy.cli.shell.shell import Shell
from ycsbpy.config.input_files import MIB, numbered_line_batches
from ycsbpy.config.masking import make_record_text_printable
from ycsbpy.drivers.rowcodec import field_names
from ycsbpy.errors import Interrupted, YcsbpyError
from ycsbpy.jobs.table_queries import fetch_table_config
from ycsbpy.wording import WarningLine

if TYPE_CHECKING:
    from collections.abc import Iterable

_MAX_LINE_LENGTH = 64 * MIB
_LINES_BETWEEN_YIELDS = 16
"""A script yields to the event loop this often, so that Ctrl-C can end it even if the driver never waits."""


@click.command()
@database_options
@accept_java_properties
@click.option(
    "-c", "--command", "commands", multiple=True, metavar="LINE", help="Run this command and exit. Can be repeated."
)
@click.option("--json", "as_json", is_flag=True, help="Print each result as a line of JSON.")
def shell(arguments: BenchArguments, commands: tuple[str, ...], as_json: bool) -> None:
    """Read, scan, insert, update and delete single records in the database DB (default: tikv).

    \b
    ycsbpy shell --pd 10.0.1.5:2379
    ycsbpy shell memory -c 'insert user1 field0=hello' -c 'read user1'
    echo 'scan user 3 field0' | ycsbpy shell --json -P workloada

    On a terminal, there are line editing, completion (Tab) and a history; "help" lists the commands. From a pipe, each
    line is one command. All commands run, and the exit code is that of the first one that failed.
    """
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(errors="backslashreplace")  # for unsupported characters
    config = fetch_table_config(arguments.database, arguments.config())
    for warning in config.warnings:
        _print_to_stderr(WarningLine(warning))
    terminal = not commands and sys.stdin.isatty()
    width = shutil.get_terminal_size().columns if sys.stdout.isatty() else None
    with ShellDatabase(arguments.database, config, _print_to_stderr) as database:
        session = Shell(database, config.text("table"), field_names(config), as_json=as_json, width=width)
        if terminal:
            _print_to_stderr(
                f"{arguments.database} by {database.driver_name}; type help for all commands, Ctrl-D to leave"
            )
            _run_interactive(database, session, read_interactive_input(session))
            return
        code = _run_non_interactive(database, session, commands)
    if code:
        click.get_current_context().exit(code)


def _run_interactive(database: ShellDatabase, session: Shell, lines: Iterable[str]) -> None:
    """Run interactively entered lines. Errors are printed, and neither they nor Ctrl-C end the shell."""
    for line in lines:
        try:
            if not database.run(session.execute, line):
                return
        except YcsbpyError as error:
            _print_to_stderr(f"ycsbpy: {error}")
        except KeyboardInterrupt:
            continue


def _run_non_interactive(database: ShellDatabase, session: Shell, commands: tuple[str, ...]) -> int:
    """Run the ``-c`` commands, or else standard input. Print errors, and return the exit code of the first one.

    All lines that have arrived go to the driver's thread together, because a handover takes longer than a request.
    """
    code = 0

    async def run_batch(lines: Iterable[tuple[int, str]]) -> bool:
        nonlocal code
        for number, line in lines:
            if not number % _LINES_BETWEEN_YIELDS:
                await asyncio.sleep(0)
            try:
                if not await session.execute(line):
                    return False
            except Interrupted:
                raise
            except YcsbpyError as error:
                place = "-c" if commands else f"line {number}"
                _print_to_stderr(f"ycsbpy: {place}: {error}")
                code = code or error.exit_code
            session.keys.clear()  # only a prompt completes them
        return True

    batches = [list(enumerate(commands))] if commands else numbered_line_batches("-", _MAX_LINE_LENGTH)
    try:
        for batch in batches:
            if not database.run(run_batch, batch):
                break
    except KeyboardInterrupt:
        raise Interrupted("interrupted") from None
    return code


def _print_to_stderr(line: str) -> None:
    click.echo(make_record_text_printable(line), err=True)
