"""Gives each job values that the table does not have yet. MySQL and MongoDB write nothing if a value stays the same,
so a second run with the same seed would look faster."""

from __future__ import annotations

import secrets
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ycsbpy.jobs.job import Job
    from ycsbpy.workload.base import Workload

__all__ = ["seed_values"]


def seed_values(job: Job, workload: Workload) -> None:
    """Choose the bytes of the values for all phases of a job. Its phases already differ from each other."""
    chosen = job.config.optional_integer("valueseed")
    workload._ycsbpy_seed_values(secrets.randbits(64) if chosen is None else chosen)  # noqa: SLF001
