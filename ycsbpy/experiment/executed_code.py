"""Records which code each run of a sweep has executed, so that a rebuilt server or an edited plugin is noticed.

Only another content proves a change. A file that was touched, moved or deleted proves nothing.
"""

from __future__ import annotations

import hashlib
from collections import Counter, defaultdict
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.user_drivers import IsolatedPlugin, source_files
from ycsbpy.errors import ObjectiveMissed, UsageError
from ycsbpy.jobs.database import make_database
from ycsbpy.measure.dataclass_json import from_json_value, to_json_value
from ycsbpy.report.document import read_document
from ycsbpy.wording import WarningLine

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping

    from ycsbpy.experiment.folder import SweepFolder
    from ycsbpy.experiment.plan import SweepCase
    from ycsbpy.jobs.job import Notify
    from ycsbpy.report.document import Document

__all__ = ["ExecutedCode", "ExecutedFile", "describe_server_files", "with_executed_files"]

_REPORT_ENTRY = "executed_files"
_DIGEST_CHARS = 16


@dataclass(frozen=True, slots=True)
class ExecutedFile:
    """A file whose code a run has executed.

    - ``name``: what identifies it in another run, wherever it lies: a server's file name, or a plugin's module.
    - ``is_made``: whether the run may have made it. Its content may then differ in each run, as with a timestamp.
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
        self._saved: defaultdict[SweepCase, Counter[ExecutedFile]] = defaultdict(Counter)
        """For each variant, how many of its runs have executed each file."""
        self._plugin_files = {case: self._read_plugin_files(case) for case in folder.plan.cases}
        self._warnings: set[str] = set()

    def check_saved_runs(self) -> None:
        """Compare the runs that are in the folder with today's files."""
        earlier = set(self._folder.state.earlier_reports)
        for run in self._folder.plan.runs:
            has_code = self._options.server or self._plugin_files[run.case]
            if has_code and run.report_file_name in earlier:
                with suppress(UsageError, ValueError):  # the result names an unreadable report
                    self._remember(run.case, read_document(str(self._folder.path / run.report_file_name)))
        for case, files in self._plugin_files.items():
            self.check_run(case, [file for file in files if not file.is_made])
        for path, digest in self._settled_server_files():
            if _digest(Path(path)) not in ("", digest):
                raise self._changed_error(path)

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
        saved: defaultdict[str, Counter[ExecutedFile]] = defaultdict(Counter)
        for file, runs in self._saved[case].items():
            saved[file.name][file] = runs
        for file in files:
            now = {other.digest for other in files if other.name == file.name}
            if (digest := _settled_digest(saved[file.name])) and digest not in now:
                raise self._changed_error(file.path)

    def record(self, case: SweepCase, document: Document) -> Document:
        """Add the plugins' files to the report of a new run, and remember all its files."""
        document = with_executed_files(document, self._plugin_files[case])
        self._remember(case, document)
        return document

    def _remember(self, case: SweepCase, document: Document) -> None:
        if document.exit_code in (0, ObjectiveMissed.exit_code):  # the user may well mend what has failed
            self._saved[case].update(
                from_json_value(tuple[ExecutedFile, ...], document.environment.get(_REPORT_ENTRY, []))
            )

    def _settled_server_files(self) -> Iterator[tuple[str, str]]:
        """Yield each path at which all saved runs have found the same content, with its digest."""
        by_path: defaultdict[str, Counter[ExecutedFile]] = defaultdict(Counter)
        for files in self._saved.values():
            for file, runs in files.items():
                if not file.is_of_plugin:
                    by_path[file.path][file] += runs
        has_each_variant_run = all(self._saved[case] for case in self._folder.plan.cases)
        for path, files in by_path.items():
            may_be_another_variants = not has_each_variant_run and (
                self._options.before or any(file.is_made for file in files)
            )
            if not may_be_another_variants and (digest := _settled_digest(files)):
                yield path, digest

    def _runs_in_workers(self, case: SweepCase) -> bool:
        has_workers = self._options.interleave or self._options.workers not in (None, "1")
        return has_workers or isinstance(case.database, IsolatedPlugin)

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


def describe_server_files(paths: Iterable[Path], run_began_ns: int) -> list[ExecutedFile]:
    """Read the files that a server executes. ``run_began_ns`` is the ``st_ctime_ns`` of a file made before the run."""
    files = []
    for path in sorted(paths):
        with suppress(OSError):
            links = (link.lstat() for link in (path, *path.parents) if link.is_symlink())
            is_made = any(status.st_ctime_ns >= run_began_ns for status in (path.stat(), *links))
            if digest := _digest(path):
                files.append(ExecutedFile(path.name, str(path), digest, is_made))
    return files


def with_executed_files(document: Document, files: Iterable[ExecutedFile]) -> Document:
    """Return a report that also lists these files."""
    entries = [*document.environment.get(_REPORT_ENTRY, []), *map(to_json_value, files)]
    return replace(document, environment={**document.environment, _REPORT_ENTRY: entries}) if entries else document


def _settled_digest(runs_by_file: Mapping[ExecutedFile, int]) -> str:
    """Return the content on which the saved runs agree; empty if there is none. A file that one run made needs two."""
    digests = {file.digest for file in runs_by_file}
    is_proven = sum(runs_by_file.values()) > 1 or not all(file.is_made for file in runs_by_file)
    return digests.pop() if len(digests) == 1 and is_proven else ""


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
