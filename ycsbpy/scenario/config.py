"""Builds the configuration for running a scenario (a workload scripted in Python). The script is stored in the
configuration, so that it reaches worker processes along with the settings."""

from copy import copy
from dataclasses import dataclass, fields, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ycsbpy.config.builtin_workloads import OLTP_TEST_BY_SYSBENCH_NAME, is_pgbench_script, is_scenario_script
from ycsbpy.config.config import Config, Rank, Setting, make_config, read_config
from ycsbpy.config.no_effect_warnings import no_effect_warning
from ycsbpy.config.origins import Origin, is_setting_source_one_of
from ycsbpy.config.property_class import Property, Section
from ycsbpy.config.values import Kind, format_value, printable
from ycsbpy.errors import PropertyError, UsageError
from ycsbpy.scenario import traits
from ycsbpy.scenario.builtin_identity import (
    BUILTIN_SCENARIO_VERSIONS,
    CHECKSUM_PROPERTY,
    benchmark_name_for_checksum,
    builtin_scenario_version,
)
from ycsbpy.scenario.definition import (
    DEFAULT_TXN_RETRIES,
    RegisteredFunction,
    validate_transaction_mode,
    validate_weight,
)
from ycsbpy.scenario.load_config import DataLoadingConfig
from ycsbpy.scenario.script import ScenarioSourceFile, load_scenario, raise_if_importing_user_script
from ycsbpy.scenario.signatures import check_signature
from ycsbpy.scenario.step_executor import bind_parameters, call_with_scenario_parameters
from ycsbpy.scenario.workers_property import (
    AUTO_WORKERS_KEYWORD,
    WORKERS_PROPERTY,
    make_worker_count_property,
    workers_setting,
)
from ycsbpy.workload.base import Workload
from ycsbpy.workload.registry import CORE_WORKLOAD_NAMES, ConfigWithWorkloadClass, properties_of_workload

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from ycsbpy.config import Command
    from ycsbpy.scenario.definition import Scenario
    from ycsbpy.scenario.workload import ScenarioWorkload

_RATE_PROPERTIES = ("target", "stages")
"""Either of these replaces a scenario's default for both."""
_UNSUPPORTED_PROPERTIES = {
    "workload": "the scenario is the workload",
    "batch.size": "a scenario makes its own batches, with get_many, put_many or a list in db.command",
    "dataintegrity": "a scenario has its own checks, which verify data runs",
    "history": "only operations on single records can be recorded, not those of a scenario",
}
_SUPPORTED_PROPERTIES = {
    "workload", "table", "seed", "profile", "ignoremanifest", "presplit", "force", "operationcount",
    "recordcount", "insertstart", "insertcount", "allowmisses", "batch.size", "dropdata",
}  # fmt: skip
"""The YCSB workload properties that also apply to workloads scripted in Python.

Setting any other workload property causes a warning, unless one of the script's functions takes it as an argument.
"""


@dataclass(frozen=True, kw_only=True)
class ScenarioConfig(DataLoadingConfig):
    """The configuration for running a scenario (a workload scripted in Python).

    Besides the standard settings, it holds the script, the values of the script's parameters, and the relative
    frequency of each operation.
    """

    @property
    def scenario(self) -> Scenario:
        return self.adapt_scenario_to_this_config(self._unmodified_scenario)

    @property
    def _unmodified_scenario(self) -> Scenario:
        return load_scenario(self.source) if isinstance(self.source, ScenarioSourceFile) else self.source

    def _post_load_item_callbacks(self) -> list[RegisteredFunction]:
        """Return the ``for_each=`` callbacks of all the script's ``after_load`` functions, even those that this
        configuration skips.

        Such a callback lists items, such as table names, and the ``after_load`` function runs once per item.
        """
        steps = self._unmodified_scenario._after_load_steps.values()  # noqa: SLF001
        return [step._argument_values_callback for step in steps if step._argument_values_callback]  # noqa: SLF001

    def adapt_scenario_to_this_config(self, scenario: Scenario) -> Scenario:
        return _decide_which_ops_use_transactions(traits.without_unused_load_functions(scenario, self), self)

    def is_example(self, name: str) -> bool:
        """Whether a setting's value is a default from the scenario script or from the data size, rather than the user's
        choice."""
        return is_setting_source_one_of(self.origin(name), Origin.SCENARIO, Origin.AUTOMATIC_BATCH_SIZE)

    def params_affecting_loaded_data(self) -> Sequence[str]:
        scenario = self.scenario
        hooks = (
            *scenario.schema_steps.values(),
            *scenario._after_load_steps.values(),  # noqa: SLF001  ours
            *self._post_load_item_callbacks(),
        )
        names = scenario._argument_names([*scenario.load_steps, *_data_size_callbacks(scenario), *hooks])  # noqa: SLF001  ours
        return [name for name in names if name in scenario.parameters]

    def schema_only_setting_names(self) -> Sequence[str]:
        """Return the names of the script's parameters that affect the table definitions but not the loaded rows, such
        as an index option."""
        load_arguments = {argument.name for step in self.scenario.load_steps for argument in step.arguments}
        return [name for name in self.params_affecting_loaded_data() if name not in load_arguments]

    def defaults_for_legacy_metadata(self) -> Mapping[str, str]:
        if (identity := builtin_scenario_version(self.source)) is None:
            return {}
        added = (
            name
            for name in self.params_affecting_loaded_data()
            if name not in identity.params_saved_since_first_release
        )
        earlier = dict(identity.legacy_parameter_defaults)
        return {name: earlier.get(name, self.properties[name].default or "") for name in added}

    def list_load_and_unused_params(self) -> Mapping[str, list[str]]:
        scenario = self.scenario
        operations = scenario.operations.values()
        idle = [*scenario.checks.values(), *(step for step in operations if not self.number(f"weight.{step.name}"))]
        steps = [step for step in (*scenario.steps, *_data_size_callbacks(scenario)) if step not in idle]
        choices = [*(step.weight_function for step in operations), *(step._transaction_mode_callback for step in steps)]  # noqa: SLF001  ours
        used = scenario._argument_names([*steps, *filter(None, choices), *self._post_load_item_callbacks()])  # noqa: SLF001  ours
        load_inputs = scenario._argument_names([*scenario.load_steps, *_data_size_callbacks(scenario)])  # noqa: SLF001  ours
        return {
            "load_parameters": [name for name in scenario.parameters if name in load_inputs],
            "unused_parameters": [name for name in scenario.parameters if name not in used],
        }

    def params_selecting_data_subset(self) -> Collection[str]:
        return self.scenario._subset_parameters  # noqa: SLF001  ours

    def check_drop_allowed(self) -> None:
        if name := traits.param_selecting_existing_tables(self.scenario, self):
            raise self.error(name, "ycsbpy never drops tables that another tool has prepared; use that tool's cleanup")

    def with_load_or_run_defaults(self, command: Command) -> Config:
        """Return the configuration with the defaults and warnings for ``ycsbpy load`` or ``ycsbpy run`` added."""
        if command == "load" and (name := traits.param_selecting_existing_tables(self.scenario, self)):
            raise self.error(name, "is for tables that another tool has prepared; leave it out to load ycsbpy's own")
        config = traits.config_for_partial_data_load(self) if command == "load" else self
        assert isinstance(config, ScenarioConfig)
        warnings = [*config.warnings, *traits.validation_warnings(config, command)]
        if command != "load":
            warnings += self._unused_parameter_warnings()
        return replace(config, warnings=tuple(dict.fromkeys(warnings)))._with_batch_size_if_loading(command)  # noqa: SLF001  of the same class

    def _unused_parameter_warnings(self) -> list[str]:
        """Return a warning for each parameter that the user set but that the scenario script will not use."""
        scenario = self.scenario
        check_inputs = scenario._argument_names(scenario.checks.values())  # noqa: SLF001  ours
        return [
            f"{name}: has no effect: no operation of this run uses it"
            for name in self.list_load_and_unused_params()["unused_parameters"]
            if self.was_set(name) and not self.is_example(name) and name not in check_inputs
        ]

    def _with_batch_size_if_loading(self, command: Command) -> Config:
        config = replace(self, is_load_command=command == "load")
        if command == "load":
            self.validate_load_settings()
        if not self._unmodified_scenario.loads_in_blocks:
            return config
        if command != "load" and not self.is_default("batch.size"):
            if self.is_example("batch.size"):
                return config.without("batch.size")
            return config.without("batch.size").with_warning(
                no_effect_warning("batch.size", "it is for the scenario's load")
            )
        if command == "load" and not self.was_set("batch.size"):
            return config.with_value("batch.size", str(self.default_batch_size()), Origin.AUTOMATIC_BATCH_SIZE)
        return config

    def make_workload(self, seed: int) -> ScenarioWorkload:
        from ycsbpy.scenario.load import ScenarioDataLoader
        from ycsbpy.scenario.workload import ScenarioWorkload

        kind = ScenarioDataLoader if self.is_load_command else ScenarioWorkload
        return kind(self.scenario, self, seed)


def _data_size_callbacks(scenario: Scenario) -> list[RegisteredFunction]:
    """Return the scenario's callbacks that compute record counts (``count=``) and table names (``tables=``) from its
    parameters."""
    functions = [*(step.count for step in scenario.load_steps), scenario._tables_function]  # noqa: SLF001  ours
    return [function for function in functions if isinstance(function, RegisteredFunction)]


def load_config_with_scenario(
    files: Sequence[str | Scenario | type[Workload]], *more: Any, extra: Sequence[Property] = (), **options: Any
) -> Config:
    """Load a configuration from property files and at most one scenario or ``Workload`` class.

    Pass the scenario in ``files``, as an object, a Python file, a built-in name, or any number of pgbench's scripts.
    For safety, property files cannot refer to scenarios, so they never run code. Other arguments go to
    ``read_config``.
    """
    others = [file for file in files if isinstance(file, str) and not is_scenario_script(file)]
    named = [file for file in files if file not in others]
    if not named:
        return read_config(others, *more, extra=extra, **options)
    raise_if_importing_user_script()
    source = _read_source(named, extra)
    scenario = _load_definition(source)
    if isinstance(scenario, type):
        checksum = _checksum_property(source.checksum if isinstance(source, ScenarioSourceFile) else None)
        extra = [*extra, checksum, *properties_of_workload(scenario)]
        return _with_workload_class(read_config(others, *more, extra=extra, **options), scenario, source)
    assert not isinstance(source, type)
    extra = [*extra, *_scenario_properties(scenario, _checksum_of(source))]
    if all(entry.name != WORKERS_PROPERTY for entry in extra):
        extra.append(make_worker_count_property(is_stateless=scenario._traits.uses_no_global_state))  # noqa: SLF001  ours
    config = _with_scenario_defaults(read_config(others, *more, extra=extra, **options), scenario, extra)
    if named[0] in OLTP_TEST_BY_SYSBENCH_NAME and config.rank("test") < Rank.OPTION:
        test = Setting(OLTP_TEST_BY_SYSBENCH_NAME[str(named[0])], f"-P {named[0]}", Rank.OPTION)
        config = replace(config, settings={**config.settings, "test": test})
    if name := traits.param_selecting_existing_tables(scenario, config):
        config = config.with_value("ignoremanifest", "true", name)
    _validate_config(config, scenario)
    config = _with_computed_operation_mix(config, scenario)
    settings = {**config.settings, "workload": Setting(f"scenario {scenario.name}", scenario.name, Rank.FILE)}
    warnings = (*config.warnings, *_config_warnings(config, scenario))
    read = (*config.files, *source.paths) if isinstance(source, ScenarioSourceFile) else config.files
    config = replace(config, settings=settings, warnings=warnings, files=read)
    return ScenarioConfig(**{each.name: getattr(config, each.name) for each in fields(Config)}, source=source)


def _read_source(
    named: Sequence[str | Scenario | type[Workload]], driver_properties: Sequence[Property]
) -> ScenarioSourceFile | Scenario | type[Workload]:
    if all(isinstance(name, str) and is_pgbench_script(name) for name in named):
        from ycsbpy.scenario.pgbench.files import PgbenchFiles

        return PgbenchFiles.read_all(list(map(str, named)), driver_properties)
    if len(named) > 1:
        raise UsageError(f"a command runs one scenario, not {' and '.join(map(str, named))}")
    return ScenarioSourceFile.read(named[0]) if isinstance(named[0], str) else named[0]


def _load_definition(source: object) -> Any:
    return source.load() if isinstance(source, ScenarioSourceFile) else source


def _with_workload_class(config: Config, workload_class: type[Workload], source: object) -> Config:
    """Return the configuration for running a ``Workload`` class. ``source`` is its file, or the class itself."""
    files = [source.path] if isinstance(source, ScenarioSourceFile) else []
    name = f"{Path(files[0]).stem if files else workload_class.__module__}:{workload_class.__name__}"
    if config.text("workload") not in (name, *CORE_WORKLOAD_NAMES):
        raise config.error("workload", f"{name} is the workload")
    settings = {**config.settings, "workload": Setting(name, name, Rank.FILE)}
    if isinstance(table := workload_class.table, str) and table != Workload.table and not config.was_set("table"):
        settings["table"] = Setting(table, name, Rank.FILE)  # for commands such as drop
    config = replace(config, settings=settings, files=(*config.files, *files))
    values = {each.name: getattr(config, each.name) for each in fields(Config)}
    return ConfigWithWorkloadClass(**values, find_workload_class=partial(_load_definition, source))


def _checksum_property(checksum: str | None) -> Property:
    return Property(CHECKSUM_PROPERTY, Kind.TEXT, checksum, "Shows whether two results are of the same scenario.")


def upgrade_legacy_settings(settings: Mapping[str, str]) -> dict[str, str]:
    """Update the settings saved with a result from an earlier release, so that it can be compared with new results.

    This applies only to built-in benchmarks whose behaviour has not changed since that release:

    - The checksum that identifies the benchmark's script is replaced by the current one.
    - Settings that did not exist yet get the values that reproduce the old behaviour.
    """
    if (builtin := benchmark_name_for_checksum(settings.get(CHECKSUM_PROPERTY, ""))) is None:
        return dict(settings)
    checksum = BUILTIN_SCENARIO_VERSIONS[builtin].script_checksum
    defaults = {
        entry.name: entry.default or ""
        for entry in _scenario_properties(load_scenario(ScenarioSourceFile.read(builtin)), checksum)
    }
    return {
        **defaults,
        **dict(BUILTIN_SCENARIO_VERSIONS[builtin].legacy_parameter_defaults),
        **settings,
        CHECKSUM_PROPERTY: checksum,
    }


def _checksum_of(source: ScenarioSourceFile | Scenario) -> str | None:
    if (identity := builtin_scenario_version(source)) is not None:
        return identity.script_checksum
    return source.checksum if isinstance(source, ScenarioSourceFile) else None


def _scenario_properties(scenario: Scenario, checksum: str | None) -> list[Property]:
    timestamps = format_value(bool(scenario.read_timestamps))
    return [
        *map(_with_sysbench_test_aliases, scenario.parameters.values()),
        *(
            Property(
                f"weight.{name}", Kind.FLOAT, format_value(float(step.weight)), "Its weight.", minimum=0, maximum=1e18
            )
            for name, step in scenario.operations.items()
        ),
        Property(
            "scenario.readtimestamps",
            Kind.BOOL,
            timestamps,
            "Whether a get outside a transaction asks PD for a timestamp.",
        ),
        _checksum_property(checksum),
    ]


def _with_sysbench_test_aliases(entry: Property) -> Property:
    """Add sysbench's test names, such as ``oltp_read_write``, as aliases for the choices of the ``test`` parameter. Any
    other parameter is returned unchanged."""
    aliases = tuple((name, test) for name, test in OLTP_TEST_BY_SYSBENCH_NAME.items() if test in entry.choices)
    return replace(entry, aliases=aliases) if entry.name == "test" else entry


def _with_scenario_defaults(config: Config, scenario: Scenario, extra: Sequence[Property]) -> Config:
    """Apply the scenario's default properties. They rank above the per-user configuration file, but below other files
    and flags."""
    values = dict(scenario.properties)
    if any(config.rank(name) >= Rank.FILE for name in _RATE_PROPERTIES):
        values = {name: value for name, value in values.items() if name not in _RATE_PROPERTIES}
    if scenario.has_transactions:
        values.setdefault("tikv.type", "txn")
    given = config.rank("tikv.type") >= Rank.FILE or "tikv.type" not in values
    if (config.text("tikv.type") if given else values["tikv.type"]) == "txn":
        values.setdefault("txn.retries", DEFAULT_TXN_RETRIES)
    try:
        defaults = make_config(values, extra=extra)
    except PropertyError as error:
        raise PropertyError(error.name, error.reason, f"scenario {scenario.name}") from None
    settings = {
        name: Setting(defaults.value(name), Origin.SCENARIO, Rank.FILE)
        for name in config.settings.keys() & defaults.settings.keys()
        if defaults.was_set(name) and config.rank(name) < Rank.FILE
    }
    return replace(config, settings={**config.settings, **settings})


def _with_computed_operation_mix(config: Config, scenario: Scenario) -> Config:
    """Return the configuration with the operation mix (``weight.NAME``) filled in, by evaluating callbacks such as
    ``weight=lambda writes: 5 if writes else 0``. Weights that the user set are kept."""
    weights = {}
    for name, step in scenario.operations.items():
        if step.weight_function is not None and not config.was_set(f"weight.{name}"):
            weight = validate_weight(call_with_scenario_parameters(step.weight_function, scenario, config), name)
            if weight != step.weight:
                weights[f"weight.{name}"] = Setting(weight, Origin.SCENARIO, Rank.FILE)
    return replace(config, settings={**config.settings, **weights})


def _decide_which_ops_use_transactions(scenario: Scenario, config: Config) -> Scenario:
    """Return the scenario script's definition, with each ``transaction=`` callback replaced by its result. These
    callbacks let a setting decide whether an operation runs in a transaction."""
    chosen = {
        name: replace(
            step, transaction=validate_transaction_mode(call_with_scenario_parameters(function, scenario, config), name)
        )
        for name, step in scenario.operations.items()
        if (function := step._transaction_mode_callback) is not None  # noqa: SLF001  ours
    }
    if chosen:
        scenario = copy(scenario)
        scenario.operations = scenario.operations | chosen
    return scenario


def _validate_config(config: Config, scenario: Scenario) -> None:
    for name, reason in _UNSUPPORTED_PROPERTIES.items():
        if not config.is_default(name) and not (name == "batch.size" and scenario.loads_in_blocks):
            raise config.error(name, f"{reason}; leave it out")
    if (
        workers := workers_setting(config) or "1"
    ) != AUTO_WORKERS_KEYWORD and not workers.isdecimal():  # a file must not name a scheduler
        raise config.error(WORKERS_PROPERTY, f'"{printable(workers)}" is neither a number nor auto')
    if scenario.atomic and config.text("tikv.type") != "raw":
        raise config.error("tikv.type", "is txn, but atomic=True and compare-and-swap are only for raw data")
    scenario._check_argument_name_clashes()  # noqa: SLF001  ours
    for step in scenario.steps:
        check_signature(step, scenario)
    for step in (*scenario.steps, *_data_size_callbacks(scenario)):
        bind_parameters(step, scenario, config)


def _config_warnings(config: Config, scenario: Scenario) -> list[str]:
    arguments = set(scenario._argument_names([*scenario.steps, *_data_size_callbacks(scenario)]))  # noqa: SLF001  ours
    used = _SUPPORTED_PROPERTIES | arguments
    has_custom_counts = scenario.load_steps and all(step.count is not None for step in scenario.load_steps)
    if has_custom_counts and "recordcount" not in arguments and config.origin("recordcount") is not Origin.SCENARIO:
        used -= {"recordcount"}
    unused = [
        name
        for name, entry in config.properties.items()
        if entry.section in (Section.RECORDS, Section.OPERATIONS) and config.rank(name) >= Rank.FILE
        if name not in used and "insertion_retry" not in name
    ]
    warnings: list[str] = []
    if unused:
        text = f"the scenario does not use {', '.join(unused)}"
        warnings.append(no_effect_warning(unused, "the scenario does not use it", text))
    if scenario._traits.params_selecting_existing_tables and config.text("table") != scenario.properties["table"]:  # noqa: SLF001  ours
        warnings.append(f"--table names only the scenario's metadata; {traits.hint_on_using_other_tables(scenario)}")
    if scenario.schema_steps and not scenario.loads_in_blocks:
        warnings.append(
            "the scenario has a schema but no tables=[…], so its load is slow, and nothing checks its tables"
        )
    return warnings
