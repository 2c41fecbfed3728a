"""Gives an SQL table the columns that a user's ``Workload`` or a trace declares, before the job's first operation."""

from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.columns import ColumnCatalog, TableColumns, WorkloadColumns, describe_columns
from ycsbpy.drivers.rowcodec import field_names
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.measure.statement_progress import report_elapsed_time
from ycsbpy.tables.field_lists import record_fields, recorded_fields

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    from ycsbpy.config import Config
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Fields

KEY_COLUMN = "ycsb_key"
_NO_COLUMN = -1
"""The length of a missing column, which is too short even for an empty value."""
_SHOW_PROGRESS_AFTER_S = 5.0


def lengths_of(fields: Fields | None) -> dict[str, int]:
    """Return the characters that the column of each declared field must hold."""
    return {} if fields is None else dict.fromkeys(fields.names, fields.length)


class ColumnManager:
    """Tells the driver which columns make up a record, and adds or widens those that are declared."""

    def __init__(
        self,
        table: BenchmarkTable,
        catalog: ColumnCatalog,
        config: Config,
        declared: Mapping[str, int],
        *,
        is_run: bool,
        is_trace: bool = False,
    ) -> None:
        """``declared`` has the characters that each field needs. A class's declaration is its whole record, whereas a
        trace may name only some fields of the table's records."""
        _check_names_are_distinct(declared)
        self._table = table
        self._catalog = catalog
        self._ycsb_fields = field_names(config)
        self._declared = declared
        self._is_run = is_run
        self._is_trace = is_trace
        self.earlier_fields = recorded_fields(table)
        """The fields that earlier jobs have declared, as they were before ``dropdata`` deleted their list."""
        self.existing = TableColumns({})

    async def refresh(self) -> None:
        """Read the table's columns, and set up the driver for them. Nothing is written."""
        self.existing = await self._catalog.read_columns(self._table.name)
        declared, ycsb_fields = self._declared, self._ycsb_fields
        is_whole_record = bool(declared) and not self._is_trace
        has_own_names = is_whole_record or not declared.keys() <= set(ycsb_fields)
        # The other columns of a table with YCSB's may be the user's, so an insert must leave them alone.
        may_have_foreign_columns = all(map(self._has_column, ycsb_fields)) and not self.existing.has_legacy_definition
        columns = WorkloadColumns(
            fields=list(declared) if has_own_names else ycsb_fields,
            needed_lengths=declared,
            optional_fields=() if is_whole_record else (*ycsb_fields, *self.earlier_fields),
            reads_other_columns=self._is_run and not is_whole_record and not may_have_foreign_columns,
            reads_whole_rows=not is_whole_record and not self._is_trace,
            is_trace=self._is_trace,
        )
        self._catalog.expect_columns(self._table.name, columns)

    def _length_of(self, name: str) -> int:
        return self.existing.lengths.get(name.lower(), _NO_COLUMN)

    def _has_column(self, name: str) -> bool:
        return self._length_of(name) != _NO_COLUMN

    def _unmet_needs(self) -> dict[str, int]:
        if not self.existing.lengths:  # the columns are unknown, so the operations will show what fails
            return {}
        return {name: length for name, length in self._declared.items() if length > self._length_of(name)}

    def check_may_alter(self) -> None:
        """Raise ``UsageError`` if the table lacks something, and is not known to be ycsbpy's."""
        unmet = self._unmet_needs()
        if unmet and not self.existing.is_created_by_ycsbpy:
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

    async def alter(self, notify: Callable[[str], None], warn: Callable[[str], None]) -> None:
        """Add and widen the declared columns, and store their names. Raises ``UsageError`` or ``ClusterError``."""
        await self.refresh()
        self.check_may_alter()
        fields = [*filter(self._has_column, self.earlier_fields), *self._declared]
        await record_fields(self._table, (name for name in fields if name not in self._ycsb_fields))
        while unmet := self._unmet_needs():
            announce = notify if await self._table.is_empty() else warn
            with report_elapsed_time(notify, f"altering {self._table}:", _SHOW_PROGRESS_AFTER_S):
                await self._alter_once(unmet, announce)

    async def _alter_once(self, unmet: Mapping[str, int], announce: Callable[[str], None]) -> None:
        """Add the missing columns, or else widen the short ones. A failure is harmless if another process was first."""
        before = self.existing
        names = [name for name in unmet if not self._has_column(name)]
        change, verb = self._catalog.add_columns, "added"
        if not names:
            names = list(unmet)
            change, verb = self._catalog.widen_columns, "widened"
        failure = None
        try:
            await change(self._table.name, names)
        except ClusterError as error:
            failure = error
        await self.refresh()
        if self.existing == before:
            raise ClusterError(
                f"{self._describe_lack(unmet)}, and cannot be altered: {failure or 'nothing changed'}; "
                "a new table gets all declared columns at once"
            )
        if failure is None:
            announce(f"{verb} {describe_columns(names)} in {self._table} before the clock started")


def _check_names_are_distinct(names: Iterable[str]) -> None:
    seen = {KEY_COLUMN}
    for name in names:
        if name.lower() in seen:
            raise UsageError(
                f"the field {printable(name)} would share its column with another field or the key, "
                "because SQL ignores case; rename it"
            )
        seen.add(name.lower())
