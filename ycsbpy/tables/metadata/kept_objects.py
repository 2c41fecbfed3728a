"""Stores the list of database objects that ``ycsbpy drop`` must not delete, because they may belong to the user.

The list is stored under the scenario script's name, apart from any table's metadata. So it survives a drop, and is
still found after the ``table`` property has changed.
"""

import hashlib
import json
from enum import Enum
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.scenario_tables import DatabaseObject, DdlHookKind
from ycsbpy.formats import VersionedFormat
from ycsbpy.tables.metadata.created_objects import parse_database_object

if TYPE_CHECKING:
    from ycsbpy.drivers.catalog import Catalog

DO_NOT_DROP_LIST_JSON_FORMAT = VersionedFormat("note of kept objects", version_key="format")
_DO_NOT_DROP_LIST_METADATA_KEY = "kept"


class ReasonNotToDrop(Enum):
    """The reason why ``ycsbpy drop`` leaves a database object in place.

    Only objects that ``ycsbpy load`` has certainly created are dropped. Each member's value is the explanation shown to
    the user. Do not rename the members: their names are stored in the database.
    """

    BEFORE_RUN = "which before_run has created"
    UNLISTED = "which a load before version 0.6.0 may have created"
    DOUBTFUL = "which may be yours, because an earlier version has not recorded the origin"
    REPLACED = "which somebody has rebuilt or replaced since the load"
    INTERRUPTED = "which an interrupted load may have created"

    def allows_script_to_recreate_object(self, hook: DdlHookKind) -> bool:
        """Return whether a scenario script may itself drop or recreate a database object that automatic cleanup skips.

        For example, a script may recreate its own scratch table. ``hook`` is the script function that attempts the
        change.
        """
        if self is ReasonNotToDrop.DOUBTFUL:
            return hook is DdlHookKind.BEFORE_RUN
        return self in (ReasonNotToDrop.BEFORE_RUN, ReasonNotToDrop.UNLISTED)


ObjectsKeptOnDrop = dict[DatabaseObject, ReasonNotToDrop]


class DoNotDropListStore:
    """Reads and writes the list of database objects that ``ycsbpy drop`` must not delete."""

    def __init__(self, catalog: Catalog, table: str, scenario: str, *, may_write: bool) -> None:
        schema, dot, _ = table.rpartition(".")  # metadata is stored in the table's schema
        self._metadata_table = f"{schema}{dot}ycsbpy_kept_{hashlib.sha256(ascii(scenario).encode()).hexdigest()[:16]}"
        self._catalog, self._scenario, self._may_write = catalog, scenario, may_write
        self._entries: ObjectsKeptOnDrop | None = None

    async def read(self) -> ObjectsKeptOnDrop:
        """Read the objects that a drop must leave in place, each with the reason. Raises ``NotSupportedError`` for a
        newer format version."""
        if self._entries is None:
            self._entries = self._parse(
                (await self._catalog.notes(self._metadata_table)).get(_DO_NOT_DROP_LIST_METADATA_KEY, "")
            )
        return dict(self._entries)

    def _parse(self, text: str) -> ObjectsKeptOnDrop:
        try:
            stored = json.loads(text)
            DO_NOT_DROP_LIST_JSON_FORMAT.check_version(stored, f"scenario {printable(self._scenario)}")
            return {parse_database_object(each): ReasonNotToDrop[each["reason"]] for each in stored["objects"]}
        except AttributeError, KeyError, TypeError, ValueError, RecursionError:
            return {}

    async def write(self, entries: ObjectsKeptOnDrop) -> None:
        if self._may_write and entries != await self.read():
            if objects := [{**each._asdict(), "reason": reason.name} for each, reason in entries.items()]:
                await self._catalog.write_note(
                    self._metadata_table,
                    _DO_NOT_DROP_LIST_METADATA_KEY,
                    json.dumps({**DO_NOT_DROP_LIST_JSON_FORMAT.version_field, "objects": objects}),
                )
            else:
                await self._catalog.delete_note(self._metadata_table, _DO_NOT_DROP_LIST_METADATA_KEY)
        self._entries = dict(entries)
