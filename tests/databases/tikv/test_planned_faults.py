"""The faults of ``ycsbpy chaos``."""

from __future__ import annotations

from itertools import pairwise
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, cast

from ycsbpy.databases.tikv import chaos
from ycsbpy.databases.tikv.chaos import Fault, FaultInjector, generate_fault_schedule
from ycsbpy.databases.tikv.client.keyspace import KeyCodec
from ycsbpy.databases.tikv.observe.pd_http import PdHttp
from ycsbpy.databases.tikv.observe.snapshot import PeerFacts, RegionFacts, Snapshot
from ycsbpy.errors import ClusterError, UsageError

if TYPE_CHECKING:
    from collections.abc import Callable

    import pytest


def test_faults_come_from_the_seed_and_never_overlap() -> None:
    faults = generate_fault_schedule(7, 120)
    assert faults == generate_fault_schedule(7, 120) != generate_fault_schedule(8, 120)
    assert {fault.kind for fault in faults[:5]} == {"pause", "kill", "cut connections", "move leaders", "split"}
    assert all(later.at_s > earlier.at_s + earlier.downtime_s + 1 for earlier, later in pairwise(faults))
    assert faults[-1].at_s < 120
    assert generate_fault_schedule(7, 3) == []


class Cluster:
    """Stores 2 and 5 lead the tables. Store 1 leads only Regions without a table, so nobody would notice its end."""

    def __init__(
        self, monkeypatch: pytest.MonkeyPatch, restart_store: Callable[..., None] = lambda *_, **__: None
    ) -> None:
        instances = [SimpleNamespace(store_id=store) for store in (0, 1, 2, 5)]  # the first one is PD
        self.topology = SimpleNamespace(instances=instances, backend="binaries")
        topology = SimpleNamespace(topology=self.topology)
        playground = SimpleNamespace(endpoints=["127.0.0.1:1"], display=lambda: topology, restart_store=restart_store)
        ends = (b"", b"history", b"i", b"usertable", b"")
        leaders = zip(pairwise(ends), (1, 5, 1, 2), strict=True)
        peers = tuple(PeerFacts(store, store) for store in (1, 2, 5))
        self.regions = [RegionFacts(leader, start, end, peers=peers, leader=leader) for (start, end), leader in leaders]
        monkeypatch.setattr(chaos, "take_snapshot", lambda pd: Snapshot({}, tuple(self.regions)))
        monkeypatch.setattr(PdHttp, "start_operator", self.start_operator)
        self.refused: set[int] = set()
        self.said: list[str] = []
        self.injector = FaultInjector(cast("Any", playground), ("usertable", "history"), KeyCodec(), self.said.append)

    def start_operator(self, name: str, region: int, **arguments: object) -> None:
        if region in self.refused:
            raise ClusterError("the store is not Up")

    def faults(self, *kinds: str) -> list[str]:
        """Cause faults of these kinds, and return those that the report has."""
        self.injector.run([Fault(0.0, kind, 0.0, choice) for choice, kind in enumerate(kinds)])
        return [event.text for event in self.injector.faults]


def test_faults_hit_the_leaders_of_each_table_in_turn(monkeypatch: pytest.MonkeyPatch) -> None:
    killed = list[int]()

    def restart_store(store: int, down_s: float) -> None:
        if len(killed) == 3:
            raise UsageError("TiUP cannot do this")
        killed.append(store)

    cluster = Cluster(monkeypatch, restart_store)
    cluster.faults(*["kill"] * 4)
    assert killed == [2, 5, 2]
    events = cluster.injector.faults
    assert [(event.kind, event.store_id) for event in events] == [("fault", 2), ("fault", 5), ("fault", 2)]
    assert cluster.injector.failures == ["chaos: could not kill: TiUP cannot do this"]
    assert cluster.said[-1] == f"warning: {cluster.injector.failures[0]}"


def test_a_kill_that_tiup_cannot_do_is_not_announced(monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = Cluster(monkeypatch)
    cluster.topology.backend = "tiup"
    assert cluster.faults("kill") == []
    assert cluster.said == ["warning: chaos: could not kill: TiUP cannot restart a store"]


def test_a_killed_store_that_does_not_come_back_stays_in_the_report(monkeypatch: pytest.MonkeyPatch) -> None:
    def restart_store(store: int, down_s: float) -> None:
        raise ClusterError(f"store {store} is not Up")

    cluster = Cluster(monkeypatch, restart_store)
    assert cluster.faults("kill") == ["chaos: kill store 2, and start it again after 0.0 s"]
    assert cluster.injector.failures == ["chaos: kill: store 2 is not Up"]


def test_pd_refuses_to_move_a_leader(monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = Cluster(monkeypatch)
    cluster.refused = {2}
    assert cluster.faults("move leaders", "split") == ["chaos: move the leaders of 1 Region"]
    assert cluster.injector.failures == [
        "chaos: move leaders: not possible for 1 Region: the store is not Up",
        "chaos: split: the store is not Up",
    ]


def test_faults_go_on_after_a_gap_in_the_list_of_regions(monkeypatch: pytest.MonkeyPatch) -> None:
    """PD's list can have one while a Region splits."""
    cluster = Cluster(monkeypatch)
    cluster.regions.pop()
    assert cluster.faults("split", "move leaders") == ["chaos: move the leaders of 1 Region"]
    assert cluster.injector.failures == ["chaos: split: PD lists no Region with usertable:user10"]
