"""Makes a user's workload use the table that the user names with ``--table``, ``-p`` or an argument.

The workload's attribute ``table`` is changed, because its own methods read it too. A property file changes only the
table of a workload that has none of its own: such files serve many workloads, and a program must keep finding its data.
"""

from __future__ import annotations

from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from inspect import getattr_static
from typing import TYPE_CHECKING

from ycsbpy.config.config import Rank, Setting
from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError
from ycsbpy.workload.base import Workload

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.config import Config

__all__ = ["borrowed_workload", "keep_given_table", "table_warnings", "with_default_table", "workload_of_class"]

_GIVEN = "_ycsbpy_given_table"
"""The attribute of a workload whose table was changed. It has the new table."""


@dataclass(slots=True)
class _Loan:
    """A program's workload while calls of the library use it."""

    own_table: str
    calls: int = 0


_loans: dict[int, _Loan] = {}
"""By the ``id`` of the workload."""


def workload_of_class(kind: type[Workload], config: Config, seed: int) -> Workload:
    """Create a workload that uses the given table, unless its ``from_config`` makes its table from that name."""
    workload = kind.from_config(config, seed)
    table = _table_for(workload.table, config)
    if table != workload.table and not _reads_property(kind, workload.table, config, seed):
        _change_table(workload, table)
    return workload


@contextmanager
def borrowed_workload(workload: Workload, config: Config) -> Iterator[None]:
    """Let a program's object use the given table while the block runs. Raises ``UsageError`` if another call uses the
    object on another table."""
    loan = _loans.get(id(workload)) or _Loan(workload.table)
    table = _table_for(loan.own_table, config)
    if table != workload.table and not _has_read_only_table(workload):
        if loan.calls:
            in_use = f"this {type(workload).__name__} runs on the table {printable(workload.table)} now"
            raise UsageError(f"workload: {in_use}; make another object for {printable(table)}")
        _change_table(workload, table)
    _loans[id(workload)] = loan
    loan.calls += 1
    try:
        yield
    finally:
        loan.calls -= 1
        if not loan.calls:
            del _loans[id(workload)]
            if vars(workload).pop(_GIVEN, None) is not None:
                object.__setattr__(workload, "table", loan.own_table)


def keep_given_table(original: Workload, copy: Workload) -> Workload:
    """Return a copy that a workload has made of itself, with the table that the original was given."""
    if (table := getattr(original, _GIVEN, None)) is not None:
        _change_table(copy, table)
    return copy


def with_default_table(config: Config, table: str, where: str) -> Config:
    """Return properties with another table, which replaces a workload's own only if the user has replaced that."""
    changed = config.with_value("table", table, where)
    if _is_explicit(config):
        return changed
    return replace(changed, settings={**changed.settings, "table": Setting(table, where, Rank.FILE)})


def table_warnings(workload: Workload, config: Config) -> list[str]:
    """A line if the workload uses another table than the user has set."""
    if not config.was_set("table") or workload.table == config.text("table"):
        return []
    reason = f"{type(workload).__name__} uses its own, {printable(workload.table)}"
    if _has_read_only_table(workload):
        reason += ", because its property table has no setter"
    elif not _is_explicit(config):
        reason += "; --table changes that"
    return [str(config.error("table", reason))]


def _has_read_only_table(workload: Workload) -> bool:
    declared = getattr_static(workload, "table")
    return isinstance(declared, property) and declared.fset is None


def _is_explicit(config: Config) -> bool:
    return config.rank("table") >= Rank.OPTION


def _table_for(own_table: str, config: Config) -> str:
    if _is_explicit(config) or own_table == Workload.table:
        return config.text("table")
    return own_table


def _reads_property(kind: type[Workload], table: str, config: Config, seed: int) -> bool:
    """Whether the class has made ``table`` from the property, such as by adding a suffix."""
    if getattr_static(kind, "from_config") is vars(Workload)["from_config"]:
        return False
    try:
        return kind.from_config(config.without("table"), seed).table != table
    except UsageError:
        return True


def _change_table(workload: Workload, table: str) -> None:
    """A table that cannot be set stays, and ``table_warnings`` says so."""
    with suppress(AttributeError):
        object.__setattr__(workload, "table", table)  # also of a frozen dataclass
        vars(workload)[_GIVEN] = table
