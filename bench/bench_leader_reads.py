"""Compares two ways to read a key of each Region for ``ycsbpy verify``: one stream per store, and one call per Region.

    python bench/bench_leader_reads.py            # half a minute; --regions N

Both read the same Regions, in turns, from stores that answer at once.
"""

from __future__ import annotations

import argparse
import statistics
import time
from typing import TYPE_CHECKING

from ycsbpy.config import TikvSettings, make_config
from ycsbpy.drivers.tikv.pd_directory import PdDirectory
from ycsbpy.minicluster import NullCluster
from ycsbpy.observe.grpc_channel import open_channel
from ycsbpy.observe.leader_reads import read_regions
from ycsbpy.observe.snapshot import PeerFacts, RegionFacts, Snapshot, StoreFacts
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb

if TYPE_CHECKING:
    from collections.abc import Callable

STORES, REPLICAS, ROUNDS = 5, 3, 3


def made_up(endpoint: str, regions: int) -> Snapshot:
    """Create a snapshot with this number of Regions on the stores of a PD."""
    directory = PdDirectory(TikvSettings.from_config(make_config({"tikv.pd": endpoint})))
    addresses: dict[int, bytes] = {}
    key = b""
    while key or not addresses:
        region = directory.region(key)
        assert region is not None
        addresses.update(region[7])
        key = region[2]
    directory.close()
    stores = {number: StoreFacts(number, address.decode()) for number, address in addresses.items()}
    bounds = [b"", *(b"%09d" % number for number in range(1, regions)), b""]
    return Snapshot(stores, tuple(_region(number, bounds) for number in range(regions)))


def _region(number: int, bounds: list[bytes]) -> RegionFacts:
    peers = tuple(PeerFacts(number * 10 + place, 1 + (number + place) % STORES) for place in range(REPLICAS))
    return RegionFacts(number + 1, bounds[number], bounds[number + 1], peers=peers, leader=peers[0].store_id)


def one_by_one(snapshot: Snapshot) -> None:
    """Read each Region with its own unary call."""
    for store in snapshot.stores.values():
        with open_channel(store.address, None) as channel:
            get = channel.unary_unary(
                "/tikvpb.Tikv/RawGet",
                request_serializer=kvrpcpb.RawGetRequest.SerializeToString,
                response_deserializer=kvrpcpb.RawGetResponse.FromString,
            )
            for region in snapshot.regions:
                if region.leader == store.id:
                    get(kvrpcpb.RawGetRequest(key=region.start, context={"region_id": region.id}), timeout=10)


def together(snapshot: Snapshot) -> None:
    """Read the Regions like ``verify``, with one stream per store."""
    assert read_regions(snapshot, lambda: snapshot).read == len(snapshot.regions)


def microseconds(work: Callable[[Snapshot], None], snapshot: Snapshot) -> tuple[float, float]:
    """CPU time and wall time per Region."""
    cpu, wall = time.process_time(), time.perf_counter()
    work(snapshot)
    each = 1e6 / len(snapshot.regions)
    return (time.process_time() - cpu) * each, (time.perf_counter() - wall) * each


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--regions", type=int, default=100_000)
    regions = parser.parse_args().regions
    with NullCluster(stores=STORES) as cluster:
        many, few = made_up(cluster.endpoint, regions), made_up(cluster.endpoint, regions // 20)
        measured = [(microseconds(together, many), microseconds(one_by_one, few)) for _ in range(ROUNDS)]
    print("| | CPU µs for each Region | wall µs |\n| --- | --: | --: |")
    medians = [[statistics.median(pair[way][clock] for pair in measured) for clock in (0, 1)] for way in (0, 1)]
    for name, (cpu, wall) in zip(("one stream for each store", "one call for each Region"), medians, strict=True):
        print(f"| {name} | {cpu:.1f} | {wall:.1f} |")
    print(f"| ratio | {medians[1][0] / medians[0][0]:.1f} | {medians[1][1] / medians[0][1]:.1f} |")


if __name__ == "__main__":
    main()
