"""Operation sources for the native tests, with default properties that tests can change."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ycsbpy._native.workload import PHASE_RUN, OperationSource
from ycsbpy.config import WorkloadSettings, make_config

if TYPE_CHECKING:
    import oracle

    from ycsbpy._native import workload

READ, UPDATE, INSERT, SCAN, READ_MODIFY_WRITE, DELETE = range(6)
READ_ONLY = (1.0, 0.0, 0.0, 0.0, 0.0, 0.0)
SCAN_ONLY = (0.0, 0.0, 0.0, 1.0, 0.0, 0.0)
INSERT_ONLY = (0.0, 0.0, 1.0, 0.0, 0.0, 0.0)
DISTRIBUTIONS = ["uniform", "zipfian", "zipfian-exact", "latest", "hotspot", "exponential", "sequential"]
"""All request distributions."""


_PROPERTIES = {"recordcount": 1000, "readproportion": 1, "updateproportion": 0, "insertorder": "ordered"}
PARAMETERS: dict[str, Any] = {
    **WorkloadSettings.from_config(make_config(_PROPERTIES)).source_arguments(),
    "seed": 20260101,
    "firstinsert": 0,
    "go_ycsb_values": False,
}
"""The default arguments of ``OperationSource``. Keys are ordered, so ``key_number`` returns the record that was
drawn."""


def source(records: int = 1000, **changes: Any) -> OperationSource:
    """Create a source for ``records`` loaded records."""
    unknown = changes.keys() - PARAMETERS.keys()
    assert not unknown, unknown
    arguments: dict[str, Any] = PARAMETERS | {"recordcount": records, "insertcount": records} | changes
    return OperationSource(**arguments)


def records(drawn: OperationSource, count: int, first: int = 0) -> list[int]:
    """The records that the operations ``first`` to ``first + count - 1`` of a run use."""
    draw = drawn.draw
    return [draw(PHASE_RUN, number).key_number for number in range(first, first + count)]


def grow(drawn: OperationSource, limit: int, number: int = 0) -> int:
    """Draw operations and acknowledge all inserts until the number of records reaches the limit. Return the number of
    the next operation."""
    while drawn.readable_range_end < limit:
        operation = drawn.draw(PHASE_RUN, number)
        number += 1
        if operation.kind == INSERT:
            drawn.acknowledge(operation.key_number, ok=True)
    return number


DEFAULTS: dict[str, Any] = {
    **PARAMETERS,
    "seed": 42,
    "operationcount": 100_000,
    "proportions": (0.95, 0.05, 0.0, 0.0, 0.0, 0.0),
    "insertorder": "hashed",
}

WORKLOADS: dict[str, dict[str, Any]] = {
    "a": {"proportions": (0.5, 0.5, 0.0, 0.0, 0.0, 0.0), "requestdistribution": "zipfian"},
    "b": {"proportions": (0.95, 0.05, 0.0, 0.0, 0.0, 0.0), "requestdistribution": "zipfian"},
    "c": {"proportions": (1.0, 0.0, 0.0, 0.0, 0.0, 0.0), "requestdistribution": "zipfian"},
    "d": {"proportions": (0.95, 0.0, 0.05, 0.0, 0.0, 0.0), "requestdistribution": "latest"},
    "e": {"proportions": (0.0, 0.0, 0.05, 0.95, 0.0, 0.0), "requestdistribution": "zipfian", "maxscanlength": 100},
    "f": {"proportions": (0.5, 0.0, 0.0, 0.0, 0.5, 0.0), "requestdistribution": "zipfian"},
}
"""As Cooper et al. published them, with the defaults above."""


def parameters(**changes: Any) -> dict[str, Any]:
    assert changes.keys() <= DEFAULTS.keys()
    return {**DEFAULTS, **changes}


def seen(operation: oracle.Drawn | workload.Operation) -> tuple[object, ...]:
    """All that an operation says, in a form that compares."""
    fields, values = operation.fields, operation.values
    return (
        operation.number,
        operation.kind,
        operation.key,
        operation.key_number,
        None if fields is None else list(fields),
        None if values is None else list(values.items()),
        operation.scan_length,
    )
