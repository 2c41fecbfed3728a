"""Faults for clusters, and a workload that runs meanwhile. Used by the tests and by ``bench/bench_faults.py``."""

from __future__ import annotations

import asyncio
import contextlib
import ctypes
import os
import signal
import subprocess
import threading
import time
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple, Self
from unittest.mock import patch

from concluding import run_phase
from native.programs import compiled
from pdhelp import pd_get
from processes import until
from rawclient import RawClient
from standins import free_port

from ycsbpy.clock import SystemClock
from ycsbpy.config import make_config
from ycsbpy.databases.tikv.native_driver import TikvNativeDriver
from ycsbpy.measure.progress import NullObserver
from ycsbpy.minicluster import NullCluster
from ycsbpy.ops import Phase
from ycsbpy.processes import connections
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.runner.stop import StopSignal
from ycsbpy.workload.core import CoreWorkload

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from realcluster import RealCluster

    from ycsbpy.measure.count_types import Accounting
    from ycsbpy.measure.progress import PhaseProgress
    from ycsbpy.measure.summary import Summary
    from ycsbpy.minicluster import MiniCluster

    Cluster = MiniCluster | RealCluster

__all__ = ["FAULTS", "Load", "can_cut_off", "leaders", "moved_away", "slow_dns"]

WINDOW_S = 0.1


class Load(NullObserver):
    """Runs workload A with the native engine at a constant rate until the context ends. Then ``summary`` has the
    result. Each operation is a transaction if ``txn`` is set; the table then has another name."""

    summary: Summary

    def __init__(
        self,
        pd: str,
        *,
        rate: float = 300.0,
        clients: int = 32,
        timeout_s: float = 20.0,
        txn: bool = False,
        records: int = 1000,
    ) -> None:
        self.rate = rate
        self.clients = clients
        self._records = records
        properties = {"tikv.pd": pd, "tikv.timeout": timeout_s, "recordcount": records, "fieldlength": 10}
        if txn:
            properties |= {"tikv.type": "txn", "txn.retries": 1000, "table": "transactions"}
        self._config = make_config({**properties, "updateproportion": 0.5})
        self._stop = StopSignal()
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=lambda: self._loop.run_until_complete(self._run()))
        self._seen: list[tuple[float, int]] = []
        """Times, each with the number of operations that had succeeded by then."""

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_exc: object) -> None:
        self._loop.call_soon_threadsafe(self._stop.request)
        self._thread.join()
        self._loop.close()

    async def _run(self) -> None:
        driver, clock = TikvNativeDriver.from_config(self._config), SystemClock()
        workload = CoreWorkload.from_config(self._config, 7)
        await driver.open()
        try:
            await run_phase(PhasePlan(Phase.LOAD, self._records, clients=self.clients), workload, driver, clock)
            plan = PhasePlan(Phase.RUN, None, self.clients, self.rate, measurement_window_s=WINDOW_S)
            self.summary = await run_phase(plan, workload, driver, clock, stop=self._stop, observer=self)
        finally:
            await driver.close()
            clock.close()

    def progress(self, progress: PhaseProgress) -> None:
        self._seen.append((time.monotonic(), progress.ended - progress.errors))

    def succeeded(self, since: float) -> int:
        """The number of operations that have succeeded since a time of ``time.monotonic()``."""
        before = next((count for moment, count in reversed(self._seen) if moment <= since), 0)
        return self._seen[-1][1] - before if self._seen else 0

    def steady_from(self, since: float, share: float = 0.9, for_s: float = 0.5) -> float | None:
        """The first time after ``since`` from which the rate was at least ``share`` of the target for ``for_s``
        seconds; ``None`` if there is none yet."""
        seen = [entry for entry in self._seen if entry[0] >= since]
        for place, (moment, count) in enumerate(seen):
            later = next((entry for entry in seen[place:] if entry[0] >= moment + for_s), None)
            if later is not None and later[1] - count >= share * self.rate * (later[0] - moment):
                return moment
        return None

    @property
    def longest_s(self) -> float:
        """The longest service time of all operations, in seconds."""
        return max(series.service.max_ns for series in self.summary.series.values()) / 1e9


def leaders(cluster: Cluster) -> list[int]:
    """The ids of the stores that lead the Regions, according to PD; 0 for a Region without a leader."""
    regions = pd_get(cluster.pd_address, "/regions")["regions"]
    return [(region.get("leader") or {}).get("store_id", 0) for region in regions]


def moved_away(cluster: Cluster, store_id: int) -> bool:
    """Whether all Regions have leaders on other stores, according to PD."""
    return not {0, store_id} & set(leaders(cluster))


def place_of(cluster: Cluster, store_id: int) -> int:
    """The index of a store in ``cluster.stores``."""
    return next(place for place, store in enumerate(cluster.stores) if store.id == store_id)


@contextlib.contextmanager
def stopped(cluster: Cluster, store_id: int) -> Iterator[None]:
    """Stop a store with SIGSTOP. The kernel still accepts connections and data for it."""
    pid = cluster.stores[place_of(cluster, store_id)].process.pid
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


@contextlib.contextmanager
def killed(cluster: Cluster, store_id: int) -> Iterator[None]:
    """Kill a store, and start it again when the context ends."""
    place = place_of(cluster, store_id)
    cluster.kill_store(place)
    yield
    cluster.restart_store(place)


@contextlib.contextmanager
def elsewhere(cluster: Cluster, store_id: int) -> Iterator[None]:
    """Kill a store, and start it again at another address when the context ends."""
    place = place_of(cluster, store_id)
    cluster.kill_store(place)
    yield
    cluster.restart_store(place, port=free_port())


@contextlib.contextmanager
def pd_stopped(cluster: Cluster, _store_id: int) -> Iterator[None]:
    """Stop PD with SIGSTOP, so that it does not answer."""
    assert cluster.pd is not None
    os.kill(cluster.pd.pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(cluster.pd.pid, signal.SIGCONT)


@contextlib.contextmanager
def pd_killed(cluster: Cluster, _store_id: int) -> Iterator[None]:
    """Kill PD, and start it again when the context ends."""
    assert cluster.pd is not None
    cluster.pd.kill()
    yield
    cluster.restart_pd()


def can_cut_off() -> bool:
    """Whether this process can drop packets. This needs nftables and the permission to change its rules."""
    try:
        return subprocess.run(["nft", "list", "tables"], capture_output=True, check=False).returncode == 0
    except OSError:
        return False


@contextlib.contextmanager
def cut_off(cluster: Cluster, store_id: int) -> Iterator[None]:
    """Drop all packets to and from the store's port."""
    port = cluster.stores[place_of(cluster, store_id)].address.rpartition(":")[2]
    table = f"ycsbpy_{os.getpid()}"
    rules = f"""
        add table inet {table}
        add chain inet {table} cut {{ type filter hook output priority 0 ; }}
        add rule inet {table} cut tcp dport {port} drop
        add rule inet {table} cut tcp sport {port} drop
    """
    subprocess.run(["nft", "-f", "-"], input=rules, text=True, check=True)
    try:
        yield
    finally:
        subprocess.run(["nft", "delete", "table", "inet", table], check=True)


FAULTS: dict[str, Callable[[Cluster, int], contextlib.AbstractContextManager[None]]] = {
    "a store is stopped": stopped,
    "a store is killed": killed,
    "a store comes back at another address": elsewhere,
    "a store is cut off": cut_off,
    "PD hangs": pd_stopped,
    "PD is gone": pd_killed,
}
"""The faults by name. Each lasts until its context ends."""


class SlowDns(NamedTuple):
    """What ``slow_dns`` has measured. ``back_s``: when the other stores had their share of the rate again.
    ``again_s``: when the whole rate was reached after the lookup had ended."""

    back_s: float
    again_s: float
    longest_s: float
    ended: Accounting


def slow_dns(rate: float, clients: int, hold_s: float) -> SlowDns:
    """Cut all connections of a client with three null stores, while a lookup of one store's name takes ``hold_s``
    seconds.

    Its operations have a time limit of one second. This runs in a new process, in which a library delays the lookup.
    """
    library = compiled(Path(__file__).parents[1] / "native" / "slow_localhost.cpp", flags=("-shared", "-fPIC"))
    with patch.dict(os.environ, LD_PRELOAD=str(library)), ProcessPoolExecutor(1, get_context("spawn")) as process:
        return process.submit(_slow_dns, rate, clients, hold_s).result()


def _slow_dns(rate: float, clients: int, hold_s: float) -> SlowDns:
    is_slow = ctypes.c_bool.in_dll(ctypes.CDLL(None), "names_are_slow")
    with NullCluster(stores=3) as cluster:
        with RawClient(cluster.endpoint) as client:
            store = client.pd("GetStore", store_id=2).store
            store.address = store.address.replace("127.0.0.1", "localhost")
            client.pd("PutStore", store=store)
        with Load(cluster.endpoint, rate=rate, clients=clients, timeout_s=1.0) as load:
            assert until(lambda: load.steady_from(0) is not None, 60.0)
            is_slow.value = True
            for path in list(Path("/proc/self/fd").iterdir()):
                with contextlib.suppress(OSError):  # the one that has listed them is closed
                    connections._shut_down_connection(os.dup(int(path.name)))
            cut = time.monotonic()
            try:
                assert until(lambda: time.monotonic() > cut + hold_s and load.steady_from(cut, 0.6) is not None, 60.0)
            finally:
                is_slow.value = False
            found = time.monotonic()
            assert until(lambda: load.steady_from(found) is not None, 60.0)
            back, again = load.steady_from(cut, 0.6), load.steady_from(found)
    assert back is not None
    assert again is not None
    return SlowDns(back - cut, again - found, load.longest_s, load.summary.accounting)
