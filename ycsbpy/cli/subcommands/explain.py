"""The command ``ycsbpy explain``: describes a load and a run without connecting to a cluster."""

import json
from dataclasses import replace
from typing import TYPE_CHECKING

import click

from ycsbpy.cli.flags.options import (
    MEASUREMENT_FLAGS,
    BenchArguments,
    bench_options,
    override_flag_help,
    property_options,
    remove_options,
)
from ycsbpy.cli.terminal import echo
from ycsbpy.config.stages import mean_rate
from ycsbpy.drivers.registry import DATABASE_TIKV, database_of, driver_class
from ycsbpy.errors import NotSupportedError, UsageError
from ycsbpy.fleet.launcher import make_launcher
from ycsbpy.jobs.build import build_resume_job
from ycsbpy.jobs.finalize import with_report_files
from ycsbpy.jobs.job import Job
from ycsbpy.jobs.job_files import input_files
from ycsbpy.jobs.offline_checks import check_auto_clients_have_rate, validate_job_without_connecting
from ycsbpy.jobs.plans import phase_plans
from ycsbpy.jobs.user_command import describe_action
from ycsbpy.report.files import write_whole
from ycsbpy.report.storage.overwrite_checks import check_no_overwrites, check_outputs_safe_to_write, list_report_files
from ycsbpy.wording import WarningLine, format_count, format_rate, format_seconds
from ycsbpy.workload.explain import HOT_KEY_COUNT, OLD_TIKV_REGION_SIZE_MIB, REGION_MIB, WorkloadEstimates
from ycsbpy.workload.region_boundaries import DEFAULT_STORE_COUNT, region_boundaries, suggested_region_count

if TYPE_CHECKING:
    from ycsbpy.config import Command
    from ycsbpy.jobs.baseline import Baseline
    from ycsbpy.jobs.during_plan import DuringPlan
    from ycsbpy.workload.base import Workload

MIB = 1 << 20
_MAX_SPLIT_KEYS_SHOWN = 3


@click.command("explain")
@bench_options
@property_options("warmuptime", "presplit")
def explain_command(arguments: BenchArguments) -> None:
    """Show what a load and a run would do: records, sizes, Regions, the mix of operations and the skew of the keys.

    Nothing is sent to a cluster. The estimates are based on the first 10,000 operations of a run with the same seed.

    \b
    ycsbpy explain -P workloada
    ycsbpy explain -P workloade -p recordcount=10000000 -p fieldlength=50
    """
    print_benchmark_plan({command: _job_to_explain(command, arguments) for command in ("load", "run")}, arguments)


def _job_to_explain(command: Command, arguments: BenchArguments) -> Job | UsageError:
    job = _try_build_benchmark_job(command, arguments)
    if isinstance(job, Job):
        try:
            check_auto_clients_have_rate(job)
        except UsageError as error:
            return error
    return job


remove_options(explain_command, *MEASUREMENT_FLAGS, "arrivals")
override_flag_help(explain_command, json_file="Write these estimates and all split keys as JSON.")


def dry_run(
    command: Command,
    arguments: BenchArguments,
    *,
    baseline: Baseline | None = None,
    junit_file: str = "",
    workers: str | None = None,
    resume: bool = False,
    during: DuringPlan | None = None,
) -> None:
    """Implement ``--dry-run``: validate a load or run without connecting, then print its plan and driver."""
    job = _try_build_benchmark_job(command, arguments, during)
    if isinstance(job, UsageError):
        raise job
    if resume:
        job = build_resume_job(job.database, job.config)
    with_report_files(job, arguments.json_file, arguments.html_file, baseline, junit_file)
    if baseline is not None:  # --json writes the explanation here, not a report
        check_no_overwrites(baseline.report_files, list_report_files(arguments.json_file))
        if baseline.empty_path:
            raise UsageError("the estimates of a dry run cannot become a baseline; leave out --baseline and --json")
    is_local = not make_launcher(job, workers).uses_remote_workers
    database = validate_job_without_connecting(
        job, lambda line: echo.notify(WarningLine(line)), is_local=is_local, is_dry_run=True
    )
    print_benchmark_plan({command: job}, arguments)
    for action in during.actions if during else ():
        echo.print_result(f"during   {describe_action(action)}")
    driver = ", ".join(filter(None, (database.choice.name, database.describe_address())))
    echo.print_result(f"driver   {driver}\nNothing was sent: this is a dry run.")


def print_benchmark_plan(jobs: dict[Command, Job | UsageError], arguments: BenchArguments) -> None:
    """Print what the load and the run would do, and write the estimates as JSON if requested.

    ``jobs`` maps each command to its job, or to the error in its arguments. If all are errors, the first is raised.
    """
    usable = [job for job in jobs.values() if isinstance(job, Job)]
    if not usable:
        raise next(job for job in jobs.values() if isinstance(job, UsageError))
    check_outputs_safe_to_write(input_files(usable[0].config), list_report_files(arguments.json_file))
    workload = usable[0].workload
    for warning in dict.fromkeys(line for job in usable for line in job.warnings):
        echo.notify(WarningLine(warning))
    plan = workload.explanation()
    if not isinstance(plan, WorkloadEstimates):
        if arguments.json_file:
            raise NotSupportedError("--json: this workload is explained only as text")
        echo.print_result("\n".join(_describe_job_or_error(name, job) for name, job in jobs.items()))
        for line in workload.dry_run([job.command for job in usable]):
            echo.print_result(line)
        return
    operations = _format_operation_mix(plan) if "run" in jobs else []
    splits = [key.decode(errors="backslashreplace") for key in _compute_region_split_keys(jobs, workload)]
    lines = [
        *_format_record_sizes(plan, has_regions=_targets_tikv(usable[0])),
        *_format_split_keys(splits),
        *(_describe_job_or_error(name, job) for name, job in jobs.items()),
        *operations,
    ]
    run = jobs.get("run")
    if isinstance(run, Job) and run.config.is_example("recordcount"):
        lines.append("note     a run uses all loaded records; -p recordcount=N shows the estimates for N")
    echo.print_result("\n".join(lines))
    if arguments.json_file:
        text = json.dumps({**plan.to_json(), "boundaries": splits}, indent=1)
        write_whole(arguments.json_file, [text, "\n"], private=False)


def _try_build_benchmark_job(
    command: Command, arguments: BenchArguments, during: DuringPlan | None = None
) -> Job | UsageError:
    """Build the load or run job. If the arguments are invalid, return the error instead of raising it."""
    try:
        if "seed" not in arguments.flags:
            arguments = replace(
                arguments, flags={**arguments.flags, "seed": arguments.config().everything().get("seed") or "1"}
            )
        config = during.configure(arguments.config()) if during else arguments.config()
        return replace(Job.from_config(command, arguments.database, config), during=during)
    except UsageError as error:
        return error


def _may_be_tidb(job: Job) -> bool:
    return database_of(driver_class(job.database)).traits.supports_tidb


def _targets_tikv(job: Job) -> bool:
    return job.database == DATABASE_TIKV or database_of(driver_class(job.database)).needs_tikv


def _format_record_sizes(plan: WorkloadEstimates, *, has_regions: bool) -> list[str]:
    lines = [f"records  {plan.records:,}, first key {plan.key_example or 'none'}"]
    if plan.records:
        record_bytes = plan.key_bytes + plan.row_bytes
        regions = (
            f"at least {plan.regions():,} of {REGION_MIB} MiB (TiKV 8.3 and later), "
            f"{plan.regions(OLD_TIKV_REGION_SIZE_MIB):,} of {OLD_TIKV_REGION_SIZE_MIB} MiB (earlier versions)"
        )
        lines += [
            f"row      {plan.row_bytes:,.0f} bytes, key {plan.key_bytes:,.0f} bytes, together {record_bytes:,.0f}",
            f"size     {plan.total_bytes / MIB:,.1f} MiB per replica, before compression",
        ]
        if has_regions:
            lines.append(f"Regions  {regions}")
    return lines


def _compute_region_split_keys(jobs: dict[Command, Job | UsageError], workload: Workload) -> list[bytes]:
    """Return the keys at which the load would pre-split the table.

    The cluster is not contacted, so ``--pre-split auto`` assumes a typical number of stores.
    """
    load = jobs.get("load")
    if not isinstance(load, Job) or not load.should_pre_split_table or not (_targets_tikv(load) or _may_be_tidb(load)):
        return []
    if load.ingests:  # its keys depend on the stores' Region size
        return []
    return region_boundaries(
        workload, load.settings.pre_split or suggested_region_count(workload, stores=DEFAULT_STORE_COUNT)
    )


def _format_split_keys(boundaries: list[str]) -> list[str]:
    if not boundaries:
        return []
    shown = ", ".join(boundaries[:_MAX_SPLIT_KEYS_SHOWN])
    more = (
        f" and {len(boundaries) - _MAX_SPLIT_KEYS_SHOWN:,} more (all with --json)"
        if len(boundaries) > _MAX_SPLIT_KEYS_SHOWN
        else ""
    )
    return [f"splits   {len(boundaries) + 1:,} Regions, split at {shown}{more}"]


def _describe_job_or_error(name: str, job: Job | UsageError) -> str:
    if isinstance(job, UsageError):
        return f"{name:<8} not possible: {job}"
    settings = job.settings
    if job.ingests:
        return f"{name:<8} {settings.max_operations:,} records, ingested in the quickest way that the server has"
    count = "operations without limit" if settings.max_operations is None else f"{settings.max_operations:,} operations"
    if steps := phase_plans(job, load_first=False)[-1].load_step_sizes:
        count = format_count(sum(step.records for step in steps), "record")
    if settings.stages:
        length = sum(stage.seconds for stage in settings.stages)
        count = f"about {mean_rate(settings.stages) * length:,.0f} operations in {format_seconds(length)}"
    clients = f"{settings.clients:,} client{'s' * (settings.clients != 1)}"
    if job.has_auto_clients:
        clients = f"up to {clients}"
    pace = f"{format_rate(settings.target_rate)} per second" if settings.target_rate else "as fast as possible"
    if settings.stages:
        pace = f"up to {format_rate(max(stage.end for stage in settings.stages))} per second in stages"
    limit = f", at most {settings.time_limit_s:g} s" if settings.time_limit_s else ""
    return f"{name:<8} {count} by {clients}, {pace}{limit}"


def _format_operation_mix(plan: WorkloadEstimates) -> list[str]:
    if not plan.drawn:
        return []
    mix = ", ".join(f"{kind.lower().replace('_', '-')} {fraction:.1%}" for kind, fraction in plan.mix.items())
    lines = [f"mix      {mix} (of {plan.drawn:,} drawn)"]
    if plan.keys_drawn:
        lines.append(
            f"keys     {plan.keys_drawn:,} different keys; the most popular gets {plan.hottest_key_share:.1%} of the "
            f"requests, the top {HOT_KEY_COUNT} get {plan.hottest_keys_share:.1%}"
        )
    if plan.scan_length:
        lines.append(f"scans    {plan.scan_length:,.1f} records on average")
    return lines
