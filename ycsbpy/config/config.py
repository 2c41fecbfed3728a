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
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple, Self

from ycsbpy.config import go_ycsb
from ycsbpy.config.expansion import expanded, references
from ycsbpy.config.input_files import file_name
from ycsbpy.config.masking import MASK, is_secret, masked, masked_unless_name, remember, safe_text
from ycsbpy.config.no_effect import no_effect
from ycsbpy.config.properties import MAX_COUNT, PROPERTY_TABLE, find_property
from ycsbpy.config.property_class import Property
from ycsbpy.config.propsfile import read_properties
from ycsbpy.config.shipped_workloads import (
    SYSBENCH_TESTS,
    builtin_scenario_paths,
    builtin_workload_names,
    find_builtin_workload,
    is_script,
)
from ycsbpy.config.unknown_names import Misnomer, hint_for, hint_for_argument
from ycsbpy.config.values import AllowedErrors, Kind, MeasurementInterval, Value, printable, shown
from ycsbpy.errors import DriverError, NotSupportedError, PropertyError, UsageError, did_you_mean

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

__all__ = ["Config", "Placed", "Rank", "Setting", "load_config", "make_config", "written_value"]


_NO_WORKLOADS = {
    ".sql": 'a few lines of Python run it: see "Run an SQL file" in docs/own-statements.md',
    ".js": "docs/coming-from-pgbench.md shows how to translate a script",
    ".lua": "write a test's name, such as oltp_read_write, or see docs/coming-from-sysbench.md to translate a script",
    ".jsonl": "ycsbpy replay runs a trace",
}
"""Advice for files that users mistakenly pass to ``-P``, by file extension."""
_BUILTIN_ORIGIN_PREFIX = "shipped "
"""The prefix that marks a value's origin as a built-in workload."""
_ARGUMENT = "argument"
IN_URL = "the URL"
"""The origin label of values set by a database URL."""
BY_SCHEME = "the URL's scheme"
"""The origin label of defaults implied by a URL's scheme. Any user setting overrides them."""
_MAX_WARNINGS = 20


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
    """A value and where it was set: ``file:line``, ``-p``, a flag, or ``default``."""

    value: Value | None
    where: str
    rank: Rank
    _is_derived: bool = dataclasses.field(default=False, compare=False, repr=False, kw_only=True)
    """Whether the program set the value through ``with_value``, rather than the user."""


@dataclasses.dataclass(frozen=True, slots=True)
class _Written:
    """A property as the user wrote it, before parsing."""

    name: str
    text: str
    where: str
    rank: Rank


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
    """Whether the program was started under go-ycsb's name."""
    files: tuple[str, ...] = dataclasses.field(default=(), compare=False, repr=False, kw_only=True)
    """The files from which the configuration was read."""
    _unused: frozenset[str] = dataclasses.field(default=frozenset(), compare=False, repr=False, kw_only=True)
    """The unknown properties that no ``${name}`` reference uses."""

    def value(self, name: str) -> Value | None:
        """Return the value of a property, or None if it is unset."""
        return self.settings[name].value

    def integer(self, name: str) -> int:
        value = self.value(name)
        if type(value) is not int:
            raise _wrong_kind(name, value, "a whole number")
        return value

    def optional_integer(self, name: str) -> int | None:
        """Return the value of an integer property, or None if it is unset."""
        return None if self.value(name) is None else self.integer(name)

    def number(self, name: str) -> float:
        value = self.value(name)
        if type(value) is not int and type(value) is not float:
            raise _wrong_kind(name, value, "a number")
        return float(value)

    def boolean(self, name: str) -> bool:
        value = self.value(name)
        if not isinstance(value, bool):
            raise _wrong_kind(name, value, "true or false")
        return value

    def text(self, name: str) -> str:
        """Return the value of a text, choice or path property."""
        value = self.value(name)
        if not isinstance(value, str):
            raise _wrong_kind(name, value, "a string")
        return value

    def items(self, name: str) -> tuple[str, ...]:
        """Return the items of a list property, or an empty tuple if it is unset."""
        value = self.value(name)
        if value is None and self.properties[name].kind is Kind.LIST:
            return ()
        if not isinstance(value, tuple):
            raise _wrong_kind(name, value, "a list")
        return value

    def interval(self, name: str = "measurement.interval") -> MeasurementInterval:
        value = self.value(name)
        if not isinstance(value, MeasurementInterval):
            raise _wrong_kind(name, value, "an interval")
        return value

    def allowed_errors(self, name: str = "allowerrors") -> AllowedErrors:
        value = self.value(name)
        if not isinstance(value, AllowedErrors):
            raise _wrong_kind(name, value, "a number of errors")
        return value

    def origin(self, name: str) -> str:
        """Return where a property was set: ``file:line``, ``-p``, a flag, or ``default``."""
        return self.settings[name].where

    def rank(self, name: str) -> Rank:
        return self.settings[name].rank

    def was_set(self, name: str) -> bool:
        """Return whether the user set the property, even to its default."""
        return self.rank(name) is not Rank.DEFAULT

    def is_example(self, name: str) -> bool:
        """Return whether the value comes from a built-in workload, whose sizes (1,000 records) are only examples."""
        return self.rank(name) is Rank.FILE and self.origin(name).startswith(_BUILTIN_ORIGIN_PREFIX)

    def _end_of_load(self) -> int:
        """Return the number of records in a full load. ``insertstart`` and ``insertcount`` select a range of them."""
        return self.integer("recordcount")

    def _format_load_position(self, number: int) -> str:
        """Format a position in the load for messages, such as ``record 1,000``."""
        return f"record {number:,}"

    def is_default(self, name: str) -> bool:
        """Return whether a property has its default value."""
        return self.value(name) == self.properties[name].default_value

    def error(self, name: str, reason: str) -> PropertyError:
        """Create an error about the property `name` that includes where it was set."""
        return PropertyError(name, safe_text(reason), self.origin(name) if self.was_set(name) else "")

    def non_default(self) -> dict[str, str]:
        """Return the properties that differ from their defaults, as display text. Ignored properties are excluded."""
        names = (name for name, entry in self.properties.items() if not entry.ignored and not self.is_default(name))
        return {name: self._shown_value(name) for name in names}

    def everything(self) -> dict[str, str]:
        """Return all properties as display text. Ignored properties are excluded, and unset ones are empty.

        Secrets are masked, because the result is printed and written to reports. Use ``value`` for comparisons.
        """
        return {name: self._shown_value(name) for name, entry in self.properties.items() if not entry.ignored}

    def secret_names(self) -> set[str]:
        """Return the names of secret properties, and of unknown properties, which may be misspelt secrets."""
        return {name for name, entry in self.properties.items() if entry.secret} | self._unused

    def _shown_value(self, name: str) -> str:
        value = self.value(name)
        text = "" if value is None else shown(value)
        return MASK if text and self.properties[name].secret else masked(name, text)

    def with_warning(self, text: str) -> Config:
        """Return a copy with one more warning."""
        return dataclasses.replace(self, warnings=(*self.warnings, text))

    def with_value(self, name: str, text: str, where: str) -> Config:
        """Return a copy with `name` set to `text`. `where` describes the source. Raises the same errors as
        ``load_config``."""
        remember(name, text, secret=self.properties[name].secret)
        setting = _checked_setting(self.properties[name], _Written(name, text, where, Rank.FLAG))
        return self._with_settings({name: dataclasses.replace(setting, _is_derived=True)})

    def without(self, *names: str) -> Config:
        """Return a copy in which these properties are not set."""
        return self._with_settings({name: _default(self.properties[name]) for name in names})

    def _with_settings(self, changed: dict[str, Setting]) -> Config:
        if isinstance(self.settings, dict):
            return dataclasses.replace(self, settings=self.settings | changed)
        # A job tracks which settings its driver reads. Copying the settings would count as reading all of them.
        return dataclasses.replace(self, settings=ChainMap(changed, self.settings))  # type: ignore[arg-type]


class ServerHost(Property):
    """The host property of a database whose standard clients also read environment variables and option files.

    A URL may omit the host. The resulting empty value leaves the property unset.
    """

    def complete(self, config: Config, *, is_url: bool) -> Config:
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
    """Build the configuration of a command.

    `files` are the arguments of ``-P``, `overrides` those of ``-p`` (``name=value``), and `flags` the values of other
    flags by the name of the property that each sets. `arguments` are Python values with the rank of overrides;
    ``None`` sets nothing. `user_file` has the lowest rank. Strings may be ``Placed``. With `lenient`, unknown
    properties cause warnings instead of errors. `extra` are properties of the selected driver, or a version of
    ``tikv.driver`` with more choices. `as_go_ycsb` makes go-ycsb's keys, lines and workload values the defaults.
    Raises ``UsageError``, or its subclasses ``PropertyError`` and ``NotSupportedError``, for the first invalid input,
    and ``DriverError`` if `extra` conflicts with known properties.
    """
    warnings: list[str] = []
    hosts = {entry.name: entry for entry in extra if isinstance(entry, ServerHost)}
    in_url = {name for name, text in (flags or {}).items() if _origin_of(text, "") == IN_URL}
    set_flags = {name: text for name, text in (flags or {}).items() if text or name not in in_url & hosts.keys()}
    by_scheme = {name: set_flags.pop(name) for name, text in (flags or {}).items() if _origin_of(text, "") == BY_SCHEME}
    written = [
        *(_Written(name, text, BY_SCHEME, Rank.USER) for name, text in by_scheme.items()),
        *_written_by_user(user_file, warnings),
        *_written_by_program_name(as_go_ycsb=as_go_ycsb),
        *_written_in_files(files, warnings, as_go_ycsb=as_go_ycsb),
        *_written_as_options(overrides),
        *_written_as_arguments(arguments or {}, extra),
        *_written_as_flags(set_flags),
    ]
    paths = [user_file, *(path for path, _ in _found_files(files))]
    config = _build(written, warnings, lenient=lenient, extra=extra)
    config = dataclasses.replace(config, as_go_ycsb=as_go_ycsb, files=tuple(str(path) for path in paths if path))
    for host in hosts.values():
        config = host.complete(config, is_url=bool(in_url))
    return _with_go_ycsb_workload_warning(_with_implied_records(config))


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
    """Return the raw, unvalidated text that the command line and its files set for one property, or None.

    The driver's name must be read this way before the full parse, because the driver declares further properties.
    """
    written = [
        *_written_by_user(user_file, []),
        *_written_in_files(files, []),
        *_written_as_options(overrides),
        *_written_as_flags(flags or {}),
    ]
    last = _last_by_name(written)
    if name.lower() not in last:
        return None
    return _expand_variables(last[name.lower()], last).item.text


def _written_by_program_name(*, as_go_ycsb: bool) -> Iterator[_Written]:
    """Yield the defaults that apply when the program is invoked as ``go-ycsb``."""
    if not as_go_ycsb:
        return
    for name, text in go_ycsb.PROGRAM_VALUES.items():
        yield _Written(name, text, f"started as {go_ycsb.PROGRAM}", Rank.USER)


def _written_in_files(files: Sequence[str], warnings: list[str], *, as_go_ycsb: bool = False) -> Iterator[_Written]:
    for path, shown_name in _found_files(files):
        yield from _written_in(path, shown_name, Rank.FILE, warnings)
        if as_go_ycsb and shown_name.startswith(_BUILTIN_ORIGIN_PREFIX):
            for known, text in go_ycsb.WORKLOAD_VALUES.get(path.name, {}).items():
                yield _Written(known, text, f"go-ycsb's {path.name}", Rank.FILE)


def _found_files(files: Sequence[str]) -> Iterator[tuple[Path, str]]:
    return (_find_file(name) for argument in files for name in _file_names(os.fspath(argument)))


def _file_names(argument: str) -> list[str]:
    """Split a ``-P`` argument such as ``a,b`` or ``=a`` into file names, unless a file has exactly that name."""
    if os.access(os.path.expanduser(argument.replace("\0", "")), os.F_OK):  # noqa: PTH111  this one raises nothing
        return [argument]
    names = [Placed(name, _origin_of(argument, "-P")) for name in argument.removeprefix("=").split(",") if name]
    return [*names] or [argument]


def _written_by_user(path: Path | None, warnings: list[str]) -> Iterator[_Written]:
    if path is not None:
        yield from _written_in(path, str(path), Rank.USER, warnings)


def _written_in(path: Path, shown_name: str, rank: Rank, warnings: list[str]) -> Iterator[_Written]:
    lines: dict[str, int] = {}
    for entry in read_properties(path, shown_name):
        where = f"{shown_name}:{entry.line}"
        if (name := entry.name.lower()) in lines:
            warnings.append(
                f"{where}: {printable(entry.name)}: already set in line {lines[name]}; the last value is used"
            )
        lines[name] = entry.line
        yield _Written(entry.name, entry.value, where, rank)


def _find_file(name: str) -> tuple[Path, str]:
    """Resolve ``-P name`` to an existing file, or else a built-in workload. Return its path and display name.

    ``workloads/NAME`` also finds a built-in workload, because that is its path in YCSB's repository.
    """
    shown_name, origin = file_name(name), _origin_of(name, "-P")
    if name == "-":
        return Path(name), shown_name
    try:
        path = Path(name).expanduser()
        if stat.S_ISDIR(path.stat().st_mode):
            raise UsageError(f"{origin} {shown_name}: is a folder, not a file")
        if advice := _NO_WORKLOADS.get(path.suffix.lower()):
            raise UsageError(f"{origin} {shown_name}: is neither a property file nor a scenario; {advice}")
        return path, shown_name  # not necessarily a regular file: a shell's <(…) is a pipe
    except (FileNotFoundError, NotADirectoryError):
        pass
    except (OSError, RuntimeError, ValueError) as error:  # too long, no permission, unknown home folder, or a NUL byte
        raise UsageError(f"{origin} {safe_text(shown_name)}: {getattr(error, 'strerror', None) or error}") from error
    if "://" in name:
        raise UsageError(
            f"{origin}: a URL is not a file; write it in place of the database's name, in Python as database="
        )
    base = path.name if str(path.parent) == "workloads" else name
    if base == Path(base).name and (builtin := find_builtin_workload(base)) is not None:
        return builtin, f"{_BUILTIN_ORIGIN_PREFIX}{base}"
    known = [*builtin_workload_names(), *builtin_scenario_paths()]
    hint = did_you_mean(base, [*known, *SYSBENCH_TESTS]) or (
        f"; the built-in ones are {', '.join(known)}" if known else ""
    )
    if os.path.isfile(f"{name}.py"):  # noqa: PTH113  it raises nothing
        hint = f'; did you mean "{shown_name}.py"?'
    elif "=" in name:
        hint = "; to set a property, write -p"
    raise UsageError(f"{origin} {shown_name}: no such file, and no built-in workload of that name{hint}")


def _names_workload(name: str) -> bool:
    """Return whether ``name`` is a built-in workload, a scenario or an existing file."""
    is_built_in = name.removeprefix("workloads/") in builtin_workload_names()
    return is_built_in or is_script(name) or os.path.isfile(name)  # noqa: PTH113  it raises nothing


def _written_as_options(overrides: Sequence[str]) -> Iterator[_Written]:
    for override in overrides:
        name, equals, text = override.removeprefix("=").partition("=")  # -p=name=value
        name = name.strip()
        origin = _origin_of(override, "-p")
        if not equals and _names_workload(name):  # do not echo it: -ptpcc could also be a MySQL password
            raise UsageError(f"{origin}: write name=value; for a workload, a scenario or a property file, write -P")
        if not equals or not name:
            raise UsageError(f'{origin} "{printable(masked_unless_name(override))}": write name=value')
        yield _Written(name, text, origin, Rank.OPTION)


def _written_as_arguments(arguments: Mapping[str, object], extra: Sequence[Property]) -> list[_Written]:
    """Convert Python keyword arguments to property assignments.

    A keyword is named after a property or a flag. If both are given, the flag wins.
    """
    taken = {*PROPERTY_TABLE, *(entry.name.lower() for entry in extra)}
    by_flag = {entry.flag[2:].replace("-", "_"): entry.name for entry in PROPERTY_TABLE.values() if entry.flag}
    properties, flags = [], []
    for name, value in arguments.items():
        if value is None:
            continue
        if name in taken or name not in by_flag:
            properties.append(_Written(name, _text_of(value), _ARGUMENT, Rank.OPTION))
        elif name.startswith("no_"):
            flags.append(_Written(by_flag[name], _text_of(not value), _ARGUMENT, Rank.FLAG))
        else:
            flags.append(_Written(by_flag[name], _text_of(value), _ARGUMENT, Rank.FLAG))
    return [*properties, *flags]


def _written_as_flags(flags: Mapping[str, str]) -> Iterator[_Written]:
    for name, text in flags.items():
        entry = find_property(name)
        flag = entry.flag if entry is not None and entry.flag else f"--{name}"
        yield _Written(name, text, _origin_of(text, flag), Rank.FLAG)


def _origin_of(text: str, otherwise: str) -> str:
    return text.place if isinstance(text, Placed) else otherwise


def _last_by_name(written: Iterable[_Written]) -> dict[str, _Written]:
    """Return the last assignment of each property, keyed by lower-case name."""
    last: dict[str, _Written] = {}
    for item in written:
        last.pop(item.name.lower(), None)  # move the name to the position of its last assignment
        last[item.name.lower()] = item
    return last


class _Expansion(NamedTuple):
    """A property after each ``${name}`` in its text has been replaced."""

    item: _Written
    variables: dict[str, bool]
    """Maps each referenced ``${name}`` to whether it is set."""


def _expand_variables(item: _Written, last: Mapping[str, _Written]) -> _Expansion:
    if item.where in (_ARGUMENT, IN_URL) or not references(item.text):
        return _Expansion(item, {})
    try:
        text, used = expanded(
            item.text, {spelling: one.text for name, one in last.items() for spelling in (name, one.name)}
        )
    except ValueError as error:
        reason = "a ${…} in it cannot be replaced" if _has_secret(item, None) else str(error)
        raise PropertyError(item.name, reason, item.where) from None
    return _Expansion(dataclasses.replace(item, text=text), used)


def _build(written: Sequence[_Written], warnings: list[str], *, lenient: bool, extra: Sequence[Property]) -> Config:
    """Build a ``Config`` by parsing the last assignment of each property. Warnings are appended to ``warnings``."""
    table = _table_with(extra)
    settings = {name: _default(entry) for name, entry in table.items()}
    last, in_lower_case = _last_by_name(written), {name.lower(): entry for name, entry in table.items()}
    variables = {name.lower() for item in written for name in references(item.text)}
    foreign = go_ycsb.OTHER_DATABASES - {name.partition(".")[0] for name in in_lower_case}
    secrets = {name for name, entry in in_lower_case.items() if entry.secret}
    for declared in extra:
        remember(declared.name, declared.default or "", secret=declared.secret)
    for item in written:
        remember(item.name, item.text, secret=item.name.lower() in secrets)
    unknown = {}
    for name, item in last.items():
        entry = find_property(printable(name), in_lower_case)
        if entry is None:
            unknown[item.name] = item.text
            if name.partition(".")[0] in foreign:
                warnings.append(no_effect(printable(item.name), "it is for another database", where=item.where))
            elif name not in variables:
                warnings.append(
                    _unknown_property(item, table, extra, lenient=lenient, with_hint=len(warnings) < _MAX_WARNINGS)
                )
        elif entry.ignored:
            warnings.extend(_ignored_property_warnings(entry, item))
        else:
            final, used = _expand_variables(item, last)
            if any(one.lower() in secrets or is_secret(one, _value_of(one, last)) for one in used):
                entry = table[entry.name] = dataclasses.replace(entry, secret=True)
            remember(item.name, final.text, secret=entry.secret)
            unset = [one for one, is_set in used.items() if not is_set]
            warnings += _unset_variable_warnings(item, unset, has_secret=_has_secret(item, entry))
            if entry.name.endswith(".*"):
                entry = _instantiate_wildcard(entry, item)
                table[entry.name] = entry
            settings[entry.name] = _setting(entry, final, warnings)
    if len(warnings) > _MAX_WARNINGS:
        warnings[_MAX_WARNINGS:] = [f"further warnings about properties: {len(warnings) - _MAX_WARNINGS:,}"]
    unused = frozenset(name for name in unknown if name.lower() not in variables)
    return Config(table, settings, tuple(warnings), unknown, _unused=unused)


def _instantiate_wildcard(family: Property, item: _Written) -> Property:
    """Create a concrete property from a wildcard such as ``mysql.session.*``, so that reports and sweeps show it."""
    member, prefix = copy.copy(family), family.name.removesuffix("*")
    object.__setattr__(member, "name", prefix + item.name[len(prefix) :])  # the driver decides which names are valid
    return member


def _has_secret(item: _Written, entry: Property | None) -> bool:
    """Return whether a ``${name}`` in the value could be literal text of a secret, and so must not be printed.

    A value that consists of a single reference only names the secret, and is safe.
    """
    if [item.text] == [f"${{{name}}}" for name in references(item.text)]:
        return False
    return bool(entry and entry.secret) or masked(item.name, item.text) != item.text


def _unset_variable_warnings(item: _Written, unset: Sequence[str], *, has_secret: bool) -> list[str]:
    names = dict.fromkeys(MASK if has_secret else printable(name) for name in unset)
    return [f"{item.where}: {item.name}: ${{{name}}} is not set, so it is empty" for name in names]


def _value_of(name: str, last: Mapping[str, _Written]) -> str:
    """Return the expansion of ``${name}``."""
    return _expand_variables(_Written(name, f"${{{name}}}", "", Rank.DEFAULT), last).item.text


def _unknown_property(
    item: _Written, table: Mapping[str, Property], extra: Sequence[Property], *, lenient: bool, with_hint: bool
) -> str:
    """Raise ``PropertyError`` for an unknown property. If ``lenient``, return the message as a warning instead."""
    name = printable(item.name)
    hint = hint_for(name, table, extra) if with_hint or not lenient else ""
    if item.where == _ARGUMENT:
        hint = hint_for_argument(name) or hint
    if not hint and not lenient and (item.rank is Rank.FILE or item.where == IN_URL):  # other tools may use it
        hint = "; --lenient ignores it"
    error = PropertyError(name, f"unknown property{hint}", item.where)
    if not lenient:
        raise error
    return str(error)


def _setting(entry: Property, item: _Written, warnings: list[str]) -> Setting:
    if item.rank is not Rank.FLAG and go_ycsb.means_default(entry, item.text):
        default = entry.default or entry.unset
        warnings.append(
            f"{item.where}: {item.name}: is {item.text.strip() or 'empty'}, so its default applies: {default}"
        )
        return _default(entry)
    warnings.extend(_suspicious_text_warnings(entry, item))
    return _checked_setting(entry, item)


def _with_implied_records(config: Config) -> Config:
    """Default ``recordcount`` to ``insertstart + insertcount`` if ``insertcount`` is set."""
    if config.integer("recordcount") or not config.value("insertcount"):
        return config
    records = min(config.integer("insertstart") + config.integer("insertcount"), MAX_COUNT)
    implied = Setting(records, "insertstart + insertcount", Rank.DEFAULT)
    return dataclasses.replace(config, settings={**config.settings, "recordcount": implied})


def _with_go_ycsb_workload_warning(config: Config) -> Config:
    """Add a warning, under a go-ycsb profile, if a built-in workload differs from go-ycsb's file of the same name."""
    if "go-ycsb" not in (config.value("profile"), config.value("outputprofile")):
        return config
    for workload, values in go_ycsb.WORKLOAD_VALUES.items():
        if names := [name for name in values if config.origin(name).startswith(f"{_BUILTIN_ORIGIN_PREFIX}{workload}:")]:
            ours = " and ".join(f"{name}={config.value(name)}" for name in names)
            theirs = " ".join(f"-p {name}={values[name]}" for name in names)
            config = config.with_warning(f"the built-in {workload} has {ours}; for go-ycsb's {workload}, add {theirs}")
    return config


def _table_with(extra: Sequence[Property]) -> dict[str, Property]:
    table = dict(PROPERTY_TABLE)
    for entry in extra:
        if isinstance(entry, Misnomer):
            continue
        known = table.get(entry.name)
        grown = known is not None and known.extensible and set(known.choices) <= set(entry.choices)
        if known is not None and known != entry and not grown:
            raise DriverError(f"a driver declares the property {entry.name}, which exists already")
        table[entry.name] = entry
    return table


def _default(entry: Property) -> Setting:
    return Setting(entry.default_value, "default", Rank.DEFAULT)


def _checked_setting(entry: Property, written: _Written) -> Setting:
    try:
        value = entry.parse(go_ycsb.meant_text(entry.name, written.text))
    except ValueError as error:
        hidden = entry.secret or is_secret(written.name)
        reason = f"its value is not valid ({entry.kind.value})" if hidden else safe_text(str(error))
        raise PropertyError(written.name, reason, written.where) from None
    if refusal := entry.refusal(value):
        raise NotSupportedError(
            f"{written.where}: {written.name}={printable(masked(written.name, shown(value)))}: {refusal}"
        )
    return Setting(value, written.where, written.rank)


def _ignored_property_warnings(entry: Property, written: _Written) -> list[str]:
    """Return a warning for an ignored property, unless it is set to its default."""
    try:
        asks_for_nothing = entry.default is not None and entry.parse(written.text) == entry.default_value
    except ValueError:
        asks_for_nothing = False
    return [] if asks_for_nothing else [no_effect(written.name, entry.ignored, where=written.where)]


def _suspicious_text_warnings(entry: Property, written: _Written) -> list[str]:
    if entry.kind is not Kind.TEXT:
        return []
    warnings = []
    if written.text != written.text.strip():
        warnings.append(f"{written.where}: {written.name}: the value begins or ends with white space")
    if " # " in written.text:
        reason = "the value includes the text after #; put comments on separate lines"
        warnings.append(f"{written.where}: {written.name}: {reason}")
    if len(written.text) > 1 and written.text.startswith('"') and written.text.endswith('"'):
        warnings.append(f"{written.where}: {written.name}: the quotes are part of the value")
    return warnings


def _text_of(value: object) -> str:
    if isinstance(value, str):
        return value
    if isinstance(value, (list, tuple)):
        return ",".join(str(item) for item in value)
    if isinstance(value, (int, float, AllowedErrors, MeasurementInterval)):
        return shown(value)
    return str(value)


def _wrong_kind(name: str, value: object, wanted: str) -> TypeError:
    return TypeError(f"the property {name} is {value!r}, not {wanted}")
