"""Refuses a gate on the cost before a run that could not count it."""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ycsbpy.comparison.gate import Gate
    from ycsbpy.drivers.database import Database
    from ycsbpy.jobs.job import Job

NO_COST_IN_SEARCH = "a search for the capacity has no counts; gate a run"


def check_cost_can_be_counted(job: Job, database: Database, gate_of_sweep: Gate | None = None) -> None:
    """Raise ``UsageError`` if a gate limits the cost, and the job would have none.

    Call it again when the cluster is found, which may be the embedded one.
    """
    gate = gate_of_sweep if job.baseline is None else job.baseline.gate
    if gate is None:
        return
    if job.capacity_search is not None:
        gate.refuse_cost(NO_COST_IN_SEARCH)
    if not job.config.boolean("diagnosis"):
        gate.refuse_cost("the counts come with the diagnosis, so leave out diagnosis=false")
    if not database.counts_cost:
        gate.refuse_cost("this database counts no pages, rows or log; gate on times, or on cpu with sweep --interleave")
