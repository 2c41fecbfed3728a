"""The native engine while the cluster changes: PD gets a new leader, and stores move or are removed."""

from __future__ import annotations

import asyncio
import socket
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import pytest
from enginekit import run_engine, source_of
from scripted_cluster import Relay, ScriptedCluster, run

from ycsbpy._native.workload import PHASE_LOAD, PHASE_RUN
from ycsbpy.config import TikvSettings, make_config
from ycsbpy.databases.tikv.client.pd_client import InFlightPdCalls, PdClient
from ycsbpy.databases.tikv.client.pd_directory import PdDirectory
from ycsbpy.errors import ClusterError
from ycsbpy.ops import OpKind, Outcome

if TYPE_CHECKING:
    from collections.abc import Callable

    from enginekit import Ended

COUNT = 300


async def load(cluster: ScriptedCluster, at: dict[int, Callable[[], None]], **arguments: Any) -> Ended:
    """Insert records, and call a function when a number of requests has arrived."""

    def look() -> None:
        change = at.pop(len(cluster.requests), None)
        if change is not None:
            change()

    cluster.on_request = look
    given: dict[str, Any] = {"phase": PHASE_LOAD, "retries_inserts": True, "timeout_ns": 30_000_000_000}
    source = source_of(insertproportion=1, recordcount=COUNT)
    return await asyncio.to_thread(run_engine, cluster.pd, source, max_operations=COUNT, **{**given, **arguments})


def inserted(ended: Ended) -> int:
    return ended.counts[OpKind.INSERT, Outcome.OK]


def test_pds_leader_moves_and_its_old_one_ends() -> None:
    """Only one PD member was given. The client learns the others from it."""

    async def test() -> None:
        async with ScriptedCluster(stores=2, pds=3) as cluster:
            stopping: list[asyncio.Future[None]] = []

            def follow(leader: int, key: bytes, *, end: bool) -> None:
                if end:
                    stopping.append(asyncio.ensure_future(cluster.stop_pd(cluster.pd_leader)))
                cluster.pd_leader = leader
                cluster.split(key)
                cluster.faults["RawPut"].clear()
                cluster.inject("RawPut", region_error="region_not_found", times=4)  # so PD has to be asked

            ended = await load(
                cluster,
                {
                    50: lambda: follow(1, b"usertable:user3", end=False),
                    120: lambda: follow(2, b"usertable:user5", end=True),
                },
            )
            await asyncio.gather(*stopping)
            assert inserted(ended) == COUNT
            assert len(cluster.data) == COUNT
            assert set(cluster.asked) == {0, 1, 2}
            assert cluster.asked[-1] == 2

    run(test())


def test_a_store_comes_back_at_another_address() -> None:
    async def test() -> None:
        async with ScriptedCluster() as cluster:
            moving: list[asyncio.Future[None]] = []

            def move() -> None:
                old = cluster.relays[1]
                moving.append(asyncio.ensure_future(elsewhere(old)))

            async def elsewhere(old: Relay) -> None:
                new = Relay(old.to)
                await new.start()
                cluster.relays[1] = new
                await old.stop()

            ended = await load(cluster, {60: move}, timeout_ns=10_000_000_000)
            await asyncio.gather(*moving)
            assert inserted(ended) == COUNT
            assert len(cluster.data) == COUNT
            assert "store_unreachable" in ended.attempts or "connection_lost" in ended.attempts

    run(test())


@pytest.mark.parametrize("wrong", ["PD's address", "the host's name"])
def test_another_store_has_the_address(wrong: str) -> None:
    """It answers until PD knows the right address, or until the name leads to the right host."""

    async def test() -> None:
        async with ScriptedCluster(stores=2) as cluster:
            right, other = cluster.relays[1], cluster.relays[2]
            port = right.to

            def correct() -> None:
                cluster.relays[1], right.to = right, port

            if wrong == "PD's address":
                cluster.relays[1] = other
            else:
                right.to = other.to
            ended = await load(cluster, {5: correct}, timeout_ns=10_000_000_000)
            assert inserted(ended) == COUNT
            assert set(ended.attempts) == {"store_not_match"}

    run(test())


def test_a_store_that_comes_back_has_all_its_connections_again() -> None:
    """For a while no connection to it was possible."""

    async def test() -> None:
        async with ScriptedCluster() as cluster:
            relay = cluster.relays[1]
            restarting: list[asyncio.Future[None]] = []
            seen: list[int] = []

            async def restart() -> None:
                await relay.stop()
                await asyncio.sleep(0.2)
                await relay.start()

            at: dict[int, Callable[[], None]] = {
                60: lambda: restarting.append(asyncio.ensure_future(restart())),
                COUNT: lambda: seen.append(relay.connections),
            }
            ended = await load(cluster, at, connections=4, clients=16)
            await asyncio.gather(*restarting)
            assert inserted(ended) == COUNT
            assert seen == [4]

    run(test())


def test_a_region_that_cannot_be_found_does_not_stop_others() -> None:
    """PD names a store that is gone as the leader of the second Region. Inserts into the first Region succeed."""

    async def test() -> None:
        async with ScriptedCluster(stores=2, splits=(b"usertable:user5",)) as cluster:
            cluster.move_leader(1, 2)
            cluster.tombstones.add(2)
            ended = await load(
                cluster, {}, phase=PHASE_RUN, retries_inserts=False, clients=COUNT, timeout_ns=2_000_000_000
            )
            below = sum(key < b"usertable:user5" for key in cluster.data)
            assert 0 < below == len(cluster.data) == inserted(ended)
            assert ended.counts[OpKind.INSERT, Outcome.FAILED] == COUNT - below > 0
            assert {error for _, _, error, _, _ in ended.errors} <= {"no_region", "timeout"}
            assert {store for _, store in cluster.requests} == {1}

    run(test())


def test_a_pd_that_is_behind_is_not_asked_without_pause() -> None:
    """PD does not know yet that a Region was split. The engine rejects its answers and asks again after pauses."""

    async def test() -> None:
        async with ScriptedCluster() as cluster:
            cluster.pd_regions = [replace(cluster.regions[0])]
            cluster.names_siblings = False
            cluster.split(b"usertable:user5")
            asyncio.get_running_loop().call_later(1.0, cluster.pd_regions.clear)
            ended = await load(cluster, {}, timeout_ns=30_000_000_000)
            assert inserted(ended) == COUNT
            assert cluster.lookups < 200

    run(test())


def test_a_pd_of_another_cluster_is_not_followed() -> None:
    async def test() -> None:
        async with ScriptedCluster() as cluster:
            directory = PdDirectory(TikvSettings.from_config(make_config({"tikv.pd": cluster.pd})))
            try:
                assert await asyncio.to_thread(directory.region, b"k") is not None
                directory.client.cluster_id += 1
                directory.client.forget_leader()
                with pytest.raises(ClusterError, match="belongs to another cluster"):
                    await asyncio.to_thread(directory.region, b"k")
            finally:
                directory.close()

    run(test())


def test_a_member_that_does_not_answer_costs_its_time_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """The member that answered last is asked first when PD's leader is looked up again."""
    asked: list[str] = []
    call = PdClient._call_unary_rpc

    def seen(
        self: PdClient, calls: InFlightPdCalls, address: str, path: str, request: Any, answer: Any, *_: Any
    ) -> Any:
        if path.endswith("/GetMembers"):
            asked.append(address)
        return call(self, calls, address, path, request, answer, 0.5 if len(asked) == 1 else None)

    async def test() -> None:
        with socket.create_server(("127.0.0.1", 0)) as silent:
            dead = f"127.0.0.1:{silent.getsockname()[1]}"
            async with ScriptedCluster() as cluster:
                given = make_config({"tikv.pd": f"{dead},{cluster.pd}"})
                directory = PdDirectory(TikvSettings.from_config(given))
                try:
                    for _ in range(2):
                        assert await asyncio.to_thread(directory.region, b"k") is not None
                        directory.client.forget_leader()
                finally:
                    directory.close()
                assert asked == [dead, cluster.pd, cluster.pd]

    monkeypatch.setattr(PdClient, "_call_unary_rpc", seen)
    run(test())
