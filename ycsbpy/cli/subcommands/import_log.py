"""The command ``ycsbpy import``: writes a scenario from a server's log."""

import shutil
import sys
from typing import TYPE_CHECKING

import click

from ycsbpy.cli.flags.options import FILE_NAME_TYPE
from ycsbpy.cli.terminal.columns import format_columns
from ycsbpy.cli.terminal.echo import notify, print_result
from ycsbpy.wording import WarningLine, format_command, format_count, format_rate, format_seconds

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.traffic.importer import ImportResult

_MAX_ROWS = 20
_EXAMPLE_URLS = {"postgres": "postgres://USER@HOST/DATABASE", "mysql": "mysql://USER@HOST/DATABASE"}


@click.command("import")
@click.argument("logs", nargs=-1, required=True, metavar="LOG...", type=click.Path())
@click.option("-o", "--output", required=True, metavar="FILE", type=FILE_NAME_TYPE, help="The scenario to write.")
@click.option("--database", metavar="NAME", default="", help="The database to import. [default: the busiest]")
@click.option("--prefix", metavar="TEXT", default="", help="PostgreSQL's log_line_prefix. [default: guessed]")
@click.option("--force", is_flag=True, help="Replace the scenario and its values if they exist.")
def import_command(logs: tuple[str, ...], output: str, database: str, prefix: str, force: bool) -> None:
    """Write a scenario with the traffic of a server's log.

    LOG is a log of PostgreSQL, a slow or general log of MySQL, MariaDB or TiDB, or the output of Redis's MONITOR. It
    may be compressed, and - is standard input.

    The scenario has an operation for each shape of transaction, and shows no values. A sample of these goes into a
    second file, which only you can read. A run only reads, unless it has -p writes=true.

    \b
    ycsbpy import postgresql.log -o app.py
    ycsbpy run postgres://bench@copy/shop -P app.py --threads 8 --duration 30s
    """
    from ycsbpy.cli.terminal.progress import ProgressLine
    from ycsbpy.traffic.importer import import_log

    line = ProgressLine()

    def show_progress(size: int) -> None:
        line.show_text(f"read {size // 10**6:,} MB of the log")

    try:
        result = import_log(logs, output, database=database, prefix=prefix, force=force, progress=show_progress)
    finally:
        line.clear()
    for text in _format_result(result):
        print_result(text)
    for warning in result.warnings:
        notify(WarningLine(warning))


def _format_result(result: ImportResult) -> Iterator[str]:
    yield from _format_operations(result)
    total = sum(operation.count for operation in result.operations)
    reading = sum(operation.count for operation in result.operations if operation.reads)
    recorded = format_count(total, "transaction") + (f" of the database {result.database}" if result.database else "")
    if result.seconds:
        recorded += f" in {format_seconds(result.seconds)}: {format_rate(total / result.seconds)}/s"
        recorded += f", or {format_rate(reading / result.seconds)}/s with reads" if reading < total else ""
    yield f"\nRecorded  {recorded}"
    noun = "command" if result.dialect == "redis" else "statement"
    for reason, count in result.omitted.items():
        yield f"Left out  {format_count(count, noun)} {reason}"
    yield f"Written   {result.scenario_file}, and {result.values_file} with the values, which only you can read"
    if reading < total or any(operation.writes for operation in result.operations):
        yield "Writes    are sent only with -p writes=true; use that on a copy of the data"
    url = _EXAMPLE_URLS.get(result.dialect, f"redis://HOST/{result.database}")
    flags = ["--threads", 8, "--duration", "30s", *([] if reading else ["-p", "writes=true"])]
    yield f"Next      {format_command('ycsbpy', 'run', url, '-P', result.scenario_file, *flags)}"


def _format_operations(result: ImportResult) -> Iterator[str]:
    """Yield the table of the most frequent operations. On a terminal, its lines are cut to fit."""
    total = sum(operation.count for operation in result.operations)
    rows = []
    for operation in result.operations[:_MAX_ROWS]:
        first, *others = operation.statements
        rows.append([f"{operation.count / total:.1%}", operation.name, first])
        rows += [["", "", statement] for statement in others]
    width = shutil.get_terminal_size().columns if sys.stdout.isatty() else 200
    for line in format_columns(["Share", "Operation", "Shape"], rows, numeric_columns=["Share"]):
        yield line if len(line) <= width else f"{line[: width - 1]}…"
    if rest := result.operations[_MAX_ROWS:]:
        share = sum(operation.count for operation in rest) / total
        yield f"and {format_count(len(rest), 'more operation')} with {share:.1%}, which {result.scenario_file} lists"
