"""Lets the clients of a phase work only in the turns that an interleaved sweep gives them.

At the end of a turn, the clients start no more operations, and the turn lasts until all responses are in. So the sweep
can suspend this process between turns without disturbing any operation.
"""

import asyncio
from contextlib import contextmanager
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy._native.engine import TurnGate
from ycsbpy.runner.python_delays import ThreadStopwatch

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ycsbpy.clock import Clock


class TurnTimes(NamedTuple):
    """How long a turn took, from its start to each client's last response: on average, and for the last client.

    A client whose last response came before the turn's planned end counts as active until that end.
    """

    active_ns: int
    whole_ns: int


class PhaseTurns:
    """The turns of one phase. Clients pass ``gate`` with each operation, and ``stopwatch`` runs while it is open."""

    def __init__(self) -> None:
        self.gate = TurnGate()
        self.stopwatch = ThreadStopwatch()
        self.stopwatch.pause()
        self.origin_ns = 0
        """When the phase would have begun if its turns had followed each other without a gap."""
        self._earlier_turns_ns = 0
        self._phase: asyncio.Future[tuple[Clock, int]] = asyncio.get_running_loop().create_future()
        self._wake_clients: Callable[[], object] = lambda: None

    def begin_phase(self, clock: Clock, clients: int) -> None:
        """Allow the first turn, because the phase is about to start its clients."""
        self._phase.set_result((clock, clients))

    @contextmanager
    def waking(self, wake_clients: Callable[[], object]) -> Iterator[None]:
        """Call ``wake_clients`` whenever the gate opens within the ``with`` block."""
        self._wake_clients = wake_clients
        try:
            yield
        finally:
            self._wake_clients = lambda: None

    async def take_turn(self, length_ns: int) -> TurnTimes:
        """Let the clients start operations for ``length_ns``, and return when all of these have ended."""
        clock, clients = await self._phase
        self.stopwatch.resume()
        began_ns = clock.now_ns()
        self.origin_ns = began_ns - self._earlier_turns_ns
        self.gate.open(began_ns, length_ns)
        self._wake_clients()
        await clock.sleep_until_ns(began_ns + length_ns)
        self.gate.close()
        self.stopwatch.pause()
        await _until_readable(self.gate.drained_fd())
        sum_ns, max_ns = self.gate.take_overtime()
        self._earlier_turns_ns += length_ns + max_ns
        return TurnTimes(length_ns + sum_ns // clients, length_ns + max_ns)


async def _until_readable(descriptor: int) -> None:
    loop = asyncio.get_running_loop()
    is_readable = asyncio.Event()
    loop.add_reader(descriptor, is_readable.set)
    try:
        await is_readable.wait()
    finally:
        loop.remove_reader(descriptor)
