"""Queries the size of tables for which ycsbpy has no metadata, such as tables created by another tool or restored from
a backup."""
# ruff: noqa: SLF001  these parts of Scenario are hidden from users

from typing import TYPE_CHECKING

from ycsbpy.config.origins import Origin
from ycsbpy.config.values import format_value
from ycsbpy.errors import RunError
from ycsbpy.scenario.hooks import call_hook_with_db, open_db_without_metrics
from ycsbpy.scenario.traits import param_selecting_existing_tables

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.scenario.load_config import DataLoadingConfig


async def with_detected_table_size(config: DataLoadingConfig, driver: DriverBase) -> Config:
    """Query the size of the existing tables, and return the configuration with that size filled in. Values that the
    user set are kept.

    Raises ``ClusterError`` if the database fails, and ``RunError`` if tables from another tool, such as sysbench, are
    unusable. Errors in ycsbpy's own tables are left for a later check to report.
    """
    scenario = config.scenario
    step = scenario._traits.table_size_callback
    if step is None or config.was_table_size_read_from_db():
        return config
    given = {name for name in config.settings if config.was_set(name) and not config.is_example(name)}
    try:
        with open_db_without_metrics(scenario, config, driver, only_reads=True) as db:
            found = await call_hook_with_db(db, step, scenario, config, given)
    except RunError as error:
        if name := param_selecting_existing_tables(scenario, config):
            raise RunError(f"{name}: the tables cannot be used: {error}") from error
        return config  # the command itself reports that the scenario's tables are missing
    values = {name: format_value(value) for name, value in found.items() if name not in given}
    completed: Config = config
    for name, text in values.items():
        completed = completed.with_value(name, text, Origin.DETECTED_FROM_TABLES)
    used = ", ".join(f"{name}={text}" for name, text in values.items())
    return completed.with_warning(f"using {used}, as found in the tables") if values else config
