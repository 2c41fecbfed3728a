"""Defines ``WorkloadAdapter``, through which a job asks for all that differs between the kinds of workloads."""

from contextlib import nullcontext
from typing import TYPE_CHECKING, NoReturn

from ycsbpy.config.settings import RunSettings
from ycsbpy.ops import Phase
from ycsbpy.tables.lifecycle.base import DataLifecycle
from ycsbpy.tables.metadata.load_parts import ShardLoadRange
from ycsbpy.tables.progress.checkpoints import Checkpointer
from ycsbpy.workload.base import Workload
from ycsbpy.workload.registry import workload_property_names
from ycsbpy.workload.user_errors import is_defined_by_ycsbpy

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence
    from contextlib import AbstractAsyncContextManager

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, DriverBase, SyncDriver
    from ycsbpy.drivers.catalog import TableSample
    from ycsbpy.drivers.database import Database, JobToValidate
    from ycsbpy.measure.summary import Summary
    from ycsbpy.scenario.load import ScenarioDataLoader
    from ycsbpy.tables.job_view import BroadcastToWorkersFunction, ProblemCallback, ReadOnlyJobView
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.core import CoreWorkload
    from ycsbpy.workload.trace import ReplayWorkload


class WorkloadAdapter(DataLifecycle):
    """Holds a public ``Workload``, and has the steps of a job that depend on its kind.

    This class serves a user's own class. The subclasses serve YCSB's records, ingests, traces and scenarios. A
    ``table`` argument is ``None`` if the data do not outlive the job, as with the in-memory database.
    """

    core: CoreWorkload | None = None
    """The workload, if it numbers its records as YCSB does."""
    trace: ReplayWorkload | None = None
    """The workload, if it replays a trace."""
    multi_step_loader: ScenarioDataLoader | None = None
    """The data loader, if the data are loaded in sequential steps such as one per table; otherwise ``None``. All
    workers must finish a step before the next begins."""
    can_be_ingested = False
    writes_ycsb_rows = False
    has_value_seed = False
    """Whether ``set_value_seed`` changes the values that are written."""
    deletes_oldest_records = False
    asks_only_for_loaded_rows = False
    """Whether this is a scenario whose runs ask only for keys that its load has written."""

    def __init__(self, workload: Workload, *, is_ready_made: bool = False) -> None:
        self.workload = workload
        self.ready_made = workload if is_ready_made else None
        """The workload, if it was passed as an object. Its settings may then differ from the configuration."""

    # -- plan

    @property
    def makes_own_calls(self) -> bool:
        return type(self.workload).own_calls is not Workload.own_calls

    @property
    def may_have_own_fields(self) -> bool:
        return not is_defined_by_ycsbpy(self.workload.draw)

    def workload_for_run(self) -> Workload:
        """Return the workload of a run, if ycsbpy has created this one."""
        return self.workload

    def workload_for_preload(self) -> Workload:
        """Return the workload that fills a new database before a run."""
        return self.workload

    def count_records_to_preload(self, config: Config) -> int | None:
        return (
            RunSettings.from_config(config, "load").max_operations if self.workload.operation_names(Phase.LOAD) else 0
        )

    def initial_records(self, config: Config) -> range:
        """Return the numbers of the records that a run starts with."""
        wanted = ShardLoadRange.from_config(config)
        return range(wanted.first, wanted.end)

    def requested_records(self, config: Config) -> range:
        """Return the numbers of the loaded records that a run may ask for."""
        return self.initial_records(config)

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

    def max_primary_key_by_table(self) -> Mapping[str, Sequence[int]]:
        """Return, for each table, the highest value that each primary key column will have. Split points are computed
        from these values, to pre-split the table before a load."""
        return {}

    # -- prepare

    def set_value_seed(self, seed: int) -> None:
        """Set the random seed for the bytes of written values, so that each job writes different data. Keys and
        operation types are unaffected. The initial seed is 0."""

    async def check_safe_to_load(
        self, job: ReadOnlyJobView, table: BenchmarkTable, sample: TableSample, report: ProblemCallback
    ) -> None:
        """Raise ``UsageError`` if earlier loads make it unsafe to load. ``report`` gets what ``--force`` allows."""
        from ycsbpy.tables.lifecycle.leftovers import check_no_other_records_remain

        if job.command == "load" and not job.drops_table:
            await check_no_other_records_remain(job, table, sample, report)

    def intercept_writes(self, on_write: Callable[[], NoReturn]) -> bool:
        """Make the run call ``on_write`` instead of each write, if only running shows whether the workload writes.
        Return whether that is the case."""
        return False

    async def create_table(self, table: BenchmarkTable) -> None:
        """Create the table unless it exists, before a job writes to it."""
        await table.catalog.create(table.name)

    # -- load, resume and run

    async def begin_load(
        self, job: ReadOnlyJobView, driver: DriverBase, table: BenchmarkTable | None, notify: Callable[[str], None]
    ) -> None:
        """Called before a load writes its first record, for example to create a scenario's schema."""

    def make_checkpointer(self, job: ReadOnlyJobView, table: BenchmarkTable) -> Checkpointer:
        """Create the checkpointer for a load."""
        return Checkpointer(table, job.config, self.workload)

    async def undeleted_ranges(self, driver: Driver | SyncDriver, table: BenchmarkTable, records: range) -> list[range]:
        """Return the subranges of ``records`` that no run has deleted."""
        return [records]

    async def finish_load(
        self, driver: DriverBase, table: BenchmarkTable | None, notify: Callable[[str], None]
    ) -> None:
        """Run the work that follows a data load, such as creating indexes. Raises ``RunError`` or ``ClusterError`` on
        failure."""

    def is_post_load_ddl_retryable(self) -> bool:
        """Return whether ``finish_load`` can be retried without applying a write twice."""
        return True

    async def begin_run(
        self,
        job: ReadOnlyJobView,
        driver: DriverBase,
        table: BenchmarkTable | None,
        notify: Callable[[str], None],
        broadcast: BroadcastToWorkersFunction | None,
    ) -> None:
        """Do the workload's setup before a run. Every worker process calls this method.

        Some setup functions run only on the first worker, and ``broadcast`` sends their return values to the others. It
        is ``None`` in a single-process run.
        """

    def track_inserts_and_deletes(
        self, job: ReadOnlyJobView, driver: Driver | SyncDriver, table: BenchmarkTable
    ) -> AbstractAsyncContextManager[None]:
        """Return a context in which the table's metadata follow the records that a run adds and removes."""
        return nullcontext()

    async def save_table_metadata_at_job_end(self, table: BenchmarkTable) -> None:
        """Called when a writing job ends, even after a failure, to store the metadata that a later drop needs."""

    # -- check

    def message_for_unloaded_table(self, table: BenchmarkTable, *, is_empty: bool) -> str:
        """Return the message to show when a table appears never to have been loaded by ycsbpy."""
        return f"{table} {'is empty' if is_empty else 'has keys, but no load is known'}"

    @property
    def records_left(self) -> tuple[int, ...]:
        """How many of how many sampled rows a scenario has found before its run; empty if it has not looked."""
        return ()

    async def has_loaded_nothing(self, table: BenchmarkTable | None, summary: Summary) -> bool:
        """Return whether a scenario's load has ended well without a write, and has left its tables empty."""
        return False
