"""Reads the reports that a user names: files, folders, and results in memory."""

import os
import re
import time
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.input_files import MIB, read_json
from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError
from ycsbpy.measure.summary import Summary
from ycsbpy.report.document import Document, read_document
from ycsbpy.report.run_extract import TURNS_ENTRY, extract_run
from ycsbpy.wording import format_truncated_list

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator

    from ycsbpy.comparison.run import Run

ReportSource = str | os.PathLike[str] | Document | Summary
ReportSources = ReportSource | Sequence[ReportSource]

_REPORT_NAME_PATTERN = re.compile(r"[^.].*\.json(\.(gz|bz2|xz|zstd?|lz(4|ma|o)?|br|z|zip|7z))?", re.IGNORECASE)
"""It has more kinds of compression than can be read, so that such a report is an error, and is not overlooked."""
_MAX_OTHER_JSON_BYTES = 64 * MIB
_MAX_CLOCK_SKEW_S = 3600
_MAX_FILES_NAMED = 12


class NamedReport(NamedTuple):
    """A report and the name of its file."""

    name: str
    document: Document


def read_runs(sources: ReportSources, name: str = "run", *, percentiles: Collection[float] = ()) -> Iterator[Run]:
    """Yield the run of each report that ``read_reports`` finds, with these percentiles besides the usual ones."""
    return (extract_run(*report, percentiles) for report in read_reports(sources, name))


def read_reports(sources: ReportSources, name: str = "run") -> Iterator[NamedReport]:
    """Read reports one by one from files, folders and in-memory results. Raises ``UsageError``.

    Of a folder's files that are named like reports, only intact JSON of another kind is skipped. In-memory results are
    labelled ``name``.
    """
    for report in _read_sources(sources, name):
        if TURNS_ENTRY in report.document.environment:
            raise UsageError(f"{report.name}: is one side of an interleaved pair; give its folder to ycsbpy report")
        yield report


def _read_sources(sources: ReportSources, name: str) -> Iterator[NamedReport]:
    items = _as_sequence(sources)
    for number, source in enumerate(items, 1):
        label = f"{name} {number}" if len(items) > 1 else name
        if isinstance(source, Summary):
            yield NamedReport(label, source._report or _build_minimal_report(source))  # noqa: SLF001  ours
        elif isinstance(source, Document):
            yield NamedReport(label, source)
        elif not isinstance(source, str | os.PathLike):
            raise UsageError(f"{label}: a {type(source).__name__} is no report; give a file, a folder or a result")
        elif os.path.isdir(source):  # noqa: PTH112  this raises nothing for a name that is too long
            yield from _read_reports_in_folder(Path(source))
        else:
            yield NamedReport(os.fspath(source), read_document(os.fspath(source)))


def select_folder_paths(sources: ReportSources) -> tuple[str, ...]:
    """Return the folder paths in ``sources``, skipping files and in-memory results."""
    paths = [os.fspath(source) for source in _as_sequence(sources) if isinstance(source, str | os.PathLike)]
    return tuple(filter(os.path.isdir, paths))


def is_single_report(sources: ReportSources) -> bool:
    """Whether ``sources`` is one file or one result, rather than a folder or several."""
    return len(_as_sequence(sources)) == 1 and not select_folder_paths(sources)


def find_path_without_reports(sources: ReportSources) -> str:
    """Return the path if ``sources`` is just a file that does not exist, or a folder without reports; else ``""``."""
    match _as_sequence(sources):
        case [str() | os.PathLike() as source]:
            path = os.fspath(source)
            if select_folder_paths(path):
                return path if all(map(_is_other_json, _list_report_files(Path(path)))) else ""
            return "" if path == "-" or os.path.lexists(path) else path
    return ""


def is_named_like_report(path: str | Path) -> bool:
    """Whether a file of this name counts among the reports of its folder."""
    return bool(_REPORT_NAME_PATTERN.fullmatch(Path(path).name))


def check_not_from_future(runs: Iterable[Run]) -> None:
    """Raise ``UsageError`` for runs that a wrong clock has dated ahead, and that would stay the latest ones."""
    latest_s = time.time() + _MAX_CLOCK_SKEW_S
    if files := [printable(run.file) for run in runs if run.started_s > latest_s]:
        names = format_truncated_list(files, _MAX_FILES_NAMED)
        advice = "move such reports away, or correct this machine's clock"
        raise UsageError(f"{names}: dated in the future, so the latest runs are unknown; {advice}")


def _build_minimal_report(summary: Summary) -> Document:
    """Build a minimal report around one phase's results. The configuration and cluster fields are left empty."""
    return Document(
        command=summary.phase,
        database="",
        profile="",
        seed=0,
        config={},
        everything={},
        cluster={},
        driver={},
        phases=(summary,),
    )


def _as_sequence(sources: ReportSources) -> Sequence[ReportSource]:
    return sources if isinstance(sources, Sequence) and not isinstance(sources, str) else [sources]


def _list_report_files(folder: Path) -> list[Path]:
    try:
        paths = sorted(filter(is_named_like_report, folder.iterdir()))
    except OSError as error:
        raise UsageError(f"{printable(str(folder))}: cannot be read: {error.strerror}") from error
    for path in paths:
        if not path.is_file():  # a pipe would never end
            raise UsageError(f"{printable(str(path))}: cannot be read: it is neither a file, nor a link to one")
    return paths


def _read_reports_in_folder(folder: Path) -> Iterator[NamedReport]:
    found = False
    for path in _list_report_files(folder):
        try:
            document = read_document(str(path))
        except UsageError:
            if not _is_other_json(path):
                raise
            continue
        found = True
        yield NamedReport(str(path), document)
    if not found:
        raise UsageError(f"{printable(str(folder))}: this folder has no report; run --json FILE.json writes one")


def _is_other_json(path: Path) -> bool:
    """Whether a file is intact, and has something else than a report, such as the state of a sweep."""
    try:
        data = read_json(path, _MAX_OTHER_JSON_BYTES)
    except UsageError:
        return False
    return not isinstance(data, dict) or (data.get("tool") != "ycsbpy" and not data.keys() >= {"schema", "phases"})
