"""Runs a workload's consistency checks after a job (``--check``), and says what was not checked."""

from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.config import Rank
from ycsbpy.config.builtin_workloads import builtin_scenario_paths
from ycsbpy.config.masking import MASK
from ycsbpy.config.origins import ConfigFileLocation, Origin
from ycsbpy.config.property_class import Section
from ycsbpy.config.settings import conflicting_properties_error
from ycsbpy.drivers.leader_reads import force_leader_reads
from ycsbpy.drivers.registry import DATABASE_TIKV, database_of, driver_class
from ycsbpy.errors import DataIntegrityError, Interrupted, RunError, UsageError, YcsbpyError
from ycsbpy.measure.problems import ProblemKind, has_problem, make_problem
from ycsbpy.tables.checks.before_run import check_workload_data
from ycsbpy.wording import format_command

if TYPE_CHECKING:
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.jobs.job import Job, Notify
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.report.document import Document

_POST_RUN_CHECK_PROPERTY = "check.after"
_WRITE_CHECK_PROPERTY = "check.writes"
_RUN_ONLY_PROPERTY_SECTIONS = (Section.RUN, Section.MEASUREMENT, Section.OPERATIONS)


def ensure_consistency_checks_can_run(job: Job, *, is_worker: bool) -> None:
    """Raise ``UsageError`` if ``--check`` is set, but the workload has no checks or other shards may still write."""
    if not job.config.boolean(_POST_RUN_CHECK_PROPERTY):
        return
    if not job.workload.checks_table:
        reason = "this workload has no checks of its own; leave it out, and check the records with ycsbpy verify data"
        raise conflicting_properties_error(job.config, reason, _POST_RUN_CHECK_PROPERTY)
    if not job.settings.shard.is_unsharded and not is_worker:
        raise job.config.error(
            _POST_RUN_CHECK_PROPERTY, "other shards may still write; run ycsbpy verify data when all have ended"
        )


def ensure_writes_can_be_checked(job: Job, warn: Notify, *, keeps_data: bool) -> None:
    """Raise ``UsageError`` if ``--check-writes`` is set for a job that cannot write probes."""
    name = _WRITE_CHECK_PROPERTY
    if not job.config.boolean(name):
        return
    if job.command == "load":
        warn(str(job.config.error(name, "is for runs; a load looks for its own records after a failover")))
    elif job.capacity_search is not None:
        raise job.config.error(name, "is for runs, not for a capacity search")
    elif not keeps_data:
        raise job.config.error(name, f"{job.database} keeps no data; leave it out, or name another database")
    elif getattr(getattr(job.driver, "settings", None), "ttl", 0):
        raise job.config.error(name, "the probes would expire with this driver's tikv.ttl; pass database= instead")
    elif job.settings.shard.index:
        warn(str(job.config.error(name, "only the first shard writes probes")))


async def run_workload_checks(running: RunningJob, driver: DriverBase) -> None:
    """Run the workload's data consistency checks, such as TPC-C's, if ``--check`` is set. Record the result.

    With several worker processes, the first runs the checks after all have finished.
    """
    job = running.job
    if not job.config.boolean(_POST_RUN_CHECK_PROPERTY):
        return
    have_all_ended = await running.wait_and_check_all_workers_ok(is_ok=True)
    if job.settings.shard.index != 0:
        return
    if not have_all_ended or running.stop.reason:
        running.problems.append(
            make_problem(ProblemKind.NOT_PROVEN, f"the {job.command} was stopped, so no check has run", is_warning=True)
        )
        return
    try:
        with force_leader_reads():
            proof = await running.stop.unless_requested(
                check_workload_data(driver, job.config, job.workload, running.notify)
            )
        if proof is None:
            raise Interrupted("the checks were interrupted")
    except DataIntegrityError as error:
        running.problems.append(make_problem(ProblemKind.CHECK_FAILED, str(error)))
    except YcsbpyError as error:
        exit_code = RunError.exit_code if isinstance(error, UsageError) else error.exit_code
        running.problems.append(make_problem(ProblemKind.NOT_PROVEN, str(error), exit_code))
    else:
        running.passed_checks.append(proof)


def with_consistency_check_hint(job: Job, document: Document) -> Document:
    """Add a hint about ``--check`` to a run's report, if the workload has consistency checks that were not run."""
    is_plain_run = job.command == "run" and not job.needs_existing_data and document.capacity is None
    has_verdict = (
        document.proofs
        or has_problem(document.problems, ProblemKind.NOT_PROVEN)
        or job.config.boolean(_POST_RUN_CHECK_PROPERTY)
    )
    if not (is_plain_run and job.workload.checks_table and document.phases) or has_verdict:
        return document
    hint = "not run; add --check"
    if command := _build_verify_command(job, document):
        hint += f", or run them now: {command}"
    return replace(document, unchecked=hint)


def _build_verify_command(job: Job, document: Document) -> str:
    """Build the ``ycsbpy verify data`` command line that runs the workload's checks.

    Return an empty string if the data do not outlive the job, or if the workload is not defined in a file.
    """
    config = job.config
    if job.driver is not None or not job.can_remake_workload or not any(file.endswith(".py") for file in config.files):
        return ""
    keeps_data = job.database == DATABASE_TIKV or database_of(driver_class(job.database)).keeps_data
    if not keeps_data or document.cluster.get("kind") == "embedded":
        return ""
    models = {str(path): name for name, path in builtin_scenario_paths().items()}
    args = ["ycsbpy", "verify", "data", job.database]
    user_origins = [config.origin(name) for name in config.settings if config.rank(name) == Rank.USER]
    user_files = {origin.path for origin in user_origins if isinstance(origin, ConfigFileLocation)}
    for file in config.files:
        if file not in user_files:  # every command reads the user's settings file anyway
            args += ["-P", models.get(file, file.removeprefix(f"{Path.cwd()}/"))]
    secrets = []
    for name, text in config.non_default().items():
        is_for_runs = config.properties[name].section in _RUN_ONLY_PROPERTY_SECTIONS or name.startswith("weight.")
        is_derived = config.settings[name]._is_derived  # noqa: SLF001  the command finds such a value again
        is_in_command = config.rank(name) >= Rank.OPTION or config.origin(name) is Origin.URL_SCHEME
        if not is_in_command or is_for_runs or is_derived:
            continue
        if text == MASK:
            secrets.append(name)
        else:
            args += ["-p", f"{name}={text}"]
    command = format_command(*args)
    return f"{command} # add {' and '.join(secrets)}" if secrets else command
