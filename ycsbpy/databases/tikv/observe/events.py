"""Records cluster events during a job: splits, leader changes, moved replicas, and store failures.

PD's stores are listed once a second. A list of many Regions is expensive, so it is read every other second at most,
and rarely while the stores' counts show no change. In a large cluster only the stores are read.

PD needs 10 s or more to notice an unresponsive store, so the first sign of a store failure comes from the benchmark's
own requests.
"""

import time
from collections import Counter
from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.databases.tikv.observe.pd_http import PdHttp
from ycsbpy.databases.tikv.observe.snapshot import regions_of, wanted_voters
from ycsbpy.databases.tikv.observe.store_poller import StorePoller
from ycsbpy.errors import ClusterError
from ycsbpy.measure.events import ClusterEvent
from ycsbpy.measure.recovery import REPLICAS_RESTORED_TEXT
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ycsbpy.config import TikvSettings
    from ycsbpy.databases.tikv.observe.snapshot import RegionFacts, StoreFacts
    from ycsbpy.databases.tikv.observe.store_poller import StoreListing
    from ycsbpy.jobs.event_log import AddEvents
    from ycsbpy.jobs.job import Job

PD_TIMEOUT_S = 2.0
MAX_TRACKED_REGIONS = 1000
"""In a cluster with more Regions than this, splits and leader changes are not recorded, because polling all Regions
would cost PD too much."""
_REGIONS_READ_PER_QUIET_POLL = 100
"""While nothing seems to change, the Regions are read after one poll of the stores for each this many Regions. This
finds changes that cancel out in the stores' counts."""


@contextmanager
def record_pd_events(job: Job, cluster: TikvSettings, add_events: AddEvents) -> Iterator[StorePoller | None]:
    """Record the changes that PD shows within the context. Yield the poller of its stores, which others can share."""
    if job.settings.shard.index or not job.config.boolean("events"):  # only one shard polls PD
        yield None
        return
    try:
        pd = PdHttp(cluster.pd, PD_TIMEOUT_S, cluster.tls_files)
    except ClusterError as error:
        add_events([ClusterEvent(time.time_ns(), "pd", str(error))])
        yield None
        return
    poller = StorePoller(pd)
    with poller.subscribe(partial(_record_changes, pd, ClusterChangeDetector(), add_events)):
        yield poller


def _record_changes(pd: PdHttp, changes: ClusterChangeDetector, add_events: AddEvents, listing: StoreListing) -> None:
    problem = listing.problem
    if not problem:
        reads_regions = changes.should_poll_regions
        add_events(changes.detect_store_changes(listing.stores, time.time_ns()))
        try:
            if changes.max_replicas is None:
                changes.max_replicas = wanted_voters(pd)
            elif reads_regions:
                add_events(changes.detect_region_changes(regions_of(pd.get("/regions")), time.time_ns()))
        except ClusterError as error:
            problem = str(error)
    add_events(changes.pd_availability_events(problem, time.time_ns()))


class ClusterChangeDetector:
    """Turns the differences between successive PD responses into cluster events."""

    def __init__(self) -> None:
        self.max_replicas: int | None = None
        self._stores: dict[int, StoreFacts] | None = None
        self._regions: dict[int, RegionFacts] | None = None
        self._under_replicated = 0
        self._pd_problem = ""
        self._store_polls_since_regions = 0
        self._counts_at_regions: object = None

    @property
    def should_poll_regions(self) -> bool:
        """Whether the next poll should also read the Regions."""
        if not self._store_polls_since_regions or self.has_too_many_regions_to_poll:
            return False
        if self._under_replicated or self._counts_at_regions != self._counts_of_stores():
            return True
        return self._store_polls_since_regions * _REGIONS_READ_PER_QUIET_POLL >= len(self._regions or ())

    def _counts_of_stores(self) -> object:
        """Return what PD's list of stores tells about the Regions. Each split, move and lagging replica changes it."""
        stores = (self._stores or {}).values()
        return [(one.id, one.state, one.regions, one.leaders, one._pending_replicas) for one in stores]  # noqa: SLF001

    @property
    def has_too_many_regions_to_poll(self) -> bool:
        """Whether reading all Regions would cost PD too much."""
        return sum(store.leaders for store in (self._stores or {}).values()) > MAX_TRACKED_REGIONS

    def pd_availability_events(self, problem: str, now_ns: int) -> list[ClusterEvent]:
        """Return an event if PD has stopped or resumed responding. ``problem`` is the last poll's error, or empty."""
        before, self._pd_problem = self._pd_problem, problem
        if bool(before) == bool(problem):
            return []
        return [ClusterEvent(now_ns, "pd", problem or "PD responds again", is_recovery=not problem)]

    def detect_store_changes(self, stores: Iterable[StoreFacts], now_ns: int) -> list[ClusterEvent]:
        """Return events for the stores that have joined, left or changed state since the last poll."""
        before, had_many = self._stores, self.has_too_many_regions_to_poll
        self._stores = now = {store.id: store for store in stores}
        self._store_polls_since_regions += 1
        events = []
        if self.has_too_many_regions_to_poll and not had_many:
            leaders = sum(store.leaders for store in now.values())
            text = f"PD has {leaders:,} Regions, too many to record the changes of single ones"
            events.append(ClusterEvent(now_ns, "pd", text))
        if before is None:
            return events
        for store in now.values():
            old = before.get(store.id)
            name = f"store {store.id} at {store.address}"
            if old is None:
                events.append(ClusterEvent(now_ns, "store", f"{name} joined", store.id))
            elif store._has_changed_state(old):  # noqa: SLF001  ours
                text = f"PD reports {name} as {store.state} instead of {old.state}"
                events.append(ClusterEvent(now_ns, "store", text, store.id))
        gone = [store for store_id, store in before.items() if store_id not in now]
        return events + [
            ClusterEvent(now_ns, "store", f"store {store.id} at {store.address} left", store.id) for store in gone
        ]

    def detect_region_changes(self, regions: Iterable[RegionFacts], now_ns: int) -> list[ClusterEvent]:
        """Return events for the splits, merges, leader changes and replica moves since the last poll."""
        before, now = self._regions, {region.id: region for region in regions}
        self._regions = now
        self._store_polls_since_regions = 0
        self._counts_at_regions = self._counts_of_stores()
        events = self._replication_events(now, now_ns)
        if before is None:
            return events
        pairs = [(before[region_id], region) for region_id, region in now.items() if region_id in before]
        new, gone = now.keys() - before.keys(), before.keys() - now.keys()
        if new:
            text = f"{format_count(len(before), 'Region')} split into {len(before) + len(new)}"
            events.append(ClusterEvent(now_ns, "split", text, region_id=_id_if_exactly_one_else_zero(new)))
        if gone:
            text = f"{format_count(len(gone), 'Region')} merged into others"
            events.append(ClusterEvent(now_ns, "merge", text, region_id=_id_if_exactly_one_else_zero(gone)))
        moves = {new.id: (old.leader, new.leader) for old, new in pairs if new.leader and old.leader != new.leader}
        events += _leader_change_events(moves, now_ns)
        held = [
            (new.id, {peer.store_id for peer in old.peers}, {peer.store_id for peer in new.peers}) for old, new in pairs
        ]
        added = [(region_id, store_id) for region_id, was, now_on in held for store_id in now_on - was]
        removed = [(region_id, store_id) for region_id, was, now_on in held for store_id in was - now_on]
        return (
            events
            + _replica_change_events(added, "added to", now_ns)
            + _replica_change_events(removed, "removed from", now_ns)
        )

    def _replication_events(self, regions: dict[int, RegionFacts], now_ns: int) -> list[ClusterEvent]:
        """Return an event when Regions become under-replicated, or fully replicated again."""
        up = {store.id for store in (self._stores or {}).values() if store.up}
        before, self._under_replicated = self._under_replicated, 0
        for region in regions.values():
            good = [
                peer
                for peer in region.peers
                if peer.role in ("Voter", "IncomingVoter")  # a replica that is being replaced is a DemotingVoter
                and peer.id not in region.pending | region.down
                and (not up or peer.store_id in up)
            ]
            self._under_replicated += len(good) < (self.max_replicas or 0) or not region.leader
        if bool(before) == bool(self._under_replicated):
            return []
        text = (
            f"{format_count(self._under_replicated, 'Region')} without all replicas"
            if self._under_replicated
            else REPLICAS_RESTORED_TEXT
        )
        return [ClusterEvent(now_ns, "replicas", text, is_recovery=not self._under_replicated)]


def _leader_change_events(moves: dict[int, tuple[int, int]], now_ns: int) -> list[ClusterEvent]:
    """Return leader transfer events, one for each pair of old and new store."""
    events = []
    for (old, new), count in Counter(moves.values()).items():
        region_id = _id_if_exactly_one_else_zero([region_id for region_id, move in moves.items() if move == (old, new)])
        name = f"Region {region_id}" if region_id else f"{count} Regions"
        text = f"{name}: leader moved from store {old} to store {new}" if old else f"{name}: store {new} became leader"
        events.append(ClusterEvent(now_ns, "leader", text, new, region_id))
    return events


def _replica_change_events(changed: Sequence[tuple[int, int]], action: str, now_ns: int) -> list[ClusterEvent]:
    """Return events for added or removed replicas, one for each store."""
    events = []
    for store_id, count in Counter(store_id for _, store_id in changed).items():
        region_id = _id_if_exactly_one_else_zero([region_id for region_id, store in changed if store == store_id])
        replicas = f"a replica of Region {region_id} was" if region_id else f"replicas of {count} Regions were"
        events.append(ClusterEvent(now_ns, "peer", f"{replicas} {action} store {store_id}", store_id, region_id))
    return events


def _id_if_exactly_one_else_zero(ids: Iterable[int]) -> int:
    ids = list(ids)
    return ids[0] if len(ids) == 1 else 0
