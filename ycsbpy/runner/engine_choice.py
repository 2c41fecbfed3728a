"""Decides whether the native engine runs the clients of a phase, or they run in Python."""

from typing import TYPE_CHECKING

from ycsbpy.drivers.engine_adapter import RequiredWorkloadFeatures
from ycsbpy.drivers.registry import database_of
from ycsbpy.errors import NotSupportedError
from ycsbpy.ops import KIND_NAMES, Phase
from ycsbpy.workload.base import Workload, hooks_of

if TYPE_CHECKING:
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.runner.plan import PhasePlan


def why_native_engine_cannot_run(driver: DriverBase, workload: Workload, plan: PhasePlan) -> str:
    """Return why the native engine cannot run a phase, or an empty string if it can. The driver need not be open."""
    if plan.engine == "python":
        return "engine=python is set"
    is_planned = hooks_of(workload).reads_no_sql_values(driver, plan.phase)
    is_generated_in_python = workload.native_source is None and not is_planned
    if is_generated_in_python and (
        reason := _why_workload_needs_db_results(workload) or _why_cannot_pregenerate_ops(workload, plan)
    ):
        return reason
    if plan.insert_retries.max_retries:
        return "the engine leaves retries of inserts to Python"
    if (adapter := database_of(driver).create_engine_adapter()) is None:
        from ycsbpy.history.recorder import RecordingDriver

        return "--history records each call" if isinstance(driver, RecordingDriver) else f"the driver is {driver.name}"
    return adapter.why_workload_is_unsupported(
        RequiredWorkloadFeatures(
            phase_operation_names(workload, plan.phase), plan.batch_size, workload.strict_data is not None
        )
    )


def _why_workload_needs_db_results(workload: Workload) -> str:
    """Return why a workload needs each operation's result, which the native engine cannot provide; empty if it does
    not."""
    if (own_calls := _underlying_function(workload.own_calls)) is not Workload.own_calls:
        from ycsbpy.workload.trace import ReplayWorkload

        if own_calls is not ReplayWorkload.own_calls:  # the engine supports a replay's TTLs
            return "the workload makes its own calls"
    if workload.checks:
        return "the workload checks each response (check)"
    if _underlying_function(workload.completed) is not Workload.completed:
        return "the workload needs each result (completed)"
    if workload.absent_share:
        return "the workload says which reads may find nothing (absent_share)"
    return ""


def _why_cannot_pregenerate_ops(workload: Workload, plan: PhasePlan) -> str:
    """Return why the operations cannot be generated in advance for the native engine, or an empty string."""
    if len(workload.kind_names) < len(KIND_NAMES):
        return "the workload names only some kinds of operations (kind_names)"
    if workload.appends_from and plan.phase == Phase.WARMUP:  # its last generated inserts would not be sent
        return "a warm-up must leave no gap among the workload's inserts (appends_from)"
    if plan.batch_size > 1 and not workload.batches:
        return "the workload generates no batches"
    return ""


def _underlying_function(method: object) -> object:
    return getattr(method, "__func__", None)


def check_python_fallback_allowed(reason: str, workload: Workload, plan: PhasePlan) -> None:
    """Raise ``NotSupportedError`` if the phase must not fall back to Python. ``reason`` is why the native engine cannot
    run it."""
    if workload.strict_data is not None:
        raise NotSupportedError(f"dataintegrity=strict needs the native engine, but {reason}; set it to true instead")
    if plan.engine == "native":
        raise NotSupportedError(f"engine=native cannot be used, because {reason}; leave the setting out")


def phase_operation_names(workload: Workload, phase: Phase) -> frozenset[str]:
    """Return the names of the operations that can occur in a phase, without any ``BATCH_`` prefix."""
    return frozenset(name.removeprefix("BATCH_") for name in workload.operation_names(phase))
