"""Asks a cluster's stores how many gRPC threads and cores they have."""

from __future__ import annotations

import re
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING

from ycsbpy.databases.tikv.diagnosis.scraper import fetch_status_page, fetch_store_settings, status_address
from ycsbpy.databases.tikv.native.client_size import StoreSize
from ycsbpy.databases.tikv.observe.pd_http import PdHttp, answer_or
from ycsbpy.measure.store_info import is_on_this_machine

if TYPE_CHECKING:
    from ycsbpy.config import TikvSettings
    from ycsbpy.databases.tikv.observe.pd_http import StoreView

_MAX_STORES_ASKED = 16
_SETTINGS_TIMEOUT_S = 2.0
_METRICS_TIMEOUT_S = 10.0
"""Longer than that of the settings, because a store that has just responded is at most busy."""
_CORES_PATTERN = re.compile(r"^tikv_server_cpu_cores_quota (\d+(?:\.\d+)?)$", re.MULTILINE)


def fetch_store_size(settings: TikvSettings) -> StoreSize:
    """Return the size of the largest store, by gRPC threads and then cores. What no store tells keeps its default."""
    tls = settings.tls_files
    stores = answer_or(lambda: PdHttp(settings.pd, tls=tls).stores(), [])
    stores.sort(key=lambda store: (store.state != "Up", store.id))
    addresses = [store.address for store in stores] or settings.pd
    size = StoreSize(is_local=any(map(is_on_this_machine, addresses)))

    def fetch_settings(store: StoreView) -> dict[str, str]:
        return fetch_store_settings(store.address, store.status_address, tls, _SETTINGS_TIMEOUT_S)

    def fetch_cores(store: StoreView) -> float:
        address = status_address(store.address, store.status_address)
        found = _CORES_PATTERN.search(fetch_status_page(address, "/metrics", tls, _METRICS_TIMEOUT_S))
        return float(found[1]) if found else 0.0

    asked = stores[:_MAX_STORES_ASKED]
    with ThreadPoolExecutor(_MAX_STORES_ASKED) as pool:
        answers = list(zip(asked, pool.map(fetch_settings, asked), strict=True))
        threads = max((_grpc_threads(found) for _, found in answers), default=0)
        if not threads:
            return size._replace(is_assumed=True)
        cores = list(pool.map(fetch_cores, [store for store, found in answers if _grpc_threads(found) == threads]))
    has_silent_store = any(store.state in ("Up", "") and not found for store, found in answers)
    return size._replace(
        grpc_threads=threads,
        cores=max(cores) or max(size.cores, threads + 1),
        is_assumed=has_silent_store or not all(cores),
    )


def _grpc_threads(store_settings: dict[str, str]) -> int:
    text = store_settings.get("server.grpc-concurrency", "")  # TiFlash has its own, under raftstore-proxy
    return int(text) if text.isdecimal() else 0
