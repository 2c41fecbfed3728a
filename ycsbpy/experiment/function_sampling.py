"""Samples the functions of a pair's stores, for ``--functions``.

Sampling can cost a store much of its throughput. So it happens in further turns, with jobs of their own, after the
turns that give the verdict.
"""

from __future__ import annotations

import asyncio
import shutil
from collections import Counter, defaultdict
from contextlib import ExitStack, asynccontextmanager, suppress
from functools import partial
from typing import TYPE_CHECKING, Self

from ycsbpy.errors import YcsbpyError
from ycsbpy.experiment.function_names import function_name, function_owner
from ycsbpy.experiment.side_report import count_operations
from ycsbpy.experiment.turns import SideError, finish_all, run_in_turns
from ycsbpy.processes.perf import Recording, check_kernel_can_be_sampled
from ycsbpy.report.sweep.function_samples import FunctionSamples

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Sequence
    from pathlib import Path

    from ycsbpy.experiment.own_store import OwnStore
    from ycsbpy.experiment.turns import SideResult
    from ycsbpy.jobs.job import Job, Notify
    from ycsbpy.runner.stop import StopSignal


class FunctionSampler:
    """Samples each pair of a sweep, and keeps the latest recording of each side in ``folder``."""

    def __init__(self, folder: Path, stop: StopSignal, notify: Notify, *, is_user_only: bool) -> None:
        self._folder = folder
        self._stop = stop
        self._notify = notify
        self._is_user_only = is_user_only

    @classmethod
    async def create(cls, folder: Path, stop: StopSignal, notify: Notify) -> Self:
        """Find out what ``perf`` may sample. Raises ``UsageError`` if it is missing or not permitted."""
        return cls(folder, stop, notify, is_user_only=not await asyncio.to_thread(check_kernel_can_be_sampled))

    async def sample(self, jobs: Sequence[Job], stores: Sequence[OwnStore]) -> list[FunctionSamples] | None:
        """Return the samples of both sides, or ``None`` after a stop. A failure is a result, and spoils no verdict."""
        try:
            with ExitStack() as stack:
                for store in stores:
                    stack.enter_context(store.blaming_ended_server())
                return await self._sample(jobs, stores)
        except YcsbpyError as error:
            if self._stop.reason:
                return None
            self._notify(f"the functions were not sampled: {error}")
            return [FunctionSamples(failure=str(error))] * len(stores)

    async def _sample(self, jobs: Sequence[Job], stores: Sequence[OwnStore]) -> list[FunctionSamples] | None:
        recordings = [Recording(store.supervisor, is_user_only=self._is_user_only) for store in stores]
        try:  # the first jobs have said all that matters; these would only add that the table has changed since
            results = await run_in_turns(
                jobs, stores, self._stop, lambda _: None, may_repeat=False, around_turns=partial(_recorded, recordings)
            )
        except SideError as failure:
            raise failure.error from None
        if results is None:
            return None
        sides = zip(recordings, results, stores, strict=True)
        return await finish_all(asyncio.to_thread(self._read_and_keep, *side) for side in sides)

    def _read_and_keep(self, recording: Recording, result: SideResult, store: OwnStore) -> FunctionSamples:
        recorded = recording.read_samples()
        counts: dict[str, Counter[str]] = defaultdict(Counter)
        is_binding = store.run.case.job.declared_database.is_built_from_source
        for location, count in recorded.counts.items():
            owner = function_owner(location, is_embedded=store.server is None, is_binding=is_binding)
            counts[owner][function_name(location)] += count
        samples = FunctionSamples(
            operations=count_operations(result.document),
            period_ns=recorded.period_ns,
            cpu_ns=result.usage.cpu_ns,
            user_ns=result.usage.user_ns,
            context_switches=recorded.context_switches,
            unsampled_ns=recorded.unsampled_ns,
            is_user_only=self._is_user_only,
            counts={owner: dict(by_name.most_common()) for owner, by_name in counts.items()},
        )
        kept = self._folder / store.run.recording_file_name
        if samples.is_complete or not kept.exists():
            with suppress(OSError):  # the counts matter more
                shutil.move(recording.file, kept)
        return samples


@asynccontextmanager
async def _recorded(recordings: Sequence[Recording], pids: Sequence[list[int]]) -> AsyncIterator[None]:
    try:
        await finish_all(asyncio.to_thread(one.attach, each) for one, each in zip(recordings, pids, strict=True))
        yield
    finally:
        await finish_all(asyncio.to_thread(one.stop) for one in recordings)
