"""Completions for command-line values: properties and their values, files, workloads, tables, tags and drivers.

Click calls these functions with the text that the user has typed so far. They never query a cluster, so that completion
is fast.
"""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING

from click.shell_completion import CompletionItem

from ycsbpy.cli.completion_scripts import NO_BLANK, SHELLS
from ycsbpy.cli.userfile import user_file

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    import click

    from ycsbpy.config import Property

__all__ = [
    "backends",
    "databases",
    "files",
    "pd_addresses",
    "properties",
    "property_files",
    "property_names",
    "shells",
    "tables",
    "tags",
]

DEFAULT_PD = "127.0.0.1:2379"
HELP_WIDTH = 60


def databases(_ctx: click.Context, _parameter: click.Parameter, typed: str) -> list[CompletionItem]:
    """Complete the DB argument with ``tikv`` and the driver names."""
    from ycsbpy.drivers.registry import driver_names

    return _matching(driver_names(), typed)


def property_files(_ctx: click.Context, _parameter: click.Parameter, typed: str) -> list[CompletionItem]:
    """Complete ``-P`` with built-in workloads and file paths."""
    from ycsbpy.config.shipped_workloads import builtin_workload_names

    return [*_matching(builtin_workload_names(), typed), *_paths(typed)]


def files(_ctx: click.Context, _parameter: click.Parameter, typed: str) -> list[CompletionItem]:
    """Complete a file path."""
    return _paths(typed)


def properties(ctx: click.Context, _parameter: click.Parameter, typed: str) -> list[CompletionItem]:
    """Complete ``-p`` with a property name, or with a value after the ``=``."""
    from ycsbpy.config.properties import PROPERTIES, find_property

    name, equals, value = typed.partition("=")
    if equals:
        entry = find_property(name) or next((one for one in _of_driver(name) if one.name == name), None)
        values = [] if entry is None else _values(ctx, entry, value)
        return [CompletionItem(f"{name}={item.value}", type=item.type, help=item.help) for item in values]
    return [
        CompletionItem(f"{entry.name}=", type=NO_BLANK, help=_meaning(entry))
        for entry in (*PROPERTIES, *_of_driver(typed))
        if entry.name.startswith(typed) and not entry.name.endswith(".*") and not entry.ignored
    ]


def _of_driver(typed: str) -> Sequence[Property]:
    """Return the properties of the driver that the typed prefix names, such as MySQL's for ``mysql.po``."""
    from ycsbpy.drivers.server_names import SERVER_DRIVERS, missing_library

    name, dot, _ = typed.partition(".")
    if not dot or name not in SERVER_DRIVERS or missing_library(name):
        return ()
    from ycsbpy.drivers.registry import driver_class

    return driver_class(name).properties


def property_names(_ctx: click.Context, _parameter: click.Parameter, typed: str) -> list[CompletionItem]:
    """Complete the argument of ``ycsbpy properties NAME``."""
    from ycsbpy.config.properties import PROPERTIES

    return [CompletionItem(entry.name, help=_meaning(entry)) for entry in PROPERTIES if entry.name.startswith(typed)]


def tables(ctx: click.Context, _parameter: click.Parameter, typed: str) -> list[CompletionItem]:
    """Complete ``--table`` with tables from the given properties, the user's defaults and the shell history."""
    return _matching(_known_tables(ctx), typed)


def backends(_ctx: click.Context, _parameter: click.Parameter, typed: str) -> list[CompletionItem]:
    """Complete ``--backend`` with the backend names."""
    from ycsbpy.cluster.backends import AUTO, NAMES

    return _matching((AUTO, *NAMES), typed)


def tags(_ctx: click.Context, _parameter: click.Parameter, typed: str) -> list[CompletionItem]:
    """Complete ``--tag`` and the arguments of ``clean`` with the names of the user's playgrounds."""
    from ycsbpy.cluster import statedir

    return _matching([home.tag for home in statedir.homes()], typed)


def pd_addresses(_ctx: click.Context, _parameter: click.Parameter, typed: str) -> list[CompletionItem]:
    """Complete ``--pd`` with the addresses of running playgrounds and PD's default address."""
    return _matching(_pds(), typed)


def shells(_ctx: click.Context, _parameter: click.Parameter, typed: str) -> list[CompletionItem]:
    """Complete the argument of ``ycsbpy completion`` with the supported shells."""
    return _matching(SHELLS, typed)


def _values(ctx: click.Context, entry: Property, typed: str) -> list[CompletionItem]:
    from ycsbpy.config.values import Kind
    from ycsbpy.workload.registry import workload_names

    if entry.kind is Kind.PATH:
        return _paths(typed)
    by_name: dict[str, Callable[[], Iterable[str]]] = {
        "workload": workload_names,
        "table": lambda: _known_tables(ctx),
        "tikv.pd": _pds,
        "tikv.driver": lambda: _tikv_drivers(entry),
    }
    if entry.name in by_name:
        return _matching(by_name[entry.name](), typed)
    if entry.kind is Kind.BOOL:
        return _matching(("true", "false"), typed)
    return _matching(entry.choices or ([entry.default] if entry.default and not typed else []), typed)


def _tikv_drivers(entry: Property) -> list[str]:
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
            written = written_value("table", *given, user_file=user_file())
    except YcsbpyError:  # the command itself reports the error
        written = None
    return list(dict.fromkeys([*([written] if written else []), "usertable", *tables_in_history()]))


def _pds() -> list[str]:
    from ycsbpy.cluster import statedir

    alive = [home.read() for home in statedir.homes() if home.alive()]
    endpoints = [endpoint for topology in alive if topology is not None for endpoint in topology.endpoints]
    return list(dict.fromkeys([*endpoints, DEFAULT_PD]))


def _meaning(entry: Property) -> str:
    sentence = entry.meaning.partition(". ")[0].rstrip(".")
    return sentence if len(sentence) <= HELP_WIDTH else f"{sentence[:HELP_WIDTH]} …"


def _matching(candidates: Iterable[str], typed: str) -> list[CompletionItem]:
    return [CompletionItem(word) for word in candidates if word.startswith(typed)]


def _paths(typed: str) -> list[CompletionItem]:
    """Return the files and folders that match the typed path."""
    _, _, name = typed.rpartition("/")
    head = typed[: len(typed) - len(name)]
    try:
        inside = sorted(os.scandir(Path(head or ".").expanduser()), key=lambda item: item.name)
    except OSError:
        return []
    entries = [item for item in inside if item.name.startswith(name) and (name or not item.name.startswith("."))]
    return [
        CompletionItem(f"{head}{item.name}/", type=NO_BLANK) if item.is_dir() else CompletionItem(f"{head}{item.name}")
        for item in entries
    ]
