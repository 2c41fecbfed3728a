"""Lists the TiKV stores through PD, and reads each store's settings and metrics.

If the benchmark needs the GIL, this module runs as a subprocess. The parent then writes three messages to its stdin:

1. The cluster's addresses. The subprocess finds the stores.
2. An empty line. The subprocess starts collecting metrics.
3. The benchmark's start time, sent once the benchmark is over. The subprocess prints the metrics as JSON.

The subprocess exits when stdin closes.
"""

import json
import os
import sys
import threading
import time
from contextlib import suppress
from dataclasses import replace
from http import HTTPStatus
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.tikv.diagnosis.store_metrics import MetricDeltas, parse_metrics
from ycsbpy.databases.tikv.diagnosis.store_ping import round_trip_s
from ycsbpy.databases.tikv.observe.pd_http import PdHttp, StoreView, parse_stores, ssl_context
from ycsbpy.databases.tikv.observe.snapshot import wanted_voters
from ycsbpy.errors import ClusterError
from ycsbpy.measure.store_info import Store, host_of, is_on_this_machine, stores_to_json
from ycsbpy.processes.cpus import read_host_cpu_ticks
from ycsbpy.webclient import http_request

if TYPE_CHECKING:
    import ssl
    from collections.abc import Iterator, Mapping, Sequence

    from ycsbpy.config.tls import TlsFiles

HTTP_TIMEOUT_S = 5.0
FINAL_SCRAPE_WAIT_S = 0.5
"""How long to wait for the stores' metrics at the end of a phase. The wait is extended by 10 ms per store."""
_MAX_WAIT_FOR_SLOW_STORE_S = 3.0
"""A store whose previous scrape was slow gets three times as long for the last one, up to this limit."""
_DELAY_BETWEEN_STORE_SCRAPES_S = 0.15
"""The delay between scraping one store and the next. Staggering avoids bursts of network and CPU load on the client."""
_STORE_DISCOVERY_INTERVAL_S = 10.0
_MAX_RESPONSE_BYTES = 64 << 20
_MAX_DATA_POINTS_OF_ALL_STORES = 2000


def scrape_interval_s(stores: int, size: int, elapsed_s: float = 0.0) -> float:
    """Return how many seconds to wait between two reads of a store's ``/metrics`` page, which has ``size`` bytes.

    A page of 1 MB costs TiKV about 50 ms of CPU time, and TiKV cannot send a part of it. Compression would only add to
    that cost. Counters lose nothing between two reads, so the interval only sets the resolution of the time line. It
    is 10 s for such a page, and grows to 30 s with the time ``elapsed_s`` since the first read. All stores together
    get at most three reads per second.
    """
    return max(1.0, min(10.0, size / 1e5), min(30.0, elapsed_s / 10), stores / 3)


def parse_store(entry: Mapping[str, Any]) -> Store:
    """Parse an entry of PD's ``/stores`` response."""
    return _store_without_metrics(parse_stores({"stores": [entry]})[0])


def _store_without_metrics(view: StoreView) -> Store:
    return Store(
        view.id, view.address, version=view.version, git_hash=view.git_hash, leaders=view.leaders, labels=view.labels
    )


def status_address(address: str, advertised: str) -> str:
    """Return the address at which a TiKV store's HTTP status port can be reached.

    A store may advertise an address that only works on its own machine, such as ``0.0.0.0:20180``. The host is then
    taken from the store's gRPC ``address``.
    """
    host, _, port = advertised.rpartition(":")
    if host in ("0.0.0.0", "[::]") or (host_of(advertised) == "localhost" != host_of(address)):  # noqa: S104
        return f"{address.rpartition(':')[0]}:{port}"
    return advertised


def flatten_settings(config: Mapping[str, Any], prefix: str = "") -> dict[str, str]:
    """Flatten nested settings into strings with dotted names."""
    flat: dict[str, str] = {}
    for name, value in config.items():
        if isinstance(value, list) and any(isinstance(each, dict) for each in value):
            flat |= flatten_settings({str(index): each for index, each in enumerate(value)}, f"{prefix}{name}.")
        elif isinstance(value, dict):
            flat |= flatten_settings(value, f"{prefix}{name}.")
        else:
            flat[prefix + name] = value if isinstance(value, str) else json.dumps(value)
    return flat


def fetch_store_settings(address: str, advertised: str, tls: TlsFiles | None, timeout_s: float) -> dict[str, str]:
    """Fetch a store's settings, keyed by dotted names. The result is empty if its status port does not respond."""
    return _create_status_port_client(status_address(address, advertised), tls, timeout_s).read_config()


def fetch_status_page(address: str, path: str, tls: TlsFiles | None, timeout_s: float) -> str:
    """Fetch a page from a node's HTTP status port. Return an empty string on failure."""
    try:
        return b"".join(_create_status_port_client(address, tls, timeout_s).get(path)).decode(errors="replace")
    except OSError, ValueError:
        return ""


def _create_status_port_client(address: str, tls: TlsFiles | None, timeout_s: float) -> _StoreStatusClient:
    source = _StoreStatusClient(Store(0, address), address, None if tls is None else ssl_context(tls), 0)
    source.timeout_s = timeout_s
    return source


class _StoreStatusClient:
    """Reads the settings and metrics of one store from its HTTP status port."""

    def __init__(self, store: Store, address: str, context: ssl.SSLContext | None, max_points: int) -> None:
        self.store = store
        self.last_response_bytes = 0
        self.last_scrape_s = 0.0
        """How long the latest successful scrape took."""
        self.round_trip_s = 0.0
        self.timeout_s = HTTP_TIMEOUT_S
        self.pending_since_s: float | None = None
        """When the oldest unanswered request was sent, or ``None`` if there is none."""
        self._responded_s = 0.0
        self._address = address
        self._context = context
        self._config: dict[str, str] = {}
        self._deltas = MetricDeltas(max_points)
        self._lock = threading.Lock()
        self._problem = f"{address}: no response in time"

    def read_config(self) -> dict[str, str]:
        if not self._config:
            with suppress(OSError, ValueError, AttributeError, RecursionError):
                self._config = flatten_settings(json.loads(b"".join(self.get("/config"))))
        return self._config

    def scrape(self) -> None:
        began_s = time.time()
        try:
            metrics = parse_metrics(self.get("/metrics"))
        except (OSError, ValueError) as error:
            reason = getattr(error, "strerror", "") or error
            self._problem = f"{self._address}: {reason}" if self._address else "PD knows no status address"
            return
        if metrics and is_on_this_machine(self.store.address):
            metrics |= read_host_cpu_ticks()
        with self._lock:
            self.last_scrape_s = time.time() - began_s
            half_s = (self._responded_s - began_s) / 2  # a store reads all its counters before it responds
            self._deltas.add(began_s + half_s, metrics, half_s)
            self._problem = "" if metrics else f"{self._address}: no metrics of TiKV"

    def get_store_with_metrics(self, phase_start_s: float) -> Store:
        with self._lock:
            store = self._deltas.attach_metrics_to_store(
                replace(self.store, config=self._config, problem=self._problem), phase_start_s
            )
        if store.figures and self.round_trip_s:
            return replace(store, figures={**store.figures, "round_trip_s": round(self.round_trip_s, 6)})
        return store

    def get(self, path: str) -> Iterator[bytes]:
        """Send a GET request and yield the body in chunks."""
        if not self._address:
            raise ValueError("no address")
        self.pending_since_s, self.last_response_bytes = self.pending_since_s or time.monotonic(), 0
        with http_request(self._address, path, self.timeout_s, self._context) as response:
            self.pending_since_s = None
            self._responded_s = time.time()
            if response.status != HTTPStatus.OK:
                raise ValueError(f"status {response.status}")
            while chunk := response.read(1 << 16):
                self.last_response_bytes += len(chunk)
                if self.last_response_bytes > _MAX_RESPONSE_BYTES:
                    raise ValueError("the response is too long")
                yield chunk
            if response.length:
                raise ValueError("the response is incomplete")


class Scraper:
    """Periodically reads the Prometheus metrics of all TiKV stores. Each store is read by its own thread, so a hung
    store does not delay the others."""

    def __init__(self, pd: Sequence[str], tls: TlsFiles | None) -> None:
        self._sources: dict[int, tuple[_StoreStatusClient, threading.Thread]] = {}
        self._begun, self._ended = threading.Event(), threading.Event()
        self._problem = "PD did not list the stores in time"
        self._replicas, self._tls = 0, tls
        self._lister = threading.Thread(target=self._poll_pd, args=(pd, tls), name="stores", daemon=True)
        self._lister.start()

    def start_scraping(self) -> None:
        """Start reading the stores' metrics periodically.

        Call this only after the benchmark has run for a while. TiKV's threads publish their counters only while
        handling requests. With an earlier start, unpublished counts from the previous run would be attributed to this
        run.
        """
        self._begun.set()

    def stop(self) -> None:
        """Let the threads end after a last scrape, without waiting for them."""
        self._ended.set()
        self._begun.set()

    def finish_scraping(self, phase_start_s: float) -> dict[str, Any]:
        """Read the stores' metrics a last time, and return all collected metrics as a JSON-serialisable dict.

        Besides the metrics, the dict contains:

        - ``problem``: an error message if no stores were found.
        - ``replicas``: the configured number of voters per Region, or 0 if unknown.
        """
        now_s = time.monotonic()
        self.stop()
        self._lister.join(FINAL_SCRAPE_WAIT_S)
        sources = [pair for _, pair in sorted(self._sources.copy().items())]
        for source, thread in sources:
            slow_s = min(_MAX_WAIT_FOR_SLOW_STORE_S, 3 * source.last_scrape_s)
            if now_s - (source.pending_since_s or now_s) < max(FINAL_SCRAPE_WAIT_S, slow_s):
                until_s = now_s + max(FINAL_SCRAPE_WAIT_S + len(sources) / 100, slow_s)
                thread.join(max(0.0, until_s - time.monotonic()))
        stores = [source.get_store_with_metrics(phase_start_s) for source, _ in sources]
        return {**stores_to_json(stores), "problem": "" if stores else self._problem, "replicas": self._replicas}

    def _poll_pd(self, endpoints: Sequence[str], tls: TlsFiles | None) -> None:
        """List the stores periodically, and once more at the end, so that none that has joined is overlooked."""
        with suppress(AttributeError, OSError):  # on Linux, this thread and those it starts then preempt no client
            os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))
        while True:
            is_last = self._ended.is_set()
            try:
                entries = PdHttp(endpoints, HTTP_TIMEOUT_S, tls).stores()
                self._update_store_list(entries, None if tls is None else ssl_context(tls))
                with suppress(ClusterError):
                    self._replicas = self._replicas or wanted_voters(PdHttp(endpoints, HTTP_TIMEOUT_S, tls))
            except ClusterError as error:
                self._problem = str(error)
            except KeyError, TypeError, ValueError, AttributeError:
                self._problem = "PD's list of stores is invalid"
            if is_last:
                return
            self._ended.wait(_STORE_DISCOVERY_INTERVAL_S)

    def _update_store_list(self, entries: Sequence[StoreView], context: ssl.SSLContext | None) -> None:
        for index, entry in enumerate(entries):
            store = _store_without_metrics(entry)
            if store.id in self._sources:
                self._sources[store.id][0].store = store
            elif not entry.is_tiflash:
                address = status_address(store.address, entry.status_address)
                source = _StoreStatusClient(
                    store, address, context, min(240, max(16, _MAX_DATA_POINTS_OF_ALL_STORES // len(entries)))
                )
                thread = threading.Thread(target=self._poll_store, args=(source, index), name="scrapes", daemon=True)
                thread.start()
                self._sources[store.id] = source, thread

    def _poll_store(self, source: _StoreStatusClient, index: int) -> None:
        if source.read_config() and not self._ended.is_set():
            source.round_trip_s = round_trip_s(source.store.address, self._tls)
        self._begun.wait()
        pause = index * _DELAY_BETWEEN_STORE_SCRAPES_S * min(1.0, len(self._sources) / 10)
        began_s = time.monotonic()
        while not self._ended.wait(pause):
            source.scrape()
            pause = scrape_interval_s(len(self._sources), source.last_response_bytes, time.monotonic() - began_s)
        source.scrape()
        source.read_config()


def _main() -> None:
    pd, files = json.loads(sys.stdin.readline())
    tls = None
    if files:
        from ycsbpy.config.tls import TlsFiles

        tls = TlsFiles(*map(Path, files))
    scraper = Scraper(pd, tls)
    for line in sys.stdin:
        if line.strip():
            sys.stdout.write(json.dumps(scraper.finish_scraping(float(line))))
            return
        scraper.start_scraping()


if __name__ == "__main__":
    _main()
