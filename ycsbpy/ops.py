"""The types that all layers share: operations, their outcomes, and the phases of a job.

A write whose response was lost has the outcome ``UNKNOWN``. The database may or may not have applied it, so it counts
as neither a success nor a failure.
"""

import enum
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from ycsbpy._native.workload import PHASE_LOAD, PHASE_RUN, PHASE_WARMUP, Operation

__all__ = ["KIND_NAMES", "READING_KINDS", "TOTAL", "OpKind", "Operation", "Outcome", "Phase", "Result", "Row"]

Row = Mapping[str, bytes]
"""A record: field name → value, in field order."""

TOTAL = "TOTAL"
"""The name under which the results of all operation kinds are added up."""


class OpKind(enum.IntEnum):
    """The type of a YCSB operation, such as a read or an update.

    The numbers of ``READ`` to ``DELETE`` must match the C++ enum in ``ext/common/generators/operation.hpp``. A
    ``BATCH_`` operation handles several records in one call, and is named as in go-ycsb.
    """

    READ = 0
    UPDATE = 1
    INSERT = 2
    SCAN = 3
    READ_MODIFY_WRITE = 4
    DELETE = 5
    BATCH_READ = 6
    BATCH_UPDATE = 7
    BATCH_INSERT = 8
    BATCH_READ_MODIFY_WRITE = 9
    BATCH_DELETE = 10

    @property
    def batch(self) -> OpKind:
        """The batched variant of this operation type, such as ``BATCH_READ`` for ``READ``. Raises ``KeyError`` for a
        scan."""
        return OpKind[f"BATCH_{self.name}"]


KIND_NAMES = tuple(kind.name for kind in OpKind)
"""The names of the built-in operation types, indexed by ``OpKind`` value. Custom operations get higher numbers."""
READING_KINDS = frozenset({OpKind.READ.name, OpKind.SCAN.name, OpKind.BATCH_READ.name})
"""The names of the read-only operation kinds."""


class Outcome(enum.IntEnum):
    """The outcome of an operation. The values match ``ext/common/recording/recorder.hpp``."""

    OK = 0
    NOT_FOUND = 1  # the record does not exist; this is not a failure
    FAILED = 2  # the database certainly did not apply it, or a read got no response
    UNKNOWN = 3  # a write whose response was lost, and which may have been applied


class Result(NamedTuple):
    """The result of a driver call.

    A successful read sets ``row``, and a successful scan sets ``rows``. ``keys`` optionally holds the keys of ``rows``;
    workloads do not use it. If the outcome is ``FAILED`` or ``UNKNOWN``, ``error`` is a short, stable error name
    (``server_is_busy``, ``timeout``, …), and ``detail`` is the error message.
    """

    outcome: Outcome
    row: Row | None = None
    rows: Sequence[Row] | None = None
    error: str = ""
    detail: str = ""
    keys: Sequence[bytes] | None = None


_EXCEPTION_ERROR_PREFIX = "raised_"


def error_name_for_exception(class_name: str) -> str:
    """Return the ``Result.error`` for a Python exception of this class, such as ``raised_KeyError``."""
    return _EXCEPTION_ERROR_PREFIX + class_name


def is_error_from_python_exception(name: str) -> bool:
    """Return whether an operation's error name, such as ``raised_KeyError``, was produced by a Python exception."""
    return name.startswith(_EXCEPTION_ERROR_PREFIX)


class Phase(enum.IntEnum):
    """A phase of a job: the load inserts the records, the run is measured, and the warm-up is an unmeasured run.

    Each phase has its own stream of random numbers, so a warm-up does not change the operations of the run. See section
    1 of ``ext/common/generators/drawing.md``.
    """

    LOAD = PHASE_LOAD
    RUN = PHASE_RUN
    WARMUP = PHASE_WARMUP
