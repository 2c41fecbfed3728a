"""Checks from a snapshot whether a TiKV cluster is replicated and balanced, and explains any failure.

A cluster is *replicated* if:

- the Regions cover each key exactly once;
- each Region has a leader and the configured number of voters, on different stores that are Up;
- no replica lags or is down, and there is no extra learner or unfinished membership change;
- PD reports that any further placement rules are satisfied;
- replicas are in different zones or racks, where the rules require it.

It is also *balanced* if:

- no store is empty;
- PD's scheduling is enabled, but no Region is being moved;
- the stores' Region counts are within the caller's tolerance, if one is given. (PD does not aim for equal counts.)

``waiting.py`` checks whether these states last.
"""

from __future__ import annotations

from bisect import bisect_right
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.tikv.observe.packed import CompressedSequence
from ycsbpy.databases.tikv.observe.placement import rules_by_range
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from ycsbpy.databases.tikv.observe.snapshot import RegionFacts, Snapshot, StoreFacts

MAX_EMPTY_REGION_SIZE_MIB = 1
LARGE_CLUSTER_MIN_REGIONS = 100
MIN_REGIONS_TO_BALANCE = 5
"""An empty store counts as an imbalance only if another store has at least this many Regions. With fewer, PD does not
move any."""
ACCEPTED_LEADER_DIFFERENCE = 10
"""By default, PD moves a leader only between stores whose leader counts differ by more than this."""
_NOTABLE_SPREAD = 0.25
MAX_IDS_PER_MESSAGE = 5
SCHEDULING_HALTED_MESSAGE = "halt-scheduling is true, so PD does not move Regions"
LATE_HEARTBEAT_S = 15.0
"""The age at which a heartbeat counts as late. Stores send one every 10 s, and stay Up until they have missed two."""
_SYMPTOMS_OF_MOVES = frozenset(
    ("learner left over", "joint state", "extra peer", "pending peer", "empty store", "operators running")
)
"""The kinds of findings that are normal while PD moves Regions to new stores."""


@dataclass(frozen=True, slots=True)
class Finding:
    """One problem in a cluster's replication or balance.

    ``kind`` is a category such as "no leader", and ``text`` is the message. ``regions`` and ``stores`` are the ids of
    the affected Regions and stores.
    """

    kind: str
    text: str
    regions: tuple[int, ...] = ()
    stores: tuple[int, ...] = ()


@dataclass(frozen=True, slots=True)
class Spread:
    """The minimum and maximum of a value across the stores. ``share`` is their difference as a fraction of the mean."""

    smallest: float
    largest: float
    share: float

    @classmethod
    def of(cls, values: Collection[float]) -> Spread:
        """Compute the minimum, the maximum and ``(max - min) / mean`` of ``values``, such as the stores' Region
        counts."""
        if not values:
            return cls(0, 0, 0)
        mean = sum(values) / len(values)
        return cls(min(values), max(values), (max(values) - min(values)) / mean if mean else 0.0)


@dataclass(frozen=True, slots=True)
class LeaderReads:
    """The result of reading one key of each Region through its leader.

    - ``read``: the number of Regions that responded.
    - ``without_key``: the number of Regions skipped because their range has no key that TiKV's API V2 accepts.
    - ``seconds``: how long the reads took.
    - ``silent``: the error of each unresponsive store, by store id.
    - ``refused``: the error of each Region that rejected the read, by Region id.
    """

    read: int
    without_key: int = 0
    seconds: float = 0.0
    silent: Mapping[int, str] = field(default_factory=dict)
    refused: Mapping[int, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Verdict:
    """The result of checking a cluster's replication or balance.

    - ``findings``: the problems found. The check has passed if there are none.
    - ``hints``: possible causes of the problems.
    - ``warnings``: remarks that do not fail the check.
    - ``spreads``: how much the stores differ in Region count, leader count, size and PD's score.
    - ``reads``: the results of test reads from the Region leaders.
    """

    findings: tuple[Finding, ...]
    hints: tuple[str, ...] = ()
    warnings: tuple[str, ...] = ()
    spreads: dict[str, Spread] = field(default_factory=dict)
    reads: LeaderReads | None = None

    @property
    def good(self) -> bool:
        """Whether there are no problems."""
        return not self.findings

    def to_json(self) -> dict[str, Any]:
        """Return the verdict in the format of ``--json``."""
        return {
            "good": self.good,
            "findings": [
                {"kind": f.kind, "text": f.text, "regions": list(f.regions), "stores": list(f.stores)}
                for f in self.findings
            ],
            "hints": list(self.hints),
            "warnings": list(self.warnings),
            "spreads": {
                name: {"smallest": s.smallest, "largest": s.largest, "share_of_mean": s.share}
                for name, s in self.spreads.items()
            },
            "reads": None
            if self.reads is None
            else {
                "regions_read": self.reads.read,
                "regions_without_key": self.reads.without_key,
                "seconds": round(self.reads.seconds, 3),
            },
        }


# ---- replication


def replication(snapshot: Snapshot) -> Verdict:
    """Check that every Region is fully replicated."""
    region_findings, witnesses = _check_regions(snapshot)
    findings = [
        *_find_store_problems(snapshot),
        *region_findings,
        *_placement_rule_problems(snapshot),
        *_replica_isolation_problems(snapshot),
    ]
    warnings = []
    if snapshot.max_replicas == 1 and len(snapshot.tikv_stores) > 1:
        warnings.append("max-replicas is 1, so each Region has only one replica")
    if witnesses:
        warnings.append(f"{_format_region_ids(witnesses)}: one of the voters is a witness, which stores no data")
    return Verdict(tuple(findings), tuple(_replication_failure_hints(snapshot)) if findings else (), tuple(warnings))


def with_reads(verdict: Verdict, reads: LeaderReads, snapshot: Snapshot) -> Verdict:
    """Add the results of test reads from the Region leaders to a copy of ``verdict``, the result of a health check.

    Unresponsive stores and rejected reads make the check fail.
    """
    findings = list(verdict.findings)
    for store_id, problem in sorted(reads.silent.items()):
        address = snapshot.stores[store_id].address
        findings.append(
            Finding("store does not answer", f"store {store_id} at {address}: {problem}", stores=(store_id,))
        )
    by_problem: dict[str, list[int]] = {}
    for region_id, problem in reads.refused.items():
        by_problem.setdefault(problem, []).append(region_id)
    findings += [
        Finding("leader does not read", f"{_format_region_ids(ids)}: the leader rejects reads ({problem})", tuple(ids))
        for problem, ids in sorted(by_problem.items())
    ]
    warnings = verdict.warnings
    if reads.without_key:
        unread = format_count(reads.without_key, "Region")
        warnings += (f"the leaders of {unread} were not checked, because TiKV accepts no key there",)
    return replace(verdict, findings=tuple(findings), warnings=warnings, reads=reads)


def _stores_without_replicas(snapshot: Snapshot, store_ids: Collection[int]) -> set[int]:
    remaining = set(store_ids)
    for region in snapshot.regions:
        if not remaining:
            break
        remaining.difference_update(peer.store_id for peer in region.peers)
    return remaining


def _find_store_problems(snapshot: Snapshot) -> Iterator[Finding]:
    if not snapshot.tikv_stores:
        yield Finding("no stores", "PD knows no TiKV store")
    for store in snapshot.tikv_stores:
        if (
            store.up
            and (store.heartbeat_age_s or 0.0) > LATE_HEARTBEAT_S
            and not _stores_without_replicas(snapshot, [store.id])
        ):
            text = f"store {store.id} at {store.address} has sent PD no heartbeat for {store.heartbeat_age_s:.0f} s"
            yield Finding("late heartbeat", text, stores=(store.id,))
    seen: dict[str, int] = {}
    for store in snapshot.tikv_stores:
        if store.address and store.up and store.address in seen:
            pair = (seen[store.address], store.id)
            yield Finding("same address", f"stores {pair[0]} and {pair[1]} are both at {store.address}", stores=pair)
        if store.up:
            seen[store.address] = store.id


def _placement_rule_problems(snapshot: Snapshot) -> Iterator[Finding]:
    state = snapshot.rules_state
    if state == "REPLICATED" or (snapshot.max_replicas and not state):
        return
    unfit = "some Regions do not have the replicas that PD's placement rules ask for"
    texts = {"INPROGRESS": unfit, "PENDING": f"{unfit}, and PD finds no store for them"}
    yield Finding("placement rules", texts.get(state, "PD does not say whether the Regions fit its placement rules"))


def _replica_isolation_problems(snapshot: Snapshot) -> Iterator[Finding]:
    if not any(rule.isolation for rule in snapshot.rules):
        return
    starts, rules = zip(*rules_by_range(snapshot.rules), strict=True)
    labels = {store.id: store.labels for store in snapshot.tikv_stores}
    wrong: dict[str, list[int]] = {}
    for region in snapshot.regions:
        replicas = [(peer.role, labels[peer.store_id]) for peer in region.peers if peer.store_id in labels]
        applied = rules[bisect_right(starts, region.start) - 1]
        for text in {rule.describe_colocated_replicas(replicas) for rule in applied if rule.isolation} - {""}:
            wrong.setdefault(text, []).append(region.id)
    for text, ids in sorted(wrong.items()):
        yield Finding("not isolated", f"{_format_region_ids(ids)}: {text}", tuple(ids))


def _check_regions(snapshot: Snapshot) -> tuple[list[Finding], list[int]]:
    """Check that the Regions cover each key exactly once, and that their replicas are healthy.

    Return a pair: the problems, and the ids of the Regions that have a witness (a replica without data). The witnesses
    are collected here to save a second pass over the Regions, which takes seconds on a large cluster.
    """
    regions, findings, witnesses = snapshot.regions, [], []
    wrong: dict[tuple[str, str], tuple[list[int], set[int]]] = {}
    reached: bytes | None = b""
    for region in (
        regions if isinstance(regions, CompressedSequence) else sorted(regions, key=lambda region: region.start)
    ):
        if reached is None or region.start < reached:
            findings.append(Finding("overlap", f"Region {region.id} holds keys of the Region before it", (region.id,)))
        elif region.start > reached:
            findings.append(
                Finding("hole", f"no Region holds the keys from {_format_key(reached)} to {_format_key(region.start)}")
            )
        reached = region.end or None
        for problem in _region_problems(region, snapshot):
            ids, stores = wrong.setdefault(problem, ([], set()))
            ids.append(region.id)
            stores.update(peer.store_id for peer in region.peers)
        if any(peer.witness for peer in region.peers):
            witnesses.append(region.id)
    if reached is not None:
        findings.append(Finding("hole", f"no Region holds the keys from {_format_key(reached)} on"))
    for (kind, text), (ids, stores) in sorted(wrong.items()):
        findings.append(Finding(kind, f"{_format_region_ids(ids)}: {text}", tuple(ids), tuple(sorted(stores))))
    return findings, witnesses


def _format_region_ids(ids: Sequence[int]) -> str:
    """Format Region ids as ``Region 7``, or ``12 Regions (7, 8, 9, 10, 11, …)``."""
    if len(ids) == 1:
        return f"Region {ids[0]}"
    return (
        f"{len(ids)} Regions "
        f"({', '.join(map(str, ids[:MAX_IDS_PER_MESSAGE]))}{', …' if len(ids) > MAX_IDS_PER_MESSAGE else ''})"
    )


def _region_problems(region: RegionFacts, snapshot: Snapshot) -> Iterator[tuple[str, str]]:
    stores = snapshot.stores
    peers = [peer for peer in region.peers if not (peer.store_id in stores and stores[peer.store_id].tiflash)]
    voters = [peer for peer in peers if peer.role == "Voter"]
    wanted = snapshot.max_replicas or len(voters)
    if len(voters) < wanted:
        yield "missing peer", f"{len(voters)} of {format_count(wanted, 'voter')}"
    elif len(voters) > wanted:
        yield "extra peer", f"{len(voters)} voters instead of {wanted}"
    if any(peer.role in ("IncomingVoter", "DemotingVoter") for peer in peers):
        yield "joint state", "a membership change is not finished"
    if snapshot.max_replicas and any(peer.role == "Learner" for peer in peers):
        yield "learner left over", "it has a learner that is not a voter"
    if len({peer.store_id for peer in peers}) < len(peers):
        yield "two peers on one store", "two peers on one store"
    for peer in voters if snapshot.max_replicas else peers:
        store = snapshot.stores.get(peer.store_id)
        if store is None or not store.up:
            role, state = "learner" if peer.role == "Learner" else "voter", store.state if store else "not known"
            yield "store not up", f"a {role} on store {peer.store_id}, which is {state}"
    if not region.leader:
        yield "no leader", "no leader"
    elif region.leader not in {peer.store_id for peer in voters}:
        yield "no leader", f"its leader on store {region.leader} is not a voter"
    ids = {peer.id for peer in peers}
    if region.pending & ids:
        yield "pending peer", "a peer that lags behind"
    if region.down & ids:
        yield "down peer", "a peer that is down"


def _replication_failure_hints(snapshot: Snapshot) -> Iterator[str]:
    """Yield possible reasons why PD has not repaired the replication yet."""
    up = [store for store in snapshot.tikv_stores if store.up]
    if len(up) < snapshot.max_replicas:
        have = f"{format_count(len(up), 'store')} Up, and max-replicas is {snapshot.max_replicas}"
        yield f"{have}: start more stores or lower max-replicas"
    for store in snapshot.tikv_stores:
        if not store.up:
            yield f"store {store.id} at {store.address} is {store.state}"
    yield from _describe_active_pd_operators(snapshot)
    for name in ("enable-make-up-replica", "enable-replace-offline-replica", "enable-remove-extra-replica"):
        if str(snapshot.schedule.get(name, "true")).lower() == "false":
            yield f"{name} is false"
    if _is_scheduling_halted(snapshot):
        yield SCHEDULING_HALTED_MESSAGE


def _is_scheduling_halted(snapshot: Snapshot) -> bool:
    return str(snapshot.schedule.get("halt-scheduling", "false")).lower() == "true"


def _describe_active_pd_operators(snapshot: Snapshot) -> Iterator[str]:
    if snapshot.operators:
        first = snapshot.operators[0].partition(" (")[0]
        yield f"PD is working on it: {format_count(len(snapshot.operators), 'operator')}, the first is {first}"


def _format_key(key: bytes) -> str:
    return key.hex().upper()[:40] if key else "the beginning"


# ---- balance


def balance(snapshot: Snapshot, *, new_stores: Collection[int] = (), tolerance: float | None = None) -> Verdict:
    """Check that PD has balanced the Regions across the stores.

    Each of ``new_stores`` must hold some Regions. ``tolerance`` is the maximum difference between the stores' Region
    counts, as a fraction of their mean.
    """
    base = replication(snapshot)
    stores = [store for store in snapshot.tikv_stores if store.up]
    spreads = {
        "regions": Spread.of([store.regions for store in stores]),
        "leaders": Spread.of([store.leaders for store in stores]),
        "size": Spread.of([store.size_mib for store in stores]),
        "score": Spread.of([store.score for store in stores]),
    }
    empty = [store.id for store in stores if store._is_unexpectedly_empty and store.id not in new_stores]  # noqa: SLF001  ours
    warnings = base.warnings
    if reason := _reason_for_empty_stores(snapshot):
        warnings += tuple(f"store {store_id} holds no Region; {reason}" for store_id in empty)
    else:
        new_stores = [*new_stores, *empty]
    findings = [*base.findings, *_check_newly_added_stores(snapshot, new_stores)]
    findings += [Finding("scheduling is off", text) for text in _scheduling_blockers(snapshot)]
    if snapshot.operators:
        findings.append(
            Finding("operators running", f"PD is running {format_count(len(snapshot.operators), 'operator')}")
        )
    if tolerance is not None and spreads["regions"].share > tolerance:
        worst = spreads["regions"]
        findings.append(
            Finding(
                "outside tolerance",
                f"stores hold {worst.smallest:g} to {worst.largest:g} Regions, a difference of {worst.share:.0%} of "
                f"their mean; {tolerance:.0%} were allowed",
            )
        )
    low_space = tuple(_low_space_hints(snapshot, stores))
    if not findings:
        return Verdict((), (), (*warnings, *low_space, *_explain_accepted_differences(snapshot, spreads)), spreads)
    hints = tuple(dict.fromkeys([*base.hints, *low_space, *_imbalance_hints(snapshot, stores, tolerance)]))
    return Verdict(tuple(findings), hints, warnings, spreads)


def with_moves_first(verdict: Verdict, snapshot: Snapshot, new_stores: Collection[int]) -> Verdict:
    """Return a verdict for a progress display, which shows only the first finding.

    While Regions move to ``new_stores``, the number of their replicas comes before the normal symptoms of the moves.
    All other problems come before that.
    """
    changing = {region for each in verdict.findings if each.kind == "joint state" for region in each.regions}

    def is_symptom(finding: Finding) -> bool:
        if finding.kind in ("missing peer", "no leader"):  # in a joint state, some voters have other roles
            return changing.issuperset(finding.regions)
        return finding.kind in _SYMPTOMS_OF_MOVES or (finding.kind == "outside tolerance" and bool(snapshot.operators))

    symptoms = [finding for finding in verdict.findings if is_symptom(finding)]
    problems = [finding for finding in verdict.findings if not is_symptom(finding)]
    stores = [store for store in snapshot.tikv_stores if store.up]
    new = [store for store in stores if store.id in new_stores]
    if not new or not symptoms:
        return verdict
    replicas = sum(store.regions for store in stores)
    if snapshot.max_replicas:  # the stores' counts include the extra replica of each unfinished move
        replicas = len(snapshot.regions) * min(snapshot.max_replicas, len(stores))
    share = format_count(round(replicas * len(new) / len(stores)), "replica")
    subject = "the new store has" if len(new) == 1 else "the new stores have"
    text = f"{subject} {sum(store.regions for store in new):,} of about {share}"
    moves = Finding("moving", text, stores=tuple(store.id for store in new))
    return replace(verdict, findings=(*problems, moves, *symptoms))


def _explain_accepted_differences(snapshot: Snapshot, spreads: Mapping[str, Spread]) -> Iterator[str]:
    """Say why PD is idle although the stores' counts differ by much."""
    leaders, regions = (
        spread.largest - spread.smallest if spread.share > _NOTABLE_SPREAD else 0
        for spread in (spreads["leaders"], spreads["regions"])
    )
    ratio = float(snapshot.schedule.get("tolerant-size-ratio", 0))
    accepted = 2 * int(ratio) if ratio else ACCEPTED_LEADER_DIFFERENCE
    if leaders > 1:
        reason = "PD would even that out, unless weights, placement rules, an eviction or hot Regions prevent it"
        if "balance-leader-scheduler" not in snapshot.schedulers or not snapshot.schedule.get(
            "leader-schedule-limit", 1
        ):
            reason = "PD's balancing of leaders is off (balance-leader-scheduler, leader-schedule-limit)"
        elif snapshot.schedule.get("leader-schedule-policy") == "size":
            reason = "PD balances leaders by size, not by count (leader-schedule-policy)"
        elif leaders <= accepted:
            reason = f"PD accepts a difference of up to {accepted} (tolerant-size-ratio)"
        yield f"the stores differ by {leaders:g} leaders; {reason}"
    if regions > 1 and spreads["regions"].smallest:
        yield (
            f"the stores differ by {regions:g} Regions; PD evens out scores, not counts, accepts a difference of at "
            "least two average Regions, and leaves hot Regions alone"
        )


def _reason_for_empty_stores(snapshot: Snapshot) -> str:
    """Return why PD may legitimately leave a store without Regions, or an empty string."""
    if all(store.regions < MIN_REGIONS_TO_BALANCE for store in snapshot.tikv_stores):
        return "there are too few Regions for all stores"
    if snapshot.rules and all(rule.constraints for rule in snapshot.rules):
        return "the placement rules may exclude it"
    return ""


def _check_newly_added_stores(snapshot: Snapshot, new_stores: Collection[int]) -> Iterator[Finding]:
    empty = _stores_without_replicas(snapshot, new_stores)
    for store_id in new_stores:
        store = snapshot.stores.get(store_id)
        if store is None:
            yield Finding("store not there", f"PD knows no store {store_id}", stores=(store_id,))
        elif not store.up:
            yield Finding("store not up", f"store {store_id} is {store.state}", stores=(store_id,))
        elif store_id in empty:
            yield Finding("empty store", f"store {store_id} does not hold any Region yet", stores=(store_id,))


def _scheduling_blockers(snapshot: Snapshot) -> Iterator[str]:
    """Yield a message for each setting that stops PD from moving Regions. PD is then idle even if the cluster is
    unbalanced."""
    if "balance-region-scheduler" not in snapshot.schedulers:
        yield "PD does not balance Regions, because balance-region-scheduler was removed or paused"
    if not int(snapshot.schedule.get("region-schedule-limit", 1)):
        yield "region-schedule-limit is 0, so PD does not move Regions"
    if _is_scheduling_halted(snapshot):
        yield SCHEDULING_HALTED_MESSAGE


def _low_space_hints(snapshot: Snapshot, stores: list[StoreFacts]) -> Iterator[str]:
    if count := sum(store._is_low_on_disk_space for store in stores):  # noqa: SLF001  ours
        limit, setting = "high-space-ratio", "raise high-space-ratio"
        if snapshot.schedule.get("region-score-formula-version") != "v1":
            limit, setting = "50 GiB, or low-space-ratio", f"set region-score-formula-version to v1 and {setting}"
        yield (
            "PD balances free disk space instead of Regions, "
            f"because that of {format_count(count, 'store')} is below its "
            f"limit ({limit}): free some space, or {setting}"
        )


def _imbalance_hints(snapshot: Snapshot, stores: list[StoreFacts], tolerance: float | None) -> Iterator[str]:
    yield from _describe_active_pd_operators(snapshot)
    limits = snapshot.schedule.get("store-limit") or {}
    slow = [f"{store}: {rate['add-peer']:g}" for store, rate in limits.items() if 0 < rate.get("add-peer", 0) <= 15]
    limits_apply = snapshot.schedule.get("store-limit-version", "v1") == "v1"
    if slow and limits_apply and snapshot.operators:
        yield f"store limits allow only a few new replicas per minute ({', '.join(slow[:MAX_IDS_PER_MESSAGE])})"
    empty = sum(region.size_mib <= MAX_EMPTY_REGION_SIZE_MIB for region in snapshot.regions)
    if empty and len(snapshot.regions) >= LARGE_CLUSTER_MIN_REGIONS:
        rule = f"PD does not move empty Regions if a cluster has {LARGE_CLUSTER_MIN_REGIONS} Regions or more"
        yield f"{empty} Regions are empty (at most 1 MiB); {rule}"
    if stores and len(snapshot.regions) * (snapshot.max_replicas or 1) < 2 * len(stores):
        count = len(snapshot.regions)
        few = "1 Region is" if count == 1 else f"{count} Regions are"
        yield f"{few} too few for {len(stores)} stores: load more data or use a smaller Region size"
    if snapshot.max_replicas == 1:
        yield "max-replicas is 1"
    if tolerance is not None:
        yield "PD balances by its own score and tolerates a difference of two average Regions (tolerant-size-ratio)"
