"""The verdict on replication with isolation levels and placement rules, from answers in PD's form."""

from types import SimpleNamespace

import pytest

from ycsbpy.databases.tikv.observe.health import replication
from ycsbpy.databases.tikv.observe.snapshot import REGIONS_PER_PAGE, take_snapshot

DEFAULT = {"group_id": "pd", "id": "default", "start_key": "", "end_key": "", "role": "voter", "count": 3}
BY_ZONE = {**DEFAULT, "location_labels": ["zone", "host"], "isolation_level": "zone"}
LEARNER = {**DEFAULT, "id": "learner", "role": "learner", "count": 1}


def problems(zones, rules, *, state="REPLICATED", learners=(), down=(), groups=(), **settings):
    """Two Regions, split at the key 74, have a replica on each store. ``zones`` has a letter for each store."""
    stores, peers = [], []
    for number, zone in enumerate(zones, 1):
        labels = [{"key": "Zone", "value": zone}, {"key": "host", "value": "h"}] if zone != "-" else []
        stores.append({"store": {"id": number, "state_name": "Down" if number in down else "Up", "labels": labels}})
        peers.append({"id": number, "store_id": number, "role_name": "Learner" if number in learners else "Voter"})
    region = {"peers": peers, "leader": peers[0]}
    answers = {
        "/stores": {"stores": stores},
        f"/regions/key?key=&end_key=&limit={REGIONS_PER_PAGE}": {
            "regions": [{**region, "id": 1, "end_key": "74"}, {**region, "id": 2, "start_key": "74"}]
        },
        "/config/schedule": {},
        "/config/replicate": {"enable-placement-rules": str(bool(rules)).lower(), **settings},
        "/config/rules": rules,
        "/config/rule_groups": groups,
        "/regions/replicated?startKey=&endKey=": state,
    }
    return [one.text for one in replication(take_snapshot(SimpleNamespace(get=answers.get, date=None))).findings]


@pytest.mark.parametrize("rules", [[], [BY_ZONE]], ids=["settings", "rules"])
def test_voters_in_one_zone_fail_although_pd_calls_them_replicated(rules):
    settings = {"location-labels": "zone,host", "isolation-level": "zone"}
    text = "2 Regions (1, 2): {} replicas are in zone={}, although the isolation level is zone"
    assert problems("abc", rules, **settings) == []
    assert problems("aaa", rules, **settings) == [text.format(3, "a")]
    assert problems("a--", rules, **settings) == [text.format(2, "(none)")]


def test_labels_without_a_level_and_hosts_of_one_name_in_different_zones_are_fine():
    assert problems("aaa", [{**BY_ZONE, "isolation_level": ""}]) == []
    assert problems("abc", [{**BY_ZONE, "isolation_level": "host"}]) == []


def test_isolation_holds_only_where_its_rule_applies():
    table = {**DEFAULT, "id": "table", "start_key": "74"}
    (in_group,) = problems("aaa", [BY_ZONE, {**table, "override": True}])
    (by_group,) = problems(
        "aaa", [{**table, "group_id": "a"}, BY_ZONE], groups=[{"id": "a", "index": 9, "override": True}]
    )
    assert in_group == by_group
    assert in_group.startswith("Region 1: ")


def test_isolation_counts_only_the_replicas_of_its_rule():
    def rule(base, count, operator):
        return {**base, "count": count, "label_constraints": [{"key": "zone", "op": operator, "values": ["c"]}]}

    rules = [rule(BY_ZONE, 2, "notIn"), rule(DEFAULT, 2, "in")]
    assert problems("abcc", rules) == []
    assert len(problems("aacc", rules)) == 1
    assert problems("abca", [BY_ZONE, LEARNER], learners=[4]) == []
    assert len(problems("aabc", [BY_ZONE, LEARNER], learners=[4])) == 1


@pytest.mark.parametrize(("rule", "learners"), [(LEARNER, [4]), ({**DEFAULT, "start_key": "74", "count": 1}, [])])
def test_pd_judges_ranged_and_learner_rules(rule, learners):
    assert problems("abcd", [DEFAULT, rule], learners=learners) == []
    for state in ("INPROGRESS", "PENDING", None):
        (text,) = problems("abc", [DEFAULT, rule], state=state)
        assert "placement rules" in text
    (text,) = problems("abcd", [DEFAULT, rule], learners=learners, down=[4])
    assert text.endswith("on store 4, which is Down")
