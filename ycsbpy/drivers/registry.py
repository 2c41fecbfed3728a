"""Finds drivers by name, selects the driver for a command, and finds the ``Database`` of a driver.

A name is ``module:Class`` or an entry point of the group ``ycsbpy.drivers``, and is imported on demand. The built-in
drivers are listed here, so that they work in a checkout that is not installed. Plugins can override the drivers in
``server_names.py``, but not the TiKV and memory drivers.

TiKV has several drivers, and the property ``tikv.driver`` selects one.
"""

import dataclasses
import importlib
import importlib.metadata
import inspect
import pkgutil
import re
import sys
from collections.abc import Iterable
from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING, Any, cast

from ycsbpy.config import PROPERTY_TABLE, Placed, Property, TikvSettings
from ycsbpy.config.go_ycsb import GO_YCSB_ONLY_DATABASES
from ycsbpy.config.masking import mask_secrets
from ycsbpy.config.origins import Origin
from ycsbpy.config.property_hints import UnsupportedDriverProperty
from ycsbpy.config.values import Kind
from ycsbpy.drivers.addresses import check_given_address_is_used
from ycsbpy.drivers.base import Driver, DriverBase, SyncDriver
from ycsbpy.drivers.database import Database, SelectedDriver
from ycsbpy.drivers.database_names import unknown_database_hint
from ycsbpy.drivers.go_bindings import BINDING_PREFIX, as_binding, has_checkout
from ycsbpy.drivers.server_names import (
    BUILT_IN_DATABASES,
    SERVER_DRIVERS,
    missing_library_message,
    missing_packages_message,
)
from ycsbpy.drivers.user_drivers import IsolatedPlugin, import_class, is_class_name
from ycsbpy.errors import DriverError, NotSupportedError, UsageError, did_you_mean
from ycsbpy.garbage import restore_gc_for_user_code
from ycsbpy.measure.diagnosis import get_server_counters
from ycsbpy.wording import format_command

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ycsbpy.config import Config
    from ycsbpy.measure.diagnosis import Diagnosis

ENTRY_POINT_GROUP = "ycsbpy.drivers"
DATABASE_TIKV = "tikv"
"""TiKV's name on the command line, as in ``ycsbpy run tikv``. The property ``tikv.driver`` selects the driver."""

_BUILT_IN_DRIVERS: Mapping[str, str] = {
    "memory": "ycsbpy.drivers.memory:MemoryDriver",
    "native": "ycsbpy.databases.tikv.native_driver:TikvNativeDriver",
    "python": "ycsbpy.databases.tikv.python_driver:TikvPythonDriver",
    "tikv-client": "ycsbpy.databases.tikv.rust_driver:TikvClientDriver",
}
_PRINTING_DRIVER = "ycsbpy.drivers.basic:PrintingDriver"
_BINDING_CLASS_FACTORY = "ycsbpy.databases.go.driver:class_for_binding"
_TIKV_DIAGNOSIS = "ycsbpy.databases.tikv.diagnosis.conclusion:diagnose_tikv"
_TIDB_DIAGNOSIS = "ycsbpy.databases.tidb.diagnosis:diagnose_tidb"
_DATABASE_CLASSES = {
    **{entry.driver: entry.database for entry in BUILT_IN_DATABASES},
    _PRINTING_DRIVER: "ycsbpy.drivers.basic:PrintingDatabase",
    "ycsbpy.drivers.stand_in:StandIn": "ycsbpy.drivers.stand_in:StandInDatabase",
    "ycsbpy.databases.go.driver:GoDriver": "ycsbpy.databases.go.database:GoDatabase",
}
"""The subclass of ``Database`` for a driver class and those derived from it, both by their import paths."""
_TIKV_DATABASE_CLASS = "ycsbpy.databases.tikv.database:TikvDatabase"
_OTHER_DATABASES_HINT = "--go-ycsb DIR runs the bindings of a go-ycsb checkout, and MODULE:CLASS a driver in Python"
_YCSB_DUMMY_DATABASE = "basic"
"""The name of the dummy database in YCSB and go-ycsb, which maps to the memory driver."""
_TIKV_DRIVERS = {"raw": ("native", "tikv-client", "python"), "txn": ("native", "python")}
"""The drivers that ``tikv.driver=auto`` tries, fastest first. tikv-client is not tried for transactions: it always uses
two-phase commit, and fails if another transaction holds a lock for long."""


def driver_names() -> list[str]:
    """Return the valid values of the DB argument, sorted: ``tikv`` and all driver names. No driver is imported."""
    return sorted({DATABASE_TIKV, *_BUILT_IN_DRIVERS, *SERVER_DRIVERS, *_entry_points()})


def with_checkout(database: str, checkout: object) -> str:
    """Return a database's name with ``checkout``, the value of ``--go-ycsb``, attached if it means a binding there.

    ycsbpy's drivers and plugins keep their names. Raises ``UsageError`` if the folder is not a checkout.
    """
    if checkout is None or database in (*driver_names(), _YCSB_DUMMY_DATABASE):
        return database
    return as_binding(database, checkout)


def driver_class(name: str, origin: str = Origin.PROPERTY_FLAG) -> type[DriverBase]:  # noqa: PLR0911  one for each kind
    """Return the driver of that name. Raises ``UsageError`` if there is none, ``DriverError`` if it cannot be
    imported.

    If the name is a property's value, pass its ``origin``, which decides where a module may come from.
    """
    if isinstance(name, IsolatedPlugin):
        return name.stand_in
    if has_checkout(name):
        made: type[DriverBase] = pkgutil.resolve_name(_BINDING_CLASS_FACTORY)(name)
        return made
    if is_class_name(name):
        return _import_driver_class(name, origin)
    if name in _BUILT_IN_DRIVERS:
        return _built_in_class(name, _BUILT_IN_DRIVERS[name])
    entries = _entry_points().get(name, [])
    if not entries and name in SERVER_DRIVERS:
        if line := missing_library_message(name):
            raise DriverError(line)
        try:
            return _built_in_class(name, SERVER_DRIVERS[name].driver)
        except DriverError as error:
            raise DriverError(missing_packages_message(name) or str(error)) from error
    if not entries and name == _YCSB_DUMMY_DATABASE:
        return driver_class("memory")
    if not entries:
        raise _unknown_driver_error(name)
    if len(entries) > 1:
        packages = ", ".join(sorted(_package_of(entry) for entry in entries))
        raise DriverError(f'driver "{name}" is declared by several packages: {packages}')
    restore_gc_for_user_code()
    return _load_driver_class(name, _package_of(entries[0]), entries[0].load)


def plugin_module(name: str) -> str:
    """Return the module of the plugin that a database's name means, without importing it; empty for other names."""
    if is_class_name(name):
        module = "" if name.startswith(BINDING_PREFIX) else name.partition(":")[0]
    else:
        module = next((entry.module for entry in _entry_points().get(name, [])), "")
    return "" if module.startswith("ycsbpy.") else module


def _import_driver_class(name: str, origin: str) -> type[DriverBase]:
    restore_gc_for_user_code()
    try:
        return _checked_driver_class(name, import_class(name, origin), UsageError)
    except UsageError:
        if name.startswith(BINDING_PREFIX) and not Path("go.py").exists():  # a user's module may have that name
            raise UsageError(f"{name} is a binding of go-ycsb; name its checkout with --go-ycsb DIR") from None
        raise


def choose_driver(database: str, config: Config) -> SelectedDriver:
    """Select the driver for a command's DB argument.

    Raises ``UsageError`` for an unknown name, ``DriverError`` if the driver cannot be imported, and
    ``NotSupportedError`` if no TiKV driver supports the properties.
    """
    if prints_operations(database, config):
        return SelectedDriver(database, _built_in_class(database, _PRINTING_DRIVER))
    if database != DATABASE_TIKV:
        return SelectedDriver(database, driver_class(database))
    name = config.text("tikv.driver")
    if name == "auto":
        return _choose_tikv_driver(TikvSettings.from_config(config))
    return SelectedDriver(name, driver_class(name, config.origin("tikv.driver")))


def database_of(driver: DriverBase | type[DriverBase]) -> Database:
    """Return the database of a driver or of a driver class, without a job's configuration."""
    if isinstance(driver, type):
        return _new_database(SelectedDriver(driver.name, driver))
    return _new_database(SelectedDriver(driver.name, type(driver)), cast("Driver | SyncDriver", driver))


def make_database(name: str, config: Config, driver: DriverBase | None = None) -> Database:
    """Return the database for a job, from its name or an open driver, without connecting.

    Raises the errors of ``choose_driver`` and ``check_given_address_is_used``.
    """
    if driver is None:
        database = _new_database(choose_driver(name, config))
        check_given_address_is_used(name, database, config)
    elif isinstance(driver, Driver | SyncDriver):
        database = database_of(driver)
    else:
        raise DriverError(f"{type(driver).__name__} is neither a Driver nor a SyncDriver")
    database.configure(config)
    return database


def declared_database(name: str, driver: DriverBase | None = None) -> Database:
    """Return the database of an open driver, or else what follows from a database's name.

    For TiKV, that is only ``needs_tikv``, because the properties choose among its drivers.
    """
    if driver is None and name == DATABASE_TIKV:
        return Database(SelectedDriver(name, _AnyTikvDriver))
    return database_of(driver_class(name) if driver is None else driver)


class _AnyTikvDriver(Driver):
    needs_tikv = True


def _new_database(choice: SelectedDriver, driver: Driver | SyncDriver | None = None) -> Database:
    bases = (f"{base.__module__}:{base.__qualname__}" for base in choice.driver_class.__mro__)
    path = next(filter(None, map(_DATABASE_CLASSES.get, bases)), None)
    if path is None and (choice.driver_class if driver is None else driver).needs_tikv:
        path = _TIKV_DATABASE_CLASS
    kind: type[Database] = Database if path is None else pkgutil.resolve_name(path)
    return kind(choice, driver)


def driver_properties(database: str, tikv_driver: str | None = None) -> list[Property]:
    """Return the definitions of a database's driver-specific properties, for ``load_config(extra=…)``. This works
    before any configuration is loaded.

    For TiKV, the result makes each installed driver plugin a valid value of ``tikv.driver``. If ``tikv_driver`` names a
    plugin or a class, its properties are included.

    Raises the same errors as ``driver_class``.
    """
    if database != DATABASE_TIKV:
        return [*driver_specific_properties(driver_class(database)), *_properties_rejected_by_driver(database)]
    others = sorted(_entry_points())
    if tikv_driver and is_class_name(tikv_driver):
        others.append(str(tikv_driver))
    if not others:
        return []
    known = PROPERTY_TABLE["tikv.driver"]
    extra = [dataclasses.replace(known, choices=(*known.choices, *others))]
    origin = tikv_driver.place if isinstance(tikv_driver, Placed) else Origin.PYTHON_ARGUMENT
    return extra + list(driver_class(tikv_driver, origin).properties) if tikv_driver in others else extra


def link_properties(database: str) -> list[Property]:
    """Return the properties that have an effect on a database only through the ``go-ycsb`` link."""
    if database != _YCSB_DUMMY_DATABASE or database in _entry_points():
        return []
    return [dataclasses.replace(PROPERTY_TABLE["verbose"], meaning="Print each operation.", ignored="")]


def prints_operations(database: str, config: Config) -> bool:
    """Return whether the database prints each operation, as go-ycsb's ``basic`` does with ``verbose=true``."""
    return config.as_go_ycsb and bool(link_properties(database)) and config.boolean("verbose")


def driver_specific_properties(driver: DriverBase | type[DriverBase]) -> list[Property]:
    """Return the properties that have an effect only with this driver."""
    database = database_of(driver)
    declared = (driver if isinstance(driver, type) else type(driver)).properties
    can_drop = database.can_manage_tables or database.traits.drops_table_on_open
    if can_drop or any(entry.name == "dropdata" for entry in declared):
        return [*declared]
    reason = "this driver has no catalog to drop tables"
    return [*declared, dataclasses.replace(PROPERTY_TABLE["dropdata"], ignored=reason)]


def credential_files() -> list[tuple[str, Path | str]]:
    """Return a label and path for each credentials file that database clients read by convention."""
    return [file for server in BUILT_IN_DATABASES for file in server.list_credential_files()]


def _properties_rejected_by_driver(database: str) -> list[UnsupportedDriverProperty]:
    if (server := SERVER_DRIVERS.get(database)) is None:
        return []
    others = server.unsupported_property_hints.items()
    return [UnsupportedDriverProperty(f"{server.name}.{name}", Kind.TEXT, None, advice) for name, advice in others]


def _unknown_driver_error(name: str) -> UsageError:
    names = driver_names()
    if name in GO_YCSB_ONLY_DATABASES:
        return NotSupportedError(f"{name} is not built in; {_OTHER_DATABASES_HINT}")
    if path := re.fullmatch(r"(?:[^:@]*/)?([\w-]+)\.py:(\w+)", name):
        return UsageError(f"a driver is named by its module; in the folder of {path[1]}.py, write {path[1]}:{path[2]}")
    if hint := unknown_database_hint(name):
        return UsageError(f'unknown database "{name}"{hint}; {_OTHER_DATABASES_HINT}')
    is_connection_string = "=" in name and " " in name
    if ":" in name or "@" in name or is_connection_string:  # not echoed: it may contain a password
        return UsageError(
            "the database is neither a name nor a URL such as postgres://USER@HOST/DATABASE; for TiKV, write --pd "
            "HOST:PORT; in --vary, put a URL with commas in double quotes"
        )
    if "=" in name:
        shown = mask_secrets(name)  # before the quoting, which can hide a secret from the masks
        return UsageError(f"{shown} is a property, not a database; write {format_command('-p', shown)}")
    available = f"available: {', '.join(names)}; {_OTHER_DATABASES_HINT}"
    return UsageError(f'unknown database "{name}"; {available}{did_you_mean(name, names)}')


def _choose_tikv_driver(tikv: TikvSettings) -> SelectedDriver:
    """Select the fastest driver that can be imported and supports the settings."""
    skip_reasons: list[str] = []
    refused = False
    for name in _TIKV_DRIVERS[tikv.type]:
        try:
            driver: Any = driver_class(name)  # a TikvDriver
        except DriverError as error:
            skip_reasons.append(str(error))
            continue
        refusals = driver.refusals(tikv)
        if not refusals:
            return SelectedDriver(name, driver, "; ".join(dict.fromkeys(skip_reasons)), tikv)
        refused = True
        skip_reasons += [f"{prop}: {why}" for prop, why in refusals.items()]
    message = f"no TiKV driver can be used: {'; '.join(dict.fromkeys(skip_reasons))}"
    raise NotSupportedError(message) if refused else DriverError(message)


def _entry_points() -> dict[str, list[importlib.metadata.EntryPoint]]:
    """Return the third-party entry points by name. Several packages may declare the same name."""
    return _entry_points_in(tuple((folder, _mtime_ns(folder)) for folder in sys.path))


def _mtime_ns(folder: str) -> int:
    try:
        return Path(folder).stat().st_mtime_ns
    except OSError:
        return 0


@lru_cache(maxsize=1)
def _entry_points_in(_folders: object) -> dict[str, list[importlib.metadata.EntryPoint]]:
    """Search the installed packages for drivers. The search reads a file of each package, so it is repeated only if a
    folder of packages has changed."""
    entries: dict[str, list[importlib.metadata.EntryPoint]] = {}
    for entry in importlib.metadata.entry_points(group=ENTRY_POINT_GROUP):
        if entry.name not in (*_BUILT_IN_DRIVERS, DATABASE_TIKV):
            entries.setdefault(entry.name, []).append(entry)
    return entries


def _built_in_class(name: str, import_path: str) -> type[DriverBase]:
    module, _, attribute = import_path.partition(":")
    return _load_driver_class(name, "ycsbpy", lambda: getattr(importlib.import_module(module), attribute))


def _package_of(entry: importlib.metadata.EntryPoint) -> str:
    return f"{entry.dist.name} {entry.dist.version}" if entry.dist is not None else entry.value


def _load_driver_class(name: str, package: str, load: Callable[[], object]) -> type[DriverBase]:
    try:
        loaded = load()
    except Exception as error:
        reason = " ".join(str(error).split())
        if not isinstance(error, ImportError):  # the text of a KeyError is only the key
            reason = f"{type(error).__name__}: {reason}"
        raise DriverError(f'driver "{name}" of {package} cannot be imported: {reason}') from error
    return _checked_driver_class(f'driver "{name}" of {package}', loaded, DriverError)


def _checked_driver_class(label: str, loaded: object, error_type: type[Exception]) -> type[DriverBase]:
    if not isinstance(loaded, type) or not issubclass(loaded, (Driver, SyncDriver)):
        raise error_type(f"{label} is not a subclass of Driver or SyncDriver")
    if missing := sorted(loaded.__abstractmethods__):
        raise error_type(f"{label} does not define {', '.join(missing)}")
    if issubclass(loaded, SyncDriver) and inspect.iscoroutinefunction(loaded.read):
        raise error_type(f"{label} has coroutines, so it must subclass Driver instead of SyncDriver")
    declared: object = loaded.properties
    if not isinstance(declared, Iterable) or not all(isinstance(entry, Property) for entry in declared):
        raise error_type(f"{label} must declare its properties as a list of Property objects")
    return loaded


def own_diagnosis_for(recorded: Diagnosis) -> Callable[..., Diagnosis] | None:
    """Return the function that diagnoses a phase on TiKV or TiDB, or ``None`` if the general rules are enough.

    The recorded metrics decide, because the driver that a saved report names may not be installed.
    """
    counters = get_server_counters(recorded)
    if counters is not None and not (counters.is_tidb or recorded.stores):
        return None
    diagnose: Callable[..., Diagnosis] = pkgutil.resolve_name(_TIKV_DIAGNOSIS if counters is None else _TIDB_DIAGNOSIS)
    return diagnose
