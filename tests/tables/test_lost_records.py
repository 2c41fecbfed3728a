"""The search for lost records finds and counts them all, and reads only around the suspect places."""

import asyncio
import json
import random

import pytest

from ycsbpy.config import make_config
from ycsbpy.drivers.memory import MemoryDriver, MemoryTables
from ycsbpy.errors import ClusterError
from ycsbpy.ops import Outcome, Result
from ycsbpy.tables.metadata.load_parts import ShardLoadRange
from ycsbpy.tables.metadata.suspect_ranges import PossiblyLostRecords
from ycsbpy.tables.records import lost_records
from ycsbpy.tables.records.lost_records import AcknowledgedRecords, DataLossScanner
from ycsbpy.workload.core import CoreWorkload

STRETCH = 300
WORKLOAD = CoreWorkload.from_config(make_config({"recordcount": 1, "insertorder": "ordered"}), 1)


class AllBut(MemoryDriver):
    """Has every record but the missing ones. Its first reads may fail."""

    def __init__(self, missing, failures=0):
        super().__init__(MemoryTables())
        self.missing, self.failures, self.asked = missing, failures, []

    async def read(self, _table, key, _fields):
        self.asked.append(int(key.removeprefix(b"user")))
        if len(self.asked) <= self.failures:
            return Result(Outcome.FAILED, error="connection_lost")
        return Result(Outcome.NOT_FOUND if self.asked[-1] in self.missing else Outcome.OK)


def search(driver, suspects, *runs, shard=0, shards=1, batch=1):
    records = AcknowledgedRecords(ShardLoadRange(0, 0, runs[-1].stop, shard, shards, batch, runs[-1].stop), runs)
    found = asyncio.run(DataLossScanner(driver, WORKLOAD, records, STRETCH).find_all(suspects))
    assert asyncio.run(
        DataLossScanner(AllBut(driver.missing), WORKLOAD, records, STRETCH).is_any_lost(suspects)
    ) == bool(found)
    return found


def test_the_cost_does_not_grow_with_the_table():
    reads = []
    for size in (10**5, 10**9):
        driver = AllBut(range(size // 3 - 1000, size // 3, 3))  # one of three servers has lost them
        found = search(driver, PossiblyLostRecords.from_record_numbers(size // 3), range(size))
        assert (found.missing_count, found.is_count_exact) == (334, True)
        assert found.ranges == [range(size // 3 - 1000, size // 3)]
        reads.append(len(driver.asked))
    assert reads[1] <= reads[0] + 60 < 2600


@pytest.mark.parametrize("seed", range(8))
def test_each_acknowledged_record_of_a_shard_is_counted_once(seed):
    chance = random.Random(seed)
    shards, batch, places = chance.randint(1, 3), chance.choice([1, 7]), chance.sample(range(9000), 4)
    shard, failed = chance.randrange(shards), range(places[0], places[0] + chance.choice([3, 2000]))
    lost = {number for place in places for number in range(place - chance.randrange(900), place) if number % 5 < 2}
    own = {number for number in range(12_000) if number // batch % shards == shard and number not in failed}
    driver = AllBut(lost | set(failed))
    runs = range(failed.start), range(failed.stop, 12_000)
    found = search(
        driver, PossiblyLostRecords.from_record_numbers(*places), *runs, shard=shard, shards=shards, batch=batch
    )
    assert found.missing_count == len(lost & own)
    assert all(any(number in hole for hole in found.ranges) for number in lost & own)
    assert own.issuperset(driver.asked)


@pytest.mark.parametrize(
    ("suspects", "runs"),
    [
        (PossiblyLostRecords(written_during_stalls=[range(5003, 5100)]), [range(99_999)]),
        (PossiblyLostRecords(written_during_stalls=[range(4900, 5100)]), [range(99_999)]),
        (PossiblyLostRecords(), [range(5003), range(5010, 99_999)]),
        (PossiblyLostRecords(), [range(5003)]),
    ],
    ids=["before a stall", "within a stall", "before failed inserts", "in the sample"],
)
def test_a_weak_sign_leads_to_the_whole_hole(suspects, runs):
    assert search(AllBut(range(5000, 5003)), suspects, *runs).missing_count == 3


def test_the_end_of_a_huge_hole_is_found_by_jumps(monkeypatch):
    monkeypatch.setattr(lost_records, "_MAX_RECORDS_CHECKED_ONE_BY_ONE", 1000)
    monkeypatch.setattr(lost_records, "_READ_BATCH_SIZE", 16)
    driver = AllBut(range(99 * 10**7, 10**9))
    found = search(driver, PossiblyLostRecords.from_record_numbers(10**9), range(10**9))
    [hole] = found.ranges
    assert 98 * 10**7 < hole.start <= 99 * 10**7 < hole.stop == 10**9
    assert str(found).startswith("at least ")
    assert len(driver.asked) < 20_000


def test_reads_that_fail_are_repeated_and_never_count_as_missing(monkeypatch):
    monkeypatch.setattr(lost_records, "_RETRY_PAUSES_S", (0, 0))
    found = search(AllBut({7}, failures=3), PossiblyLostRecords.from_record_numbers(9), range(10))
    assert str(found) == "1 acknowledged record is gone (number 7)"
    with pytest.raises(ClusterError, match="connection_lost"):
        search(AllBut({7}, failures=99), PossiblyLostRecords.from_record_numbers(9), range(10))


def test_a_note_stays_small_and_keeps_every_place():
    places = [number**2 * 10**9 for number in range(500)]
    text = json.dumps((PossiblyLostRecords() + PossiblyLostRecords.from_record_numbers(*places)).to_checkpoint())
    stored = PossiblyLostRecords.from_checkpoint(json.loads(text)).written_during_outages
    assert len(text) < 1500
    assert all(any(place in one for one in stored) for place in places)


@pytest.mark.parametrize("member", [None, 5, "ab", [[1]], [[1.5, 2]], [["a", "b"]], [[-1, 2]], [[0, 10**30]]])
def test_a_damaged_note_has_no_places(member):
    assert not PossiblyLostRecords.from_checkpoint({"suspect": member})
