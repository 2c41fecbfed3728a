"""Drops a table and its metadata, deleting only data that a benchmark wrote.

In a key-value store, a table is just a key prefix, which other tables or applications may use too. So a key is deleted
only if it also looks like one of the table's records.
"""

from __future__ import annotations

import asyncio
import json
import time
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.catalog import BuiltInCatalog
from ycsbpy.drivers.columns import ColumnCatalog
from ycsbpy.errors import ClusterError, UsageError, YcsbpyError
from ycsbpy.formats import VersionedFormat
from ycsbpy.measure.statement_progress import report_elapsed_time
from ycsbpy.tables.heartbeat import Heartbeat, WriterProcessInfo, send_periodic_heartbeats
from ycsbpy.tables.lifecycle.factory import make_data_lifecycle
from ycsbpy.tables.lifecycle.ownership import (
    describe_foreign_row,
    find_fields_of_classes,
    read_claimed_fields,
    was_empty_before_first_load,
)
from ycsbpy.tables.metadata.created_objects import CreatedObjects
from ycsbpy.tables.metadata.manifest import CREATED_TABLES_METADATA_KEY, DROP_IN_PROGRESS_KEY, Manifest
from ycsbpy.tables.records.recognizer import BenchmarkDataRecognizer
from ycsbpy.tables.records.sample import sample_table
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence

    from ycsbpy.config import Config
    from ycsbpy.ops import Row
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Workload

DROP_MARKER_FORMAT = VersionedFormat("note of a drop", version_key="format")

_READ_BATCH_SIZE = 256
_PROGRESS_INTERVAL_S = 2.0
_SHOW_TIME_AFTER_S = 5.0
_TABLE_INTACT_CHECK_TIMEOUT_S = 5.0


@dataclass(slots=True)
class Dropped:
    """The result of dropping a table with ``drop``.

    - ``deleted``: the number of deleted keys.
    - ``kept``: the number of keys that share the table's prefix, but were kept because they seem to be someone else's.
    - ``example``: the first of the kept keys.
    - ``was_described``: whether the table had a manifest (the saved settings of its load).
    - ``is_whole``: whether the table was dropped in one step, without counting keys.
    - ``remarks``: further messages for the user, for example about a view that was not dropped.
    """

    table: str
    deleted: int = 0
    kept: int = 0
    example: bytes = b""
    was_described: bool = False
    is_whole: bool = False
    remarks: Sequence[str] = ()
    _was_table_truncated: bool = field(default=False, repr=False)
    _were_scenario_tables_dropped: bool = field(default=False, repr=False)
    """Whether the dropped tables came from a scenario script rather than a YCSB workload. If so, the printed summary
    has no key counts."""

    def __str__(self) -> str:
        return "\n".join(self._lines())

    def _lines(self) -> list[str]:
        if self._were_scenario_tables_dropped:
            return list(self.remarks)
        table = printable(self.table)
        line = f"there is no table {table}; nothing was deleted"
        if self._was_table_truncated:
            line = f"emptied the table {table}"
        elif self.is_whole:
            line = f"dropped the table {table}"
        elif self.deleted or self.was_described:
            line = f"dropped the table {table}: {format_count(self.deleted, 'key')}"
        if self.was_described:
            line += " and dropped its manifest" if self._was_table_truncated else " and its manifest"
        if self.kept:
            kept = format_count(self.kept, "key")
            line += f"\nkept {kept} of another table or application, or of unknown origin (--all-keys deletes them)"
            line += f"\nthe first: {repr(self.example[:60])[1:]}"
        return [*line.splitlines(), *self.remarks]


class _KeyScanAborted(Exception):  # noqa: N818  not an error
    """Raised from a callback to stop a key scan early. ``count`` is the number of existing keys that the callback
    found."""

    def __init__(self, count: int) -> None:
        self.count = count


class TableDropper:
    """Drops one table, keeping unrelated keys that share its prefix. The table's metadata must have been read."""

    def __init__(
        self, table: BenchmarkTable, config: Config, notify: Callable[[str], None], *, all_keys: bool = False
    ) -> None:
        self._lifecycle = make_data_lifecycle(config)
        keyprefix, stored = config.text("keyprefix"), table.dataset_manifest
        inner = keyprefix[: keyprefix.rfind(":") + 1]  # table=a with keyprefix=b:user names the table a:b
        if stored is not None and not stored.properties["keyprefix"].startswith(inner):
            table.uses_metadata, table.metadata, stored = False, {}, None  # the metadata belongs to the table a
        self.all_keys = all_keys
        self.start = _key_to_utf8(inner)
        has_scenario_tables = self._lifecycle.has_custom_schema_to_drop(table)
        created = CreatedObjects.parse(table.metadata.get(CREATED_TABLES_METADATA_KEY, ""), table.name)
        self._shares_name_with_scenario = bool(
            created and (created.table_ids_by_name or created.objects) and not has_scenario_tables
        )
        if self._shares_name_with_scenario and (stored is None or stored.is_from_scenario):
            raise UsageError(f"{table} stands for the tables of a scenario; name the scenario with -P to drop them")
        name = f"{table.name}:{inner}"[:-1]
        self.result = Dropped(name, was_described=stored is not None, _were_scenario_tables_dropped=has_scenario_tables)
        named = Manifest.from_config(config)
        self._config = config
        self._foreign_sql_row = ""
        self._recognizer = BenchmarkDataRecognizer(named, stored)
        self._checked_records = 0
        self._has_ycsb_rows = not (stored or named).is_from_scenario
        # An application's key can have the shape of a scenario's, so that counts only in a table that was empty.
        uses_patterns = was_empty_before_first_load(table) and not (all_keys or has_scenario_tables)
        self._key_predicate = self._lifecycle.make_benchmark_key_matcher(load_only=True) if uses_patterns else None
        self._has_discovered_operation_keys = not uses_patterns
        self._dry_run_lock = asyncio.Lock()
        self._deletes_any_key = False
        # Without a pattern, a scenario's keys are known only if its load found the table empty.
        self._may_delete_any_key = stored is not None and stored.is_from_scenario and uses_patterns
        if named.is_from_scenario and stored is not None and stored.workload != named.workload:
            self._may_delete_any_key = False
        self._table = table
        self._heartbeat: Heartbeat | None = None
        self._is_untouched = DROP_IN_PROGRESS_KEY not in table.metadata
        self.kept_rows: list[tuple[bytes, Row | None]] = []
        """The first keys that the drop has kept, with their rows."""
        self._first_batch: list[bytes] = []
        self._is_counting_only = False
        self.say = notify
        self._last_progress_s = time.monotonic()

    async def run(self, workload: Workload | type[Workload] | None = None) -> Dropped:
        """Delete the table and its metadata. ``workload`` is the one that the command names.

        Raises ``UsageError`` if another command is writing to the table, and ``ClusterError`` if the database fails.
        """
        table = self._table
        try:
            self._recognizer.accept_fields(await find_fields_of_classes(table, workload))
            if was_empty_before_first_load(table):
                self._recognizer.accept_fields(read_claimed_fields(table) or ())
            self._foreign_sql_row = await self._describe_foreign_sql_row(workload)
            if not table.metadata and await self._can_drop_atomically():
                await self._drop_table_atomically()
            else:
                async with send_periodic_heartbeats(table, WriterProcessInfo("drop")) as self._heartbeat:
                    await self._delete_keys()
                    await self._heartbeat.raise_if_table_was_replaced()
            self._is_untouched = False
            if self._shares_name_with_scenario:  # it needs the list of its tables to drop them
                await table.refresh_metadata()
                for name in sorted(table.metadata.keys() - {CREATED_TABLES_METADATA_KEY}, reverse=True):
                    await table.catalog.delete_note(table.name, name)
            elif table.uses_metadata:
                await table.catalog.forget(table.name)
        except ClusterError as error:
            if self._is_untouched:
                raise ClusterError(f"{table} cannot be dropped ({error}); it stays as it was") from None
            raise ClusterError(f"{table} is not dropped yet ({error}); repeat the command") from None
        return self.result

    async def _describe_foreign_sql_row(self, workload: Workload | type[Workload] | None) -> str:
        """Describe a row of an SQL table that a load would refuse. ``dropdata`` goes only by the columns."""
        table, config = self._table, self._config
        if self.all_keys or config.boolean("dropdata") or not isinstance(table.catalog, ColumnCatalog):
            return ""
        if was_empty_before_first_load(table):
            return ""
        sample = await sample_table(table.driver, table.catalog, table.name, config.text("keyprefix"))
        return await describe_foreign_row(table, config, workload, sample)

    async def _can_drop_atomically(self) -> bool:
        """Return whether the drop cannot be left half done, because the table is empty or is dropped atomically.

        The caller then skips writing a "drop in progress" flag. That write could modify an application's database, or
        put a raw key into a transactional TiKV cluster.
        """
        return self._is_drop_atomic or await self._table.is_empty()

    @property
    def _is_drop_atomic(self) -> bool:
        return isinstance(self._table.catalog, BuiltInCatalog) and self._table.catalog.is_drop_atomic

    async def _drop_data(self) -> Sequence[str]:
        """Drop the data. A single statement cannot report its progress, so show the time that it has taken."""
        if not self._is_drop_atomic:
            return await self._lifecycle.drop(self._table, self)
        with report_elapsed_time(self.say, f"dropping {self._table}, which may wait for a lock:", _SHOW_TIME_AFTER_S):
            return await self._lifecycle.drop(self._table, self)

    async def _drop_table_atomically(self) -> None:
        try:
            self.result.remarks = await self._drop_data()
        except ClusterError as error:
            self._is_untouched = await self._is_table_intact_after_error(error)
            raise

    async def _delete_keys(self) -> None:
        """Mark the table as "drop in progress" in its metadata, and then delete the table's keys.

        If the drop is interrupted, the mark shows later commands why records are missing. The other metadata is kept
        too, because a second drop needs it to recognise the remaining keys.
        """
        table, was_interrupted = self._table, DROP_IN_PROGRESS_KEY in self._table.metadata
        await table.write_metadata(DROP_IN_PROGRESS_KEY, json.dumps(DROP_MARKER_FORMAT.version_field))
        self._is_untouched = False
        try:
            self.result.remarks = await self._drop_data()
        except BaseException as error:
            if not was_interrupted and not table.is_lost and await self._is_table_intact_after_error(error):
                self._is_untouched = True
                await table.delete_metadata(DROP_IN_PROGRESS_KEY)
            raise

    async def _is_table_intact_after_error(self, error: BaseException) -> bool:
        """Return whether a drop failed with ``error`` before it had deleted any data.

        If the drop had already tried to delete a first batch of keys, those keys are read to see whether all still
        exist.
        """
        table, first = self._table, self._first_batch
        if not first and isinstance(error, UsageError):
            return True
        try:
            async with asyncio.timeout(_TABLE_INTACT_CHECK_TIMEOUT_S):
                if not first:
                    return not self.result.is_whole and not await table.is_empty()
                if isinstance(error, YcsbpyError):
                    self._is_counting_only = True
                    await table.catalog.drop(table.name, self)
        except _KeyScanAborted as found:
            return found.count == len(first)
        except YcsbpyError, TimeoutError:
            return not first
        return False

    def dropped_whole(self) -> None:
        """Record in the result that the driver dropped the whole table at once, so no keys were counted."""
        self.result.is_whole = True

    def emptied_whole(self) -> None:
        """Record in the result that the driver deleted all rows at once, but kept the table."""
        self.result.is_whole = self.result._was_table_truncated = True  # noqa: SLF001  of this module

    def check_fields(self, names: Iterable[str]) -> None:
        """Raise ``UsageError`` unless every column has YCSB's name (``field0``, …), or is a field of a user's class.

        ``--all-keys`` disables this check.
        """
        if reason := self._recognizer.why_fields_are_foreign(names) or self._foreign_sql_row:
            self.refuse(reason)

    async def check_records(
        self, keys: Sequence[bytes], rows: Callable[[Sequence[bytes]], Awaitable[Mapping[bytes, Row | None]]]
    ) -> None:
        """Raise ``UsageError`` if a record does not look like benchmark data. ``--all-keys`` disables this check."""
        if self._checked_records:
            self._report_progress(f"checked {format_count(self._checked_records, 'record')} (--all-keys skips this) …")
        others = [key for key in keys if not self._key_belongs_to_table(key)]
        for at in range(0, len(others), _READ_BATCH_SIZE):
            for key, row in (await rows(others[at : at + _READ_BATCH_SIZE])).items():
                if reason := self._recognizer.why_record_is_foreign(key, row):
                    self.refuse(reason)
        self._checked_records += len(keys)

    def refuse(self, reason: str) -> None:
        """Raise ``UsageError`` because the table is not a benchmark table, unless ``--all-keys`` is set."""
        if not self.all_keys:
            raise UsageError(
                f"{self._table} is not a benchmark table, so it stays: {reason}; drop --all-keys drops it anyway"
            )

    def _report_progress(self, progress: str) -> None:
        if time.monotonic() > self._last_progress_s + _PROGRESS_INTERVAL_S:
            self._last_progress_s = time.monotonic()
            self.say(progress)

    async def choose(
        self, keys: Sequence[bytes], rows: Callable[[Sequence[bytes]], Awaitable[Mapping[bytes, Row | None]]]
    ) -> list[bytes]:
        """Select the keys to delete from a batch of scanned ``keys``. If a key alone does not show whether it is
        benchmark data, its value is fetched with ``rows`` and inspected."""
        if self._is_counting_only:
            first = self._first_batch
            found = [
                len(await rows(first[at : at + _READ_BATCH_SIZE])) for at in range(0, len(first), _READ_BATCH_SIZE)
            ]
            raise _KeyScanAborted(sum(found))
        result = self.result
        if result.deleted:
            self._report_progress(f"deleted {format_count(result.deleted, 'key')} …")
        chosen, others = list(keys), list[bytes]()
        if not self.all_keys and not all(map(self._key_belongs_to_table, keys)):
            await self._learn_key_patterns_by_dry_run()
            chosen = []
            for key in keys:
                (chosen if self._key_belongs_to_table(key) else others).append(key)
        for at in range(0, len(others), _READ_BATCH_SIZE):
            for key, row in (await rows(others[at : at + _READ_BATCH_SIZE])).items():
                if self._record_belongs_to_table(key, row):
                    chosen.append(key)
                else:
                    result.kept += 1
                    if len(self.kept_rows) < _READ_BATCH_SIZE:
                        self.kept_rows.append((key, row))
                    stored_key = _key_to_utf8(self._table.name + self._table.catalog.separator) + key
                    result.example = min(result.example or stored_key, stored_key)
        if self._heartbeat is not None:
            await self._heartbeat.raise_if_table_was_replaced()
        result.deleted += len(chosen)
        self._first_batch = self._first_batch or chosen
        return chosen

    async def _learn_key_patterns_by_dry_run(self) -> None:
        """Run the scenario script against an in-memory database, to learn what its keys look like.

        This is done at most once, and only when needed, because the script may have side effects such as writing files.
        """
        async with self._dry_run_lock:
            if not self._has_discovered_operation_keys:
                self._key_predicate = await asyncio.to_thread(
                    self._lifecycle.make_benchmark_key_matcher, load_only=False
                )
                self._deletes_any_key = self._may_delete_any_key and self._key_predicate is None
                self._has_discovered_operation_keys = True

    def _key_belongs_to_table(self, key: bytes) -> bool:
        if self.all_keys or self._recognizer.matches_loaded_keys(key):
            return True
        if self._key_predicate is not None:
            return self._key_predicate(key)
        return self._deletes_any_key and b":" not in key[len(self.start) :]

    def _record_belongs_to_table(self, key: bytes, row: Row | None) -> bool:
        """Return whether a key-value pair belongs to the table being dropped.

        YCSB records are recognised by their field names and their key. The key matters because a prefix scan of table
        ``a`` also finds the records of table ``a:b``.

        Data in any other format belong to the table only if it was empty before a scenario script loaded it.
        """
        if not self._recognizer.is_benchmark_record(key, row):
            return self._deletes_any_key
        return self._has_ycsb_rows and (b":" not in key[len(self.start) :] or self._recognizer.has_ycsb_key_format(key))


def _key_to_utf8(text: str) -> bytes:
    return text.encode(errors="surrogateescape")
