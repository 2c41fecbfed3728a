"""The command ``ycsbpy capacity``."""

from typing import TYPE_CHECKING

import click

from ycsbpy.cli.flags.duration_type import DurationRange
from ycsbpy.cli.flags.options import bench_options, override_flag_help, remove_options, workers_option
from ycsbpy.cli.job_runner import run_and_report
from ycsbpy.cli.subcommands.load_run import regression_check_options
from ycsbpy.commands.find_capacity import build_capacity_job, make_capacity_search_executor
from ycsbpy.fleet.launcher import make_worker_executor

if TYPE_CHECKING:
    from ycsbpy.cli.flags.options import BenchArguments
    from ycsbpy.jobs.baseline import Baseline

_RUN_ONLY_FLAGS = {"target", "stages", "catchup", "interval", "slo_abort", "shard", "start_at", "exporter", "hlog",
                  "hgrm", "duration"}  # fmt: skip
"""The flags of ``run`` that do not apply to a capacity search."""


@click.command()
@bench_options
@workers_option
@click.option("--minutes", type=DurationRange(0.5, 600, unit=60), default=3.0, show_default=True, metavar="N",
              help="How long the search may take. Clusters that are slow or stall need more time.")  # fmt: skip
@click.option("--max-rate", type=float, metavar="OPS", help="Highest target rate to try. [default: no limit]")
@regression_check_options
def capacity(
    arguments: BenchArguments,
    minutes: float,
    max_rate: float | None,
    workers: str | None,
    baseline: Baseline | None,
    junit_file: str,
) -> None:
    """Find the highest throughput at which the database meets your SLOs.

    The records must be loaded. Ctrl-C ends the search with the best result so far.

    \b
    ycsbpy capacity -P workloada --slo 'READ.p99 < 5ms'
    ycsbpy capacity -P workloadb --slo 'p99.9 < 20ms' --slo 'errors < 0.1%'
    """
    search = make_capacity_search_executor(minutes, make_worker_executor(workers), max_rate)
    job = build_capacity_job(arguments.database, arguments.config(), minutes)
    run_and_report(job, arguments, search, baseline, junit_file=junit_file)


remove_options(capacity, *_RUN_ONLY_FLAGS)
override_flag_help(
    capacity,
    threads="Number of clients to start with; at least 64 are used. The search adds more as the rate grows.",
    arrivals="Start operations at random (poisson) or at fixed intervals (uniform). [default: poisson]",
)
