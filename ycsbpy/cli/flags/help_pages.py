"""Formats command help with the flags in groups. ``-h`` shows the common flags, and ``--help`` shows all."""

from functools import partial

import click

SHORT_HELP_CONTEXT_KEY = "ycsbpy.short_help"
"""The key in click's ``Context.meta`` that records whether the user passed ``-h``."""

_DEFAULT_GROUP_TITLE = "Options"
_FLAG_GROUPS = {
    "Workload and table": "--property-file --prop --pd --table --dry-run --seed --ignore-manifest --lenient --force "
    "--go-ycsb",
    "Clients, target rate and duration": "--threads --target --duration --warmup --stages --arrivals --catchup "
    "--give-up-after",
    "Results": "--report --json --summary --interval --verbose --exporter --hlog --hgrm --metrics-listen "
    "--no-diagnosis --no-events",
    "SLOs and CI": "--slo --check --allow-errors --baseline --fail-on --fail-inconclusive --slo-abort --junit "
    "--markdown",
    "Scaling and other operations under load": "--during --steady --check-writes",
    "Several processes or machines": "--workers --shard --start-at",
    "Logs for verify": "--log --history",
    "Cluster to start": "--kv --backend --tag --version --bin-dir --data-dir --region-split-size --pd.port --kv.port "
    "--pd.binpath --kv.binpath --pd.config --kv.config --tiup --wait",
}
"""The help sections and their flags. Unlisted flags appear under "Options", after the first section."""
_FLAGS_HIDDEN_IN_SHORT_HELP = (
    "--seed --ignore-manifest --lenient --force --stages --arrivals --catchup --give-up-after --interval --verbose "
    "--exporter --hlog --hgrm --metrics-listen --no-diagnosis --no-events --fail-inconclusive --slo-abort --junit "
    "--shard --start-at --log --history --pd.port --kv.port --pd.binpath --kv.binpath --pd.config --kv.config --tiup "
    "--wait --before-timeout --max-rate --conncount --steady --go-ycsb --server-timeout --markdown --reload --suite"
)
_MAX_UNGROUPED_FLAGS = 12
"""The maximum number of flags that help shows as one complete list, without groups."""
_MAX_FLAG_COLUMN_WIDTH = 22


def enable_grouped_help(command: click.Command) -> None:
    """Make a command and its subcommands group the flags in their help."""
    command.format_options = partial(_format_options, command)  # type: ignore[method-assign]
    if isinstance(command, click.Group):
        for subcommand in command.commands.values():
            enable_grouped_help(subcommand)


def _format_options(command: click.Command, ctx: click.Context, formatter: click.HelpFormatter) -> None:
    options = [one for one in command.params if isinstance(one, click.Option) and not one.hidden]
    is_short = bool(ctx.meta.get(SHORT_HELP_CONTEXT_KEY))
    shown = options
    if is_short and len(options) > _MAX_UNGROUPED_FLAGS:
        shown = [one for one in options if _long_flag_name(one) not in _FLAGS_HIDDEN_IN_SHORT_HELP.split()]
    groups = _group_options(shown) if len(options) > _MAX_UNGROUPED_FLAGS else {_DEFAULT_GROUP_TITLE: shown}
    for title, members in groups.items():
        if members:
            with formatter.section(title):
                formatter.write_dl(
                    [_help_row(one, ctx, is_short=is_short) for one in members], col_max=_MAX_FLAG_COLUMN_WIDTH
                )
    if isinstance(command, click.Group):
        command.format_commands(ctx, formatter)
    if is_short and options:
        more = f"{len(options) - len(shown)} more flags, and the" if len(shown) < len(options) else "the flags'"
        formatter.write_paragraph()
        formatter.write_text(f"--help shows {more} environment variables.")


def _group_options(options: list[click.Option]) -> dict[str, list[click.Option]]:
    left = {_long_flag_name(one): one for one in options}
    groups = {
        title: [left.pop(name) for name in names.split() if name in left] for title, names in _FLAG_GROUPS.items()
    }
    first = next(iter(groups))
    return {first: groups.pop(first), _DEFAULT_GROUP_TITLE: list(left.values()), **groups}


def _help_row(option: click.Option, ctx: click.Context, *, is_short: bool) -> tuple[str, str]:
    option.show_envvar = not is_short
    flags, text = option.get_help_record(ctx) or ("", "")
    if is_short and len(option.opts) > 2:  # omit the aliases
        flags = f"{option.opts[0]} {option.metavar}"
    return flags, text


def _long_flag_name(option: click.Option) -> str:
    return next((flag for flag in option.opts if flag.startswith("--")), option.opts[0])
