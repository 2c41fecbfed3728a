"""Takes the command lines of Java YCSB, by translating them before any other code reads them.

- ``flags`` rewrites Java's flags, such as ``-threads``.
- ``arguments`` reads Java's properties, which ``jdbc``, ``mongodb`` and ``redis`` put into a ``translation``.
- ``printer``, ``results`` and ``basic`` give Java's output to a program that was started through a link named ``ycsb``.

Each command imports this module, so it only decides whether the others are needed.
"""

from __future__ import annotations

import re
from functools import wraps
from typing import TYPE_CHECKING, Any

import click

from ycsbpy.cli import JAVA_LINK_NAMES
from ycsbpy.errors import PropertyError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from ycsbpy.cli.flags.options import BenchArguments

JVM_FLAGS = ("-cp", "-jvm-args")
WRITTEN_WORDS_KEY = "ycsbpy.java.words"
"""The key in click's ``meta`` for a command line as it was written. It is set if Java's flags or the link are used."""
_FLAGS = frozenset({*JVM_FLAGS, "-threads", "-target", "-s", "-l", "-db", "-table", "-load", "-t"})
_BINDINGS_WITH_OUR_NAME = ("redis", "mongodb")
_JAVA_OPTION_OF_MONGODB_URL = (
    r"(?i)[?&;]((j|wtimeout|slaveOk|safe|maxLifeTimeMS|streamType|compression|sslInvalidHostnameAllowed)="
    r"|w=0(?![^&;])|(ssl|tls|journal|fsync)=(yes|no|1|0))"
)
"""Matches options that Java's driver takes, and ycsbpy's own refuses."""


def has_java_flag(words: Iterable[str]) -> bool:
    """Return whether any word looks like a flag of Java YCSB. It may still be the value of another flag."""
    return any(word.partition("=")[0] in _FLAGS for word in words)


def is_java_link() -> bool:
    """Return whether the program was started through a link with the name of one of Java YCSB's launchers."""
    context = click.get_current_context(silent=True)
    return context is not None and context.find_root().info_name in JAVA_LINK_NAMES


def runs_job_for_java_link() -> bool:
    """Return whether the command is ``ycsb load`` or ``ycsb run``, whose output scripts parse."""
    return is_java_link() and click.get_current_context().command.name in ("load", "run")


def accept_java_properties(command: Callable[..., None]) -> Callable[..., None]:
    """Let a command that receives ``BenchArguments`` take the bindings and properties of Java YCSB."""

    @wraps(command)
    def wrapped(arguments: BenchArguments, **rest: Any) -> None:
        if _is_java_command_line(arguments):
            from ycsbpy.cli.java.arguments import to_java_arguments

            arguments = to_java_arguments(arguments)
        command(arguments, **rest)

    return wrapped


def _is_java_command_line(arguments: BenchArguments) -> bool:
    """Return whether to translate. A command line that is valid as it stands, even by ``--lenient``, is left alone."""
    if WRITTEN_WORDS_KEY in click.get_current_context().meta or arguments.database == "jdbc":
        return True
    if arguments.database in _BINDINGS_WITH_OUR_NAME:
        try:
            config = arguments.config()
        except PropertyError:
            return True
        if "mongodb.url" in config.properties:
            return re.search(_JAVA_OPTION_OF_MONGODB_URL, str(config.value("mongodb.url"))) is not None
    return False
