"""Implements the advanced options of scenario scripts, such as declaring primary key ranges, or running on tables that
sysbench has created. Scripts set these options with ``Scenario.traits``."""
# ruff: noqa: SLF001  these parts of Scenario are hidden from users

from copy import copy
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, cast

from ycsbpy.config.origins import Origin
from ycsbpy.config.values import format_value, printable
from ycsbpy.errors import UsageError
from ycsbpy.scenario.step_executor import call_with_scenario_parameters, table_names

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ycsbpy.config import Command, Config
    from ycsbpy.scenario.definition import RegisteredFunction, Scenario
    from ycsbpy.scenario.load_config import DataLoadingConfig


def param_selecting_existing_tables(scenario: Scenario, config: Config) -> str:
    """Return the name of the parameter that points the scenario at tables created by another tool, such as sysbench.
    Return an empty string if no such parameter is set."""
    return next((name for name in scenario._traits.params_selecting_existing_tables if not config.is_default(name)), "")


def hint_on_using_other_tables(scenario: Scenario) -> str:
    """Return a hint for a user who wants a scenario to use different tables. It names the ``-p`` parameters that select
    them, if there are any."""
    parameters = (scenario.parameters[name] for name in scenario._traits.params_selecting_existing_tables)
    flags = " or ".join(f"-p {each.name}={each.choices[-1] if each.choices else '…'}" for each in parameters)
    return f"for another tool's tables, write {flags}" if flags else "the scenario's statements name its tables"


def arguments_for_each_hook_call(
    step: RegisteredFunction, scenario: Scenario, config: Config
) -> Sequence[tuple[object, ...]]:
    """Return the extra arguments for each call of an ``after_load`` hook.

    If the hook's ``for_each`` callback lists ``a`` and ``b``, the result is ``[(a,), (b,)]``. A hook without
    ``for_each`` is called once, so the result is ``[()]``.
    """
    if step._argument_values_callback is None:
        return [()]
    return [
        (item,)
        for item in cast(
            "Iterable[object]", call_with_scenario_parameters(step._argument_values_callback, scenario, config)
        )
    ]


def primary_key_bounds_by_table(config: DataLoadingConfig) -> Mapping[str, Sequence[int]]:
    """Return the highest value of each primary key column, by table, as declared in the scenario script. Raises
    ``UsageError`` for an unknown table."""
    scenario = config.scenario
    if (step := scenario._traits.primary_key_bounds_callback) is None:
        return {}
    ranges = cast("Mapping[str, Sequence[int]]", call_with_scenario_parameters(step, scenario, config))
    if unknown := sorted(ranges.keys() - table_names(scenario, config)):
        raise UsageError(f"key_ranges: {printable(unknown[0])} is not in tables=")
    return ranges


def without_unused_load_functions(scenario: Scenario, config: Config) -> Scenario:
    """Return the scenario without the functions that this configuration does not need.

    - If the tables were prepared outside ycsbpy, for example by sysbench, all functions that create or load tables are
      removed.
    - An ``after_load`` function that runs once per item (``for_each=``) is removed if there are no items.
    """
    if param_selecting_existing_tables(scenario, config):
        scenario = copy(scenario)
        scenario.schema_steps, scenario._load_steps, scenario._after_load_steps = {}, {}, {}
    needed = {
        name: step
        for name, step in scenario._after_load_steps.items()
        if arguments_for_each_hook_call(step, scenario, config)
    }
    if len(needed) < len(scenario._after_load_steps):
        scenario = copy(scenario)
        scenario._after_load_steps = needed
    return scenario


def config_for_partial_data_load(config: DataLoadingConfig) -> Config:
    """Apply the scenario script's special defaults for loading only part of the data, as with ``--shard`` or a
    time limit.

    For example, a script may create its indexes before the load rather than after it, because no shard can tell when
    the whole load is done.
    """
    is_split = bool(config.setting_that_limits_load_range())
    if not (is_split or config.loads_usable_prefix) or not config.loads_data_in_stages or config.is_resumed_load():
        return config
    declared = config.scenario._traits.overrides_when_loading_subset
    values = {name: format_value(value) for name, value in declared.items() if not config.was_set(name)}
    adapted: Config = config
    for name, text in values.items():
        adapted = adapted.with_value(name, text, Origin.MULTIPART_LOAD_DEFAULT)
    used = ", ".join(f"{name}={text}" for name, text in values.items())
    if not is_split:
        return adapted.with_warning(f"a load with a time limit uses {used}") if used else config
    return adapted.with_warning(f"a load in parts uses {used}; to keep the defaults, load with --workers")


def auto_overridden_setting_names(config: Config) -> list[str]:
    """Return the names of the settings that ycsbpy changed automatically because only part of the data is being loaded.

    When records are added to a fully loaded table, the schema check allows these settings to differ from the original
    load's, because the user did not choose them.
    """
    return [name for name in config.settings if config.origin(name) is Origin.MULTIPART_LOAD_DEFAULT]


def validation_warnings(config: DataLoadingConfig, command: Command) -> list[str]:
    """Call the scenario's ``validate`` function, which may raise ``UsageError``, and return its warnings."""
    scenario = config.scenario
    if (step := scenario._traits.parameter_validator) is None:
        return []
    step = replace(step, function=partial(step.function, command), arguments=step.arguments[1:])
    return [
        printable(text, 400)
        for text in cast("Sequence[str] | None", call_with_scenario_parameters(step, scenario, config)) or ()
    ]
