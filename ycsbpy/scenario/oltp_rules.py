"""What commands must know about the shipped model ``oltp``, and a scenario cannot declare.

With ``table_prefix``, the tables are sysbench's: the model then has no load, and keeps no notes. With ``index_first``,
it has no ``after_load``, so that the parts of its load need not wait for each other.
"""
# ruff: noqa: SLF001  these parts of Scenario are hidden from users

from __future__ import annotations

from copy import copy
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.config.config import Rank, Setting
from ycsbpy.config.shipped_workloads import SYSBENCH_TESTS
from ycsbpy.scenario.load_config import LoadConfig
from ycsbpy.scenario.model_identity import IDENTITIES, identity_of

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.scenario.definition import Scenario

__all__ = ["check_may_drop", "for_load", "for_run", "is_oltp", "with_implied_values", "without_unused_steps"]


def is_oltp(config: Config) -> bool:
    return isinstance(config, LoadConfig) and identity_of(config.source) is IDENTITIES["oltp"]


def with_implied_values(config: Config, name: str) -> Config:
    """Add the values that follow from ``table_prefix``, and from the ``name`` after ``-P``."""
    if name in SYSBENCH_TESTS and config.rank("test") < Rank.OPTION:
        test = Setting(SYSBENCH_TESTS[name], f"-P {name}", Rank.OPTION)
        config = replace(config, settings={**config.settings, "test": test})
    if config.value("table_prefix"):
        config = config.with_value("ignoremanifest", "true", "table_prefix")
    return config


def without_unused_steps(scenario: Scenario, config: Config) -> Scenario:
    scenario = copy(scenario)
    if config.value("table_prefix"):
        scenario.schema_steps, scenario._load_steps, scenario._after_load_steps = {}, {}, {}
    elif config.boolean("index_first"):
        scenario._after_load_steps = {}
    return scenario


def for_load(config: LoadConfig) -> Config:
    """Return the configuration of a load. Raises ``UsageError`` if the tables are sysbench's."""
    if config.value("table_prefix"):
        raise config.error(
            "table_prefix", "is for tables that sysbench has prepared; leave it out to load ycsbpy's own"
        )
    adapted: Config = config
    if config.value("rand_type") != config.value("load_rand_type") and config.was_set("rand_type"):
        adapted = adapted.with_warning("rand_type: is for runs; load_rand_type sets the distribution of k in a load")
    if config.dividing_property() and not config.was_set("index_first") and not config.continues_load():
        # Another part may be loaded by an earlier release, or with another recordcount.
        values = {name: text for name, text in IDENTITIES["oltp"].earlier_values if not config.was_set(name)}
        for name, text in values.items():
            adapted = adapted.with_value(name, text, "a load in parts")
        used = ", ".join(f"{name}={text}" for name, text in values.items())
        adapted = adapted.with_warning(f"a load in parts has {used}; --workers keeps the defaults")
    return adapted


def for_run(config: Config) -> Config:
    """Return the configuration of a run. No manifest tells the size of sysbench's tables."""
    if config.value("table_prefix") and config.is_example("recordcount"):
        used = f"the first {config.integer('recordcount'):,} rows of each table are used"
        return config.with_warning(f"{used}; set recordcount to sysbench's --table-size")
    return config


def check_may_drop(config: Config) -> None:
    if config.value("table_prefix"):
        raise config.error(
            "table_prefix", "ycsbpy never drops tables that sysbench has prepared; use sysbench's cleanup"
        )
