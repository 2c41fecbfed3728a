"""The command ``ycsbpy completion``: prints a shell's completion script."""

import os
from pathlib import PurePath

import click

from ycsbpy.cli.completion import completers
from ycsbpy.cli.completion.scripts import COMPLETION_BY_SHELL
from ycsbpy.errors import UsageError, did_you_mean


@click.command()
@click.argument("shell", required=False, metavar="[bash|zsh|fish]", shell_complete=completers.suggest_shell_names)
@click.pass_context
def completion(ctx: click.Context, shell: str | None) -> None:
    """Print the shell script that completes commands, flags, properties and their values.

    \b
    source <(ycsbpy completion bash)    for this shell; in ~/.bashrc for all
    source <(ycsbpy completion zsh)     in ~/.zshrc, after compinit
    ycsbpy completion fish > ~/.config/fish/completions/ycsbpy.fish

    Without an argument, the script is for your login shell ($SHELL).
    """
    name = shell or PurePath(os.environ.get("SHELL", "")).name
    completion_class = COMPLETION_BY_SHELL.get(name)
    if completion_class is None:
        raise UsageError(
            f'completion: unknown shell "{name}"; '
            f"choose from {', '.join(COMPLETION_BY_SHELL)}{did_you_mean(name, COMPLETION_BY_SHELL)}"
        )
    program = ctx.find_root().info_name or "ycsbpy"
    click.echo(
        completion_class(ctx.find_root().command, {}, program, f"_{program.upper()}_COMPLETE").source(), nl=False
    )
