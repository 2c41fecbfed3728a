"""Finds the fields that a user's ``Workload`` writes, because an SQL table needs its columns in advance."""

from __future__ import annotations

import dis
import inspect
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from copy import deepcopy
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.drivers.capabilities import capabilities_of
from ycsbpy.drivers.registry import driver_class
from ycsbpy.drivers.rowcodec import field_names
from ycsbpy.drivers.server_names import SERVER_DRIVERS
from ycsbpy.ops import Phase

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.workload.base import Workload

__all__ = ["with_fields_of_workload"]

_SAMPLED_OPERATIONS = 1000


def with_fields_of_workload(config: Config, workload: Workload, database: str, *, is_load: bool) -> Config:
    """Return a driver's configuration, with the names and the length of the workload's fields if it needs columns."""
    workload = getattr(workload.draw, "__self__", workload)  # the user's object, if this is a proxy
    if type(workload).__module__.startswith("ycsbpy.") or not _has_columns(database):
        return config
    names, length = set(field_names(config)), config.integer("fieldlength")
    lengths = _sample_field_lengths(workload, names, length)
    if not lengths.keys() <= names:
        config = replace(config, _own_field_names=tuple(lengths))
    longest = max(lengths.values(), default=0)
    if longest > length or (2 * longest > length and not config.was_set("fieldlength")):
        # A load leaves room for values that are longer than those in the sample.
        length = 1 << (2 * longest).bit_length() if is_load else max(length, longest)
        config = config.with_value("fieldlength", str(length), type(workload).__name__)
    return config


def _has_columns(database: str) -> bool:
    if database == "sqlite":
        return True
    return database in SERVER_DRIVERS and "sql" in capabilities_of(driver_class(database)).supported_query_apis


def _sample_field_lengths(workload: Workload, usual_names: set[str], usual_length: int) -> dict[str, int]:
    """Return the greatest length of each field in the first operations; empty for a workload with YCSB's fields."""
    lengths: dict[str, int] = {}
    if _has_shared_counter(workload):
        return lengths
    for phase in (Phase.LOAD, Phase.RUN):
        # It may have fewer operations, and the job reports its bugs.
        with _class_attributes_restored(type(workload)), suppress(Exception):
            locks = {id(value): value for value in vars(workload).values() if hasattr(value, "acquire")}
            copy = deepcopy(workload, locks)  # locks cannot be copied, so they are shared
            for number in range(_SAMPLED_OPERATIONS):
                for name, value in (copy.draw(phase, number).values or {}).items():
                    lengths[str(name)] = max(lengths.get(name, 0), len(value) if isinstance(value, bytes) else 0)
                if lengths and lengths.keys() <= usual_names and max(lengths.values()) <= usual_length:
                    return {}
    return lengths


@contextmanager
def _class_attributes_restored(cls: type) -> Iterator[None]:
    """Undo assignments such as ``MyWorkload.count += 1``, which a copy shares with the original."""
    saved = [(base, name, value) for base in cls.__mro__ for name, value in vars(base).items()]
    try:
        yield
    finally:
        for base, name, value in saved:
            if vars(base).get(name) is not value:
                setattr(base, name, value)


def _has_shared_counter(workload: Workload) -> bool:
    """Whether the workload's code uses a counter outside its object, which even a copy would advance."""
    methods = inspect.getmembers_static(workload, inspect.isfunction)
    shared = [*vars(type(workload)).values(), *(method for _, method in methods)]
    visited = set()
    while shared:
        if isinstance(value := shared.pop(), Iterator):
            return True
        if inspect.isfunction(value) and value not in visited and not str(value.__module__).startswith("ycsbpy."):
            visited.add(value)
            for instruction in dis.get_instructions(value):
                is_nonlocal = instruction.opname == "STORE_DEREF" and instruction.argval in value.__code__.co_freevars
                if is_nonlocal or instruction.opname == "STORE_GLOBAL":
                    return True
            with suppress(ValueError):  # a variable of the closure has no value yet
                outer = inspect.getclosurevars(value)
                shared += (*outer.globals.values(), *outer.nonlocals.values())
    return False
