"""What a job does with a table of YCSB's numbered records."""

from typing import TYPE_CHECKING

from ycsbpy.jobs.kinds import plain
from ycsbpy.tables.progress.deletes import track_deletes
from ycsbpy.tables.progress.inserts import track_inserts
from ycsbpy.workload.core import CoreWorkload

if TYPE_CHECKING:
    from contextlib import AsyncExitStack

    from ycsbpy.drivers.catalog import TableSample
    from ycsbpy.tables.table import BenchmarkTable


class TableSteps(plain.TableSteps):
    async def _check_safe_to_load(self, table: BenchmarkTable, sample: TableSample) -> None:
        job = self.running.job
        if job.ingests and not job.drops_table:  # otherwise, the check follows the drop
            from ycsbpy.tables.progress.ingested_ranges import check_table_can_be_ingested

            await check_table_can_be_ingested(table, job)
        await super()._check_safe_to_load(table, sample)

    async def _track_records(self, table: BenchmarkTable, stack: AsyncExitStack) -> None:
        job = self.running.job
        driver = self.running.driver
        workload = self.running.workload
        assert isinstance(workload, CoreWorkload)
        await stack.enter_async_context(track_deletes(job, driver, table, workload))
        await stack.enter_async_context(track_inserts(job, driver, table, workload))
