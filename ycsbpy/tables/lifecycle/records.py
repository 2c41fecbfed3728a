"""The adapter of workloads that number their records as YCSB does."""

from typing import TYPE_CHECKING

from ycsbpy.tables.lifecycle.adapter import WorkloadAdapter
from ycsbpy.tables.progress.deletes import has_deletes, read_deleted_ranges
from ycsbpy.workload.core import CoreWorkload, initial_record_range, set_value_seed, with_record_range
from ycsbpy.workload.gaps import MissingRecordRanges
from ycsbpy.workload.originals import records_of_original_run
from ycsbpy.workload.user_errors import is_defined_by_ycsbpy

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.tables.table import BenchmarkTable


class RecordsAdapter(WorkloadAdapter):
    """Serves ``CoreWorkload`` and its subclasses."""

    workload: CoreWorkload
    kind = "records"
    has_value_seed = True

    def __init__(self, workload: CoreWorkload, *, is_ready_made: bool = False) -> None:
        super().__init__(workload, is_ready_made=is_ready_made)
        self.core = workload
        self._is_subclass = type(workload) is not CoreWorkload
        self.can_be_ingested = not (self._is_subclass or is_ready_made)
        self.writes_ycsb_rows = is_defined_by_ycsbpy(workload.draw)
        self.deletes_oldest_records = has_deletes(workload)

    def workload_for_run(self) -> CoreWorkload:
        """Return the workload with the records that its original would request; see ``workload/originals.py``."""
        workload = self.workload
        if self._is_subclass:
            return workload
        records = records_of_original_run(workload.settings)
        is_given = records == initial_record_range(workload)
        return workload if is_given else with_record_range(workload, records, MissingRecordRanges())

    def count_records_to_preload(self, config: Config) -> int | None:
        if not self._is_subclass and self.workload.settings.original:
            return self.workload.settings.insertcount  # its run may request more records than a load writes
        return super().count_records_to_preload(config)

    def initial_records(self, config: Config) -> range:
        return initial_record_range(self.workload)

    def set_value_seed(self, seed: int) -> None:
        set_value_seed(self.workload, seed)

    async def undeleted_ranges(self, driver: Driver | SyncDriver, table: BenchmarkTable, records: range) -> list[range]:
        if not records:
            return [records]
        return (await read_deleted_ranges(driver, table, self.workload)).undeleted_subranges(records)
