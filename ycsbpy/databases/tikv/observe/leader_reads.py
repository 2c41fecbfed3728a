"""Reads one key of every Region through its leader. This detects dead stores that PD still reports as Up.

For each store:

1. A single read finds out which TiKV API version the store uses. It is sent alone, because TiKV never responds to a
   batch of reads with the wrong version.
2. The other reads share one BatchCommands stream, so 100,000 Regions take only seconds.
3. A read that is rejected after a split or a leader change is retried with the Region's new location from PD.

A store that leads no Region still gets one read, to check that it responds.

API V2 allows raw reads only in the raw key space. Other Regions get a transactional read at timestamp 1, which no lock
can block.
"""

import math
import re
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import replace
from functools import partial
from itertools import islice
from typing import TYPE_CHECKING, Any

import grpc

from ycsbpy.databases.tikv.observe.grpc_channel import describe_rpc_error, open_channel
from ycsbpy.databases.tikv.observe.health import LeaderReads
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb
from ycsbpy.proto import metapb_pb2 as metapb
from ycsbpy.proto import tikvpb_pb2 as tikvpb
from ycsbpy.proto.memcomparable import from_memcomparable, memcomparable

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from ycsbpy.config.tls import TlsFiles
    from ycsbpy.databases.tikv.observe.snapshot import RegionFacts, Snapshot

READ_TIMEOUT_S = 20.0
"""The timeout for one round of the health check, which reads one key from each of up to ``MAX_REGIONS_PROBED_AT_ONCE``
Regions."""
MAX_REGIONS_PROBED_AT_ONCE = 20_000
"""The maximum number of Regions whose leaders are tested with a read in one round.

A larger cluster takes several rounds. This limits memory use, and the number of Regions that a retry must fetch from PD
again.
"""
RETRY_TIMEOUT_S = 5.0
"""How long the health check retries a read that TiKV rejects, for example after a Region split or a leader change."""
RETRY_PAUSE_S = 0.3
READS_PER_BATCH = 256
API_V2_KEYSPACE_START_KEYS = (b"r\0\0\0", b"x\0\0\0", b"m", b"t")
"""The first key of each key space with API V2: raw data, transactional data, and TiDB's metadata and tables."""
API_MISMATCH_PATTERN = re.compile(r"api version in request does not match|ApiVersionNotMatched", re.IGNORECASE)


def probe_region_leaders(
    snapshot: Snapshot,
    fetch_snapshot: Callable[[bytes, bytes], Snapshot],
    tls: TlsFiles | None = None,
    *,
    timeout_s: float = READ_TIMEOUT_S,
    retry_s: float = RETRY_TIMEOUT_S,
    notify: Callable[[str], None] = lambda _line: None,
) -> LeaderReads:
    """Read one key of each Region through its leader, to prove that all leaders serve requests.

    Regions may split or move meanwhile. So before rejected reads are retried, ``fetch_snapshot(start_key, end_key)`` is
    called to get the current Regions from PD. Raises ``ClusterError`` if PD does not respond.

    A large cluster is probed in rounds, and probing ends after the first round in which a store does not respond.
    """
    reader, regions = _RegionLeaderProber(tls), iter(snapshot.regions)
    read, without_key, seconds, refused = 0, 0, 0.0, dict[int, str]()
    while not reader.store_errors and (group := tuple(islice(regions, MAX_REGIONS_PROBED_AT_ONCE))):
        if read:
            notify(f"read a key from {read:,} of {len(snapshot.regions):,} Regions")
        refetch = partial(fetch_snapshot, group[0].start, group[-1].end)
        seconds += reader.probe_and_return_elapsed_s(replace(snapshot, regions=group), refetch, timeout_s, retry_s)
        read += len(reader.read_region_ids)
        without_key += reader.regions_without_key
        refused |= reader.region_errors
    return LeaderReads(read, without_key, seconds, reader.store_errors, refused)


class _RegionLeaderProber:
    """Reads a key of each Region, and collects the errors by store (``store_errors``) and by Region
    (``region_errors``)."""

    def __init__(self, tls: TlsFiles | None) -> None:
        self._tls = tls
        self._api_version = kvrpcpb.V1
        self.read_region_ids: set[int] = set()
        self.regions_without_key = 0
        self.store_errors: dict[int, str] = {}
        self.region_errors: dict[int, str] = {}

    def probe_and_return_elapsed_s(
        self, snapshot: Snapshot, fetch_snapshot: Callable[[], Snapshot], timeout_s: float, retry_s: float
    ) -> float:
        """Read one key from each Region in ``snapshot`` to test its leader, and retry rejected reads.

        Return the seconds that the reads took, excluding requests to PD.
        """
        self.read_region_ids, seconds, deadline = set(), 0.0, math.inf
        while True:
            began = time.monotonic()
            self.probe_remaining_regions(snapshot, timeout_s - seconds)
            now = time.monotonic()
            seconds, deadline = seconds + now - began, min(deadline, now + retry_s)
            if self.store_errors or not self.region_errors or now >= deadline or seconds >= timeout_s:
                return seconds
            time.sleep(RETRY_PAUSE_S)
            snapshot = fetch_snapshot()

    def probe_remaining_regions(self, snapshot: Snapshot, timeout_s: float) -> None:
        """Send a test read to the leader of each Region that has not yet passed the health check. All stores are tested
        in parallel."""
        region_keys, api = self._group_by_leader(snapshot), self._api_version
        calls = [
            _StoreHealthProber(store_id, some or [(snapshot.regions[0], b"\0")], self._api_version)
            for store_id, some in region_keys.items()
        ]
        with ExitStack() as stack:
            pool = stack.enter_context(ThreadPoolExecutor(len(calls) or 1))
            # On Ctrl-C the channels close before the pool does, which ends the calls.
            addresses = [snapshot.stores[call.store_id].address for call in calls]
            channels = [stack.enter_context(open_channel(address, self._tls)) for address in addresses]
            for _ in pool.map(lambda call, channel: call.run(channel, max(0.1, timeout_s), self._tls), calls, channels):
                pass
        self.store_errors = {call.store_id: call.problem for call in calls if call.problem}
        for call in calls:
            if region_keys[call.store_id]:
                self._save_region_read_results(call.outcomes)
        if self._api_version != api and not self.store_errors:
            self.probe_remaining_regions(snapshot, timeout_s)

    def _group_by_leader(self, snapshot: Snapshot) -> dict[int, list[tuple[RegionFacts, bytes]]]:
        """Choose a test key in each Region that has not been read successfully yet, and group the Regions by their
        leader's store.

        Return ``{store id: [(Region, key), …]}``. Every store with a voting replica is included, even with an empty
        list, so that the caller can check that it responds.
        """
        voters = {peer.store_id for region in snapshot.regions for peer in region.peers if peer.role == "Voter"}
        region_keys: dict[int, list[tuple[RegionFacts, bytes]]] = {
            store_id: [] for store_id in voters if store_id in snapshot.stores
        }
        self.region_errors, self.regions_without_key = {}, 0
        for region in snapshot.regions:
            key = self._valid_key_in_region(region)
            if region.id in self.read_region_ids:
                continue
            if key is None:
                self.regions_without_key += 1
            elif region.leader in region_keys:
                region_keys[region.leader].append((region, key))
            else:
                self.region_errors[region.id] = "no leader"
        return region_keys

    def _save_region_read_results(self, outcomes: Mapping[int, str]) -> None:
        self.read_region_ids |= {region for region, problem in outcomes.items() if not problem}
        self.region_errors |= {region: problem for region, problem in outcomes.items() if problem}
        if any(API_MISMATCH_PATTERN.search(problem) for problem in self.region_errors.values()):
            self._api_version = kvrpcpb.V2

    def _valid_key_in_region(self, region: RegionFacts) -> bytes | None:
        """Return a key in the Region that is valid for TiKV's API version, or ``None`` if there is none."""
        if self._api_version == kvrpcpb.V1:
            return region.start or b"\0"
        try:
            start = from_memcomparable(region.start) if region.start else b""
        except ValueError:
            return None
        for first in API_V2_KEYSPACE_START_KEYS:
            key = max(start, first)
            if key[:1] == first[:1] and (not region.end or memcomparable(key) < region.end):
                return key
        return None


class _StoreHealthProber:
    """Sends all reads for one store on one stream. ``outcomes`` maps each Region to its error, or an empty string."""

    def __init__(
        self, store_id: int, region_keys: Sequence[tuple[RegionFacts, bytes]], api: kvrpcpb.APIVersion
    ) -> None:
        self.store_id = store_id
        self.problem = ""
        self.outcomes: dict[int, str] = {}
        self._region_keys = region_keys
        self._api_version = api
        self._first_read_done = threading.Event()
        self._done = threading.Event()

    def run(self, channel: grpc.Channel, timeout_s: float, tls: TlsFiles | None) -> None:
        """Send one test read for each Region that the store leads, and collect the responses within ``timeout_s``."""
        method: Any = channel.stream_stream(
            "/tikvpb.Tikv/BatchCommands",
            request_serializer=lambda message: message.SerializeToString(),
            response_deserializer=tikvpb.BatchCommandsResponse.FromString,
        )
        try:
            for batch in method(self._generate_request_batches(), timeout=timeout_s):
                for region_id, response in zip(batch.request_ids, batch.responses, strict=True):
                    self.outcomes[region_id] = _response_error_message(getattr(response, response.WhichOneof("cmd")))
                if len(self.outcomes) == len(self._region_keys):
                    return
                if self.outcomes and not self._first_read_done.is_set():
                    if self._api_version == kvrpcpb.V1 and any(
                        map(API_MISMATCH_PATTERN.search, self.outcomes.values())
                    ):
                        return
                    self._first_read_done.set()
            self.problem = "it closed the connection"
        except grpc.RpcError as error:
            self.problem = describe_rpc_error(error, timeout_s, tls=tls is not None)
        finally:
            self._done.set()
            self._first_read_done.set()

    def _generate_request_batches(self) -> Iterator[tikvpb.BatchCommandsRequest]:
        first, key = self._region_keys[0]
        probe = self._build_get_request(first, key)
        getattr(probe, str(probe.WhichOneof("cmd"))).context.priority = kvrpcpb.High
        yield tikvpb.BatchCommandsRequest(requests=[probe], request_ids=[first.id])
        self._first_read_done.wait()
        if self._done.is_set():
            return
        for at in range(1, len(self._region_keys), READS_PER_BATCH):
            group = self._region_keys[at : at + READS_PER_BATCH]
            yield tikvpb.BatchCommandsRequest(
                requests=[self._build_get_request(region, key) for region, key in group],
                request_ids=[region.id for region, _ in group],
            )
        self._done.wait()  # keep the request stream open: closing it would end the responses

    def _build_get_request(self, region: RegionFacts, key: bytes) -> tikvpb.BatchCommandsRequest.Request:
        peer_id = next((peer.id for peer in region.peers if peer.store_id == self.store_id), 0)
        context = kvrpcpb.Context(
            region_id=region.id,
            region_epoch=metapb.RegionEpoch(conf_ver=region.conf_ver, version=region.version),
            peer=metapb.Peer(id=peer_id, store_id=self.store_id),
            api_version=kvrpcpb.V1 if key[:1] in (b"m", b"t") else self._api_version,  # TiDB uses V1 in every cluster
        )
        if self._api_version == kvrpcpb.V1 or key[:1] == b"r":
            return tikvpb.BatchCommandsRequest.Request(raw_get={"context": context, "key": key})
        return tikvpb.BatchCommandsRequest.Request(get={"context": context, "key": key, "version": 1})


def _response_error_message(response: kvrpcpb.RawGetResponse | kvrpcpb.GetResponse) -> str:
    """Return the error message of a read response, or an empty string on success."""
    if response.HasField("region_error"):
        kinds = [
            field.name.replace("_", " ") for field, _ in response.region_error.ListFields() if field.name != "message"
        ]
        return " ".join(kinds) or response.region_error.message
    return " ".join(str(response.error).split())
