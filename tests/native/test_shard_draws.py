"""A run that is divided over several load generators does what one load generator would do."""

from __future__ import annotations

from typing import Any

import pytest
from op_sources import INSERT, READ_ONLY, WORKLOADS, parameters, seen, source

from ycsbpy._native.workload import PHASE_LOAD, PHASE_RUN, PHASE_WARMUP, Operation, OperationSource

OPERATIONS = 6000
"""More than a block of eight shards has."""


def run(shard: int = 0, shards: int = 1, *, batch: int = 1, count: int = OPERATIONS, **changes: Any) -> list[Operation]:
    """All rows that a shard draws in a run of ``count`` rows. Inserts are acknowledged at once."""
    drawn = OperationSource(
        **parameters(operationcount=count, fieldlength=9, shard=shard, shards=shards, batchsize=batch, **changes)
    )
    rows = []
    for first in range(shard * batch, count, shards * batch):
        kind = drawn.draw(PHASE_RUN, first)
        rows.append(kind)
        rows += [
            drawn.generate_of_type(kind.kind, PHASE_RUN, row) for row in range(first + 1, min(first + batch, count))
        ]
        for row in rows[-batch:]:
            if row.kind == INSERT:
                drawn.acknowledge(row.key_number, ok=True)
    return rows


@pytest.mark.parametrize("shards", [2, 3, 8])
@pytest.mark.parametrize("workload", WORKLOADS)
def test_all_shards_together_do_the_operations_of_one(workload: str, shards: int) -> None:
    alone = run(**WORKLOADS[workload])
    parts = [run(shard, shards, **WORKLOADS[workload]) for shard in range(shards)]
    together = sorted((row for part in parts for row in part), key=lambda row: row.number)
    assert [(row.number, row.kind) for row in together] == [(row.number, row.kind) for row in alone]
    assert inserted(together) == inserted(alone)
    if not inserted(alone):
        assert list(map(seen, together)) == list(map(seen, alone))
    for part in parts:
        reads_only_what_exists(part)


def inserted(rows: list[Operation]) -> list[int]:
    """The records that the rows insert, sorted; twice if one is inserted twice."""
    return sorted(row.key_number for row in rows if row.kind == INSERT)


def reads_only_what_exists(rows: list[Operation]) -> None:
    """Every record is one of the 1,000 loaded ones, or this shard has inserted it before."""
    exist = set(range(1000))
    for row in rows:
        if row.kind == INSERT:
            exist.add(row.key_number)
        assert row.key_number in exist


@pytest.mark.parametrize("count", [OPERATIONS, 100, 1])
def test_batches_leave_no_number_out(count: int) -> None:
    batches: dict[str, Any] = {"batch": 7, "count": count, "proportions": (0.5, 0.0, 0.5, 0.0, 0.0, 0.0)}
    records = inserted([row for shard in range(3) for row in run(shard, 3, **batches)])
    assert records == inserted(run(**batches)) == list(range(1000, 1000 + len(records)))


def test_inserts_after_the_planned_end_are_different_too() -> None:
    """A warm-up inserts records too, so a run can need more numbers than it has inserts itself."""
    records: list[int] = []
    for shard in range(3):
        drawn = source(shard=shard, shards=3, operationcount=500, proportions=(0.5, 0.0, 0.5, 0.0, 0.0, 0.0))
        for domain in (PHASE_WARMUP, PHASE_RUN):
            rows = [drawn.draw(domain, number) for number in range(shard, 5000, 3)]
            records += inserted(rows)
    assert len(set(records)) == len(records)
    assert max(records) - 1000 < len(records) + 512


def test_answers_about_records_of_other_shards_change_nothing() -> None:
    drawn = source(shard=1, shards=2, proportions=(0.0, 0.0, 1.0, 0.0, 0.0, 0.0))
    for record in (1000, 5000):
        drawn.acknowledge(record, ok=True)
    first = drawn.draw(PHASE_RUN, 1).key_number
    for record in (1000, first - 1, first + 1, first + 512, first + 10_000):
        drawn.acknowledge(record, ok=True)
    assert (first, drawn.readable_range_end) == (1512, 1000)
    drawn.acknowledge(first, ok=True)
    assert drawn.readable_range_end == 1001


def test_a_load_is_divided_by_its_numbers_alone() -> None:
    alone, part = source(), source(shard=2, shards=3)
    for number in range(2, 50, 3):
        assert seen(alone.draw(PHASE_LOAD, number)) == seen(part.draw(PHASE_LOAD, number))


@pytest.mark.parametrize(
    ("changes", "problem"),
    [
        ({"shard": 3, "shards": 3}, "must be below"),
        ({"shards": 0}, "must be below"),
        ({"shards": 1001}, "at most 1000"),
        ({"shards": 2, "proportions": (0.5, 0.0, 0.0, 0.0, 0.0, 0.5)}, "cannot delete"),
        ({"batchsize": 0}, "batchsize"),
    ],
)
def test_impossible_shards(changes: dict[str, Any], problem: str) -> None:
    with pytest.raises(ValueError, match=problem):
        source(**{"proportions": READ_ONLY, **changes})
