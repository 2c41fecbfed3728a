"""The commands ``ycsbpy load`` and ``ycsbpy run``. Job code is imported lazily, to keep help and completion fast."""

from functools import wraps
from typing import TYPE_CHECKING, Any

import click

from ycsbpy.cli.flags.env_vars import OptionWithoutEnvVar
from ycsbpy.cli.flags.options import (
    FILE_NAME_TYPE,
    BenchArguments,
    bench_options,
    fail_inconclusive_option,
    output_file_option,
    property_options,
    regression_threshold_option,
    workers_option,
)
from ycsbpy.cli.java import accept_java_properties

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.config import Command
    from ycsbpy.jobs.baseline import Baseline


dry_run_option = click.option("--dry-run", is_flag=True, help="Only show what would be done, like explain.")


def regression_check_options(command: Callable[..., None]) -> Callable[..., None]:
    """Add the flags for CI regression checks. The command receives ``baseline`` and ``junit_file``."""

    @click.option("--baseline", multiple=True, metavar="FILE", type=FILE_NAME_TYPE,
                  help="Compare the result with this earlier report, as compare does. Can be repeated.")  # fmt: skip
    @regression_threshold_option
    @fail_inconclusive_option
    @output_file_option("JUnit XML", "--junit", text="Write SLO results and problems as JUnit XML.")
    @wraps(command)
    def wrapped(
        *arguments: Any,
        baseline: tuple[str, ...],
        fail_on: tuple[str, ...],
        fail_inconclusive: bool,
        junit: str | None,
        **rest: Any,
    ) -> None:
        from ycsbpy.jobs.finalize import read_baseline

        earlier = read_baseline(baseline or None, fail_on, fail_inconclusive=fail_inconclusive)
        command(*arguments, baseline=earlier, junit_file=junit or "", **rest)

    return wrapped


@click.command()
@bench_options
@accept_java_properties
@property_options("writelog", "presplit", "load.ingest")
@click.option("--resume", is_flag=True, help="Continue an interrupted load with the properties that it has stored.")
@workers_option
@dry_run_option
def load(arguments: BenchArguments, dry_run: bool, workers: str | None, resume: bool) -> None:
    """Load the records of a workload into the database DB (default: tikv).

    \b
    ycsbpy load -P workloada
    ycsbpy load -P workloada -p recordcount=1000000 --pd 10.0.1.5:2379
    ycsbpy load -P workloada --threads 256 --pre-split auto
    ycsbpy load -P workloada -p recordcount=100000000 --ingest
    ycsbpy load mysql -P workloada -p mysql.port=4000
    """
    if dry_run:
        _dry_run("load", arguments, workers=workers, resume=resume)
    else:
        from ycsbpy.cli.job_runner import execute_load

        execute_load(arguments, workers, resume=resume)


@click.command()
@bench_options
@accept_java_properties
@property_options("warmuptime", "check.after", "check.writes")
@click.option("--during", cls=OptionWithoutEnvVar, multiple=True, metavar="COMMAND",
              help="Run this shell command under load, and show what it costs. Can be repeated.")  # fmt: skip
@click.option("--steady", metavar="TIME", help="How long to measure before and after each --during. [default: 1m]")
@property_options("writelog")
@workers_option
@regression_check_options
@dry_run_option
def run(
    arguments: BenchArguments,
    dry_run: bool,
    workers: str | None,
    baseline: Baseline | None,
    junit_file: str,
    during: tuple[str, ...],
    steady: str | None,
) -> None:
    """Run the operations of a workload on the database DB (default: tikv) and measure them.

    \b
    ycsbpy run -P workloada
    ycsbpy run -P workloadb --threads 64 --target 20000 --duration 5m
    ycsbpy run -P workloada --threads 64 --warmup 30s --slo 'READ.p99<5ms'
    ycsbpy run mysql -P workloadc -p mysql.port=4000 --report report.html
    """
    plan = None
    if during or steady is not None:
        from ycsbpy.jobs.during_plan import plan_during

        plan = plan_during(during, steady)
    if dry_run:
        _dry_run("run", arguments, workers=workers, baseline=baseline, junit_file=junit_file, during=plan)
    else:
        from ycsbpy.cli.job_runner import execute_run

        execute_run(arguments, workers, baseline, junit_file, plan)


def _dry_run(command: Command, arguments: BenchArguments, **options: Any) -> None:
    from ycsbpy.cli.subcommands import explain

    explain.dry_run(command, arguments, **options)
