"""Flags that several commands share. ``BenchArguments`` holds the parsed flags of the workload commands."""

from __future__ import annotations

import os
from dataclasses import dataclass, field, replace
from functools import partial, wraps
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from ycsbpy.cli import LINK_NAMES
from ycsbpy.cli.completion import completers
from ycsbpy.cli.flags.env_vars import OptionWithGlobalEnvVar, RepeatableOption, tag_with_source_env_var
from ycsbpy.cli.flags.property_flags import PROPERTY_FLAGS
from ycsbpy.cli.terminal import echo
from ycsbpy.cli.user_properties import find_user_config_file
from ycsbpy.errors import UsageError
from ycsbpy.flag import keyword_of
from ycsbpy.wording import format_command

if TYPE_CHECKING:
    from collections.abc import Callable

    from click.shell_completion import CompletionItem

    from ycsbpy.config import Config

MEASUREMENT_FLAGS = ("catchup", "interval", "shard", "start_at", "allow_errors", "slo", "slo_abort", "give_up_after",
             "no_events", "no_diagnosis", "summary",
             "html_file", "metrics_listen", "verbose", "exporter", "hlog", "hgrm", "history")  # fmt: skip
"""The flags for measurement and reports. Commands that send no operations, such as ``trace``, omit them."""
PROPERTY_FILE_HELP = (
    "A file of properties, a built-in workload such as workloada, or a scenario (FILE.py). Can be repeated."
)
PROPERTY_HELP = "Set a property; overrides files. Can be repeated."
PATH_TYPE = click.Path(path_type=Path)


class _FileNameType(click.ParamType):  # type: ignore[type-arg]  # only later versions of click have arguments
    """A click type for file names. It rejects an empty name, which usually comes from an unset shell variable."""

    name = "file"

    def convert(self, value: str, param: click.Parameter | None, ctx: click.Context | None) -> str:
        if value == "-":
            self.fail("- is not supported; write /dev/stdout or /dev/stdin", param, ctx)
        return value or self.fail("is empty; write the name of a file", param, ctx)

    def shell_complete(self, ctx: click.Context, param: click.Parameter, incomplete: str) -> list[CompletionItem]:
        return completers.complete_files(ctx, param, incomplete)


FILE_NAME_TYPE = _FileNameType()
_COMPLETERS_BY_PROPERTY = {"tikv.pd": completers.complete_pd_addresses, "table": completers.complete_tables}


@dataclass(frozen=True, slots=True)
class BenchArguments:
    """The parsed arguments of a workload command, such as ``load`` or ``run``.

    - ``properties``: the ``-p name=value`` arguments.
    - ``flags``: the values of other flags, keyed by the property that each sets.
    - ``allow_unknown_properties``: whether unknown properties are tolerated.
    - ``force_human_readable``: whether to force human-readable output.
    """

    database: str = "tikv"
    property_files: tuple[str, ...] = ()
    properties: tuple[str, ...] = ()
    flags: dict[str, str] = field(default_factory=dict)
    allow_unknown_properties: bool = False
    verbose: bool = False
    json_file: str = ""
    html_file: str = ""
    user_defaults_file: Path | None = None
    """The user's default properties file, which has the lowest precedence."""
    go_ycsb_compatibility_mode: bool = False
    """Whether the program was started through a link named ``go-ycsb``."""
    force_human_readable: bool = False
    go_ycsb_checkout: str | None = None
    _is_through_link: bool = field(default=False, kw_only=True)
    _is_load_through_link: bool = field(default=False, kw_only=True)
    _may_be_endless: bool = field(default=False, kw_only=True)

    def config(self, tolerates: Callable[[str], bool] | None = None) -> Config:
        """Read the property files, apply ``-p`` and the flags, and return the configuration. Raises ``UsageError``."""
        from ycsbpy.jobs.command_config import read_command_config

        config = read_command_config(
            self.database,
            self.property_files,
            self.properties,
            self.flags,
            user_file=self.user_defaults_file,
            tolerates=tolerates,
            lenient=self.allow_unknown_properties,
            as_go_ycsb=self.go_ycsb_compatibility_mode,
            is_through_link=self._is_through_link,
            may_be_endless=self._may_be_endless,
        )
        return _with_record_range_of_other_tools(config) if self._is_load_through_link else config


def _with_record_range_of_other_tools(config: Config) -> Config:
    """Let a load without ``insertcount`` write ``recordcount`` records from ``insertstart`` on, as both YCSBs do."""
    from ycsbpy.config.origins import Origin
    from ycsbpy.workload.registry import ConfigWithWorkload

    first, count = config.integer("insertstart"), config.integer("recordcount")
    if not first or not count or config.value("insertcount") is not None or isinstance(config, ConfigWithWorkload):
        return config
    config = config.with_value("insertcount", str(count), config.origin("recordcount"))
    return config.with_value("recordcount", str(first + count), Origin.RANGE_THROUGH_LINK)


def property_options(*names: str) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Add the flags of these properties to a command. ``database_options`` puts their values in ``BenchArguments``."""

    def add_options(command: Callable[..., None]) -> Callable[..., None]:
        for name in reversed(names):
            command = click.option(PROPERTY_FLAGS[name].name, **_click_arguments(name))(command)
        return command

    return add_options


def _click_arguments(property_name: str) -> dict[str, Any]:
    flag = PROPERTY_FLAGS[property_name]
    arguments: dict[str, Any] = {"help": flag.help, "shell_complete": _COMPLETERS_BY_PROPERTY.get(property_name)}
    if flag.metavar:
        arguments["metavar"] = flag.metavar
    elif flag.env_var_can_turn_off:
        arguments |= {"flag_value": "true", "default": None}
    else:
        arguments["is_flag"] = True
    if flag.metavar in ("FILE", "PREFIX"):
        arguments["type"] = FILE_NAME_TYPE
    elif flag.is_repeatable:
        arguments |= {"cls": RepeatableOption, "multiple": True}
    elif flag.has_global_env_var:
        arguments["cls"] = OptionWithGlobalEnvVar
    return arguments


def _take_property_values(parsed: dict[str, Any]) -> dict[str, str]:
    """Remove the flags of properties from a command's ``parsed`` flags. Return what they set, by property."""
    values = {}
    for name, flag in PROPERTY_FLAGS.items():
        keyword = keyword_of(flag.name)
        value = parsed.pop(keyword, None)
        if value is True:
            value = "false" if flag.name.startswith("--no-") else "true"
        elif value and flag.is_repeatable:
            value = ",".join(value)
        if isinstance(value, str):
            values[name] = tag_with_source_env_var(keyword, value)
    return values


def database_options(command: Callable[..., None]) -> Callable[..., None]:
    """Add the DB argument and the table and property flags to a command, which receives ``BenchArguments``."""

    @click.argument(
        "database", metavar="[DB|URL|SCENARIO.py]", default="tikv", shell_complete=completers.complete_databases
    )
    @click.option(
        "-P",
        "--property-file",
        "--property_file",
        "property_files",
        cls=RepeatableOption,
        multiple=True,
        metavar="FILE",
        help=PROPERTY_FILE_HELP,
        shell_complete=completers.complete_property_files,
    )
    @click.option(
        "-p",
        "--prop",
        "properties",
        cls=RepeatableOption,
        multiple=True,
        metavar="NAME=VALUE",
        help=PROPERTY_HELP,
        shell_complete=completers.complete_properties,
    )
    @property_options("tikv.pd", "table", "ignoremanifest")
    @click.option(
        "--go-ycsb",
        cls=OptionWithGlobalEnvVar,
        metavar="DIR",
        help="A checkout of go-ycsb or of a fork. DB may then be any of its bindings, such as badger or go:redis.",
        shell_complete=completers.complete_files,
    )
    @property_options("force")
    @click.option(
        "--lenient", cls=OptionWithGlobalEnvVar, is_flag=True, help="Warn about unknown properties instead of failing."
    )
    @wraps(command)
    def wrapped(
        database: str,
        property_files: tuple[str, ...],
        properties: tuple[str, ...],
        lenient: bool,
        go_ycsb: str | None = None,
        **rest: Any,
    ) -> None:
        from ycsbpy.drivers.database_names import parse_database_name_or_url

        database, flags = parse_database_name_or_url(database)
        if _is_workload_script_name(database):
            database, property_files = "tikv", (database, *property_files)
        checkout = go_ycsb and tag_with_source_env_var("go_ycsb", go_ycsb)
        database = _choose_database(database, checkout)
        flags |= _take_property_values(rest)
        _reject_conflicting_pd(flags.get("tikv.pd"), properties)
        arguments = BenchArguments(
            database, property_files, properties, flags, lenient, user_defaults_file=find_user_config_file()
        )
        context = click.get_current_context()
        as_go_ycsb = context.find_root().info_name == "go-ycsb"
        arguments = replace(arguments, _is_load_through_link=as_go_ycsb and context.command.name == "load")
        arguments = replace(arguments, _is_through_link=context.find_root().info_name in LINK_NAMES)
        arguments = replace(arguments, _may_be_endless=context.command.name == "run")
        command(replace(arguments, go_ycsb_compatibility_mode=as_go_ycsb, go_ycsb_checkout=checkout), **rest)

    return wrapped


def _reject_conflicting_pd(pd: str | None, properties: tuple[str, ...]) -> None:
    """Raise ``UsageError`` if the environment and ``-p tikv.pd`` give different PD addresses.

    The environment variable would silently win, and a load would write to the wrong cluster.
    """
    from ycsbpy.config import Placed, written_value

    if isinstance(pd, Placed) and (named := written_value("tikv.pd", overrides=properties)) not in (None, pd):
        raise UsageError(f"{pd.place}={pd} and -p tikv.pd={named} name different clusters; write --pd to choose one")


def _is_workload_script_name(name: str) -> bool:
    from ycsbpy.config.builtin_workloads import is_scenario_script
    from ycsbpy.drivers.registry import driver_names

    return is_scenario_script(name) and name not in driver_names()


def _choose_database(name: str, checkout: str | None) -> str:
    """Return the name of a driver or a binding. Raises ``UsageError`` for a workload, as in ``run workloada``."""
    from ycsbpy.config import Placed
    from ycsbpy.config.builtin_workloads import find_builtin_workload
    from ycsbpy.drivers.go_bindings import unused_checkout_warning
    from ycsbpy.drivers.registry import driver_names, with_checkout

    database = name if find_builtin_workload(name) else with_checkout(name, checkout)
    if find_builtin_workload(name) or (os.path.isfile(database) and name not in driver_names()):  # noqa: PTH113
        raise UsageError(f"{name} is a workload, not a database; write {format_command('-P', name)}")
    is_varied = any(text.startswith("database=") for text in click.get_current_context().params.get("vary", ()))
    if (
        checkout
        and not isinstance(checkout, Placed)
        and not is_varied
        and (warning := unused_checkout_warning(database))
    ):
        echo.warn_of_command_line(warning)
    return database


def _warn_of_wrong_extension(
    file_format: str, ctx: click.Context, option: click.Parameter, file: str | None
) -> str | None:
    """Warn if an output file's extension does not match its ``file_format``. This is a click callback."""
    from ycsbpy.report.storage.file_messages import wrong_extension_warning

    if file and not ctx.resilient_parsing and (warning := wrong_extension_warning(file, file_format)):
        echo.warn_of_command_line(f"{option.opts[0]} {warning}")
    return file


def output_file_option(
    file_format: str, *names: str, text: str
) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Declare a flag for a result file, which warns if the file's extension suggests another format."""
    callback = partial(_warn_of_wrong_extension, file_format)
    return click.option(*names, metavar="FILE", type=FILE_NAME_TYPE, callback=callback, help=text)


def add_html_report_option(command: Callable[..., None]) -> Callable[..., None]:
    """Add the flag ``--report FILE`` to a command. The command's function receives the path as its argument
    ``html_file``."""
    return output_file_option(
        "an HTML report", "--report", "html_file", text="Write a report with charts to this HTML file."
    )(command)


def bench_options(command: Callable[..., None]) -> Callable[..., None]:
    """Add all arguments and flags of a workload command, which receives them as ``BenchArguments``."""

    @database_options
    @property_options("threadcount", "target", "maxexecutiontime", "stages", "arrivals", "catchup", "status.interval")
    @property_options("seed", "shard", "startat")
    @property_options("allowerrors", "slo", "slo.abort", "giveupafter", "diagnosis", "events")
    @output_file_option("JSON", "--json", "json_file", text="Write the full report, histograms included, as JSON.")
    @add_html_report_option
    @click.option(
        "--summary",
        cls=OptionWithGlobalEnvVar,
        is_flag=True,
        help="Print the summary table even if the output is not a terminal.",
    )
    @property_options("metrics.listen")
    @click.option(
        "-v",
        "--verbose",
        cls=OptionWithGlobalEnvVar,
        is_flag=True,
        help="Print all properties and details. Without it, a pipe has all details and the changed properties.",
    )
    @property_options("exporter", "measurement.hlog", "measurement.hgrm", "history")
    @wraps(command)
    def wrapped(
        arguments: BenchArguments,
        json_file: str | None = None,
        html_file: str | None = None,
        verbose: bool = False,
        summary: bool = False,
        **rest: Any,
    ) -> None:
        arguments = replace(arguments, verbose=verbose, force_human_readable=summary)
        command(replace(arguments, json_file=json_file or "", html_file=html_file or ""), **rest)

    return wrapped


def remove_options(command: click.Command, *names: str) -> None:
    """Remove the named flags from a command. Used for shared benchmark flags that do not apply to that command."""
    command.params = [one for one in command.params if one.name not in names]


def override_flag_help(command: click.Command, **texts: str) -> None:
    """Override the help text of the named flags for one command."""
    for option in command.params:
        if isinstance(option, click.Option):
            option.help = texts.get(option.name or "", option.help)


def workers_option(command: Callable[..., None]) -> Callable[..., None]:
    """Add the flag ``--workers``, which splits a job over several processes or machines."""
    return click.option(
        "--workers",
        cls=OptionWithGlobalEnvVar,
        metavar="N|auto|ADDRESS",
        help="Divide the work among N processes, as many as are useful (auto), or the workers of a Dask scheduler, "
        "such as tcp://10.0.0.1:8786.",
    )(command)


def regression_threshold_option(command: Callable[..., None]) -> Callable[..., None]:
    """Add the repeatable flag ``--fail-on``. The command receives a tuple of strings."""
    return click.option(
        "--fail-on",
        multiple=True,
        metavar="CHANGE",
        is_eager=True,  # --fail-inconclusive looks at it
        help="Fail unless the runs prove that this limit holds: 'p50 +50%', 'rate -40%' or 'cost +20%'. Can be "
        "repeated.",
    )(command)


def _check_has_gate(context: click.Context, parameter: click.Parameter, fails: bool) -> bool:
    is_typed = context.get_parameter_source(str(parameter.name)) is click.core.ParameterSource.COMMANDLINE
    if is_typed and not context.params.get("fail_on"):
        flag = "--fail-inconclusive" if fails else "--allow-inconclusive"
        raise UsageError(f"{flag} needs a condition; add for example --fail-on 'rate -40%'")
    return fails


fail_inconclusive_option = click.option(
    "--fail-inconclusive/--allow-inconclusive",
    default=True,
    callback=_check_has_gate,
    help="Whether too little evidence for --fail-on gives exit code 6, or 0. [default: fail]",
)
markdown_option = click.option("--markdown", is_flag=True, help="Print Markdown, for a pull request.")
junit_option = output_file_option("JUnit XML", "--junit", "junit_file", text="Write the result as JUnit XML, for CI.")
