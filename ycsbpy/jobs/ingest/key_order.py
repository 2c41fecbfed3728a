"""Runs an ordinary load with its records in the order of their keys, so that a B-tree writes each page once."""

import asyncio
from dataclasses import replace
from itertools import chain
from typing import TYPE_CHECKING

from ycsbpy._native.workload import SortedRecords
from ycsbpy.jobs.participant import Participant
from ycsbpy.runner.blocking import run_in_thread_until_done
from ycsbpy.tables.progress.ingested_ranges import KeyOrderCheckpointer, wrong_progress_error
from ycsbpy.workload.core import CoreWorkload
from ycsbpy.workload.key_ranges import plan_passes

if TYPE_CHECKING:
    from ycsbpy.measure.summary import Summary
    from ycsbpy.runner.phase_runner import PhaseRunner, RunPhaseArguments

_RECORDS_PER_RANGE = 50_000
"""``--resume`` repeats the range that was being written."""
_MIN_RANGES, _MAX_RANGES = 64, 20_000


class KeyOrderIngest(Participant):
    """Loads the key ranges that the job's checkpointer does not list as finished."""

    async def surround_phase(self, run: PhaseRunner, request: RunPhaseArguments) -> Summary:
        checkpointer = self.running.checkpointer
        workload = request.workload
        assert isinstance(checkpointer, KeyOrderCheckpointer)
        assert isinstance(workload, CoreWorkload)
        total = workload.settings.recordcount
        parts = min(_MAX_RANGES, max(_MIN_RANGES, total // _RECORDS_PER_RANGE))
        passes = await asyncio.to_thread(plan_passes, workload, parts, checkpointer.finished.ranges)
        plan = replace(request.plan, max_operations=total - checkpointer.finished.records)

        sorted_workload = workload.for_thread()  # a copy that shares the progress
        records = SortedRecords(sorted_workload.source, passes)
        checkpointer.follow(list(chain.from_iterable(passes)), records.range_sizes)
        try:
            await request.stop.unless_requested(
                run_in_thread_until_done(records.wait_for_first_pass, cancel=records.cancel)
            )
            summary = await run(replace(request, plan=plan, workload=sorted_workload))
        finally:
            records.cancel()
        found = sum(records.range_sizes())
        if summary.accounting.ok == summary.accounting.planned and found != plan.max_operations:
            raise wrong_progress_error(found, plan.max_operations or 0)
        return summary
