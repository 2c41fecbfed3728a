"""The rules for the shipped model ``oltp`` that the interface of scenarios cannot express.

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
from ycsbpy.scenario.load_config import DEFAULT_BLOCKS, LoadConfig
from ycsbpy.scenario.model_identity import IDENTITIES, identity_of

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.config.property_class import Property
    from ycsbpy.scenario.definition import Scenario

__all__ = [
    "check_may_drop",
    "for_load",
    "for_run",
    "implied_by_parts",
    "is_oltp",
    "with_implied_values",
    "with_sysbench_names",
    "without_unused_steps",
]

_IN_PARTS = "a load in parts"
_ROWS_IN_BATCH = 1000
"""Also for small tables, because TiDB needs much more CPU for many small transactions."""


def is_oltp(config: Config) -> bool:
    return isinstance(config, LoadConfig) and identity_of(config.source) is IDENTITIES["oltp"]


def with_sysbench_names(entry: Property) -> Property:
    """Let the parameter ``test`` also accept full names such as ``oltp_read_write``."""
    return replace(entry, aliases=tuple(SYSBENCH_TESTS.items())) if entry.name == "test" else entry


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
    if not config.was_set("batch.size") and not config.dividing_property():  # all releases must divide shards alike
        adapted = adapted.with_value("batch.size", str(_ROWS_IN_BATCH), DEFAULT_BLOCKS)
    if config.value("rand_type") != config.value("load_rand_type") and config.was_set("rand_type"):
        adapted = adapted.with_warning("rand_type: is for runs; load_rand_type sets the distribution of k in a load")
    if config.dividing_property() and not config.was_set("index_first") and not config.continues_load():
        # Another part may be loaded by an earlier release, or with another recordcount.
        values = {name: text for name, text in IDENTITIES["oltp"].earlier_values if not config.was_set(name)}
        for name, text in values.items():
            adapted = adapted.with_value(name, text, _IN_PARTS)
        used = ", ".join(f"{name}={text}" for name, text in values.items())
        adapted = adapted.with_warning(f"a load in parts uses {used}; to keep the defaults, load with --workers")
    return adapted


def implied_by_parts(config: Config) -> list[str]:
    """The parameters that ``for_load`` has set for a partial load. They need not match those of an existing table,
    because their values work with every completely loaded table."""
    return [name for name in config.settings if config.origin(name) == _IN_PARTS]


def for_run(config: LoadConfig) -> Config:
    """Return the configuration of a run, with its warnings. Raises ``UsageError`` if its test has no statement."""
    counts = _statement_counts(config)
    if counts and not any(map(config.integer, counts)) and config.number(f"weight.{config.text('test')}"):
        raise config.error(counts[0], f"is 0, and so the test {config.text('test')} would send no query")
    unused = filter(config.was_set, config.parameter_roles()["unused_parameters"])
    warnings = [f"{name}: has no effect: the test {config.text('test')} does not use it" for name in unused]
    if config.value("table_prefix") and config.is_example("recordcount"):  # no manifest tells the size
        used = f"the first {config.integer('recordcount'):,} rows of each table are used"
        warnings.append(f"{used}; set recordcount to sysbench's --table-size")
    return replace(config, warnings=(*config.warnings, *warnings))


def _statement_counts(config: Config) -> list[str]:
    """The parameters that count the statements of the chosen test; none if it always sends one."""
    reads, writes = ["point_selects"], ["index_updates", "non_index_updates", "delete_inserts"]
    if config.boolean("range_selects"):
        reads += ["simple_ranges", "sum_ranges", "order_ranges", "distinct_ranges"]
    counts = {"read_only": reads, "write_only": writes, "read_write": reads + writes}
    counts |= {"update_index": ["index_updates"], "update_non_index": ["non_index_updates"]}
    return counts.get(config.text("test"), [])


def check_may_drop(config: Config) -> None:
    if config.value("table_prefix"):
        raise config.error(
            "table_prefix", "ycsbpy never drops tables that sysbench has prepared; use sysbench's cleanup"
        )
