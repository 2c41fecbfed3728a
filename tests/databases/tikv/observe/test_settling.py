"""When a cluster has settled, and what has moved, on a simulated PD."""

from collections import Counter
from datetime import UTC, datetime

import pytest

from ycsbpy.databases.tikv.observe.settling import SettlingWatcher
from ycsbpy.databases.tikv.observe.store_poller import StorePoller
from ycsbpy.errors import ClusterError
from ycsbpy.measure.impacts import Impact

START_S = 1000
UP = {"state_name": "Up", "node_state": 1}
DOWN = {"state_name": "Down", "node_state": 1}
TIFLASH = {"labels": [{"key": "engine", "value": "tiflash"}]}


class SimulatedPd:
    """Has no route that lists Regions, so the watcher cannot use one."""

    def __init__(self, regions=120, *, finds_changes=False):
        self.now, self.regions = START_S, [[1, 2, 3] for _ in range(regions)]
        self.counts = self.listing()
        self.stores = {store: {"state_name": "Up", "node_state": 1} for store in (1, 2, 3)}
        self.records, self.limit, self.is_down = [], 15, False
        self.schedulers, self.replicated = ["balance-region-scheduler", "evict-slow-store-scheduler"], "REPLICATED"
        self.evictions, self.rules, self.operators, self.statuses = {}, [], [], {}
        self.watcher = SettlingWatcher(self, finds_changes=finds_changes, now_s=lambda: self.now)
        self.poll()

    def poll(self):
        self.watcher.update(StorePoller(self).list_stores())

    @property
    def date(self):
        return datetime.fromtimestamp(self.now, UTC)

    def listing(self):
        return Counter(store for region in self.regions for store in region)

    def get(self, path):
        if self.is_down:
            raise ClusterError("PD does not respond")
        if path.startswith("/operators/records"):
            if records := [text for at, text in self.records if at >= int(path.partition("=")[2])]:
                return records
            raise ClusterError("PD at pd:2379: [PD:operator:ErrOperatorNotFound]operator not found")
        if path.startswith("/scheduler-config/"):
            if (settings := self.evictions.get(path.split("/")[2], {})) is None:
                raise ClusterError("PD at pd:2379: status 404")
            return settings
        stores = [
            {
                "store": {"id": store, **state},
                "status": {"region_count": self.counts[store], **self.statuses.get(store, {})},
            }
            for store, state in self.stores.items()
        ]
        return {
            "/stores": {"stores": stores},
            "/operators": self.operators,
            "/schedulers": [*self.schedulers, *self.evictions],
            "/regions/replicated": self.replicated,
            "/config/replicate": {"max-replicas": 3, "enable-placement-rules": bool(self.rules)},
            "/config/rules": self.rules,
            "/config/schedule": {"store-limit": {str(store): {"add-peer": self.limit} for store in self.stores}},
        }[path.partition("?")[0]]

    def move(self, region, to, name="balance-region-scheduler"):
        source, self.regions[region][region % 3] = self.regions[region][region % 3], to
        self.counts.update({source: -1, to: 1})
        steps = f"0:{{add learner peer 9 on store {to}}}, 1:{{remove peer on store {source}}}"
        self.records.append((self.now, f"{name} {{mv}} (region:{region}, size:96, steps:[{steps}]) finished"))

    def wait(self, seconds):
        for _ in range(seconds):
            self.now += 1
            self.poll()

    def join(self, store):
        self.stores[store] = {"state_name": "Up", "node_state": 1}


def result(change):
    return change.add_to(Impact("command", "", 0))


@pytest.mark.parametrize(("limit", "is_limited"), [(15, True), (200, False)])
def test_a_drip_of_moves_settles_at_the_last_one_despite_hot_regions(limit, is_limited):
    pd = SimulatedPd()
    change, pd.limit = pd.watcher.begin_change(), limit
    pd.wait(40)
    pd.join(4)
    for region in range(30):
        pd.move(region, 4)
        pd.wait(4)
    for region in range(30, 45):
        assert change.awaited()
        pd.move(region, 4, "move-hot-write-peer")
        pd.wait(4)
    assert not change.awaited()
    assert (result(change).settled_s, change.moves, bool(result(change).notes)) == (157, 30, is_limited)


def test_the_counts_of_100_000_regions_survive_a_change_of_the_leader():
    pd = SimulatedPd(100_000)
    before, change = pd.listing(), pd.watcher.begin_change()
    pd.join(4)
    for region in range(20_000):
        pd.move(region, 4)
        if region == 10_500:  # the new leader has no records, and collects heartbeats before it schedules
            pd.is_down, pd.records, pd.schedulers = True, [], []
            pd.wait(70)
            assert change.awaited()
            pd.is_down = False
            pd.wait(300)
            assert change.awaited()
            pd.schedulers = ["balance-region-scheduler"]
        pd.wait(region % 1000 == 0)
    pd.wait(61)
    assert not change.awaited()
    assert result(change).replicas == {store: (before[store], count) for store, count in pd.listing().items()}


TROUBLES = [
    {"stores": {1: {"state_name": "Offline", "node_state": 2}, 2: UP, 3: UP}},
    {"stores": {1: {"state_name": "Disconnected", "node_state": 1}, 2: UP, 3: UP}},
    {"statuses": {1: {"last_heartbeat_ts": "1970-01-01T00:00:01Z"}}},
    {"evictions": {"evict-leader-scheduler": {"store-id-ranges": {"1": []}, "batch": 3}}},
    {"evictions": {"evict-leader-scheduler": None}},
    {"evictions": {"evict-slow-store-scheduler": {"evict-stores": [1], "evicted-network-slow-stores": None}}},
    {"evictions": {"evict-slow-store-scheduler": {"evict-stores": [], "evicted-network-slow-stores": [1]}}},
    {"evictions": {"evict-stopping-store-scheduler": {"evicted-stores": [1]}}},
    {"evictions": {"evict-slow-trend-scheduler": {"evict-by-trend-stores": [1]}}},
    {"replicated": "INPROGRESS"},
]


def scale_out(pd, state=UP):
    """Add store 4, and move a replica to it each second for 20 s."""
    change = pd.watcher.begin_change()
    pd.stores = {**pd.stores, 4: state}
    for region in range(20):
        pd.move(region, 4)
        pd.wait(1)
    return change


@pytest.mark.parametrize("state", TROUBLES)
def test_what_was_wrong_before_is_named_and_not_waited_for(state):
    pd = SimulatedPd()
    before = pd.watcher.begin_change()
    vars(pd).update(state)
    pd.wait(30)
    assert before.obstacle
    pd.limit = 200
    change = scale_out(pd)
    pd.wait(60)
    assert (change.awaited(), result(change).settled_s, len(result(change).notes)) == ("", 20, 1)


@pytest.mark.parametrize("state", TROUBLES[:-1])
def test_what_was_wrong_before_counts_if_it_ends_and_comes_back(state):
    pd = SimulatedPd()
    healthy = {name: getattr(pd, name) for name in state}
    vars(pd).update(state)
    pd.wait(1)
    change = pd.watcher.begin_change()
    vars(pd).update(healthy)
    pd.wait(1)
    vars(pd).update(state)
    pd.wait(200)
    assert change.awaited()


def test_an_earlier_eviction_does_not_hide_that_of_another_store():
    pd = SimulatedPd()
    pd.evictions = {"evict-leader-scheduler": {"store-id-ranges": {"1": []}}}
    pd.wait(1)
    change = pd.watcher.begin_change()
    pd.evictions = {"evict-leader-scheduler": {"store-id-ranges": {"1": [], "2": []}}}
    pd.wait(200)
    assert change.awaited().startswith("store 2 ")


@pytest.mark.parametrize("finds_changes", [False, True])
def test_a_store_that_stays_preparing_has_settled_once_pd_is_idle(finds_changes):
    pd = SimulatedPd(finds_changes=finds_changes)
    pd.limit = 200
    change = scale_out(pd, {"state_name": "Up"})
    pd.wait(59)
    assert not change.is_at_rest
    pd.wait(1)
    assert (change.awaited(), result(change).settled_s, len(result(change).notes)) == ("", 20, 1)


def test_a_new_store_that_never_comes_up_is_waited_for():
    pd = SimulatedPd()
    change = pd.watcher.begin_change()
    pd.stores[4] = {"state_name": "Down"}
    pd.wait(200)
    assert change.awaited()


@pytest.mark.parametrize(("store", "settled_s"), [(1, 20), (4, 120)])
def test_only_the_lagging_replicas_of_a_new_store_prolong_a_scale_out(store, settled_s):
    pd = SimulatedPd()
    pd.statuses = {store: {"pending_peer_count": 1}}
    change = scale_out(pd)
    pd.wait(100)
    pd.statuses = {}
    pd.wait(60)
    assert (change.awaited(), result(change).settled_s) == ("", settled_s)


@pytest.mark.parametrize("usual", [0, 2])
@pytest.mark.parametrize("event", [DOWN, {**UP, "start_timestamp": 7}])
def test_a_store_that_returns_is_waited_for_until_it_has_caught_up_once(event, usual):
    pd = SimulatedPd()
    pd.statuses = {1: {"pending_peer_count": usual}}
    pd.wait(1)
    change = pd.watcher.begin_change()
    pd.stores[1] = event
    pd.statuses = {1: {"pending_peer_count": 50}}
    pd.wait(1)
    pd.stores[1] = {**event, **UP}
    for lagging, seconds in ((50, 99), (usual, 1), (usual + 3, 60)):
        pd.statuses = {1: {"pending_peer_count": lagging}}
        pd.wait(seconds)
    assert (change.awaited(), result(change).settled_s) == ("", 100)


@pytest.mark.parametrize(("missing", "settles"), [(0, True), (1, False)])
def test_tiflash_does_not_count_and_hides_no_missing_replica(missing, settles):
    pd = SimulatedPd()
    pd.statuses = {1: {"leader_count": 120}, 9: {"pending_peer_count": 5, "region_count": 9}}
    pd.stores[9] = UP | TIFLASH
    pd.wait(1)
    change = scale_out(pd)
    pd.stores[9] = DOWN | TIFLASH
    pd.operators = ["add-rule-peer {add peer: store [9]} (steps:[0:{add learner peer 7 on store 9}])"]
    pd.replicated = "PENDING"
    pd.counts[2] -= missing
    pd.wait(60)
    assert (not change.awaited(), result(change).settled_s) == (settles, 20)


@pytest.mark.parametrize("state", [*TROUBLES, {"is_down": True}, {"stores": {"x": {}}}])
def test_a_quiet_cluster_has_not_settled_while_something_is_wrong(state):
    pd = SimulatedPd()
    change, healthy = pd.watcher.begin_change(), {name: getattr(pd, name) for name in state}
    vars(pd).update(state)
    pd.wait(200)
    assert change.awaited()
    vars(pd).update(healthy)
    pd.wait(62)
    assert not change.awaited()


@pytest.mark.parametrize(
    ("before", "after", "settles"),
    [([1], [1], True), ([1], [1, 2], True), ([1], [1, 4], False), ([1], [1, 2, 3], False), ([1, 2, 3], [1, 2], False)],
)
def test_a_cluster_with_fewer_stores_than_replicas_settles_once_each_has_all_regions(before, after, settles):
    pd = SimulatedPd()
    up, pd.replicated = pd.stores[1], "PENDING"
    pd.stores = dict.fromkeys(before, up)
    pd.wait(1)
    change, pd.stores = pd.watcher.begin_change(), dict.fromkeys(after, up)
    pd.wait(62)
    assert (not change.awaited(), bool(result(change).notes)) == (settles, settles)


@pytest.mark.parametrize(("stores", "counts", "settles"), [([1, 2, 3], [3, 2], True), ([1, 2], [1, 1], False)])
def test_placement_rules_decide_whether_there_are_too_few_stores(stores, counts, settles):
    pd = SimulatedPd()
    pd.stores, pd.replicated = dict.fromkeys(stores, pd.stores[1]), "PENDING"
    pd.rules = [{"group_id": "pd", "role": "voter", "count": count} for count in counts]
    pd.wait(1)
    change = pd.watcher.begin_change()
    pd.wait(62)
    assert (not change.awaited(), "too few stores" in change.replicas_note) == (settles, settles)


def test_pd_gets_a_minute_from_the_return_of_the_command_to_see_a_change():
    pd = SimulatedPd()
    change = pd.watcher.begin_change()
    pd.wait(159)
    assert change.awaited(START_S + 100)
    pd.wait(1)
    assert not change.awaited(START_S + 100)
    assert result(change).settled_s is None


def test_each_change_of_stores_is_found_without_a_command():
    pd = SimulatedPd(finds_changes=True)
    pd.join(4)
    pd.wait(3)
    pd.join(5)
    pd.move(0, 4)
    pd.wait(30)
    pd.stores[4]["state_name"] = "Offline"
    pd.wait(5)
    joined, left = pd.watcher.found_impacts(0)
    assert (joined.title, joined.settled_s, joined.replicas[4]) == ("stores 4, 5 joined", 3, (0, 1))
    assert (left.title, left.settled_s, left.has_ended) == ("store 4 left", None, False)


def test_a_removal_during_a_scale_out_is_another_operation():
    pd = SimulatedPd(finds_changes=True)
    pd.join(4)
    pd.move(0, 4)
    pd.wait(3)
    pd.stores[4]["state_name"] = "Offline"
    pd.wait(3)
    found = [(one.title, one.settled_s) for one in pd.watcher.found_impacts(0)]
    assert found == [("store 4 joined", None), ("store 4 left", None)]
