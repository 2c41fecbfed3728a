"""Problems of a run: why it failed, or why its figures may be misleading. Reports show them before the figures.

They determine the headline of the text, ``problems`` and ``warnings`` in the JSON document, and the exit code.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ycsbpy.config.masking import safe_text
from ycsbpy.errors import ClusterError, DataIntegrityError, Interrupted, ObjectiveMissed, RunError, YcsbpyError

if TYPE_CHECKING:
    from collections.abc import Iterable

__all__ = ["FEW_CLIENTS_AT_TIMES", "PYTHON_DELAYS", "TARGET_MISSED", "TOO_FEW_CLIENTS", "Problem", "worst_first"]

TARGET_MISSED = "Target missed"
"""The title of the problem of a run that fell behind its target rate."""
BUSY_MACHINE = "Busy machine"
"""The title of the finding that the machine of the client and the servers has no core left."""
TOO_FEW_CLIENTS = "Too few clients"
FEW_CLIENTS_AT_TIMES = "Few clients"
"""The titles of the advice to use more clients: for the rate itself, and for its random arrivals."""
PYTHON_DELAYS = "Delayed by Python"
"""The title of the problem of a run whose operations waited for the interpreter."""
CONNECTIONS_LOST = "Connections lost"
CONNECTIONS_RENEWED = "Connections renewed"
SERVER_LEFT_OUT = "Server left out"
"""The titles of the warnings about connections to a server."""

_ERRORS = (DataIntegrityError, Interrupted, ClusterError, RunError, ObjectiveMissed)
"""The errors that a run can end with, the worst first."""


@dataclass(frozen=True, slots=True)
class Problem:
    """One problem. ``title`` has two or three words. ``text`` is one line with the likely reason and what to do.

    ``exit_code`` is the exit code that the problem causes; 0 means that it is only a warning.
    """

    title: str
    text: str
    exit_code: int = 0

    def __post_init__(self) -> None:
        for name in ("title", "text"):  # they can quote drivers, servers and files
            object.__setattr__(self, name, safe_text(getattr(self, name)))

    def __str__(self) -> str:
        return f"{self.title}: {self.text}"

    def error(self) -> YcsbpyError | None:
        """Return the problem as an exception; ``None`` for a warning."""
        if not self.exit_code:
            return None
        return next((kind for kind in _ERRORS if kind.exit_code == self.exit_code), RunError)(str(self))


def worst_first(problems: Iterable[Problem]) -> tuple[Problem, ...]:
    """Remove duplicates, and sort by severity: warnings come last."""
    ranks = {kind.exit_code: rank for rank, kind in enumerate(_ERRORS)} | {0: len(_ERRORS)}
    failed = ranks[RunError.exit_code]
    return tuple(sorted(dict.fromkeys(problems), key=lambda problem: ranks.get(problem.exit_code, failed)))
