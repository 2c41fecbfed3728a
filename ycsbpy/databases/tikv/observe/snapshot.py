"""A snapshot of a cluster as PD reports it: stores, Regions, operators and settings.

It is read from PD's HTTP interface (``/pd/api/v1``) and works with PD 6 to 9. Fields that only some versions have are
optional. Sizes are in MiB, as PD counts them; keys are bytes.
"""

from __future__ import annotations

from contextlib import contextmanager
from dataclasses import asdict, dataclass, field, replace
from datetime import datetime
from itertools import starmap
from typing import TYPE_CHECKING, Any
from urllib.parse import urlencode

from ycsbpy.databases.tikv.observe.packed import CompressedSequence, CompressedSequenceChunk
from ycsbpy.databases.tikv.observe.pd_http import parse_stores
from ycsbpy.databases.tikv.observe.placement import PlacementRule, read_rules, required_voters_per_region
from ycsbpy.errors import ClusterError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from ycsbpy.databases.tikv.observe.pd_http import PdHttp, StoreView

REGIONS_PER_PAGE = 5000
"""The number of Regions to request at a time. PD allows 10,240."""
REGION_LIST_COMPRESSION_THRESHOLD = 50_000
MAX_REGION_SCAN_RETRIES = 20


@dataclass(frozen=True, slots=True)
class StoreFacts:
    """The state of one TiKV store, as PD reports it.

    - ``state``: a name such as Up or Down.
    - ``regions``, ``leaders``: how many Region replicas and leaders the store holds.
    - ``score``: PD's measure of how full the store is, relative to its configured weight. PD moves Regions to make the
      scores equal.
    """

    id: int
    address: str
    state: str = "Up"
    regions: int = 0
    leaders: int = 0
    size_mib: int = 0
    score: float = 0.0
    heartbeat_age_s: float | None = None
    """Seconds since the store's last heartbeat, by PD's clock; ``None`` if PD does not report it."""
    tiflash: bool = False
    """Whether this is a TiFlash store. It holds only learners, which do not count as replicas."""
    labels: Mapping[str, str] = field(default_factory=dict, hash=False)
    """The store's labels, with keys in lower case."""
    _has_sent_heartbeat: bool = field(default=True, compare=False, repr=False, kw_only=True)
    _weight: float = field(default=1.0, compare=False, repr=False, kw_only=True)
    _pending_replicas: int = field(default=0, compare=False, repr=False, kw_only=True)

    @property
    def up(self) -> bool:
        """Whether the store is alive and is not being removed."""
        return self.state == "Up"

    @property
    def _is_unexpectedly_empty(self) -> bool:
        """Whether the store is empty, although it is meant to hold Regions."""
        is_reserved = self.tiflash or not self._weight or "specialuse" in self.labels
        return self.up and not self.regions and not is_reserved

    @property
    def _is_low_on_disk_space(self) -> bool:
        """Whether PD treats this store as low on disk space when it balances Regions.

        This is inferred from the store's balancing score, which PD inflates hugely when space is low. A normal score is
        at most 257 times the data size in MiB, so a score above 1,000 times that size must be inflated.
        """
        return self.score * self._weight > 1000 * (self.size_mib + 1)

    def _has_changed_state(self, before: StoreFacts) -> bool:
        """Return whether the store's state has changed, ignoring a new store's first change from Down to Up.

        PD reports a new store as Down until its first heartbeat.
        """
        is_first_start = before.state == "Down" and not before._has_sent_heartbeat and self.up
        return self.state != before.state and not is_first_start

    def to_json(self) -> dict[str, Any]:
        """Return the fields that appear in reports and on the dashboard."""
        data = {name: value for name, value in asdict(self).items() if not name.startswith("_")}
        del data["tiflash"], data["heartbeat_age_s"], data["labels"]
        return data


@dataclass(frozen=True, slots=True)
class PeerFacts:
    """One replica; ``role`` is PD's ``role_name``: Voter, Learner, IncomingVoter, DemotingVoter."""

    id: int
    store_id: int
    role: str = "Voter"
    witness: bool = False
    """Whether the replica votes but stores no data."""


@dataclass(frozen=True, slots=True)
class RegionFacts:
    """One Region as its leader last reported it.

    - ``start``, ``end``: the key range. ``end`` is exclusive, and empty for the last Region.
    - ``conf_ver``: increases when the Region's replicas (``peers``) change.
    - ``version``: increases when the Region splits or merges.
    - ``leader``: the id of the leader's store; 0 if there is no leader.
    """

    id: int
    start: bytes = b""
    end: bytes = b""
    conf_ver: int = 1
    version: int = 1
    peers: tuple[PeerFacts, ...] = ()
    leader: int = 0
    pending: frozenset[int] = frozenset()
    """Ids of peers that lag behind."""
    down: frozenset[int] = frozenset()
    """Ids of peers that the leader has not reached for a long time."""
    size_mib: int = 0


@dataclass(frozen=True, slots=True)
class Snapshot:
    """The state of a TiKV cluster at one moment, as PD reports it.

    - ``stores``: the stores by id.
    - ``operators``: PD's running scheduling operations.
    - ``schedulers``: the names of PD's active schedulers.
    - ``schedule``: PD's scheduling settings.
    - ``rules``: the replica placement rules.
    """

    stores: Mapping[int, StoreFacts]
    regions: Sequence[RegionFacts]
    """All Regions: a tuple, or a compressed sequence if there are more than 50,000."""
    operators: tuple[str, ...] = ()
    schedulers: tuple[str, ...] = ()
    schedule: Mapping[str, Any] = field(default_factory=dict)
    max_replicas: int = 3
    """The number of voters that each Region should have; 0 if it differs between Regions."""
    rules: tuple[PlacementRule, ...] = ()
    rules_state: str = ""
    """PD's verdict on whether all Regions satisfy the placement rules: REPLICATED, INPROGRESS or PENDING. Empty if the
    rules only set a replica count, in which case PD is not queried."""
    replication: Mapping[str, Any] = field(default_factory=dict)
    """PD's replication settings."""

    @property
    def tikv_stores(self) -> tuple[StoreFacts, ...]:
        """The TiKV stores that are not Tombstone."""
        return tuple(store for store in self.stores.values() if not store.tiflash and store.state != "Tombstone")

    def fingerprint(self) -> frozenset[tuple[int, int, int, int]]:
        """Return a value that changes whenever a Region splits, moves or changes its leader."""
        return frozenset((region.id, region.conf_ver, region.version, region.leader) for region in self.regions)


@contextmanager
def _wrap_parse_errors() -> Iterator[None]:
    """Convert errors from parsing a malformed PD response into ``ClusterError``."""
    try:
        yield
    except (AttributeError, KeyError, TypeError, ValueError) as error:
        raise ClusterError(f"PD sent an unexpected response: {type(error).__name__} {error}") from None


@_wrap_parse_errors()
def take_snapshot(pd: PdHttp, *, notify: Callable[[str], None] = lambda _line: None) -> Snapshot:
    """Fetch a snapshot of the cluster from PD. ``notify`` receives progress messages on a large cluster.

    Raises ``ClusterError`` if PD does not respond, or its response is malformed.
    """
    rules = read_rules(pd)
    voters = required_voters_per_region(rules)
    is_plain = voters and all(rule.role == "voter" and not rule.constraints for rule in rules)
    schedulers = {*(pd.get("/schedulers") or ())} - {*(pd.get("/schedulers?status=paused") or ())}
    snapshot = Snapshot(
        stores={},
        regions=_scan_regions(pd, b"", b"", notify),
        schedulers=tuple(sorted(schedulers)),
        schedule=pd.get("/config/schedule"),
        replication=pd.get("/config/replicate"),
        max_replicas=voters,
        rules=rules,
        rules_state="" if is_plain else str(pd.get("/regions/replicated?startKey=&endKey=")),
    )
    return with_current_stores(pd, snapshot)


@_wrap_parse_errors()
def fetch_topology_of_key_range(pd: PdHttp, start: bytes, end: bytes) -> Snapshot:
    """Fetch from PD the Regions of one key range, together with all stores and running scheduling operators."""
    return with_current_stores(pd, Snapshot({}, _scan_regions(pd, start, end, lambda _line: None)))


def _scan_regions(pd: PdHttp, start: bytes, end: bytes, notify: Callable[[str], None]) -> Sequence[RegionFacts]:
    """Read the Regions of a key range in pages, in the order of their keys. An empty ``end`` is the end of all keys."""
    pages: dict[bytes, CompressedSequenceChunk] = {}
    rereads = 0
    while raw_regions := pd.get(
        f"/regions/key?{urlencode({'key': start, 'end_key': end, 'limit': REGIONS_PER_PAGE})}"
    ).get("regions"):
        rows = list(map(_region_json_to_tuple, raw_regions))
        first, last = _region_from_tuple(rows[0]), _region_from_tuple(rows[-1])
        if pages and first.start < start and rereads < MAX_REGION_SCAN_RETRIES:
            # A merge has outdated the previous page.
            start, _ = pages.popitem()
            rereads += 1
            continue
        pages[start] = CompressedSequenceChunk.from_rows(rows)
        if last.end <= start or b"" < end <= last.end:
            break
        start = last.end
        notify(f"read {sum(page.row_count for page in pages.values()):,} Regions from PD")
    regions = CompressedSequence(tuple(pages.values()), _region_from_tuple)
    return regions if len(regions) > REGION_LIST_COMPRESSION_THRESHOLD else tuple(regions)


@_wrap_parse_errors()
def with_current_stores(pd: PdHttp, snapshot: Snapshot) -> Snapshot:
    """Return the snapshot with refreshed stores and operators. The cost does not depend on the number of Regions."""
    stores = {store.id: store for store in stores_of(pd.get("/stores"), pd.date)}
    return replace(snapshot, stores=stores, operators=tuple(map(str, pd.get("/operators") or [])))


@_wrap_parse_errors()
def wanted_voters(pd: PdHttp) -> int:
    """Fetch the number of voters that each Region should have, or 0 if it differs between Regions.

    If placement rules are enabled, PD uses their counts and ignores max-replicas. Raises ``ClusterError`` if PD does
    not respond, or its response is malformed.
    """
    return required_voters_per_region(read_rules(pd))


@_wrap_parse_errors()
def stores_of(answer: Any, asked_at: datetime | None = None) -> tuple[StoreFacts, ...]:
    """Parse PD's ``/stores`` response into stores sorted by id. Raises ``ClusterError`` if it is malformed.

    ``asked_at`` is the response's timestamp on PD's clock, from which the age of each store's last heartbeat is
    computed.
    """
    return tuple(_store_facts(store, asked_at) for store in sorted(parse_stores(answer), key=lambda store: store.id))


@_wrap_parse_errors()
def regions_of(answer: Any) -> tuple[RegionFacts, ...]:
    """Parse PD's ``/regions`` response. Raises ``ClusterError`` if it is malformed."""
    return tuple(_region_from_tuple(_region_json_to_tuple(data)) for data in answer.get("regions") or [])


def _store_facts(store: StoreView, response_time: datetime | None) -> StoreFacts:
    heartbeat = store.heartbeat
    age = (response_time - datetime.fromisoformat(heartbeat)).total_seconds() if response_time and heartbeat else None
    return StoreFacts(
        id=store.id,
        address=store.address,
        state=store.state,
        regions=store.regions,
        leaders=store.leaders,
        size_mib=store.size_mib,
        score=store.score,
        heartbeat_age_s=age,
        tiflash=store.is_tiflash,
        labels={key.lower(): value for key, value in store.labels.items()},
        _weight=store.weight,
        _pending_replicas=store.pending_replicas,
        _has_sent_heartbeat=heartbeat > "1971",  # before that, PD has no time or the time 0
    )


def _region_json_to_tuple(data: Any) -> tuple[Any, ...]:
    """Convert a Region's JSON into a tuple of the ``RegionFacts`` fields, for compressed storage."""
    epoch = data.get("epoch") or {}
    return (
        int(data["id"]),
        bytes.fromhex(data.get("start_key", "")),
        bytes.fromhex(data.get("end_key", "")),
        int(epoch.get("conf_ver", 0)),
        int(epoch.get("version", 0)),
        tuple(map(_peer_json_to_tuple, data.get("peers") or [])),
        int((data.get("leader") or {}).get("store_id", 0)),
        tuple(int(peer["id"]) for peer in data.get("pending_peers") or []),
        tuple(int(item["peer"]["id"]) for item in data.get("down_peers") or []),
        int(data.get("approximate_size", 0)),
    )


def _peer_json_to_tuple(data: Any) -> tuple[int, int, str, bool]:
    role = data.get("role_name") or ("Learner" if data.get("is_learner") else "Voter")
    return int(data["id"]), int(data["store_id"]), str(role), bool(data.get("is_witness"))


def _region_from_tuple(row: tuple[Any, ...]) -> RegionFacts:
    region_id, start, end, conf_ver, version, peers, leader, pending, down, size_mib = row
    peers = tuple(starmap(PeerFacts, peers))
    return RegionFacts(
        region_id, start, end, conf_ver, version, peers, leader, frozenset(pending), frozenset(down), size_mib
    )
