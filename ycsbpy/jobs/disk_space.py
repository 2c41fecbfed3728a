"""Keeps a load from filling the disks of the stores. TiKV refuses transactions when a disk is almost full, but still
accepts raw writes."""

from __future__ import annotations

import asyncio
from contextlib import asynccontextmanager, closing, suppress
from typing import TYPE_CHECKING

from ycsbpy.errors import ClusterError
from ycsbpy.measure.problems import Problem
from ycsbpy.measure.progress import Observers, Silent
from ycsbpy.observe.pd_http import PdHttp, answer_or
from ycsbpy.observe.snapshot import wanted_voters
from ycsbpy.runner.stop import LOW_DISK
from ycsbpy.wording import counted

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Sequence

    from ycsbpy.config import TikvSettings
    from ycsbpy.drivers.tikv.pd_directory import Disk, PdDirectory
    from ycsbpy.jobs.guard import Guard
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.progress import Progress

__all__ = ["DiskWatch", "disks_watched"]

POLL_S = 1.0
_RESERVE = 0.05
"""The share of a disk that stays free. TiKV calls a disk with less almost full."""
_SMALL = 0.1
"""A load that needs less than this share of the free space may use half of it, also on a disk that is almost full."""
_AHEAD_S = 12
"""PD's figures are up to ten seconds old."""
_COPIES = 2
"""A store first writes each record to its Raft log."""
_STORES_A_POLL = 20
_USUAL_REPLICAS = 3


class DiskWatch(Silent):
    """Tells when a load of ``size`` bytes (0 if unknown) has to stop. It observes the load's progress."""

    def __init__(self, size: int, *, is_forced: bool = False) -> None:
        self._size = size
        self._is_forced = is_forced
        self._floors: dict[int, float] = {}
        self._last: dict[int, int] = {}
        self._bytes_a_second = 0.0
        self.has_rate = asyncio.Event()

    def progress(self, progress: Progress) -> None:
        if progress.planned and progress.elapsed_ns:
            self._bytes_a_second = self._size * progress.ended / progress.planned / (progress.elapsed_ns / 1e9)
            self.has_rate.set()

    def almost_full(self, disks: Sequence[Disk]) -> str:
        """Describe a store that would use its reserve before its next reports; an empty string if there is none."""
        for disk in disks:
            floor = self._floors.setdefault(disk.store, self._floor(disk))
            fall = self._last.get(disk.store, 0) - disk.available  # also by other programs
            self._last[disk.store] = disk.available
            copies = _COPIES * disk.sharers
            ahead = max(self._bytes_a_second * _AHEAD_S * copies, 2 * fall)
            if disk.available - min(ahead, self._size * copies or ahead) <= floor:
                return f"store {disk.store} has only {_size(disk.available)} of {_size(disk.capacity)} free"
        return ""

    def _floor(self, disk: Disk) -> float:
        reserve, is_small = disk.capacity * _RESERVE, self._size * disk.sharers < disk.available * _SMALL
        return min(reserve, disk.available / 2) if self._is_forced or is_small else reserve


@asynccontextmanager
async def disks_watched(running: RunningJob, guard: Guard, tikv: TikvSettings) -> AsyncIterator[None]:
    """Refuse a load that cannot fit. While the block runs, stop it before a store is full."""
    job = running.job
    size = round(job.workload.load_bytes() * (1 - job.config.number("value.compressibility")))
    watch = DiskWatch(size, is_forced=guard.is_forced)
    with closing(guard.directory()) as directory:
        try:
            disks = await asyncio.to_thread(directory.disks)
        except ClusterError as error:
            running.warn(f"the free space of the stores is unknown: {error}")
        else:
            if danger := await asyncio.to_thread(_too_large, size, disks, tikv) or watch.almost_full(disks):
                guard.refuse(danger, "load fewer records, or add space")
        running.observer = Observers(running.observer, watch)
        watching = asyncio.create_task(_watch(running, directory, watch))
        try:
            yield
        finally:
            watching.cancel()


def _too_large(size: int, disks: Sequence[Disk], tikv: TikvSettings) -> str:
    free = [disk.available // disk.sharers for disk in disks]
    if all(size <= each for each in free):
        return ""
    wanted = answer_or(lambda: wanted_voters(PdHttp(tikv.pd, tls=tikv.tls_files)), 0)
    replicas = min(wanted or _USUAL_REPLICAS, len(disks))
    room = sum(min(size, each) for each in free)  # a store holds at most one replica of each record
    if size * replicas <= room:
        return ""
    needed = f"about {_size(size * replicas)} ({counted(replicas, 'replica')} of {_size(size)})"
    return f"this load needs {needed}, but the stores have only {_size(room)} of free disk space for it"


async def _watch(running: RunningJob, directory: PdDirectory, watch: DiskWatch) -> None:
    with suppress(TimeoutError):  # a small disk is full within seconds, so look as soon as the rate is known
        await asyncio.wait_for(watch.has_rate.wait(), 5 * POLL_S)
    disks: list[Disk] = []
    while True:
        with suppress(ClusterError):  # the load itself reports what is wrong with PD
            disks = await asyncio.to_thread(directory.disks)
        if danger := watch.almost_full(disks):
            break
        await asyncio.sleep(POLL_S * max(1, len(disks) / _STORES_A_POLL))
    if not running.stop.reason and not running.ran:
        running.report(
            Problem("Disk almost full", f"{danger}, which this load could fill within seconds", ClusterError.exit_code)
        )
        running.stop.request(LOW_DISK)


def _size(count: float) -> str:
    units = ("B", "KiB", "MiB", "GiB", "TiB", "PiB")
    power = min(len(units) - 1, max(0, int(count).bit_length() - 1) // 10)
    return f"{count / 1024**power:,.1f} {units[power]}"
