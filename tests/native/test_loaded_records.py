"""How many records of a load are written without a gap, so that the load can continue from there."""

from __future__ import annotations

import random

import pytest
from op_sources import source


def test_only_records_without_a_gap_before_them_count() -> None:
    drawn = source()
    for number, loaded in ((1, 0), (0, 2), (3, 2), (4, 2), (2, 5)):
        drawn.acknowledge_load_insert(number, ok=True)
        assert drawn.loaded_record_count == loaded


def test_the_count_stops_before_the_first_failed_record() -> None:
    drawn = source()
    for number in range(100):
        drawn.acknowledge_load_insert(number, ok=number not in (40, 70))
    assert drawn.loaded_record_count == 40


@pytest.mark.parametrize("batch", [1, 7])
def test_each_shard_counts_its_own_records(batch: int) -> None:
    shards, records = 3, 3 * 7 * 20
    for shard in range(shards):
        drawn = source(records, shard=shard, shards=shards, batchsize=batch)
        own = [number for number in range(records) if number // batch % shards == shard]
        late = own.pop(50)
        random.Random(shard).shuffle(own)
        for number in own:
            drawn.acknowledge_load_insert(number, ok=True)
        assert drawn.loaded_record_count == 50
        drawn.acknowledge_load_insert(late, ok=True)
        assert drawn.loaded_record_count == records / shards


def test_clones_count_together() -> None:
    drawn = source()
    drawn.clone().acknowledge_load_insert(0, ok=True)
    assert drawn.loaded_record_count == 1
