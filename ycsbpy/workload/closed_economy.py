"""The closed economy of YCSB+T (Dey et al. 2014): accounts, and transfers that must not change the total.

A load gives each account the same balance. A run reads single accounts, and transfers random amounts between two of
them (``readmodifywriteproportion``). If two transfers overlap and one overwrites the balance that the other has
written, money is lost or created. Isolated transactions prevent this. ``ycsbpy verify economy`` counts the money.
"""

from __future__ import annotations

import random
from typing import TYPE_CHECKING

from ycsbpy.config.settings import PROPORTION_PROPERTIES
from ycsbpy.drivers.base import Driver
from ycsbpy.errors import NotSupportedError, PropertyError, UsageError
from ycsbpy.ops import Operation, OpKind, Phase
from ycsbpy.workload.core import CoreWorkload, enabled_operation_names, initial_record_range

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Mapping, Sequence

    from ycsbpy._native.workload import OperationSource
    from ycsbpy.config.settings import WorkloadSettings
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.ops import Result, Row

INITIAL_BALANCE = 1000
"""The initial balance of each account."""

_MAX_TRANSFER_AMOUNT = 100
"""The largest amount of a transfer."""


class BankTransferWorkload(CoreWorkload):
    """The bank transfer workload of YCSB+T. Accounts are chosen like the core workload's records, and the first field
    holds the balance."""

    batches = False
    finds_all = True

    def __init__(self, settings: WorkloadSettings, seed: int, *, _source: OperationSource | None = None) -> None:
        others = (OpKind.UPDATE, OpKind.INSERT, OpKind.DELETE)
        if name := next((PROPORTION_PROPERTIES[kind] for kind in others if settings.proportions[kind]), ""):
            raise UsageError(f"{name}: closedeconomy has only reads, scans and transfers; set this proportion to 0")
        if settings.dataintegrity:
            raise UsageError("dataintegrity: closedeconomy has its own check, which verify data runs; leave it out")
        if settings.recordcount < 2:
            raise PropertyError("recordcount", "there must be at least 2 accounts", "closedeconomy")
        super().__init__(settings, seed, _source=_source)

    def draw(self, phase: Phase, number: int) -> Operation:
        """Generate an operation. While loading, it inserts an account with the initial balance."""
        operation = super().draw(phase, number)
        if phase != Phase.LOAD:
            return operation
        values = {self.settings.fieldnames[0]: b"%d" % INITIAL_BALANCE}
        return Operation(
            operation.number, operation.kind, operation.key, key_number=operation.key_number, values=values
        )

    def operation_names(self, phase: Phase) -> Sequence[str]:
        return enabled_operation_names(self, phase)

    def own_calls(self, driver: DriverBase, phase: Phase) -> Mapping[int, Callable[[Operation], Awaitable[Result]]]:
        """Return a handler that executes each read-modify-write as a transfer between two accounts."""
        if not isinstance(driver, Driver):
            raise NotSupportedError(
                f"closedeconomy: {driver.name} cannot change two records together; choose another workload or database"
            )
        return {OpKind.READ_MODIFY_WRITE: lambda operation: driver.change(self.table, *self.plan_transfer(operation))}

    def plan_transfer(self, operation: Operation) -> tuple[Sequence[bytes], Callable[[Sequence[Row]], Sequence[Row]]]:
        """Return the two account keys of a transfer, and a function that maps their old rows to the new ones.

        The first account pays, up to its balance.
        """
        rng = random.Random(self.seed + operation.number)  # noqa: S311  not for secrets
        accounts = initial_record_range(self) if self.settings.insertcount > 1 else range(self.settings.recordcount)
        other = rng.choice(accounts[:-1])
        amount = rng.randint(1, _MAX_TRANSFER_AMOUNT)
        field = self.settings.fieldnames[0]

        def apply_transfer(rows: Sequence[Row]) -> Sequence[Row]:
            giver, taker = map(balance_of, rows)
            paid = min(giver, amount)
            return [{field: b"%d" % (giver - paid)}, {field: b"%d" % (taker + paid)}]

        return [operation.key, self.key(other + (other >= operation.key_number))], apply_transfer


def balance_of(row: Row) -> int:
    """Return an account's balance. Raises ``ValueError`` if the row has none."""
    text = next(iter(row.values()), b"")
    if not text.isdigit():
        raise ValueError("a record has no balance; load the table with -P closedeconomy")
    return int(text)
