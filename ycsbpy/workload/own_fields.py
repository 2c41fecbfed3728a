"""Finds the fields that a user's ``Workload`` writes, because an SQL table needs its columns in advance."""

from __future__ import annotations

import inspect
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.config.workload_columns import WorkloadColumns
from ycsbpy.drivers.capabilities import capabilities_of
from ycsbpy.drivers.registry import driver_class
from ycsbpy.drivers.rowcodec import field_names
from ycsbpy.drivers.server_names import SERVER_DRIVERS
from ycsbpy.ops import Phase
from ycsbpy.workload.base import Fields
from ycsbpy.workload.registry import make_workload

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.workload.base import Workload

__all__ = ["has_columns", "with_columns_of_workload"]


def has_columns(database: str) -> bool:
    """Return whether a database stores each field in a column."""
    if database == "sqlite":
        return True
    return database in SERVER_DRIVERS and "sql" in capabilities_of(driver_class(database)).supported_query_apis


def with_columns_of_workload(
    config: Config, workload: Workload, database: str, phase: Phase, seed: int | None
) -> Config:
    """Return the configuration with the columns that a user's workload needs for a phase, if the database has columns.

    ``seed`` is the one with which the workload was made from ``config``; ``None`` if the program has passed an object.
    """
    if config._columns is not None or not has_columns(database):  # noqa: SLF001  a worker gets its parent's
        return config
    own = getattr(workload.draw, "__self__", workload)  # the user's object, if this is a proxy
    declared = inspect.getattr_static(own, "fields", None)  # an older class may have a property of this name
    if inspect.ismemberdescriptor(declared):  # it has __slots__
        declared = getattr(own, "fields", None)
    if isinstance(declared, Fields):
        return _with_columns(config, _declared_columns(declared, phase))

    from ycsbpy.workload.field_sample import sample_fields

    phases = [each for each in (Phase.LOAD, Phase.RUN) if workload.operation_names(each)]
    sample = sample_fields(own, phases, None if seed is None else partial(make_workload, config, seed))
    columns = WorkloadColumns(
        has_own_names=not sample.characters.keys() <= set(field_names(config)),
        length=_length_with_headroom(sample.longest_bytes, config),
        needed_lengths={name: lengths.get(phase.name, 0) for name, lengths in sample.characters.items()},
        reads_other_columns=phase == Phase.RUN,
    )
    return _with_columns(config, columns)


def _with_columns(config: Config, columns: WorkloadColumns) -> Config:
    names = tuple(columns.needed_lengths) if columns.has_own_names else ()
    return replace(config, _columns=columns, _own_field_names=names)


def _declared_columns(fields: Fields, phase: Phase) -> WorkloadColumns:
    return WorkloadColumns(
        has_own_names=bool(fields.names),
        length=fields.length,
        needed_lengths=dict.fromkeys(fields.names, fields.length),
        reads_other_columns=phase == Phase.RUN and not fields.names,
        is_declared=True,
    )


def _length_with_headroom(longest: int, config: Config) -> int:
    """Return a column length that leaves room for longer values than those in the sample; 0 if ``fieldlength`` does."""
    needed = longest if config.was_set("fieldlength") else 2 * longest
    if needed <= config.integer("fieldlength"):
        return 0
    return 1 << (2 * longest).bit_length()
