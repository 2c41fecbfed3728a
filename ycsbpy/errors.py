"""All exceptions that ycsbpy raises, and their exit codes on the command line.

    YcsbpyError                     1   the run failed
    ├── UsageError                  2   the input was wrong; nothing was done
    │   ├── PropertyError           2   one property: its name, its value and where it was written
    │   └── NotSupportedError       2   known, but not in this version, driver or build
    ├── DriverError                 1   a driver could not be loaded or opened
    ├── RunError                    1   the run ended early, or too many operations failed
    ├── DataIntegrityError          3   data that were read differ from the data that were written
    ├── ClusterError                4   the cluster could not be started, reached or verified
    │   └── NoClusterError          4   the user names no cluster, and none runs on this machine
    ├── ObjectiveMissed             5   the run succeeded but missed an objective, such as a latency
    ├── Inconclusive                6   the runs give too little evidence for a gate
    └── Interrupted               130   Ctrl-C (128 + SIGINT); the results so far were reported

A message is one line that names the problem, its place and, if possible, a correction. Failed operations do not raise
exceptions. They return an ``Outcome`` (``ycsbpy.ops``) and are counted, and the run continues.
"""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable
    from typing import Self

__all__ = [
    "ClusterError",
    "DataIntegrityError",
    "DriverError",
    "Inconclusive",
    "Interrupted",
    "NoClusterError",
    "NotSupportedError",
    "ObjectiveMissed",
    "PropertyError",
    "RunError",
    "UsageError",
    "YcsbpyError",
    "did_you_mean",
    "of_exit_code",
]

_PREDICATE_VERBS = ("is", "has", "does", "needs", "takes", "names", "contains", "counts", "must", "cannot", "would")
"""A reason that begins with one of these continues the sentence whose subject is the setting."""


class YcsbpyError(Exception):
    """The base class of all ycsbpy errors.

    ``str(error)`` is the one-line message for the user, and ``exit_code`` is the exit status on the command line.
    """

    exit_code: int = 1


class UsageError(YcsbpyError):
    """Invalid user input, such as a bad flag, a bad file or conflicting options. Raised before any work is done."""

    exit_code = 2


class PropertyError(UsageError):
    """A property has an invalid value.

    ``name`` is the property and ``reason`` the problem. ``where`` is the place where it was set (``file:line``, ``-p``
    or a flag), or an empty string.

    The message begins with the setting as the user wrote it. A reason that begins with a verb such as "is" or "needs"
    completes that sentence: ``--threads auto needs a rate``. Any other reason follows after a colon.
    """

    def __init__(self, name: str, reason: str, where: str = "") -> None:
        self.name = name
        self.reason = reason
        self.where = where
        self._properties: tuple[str, ...] = (name,)
        """The names of the properties involved in the error. There are several if their values conflict."""
        super().__init__(_refusal_text(format_assignment(name, "", where), reason))

    def __reduce__(self) -> tuple[type[Self], tuple[str, str, str], dict[str, object]]:
        return type(self), (self.name, self.reason, self.where), {"args": self.args}

    def _headed_by(self, subject: str, value: str = "") -> Self:
        """Begin the message with ``subject``. If that shows a ``value``, the reason does not begin by repeating it."""
        reason = self.reason
        for repetition in (f'"{value}" ', f"{value} ", f"{value}: ") if value else ():
            rest = self.reason.removeprefix(repetition)
            if rest != self.reason and (_is_predicate(rest) or repetition.endswith(": ")):
                reason = rest
        self.args = (_refusal_text(subject, reason),)
        return self


def _is_predicate(reason: str) -> bool:
    return reason.partition(" ")[0] in _PREDICATE_VERBS


def _refusal_text(subject: str, reason: str) -> str:
    return f"{subject} {reason}" if _is_predicate(reason) else f"{subject}: {reason}"


def format_assignment(name: str, value: str, where: str) -> str:
    """Return a property as it was written at ``where``: ``-p name=value`` or ``name=value (file:3)``."""
    assignment = f"{name}={value}" if value else name
    if where in ("-p", "--vary"):
        return f"{where} {assignment}"
    return assignment if where in ("", "argument") else f"{assignment} ({where})"


class NotSupportedError(UsageError):
    """A known feature that this version, driver or build does not support."""


class NoScansError(NotSupportedError):
    """The workload has scans, and the database has none. A suite skips such a workload."""


class DriverError(YcsbpyError):
    """A driver could not be loaded or opened."""


class RunError(YcsbpyError):
    """The run ended early, or too many operations failed or had an unknown outcome."""


class DataIntegrityError(YcsbpyError):
    """Data read from the cluster differs from what was written to it."""

    exit_code = 3


class ClusterError(YcsbpyError):
    """A cluster could not be started, reached, scaled or verified."""

    exit_code = 4


class NoClusterError(ClusterError):
    """No cluster address was given, and no cluster is running on this machine."""


class ObjectiveMissed(YcsbpyError):  # noqa: N818  the run itself worked
    """The run missed a service-level objective."""

    exit_code = 5


class Inconclusive(YcsbpyError):  # noqa: N818  the runs themselves worked
    """The runs neither prove a regression beyond a gate's limit, nor rule it out."""

    exit_code = 6


class Interrupted(YcsbpyError):  # noqa: N818  not an error
    """The user interrupted the work. The results so far have been reported."""

    exit_code = 130


def of_exit_code(code: object, text: str, default: type[YcsbpyError] = ClusterError) -> YcsbpyError:
    """Recreate an error from another process's exit code and message. Unknown codes give a ``default`` error."""
    kinds = (UsageError, DataIntegrityError, ClusterError, Interrupted)
    return next((kind for kind in kinds if kind.exit_code == code), default)(text)


def did_you_mean(word: str, known: Iterable[str]) -> str:
    """Return a spelling suggestion for an error message: ``'; did you mean "…"?'``.

    The suggestion is the name in ``known`` that is closest to ``word``. The result is empty if no name is close, or if
    there is a tie.
    """
    import difflib

    near = difflib.get_close_matches(word, list(known), n=2, cutoff=0.6)
    similar = [difflib.SequenceMatcher(None, one, word).ratio() for one in near]
    return f'; did you mean "{near[0]}"?' if near and similar[0] not in similar[1:] else ""
