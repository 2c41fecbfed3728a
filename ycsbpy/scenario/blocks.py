"""Loads the tables of a scenario's schema in blocks of ``batch.size`` records. Each block is one operation.

On an SQL server a block is also one transaction, which merges its inserts and adds itself to the log of the load. So
``--resume`` writes no record twice, whatever keys the tables have.
"""
# ruff: noqa: SLF001  these parts of Db are hidden from users

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Protocol, runtime_checkable

from ycsbpy._native.workload import DrawSource
from ycsbpy.ops import Phase
from ycsbpy.scenario.db import check_calls
from ycsbpy.scenario.steps import Performer

if TYPE_CHECKING:
    from ycsbpy._native.workload import Draw
    from ycsbpy.drivers.own_tables import LoadLog
    from ycsbpy.scenario.db import Db, Table
    from ycsbpy.scenario.definition import Function, Step

__all__ = ["Blocks", "block_size"]

_MOST_RECORDS = 1000
_FEWEST_BLOCKS = 256


def block_size(recordcount: int) -> int:
    """The default number of records in a block. A load of few records gets small blocks, because its records may be
    large, such as whole warehouses, and all clients need work."""
    return max(1, min(_MOST_RECORDS, recordcount // _FEWEST_BLOCKS))


@runtime_checkable
class _MergingSession(Protocol):
    """A session that merges inserts without a transaction, as that of MongoDB does."""

    def merge_inserts(self) -> None: ...

    async def send_merged(self) -> None: ...


def _with_merged_inserts(load_block: Function) -> Function:
    """Let a session that can do so merge the inserts of the block."""

    async def with_merged_inserts(db: Db, draw: Draw) -> None:
        if not isinstance(session := db._calls, _MergingSession):
            await load_block(db, draw)
            return
        session.merge_inserts()
        await load_block(db, draw)
        await db._with_reply(session.send_merged())

    return with_merged_inserts


@dataclass(slots=True)
class Blocks:
    """The blocks of a load. The operation with the number ``records.start + N`` loads the block N."""

    records: range
    size: int
    seed: int
    log: LoadLog | None = None

    def performer(self, step: Step, function: Function, table: Table) -> Performer:
        """Return what loads one block in each operation. ``function`` is that of the load step, with its parameters."""
        source = DrawSource(self.seed, Phase.LOAD)

        async def in_one_transaction(db: Db, draw: Draw) -> None:
            transaction = db._calls
            try:
                for records in self._missing_parts(db, draw.number):
                    if self.log is not None:
                        transaction.sql(*self.log.entry_for(records)).close()
                        transaction.end_record()
                    for number in records:
                        await function(db, source.draw(number))
                        check_calls(db)
                        transaction.end_record()
                await db._with_reply(transaction.send_rest())
            except Exception as error:
                transaction.name_caller(db._failure or error)
                raise

        async def one_by_one(db: Db, draw: Draw) -> None:
            is_transaction = bool(step.transaction) and not table.is_raw
            for number in self._block(draw.number):
                if is_transaction:
                    await db._combined(db._committed(with_new_draw, (number,), table.mode(step.transaction)), 1)
                else:
                    await with_new_draw(db, number)
                check_calls(db)

        async def with_new_draw(db: Db, number: int) -> None:
            await function(db, source.draw(number))

        if not (table.has_sessions and table.access.merges_inserts):
            return Performer(
                replace(step, transaction=False), _with_merged_inserts(one_by_one), table, self.seed, Phase.LOAD
            )
        step = replace(step, transaction=step.transaction or True)
        return Performer(step, in_one_transaction, table, self.seed, Phase.LOAD, is_block=True)

    def _block(self, operation: int) -> range:
        first = (operation - self.records.start) * self.size
        return self.records[first : first + self.size]

    def _missing_parts(self, db: Db, operation: int) -> list[range]:
        """The parts of a block that no earlier load has committed."""
        block = self._block(operation)
        missing = [block] if self.log is None else self.log.missing(block)
        if skipped := len(block) - sum(map(len, missing)):
            db.count("records that were there already", skipped)
        return missing
