"""Parsing PD's answers: those of a real PD, and invalid ones."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import Any

import pytest

from ycsbpy.databases.tikv.observe.pd_http import PdHttp
from ycsbpy.databases.tikv.observe.snapshot import PeerFacts, take_snapshot, wanted_voters
from ycsbpy.errors import ClusterError

STORE = {
    "store": {"id": 74, "address": "127.0.0.1:1074", "version": "8.5.0", "node_state": 1, "state_name": "Up"},
    "status": {
        "capacity": "100GiB",
        "leader_count": 3,
        "region_count": 14,
        "region_score": 6167.14,
        "region_size": 1344,
        "last_heartbeat_ts": "2026-01-02T03:04:05.123456789+01:00",
    },
}
FLASH = {"store": {"id": 9, "address": "h:1", "state_name": "Up", "labels": [{"key": "engine", "value": "tiflash"}]}}
REGION = {
    "id": 8,
    "start_key": "6B30",
    "end_key": "",
    "epoch": {"conf_ver": 5, "version": 20},
    "peers": [
        {"role_name": "Voter", "id": 9, "store_id": 1, "is_witness": True},
        {"role_name": "Learner", "is_learner": True, "id": 81, "store_id": 74, "role": 1},
    ],
    "leader": {"role_name": "Voter", "id": 9, "store_id": 1},
    "pending_peers": [{"role_name": "Learner", "id": 81, "store_id": 74}],
    "down_peers": [{"down_seconds": 60, "peer": {"id": 81, "store_id": 74}}],
    "approximate_size": 96,
}
ANSWERS: dict[str, Any] = {
    "/stores": {"count": 2, "stores": [STORE, FLASH]},
    "/regions": {"count": 1, "regions": [REGION]},
    "/operators": ["add-rule-peer {add peer: store [74]} (kind:replica,region, region:8(20, 3)…"],
    "/schedulers": ["balance-region-scheduler"],
    "/schedulers?status=paused": None,
    "/config/schedule": {"region-schedule-limit": 2048},
    "/config/replicate": {"max-replicas": 5},
    "/regions/replicated?startKey=&endKey=": "REPLICATED",
}


class Pd(PdHttp):
    def __init__(self, **changes: Any) -> None:
        super().__init__(["127.0.0.1:1"])
        self.date = datetime(2026, 1, 2, 2, 4, 21, tzinfo=UTC)
        self.answers = {**ANSWERS, **{f"/{name}": value for name, value in changes.items()}}

    def get(self, path: str) -> Any:
        return self.answers["/regions" if path.startswith("/regions/key?") else path]


def test_what_pd_says() -> None:
    snapshot = take_snapshot(Pd())
    store = snapshot.stores[74]
    assert (store.address, store.state, store.up, store.regions, store.leaders) == ("127.0.0.1:1074", "Up", True, 14, 3)
    assert (store.size_mib, store.score, store.tiflash) == (1344, 6167.14, False)
    assert store.heartbeat_age_s == pytest.approx(15.9, abs=0.1)
    assert snapshot.stores[9].tiflash
    assert snapshot.stores[9].heartbeat_age_s is None
    assert [one.id for one in snapshot.tikv_stores] == [74]
    (region,) = snapshot.regions
    assert (region.id, region.start, region.end, region.conf_ver, region.version) == (8, b"k0", b"", 5, 20)
    assert region.peers == (PeerFacts(9, 1, witness=True), PeerFacts(81, 74, "Learner"))
    assert (region.leader, region.pending, region.down, region.size_mib) == (1, frozenset({81}), frozenset({81}), 96)
    assert snapshot.max_replicas == 5
    assert len(snapshot.operators) == 1


def test_a_scheduler_that_is_paused_is_left_out() -> None:
    pd = Pd(schedulers=["balance-leader-scheduler", "balance-region-scheduler"])
    pd.answers["/schedulers?status=paused"] = ["balance-region-scheduler"]
    assert take_snapshot(pd).schedulers == ("balance-leader-scheduler",)


EVERYWHERE = {"group_id": "pd", "id": "default", "start_key": "", "end_key": "", "role": "voter", "count": 5}
ENGINE = {"key": "engine", "op": "in", "values": ["tiflash"]}
TIFLASH = {**EVERYWHERE, "group_id": "tiflash", "start_key": "74", "role": "learner", "label_constraints": [ENGINE]}


@pytest.mark.parametrize(
    ("rules", "wanted"),
    [
        ([EVERYWHERE], 5),
        ([EVERYWHERE, TIFLASH], 5),
        ([EVERYWHERE, {**EVERYWHERE, "id": "far", "role": "follower", "count": 2}], 7),
        ([EVERYWHERE, {**EVERYWHERE, "id": "table", "start_key": "74"}], 0),
        ([EVERYWHERE, {**EVERYWHERE, "id": "other", "override": True}], 0),
        ([EVERYWHERE, {**EVERYWHERE, "group_id": "other"}], 0),
        ([EVERYWHERE, {**EVERYWHERE, "role": "learner"}], 0),
    ],
)
def test_placement_rules_replace_max_replicas(rules: list[dict[str, Any]], wanted: int) -> None:
    pd = Pd()
    pd.answers["/config/replicate"] = {"max-replicas": 3, "enable-placement-rules": "true"}
    pd.answers["/config/rules"] = rules
    assert take_snapshot(pd).max_replicas == wanted


def test_lists_that_are_null_are_empty() -> None:
    snapshot = take_snapshot(
        Pd(stores={"count": 0, "stores": None}, regions={"count": 0, "regions": None}, operators=None)
    )
    assert not snapshot.stores
    assert not snapshot.regions
    assert not snapshot.operators


@pytest.mark.parametrize(
    "broken", [{"stores": "what"}, {"regions": {"regions": [{"id": "x"}]}}, {"stores": {"stores": [{}]}}]
)
def test_unknown_shapes_are_an_error(broken: dict[str, Any]) -> None:
    with pytest.raises(ClusterError, match="unexpected response"):
        take_snapshot(Pd(**broken))


@pytest.mark.parametrize(
    "answer", [None, "a gateway's page", {"max-replicas": "x"}, {"enable-placement-rules": "true"}]
)
def test_settings_that_cannot_be_read_are_an_error(answer: Any) -> None:
    pd = Pd()
    pd.answers |= {"/config/replicate": answer, "/config/rules": [{}]}
    with pytest.raises(ClusterError, match="unexpected response"):
        wanted_voters(pd)


def test_the_fingerprint_changes_with_every_move() -> None:
    def printed(**change: Any) -> object:
        return take_snapshot(Pd(regions={"regions": [{**REGION, **change}]})).fingerprint()

    same = printed()
    assert printed() == same
    assert printed(approximate_size=200) == same
    for change in ({"epoch": {"conf_ver": 6, "version": 20}}, {"epoch": {"conf_ver": 5, "version": 21}},
                   {"leader": {"id": 81, "store_id": 74}}, {"id": 9}):  # fmt: skip
        assert printed(**change) != same
