"""What a database supplies so that the native engine can run its phases. ``runner/engine.py`` uses it."""

from __future__ import annotations

from abc import ABC, abstractmethod
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from ycsbpy.errors import NotSupportedError

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ycsbpy._native.engine import OperationQueue, PhaseEngine
    from ycsbpy._native.workload import OperationSource
    from ycsbpy.measure.call_counts import CallCounts
    from ycsbpy.ops import Operation, Phase, Result

    SqlCall = tuple[str | int, ...]
    """The arguments of ``db.sql``: a statement, and then its parameters in the order of their placeholders."""

__all__ = ["NativeEngine", "NativePath", "NativeWork", "NeedsPythonError", "RecordForm", "SingleStatements"]


class NeedsPythonError(NotSupportedError):
    """The engine cannot connect, but the driver can. The text says why, like an ``obstacle``. The ``remedy`` lets
    the engine connect."""

    def __init__(self, text: str, remedy: str = "") -> None:
        super().__init__(text)
        self.remedy = remedy


@dataclass(frozen=True, slots=True)
class NativeWork:
    """What the engine would have to do. ``operations`` are names such as ``READ``, also for batches."""

    operations: frozenset[str]
    batch: int = 1
    is_strict: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class RecordForm:
    """What the engine can send of the operations that Python draws, within the driver's ``DataLimits``."""

    fields: Sequence[str]
    """The configured ones."""
    is_plain_name: Callable[[str], object] = lambda _: True
    """Whether the engine can send a field with this other name, which is printable."""
    names_in_values: bool = False
    """Whether a record is one of TiKV's rows, in which other fields are stored with their names."""
    text_values: bool = False
    """Whether values must be UTF-8 without NUL."""
    batch_obstacle: Callable[[Sequence[Operation]], str] = lambda _: ""
    """Why the engine cannot send a batch, as words that follow "operation 7"; an empty string if it can."""
    are_statements: bool = False
    """Whether Python draws an ``SqlCall`` instead of each ``Operation``."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SingleStatements:
    """The only operation of a scenario's run, if it is one SQL statement that the engine can send."""

    name: str
    kind: int
    draw: Callable[[Phase, int], SqlCall]
    place: str
    """The line that sends the statement, such as ``oltp.py:12``."""
    events_without_rows: Mapping[str, int]
    """What the operation counts with ``db.count`` if the statement finds no row."""
    failure_without_rows: Result | None
    max_retries: int
    """After conflicts."""


class NativeEngine(ABC):
    """An engine for one database, with the helpers that answer its questions."""

    engine: PhaseEngine

    @abstractmethod
    def connect(self, seconds: float) -> None:
        """Learn where the servers are, and wait up to ``seconds`` for connections to them. This blocks, and is called
        before the time of the phase starts. Raises ``ClusterError`` and ``NeedsPythonError``."""

    @abstractmethod
    def start(self) -> None:
        """Answer questions until the engine stops. This is called after the engine has started."""

    @abstractmethod
    def cancel(self) -> None:
        """End the helpers' calls, also those of ``connect``, without waiting. Any thread may call this at any time."""

    @abstractmethod
    def close(self) -> None:
        """Wait until the helpers have ended. The engine has stopped."""


class NativePath(ABC):
    """The way of one driver into the engine."""

    @abstractmethod
    def obstacle(self, work: NativeWork) -> str:
        """Why the engine cannot do this work with the driver's settings; an empty string if it can. The driver need not
        be open."""

    @abstractmethod
    def record_form(self) -> RecordForm:
        """How the engine writes the operations of a ``Workload`` class or a trace."""

    @abstractmethod
    def phase_engine(
        self, source: OperationSource | OperationQueue, table: str, threads: int = 0, **plan: Any
    ) -> NativeEngine:
        """Create an engine that runs one phase. With no ``threads``, the path chooses their number. ``plan`` has the
        arguments of ``PhaseEngine``, and ``strict`` and ``repeats_writes`` of ``Engine``. The driver is open."""

    def for_statements(self, work: SingleStatements) -> NativePath:
        """The path that sends a scenario's statements instead of records. Only SQL servers have one."""
        raise NotImplementedError

    def call_counts(self) -> Mapping[str, CallCounts]:
        """The counts of a scenario's statements that the engine has sent so far, by the name of their operation."""
        return {}

    def is_mistake(self, error: str) -> bool:
        """Whether an error that the engine has counted is a programming error of the scenario."""
        return False

    def call_engine(self, table: str, clients: int) -> NativeEngine | None:
        """Create an engine for clients that run in Python, if the driver sends their calls through one."""
        return None

    async def serve(self, engine: NativeEngine) -> None:
        """Let a connected ``call_engine`` serve the driver's calls from now on."""
        raise NotImplementedError

    def answers_waited_ns(self) -> int:
        """How long the answers to such calls have waited for Python's thread so far."""
        return 0
