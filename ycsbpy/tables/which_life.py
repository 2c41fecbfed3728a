"""Selects the ``Life`` for a workload. Scenario support is imported only when it is needed."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.config import Config
from ycsbpy.scenario.load_config import LoadConfig
from ycsbpy.tables.life import Life

if TYPE_CHECKING:
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.tables.table import Table
    from ycsbpy.workload.base import Workload

__all__ = ["life_of", "open_table"]


def life_of(source: Workload | Config) -> Life:
    """Return the data lifecycle hooks for a workload, or for the workload that a configuration names."""
    config = source if isinstance(source, Config) else getattr(source, "config", None)
    if not isinstance(config, LoadConfig):
        return Life()

    from ycsbpy.scenario.workload import ScenarioWorkload
    from ycsbpy.tables.scenario_life import ScenarioLife

    workload = config.make_workload(0) if source is config else source
    return ScenarioLife(workload) if isinstance(workload, ScenarioWorkload) else Life()


def open_table(driver: DriverBase, config: Config, name: str = "") -> Table | None:
    """Return the table ``name``, by default the configured one, or ``None`` if the driver has no catalog."""
    return life_of(config).open_table(driver, config, name)
