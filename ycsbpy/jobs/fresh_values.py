"""Makes each job write different values from earlier jobs.

MySQL, MongoDB and SQLite skip a write that changes nothing, so a second run with the same seed would look faster.
"""

import secrets
from typing import TYPE_CHECKING

from ycsbpy.drivers.registry import database_of
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem
from ycsbpy.ops import OpKind, Phase
from ycsbpy.tables.lifecycle.factory import adapt

if TYPE_CHECKING:
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.jobs.job import Job
    from ycsbpy.workload.base import Workload

_UPDATE_OPERATION_NAMES = (OpKind.UPDATE.name, OpKind.READ_MODIFY_WRITE.name)


def set_seed_for_field_values(job: Job, workload: Workload) -> None:
    """Seed the generator of field values with the ``valueseed`` property, or with a random number if that is unset.

    One call per job is enough, because the warm-up and the run derive separate random streams from the seed.
    """
    chosen = job.config.optional_integer("valueseed")
    adapt(workload).set_value_seed(secrets.randbits(64) if chosen is None else chosen)


def noop_update_warning(job: Job, driver: DriverBase) -> Problem | None:
    """Return a warning if the run's updates may rewrite identical values, and the database skips such writes."""
    workload = job.workload
    updates = any(
        name.removeprefix("BATCH_") in _UPDATE_OPERATION_NAMES for name in workload.operation_names(Phase.RUN)
    )
    if job.command != "run" or not updates or not database_of(driver.unwrapped).traits.skips_noop_updates:
        return None
    if job.config.text("dataintegrity") == "true":
        why = "with dataintegrity=true, each update stores the value that the record already has"
    elif job.settings.seed is None:
        return None
    elif job.config.value("valueseed") is not None:
        why = "with seed and valueseed, a repeated run stores the values that the records already have"
    elif not job.adapter.has_value_seed:
        why = "with the same seed, a repeated run of this workload may store the values that the records already have"
    else:
        return None
    return make_problem(
        ProblemKind.EQUAL_VALUES, f"{why}; this database skips such writes, so updates look faster than they are"
    )
