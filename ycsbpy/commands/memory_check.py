"""Refuses a job whose records cannot fit into the memory of this process."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from ycsbpy.config.memory_limit import COPIES_IN_FLIGHT, lack_of_memory
from ycsbpy.config.settings import clash
from ycsbpy.drivers.memory import MemoryDriver

if TYPE_CHECKING:
    from ycsbpy.commands.job import Job
    from ycsbpy.drivers.registry import DriverChoice

__all__ = ["check_memory"]

_PER_RECORD, _PER_FIELD = 250, 55
"""The bytes that Python's objects add in the memory driver."""


def check_memory(job: Job, choice: DriverChoice | None) -> None:
    """Raise ``PropertyError`` if the records in flight, or those of the database ``memory``, are too large."""
    config, settings = job.config, job.settings
    if job.preload is not None or not config.integer("recordcount") or config.value("insertcount") == 0:
        return
    loaded = config.optional_integer("insertcount") or max(
        1, config.integer("recordcount") - config.integer("insertstart")
    )
    record = job.workload.load_bytes() // loaded
    in_flight = min(
        max(1, settings.shard.share(settings.threadcount)) * settings.batch, settings.operations or math.inf
    )
    if lack := lack_of_memory("the records in flight", int(in_flight) * record * COPIES_IN_FLIGHT):
        raise clash(config, lack, "threadcount", "batch.size", "fieldlength", "fieldcount")
    if choice is None or choice.driver_class is not MemoryDriver:
        return
    if job.command == "load":  # which can end early, or be meant to be stopped
        loaded = 0 if settings.max_seconds or settings.target else settings.shard.share(loaded)
    size = loaded * (record + _PER_RECORD + _PER_FIELD * config.integer("fieldcount"))
    if lack := lack_of_memory(f"{loaded:,} records in the database {job.database}", size):
        raise config.error("recordcount", lack)
