"""Reads many reports, and shows them as a history: ``ycsbpy report FOLDER`` and ``ycsbpy.trend``."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from ycsbpy.errors import UsageError
from ycsbpy.report.files import write_file
from ycsbpy.report.page.trend_report import trend_report
from ycsbpy.report.storage.journal_folder import describe_unfinished_runs
from ycsbpy.report.storage.report_sources import check_not_from_future, read_runs, select_folder_paths
from ycsbpy.report.sweep.variants import SweepVariant
from ycsbpy.report.sweep_result import SweepResult
from ycsbpy.report.trend.result import Trend, find_trend
from ycsbpy.wording import WarningLine, format_truncated_list

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.comparison.run import Run
    from ycsbpy.jobs.job import Notify
    from ycsbpy.report.storage.report_sources import ReportSources

_FIRST_PROGRESS_AFTER_REPORTS = 100


def trend(reports: ReportSources) -> Trend:
    """Find out when the performance changed in a history of runs, as ``ycsbpy report`` does for nightly reports.

    ``reports`` is a folder of JSON reports, or a list of files, folders, and results of ``run`` or ``capacity``. Loads
    with ``--ingest`` are left out. Raises ``UsageError`` if a report cannot be read, or is dated in the future.
    """
    runs = collect_runs(reports, lambda _: None)
    check_not_from_future(runs)
    return find_trend(runs)


def collect_runs(reports: ReportSources, notify: Notify) -> list[Run]:
    """Read each report once, and keep only its extract. Raises ``UsageError``."""
    runs: dict[str, Run] = {}
    ingests: list[str] = []
    next_progress = _FIRST_PROGRESS_AFTER_REPORTS
    for number, run in enumerate(read_runs(reports), 1):
        if run.is_ingest:
            ingests.append(run.file)
        else:
            runs[os.path.realpath(run.file)] = run.without_failed_figures()
        if number == next_progress:
            notify(f"read {number:,} reports …")
            next_progress *= 2
    if ingests:
        names = f"{format_truncated_list(ingests)} {'are' if ingests[1:] else 'is'}"
        notify(WarningLine(f"{names} left out, because --ingest has sent files, which have no latencies"))
    for unfinished in filter(None, map(describe_unfinished_runs, select_folder_paths(reports))):
        notify(WarningLine(unfinished))
    if not runs:
        raise UsageError("these reports have no runs to compare; name one at a time")
    return list(runs.values())


def write_history_reports(runs: Sequence[Run], page_file: str, csv_file: str, notify: Notify) -> None:
    """Print what a history shows, and write its page, and its CSV file if one is named. Raises ``YcsbpyError``."""
    check_not_from_future(runs)
    found = find_trend(runs)
    all_series, private = found._series, any(run.is_private for run in runs)  # noqa: SLF001  ours
    notify(str(found))
    write_file(page_file, trend_report(found, all_series), private=private)
    if csv_file:
        variants = (SweepVariant({"series": each.name} if all_series[1:] else {}, each.runs) for each in all_series)
        write_file(csv_file, SweepResult(tuple(variants), is_sweep=False).to_csv(runs=True), private=private)
