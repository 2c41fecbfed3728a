"""Stops a load before it fills the stores' disks, and rejects a job that writes if the stores are already full.

Each store reserves some space. With less free space than that, it rejects transactions, and with less than half of it,
all writes.
"""

from __future__ import annotations

import asyncio
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager, closing, suppress
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.databases.tikv.diagnosis.scraper import fetch_store_settings
from ycsbpy.databases.tikv.observe.pd_http import PdHttp, answer_or
from ycsbpy.databases.tikv.observe.snapshot import wanted_voters
from ycsbpy.databases.tikv.playground.server_config import GIB, size_in_bytes
from ycsbpy.errors import ClusterError
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.measure.progress import CompositeProgressObserver, NullObserver
from ycsbpy.runner.stop import LOW_DISK
from ycsbpy.wording import format_bytes, format_count

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Mapping, Sequence

    from ycsbpy.config import TikvSettings
    from ycsbpy.config.tls import TlsFiles
    from ycsbpy.databases.tikv.client.pd_directory import Disk, PdDirectory
    from ycsbpy.databases.tikv.safety.guard import ClusterSafetyChecker
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.progress import PhaseProgress

DISK_POLL_INTERVAL_S = 1.0
_NEGLIGIBLE_FRACTION_OF_FREE_SPACE = 0.1
"""A data load counts as small if it needs less than this fraction of a store's usable free space.

Small loads are allowed even on an almost full disk, where they may use up to half of that space.
"""
_DISK_FORECAST_HORIZON_S = 12
"""How many seconds ahead a load's disk usage is predicted. This must cover the ten seconds until a store next reports
its free space to PD."""
_DISK_MEASURE_INTERVAL_S = 60
"""The interval at which some TiKV versions measure disk usage. In between, they report the old value."""
_WRITE_AMPLIFICATION = 2
"""The number of times that a store writes each record: to the Raft log, and to the data files."""
_MAX_STORES_POLLED_PER_SECOND = 20
_DEFAULT_REPLICAS = 3
_DISK_FULL_ADVICE = "add space, or restart the stores with a smaller storage.reserve-space"
MIN_RESERVE_FRACTION = 0.05
"""The minimum fraction of its disk that a TiKV store keeps free, unless ``storage.reserve-space`` is 0."""
_DEFAULT_RESERVE_BYTES = 5 * GIB
_HTTP_TIMEOUT_S = 2.0
_MAX_CONCURRENT_REQUESTS = 32


class DiskSpaceMonitor(NullObserver):
    """Tracks the stores' free disk space while data is loaded, so that loading can stop before a disk is full.

    - ``size``: the total bytes to load, or 0 if unknown.
    - ``reserves``: the disk space that each TiKV store keeps free, by store ID. For a store that joins later, the
      largest of these values is assumed.
    """

    def __init__(
        self,
        size: int,
        reserves: Mapping[int, ReservedDiskSpace] | None = None,
        *,
        is_txn: bool = False,
        is_forced: bool = False,
    ) -> None:
        self.size = size
        self._reserves = reserves or {}
        self._is_txn = is_txn
        self._is_forced = is_forced
        self._min_free_by_store: dict[int, float] = {}
        self._last_available: dict[int, int] = {}
        self._free_space_changed_at_s: dict[int, float] = {}
        self._now_s = 0.0
        self._bytes_per_second = 0.0
        self.write_rate_known = asyncio.Event()

    def progress(self, progress: PhaseProgress) -> None:
        """Update the estimated write rate from the load's latest progress report."""
        if progress.planned and progress.elapsed_ns:
            self._now_s = progress.elapsed_ns / 1e9
            self._bytes_per_second = self.size * progress.ended / progress.planned / self._now_s
            self.write_rate_known.set()

    def low_space_message(self, disks: Sequence[Disk]) -> str:
        """Return a message if the load could fill a store's disk before PD next updates the free space, else an empty
        string."""
        for disk in disks:
            fall = self._last_available.get(disk.store, 0) - disk.available  # also by other programs
            self._last_available[disk.store] = disk.available
            if fall:
                self._free_space_changed_at_s[disk.store] = self._now_s
            age_s = min(self._now_s - self._free_space_changed_at_s.get(disk.store, 0.0), _DISK_MEASURE_INTERVAL_S)
            copies = _WRITE_AMPLIFICATION * disk.sharers
            ahead = max(self._bytes_per_second * (age_s + _DISK_FORECAST_HORIZON_S) * copies, 2 * fall)
            ahead = min(ahead, self.size * copies or ahead)
            if disk.available - ahead <= self.min_free_bytes(disk):
                line = f"{_format_free_space(disk)}, and {self.describe_required_free_space(disk)}"
                if disk.available > self.min_free_bytes(disk):
                    line += (
                        "; with its Raft log, "
                        f"the load could write {format_bytes(ahead)} there before PD's next statistics"
                    )
                return line
        return ""

    def min_free_bytes(self, disk: Disk) -> float:
        """Return how many bytes the load must leave free on a store's disk.

        The amount is computed once per store, so that it does not shrink as the load fills the disk.
        """
        return self._min_free_by_store.setdefault(disk.store, self._compute_min_free_bytes(disk))

    def describe_required_free_space(self, disk: Disk) -> str:
        """Describe how much space must stay free on a disk, and why."""
        floor, reserve = self.min_free_bytes(disk), self._reserved_space_of(disk)
        if floor == reserve.reserved_bytes:
            reason = f"TiKV's reserve: {reserve.source_description}"
        elif floor == disk.capacity * MIN_RESERVE_FRACTION:
            reason = "5 % of the capacity"
        else:
            reason = "this load may use half of the space that was left for it"
        return f"{format_bytes(floor)} must stay free ({reason})"

    def _reserved_space_of(self, disk: Disk) -> ReservedDiskSpace:
        return self._reserves.get(disk.store) or max(self._reserves.values(), default=NO_RESERVED_SPACE)

    def _compute_min_free_bytes(self, disk: Disk) -> float:
        reserve = self._reserved_space_of(disk)
        usual, limit = max(reserve.reserved_bytes, disk.capacity * MIN_RESERVE_FRACTION), reserve.reserved_bytes
        if self._is_forced or disk.available <= reserve.reserved_bytes:
            # Otherwise the transactions of others must go on.
            limit = reserve.min_free_bytes_for_writes(is_txn=self._is_txn)
        if self._is_forced and disk.available <= limit:
            limit = 0
        usable = disk.available - limit
        if self._is_forced or self.size * disk.sharers < usable * _NEGLIGIBLE_FRACTION_OF_FREE_SPACE:
            return min(usual, limit + usable / 2)
        return usual


async def check_free_space(guard: ClusterSafetyChecker, tikv: TikvSettings) -> None:
    """Reject the command if most stores are too full to accept writes. A minority of full stores is tolerated, because
    leadership moves to the other stores."""
    if guard.cluster.is_tikv_emulator:
        return
    with closing(guard.new_pd_lookup_client()) as directory:
        disks: list[Disk] = await asyncio.to_thread(answer_or, directory.disks, [])
    low = [disk for disk in disks if disk.available <= compute_reserved_disk_space(disk).reserved_bytes]
    if len(low) > len(disks) / 2:
        full = _describe_full_stores(low, await asyncio.to_thread(fetch_reserved_disk_space, low, tikv.tls_files), tikv)
        if len(full) > len(disks) / 2:
            guard.reject_unless_forced(full[0], _DISK_FULL_ADVICE)


@asynccontextmanager
async def watch_disks(running: RunningJob, guard: ClusterSafetyChecker, tikv: TikvSettings) -> AsyncIterator[None]:
    """Reject a load that cannot fit on the disks. Inside the ``with`` block, stop the load before a store is full."""
    job = running.job
    size = round(job.workload.load_bytes() * (1 - job.config.number("value.compressibility")))
    with closing(guard.new_pd_lookup_client()) as directory:
        try:
            disks = await asyncio.to_thread(directory.disks)
        except ClusterError as error:
            disks = []
            running.warn(f"the free space of the stores is unknown: {error}")
        reserves = (
            {}
            if guard.cluster.is_tikv_emulator
            else await asyncio.to_thread(fetch_reserved_disk_space, disks, tikv.tls_files)
        )
        watch = DiskSpaceMonitor(size, reserves, is_txn=tikv.type == "txn", is_forced=guard.has_force_flag)
        if full := _describe_full_stores(disks, reserves, tikv):
            guard.reject_unless_forced(full[0], _DISK_FULL_ADVICE)
        elif danger := await asyncio.to_thread(
            _insufficient_space_message, watch, disks, tikv
        ) or watch.low_space_message(disks):
            guard.reject_unless_forced(danger, "load fewer records, or add space")
        running.observer = CompositeProgressObserver(running.observer, watch)
        watching = asyncio.create_task(_poll_disks(running, directory, watch))
        try:
            yield
        finally:
            watching.cancel()


def _describe_full_stores(
    disks: Sequence[Disk], reserves: Mapping[int, ReservedDiskSpace], tikv: TikvSettings
) -> list[str]:
    """Return a message for each store that is already too full to accept the job's writes."""
    lines, is_txn = [], tikv.type == "txn"
    for disk in disks:
        reserve = reserves.get(disk.store, NO_RESERVED_SPACE)
        if reserve.reserved_bytes and disk.available <= reserve.min_free_bytes_for_writes(is_txn=is_txn):
            refused = "transactions below its" if is_txn else "all writes below half of its"
            lines.append(
                f"{_format_free_space(disk)}, and TiKV rejects {refused} reserve "
                f"of {format_bytes(reserve.reserved_bytes)} ({reserve.source_description})"
            )
    return lines


def _insufficient_space_message(watch: DiskSpaceMonitor, disks: Sequence[Disk], tikv: TikvSettings) -> str:
    size = watch.size
    free = [max(0, disk.available - watch.min_free_bytes(disk)) // disk.sharers for disk in disks]
    if all(size <= each for each in free):
        return ""
    wanted = answer_or(lambda: wanted_voters(PdHttp(tikv.pd, tls=tikv.tls_files)), 0)
    replicas = min(wanted or _DEFAULT_REPLICAS, len(disks))
    usable = sum(min(size, each) for each in free)  # a store holds at most one replica of each record
    if size * replicas <= usable:
        return ""
    needed = f"about {format_bytes(size * replicas)} ({format_count(replicas, 'replica')} of {format_bytes(size)})"
    fullest = disks[free.index(min(free))]
    example = f"{_format_free_space(fullest)}, and {watch.describe_required_free_space(fullest)}"
    return f"this load needs {needed}, but the stores have only {format_bytes(usable)} for it: {example}"


async def _poll_disks(running: RunningJob, directory: PdDirectory, watch: DiskSpaceMonitor) -> None:
    with suppress(TimeoutError):  # a small disk is full within seconds, so poll as soon as the rate is known
        await asyncio.wait_for(watch.write_rate_known.wait(), 5 * DISK_POLL_INTERVAL_S)
    disks: list[Disk] = []
    while True:
        with suppress(ClusterError):  # the load itself reports what is wrong with PD
            disks = await asyncio.to_thread(directory.disks)
        if danger := watch.low_space_message(disks):
            break
        await asyncio.sleep(DISK_POLL_INTERVAL_S * max(1, len(disks) / _MAX_STORES_POLLED_PER_SECOND))
    if not running.stop.reason and not running.has_run_measured_phase:
        running.report_problem(make_problem(ProblemKind.DISK_ALMOST_FULL, danger))
        running.stop.request(LOW_DISK)


def _format_free_space(disk: Disk) -> str:
    return f"store {disk.store} has {format_bytes(disk.available)} of {format_bytes(disk.capacity)} free"


class ReservedDiskSpace(NamedTuple):
    """The number of bytes that a TiKV store keeps free on its disk, and the setting or rule that determines this
    number."""

    reserved_bytes: int
    source_description: str = "storage.reserve-space"

    def min_free_bytes_for_writes(self, *, is_txn: bool) -> int:
        """Return the free space at or below which the store rejects transactional or raw writes."""
        return self.reserved_bytes if is_txn else self.reserved_bytes // 2


NO_RESERVED_SPACE = ReservedDiskSpace(0)


def compute_reserved_disk_space(disk: Disk, setting: str = "") -> ReservedDiskSpace:
    """Compute how much disk space a TiKV store keeps free. ``setting`` is the store's ``storage.reserve-space``; if it
    is empty, TiKV's default is assumed."""
    size, minimum = size_in_bytes(setting), int(disk.capacity * MIN_RESERVE_FRACTION)
    if size is None:
        return ReservedDiskSpace(max(_DEFAULT_RESERVE_BYTES, minimum), "assuming the default of storage.reserve-space")
    if 0 < size < minimum:
        return ReservedDiskSpace(minimum, "5 % of its capacity")
    return ReservedDiskSpace(size)


def fetch_reserved_disk_space(disks: Sequence[Disk], tls: TlsFiles | None) -> dict[int, ReservedDiskSpace]:
    """Return how much disk space each TiKV store keeps free (``storage.reserve-space``), by store ID. The setting is
    read from each store's HTTP status port."""

    def fetch(disk: Disk) -> ReservedDiskSpace:
        settings = fetch_store_settings(disk.address, disk.status_address, tls, _HTTP_TIMEOUT_S)
        return compute_reserved_disk_space(disk, settings.get("storage.reserve-space", ""))

    with ThreadPoolExecutor(_MAX_CONCURRENT_REQUESTS) as pool:
        return dict(zip((disk.store for disk in disks), pool.map(fetch, disks), strict=True))
