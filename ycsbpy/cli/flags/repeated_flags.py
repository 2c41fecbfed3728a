"""Finds flags that name a file or another output twice. click would use the last one in silence."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

import click

from ycsbpy.cli.terminal import echo

if TYPE_CHECKING:
    from collections.abc import Sequence

__all__ = ["warn_of_repeated_outputs"]

_PATH_METAVARS = ("FILE", "FOLDER", "DIR", "PREFIX")
_OTHER_OUTPUTS = ("metrics_listen", "exporter")


def warn_of_repeated_outputs(ctx: click.Context, command: click.Command, words: Sequence[str]) -> None:
    """Warn of each such flag among ``words``, the arguments of a command. Subcommands are included."""
    with suppress(click.UsageError):  # the command reports it
        own_context = click.Context(command, parent=ctx, **command.context_settings)
        _, rest, given = command.make_parser(own_context).parse_args(list(words))
        for option in dict.fromkeys(given):
            names_output = option.metavar in _PATH_METAVARS or option.name in _OTHER_OUTPUTS
            if names_output and not option.multiple and given.count(option) > 1:
                flag = max(option.opts, key=len)
                echo.notify(f"warning: {flag} is given {given.count(option)} times, and only the last one is used")
        if isinstance(command, click.Group) and rest and rest[0] in command.commands:
            warn_of_repeated_outputs(own_context, command.commands[rest[0]], rest[1:])
