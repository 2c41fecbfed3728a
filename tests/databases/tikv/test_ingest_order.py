"""The records that ``load --ingest`` sends are those of an ordinary load, in the order of their keys."""

import asyncio

import pytest

from ycsbpy._native.workload import RecordsInRange, collect_records
from ycsbpy.config import make_config
from ycsbpy.databases.tikv.ingest import key_ranges
from ycsbpy.databases.tikv.ingest.key_ranges import count_regions_by_size, find_records, first_key_of
from ycsbpy.drivers.rowcodec import RowCodec
from ycsbpy.ops import Phase
from ycsbpy.proto import import_sstpb_pb2 as import_sstpb
from ycsbpy.tables.lifecycle.factory import adapt
from ycsbpy.tables.progress.ingested_ranges import IngestedRanges
from ycsbpy.workload.core import CoreWorkload
from ycsbpy.workload.key_ranges import plan_passes

KEY_FORMATS = [
    {},
    {"zeropadding": 5},
    {"zeropadding": 19},
    {"zeropadding": 25, "keyprefix": ""},
    {"keyprefix": "a long prefix of 20 ü0"},
    {"minkeylength": 23, "maxkeylength": 24},  # letters sort after digits
    {"minkeylength": 8, "maxkeylength": 9, "insertorder": "ordered"},  # only some keys get letters
    {"minkeylength": 23, "maxkeylength": 40, "keylengthdistribution": "zipfian"},
]


def workload_with(records=1200, **properties):
    return CoreWorkload.from_config(make_config({"recordcount": records, "fieldcount": 2, **properties}), seed=7)


def inserts_of(workload):
    codec = RowCodec(workload.settings.fieldnames)
    operations = (workload.draw(Phase.LOAD, number) for number in range(workload.settings.recordcount))
    return sorted((b"usertable:" + one.key, codec.encode(one.values)) for one in operations)


def pairs_of(records, commit_ts=0, message_bytes=10_000):
    records.sort()
    pairs = []
    for message, following in records.batches(0, len(records), commit_ts, message_bytes):
        batch = import_sstpb.WriteRequest.FromString(message).batch
        pairs += [(pair.key, pair.value) for pair in batch.pairs]
        assert (batch.commit_ts, following) == (commit_ts, len(pairs))
    return pairs


def pairs_by_range(workload, regions, finished=()):
    found = {}
    for ranges in plan_passes(workload, regions, finished):
        found |= zip(ranges, map(pairs_of, asyncio.run(find_records(workload, ranges))), strict=True)
    return found


@pytest.mark.parametrize("keys", KEY_FORMATS, ids=str)
@pytest.mark.parametrize("order", [{}, {"profile": "go-ycsb"}, {"insertorder": "ordered"}], ids=str)
def test_ranges_have_all_records_in_order_and_lie_within_their_regions(order, keys, monkeypatch):
    monkeypatch.setattr("ycsbpy.workload.key_ranges._MAX_RECORDS_PER_PASS", 500)
    monkeypatch.setattr(key_ranges, "_RECORDS_PER_CALL", 700)
    workload = workload_with(**order | keys)
    found = pairs_by_range(workload, regions=40)

    assert [pair for pairs in found.values() for pair in pairs] == inserts_of(workload)
    assert max(map(len, found.values())) <= 30 + 4  # keys such as 1, 10 and 100 stay together
    starts = [first_key_of(workload, each) for each in found]
    for start, end, pairs in zip(starts, [*starts[1:], b"\xff"], found.values(), strict=True):
        assert all(start <= key < end for key, _ in pairs)


@pytest.mark.parametrize(
    "values",
    [
        {"dataintegrity": True},
        {"dataintegrity": True, "profile": "go-ycsb"},
        {"fieldlengthdistribution": "zipfian"},
        {"value.compressibility": 0.5},
        {"fieldlength": 30_000},  # more than a message
    ],
    ids=str,
)
@pytest.mark.parametrize("commit_ts", [0, 2**63 + 5])
def test_values_are_those_of_an_ordinary_load(values, commit_ts):
    workload = workload_with(50, **values)
    adapt(workload).set_value_seed(3)
    records = RecordsInRange(workload.source, b"usertable:", 0, 10**19)
    collect_records(workload.source, [records], 0, 50)
    assert pairs_of(records, commit_ts) == inserts_of(workload)


def test_a_key_is_sent_once_if_hashes_collide():
    workload = workload_with(10)
    records = RecordsInRange(workload.source, b"usertable:", 0, 10**19)
    collect_records(workload.source, [records], 0, 10)
    collect_records(workload.source, [records], 3, 5)
    assert pairs_of(records) == inserts_of(workload)


@pytest.mark.parametrize("records", [1, 2, 13])
def test_a_table_may_have_fewer_records_than_regions(records):
    workload = workload_with(records)
    assert [pair for pairs in pairs_by_range(workload, 12).values() for pair in pairs] == inserts_of(workload)


@pytest.mark.parametrize("regions", [3, 12, 50])
def test_a_resumed_load_sends_exactly_the_rest_even_with_other_regions(regions):
    workload, finished = workload_with(), IngestedRanges()
    earlier = list(pairs_by_range(workload, 12).items())
    done = [earlier[index] for index in (1, 0, 2, 5, 11)]
    for keys, pairs in done:
        finished = finished.with_range(*keys, len(pairs))
    assert (len(finished.ranges), finished.records) == (3, 500)

    rest = pairs_by_range(workload, regions, finished.ranges)
    assert sorted(pair for _, pairs in (*done, *rest.items()) for pair in pairs) == inserts_of(workload)


@pytest.mark.parametrize("profile", ["ycsb", "go-ycsb"])
def test_a_sample_keeps_regions_below_the_size_at_which_tikv_splits(profile):
    workload = workload_with(1_000_000, profile=profile)
    [ranges] = plan_passes(workload, 400, ())
    sizes = list(map(len, asyncio.run(find_records(workload, ranges))))
    assert sum(sizes) == 1_000_000
    assert max(sizes) < 1.3 * 2500


def test_regions_are_limited_by_bytes_and_by_keys():
    assert count_regions_by_size(workload_with(10**6, fieldcount=10), 256 << 20) == 5  # of 1,083 bytes each
    assert count_regions_by_size(workload_with(10**7, fieldlength=1), 96 << 20) == 11
    assert count_regions_by_size(workload_with(10**7, fieldlength=1), 10 << 30) == 4
