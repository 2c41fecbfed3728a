"""Gives an SQL table the columns that the operations of a user's ``Workload`` need."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Mapping
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.columns import TableColumns, WorkloadColumns
from ycsbpy.drivers.rowcodec import field_names
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.measure.statement_progress import report_elapsed_time
from ycsbpy.tables.field_lists import record_fields, recorded_fields

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.config import Config
    from ycsbpy.drivers.columns import ColumnCatalog
    from ycsbpy.ops import Operation
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Fields

__all__ = ["ColumnManager"]

_NO_COLUMN = -1
"""The length of a missing column, which is too short even for an empty value."""
# Constants, because a union would be built anew for each operation.
_VALUES_TYPES = (dict, Mapping)
_VALUE_TYPES = (bytes, bytearray)
_FIELDS_TYPES = (tuple, list, set, frozenset)
_SHOW_PROGRESS_AFTER_S = 5.0
_TIMEOUT_DURING_PHASE_S = 60
_ADVICE = 'to get all columns before the clock starts, declare them: fields = ycsbpy.Fields("a", "b", length=200)'


class ColumnManager:
    """Collects the fields of a job's operations, and adds or widens the table's columns for them.

    Client threads may call ``observe``. All other methods belong to the event loop.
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
        self._earlier_fields = recorded_fields(table)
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
        """Note the fields that an operation writes or names. The driver reports whatever is invalid in it."""
        needed = self.needed_lengths
        values = getattr(operation, "values", None)
        if values is not None and isinstance(values, _VALUES_TYPES):
            for name, value in values.items():
                if not isinstance(value, _VALUE_TYPES):
                    self.require(name, 0)
                elif len(value) > needed.get(name, _NO_COLUMN):
                    self.require(name, len(value.decode(errors="replace")))
        fields = getattr(operation, "fields", None)
        if fields is not None and isinstance(fields, _FIELDS_TYPES):
            for name in fields:
                if name not in needed and self._length_of(str(name)) == _NO_COLUMN:
                    self.require(name, 0)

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

    def _unmet_needs(self) -> dict[str, int]:
        if not self._existing.lengths:  # the columns are unknown, so the operations will show what fails
            return {}
        return {name: length for name, length in self.needed_lengths.copy().items() if length > self._length_of(name)}

    # -- without writing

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
        is_ycsb_table = not has_own_names and _NO_COLUMN not in map(self._length_of, ycsb_fields)
        columns = WorkloadColumns(
            fields=list(needed) if has_own_names else ycsb_fields,
            length=self._length_of_new_columns(max(needed.values(), default=0)),
            needed_lengths=needed,
            earlier_fields=() if has_declared_names else self._earlier_fields,
            reads_other_columns=self._is_run and not has_declared_names and not is_ycsb_table,
            may_grow=self._declared is None,
        )
        self._catalog.expect_columns(self._table.name, columns)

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
        if unmet and not self._existing.is_created_by_ycsbpy:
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

    async def alter_before_phase(self) -> None:
        """Add and widen columns before the clock starts. Raises ``UsageError`` or ``ClusterError``."""
        if not self._has_given_up:
            await self._alter("before the clock started")

    async def alter_during_phase(self) -> None:
        """Add and widen columns while the clients wait. If that fails, warn, and let their operations fail."""
        async with self._alter_lock:
            if not self.is_change_pending:
                return
            try:
                async with asyncio.timeout(_TIMEOUT_DURING_PHASE_S):
                    await self._alter("for a later operation, so the timing may include this")
            except (UsageError, ClusterError) as error:
                self._give_up(str(error))
            except TimeoutError:
                self._give_up(f"{self._table} could not be altered within {_TIMEOUT_DURING_PHASE_S} s")
            self._warn(_ADVICE)

    def _give_up(self, reason: str) -> None:
        self._has_given_up = True
        self.is_change_pending = False
        self._warn(reason)

    async def _alter(self, when: str) -> None:
        await self.refresh()
        while True:
            self.check_may_alter()
            unmet = self._unmet_needs()
            kept = [name for name in self._earlier_fields if self._length_of(name) != _NO_COLUMN]
            await record_fields(self._table, [*kept, *self.needed_lengths])  # dropdata may have emptied the metadata
            if unmet:
                await self._alter_once(unmet, when)
            with self._needs_lock:
                self.is_change_pending = bool(self._unmet_needs())
            if not self.is_change_pending:
                return

    async def _alter_once(self, unmet: Mapping[str, int], when: str) -> None:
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
            raise ClusterError(f"{self._describe_lack(unmet)}, and cannot be altered: {failure or 'nothing changed'}")
        if not failure:
            noun = "column" if len(names) == 1 else "columns"
            self._warn(f"{verb} the {noun} {printable(', '.join(names), 200)} in {self._table} {when}")
