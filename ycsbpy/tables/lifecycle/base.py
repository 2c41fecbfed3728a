"""The base class for creating, loading, checking and dropping a workload's data.

``DataLifecycle`` handles YCSB-style workloads, which use a single table. Its subclass ``ScenarioDataLifecycle`` handles
scenario scripts, so callers need not distinguish the two.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.config.settings import database_may_evict_records
from ycsbpy.drivers.registry import database_of
from ycsbpy.measure.overview import IngestMethod
from ycsbpy.tables.metadata.load_parts import ShardLoadRange
from ycsbpy.tables.metadata.manifest import CLAIM_METADATA_KEY, DELETES_METADATA_KEY, DROP_IN_PROGRESS_KEY
from ycsbpy.tables.progress.checkpoints import Checkpointer
from ycsbpy.tables.table import BenchmarkTable

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.catalog import Selection
    from ycsbpy.drivers.database import Database, JobToValidate
    from ycsbpy.scenario.load import ScenarioDataLoader
    from ycsbpy.tables.job_view import BroadcastToWorkersFunction, ProblemCallback, ReadOnlyJobView
    from ycsbpy.tables.scenarios.resume_point import ResumePoint


class DataLifecycle:
    """The hooks that a job calls to create, load, check and drop a workload's data.

    This base class handles YCSB workloads, and a subclass handles scenarios. A ``table`` argument is ``None`` if the
    data do not outlive the job, as with the in-memory database.
    """

    tables_listed_in_script: Sequence[str] = ()
    """The names of the tables that a scenario declares with ``tables=``. Empty for YCSB workloads."""
    runs_custom_ddl = False
    """Whether the workload runs its own DDL, and so may create objects that the ``table`` property does not name."""
    are_record_keys_unknown = False
    """Whether the workload chooses keys that ycsbpy does not know, so that loaded records cannot be verified by reading
    them.

    Such a load counts as complete only if the database has logged every batch as committed, or if no failover occurred.
    """
    multi_step_loader: ScenarioDataLoader | None = None
    """The data loader, if the data are loaded in sequential steps such as one per table; otherwise ``None``. All
    workers must finish a step before the next begins."""

    # -- plan

    def add_workload_info_to_job_plan(self, intent: JobToValidate) -> JobToValidate:
        """Add workload-specific details, such as a scenario's table names, to the job description ``intent``, and
        return the result. Drivers use that description to check whether they support the job."""
        return intent

    def check_database_supports_workload(self, database: Database, intent: JobToValidate) -> None:
        """Raise ``NotSupportedError`` if the load would make a call that the database does not support."""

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

    def open_table(self, driver: DriverBase, config: Config, name: str = "") -> BenchmarkTable | None:
        """Return a handle for the table ``name``, by default the configured table. Return ``None`` if the driver cannot
        manage tables."""
        catalog = database_of(driver).get_catalog(config, lambda: _metadata_keys_to_fetch(config))
        if catalog is None:
            return None
        uses_metadata = not config.boolean("ignoremanifest")
        name = name or config.text("table")
        return BenchmarkTable(
            driver, catalog, name, uses_metadata=uses_metadata, is_evictable=database_may_evict_records(config)
        )

    async def infer_config_from_table_contents(self, table: BenchmarkTable, config: Config) -> Config:
        """Fill in settings such as the record count by inspecting the table. Used when the table's load settings were
        not saved."""
        return config

    async def check_safe_to_load(self, job: ReadOnlyJobView, table: BenchmarkTable, report: ProblemCallback) -> None:
        """Raise ``UsageError`` if the existing data make it unsafe to load. ``report`` gets what ``--force`` allows."""
        from ycsbpy.tables.lifecycle.leftovers import check_no_other_records_remain
        from ycsbpy.tables.lifecycle.ownership import examine_table

        if job.drops_table:  # the drop spares what is not a benchmark's
            return
        if job.ingests:
            from ycsbpy.tables.progress.ingested_ranges import check_table_can_be_ingested

            await check_table_can_be_ingested(table, job)
        sample = await examine_table(job, table, report)
        if job.command == "load":
            await check_no_other_records_remain(job, table, sample, report)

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
        if job.loads_by_key_ranges:
            from ycsbpy.tables.progress.ingested_ranges import IngestCheckpointer, KeyOrderCheckpointer

            kind = IngestCheckpointer if job.ingest_method is IngestMethod.FILES else KeyOrderCheckpointer
            return kind(table, job.config, job.workload)
        return Checkpointer(table, job.config, job.workload)

    async def finish_load(
        self, driver: DriverBase, table: BenchmarkTable | None, notify: Callable[[str], None]
    ) -> None:
        """Run the work that follows a data load, such as creating indexes. Raises ``RunError`` or ``ClusterError`` on
        failure."""

    def is_post_load_ddl_retryable(self) -> bool:
        """Return whether ``finish_load`` can be retried without applying a write twice."""
        return True

    async def update_optimizer_statistics(self, table: BenchmarkTable, notify: Callable[[str], None]) -> None:
        """Update the database's statistics after a load."""
        await table.catalog.analyze(table.name)

    async def check_load_can_resume(self, table: BenchmarkTable, config: Config) -> None:
        """Raise ``UsageError`` if the checkpoint belongs to a load with different steps or tables."""

    async def safe_resume_point(self, table: BenchmarkTable, part: ShardLoadRange, start: int) -> ResumePoint | None:
        """Return where a scenario script's interrupted load can safely resume, given its checkpoint at record
        ``start``.

        Return ``None`` for a YCSB workload. The caller then checks which records exist.
        """
        return None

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

    async def save_table_metadata_at_job_end(self, table: BenchmarkTable) -> None:
        """Called when a writing job ends, even after a failure, to store the metadata that a later drop needs."""

    # -- check

    def message_for_unloaded_table(self, table: BenchmarkTable, *, is_empty: bool) -> str:
        """Return the message to show when a table appears never to have been loaded by ycsbpy."""
        return f"{table} {'is empty' if is_empty else 'has keys, but no load is known'}"

    async def format_loaded_table_names(self, table: BenchmarkTable) -> str:
        """List the tables that the workload's load has created, for a message. Raises ``UsageError`` if a declared
        table exists but was not created by that load."""
        return ""

    def schema_change_warning(self, table: BenchmarkTable) -> str:
        """Return a warning if the workload's schema is known to have changed since the load, or an empty string."""
        return ""

    async def has_tables_not_listed_in_script(self, table: BenchmarkTable) -> bool:
        """Return whether a scenario's load has created tables without declaring them in ``tables=``."""
        return False

    # -- drop

    def make_benchmark_key_matcher(self, *, load_only: bool) -> Callable[[bytes], bool] | None:
        """Return a predicate that recognises a scenario script's keys, so that a drop spares other data. Return
        ``None`` for YCSB workloads, whose keys are recognised by their prefix and number."""
        return None

    def has_custom_schema_to_drop(self, table: BenchmarkTable) -> bool:
        """Return whether ``ycsbpy drop`` must remove the tables, views and other objects of a scenario script, rather
        than a single YCSB-style table."""
        return False

    async def build_drop_confirmation_prompt(self, table: BenchmarkTable) -> str:
        """Return a prompt that lists what a drop would delete and keep. Raises ``UsageError`` if it is not allowed."""
        return ""

    async def drop(self, table: BenchmarkTable, selection: Selection) -> Sequence[str]:
        """Delete the workload's data, and return messages for the user about what was deleted or kept."""
        return await table.catalog.drop(table.name, selection)


def _metadata_keys_to_fetch(config: Config) -> list[str]:
    """Return the names of the metadata entries to fetch one by one if the driver cannot list a table's entries."""
    names = [CLAIM_METADATA_KEY, DROP_IN_PROGRESS_KEY, DELETES_METADATA_KEY]
    if config.integer("recordcount"):
        names.append(ShardLoadRange.from_config(config).checkpoint_name(config))
    return names
