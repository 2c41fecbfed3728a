"""The configuration: every property with its typed value and its origin.

Values come from the user's default properties file, then from ``-P`` files in order, then from ``-p name=value``, then
from flags. Later values override earlier ones. A ``Config`` is immutable. It records where each value was set, for
error messages, and holds the warnings for the command line. Checks that involve several properties are in ``settings``.
"""

from __future__ import annotations

import copy
import dataclasses
import enum
import os
import stat
from collections import ChainMap
from datetime import timedelta
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple, Self

from ycsbpy.config import go_ycsb
from ycsbpy.config.builtin_workloads import (
    OLTP_TEST_BY_SYSBENCH_NAME,
    builtin_scenario_paths,
    builtin_workload_names,
    find_builtin_workload,
    is_scenario_script,
)
from ycsbpy.config.input_files import path_for_display
from ycsbpy.config.masking import (
    MASK,
    is_secret,
    mask_unless_property_name,
    masked,
    register_secrets,
    resembles_secret_name,
    sanitize_for_output,
)
from ycsbpy.config.no_effect_warnings import no_effect_warning
from ycsbpy.config.origins import (
    ConfigFileLocation,
    EnvironmentVariable,
    Origin,
    builtin_workload_name_of,
    is_setting_source_one_of,
)
from ycsbpy.config.properties import MAX_RECORDS_OR_OPERATIONS, PROPERTY_TABLE, find_property
from ycsbpy.config.properties_file import read_properties
from ycsbpy.config.property_class import AUTO_CLIENTS, ENDLESS, Property
from ycsbpy.config.property_hints import UnsupportedDriverProperty, hint_for_misspelt_kwarg, hint_for_property
from ycsbpy.config.values import AllowedErrors, Kind, MeasurementInterval, Value, format_value, printable
from ycsbpy.config.variable_expansion import deferred_variables, expand_references, find_references, substitute
from ycsbpy.errors import DriverError, NotSupportedError, PropertyError, UsageError, did_you_mean, format_assignment
from ycsbpy.flag import keyword_of

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence


_CLIENTS_ASSUMED_FOR_AUTO = 64
"""Stands in for ``threadcount=auto`` where it only sizes something, such as a pool."""
_ADVICE_BY_FILE_EXTENSION = {
    ".js": "docs/guide/scenarios.md shows how to write a scenario in Python",
    ".lua": "write a test's name, such as oltp_read_write, or see docs/coming-from/sysbench.md to translate a script",
    ".jsonl": "ycsbpy replay runs a trace",
}
"""Advice for files that users mistakenly pass to ``-P``, by file extension."""
_MAX_WARNINGS = 20
_MAX_SHOWN_VALUE_LENGTH = 120


class Rank(enum.IntEnum):
    """The precedence of a value's source. A higher rank overrides a lower one."""

    DEFAULT = 0
    USER = 1  # the user's default properties file
    FILE = 2
    OPTION = 3  # -p, or an argument of the library
    FLAG = 4


class Placed(str):
    """A string value tagged with its origin (``place``), such as an environment variable, for error messages."""

    __slots__ = ("place",)
    place: str

    def __new__(cls, text: str, place: str) -> Self:
        made = super().__new__(cls, text)
        made.place = place
        return made


@dataclasses.dataclass(frozen=True, slots=True)
class Setting:
    """A property's value and its source.

    ``where`` is ``file:line``, ``-p``, a flag, or ``default``. ``rank`` is the precedence of that source.
    """

    value: Value | None
    where: str
    rank: Rank
    _is_derived: bool = dataclasses.field(default=False, compare=False, repr=False, kw_only=True)
    """Whether the program set the value through ``with_value``, rather than the user."""
    _template: str = dataclasses.field(default="", compare=False, repr=False, kw_only=True)
    """The text as it was written, if it refers to a deferred variable. Reports show this instead of the value."""


@dataclasses.dataclass(frozen=True, slots=True)
class _RawSetting:
    """A property as the user wrote it, before parsing."""

    name: str
    text: str
    origin: str
    precedence: Rank


@dataclasses.dataclass(frozen=True, slots=True)
class Config:
    """The values of all properties. Create one with ``load_config`` or ``make_config``.

    The typed getters raise ``KeyError`` for an unknown property and ``TypeError`` for a property of another kind or
    without a value. Both are programming errors, not user errors.
    """

    properties: Mapping[str, Property]
    """All known properties by name, including those of the driver."""
    settings: Mapping[str, Setting]
    warnings: tuple[str, ...] = ()
    """Warnings about values that have no effect, and about unknown properties in lenient mode."""
    unknown: Mapping[str, str] = dataclasses.field(default_factory=dict, repr=False)
    """The unknown properties that were tolerated, with their unparsed values."""
    as_go_ycsb: bool = False
    """Whether go-ycsb compatibility mode is on, because the program was started through a link named ``go-ycsb``."""
    is_through_link: bool = dataclasses.field(default=False, kw_only=True)
    """Whether the program was started through a link named ``go-ycsb`` or ``ycsb``."""
    files: tuple[str, ...] = dataclasses.field(default=(), compare=False, repr=False, kw_only=True)
    """The files from which the configuration was read."""
    unknown_options: tuple[str, ...] = dataclasses.field(default=(), compare=False, repr=False, kw_only=True)
    """The names in ``unknown`` that come from the command line or the call, and not from a file."""
    given_names: tuple[str, ...] = dataclasses.field(default=(), compare=False, repr=False, kw_only=True)
    """The properties that the command line, the call or their files set, and not the user's defaults or environment.

    Those that only serve as a ``${name}``, or another variant of a sweep, are left out.
    """
    _unused: frozenset[str] = dataclasses.field(default=frozenset(), compare=False, repr=False, kw_only=True)
    """The names of probably misspelt properties: ycsbpy does not define them, and no value uses them as ``${name}``."""
    _written: Mapping[str, str] = dataclasses.field(default_factory=dict, compare=False, repr=False, kw_only=True)
    """The text of each property that was set, by its name as spelt. It is not masked."""

    def value(self, name: str) -> Value | None:
        """Return the value of a property, or None if it is unset."""
        return self.settings[name].value

    def integer(self, name: str) -> int:
        """Return the value of an integer property."""
        value = self.value(name)
        if value == AUTO_CLIENTS and name == "threadcount":
            return _CLIENTS_ASSUMED_FOR_AUTO
        if type(value) is not int:
            raise _wrong_type_error(name, value, "a whole number")
        return value

    def optional_integer(self, name: str) -> int | None:
        """Return the value of an integer property, or None if it is unset."""
        return None if self.value(name) is None else self.integer(name)

    def number(self, name: str) -> float:
        """Return the value of a numeric property as a float."""
        value = self.value(name)
        if value == ENDLESS and name == "maxexecutiontime":
            return 0.0  # no limit
        if type(value) is not int and type(value) is not float:
            raise _wrong_type_error(name, value, "a number")
        return float(value)

    def boolean(self, name: str) -> bool:
        """Return the value of a property that is true or false."""
        value = self.value(name)
        if not isinstance(value, bool):
            raise _wrong_type_error(name, value, "true or false")
        return value

    def text(self, name: str) -> str:
        """Return the value of a text, choice or path property."""
        value = self.value(name)
        if not isinstance(value, str):
            raise _wrong_type_error(name, value, "a string")
        return value

    def items(self, name: str) -> tuple[str, ...]:
        """Return the items of a list property, or an empty tuple if it is unset."""
        value = self.value(name)
        if value is None and self.properties[name].kind is Kind.LIST:
            return ()
        if not isinstance(value, tuple):
            raise _wrong_type_error(name, value, "a list")
        return value

    def interval(self, name: str = "measurement.interval") -> MeasurementInterval:
        """Return the parsed value of ``measurement.interval``."""
        value = self.value(name)
        if not isinstance(value, MeasurementInterval):
            raise _wrong_type_error(name, value, "an interval")
        return value

    def allowed_errors(self, name: str = "allowerrors") -> AllowedErrors:
        """Return the value of a property that limits errors, as a count or a percentage."""
        value = self.value(name)
        if not isinstance(value, AllowedErrors):
            raise _wrong_type_error(name, value, "a number of errors")
        return value

    def origin(self, name: str) -> str:
        """Return where a property was set: ``file:line``, ``-p``, a flag, or ``default``."""
        return self.settings[name].where

    def rank(self, name: str) -> Rank:
        """Return the precedence of the source that set a property, such as a file or a flag."""
        return self.settings[name].rank

    def was_set(self, name: str) -> bool:
        """Return whether the user set the property, even to its default."""
        return self.rank(name) is not Rank.DEFAULT

    def is_example(self, name: str) -> bool:
        """Return whether the property was set by a built-in workload file.

        The counts in those files, such as 1,000 records, are only examples, and not the user's choice.
        """
        return self.rank(name) is Rank.FILE and bool(builtin_workload_name_of(self.origin(name)))

    def _total_records_to_load(self) -> int:
        """Return the number of records in the fully loaded table, even if this command loads only a range of them."""
        return self.integer("recordcount")

    def _format_record_number(self, number: int) -> str:
        """Format a position in the load for messages, such as ``record 1,000``."""
        return f"record {number:,}"

    def is_default(self, name: str) -> bool:
        """Return whether a property has its default value."""
        return self.value(name) == self.properties[name].default_value

    def error(self, name: str, reason: str) -> PropertyError:
        """Create an error about the property `name`, which begins with the setting as the user wrote it."""
        error = PropertyError(name, sanitize_for_output(reason), self.origin(name) if self.was_set(name) else "")
        if not self.was_set(name) and not self.value(name):
            return error
        return _head_by_setting(error, self.properties[name], self._as_shown(name))

    def _as_shown(self, name: str) -> _RawSetting:
        """Return a property as the user wrote it, with its secrets masked."""
        return _RawSetting(name, self._text_as_written(name), self.origin(name), self.rank(name))

    def _format_setting(self, name: str) -> str:
        return _format_setting(self.properties[name], self._as_shown(name))

    def non_default(self) -> dict[str, str]:
        """Return the properties that differ from their defaults, as display text. Ignored properties are excluded."""
        names = (name for name, entry in self.properties.items() if not entry.ignored and not self.is_default(name))
        return {name: self._display_value(name) for name in names}

    def everything(self) -> dict[str, str]:
        """Return all properties as display text. Ignored properties are excluded, and unset ones are empty.

        Secrets are masked, because the result is printed and written to reports. Use ``value`` for comparisons.
        """
        return {name: self._display_value(name) for name, entry in self.properties.items() if not entry.ignored}

    def _as_written(self) -> dict[str, str]:
        """Return each property that was set as it was written, even if it is ignored or unknown. Secrets are masked."""
        secrets = {name.lower() for name, entry in self.properties.items() if entry.secret}
        for name in self.unknown:  # it may be misspelt, or a part of a secret
            if resembles_secret_name(name) or name.partition(".")[0] not in go_ycsb.NON_TIKV_PROPERTY_PREFIXES:
                secrets.add(name.lower())
        return {name: MASK if name.lower() in secrets else masked(name, text) for name, text in self._written.items()}

    def secret_names(self) -> set[str]:
        """Return the names of secret properties, and of unknown properties, which may be misspelt secrets."""
        return {name for name, entry in self.properties.items() if entry.secret} | self._unused

    def _display_value(self, name: str) -> str:
        value = self.value(name)
        text = self.settings[name]._template or ("" if value is None else format_value(value))  # noqa: SLF001  this module
        return MASK if text and self.properties[name].secret else masked(name, text)

    def _text_as_written(self, name: str) -> str:
        """Return a property's value in the user's spelling, such as ``1m`` for 60 seconds. Secrets are masked."""
        is_users = self.was_set(name) and not self.settings[name]._is_derived  # noqa: SLF001  this module
        return (is_users and self._as_written().get(name)) or self._display_value(name)

    def _templates(self) -> dict[str, str]:
        """Return the written text of each property that refers to a deferred variable. Secrets are not masked."""
        return {name: text for name, setting in self.settings.items() if (text := setting._template)}  # noqa: SLF001

    def _with_variables(self, values: Mapping[str, str]) -> Config:
        """Return a copy in which the deferred variables have these values."""
        changed = {}
        for name, template in self._templates().items():
            written = _RawSetting(name, substitute(template, values), self.origin(name), self.rank(name))
            value = _parse_and_validate(self.properties[name], written).value
            changed[name] = dataclasses.replace(self.settings[name], value=value)
        return self._with_settings(changed)

    def with_warning(self, text: str) -> Config:
        """Return a copy with one more warning."""
        return dataclasses.replace(self, warnings=(*self.warnings, text))

    def with_value(self, name: str, text: str, where: str) -> Config:
        """Return a copy with `name` set to `text`. `where` describes the source. Raises the same errors as
        ``load_config``."""
        register_secrets(name, text, secret=self.properties[name].secret)
        setting = _parse_and_validate(self.properties[name], _RawSetting(name, text, where, Rank.FLAG))
        return self._with_settings({name: dataclasses.replace(setting, _is_derived=True)})

    def without(self, *names: str) -> Config:
        """Return a copy in which these properties are not set."""
        return self._with_settings({name: _default_setting(self.properties[name]) for name in names})

    def _with_settings(self, changed: dict[str, Setting]) -> Config:
        if isinstance(self.settings, dict):
            return dataclasses.replace(self, settings=self.settings | changed)
        # A job tracks which settings its driver reads. Copying the settings would count as reading all of them.
        return dataclasses.replace(self, settings=ChainMap(changed, self.settings))  # type: ignore[arg-type]


class ServerHostProperty(Property):
    """A host property whose default can come from the database client's environment variables or option files.

    If a connection URL omits the host, the property stays unset, so that such a default applies.
    """

    def apply_client_defaults(self, config: Config, *, is_url: bool) -> Config:
        """Fill in unset connection properties from the environment and option files. Raises ``UsageError``."""
        raise NotImplementedError


def load_config(
    files: Sequence[str] = (),
    overrides: Sequence[str] = (),
    flags: Mapping[str, str] | None = None,
    *,
    arguments: Mapping[str, object] | None = None,
    user_file: Path | None = None,
    lenient: bool = False,
    extra: Sequence[Property] = (),
    as_go_ycsb: bool = False,
) -> Config:
    """Build the configuration of a command from property files, overrides and flags.

    - `files`, `overrides`: the arguments of ``-P``, and those of ``-p`` (``name=value``).
    - `flags`: the values of other flags, keyed by the property that each sets.
    - `arguments`: Python values with the same precedence as `overrides`. ``None`` sets nothing.
    - `user_file`: the user's defaults, which have the lowest precedence.
    - `lenient`: warn about unknown properties instead of failing.
    - `extra`: the database driver's property definitions. They may also extend the allowed values of ``tikv.driver``.
    - `as_go_ycsb`: default to go-ycsb's key format, output format and workload values.

    ``Placed`` is a string subclass that carries a value's source. If you pass ``Placed("8", "MY_ENV_VAR")`` instead of
    ``"8"``, errors about that value mention ``MY_ENV_VAR``.

    Raises ``UsageError`` (or its subclasses ``PropertyError`` and ``NotSupportedError``) for the first invalid input.
    Raises ``DriverError`` if `extra` conflicts with known properties.
    """
    return read_config(
        files,
        overrides,
        flags,
        arguments=arguments,
        user_file=user_file,
        lenient=lenient,
        extra=extra,
        as_go_ycsb=as_go_ycsb,
        may_be_endless=True,
    )


def read_config(
    files: Sequence[str] = (),
    overrides: Sequence[str] = (),
    flags: Mapping[str, str] | None = None,
    *,
    arguments: Mapping[str, object] | None = None,
    user_file: Path | None = None,
    lenient: bool = False,
    extra: Sequence[Property] = (),
    as_go_ycsb: bool = False,
    is_through_link: bool = False,
    tolerates: Callable[[str], bool] | None = None,
    may_be_endless: bool = False,
) -> Config:
    """Implement ``load_config``. ``tolerates`` says whether to ignore an unknown property, named in lower case.
    ``may_be_endless`` allows the duration ``inf``."""
    warnings: list[str] = []
    hosts = {entry.name: entry for entry in extra if isinstance(entry, ServerHostProperty)}
    in_url = {name for name, text in (flags or {}).items() if _setting_source_label(text, "") is Origin.URL}
    set_flags = {name: text for name, text in (flags or {}).items() if text or name not in in_url & hosts.keys()}
    by_scheme = {
        name: set_flags.pop(name)
        for name, text in (flags or {}).items()
        if _setting_source_label(text, "") is Origin.URL_SCHEME
    }
    raw = [
        *(_RawSetting(name, text, Origin.URL_SCHEME, Rank.USER) for name, text in by_scheme.items()),
        *_settings_from_user_file(user_file, warnings),
        *_go_ycsb_compatibility_defaults(as_go_ycsb=as_go_ycsb),
        *_settings_from_files(files, warnings, as_go_ycsb=as_go_ycsb),
        *_settings_from_overrides(overrides),
        *_settings_from_kwargs(arguments or {}, extra),
        *_settings_from_flags(set_flags),
    ]
    paths = [user_file, *(path for path, _ in _resolve_property_files(files))]
    config = _build_config(raw, warnings, lenient=lenient, extra=extra, tolerates=tolerates)
    config = dataclasses.replace(config, as_go_ycsb=as_go_ycsb, files=tuple(str(path) for path in paths if path))
    given_names = _given_names(config, raw, files, tolerates)
    config = dataclasses.replace(config, is_through_link=is_through_link, given_names=given_names)
    if is_endless(config) and not may_be_endless:
        raise config.error("maxexecutiontime", "is only for run; write a duration such as 1m")
    for host in hosts.values():
        config = host.apply_client_defaults(config, is_url=bool(in_url))
    return _with_go_ycsb_workload_warning(_with_implied_recordcount(config))


def _given_names(
    config: Config, raw: Sequence[_RawSetting], files: Sequence[str], tolerates: Callable[[str], bool] | None
) -> tuple[str, ...]:
    """Return ``Config.given_names``. A known property has its declared spelling."""
    of_environment = [file for file in files if isinstance(_setting_source_label(file, ""), EnvironmentVariable)]
    paths_of_environment = {str(path) for path, _ in _resolve_property_files(of_environment)}
    declared = {name.lower(): name for name in config.properties}
    names = []
    for item in raw:
        is_in_such_file = isinstance(item.origin, ConfigFileLocation) and item.origin.path in paths_of_environment
        if item.precedence < Rank.FILE or is_in_such_file or isinstance(item.origin, EnvironmentVariable):
            continue
        name = declared.get(item.name.lower(), item.name)
        is_variable = name not in config._unused  # noqa: SLF001  this module
        if name not in config.unknown or not (is_variable or (tolerates is not None and tolerates(name.lower()))):
            names.append(name)
    return tuple(dict.fromkeys(names))


def is_endless(config: Config) -> bool:
    """Return whether a run may last until it is stopped."""
    return config.value("maxexecutiontime") == ENDLESS


def make_config(
    values: Mapping[str, object] | None = None, *, lenient: bool = False, extra: Sequence[Property] = ()
) -> Config:
    """Build the configuration from Python values."""
    return load_config(arguments=values, lenient=lenient, extra=extra)


def written_value(
    name: str,
    files: Sequence[str] = (),
    overrides: Sequence[str] = (),
    flags: Mapping[str, str] | None = None,
    user_file: Path | None = None,
) -> str | None:
    """Return a property's raw, unvalidated text from the command line or the property files, or None if it is not set.

    The driver's name must be read this way before the full parse, because the driver declares further properties.
    """
    raw = [
        *_settings_from_user_file(user_file, []),
        *_settings_from_files(files, []),
        *_settings_from_overrides(overrides),
        *_settings_from_flags(flags or {}),
    ]
    last_by_name = _last_assignment_by_name(raw)
    if name.lower() not in last_by_name:
        return None
    item = last_by_name[name.lower()]
    return Placed(_expand_variables(item, last_by_name).setting.text, item.origin)


def _go_ycsb_compatibility_defaults(*, as_go_ycsb: bool) -> Iterator[_RawSetting]:
    if not as_go_ycsb:
        return
    for name, text in go_ycsb.GO_YCSB_MODE_DEFAULTS.items():
        yield _RawSetting(name, text, f"started as {go_ycsb.PROGRAM_NAME}", Rank.USER)


def _settings_from_files(
    files: Sequence[str], warnings: list[str], *, as_go_ycsb: bool = False
) -> Iterator[_RawSetting]:
    for path, display_name in _resolve_property_files(files):
        yield from _settings_from_file(path, display_name, Rank.FILE, warnings)
        if as_go_ycsb and builtin_workload_name_of(display_name):
            for known, text in go_ycsb.WORKLOAD_OVERRIDES.get(path.name, {}).items():
                yield _RawSetting(known, text, f"go-ycsb's {path.name}", Rank.FILE)


def _resolve_property_files(files: Sequence[str]) -> Iterator[tuple[Path, str]]:
    return (_find_property_file(name) for argument in files for name in _split_file_list(os.fspath(argument)))


def _split_file_list(argument: str) -> list[str]:
    """Split a comma-separated ``-P`` argument into file names, and drop the ``=`` of ``-P=file``.

    An argument that names an existing file is left unchanged.
    """
    if os.access(os.path.expanduser(argument.replace("\0", "")), os.F_OK):  # noqa: PTH111  this one raises nothing
        return [argument]
    names = [
        Placed(name, _setting_source_label(argument, "-P")) for name in argument.removeprefix("=").split(",") if name
    ]
    return [*names] or [argument]


def _settings_from_user_file(path: Path | None, warnings: list[str]) -> Iterator[_RawSetting]:
    if path is not None:
        yield from _settings_from_file(path, str(path), Rank.USER, warnings)


def _settings_from_file(path: Path, display_name: str, rank: Rank, warnings: list[str]) -> Iterator[_RawSetting]:
    lines: dict[str, int] = {}
    for entry in read_properties(path, display_name):
        where = ConfigFileLocation(f"{display_name}:{entry.line}", str(path), builtin_workload_name_of(display_name))
        if (name := entry.name.lower()) in lines:
            warnings.append(
                f"{where}: {printable(entry.name)}: already set in line {lines[name]}; the last value is used"
            )
        lines[name] = entry.line
        yield _RawSetting(entry.name, entry.value, where, rank)


def _find_property_file(name: str) -> tuple[Path, str]:
    """Resolve ``-P name`` to an existing file, or else a built-in workload. Return its path and display name.

    ``workloads/NAME`` also finds a built-in workload, because that is its path in YCSB's repository.
    """
    display_name, origin = path_for_display(name), _setting_source_label(name, "-P")
    if name == "-":
        return Path(name), display_name
    try:
        path = Path(name).expanduser()
        if stat.S_ISDIR(path.stat().st_mode):
            raise UsageError(f"{origin} {display_name}: is a folder, not a file")
        if advice := _ADVICE_BY_FILE_EXTENSION.get(path.suffix.lower()):
            raise UsageError(f"{origin} {display_name}: is neither a property file nor a scenario; {advice}")
        return path, display_name  # not necessarily a regular file: a shell's <(…) is a pipe
    except FileNotFoundError, NotADirectoryError:
        pass
    except (OSError, RuntimeError, ValueError) as error:  # too long, no permission, unknown home folder, or a NUL byte
        raise UsageError(
            f"{origin} {sanitize_for_output(display_name)}: {getattr(error, 'strerror', None) or error}"
        ) from error
    if "://" in name:
        raise UsageError(
            f"{origin}: a URL is not a file; write it in place of the database's name, in Python as database="
        )
    base = path.name if str(path.parent) == "workloads" else name
    if base == Path(base).name and (builtin := find_builtin_workload(base)) is not None:
        return builtin, ConfigFileLocation(f"shipped {base}", str(builtin), builtin.name)
    known = [*builtin_workload_names(), *builtin_scenario_paths()]
    hint = did_you_mean(base, [*known, *OLTP_TEST_BY_SYSBENCH_NAME]) or (
        f"; the built-in ones are {', '.join(known)}" if known else ""
    )
    if os.path.isfile(f"{name}.py"):  # noqa: PTH113  it raises nothing
        hint = f'; did you mean "{display_name}.py"?'
    elif "=" in name:
        hint = "; to set a property, write -p"
    raise UsageError(f"{origin} {display_name}: no such file, and no built-in workload of that name{hint}")


def _is_workload_name(name: str) -> bool:
    """Return whether ``name`` is a built-in workload, a scenario or an existing file."""
    is_built_in = name.removeprefix("workloads/") in builtin_workload_names()
    return is_built_in or is_scenario_script(name) or os.path.isfile(name)  # noqa: PTH113  it raises nothing


def _settings_from_overrides(overrides: Sequence[str]) -> Iterator[_RawSetting]:
    for override in overrides:
        name, equals, text = override.removeprefix("=").partition("=")  # -p=name=value
        name = name.strip()
        origin = _setting_source_label(override, Origin.PROPERTY_FLAG)
        if not equals and _is_workload_name(name):  # do not echo it: -ptpcc could also be a MySQL password
            raise UsageError(f"{origin}: write name=value; for a workload, a scenario or a property file, write -P")
        if not equals or not name:
            raise UsageError(f'{origin} "{printable(mask_unless_property_name(override))}": write name=value')
        yield _RawSetting(name, text, origin, Rank.OPTION)


def _settings_from_kwargs(arguments: Mapping[str, object], extra: Sequence[Property]) -> list[_RawSetting]:
    """Convert Python keyword arguments to property assignments.

    A keyword can be a property's name (``threadcount=8``) or the name of its command-line flag (``threads=8``). If both
    forms set the same property, the flag's form wins.
    """
    taken = {*PROPERTY_TABLE, *(entry.name.lower() for entry in extra)}
    by_flag = {keyword_of(entry.flag): entry.name for entry in PROPERTY_TABLE.values() if entry.flag}
    properties, flags = [], []
    for name, value in arguments.items():
        if value is None:
            continue
        if name in taken or name not in by_flag:
            properties.append(_RawSetting(name, to_property_text(value), Origin.PYTHON_ARGUMENT, Rank.OPTION))
        elif name.startswith("no_"):
            flags.append(_RawSetting(by_flag[name], to_property_text(not value), Origin.PYTHON_ARGUMENT, Rank.FLAG))
        else:
            flags.append(_RawSetting(by_flag[name], to_property_text(value), Origin.PYTHON_ARGUMENT, Rank.FLAG))
    return [*properties, *flags]


def _settings_from_flags(flags: Mapping[str, str]) -> Iterator[_RawSetting]:
    for name, text in flags.items():
        entry = find_property(name)
        flag = entry.flag if entry is not None and entry.flag else f"--{name}"
        yield _RawSetting(name, text, _setting_source_label(text, flag), Rank.FLAG)


def _setting_source_label(text: str, default: str) -> str:
    return text.place if isinstance(text, Placed) else default


def _last_assignment_by_name(raw: Iterable[_RawSetting]) -> dict[str, _RawSetting]:
    """Return the last assignment of each property, keyed by lower-case name."""
    last_by_name: dict[str, _RawSetting] = {}
    for item in raw:
        last_by_name.pop(item.name.lower(), None)  # move the name to the position of its last assignment
        last_by_name[item.name.lower()] = item
    return last_by_name


class _InterpolatedSetting(NamedTuple):
    """A property after each ``${name}`` in its text has been replaced."""

    setting: _RawSetting
    variable_name_to_is_defined: dict[str, bool]
    """Maps each referenced ``${name}`` to whether it is set."""


def _expand_variables(item: _RawSetting, last_by_name: Mapping[str, _RawSetting]) -> _InterpolatedSetting:
    if is_setting_source_one_of(item.origin, Origin.PYTHON_ARGUMENT, Origin.URL) or not find_references(item.text):
        return _InterpolatedSetting(item, {})
    try:
        text, used = expand_references(
            item.text, {spelling: one.text for name, one in last_by_name.items() for spelling in (name, one.name)}
        )
    except ValueError as error:
        reason = "a ${…} in it cannot be replaced" if _has_secret(item, None) else str(error)
        raise PropertyError(item.name, reason, item.origin) from None
    return _InterpolatedSetting(dataclasses.replace(item, text=text), used)


def _build_config(
    raw: Sequence[_RawSetting],
    warnings: list[str],
    *,
    lenient: bool,
    extra: Sequence[Property],
    tolerates: Callable[[str], bool] | None,
) -> Config:
    """Build a ``Config`` by parsing the last assignment of each property. Warnings are appended to ``warnings``."""
    table = _merge_driver_properties(extra)
    _add_foreign_properties(table, raw, warnings)
    settings = {name: _default_setting(entry) for name, entry in table.items()}
    last_by_name, in_lower_case = _last_assignment_by_name(raw), {name.lower(): entry for name, entry in table.items()}
    variables = {name.lower() for item in raw for name in find_references(item.text)}
    foreign = go_ycsb.NON_TIKV_PROPERTY_PREFIXES - {name.partition(".")[0] for name in in_lower_case}
    secrets = {name for name, entry in in_lower_case.items() if entry.secret}
    for declared in extra:
        register_secrets(declared.name, declared.default or "", secret=declared.secret)
    for item in raw:
        register_secrets(item.name, item.text, secret=item.name.lower() in secrets)
    unknown = {}
    for name, item in last_by_name.items():
        entry = find_property(printable(name), in_lower_case)
        if entry is None:
            unknown[item.name] = item.text
            if tolerates is not None and tolerates(name):
                continue
            if name.partition(".")[0] in foreign:
                reason = "it is for another database"
                warnings.append(no_effect_warning(printable(item.name), reason, where=item.origin))
            elif name not in variables:
                with_hint = len(warnings) < _MAX_WARNINGS
                warnings.append(_report_unknown_property(item, table, extra, lenient=lenient, with_hint=with_hint))
        elif entry.ignored:
            warnings.extend(_ignored_property_warnings(entry, item))
        else:
            final, used = _expand_variables(item, last_by_name)
            if any(one.lower() in secrets or is_secret(one, _expand_variable(one, last_by_name)) for one in used):
                entry = table[entry.name] = dataclasses.replace(entry, secret=True)
            register_secrets(item.name, final.text, secret=entry.secret)
            unset = [one for one, is_set in used.items() if not is_set]
            warnings += _unset_variable_warnings(item, unset, has_secret=_has_secret(item, entry))
            if entry.name.endswith(".*"):
                entry = _instantiate_wildcard_property(entry, item)
                table[entry.name] = entry
            settings[entry.name] = _parse_with_stand_ins(entry, final, warnings)
    if len(warnings) > _MAX_WARNINGS:
        warnings[_MAX_WARNINGS:] = [f"further warnings about properties: {len(warnings) - _MAX_WARNINGS:,}"]
    unused = frozenset(name for name in unknown if name.lower() not in variables)
    written = {str(item.name): str(item.text) for item in last_by_name.values()}
    options = tuple(one.name for one in last_by_name.values() if one.name in unknown and one.precedence >= Rank.OPTION)
    return Config(table, settings, tuple(warnings), unknown, unknown_options=options, _unused=unused, _written=written)


def _add_foreign_properties(table: dict[str, Property], raw: Sequence[_RawSetting], warnings: list[str]) -> None:
    """If the driver takes any property, define each one that ycsbpy would reject or ignore."""
    if table.pop(go_ycsb.ANY_PROPERTY_NAME, None) is None:
        return
    from ycsbpy.config.foreign_properties import define_foreign_property, is_foreign, near_miss_hint

    known = {name.lower(): entry for name, entry in table.items()}
    for name, item in _last_assignment_by_name(raw).items():
        if is_foreign(entry := find_property(name, known)):
            if entry is None and len(warnings) <= _MAX_WARNINGS and (hint := near_miss_hint(name, known)):
                warnings.append(f"{item.origin}: {printable(item.name)}: only the binding gets this property; {hint}")
            table[item.name] = define_foreign_property(item.name)


def _instantiate_wildcard_property(wildcard: Property, item: _RawSetting) -> Property:
    """Create the definition of a concrete property from the wildcard definition that matches its name.

    For example, ``mysql.session.sql_mode`` gets a renamed copy of ``mysql.session.*``. A property needs a definition of
    its own to appear in reports and sweeps.
    """
    member, prefix = copy.copy(wildcard), wildcard.name.removesuffix("*")
    object.__setattr__(member, "name", prefix + item.name[len(prefix) :])  # the driver decides which names are valid
    return member


def _has_secret(item: _RawSetting, entry: Property | None) -> bool:
    """Return whether a property's text contains a secret, such as a password, before ``${name}`` substitution.

    Warnings must not quote any part of such text. For the password ``ab${cd}``, even the warning "${cd} is not set"
    would leak part of it.

    A value that is only a reference, such as ``${DB_PASSWORD}``, does not count as a secret.
    """
    if [item.text] == [f"${{{name}}}" for name in find_references(item.text)]:
        return False
    return bool(entry and entry.secret) or masked(item.name, item.text) != item.text


def _unset_variable_warnings(item: _RawSetting, unset: Sequence[str], *, has_secret: bool) -> list[str]:
    names = dict.fromkeys(MASK if has_secret else printable(name) for name in unset)
    return [f"{item.origin}: {item.name}: ${{{name}}} is not set, so it is empty" for name in names]


def _expand_variable(name: str, last_by_name: Mapping[str, _RawSetting]) -> str:
    """Return the text that replaces ``${name}`` in a property value, given the assignments in ``last_by_name``."""
    return _expand_variables(_RawSetting(name, f"${{{name}}}", "", Rank.DEFAULT), last_by_name).setting.text


def _report_unknown_property(
    item: _RawSetting, table: Mapping[str, Property], extra: Sequence[Property], *, lenient: bool, with_hint: bool
) -> str:
    """Raise ``PropertyError`` for an unknown property. If ``lenient``, return the message as a warning instead."""
    name = printable(item.name)
    hint = hint_for_property(name, table, extra) if with_hint or not lenient else ""
    if item.origin is Origin.PYTHON_ARGUMENT:
        hint = hint_for_misspelt_kwarg(name) or hint
    if not hint and not lenient and (item.precedence is Rank.FILE or item.origin is Origin.URL):
        # Other tools may use it.
        hint = "; --lenient ignores it"
    error = PropertyError(name, f"is an unknown property{hint}", item.origin)
    if not lenient:
        raise error
    return str(error)


def _parse_with_stand_ins(entry: Property, item: _RawSetting, warnings: list[str]) -> Setting:
    if not (stand_ins := deferred_variables(item.text)):
        return _parse_setting(entry, item, warnings)
    setting = _parse_setting(entry, dataclasses.replace(item, text=substitute(item.text, stand_ins)), warnings)
    return dataclasses.replace(setting, _template=str(item.text))


def _parse_setting(entry: Property, item: _RawSetting, warnings: list[str]) -> Setting:
    if item.precedence is not Rank.FLAG and go_ycsb.should_use_default(entry, item.text):
        default = entry.default or entry.unset
        warnings.append(
            f"{item.origin}: {item.name}: is {item.text.strip() or 'empty'}, so its default applies: {default}"
        )
        return _default_setting(entry)
    warnings.extend(_stray_character_warnings(entry, item))
    return _parse_and_validate(entry, item)


def _with_implied_recordcount(config: Config) -> Config:
    """Default ``recordcount`` to ``insertstart + insertcount`` if ``insertcount`` is set."""
    if config.integer("recordcount") or not config.value("insertcount"):
        return config
    records = min(config.integer("insertstart") + config.integer("insertcount"), MAX_RECORDS_OR_OPERATIONS)
    implied = Setting(records, "insertstart + insertcount", Rank.DEFAULT)
    return dataclasses.replace(config, settings={**config.settings, "recordcount": implied})


def _with_go_ycsb_workload_warning(config: Config) -> Config:
    """Warn a user who asked for go-ycsb compatibility if a built-in workload differs from go-ycsb's file of that
    name."""
    if "go-ycsb" not in (config.value("profile"), config.value("outputprofile")):
        return config
    for workload, values in go_ycsb.WORKLOAD_OVERRIDES.items():
        if names := [name for name in values if builtin_workload_name_of(config.origin(name)) == workload]:
            ours = " and ".join(f"{name}={config.value(name)}" for name in names)
            theirs = " ".join(f"-p {name}={values[name]}" for name in names)
            config = config.with_warning(f"the built-in {workload} has {ours}; for go-ycsb's {workload}, add {theirs}")
    return config


def _merge_driver_properties(extra: Sequence[Property]) -> dict[str, Property]:
    table = dict(PROPERTY_TABLE)
    for entry in extra:
        if isinstance(entry, UnsupportedDriverProperty):
            continue
        known = table.get(entry.name)
        grown = known is not None and known.extensible and set(known.choices) <= set(entry.choices)
        if known is not None and known != entry and not grown:
            raise DriverError(f"a driver or a workload declares the property {entry.name}, which exists already")
        table[entry.name] = entry
    return table


def _default_setting(entry: Property) -> Setting:
    return Setting(entry.default_value, "default", Rank.DEFAULT)


def _parse_and_validate(entry: Property, raw: _RawSetting) -> Setting:
    try:
        value = entry.parse(go_ycsb.normalize_disabled_setting(entry.name, raw.text))
    except ValueError as error:
        hidden = entry.secret or is_secret(raw.name)
        reason = f"is not valid ({entry.kind.value})" if hidden else sanitize_for_output(str(error))
        raise _value_error(entry, raw, reason) from None
    if refusal := entry.refusal(value):
        raise NotSupportedError(str(_value_error(entry, raw, refusal)))
    return Setting(value, raw.origin, raw.precedence)


def _value_error(entry: Property, raw: _RawSetting, reason: str) -> PropertyError:
    shown = dataclasses.replace(raw, text=MASK if entry.secret else masked(raw.name, raw.text))
    return _head_by_setting(PropertyError(raw.name, reason, raw.origin), entry, shown)


def _head_by_setting(error: PropertyError, entry: Property, shown: _RawSetting) -> PropertyError:
    return error._headed_by(_format_setting(entry, shown), _value_for_message(shown))  # noqa: SLF001  ours


def _value_for_message(shown: _RawSetting) -> str:
    return printable(sanitize_for_output(shown.text), _MAX_SHOWN_VALUE_LENGTH)


def _format_setting(entry: Property, shown: _RawSetting) -> str:
    """Return a setting in the user's words. Somebody who wrote a flag or its keyword may not know the property."""
    value = _value_for_message(shown)
    if " " in value:
        value = f'"{value}"'
    if not entry.flag:
        return format_assignment(shown.name, value, shown.origin)
    if entry.flag in (shown.origin, f"-{shown.origin}"):  # Java's flags have one dash
        return f"{shown.origin} {value}" if value and entry.kind is not Kind.BOOL else shown.origin
    keyword = keyword_of(entry.flag)
    is_keyword = shown.origin is Origin.PYTHON_ARGUMENT and shown.precedence is Rank.FLAG
    if (is_keyword or shown.origin == keyword) and not keyword.startswith("no_"):
        return format_assignment(keyword, value, "")
    return format_assignment(shown.name, value, shown.origin)


def _ignored_property_warnings(entry: Property, raw: _RawSetting) -> list[str]:
    """Return a warning for an ignored property, unless it is set to its default."""
    try:
        asks_for_nothing = entry.default is not None and entry.parse(raw.text) == entry.default_value
    except ValueError:
        asks_for_nothing = False
    return [] if asks_for_nothing else [no_effect_warning(raw.name, entry.ignored, where=raw.origin)]


def _stray_character_warnings(entry: Property, raw: _RawSetting) -> list[str]:
    if entry.kind is not Kind.TEXT:
        return []
    warnings = []
    if raw.text != raw.text.strip():
        warnings.append(f"{raw.origin}: {raw.name}: the value begins or ends with white space")
    if " # " in raw.text:
        reason = "the value includes the text after #; put comments on separate lines"
        warnings.append(f"{raw.origin}: {raw.name}: {reason}")
    if len(raw.text) > 1 and raw.text.startswith('"') and raw.text.endswith('"'):
        warnings.append(f"{raw.origin}: {raw.name}: the quotes are part of the value")
    return warnings


def to_property_text(value: object) -> str:
    """Convert a Python argument to the text of a property. A pair in a list, such as a stage, becomes ``A:B``."""
    if isinstance(value, timedelta):
        return f"{value.total_seconds():f}s"
    if isinstance(value, str):
        return value
    if isinstance(value, (list, tuple)):
        return ",".join(
            ":".join(map(to_property_text, item)) if isinstance(item, (list, tuple)) else str(item) for item in value
        )
    if hasattr(value, "tolist") and isinstance(items := value.tolist(), list):  # an array of NumPy
        return to_property_text(items)
    if isinstance(value, (int, float, AllowedErrors, MeasurementInterval)):
        return format_value(value)
    return str(value)


def _wrong_type_error(name: str, value: object, wanted: str) -> TypeError:
    return TypeError(f"the property {name} is {value!r}, not {wanted}")
