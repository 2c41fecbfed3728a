"""Runs phases on a virtual clock, with a driver whose answers come from a function, and a workload with numbers as
keys."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import TYPE_CHECKING, ClassVar, Self

from concluding import run_phase

from ycsbpy.drivers.base import Driver
from ycsbpy.ops import Operation, OpKind, Outcome, Phase, Result
from ycsbpy.workload.base import Workload

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.measure.summary import Summary
    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.testing import VirtualClock

MS = 1_000_000
SECOND = 1_000_000_000
Answer = Callable[[int], Awaitable[Result]]


class Numbered(Workload):
    """Reads records. The key is the number of the operation. ``kinds`` can select other operations."""

    def __init__(self, kinds: Callable[[int], OpKind] = lambda _: OpKind.READ) -> None:
        self.kinds = kinds
        self.ended: list[tuple[int, Outcome]] = []

    def draw(self, phase: Phase, number: int) -> Operation:
        return Operation(number, self.kinds(number), b"%d" % number, values={"field0": b"x"})

    def completed(self, phase: Phase, operation: Operation, result: Result) -> None:
        self.ended.append((operation.number, result.outcome))


class Scripted(Driver):
    """Returns the results of a function of the operation's number."""

    name: ClassVar[str] = "scripted"

    def __init__(self, answer: Answer) -> None:
        self.answer = answer

    @classmethod
    def from_config(cls, config: Config) -> Self:
        raise NotImplementedError

    async def open(self) -> None: ...

    async def close(self) -> None: ...

    async def read(self, table: str, key: bytes, fields: Sequence[str] | None) -> Result:
        return await self.answer(int(key))

    async def scan(self, table: str, start_key: bytes, count: int, fields: Sequence[str] | None) -> Result:
        return await self.answer(int(start_key))

    async def insert(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        return await self.answer(int(key))

    async def update(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        return await self.answer(int(key))

    async def delete(self, table: str, key: bytes) -> Result:
        return await self.answer(int(key))


OK = Result(Outcome.OK, row={"field0": b""})


def taking(clock: VirtualClock, ns: int) -> Answer:
    async def answer(_: int) -> Result:
        await clock.sleep_ns(ns)
        return OK

    return answer


def go(
    clock: VirtualClock, plan: PhasePlan, answer: Answer, workload: Workload | None = None, **more: object
) -> Summary:
    return clock.run(run_phase(plan, workload or Numbered(), Scripted(answer), clock, **more))  # type: ignore[arg-type]
