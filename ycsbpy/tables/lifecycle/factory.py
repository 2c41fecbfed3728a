"""Selects the class that creates, loads and drops a workload's data. The class for scenario scripts is imported only
when it is needed."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.config import Config
from ycsbpy.scenario.load_config import DataLoadingConfig
from ycsbpy.tables.lifecycle.base import DataLifecycle

if TYPE_CHECKING:
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Workload


def make_data_lifecycle(source: Workload | Config) -> DataLifecycle:
    """Return the object that creates, loads, checks and drops the data of a workload. ``source`` is the workload or its
    configuration."""
    config = source if isinstance(source, Config) else getattr(source, "config", None)
    if not isinstance(config, DataLoadingConfig):
        return DataLifecycle()

    from ycsbpy.scenario.workload import ScenarioWorkload
    from ycsbpy.tables.lifecycle.scenario import ScenarioDataLifecycle

    workload = config.make_workload(0) if source is config else source
    return ScenarioDataLifecycle(workload) if isinstance(workload, ScenarioWorkload) else DataLifecycle()


def open_table(driver: DriverBase, config: Config, name: str = "") -> BenchmarkTable | None:
    """Return a handle for the table ``name``, by default the configured table. Return ``None`` if the driver cannot
    manage tables."""
    return make_data_lifecycle(config).open_table(driver, config, name)
