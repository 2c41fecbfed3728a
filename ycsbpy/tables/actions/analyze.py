"""Updates the query planner's table statistics once all processes of a load have finished."""

from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.errors import ClusterError
from ycsbpy.measure.statement_progress import report_elapsed_time
from ycsbpy.tables.lifecycle.factory import make_data_lifecycle
from ycsbpy.tables.metadata.load_parts import ShardLoadRange, first_unwritten_record
from ycsbpy.tables.progress.checkpoints import read_checkpoints
from ycsbpy.tables.progress.outage import retry_after_outage

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.config import Config
    from ycsbpy.tables.table import BenchmarkTable

_PROGRESS_MESSAGE_DELAY_S = 2.0
"""How long the optimizer statistics update (``ANALYZE``) may run before a progress message is shown."""


async def update_table_statistics(
    table: BenchmarkTable, config: Config, notify: Callable[[str], None], warn: Callable[[str], None]
) -> None:
    """Update the database's statistics for the table. Call this after the load's final checkpoint.

    With several load generators, the last one to finish does the work.
    """
    try:
        if table.is_lost or await _is_another_process_loading(table, config):
            return
        with report_elapsed_time(
            notify, "updating the statistics, which may wait for a lock:", _PROGRESS_MESSAGE_DELAY_S
        ):
            await retry_after_outage(
                partial(make_data_lifecycle(config).update_optimizer_statistics, table, notify), table, config, notify
            )
    except ClusterError as error:
        warn(f"the statistics of {table} were not updated: {error}")


async def _is_another_process_loading(table: BenchmarkTable, config: Config) -> bool:
    """Return whether another process is still loading the table, judging by the progress that each process saves in the
    database. Return false if no progress is saved."""
    own = ShardLoadRange.from_config(config)
    if own.shards == 1 and (own.first, own.end) == (0, own.recordcount):
        return False
    await table.refresh_metadata()
    stored = read_checkpoints(table, config).values()
    parts = [part for part in stored if part is not None and part.recordcount == own.recordcount]
    return any(first_unwritten_record(parts, part.first) < part.end for part in parts)
