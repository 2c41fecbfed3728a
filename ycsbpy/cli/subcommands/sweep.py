"""The command ``ycsbpy sweep``."""

from __future__ import annotations

import sys
from contextlib import nullcontext, suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from ycsbpy.cli.flags.duration_type import DurationRange
from ycsbpy.cli.flags.options import (
    FILE_NAME_TYPE,
    bench_options,
    fail_inconclusive_option,
    junit_option,
    markdown_option,
    property_options,
    regression_threshold_option,
    remove_options,
    workers_option,
)
from ycsbpy.cli.terminal import echo
from ycsbpy.cli.terminal.signals import exit_immediately
from ycsbpy.comparison.gate import Gate
from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.experiment.data_plan import SweepDatasetPlanner
from ycsbpy.experiment.execute import run_sweep
from ycsbpy.experiment.folder import SweepFolder, check_resume_has_folder, new_folder_name
from ycsbpy.experiment.plan import RELOAD_MODES, SweepOptions, SweepPlan, parse_vary_option
from ycsbpy.jobs.event_loop import JobEventLoop, run_and_close_loop, stop_on_signals
from ycsbpy.measure.progress import NullObserver
from ycsbpy.measure.script_errors import ScriptError, select_user_script_errors
from ycsbpy.report.sweep.state import CSV_FILE, FUNCTIONS_FILE, HTML_REPORT_FILE
from ycsbpy.report.terminal.live_progress import make_live_progress
from ycsbpy.runner.stop import StopSignal
from ycsbpy.wording import WarningLine

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ycsbpy.cli.flags.options import BenchArguments
    from ycsbpy.config import Config
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.progress import PhaseProgress
    from ycsbpy.measure.summary import Interval


class _SweepProgressPrinter(NullObserver):
    """Prints a sweep's progress to standard error."""

    def __init__(self) -> None:
        self.line = make_live_progress()
        self._printed_warnings: set[str] = set()

    def notify(self, text: str) -> None:
        text = echo.wrap_for_terminal(sanitize_for_output(text), sys.stderr)
        with suppress(OSError):  # a closed terminal must not abort the sweep
            if self.line is None:
                click.echo(text, err=True)
            else:
                self.line.clear()  # the line may still show the previous run's metrics
                self.line.print(text, whole=True)

    def progress(self, progress: PhaseProgress) -> None:
        if self.line is not None:
            self.line.progress(progress)

    def interval(self, interval: Interval) -> None:
        if self.line is None:
            self.notify(interval.glance(records=True).line(interval.end_ns / 1e9))

    def problem(self, problem: Problem) -> None:
        if str(problem) not in self._printed_warnings:  # warn once; the final result lists all affected variants
            self._printed_warnings.add(str(problem))
            self.notify(f"  {WarningLine(str(problem))}")


@click.command()
@click.option(
    "--vary",
    multiple=True,
    metavar="NAME=A,B,…",
    help="A setting and the values to try, such as threads=8,32. NAME is a property, or one of workload, database, "
    "file, pd, go-ycsb and env.NAME. Can be repeated.",
)
@click.option("--suite", is_flag=True, help="Run each of YCSB's workloads A to F.")
@click.option(
    "--repeat",
    type=click.IntRange(1),
    metavar="N",
    help="How often to run each variant. [default: 1, or 3 with --fail-on for times, or 20 with --interleave]",
)
@click.option("--out", metavar="FOLDER", type=FILE_NAME_TYPE, help="Folder for the results. [default: a new one]")
@click.option("--resume", is_flag=True, help="Use the runs that --out has, and make the missing ones.")
@click.option("--dry-run", is_flag=True, help="Only check the variants and show the plan.")
@click.option(
    "--before",
    metavar="COMMAND",
    help="Run this shell command before each run. It gets each varied value in a variable, such as env.cache in "
    "$SWEEP_CACHE.",
)
@click.option(
    "--before-timeout",
    type=DurationRange(0.1, 86_400),
    default=600,
    metavar="TIME",
    help="Timeout of the --before command. [default: 10m]",
)
@click.option(
    "--server",
    metavar="COMMAND",
    help="Start a new server for each run with this shell command. It must keep its data in $SWEEP_DATA, and listen "
    "on $SWEEP_PORT.",
)
@click.option(
    "--server-timeout",
    type=DurationRange(0.1, 86_400),
    default=120,
    metavar="TIME",
    help="How long to wait until the server of --server responds. [default: 2m]",
)
@click.option(
    "--interleave",
    is_flag=True,
    help="Run two builds in short turns, so that the machine's noise affects both alike. Needs --server, or an "
    "embedded store with its data in ${SWEEP_DATA}.",
)
@click.option(
    "--functions", is_flag=True, help="With --interleave, name the functions that got slower. Needs Linux's perf."
)
@regression_threshold_option
@fail_inconclusive_option
@markdown_option
@junit_option
@click.option(
    "--reload",
    type=click.Choice(RELOAD_MODES),
    default=RELOAD_MODES[0],
    metavar="WHEN",
    help="When to load a new table: after a run that inserts or deletes (changed), for each run (always), or only "
    "once (never). [default: changed]",
)
@click.option("--capacity", is_flag=True, help="For each variant, find the highest throughput that meets --slo.")
@click.option(
    "--minutes",
    type=DurationRange(0.5, 600, unit=60),
    default=3.0,
    metavar="N",
    help="How long each search of --capacity may take. [default: 3]",
)
@click.option(
    "--max-rate", type=float, metavar="OPS", help="Highest target rate that --capacity tries. [default: no limit]"
)
@workers_option
@bench_options
@property_options("warmuptime", "presplit")
def sweep(
    arguments: BenchArguments,
    vary: tuple[str, ...],
    suite: bool,
    out: str | None,
    dry_run: bool,
    markdown: bool,
    junit_file: str | None,
    **options: Any,
) -> None:
    """Run each combination of settings, and compare the results.

    Each combination is a variant. The sweep loads the tables that it needs, and writes each run's JSON report, a CSV
    file and an HTML report to the folder --out. To continue after an interruption, or to add values or repetitions,
    pass --resume and that --out.

    \b
    ycsbpy sweep -P workloada --vary threads=8,32,128 --duration 1m --repeat 3
    ycsbpy sweep --suite --threads 32 --duration 30s

    To compare two builds of Redis, which are in the folders old and new:

    \b
    ycsbpy sweep 'redis://127.0.0.1:${SWEEP_PORT}' -P workloada --threads 32 \\
        --vary env.build=old,new --interleave \\
        --server '$SWEEP_BUILD/redis-server --bind 127.0.0.1 \\
                  --port $SWEEP_PORT --dir "$SWEEP_DATA"'
    """

    def configure(
        database: str, files: Sequence[str], flags: Mapping[str, str], tolerates: Callable[[str], bool]
    ) -> Config:
        flags = {**arguments.flags, **flags}
        return replace(arguments, database=database, property_files=tuple(files), flags=flags).config(tolerates)

    gate = Gate.parse(options.pop("fail_on"), fail_inconclusive=options.pop("fail_inconclusive"))
    options["repeat"] = options["repeat"] or SweepOptions.default_repeat(gate, interleave=options["interleave"])
    options["needs_comparisons"] = bool(junit_file)
    shared = SweepOptions(arguments.database, go_ycsb=arguments.go_ycsb_checkout, gate=gate, **options)
    check_resume_has_folder(out, resume=shared.resume)
    plan = SweepPlan.build(arguments.property_files, map(parse_vary_option, vary), configure, shared, suite=suite)
    folder = Path(out) if out else new_folder_name()
    if dry_run:
        found = SweepFolder(folder, plan, junit_file)
        echo.print_result(
            "\n".join(
                [
                    *found.plan.describe(found.remaining_runs),
                    *SweepDatasetPlanner(plan, found.state).describe_planned_data_loads(found.remaining_runs),
                ]
            )
        )
        return
    printer, stop, loop = _SweepProgressPrinter(), StopSignal(last_resort=exit_immediately), JobEventLoop()
    with printer.line or nullcontext(), stop_on_signals(loop, stop, printer.notify):
        work = run_sweep(plan, folder, stop=stop, notify=printer.notify, observer=printer, junit_file=junit_file)
        result = run_and_close_loop(loop, work)
    failures = [failure for variant in result.variants for failure in variant.failures]
    if result.points and len(select_user_script_errors(failures)) == len(result.points):
        raise ScriptError(dict.fromkeys(failures), [file for case in plan.cases for file in case.config.files])
    functions = f", {folder / FUNCTIONS_FILE}" if shared.functions else ""
    echo.notify(f"wrote {folder / HTML_REPORT_FILE}{functions} and {folder / CSV_FILE}\n")
    click.echo(result.to_markdown() if markdown else str(result), err=junit_file == "/dev/stdout")
    raise click.exceptions.Exit(result.exit_code)


remove_options(
    sweep, "summary", "shard", "start_at", "json_file", "html_file", "verbose", "exporter", "hlog", "hgrm", "history"
)
