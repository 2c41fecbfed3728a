"""Reads the configuration of a command line that has Java YCSB's flags or properties.

A property is translated only if no driver, plugin or scenario takes it. So the configuration is read twice: first to
learn which of Java's properties are left over, and then with their translations.
"""

from __future__ import annotations

import os
from dataclasses import dataclass, fields, replace
from typing import TYPE_CHECKING, NamedTuple

import click

from ycsbpy.cli.flags.options import BenchArguments
from ycsbpy.cli.java import is_java_link, jdbc, mongodb, redis
from ycsbpy.cli.java.flags import DATABASE_KEY
from ycsbpy.cli.java.translation import Translation
from ycsbpy.config import Placed, written_value
from ycsbpy.config.builtin_workloads import is_scenario_script
from ycsbpy.config.property_class import ENDLESS
from ycsbpy.config.values import printable
from ycsbpy.config.variable_expansion import find_references
from ycsbpy.drivers.registry import driver_class, driver_names
from ycsbpy.errors import NotSupportedError
from ycsbpy.workload.registry import ConfigWithWorkload

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.config import Config

BASIC_DRIVER = "ycsbpy.cli.java.basic:BasicDriver"
_LINK_ORIGIN = "started as ycsb"
_LINK_DEFAULTS = {"measurement.interval": "op", "insertfrom": "recordcount", "hdrhistogram.unit": "us"}


class _Binding(NamedTuple):
    properties: tuple[str, ...]
    translate: Callable[[Translation], None]


_NO_BINDING = _Binding((), lambda _: None)
_BINDINGS = {
    "jdbc": _Binding(jdbc.JDBC_PROPERTIES, jdbc.translate_jdbc),
    "mongodb": _Binding(mongodb.MONGODB_PROPERTIES, mongodb.translate_mongodb),
    "redis": _Binding(redis.REDIS_PROPERTIES, redis.translate_redis),
}


@dataclass(frozen=True, kw_only=True)
class JavaArguments(BenchArguments):
    """The arguments of a command line of Java YCSB. ``binding`` is Java's name of the database; empty for a plugin."""

    command: str
    binding: str
    is_link: bool

    def config(self, tolerates: Callable[[str], bool] | None = None) -> Config:
        binding = _BINDINGS.get(self.binding, _NO_BINDING)
        spellings = {name.lower(): name for name in binding.properties}

        def is_tolerated(name: str) -> bool:
            return name in spellings or (tolerates is not None and tolerates(name))

        plain = BenchArguments.config(self, is_tolerated)
        left_over = self.java_property_names(plain)
        given = {spellings[name.lower()]: text for name in left_over if (text := self.written(name)) is not None}
        translation = Translation(self.command, plain, given, self.written, self.is_link)
        for name in sorted(left_over):
            if any(self._is_unset(variable) for variable in find_references(plain.unknown[name])):
                translation.warnings.append(f"{printable(name)}: a ${{…}} in it is not set, so it is empty")
        binding.translate(translation)
        if self.is_link:
            self._add_link_defaults(translation)
        if translation.refusals:
            raise NotSupportedError("; ".join(translation.refusals))
        config = BenchArguments.config(replace(self, flags=self.flags | translation.values), is_tolerated)
        return replace(config, warnings=(*config.warnings, *dict.fromkeys(translation.warnings)))

    def java_property_names(self, config: Config) -> set[str]:
        """Return the names, as written, of the binding's properties that ycsbpy does not otherwise know."""
        return set(filter(self._is_java_property, config.unknown))

    def _is_java_property(self, name: str) -> bool:
        return name.lower() in map(str.lower, _BINDINGS.get(self.binding, _NO_BINDING).properties)

    def written(self, name: str) -> Placed | None:
        """Return a property's text from the command line or a ``-P`` file. Java's may also be the user's defaults."""
        files = [file for file in self.property_files if not is_scenario_script(file)]
        user_file = self.user_defaults_file if self._is_java_property(name) else None
        text = written_value(name, files, self.properties, self.flags, user_file)
        return text if isinstance(text, Placed) else None

    def _is_unset(self, variable: str) -> bool:
        return variable not in os.environ and self.written(variable) is None

    def _add_link_defaults(self, translation: Translation) -> None:
        config, defaults = translation.config, dict(_LINK_DEFAULTS)
        if self.command == "run" and _is_endless_in_java(config):
            translation.values["maxexecutiontime"] = Placed(ENDLESS, _LINK_ORIGIN)
        if self.command not in ("load", "run") or isinstance(config, ConfigWithWorkload):  # Java has no scenarios
            return
        if not self.force_human_readable and not config.was_set("outputstyle"):
            defaults["exporter"] = "text"
        if "status.interval" not in self.flags:
            defaults["status"] = "false"
        for name, text in defaults.items():
            if not config.was_set(name):
                translation.values[name] = Placed(text, _LINK_ORIGIN)
        if config.text("measurementtype").endswith("raw"):
            translation.warnings.append("measurementtype: the raw lines and their summary are not in Java's format")


def _is_endless_in_java(config: Config) -> bool:
    """Return whether a run has a workload, but nothing that ends it."""
    if click.get_current_context().params.get("during"):
        return False
    has_end = any(config.value(name) for name in ("operationcount", "maxexecutiontime", "stages"))
    return not has_end and (config.was_set("operationcount") or config.was_set("workload"))


def to_java_arguments(arguments: BenchArguments) -> JavaArguments:
    """Return arguments whose database is one of ycsbpy's, and whose ``config`` translates. Raises ``UsageError``."""
    context, is_link = click.get_current_context(), is_java_link()
    name = context.meta.get(DATABASE_KEY, arguments.database)
    values = {field.name: getattr(arguments, field.name) for field in fields(arguments)}
    values |= {"database": name, "allow_unknown_properties": arguments.allow_unknown_properties or is_link}
    values["_is_load_through_link"] |= is_link and context.command.name == "load"
    binding = "" if _is_plugin(name) else name
    java = JavaArguments(**values, command=context.command.name or "", binding=binding, is_link=is_link)
    if binding == "jdbc":
        return replace(java, database=jdbc.database_of_jdbc_url(java.written("db.url")))
    return replace(java, database=BASIC_DRIVER) if binding == "basic" and is_link else java


def _is_plugin(name: str) -> bool:
    """Return whether a plugin has taken the name of a binding. It then keeps its properties."""
    if name in ("jdbc", "basic"):
        return name in driver_names()
    return name in _BINDINGS and not driver_class(name).__module__.startswith("ycsbpy.databases.")
