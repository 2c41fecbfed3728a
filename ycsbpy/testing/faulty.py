"""A fault-injecting driver for tests, which delays calls, fails, loses responses and raises exceptions as scripted.

Calls are numbered from 0 in the order in which they start. The script selects what happens to each. Records are stored
in ``MemoryTables``, so a test can compare the final data with the results of the calls. Delays use the clock that is
passed in; with ``VirtualClock``, a test of hours takes milliseconds.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ycsbpy.drivers.base import Driver
from ycsbpy.drivers.memory import MemoryTables
from ycsbpy.errors import DriverError
from ycsbpy.ops import OpKind, Outcome, Result

if TYPE_CHECKING:
    from typing import Self

    from ycsbpy.clock import Clock
    from ycsbpy.config import Config

FaultInjectionScript = Mapping[int, "Step"] | Callable[[int, OpKind], "Step | None"]


@dataclass(frozen=True, slots=True)
class Step:
    """The scripted behaviour of one driver call.

    - ``delay_ns``: how long the call takes.
    - ``outcome``, ``error``: the result to return. If ``outcome`` is ``None``, the call succeeds normally.
    - ``applied``: whether a write with a scripted ``outcome`` still takes effect.
    - ``raises``: an exception to raise, which violates the driver contract.
    """

    delay_ns: int = 0
    outcome: Outcome | None = None
    error: str = "scripted"
    applied: bool = False
    raises: Exception | None = None


@dataclass(slots=True)
class Call:
    """The record of one call to a ``ScriptedDriver``.

    ``number`` is the call's sequence number, from 0. ``ended_ns`` and ``result`` are ``None`` while the call is
    running, or if it raised an exception.
    """

    number: int
    kind: OpKind
    table: str
    key: bytes
    started_ns: int
    ended_ns: int | None = None
    result: Result | None = None


class ScriptedDriver(Driver):
    """An in-memory driver that injects scripted delays and failures.

    - ``script``: gives the ``Step`` (delay and outcome) for each driver call. It is a mapping from call numbers to
      steps, or a function of the call's number and kind.
    - ``delay_ns``: the duration of calls that the script does not cover.
    - ``open_error``: an exception for ``open`` to raise.

    The attribute ``calls`` lists all calls so far, in order.
    """

    name = "scripted"

    def __init__(
        self,
        clock: Clock,
        script: FaultInjectionScript | None = None,
        *,
        delay_ns: int = 0,
        tables: MemoryTables | None = None,
        open_error: Exception | None = None,
    ) -> None:
        self.clock = clock
        self.tables = MemoryTables() if tables is None else tables
        self.calls: list[Call] = []
        self.opened = 0
        self.closed = 0
        self._script: FaultInjectionScript = {} if script is None else script
        self._plain = Step(delay_ns)
        self._open_error = open_error

    @classmethod
    def from_config(cls, config: Config) -> Self:
        raise DriverError("a scripted driver needs a script")

    async def open(self) -> None:
        self.opened += 1
        if self._open_error is not None:
            raise self._open_error

    async def close(self) -> None:
        self.closed += 1

    async def read(self, table: str, key: bytes, fields: Sequence[str] | None) -> Result:
        return await self._execute_with_injected_faults(
            OpKind.READ, table, key, lambda: self.tables.read(table, key, fields)
        )

    async def scan(self, table: str, start_key: bytes, count: int, fields: Sequence[str] | None) -> Result:
        return await self._execute_with_injected_faults(
            OpKind.SCAN, table, start_key, lambda: self.tables.scan(table, start_key, count, fields)
        )

    async def insert(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        return await self._execute_with_injected_faults(
            OpKind.INSERT, table, key, lambda: self.tables.insert(table, key, values)
        )

    async def update(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        return await self._execute_with_injected_faults(
            OpKind.UPDATE, table, key, lambda: self.tables.update(table, key, values)
        )

    async def delete(self, table: str, key: bytes) -> Result:
        return await self._execute_with_injected_faults(
            OpKind.DELETE, table, key, lambda: self.tables.delete(table, key)
        )

    async def read_modify_write(
        self, table: str, key: bytes, fields: Sequence[str] | None, values: Mapping[str, bytes]
    ) -> Result:
        """Read and update a record. An injected delay or failure applies once, to the whole operation."""

        def serve() -> Result:
            read = self.tables.read(table, key, fields)
            return (
                read
                if read.outcome is not Outcome.OK
                else self.tables.update(table, key, values)._replace(row=read.row)
            )

        return await self._execute_with_injected_faults(OpKind.READ_MODIFY_WRITE, table, key, serve)

    async def _execute_with_injected_faults(
        self, kind: OpKind, table: str, key: bytes, serve: Callable[[], Result]
    ) -> Result:
        call = Call(len(self.calls), kind, table, key, self.clock.now_ns())
        self.calls.append(call)
        step = self._scripted_behaviour_for(call)
        if step.delay_ns:
            await self.clock.sleep_until_ns(call.started_ns + step.delay_ns)
        if step.raises is not None:
            raise step.raises
        if step.outcome is None:
            call.result = serve()
        else:
            if step.applied:
                serve()
            call.result = Result(step.outcome, error=step.error if step.outcome >= Outcome.FAILED else "")
        call.ended_ns = self.clock.now_ns()
        return call.result

    def _scripted_behaviour_for(self, call: Call) -> Step:
        step = self._script(call.number, call.kind) if callable(self._script) else self._script.get(call.number)
        return self._plain if step is None else step
