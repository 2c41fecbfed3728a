"""The commands ``ycsbpy load`` and ``ycsbpy run``."""

from __future__ import annotations

import errno
from contextlib import nullcontext
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

import click

from ycsbpy.cli.options import (
    FILE,
    BenchArguments,
    bench_options,
    fail_on_option,
    log_option,
    pre_split_option,
    workers_option,
)
from ycsbpy.cli.output import output_may_be_lost
from ycsbpy.cli.printers import printer_for
from ycsbpy.cli.signals import end_at_once, saving_first, stopped_by_sigterm
from ycsbpy.commands.baseline import Baseline
from ycsbpy.commands.bench import perform, verdict
from ycsbpy.commands.conclusion import concluded, with_reports
from ycsbpy.commands.existing_table import described, rest_of_load, with_advice
from ycsbpy.commands.job import Job
from ycsbpy.commands.running_job import not_written
from ycsbpy.errors import UsageError
from ycsbpy.report.live import live_line
from ycsbpy.runner.stop import StopSignal

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.commands.job import Perform
    from ycsbpy.config import Command
    from ycsbpy.report.document import Document


dry_run_option = click.option("--dry-run", is_flag=True, help="Only show what would be done, like explain.")


@click.command()
@bench_options
@log_option
@pre_split_option
@click.option("--resume", is_flag=True, help="Continue an interrupted load with the same properties.")
@workers_option
@dry_run_option
def load(arguments: BenchArguments, dry_run: bool, how: Perform | None, resume: bool) -> None:
    """Load the records of a workload into the database DB (default: tikv).

    \b
    ycsbpy load -P workloada
    ycsbpy load -P workloada -p recordcount=1000000 --threads 64 --pd 10.0.1.5:2379
    ycsbpy load -P workloada -p recordcount=100000000 --threads 256 --pre-split auto
    ycsbpy load memory -P workloada --json report.json
    """
    _bench("load", arguments, how, dry_run=dry_run, resume=resume)


@click.command()
@bench_options
@log_option
@workers_option
@click.option("--baseline", metavar="FILE", type=FILE,
              help="Compare the result with this earlier report, as compare does.")  # fmt: skip
@fail_on_option
@dry_run_option
def run(
    arguments: BenchArguments, dry_run: bool, how: Perform | None, baseline: str | None, fail_on: tuple[str, ...]
) -> None:
    """Run the operations of a workload on the database DB (default: tikv) and measure them.

    \b
    ycsbpy run -P workloada
    ycsbpy run -P workloadb --threads 64 --target 20000 -p operationcount=1000000 --interval 10
    ycsbpy run -P workloada --threads 64 --stages '1m:20000, 5m:20000' --slo 'READ.p99<5ms'
    ycsbpy run -P workloadc -p maxexecutiontime=60 --json report.json
    """
    if fail_on and not baseline:
        raise UsageError("--fail-on needs a report to compare with: --baseline FILE")
    _bench("run", arguments, how, dry_run=dry_run, baseline=Baseline.read(baseline, fail_on) if baseline else None)


def _bench(
    command: Command,
    arguments: BenchArguments,
    how: Perform | None,
    *,
    dry_run: bool,
    resume: bool = False,
    baseline: Baseline | None = None,
) -> None:
    if dry_run:
        from ycsbpy.cli import cmd_explain

        cmd_explain.dry_run(command, arguments)
        return
    config = arguments.config()
    if command == "run":
        config = described(arguments.database, config, on_workers=how is not None)
    if resume:
        if how is not None:
            raise UsageError("--resume: cannot be used with --workers; give each machine its --shard instead")
        rest = rest_of_load(arguments.database, config)
        if rest is None:
            click.echo("the load is complete; nothing was written")
            return
        config = rest
        click.echo(f"--resume: the load begins at record {config.integer('insertstart'):,}", err=True)
    job = Job.of(command, arguments.database, config)
    if command == "load" and how is None:  # --resume cannot be used with --workers
        report(job, arguments, checked=partial(with_advice, job))
    else:
        report(job, arguments, how, baseline)


def report(
    job: Job,
    arguments: BenchArguments,
    how: Perform | None = None,
    baseline: Baseline | None = None,
    checked: Callable[[Document], Document] = lambda document: document,
) -> None:
    """Do a job, show its progress and its result, and write the report. ``how`` is the argument of ``perform``.
    ``checked`` adds the results of checks after the run. Raises the job's worst problem, which can be a change since
    the ``baseline``."""
    job = with_reports(job, arguments.json_file, arguments.html_file, baseline)
    line = live_line()
    printer = printer_for(job, line, verbose=arguments.verbose)
    for warning in job.warnings:
        printer.notify(f"warning: {warning}")
    stop, problems = StopSignal(last_resort=end_at_once), []

    def lost(error: OSError) -> None:
        if error.errno in (errno.EPIPE, errno.EIO):  # the reader or the terminal was closed
            if not stop.reason:  # a second request would interrupt the operations in flight
                stop.request()
        else:
            problems.append(not_written(f"standard output: {error.strerror}"))

    with stopped_by_sigterm(), output_may_be_lost(lost):
        with line or nullcontext():
            document = perform(job, observer=printer, say=printer.notify, stop=stop, how=how)
        document = checked(document)
        with saving_first():  # before anything else, so that problems with standard output cannot prevent it
            document, comparison = concluded(job, document)
        printer.result(document)
        if comparison:
            click.echo("\n" + "\n".join(comparison), err=not printer.shows_problems)
    if printer.shows_problems and not problems:
        raise click.exceptions.Exit(document.exit_code)
    document = replace(document, problems=(*document.problems, *problems))
    printer.warnings(document)
    problem = verdict(document)
    if problem is not None:
        raise problem
