"""Suggests corrections for unknown commands, flags and arguments.

Users often type the names from pgbench, sysbench, go-tpc, memtier_benchmark or k6. A hint is a suffix for an error
message, such as ``"; write --target OPS"``, or empty if there is no likely match.

Hints for property names are in ``config/property_hints.py``, because the Python API also needs them.
"""

import difflib
import re
from pathlib import PurePath
from typing import TYPE_CHECKING

import click

from ycsbpy.config.builtin_workloads import find_builtin_workload, is_scenario_script
from ycsbpy.config.database_url import is_url
from ycsbpy.config.properties import PROPERTY_TABLE
from ycsbpy.config.properties_file import PGBENCH_SCRIPT_ADVICE
from ycsbpy.config.property_hints import guess_property
from ycsbpy.drivers.registry import driver_names
from ycsbpy.wording import format_command

if TYPE_CHECKING:
    from collections.abc import Collection

_COMMAND_SYNONYMS = {
    "load": "prepare init initialize populate",
    "run": "bench benchmark test",
    "drop": "cleanup delete destroy",
    "compare": "diff",
    "--version": "version",
}
_DATABASE_URL_ARGUMENT = "URL"
_FLAG_SYNONYMS = {
    "--threads": "-c --connections",
    "--target": "-R --tx-rate",
    "--allow-errors": "--mysql-ignore-errors --ignore-error",
    "--check": "--check-all",
    "--metrics-listen": "--metrics-addr",
    "--workers": "-j --jobs --processes",
    "--interval": "--progress --report-interval",
    "--seed": "--random-seed --rand-seed",
    "--slo": "--threshold --thresholds --latency-limit",
    "--report": "--html",
    "--json": "-o --out --output --summary-export --json-out-file",
    "-P": "-f -b --file --script --builtin --workload --scenario",
    "-p NAME=VALUE": "--define --property",
    "-p operationcount=N": "--events --max-requests --count",
    "-p warehouses=N with -P tpcc": "--warehouses",
    "-p test=select_only with -P tpcb": "--select-only",
    "-p test=simple_update with -P tpcb": "--skip-some-updates",
    "-p weight.OPERATION=N with -P tpcc": "--weight",
    "-p txn.retries=N": "--max-tries",
    _DATABASE_URL_ARGUMENT: "-H -U -db --host --port --user --username --password --db "
    "--dbname --database --db-driver --url --server "
    "--driver",
}
"""Maps ycsbpy's flags to their equivalents in other benchmark tools, for hints after an unknown flag.

A short flag is listed only if it means the same in all those tools.
"""
_FLAG_SYNONYMS_BY_SCENARIO = {
    "tpcc": {
        "--threads": "-T",
        "-p warehouses=N": "-s --scale --table-size --warehouses",
        _DATABASE_URL_ARGUMENT: "-d -D",
    },
    "tpcb": {
        "--duration": "-T",
        "-p recordcount=N with 100000 times the scale": "-s --scale",
        "-p operationcount=N with the total of all clients": "-t --transactions",
        "-p test=select_only": "-S --select-only",
        "-p test=simple_update": "-N --skip-some-updates",
    },
}
"""Flags of other benchmark tools that users may type by habit, as ``{workload: {ycsbpy's flag: other flags}}``.

For example, pgbench's ``-T`` with the workload ``tpcb`` gets the hint to write ``--duration``. The entries for ``tpcc``
cover go-tpc and sysbench-tpcc.
"""
_AMBIGUOUS_SHORT_FLAGS = {
    "-T": {"go-tpc": "--threads", "pgbench": "--duration"},
    "-t": {"pgbench": "-p operationcount=N with the total of all clients"},
    "-D": {"pgbench": "-p NAME=VALUE"},
    "-S": {"pgbench": "-p test=select_only with -P tpcb"},
}
"""Short flags whose meaning differs between benchmark tools, with ycsbpy's equivalent for each tool."""
_RUN_FLAG_TO_CAPACITY_FLAG = {"--duration": "--minutes", "--target": "--max-rate", "-p operationcount": "--minutes"}
"""Maps flags of ``run`` to the flag to suggest for ``ycsbpy capacity``, which chooses rates and durations itself."""
_SCRIPT_FILE_FLAGS = ("-f", "--file", "--script")
_CONNECTION_FLAG_PATTERN = re.compile(r"--(mysql|pgsql|pg|postgres|redis)-(host|port|user|password|db)")
_OLTP_PARAMETER_PATTERN = re.compile(
    r"rand_(type|spec_(iter|pct|res)|pareto_h|zipfian_exp)|skip_trx|auto_inc|range_size|(point|range)_selects"
    r"|(simple|sum|order|distinct|number_of)_ranges|(non_)?index_updates|delete_inserts|random_points|delta|tables"
)
"""Matches the sysbench options that are parameters of the ``oltp`` scenario."""
_EXTRA_ARGUMENTS_PATTERN = re.compile(r"Got unexpected extra arguments? \((\S+).*\)")
_MIN_TYPO_SIMILARITY = 0.82


def unknown_command_hint(word: str, commands: Collection[str]) -> str:
    """Return a suggestion to append to the error message for an unknown command."""
    for equivalent, others in _COMMAND_SYNONYMS.items():
        if word.lower() in others.split():
            return f"; write ycsbpy {equivalent}"
    if _is_workload(word) or _is_database(word):
        return "; write load or run before it"
    return _spelling_hint(word.lower(), commands)


def with_hint(error: click.UsageError, arguments: Collection[str]) -> click.UsageError:
    """Return a click usage error with click's suggestion replaced by ycsbpy's hint.

    ``arguments`` are the command-line arguments after the command name.
    """
    if error.ctx is None:
        return error
    command = error.ctx.command
    if isinstance(error, click.NoSuchOption):
        flag = error.option_name
        return click.UsageError(f"No such option '{flag}'{_unknown_flag_hint(flag, command, arguments)}", error.ctx)
    extra = _EXTRA_ARGUMENTS_PATTERN.fullmatch(error.message)
    if (
        extra is not None
        and command.name == "sweep"
        and all(map(_is_database, (extra[1], error.ctx.params["database"])))
    ):
        return click.UsageError("Got several databases; to compare them, write --vary database=URL1,URL2", error.ctx)
    if extra is not None and "-P" in _usage_by_flag(command):
        return click.UsageError(
            error.message + (_extra_argument_hint(extra[1]) or _hint_for_missing_equals_sign(error.ctx)), error.ctx
        )
    return error


def _unknown_flag_hint(flag: str, command: click.Command, arguments: Collection[str]) -> str:
    usages = _usage_by_flag(command)
    meant = _equivalent_ycsbpy_flag(flag, arguments)
    if meant == _DATABASE_URL_ARGUMENT:
        return _server_address_hint(usages)
    if usage := _format_suggested_flag(command, meant):
        if flag in _SCRIPT_FILE_FLAGS:
            return f"; write {usage} for a property file or a scenario; {PGBENCH_SCRIPT_ADVICE}"
        return f"; write {usage}"
    if flag.startswith("--"):
        return _spelling_hint(flag, [known for known in usages if known.startswith("--")])
    by_tool = {
        tool: _format_suggested_flag(command, equivalent)
        for tool, equivalent in _AMBIGUOUS_SHORT_FLAGS.get(flag, {}).items()
    }
    return "".join(f"; for {tool}'s {flag}, write {usage}" for tool, usage in by_tool.items() if usage)


def _equivalent_ycsbpy_flag(flag: str, arguments: Collection[str]) -> str:
    """Translate another tool's flag to ycsbpy's flag or property; return an empty string if there is none.

    The result depends on the scenario and the database named in ``arguments``.
    """
    workloads = {PurePath(word.removeprefix("-P").removeprefix("--property-file=")).stem for word in arguments}
    of_scenario = [flags for scenario, flags in _FLAG_SYNONYMS_BY_SCENARIO.items() if scenario in workloads]
    for flags in (*of_scenario, _FLAG_SYNONYMS):
        for equivalent, others in flags.items():
            if flag.replace("_", "-") in others.split():
                return equivalent
    if _CONNECTION_FLAG_PATTERN.fullmatch(flag):
        return _DATABASE_URL_ARGUMENT
    if _OLTP_PARAMETER_PATTERN.fullmatch(parameter := flag.lstrip("-").replace("-", "_")):
        return f"-p {parameter}=… with -P oltp"
    entry = PROPERTY_TABLE.get(guess_property(flag.lstrip("-"), PROPERTY_TABLE))
    is_other_database = any(_is_database(word) and not word.startswith("tikv") for word in arguments)
    if entry is None or (entry.name.startswith("tikv.") and is_other_database):
        return ""
    return entry.flag or f"-p {entry.name}=…"


def _format_suggested_flag(command: click.Command, equivalent: str) -> str:
    """Return how to write a suggested flag, such as ``--target OPS``, or "" if the command has no such flag."""
    if command.name == "capacity":
        equivalent = _RUN_FLAG_TO_CAPACITY_FLAG.get(equivalent.partition("=")[0], equivalent)
    usages = _usage_by_flag(command)
    if equivalent.partition(" ")[0] not in usages:
        return ""
    return usages.get(equivalent, equivalent)


def _server_address_hint(usages: Collection[str]) -> str:
    if "-P" in usages:
        return "; name the server by a URL after the command, such as postgres://USER@HOST:PORT/DB, or TiKV by --pd"
    return "; write --pd HOST:PORT" if "--pd" in usages else ""


def _hint_for_missing_equals_sign(context: click.Context) -> str:
    """Return a hint if a ``NAME=VALUE`` pair was typed with a space, as in ``-p recordcount 100``."""
    for option in context.command.params:
        values = context.params.get(option.name or "")
        if "=" in (option.metavar or "") and isinstance(values, tuple) and not all("=" in one[:-1] for one in values):
            return f"; write {option.opts[0]} {option.metavar} without spaces"
    return ""


def _extra_argument_hint(word: str) -> str:
    if _is_database(word):
        return "; write the database directly after the command, and -P before a workload"
    if _is_workload(word):
        return f"; write {format_command('-P', word)}"
    if re.match(r"[\w.]+=", word):
        return "; write -p before each property"
    return ""


def _usage_by_flag(command: click.Command) -> dict[str, str]:
    """Map each visible flag of a command to its usage text, such as ``--target OPS``."""
    options = (one for one in command.params if isinstance(one, click.Option) and not one.hidden)
    return {flag: f"{flag} {option.metavar or ''}".strip() for option in options for flag in option.opts}


def _is_workload(word: str) -> bool:
    return is_scenario_script(word) or find_builtin_workload(word.removeprefix("workloads/")) is not None


def _is_database(word: str) -> bool:
    return is_url(word) or word in driver_names()


def _spelling_hint(word: str, known: Collection[str]) -> str:
    """Return a "did you mean" hint for an abbreviation or a typo. Leading dashes are ignored."""
    names, name = {each.lstrip("-"): each for each in known}, word.lstrip("-")
    meant = [each for each in names if (len(name) > 2 and each.startswith(name)) or _is_typo(name, each)]
    if len(meant) != 1:
        closest = difflib.get_close_matches(name, names, n=1, cutoff=_MIN_TYPO_SIMILARITY)
        meant = sorted(meant) if len(meant) == 2 and not closest else closest
    choices = " or ".join(f'"{names[each]}"' for each in meant)
    return f"; did you mean {choices}?" if meant else ""


def _is_typo(word: str, known: str) -> bool:
    """Return whether ``word`` is ``known`` with reordered letters or one wrong letter.

    difflib's similarity ratio misses these typos in short words.
    """
    return len(word) == len(known) and (
        sorted(word) == sorted(known) or sum(map(str.__ne__, word, known, strict=True)) == 1
    )
