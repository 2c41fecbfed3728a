"""Gives an SQL table the columns that the operations of a user's ``Workload`` need."""

from __future__ import annotations

import asyncio
import re
import threading
from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.columns import (
    UNLIMITED_LENGTH,
    ColumnCatalog,
    Emptying,
    LockWaitError,
    TableColumns,
    WorkloadColumns,
    describe_columns,
)
from ycsbpy.drivers.rowcodec import field_names
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.measure.statement_progress import report_elapsed_time
from ycsbpy.tables.field_lists import record_fields, recorded_fields
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ycsbpy.config import Config
    from ycsbpy.ops import Operation
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Fields

__all__ = ["ColumnManager", "are_all_columns_ours"]

_NO_COLUMN = -1
"""The length of a missing column, which is too short even for an empty value."""
# Constants, because a union would be built anew for each operation.
_VALUES_TYPES = (dict, Mapping)
_VALUE_TYPES = (bytes, bytearray)
_SHOW_PROGRESS_AFTER_S = 5.0
_TIMEOUT_DURING_PHASE_S = 60
_MAX_MISSING_FIELD_WARNINGS = 5
_ADVICE = 'to get all columns before the clock starts, declare them: fields = ycsbpy.Fields("a", "b", length=200)'
_ADVICE_AFTER_FAILURE = (
    'declare all columns, so that the load creates them: fields = ycsbpy.Fields("a", "b", length=200)'
)


class ColumnManager:
    """Collects the fields of a job's operations, and adds or widens the table's columns for them.

    Client threads may call ``observe`` and ``report_missing``. All other methods belong to the event loop.
    """

    def __init__(
        self,
        table: BenchmarkTable,
        catalog: ColumnCatalog,
        config: Config,
        declared: Fields | None,
        *,
        is_run: bool,
        notify: Callable[[str], None],
        warn: Callable[[str], None],
    ) -> None:
        self._table = table
        self._catalog = catalog
        self._config = config
        self._declared = declared
        self._is_run = is_run
        self._notify = notify
        self._warn = warn
        self._loop = asyncio.get_running_loop()
        self._earlier_fields = recorded_fields(table)
        self._adopted_columns: Sequence[str] = ()
        """The columns, besides YCSB's, that count as the workload's although the metadata may not list them."""
        self._columns_before_drop: set[str] = set()
        self.users_columns: Sequence[str] = ()
        """The columns that ycsbpy's table has taken over from an earlier one. They stay if it is replaced again."""
        self.emptying: Emptying | None = None
        """Is set if ``dropdata`` empties a table of the user's, in this process or in a worker's parent."""
        self._missing_fields: set[str] = set()
        self._missing_field_warnings = 0
        self._existing = TableColumns({})
        self._needs_lock = threading.Lock()
        self._alter_lock = asyncio.Lock()
        self._has_given_up = False
        self.needed_lengths = {} if declared is None else dict.fromkeys(declared.names, declared.length)
        """The characters of each field's longest value so far."""
        self.is_change_pending = False
        """Whether an observed operation must wait for ``alter_during_phase``."""

    # -- collecting what is needed

    def observe(self, operation: Operation) -> None:
        """Note the fields that an operation writes. The driver reports whatever is invalid in it."""
        needed = self.needed_lengths
        values = getattr(operation, "values", None)
        if values is not None and isinstance(values, _VALUES_TYPES):
            for name, value in values.items():
                if not isinstance(value, _VALUE_TYPES):
                    self.require(name, 0)
                elif len(value) > needed.get(name, _NO_COLUMN):
                    self.require(name, len(value.decode(errors="replace")))

    def report_missing(self, names: Sequence[str]) -> None:
        """Warn that reads name these fields, which the table lacks."""
        if self._missing_field_warnings >= _MAX_MISSING_FIELD_WARNINGS:
            return
        new = [name for name in names if name not in self._missing_fields]
        if new:
            self._missing_fields.update(new)
            self._missing_field_warnings += 1
            warning = f"reads name {describe_columns(new)}, which {self._table} lacks, and get no value there"
            self._loop.call_soon_threadsafe(self._warn, warning)

    def require(self, name: object, length: int) -> None:
        """Note that a field needs a column of this many characters."""
        if self._has_given_up or not isinstance(name, str) or length <= self.needed_lengths.get(name, _NO_COLUMN):
            return
        with self._needs_lock:
            if length > self._length_of(name):
                self.is_change_pending = True  # first, because other threads read the lengths without the lock
            self.needed_lengths[name] = max(length, self.needed_lengths.get(name, 0))

    def _length_of(self, name: str) -> int:
        return self._existing.lengths.get(name.lower(), _NO_COLUMN)

    def _has_column(self, name: str) -> bool:
        return self._length_of(name) != _NO_COLUMN

    def _unmet_needs(self) -> dict[str, int]:
        if not self._existing.lengths:  # the columns are unknown, so the operations will show what fails
            return {}
        return {name: length for name, length in self.needed_lengths.copy().items() if length > self._length_of(name)}

    # -- without writing

    async def open(self, *, drops_table: bool = False) -> None:
        """Read the table as the job finds it, and set up the driver for it."""
        existing = self._existing = await self._catalog.read_columns(self._table.name)
        if self._declared is None and (drops_table or are_all_columns_ours(self._table, existing)):
            numbered = re.compile(f"{re.escape(self._config.text('fieldnameprefix'))}[0-9]+", re.IGNORECASE)
            spellings = {name.lower(): name for name in self._earlier_fields}
            own_names = [name for name in existing.fields if not numbered.fullmatch(name)]
            self._adopted_columns = [spellings.get(name.lower(), name) for name in own_names]
        if drops_table:
            self._columns_before_drop = set(existing.lengths)
            taken_over = {name.lower() for name in recorded_fields(self._table, "columns")}
            self.users_columns = [name for name in self._adopted_columns if name.lower() in taken_over]
            if existing.belongs_to_user:
                self.emptying = await self._choose_emptying()
        self.update_driver()

    async def _choose_emptying(self) -> Emptying:
        """A class may expect an empty table at its first ``draw``, so wait for that only if a refusal would hurt."""
        if self._declared is not None or await self._table.is_empty():
            return Emptying.AT_ONCE
        was_loaded_by_class = bool(self._earlier_fields) and all(map(self._has_column, self._earlier_fields))
        if was_loaded_by_class and not self._existing.has_column_attributes:
            return Emptying.AT_ONCE
        return Emptying.AFTER_FIRST_OPERATIONS

    async def refresh(self) -> None:
        """Read the table's columns, and update the driver."""
        self._existing = await self._catalog.read_columns(self._table.name)
        self.update_driver()

    def update_driver(self) -> None:
        """Tell the driver which columns the workload is known to need."""
        needed = self.needed_lengths.copy()
        ycsb_fields = field_names(self._config)
        has_declared_names = self._declared is not None and bool(self._declared.names)
        has_own_names = has_declared_names or not needed.keys() <= set(ycsb_fields)
        is_ycsb_table = not has_own_names and all(map(self._has_column, ycsb_fields))
        may_have_foreign_columns = is_ycsb_table and not self._existing.has_legacy_definition
        columns = WorkloadColumns(
            fields=list(needed) if has_own_names else ycsb_fields,
            spare_fields=self._spare_fields(),
            length=self._length_of_new_columns(max(needed.values(), default=0)),
            needed_lengths=needed,
            earlier_fields=() if has_declared_names else self._earlier_fields,
            reads_other_columns=self._is_run and not has_declared_names and not may_have_foreign_columns,
            reads_whole_rows=not has_declared_names,
            may_grow=self._declared is None,
            report_missing=self.report_missing,
            emptying=self.emptying,
        )
        self._catalog.expect_columns(self._table.name, columns)

    def _spare_fields(self) -> list[str]:
        """Return the other columns of the table before ``dropdata``. If it had all that the load writes, it seems to
        be this workload's, and a run may write them. Otherwise, only the user's columns stay."""
        needed = {name.lower() for name in self.needed_lengths.copy()}
        had_all = bool(self._columns_before_drop) and needed <= self._columns_before_drop
        return [
            name for name in (self._adopted_columns if had_all else self.users_columns) if name.lower() not in needed
        ]

    def _length_of_new_columns(self, longest: int) -> int:
        """Return a length that leaves room for longer values than those seen so far; 0 if ``fieldlength`` does."""
        if self._declared is not None:
            return self._declared.length
        wanted = longest if self._config.was_set("fieldlength") else 2 * longest
        if wanted <= self._config.integer("fieldlength"):
            return 0
        return 1 << (2 * longest).bit_length()

    def check_may_alter(self) -> None:
        """Raise ``UsageError`` if the table lacks something, and is not known to be ycsbpy's."""
        unmet = self._unmet_needs()
        if unmet and not self._existing.is_created_by_ycsbpy and self.emptying is None:
            raise UsageError(
                f"{self._describe_lack(unmet)}; ycsbpy alters only tables that it has marked as its own, so alter or "
                "drop it yourself, or choose another with --table"
            )

    def _describe_lack(self, unmet: Mapping[str, int]) -> str:
        name, needed = next(iter(unmet.items()))
        length = self._length_of(name)
        if length == _NO_COLUMN:
            return f"{self._table} has no column {printable(name)}"
        return f"{self._table} holds {length:,} characters in {printable(name)}, but values have up to {needed:,}"

    # -- altering the table

    async def drop_if_unsuitable(self) -> None:
        """Drop a table that this job has created or emptied, if its first operations need other columns."""
        self.update_driver()
        if not self.needed_lengths or not await self._table.is_empty():  # ``draw`` may have written to it
            return
        try:
            with report_elapsed_time(self._notify, f"replacing {self._table}:", _SHOW_PROGRESS_AFTER_S):
                for warning in await self._catalog.drop_if_unsuitable(self._table.name):
                    self._notify(warning)
        except ClusterError as error:
            await self.refresh()
            unmet = self._unmet_needs()
            if unmet and (isinstance(error, LockWaitError) or not self._existing.is_created_by_ycsbpy):
                raise self._make_error(unmet, f"cannot be replaced: {error}") from error
            self._warn(f"{self._table} keeps its columns, because it cannot be replaced: {error}")

    async def drop_provisional_table(self) -> None:
        """Drop an empty table that this job has created, and whose columns it will never learn."""
        with suppress(ClusterError):  # the job's own error says more
            if not self.users_columns and await self._table.is_empty():
                await self._catalog.drop_if_just_created(self._table.name)

    async def record_columns(self) -> None:
        """Read the table's columns, and store which are the workload's. ``dropdata`` has deleted the earlier list."""
        await self.refresh()
        await record_fields(self._table, filter(self._has_column, self._earlier_fields))
        if self._existing.is_created_by_ycsbpy:
            await record_fields(self._table, filter(self._has_column, self._adopted_columns), "columns")

    async def alter_before_phase(self) -> None:
        """Add and widen columns before the clock starts. Raises ``UsageError`` or ``ClusterError``."""
        if not self._has_given_up:
            await self.record_columns()
            is_new = bool(self._unmet_needs()) and self.emptying is None and await self._table.is_empty()
            when = "before the clock started"
            if self._declared is None and self._is_run:
                when += "; if the class declares Fields, its load creates all columns"
            await self._alter(when, self._notify if is_new else self._warn)

    async def empty_if_postponed(self) -> None:
        """Finish ``dropdata`` on a table of the user's, now that it is known to hold the records."""
        if self.emptying is Emptying.AFTER_FIRST_OPERATIONS:
            self.emptying = Emptying.AT_ONCE
            with report_elapsed_time(self._notify, f"emptying {self._table}:", _SHOW_PROGRESS_AFTER_S):
                remarks = await self._catalog.empty(self._table.name)
            for line in (f"dropdata: emptied {self._table}", *remarks):
                self._notify(line)

    async def alter_during_phase(self) -> None:
        """Add and widen columns while the clients wait. If that fails, warn, and let their operations fail."""
        async with self._alter_lock:
            if not self.is_change_pending:
                return
            try:
                async with asyncio.timeout(_TIMEOUT_DURING_PHASE_S):
                    await self.refresh()
                    await self._alter("for a later operation, so the timing may include this", self._warn)
            except (UsageError, ClusterError) as error:
                self._give_up(str(error))
            except TimeoutError:
                self._give_up(f"{self._table} could not be altered within {_TIMEOUT_DURING_PHASE_S} s")
            self._warn(_ADVICE)

    def _give_up(self, reason: str) -> None:
        self._has_given_up = True
        self.is_change_pending = False
        self._warn(reason)

    async def _alter(self, when: str, announce: Callable[[str], None]) -> None:
        while True:
            self.check_may_alter()
            unmet = self._unmet_needs()
            await record_fields(self._table, self.needed_lengths.copy())
            if unmet:
                await self._alter_once(unmet, when, announce)
            with self._needs_lock:
                self.is_change_pending = bool(self._unmet_needs())
            if not self.is_change_pending:
                return

    async def _alter_once(self, unmet: Mapping[str, int], when: str, announce: Callable[[str], None]) -> None:
        """Add the missing columns, or else widen the short ones. A failure is harmless if another process was first."""
        self.update_driver()
        before = self._existing
        names = [name for name in unmet if self._length_of(name) == _NO_COLUMN]
        change, verb = self._catalog.add_columns, "added"
        if not names:
            names = list(unmet)
            change, verb = self._catalog.widen_columns, "widened"
        failure = ""
        try:
            with report_elapsed_time(self._notify, f"altering {self._table}:", _SHOW_PROGRESS_AFTER_S):
                await change(self._table.name, names)
        except ClusterError as error:
            failure = str(error)
        await self.refresh()
        if self._existing == before:
            raise self._make_error(unmet, f"cannot be altered: {failure or 'nothing changed'}")
        if not failure:
            announce(f"{verb} {describe_columns(names)} in {self._table} {when}")
            self._warn_if_row_was_full(names, before)

    def _warn_if_row_was_full(self, names: Sequence[str], before: TableColumns) -> None:
        """Warn if columns have lost their length limit beside provisional ones, as MySQL's do in a full row."""
        needed = {name.lower() for name in self.needed_lengths.copy()}
        unused = [name for name in field_names(self._config) if name.lower() not in needed]
        unused = [name for name in unused if before.lengths.get(name.lower(), UNLIMITED_LENGTH) != UNLIMITED_LENGTH]
        unlimited = [name for name in names if self._length_of(name) == UNLIMITED_LENGTH]
        if unused and unlimited:
            self._warn(
                f"{self._table} has a type like LONGTEXT for {describe_columns(unlimited)}, which may be slower than "
                f"VARCHAR; {format_count(len(unused), 'column')} such as {printable(unused[0])} take up room in its "
                "rows; to leave those out, declare the class's Fields, and load a new table"
            )

    def _make_error(self, unmet: Mapping[str, int], failure: str) -> ClusterError:
        advice = _ADVICE_AFTER_FAILURE if self._declared is None else "a new table gets all columns of Fields at once"
        return ClusterError(f"{self._describe_lack(unmet)}, and {failure}; {advice}")


def are_all_columns_ours(table: BenchmarkTable, columns: TableColumns) -> bool:
    """Return whether ycsbpy has created a table without listing its fields, so that all count as a workload's."""
    return columns.has_legacy_definition or (columns.is_created_by_ycsbpy and not table.metadata)
