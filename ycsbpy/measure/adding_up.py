"""Lets each dataclass field declare how to merge its values from two load generators."""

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
    """Declare a field whose two values are merged by calling ``rule``. ``options`` go to ``dataclasses.field``."""
    return field(metadata={"rule": rule}, **options)


def summed(**options: Any) -> Any:
    """Declare a field that is merged with ``+``."""
    return adds_up(operator.add, **options)


def summed_by_key() -> Any:
    """Declare a mapping field that is merged by adding the values of equal keys."""
    return adds_up(lambda left, theirs: added((left, theirs)), default_factory=dict)


def first_given(default: object) -> Any:
    """Declare a field that is merged by taking the first non-empty value."""
    return adds_up(lambda left, theirs: left or theirs, default=default)


def if_both(rule: Callable[[Any, Any], Any]) -> Any:
    """Declare an optional field that is merged by ``rule``, or becomes ``None`` if either value is ``None``."""
    return adds_up(lambda left, theirs: None if left is None or theirs is None else rule(left, theirs), default=None)


def add_fields(left: _Record, theirs: _Record) -> _Record:
    """Merge two dataclass instances by their fields' rules. A field without a rule keeps the first instance's value."""
    sums = {
        one.name: one.metadata["rule"](getattr(left, one.name), getattr(theirs, one.name))
        for one in fields(left)  # type: ignore[arg-type]
        if one.metadata
    }
    return replace(left, **sums)  # type: ignore[type-var]


def gained(now: Any, earlier: Any) -> Any:
    """Subtract an earlier snapshot's integer counters, recursing into mappings and dataclasses.

    Other values and ``max_ns`` fields are unchanged. Zero entries are removed from mappings.
    """
    if isinstance(now, Mapping):
        gains = {key: gained(value, earlier.get(key)) if earlier else value for key, value in now.items()}
        return {key: gain for key, gain in gains.items() if gain != 0}
    if earlier is not None and is_dataclass(earlier):
        names = (one.name for one in fields(earlier) if one.name != "max_ns")
        return replace(now, **{name: gained(getattr(now, name), getattr(earlier, name)) for name in names})
    return now - earlier if isinstance(now, int) and earlier is not None else now
