"""Decides, before anything is written, whether a load can be ingested, and in which way."""

from dataclasses import replace
from typing import TYPE_CHECKING, Protocol, runtime_checkable

from ycsbpy.config.origins import is_setting_from_resumed_load
from ycsbpy.config.settings import format_setting
from ycsbpy.jobs.ingest_batches import IngestBatches
from ycsbpy.measure.overview import IngestMethod

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.drivers.database import Database
    from ycsbpy.jobs.job import Job
    from ycsbpy.jobs.participant import Participant
    from ycsbpy.jobs.running_job import RunningJob

_FOR_FILES = IngestBatches(max_records=1, clients=1)
"""The defaults of the two properties. The stores decide how many files are in flight."""


@runtime_checkable
class IngestsFiles(Protocol):
    """A ``Database`` that can take a table as files."""

    def may_ingest_files(self) -> bool:
        """Return whether this kind of server does, without asking the server."""

    async def create_file_ingest(self, running: RunningJob) -> Participant | None:
        """Return what sends the job's records as files instead of running its clients, if that is safe."""


@runtime_checkable
class LoadsInKeyOrder(Protocol):
    """A ``Database`` whose table and metadata share one log, so that a checkpoint proves the records before it."""

    def batches_for_key_order(self) -> IngestBatches | None:
        """Return how to load the server in key order, or ``None`` if that is not known to be quicker."""


def batches_for_key_order(database: Database) -> IngestBatches | None:
    return database.batches_for_key_order() if isinstance(database, LoadsInKeyOrder) else None


def check_job_can_be_ingested(job: Job) -> None:
    """Raise ``PropertyError`` if an ingest asks for something that only an ordinary load does."""
    if reason := why_job_cannot_be_ingested(job):
        raise job.config.error("load.ingest", reason)


def why_job_cannot_be_ingested(job: Job) -> str:
    """Return what the job asks for that only an ordinary load does, or an empty string."""
    if not job.adapter.can_be_ingested:
        return "needs YCSB's core workload, not a class or a scenario; use an ordinary load"
    for name in _conflicting_properties(job):
        if not is_setting_from_resumed_load(job.config.origin(name)):
            return f"cannot be combined with {format_setting(job.config, name)}; leave one of them out"
    return ""


def _conflicting_properties(job: Job) -> Iterator[str]:
    config = job.config
    is_conflict = {
        "insertstart": config.integer("insertstart"),
        "insertcount": job.settings.max_operations != config.integer("recordcount"),
        "shard": not job.settings.shard.is_unsharded,
        "target": job.settings.target_rate,
        "slo": job.slos,
        "dataintegrity": job.workload.strict_data is not None,
        "history": job.outputs.history,
    }
    return (name for name, value in is_conflict.items() if value)


async def choose_ingest_method(running: RunningJob) -> Participant | None:
    """Give the job the quickest safe method for the connected database, with its batches and clients.

    Return the participant that sends the records as files or in key order, unless the method is plain batches.
    """
    job, database = running.job, running.database
    check_job_can_be_ingested(job)  # now with the settings of --resume
    method = IngestMethod.BATCHES
    batches = IngestBatches()
    sender = None
    if not _continues_by_record_number(running):
        if isinstance(database, IngestsFiles):
            sender = await database.create_file_ingest(running)
        if sender is not None:
            method, batches = IngestMethod.FILES, _FOR_FILES
        elif sorted_batches := batches_for_key_order(database):
            from ycsbpy.jobs.ingest.key_order import KeyOrderIngest

            sender = KeyOrderIngest(running)
            method, batches = IngestMethod.KEY_ORDER, sorted_batches
    running.job = replace(job.with_ingest_batches(batches, can_batch=database.batches), ingest_method=method)
    return sender


def _continues_by_record_number(running: RunningJob) -> bool:
    """Return whether the job resumes a load whose progress is a record number, and not a list of key ranges."""
    job = running.job
    if not is_setting_from_resumed_load(job.config.origin("insertstart")):
        return False
    return not running.is_table_ingested or any(_conflicting_properties(job))
