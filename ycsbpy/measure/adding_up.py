"""Lets each field of a dataclass declare how its values of two load generators add up."""

from __future__ import annotations

import operator
from collections.abc import Mapping
from dataclasses import field, fields, is_dataclass, replace
from typing import TYPE_CHECKING, Any, TypeVar

from ycsbpy.measure.windows import added

if TYPE_CHECKING:
    from collections.abc import Callable

__all__ = ["add_fields", "adds_up", "first_given", "gained", "if_both", "summed", "summed_by_key"]

_Record = TypeVar("_Record")


def adds_up(rule: Callable[[Any, Any], Any], **options: Any) -> Any:
    """A field whose sum is ``rule(ours, theirs)``. The options are those of ``dataclasses.field``."""
    return field(metadata={"rule": rule}, **options)


def summed(**options: Any) -> Any:
    """A field that is added with ``+``."""
    return adds_up(operator.add, **options)


def summed_by_key() -> Any:
    """A mapping whose values with the same key are added with ``+``."""
    return adds_up(lambda ours, theirs: added((ours, theirs)), default_factory=dict)


def first_given(default: object) -> Any:
    """A field that takes the first value that is not empty."""
    return adds_up(lambda ours, theirs: ours or theirs, default=default)


def if_both(rule: Callable[[Any, Any], Any]) -> Any:
    """An optional field whose sum is unknown unless both values are known."""
    return adds_up(lambda ours, theirs: None if ours is None or theirs is None else rule(ours, theirs), default=None)


def add_fields(ours: _Record, theirs: _Record) -> _Record:
    """Add two records by the rules of their fields. A field without a rule keeps our value."""
    sums = {
        one.name: one.metadata["rule"](getattr(ours, one.name), getattr(theirs, one.name))
        for one in fields(ours)  # type: ignore[arg-type]
        if one.metadata
    }
    return replace(ours, **sums)  # type: ignore[type-var]


def gained(now: Any, earlier: Any) -> Any:
    """Subtract the whole numbers of an earlier state, also inside of mappings and records. Other values stay, and so
    does a ``max_ns``. A mapping keeps no zeros."""
    if isinstance(now, Mapping):
        gains = {key: gained(value, earlier.get(key)) if earlier else value for key, value in now.items()}
        return {key: gain for key, gain in gains.items() if gain != 0}
    if earlier is not None and is_dataclass(earlier):
        names = (one.name for one in fields(earlier) if one.name != "max_ns")
        return replace(now, **{name: gained(getattr(now, name), getattr(earlier, name)) for name in names})
    return now - earlier if isinstance(now, int) and earlier is not None else now
