"""Lets each dataclass field declare how to merge its values from two load generators."""

from __future__ import annotations

import operator
from collections.abc import Mapping
from dataclasses import field, fields, is_dataclass, replace
from typing import TYPE_CHECKING, Any, TypeVar

from ycsbpy.measure.windows import added
from ycsbpy.measure.work_counters import WORK_KEY

if TYPE_CHECKING:
    from collections.abc import Callable

__all__ = [
    "counter_delta",
    "make_first_nonempty_field",
    "make_mergeable_field",
    "make_optional_mergeable_field",
    "make_summed_dict_field",
    "make_summed_field",
    "merge_fields",
]

_DataclassT = TypeVar("_DataclassT")


def make_mergeable_field(rule: Callable[[Any, Any], Any], *, work: bool | None = None, **options: Any) -> Any:
    """Declare a dataclass field that ``merge_fields`` combines by calling ``rule(left, right)``.

    A field of ``PhaseCounts`` must also say whether it describes ``work`` (see ``work_counters.py``). ``options`` are
    passed to ``dataclasses.field``.
    """
    return field(metadata={"rule": rule, WORK_KEY: work}, **options)


def make_summed_field(**options: Any) -> Any:
    """Declare a dataclass field whose values are added when two workers' results are merged."""
    return make_mergeable_field(operator.add, **options)


def make_summed_dict_field(**options: Any) -> Any:
    """Declare a mapping field whose values are added key by key when two workers' results are merged."""
    return make_mergeable_field(lambda left, right: added((left, right)), default_factory=dict, **options)


def make_first_nonempty_field(default: object, **options: Any) -> Any:
    """Declare a dataclass field that keeps the first non-empty value when two workers' results are merged."""
    return make_mergeable_field(lambda left, right: left or right, default=default, **options)


def make_optional_mergeable_field(rule: Callable[[Any, Any], Any], **options: Any) -> Any:
    """Declare an optional dataclass field that becomes ``rule(left, right)`` when two workers' results are merged.

    If either worker's value is ``None``, so is the merged value.
    """
    return make_mergeable_field(
        lambda left, right: None if left is None or right is None else rule(left, right), default=None, **options
    )


def merge_fields(left: _DataclassT, right: _DataclassT) -> _DataclassT:
    """Merge two instances of a dataclass, using the merge function that each field declares with
    ``make_mergeable_field``.

    Other fields keep the value of ``left``.
    """
    sums = {
        one.name: one.metadata["rule"](getattr(left, one.name), getattr(right, one.name))
        for one in fields(left)  # type: ignore[arg-type]
        if one.metadata
    }
    return replace(left, **sums)  # type: ignore[type-var]


def counter_delta(now: Any, earlier: Any) -> Any:
    """Return how much each integer counter grew between two snapshots, recursing into mappings and dataclasses.

    Counters in a mapping are omitted if they did not change. Values that are not counters (``max_ns`` fields and
    non-integers) are copied from ``now``.
    """
    if isinstance(now, Mapping):
        gains = {key: counter_delta(value, earlier.get(key)) if earlier else value for key, value in now.items()}
        return {key: gain for key, gain in gains.items() if gain != 0}
    if earlier is not None and is_dataclass(earlier):
        names = (one.name for one in fields(earlier) if one.name != "max_ns")
        return replace(now, **{name: counter_delta(getattr(now, name), getattr(earlier, name)) for name in names})
    return now - earlier if isinstance(now, int) and earlier is not None else now
