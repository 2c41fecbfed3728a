"""Journals a running job's results on disk, and recovers a report from the journal after ``kill -9``.

A journal is a folder with two files:

- ``document``: the report so far, without its time series. Each save replaces this file atomically.
- ``windows``: the time series, with a line appended for each time window. The running process locks this file.

The journal for ``run.json`` is ``run.json.unfinished-…`` in the same folder. The user's state folder is used instead if
the job writes no report, or if the report's disk is full.
"""

from __future__ import annotations

import fcntl
import glob
import hashlib
import os
import shutil
import tempfile
import weakref
from contextlib import suppress
from dataclasses import replace
from itertools import chain, count
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.config.input_files import MIB, numbered_lines, parse_json
from ycsbpy.config.user_folders import state_folder
from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError
from ycsbpy.measure.dataclass_json import from_json_value
from ycsbpy.measure.windows import Window, WindowLog, window_json_lines
from ycsbpy.report.document import read_document, write_document
from ycsbpy.report.files import write_or_save_elsewhere
from ycsbpy.wording import format_command, format_seconds, format_truncated_list

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ycsbpy.report.document import Document

_JOURNAL_NAME_INFIX = ".unfinished-"


class ReportAutosaveFolder:
    """A folder in which a running job regularly saves its results, so that they survive a crash.

    The folder's path is ``prefix`` plus a random suffix. Raises ``OSError`` if it cannot be created.
    """

    def __init__(self, prefix: Path) -> None:
        prefix.parent.mkdir(0o700, parents=True, exist_ok=True)
        self._folder = Path(tempfile.mkdtemp(prefix=prefix.name, dir=prefix.parent))
        self._saved_bytes = 0
        lock = self._fd = os.open(self._folder / "windows", os.O_RDWR | os.O_CREAT, 0o600)
        self._unlock = weakref.finalize(self, os.close, lock)
        with suppress(OSError):  # some file systems have no locks
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)

    def save(self, document: Document, windows: Sequence[Window]) -> None:
        """Save the results so far: replace the saved report, and append ``windows`` to the saved time series.

        Raises ``OSError`` or ``RunError``, after which this method must not be called again.
        """
        with (self._folder / "windows").open("a", encoding="utf-8") as file:
            file.writelines(f"{text}\n" for text in window_json_lines(windows))
            file.flush()
            os.fsync(file.fileno())
        self.save_report(document)
        self._saved_bytes = os.fstat(self._fd).st_size

    def copy_time_series_from(self, earlier: ReportAutosaveFolder) -> None:
        """Copy the saved per-second metrics from ``earlier``, a folder that can no longer be written to.

        The data is read through an open file descriptor, so this works even if that folder was deleted.
        """
        with (self._folder / "windows").open("ab") as file:
            for offset in range(0, earlier._saved_bytes, MIB):
                file.write(os.pread(earlier._fd, min(MIB, earlier._saved_bytes - offset), offset))

    def save_report(self, document: Document) -> None:
        """Overwrite the copy of the report that is kept for crash recovery. Raises ``RunError``.

        The report of a finished run must include its time series. A partial report need not, because it is completed
        from a separate file during recovery.
        """
        write_document(document, str(self._folder / "document"))

    def remove(self) -> None:
        """Unlock and delete the journal's folder."""
        self._unlock()
        shutil.rmtree(self._folder, ignore_errors=True)


def report_autosave_path_prefixes(report: str) -> list[Path]:
    """Return the locations where a run can save its partial results, as path prefixes, the preferred one first.

    ``report`` is the path of the run's report, or empty if the run writes none.
    """
    spare = state_folder() / "unfinished"
    if not report:
        return [spare / f"run{_JOURNAL_NAME_INFIX}"]
    path = Path(os.path.realpath(os.path.expanduser(report)))  # noqa: PTH111  it raises nothing
    return [
        path.parent / f"{path.name}{_JOURNAL_NAME_INFIX}",
        spare / f"{hashlib.sha256(bytes(path)).hexdigest()[:16]}{_JOURNAL_NAME_INFIX}",
    ]


def recover_report(name: str, notify: Callable[[str], None]) -> str:
    """Recover a killed run's report if there is one, and return the path that ``ycsbpy report`` should read.

    ``name`` selects the run in one of three ways:

    - The path of the report that the run should have written.
    - The path of the journal folder in which the run saved its partial results.
    - An empty string, for the latest killed run that was given no report path.

    Raises ``YcsbpyError``.
    """
    path = Path(name)
    if _JOURNAL_NAME_INFIX in path.name and os.path.isdir(path):  # noqa: PTH112  it raises nothing
        report_name, _, _ = path.name.rpartition(_JOURNAL_NAME_INFIX)
        folders, path = [path], path.with_name(report_name or "run")
    else:
        folders = [
            one for destination in report_autosave_path_prefixes(name) for one in _folders_beginning_with(destination)
        ]
    folders = sorted(
        (one for one in folders if _mtime_ns(one / "document")), key=lambda one: _mtime_ns(one / "document")
    )
    killed = [folder for folder in folders if not _is_locked_by_running_job(folder)]
    if not killed:
        if folders and not os.path.isfile(name):  # noqa: PTH113
            raise UsageError(f"{name or 'report'}: the run has not ended yet")
        if not name:
            raise UsageError("name the JSON report that --json has written; there is no killed run to recover")
        return name
    folder = killed[-1]
    if Path(name).is_file() and _mtime_ns(path) > _mtime_ns(folder / "document"):
        notify(f"an earlier run was killed; to recover it: {format_command('ycsbpy', 'report', folder)}")
        return name
    document, target = _read_saved_run(folder), str(_unused_report_path(path if name else Path("run.json")))
    write_or_save_elsewhere(target, lambda destination: write_document(document, destination))
    shutil.rmtree(folder, ignore_errors=True)
    earlier = f"; {name} is of an earlier run" if target != str(path) and Path(name).is_file() else ""
    phase = document.phases[-1]
    if phase.stopped_by == "kill":
        notify(f"incomplete: recovered {format_seconds(phase.seconds)} of a killed run as {target}{earlier}")
    else:
        notify(f"recovered the result of a {document.command} whose output was lost as {target}{earlier}")
    return target


def describe_unfinished_runs(folder: str | Path) -> str:
    """Say which runs have left their saved results in a folder instead of a report; empty if none has."""
    journals = sorted(path.parent for path in Path(folder).glob(f"*.json*{_JOURNAL_NAME_INFIX}*/document"))
    if not journals:
        return ""
    names = format_truncated_list(printable(str(journal)) for journal in journals)
    command = format_command("ycsbpy", "report", journals[0])
    return f"{names}: a run was killed, or has not ended yet; to recover its report: {command}"


def _folders_beginning_with(prefix: Path) -> list[Path]:
    with suppress(OSError):
        return list(prefix.parent.glob(f"{glob.escape(prefix.name)}*"))
    return []


def _mtime_ns(path: Path) -> int:
    with suppress(OSError):
        return path.stat().st_mtime_ns
    return 0


def _is_locked_by_running_job(folder: Path) -> bool:
    try:
        with (folder / "windows").open("rb") as file:
            fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except OSError as error:
        return isinstance(error, BlockingIOError)
    return False


def _unused_report_path(path: Path) -> Path:
    """Return a name for a recovered report, such that neither its JSON nor its HTML file exists yet."""
    endings = chain(["", ".recovered"], (f".recovered{number}" for number in count(2)))
    names = (path.with_name(f"{path.stem}{ending}.json") for ending in endings)
    return next(name for name in names if not name.exists() and not name.with_suffix(".html").exists())


def _read_saved_run(folder: Path) -> Document:
    document = read_document(str(folder / "document"))
    if len(document.phases) != 1:
        raise UsageError(f"{folder}: is not the folder of an unfinished run")
    phase = document.phases[0]
    if phase.stopped_by != "kill":
        return document

    def windows() -> Iterator[Window]:
        with suppress(ValueError, UsageError):  # the last line can be cut short
            for _, line in numbered_lines(folder / "windows", 16 * MIB):
                if (window := from_json_value(Window, parse_json(line))).end_ns <= phase.elapsed_ns:
                    yield window

    return replace(document, phases=(replace(phase, windows=WindowLog(windows())),))
