"""Names ``--ingest`` once, during an ordinary load that will take long."""

from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config.origins import Origin, is_setting_from_resumed_load
from ycsbpy.jobs.ingest.method import IngestsFiles, batches_for_key_order, why_job_cannot_be_ingested
from ycsbpy.jobs.participant import Participant
from ycsbpy.measure.progress import NullObserver

if TYPE_CHECKING:
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.progress import PhaseProgress
    from ycsbpy.measure.summary import Summary
    from ycsbpy.runner.phase_runner import PhaseRunner, RunPhaseArguments

_LONG_LOAD_S = 60
_MIN_SECONDS_TO_ESTIMATE = 3


def _would_ingest_help(running: RunningJob) -> bool:
    """Return whether the user could add ``--ingest`` to this ordinary load, and would get a quicker method."""
    job, database = running.job, running.database
    config = job.config
    is_users_own = not (
        running.is_worker or config.is_through_link or config.origin("threadcount") is Origin.SWEEP_LOAD
    )
    if not is_users_own or job.ingests or why_job_cannot_be_ingested(job):
        return False
    if is_setting_from_resumed_load(config.origin("insertstart")) or (running.table_size and not job.drops_table):
        return False
    if database.batches and job.settings.batch_size == 1:
        return True
    may_ingest_files = isinstance(database, IngestsFiles) and database.may_ingest_files()
    return may_ingest_files or batches_for_key_order(database) is not None


class IngestHint(Participant, NullObserver):
    """Watches a load, and shows the hint as soon as its pace says that it will take over a minute."""

    _is_shown = False

    async def surround_phase(self, run: PhaseRunner, request: RunPhaseArguments) -> Summary:
        return await run(request.with_observer(self) if _would_ingest_help(self.running) else request)

    def progress(self, progress: PhaseProgress) -> None:
        elapsed_s = progress.elapsed_ns / NS_PER_SECOND
        succeeded = progress.counts.accounting.ok
        if self._is_shown or elapsed_s < _MIN_SECONDS_TO_ESTIMATE or not succeeded or not progress.planned:
            return
        expected_s = elapsed_s * progress.planned / succeeded
        if min(expected_s, progress.seconds or expected_s) > _LONG_LOAD_S:
            self._is_shown = True
            self.running.notify(
                "note: this load will take over a minute; unless you measure inserts, --ingest is quicker"
            )
