"""Refuses a job that needs more than its driver has, before anything is sent."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.config.settings import WorkloadSettings
from ycsbpy.errors import NotSupportedError
from ycsbpy.ops import OpKind, Phase

if TYPE_CHECKING:
    from ycsbpy.drivers.data_limits import DataLimits
    from ycsbpy.jobs.job import Job

__all__ = ["check_limits"]

_HASH_DIGITS = 19


def check_limits(job: Job, limits: DataLimits) -> None:
    """Raises ``NotSupportedError``. What a workload of the user's does not declare fails operation by operation."""
    workload, database = job.workload, job.database
    names = workload.operation_names(Phase.RUN)
    if job.command == "run" and not limits.scans and OpKind.SCAN.name in names and names != workload.kind_names:
        raise NotSupportedError(f"{database} cannot read records in key order, and this workload has scans")
    settings = getattr(workload, "settings", None)
    if not isinstance(settings, WorkloadSettings):
        return
    if limits.key_bytes is not None and (longest := _longest_key(settings)) > limits.key_bytes:
        raise NotSupportedError(
            f"keys have up to {longest:,} bytes, and {database} holds {limits.key_bytes:,}; "
            "shorten keyprefix, zeropadding or maxkeylength"
        )
    if limits.record_bytes is not None and settings.largest_record > limits.record_bytes:
        raise NotSupportedError(
            f"records have up to {settings.largest_record:,} bytes, and {database} holds {limits.record_bytes:,}; "
            "lower fieldcount or fieldlength"
        )


def _longest_key(settings: WorkloadSettings) -> int:
    digits = _HASH_DIGITS
    if settings.insertorder == "ordered":
        digits = len(str(settings.recordcount + settings.operationcount))
    return max(settings.maxkeylength, len(settings.keyprefix.encode()) + max(settings.zeropadding, digits))
