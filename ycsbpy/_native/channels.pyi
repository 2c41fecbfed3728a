"""Connections of the engine that carry users' own statements and commands, on the event loop that has made them."""

from collections.abc import Callable, Generator, Sequence
from typing import Any, Self, final

from ycsbpy._native.engine import Link

class Statement:
    """Counts how often a statement or command was sent, and the time until its answer."""

    count: int
    failed: int
    sum_ns: int
    max_ns: int
    def note(self, ns: int, has_failed: bool) -> None: ...

class Channel:
    """A connection after its login. It is closed if a reply is late or not understood."""

    @property
    def server(self) -> str:
        """For messages, such as ``mysql at 127.0.0.1:3306``."""

    @property
    def is_open(self) -> bool: ...
    def close(self) -> None:
        """Close it at once. Its calls fail."""

class Rows(list[tuple[Any, ...]]):
    """The rows of a statement. ``changed`` counts those that it has inserted, updated or deleted."""

    changed: int
    _bytes_written: int

@final
class Guard:
    """Belongs to the statements of one transaction. After a ``failure``, none of them is sent any more: the server may
    have ended the transaction, and each would commit by itself."""

    failure: BaseException | None
    @property
    def statement(self) -> SqlStatement:
        """The one that has failed."""

@final
class SqlStatement:
    """``id`` is the same for the same text, or 0 for a statement that is never prepared. ``order`` has the index of the
    value for each parameter. ``returns_changed`` says that the rows of its result are those that it has changed.
    ``plain_value`` converts a value of a rare type, or raises ``TypeError``."""

    def __new__(
        cls,
        *,
        text: bytes,
        id: int,  # noqa: A002
        effect: int,
        order: Sequence[int],
        returns_changed: bool,
        plain_value: Callable[[object], object],
        counts: Statement,
    ) -> Self: ...
    def request(self, values: Sequence[object], seconds: float, guard: Guard | None) -> Request:
        """A call that is not sent yet. Raises ``TypeError`` for wrong values."""

@final
class Request:
    def __await__(self) -> Generator[Any, None, Rows]: ...
    def fail(self, error: BaseException) -> None:
        """End a call that was not sent."""

@final
class SqlChannel(Channel):
    """Sends one statement at a time, in the order of ``submit``. ``errors`` makes the exceptions; see
    ``drivers/servers/sql/channels.py``."""

    has_committed: bool
    """Set when a statement may have changed something for good."""

    def __init__(
        self,
        link: Link,
        fd: int,
        server: str,
        *,
        codec: str,
        login: Sequence[object],
        most_prepared: int,
        most_bytes: int,
        errors: Any,
    ) -> None: ...
    @property
    def is_busy(self) -> bool: ...
    @property
    def is_in_transaction(self) -> bool: ...
    def submit(self, request: Request) -> None: ...
    def leave(self) -> None:
        """Say goodbye, and close."""
