"""Keeps the driver plugins that a sweep compares in separate processes, so that each runs only its own code.

The sweep's process never imports them. It has a stand-in with each class's declarations, and workers run the jobs.
"""

from __future__ import annotations

import importlib.util
import sys
from contextlib import suppress
from importlib.machinery import PathFinder
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple, NoReturn

from ycsbpy.config.origins import Origin
from ycsbpy.config.user_code import import_path_for
from ycsbpy.drivers.base import Driver, SyncDriver
from ycsbpy.drivers.database import Database
from ycsbpy.drivers.database_names import database_as_text
from ycsbpy.drivers.plugin_folder import PluginFolder
from ycsbpy.drivers.registry import database_of, driver_class, plugin_module
from ycsbpy.drivers.stand_in import StandIn
from ycsbpy.drivers.user_drivers import IsolatedPlugin, is_class_name, is_installed, source_files, unimportable_classes
from ycsbpy.errors import DriverError, YcsbpyError
from ycsbpy.jobs.job import Job
from ycsbpy.jobs.offline_checks import validate_job_without_connecting
from ycsbpy.jobs.plugin_process import CannotIsolateError, call_where_driver_runs
from ycsbpy.scenario.module_isolation import ScenarioModules
from ycsbpy.wording import format_truncated_list

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.database import Database


class _Declarations(NamedTuple):
    """What a plugin's own process has found out about its class."""

    attributes: dict[str, Any]
    """The driver's public attributes, such as ``name`` and ``batches``."""
    methods: list[str]
    """The optional methods that it has."""
    is_async: bool
    database_class: type[Database]
    files: dict[str, str]
    hidden_modules: list[str]


def isolate_plugins(databases: Sequence[object], *, has_workers: bool) -> list[object]:
    """Return a sweep's databases with each plugin isolated, if there are plugins of several modules.

    A class object stays in this process, where the program may have set up its module, unless workers run the jobs
    anyway. Raises the errors of ``driver_class``.
    """
    names = [database_as_text(each) if isinstance(each, type) else str(each) for each in databases]
    modules = {name: module for name in names if (module := plugin_module(name))}
    if len(set(modules.values())) < 2:
        return list(databases)
    staying = {plugin_module(database_as_text(one)) for one in databases if isinstance(one, type) and not has_workers}
    isolated = {
        name: _isolate(name, module, set(modules.values()) - {module})
        for name, module in modules.items()
        if module not in staying
    }
    return [isolated.get(name) or database for name, database in zip(names, databases, strict=True)]


def check_isolated_jobs(jobs: Iterable[Job]) -> None:
    """Let each isolated plugin validate one of its jobs. Raises ``UsageError``, or ``CannotIsolateError``."""
    isolated = [job for job in jobs if isinstance(job.database, IsolatedPlugin)]
    if any(job.config.boolean("check.writes") for job in isolated):
        raise CannotIsolateError("the probes of --check-writes run in the sweep's process")
    for job in {job.database: job for job in isolated if job.capacity_search is None}.values():
        call_where_driver_runs(job.database, _validate_run, job.database, job.config)


def describe_plugin_processes(jobs: Sequence[Job], *, is_interleaved: bool) -> str:
    """Return a warning if a plugin may run other code than the user expects. With turns, none share a process."""
    texts = [job.database.warning for job in jobs if isinstance(job.database, IsolatedPlugin)]
    if not is_interleaved:
        texts.append(_describe_shared_process(jobs))
    return "; ".join(filter(None, dict.fromkeys(texts)))


def _describe_shared_process(jobs: Sequence[Job]) -> str:
    """Return a warning if drivers of several modules, or versions of a workload class, share the sweep's process."""
    drivers = {
        plugin_module(job.database): job.database for job in jobs if not isinstance(job.database, IsolatedPlugin)
    }
    drivers.pop("", None)
    versions: dict[str, list[str]] = {}
    for name in filter(is_class_name, dict.fromkeys(job.config.text("workload") for job in jobs)):
        versions.setdefault(name.rpartition(".")[2], []).append(name)  # main.carts:Carts and pr.carts:Carts
    names = max([list(drivers.values()), *versions.values()], key=len)
    if len(names) < 2:
        return ""
    return f"{' and '.join(names)} share a process, and so any module that both import under one name"


def _isolate(name: str, module: str, other_modules: Iterable[str]) -> IsolatedPlugin | None:
    """Return ``None`` for a class that has to stay in this process, such as one that no other can import."""
    if name in unimportable_classes or module == "__main__":
        return None
    folder = _find_folder(module) if is_class_name(name) else ""  # an entry point is installed, if only by a link
    plugin = IsolatedPlugin(name, _import_path_with_others_last(other_modules), (module, folder))
    try:
        declared = call_where_driver_runs(plugin, _read_declarations, name, plugin.folder)
    except YcsbpyError:
        if module in sys.modules:  # the program has imported it in a way of its own
            return None
        raise
    if declared.attributes["needs_tikv"]:  # the sweep's process checks TiKV's cluster with the driver
        return None
    if (file := _file_of_imported(module)) and module in declared.files and file != Path(declared.files[module]):
        return None
    plugin.stand_in, plugin.files = _make_stand_in(declared), declared.files
    plugin.warning = "; ".join(_list_warnings(module, declared))
    return plugin


def _list_warnings(module: str, declared: _Declarations) -> Iterator[str]:
    if declared.hidden_modules:
        yield f"the folder of {module} hides the installed {format_truncated_list(declared.hidden_modules)}"
    if module in sys.modules:
        yield f"other processes import {module} anew, without any change that your program has made to it"


def _find_folder(module: str) -> str:
    """Return the folder of a module's file, without importing it. Empty if it is installed, or is not found."""
    top, *inner = module.split(".")
    spec = None
    with import_path_for(Origin.VARY_FLAG), suppress(ValueError):  # a module that the program has made has no spec
        spec = importlib.util.find_spec(top)
        for name in inner:
            spec = spec and PathFinder.find_spec(name, list(spec.submodule_search_locations or ()))
    if spec is None or spec.origin is None or is_installed(spec.origin):
        return ""
    return str(Path(spec.origin).absolute().parent)


def _file_of_imported(module: str) -> Path | None:
    file = getattr(sys.modules.get(module), "__file__", None)
    return Path(file).absolute() if file else None


def _import_path_with_others_last(other_modules: Iterable[str]) -> list[str]:
    """Return ``sys.path`` for a plugin's processes. Plugins that the program has imported may have added to it."""
    folders = [file.parent.resolve() for file in map(_file_of_imported, other_modules) if file]
    with ScenarioModules.temporarily_deactivate():
        return sorted(map(str, sys.path), key=lambda entry: any(map(Path(entry).resolve().is_relative_to, folders)))


def _read_declarations(name: str, folder: tuple[str, str]) -> _Declarations:
    real = driver_class(name)
    database = database_of(real)
    attributes = {name: getattr(real, name) for name in ("name", "needs_tikv", "has_server", "keeps_data", "batches")}
    attributes |= {"properties": list(real.properties), "data_limits": database.data_limits}
    has_method = {
        "scan": database.data_limits.scans,
        "catalog": database.can_manage_tables,
        "access": database.has_key_value_api,
    }
    methods = [method for method, has in has_method.items() if has]
    hidden = PluginFolder(*folder).list_hidden_modules()
    return _Declarations(attributes, methods, issubclass(real, Driver), type(database), source_files(real), hidden)


def _validate_run(database: str, config: Config) -> None:
    validate_job_without_connecting(Job.from_config("run", database, config), lambda _: None)


def _make_stand_in(declared: _Declarations) -> type[DriverBase]:
    """Return a driver class with a plugin's declarations, but none of its code."""

    def refuse(*_arguments: object, **_keywords: object) -> NoReturn:
        raise DriverError(f"{declared.attributes['name']} runs only in processes of its own")

    methods = dict.fromkeys(["open", "read", "insert", "update", "delete", *declared.methods], refuse)
    members = {**methods, **declared.attributes, "real_database": declared.database_class}
    return type("StandIn", (StandIn, Driver if declared.is_async else SyncDriver), members)
