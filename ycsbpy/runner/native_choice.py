"""Decides whether the native engine runs a phase by itself, or the clients run in Python."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.drivers.capabilities import native_path_of
from ycsbpy.drivers.native_path import NativeWork
from ycsbpy.errors import NotSupportedError

if TYPE_CHECKING:
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.ops import Phase
    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.workload.base import Workload

__all__ = ["check_python_allowed", "not_native", "operations_of"]


def not_native(driver: DriverBase, workload: Workload, plan: PhasePlan) -> str:
    """Why the engine cannot run a phase by itself; an empty string if it can. The driver need not be open."""
    if plan.engine == "python":
        return "engine=python is set"
    if workload.native_source is None:
        return "the engine does not draw a workload that is written in Python"
    if plan.insert_retries.limit:
        return "the engine leaves retries of inserts to Python"
    if (path := native_path_of(driver)) is None:
        return f"the driver is {driver.name}"
    return path.obstacle(NativeWork(operations_of(workload, plan.phase), plan.batch, workload.strict_data is not None))


def check_python_allowed(reason: str, workload: Workload, plan: PhasePlan) -> None:
    """Raise ``NotSupportedError`` if the phase needs the engine. ``reason`` is why that cannot run it."""
    if workload.strict_data is not None:
        raise NotSupportedError(f"dataintegrity: strict needs the native engine, but {reason}")
    if plan.engine == "native":
        raise NotSupportedError(f"engine: native cannot run this phase, because {reason}; write auto")


def operations_of(workload: Workload, phase: Phase) -> frozenset[str]:
    """The names of the operations that can occur in a phase. Batches have those of their records."""
    return frozenset(name.removeprefix("BATCH_") for name in workload.operation_names(phase))
