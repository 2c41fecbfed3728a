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
from ycsbpy.cli.flags.duration_type import DurationRange
from ycsbpy.cli.flags.env_vars import OptionWithGlobalEnvVar, RepeatableOption, tag_with_source_env_var
from ycsbpy.cli.terminal import echo
from ycsbpy.cli.user_properties import find_user_config_file
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.wording import format_command

if TYPE_CHECKING:
    from collections.abc import Callable

    from click.shell_completion import CompletionItem

    from ycsbpy.config import Config
    from ycsbpy.config.tls import TlsFiles
    from ycsbpy.observe.pd_http import PdHttp

MEASUREMENT_FLAGS = ("catchup", "interval", "shard", "start_at", "allow_errors", "slo", "slo_abort", "give_up_after",
             "no_events", "no_diagnosis", "summary",
             "html_file", "metrics_listen", "verbose", "exporter", "hlog", "hgrm", "history")  # fmt: skip
"""The flags for measurement and reports. Commands that send no operations, such as ``trace``, omit them."""
PROPERTY_FILE_HELP = (
    "A file of properties, a built-in workload such as workloada, or a scenario (FILE.py). Can be repeated."
)
PROPERTY_HELP = "Set a property; overrides files. Can be repeated."
PD_FLAG_HELP = (
    "PD's address. [default: tikv.pd in the file of --config, else a running playground, else 127.0.0.1:2379]"
)
BENCHMARK_PD_FLAG_HELP = "Address of TiKV's PD. [default: the property tikv.pd, else a cluster on this machine]"
PATH_TYPE = click.Path(path_type=Path)
PORT_TYPE = click.IntRange(1, 65535)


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
            may_be_endless=self._may_be_endless,
        )
        config = replace(config, is_through_link=self._is_through_link)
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
    @partial(pd_option, text=BENCHMARK_PD_FLAG_HELP)
    @click.option(
        "--table",
        cls=OptionWithGlobalEnvVar,
        metavar="NAME",
        help="Table to use. [default: usertable]",
        shell_complete=completers.complete_tables,
    )
    @click.option(
        "--ignore-manifest",
        cls=OptionWithGlobalEnvVar,
        is_flag=True,
        help="Ignore the properties that the load has stored with the table, such as recordcount.",
    )
    @click.option(
        "--go-ycsb",
        cls=OptionWithGlobalEnvVar,
        metavar="DIR",
        help="A checkout of go-ycsb or of a fork. DB may then be any of its bindings, such as badger or go:redis.",
        shell_complete=completers.complete_files,
    )
    @click.option("--force", is_flag=True, help="Continue even if a safety check warns of harm to the cluster.")
    @click.option(
        "--lenient", cls=OptionWithGlobalEnvVar, is_flag=True, help="Warn about unknown properties instead of failing."
    )
    @wraps(command)
    def wrapped(
        database: str,
        property_files: tuple[str, ...],
        properties: tuple[str, ...],
        pd: str | None,
        table: str | None,
        ignore_manifest: bool,
        lenient: bool,
        force: bool = False,
        go_ycsb: str | None = None,
        **rest: Any,
    ) -> None:
        from ycsbpy.drivers.database_names import parse_database_name_or_url

        database, flags = parse_database_name_or_url(database)
        if _is_workload_script_name(database):
            database, property_files = "tikv", (database, *property_files)
        checkout = go_ycsb and tag_with_source_env_var("go_ycsb", go_ycsb)
        database = _choose_database(database, checkout)
        given = {"tikv.pd": ("pd", pd), "table": ("table", table)}
        flags |= {
            name: tag_with_source_env_var(flag, value) for name, (flag, value) in given.items() if value is not None
        }
        _reject_conflicting_pd(flags.get("tikv.pd"), properties)
        if force:
            flags["force"] = tag_with_source_env_var("force", "true")
        if ignore_manifest:
            flags["ignoremanifest"] = tag_with_source_env_var("ignore_manifest", "true")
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
    @click.option(
        "--threads",
        cls=OptionWithGlobalEnvVar,
        metavar="N",
        help="Number of concurrent clients. On TiKV with a target rate, auto starts as many as needed. [default: 1]",
    )
    @click.option(
        "--target",
        cls=OptionWithGlobalEnvVar,
        metavar="OPS",
        help="Total target rate of all clients, in operations per second (open loop). [default: no limit]",
    )
    @click.option(
        "--duration",
        cls=OptionWithGlobalEnvVar,
        metavar="TIME",
        help="Duration, such as 30s, 5m, or inf for a run until Ctrl-C. Overrides a workload file's operationcount.",
    )
    @click.option(
        "--stages",
        cls=OptionWithGlobalEnvVar,
        metavar="LENGTH:RATE,…",
        help="Change the target rate during the run. '30s:1000, 2m:5000' ramps from 0 to 1,000 in 30 seconds, and on "
        "to 5,000 in 2 minutes. A length of 0 changes the rate at once.",
    )
    @click.option(
        "--arrivals",
        cls=OptionWithGlobalEnvVar,
        metavar="NAME",
        help="Start operations at fixed intervals (uniform) or at random (poisson). [default: uniform]",
    )
    @click.option(
        "--catchup",
        cls=OptionWithGlobalEnvVar,
        metavar="NAME",
        help="Send late operations at once (burst), at twice the rate (paced), or drop them (none). [default: burst]",
    )
    @click.option(
        "--interval",
        cls=OptionWithGlobalEnvVar,
        metavar="TIME",
        help="How often to print the current metrics. [default: 10s]",
    )
    @click.option(
        "--seed",
        cls=OptionWithGlobalEnvVar,
        metavar="N",
        help="Seed for the random choices; the same seed repeats the same operations. [default: random]",
    )
    @click.option(
        "--shard",
        cls=OptionWithGlobalEnvVar,
        metavar="I/N",
        help="Do only part I of N, counted from 0, while other machines do the other parts. [default: all]",
    )
    @click.option(
        "--start-at",
        cls=OptionWithGlobalEnvVar,
        metavar="TIME",
        help="Begin at this time, for example 2027-01-31T14:00:00Z, so that several machines begin together.",
    )
    @click.option(
        "--allow-errors",
        cls=OptionWithGlobalEnvVar,
        metavar="N[%]",
        help="Allowed number or percentage of failed operations. [default: 0]",
    )
    @click.option(
        "--slo",
        cls=RepeatableOption,
        multiple=True,
        metavar="SLO",
        help="An SLO, such as 'READ.p99<5ms', 'errors<0.1%' or 'rate>=99%' of the target. Exit code 5 if it is "
        "missed. Can be repeated.",
    )
    @click.option(
        "--slo-abort",
        cls=OptionWithGlobalEnvVar,
        metavar="TIME",
        help="End a run that misses an SLO for this long, such as 10s. [default: never]",
    )
    @click.option(
        "--give-up-after",
        cls=OptionWithGlobalEnvVar,
        metavar="TIME",
        help="Stop after this time without a successful operation; 0 for never. [default: 1m, or 10m in a load "
        "that has made progress]",
    )
    @click.option(
        "--no-diagnosis",
        cls=OptionWithGlobalEnvVar,
        is_flag=True,
        help="Do not read the servers' metrics, and do not look for the bottleneck.",
    )
    @click.option(
        "--no-events",
        cls=OptionWithGlobalEnvVar,
        is_flag=True,
        help="Do not ask PD what happens in the cluster during the run.",
    )
    @output_file_option("JSON", "--json", "json_file", text="Write the full report, histograms included, as JSON.")
    @add_html_report_option
    @click.option(
        "--summary",
        cls=OptionWithGlobalEnvVar,
        is_flag=True,
        help="Print the summary table even if the output is not a terminal.",
    )
    @click.option(
        "--metrics-listen",
        metavar="HOST:PORT",
        help="Serve Prometheus metrics during the run, for example at 127.0.0.1:9090.",
    )
    @click.option(
        "-v",
        "--verbose",
        cls=OptionWithGlobalEnvVar,
        is_flag=True,
        help="Print all properties and details. Without it, a pipe has all details and the changed properties.",
    )
    @click.option(
        "--exporter",
        cls=OptionWithGlobalEnvVar,
        metavar="NAME",
        help="Print results in a format of Java YCSB: text, json or jsonarray.",
    )
    @click.option(
        "--hlog",
        metavar="FILE",
        type=FILE_NAME_TYPE,
        help="Write an HdrHistogram interval log, tagged by operation.",
    )
    @click.option(
        "--hgrm",
        metavar="PREFIX",
        type=FILE_NAME_TYPE,
        help="Write latency distributions to PREFIX + OPERATION.hgrm.",
    )
    @click.option(
        "--history",
        metavar="FILE",
        type=FILE_NAME_TYPE,
        help="Record every call and its response, for verify history.",
    )
    @wraps(command)
    def wrapped(
        arguments: BenchArguments,
        json_file: str | None = None,
        html_file: str | None = None,
        verbose: bool = False,
        summary: bool = False,
        no_events: bool = False,
        no_diagnosis: bool = False,
        **rest: Any,
    ) -> None:
        from ycsbpy.config import PROPERTY_TABLE

        names = {entry.flag[2:].replace("-", "_"): entry.name for entry in PROPERTY_TABLE.values() if entry.flag}
        given = {flag: rest.pop(flag) for flag in names if flag in rest}
        flags = {
            names[flag]: tag_with_source_env_var(flag, _to_property_value(value))
            for flag, value in given.items()
            if value not in (None, ())
        }
        if no_diagnosis:
            flags["diagnosis"] = tag_with_source_env_var("no_diagnosis", "false")
        if no_events:
            flags["events"] = tag_with_source_env_var("no_events", "false")
        arguments = replace(
            arguments, flags={**arguments.flags, **flags}, verbose=verbose, force_human_readable=summary
        )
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


def _to_property_value(value: str | tuple[str, ...]) -> str:
    """Convert a flag's value to a property value. The values of a repeated flag are joined with commas."""
    return value if isinstance(value, str) else ",".join(value)


def pre_split_option(command: Callable[..., None]) -> Callable[..., None]:
    """Add the flag ``--pre-split``, which splits a table into TiKV Regions before loading it.

    The command also needs the decorator ``@bench_options``, which copies the flag's value into the configuration.
    """
    return click.option(
        "--pre-split",
        cls=OptionWithGlobalEnvVar,
        metavar="N",
        help="On TiKV and TiDB, first split the table into N Regions (or auto) and spread them over the stores. "
        "[default: 1]",
    )(command)


def warmup_option(command: Callable[..., None]) -> Callable[..., None]:
    """Add the flag ``--warmup``, which sets how long the workload runs before measuring starts.

    The command also needs the decorator ``@bench_options``, which copies the flag's value into the configuration.
    """
    return click.option(
        "--warmup",
        cls=OptionWithGlobalEnvVar,
        metavar="TIME",
        help="Warm up for this long before measuring. [default: 0]",
    )(command)


def add_acked_writes_log_option(command: Callable[..., None]) -> Callable[..., None]:
    """Add the flag ``--log``, which records acknowledged writes in a file.

    The command also needs the decorator ``@bench_options``, which copies the flag's value into the configuration.
    """
    return click.option(
        "--log",
        metavar="FILE",
        type=FILE_NAME_TYPE,
        help="Log the acknowledged writes, for verify data --log. Needs dataintegrity=strict.",
    )(command)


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
        help="Fail unless the runs prove that this limit holds: 'p50 +50%', 'READ.p99 +100%' or 'rate -40%'. Can be "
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


def _parse_split_size(_ctx: click.Context, _parameter: click.Parameter, value: str | None) -> int:
    from ycsbpy.databases.tikv.playground.server_config import parse_region_size

    return parse_region_size(value) if value is not None else 0


def playground_options(command: Callable[..., None]) -> Callable[..., None]:
    """Add the flags for starting a cluster, named like the fields of ``topology.Spec``."""
    for option in reversed(
        [
            click.option("--kv", type=click.IntRange(1, 100), default=3, show_default=True, metavar="N",
                         help="Number of stores."),
            click.option("--backend", default="auto", metavar="NAME", shell_complete=completers.complete_backends,
                         help="What runs the cluster: real servers (binaries), the embedded cluster (minicluster), "
                              "tiup playground (tiup), or the first two in this order (auto). [default: auto]"),
            click.option("--pd.port", "pd_port", type=PORT_TYPE,
                         help="PD's port. [default: 2379 or the next free port]"),
            click.option("--kv.port", "kv_port", type=PORT_TYPE,
                         help="The first store's port. [default: 20160 or the next free port]"),
            click.option("--region-split-size", callback=_parse_split_size, metavar="SIZE",
                         help="Split Regions at this size, for example 16MB."),
            click.option("-T", "--tag", default="", metavar="TAG", shell_complete=completers.complete_tags,
                         help="Name of the playground. Its data are kept for the next start."),
            click.option("--version", default="", metavar="VERSION", help="TiKV version for TiUP, such as v8.5.0."),
            click.option("--bin-dir", type=PATH_TYPE, metavar="DIR",
                         help="Folder with pd-server and tikv-server. [default: PATH]"),
            click.option("--pd.binpath", "pd_binpath", type=PATH_TYPE, metavar="FILE", help="The pd-server program."),
            click.option("--kv.binpath", "kv_binpath", type=PATH_TYPE, metavar="FILE", help="The tikv-server program."),
            click.option("--tiup", default="", metavar="FILE", help="The tiup program. [default: from PATH]"),
            click.option("--pd.config", "pd_config", type=PATH_TYPE, metavar="FILE",
                         help="Configuration file for PD; overrides ycsbpy's defaults."),
            click.option("--kv.config", "kv_config", type=PATH_TYPE, metavar="FILE",
                         help="Configuration file for TiKV; overrides ycsbpy's defaults."),
            click.option("--data-dir", type=PATH_TYPE, metavar="DIR", help="Keep the data in this folder for the next "
                                                                      "start."),
            click.option("--wait", "wait_s", type=DurationRange(1.0), default=120.0, show_default=True,
                         help="Timeout for starting the cluster."),
        ]
    ):  # fmt: skip
        command = option(command)
    return command


def pd_option(command: Callable[..., None], text: str = PD_FLAG_HELP) -> Callable[..., None]:
    """Add the flag ``--pd``, with ``text`` as its help."""
    option = click.option(
        "--pd",
        cls=OptionWithGlobalEnvVar,
        metavar="HOST:PORT",
        help=text,
        shell_complete=completers.complete_pd_addresses,
    )
    return option(command)


def connect_to_pd(pd: str | None, tls: TlsFiles | None = None) -> PdHttp:
    """Locate PD and return an HTTP client for it.

    The address comes from ``pd``, else the user's default properties, else a running playground, else 127.0.0.1:2379.
    The client uses TLS if ``tls`` or the default properties specify certificates.

    Raises ``UsageError`` if the address or a certificate is invalid, and ``ClusterError`` if there is no PD.
    """
    import asyncio

    from ycsbpy.databases.tikv.playground.locate import ClusterSource, find_tikv_cluster
    from ycsbpy.observe.pd_http import PdHttp

    if tls is None:
        tls = _default_tls_files()
    located = asyncio.run(find_tikv_cluster(configured_pd_endpoints(pd), tls=tls))
    if located.kind is ClusterSource.EMBEDDED:
        raise ClusterError(f"{located.selection_reason}, and no playground is running: "
"choose a cluster with --pd HOST:PORT, or "
                           "start one with ycsbpy playground -d")  # fmt: skip
    if located.kind is not ClusterSource.USER_SPECIFIED:
        echo.notify(located.selection_reason)
    return PdHttp(located.endpoints, tls=tls)


def _default_tls_files() -> TlsFiles | None:
    """Return the TLS files set in the user's default properties file, if any."""
    from ycsbpy.config import TikvSettings, load_config, written_value

    file = find_user_config_file()
    if file is None or not written_value("tikv.ca", user_file=file):
        return None
    return TikvSettings.from_config(load_config(user_file=file)).tls_files


def configured_pd_endpoints(pd: str | None) -> tuple[str, ...]:
    """Return the PD addresses from ``--pd`` or the user's default properties, or an empty tuple.

    Raises ``UsageError`` if an address is not HOST:PORT.
    """
    from ycsbpy.config import written_value

    origin, file = "--pd", find_user_config_file()
    if pd is None and file is not None:
        origin, pd = f"{file}: tikv.pd", written_value("tikv.pd", user_file=file) or None
    arguments = tuple(address.strip() for address in pd.split(",") if address.strip()) if pd else ()
    if pd is not None and any(
        "/" in address or not address.rpartition(":")[2].isdigit() for address in arguments or ("",)
    ):
        raise UsageError(f'{origin}: "{pd}" is not HOST:PORT')
    return arguments
