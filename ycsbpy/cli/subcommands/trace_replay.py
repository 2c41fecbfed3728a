"""The commands ``ycsbpy trace`` and ``ycsbpy replay``."""

import os
from functools import wraps
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from click.core import ParameterSource

from ycsbpy.cli.completion import completers
from ycsbpy.cli.flags.options import MEASUREMENT_FLAGS, BenchArguments, bench_options, remove_options
from ycsbpy.cli.job_runner import run_and_report
from ycsbpy.cli.terminal import echo
from ycsbpy.commands.replay import prepare_trace_replay
from ycsbpy.config.builtin_workloads import is_scenario_script
from ycsbpy.config.database_url import is_url
from ycsbpy.config.properties import MAX_RECORDS_OR_OPERATIONS
from ycsbpy.drivers.memory import MemoryDriver
from ycsbpy.drivers.registry import DATABASE_TIKV, driver_names
from ycsbpy.drivers.user_drivers import is_class_name
from ycsbpy.errors import NotSupportedError, UsageError
from ycsbpy.fleet.launcher import make_worker_executor
from ycsbpy.jobs.job import Job
from ycsbpy.jobs.plans import phase_plans
from ycsbpy.ops import Phase
from ycsbpy.runner.pacing import make_send_schedule
from ycsbpy.workload.trace import generate_trace_lines

if TYPE_CHECKING:
    from collections.abc import Callable

_DEFAULT_OPERATION_COUNT = 10
_MAX_START_OFFSET_S = 100 * 86_400
_PHASE_BY_NAME = {"load": Phase.LOAD, "run": Phase.RUN}


@click.command()
@bench_options
@click.option(
    "--phase", type=click.Choice(list(_PHASE_BY_NAME)), default="run", show_default=True, help="Phase to print."
)
@click.option(
    "--from",
    "first",
    type=click.IntRange(0, MAX_RECORDS_OR_OPERATIONS),
    default=0,
    metavar="I",
    help="First operation, from 0.",
)
@click.option(
    "--count",
    type=click.IntRange(min=1),
    default=_DEFAULT_OPERATION_COUNT,
    show_default=True,
    help="Number of operations.",
)
def trace(arguments: BenchArguments, phase: str, first: int, count: int) -> None:
    """Print operations of a workload, one JSON object per line, without a database.

    A run with the same seed and properties sends the same operations, whatever its number of clients. With
    valueseed=0, it also writes the same values. With --target or --stages, each line says when its operation is due.

    \b
    ycsbpy trace -P workloada --seed 7 --from 1000000 --count 3
    ycsbpy trace -P workloadf --seed 7 --count 100000 --target 5000 > f.trace
    """
    job = Job.from_config("load" if phase == "load" else "run", arguments.database, arguments.config())
    if job.workload.own_calls(MemoryDriver(), _PHASE_BY_NAME[phase]):
        raise NotSupportedError("trace: the calls of this workload depend on the database's responses; see --dry-run")
    job.adapter.set_value_seed(job.config.optional_integer("valueseed") or 0)
    if job.settings.seed is None:
        echo.notify(f"--seed {job.seed} repeats these operations")
    plan = phase_plans(job, load_first=False)[-1]
    times = make_send_schedule(plan)
    if (
        plan.arrival_seed is not None
        and plan.target_rate
        and first > (max_first := int(plan.target_rate * _MAX_START_OFFSET_S / plan.batch_size))
    ):
        raise UsageError(
            f"--from: the limit at this rate is {max_first}, because random times depend on all earlier ones"
        )
    size = job.config.integer("fieldcount") * job.config.integer("fieldlength")
    for line in generate_trace_lines(
        job.workload, _PHASE_BY_NAME[phase], first, count, None if times is None else times.due_ns, echo.notify, size
    ):
        click.echo(line)


remove_options(trace, *MEASUREMENT_FLAGS, "threads", "duration", "json_file")


def _with_trace_file_arguments(command: Callable[..., None]) -> Callable[..., None]:
    """Decorate a command so that its positional arguments ``FILE... [DATABASE]`` are split into ``files`` and
    ``database``.

    Use it together with ``@bench_options``, which declares the database argument.
    """

    @wraps(command)
    def wrapped(file: str, database: str, more: tuple[str, ...], **rest: Any) -> None:
        if (is_url(file) or file in driver_names()) and not os.path.exists(file):  # noqa: PTH110  it raises nothing
            raise UsageError("replay takes the trace first, then the database: ycsbpy replay FILE DB")
        args = list(more)
        if click.get_current_context().get_parameter_source("database") is ParameterSource.COMMANDLINE:
            args.insert(0, database)
            database = DATABASE_TIKV if _is_trace_file(args[-1]) else args.pop()
        command(database=database, files=[Path(name) for name in (file, *args)], **rest)

    return wrapped


def _is_trace_file(arg: str) -> bool:
    if arg in driver_names() or is_scenario_script(arg) or is_url(arg):
        return False
    looks_like_file = ("." in arg or "/" in arg) and "=" not in arg and not is_class_name(arg)
    return arg == "-" or looks_like_file or os.path.isfile(arg)  # noqa: PTH113  it raises nothing


@click.command()
@click.argument("file", metavar="FILE...", type=click.Path())
@_with_trace_file_arguments
@bench_options
@click.option(
    "--speed",
    type=click.FloatRange(min=0, min_open=True),
    metavar="X",
    help="Multiple of the recorded speed. [default: 1, if the trace has times]",
)
@click.option("--preload", is_flag=True, help="First write the records that the trace expects to exist.")
@click.option(
    "--keep-misses", is_flag=True, help="Do not preload a record whose first read was a miss (size 0) in the trace."
)
def replay(arguments: BenchArguments, files: list[Path], **how: Any) -> None:
    """Run the operations of FILE on the database DB (default: tikv). Operations on the same key keep their order.

    FILE has the format of ycsbpy trace, Twitter's or CacheLib's CSV, or the output of YCSB's basic database. It may be
    compressed; - is standard input. Several files are the parts of one trace, in this order.

    If its lines have times, the operations begin at the recorded speed, or at a multiple of it.
    --target or --stages set another rate, and --target 0 runs as fast as possible.

    Each operation runs once. With operationcount or --duration, the trace is cut or repeated to that limit.

    \b
    ycsbpy replay workloadf.trace --pd 10.0.1.5:2379 --threads 64
    ycsbpy replay workloadf.trace --threads 64 --speed 2.5
    ycsbpy replay cluster52.0.zst --threads 256 --preload --duration 5m
    """
    with prepare_trace_replay(files, arguments.database, arguments.config(), notify=echo.notify, **how) as job:
        run_and_report(job, arguments, make_worker_executor("1"))


replay.params.append(click.Argument(["more"], nargs=-1, metavar="", shell_complete=completers.complete_files))
