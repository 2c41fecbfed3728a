"""Runs a benchmark phase while scraping the TiKV stores' metrics, and attaches them to the phase's summary."""

from __future__ import annotations

import asyncio
import json
import subprocess
import sys
import threading
from contextlib import suppress
from dataclasses import replace
from functools import cache
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config.masking import MASK, masked
from ycsbpy.databases.tikv.diagnosis import scraper
from ycsbpy.databases.tikv.diagnosis.key_heatmap import KeySamples
from ycsbpy.measure.diagnosis import Diagnosis
from ycsbpy.measure.progress import NullObserver
from ycsbpy.measure.server_info import DatabaseSetup
from ycsbpy.measure.store_info import stores_from_json, summarize_stores
from ycsbpy.runner.engine_choice import why_native_engine_cannot_run

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.config.tls import TlsFiles
    from ycsbpy.measure.progress import PhaseProgress
    from ycsbpy.measure.store_info import Store
    from ycsbpy.measure.summary import Summary
    from ycsbpy.runner.phase_runner import PhaseRunner, RunPhaseArguments

_SCRAPER_START_DELAY_S = 0.5
"""How long a phase must run before the scraper is started. If the phase ends sooner, the stores are read only once."""
_SCRAPER_TIMEOUT_S = 5.0
_SYNC_LOG_SETTING = "raftstore.sync-log"
"""The setting that can disable Raft log syncs. Only embedded stores and TiKV before 5.0 have it; later ones always
sync."""
_REPORTED_SETTINGS = (
    "stores",
    "storage.block-cache.capacity",
    "raftstore.store-pool-size",
    "raftstore.apply-pool-size",
)


async def watch_stores(
    pd: Sequence[str], tls: TlsFiles | None, run: PhaseRunner, request: RunPhaseArguments
) -> Summary:
    """Run a phase while scraping the TiKV stores. Their metrics become a diagnosis that has no findings yet."""
    watcher = StoreWatcher(pd, tls, in_subprocess=_needs_gil(request))
    try:
        summary = await run(request.with_observer(watcher))
        return replace(summary, diagnosis=await asyncio.to_thread(watcher.record_metrics, summary))
    finally:
        watcher.close()


def _needs_gil(request: RunPhaseArguments) -> bool:
    """Whether Python generates or sends the operations of a phase."""
    if request.driver is None or request.workload.native_source is None:
        return True
    return bool(why_native_engine_cannot_run(request.driver, request.workload, request.plan))


class ScrapeResult(NamedTuple):
    """The metrics and durability settings that were read from the TiKV stores, or an error message if no store was
    read."""

    stores: Sequence[Store] = ()
    server_config: DatabaseSetup | None = None
    error_message: str = ""


class StoreWatcher(NullObserver):
    """Collects the data for diagnosing a TiKV phase: sampled keys from progress updates, and the stores' metrics.

    With ``in_subprocess``, the scraper does not compete with the clients for the GIL. But starting an interpreter costs
    more CPU time than all scrapes of a short run.
    """

    def __init__(self, pd: Sequence[str], tls: TlsFiles | None, *, in_subprocess: bool = True) -> None:
        self._pd, self._tls = pd, tls
        self._keys = KeySamples()
        self._begun, self._ended = threading.Event(), threading.Event()
        self._origin_s: float | None = None
        self._scraper_output = b""
        self._scraper: scraper.Scraper | None = None
        scrape = self._scrape_in_subprocess if in_subprocess else self._scrape_in_threads
        self._thread = threading.Thread(target=scrape, name="scraper", daemon=True)
        self._thread.start()

    def progress(self, progress: PhaseProgress) -> None:
        if progress.elapsed_ns >= NS_PER_SECOND:
            self._begun.set()
        if (window := progress.window) is not None:
            requests = sum(part.service.total for part in window.stores.values())
            self._keys.add(window.end_ns / NS_PER_SECOND, requests, progress.keys)

    def close(self) -> None:
        self._ended.set()
        self._begun.set()

    def finish_scraping(self, phase_start_s: float) -> ScrapeResult:
        """Read the TiKV stores' metrics a last time, and return all collected metrics. Timestamps in the result are
        relative to the start of the phase."""
        self._origin_s = phase_start_s
        self.close()
        self._thread.join()
        try:
            if self._scraper_output:
                data = json.loads(self._scraper_output)
            else:
                data = (self._scraper or scraper.Scraper(self._pd, self._tls)).finish_scraping(phase_start_s)
            stores = _without_secrets(stores_from_json(data))
            return ScrapeResult(stores, summarize_store_settings(stores, data["replicas"]), data["problem"])
        except Exception as error:  # noqa: BLE001  whatever a store has sent, the figures of the run must not be lost
            return ScrapeResult(error_message=f"the diagnosis failed: {type(error).__name__}: {error}")

    def record_metrics(self, summary: Summary) -> Diagnosis:
        """Return all that the diagnosis of the finished phase needs from the stores."""
        stores, setup, problem = self.finish_scraping(summary.started_wall_ns / NS_PER_SECOND)
        keys = self._keys.build_heatmap()
        return Diagnosis(summary.throughput, stores=tuple(stores), keys=keys, gap=problem, setup=setup)

    def _scrape_in_threads(self) -> None:
        if self._ended.wait(_SCRAPER_START_DELAY_S):
            return
        self._scraper = scraper.Scraper(self._pd, self._tls)
        self._begun.wait()
        if not self._ended.is_set():
            self._scraper.start_scraping()
        self._ended.wait()
        if self._origin_s is None:  # the phase has failed, so nobody will ask for the metrics
            self._scraper.stop()

    def _scrape_in_subprocess(self) -> None:
        if self._ended.wait(_SCRAPER_START_DELAY_S):
            return
        tls, pipe = self._tls, subprocess.PIPE
        files = [str(path) for path in (tls.ca, tls.cert, tls.key) if path] if tls else []
        command = [sys.executable, "-P", "-m", scraper.__name__]
        with (
            suppress(OSError, subprocess.TimeoutExpired),
            # In a session of its own it does not get Ctrl-C, so an interrupted run has a diagnosis too.
            subprocess.Popen(command, 0, None, pipe, pipe, subprocess.DEVNULL, start_new_session=True) as process,
        ):
            try:
                assert process.stdin is not None
                process.stdin.write(f"{json.dumps([self._pd, files])}\n".encode())
                self._begun.wait()
                if not self._ended.is_set():
                    process.stdin.write(b"\n")
                self._ended.wait()
                if self._origin_s is not None:
                    self._scraper_output = process.communicate(f"{self._origin_s}\n".encode(), _SCRAPER_TIMEOUT_S)[0]
            finally:
                process.kill()


def _without_secrets(stores: Sequence[Store]) -> list[Store]:
    @cache  # the stores share most of their thousand settings
    def redact(name: str, value: str) -> str:
        return MASK if "master-key." in name and not name.endswith(".type") else masked(name, value)

    def redact_all(values: Mapping[str, str]) -> dict[str, str]:
        return {name: redact(name, value) for name, value in values.items()}

    return [replace(store, config=redact_all(store.config), labels=redact_all(store.labels)) for store in stores]


def summarize_store_settings(stores: Sequence[Store], wanted_replicas: int) -> DatabaseSetup | None:
    """Summarise the stores' durability and main settings. ``wanted_replicas`` is PD's configured voters per Region."""
    if not stores:
        return None
    info, replicas = summarize_stores(stores), min(wanted_replicas, len(stores))
    syncs = None
    if any(store.config for store in stores):
        syncs = all(store.config.get(_SYNC_LOG_SETTING) != "false" for store in stores)
    write_settings = {name: info[name] for name in (_SYNC_LOG_SETTING,) if name in info}
    settings = {name: info[name] for name in _REPORTED_SETTINGS if name in info}
    return DatabaseSetup(syncs, replicas // 2 + 1 if replicas else 0, replicas, write_settings, settings)
