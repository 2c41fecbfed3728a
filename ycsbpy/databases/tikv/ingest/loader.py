"""Splits a table into Regions, and ingests several of them at a time.

It waits for PD and for stores until it is cancelled. But a range gets only a few uploads, because the stores keep each.
"""

from __future__ import annotations

import asyncio
from bisect import bisect_left
from collections import Counter
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.databases.tikv.client.errors import PD_UNREACHABLE_FAILURE, Failure, WriteOutcome
from ycsbpy.databases.tikv.client.keyspace import KeyCodec
from ycsbpy.databases.tikv.client.pd_client import credentials
from ycsbpy.databases.tikv.client.pd_directory import PdDirectory
from ycsbpy.databases.tikv.client.region_client import CallFailed
from ycsbpy.databases.tikv.ingest.key_ranges import find_records, first_key_of
from ycsbpy.databases.tikv.ingest.sst_client import (
    IngestError,
    IngestStoppedError,
    SstClient,
    SstFile,
    pause_before_retry,
)
from ycsbpy.databases.tikv.tables.pre_split import split_at_keys
from ycsbpy.databases.tikv.txn.timestamps import TsoClient
from ycsbpy.errors import ClusterError
from ycsbpy.runner.blocking import run_in_thread_until_done

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterator, Sequence

    from ycsbpy._native.workload import RecordsInRange
    from ycsbpy.config import TikvSettings
    from ycsbpy.workload.core import CoreWorkload
    from ycsbpy.workload.key_ranges import KeyRange

MESSAGE_BYTES = 256 << 10
"""A store buffers 128 messages of each stream, whatever their size."""
_DELAYS_AFTER_FAILED_UPLOADS_S = (0.2, 1.0, 4.0, 15.0)
"""The pauses before a file's second to last upload. Together, they outlast an election or the start of a store."""


@dataclass(slots=True)
class AbandonedUploads:
    """The uploads that were not ingested, and so may still be on the disks of these stores."""

    count: int = 0
    sent_bytes: int = 0
    store_ids: set[int] = field(default_factory=set)


@dataclass(eq=False, slots=True)
class RangeInFlight:
    """The state of a key range that is being loaded. It takes several files if its Region is split meanwhile."""

    size: int = 0
    ingested: int = 0
    sent: int = 0
    """The records that have been sent at least once, including the ingested ones."""
    in_doubt: int = 0
    """The records of a file whose ingest has not been answered."""
    error: IngestError | None = None
    """Why the last attempt has failed, until the next one makes progress."""
    failed_uploads: int = 0
    """The uploads since the last file that was ingested."""


class TableLoader:
    """Loads key ranges. ``on_finished`` gets the bounds of each range that is complete, and its number of records."""

    def __init__(
        self,
        settings: TikvSettings,
        workload: CoreWorkload,
        notify: Callable[[str], None],
        on_finished: Callable[[int, int, int], None],
    ) -> None:
        self._settings, self._workload = settings, workload
        self._notify, self._on_finished = notify, on_finished
        self._codec = KeyCodec(is_txn=settings.type == "txn")
        self._directory = PdDirectory(settings, self._codec)
        self._timestamps = TsoClient(self._directory.client, credentials(settings))
        self._client = SstClient(credentials(settings), self._codec.is_txn, settings.timeout_seconds, self._count_retry)
        self.finished_records = 0
        self.in_flight: list[RangeInFlight] = []
        self.splitting = RangeInFlight()
        """Has the error that keeps the next ranges from being split."""
        self.files = 0
        self.abandoned = AbandonedUploads()
        self.retries = Counter[str]()

    async def load(self, passes: Sequence[Sequence[KeyRange]], concurrency: int) -> None:
        """Ingest all ranges, ``concurrency`` at a time. Raises ``IngestStoppedError`` in an exception group."""
        free_slots = asyncio.Semaphore(concurrency)
        try:
            async with asyncio.TaskGroup() as tasks:
                preparing = [tasks.create_task(self._prepare(passes, 0))] if passes else []
                for index, ranges in enumerate(passes):
                    records = await preparing.pop()
                    if index + 1 < len(passes):
                        preparing.append(tasks.create_task(self._prepare(passes, index + 1)))
                    for keys in ranges:
                        await free_slots.acquire()
                        task = tasks.create_task(self._load_range(keys, records.pop(0)))  # which frees them at its end
                        task.add_done_callback(lambda _: free_slots.release())
        finally:
            await self._timestamps.close()
            self._directory.close()

    async def _prepare(self, passes: Sequence[Sequence[KeyRange]], index: int) -> list[RecordsInRange]:
        """Give the ranges of one pass their Regions, and find their records.

        Regions are made only shortly before they are loaded, because PD merges those that stay empty for an hour.
        """
        following = passes[index + 1][:1] if index + 1 < len(passes) else []
        first, *boundaries = (first_key_of(self._workload, keys) for keys in (*passes[index], *following))
        subject = "the table" if len(passes) == 1 else f"part {index + 1} of {len(passes)} of the table"

        async def split() -> None:
            call = partial(split_at_keys, self._directory, self._settings, self._codec, first, boundaries, subject)
            self._notify(await run_in_thread_until_done(call, cancel=self._directory.close))

        await self._retry(split, self.splitting)
        return await find_records(self._workload, passes[index])

    async def _load_range(self, keys: KeyRange, records: RecordsInRange) -> None:
        state = RangeInFlight(size=len(records))
        self.in_flight.append(state)
        await run_in_thread_until_done(records.sort)
        while state.ingested < len(records):  # which is less than the size if hashes collide
            await self._retry(partial(self._ingest_next_file, records, state), state)
        self.in_flight.remove(state)
        self.finished_records += state.size
        self._on_finished(*keys, state.size)

    async def _ingest_next_file(self, records: RecordsInRange, state: RangeInFlight) -> None:
        """Ingest the next records of a range, as many as lie in one Region."""

        def key_at(index: int) -> bytes:
            return self._codec.to_pd_key(records.key(index))

        first, stop = state.ingested, len(records)
        target = await asyncio.to_thread(self._directory.region_peers, records.key(first))
        if target is None:
            raise IngestError(Failure("no_region", WriteOutcome.NOT_APPLIED, "PD knows no leader of the Region"))
        if target.region.end_key:
            stop = bisect_left(range(stop), target.region.end_key, lo=first + 1, key=key_at)
        commit_ts = 0
        if self._codec.is_txn:
            commit_ts = await self._timestamps.next(asyncio.get_running_loop().time() + self._settings.timeout_seconds)

        def batches() -> Iterator[bytes]:
            for message, following in records.batches(first, stop, commit_ts, MESSAGE_BYTES):
                yield message
                if following > state.sent:
                    state.sent, state.error = following, None

        file = SstFile(key_at(first), key_at(stop - 1), batches())
        try:
            await self._client.ingest(target, file)
        except BaseException:
            if file.may_be_ingested:
                state.in_doubt = max(state.in_doubt, stop - first)
            if file.sent_bytes:
                state.failed_uploads += 1
                self.abandoned.count += 1
                self.abandoned.sent_bytes += file.sent_bytes
                self.abandoned.store_ids.update(target.stores)
            raise
        state.failed_uploads = 0
        state.ingested = stop
        state.in_doubt = max(0, state.in_doubt - (stop - first))
        self.files += 1

    async def _retry(self, attempt: Callable[[], Awaitable[None]], state: RangeInFlight) -> None:
        """Repeat an attempt until it succeeds. Unless it uploads in vain, the phase's monitor decides when to stop."""
        retries = 0
        while True:
            failed_before = state.failed_uploads
            try:
                await attempt()
            except IngestError as error:
                state.error = error
            except CallFailed as error:
                state.error = IngestError(error.failures[-1])
            except ClusterError as error:
                state.error = IngestError(PD_UNREACHABLE_FAILURE._replace(detail=str(error)))
            else:
                state.error = None
                return
            self._count_retry(state.error.failure)
            if state.failed_uploads == failed_before:
                await pause_before_retry(retries)
            elif failed_before < len(_DELAYS_AFTER_FAILED_UPLOADS_S):
                await asyncio.sleep(_DELAYS_AFTER_FAILED_UPLOADS_S[failed_before])
            else:
                where = "" if state.error.store is None else f" on store {state.error.store.id}"
                last_error = f"{state.error.failure.name}{where}"
                raise IngestStoppedError(
                    f"{state.failed_uploads} uploads of one file failed, the last with {last_error}"
                )
            retries += 1

    def _count_retry(self, failure: Failure) -> None:
        self.retries[failure.name] += 1
