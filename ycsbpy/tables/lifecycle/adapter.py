"""Defines ``WorkloadAdapter``, through which a job asks for the facts that differ between the kinds of workloads."""

from typing import TYPE_CHECKING

from ycsbpy.config.settings import RunSettings
from ycsbpy.ops import Phase
from ycsbpy.tables.lifecycle.base import DataLifecycle
from ycsbpy.tables.metadata.load_parts import ShardLoadRange
from ycsbpy.workload.base import Workload
from ycsbpy.workload.registry import workload_property_names
from ycsbpy.workload.user_errors import is_defined_by_ycsbpy

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, DriverBase, SyncDriver
    from ycsbpy.drivers.database import Database, JobToValidate
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.core import CoreWorkload
    from ycsbpy.workload.trace import ReplayWorkload


class WorkloadAdapter:
    """Holds a public ``Workload``, and has the facts that depend on its kind.

    This class serves a user's own class. The subclasses serve YCSB's records, traces and scenarios.
    """

    core: CoreWorkload | None = None
    """The workload, if it numbers its records as YCSB does."""
    trace: ReplayWorkload | None = None
    """The workload, if it replays a trace."""
    kind = "plain"
    """The module in ``jobs/kinds`` that has the workload's steps in a job."""
    tables = DataLifecycle()
    can_be_ingested = False
    writes_ycsb_rows = False
    has_value_seed = False
    """Whether ``set_value_seed`` changes the values that are written."""
    deletes_oldest_records = False

    def __init__(self, workload: Workload, *, is_ready_made: bool = False) -> None:
        self.workload = workload
        self.ready_made = workload if is_ready_made else None
        """The workload, if it was passed as an object. Its settings may then differ from the configuration."""

    @property
    def makes_own_calls(self) -> bool:
        return type(self.workload).own_calls is not Workload.own_calls

    @property
    def may_have_own_fields(self) -> bool:
        return not is_defined_by_ycsbpy(self.workload.draw)

    def workload_for_run(self) -> Workload:
        """Return the workload of a run, if ycsbpy has created this one."""
        return self.workload

    def count_records_to_preload(self, config: Config) -> int | None:
        return (
            RunSettings.from_config(config, "load").max_operations if self.workload.operation_names(Phase.LOAD) else 0
        )

    def initial_records(self, config: Config) -> range:
        """Return the numbers of the records that a run starts with."""
        wanted = ShardLoadRange.from_config(config)
        return range(wanted.first, wanted.end)

    def list_parameters(self, config: Config) -> Mapping[str, list[str]]:
        """Classify the workload's own properties for a report; see ``list_load_and_unused_params``."""
        own = workload_property_names(config)
        return {"load_parameters": own} if own else {}

    def add_workload_info_to_job_plan(self, intent: JobToValidate) -> JobToValidate:
        """Add workload-specific details, such as a scenario's table names, to the job description ``intent``, and
        return the result. Drivers use that description to check whether they support the job."""
        return intent

    def check_driver_supports_workload(self, driver: DriverBase, intent: JobToValidate) -> None:
        """Raise ``NotSupportedError`` if the driver lacks a call that the workload makes. It need not be open."""
        if is_defined_by_ycsbpy(self.workload.own_calls):  # a user's method may need the connection
            self.workload.own_calls(driver, Phase.RUN)

    def compatibility_warnings(self, name: str, database: Database) -> Iterable[str]:
        """Return warnings about workload settings that behave differently on this database."""
        return ()

    def properties_ignored_by_database(self, database: str, driver: DriverBase | None) -> Iterable[str]:
        """Return the names of the properties that the workload sets but this database ignores, such as TiKV settings on
        MySQL. Reports omit them."""
        return ()

    def set_value_seed(self, seed: int) -> None:
        """Set the random seed for the bytes of written values, so that each job writes different data. Keys and
        operation types are unaffected. The initial seed is 0."""

    async def undeleted_ranges(self, driver: Driver | SyncDriver, table: BenchmarkTable, records: range) -> list[range]:
        """Return the subranges of ``records`` that no run has deleted."""
        return [records]
