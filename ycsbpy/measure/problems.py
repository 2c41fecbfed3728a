"""Problems of a run: why it failed, or why its figures may be misleading. Reports show them before the figures.

They determine the headline of the text, ``problems`` and ``warnings`` in the JSON document, and the exit code.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum, auto
from typing import TYPE_CHECKING

from ycsbpy.config.masking import safe_text
from ycsbpy.errors import ClusterError, DataIntegrityError, Interrupted, ObjectiveMissed, RunError, YcsbpyError
from ycsbpy.measure.diagnosis import EVICTIONS, RESTART

if TYPE_CHECKING:
    from collections.abc import Iterable

__all__ = ["FEW_CLIENTS_AT_TIMES", "PYTHON_DELAYS", "TARGET_MISSED", "TOO_FEW_CLIENTS", "Problem", "worst_first"]


class Kind(StrEnum):
    """The kinds of problems that code decides by. Reports store these values, so never rename one."""

    # found in the figures of a phase
    WRONG_DATA = auto()
    INTERRUPTED = auto()
    GAVE_UP = auto()
    LOAD_INCOMPLETE = auto()
    RECORDS_NOT_FOUND = auto()
    NOTHING_FOUND = auto()
    OPERATIONS_FAILED = auto()
    OUTCOME_UNKNOWN = auto()
    NO_ANSWERS = auto()
    TARGET_MISSED = auto()
    OBJECTIVE_MISSED = auto()
    SERVER_RESTARTED = auto()
    KEYS_EVICTED = auto()
    # the client
    TOO_FEW_CLIENTS = auto()
    FEW_CLIENTS = auto()
    DELAYED_BY_PYTHON = auto()
    # connections to a server
    CONNECTIONS_LOST = auto()
    CONNECTIONS_RENEWED = auto()
    SERVER_LEFT_OUT = auto()
    # several load generators
    WORKER_LOST = auto()
    SHARD_MISSING = auto()
    STARTED_LATE = auto()
    ENDED_EARLY = auto()
    NOT_TOGETHER = auto()
    # the table
    LOAD_UNFINISHED = auto()
    OTHER_KEYS = auto()
    TABLE_LOST = auto()
    CHECK_FAILED = auto()
    NOT_PROVEN = auto()
    # reports and their comparison
    GOT_SLOWER = auto()
    NOT_COMPARED = auto()
    INCONCLUSIVE = auto()
    FILE_NOT_WRITTEN = auto()
    OLD_REPORT = auto()


class Cause(StrEnum):
    """Why a phase has missed its target. Reports store these values."""

    LOAD_GENERATOR = auto()
    NO_ANSWERS = auto()
    PYTHON = auto()
    CLIENT_CPU = auto()
    SENT_LATE = auto()
    CONTENTION = auto()
    POPULAR_KEYS = auto()
    FEW_CLIENTS = auto()
    CLUSTER = auto()
    UNKNOWN = auto()


EVENT_KINDS = {RESTART: Kind.SERVER_RESTARTED, EVICTIONS: Kind.KEYS_EVICTED}
"""The rules of the diagnosis whose findings are problems too."""

_TITLES = {Kind.DELAYED_BY_PYTHON: "Delayed by Python"}
"""The titles that are not simply the name of their kind."""


def _title_of(kind: Kind) -> str:
    return _TITLES.get(kind) or kind.replace("_", " ").capitalize()


# Released names for titles.
TARGET_MISSED = _title_of(Kind.TARGET_MISSED)
TOO_FEW_CLIENTS = _title_of(Kind.TOO_FEW_CLIENTS)
FEW_CLIENTS_AT_TIMES = _title_of(Kind.FEW_CLIENTS)
PYTHON_DELAYS = _title_of(Kind.DELAYED_BY_PYTHON)

BUSY_MACHINE = "Busy machine"
"""The title of the finding that the machine of the client and the servers has no core left."""

_ERRORS = (DataIntegrityError, Interrupted, ClusterError, RunError, ObjectiveMissed)
"""The errors that a run can end with, the worst first."""


@dataclass(frozen=True, slots=True)
class Problem:
    """One problem. ``title`` has two or three words. ``text`` is one line with the likely reason and what to do.

    ``exit_code`` is the exit code that the problem causes; 0 means that it is only a warning.

    A program should decide by ``kind``, such as ``target_missed``, because titles and texts can be reworded. A missed
    target also has a ``cause``, such as ``few_clients``. Without a ``kind``, the title is turned into one.
    """

    title: str
    text: str
    exit_code: int = 0
    kind: str = ""
    cause: str = ""

    def __post_init__(self) -> None:
        for name in ("title", "text"):  # they can quote drivers, servers and files
            object.__setattr__(self, name, safe_text(getattr(self, name)))
        object.__setattr__(self, "kind", str(self.kind) or self.title.lower().replace(" ", "_"))
        object.__setattr__(self, "cause", str(self.cause))

    def __str__(self) -> str:
        return f"{self.title}: {self.text}"

    def error(self) -> YcsbpyError | None:
        """Return the problem as an exception; ``None`` for a warning."""
        if not self.exit_code:
            return None
        return next((kind for kind in _ERRORS if kind.exit_code == self.exit_code), RunError)(str(self))


def make_problem(kind: Kind, text: str, exit_code: int = 0, *, cause: Cause | None = None) -> Problem:
    """Make a problem with the title of its kind."""
    return Problem(_title_of(kind), text, exit_code, kind, cause or "")


def has_problem(problems: Iterable[Problem], kind: Kind) -> bool:
    """Whether one of the problems is of this kind."""
    return any(problem.kind == kind for problem in problems)


def worst_first(problems: Iterable[Problem]) -> tuple[Problem, ...]:
    """Remove duplicates, and sort by severity: warnings come last."""
    ranks = {kind.exit_code: rank for rank, kind in enumerate(_ERRORS)} | {0: len(_ERRORS)}
    failed = ranks[RunError.exit_code]
    return tuple(sorted(dict.fromkeys(problems), key=lambda problem: ranks.get(problem.exit_code, failed)))
