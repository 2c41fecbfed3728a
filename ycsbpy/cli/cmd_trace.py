"""The commands ``ycsbpy trace`` and ``ycsbpy replay``."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from ycsbpy.cli.cmd_load_run import report
from ycsbpy.cli.options import MEASURING, BenchArguments, bench_options, without_options
from ycsbpy.commands.job import Job
from ycsbpy.commands.plans import phase_plans
from ycsbpy.errors import NotSupportedError, UsageError
from ycsbpy.ops import Phase
from ycsbpy.runner.pacing import due_times
from ycsbpy.runner.phases import run_phase
from ycsbpy.runner.recorded_times import RecordedTimes
from ycsbpy.workload.core import CoreWorkload
from ycsbpy.workload.trace import TraceWorkload, traced

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.measure.summary import Summary
    from ycsbpy.runner.plan import PhasePlan

__all__ = ["replay", "trace"]

_SHOWN = 10
_PHASES = {"load": Phase.LOAD, "run": Phase.RUN}


@click.command()
@bench_options
@click.option("--phase", type=click.Choice(list(_PHASES)), default="run", show_default=True, help="Phase to print.")
@click.option("--from", "first", type=click.IntRange(min=0), default=0, metavar="I", help="First operation, from 0.")
@click.option("--count", type=click.IntRange(min=1), default=_SHOWN, show_default=True, help="Number of operations.")
def trace(arguments: BenchArguments, phase: str, first: int, count: int) -> None:
    """Print operations of a workload, one JSON object per line, without a database.

    A run with the same seed and properties sends the same operations, with any number of clients. With a target rate
    or stages, each line says when its operation is due.

    \b
    ycsbpy trace -P workloada --seed 7 --from 1000000 --count 3
    ycsbpy trace -P workloadf --seed 7 --count 100000 --target 5000 --arrivals poisson > workloadf.trace
    """
    job = Job.of("load" if phase == "load" else "run", arguments.database, arguments.config())
    if type(job.workload) is not CoreWorkload:
        raise NotSupportedError(f"trace: prints operations of the core workload, not of {type(job.workload).__name__}")
    if job.settings.seed is None:
        click.echo(f"--seed {job.seed} repeats these operations", err=True)
    times = due_times(phase_plans(job, load_first=False)[-1])
    for line in traced(job.workload, _PHASES[phase], first, count, None if times is None else times.due_ns):
        click.echo(line)


without_options(trace, *MEASURING, "threads", "json_file")


@click.command()
@click.argument("file", type=click.Path(path_type=Path))
@bench_options
@click.option(
    "--speed",
    type=click.FloatRange(min=0, min_open=True),
    metavar="X",
    help="Multiple of the recorded speed. [default: 1, if the trace has times]",
)
def replay(arguments: BenchArguments, file: Path, speed: float | None) -> None:
    """Run the operations of FILE, which has the format of ycsbpy trace, on the database DB (default: tikv).

    If its lines have times (at, in seconds), the operations begin at the recorded speed, or at a multiple of it.
    --target or --stages set another rate, and --target 0 runs as fast as possible.

    Each operation runs once. With operationcount or maxexecutiontime, the trace is repeated until that limit. The
    operations do not run in the native engine, so each needs more CPU time.

    \b
    ycsbpy replay workloadf.trace --pd 10.0.1.5:2379 --threads 64
    ycsbpy replay workloadf.trace --threads 64 --speed 2.5
    ycsbpy replay workloadf.trace --threads 64 --target 5000
    """
    config = arguments.config()
    if config.text("dataintegrity") != "false":
        raise config.error("dataintegrity", "replay cannot check values; write false")
    workload = TraceWorkload(file, config.text("table"))
    times = _times(workload, config, speed)
    if times is not None:
        config = config.with_value("target", f"{times.rate:.9f}", str(file))
    if not config.integer("operationcount") and not config.number("maxexecutiontime"):
        config = config.with_value("operationcount", str(len(workload)), str(file))
    if not config.integer("recordcount"):
        config = config.with_value("recordcount", "1", str(file))  # not used, but a run must have records
    job = Job.of("run", arguments.database, config, workload=workload)
    if times is not None:
        job = replace(job, measure=partial(_run_phase_at, times))
    report(job, arguments)


def _times(workload: TraceWorkload, config: Config, speed: float | None) -> RecordedTimes | None:
    """When the operations are due; ``None`` if the trace does not say it or the user wants another rate."""
    other = next((name for name in ("target", "stages") if config.was_set(name)), "")
    if speed is not None and other:
        raise config.error(other, "--speed sets the rate, too; use only one of them")
    if not other and workload.times and workload.times[0] < workload.times[-1]:
        return RecordedTimes(workload.times, speed or 1.0)
    if speed is not None:
        raise UsageError("--speed: this trace has no times; set a rate with --target")
    return None


async def _run_phase_at(times: RecordedTimes, plan: PhasePlan, *arguments: Any, **watchers: Any) -> Summary:
    return await run_phase(replace(plan, recorded=times), *arguments, **watchers)
