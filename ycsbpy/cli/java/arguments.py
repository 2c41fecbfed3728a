"""Reads the configuration of a command line that may have Java YCSB's properties.

A property is translated only if nothing else takes it: no driver, plugin, scenario or ``${name}``. So the configuration
is read twice: first to learn which of Java's properties are left over, and then with their translations.
"""

from __future__ import annotations

from dataclasses import dataclass, fields, replace
from typing import TYPE_CHECKING, NamedTuple

import click

from ycsbpy.cli.flags.options import BenchArguments
from ycsbpy.cli.java import bindings, is_java_link, jdbc
from ycsbpy.cli.java.flags import DATABASE_KEY
from ycsbpy.cli.java.translation import Translation
from ycsbpy.config import Placed, written_value
from ycsbpy.config.builtin_workloads import is_scenario_script
from ycsbpy.drivers.registry import driver_class, driver_names
from ycsbpy.errors import NotSupportedError

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.config import Config

__all__ = ["BASIC_DRIVER", "JavaArguments", "to_java_arguments"]

BASIC_DRIVER = "ycsbpy.cli.java.basic:BasicDriver"
_LINK_ORIGIN = "started as ycsb"
_LINK_DEFAULTS = {"measurement.interval": "op", "insertfrom": "recordcount", "hdrhistogram.unit": "us"}


class _Binding(NamedTuple):
    properties: tuple[str, ...]
    translate: Callable[[Translation], None]


_NO_BINDING = _Binding((), lambda _: None)
_BINDINGS = {
    "jdbc": _Binding(jdbc.JDBC_PROPERTIES, jdbc.translate_jdbc),
    "mongodb": _Binding(bindings.MONGODB_PROPERTIES, bindings.translate_mongodb),
    "redis": _Binding(bindings.REDIS_PROPERTIES, bindings.translate_redis),
}


@dataclass(frozen=True, kw_only=True)
class JavaArguments(BenchArguments):
    """The arguments of a command whose properties may be Java's.

    - ``binding``: Java's name of the database, or empty if its properties are not translated.
    - ``is_java``: whether the command line is known to be Java's, even if it has none of Java's properties.
    """

    command: str
    binding: str
    is_java: bool
    is_link: bool

    def config(self, tolerates: Callable[[str], bool] | None = None) -> Config:
        binding = _BINDINGS.get(self.binding, _NO_BINDING)
        spellings = {name.lower(): name for name in binding.properties}

        def is_tolerated(name: str) -> bool:
            return name in spellings or (tolerates is not None and tolerates(name))

        plain = BenchArguments.config(self, is_tolerated)
        left_over = self.java_property_names(plain)
        if not self.is_java and plain.secret_names().isdisjoint(left_over):  # it has the unknown ones that nothing uses
            return plain
        given = {spellings[name.lower()]: text for name in left_over if (text := self.written(name)) is not None}
        translation = Translation(self.command, plain, given, self.written, self.is_link)
        binding.translate(translation)
        if self.is_link:
            self._add_link_defaults(translation)
        if translation.refusals:
            raise NotSupportedError(f"not supported: {'; '.join(translation.refusals)}")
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

    def _add_link_defaults(self, translation: Translation) -> None:
        config, defaults = translation.config, dict(_LINK_DEFAULTS)
        if not self.force_human_readable and not config.was_set("outputstyle"):
            defaults["exporter"] = "text"
        if "status.interval" not in self.flags:
            defaults["status"] = "false"
        for name, text in defaults.items():
            if not config.was_set(name) and self.command in ("load", "run"):
                translation.values[name] = Placed(text, _LINK_ORIGIN)
        if config.text("measurementtype").endswith("raw"):
            translation.warnings.append("measurementtype: the raw lines and their summary are not in Java's format")


def to_java_arguments(arguments: BenchArguments, *, is_java: bool) -> JavaArguments:
    """Return arguments whose database is one of ycsbpy's, and whose ``config`` translates. Raises ``UsageError``."""
    context, is_link = click.get_current_context(), is_java_link()
    name = context.meta.get(DATABASE_KEY, arguments.database)
    values = {field.name: getattr(arguments, field.name) for field in fields(arguments)}
    values |= {"database": name, "allow_unknown_properties": arguments.allow_unknown_properties or is_link}
    binding = "" if _is_plugin(name) else name
    java = JavaArguments(
        **values, command=context.command.name or "", binding=binding, is_java=is_java, is_link=is_link
    )
    if binding == "jdbc":
        return replace(java, database=jdbc.database_of_jdbc_url(java.written("db.url")))
    return replace(java, database=BASIC_DRIVER) if binding == "basic" and is_link else java


def _is_plugin(name: str) -> bool:
    """Return whether a plugin has taken the name of a binding. It then keeps its properties."""
    if name in ("jdbc", "basic"):
        return name in driver_names()
    return name in _BINDINGS and not driver_class(name).__module__.startswith("ycsbpy.databases.")
