"""Where a load splits its table."""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter

import pytest

from ycsbpy.config import make_config
from ycsbpy.workload.core import CoreWorkload
from ycsbpy.workload.region_boundaries import region_boundaries, suggested_region_count


def workload(**properties: object) -> CoreWorkload:
    return CoreWorkload.from_config(make_config(properties), seed=1)


@pytest.mark.parametrize("order", ["hashed", "ordered"])
@pytest.mark.parametrize("start", [0, 5_000])
def test_each_region_gets_the_same_number_of_records(order: str, start: int) -> None:
    core = workload(recordcount=20_000, insertstart=start, insertorder=order)
    boundaries = region_boundaries(core, 64)
    assert boundaries == sorted(set(boundaries))
    filled = Counter(bisect_right(boundaries, core.key(number)) for number in range(start, 20_000))
    assert len(filled) == 64
    assert max(filled.values()) - min(filled.values()) <= 1


def test_a_large_table_is_split_by_a_part_of_its_keys() -> None:
    core = workload(recordcount=10**9)
    boundaries = region_boundaries(core, 8)
    filled = Counter(bisect_right(boundaries, core.key(number)) for number in range(7, 10**9, 99_991))
    assert max(filled.values()) < 1.1 * filled.total() / 8


def test_fewer_records_than_regions() -> None:
    assert len(region_boundaries(workload(recordcount=3), 64)) == 2
    assert region_boundaries(workload(recordcount=1), 64) == []


def test_the_number_of_regions_depends_on_the_data_and_the_stores() -> None:
    assert suggested_region_count(workload(recordcount=1000), stores=3) == 12
    assert 1000 < suggested_region_count(workload(recordcount=10**8), stores=3) < 2000
