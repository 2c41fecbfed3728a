"""Lets each counter declare how to merge its values from two load generators, and whether it describes work.

Runs that did different work are not ranked: a query that returns fewer rows is quicker, but the database is no faster.
``comparison/work.py`` compares all counters that are declared so.
"""

from __future__ import annotations

import operator
from collections.abc import Mapping
from dataclasses import field, fields, is_dataclass, replace
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.measure.windows import added

if TYPE_CHECKING:
    from collections.abc import Callable


WORK_KEY = "work"
"""The key of the declaration in a field's metadata. Its value is one of these:

- A ``WorkCounter``.
- ``True``: the field holds a dataclass, or one for each kind of operation, whose own fields have declarations.
- ``False``: the field describes speed, contention, or the way in which the work was done.
"""


class Ratio(NamedTuple):
    """A count in relation to another, such as the failed operations of a run to all of them.

    - ``whole``: 0 if the ratio is unknown.
    - ``abandoned``: the failed attempts, which are not in ``whole`` but may have added to ``part``.
    - ``block_variance``: the variance of the ratio, as estimated from the blocks of the run; 0 if unknown.
    """

    part: float = 0
    whole: int = 0
    abandoned: int = 0
    block_variance: float = 0.0


class WorkCounter(NamedTuple):
    """How to compare one counter between two sets of runs.

    - ``text``: the words after the two values in a message. They also identify the counter.
    - ``ratio``: computes the value from the dataclass that has the field, and the ``Accounting`` of its operations.
    - ``tolerance``: the difference that sound runs may have.
    - ``factor``: for an amount per operation, such as rows, how many times larger one side's may be. 0 for a share of
      operations or calls that left their work undone.
    - ``since``: the first release that counts this. The value of earlier reports is unknown rather than 0.
    """

    text: str
    ratio: Callable[[Any, Any], Ratio]
    tolerance: float
    factor: float = 0
    since: tuple[int, ...] = ()


def make_counter_field(*, work: WorkCounter | bool, **options: Any) -> Any:
    """Declare a dataclass field, and whether it describes work. ``options`` are passed to ``dataclasses.field``."""
    return field(metadata={WORK_KEY: work}, **(options or {"default": 0}))


def declared_work(counts: Any) -> dict[str, Any]:
    """Return the declarations of those fields of a dataclass that describe work, by field name."""
    return {one.name: one.metadata[WORK_KEY] for one in fields(counts) if one.metadata[WORK_KEY]}


def make_mergeable_field(
    rule: Callable[[Any, Any], Any], *, work: WorkCounter | bool | None = None, **options: Any
) -> Any:
    """Declare a dataclass field that ``merge_fields`` combines by calling ``rule(left, right)``.

    A field of ``PhaseCounts`` must also say whether it describes ``work`` (see ``WORK_KEY``). ``options`` are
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


def merge_fields[DataclassT](left: DataclassT, right: DataclassT) -> DataclassT:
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

    Counters in a mapping are omitted if they did not change. Values that are not counters (``max_ns`` fields, booleans
    and other non-integers) are copied from ``now``.
    """
    if isinstance(now, Mapping):
        gains = {key: counter_delta(value, earlier.get(key)) if earlier else value for key, value in now.items()}
        return {key: gain for key, gain in gains.items() if gain != 0}
    if earlier is not None and is_dataclass(earlier):
        names = (one.name for one in fields(earlier) if one.name != "max_ns")
        return replace(now, **{name: counter_delta(getattr(now, name), getattr(earlier, name)) for name in names})
    return now - earlier if type(now) is int and earlier is not None else now
