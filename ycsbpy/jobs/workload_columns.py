"""The steps that a job adds if it runs a user's ``Workload`` or a trace on a database whose tables have columns."""

import re
from dataclasses import replace
from typing import TYPE_CHECKING, cast

from ycsbpy.config.user_code import location_of
from ycsbpy.drivers.columns import UNLIMITED_LENGTH
from ycsbpy.errors import UsageError
from ycsbpy.tables.columns import KEY_COLUMN, ColumnManager, lengths_of
from ycsbpy.workload.field_check import CheckedWorkload, FieldCheck, format_declaration
from ycsbpy.workload.registry import declared_fields

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ycsbpy.drivers.columns import ColumnCatalog
    from ycsbpy.jobs.job import Job, Notify
    from ycsbpy.measure.summary import Summary
    from ycsbpy.runner.common_start import PhaseStartBarrier
    from ycsbpy.runner.phase_runner import PhaseRunner, RunPhaseArguments
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Workload

_ADVICE_FOR_STREAMED_TRACE = (
    "only the beginning of the trace was read before the run; pass it through a pipe, which is read at once"
)


class JobColumns:
    """Prepares the table for the declared fields, and ends the job at an operation that needs others."""

    def __init__(self, job: Job, table: BenchmarkTable, catalog: ColumnCatalog) -> None:
        self._job = job
        self._table = table
        self._trace = job.adapter.trace
        if self._trace is None:
            self._declared = lengths_of(declared_fields(job.workload))
        else:
            self._declared = self._trace.find_field_lengths()
        self._manager = ColumnManager(
            table, catalog, job.config, self._declared, is_run=job.command == "run", is_trace=self._trace is not None
        )
        self._loaded_fields: list[str] = []
        """The fields of the records that a run finds, which its class must declare too."""

    async def open(self) -> None:
        """Read the table's columns, and raise ``UsageError`` if the job cannot get its own. Nothing is written."""
        job, manager = self._job, self._manager
        await manager.refresh()
        if job.drops_table:
            self._check_class_can_reload_table()
        elif job.may_write:
            manager.check_may_alter()
        if job.command == "run" and self._trace is None and not self._declared and not await self._table.is_empty():
            spellings = {name.lower(): name for name in manager.earlier_fields}
            self._loaded_fields = [spellings.get(name.lower(), name) for name in manager.existing.fields]

    def _check_class_can_reload_table(self) -> None:
        """Keep a class without ``fields`` from emptying a table of the user's that has other columns than YCSB's."""
        existing = self._manager.existing
        numbered = re.compile(f"{re.escape(self._job.config.text('fieldnameprefix'))}[0-9]+", re.IGNORECASE)
        if existing.belongs_to_user and not self._declared and not all(map(numbered.fullmatch, existing.fields)):
            raise UsageError(
                f"{self._table} has other columns than YCSB's, so it stays; if they are the workload's fields, "
                f"{self._advise_declaration(existing.fields, 0)}"
            )

    async def alter_table(self, start: PhaseStartBarrier | None, notify: Notify, warn: Notify) -> None:
        """Add and widen columns. The first worker goes ahead, because the others would wait in vain for its lock."""
        is_first = self._job.settings.shard.index == 0
        if is_first:
            await self._manager.alter(notify, warn)
        if start is not None:
            await start.wait_for_all_workers_ready()
        if not is_first:
            await self._manager.alter(notify, warn)

    async def surround_phase(self, run: PhaseRunner, request: RunPhaseArguments) -> Summary:
        """Run a phase, and check the fields of each operation unless all are known."""
        columns = self._manager.existing.lengths  # empty if the table is missing, or the user may not see its columns
        if not columns or (self._trace is not None and not self._trace.is_streamed):
            return await run(request)
        writable = columns
        if self._declared and self._trace is None:
            writable = {name.lower(): columns.get(name.lower(), UNLIMITED_LENGTH) for name in self._declared}
        field_check = FieldCheck(str(self._table), writable, {KEY_COLUMN, *columns}, self._advise)
        return await run(replace(request, workload=cast("Workload", CheckedWorkload(request.workload, field_check))))

    def _advise(self, used: Mapping[str, int]) -> str:
        """Return the way forward for a job whose operations have these fields, each with its longest value."""
        if self._trace is not None:
            return _ADVICE_FOR_STREAMED_TRACE
        length = max(self._declared.values(), default=0)
        longest = max(used.values())
        too_long = (size > self._manager.existing.lengths.get(name.lower(), size) for name, size in used.items())
        if longest > max(length, self._job.config.integer("fieldlength")) or any(too_long):
            length = max(length, 1 << longest.bit_length())  # with room for later values
        return self._advise_declaration([*self._declared, *self._loaded_fields, *used], length)

    def _advise_declaration(self, names: Iterable[str], length: int) -> str:
        workload = self._job.workload
        line = format_declaration(workload, names, length)
        return f"declare all its fields in {type(workload).__name__} ({location_of(type(workload))}): {line}"
