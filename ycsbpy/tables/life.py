"""The life of a workload's data, as jobs see it: plan, prepare, load, resume, check and drop.

``Life`` is that of numbered records in one table, as the core workload and ``Workload`` classes have them. A scenario
replaces some of its steps (``scenario_life``). Only ``life_of`` asks which kind a workload is.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.config.settings import is_cache
from ycsbpy.drivers.capabilities import catalog_of
from ycsbpy.tables.description import DELETES, DROPPING
from ycsbpy.tables.load_parts import Part
from ycsbpy.tables.load_progress import ProgressKeeper
from ycsbpy.tables.table import Table

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.capabilities import Capabilities, Intent
    from ycsbpy.drivers.catalog import Selection
    from ycsbpy.scenario.load import ScenarioLoad
    from ycsbpy.tables.load_proof import Rest
    from ycsbpy.tables.work import Share, Work

__all__ = ["Life"]


class Life:
    """The steps that differ between kinds of workload. A ``table`` is ``None`` if it does not outlive the job."""

    tables: Sequence[str] = ()
    """The tables that the workload names itself, whatever the property ``table`` is."""
    has_schema = False
    """Whether its load may create objects whose names do not depend on the property ``table``."""
    needs_proof = False
    """Whether its records cannot be looked up, so that a load has to prove that it is complete (``load_proof``)."""
    ordered_load: ScenarioLoad | None = None
    """The workload, if it is a load whose parts have to wait for each other."""

    # -- plan

    def complete_intent(self, intent: Intent) -> Intent:
        """Add what only this kind of workload tells the checks of a database."""
        return intent

    def check_calls(self, capabilities: Capabilities, intent: Intent) -> None:
        """Raise ``NotSupportedError`` if a load would make a call that the database lacks."""

    def warnings(self, database: str, capabilities: Capabilities) -> Iterable[str]:
        """Where the workload's settings mean something else on this database."""
        return ()

    def unused_defaults(self, database: str, driver: DriverBase | None) -> Iterable[str]:
        """The properties that the workload sets only for another database. Results leave them out."""
        return ()

    def key_ranges(self) -> Mapping[str, Sequence[int]]:
        """The tables that a scenario's load can pre-split, with the highest value of each primary key column."""
        return {}

    # -- prepare

    def open_table(self, driver: DriverBase, config: Config, name: str = "") -> Table | None:
        """The table of a configuration, or the one with this name; ``None`` if the driver has no catalog."""
        if (catalog := catalog_of(driver, config, lambda: _known_notes(config))) is None:
            return None
        keeps_notes = not config.boolean("ignoremanifest")
        name = name or config.text("table")
        return Table(driver, catalog, name, keeps_notes=keeps_notes, is_cached=is_cache(config))

    async def complete_without_manifest(self, table: Table, config: Config) -> Config:
        """Add the properties that a run can learn from a table without a manifest."""
        return config

    async def check_load(self, job: Work, table: Table) -> None:
        """Raise ``UsageError`` if a load must not write to the data that are there."""

    async def create_table(self, table: Table) -> None:
        """Create the table unless it exists, before a job writes to it."""
        await table.catalog.create(table.name)

    # -- load, resume and run

    async def begin_load(self, job: Work, driver: DriverBase, table: Table | None, say: Callable[[str], None]) -> None:
        """Create what a load needs beside the table."""

    def progress_keeper(self, job: Work, table: Table) -> ProgressKeeper:
        """What stores the progress of a load."""
        return ProgressKeeper(table, job.config, job.workload)

    async def finish_load(self, driver: DriverBase, table: Table | None, say: Callable[[str], None]) -> None:
        """Do what follows the last record of a load, once. Raises ``RunError`` or ``ClusterError``."""

    def can_retry_finish(self) -> bool:
        """Whether another call of ``finish_load`` would write nothing twice."""
        return True

    async def analyze(self, table: Table, say: Callable[[str], None]) -> None:
        """Update the database's statistics after a load."""
        await table.catalog.analyze(table.name)

    async def check_resume(self, table: Table, config: Config) -> None:
        """Raise ``UsageError`` if the stored progress is that of a load with other steps or tables."""

    async def proven_rest(self, table: Table, own: Part, start: int) -> Rest | None:
        """What ``--resume`` has to write of a part whose progress ends at ``start``; ``None`` if it can look."""
        return None

    async def begin_run(
        self, job: Work, driver: DriverBase, table: Table | None, say: Callable[[str], None], share: Share | None
    ) -> None:
        """Do what has to happen once before a run. Only workers have ``share``, and all of them call this."""

    async def end_writes(self, table: Table) -> None:
        """Leave the data so that they can be dropped, however the job has ended."""

    # -- check

    def not_loaded_text(self, table: Table, *, is_empty: bool) -> str:
        """Describe a table of which no load is known."""
        return f"{table} {'is empty' if is_empty else 'has keys, but no load is known'}"

    async def loaded_tables_text(self, table: Table) -> str:
        """Name those of ``tables`` that a load has created. Raises ``UsageError`` if somebody else has one of them."""
        return ""

    def schema_changes(self, table: Table) -> str:
        """Say that the workload's schema is no longer that of its load; empty if it is, or if that is unknown."""
        return ""

    async def has_loaded_unnamed(self, table: Table) -> bool:
        """Whether a load has created tables that neither the property ``table`` nor ``tables`` names."""
        return False

    # -- drop

    def key_pattern(self, *, of_load: bool) -> Callable[[bytes], bool] | None:
        """A test whether the workload writes keys like a given one, if its keys are not those of records."""
        return None

    def drops_by_note(self, table: Table) -> bool:
        """Whether the note of the created tables says what a drop deletes, instead of a look at the keys."""
        return False

    async def drop_question(self, table: Table) -> str:
        """List what a drop by the note would delete and keep, and ask. Raises ``UsageError`` if it would be refused."""
        return ""

    async def drop(self, table: Table, selection: Selection) -> Sequence[str]:
        """Delete the data, as ``Catalog.drop`` does."""
        return await table.catalog.drop(table.name, selection)


def _known_notes(config: Config) -> list[str]:
    """The notes that can be found without a list of their names."""
    names = [DROPPING, DELETES]
    if config.integer("recordcount"):
        names.append(Part.of(config).name(config))
    return names
