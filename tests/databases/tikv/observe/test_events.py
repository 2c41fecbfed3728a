"""Events in the cluster: the differences between PD's answers, and the stores that do not answer the clients."""

from __future__ import annotations

import time
from dataclasses import replace
from http.client import BadStatusLine

import pytest

from ycsbpy.databases.tikv.observe.events import MAX_TRACKED_REGIONS, ClusterChangeDetector
from ycsbpy.databases.tikv.observe.pd_http import PdHttp
from ycsbpy.databases.tikv.observe.snapshot import PeerFacts, RegionFacts, StoreFacts, stores_of
from ycsbpy.errors import ClusterError
from ycsbpy.jobs.event_log import EventLog
from ycsbpy.measure.events import ClusterEvent
from ycsbpy.measure.progress import NullObserver, PhaseProgress
from ycsbpy.measure.summary import LostStore
from ycsbpy.ops import Phase

STORES = tuple(StoreFacts(store_id, f"10.0.0.{store_id}:20160", leaders=2) for store_id in (1, 4, 5))


def region(region_id: int, leader: int = 1, on: tuple[int, ...] = (1, 4, 5)) -> RegionFacts:
    peers = tuple(PeerFacts(100 * region_id + store_id, store_id) for store_id in on)
    return RegionFacts(region_id, peers=peers, leader=leader)


def watched() -> ClusterChangeDetector:
    """Changes after the first answers of PD."""
    changes = ClusterChangeDetector()
    changes.max_replicas = 3
    assert changes.detect_store_changes(STORES, 0) == []
    assert changes.detect_region_changes([region(10), region(11), region(12, 4)], 0) == []
    return changes


def texts(events: list[ClusterEvent]) -> list[tuple[str, str]]:
    return [(event.kind, event.text) for event in events]


def test_changes_of_stores() -> None:
    changes = watched()
    down = replace(STORES[1], state="Disconnected")
    new = StoreFacts(6, "10.0.0.6:20160")
    events = changes.detect_store_changes([STORES[0], down, new], 7)
    assert texts(events) == [
        ("store", "PD reports store 4 at 10.0.0.4:20160 as Disconnected instead of Up"),
        ("store", "store 6 at 10.0.0.6:20160 joined"),
        ("store", "store 5 at 10.0.0.5:20160 left"),
    ]
    assert [(event.wall_ns, event.store_id) for event in events] == [(7, 4), (7, 6), (7, 5)]


def test_changes_of_regions() -> None:
    changes = watched()
    events = changes.detect_region_changes([region(10, 5), region(11, 5), region(12, 1), region(13)], 1)
    assert texts(events) == [
        ("split", "3 Regions split into 4"),
        ("leader", "2 Regions: leader moved from store 1 to store 5"),
        ("leader", "Region 12: leader moved from store 4 to store 1"),
    ]
    assert (events[0].region_id, events[1].region_id, events[2].region_id) == (13, 0, 12)
    events = changes.detect_region_changes([region(10, 5), region(11, 5), region(12, 1, (1, 4, 6))], 2)
    assert texts(events) == [
        ("replicas", "1 Region without all replicas"),  # PD has not reported store 6 yet
        ("merge", "1 Region merged into others"),
        ("peer", "a replica of Region 12 was added to store 6"),
        ("peer", "a replica of Region 12 was removed from store 5"),
    ]


def test_replicas_are_missing_and_complete_again() -> None:
    changes = watched()
    lagging = replace(region(10), pending=frozenset({1004}))
    others = [region(11), region(12, 4)]
    assert texts(changes.detect_region_changes([lagging, *others], 1)) == [
        ("replicas", "1 Region without all replicas")
    ]
    assert changes.detect_region_changes([lagging, *others], 2) == []
    assert texts(changes.detect_region_changes([region(10), *others], 3)) == [("replicas", "all replicas are complete")]


def test_a_replica_that_is_replaced_is_not_missing() -> None:
    """PD moves a replica in one step: for a moment, the old and the new replica are both there."""
    changes = watched()
    moving = region(10, on=(1, 4, 5, 6))
    roles = ("Voter", "Voter", "DemotingVoter", "IncomingVoter")
    peers = tuple(replace(peer, role=role) for peer, role in zip(moving.peers, roles, strict=True))
    changes.detect_store_changes([*STORES, StoreFacts(6, "10.0.0.6:20160")], 1)
    events = changes.detect_region_changes([replace(moving, peers=peers), region(11), region(12, 4)], 1)
    assert texts(events) == [("peer", "a replica of Region 10 was added to store 6")]


def test_single_regions_of_a_large_cluster_are_not_read() -> None:
    changes = ClusterChangeDetector()
    [event] = changes.detect_store_changes([replace(STORES[0], leaders=MAX_TRACKED_REGIONS + 1)], 0)
    assert changes.has_too_many_regions_to_poll
    assert "too many" in event.text


def polls(changes, stores, regions, count):
    """Answer polls as PD would. Return ``R`` for each one of the Regions, and ``s`` for each one of the stores."""
    asked = ""
    for _ in range(count):
        if changes.should_poll_regions:
            changes.detect_region_changes(regions, 0)
            asked += "R"
        else:
            changes.detect_store_changes(stores, 0)
            asked += "s"
    return asked


@pytest.mark.parametrize(("count", "expected"), [(3, "sRsRsRsRs"), (100, "sRsRsRsRs"), (500, "sRsssssRs")])
def test_many_regions_are_read_rarely_while_nothing_changes(count, expected):
    assert polls(ClusterChangeDetector(), STORES, [*map(region, range(count))], 9) == expected


@pytest.mark.parametrize(
    "change", [{"leaders": 3}, {"regions": 3}, {"state": "Disconnected"}, {"_pending_replicas": 1}], ids=str
)
def test_a_change_in_the_stores_has_the_regions_read_at_once(change):
    changes, regions = ClusterChangeDetector(), [*map(region, range(1000))]
    assert polls(changes, STORES, regions, 4) == "sRss"
    assert polls(changes, (replace(STORES[0], **change), *STORES[1:]), regions, 4) == "sRss"


def test_regions_that_lack_replicas_are_read_until_they_have_them():
    changes = watched()
    regions = [*map(region, range(999)), region(999, on=(1, 4))]
    assert polls(changes, STORES, regions, 6) == "sRsRsR"


def test_pd_that_does_not_answer_is_told_once() -> None:
    changes = ClusterChangeDetector()
    assert changes.pd_availability_events("", 0) == []
    assert texts(changes.pd_availability_events("PD does not respond (refused)", 1)) == [
        ("pd", "PD does not respond (refused)")
    ]
    assert changes.pd_availability_events("PD does not respond (timed out)", 2) == []
    assert texts(changes.pd_availability_events("", 3)) == [("pd", "PD responds again")]


class Watching(NullObserver):
    def __init__(self) -> None:
        self.events: list[tuple[ClusterEvent, ...]] = []

    def progress(self, progress: PhaseProgress) -> None:
        self.events.append(progress.events)


def test_a_store_that_does_not_answer_the_clients_is_an_event_at_once() -> None:
    watching = Watching()
    progress = PhaseProgress(Phase.RUN, 0, None, 0, None, 0, None)
    silent = LostStore(4, "10.0.0.4:20160", time.monotonic_ns() - 10**9, 16)
    log = EventLog(watching)
    for lost in ((), (silent,), (silent,), ()):
        log.progress(replace(progress, lost_stores=lost))
    assert texts(list(log.events)) == [
        ("lost", "store 4 at 10.0.0.4:20160 does not respond"),
        ("back", "store 4 at 10.0.0.4:20160 responds again"),
    ]
    assert log.events[1].wall_ns - log.events[0].wall_ns >= 10**9
    assert [len(events) for events in watching.events] == [0, 1, 1, 2]


def test_events_are_sorted_by_time() -> None:
    log = EventLog(NullObserver())
    log.add([ClusterEvent(2, "split", ""), ClusterEvent(1, "lost", "")])
    assert [event.wall_ns for event in log.events] == [1, 2]


def test_an_address_that_does_not_speak_http_is_reported_as_pd_without_an_answer(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    pd = PdHttp(["10.0.0.1:2379"])

    def no_http(*_: object, **__: object) -> None:
        raise BadStatusLine("\0\0")

    monkeypatch.setattr("http.client.HTTPConnection.request", no_http)
    with pytest.raises(ClusterError, match="PD does not respond"):
        pd.get("/stores")


@pytest.mark.parametrize("never", [None, "1970-01-01T00:00:00Z", "1969-12-31T19:00:00-05:00"])
def test_a_new_store_is_down_until_its_first_heartbeat_and_has_only_joined(never):
    changes, texts, lately = ClusterChangeDetector(), [], "2026-01-01T00:00:00Z"
    changes.detect_store_changes([], 0)
    for state, heartbeat in (("Down", never), ("Up", lately), ("Down", lately), ("Up", lately)):
        store = {"store": {"id": 4, "state_name": state}, "status": {"last_heartbeat_ts": heartbeat}}
        texts.append(
            [event.text.split()[-1] for event in changes.detect_store_changes(stores_of({"stores": [store]}), 0)]
        )
    assert texts == [["joined"], [], ["Up"], ["Down"]]
