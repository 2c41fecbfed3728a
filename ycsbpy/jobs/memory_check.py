"""Rejects a job whose records do not fit into the memory of this process."""

import math
from typing import TYPE_CHECKING

from ycsbpy.config.settings import conflicting_properties_error
from ycsbpy.drivers.registry import make_database
from ycsbpy.jobs.plans import phase_plans
from ycsbpy.processes.memory_limit import IN_MEMORY_COPIES_PER_WRITE, available_memory_bytes, memory_shortage_message
from ycsbpy.runner.engine_choice import why_native_engine_cannot_run
from ycsbpy.workload.registry import settings_of

if TYPE_CHECKING:
    from ycsbpy.drivers.database import SelectedDriver
    from ycsbpy.jobs.job import Job

_RECORD_OVERHEAD_BYTES, _FIELD_OVERHEAD_BYTES = 250, 55
"""The overhead of Python objects in the memory driver, in bytes."""
_FREE_MEMORY_CHECK_MIN_BYTES = 8 * 2**20


def check_records_fit_in_memory(job: Job, choice: SelectedDriver | None) -> None:
    """Raise ``PropertyError`` if the job's records would not fit into this machine's memory.

    This covers the records of concurrent operations and, with the in-memory driver, the whole table.
    """
    config, settings = job.config, job.settings
    if job.preload_record_count is not None or not config.integer("recordcount") or config.value("insertcount") == 0:
        return
    loaded = config.optional_integer("insertcount") or max(
        1, config.integer("recordcount") - config.integer("insertstart")
    )
    if (core := settings_of(job.workload)) and core.original:  # its run may request more records than a load writes
        loaded = max(loaded, core.insertcount)
    is_in_memory = choice is not None and choice.driver_class.name == "memory"
    kept = loaded if is_in_memory else 0
    if job.command == "load":  # a timed or paced load may never write all records
        kept = 0 if settings.time_limit_s or settings.target_rate else settings.shard.operations_in_shard(kept)
    # Fail early: sampling the size of records with very many fields takes seconds.
    _check_dataset_fits_in_memory(job, kept, 0)
    record = job.workload.load_bytes() // loaded
    in_flight = min(
        max(1, settings.shard.operations_in_shard(settings.clients)) * settings.batch_size,
        settings.max_operations or math.inf,
    )
    if lack := memory_shortage_message("the records in flight", int(in_flight) * record * IN_MEMORY_COPIES_PER_WRITE):
        raise conflicting_properties_error(
            config, f"{lack}; lower one of them", "threadcount", "batch.size", "fieldlength", "fieldcount"
        )
    _check_dataset_fits_in_memory(job, kept, record)
    is_paced = settings.target_rate or settings.stages
    if job.command == "run" and not is_paced:  # at a target rate, most clients may be idle
        _check_scans_fit_in_memory(job, in_flight, record)


def _check_scans_fit_in_memory(job: Job, clients: float, record_bytes: int) -> None:
    """A client in Python holds all rows of its scan, and long scans soon occupy all clients."""
    config, core = job.config, settings_of(job.workload)
    if core is None or not config.number("scanproportion"):
        return
    span = core.maxscanlength - core.minscanlength
    mean_length = core.minscanlength + span / (2 if core.scanlengthdistribution == "uniform" else 1 + math.log1p(span))
    rows = min(mean_length, core.recordcount / 2)  # on average, a scan starts in the middle of the table
    row_bytes = max(record_bytes, _RECORD_OVERHEAD_BYTES + _FIELD_OVERHEAD_BYTES * len(core.fieldnames))
    if not core.readallfields:
        row_bytes //= len(core.fieldnames)
    lack = memory_shortage_message("the scans in flight", int(clients * rows * row_bytes))
    if lack and _sends_concurrently_from_python(job):
        raise conflicting_properties_error(config, f"{lack}; lower one of them", "threadcount", "maxscanlength")


def _sends_concurrently_from_python(job: Job) -> bool:
    driver = make_database(job.database, job.database_config, job.driver).driver_for_config_validation()
    if driver is None or driver.name == "memory":  # it ends each scan before the next begins
        return False
    return bool(why_native_engine_cannot_run(driver, job.workload, phase_plans(job, load_first=False)[-1]))


def _check_dataset_fits_in_memory(job: Job, records: int, record_bytes: int) -> None:
    size = records * (record_bytes + _RECORD_OVERHEAD_BYTES + _FIELD_OVERHEAD_BYTES * job.config.integer("fieldcount"))
    what = f"{records:,} records in the database {job.database}"
    if lack := memory_shortage_message(what, size):
        raise job.config.error("recordcount", lack)
    if size > _FREE_MEMORY_CHECK_MIN_BYTES and size > (free_bytes := available_memory_bytes()):
        sizes = f"{size / 2**30:,.2f} GiB of memory, but only {max(0, free_bytes) / 2**30:,.2f} GiB are free"
        raise job.config.error("recordcount", f"{what} would need about {sizes}")
