"""Chooses the batch size and the clients of an ingest, where the user has not."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.config.origins import Origin, is_setting_source_one_of
from ycsbpy.workload.core import CoreWorkload

if TYPE_CHECKING:
    from ycsbpy.drivers.capabilities import IngestBatches
    from ycsbpy.jobs.job import Job

__all__ = ["with_ingest_batches"]

_FIELD_OVERHEAD_BYTES = 32
"""About what a field's name and framing take."""


def with_ingest_batches(job: Job, batches: IngestBatches, *, can_batch: bool) -> Job:
    """Return the job with these batches and clients. Those that the user has set stay."""
    if type(job.workload) is not CoreWorkload or job.is_workload_user_supplied:
        return job  # it will be refused
    records = job.workload.settings
    key_bytes = max(records.maxkeylength, len(records.keyprefix) + records.zeropadding)
    record_bytes = key_bytes + records.largest_record + _FIELD_OVERHEAD_BYTES * (1 + len(records.fieldnames))
    size = max(1, min(batches.max_records, batches.max_bytes // record_bytes)) if can_batch else 1

    config, settings = job.config, job.settings
    if _is_ours_to_choose(job, "batch.size"):
        config, settings = config.with_value("batch.size", str(size), Origin.INGEST), replace(settings, batch=size)
    if _is_ours_to_choose(job, "threadcount"):
        config = config.with_value("threadcount", str(batches.clients), Origin.INGEST)
        settings = replace(settings, threadcount=batches.clients)
    workload = CoreWorkload(replace(records, batchsize=settings.batch), job.seed)
    return replace(job, config=config, settings=settings, workload=workload)


def _is_ours_to_choose(job: Job, name: str) -> bool:
    config = job.config
    if config.origin(name) is Origin.RESUME:  # the batches of the interrupted load stay, if it had any
        return config.is_default(name)
    is_chosen_by_us = is_setting_source_one_of(config.origin(name), Origin.INGEST, Origin.SWEEP_LOAD)
    return is_chosen_by_us or config.is_example(name) or not config.was_set(name)
