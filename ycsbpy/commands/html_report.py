"""Implements ``ycsbpy report``: builds an HTML report from one or more JSON reports, or from a sweep's folder."""

import os
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.commands.report_history import collect_runs, write_history_reports
from ycsbpy.report.export.function_formats import functions_csv
from ycsbpy.report.files import write_file
from ycsbpy.report.interleaved_result import InterleavedResult
from ycsbpy.report.page.interleaved_report import interleaved_report
from ycsbpy.report.page.run_report import write_html_report
from ycsbpy.report.page.sweep_report import sweep_report
from ycsbpy.report.storage.journal_folder import recover_report
from ycsbpy.report.storage.overwrite_checks import attach_description_to_paths, check_no_overwrites
from ycsbpy.report.storage.report_sources import read_reports
from ycsbpy.report.sweep.state import HTML_REPORT_FILE, STATE_FILE, SweepState
from ycsbpy.report.sweep.variants import group_runs_by_settings
from ycsbpy.report.sweep_result import SweepResult
from ycsbpy.report.trend.series import is_history

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.jobs.job import Notify


def make_html_report(names: Sequence[str], output: str, csv_file: str, notify: Notify) -> str:
    """Build an HTML report from JSON reports or a folder, and return its path. Raises ``YcsbpyError``.

    If a run was killed, its JSON report is first recovered from its journal file.
    """
    names = [recover_report(name, notify) for name in dict.fromkeys(names or [""])]
    is_typed = bool(output)
    folder = Path(names[0]) if len(names) == 1 and os.path.isdir(names[0]) else None  # noqa: PTH112  it raises nothing
    if len(names) == 1 and folder is None and not csv_file:
        document = next(read_reports(names)).document
        output = output or str(Path(names[0]).with_suffix(".html"))
        check_no_overwrites(
            attach_description_to_paths("the JSON report", *names),
            attach_description_to_paths("the HTML report", output, is_typed=is_typed),
        )
        write_html_report(document, output)
        return output
    result: SweepResult | None
    if folder is not None and (folder / STATE_FILE).exists():
        result, output = read_sweep(folder, SweepState.read(folder)), output or str(folder / HTML_REPORT_FILE)
        runs = result.points
    else:
        reports = [name for name in names if Path(name).name != STATE_FILE] or names  # a glob may match the state file
        runs, output = collect_runs(reports, notify), output or str((folder or Path()) / "report.html")
        result = None if is_history(runs) else SweepResult(group_runs_by_settings(runs), is_sweep=False)
    documents = attach_description_to_paths(
        "the JSON report", *names, *(run.file for run in runs), folder and folder / STATE_FILE
    )
    check_no_overwrites(
        documents,
        [
            *attach_description_to_paths("the HTML report", output, is_typed=is_typed),
            *attach_description_to_paths("the CSV file", csv_file),
        ],
    )
    if result is None:
        write_history_reports(runs, output, csv_file, notify)
    else:
        notify(str(result))
        write_sweep_reports(result, output, csv_file)
    return output


def read_sweep(folder: Path, state: SweepState) -> SweepResult:
    """Read the result of a sweep, which may be unfinished."""
    return (InterleavedResult if state.is_interleaved else SweepResult).read(folder, state)


def write_sweep_reports(result: SweepResult, page_file: str, csv_file: str) -> None:
    """Write a sweep's HTML report, and its CSV file if ``csv_file`` is set. Raises ``RunError``."""
    private = any(point.is_private for point in result.points)
    page = interleaved_report(result) if isinstance(result, InterleavedResult) else sweep_report(result)
    write_file(page_file, page, private=private)
    if csv_file:
        write_file(csv_file, result.to_csv(), private=private)


def write_functions_csv(result: SweepResult, path: str) -> None:
    """Write the functions of a sweep with ``--functions``. Raises ``RunError``."""
    assert isinstance(result, InterleavedResult)
    text = functions_csv(result._paired_rows)  # noqa: SLF001  ours
    write_file(path, text, private=any(point.is_private for point in result.points))
