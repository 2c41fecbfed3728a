"""The ``ycsbpy`` command. Subcommands are imported only when they are called, which keeps ``--help`` fast."""

import os
import re
from contextlib import contextmanager, suppress
from importlib import import_module
from itertools import pairwise
from typing import TYPE_CHECKING, Any, NamedTuple

import click

from ycsbpy.cli.flags.env_vars import assign_env_vars
from ycsbpy.cli.flags.help_pages import SHORT_HELP_CONTEXT_KEY, enable_grouped_help
from ycsbpy.cli.java import JVM_FLAGS, WRITTEN_WORDS_KEY, has_java_flag, is_java_link
from ycsbpy.cli.terminal.echo import CliError, CliUsageError, warn_of_command_line
from ycsbpy.errors import DriverError, Interrupted, UsageError, YcsbpyError

if TYPE_CHECKING:
    from collections.abc import Iterator

    from click.shell_completion import CompletionItem

COMPLETION_ENV_VAR = "_YCSBPY_COMPLETE"
"""The environment variable that click's completion scripts set."""
_PATH_METAVARS = ("FILE", "FOLDER", "DIR", "PREFIX")
_OTHER_OUTPUTS = ("metrics_listen", "exporter")


class _LazyCommand(NamedTuple):
    import_path: str  # module:attribute
    summary: str


COMMANDS = {
    "load": _LazyCommand("ycsbpy.cli.subcommands.load_run:load", "Load a workload's records into the database."),
    "run": _LazyCommand("ycsbpy.cli.subcommands.load_run:run", "Run a workload's operations and measure them."),
    "drop": _LazyCommand("ycsbpy.cli.subcommands.drop:drop", "Delete one table from the database."),
    "merge": _LazyCommand(
        "ycsbpy.cli.subcommands.merge:merge", "Merge the reports of several machines that shared a run."
    ),
    "report": _LazyCommand(
        "ycsbpy.cli.subcommands.report:report", "Make an HTML report from the JSON report of a run."
    ),
    "capacity": _LazyCommand(
        "ycsbpy.cli.subcommands.capacity:capacity", "Find the highest throughput that meets your SLOs."
    ),
    "sweep": _LazyCommand(
        "ycsbpy.cli.subcommands.sweep:sweep", "Run each combination of settings, and compare the results."
    ),
    "compare": _LazyCommand(
        "ycsbpy.cli.subcommands.compare:compare", "Compare new runs with old ones to detect regressions."
    ),
    "shell": _LazyCommand(
        "ycsbpy.cli.subcommands.shell:shell", "Read and write single records interactively or from a pipe."
    ),
    "playground": _LazyCommand(
        "ycsbpy.cli.subcommands.playground:playground", "Start and manage a TiKV cluster on this machine."
    ),
    "top": _LazyCommand("ycsbpy.cli.subcommands.top:top", "Show Regions and leaders per store, live."),
    "walk": _LazyCommand("ycsbpy.cli.subcommands.walk:walk", "Run TiKV's scale-out tutorial and verify each step."),
    "verify": _LazyCommand(
        "ycsbpy.cli.subcommands.verify:verify", "Verify that a cluster is replicated, balanced and complete."
    ),
    "chaos": _LazyCommand(
        "ycsbpy.cli.subcommands.chaos:chaos", "Inject faults during a workload and check consistency."
    ),
    "ceiling": _LazyCommand(
        "ycsbpy.cli.subcommands.ceiling:ceiling", "Measure how much load this machine can generate."
    ),
    "explain": _LazyCommand("ycsbpy.cli.subcommands.explain:explain_command", "Show what a load and a run would do."),
    "trace": _LazyCommand(
        "ycsbpy.cli.subcommands.trace_replay:trace", "Print the operations of a workload as JSON lines."
    ),
    "replay": _LazyCommand(
        "ycsbpy.cli.subcommands.trace_replay:replay", "Run the operations of a trace and measure them."
    ),
    "import": _LazyCommand(
        "ycsbpy.cli.subcommands.import_log:import_command", "Write a scenario with the traffic of a server's log."
    ),
    "properties": _LazyCommand("ycsbpy.cli.subcommands.properties:properties", "List and describe properties."),
    "doctor": _LazyCommand("ycsbpy.cli.subcommands.doctor:doctor", "Check the installation and the machine."),
    "completion": _LazyCommand(
        "ycsbpy.cli.subcommands.completion:completion", "Print the completion script for bash, zsh or fish."
    ),
    "clean": _LazyCommand("ycsbpy.cli.subcommands.playground:clean", "Stop playgrounds and remove their data."),
}
_COMMAND_GROUPS = {
    "Run a benchmark": ("load", "run", "drop", "replay", "import"),
    "Answer a question": ("capacity", "sweep", "compare", "report", "merge"),
    "Start and check a TiKV cluster": ("playground", "top", "verify", "chaos", "walk", "clean"),
    "Look at a workload or a table": ("explain", "properties", "trace", "shell"),
    "Set up this machine": ("doctor", "ceiling", "completion"),
}


class LazyGroup(click.Group):
    """A command group that imports a command only when it is called."""

    def main(self, *args: Any, **kwargs: Any) -> Any:
        if COMPLETION_ENV_VAR in os.environ:
            import_module("ycsbpy.cli.completion.scripts")  # registers our completion scripts
        return super().main(*args, **kwargs)

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        if args and args[0].partition("=")[0] in JVM_FLAGS:
            from ycsbpy.cli.java.flags import move_jvm_flags_to_end

            args = move_jvm_flags_to_end(args)
        return super().parse_args(ctx, args)

    def shell_complete(self, ctx: click.Context, incomplete: str) -> list[CompletionItem]:
        from click.shell_completion import CompletionItem

        items = [
            CompletionItem(name, help=command.summary)
            for name, command in COMMANDS.items()
            if name.startswith(incomplete)
        ]
        return items + list(click.Command.shell_complete(self, ctx, incomplete))

    def list_commands(self, ctx: click.Context) -> list[str]:
        return list(COMMANDS)

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        if cmd_name not in COMMANDS:
            return None
        module, _, attribute = COMMANDS[cmd_name].import_path.partition(":")
        with _report_missing_native_module():
            command: click.Command = getattr(import_module(module), attribute)
        assign_env_vars(command, [cmd_name])
        enable_grouped_help(command)
        return command

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        width = max(map(len, COMMANDS))
        for title, names in _COMMAND_GROUPS.items():
            with formatter.section(title):
                formatter.write_dl([(name.ljust(width), COMMANDS[name].summary) for name in names])

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        self.format_commands(ctx, formatter)
        click.Command.format_options(self, ctx, formatter)

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        if args == ["help"] and not ctx.resilient_parsing:
            click.echo(ctx.get_help())
            ctx.exit()
        if args[:1] == ["help"] and args[1:]:
            args = [*args[1:], "--help"]
        if args and args[0] not in COMMANDS and not ctx.resilient_parsing:
            from ycsbpy.cli.flags.hints import unknown_command_hint

            ctx.fail(f'unknown command "{args[0]}"{unknown_command_hint(args[0], COMMANDS)}')
        name, command, rest = super().resolve_command(ctx, args)
        if command and not ctx.resilient_parsing:
            rest = _rewrite_java_flags(ctx, command, rest)
        flags = {flag for parameter in command.params for flag in parameter.opts} if command else set()
        for word in (word.partition("=")[0] for word in rest if not ctx.resilient_parsing):
            if word.startswith("-") and f"-{word}" in flags:  # Java YCSB's flags have one dash
                ctx.fail(f'unknown flag "{word}"; did you mean "-{word}"?')
        if "--prop" in flags and {"-p", "--prop"} & set(rest) and not ctx.resilient_parsing:
            _reject_space_separated_password(rest)
        if command and not ctx.resilient_parsing:
            _warn_of_repeated_outputs(ctx, command, rest)
        ctx.meta[SHORT_HELP_CONTEXT_KEY] = "-h" in rest
        return name, command, rest

    def invoke(self, ctx: click.Context) -> Any:
        from ycsbpy.processes.memory_limit import translate_memory_errors

        arguments = tuple(ctx.args)  # click empties the list
        try:
            with translate_memory_errors(), _report_missing_native_module():
                return super().invoke(ctx)
        except YcsbpyError as error:
            raise CliError(error) from error
        except click.UsageError as error:  # the message may quote an argument
            from ycsbpy.cli.flags.hints import with_hint

            if type(error).show is not click.UsageError.show:  # click uses this subclass to show a group's help
                raise
            raise CliUsageError(with_hint(error, arguments)) from None
        except KeyboardInterrupt:  # load and run handle Ctrl-C themselves
            raise CliError(Interrupted("interrupted")) from None


@contextmanager
def _report_missing_native_module() -> Iterator[None]:
    try:
        yield
    except ImportError as error:
        # the class is defined in the module that failed to import
        if type(error).__name__ != "NativeModuleMissingError":
            raise
        raise CliError(DriverError(str(error))) from error


def _rewrite_java_flags(ctx: click.Context, command: click.Command, words: list[str]) -> list[str]:
    """Return a command's words without Java YCSB's flags, and note in ``ctx`` if the command line is Java's."""
    rewritten = words
    if has_java_flag(words):
        from ycsbpy.cli.java import flags

        rewritten = flags.rewrite_flags(ctx, command, words) if command.name in flags.COMMANDS else words
    if rewritten != words or is_java_link():
        ctx.meta[WRITTEN_WORDS_KEY] = [command.name, *words]
    return rewritten


def _reject_space_separated_password(args: list[str]) -> None:
    """Reject ``-p db.password SECRET`` before click can print the secret as an unexpected argument."""
    from ycsbpy.config.masking import mask_unless_property_name, resembles_secret_name
    from ycsbpy.drivers.registry import driver_names

    for flag, (written, following) in zip(args, pairwise(args[1:]), strict=False):
        name, equals, value = written.partition("=")
        name = re.split(r"[\s:]", name)[0]
        if flag not in ("-p", "--prop") or value or following.startswith("-") or not resembles_secret_name(name):
            continue
        is_argument = following in driver_names() or "://" in following or os.path.exists(following)  # noqa: PTH110
        if not equals or not is_argument:
            raise UsageError(f"{flag} {mask_unless_property_name(name)}: write name=value, without spaces around =")


def _warn_of_repeated_outputs(ctx: click.Context, command: click.Command, words: list[str]) -> None:
    """Warn of each flag that names a file or another output twice. click would use the last one in silence."""
    with suppress(click.UsageError):  # the command reports it
        own_context = click.Context(command, parent=ctx, **command.context_settings)
        _, rest, given = command.make_parser(own_context).parse_args(list(words))
        for option in dict.fromkeys(given):
            names_output = option.metavar in _PATH_METAVARS or option.name in _OTHER_OUTPUTS
            if names_output and not option.multiple and given.count(option) > 1:
                flag = max(option.opts, key=len)
                warn_of_command_line(f"{flag} is given {given.count(option)} times, and only the last one is used")
        if isinstance(command, click.Group) and rest and rest[0] in command.commands:
            _warn_of_repeated_outputs(own_context, command.commands[rest[0]], rest[1:])


def _show_version(ctx: click.Context, _parameter: click.Parameter, requested: bool) -> None:
    if requested and not ctx.resilient_parsing:
        from ycsbpy.cli.system_info import version_lines

        click.echo("\n".join(version_lines()))
        ctx.exit()


@click.group(cls=LazyGroup, context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 110})
@click.option(
    "--config",
    "config_file",
    metavar="FILE",
    envvar="YCSBPY_CONFIG",
    show_envvar=True,
    help='Properties file with your own defaults; "" for none. [default: ycsbpy.properties in ~/.config/ycsbpy]',
)
@click.option(
    "--version",
    is_flag=True,
    is_eager=True,
    expose_value=False,
    callback=_show_version,
    help="Show the version and build information.",
)
def app(config_file: str | None) -> None:
    """A database benchmark that runs YCSB's workloads or your own, and says what is slower and why.
    It supports TiKV, TiDB, PostgreSQL, MySQL, Redis, etcd, MongoDB and SQLite.

    \b
    ycsbpy playground -d              start a TiKV cluster on this machine
    ycsbpy load -P workloada          load 1,000 records into it
    ycsbpy run -P workloada           run 1,000 operations on them
    ycsbpy run redis -P workloadb --threads 64 --duration 1m

    The default database is TiKV. Without --pd, a command uses a running playground, or else a PD on 127.0.0.1:2379.
    If it finds neither, and has no SLO or gate, it starts an embedded cluster, which keeps no records.

    After a command, -h shows its common flags, and --help all of them.

    Exit codes: 0 success, 1 the run failed, 2 bad input, 3 wrong data, 4 the database does not respond or failed a
    check, 5 a missed SLO or a failed gate, 6 an inconclusive gate, 130 interrupted.
    """
