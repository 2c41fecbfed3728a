"""Finds the workload that the ``workload`` property names. The value is one of:

- ``core``, or the Java class name of YCSB's CoreWorkload
- ``closedeconomy``
- the name of a plugin in the entry point group ``ycsbpy.workloads``
- ``module:Class``
"""

from __future__ import annotations

import traceback
from abc import ABC, abstractmethod
from dataclasses import dataclass, field, replace
from importlib import import_module
from importlib.metadata import entry_points
from inspect import getattr_static
from typing import TYPE_CHECKING

from ycsbpy.config import PROPERTY_TABLE, Config, Placed, Property
from ycsbpy.config.property_class import Role
from ycsbpy.config.settings import WorkloadSettings
from ycsbpy.config.user_code import format_error_with_location, hint_if_shadowed, import_path_for
from ycsbpy.errors import UsageError, YcsbpyError, did_you_mean, format_assignment
from ycsbpy.garbage import restore_gc_for_user_code
from ycsbpy.wording import format_command
from ycsbpy.workload.base import Fields, Workload
from ycsbpy.workload.table_override import instantiate_workload
from ycsbpy.workload.user_errors import check_draw_method, locate_workload_errors

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping, Sequence

    from ycsbpy.config import Command

CORE_WORKLOAD_NAMES = ("core", "site.ycsb.workloads.CoreWorkload", "com.yahoo.ycsb.workloads.CoreWorkload")
BANK_TRANSFER_WORKLOAD_NAME = "closedeconomy"
ENTRY_POINT_GROUP = "ycsbpy.workloads"


class ConfigWithWorkload(Config, ABC):
    """A configuration that holds the workload's code, such as a user's script, along with the settings."""

    @abstractmethod
    def make_workload(self, seed: int) -> Workload: ...

    @abstractmethod
    def params_affecting_loaded_data(self) -> Sequence[str]:
        """Return the workload's parameters that determine what a load writes."""

    @abstractmethod
    def schema_only_setting_names(self) -> Sequence[str]:
        """Return the workload's parameters that affect only the schema, and not the records."""

    @abstractmethod
    def defaults_for_legacy_metadata(self) -> Mapping[str, str]:
        """Return fallback values for newer parameters, which are missing from the metadata of tables loaded by older
        ycsbpy versions."""

    @abstractmethod
    def params_selecting_data_subset(self) -> Collection[str]:
        """Return the workload's parameters that may be lower in a run than in the load, such as a number of
        warehouses."""

    @abstractmethod
    def check_drop_allowed(self) -> None:
        """Raise ``UsageError`` if the configured tables must not be dropped, for example because another tool created
        them."""

    @abstractmethod
    def list_load_and_unused_params(self) -> Mapping[str, list[str]]:
        """Classify the workload's parameters, so that reports can show which runs are comparable.

        The key ``load_parameters`` lists those that determine the loaded records, and ``unused_parameters`` those that
        cannot affect this run.
        """

    @abstractmethod
    def with_load_or_run_defaults(self, command: Command) -> Config:
        """Return the configuration with the defaults for ``load`` or ``run`` applied."""


@dataclass(frozen=True, kw_only=True)
class ConfigWithWorkloadClass(Config):
    """A configuration whose ``Workload`` class comes from a file or a program, and cannot be imported by name."""

    find_workload_class: Callable[[], type[Workload]] = field(compare=False)


def workload_names() -> list[str]:
    """Return the values accepted by the ``workload`` property, excluding YCSB's Java class names."""
    return ["core", BANK_TRANSFER_WORKLOAD_NAME, *sorted(point.name for point in entry_points(group=ENTRY_POINT_GROUP))]


def declared_fields(workload: Workload) -> Fields | None:
    """Return the ``Fields`` that a workload declares. Raises ``UsageError`` if the attribute has other content."""
    declared = getattr(workload, "fields", None)
    if declared is None or isinstance(declared, Fields):
        return declared
    raise UsageError(
        f"{type(workload).__name__}.fields is a {type(declared).__name__}; "
        'write fields = ycsbpy.Fields("a", "b"), or rename the attribute if it is not about columns'
    )


def settings_of(workload: Workload) -> WorkloadSettings | None:
    """Return the settings of a ``CoreWorkload``, or of a class that wraps one and has its ``settings``."""
    settings = getattr(workload, "settings", None)
    return settings if isinstance(settings, WorkloadSettings) else None


def find_user_workload_class(config: Config) -> type[Workload] | None:
    """Return the user's class that the configuration names, or ``None`` for a built-in workload or a scenario.

    Raises ``UsageError`` if it cannot be imported.
    """
    if isinstance(config, ConfigWithWorkloadClass):
        return config.find_workload_class()
    name = config.text("workload")
    if isinstance(config, ConfigWithWorkload) or name in (BANK_TRANSFER_WORKLOAD_NAME, *CORE_WORKLOAD_NAMES):
        return None
    return _import_workload_class(name, config.origin("workload"))


def properties_of_workload(workload_class: type[Workload]) -> list[Property]:
    """Return the properties that a class declares. An attribute ``properties`` with other content is its own matter."""
    declared = getattr_static(workload_class, "properties", ())
    if not isinstance(declared, list | tuple) or not all(isinstance(entry, Property) for entry in declared):
        return []
    return [replace(entry, _role=Role.RECORDS) for entry in declared if entry != PROPERTY_TABLE.get(entry.name)]


def properties_of_named_workload(name: str | None) -> list[Property]:
    """Return the properties of the class that a ``Placed`` value of ``workload`` names. Raises ``UsageError``."""
    if not isinstance(name, Placed) or name in ("", BANK_TRANSFER_WORKLOAD_NAME, *CORE_WORKLOAD_NAMES):
        return []
    return properties_of_workload(_import_workload_class(name, name.place))


def workload_property_names(config: Config) -> list[str]:
    """Return the properties of a ``Workload`` class that may change its records and operations."""
    declared = (entry for name, entry in config.properties.items() if name not in PROPERTY_TABLE)
    return [entry.name for entry in declared if entry._role is Role.RECORDS and entry.affects_result]  # noqa: SLF001  ours


def make_workload(config: Config, seed: int) -> Workload:
    """Create the workload that the configuration names. Raises ``UsageError`` if it does not exist or cannot be
    imported."""
    if isinstance(config, ConfigWithWorkload):
        return config.make_workload(seed)
    name = config.text("workload")
    if name in CORE_WORKLOAD_NAMES:
        from ycsbpy.workload.core import CoreWorkload

        return CoreWorkload.from_config(config, seed)
    if name == BANK_TRANSFER_WORKLOAD_NAME:
        from ycsbpy.workload.closed_economy import BankTransferWorkload

        return BankTransferWorkload.from_config(config, seed)
    workload_class = find_user_workload_class(config)
    assert workload_class is not None
    with locate_workload_errors():
        try:
            workload = instantiate_workload(workload_class, config, seed)
        except TypeError:
            check_draw_method(workload_class)  # only now, because an abstract class's from_config may choose a subclass
            raise
    check_draw_method(type(workload))
    return workload


def _import_workload_class(name: str, origin: str) -> type[Workload]:
    setting = format_assignment("workload", name, origin)
    if name.endswith(".py"):
        command = format_command("ycsbpy", "run", name)
        raise UsageError(f"{setting} names a scenario, which is no property; write {command}")
    restore_gc_for_user_code()
    workload: object
    hint = ""
    try:
        if ":" in name:
            module_name, _, attribute = name.partition(":")
            with import_path_for(origin):
                module = import_module(module_name)
            hint = hint_if_shadowed(module)
            workload = getattr(module, attribute)
        else:
            points = [point for point in entry_points(group=ENTRY_POINT_GROUP) if point.name == name]
            if not points:
                raise UsageError(f"{setting} is an unknown workload{did_you_mean(name, workload_names())}")
            workload = points[0].load()
    except (ImportError, AttributeError) as error:
        raise UsageError(f"{setting} could not be imported: {error}{hint}") from error
    except YcsbpyError:
        raise
    except Exception as error:  # a bug in the user's module
        files = (frame.filename for frame in traceback.extract_tb(error.__traceback__) if frame.name == "<module>")
        raise UsageError(format_error_with_location(error, next(files, name))) from error
    if not (isinstance(workload, type) and issubclass(workload, Workload)):
        raise UsageError(f"{setting} is not a subclass of ycsbpy.Workload{hint}")
    return workload
