"""PD's HTTP API: hot spots. It shows the traffic that the stores report, but calls no Region or bucket hot."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.minicluster.pd.httpkit import Json, RequestError, json_response, number
from ycsbpy.minicluster.pd.state import PdError

if TYPE_CHECKING:
    from ycsbpy.minicluster.pd.components import Pd
    from ycsbpy.proto.pdpb_pb2 import StoreStats
    from ycsbpy.webserver import Handler, Request, Response, Route

FLOWS = {
    # PD's name → the field of the store's statistics; each of our raw commands is of one key
    "bytes-write-rate": "bytes_written",
    "bytes-read-rate": "bytes_read",
    "keys-write-rate": "keys_written",
    "keys-read-rate": "keys_read",
    "query-write-rate": "keys_written",
    "query-read-rate": "keys_read",
}


def hot_routes(pd: Pd) -> list[Route]:
    """The routes, with paths below the base."""
    api = _Hot(pd)
    return [
        ("GET", "/hotspot/regions/write", api.regions(written=True)),
        ("GET", "/hotspot/regions/read", api.regions(written=False)),
        ("GET", "/hotspot/regions/history", api.history),
        ("GET", "/hotspot/stores", api.stores),
        ("GET", "/hotspot/buckets", api.buckets),
    ]


def _rate(stats: StoreStats, name: str) -> float:
    """The rate per second in the interval of the store's last heartbeat."""
    flow: int = getattr(stats, FLOWS[name])
    return flow / max(1, stats.interval.end_timestamp - stats.interval.start_timestamp)


class _Hot:
    def __init__(self, pd: Pd) -> None:
        self._state = pd.state

    def _reported(self) -> dict[int, StoreStats]:
        return {store_id: info.stats for store_id, info in self._state.stores.items() if info.stats is not None}

    def regions(self, *, written: bool) -> Handler:
        """The handler of the hot Regions, by what is written or by what is read."""

        def handler(request: Request) -> Response:
            wanted = self._wanted(request)
            stats = {store_id: each for store_id, each in self._reported().items() if store_id in wanted}
            return json_response(
                {
                    kind: {
                        str(store_id): self._of_store(each, written=written, leader=kind == "as_leader")
                        for store_id, each in stats.items()
                    }
                    for kind in ("as_peer", "as_leader")
                }
            )

        return handler

    def _wanted(self, request: Request) -> set[int]:
        """The stores that are asked for, all of them if none is."""
        wanted: set[int] = set()
        for text in request.query_values("store_id"):
            store_id = number(text)
            if store_id is None:
                raise RequestError(f"invalid store id: {text}")
            try:
                wanted.add(self._state.store(store_id).meta.id)
            except PdError:
                raise RequestError(f"[PD:core:ErrStoreNotFound]store {store_id} not found", 500) from None
        return wanted or set(self._state.stores)

    @staticmethod
    def _of_store(stats: StoreStats, *, written: bool, leader: bool) -> Json:
        flows = dict.fromkeys(("bytes", "keys", "query"), 0.0)
        for unit in flows:
            # What is written reaches all peers; PD counts as the leaders' share only what is hot, and queries.
            if not written or (unit == "query") is leader:
                flows[unit] = _rate(stats, f"{unit}-{'write' if written else 'read'}-rate")
        shown: Json = {f"store_{unit}": rate for unit, rate in flows.items()} | {"store_cpu": 0}
        shown |= dict.fromkeys(("total_flow_bytes", "total_flow_keys", "total_flow_query", "total_flow_cpu"), 0)
        return shown | {"regions_count": 0, "statistics": []}

    def history(self, _request: Request) -> Response:
        return json_response({"history_hot_region": []})

    def stores(self, _request: Request) -> Response:
        shown = {
            name: {str(store_id): _rate(stats, name) for store_id, stats in self._reported().items()} for name in FLOWS
        }
        return json_response({name: rates for name, rates in shown.items() if rates})

    def buckets(self, _request: Request) -> Response:
        return json_response({})
