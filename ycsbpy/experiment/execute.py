"""Executes a sweep and writes its results, for both the command line and the Python API."""

from contextlib import AsyncExitStack
from typing import TYPE_CHECKING

from ycsbpy.commands.html_report import read_sweep, write_functions_csv, write_sweep_reports
from ycsbpy.config.values import printable
from ycsbpy.errors import Interrupted
from ycsbpy.experiment.builds import SweepBuilds
from ycsbpy.experiment.folder import SweepFolder, lock_folder
from ycsbpy.experiment.pair_runner import PairRunner
from ycsbpy.experiment.runner import SweepRunner
from ycsbpy.measure.problems import ProblemKind
from ycsbpy.report.export.junit import sweep_junit
from ycsbpy.report.files import check_writable, write_file
from ycsbpy.report.sweep.state import CSV_FILE, FUNCTIONS_FILE, HTML_REPORT_FILE
from ycsbpy.wording import WarningLine, format_command

if TYPE_CHECKING:
    from pathlib import Path

    from ycsbpy.experiment.plan import SweepPlan
    from ycsbpy.jobs.job import Notify
    from ycsbpy.measure.progress import ProgressObserver
    from ycsbpy.report.sweep_result import SweepResult
    from ycsbpy.runner.stop import StopSignal


async def run_sweep(
    plan: SweepPlan,
    path: Path,
    *,
    stop: StopSignal,
    notify: Notify,
    observer: ProgressObserver | None = None,
    is_temporary: bool = False,
    junit_file: str | None = None,
) -> SweepResult:
    """Benchmark every combination of settings in ``plan``, and write an HTML report and a CSV file to the folder
    ``path``.

    With the option ``resume``, runs that already have a report in the folder are skipped. Execution ends early if bugs
    in the scenario script leave nothing to measure.

    ``is_temporary`` means that the work will never be resumed, so its tables are dropped even after an interruption.

    Raises ``YcsbpyError`` if the runs cannot start or their results cannot be saved.
    """
    with lock_folder(path):
        folder = SweepFolder(path, plan, junit_file)
        plan = folder.plan
        if junit_file:
            check_writable(junit_file)
        builds = SweepBuilds(folder, notify)
        async with AsyncExitStack() as stack:
            stack.push_async_callback(builds.close)
            if folder.saved_runs:
                await stop.unless_requested(builds.check_saved_runs())
                if stop.reason:
                    raise Interrupted("interrupted before the build of the saved runs was checked")
            for line in plan.describe(folder.remaining_runs):
                notify(line)
            if not is_temporary:
                notify(f"the results go to the folder {printable(str(path))}")
            for warning in dict.fromkeys(warning for run in folder.remaining_runs for warning in run.case.job.warnings):
                notify(WarningLine(warning))
            if folder.remaining_runs or folder.state.tables:
                runner = (PairRunner if plan.options.interleave else SweepRunner)(
                    plan, folder, builds, stack, stop, notify, observer
                )
                await runner.run_all(is_temporary=is_temporary)
        folder.save()
        for table in map(folder.state.table_name, folder.state.tables.values()):
            notify(f"the table {table} stays until the sweep is resumed, or until you delete it with ycsbpy drop")
        reports = (path / file for variant in folder.state.variants for file in variant.files)
        if not is_temporary and not all(report.exists() for report in reports):
            flags = format_command("--resume", "--out", str(path))
            notify(f"to make the missing runs, repeat the command with {flags}")
        result = read_sweep(path, folder.state)
        write_sweep_reports(result, str(path / HTML_REPORT_FILE), str(path / CSV_FILE))
        if plan.options.functions:
            write_functions_csv(result, str(path / FUNCTIONS_FILE))
        if junit_file:
            _write_junit(result, junit_file)
    return result


def _write_junit(result: SweepResult, path: str) -> None:
    of_gate = (ProblemKind.GOT_SLOWER, ProblemKind.COSTS_MORE, ProblemKind.INCONCLUSIVE)
    of_runs = (one for one in result.problems if one.kind not in of_gate)
    text = sweep_junit(of_runs, result.comparisons, result._describe_builds())  # noqa: SLF001  ours
    write_file(path, text, private=any(one.is_private for one in result.points))
