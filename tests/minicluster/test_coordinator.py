"""PD's scheduling with simulated stores: it reaches a stable state and never endangers a Region."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import pytest
from levels import seeds
from placementkit import FAITHFUL, GIB, Simulation

from ycsbpy.minicluster.model import StoreState
from ycsbpy.minicluster.pd.coordinator import Coordinator
from ycsbpy.minicluster.pd.state import ClusterState, PdError, StoredState, StoreInfo
from ycsbpy.minicluster.pd.streams import HeartbeatStreams
from ycsbpy.minicluster.placement.settings import PLAYGROUND
from ycsbpy.testing import VirtualClock

if TYPE_CHECKING:
    from ycsbpy.proto import pdpb_pb2 as pdpb


@pytest.mark.parametrize("seed", seeds(6))
@pytest.mark.release
def test_a_cluster_grows_shrinks_and_loses_stores(seed: int) -> None:
    """Each command is checked: a majority is running, no store has two replicas, and the leader is not removed
    (placementkit)."""
    sim = Simulation(seed, stores=3 + seed, schedule=PLAYGROUND)
    sim.settle(quiet=20)
    sim.check_replicated()
    sim.split(20 + 10 * seed)
    sim.settle(quiet=20)
    sim.check_replicated()
    new = sim.add_stores(2)
    sim.settle(quiet=20)
    sim.check_replicated()
    counts = sim.counts()
    assert all(counts[store] for store in new)
    assert max(counts.values()) - min(counts.values()) <= 3
    sim.state.take_store_offline(new[0])
    sim.settle(quiet=20)
    assert sim.state.stores[new[0]].meta.state is StoreState.TOMBSTONE
    sim.check_replicated()
    sim.alive.discard(1)
    sim.settle(quiet=90)
    sim.check_replicated()
    assert sim.counts()[1] == 0


def test_regions_are_checked_after_the_clock_was_set_back(monkeypatch: pytest.MonkeyPatch) -> None:
    sim = Simulation(1)
    sim.settle(quiet=20)
    rounds: list[int] = []
    monkeypatch.setattr(Coordinator, "_retire_empty_stores", lambda _: rounds.append(1))
    sim.clock.advance(-3600 * 10**9)
    sim.second()
    assert rounds


@pytest.mark.long
@pytest.mark.release
def test_many_stores() -> None:
    sim = Simulation(7, stores=40, schedule=PLAYGROUND)
    sim.split(90)
    sim.settle(quiet=15)
    sim.check_replicated()
    counts = sim.counts().values()
    assert max(counts) - min(counts) <= 6


def test_pds_own_pace_is_one_replica_every_four_seconds() -> None:
    sim = Simulation(1, stores=3, schedule=FAITHFUL)
    sim.settle(quiet=20)
    sim.split(20)
    sim.settle(quiet=20)
    (new,) = sim.add_stores(1)
    for _ in range(21):
        sim.second()
    assert 4 <= sim.counts()[new] <= 7
    sim.settle(quiet=20)
    sim.check_replicated()


def test_nothing_moves_when_two_of_three_are_gone() -> None:
    sim = Simulation(3, stores=3, schedule=PLAYGROUND)
    sim.settle(quiet=20)
    sim.alive = {1}
    sim.settle(quiet=100)
    assert sim.counts() == dict.fromkeys(sim.counts(), 1)


def test_one_store_too_few_cannot_go() -> None:
    sim = Simulation(3, stores=3, schedule=PLAYGROUND)
    with pytest.raises(PdError, match="number of up stores would be 2 while need 3"):
        sim.state.take_store_offline(1)


def test_a_limit_of_zero_stops_that_kind_of_operator() -> None:
    sim = Simulation(3, stores=3, schedule=replace(PLAYGROUND, replica_schedule_limit=0))
    sim.settle(quiet=20)
    assert sim.counts() == {1: 1, 4: 0, 5: 0}
    sim.set_schedule(replica_schedule_limit=64, region_schedule_limit=0)
    sim.settle(quiet=20)
    sim.check_replicated()
    sim.split(20)
    sim.settle(quiet=20)
    (new,) = sim.add_stores(1)
    sim.settle(quiet=20)
    assert sim.counts()[new] == 0


def test_after_a_restart_it_waits_until_most_regions_have_reported() -> None:
    sim = Simulation(3, stores=3, schedule=PLAYGROUND)
    sim.split(9)
    sim.settle(quiet=20)
    infos = list(sim.regions.values())
    clock = VirtualClock()
    state = ClusterState(1, clock, restored=StoredState(1, list(sim.state.stores.values()), infos, 5000))
    again = Coordinator(state, HeartbeatStreams(1), schedule=PLAYGROUND)
    assert not again.ready()
    for info in infos[:8]:
        again.region_reported(info, info)
    assert not again.ready()
    again.region_reported(infos[8], infos[8])
    assert again.ready()
    late = Coordinator(state, HeartbeatStreams(1), schedule=PLAYGROUND)
    clock.advance(301_000_000_000)
    assert late.ready()


def test_max_replicas_can_be_changed_while_it_runs() -> None:
    sim = Simulation(3, stores=5, schedule=PLAYGROUND)
    sim.settle(quiet=20)
    sim.set_schedule(max_replicas=5)
    sim.settle(quiet=20)
    sim.check_replicated(5)
    sim.set_schedule(max_replicas=3)
    sim.settle(quiet=20)
    sim.check_replicated(3)


def test_free_space_moves_no_replica() -> None:
    """The stores measure their common disk at different times."""
    sim = Simulation(5, stores=3, schedule=PLAYGROUND)
    sim.settle(quiet=20)
    sim.split(12)
    sim.settle(quiet=20)
    sim.add_stores(1)
    sim.settle(quiet=20)
    before = sim.counts()[1]
    original = sim.state.store_heartbeat

    def heartbeat(stats: pdpb.StoreStats) -> StoreInfo:
        if stats.store_id == 1:
            stats.available = 10 * GIB
        return original(stats)

    sim.state.store_heartbeat = heartbeat  # type: ignore[method-assign]
    for _ in range(20):
        sim.second()
    assert sim.counts()[1] == before
