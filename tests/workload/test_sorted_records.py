"""A load in key order gets each record once, in passes of bounded size."""

import pytest

from ycsbpy._native.workload import SortedRecords
from ycsbpy.config import make_config
from ycsbpy.ops import Phase
from ycsbpy.workload import key_ranges
from ycsbpy.workload.core import CoreWorkload

RECORDS = 1200


@pytest.fixture(autouse=True)
def _small_passes(monkeypatch):
    monkeypatch.setattr(key_ranges, "_MAX_RECORDS_PER_PASS", 200)


def workload_with(records=RECORDS, **properties):
    return CoreWorkload.from_config(make_config({"recordcount": records, "fieldcount": 2, **properties}), seed=7)


def load(workload, count):
    rows = []
    for number in range(count):
        operation = workload.draw(Phase.LOAD, number)
        rows.append((operation.key, operation.values))
        workload.source.acknowledge_load_insert(number, True)
    return rows


@pytest.mark.parametrize("records", [1, 13, RECORDS])
@pytest.mark.parametrize("keys", [{}, {"profile": "go-ycsb"}, {"insertorder": "ordered"}], ids=str)
def test_the_records_are_those_of_an_ordinary_load(records, keys):
    workload = workload_with(records, **keys)
    order = SortedRecords(workload.source, key_ranges.plan_passes(workload, 40, ()))
    assert load(workload.for_thread(), records) == sorted(load(workload_with(records, **keys), records))
    assert sum(order.range_sizes()) == records
    with pytest.raises(IndexError, match="fewer records"):
        workload.draw(Phase.LOAD, records)


def test_finished_ranges_are_left_out():
    workload = workload_with()
    first, *_ = key_ranges.plan_passes(workload, 3, ())[0]
    SortedRecords(workload.source, key_ranges.plan_passes(workload, 40, [first]))
    assert load(workload, 800) == sorted(load(workload_with(), RECORDS))[400:]


def test_a_pass_is_freed_only_when_its_inserts_have_finished():
    workload = workload_with()
    SortedRecords(workload.source, key_ranges.plan_passes(workload, 40, ()))
    first = workload.draw(Phase.LOAD, 0).key
    workload.draw(Phase.LOAD, 500)
    assert load(workload, RECORDS)[0][0] == first
    with pytest.raises(IndexError):
        workload.draw(Phase.LOAD, 0)


def test_a_pass_over_a_huge_table_can_be_cancelled():
    workload = workload_with(10**12)
    order = SortedRecords(workload.source, [[(0, 1)]])
    order.cancel()
    order.wait_for_first_pass()
    assert order.range_sizes() == []
