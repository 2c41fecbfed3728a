"""Lists the participants of a job in their order. A feature that a job does not use is not imported."""

from importlib import import_module
from typing import TYPE_CHECKING

from ycsbpy.jobs.admission import AllServersUp, ClientConnections, ServerChecks
from ycsbpy.jobs.participant import DatabaseParticipants, HasParticipants, Participant
from ycsbpy.jobs.watchers import CommandWatchers, EventRecording, FieldChecks, ServerStats

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.jobs.kinds.plain import TableSteps
    from ycsbpy.jobs.running_job import RunningJob


def list_participants(running: RunningJob, ingest: Participant | None) -> Iterator[Participant]:
    """Yield the participants of a connected job, from the outermost to the one that is closest to the clients.

    ``ingest`` sends the records of a load with ``--ingest`` as files or in key order.
    """
    job, database = running.job, running.database
    own = database.list_participants(running) if isinstance(database, HasParticipants) else DatabaseParticipants()
    table_steps: TableSteps = import_module(f"ycsbpy.jobs.kinds.{job.adapter.kind}").TableSteps(running)
    is_first_shard = job.settings.shard.index == 0

    yield AllServersUp(running)
    yield from own.guards
    yield ServerChecks(running)
    yield EventRecording(running)
    yield from own.events
    yield table_steps
    yield from own.table_layout
    if job.outputs.write_log and job.workload.strict_data is not None:
        from ycsbpy.jobs.strict_checks import WriteLog

        yield WriteLog(running)
    yield from table_steps.list_later_participants()
    if job.command == "run":
        from ycsbpy.jobs.allowed_misses import MissWatcher
        from ycsbpy.jobs.existing_records import ExistingRecords

        yield ExistingRecords(running)
        yield MissWatcher(running)
    yield FieldChecks(running)
    if is_first_shard and not running.is_worker and job.capacity_search is None:
        yield from _list_once_for_all_shards(running, own)
    if job.command == "load":
        from ycsbpy.jobs.ingest.hint import IngestHint

        yield ClientConnections(running)
        yield IngestHint(running)
    if is_first_shard:
        yield from own.metrics
        yield ServerStats(running)
    yield CommandWatchers(running)
    if ingest is not None:
        yield ingest


def _list_once_for_all_shards(running: RunningJob, own: DatabaseParticipants) -> Iterator[Participant]:
    """Yield what acts in the parent of workers, or else in the first shard."""
    job = running.job
    if job.command == "run" and job.config.boolean("check.writes"):
        from ycsbpy.jobs.write_probes.probed_run import ProbedRun

        yield ProbedRun(running)
    if job.config.boolean("events") and (job.during is None or job.during.waits_for_pd):
        yield from own.settling
    if job.during is not None:
        from ycsbpy.jobs.during import During

        yield During(running)
