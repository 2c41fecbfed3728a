"""Supports users' scenario scripts in ``ycsbpy chaos``: validates the script, and runs its data checks after the
test."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.commands.verify_data import verify_workload_invariants
from ycsbpy.config import Rank
from ycsbpy.databases.tikv.chaos import run_consistency_checks
from ycsbpy.errors import RunError, UsageError
from ycsbpy.jobs.job import Job
from ycsbpy.ops import is_error_from_python_exception
from ycsbpy.scenario.workers_property import AUTO_WORKERS_KEYWORD, WORKERS_PROPERTY, workers_setting

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.config import Config
    from ycsbpy.report.document import Document


def validate_chaos_scenario(config: Config) -> None:
    """Raise ``UsageError`` if the workload cannot run under ``ycsbpy chaos``, or defines no data check."""
    if (
        workers_setting(config) not in (None, "1", AUTO_WORKERS_KEYWORD)
        and config.rank(WORKERS_PROPERTY) >= Rank.OPTION
    ):
        raise config.error(WORKERS_PROPERTY, "chaos runs in one process; leave it out")
    if not Job.from_config("run", "tikv", config).workload.checks_table:
        raise UsageError("this workload has no check of its data; name a scenario that has a function with @NAME.check")


def run_checks_after_recovery(config: Config, wait_for_recovery: Callable[[], str], document: Document) -> Document:
    """Wait for the cluster to recover, run the scenario's checks, and add their results to the report."""
    return run_consistency_checks([wait_for_recovery, partial(_run_scenario_checks, config, document)], document)


def _run_scenario_checks(config: Config, document: Document) -> str:
    """Run the scenario's data checks after a chaos test, and return their summary.

    Even if the checks pass, ``RunError`` is raised in two cases:

    - The scenario's own code raised an exception during the test. Injected faults should not cause that.
    - One type of operation never succeeded, so the checks may have passed only because the data did not change.
    """
    proof, run = verify_workload_invariants("tikv", config), document.phases[-1]
    for error in run.errors:
        if is_error_from_python_exception(error.error):
            raise RunError(f"the checks hold, but {error.kind} has raised exceptions")
    for name, ended in run.by_kind.items():
        if not ended.ok:
            raise RunError(f"the checks hold, but {name} has never succeeded")
    return proof
