"""Lets environment variables set command-line flags.

A variable's name includes the command: ``YCSBPY_WALK_ADD`` sets ``--add`` of ``ycsbpy walk``. Flags that all workload
commands share omit the command, as in ``YCSBPY_THREADS``.

A flag on the command line overrides its variable. The repeatable flags ``-P`` and ``-p`` are an exception: their
variables hold a shell-quoted list, to which the command line's values are appended.
"""

import os
import shlex
from typing import TYPE_CHECKING, Any

import click
from click.core import ParameterSource

from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

ENV_PREFIX = "YCSBPY"


class OptionWithGlobalEnvVar(click.Option):
    """A flag that has the same meaning and the same environment variable in every command."""


class OptionWithoutEnvVar(click.Option):
    """A flag that only the command line can set, because it runs a command."""


class RepeatableOption(OptionWithGlobalEnvVar):
    """A repeatable flag. Values from its environment variable precede those from the command line."""

    def consume_value(self, ctx: click.Context, opts: Mapping[str, Any]) -> tuple[Any, ParameterSource]:
        from ycsbpy.config import Placed
        from ycsbpy.config.origins import EnvironmentVariable

        given = tuple(opts.get(self.name or "") or ())
        variable = EnvironmentVariable(self.envvar)
        try:
            words = shlex.split(os.environ.get(variable, "")) if self.envvar else []
        except ValueError as error:
            if ctx.resilient_parsing:
                return given, ParameterSource.COMMANDLINE
            raise UsageError(f"{variable}: {str(error)[:1].lower()}{str(error)[1:]}") from None
        value = (*(Placed(word, variable) for word in words), *given)
        source = ParameterSource.COMMANDLINE if given else ParameterSource.ENVIRONMENT
        return value, source if value else ParameterSource.DEFAULT

    def type_cast_value(self, ctx: click.Context, value: Any) -> tuple[str, ...]:
        if not hasattr(click.Option, "consume_value") and os.environ.get(str(self.envvar)):
            raise UsageError(f"{self.envvar}: cannot be read with this version of click; write {self.opts[0]} instead")
        return tuple(value or ())  # click's own conversion would lose the ``Placed`` type


def assign_env_vars(command: click.Command, path: Sequence[str]) -> None:
    """Assign an environment variable name to each flag of a command and its subcommands.

    ``path`` is the command's full name, such as ``["verify", "data"]``.
    """
    for option in command.params:
        if isinstance(option, OptionWithoutEnvVar):
            continue
        if isinstance(option, click.Option) and (not option.hidden or option.callback):  # includes deprecated flags
            shared = isinstance(option, OptionWithGlobalEnvVar)
            option.envvar = "_".join(
                [ENV_PREFIX, *([] if shared else map(_to_env_name, path)), _env_var_suffix(option)]
            )
            option.show_envvar = True
    if isinstance(command, click.Group):
        for name, below in command.commands.items():
            assign_env_vars(below, [*path, name])


def list_env_vars(command: click.Command) -> list[str]:
    """Return the environment variable names of a command and its subcommands. Call ``assign_env_vars`` first."""
    own = [str(option.envvar) for option in command.params if isinstance(option, click.Option) and option.envvar]
    below = list(command.commands.values()) if isinstance(command, click.Group) else []
    return own + [name for subcommand in below for name in list_env_vars(subcommand)]


def tag_with_source_env_var(name: str, value: str) -> str:
    """Return a flag's value, tagged with the environment variable that supplied it, if any.

    An error about the value can then name the variable instead of the flag.
    """
    ctx = click.get_current_context()
    if ctx.get_parameter_source(name) is not ParameterSource.ENVIRONMENT:
        return value
    from ycsbpy.config import Placed
    from ycsbpy.config.origins import EnvironmentVariable

    variable = next(str(option.envvar) for option in ctx.command.params if option.name == name)
    return Placed(value, EnvironmentVariable(variable))


def _env_var_suffix(option: click.Option) -> str:
    longest = max(option.opts, key=len)
    return _to_env_name(longest.lstrip("-"))


def _to_env_name(name: str) -> str:
    return name.replace("-", "_").replace(".", "_").upper()
