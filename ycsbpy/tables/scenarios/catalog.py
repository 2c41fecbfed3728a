"""Adapters that let commands written for a single YCSB table, such as ``drop``, work on all tables of a scenario
script."""

from typing import TYPE_CHECKING

from ycsbpy.drivers.catalog import BuiltInCatalog, reread_notes
from ycsbpy.tables.metadata.manifest import MANIFEST_METADATA_KEY

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from ycsbpy.drivers.catalog import Selection
    from ycsbpy.tables.scenarios.drop import ScenarioTableDropper
    from ycsbpy.tables.scenarios.ownership import ScenarioDbObjectInventory


class ScenarioTableGroup(BuiltInCatalog):
    """An adapter that lets commands written for one YCSB table check and drop all of a scenario's tables together.

    The tables share one set of metadata, stored under the name in the ``table`` property.
    """

    is_drop_atomic = True

    def __init__(self, inventory: ScenarioDbObjectInventory, dropper: ScenarioTableDropper) -> None:
        self.inventory, self.dropper = inventory, dropper
        self._catalog, self.table_manager, self.table_names = (
            inventory.catalog,
            inventory.table_manager,
            inventory.table_names,
        )

    async def notes(self, table: str) -> dict[str, str]:
        """Return the key-value metadata that ycsbpy has stored for the table."""
        if table == self.inventory.table:
            return await self.inventory.read_table_metadata()
        return await self._catalog.notes(table)

    async def write_note(self, table: str, name: str, text: str) -> None:
        """Write one entry of the key-value metadata that ycsbpy stores for the table."""
        await self._catalog.write_note(table, name, text)

    async def delete_note(self, table: str, name: str) -> None:
        """Delete one entry of the key-value metadata that ycsbpy stores for the table."""
        await self._catalog.delete_note(table, name)

    async def forget(self, table: str) -> None:
        """Delete ycsbpy's metadata for a dropped table, except the list of database objects that could not be
        dropped."""
        await self._catalog.forget(table)
        await self.dropper.save_list_of_undropped_objects()

    async def is_empty(self, table: str) -> bool:
        """Return whether all of the scenario's declared tables are empty. Return False if it declares no tables,
        because its data could then be anywhere."""
        return bool(self.table_names) and await self.table_manager.are_empty(self.table_names)

    async def drop(self, table: str, selection: Selection) -> Sequence[str]:
        return await self.dropper.drop(selection)


class ScenarioKeyValueTable(ScenarioTableGroup):
    """Manages the key-value table behind a scenario script's ``get`` and ``put`` calls. The table is created on first
    use."""

    async def reread_notes(self, table: str, names: Collection[str]) -> dict[str, str]:
        return await reread_notes(self._catalog, table, names)

    async def is_empty(self, table: str) -> bool:
        """Return whether the benchmark's key-value table has no rows.

        If that table does not exist, return true only if the metadata shows that no data were loaded.
        """
        if await self.table_manager.has_key_value_table(table):
            return await self._catalog.is_empty(table)
        return self.inventory.uses_metadata and MANIFEST_METADATA_KEY not in await self.notes(table)

    async def analyze(self, table: str) -> None:
        if await self.table_manager.has_key_value_table(table):
            await self._catalog.analyze(table)
