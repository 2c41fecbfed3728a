"""Tables of clusters and the problems that the check must find."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from ycsbpy.databases.tikv.observe.health import Spread, balance, replication, with_moves_first
from ycsbpy.databases.tikv.observe.placement import PlacementRule
from ycsbpy.databases.tikv.observe.snapshot import PeerFacts, RegionFacts, Snapshot, StoreFacts

ROLES = {"v": "Voter", "l": "Learner", "i": "IncomingVoter", "d": "DemotingVoter"}


def region(text: str, number: int = 0, count: int = 1, *, size: int = 96) -> RegionFacts:
    """``"1* 2 3l 4? 5!"``: leader on store 1, a voter on 2, a learner on 3, one that lags on 4, one that is down on 5.
    It is number ``number`` of ``count`` Regions that cover all keys."""
    peers, pending, down, leader = [], set(), set(), 0
    for word in text.split():
        digits = word.rstrip("*?!vlid")
        marks = word[len(digits) :]
        peer_id = int(digits) * 100 + number
        peers.append(PeerFacts(peer_id, int(digits), next((ROLES[m] for m in marks if m in ROLES), "Voter")))
        leader = int(digits) if "*" in marks else leader
        pending |= {peer_id} if "?" in marks else set()
        down |= {peer_id} if "!" in marks else set()
    start = bytes([number]) if number else b""
    end = bytes([number + 1]) if number + 1 < count else b""
    return RegionFacts(
        10 + number, start, end, 5, 1, tuple(peers), leader, frozenset(pending), frozenset(down), size_mib=size
    )


def snapshot(stores: str, *regions: str, **more: Any) -> Snapshot:
    """Stores are ``"1, 2, 3 Down"``; their counts follow from the Regions."""
    facts = {}
    made = [region(text, number, len(regions)) for number, text in enumerate(regions)]
    for text in stores.split(","):
        words = text.split()
        store_id = int(words[0])
        holds = sum(any(peer.store_id == store_id for peer in one.peers) for one in made)
        leads = sum(one.leader == store_id for one in made)
        state = words[1] if len(words) > 1 else "Up"
        facts[store_id] = StoreFacts(
            store_id, f"127.0.0.1:{20160 + store_id}", state, holds, leads, 96 * holds, 96.0 * holds
        )
    settings: dict[str, Any] = {"schedulers": ("balance-region-scheduler",), **more}
    return Snapshot(facts, tuple(made), **settings)


GOOD = "1* 2 3"
REPLICATION: list[tuple[str, Snapshot, list[str], str]] = [
    # what it is about · picture · kinds of findings · a word of the hints
    ("rules for some Regions", snapshot("1,2,3", GOOD, max_replicas=0), ["placement rules"], ""),
    ("all is well", snapshot("1,2,3", GOOD, "2* 1 3"), [], ""),
    ("a spare store that is down", snapshot("1,2,3,4 Down", GOOD), [], ""),
    ("a missing peer", snapshot("1,2,3", "1* 2"), ["missing peer"], ""),
    ("too few stores", snapshot("1,2", "1* 2"), ["missing peer"], "2 stores Up, and max-replicas is 3"),
    ("an extra peer", snapshot("1,2,3,4", "1* 2 3 4"), ["extra peer"], ""),
    ("a learner left over", snapshot("1,2,3,4", "1* 2 3 4l"), ["learner left over"], ""),
    ("a learner instead of a voter", snapshot("1,2,3", "1* 2 3l"), ["learner left over", "missing peer"], ""),
    ("a joint state", snapshot("1,2,3,4", "1* 2 3d 4i"), ["joint state", "missing peer"], ""),
    ("two peers on one store", snapshot("1,2,3", "1* 2 2"), ["two peers on one store"], ""),
    ("a store that is down", snapshot("1,2,3 Down", GOOD), ["store not up"], "store 3 at 127.0.0.1:20163 is Down"),
    ("a store that is to go", snapshot("1,2,3 Offline,4", GOOD), ["store not up"], "Offline"),
    ("a store that is gone", snapshot("1,2", GOOD), ["store not up"], ""),
    ("nobody leads", snapshot("1,2,3", "1 2 3"), ["no leader"], ""),
    ("a learner leads", snapshot("1,2,3,4", "1 2 3 4l*"), ["learner left over", "no leader"], ""),
    ("a peer that lags", snapshot("1,2,3", "1* 2 3?"), ["pending peer"], ""),
    ("a peer that is down", snapshot("1,2,3", "1* 2 3?!"), ["down peer", "pending peer"], ""),
    ("no store", Snapshot({}, ()), ["no stores", "hole"], ""),
    (
        "PD is working on it",
        snapshot("1,2,3", "1* 2", operators=("add-rule-peer {add peer: store [3]} (kind:replica…",)),
        ["missing peer"],
        "PD is working on it: 1 operator, the first is add-rule-peer {add peer: store [3]}",
    ),
    (
        "PD may not",
        snapshot("1,2,3", "1* 2", schedule={"enable-make-up-replica": "false", "halt-scheduling": "true"}),
        ["missing peer"],
        "halt-scheduling is true",
    ),
]


@pytest.mark.parametrize(("seen", "kinds", "hint"), [row[1:] for row in REPLICATION], ids=[r[0] for r in REPLICATION])
def test_replication(seen: Snapshot, kinds: list[str], hint: str) -> None:
    verdict = replication(seen)
    assert [finding.kind for finding in verdict.findings] == sorted(kinds, key=_order(kinds))
    assert verdict.good == (not kinds)
    assert hint in "\n".join(verdict.hints)
    assert replication(seen).to_json()["good"] == verdict.good


def _order(kinds: list[str]) -> Any:
    """Problems of stores first, then of key ranges, then of Regions."""
    rank = {"no stores": 0, "same address": 0, "hole": 1, "overlap": 1}
    return lambda kind: (rank.get(kind, 2), kind)


def test_a_hole_an_overlap_and_an_open_end_are_seen() -> None:
    whole = snapshot("1,2,3", GOOD, GOOD, GOOD)
    first, second, third = whole.regions
    assert [f.kind for f in replication(replace(whole, regions=(first, third))).findings] == ["hole"]
    assert [f.kind for f in replication(replace(whole, regions=(first, second))).findings] == ["hole"]
    assert [f.kind for f in replication(replace(whole, regions=(second, third))).findings] == ["hole"]
    wide = replace(first, end=second.end)
    assert [f.kind for f in replication(replace(whole, regions=(wide, second, third))).findings] == ["overlap"]
    assert replication(replace(whole, regions=(third, first, second))).good  # in whatever order PD lists them


def test_a_store_whose_heartbeats_are_late_is_not_trusted() -> None:
    """PD reports such a store as Up for up to 20 s."""
    seen = snapshot("1,2,3,4", GOOD)
    late = {number: replace(store, heartbeat_age_s=16.0) for number, store in seen.stores.items()}
    assert replication(replace(seen, stores={**seen.stores, 4: late[4]})).good  # it holds nothing
    verdict = replication(replace(seen, stores={**seen.stores, 2: late[2]}))
    assert [finding.text for finding in verdict.findings] == [
        "store 2 at 127.0.0.1:20162 has sent PD no heartbeat for 16 s"
    ]


def test_two_stores_at_one_address_are_one_machine() -> None:
    seen = snapshot("1,2,3", GOOD)
    stores = {**seen.stores, 3: replace(seen.stores[3], address=seen.stores[1].address)}
    verdict = replication(replace(seen, stores=stores))
    assert [finding.kind for finding in verdict.findings] == ["same address"]
    assert verdict.findings[0].stores == (1, 3)


def test_regions_with_the_same_problem_are_one_finding_that_names_them() -> None:
    verdict = replication(snapshot("1,2,3", *["1* 2"] * 9))
    (finding,) = verdict.findings
    assert finding.regions == tuple(range(10, 19))
    assert finding.text == "9 Regions (10, 11, 12, 13, 14, …): 2 of 3 voters"


def test_learners_on_tiflash_are_not_tikvs_replicas() -> None:
    seen = snapshot("1,2,3,4", "1* 2 3 4l?!")
    stores = {**seen.stores, 4: replace(seen.stores[4], tiflash=True)}
    assert replication(replace(seen, stores=stores)).good


def test_one_replica_is_what_was_asked_for_but_is_told() -> None:
    verdict = replication(snapshot("1,2", "1*", max_replicas=1))
    assert verdict.good
    assert "max-replicas is 1" in verdict.warnings[0]


def test_a_witness_is_told() -> None:
    seen = snapshot("1,2,3", GOOD)
    (one,) = seen.regions
    peers = (*one.peers[:2], replace(one.peers[2], witness=True))
    verdict = replication(replace(seen, regions=(replace(one, peers=peers),)))
    assert verdict.good
    assert verdict.warnings == ("Region 10: one of the voters is a witness, which stores no data",)


SPREAD = ["1* 2 3", "1* 2 3", "1* 2 4", "2* 3 4", "3* 4 1", "4* 1 2"]
BALANCE: list[tuple[str, Snapshot, dict[str, Any], list[str], str]] = [
    ("balanced", snapshot("1,2,3,4", *SPREAD), {"new_stores": [4]}, [], ""),
    ("a new store without any", snapshot("1,2,3,4", *[GOOD] * 6), {"new_stores": [4]}, ["empty store"], ""),
    ("no store of that number", snapshot("1,2,3", GOOD), {"new_stores": [9]}, ["store not there"], ""),
    ("a new store that is gone", snapshot("1,2,3,4 Down", GOOD), {"new_stores": [4]}, ["store not up"], ""),
    (
        "PD is working on it",
        snapshot("1,2,3,4", *SPREAD, operators=("balance-region-scheduler {mv peer: store [1] to [4]} (kind…",),
                schedule={"store-limit": {"4": {"add-peer": 15, "remove-peer": 15}}}),
        {},
        ["operators running"],
        "store limits allow only a few new replicas per minute (4: 15)",
    ),
    ("not replicated", snapshot("1,2,3,4", *SPREAD[:5], "4* 1"), {}, ["missing peer"], ""),
    ("uneven, and that is fine", snapshot("1,2,3,4", *[GOOD] * 5, "1* 2 4"), {"new_stores": [4]}, [], ""),
    (
        "uneven, and that is not fine",
        snapshot("1,2,3,4", *[GOOD] * 5, "1* 2 4"),
        {"tolerance": 0.5},
        ["outside tolerance"],
        "tolerates a difference of two average Regions",
    ),
    ("within tolerance", snapshot("1,2,3,4", *SPREAD), {"tolerance": 0.5}, [], ""),
    (
        "no scheduler",
        snapshot("1,2,3,4", *[GOOD] * 6, schedulers=("balance-leader-scheduler",)),
        {},
        ["empty store", "scheduling is off"],
        "balance-region-scheduler was removed or paused",
    ),
    (
        "no moves allowed",
        snapshot("1,2,3,4", *[GOOD] * 6, schedule={"region-schedule-limit": 0}),
        {"new_stores": [4]},
        ["empty store", "scheduling is off"],
        "region-schedule-limit is 0",
    ),
    (
        "all scheduling halted",
        snapshot("1,2,3,4", *[GOOD] * 6, schedule={"halt-scheduling": "true"}),
        {},
        ["empty store", "scheduling is off"],
        "halt-scheduling is true",
    ),
    ("too little to spread", snapshot("1,2,3,4", GOOD), {"new_stores": [4]}, ["empty store"], "1 Region is too few"),
    (
        "one replica each",
        snapshot("1,2", "1*", max_replicas=1),
        {"new_stores": [2]},
        ["empty store"],
        "max-replicas is 1",
    ),
]  # fmt: skip


@pytest.mark.parametrize(
    ("seen", "asked", "kinds", "hint"), [row[1:] for row in BALANCE], ids=[row[0] for row in BALANCE]
)
def test_balance(seen: Snapshot, asked: dict[str, Any], kinds: list[str], hint: str) -> None:
    verdict = balance(seen, **asked)
    assert [finding.kind for finding in verdict.findings] == kinds
    assert hint in "\n".join([*(finding.text for finding in verdict.findings), *verdict.hints])
    assert set(verdict.spreads) == {"regions", "leaders", "size", "score"}


@pytest.mark.parametrize(("version", "is_cause"), [({}, True), ({"store-limit-version": "v1"}, True),
                                                   ({"store-limit-version": "v2"}, False)])  # fmt: skip
def test_only_store_limits_that_apply_are_a_cause(version: dict[str, str], is_cause: bool) -> None:
    """With v2, PD limits snapshots instead of new replicas, but still lists the old limits."""
    schedule = {"store-limit": {"4": {"add-peer": 15, "remove-peer": 15}}, **version}
    seen = snapshot("1,2,3,4", *SPREAD, operators=("balance-region-scheduler {mv peer…",), schedule=schedule)
    assert ("store limits" in "\n".join(balance(seen).hints)) == is_cause


def test_empty_regions_do_not_move_once_there_are_a_hundred() -> None:
    """tikv/pd#8285."""
    seen = snapshot("1,2,3,4", *[GOOD] * 120)
    empty = replace(seen, regions=tuple(replace(one, size_mib=1) for one in seen.regions))
    assert "120 Regions are empty" in "\n".join(balance(empty, new_stores=[4]).hints)
    assert "empty" not in "\n".join(balance(seen, new_stores=[4]).hints)


def test_spreads() -> None:
    assert Spread.of([4, 6, 5]) == Spread(4, 6, 0.4)
    assert Spread.of([0, 0]) == Spread(0, 0, 0)
    assert Spread.of([]) == Spread(0, 0, 0)


def test_an_empty_store_fails_unless_pd_has_a_reason_to_leave_it_empty() -> None:
    seen = snapshot("1,2,3,4", *[GOOD] * 20)
    assert [(finding.kind, finding.stores) for finding in balance(seen).findings] == [("empty store", (4,))]
    assert balance(replace(seen, stores={**seen.stores, 4: replace(seen.stores[4], _weight=0)})).good
    for excused in (
        snapshot("1,2,3,4", GOOD),
        replace(seen, rules=(PlacementRule(3, constraints=(("zone", "in", ("a",)),)),)),
    ):
        assert balance(excused).good
        assert "store 4 holds no Region" in balance(excused).warnings[0]


def test_little_free_space_is_the_first_cause() -> None:
    seen = snapshot("1,2,3,4", *[GOOD] * 20)
    with_20_gib = {store.id: replace(store, score=6e9 + store.score) for store in seen.tikv_stores}
    assert "50 GiB" in balance(replace(seen, stores=with_20_gib)).hints[0]
    assert not balance(seen).hints


@pytest.mark.parametrize(
    ("leaders", "schedule", "reason"),
    [
        (10, {}, "up to 10"),
        (11, {}, "would even that out"),
        (11, {"tolerant-size-ratio": 8}, "up to 16"),
        (11, {"leader-schedule-limit": 0}, "is off"),
        (11, {"leader-schedule-policy": "size"}, "by size"),
    ],
)
def test_a_balanced_cluster_says_why_its_leaders_are_uneven(leaders, schedule, reason):
    schedulers = ("balance-region-scheduler", "balance-leader-scheduler")
    verdict = balance(snapshot("1,2,3", *[GOOD] * leaders, schedulers=schedulers, schedule=schedule))
    assert verdict.good
    assert [reason in warning for warning in verdict.warnings] == [True]


@pytest.mark.parametrize(
    ("stores", "first", "kind", "replicas"),
    [
        ("1,2,3,4,5", "1* 2 3 4l", "moving", "2 of about 6"),
        ("1,2,3,4,5", "1*d 2 3 4i", "moving", "2 of about 6"),
        ("1,2,3,4,5", "1* 2 3 4?", "moving", "2 of about 6"),
        ("1,2,3,4,5", "1* 2 3", "moving", "1 of about 6"),
        ("1,2,3,4,5", "1* 2 4l", "missing peer", "2 of about 6"),
        ("1,2,3,4,5", "1* 2! 3 4l", "down peer", "2 of about 6"),
        ("1,2,3,4 Down,5", "1* 2 3 5l", "store not up", "2 of about 4"),
    ],
)
def test_progress_counts_the_new_stores_replicas_unless_something_is_wrong(stores, first, kind, replicas):
    moving = snapshot(stores, first, "1* 2 5", GOOD, GOOD, GOOD, operators=("balance-region",))
    verdict = balance(moving, new_stores=(4, 5))
    shown = with_moves_first(verdict, moving, (4, 5)).findings
    assert shown[0].kind == kind
    [added] = set(shown) - set(verdict.findings)
    assert replicas in added.text
    assert with_moves_first(verdict, moving, ()) == verdict


def test_progress_adds_no_finding_to_a_check_that_passes():
    done = snapshot("1,2,3,4", GOOD, "1* 2 4")
    assert with_moves_first(balance(done, new_stores=(4,)), done, (4,)).good
