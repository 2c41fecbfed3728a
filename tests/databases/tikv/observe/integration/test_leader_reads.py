"""Reading one key of each Region from its leader, with stores that give prepared answers."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any

from scripted_cluster import ScriptedCluster, run

from ycsbpy.databases.tikv.observe import leader_reads
from ycsbpy.databases.tikv.observe.health import LeaderReads, Verdict, with_reads
from ycsbpy.databases.tikv.observe.leader_reads import probe_region_leaders
from ycsbpy.databases.tikv.observe.snapshot import PeerFacts, RegionFacts, Snapshot, StoreFacts

if TYPE_CHECKING:
    import pytest


def picture_of(cluster: ScriptedCluster) -> Snapshot:
    stores = {number: StoreFacts(number, f"127.0.0.1:{relay.port}") for number, relay in cluster.relays.items()}
    regions = []
    for meta, region in zip(map(cluster._meta, cluster.regions), cluster.regions, strict=True):
        peers = tuple(PeerFacts(peer.id, peer.store_id) for peer in meta.peers)
        regions.append(RegionFacts(meta.id, meta.start_key, meta.end_key, 1, region.version, peers, region.leader))
    return Snapshot(stores, tuple(regions))


async def read(cluster: ScriptedCluster, seen: Snapshot | None = None, **limits: Any) -> LeaderReads:
    return await asyncio.to_thread(
        probe_region_leaders, seen or picture_of(cluster), lambda *_: picture_of(cluster), **limits
    )


def test_every_region_is_read_and_every_store_asked() -> None:
    async def test() -> None:
        async with ScriptedCluster(stores=3, splits=tuple(b"%04d" % number for number in range(600))) as cluster:
            for index in range(300):
                cluster.move_leader(index, 2)
            reads = await read(cluster)
            assert (reads.read, reads.silent, reads.refused) == (601, {}, {})
            assert {store for _, store in cluster.requests} == {1, 2, 3}
            assert len(cluster.requests) == 602  # one of them to the store that leads nothing
            assert max(cluster.batches) > 100

    run(test())


def test_regions_that_have_moved_or_split_are_read_again() -> None:
    async def test() -> None:
        async with ScriptedCluster(stores=2, splits=(b"m",)) as cluster:
            before = picture_of(cluster)
            cluster.move_leader(0, 2)
            cluster.split(b"x")
            reads = await read(cluster, before)
            assert (reads.read, reads.silent, reads.refused) == (3, {}, {})

    run(test())


def test_only_the_group_of_a_moved_region_is_looked_up_again(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(leader_reads, "MAX_REGIONS_PROBED_AT_ONCE", 2)

    async def test() -> None:
        async with ScriptedCluster(stores=2, splits=(b"b", b"c", b"d", b"e")) as cluster:
            before, ranges = picture_of(cluster), []
            cluster.move_leader(3, 2)

            def look(start: bytes, end: bytes) -> Snapshot:
                ranges.append((start, end))
                return Snapshot(before.stores, picture_of(cluster).regions[2:4])

            reads = await asyncio.to_thread(probe_region_leaders, before, look)
            assert (reads.read, reads.refused, ranges) == (5, {}, [(b"c", b"e")])
            reads = await read(cluster, before, retry_s=0)
            assert (reads.read, list(reads.refused)) == (4, [before.regions[3].id])

    run(test())


def test_a_large_value() -> None:
    async def test() -> None:
        async with ScriptedCluster(splits=(b"m",)) as cluster:
            cluster.data[b"m"] = bytes(5 << 20)
            reads = await read(cluster)
            assert (reads.read, reads.silent) == (2, {})

    run(test())


def test_the_time_that_pd_needs_is_not_taken_from_the_reads(monkeypatch: pytest.MonkeyPatch) -> None:
    now, limits = [0.0], []

    def refuse_once(reader: Any, _snapshot: Snapshot, seconds: float) -> None:
        limits.append(seconds)
        now[0] += 1.0
        reader.region_errors = {7: "not leader"} if len(limits) == 1 else {}

    def look(*_range: bytes) -> Snapshot:
        now[0] += 30.0
        return Snapshot({}, (RegionFacts(7),))

    monkeypatch.setattr(leader_reads, "time", SimpleNamespace(monotonic=lambda: now[0], sleep=lambda _: None))
    monkeypatch.setattr(leader_reads._RegionLeaderProber, "probe_remaining_regions", refuse_once)
    assert probe_region_leaders(look(), look).seconds == 2.0
    assert limits == [20.0, 19.0]


def test_a_store_that_is_gone() -> None:
    async def test() -> None:
        async with ScriptedCluster(stores=3) as cluster:
            seen = picture_of(cluster)
            await cluster.relays[3].stop()  # it leads nothing
            (finding,) = with_reads(Verdict(()), await read(cluster, seen), seen).findings
            assert finding.text == f"store 3 at {seen.stores[3].address}: connection refused"

    run(test())


def test_a_store_that_hangs() -> None:
    async def test() -> None:
        async with ScriptedCluster() as cluster:
            cluster.inject("RawGet", silence=True)
            assert (await read(cluster, timeout_s=0.5)).silent == {1: "no response within 0.5 s"}

    run(test())


def test_a_leader_that_refuses() -> None:
    async def test() -> None:
        async with ScriptedCluster(splits=(b"m",)) as cluster:
            cluster.inject("RawGet", region_error="not_leader", times=99)
            reads = await read(cluster, retry_s=0)
            (finding,) = with_reads(Verdict(()), reads, picture_of(cluster)).findings
            assert finding.text == "2 Regions (100, 101): the leader rejects reads (not leader)"

    run(test())


def test_a_region_without_a_leader() -> None:
    async def test() -> None:
        async with ScriptedCluster() as cluster:
            cluster.move_leader(0, 0)
            assert (await read(cluster, retry_s=0)).refused == {100: "no leader"}

    run(test())


def test_only_one_read_has_the_wrong_api_version() -> None:
    async def test() -> None:
        splits = tuple(b"r\0\0\1%d" % number for number in range(9))
        async with ScriptedCluster(splits=splits, keyspaces={"one": 1}) as cluster:
            assert (await read(cluster, retry_s=0)).read == 10
            assert cluster.batches == [1, 1, 9]
            assert [request.context.api_version for request in cluster.seen] == [0] + [2] * 10

    run(test())


def test_api_v2() -> None:
    async def test() -> None:
        async with ScriptedCluster(splits=(b"r\0\0\1m", b"x", b"y"), keyspaces={"one": 1}) as cluster:
            reads = await read(cluster)
            assert (reads.read, reads.without_key, reads.refused) == (3, 1, {})
            assert cluster.count("Get") == 1
            (warning,) = with_reads(Verdict(()), reads, picture_of(cluster)).warnings
            assert warning == "the leaders of 1 Region were not checked, because TiKV accepts no key there"

    run(test())
