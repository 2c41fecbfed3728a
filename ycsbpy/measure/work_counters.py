"""Lets each counter of a phase declare whether it describes the work that was done.

Runs that did different work are not ranked: a query that returns fewer rows is quicker, but the database is no faster.
``report/comparison/work.py`` compares all counters that are declared here.
"""

from __future__ import annotations

from dataclasses import field, fields
from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.statistics.ratios import Ratio

__all__ = ["WORK_KEY", "WorkCounter", "declared_work", "make_counter_field"]

WORK_KEY = "work"
"""The key of the declaration in a field's metadata. Its value is one of these:

- A ``WorkCounter``.
- ``True``: the field holds a dataclass, or one for each kind of operation, whose own fields have declarations.
- ``False``: the field describes speed, contention, or the way in which the work was done.
"""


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
