"""Gaps behave like sets of record numbers, and a workload knows which of its inserts were not acknowledged."""

from hypothesis import given
from hypothesis import strategies as st

from ycsbpy.config import make_config
from ycsbpy.ops import OpKind, Phase
from ycsbpy.workload.core import CoreWorkload, get_insert_tracker, possibly_missing_records, with_record_range
from ycsbpy.workload.gaps import MissingRecordRange, MissingRecordRanges

NUMBERS = st.sets(st.integers(0, 60))
RANGES = st.builds(range, st.integers(0, 70), st.integers(0, 70))


def gaps_of(numbers):
    return MissingRecordRanges.coalesce(MissingRecordRange.from_range(range(number, number + 1)) for number in numbers)


def numbers_in(gaps):
    return {number for gap in gaps for number in gap.records}


def workload_with(**properties):
    usual = {"recordcount": 10, "readproportion": 0.5, "updateproportion": 0, "insertproportion": 0.5}
    return CoreWorkload.from_config(make_config(usual | properties), 1)


def insert(workload, count, *, ok):
    for number in range(count):
        workload.source.acknowledge(workload.draw_as(OpKind.INSERT, Phase.RUN, number).key_number, ok)


def reads(workload, count):
    return [workload.draw_as(OpKind.READ, Phase.RUN, number).key_number for number in range(count)]


@given(NUMBERS, NUMBERS, RANGES, st.integers(0, 20))
def test_gaps_are_sets(numbers, others, records, count):
    gaps = gaps_of(numbers)
    assert gaps | gaps_of(others) == gaps_of(numbers | others)
    assert gaps.clip_to_range(records) == gaps_of(numbers & set(records))
    assert gaps.exclude_range(records) == gaps_of(numbers - set(records))
    assert gaps.count_records_outside_gaps(records) == len(set(records) - numbers)
    assert gaps.advance_skipping_gaps(records.start, count) == sorted(set(range(records.start, 200)) - numbers)[count]


@given(NUMBERS, st.integers(1, 10))
def test_joined_gaps_excuse_no_more_records(numbers, count):
    joined = gaps_of(numbers).merge_closest_ranges(count)
    assert len(joined.gaps) <= count
    assert numbers <= numbers_in(joined)
    for gap in joined:
        assert gap.max_missing_record_count == len(numbers & set(gap.records))
        assert gap.has_only_unacked_inserts == (gap.max_missing_record_count == len(gap.records))


@given(st.sets(st.integers(5, 59), max_size=50))
def test_a_run_passes_the_records_that_are_left_out(numbers):
    workload = with_record_range(workload_with(requestdistribution="sequential"), range(5, 60), gaps_of(numbers))
    expected = sorted(set(range(5, 60)) - numbers)
    assert reads(workload.with_inserts_from(70), 2 * len(expected)) == 2 * expected
    assert [workload.draw_as(OpKind.DELETE, Phase.RUN, 0).key_number for _ in expected] == expected


@given(st.lists(st.tuples(st.integers(1, 400), st.booleans()), max_size=6), st.sampled_from(["0/1", "1/3"]))
def test_a_workload_knows_its_failed_inserts(phases, shard):
    workload, failed, end = workload_with(shard=shard, operationcount=100_000, seed=1), set(), 0
    for count, ok in phases:
        for number in range(count):
            record = workload.draw_as(OpKind.INSERT, Phase.RUN, number).key_number
            workload.source.acknowledge(record, ok)
            if ok:
                end = record + 1
            else:
                failed.add(record)
        assert possibly_missing_records(workload) == gaps_of(failed)
        assert get_insert_tracker(workload).end == end


def test_the_next_step_of_a_search_fills_the_last_gap_and_keeps_the_others():
    first = workload_with()
    for count, ok in ((2, False), (3, True), (4, False)):
        insert(first, count, ok=ok)
    second = first.with_seed(2).with_inserts_from(15)
    insert(second, 3, ok=True)
    second.draw_as(OpKind.INSERT, Phase.RUN, 0)
    assert list(possibly_missing_records(first)) == [
        MissingRecordRange.from_range(range(10, 12)),
        MissingRecordRange.from_range(range(18, 19), is_exact=False),
    ]


def test_reads_of_the_latest_records_avoid_a_long_outage():
    workload = workload_with(requestdistribution="latest")
    insert(workload, 20_000, ok=False)
    assert set(reads(workload, 200)) == set(range(10))
    assert workload.source.missing_record_access_count == 0
    for _ in range(10):
        workload.draw_as(OpKind.DELETE, Phase.RUN, 0)
    reads(workload, 7)
    assert workload.source.missing_record_access_count == 7


def test_the_failed_inserts_of_a_load():
    source = workload_with(recordcount=200).source
    for number in range(150):
        source.acknowledge_load_insert(number, not 60 <= number < 130 and number != 3)
    assert (source.loaded_record_count, source.finished_load_insert_count) == (3, 150)
    assert source.failed_load_inserts(0, 150) == [range(3, 4), range(60, 130)]
    assert source.failed_load_inserts(61, 128) == [range(61, 128)]
