"""Step 1 of a job: all validation that needs no server. ``--dry-run`` ends after this step."""

from dataclasses import replace
from typing import TYPE_CHECKING, Protocol, runtime_checkable

from ycsbpy.config.no_effect_warnings import no_effect_warning
from ycsbpy.config.origins import is_setting_from_resumed_load
from ycsbpy.config.settings import conflicting_properties_error, format_setting
from ycsbpy.drivers.addresses import warning_if_pd_is_unused
from ycsbpy.drivers.base import Driver
from ycsbpy.drivers.database import JobToValidate
from ycsbpy.drivers.registry import database_of, make_database
from ycsbpy.errors import ClusterError, NoScansError, NotSupportedError
from ycsbpy.jobs.cost_checks import check_cost_can_be_counted
from ycsbpy.jobs.memory_check import check_records_fit_in_memory
from ycsbpy.jobs.plans import phase_plans
from ycsbpy.jobs.workload_checks import ensure_consistency_checks_can_run, ensure_writes_can_be_checked
from ycsbpy.ops import OpKind, Phase
from ycsbpy.runner.batches import check_batch_support
from ycsbpy.runner.engine_choice import (
    check_python_fallback_allowed,
    phase_operation_names,
    why_native_engine_cannot_run,
)
from ycsbpy.wording import format_count
from ycsbpy.workload.registry import ConfigWithWorkload, settings_of

if TYPE_CHECKING:
    from ycsbpy.config.settings import WorkloadSettings
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.data_limits import DataLimits
    from ycsbpy.drivers.database import Database
    from ycsbpy.jobs.job import Job, Notify

_MAX_KEY_HASH_DIGITS = 19


@runtime_checkable
class ChecksJobs(Protocol):
    """A ``Database`` that needs to see the whole job to know whether it supports it."""

    def check_job_is_supported(self, job: Job, warn: Notify) -> None:
        """Raise ``UsageError`` if it does not."""


def validate_job_without_connecting(
    job: Job, warn: Notify, *, is_local: bool = True, is_worker: bool = False, is_dry_run: bool = False
) -> Database:
    """Validate a job without connecting, and return its ``Database``.

    - ``is_local``: whether the clients run on this machine. If so, its memory must suffice for the records.
    - ``is_worker``: whether a parent process coordinates this process with others. If so, the user need not coordinate
      them with options such as ``--start-at``.

    Raises ``UsageError`` if the job is invalid, and ``DriverError`` if the driver cannot be imported.
    """
    if job.during is None and (of_period := [slo for slo in job.slos if slo not in job.whole_phase_slos]):
        raise job.config.error("slo", f"{of_period[0]}: names a period, so it needs a run with --during COMMAND")
    _check_ingest(job)
    database = make_database(job.database, job.database_config, job.driver)
    settings = job.settings
    is_new = job.driver is None and not database.keeps_data
    if job.needs_existing_data and is_new:
        raise ClusterError(f"{database.choice.name} keeps no data between commands, so there is nothing to verify")
    _check_auto_clients(job, database)
    check_cost_can_be_counted(job, database)
    if is_local:
        check_records_fit_in_memory(job, database.choice if job.driver is None else None)
    if settings.batch_size > 1:
        check_batch_support(job.driver or database.choice.driver_class, job.workload)
    if settings.start_at_ns is None and not is_worker:
        _require_start_time_for_inserts(job)
    _check_data_limits(job, database.data_limits)
    if (driver := database.driver_for_config_validation()) is not None:
        check_driver_supports_job(
            job, driver, replace(to_job_to_validate(job, warn, is_new=is_new), is_dry_run=is_dry_run)
        )
    check_database_supports_job(job, database, warn)
    _check_dropdata_option(job, database, warn)
    _warn_of_range_without_count(job, warn)
    ensure_consistency_checks_can_run(job, is_worker=is_worker)
    if not is_worker:
        ensure_writes_can_be_checked(job, warn, keeps_data=database.keeps_data)
    for warning in job.adapter.compatibility_warnings(job.database, database):
        warn(warning)
    if warning := warning_if_pd_is_unused(job.database, database, job.config, is_dry_run=is_dry_run):
        warn(warning)
    return database


def check_database_supports_job(job: Job, database: Database, warn: Notify) -> None:
    if job.should_pre_split_table and not database.traits.can_pre_split:
        setting = format_setting(job.config, "presplit")
        raise NotSupportedError(f"{setting} needs TiKV or TiDB, not {database.choice.name}; leave it out")
    if isinstance(database, ChecksJobs):
        database.check_job_is_supported(job, warn)


def check_driver_supports_job(job: Job, driver: DriverBase, intent: JobToValidate) -> None:
    """Raise ``UsageError`` if the driver does not support the job. The driver need not be open.

    The check is repeated after connecting, because some settings, such as the record size, are then read from the
    database.
    """
    database, workload = database_of(driver), job.workload
    _check_data_limits(job, database.data_limits)
    job.adapter.check_driver_supports_workload(driver, intent)
    if job.outputs.history:
        from ycsbpy.history.recorder import require_async_driver

        require_async_driver(driver)
    plan = phase_plans(job, load_first=False)[-1]
    if reason := why_native_engine_cannot_run(driver, workload, plan):
        if workload.strict_data is not None:
            if database.traits.has_strict_checks:
                problem = f"these checks need the native engine, but {reason}"
            else:
                problem = f"these checks work only on TiKV, not on {job.database}"
            advice = "set it to true for simpler checks"
            raise conflicting_properties_error(job.config, f"{problem}; {advice}", "dataintegrity")
        check_python_fallback_allowed(reason, workload, plan)
    database.validate_job_before_connect(intent)


def to_job_to_validate(job: Job, warn: Notify, *, is_new: bool) -> JobToValidate:
    """Summarise the job's operations and record sizes, so that a driver can check whether it supports them.

    Set ``is_new`` if the database is created for this job. Even a run must then load records first, so the summary
    includes those inserts.
    """
    loads = job.command == "load" or is_new or bool(job.preload_record_count)
    operations = phase_operation_names(job.workload, Phase.RUN) if job.command == "run" else frozenset()
    if loads:
        operations |= phase_operation_names(job.workload, Phase.LOAD)
    settings = settings_of(job.workload)
    intent = JobToValidate(
        command=job.command,
        config=job.config,
        table=job.workload.table,
        operations=operations,
        loads_records=loads,
        writes_data=loads or job.may_write,
        drops_table=job.drops_table,
        max_record_bytes=settings.largest_record if settings else 0,
        warn=warn,
        max_key_bytes=_max_key_length(settings) if settings else 0,
        resumes_load=is_setting_from_resumed_load(job.config.origin("insertstart")),
        verifies_data=job.needs_existing_data,
        database=job.database,
    )
    return job.adapter.add_workload_info_to_job_plan(intent)


def _check_ingest(job: Job) -> None:
    if job.ingests:
        from ycsbpy.jobs.ingest.method import check_job_can_be_ingested

        check_job_can_be_ingested(job)


def _check_auto_clients(job: Job, database: Database) -> None:
    are_clients_cheap = database.traits.has_cheap_clients and issubclass(database.choice.driver_class, Driver)
    if job.has_auto_clients and not are_clients_cheap:
        raise job.config.error(
            "threadcount", "auto works only on TiKV, where clients share connections; write a number"
        )
    check_auto_clients_have_rate(job)  # second, because a rate does not help on another database


def check_auto_clients_have_rate(job: Job) -> None:
    """Raise ``PropertyError`` if clients are to start whenever an operation is due, but the job has no schedule."""
    if job.has_auto_clients and not job.settings.target_rate and not job.settings.stages:
        raise job.config.error("threadcount", "auto needs a rate; add --target, or write a number")


def _check_dropdata_option(job: Job, database: Database, warn: Notify) -> None:
    if job.drops_table and (not job.settings.shard.is_unsharded or job.config.integer("insertstart")):
        advice = "use ycsbpy drop" if database.can_manage_tables else "delete the old data yourself"
        reason = f"a part of a load would drop the other parts; leave out the first, and {advice} before all parts"
        part = "insertstart" if job.settings.shard.is_unsharded else "shard"
        raise conflicting_properties_error(job.config, reason, "dropdata", part)
    if job.command != "load" and replace(job, command="load").drops_table:
        warn(no_effect_warning("dropdata", "a table is dropped only before a load"))
    elif job.config.boolean("dropdata") and job.config.is_through_link and database.traits.link_ignores_dropdata:
        warn(no_effect_warning("dropdata", "go-ycsb and YCSB ignore it on TiKV; ycsbpy load applies it"))


def _warn_of_range_without_count(job: Job, warn: Notify) -> None:
    """Warn if a load writes fewer records than Java YCSB and go-ycsb would with the same properties."""
    config = job.config
    if job.command != "load" or isinstance(config, ConfigWithWorkload) or config.value("insertcount") is not None:
        return
    first, end = config.integer("insertstart"), config.integer("recordcount")
    if first:
        warn(
            f"insertstart={first} without insertcount loads {format_count(end - first, 'record')}, whereas Java YCSB "
            f"and go-ycsb load {end:,}; add insertcount={end - first}, or for theirs, "
            f"insertcount={end} and recordcount={first + end}"
        )


def _require_start_time_for_inserts(job: Job) -> None:
    """Require a common start time (``--start-at``) if several load generators (shards) insert records in one run.

    Each shard must find the first unused record number before any other shard starts to insert. Raises ``UsageError``.
    """
    settings, workload = job.settings, job.workload
    if job.command == "load" or settings.shard.is_unsharded or not settings.insert_from_found:
        return
    if workload.appends_from:
        raise job.config.error(
            "shard",
            "shards that insert records need --start-at TIME, because each has to find the first free record number "
            "before another one inserts; or write -p insertfrom=recordcount",
        )


def _check_data_limits(job: Job, limits: DataLimits) -> None:
    """Raise ``NotSupportedError`` if the database cannot handle the workload's scans, key length or record size.

    Custom workloads whose operations and sizes are unknown in advance pass this check. Their unsupported operations
    fail during the run instead.
    """
    workload, database = job.workload, job.database
    names = workload.operation_names(Phase.RUN)
    if job.command == "run" and not limits.scans and OpKind.SCAN.name in names and names != workload.kind_names:
        raise NoScansError(
            f"{database} cannot read records in key order, and this workload has scans; choose one without them, "
            "such as -P workloadb"
        )
    if (settings := settings_of(workload)) is None:
        return
    if limits.key_bytes is not None and (longest := _max_key_length(settings)) > limits.key_bytes:
        raise NotSupportedError(
            f"keys have up to {longest:,} bytes, and {database} holds {limits.key_bytes:,}; "
            "shorten keyprefix, zeropadding or maxkeylength"
        )
    if limits.record_bytes is not None and settings.largest_record > limits.record_bytes:
        raise NotSupportedError(
            f"records have up to {settings.largest_record:,} bytes, and {database} holds {limits.record_bytes:,}; "
            "lower fieldcount or fieldlength"
        )


def _max_key_length(settings: WorkloadSettings) -> int:
    digits = _MAX_KEY_HASH_DIGITS
    if settings.insertorder == "ordered":
        digits = len(str(settings.recordcount + settings.operationcount))
    return max(settings.maxkeylength, len(settings.keyprefix.encode()) + max(settings.zeropadding, digits))
