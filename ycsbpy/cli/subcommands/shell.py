"""The command ``ycsbpy shell``: runs commands on single records, from a terminal, a pipe or the command line."""

from __future__ import annotations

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
from ycsbpy.config.input_files import MIB, numbered_lines
from ycsbpy.config.masking import make_record_text_printable
from ycsbpy.drivers.rowcodec import field_names
from ycsbpy.errors import Interrupted, YcsbpyError
from ycsbpy.jobs.table_queries import fetch_table_config
from ycsbpy.wording import WarningLine

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

__all__ = ["shell"]

_MAX_LINE_LENGTH = 64 * MIB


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
            _run_interactive(session, read_interactive_input(session))
            return
        code = _run_non_interactive(session, _read_lines_with_locations(commands))
    if code:
        click.get_current_context().exit(code)


def _run_interactive(session: Shell, lines: Iterable[str]) -> None:
    """Run interactively entered lines. Errors are printed and do not end the shell."""
    for line in lines:
        try:
            if not session.execute(line):
                return
        except YcsbpyError as error:
            _print_to_stderr(f"ycsbpy: {error}")


def _read_lines_with_locations(commands: tuple[str, ...]) -> Iterator[tuple[str, str]]:
    """Yield ``(location, line)`` for each ``-c`` command, or else for each line of standard input."""
    if commands:
        yield from (("-c", line) for line in commands)
        return
    for number, line in numbered_lines("-", _MAX_LINE_LENGTH):
        yield f"line {number}", line


def _run_non_interactive(session: Shell, lines: Iterable[tuple[str, str]]) -> int:
    """Run all lines, print errors, and return the exit code of the first error."""
    code = 0
    try:
        for where, line in lines:
            try:
                if not session.execute(line):
                    break
            except YcsbpyError as error:
                _print_to_stderr(f"ycsbpy: {where}: {error}")
                code = code or error.exit_code
    except KeyboardInterrupt:
        raise Interrupted("interrupted") from None
    return code


def _print_to_stderr(line: str) -> None:
    click.echo(make_record_text_printable(line), err=True)
