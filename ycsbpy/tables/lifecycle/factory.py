"""Chooses the adapter of a workload. Those of scenarios and traces are imported only when they are needed."""

from typing import TYPE_CHECKING

from ycsbpy.scenario.load_config import DataLoadingConfig
from ycsbpy.tables.lifecycle.adapter import WorkloadAdapter
from ycsbpy.tables.lifecycle.base import DataLifecycle
from ycsbpy.tables.lifecycle.records import RecordsAdapter
from ycsbpy.workload.core import CoreWorkload
from ycsbpy.workload.user_errors import is_defined_by_ycsbpy

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Workload


def adapt(workload: Workload, *, is_ready_made: bool = False) -> WorkloadAdapter:
    """Return the adapter for the workload's kind. ``is_ready_made`` says that it was passed as an object."""
    if isinstance(workload, CoreWorkload):
        return RecordsAdapter(workload, is_ready_made=is_ready_made)
    if isinstance(getattr(workload, "config", None), DataLoadingConfig):
        from ycsbpy.scenario.workload import ScenarioWorkload
        from ycsbpy.tables.lifecycle.scenario import ScenarioAdapter

        if isinstance(workload, ScenarioWorkload):
            return ScenarioAdapter(workload)
    elif is_defined_by_ycsbpy(type(workload)):
        from ycsbpy.tables.lifecycle.trace import TraceAdapter
        from ycsbpy.workload.trace import ReplayWorkload

        if isinstance(workload, ReplayWorkload):
            return TraceAdapter(workload)
    return WorkloadAdapter(workload, is_ready_made=is_ready_made)


def make_data_lifecycle(config: Config) -> DataLifecycle:
    """Return the object that opens, examines and drops the tables of the configured workload."""
    return adapt(config.make_workload(0)).tables if isinstance(config, DataLoadingConfig) else DataLifecycle()


def open_table(driver: DriverBase, config: Config, name: str = "") -> BenchmarkTable | None:
    """Return a handle for the table ``name``, by default the configured table. Return ``None`` if the driver cannot
    manage tables."""
    return make_data_lifecycle(config).open_table(driver, config, name)
