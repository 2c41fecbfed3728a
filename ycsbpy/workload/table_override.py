"""Points a custom workload at the table that the user chose, by overwriting its ``table`` attribute.

- A table from ``--table``, ``-p`` or an API argument always applies.
- A table from a property file applies only if the workload declares none. Several workloads can thus share one file and
  keep their own tables.
"""

from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from inspect import getattr_static
from typing import TYPE_CHECKING

from ycsbpy.config.config import Rank, Setting
from ycsbpy.config.user_code import call_from_config
from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError
from ycsbpy.workload.base import Workload

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.config import Config

_WORKLOAD_ATTR_FOR_USER_TABLE = "_ycsbpy_given_table"
"""The name of the attribute in which a workload object remembers the table that the user chose, as with ``--table``."""


@dataclass(slots=True)
class _TableNameOverride:
    """A reference-counted, temporary override of ``workload.table``. The original name is restored when the last
    benchmark that uses the workload ends."""

    original_table: str
    reference_count: int = 0


_overrides_by_workload_id: dict[int, _TableNameOverride] = {}
"""The table names to restore when the running benchmarks end, keyed by ``id(workload)``."""


def instantiate_workload(workload_class: type[Workload], config: Config, seed: int) -> Workload:
    """Instantiate a workload class, and point it at the configured table.

    A class that reads the ``table`` setting itself, for example to add a suffix, keeps the name that it computed.
    """
    workload = call_from_config(workload_class, Workload, config=config, seed=seed)
    table = _effective_table(workload.table, config)
    if table != workload.table and not _reads_table_name_from_config(workload_class, workload.table, config, seed):
        _set_table_name(workload, table)
    return workload


@contextmanager
def override_table(workload: Workload, config: Config) -> Iterator[None]:
    """Temporarily point a user's workload object at the configured table.

    Raises ``UsageError`` if a concurrent call is using the object with another table.
    """
    usage = _overrides_by_workload_id.get(id(workload)) or _TableNameOverride(workload.table)
    table = _effective_table(usage.original_table, config)
    if table != workload.table and not _is_table_attribute_read_only(workload):
        if usage.reference_count:
            in_use = f"this {type(workload).__name__} runs on the table {printable(workload.table)} now"
            raise UsageError(f"workload: {in_use}; make another object for {printable(table)}")
        _set_table_name(workload, table)
    _overrides_by_workload_id[id(workload)] = usage
    usage.reference_count += 1
    try:
        yield
    finally:
        usage.reference_count -= 1
        if not usage.reference_count:
            del _overrides_by_workload_id[id(workload)]
            if vars(workload).pop(_WORKLOAD_ATTR_FOR_USER_TABLE, None) is not None:
                object.__setattr__(workload, "table", usage.original_table)


def inherit_table_override(original: Workload, copy: Workload) -> Workload:
    """Point ``copy`` at the same user-chosen table (``--table``) as ``original``, if there is one, and return
    ``copy``."""
    if (table := getattr(original, _WORKLOAD_ATTR_FOR_USER_TABLE, None)) is not None:
        _set_table_name(copy, table)
    return copy


def with_default_table(config: Config, table: str, origin: str) -> Config:
    """Return the configuration with its table name replaced by ``table``.

    A workload class that declares its own table still keeps that table, unless the user passed an option such as
    ``--table``.
    """
    changed = config.with_value("table", table, origin)
    if _is_table_explicit(config):
        return changed
    return replace(changed, settings={**changed.settings, "table": Setting(table, origin, Rank.FILE)})


def warnings_if_table_option_ignored(workload: Workload, config: Config) -> list[str]:
    """Return a warning if the workload ignores the table that the user set."""
    if not config.was_set("table") or workload.table == config.text("table"):
        return []
    reason = f"{type(workload).__name__} uses its own, {printable(workload.table)}"
    if _is_table_attribute_read_only(workload):
        reason += ", because its property table has no setter"
    elif not _is_table_explicit(config):
        reason += "; --table changes that"
    return [str(config.error("table", reason))]


def _is_table_attribute_read_only(workload: Workload) -> bool:
    declared = getattr_static(workload, "table")
    return isinstance(declared, property) and declared.fset is None


def _is_table_explicit(config: Config) -> bool:
    return config.rank("table") >= Rank.OPTION


def _effective_table(original_table: str, config: Config) -> str:
    if _is_table_explicit(config) or original_table == Workload.table:
        return config.text("table")
    return original_table


def _reads_table_name_from_config(workload_class: type[Workload], table: str, config: Config, seed: int) -> bool:
    """Whether the workload class derives its table from the ``table`` property, for example by adding a suffix."""
    if getattr_static(workload_class, "from_config") is vars(Workload)["from_config"]:
        return False
    try:
        return workload_class.from_config(config.without("table"), seed).table != table
    except UsageError:
        return True


def _set_table_name(workload: Workload, table: str) -> None:
    """Set the workload's table name. Does nothing if that attribute is read-only; ``warnings_if_table_option_ignored``
    reports this case."""
    with suppress(AttributeError):
        object.__setattr__(workload, "table", table)  # works on frozen dataclasses too
        vars(workload)[_WORKLOAD_ATTR_FOR_USER_TABLE] = table
