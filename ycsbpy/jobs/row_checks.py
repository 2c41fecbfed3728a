"""The part of the admission that judges the rows of a table, for every job that may write to it."""

from collections.abc import Callable
from typing import TYPE_CHECKING, NoReturn

from ycsbpy.drivers.force import has_refusal, is_forced
from ycsbpy.errors import UsageError
from ycsbpy.runner.stop import REFUSED_CALL
from ycsbpy.tables.lifecycle.foreign_rows import examine_table, refuse_foreign_row

if TYPE_CHECKING:
    from contextlib import AsyncExitStack

    from ycsbpy.drivers.catalog import TableSample
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.tables.table import BenchmarkTable


type InterceptWrites = Callable[[Callable[[], NoReturn]], bool]


async def check_for_foreign_rows(
    running: RunningJob, table: BenchmarkTable, intercept_writes: InterceptWrites, stack: AsyncExitStack
) -> TableSample:
    """Refuse a job whose writes could harm an application. Return the rows that were examined."""
    sample = await examine_table(running.job, table)
    if table.foreign_row and not _let_only_reads_pass(running, table, intercept_writes, stack):
        running.report_problem(refuse_foreign_row(running.job.config, table))
    return sample


def _let_only_reads_pass(
    running: RunningJob, table: BenchmarkTable, intercept_writes: InterceptWrites, stack: AsyncExitStack
) -> bool:
    """Put off the refusal of foreign rows until the first write, for a workload that may turn out to make none.

    That write is not sent. It stops the job, and closing ``stack`` raises the refusal. Return false if the refusal is
    due now.
    """
    job, stop = running.job, running.stop
    has_tried_to_write = False

    def refuse_write() -> NoReturn:
        nonlocal has_tried_to_write
        has_tried_to_write = True
        if not stop.reason:
            stop.request(REFUSED_CALL)
        raise UsageError(f"{table} has others' data, so this write was not sent")

    @stack.callback
    def refuse_job() -> None:
        if has_tried_to_write:
            refuse_foreign_row(job.config, table)

    if job.loads_table or is_forced(job.config) or has_refusal():
        return False
    return intercept_writes(refuse_write)
