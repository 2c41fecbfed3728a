"""What is known about a workload's tables, also for commands without a job, such as ``drop`` and ``sweep``."""

from typing import TYPE_CHECKING

from ycsbpy.config.settings import database_may_evict_records
from ycsbpy.drivers.registry import database_of
from ycsbpy.tables.metadata.load_parts import ShardLoadRange
from ycsbpy.tables.metadata.manifest import CLAIM_METADATA_KEY, DELETES_METADATA_KEY, DROP_IN_PROGRESS_KEY
from ycsbpy.tables.table import BenchmarkTable

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.catalog import Selection
    from ycsbpy.measure.summary import Summary
    from ycsbpy.tables.scenarios.resume_point import ResumePoint


class DataLifecycle:
    """Opens, examines and drops a workload's tables.

    It needs only the configuration. The defaults are for a single table.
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

    def max_primary_key_by_table(self) -> Mapping[str, Sequence[int]]:
        """Return, for each table, the highest value that each primary key column will have. Split points are computed
        from these values, to pre-split the table before a load."""
        return {}

    def message_for_unloaded_table(self, table: BenchmarkTable, *, is_empty: bool) -> str:
        """Return the message to show when a table appears never to have been loaded by ycsbpy."""
        return f"{table} {'is empty' if is_empty else 'has keys, but no load is known'}"

    async def has_loaded_nothing(self, table: BenchmarkTable | None, summary: Summary) -> bool:
        """Return whether a scenario's load has ended well without a write, and has left its tables empty."""
        return False

    async def infer_config_from_table_contents(self, table: BenchmarkTable, config: Config) -> Config:
        """Fill in settings such as the record count by inspecting the table. Used when the table's load settings were
        not saved."""
        return config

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

    async def format_loaded_table_names(self, table: BenchmarkTable) -> str:
        """List the tables that the workload's load has created, for a message. Raises ``UsageError`` if a declared
        table exists but was not created by that load."""
        return ""

    async def has_tables_not_listed_in_script(self, table: BenchmarkTable) -> bool:
        """Return whether a scenario's load has created tables without declaring them in ``tables=``."""
        return False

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
