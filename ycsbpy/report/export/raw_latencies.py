"""Writes one line per operation while a phase runs.

Recorders put operations into a queue of limited size (``ycsbpy._native.recording.LatencySampleQueue``). A thread takes
them from the queue, formats them natively without the GIL, and writes them. If the disk is too slow, the queue fills up
and the clients wait. No operation is lost, and the report contains the waiting time.
"""

import sys
from functools import partial
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ycsbpy._native.recording import LatencySampleQueue
from ycsbpy.errors import RunError
from ycsbpy.measure.summary import series_name
from ycsbpy.ops import KIND_NAMES, OpKind, Outcome
from ycsbpy.processes.writing_thread import WritingThread
from ycsbpy.report.export.go_ycsb_styles import go_ycsb_name
from ycsbpy.report.files import open_for_writing
from ycsbpy.report.formatting.spreadsheet import format_csv_text

if TYPE_CHECKING:
    from collections.abc import Sequence

_QUEUE_POLL_NS = 200_000_000


class RawLatencyWriter:
    """Writes a CSV line for each operation of a phase to a file, or to standard output if the path is empty.

    The first three columns are go-ycsb's: ``operation``, ``timestamp_us`` (the Unix time of sending) and ``latency_us``
    (the service time). Two more columns have the response time, if there is a target rate, and the outcome.

    ``as_go_ycsb`` reproduces go-ycsb's output exactly. It omits the two extra columns, and logs each successful
    operation a second time under the name ``TOTAL``. Whole read-modify-writes get no ``TOTAL`` line.
    """

    def __init__(self, path: str, *, as_go_ycsb: bool, names: Sequence[str] = KIND_NAMES) -> None:
        """Open the output and start the writer thread. Raises ``UsageError`` if the file cannot be written."""
        self.queue = LatencySampleQueue(
            _operation_labels(names, as_go_ycsb=as_go_ycsb), wide=not as_go_ycsb, totals=as_go_ycsb
        )
        self._path = path
        self._file: Any = getattr(sys.stdout.buffer, "raw", sys.stdout.buffer)
        if path:
            open_for_writing(path).close()
            self._file = Path(path).expanduser().open("wb", buffering=0)
        else:
            sys.stdout.flush()
        lines = iter(partial(self.queue.take_csv_lines, _QUEUE_POLL_NS), None)
        self._thread = WritingThread(chain([self.queue.csv_header.encode()], lines), self._file)

    @property
    def clients_blocked_ns(self) -> int:
        """The total time that clients were blocked because the output was too slow."""
        return self.queue.producer_wait_ns

    def abandon_blocked_writes(self) -> None:
        """Make ``close`` stop waiting for a blocked pipe."""
        self._thread.abandon_blocked_writes()

    def close(self) -> None:
        """Write the remaining lines. Raises ``RunError`` if the output is incomplete."""
        self.queue.close()
        if not self._thread.try_join():
            reason = "the program that reads them has stopped reading"
            raise RunError(f"{self._path or 'stdout'}: some lines were not written, because {reason}")
        if self._path:
            self._file.close()
        if self._thread.error is not None:
            raise RunError(f"{self._path or 'stdout'}: some lines were not written: {self._thread.error.strerror}")


def _operation_labels(kinds: Sequence[str], *, as_go_ycsb: bool) -> list[list[tuple[str, str, bool]]]:
    """Build the labels for raw latency lines, indexed by ``[operation type][outcome]``.

    Each entry has the operation's label, the outcome's label, and whether the operation counts towards ``TOTAL``.
    """
    name = _go_ycsb_csv_row_labels if as_go_ycsb else _default_csv_row_labels
    labels = ([name(kind, outcome) for outcome in Outcome] for kind in kinds)
    return [[(format_csv_text(title), ended, in_total) for title, ended, in_total in row] for row in labels]


def _default_csv_row_labels(kind: str, outcome: Outcome) -> tuple[str, str, bool]:
    return kind, outcome.name, outcome is Outcome.OK


def _go_ycsb_csv_row_labels(kind: str, outcome: Outcome) -> tuple[str, str, bool]:
    """Return (operation label, outcome label, counts towards ``TOTAL``) for a raw latency line in go-ycsb's format.

    Read-modify-writes are special in two ways:

    - Their label gets no ``_ERROR`` suffix when they fail.
    - They never count towards ``TOTAL``, because the read and the update inside them already do.
    """
    if kind == OpKind.READ_MODIFY_WRITE.name:
        return kind, outcome.name, False
    return go_ycsb_name(series_name(0, outcome, [kind])), outcome.name, outcome is Outcome.OK
