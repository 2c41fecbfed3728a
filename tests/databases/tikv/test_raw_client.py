"""The cache of Regions of our Python client."""

from __future__ import annotations

import asyncio
import threading
from typing import Any

import pytest

from ycsbpy.databases.tikv.client.keyspace import KeyCodec
from ycsbpy.databases.tikv.client.pd_directory import Peer, RegionRoute
from ycsbpy.databases.tikv.client.raw_client import RawKvClient
from ycsbpy.errors import ClusterError
from ycsbpy.proto import errorpb_pb2 as errorpb
from ycsbpy.proto import metapb_pb2 as metapb

PEERS = [Peer(11, 1, 0), Peer(12, 2, 0)]


class Directory:
    """PD with one Region. It answers when ``ready`` is set."""

    def __init__(self, *stores: int) -> None:
        self.region_now = RegionRoute(7, b"", b"", 1, 1, PEERS, 11, dict.fromkeys(stores, "host:1"))
        self.ready = threading.Event()
        self.ready.set()
        self.asked = 0
        self.fails = False

    def region(self, key: bytes) -> RegionRoute:
        self.asked += 1
        assert self.ready.wait(20)
        if self.fails:
            raise ClusterError("PD does not respond")
        return self.region_now

    def close(self) -> None:
        pass


def client(directory: Any) -> RawKvClient:
    return RawKvClient(directory, KeyCodec(), None)


@pytest.mark.parametrize(("stores", "asked"), [((1, 2), 1), ((1,), 2)])
def test_a_new_leader_is_used_at_once_only_if_its_address_is_known(stores: tuple[int, ...], asked: int) -> None:
    async def test() -> None:
        directory = Directory(*stores)
        calls = client(directory)
        region = await calls._locate_region(b"k")
        assert region is not None
        error = errorpb.Error(not_leader=errorpb.NotLeader(region_id=7, leader=metapb.Peer(id=12, store_id=2)))
        calls._handle_region_error(b"k", region, error)
        located = await calls._locate_region(b"k")
        assert located is not None
        assert located[6] == (12 if asked == 1 else 11)
        assert directory.asked == asked

    asyncio.run(test())


@pytest.mark.parametrize("fails", [False, True])
def test_calls_that_wait_for_one_region_ask_pd_once(fails: bool) -> None:
    async def test() -> None:
        directory = Directory(1, 2)
        directory.fails = fails
        directory.ready.clear()
        calls = client(directory)
        waiting = [asyncio.create_task(calls._locate_region(b"%d" % number)) for number in range(20)]
        while not directory.asked:  # noqa: ASYNC110  the thread that asks has no event to wait for
            await asyncio.sleep(0)
        directory.ready.set()
        results = await asyncio.gather(*waiting, return_exceptions=True)
        assert all(isinstance(result, ClusterError) == fails for result in results)
        assert directory.asked == 1

    asyncio.run(test())


def test_a_region_replaces_the_cached_one_that_held_its_key_and_no_other() -> None:
    async def test() -> None:
        directory = Directory(1)
        calls = client(directory)
        asked = [(b"a", b"", b"c"), (b"d", b"c", b"m"), (b"x", b"m", b""), (b"d", b"b", b"m")]
        for key, start, end in asked:  # the last Region is the result of a merge
            directory.region_now = RegionRoute(7, start, end, 1, 1, PEERS, 11, {1: "host:1"})
            await calls._fetch_region(key)
        assert calls._region_start_keys == [b"", b"b", b"m"] == sorted(calls._regions)

    asyncio.run(test())
