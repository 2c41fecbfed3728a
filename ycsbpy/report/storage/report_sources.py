"""Reads the reports that a user names: files, folders, and results in memory."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError
from ycsbpy.measure.summary import Summary
from ycsbpy.report.document import Document, read_document
from ycsbpy.report.run_extract import TURNS_ENTRY, extract_run

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from ycsbpy.comparison.run import Run

ReportSource = str | os.PathLike[str] | Document | Summary
ReportSources = ReportSource | Sequence[ReportSource]

_REPORT_SIGNATURE_PATTERN = re.compile(rb'"tool":\s*"ycsbpy"')


class NamedReport(NamedTuple):
    """A report and the name of its file."""

    name: str
    document: Document


def read_runs(sources: ReportSources, name: str = "run", *, percentiles: Collection[float] = ()) -> Iterator[Run]:
    """Yield the run of each report that ``read_reports`` finds, with these percentiles besides the usual ones."""
    return (extract_run(*report, percentiles) for report in read_reports(sources, name))


def read_reports(sources: ReportSources, name: str = "run") -> Iterator[NamedReport]:
    """Read reports one by one from files, folders and in-memory results. Raises ``UsageError``.

    JSON files in a folder that are not reports are skipped. In-memory results are labelled ``name``.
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
            yield NamedReport(label, _build_minimal_report(source))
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


def _read_reports_in_folder(folder: Path) -> Iterator[NamedReport]:
    found = False
    for path in sorted((*folder.glob("[!.]*.json"), *folder.glob("[!.]*.json.gz"))):
        try:
            document = read_document(str(path)) if path.is_file() else None
        except UsageError:
            if _is_damaged_report(path):
                raise
            continue
        if document is not None:
            found = True
            yield NamedReport(str(path), document)
    if not found:
        raise UsageError(f"{printable(str(folder))}: this folder has no report; run --json FILE.json writes one")


def _is_damaged_report(path: Path) -> bool:
    try:
        with path.open("rb") as file:
            beginning = file.read(200)
    except OSError:
        return True
    return not beginning or bool(_REPORT_SIGNATURE_PATTERN.search(beginning))
