"""Records which code each run of a sweep has executed, so that a rebuilt server or an edited plugin is noticed.

Only another content proves a change. A file that was touched, moved or deleted proves nothing. Neither does one that
the sweep's own commands may have made, because a program can contain the time of its build.
"""

import hashlib
from collections import defaultdict
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.conclusion.report import with_later_problems
from ycsbpy.config.values import printable
from ycsbpy.drivers.registry import make_database
from ycsbpy.drivers.user_drivers import IsolatedPlugin, source_files
from ycsbpy.errors import ObjectiveMissed, UsageError
from ycsbpy.measure.dataclass_json import from_json_value, to_json_value
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.report.document import read_document
from ycsbpy.wording import WarningLine

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator

    from ycsbpy.experiment.folder import SweepFolder
    from ycsbpy.experiment.plan import SweepCase
    from ycsbpy.jobs.job import Notify
    from ycsbpy.report.document import Document

_REPORT_ENTRY = "executed_files"
_DIGEST_CHARS = 16


@dataclass(frozen=True, slots=True)
class ExecutedFile:
    """A file whose code a run has executed.

    - ``name``: what identifies it in another run, wherever it lies: a server's file name, or a plugin's module.
    - ``is_made``: whether ``--before`` or ``--server`` may have made it.
    """

    name: str
    path: str
    digest: str
    is_made: bool = False
    is_of_plugin: bool = False


class ExecutedCode:
    """The files of a folder's runs. Each check raises ``UsageError`` if a variant's code is proven to have changed."""

    def __init__(self, folder: SweepFolder, notify: Notify) -> None:
        self._folder = folder
        self._options = folder.plan.options
        self._notify = notify
        self._saved: defaultdict[SweepCase, set[ExecutedFile]] = defaultdict(set)
        """The files that each variant's runs have executed."""
        self._plugin_files = {case: self._read_plugin_files(case) for case in folder.plan.cases}
        self._warnings: set[str] = set()

    def check_saved_runs(self) -> None:
        """Compare the runs that are in the folder with today's files."""
        for run in self._folder.saved_runs:
            if self._options.server or self._plugin_files[run.case]:
                with suppress(UsageError, ValueError):  # the result names an unreadable report
                    self._remember(run.case, read_document(str(self._folder.path / run.report_file_name)))
        for case, files in self._plugin_files.items():
            self.check_run(case, files)
        for path, digest in self._settled_server_files():
            if _digest(Path(path)) in ("", digest):
                continue
            if all(self._saved[case] for case in self._folder.plan.cases):
                raise self._changed_error(path)
            # The sweep's commands may have built it for a variant that has no run yet.
            self._notify(WarningLine(f"{printable(path)} has changed; if you have rebuilt it, write another --out"))

    def check_plugins_before_run(self, case: SweepCase) -> None:
        """Read the files of a run's plugins, which workers import anew, and compare them with the saved runs."""
        files = self._read_plugin_files(case)
        if self._runs_in_workers(case):
            self._plugin_files[case] = files
            self.check_run(case, files)
            return
        for path in {file.path for file in set(files) - set(self._plugin_files[case])} - self._warnings:
            self._warnings.add(path)
            self._notify(WarningLine(f"{printable(path)} has changed, but the runs keep the code that was imported"))

    def check_run(self, case: SweepCase, files: Collection[ExecutedFile]) -> None:
        """Compare the files of a run that is about to be made with those of its variant's saved runs."""
        made = {file.name for each in (files, *self._saved.values()) for file in each if file.is_made}
        for file in files:
            now = {other.digest for other in files if other.name == file.name}
            digest = _settled_digest([other for other in self._saved[case] if other.name == file.name])
            if digest and digest not in now and file.name not in made:
                raise self._changed_error(file.path)

    def record(self, case: SweepCase, document: Document) -> Document:
        """Add the plugins' files to the report of a new run, warn of those that were made anew, and remember all."""
        document = with_executed_files(document, self._plugin_files[case])
        for file in _executed_files(document):
            if any(other.path == file.path and other.digest != file.digest for other in self._saved[case]):
                text = f"{printable(file.path)} was made anew with other bytes, so the runs may be of several builds"
                document = with_later_problems(document, make_problem(ProblemKind.UNEQUAL_RUNS, text))
                break
        self._remember(case, document)
        return document

    def _remember(self, case: SweepCase, document: Document) -> None:
        if document.exit_code in (0, ObjectiveMissed.exit_code):  # the user may well mend what has failed
            self._saved[case].update(_executed_files(document))

    def _settled_server_files(self) -> Iterator[tuple[str, str]]:
        """Yield each path at which all saved runs have found the same content, with its digest."""
        by_path: defaultdict[str, list[ExecutedFile]] = defaultdict(list)
        for file in set[ExecutedFile]().union(*self._saved.values()):
            if not file.is_of_plugin:
                by_path[file.path].append(file)
        for path, files in by_path.items():
            if digest := _settled_digest(files):
                yield path, digest

    def _runs_in_workers(self, case: SweepCase) -> bool:
        return self._options.has_workers or isinstance(case.database, IsolatedPlugin)

    def _read_plugin_files(self, case: SweepCase) -> list[ExecutedFile]:
        if isinstance(case.database, IsolatedPlugin):
            paths = case.database.files
        else:
            paths = source_files(make_database(case.database, case.config).choice.driver_class)
        is_made = bool(self._options.before) and self._runs_in_workers(case)
        return [
            ExecutedFile(f"module {module}", path, digest, is_made, is_of_plugin=True)
            for module, path in (paths | source_files(type(case.job.workload))).items()
            if (digest := _digest(Path(path)))
        ]

    def _changed_error(self, path: str) -> UsageError:
        folder = printable(str(self._folder.path))
        return UsageError(
            f"{folder}: has results of another build ({printable(path)} has changed); write another --out"
        )


def describe_server_files(paths: Iterable[Path], made_since_ns: int) -> list[ExecutedFile]:
    """Read the files that a server executes. One whose ``st_ctime_ns`` is ``made_since_ns`` or later counts as made."""
    files = []
    for path in sorted(paths):
        with suppress(OSError):
            links = (link.lstat() for link in (path, *path.parents) if link.is_symlink())
            is_made = any(status.st_ctime_ns >= made_since_ns for status in (path.stat(), *links))
            if digest := _digest(path):
                files.append(ExecutedFile(path.name, str(path), digest, is_made))
    return files


def with_executed_files(document: Document, files: Iterable[ExecutedFile]) -> Document:
    """Return a report that also lists these files."""
    entries = [*document.environment.get(_REPORT_ENTRY, []), *map(to_json_value, files)]
    return replace(document, environment={**document.environment, _REPORT_ENTRY: entries}) if entries else document


def _executed_files(document: Document) -> tuple[ExecutedFile, ...]:
    files: tuple[ExecutedFile, ...] = from_json_value(
        tuple[ExecutedFile, ...], document.environment.get(_REPORT_ENTRY, [])
    )
    return files


def _settled_digest(files: Collection[ExecutedFile]) -> str:
    """Return the content on which these files agree; empty if there is none, or if the sweep has made one of them."""
    digests = {file.digest for file in files}
    return digests.pop() if len(digests) == 1 and not any(file.is_made for file in files) else ""


def _digest(path: Path) -> str:
    """Return a digest of a file's content; empty if it cannot be read."""
    with suppress(OSError, ValueError):
        if path.is_file():
            status = path.stat()
            return _read_digest(path, (status.st_dev, status.st_ino, status.st_size, status.st_ctime_ns))
    return ""


@lru_cache(maxsize=1024)
def _read_digest(path: Path, _version: object) -> str:
    """Read each version of a file only once, because a server's program can have a gigabyte."""
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()[:_DIGEST_CHARS]
