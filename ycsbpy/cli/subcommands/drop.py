"""The command ``ycsbpy drop``."""

import sys

import click

from ycsbpy.cli.flags.options import BenchArguments, database_options
from ycsbpy.cli.java import accept_java_properties
from ycsbpy.cli.terminal import echo
from ycsbpy.cli.terminal.signals import sigterm_as_interrupt
from ycsbpy.errors import RunError, UsageError


@click.command()
@database_options
@accept_java_properties
@click.option("-y", "--yes", is_flag=True, help="Do not ask. Needed without a terminal.")
@click.option("--all-keys", is_flag=True, help="Delete every key that begins with the table's name and a colon.")
def drop(arguments: BenchArguments, yes: bool, all_keys: bool) -> None:
    """Delete one table, with its manifest and the checkpoints of its load.

    Other keys with the same prefix stay: dropping the table a keeps the table a:b. This command never starts a
    cluster. If it is interrupted, run it again.

    \b
    ycsbpy drop --pd 10.0.1.5:2379
    ycsbpy drop postgres://bench@db1/test -P oltp
    ycsbpy drop --table accounts -p tikv.type=txn --yes
    """
    from ycsbpy.commands import drop as dropping

    def confirm(prompt: str) -> None:
        if not click.confirm(prompt, err=True):
            raise RunError("nothing was deleted")

    config = arguments.config()
    if not yes and not (sys.stdin and sys.stdin.isatty()):
        raise UsageError("drop cannot ask without a terminal; add --yes to delete the table")
    with sigterm_as_interrupt():
        ask = None if yes else confirm
        result = dropping.drop(arguments.database, config, all_keys=all_keys, notify=echo.notify, confirm=ask)
        echo.print_result(str(result))
