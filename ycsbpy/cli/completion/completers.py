"""Completions for command-line values: properties and their values, files, workloads, tables, tags and drivers.

Click calls these functions with the text that the user has typed so far. They never query a cluster, so that completion
is fast.
"""

import os
from pathlib import Path
from typing import TYPE_CHECKING

from click.shell_completion import CompletionItem

from ycsbpy.cli.completion.scripts import COMPLETION_BY_SHELL, NO_TRAILING_SPACE
from ycsbpy.cli.user_properties import find_user_config_file

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    import click

    from ycsbpy.config import Property

DEFAULT_PD_ADDRESS = "127.0.0.1:2379"
MAX_HELP_CHARS = 60


def complete_databases(_ctx: click.Context, _parameter: click.Parameter, prefix: str) -> list[CompletionItem]:
    """Complete the DB argument with ``tikv`` and the driver names."""
    from ycsbpy.drivers.registry import driver_names

    return _matching_completions(driver_names(), prefix)


def complete_property_files(_ctx: click.Context, _parameter: click.Parameter, prefix: str) -> list[CompletionItem]:
    """Complete ``-P`` with built-in workloads and file paths."""
    from ycsbpy.config.builtin_workloads import builtin_workload_names

    return [*_matching_completions(builtin_workload_names(), prefix), *_complete_path(prefix)]


def complete_files(_ctx: click.Context, _parameter: click.Parameter, prefix: str) -> list[CompletionItem]:
    """Return shell completions for a file path."""
    return _complete_path(prefix)


def complete_properties(ctx: click.Context, _parameter: click.Parameter, prefix: str) -> list[CompletionItem]:
    """Complete ``-p`` with a property name, or with a value after the ``=``."""
    from ycsbpy.config.properties import PROPERTIES, find_property

    name, equals, value = prefix.partition("=")
    if equals:
        entry = find_property(name) or next((one for one in _driver_properties(name) if one.name == name), None)
        values = [] if entry is None else _complete_property_value(ctx, entry, value)
        return [CompletionItem(f"{name}={item.value}", type=item.type, help=item.help) for item in values]
    return [
        CompletionItem(f"{entry.name}=", type=NO_TRAILING_SPACE, help=_property_summary(entry))
        for entry in (*PROPERTIES, *_driver_properties(prefix))
        if entry.name.startswith(prefix) and not entry.name.endswith(".*") and not entry.ignored
    ]


def _driver_properties(prefix: str) -> Sequence[Property]:
    """Return the properties of the driver that the typed prefix names, such as MySQL's for ``mysql.po``."""
    from ycsbpy.drivers.server_names import SERVER_DRIVERS, missing_library_message

    name, dot, _ = prefix.partition(".")
    if not dot or name not in SERVER_DRIVERS or missing_library_message(name):
        return ()
    from ycsbpy.drivers.registry import driver_class

    return driver_class(name).properties


def complete_property_names(_ctx: click.Context, _parameter: click.Parameter, prefix: str) -> list[CompletionItem]:
    """Complete the argument of ``ycsbpy properties NAME``."""
    from ycsbpy.config.properties import PROPERTIES

    return [
        CompletionItem(entry.name, help=_property_summary(entry))
        for entry in PROPERTIES
        if entry.name.startswith(prefix)
    ]


def complete_tables(ctx: click.Context, _parameter: click.Parameter, prefix: str) -> list[CompletionItem]:
    """Complete ``--table`` with tables from the given properties, the user's defaults and the shell history."""
    return _matching_completions(_known_tables(ctx), prefix)


def complete_backends(_ctx: click.Context, _parameter: click.Parameter, prefix: str) -> list[CompletionItem]:
    """Complete ``--backend`` with the backend names."""
    from ycsbpy.databases.tikv.playground.backends import AUTO_BACKEND, BACKEND_NAMES

    return _matching_completions((AUTO_BACKEND, *BACKEND_NAMES), prefix)


def complete_tags(_ctx: click.Context, _parameter: click.Parameter, prefix: str) -> list[CompletionItem]:
    """Complete ``--tag`` and the arguments of ``clean`` with the names of the user's playgrounds."""
    from ycsbpy.databases.tikv.playground import statedir

    return _matching_completions([home.tag for home in statedir.list_playgrounds()], prefix)


def complete_pd_addresses(_ctx: click.Context, _parameter: click.Parameter, prefix: str) -> list[CompletionItem]:
    """Return shell completions for ``--pd``: the PD addresses of running local clusters, and PD's default address."""
    return _matching_completions(_known_pd_addresses(), prefix)


def suggest_shell_names(_ctx: click.Context, _parameter: click.Parameter, prefix: str) -> list[CompletionItem]:
    """Complete the argument of ``ycsbpy completion`` with the supported shells."""
    return _matching_completions(COMPLETION_BY_SHELL, prefix)


def _complete_property_value(ctx: click.Context, entry: Property, prefix: str) -> list[CompletionItem]:
    from ycsbpy.config.values import Kind
    from ycsbpy.workload.registry import workload_names

    if entry.kind is Kind.PATH:
        return _complete_path(prefix)
    by_name: dict[str, Callable[[], Iterable[str]]] = {
        "workload": workload_names,
        "table": lambda: _known_tables(ctx),
        "tikv.pd": _known_pd_addresses,
        "tikv.driver": lambda: _tikv_driver_names(entry),
    }
    if entry.name in by_name:
        return _matching_completions(by_name[entry.name](), prefix)
    if entry.kind is Kind.BOOL:
        return _matching_completions(("true", "false"), prefix)
    return _matching_completions(entry.choices or ([entry.default] if entry.default and not prefix else []), prefix)


def _tikv_driver_names(entry: Property) -> list[str]:
    from ycsbpy.drivers.registry import DATABASE_TIKV, driver_names
    from ycsbpy.drivers.server_names import SERVER_DRIVERS

    others = {DATABASE_TIKV, "memory", *SERVER_DRIVERS, *entry.choices}
    return [*entry.choices, *(name for name in driver_names() if name not in others)]


def _known_tables(ctx: click.Context) -> list[str]:
    from ycsbpy.cli.shell.prompt import tables_in_history
    from ycsbpy.config import written_value
    from ycsbpy.errors import YcsbpyError

    given = ctx.params.get("property_files") or (), ctx.params.get("properties") or ()
    try:
        with ctx:
            written = written_value("table", *given, user_file=find_user_config_file())
    except YcsbpyError:  # the command itself reports the error
        written = None
    return list(dict.fromkeys([*([written] if written else []), "usertable", *tables_in_history()]))


def _known_pd_addresses() -> list[str]:
    from ycsbpy.databases.tikv.playground import statedir

    alive = [home.read_topology() for home in statedir.list_playgrounds() if home.is_running()]
    endpoints = [endpoint for topology in alive if topology is not None for endpoint in topology.endpoints]
    return list(dict.fromkeys([*endpoints, DEFAULT_PD_ADDRESS]))


def _property_summary(entry: Property) -> str:
    sentence = entry.meaning.partition(". ")[0].rstrip(".")
    return sentence if len(sentence) <= MAX_HELP_CHARS else f"{sentence[:MAX_HELP_CHARS]} …"


def _matching_completions(candidates: Iterable[str], prefix: str) -> list[CompletionItem]:
    return [CompletionItem(word) for word in candidates if word.startswith(prefix)]


def _complete_path(prefix: str) -> list[CompletionItem]:
    """Return the files and folders that match the typed path."""
    _, _, name = prefix.rpartition("/")
    head = prefix[: len(prefix) - len(name)]
    try:
        inside = sorted(os.scandir(Path(head or ".").expanduser()), key=lambda item: item.name)
    except OSError:
        return []
    entries = [item for item in inside if item.name.startswith(name) and (name or not item.name.startswith("."))]
    return [
        CompletionItem(f"{head}{item.name}/", type=NO_TRAILING_SPACE)
        if item.is_dir()
        else CompletionItem(f"{head}{item.name}")
        for item in entries
    ]
