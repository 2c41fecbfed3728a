"""Finishes a job: compares its result with a baseline, and writes its reports."""

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.conclusion.report import with_later_problems, with_later_warnings
from ycsbpy.errors import RunError, UsageError
from ycsbpy.jobs.job_files import input_files, measurement_output_files
from ycsbpy.jobs.journal import PartialResultsJournal
from ycsbpy.jobs.running_job import file_write_problem
from ycsbpy.jobs.table_queries import is_dataset_metadata_enabled
from ycsbpy.jobs.workload_checks import with_consistency_check_hint
from ycsbpy.measure.problems import ProblemKind
from ycsbpy.report.document import write_document
from ycsbpy.report.export.measurement_writers import check_outputs_writable
from ycsbpy.report.files import OutputPathUnwritableError, check_writable, write_or_save_elsewhere
from ycsbpy.report.storage.overwrite_checks import check_no_overwrites, list_report_files
from ycsbpy.tables.metadata.manifest import hint_to_repeat_size

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ycsbpy.jobs.baseline import Baseline
    from ycsbpy.jobs.job import Job
    from ycsbpy.report.document import Document
    from ycsbpy.report.storage.report_sources import ReportSources

_RESUME_ADVICE = "Load can continue: --resume starts at the first missing record"
_SCENARIO_RESUME_ADVICE = "To go on: --resume continues the load if that is safe, or says how to start over"
_SCRIPT_ERROR_ADVICE = (
    "To continue: remove the error's cause; use --resume only if the loaded records are still right, and otherwise "
    "drop them and load again"
)


def read_baseline(
    reports: ReportSources | None, fail_on: str | Sequence[str], *, fail_inconclusive: bool
) -> Baseline | None:
    """Read the baseline reports, or return ``None`` if none are given. Raises ``UsageError`` for invalid options."""
    if reports is not None:
        from ycsbpy.jobs.baseline import Baseline

        return Baseline.read(reports, fail_on, fail_inconclusive=fail_inconclusive)
    if fail_on:
        raise UsageError("--fail-on needs a report to compare with; add --baseline FILE")
    return None


def with_report_files(
    job: Job, json_file: str = "", html_file: str = "", baseline: Baseline | None = None, junit_file: str = ""
) -> Job:
    """Return a copy of the job with its report files and baseline set. Raises ``UsageError`` for an unusable path."""
    job = replace(job, json_file=json_file, html_file=html_file, junit_file=junit_file, baseline=baseline)
    check_output_paths(job)
    if baseline is not None:
        baseline.check_exists_or_is_begun(json_file)
    return replace(job, recovery_journal=PartialResultsJournal(json_file or html_file))


def check_output_paths(job: Job) -> None:
    """Raise ``UsageError`` if an output file is not writable, or would overwrite one of the job's inputs or other
    outputs.

    As an exception, the JSON report may overwrite the baseline report that it is compared with.
    """
    reports, measurements = (
        list_report_files(job.json_file, job.html_file, job.junit_file),
        measurement_output_files(job),
    )
    check_no_overwrites([*input_files(job.config), *job.extra_input_files], [*reports, *measurements])
    if job.baseline is not None:
        check_no_overwrites(
            job.baseline.report_files, [*list_report_files(None, job.html_file, job.junit_file), *measurements]
        )
    for report in reports:
        check_writable(report.path)
    check_outputs_writable(job.outputs)


def finalize_report(
    job: Job,
    document: Document,
    *,
    is_printed_later: bool = False,
    before_saving: Callable[[Document, list[str]], None] | None = None,
) -> tuple[Document, list[str]]:
    """Write a finished benchmark's report files, after comparing it with earlier runs if any were given.

    Return the updated report, and the comparison as lines of text.

    The crash recovery journal is deleted here, unless it is the only copy of the results. That happens in two cases:

    - No JSON or HTML report could be saved.
    - No report file was requested, and ``is_printed_later`` is set.

    A caller that sets ``is_printed_later`` must delete the journal after printing the report.
    """
    document = with_resume_advice(job, with_consistency_check_hint(job, document))
    comparison: list[str] = []
    if job.baseline is not None:
        document, comparison, json_file = job.baseline.judge(document, job.json_file)
        job = replace(job, json_file=json_file)
    if before_saving is not None:
        before_saving(document, comparison)
    document = _save_reports(job, document, user_has_result=not (is_printed_later or job.json_file or job.html_file))
    if job.junit_file:
        from ycsbpy.report.export.junit import write_junit

        document, _ = _save_with_fallback(document, job.junit_file, write_junit)
    return document, comparison


def with_resume_advice(job: Job, document: Document) -> Document:
    """Add advice on ``--resume`` to the report of an incomplete load, if the load can be resumed."""
    is_complete = all(phase.accounting.ok == phase.accounting.planned for phase in document.phases)
    is_gone = document.cluster.get("kind") == "embedded"  # it was started for this load
    if job.command != "load" or is_complete or is_gone or not job.config_matches_workload:
        return document
    must_start_over = any(
        one.kind in (ProblemKind.TABLE_LOST, ProblemKind.LOAD_UNFINISHED) for one in document.problems
    )
    if must_start_over or not is_dataset_metadata_enabled(job.database, job.config, job.driver):
        return document
    advice = _SCENARIO_RESUME_ADVICE if job.adapter.tables.are_record_keys_unknown else _RESUME_ADVICE
    advice += hint_to_repeat_size(job.config, document.everything)
    if any(error.is_mistake for phase in document.phases for error in phase.errors):
        advice = _SCRIPT_ERROR_ADVICE
    return with_later_warnings(document, advice)


def _save_reports(job: Job, document: Document, *, user_has_result: bool) -> Document:
    """Save the JSON and HTML reports, and delete the crash recovery journal if either was written.

    With ``user_has_result``, the journal is always deleted, because the user gets the result in another way, such as a
    return value.
    """
    for file, write in ((job.json_file, write_document), (job.html_file, _write_html)):
        if file:
            document, is_written = _save_with_fallback(document, file, write)
            user_has_result |= is_written
    if user_has_result:
        job.recovery_journal.remove()
    return document


def _write_html(document: Document, path: str) -> None:
    from ycsbpy.report.page.run_report import write_html_report

    write_html_report(document, path)


def _save_with_fallback(document: Document, path: str, write: Callable[[Document, str], None]) -> tuple[Document, bool]:
    """Write a report to ``path``, or to a fallback location if that fails.

    Return the report, with a problem added if ``path`` failed, and whether it was written anywhere.
    """
    try:
        write_or_save_elsewhere(path, lambda place: write(document, place))
    except RunError as error:
        return with_later_problems(document, file_write_problem(str(error))), isinstance(
            error, OutputPathUnwritableError
        )
    return document, True
