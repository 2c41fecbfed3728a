"""An example workload that models a session store: each session is written once, then read several times."""

from __future__ import annotations

from typing import TYPE_CHECKING

import ycsbpy
from ycsbpy import Operation, OpKind, Phase

if TYPE_CHECKING:
    from typing import Self

OPERATIONS_PER_SESSION = 5
"""The number of operations per session."""


class Sessions(ycsbpy.Workload):
    """A session-store workload. Usage: ``ycsbpy run memory -p workload=example-sessions``."""

    finds_all = False  # with several clients, a read can overtake the write of its session

    def __init__(self, table: str, value: bytes) -> None:
        self.table = table
        self._value = value

    @classmethod
    def from_config(cls, config: ycsbpy.Config, seed: int) -> Self:
        return cls(config.text("table"), b"x" * config.integer("fieldlength"))

    def draw(self, phase: Phase, number: int) -> Operation:
        session, step = divmod(number, OPERATIONS_PER_SESSION)
        key = b"session%012d" % session
        if step == 0 or phase == Phase.LOAD:
            return Operation(number, OpKind.INSERT, key, values={"field0": self._value})
        return Operation(number, OpKind.READ, key)
