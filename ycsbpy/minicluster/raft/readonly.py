"""Reads that wait for the confirmation that their leader still leads (Raft thesis 6.4).

A read may run after a quorum has answered a heartbeat that was sent after the read arrived. Each heartbeat carries the
number of its **round**, and the response returns it. A round confirms all reads that arrived before it, so if a message
gets lost, the next heartbeat confirms them.

The number is in the ``context`` of the message, which every Raft implementation returns unchanged.
"""

from collections import deque
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ycsbpy.minicluster.raft.messages import Message

_CONTEXT_BYTES = 8


def round_context(number: int) -> bytes:
    """The ``context`` of a round's heartbeats."""
    return number.to_bytes(_CONTEXT_BYTES, "big")


def round_of(context: bytes) -> int:
    """The round of a heartbeat response; 0 if the context is not a round."""
    return int.from_bytes(context, "big") if len(context) == _CONTEXT_BYTES else 0


class ReadQueue:
    """Pending requests in order of arrival. ``early`` ones arrived before the leader committed an entry of its term."""

    __slots__ = ("_waiting", "early")

    def __init__(self) -> None:
        self.early: list[Message] = []
        self._waiting: deque[tuple[int, int, Message]] = deque()

    def __len__(self) -> int:
        return len(self.early) + len(self._waiting)

    def clear(self) -> None:
        self.early = []
        self._waiting.clear()

    def add(self, number: int, index: int, request: Message) -> None:
        """Add a request that round ``number`` or a later one confirms. ``index`` is the commit index at its arrival."""
        self._waiting.append((number, index, request))

    def confirmed_by(self, number: int) -> list[tuple[int, Message]]:
        """Remove and return the requests that round ``number`` confirms, each with its index."""
        confirmed = []
        waiting = self._waiting
        while waiting and waiting[0][0] <= number:
            _, index, request = waiting.popleft()
            confirmed.append((index, request))
        return confirmed
