"""A cluster of any size for benchmarks: null stores, and a PD that only knows Regions.

PD's answers are assembled from prepared bytes, so 100,000 Regions cost little CPU time. Like PD, it also sets the older
fields of ScanRegionsResponse. For each line on standard input, the process prints the counters of the stores. It ends
when standard input is closed.

PD splits and scatters at once. With ``--keys``, the stores only list and delete
keys, for ``drop``. ``--delay`` applies to all responses but those of the null stores.
"""

from __future__ import annotations

import argparse
import bisect
import json
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import TYPE_CHECKING, Any
from urllib.parse import parse_qsl

import grpc

from ycsbpy._native.nullstore import FakeTikvStores
from ycsbpy._native.workload import encode_row
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb
from ycsbpy.proto import metapb_pb2 as metapb
from ycsbpy.proto import pdpb_pb2 as pdpb

if TYPE_CHECKING:
    from collections.abc import Callable

CLUSTER = 77
REPLICAS = 3
_AS_FIELD_2 = b"\x12"
"""The tag of field 2. Regions are field 4 in one of the answers and field 2 in the other."""
FIELDS = [f"field{number}" for number in range(10)]


class Pd:
    """A PD where store 1 + i % stores leads Region i."""

    def __init__(self, regions: int, ports: list[int]) -> None:
        self.address = ""
        self._ports = ports
        # Keys contain hashed numbers, whose first digits from 1 to 9 are equally frequent.
        inner = [b"usertable:user%d" % (10**11 + 9 * 10**11 * place // regions) for place in range(1, regions)]
        self._starts = [b"", *inner]

    def prepare_responses(self) -> None:
        """Encode the Regions for gRPC."""
        ends, ports = [*self._starts[1:], b""], self._ports
        self._metas: list[bytes] = []
        self._leaders: list[bytes] = []
        self._regions: list[bytes] = []
        for place, (start, end) in enumerate(zip(self._starts, ends, strict=True)):
            peers = [
                metapb.Peer(id=10**6 + REPLICAS * place + n, store_id=1 + (place + n) % len(ports))
                for n in range(min(REPLICAS, len(ports)))
            ]
            epoch = metapb.RegionEpoch(conf_ver=5, version=place + 2)
            meta = metapb.Region(id=10 + place, start_key=start, end_key=end, region_epoch=epoch, peers=peers)
            region = pdpb.Region(region=meta, leader=peers[0])
            self._metas.append(pdpb.ScanRegionsResponse(region_metas=[meta]).SerializeToString())
            self._leaders.append(pdpb.ScanRegionsResponse(leaders=[peers[0]]).SerializeToString())
            self._regions.append(pdpb.ScanRegionsResponse(regions=[region]).SerializeToString())
        self._header = pdpb.BootstrapResponse(header=pdpb.ResponseHeader(cluster_id=CLUSTER)).SerializeToString()

    def methods(self) -> dict[str, Callable[[bytes, Any], bytes]]:
        return {
            "GetMembers": self._members,
            "GetStore": self._store,
            "GetRegion": self._region,
            "ScanRegions": self._scan,
            "BatchScanRegions": self._batch_scan,
            "GetAllStores": self._all_stores,
            "SplitRegions": self._split,
            "ScatterRegion": lambda *_: pdpb.ScatterRegionResponse(finished_percentage=100).SerializeToString(),
            "GetOperator": lambda *_: pdpb.GetOperatorResponse(status=pdpb.SUCCESS).SerializeToString(),
        }

    def http_response(self, url: str) -> object:
        path, _, query_text = url.removeprefix("/pd/api/v1").partition("?")
        if path == "/stores":
            return {"stores": [{"store": {**store, "state_name": "Up"}} for store in self._stores()]}
        if path in ("/regions", "/regions/key"):
            query = dict(parse_qsl(query_text))
            places = range(len(self._starts))[
                self._span(query.get("key", "").encode(), query.get("end_key", "").encode())
            ]
            return {"regions": [self._region_json(place) for place in places[: int(query.get("limit", len(places)))]]}
        return {}

    def _region_json(self, place: int) -> dict[str, object]:
        peers = [
            {"id": 10**6 + REPLICAS * place + n, "store_id": 1 + (place + n) % len(self._ports), "role_name": "Voter"}
            for n in range(REPLICAS)
        ]
        return {
            "id": 10 + place,
            "start_key": self._starts[place].hex(),
            "end_key": b"".join(self._starts[place + 1 : place + 2]).hex(),
            "epoch": {"conf_ver": 5, "version": place + 2},
            "peers": peers,
            "leader": peers[0],
            "approximate_size": 96,
        }

    def _stores(self) -> list[dict[str, Any]]:
        return [{"id": number, "address": f"127.0.0.1:{port}"} for number, port in enumerate(self._ports, 1)]

    def _all_stores(self, _: bytes, __: Any) -> bytes:
        return pdpb.GetAllStoresResponse(stores=self._stores()).SerializeToString()

    def _split(self, asked: bytes, _: Any) -> bytes:
        self._starts = sorted({*self._starts, *pdpb.SplitRegionsRequest.FromString(asked).split_keys})
        self.prepare_responses()
        return self._header

    def _members(self, _: bytes, __: Any) -> bytes:
        member = pdpb.Member(name="pd", client_urls=[f"http://{self.address}"])
        header = pdpb.ResponseHeader(cluster_id=CLUSTER)
        return pdpb.GetMembersResponse(header=header, members=[member], leader=member).SerializeToString()

    def _store(self, asked: bytes, _: Any) -> bytes:
        store_id = pdpb.GetStoreRequest.FromString(asked).store_id
        store = metapb.Store(id=store_id, address=f"127.0.0.1:{self._ports[store_id - 1]}")
        return self._header + pdpb.GetStoreResponse(store=store).SerializeToString()

    def _place(self, key: bytes) -> int:
        return max(0, bisect.bisect_right(self._starts, key) - 1)

    def _region(self, asked: bytes, _: Any) -> bytes:
        place = self._place(pdpb.GetRegionRequest.FromString(asked).region_key)
        region = pdpb.ScanRegionsResponse.FromString(self._regions[place]).regions[0]
        return self._header + pdpb.GetRegionResponse(region=region.region, leader=region.leader).SerializeToString()

    def _span(self, start: bytes, end: bytes) -> slice:
        return slice(self._place(start), bisect.bisect_left(self._starts, end) if end else len(self._starts))

    def _scan(self, asked: bytes, _: Any) -> bytes:
        request = pdpb.ScanRegionsRequest.FromString(asked)
        span = self._span(request.start_key, request.end_key)
        if request.limit > 0:
            span = slice(span.start, min(span.stop, span.start + request.limit))
        return b"".join([self._header, *self._metas[span], *self._leaders[span], *self._regions[span]])

    def _batch_scan(self, asked: bytes, _: Any) -> bytes:
        ranges = pdpb.BatchScanRegionsRequest.FromString(asked).ranges
        regions = [
            region
            for key_range in ranges
            for region in self._regions[self._span(key_range.start_key, key_range.end_key)]
        ]
        return b"".join([self._header, *(_AS_FIELD_2 + region[1:] for region in regions)])


class KeyStore:
    """Lists the same number of made-up keys in each Region, and acknowledges their deletion."""

    FIRST = b"usertable:user%d" % 10**11
    """Stands for the start of a Region in the prepared keys."""

    def __init__(self, keys: int) -> None:
        responses = (kvrpcpb.RawScanResponse(kvs=[{"key": b"%s%06d" % (self.FIRST, n)}]) for n in range(keys))
        self._pairs = [response.SerializeToString() for response in responses]

    def methods(self) -> dict[str, Callable[[bytes, Any], bytes]]:
        return {"RawScan": self._scan, "RawDeleteRange": lambda *_: b"", "RawBatchGet": lambda *_: b""}

    def _scan(self, asked: bytes, _: Any) -> bytes:
        request = kvrpcpb.RawScanRequest.FromString(asked)
        start = max(request.start_key, self.FIRST)
        region_start, last_number = start[: len(self.FIRST)], start[len(self.FIRST) : -1]
        first = int(last_number or -1) + 1
        return b"".join(self._pairs[first : first + request.limit]).replace(self.FIRST, region_start)


def serve_grpc(service: str, methods: dict[str, Callable[[bytes, Any], bytes]], delay_s: float) -> tuple[Any, int]:
    """Start a server, and return it with its port."""

    def delayed(method: Callable[[bytes, Any], bytes], request: bytes, context: Any) -> bytes:
        time.sleep(delay_s)
        return method(request, context)

    handlers: Any = {
        name: grpc.unary_unary_rpc_method_handler(partial(delayed, call)) for name, call in methods.items()
    }
    server = grpc.server(ThreadPoolExecutor(64), [grpc.method_handlers_generic_handler(service, handlers)])
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    return server, port


def serve_http(pd: Pd, delay_s: float) -> int:
    """Start PD's HTTP interface, and return its port."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            time.sleep(2 * delay_s)  # each request opens a connection
            self.send_response_only(200)
            self.end_headers()
            self.wfile.write(json.dumps(pd.http_response(self.path)).encode())

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server.server_port


def main() -> int:
    """Run the cluster: print PD's address, answer each line of standard input, and end when it is closed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--regions", type=int, required=True)
    parser.add_argument("--stores", type=int, required=True)
    parser.add_argument(
        "--drop-after", type=int, default=0, help="answers after which the last store drops connections"
    )
    parser.add_argument("--delay", type=float, default=0.0, help="seconds of a round trip")
    parser.add_argument("--keys", type=int, default=0, help="in each Region")
    parser.add_argument("--http", action="store_true", help="serve PD's HTTP interface instead of gRPC")
    given = parser.parse_args()
    row = encode_row(dict.fromkeys(FIELDS, b"x" * 100), {field: place for place, field in enumerate(FIELDS)})
    groups = [FakeTikvStores(given.stores - 1, row)] if given.stores > 1 else []
    groups.append(FakeTikvStores(1, row, given.drop_after))
    for stores in groups:
        threading.Thread(target=stores.run, daemon=True).start()
    key_server, key_port = serve_grpc("tikvpb.Tikv", KeyStore(given.keys).methods(), given.delay)
    pd = Pd(given.regions, [key_port if given.keys else port for stores in groups for port in stores.ports])
    server, pd_port = serve_grpc("pdpb.PD", pd.methods(), given.delay)
    if given.http:
        pd_port = serve_http(pd, given.delay)
    else:
        pd.prepare_responses()
    pd.address = f"127.0.0.1:{pd_port}"
    print(json.dumps({"pd": pd.address}), flush=True)
    for _ in sys.stdin:
        counts = [stores.traffic_counters() for stores in groups]
        print(json.dumps({"others": counts[0], "last": counts[-1]}), flush=True)
    server.stop(None)
    key_server.stop(None)
    for stores in groups:
        stores.stop()
    return 0


if __name__ == "__main__":
    sys.exit(main())
