"""Detects jobs that cannot be divided among worker processes."""

from typing import TYPE_CHECKING

from ycsbpy.config.settings import conflicting_properties_error
from ycsbpy.drivers.user_drivers import IsolatedPlugin
from ycsbpy.errors import NotSupportedError, UsageError

if TYPE_CHECKING:
    from ycsbpy.jobs.job import Job


def error_if_job_cannot_use_workers(job: Job) -> UsageError | None:  # noqa: PLR0911  one for each reason
    """Return the error that explains why the job cannot run on workers, or ``None`` if it can."""
    if job.driver is not None:
        return UsageError("workers: they cannot use an open driver of this process; name a database instead")
    if job.declared_database.traits.needs_isolated_worker and not isinstance(job.database, IsolatedPlugin):
        return NotSupportedError(f"--workers: {job.database} is opened once, and uses all cores from one process")
    if not job.settings.shard.is_unsharded:
        return _conflict(job, "shard", "both divide the work; leave one of them out")
    if job.ingests and not job.declared_database.traits.needs_isolated_worker:
        return job.config.error("load.ingest", "cannot be combined with --workers; leave one of them out")
    if job.outputs.history:
        return NotSupportedError("--workers and --history: one process must record all writes; leave one of them out")
    if job.outputs.raw or job.outputs.write_log:
        return NotSupportedError("--workers: single operations are not recorded; use --shard on each machine for that")
    if job.outputs.measurement_window_s < 1:
        return _conflict(job, "timeseries.granularity", "workers report once a second; write a multiple of 1000")
    if job.command == "run" and job.config.number("deleteproportion") > 0:
        reason = "one worker would read the records that another has deleted; leave one of them out"
        return _conflict(job, "deleteproportion", reason)
    return None


def _conflict(job: Job, name: str, reason: str) -> UsageError:
    return conflicting_properties_error(job.config, reason, name, flag="--workers")
