"""Plans a sweep: builds every combination of the varied values, and validates each without contacting a server."""

from __future__ import annotations

import csv
import hashlib
import math
import os
import re
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from itertools import product
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.commands.find_capacity import make_capacity_search_executor, max_rate_search_from_config
from ycsbpy.comparison.gate import Gate
from ycsbpy.comparison.rows import CAPACITY_METRIC_NAME, PERCENTILES, STORE_METRIC_NAMES, Metric
from ycsbpy.comparison.settings import differing_settings
from ycsbpy.config import Config, Placed
from ycsbpy.config.builtin_workloads import find_builtin_workload, is_scenario_script
from ycsbpy.config.config import to_property_text
from ycsbpy.config.masking import MASK, masked, register_secrets, secret_fingerprint
from ycsbpy.config.origins import Origin
from ycsbpy.config.values import printable
from ycsbpy.config.variable_expansion import defer_variables
from ycsbpy.drivers.database_names import database_as_text, parse_database_name_or_url
from ycsbpy.drivers.go_bindings import has_checkout
from ycsbpy.drivers.registry import declared_database, driver_properties, make_database, with_checkout
from ycsbpy.drivers.server_names import BUILT_IN_DATABASES
from ycsbpy.drivers.user_drivers import IsolatedPlugin
from ycsbpy.errors import NoScansError, PropertyError, UsageError
from ycsbpy.experiment.plugins import check_isolated_jobs, describe_plugin_processes, isolate_plugins
from ycsbpy.experiment.sides import can_give_sides, choose_sides
from ycsbpy.experiment.store_rules import check_can_interleave, config_for_turns, has_own_store, store_variables
from ycsbpy.fleet.launcher import make_launcher
from ycsbpy.jobs.cost_checks import NO_COST_IN_SEARCH, check_cost_can_be_counted
from ycsbpy.jobs.job import Job
from ycsbpy.jobs.job_files import measurement_output_files
from ycsbpy.jobs.offline_checks import check_database_supports_job, validate_job_without_connecting
from ycsbpy.jobs.plans import phase_plans
from ycsbpy.jobs.plugin_process import CannotIsolateError
from ycsbpy.ops import TOTAL, Phase
from ycsbpy.report.run_extract import extract_run
from ycsbpy.report.sweep.comparability import (
    check_gate_sees_all_servers,
    describe_sides,
    pair_values,
)
from ycsbpy.report.sweep.state import describe_skipped_scans
from ycsbpy.report.sweep.turn_totals import MIN_OPERATIONS_BY_RANK
from ycsbpy.report.sweep.variants import (
    ADDRESS_PROPERTY_SUFFIXES,
    CHECKOUT_SETTING_NAME,
    WORKLOAD_SETTING_NAME,
    variant_name,
)
from ycsbpy.scenario.builtin_identity import CHECKSUM_PROPERTY, BuiltinScenarioVersion, builtin_scenario_version
from ycsbpy.scenario.config import ScenarioConfig
from ycsbpy.scenario.definition import Scenario
from ycsbpy.scenario.workers_property import WORKERS_PROPERTY, workers_setting
from ycsbpy.statistics.paired_runs import MIN_PAIRS
from ycsbpy.tables.lifecycle.factory import make_data_lifecycle
from ycsbpy.tables.metadata.manifest import properties_that_define_dataset
from ycsbpy.wording import WarningLine, format_count, format_seconds
from ycsbpy.workload.base import Workload
from ycsbpy.workload.registry import workload_names

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from pathlib import Path

PreRunHook = str | Callable[[dict[str, str]], object]
ConfigFactory = Callable[[str, Sequence[Any], Mapping[str, str], Callable[[str], bool]], Config]
"""A function that builds a configuration from a database name, workload files, overriding values, and a test for the
unknown properties that it must tolerate."""

RELOAD_MODES = ("changed", "always", "never")
_YCSB_WORKLOADS_IN_RUN_ORDER = ("a", "b", "c", "f", "d", "e")
"""The order in which ``--suite`` runs the YCSB workloads. D and E come last, because their inserts force a reload of
the table."""
_DATABASE_SETTING_NAME, _FILE_SETTING_NAME, _ENV_PREFIX = "database", "file", "env."
_CONNECTION_SETTING_PATTERN = re.compile(
    "|".join(rf"{entry.name}\.(?:{pattern})" for entry in BUILT_IN_DATABASES for pattern in entry.connection_settings)
)
"""Matches connection settings, such as timeouts and TLS. Changing one between benchmark runs needs no reload of the
table, unless the setting also affects how tables are stored."""
_TABLE_STORAGE_SETTING_PATTERN = re.compile(
    "|".join(pattern for entry in BUILT_IN_DATABASES for pattern in entry.table_storage_settings)
)
"""Matches the driver settings that can affect how tables are stored, such as the storage engine or tablespace."""
_ROW_COUNT_PRESERVING_OPERATIONS = {"READ", "UPDATE", "SCAN", "READ_MODIFY_WRITE", "BATCH_READ", "BATCH_UPDATE"}
_SETTING_NAME_ALIASES = {
    "go_ycsb": CHECKOUT_SETTING_NAME,
    "db": _DATABASE_SETTING_NAME,
    "threads": "threadcount",
    "pd": "tikv.pd",
    "cluster": "tikv.pd",
    "duration": "maxexecutiontime",
}
_SETTINGS_THAT_ADD_PROPERTIES = (
    _DATABASE_SETTING_NAME,
    _FILE_SETTING_NAME,
    WORKLOAD_SETTING_NAME,
    CHECKOUT_SETTING_NAME,
    "tikv.driver",
)
_MAX_SETTING_COMBINATIONS, _MAX_RUNS = 1000, 10_000
_DEFAULT_PAIRS = 20
_DEFAULT_RUNS_FOR_GATE = 3
"""With fewer runs, the run-to-run variance is unknown, and noise would often fail the gate of an unchanged build."""


@dataclass(frozen=True, slots=True)
class SweepOptions:
    """The options that apply to all runs of a parameter sweep.

    - ``database``: the default database.
    - ``capacity``: whether each run searches for the highest sustainable rate, up to ``max_rate``.
    - ``reload``: when to reload tables between runs: ``always``, ``never``, or once a run has ``changed`` the row
      count.
    - ``workers``: the unparsed value of ``--workers``, such as a process count.
    - ``server``: the shell command that starts a new server for each run.
    - ``needs_comparisons``: whether the user wants the rows' comparisons as JUnit XML.
    - ``functions``: whether the stores' functions are sampled and compared.
    - ``resume``: whether the runs that the folder already has are used.
    """

    database: str
    repeat: int = 1
    capacity: bool = False
    minutes: float = 3.0
    max_rate: float | None = None
    before: PreRunHook | None = None
    before_timeout: float = 600.0
    reload: str = "changed"
    workers: str | None = None
    go_ycsb: str | Path | None = None
    server: str | None = None
    server_timeout: float = 120.0
    interleave: bool = False
    gate: Gate = field(default_factory=Gate)
    needs_comparisons: bool = False
    functions: bool = False
    resume: bool = False

    @staticmethod
    def default_repeat(gate: Gate, *, interleave: bool) -> int:
        if interleave:
            return _DEFAULT_PAIRS
        return _DEFAULT_RUNS_FOR_GATE if gate.conditions and not gate.limits_only_cost else 1

    def __post_init__(self) -> None:
        if not isinstance(self.repeat, int) or self.repeat < 1:
            raise UsageError(f"repeat: {self.repeat!r} is not a whole number from 1")
        if self.reload not in RELOAD_MODES:
            raise UsageError(f"reload: {self.reload!r} is not one of {', '.join(RELOAD_MODES)}")
        if self.max_rate is not None and not self.capacity:
            raise UsageError("--max-rate needs --capacity; --target limits the rate of a run")
        make_capacity_search_executor(self.minutes, max_rate=self.max_rate)  # checks the rate
        if self.server is not None and not (isinstance(self.server, str) and self.server.strip()):
            raise UsageError("--server: write the shell command that runs the server")
        if self.server and "://" in (self.workers or ""):
            raise UsageError("--server: starts the server on this machine, so it needs local workers")
        if self.functions and not self.interleave:
            raise UsageError("--functions: compares two sides in turns, so add --interleave")
        if self.interleave and self.repeat < MIN_PAIRS:
            raise UsageError(f"--interleave: needs at least --repeat {MIN_PAIRS}, because each pair is one sample")
        if self.interleave and (self.capacity or self.workers not in (None, "1")):
            raise UsageError(f"--interleave: cannot be combined with {'--capacity' if self.capacity else '--workers'}")

    @property
    def has_workers(self) -> bool:
        """Whether the jobs run in other processes than the sweep's."""
        return self.interleave or self.workers not in (None, "1")

    @property
    def needs_every_side(self) -> bool:
        """Whether a workload must run on all databases or on none, because a gate or the turns compare them."""
        return self.interleave or bool(self.gate.conditions)

    def make_job(self, database: str, config: Config) -> Job:
        """Build the job for one run. Raises ``UsageError``."""
        return (
            max_rate_search_from_config(database, config, self.minutes)
            if self.capacity
            else Job.from_config("run", database, config)
        )


@dataclass(frozen=True, eq=False)
class SweepCase:
    """One variant of a sweep: a combination of varied settings, such as ``workload=a threadcount=8``.

    - ``varied_settings``: the varied settings.
    - ``redacted_settings``: the same settings with secrets hidden, for display.
    - ``job``: the validated benchmark job. Its table is chosen later, before each run.
    """

    varied_settings: dict[str, str]
    redacted_settings: dict[str, str]
    config: Config
    job: Job
    hashes_of_secret_settings: tuple[str, ...] = ()
    """Hashes that distinguish configurations which differ only in a secret, such as a password. The secret itself is
    shown as ``***``."""
    has_own_store: bool = False
    """Whether each run gets a new store, in the folder ``SWEEP_DATA`` or from ``--server``."""

    @property
    def name(self) -> str:
        return variant_name(self.redacted_settings)

    @property
    def database(self) -> str:
        return self.job.database

    @property
    def builtin_scenario_version(self) -> BuiltinScenarioVersion | None:
        """Version information about the built-in scenario script in use, such as its source checksum; ``None`` for
        other workloads."""
        return builtin_scenario_version(self.config.source) if isinstance(self.config, ScenarioConfig) else None

    @property
    def non_default_settings(self) -> dict[str, str]:
        """The settings that differ from their defaults.

        A ``batch.size`` that a built-in benchmark sets itself is excluded, because it affects only data loading, not
        the measured run.
        """
        is_tuned = self.builtin_scenario_version is not None and self.config.is_example("batch.size")
        return (self.config.without("batch.size") if is_tuned else self.config).non_default()

    @cached_property
    def driver_name_and_settings(self) -> tuple[str, ...]:
        """A key that identifies the database server: the driver's name and settings, without secrets.

        Every driver setting is included, because any of them may select another server or change how tables are stored.
        Empty for TiKV, whose clusters are identified by their PD address instead.
        """
        database = make_database(self.database, self.job.config)
        if database.needs_tikv:
            return ()
        values = self.config.everything()
        declared = [entry.name for entry in database.choice.driver_class.properties]
        names = (name for name in declared if not name.endswith(".*"))
        prefixes = tuple(name.removesuffix("*") for name in declared if name.endswith(".*"))
        variables = (
            f"{name}={value}" for name, value in self.non_default_settings.items() if name.startswith(prefixes)
        )
        return (self.database, *(values.get(name, "") for name in names), *variables)

    @cached_property
    def database_address_parts(self) -> list[str]:
        """The settings that locate the database, such as host, port and database name, without connection options."""
        properties = make_database(self.database, self.job.config).choice.driver_class.properties
        values = self.config.everything()
        return [
            values.get(entry.name, "").partition("?")[0]
            for entry in properties
            if entry.name.endswith((".db", *ADDRESS_PROPERTY_SUFFIXES))
        ]

    @cached_property
    def settings_that_identify_table(self) -> list[str]:
        """The driver settings that may change which table is used or how it is stored, such as the host or the storage
        engine."""
        if not self.driver_name_and_settings:
            return []
        names = tuple(entry.name.rstrip("*") for entry in driver_properties(self.database))
        settings = [f"{name}={value}" for name, value in self.non_default_settings.items() if name.startswith(names)]
        return [
            self.database,
            *(
                each
                for each in settings
                if not _CONNECTION_SETTING_PATTERN.match(each) or _TABLE_STORAGE_SETTING_PATTERN.search(each)
            ),
        ]

    @property
    def table_storage_settings(self) -> list[str]:
        return list(filter(_TABLE_STORAGE_SETTING_PATTERN.search, self.settings_that_identify_table))

    @property
    def varied_env_var_values(self) -> list[str]:
        """The values of the environment variables that change from run to run, as in ``--vary env.CACHE=1G,4G``. Only
        the user's setup command receives them; they do not change the benchmark's settings."""
        return [text for name, text in self.varied_settings.items() if name.startswith(_ENV_PREFIX)]

    @cached_property
    def can_load_and_drop_tables(self) -> bool:
        """Whether the sweep loads and drops tables in this database. It deletes a store of its own as a whole."""
        return not self.has_own_store and make_database(self.database, self.job.config).can_manage_tables

    @cached_property
    def hardcoded_table_names(self) -> set[str]:
        """The fixed table names in a scenario's statements, which the ``table`` property does not affect."""
        return set(make_data_lifecycle(self.config).tables_listed_in_script)

    @property
    def uses_user_managed_tables(self) -> bool:
        """Whether the tables belong to an application or another tool, so that ycsbpy must not load or drop them."""
        return bool(self.hardcoded_table_names) and not self.job.workload.needs_load

    @cached_property
    def may_create_undeclared_tables(self) -> bool:
        """Whether the scenario script runs its own DDL without listing the names of the tables that it creates."""
        if self.hardcoded_table_names or not make_data_lifecycle(self.config).runs_custom_ddl:
            return False
        return make_database(self.database, self.config).has_scenario_tables

    def may_share_table_names(self, other: SweepCase) -> bool:
        """Return whether this configuration and ``other`` may use the same table names, so that their data cannot
        coexist in one database."""
        return bool(self.hardcoded_table_names & other.hardcoded_table_names) or (
            self.may_create_undeclared_tables and other.may_create_undeclared_tables
        )

    @property
    def operations_that_delete_rows(self) -> list[str]:
        """The names of the workload's operations that delete loaded rows, which later runs would then miss."""
        if not isinstance(self.config, ScenarioConfig):
            return []
        declared = self.config.scenario._traits.operations_that_delete_rows  # noqa: SLF001
        return [name for name in self.job.workload.operation_names(Phase.RUN) if name in declared]

    @cached_property
    def may_change_row_count(self) -> bool:
        """Whether a run may add or remove records. Scenarios are assumed to, unless they declare otherwise."""
        operations = set(self.job.workload.operation_names(Phase.RUN))
        if not isinstance(self.config, ScenarioConfig):
            return not operations <= _ROW_COUNT_PRESERVING_OPERATIONS
        growing = self.config.scenario._traits.operations_that_insert_rows  # noqa: SLF001  hidden from users
        return growing is None or bool(operations.intersection(growing) or self.operations_that_delete_rows)

    def must_reload_table_after_run(self, reload_mode: str) -> bool:
        """Return whether the table must be reloaded after running this configuration.

        The mode is ``always``, ``never``, or ``changed`` (only if the run may change the row count).
        """
        return reload_mode == "always" or (reload_mode == "changed" and self.may_change_row_count)

    @property
    def expected_duration_s(self) -> float | None:
        """The expected duration of a run, or ``None`` if it depends on the database's speed."""
        plan = phase_plans(self.job, load_first=False)[-1]
        times = [
            plan.time_limit_s,
            plan.max_operations / plan.target_rate if plan.max_operations and plan.target_rate else None,
        ]
        return min(filter(None, times)) + self.job.settings.warmup_seconds if any(times) else None


class SweepRun(NamedTuple):
    """One benchmark run: a combination of settings (``case``) and a repetition number, counted from 1."""

    case: SweepCase
    repetition: int
    block: int = 0
    """The number of the group of runs with which this one is made back to back."""

    @property
    def report_file_name(self) -> str:
        """The file name of the run's report. A checksum keeps it unique if unsafe characters had to be replaced."""
        name = ",".join(f"{name}={value}" for name, value in self.case.redacted_settings.items()) or "run"
        safe = re.sub(r"[^a-z0-9=,._-]+", "_", name.lower())[:120]
        return f"{safe}{f'-{short_hash(name)}' * (safe != name)}.{self.repetition}.json"

    @property
    def recording_file_name(self) -> str:
        """The file name of the recording that ``--functions`` keeps. All runs of a variant share it."""
        return f"{self.report_file_name.removesuffix(f'.{self.repetition}.json')}.perf.data"


@dataclass(frozen=True)
class SweepPlan:
    """All combinations of settings that a parameter sweep will benchmark, and the options that they share."""

    cases: tuple[SweepCase, ...]
    options: SweepOptions
    store_variables: tuple[str, ...] = ()
    """Which of ``SWEEP_DATA`` and ``SWEEP_PORT`` the sweep sets."""
    side_setting: str = ""
    """The varied setting whose values are compared; empty if there is none."""
    warnings: tuple[str, ...] = ()
    is_suite: bool = False
    without_scans: tuple[str, ...] = ()
    """The databases on which the suite skips workload E."""

    @classmethod
    def build(
        cls,
        files: Sequence[Any],
        vary: Iterable[tuple[str, Sequence[Any]]],
        configure: ConfigFactory,
        options: SweepOptions,
        *,
        suite: bool = False,
    ) -> SweepPlan:
        """Plan a benchmark for every combination of the settings in ``vary``. Raises ``UsageError`` for an invalid
        combination."""
        for file in files:
            _reject_workload_object(file)
        variables = _validate_varied_settings(
            [*[(WORKLOAD_SETTING_NAME, _YCSB_WORKLOADS_IN_RUN_ORDER)] * suite, *vary], options
        )
        if WORKLOAD_SETTING_NAME in variables and (own := [file for file in files if find_builtin_workload(str(file))]):
            raise UsageError(f"-P {own[0]} would override each of the varied workloads; leave it out")
        stand_ins = store_variables(variables, has_server=bool(options.server))
        with defer_variables(stand_ins):
            try:
                isolated = _with_isolated_plugins(variables, options)
                cases, without_scans = _build_cases(isolated, files, configure, options, is_suite=suite)
                check_isolated_jobs(case.job for case in cases)
            except CannotIsolateError:
                cases, without_scans = _build_cases(variables, files, configure, options, is_suite=suite)
        side, warnings = choose_sides([case.redacted_settings for case in cases], is_interleaved=options.interleave)
        _check_can_compare(cases, options, side)
        by_settings: dict[str, SweepCase] = {}
        for case in cases:
            if (same := by_settings.setdefault(_serialize_settings_with_secrets(case), case)) is not case:
                raise UsageError(f"{same.name} and {case.name} would have the same settings in their reports")
        if len({_secret_data_generation_params(case.config) for case in cases} - {()}) > 1:
            # A table's metadata omits secret values, so loads that differ only in a secret would look alike.
            options = replace(options, reload="always")
        return cls(tuple(cases), options, tuple(stand_ins), side, tuple(warnings), suite, without_scans)

    def with_saved_sides(self, setting: str) -> SweepPlan:
        """Return the plan that continues a folder whose runs compare the values of ``setting``."""
        settings = [case.redacted_settings for case in self.cases]
        if setting == self.side_setting or not can_give_sides(
            setting, settings, is_interleaved=self.options.interleave
        ):
            return self
        warning = f"this folder keeps the sides of {setting}; another --out compares those of {self.side_setting}"
        return replace(self, side_setting=setting, warnings=(*self.warnings, warning))

    @cached_property
    def plugin_warning(self) -> str:
        """The warning for plugins that may run other code than the user expects, if any may."""
        return describe_plugin_processes([case.job for case in self.cases], is_interleaved=self.options.interleave)

    @cached_property
    def runs(self) -> list[SweepRun]:
        """All benchmark runs in execution order.

        Each round runs every variant once. Compared variants form a block, and run back to back. Their order is
        reversed from block to block and from round to round (AB BA, BA AB), so that drift favours none of them.
        """
        blocks, runs = self._group_compared_cases(), list[SweepRun]()
        for number, (turn, (row, block)) in enumerate(product(range(self.options.repeat), enumerate(blocks))):
            runs += (SweepRun(case, turn + 1, number) for case in (block[::-1] if (turn + row) % 2 else block))
        return runs

    def _group_compared_cases(self) -> list[list[SweepCase]]:
        """Group the variants that differ only in the server. With one server, group those that do the same work."""
        settings: list[Mapping[str, str]] = [case.redacted_settings for case in self.cases]
        if self.options.interleave:
            return [[self.cases[old], self.cases[new]] for old, new in pair_values(settings, self.side_setting)]
        if not self.side_setting:
            settings = [extract_run("", case.job.build_report(())).work.settings for case in self.cases]
        names = [name for name in differing_settings(settings) if name != self.side_setting]
        groups: dict[object, list[SweepCase]] = {}
        for case, each in zip(self.cases, settings, strict=True):
            groups.setdefault((case.varied_settings.get(WORKLOAD_SETTING_NAME), *map(each.get, names)), []).append(case)
        return list(groups.values())

    def hash_case_settings(self, case: SweepCase) -> str:
        """Hash the settings of ``case``, to detect whether a saved result was produced with the same settings."""
        return self.hash_settings_and_script(
            case, case.non_default_settings, case.config.everything().get(CHECKSUM_PROPERTY)
        )

    def hash_settings_and_script(
        self, case: SweepCase, settings: Mapping[str, str], scenario_checksum: str | None
    ) -> str:
        """Hash a run's settings together with its scenario script's checksum. A saved result is reused only if this
        hash matches."""
        search = (float(self.options.minutes), float(self.options.max_rate or 0)) if self.options.capacity else ()
        optional = [*case.hashes_of_secret_settings]  # leaving out the others keeps the hashes of earlier releases
        if self.options.server or self.options.interleave:
            optional += [secret_fingerprint(self.options.server or ""), str(self.options.interleave)]
        if self.options.interleave:  # so that these pairs are never pooled with those of 0.12.0
            optional.append("turns wait for responses")
        if self.options.functions:
            optional.append("functions")
        return short_hash(settings, scenario_checksum, case.redacted_settings, case.database, search, *optional)

    def describe(self, remaining: Sequence[SweepRun]) -> Iterator[str]:
        """Yield lines that describe the plan and its remaining runs to the user."""
        total, kind = len(self.runs), " of capacity" * self.options.capacity
        yield (
            f"{format_count(len(self.cases), 'variant')}, "
            f"{format_count(self.options.repeat, 'run')}{kind} for each{', in turns' * self.options.interleave}"
        )
        for name in self.cases[0].redacted_settings:
            yield f"  {name}: {', '.join(dict.fromkeys(case.redacted_settings[name] for case in self.cases))}"
        if self.without_scans:
            yield f"skipped: {describe_skipped_scans(self.without_scans)}"
        if self.side_setting:
            yield describe_sides(self.side_setting, (case.redacted_settings[self.side_setting] for case in self.cases))
        yield from map(WarningLine, filter(None, (*self.warnings, self.plugin_warning)))
        writers = Counter(file for case in self.cases for file in measurement_output_files(case.job))
        if shared := dict.fromkeys(
            file.file_description for file, count in writers.items() if count * self.options.repeat > 1
        ):
            yield WarningLine(f"each run replaces {' and '.join(shared)} of the one before; see each run's JSON report")
        if any(case.has_own_store for case in self.cases):
            yield "each run loads a new store, which is deleted afterwards"
        if self.options.functions:
            yield "each pair then takes as many turns again, in which perf samples the functions"
        if self.options.resume:
            yield f"{total - len(remaining)} of {format_count(total, 'run')} are in the folder already"
        times = [run.case.expected_duration_s for run in remaining]
        if None in times:
            yield (
                f"{format_count(len(remaining), 'run')} to do, "
                "which end after their operations (--duration 1m sets a time)"
            )
        elif remaining:
            yield (
                f"{format_count(len(remaining), 'run')} to do: "
                f"about {format_seconds(sum(filter(None, times)) * (1 + self.options.functions))}, without loads"
            )


def parse_vary_option(text: str) -> tuple[str, list[str]]:
    """Parse ``NAME=A,B``. A value that contains commas must be in double quotes. Raises ``UsageError``."""
    name, equals, values = text.partition("=")
    register_secrets(name, values)
    try:
        items = [value.strip() for value in next(csv.reader([values], skipinitialspace=True, strict=True))]
    except csv.Error:
        items = []
    if not name.strip() or not equals or not items or not all(items):
        raise UsageError(f'--vary "{printable(name, 40)}": write NAME=VALUE,VALUE, such as threadcount=8,32')
    return name.strip(), items


def short_hash(*parts: object) -> str:
    """Return an eight-digit hexadecimal hash of the arguments."""
    return hashlib.sha256(ascii(parts).encode()).hexdigest()[:8]


def _setting_name(written: str) -> str:
    return WORKLOAD_SETTING_NAME if written == "script" else _SETTING_NAME_ALIASES.get(written.lower(), written.lower())


def _validate_varied_settings(
    vary: Iterable[tuple[str, Sequence[Any]]], options: SweepOptions
) -> dict[str, Sequence[Any]]:
    variables: dict[str, Sequence[Any]] = {}
    for written, values in vary:
        name = _setting_name(written)
        if name in variables or not values:
            raise UsageError(f"--vary {printable(name)}: {'is varied twice' if values else 'has no values'}")
        if name.startswith(_ENV_PREFIX) and not (options.before or options.server):
            raise UsageError(
                f"--vary {printable(name)}: only the command of --before or --server gets this value; name one"
            )
        variables[name] = values
        for value in values:
            _reject_workload_object(value)
            register_secrets(name, _format_setting_value(value))
    count = math.prod(map(len, variables.values()))
    if not variables and options.repeat == 1:
        raise UsageError("a sweep needs --vary NAME=VALUE,VALUE, --suite or --repeat N")
    if count > _MAX_SETTING_COMBINATIONS or count * options.repeat > _MAX_RUNS:
        limits = f"{_MAX_SETTING_COMBINATIONS:,} variants and {_MAX_RUNS:,} runs"
        raise UsageError(f"a sweep has at most {limits}, not {count:,} and {count * options.repeat:,}")
    return variables


def _check_can_compare(cases: Sequence[SweepCase], options: SweepOptions, side: str) -> None:
    """Raise ``UsageError`` if the variants have no old and new side for turns or a gate, or lack a gated metric."""
    if options.interleave and not can_give_sides(side, [case.redacted_settings for case in cases], is_interleaved=True):
        raise UsageError("--interleave needs exactly two sides, as in --vary go-ycsb=A,B or --vary env.build=A,B")
    if (options.gate.conditions or options.needs_comparisons) and not side:
        raise UsageError("--fail-on and --junit compare servers; vary database, pd, go-ycsb or an env.NAME")
    operations = set.intersection(*(set(case.job.workload.operation_names(Phase.RUN)) for case in cases))
    if options.gate.conditions:
        check_gate_sees_all_servers([case.redacted_settings for case in cases], side)
    if options.capacity:
        options.gate.refuse_cost(NO_COST_IN_SEARCH)
    if options.interleave:
        options.gate.refuse_cost("counts need no turns, so leave out --interleave")
    for case in cases if options.gate.cost_conditions else ():
        check_cost_can_be_counted(case.job, make_database(case.database, case.config), options.gate)
    ranks = MIN_OPERATIONS_BY_RANK if options.interleave else sorted({*PERCENTILES, *options.gate.percentiles})
    metrics = [Metric(TOTAL), *(Metric(name) for name in STORE_METRIC_NAMES if options.interleave)]
    metrics += (Metric(kind, rank) for kind in sorted(operations) for rank in ranks)
    options.gate.check_applies([Metric(CAPACITY_METRIC_NAME)] if options.capacity else metrics)


def _reject_workload_object(source: object) -> None:
    """Raise ``UsageError`` for a ``Workload`` object, which would carry its state from run to run."""
    if isinstance(source, Workload):
        raise UsageError(f"a sweep makes a new workload for each run; pass the class {type(source).__name__} instead")


def _configure_variant(
    values: Mapping[str, Any],
    files: Sequence[Any],
    configure: ConfigFactory,
    options: SweepOptions,
    tolerates: Callable[[str], bool],
) -> tuple[str, Config]:
    """Return the database's name and the configuration for one combination of varied values."""
    texts = {name: _format_setting_value(value) for name, value in values.items()}
    flags: dict[str, str] = {
        name: Placed(text, Origin.VARY_FLAG)
        for name, text in texts.items()
        if name not in (_DATABASE_SETTING_NAME, _FILE_SETTING_NAME, CHECKOUT_SETTING_NAME)
        and not name.startswith(_ENV_PREFIX)
    }
    if WORKLOAD_SETTING_NAME in values and (file := _resolve_workload_name(values[WORKLOAD_SETTING_NAME])) is not None:
        files = [file, *files]
        del flags[WORKLOAD_SETTING_NAME]
    if _FILE_SETTING_NAME in texts:
        files = [*files, Placed(texts[_FILE_SETTING_NAME], "--vary file")]
    database, in_url = parse_database_name_or_url(texts.get(_DATABASE_SETTING_NAME, options.database))
    if CHECKOUT_SETTING_NAME in texts:
        database = with_checkout(database, Placed(texts[CHECKOUT_SETTING_NAME], "--vary go-ycsb"))
        if not has_checkout(database):
            raise UsageError(f"--vary go-ycsb: ycsbpy has a driver {database}; for a binding, write go:{database}")
    else:
        database = with_checkout(database, options.go_ycsb)
    return database, configure(database, files, {**in_url, **flags}, tolerates)


def declared_property_names(
    files: Sequence[Any], vary: Iterable[tuple[str, Sequence[Any]]], configure: ConfigFactory, options: SweepOptions
) -> set[str]:
    """Return the properties that the driver or the workload of any variant has. Raises ``YcsbpyError``."""
    choices = {
        _setting_name(name): values for name, values in vary if _setting_name(name) in _SETTINGS_THAT_ADD_PROPERTIES
    }
    with defer_variables(store_variables((), has_server=False)):
        return _declared_properties(_with_isolated_plugins(choices, options), files, configure, options)


def _with_isolated_plugins(
    variables: Mapping[str, Sequence[Any]], options: SweepOptions
) -> Mapping[str, Sequence[Any]]:
    if _DATABASE_SETTING_NAME not in variables or "://" in (options.workers or ""):  # Dask's processes are not ours
        return variables
    databases = isolate_plugins(variables[_DATABASE_SETTING_NAME], has_workers=options.has_workers)
    return {**variables, _DATABASE_SETTING_NAME: databases}


def _combinations(variables: Mapping[str, Sequence[Any]]) -> Iterator[dict[str, Any]]:
    return (dict(zip(variables, values, strict=True)) for values in product(*variables.values()))


def _declared_properties(
    variables: Mapping[str, Sequence[Any]], files: Sequence[Any], configure: ConfigFactory, options: SweepOptions
) -> set[str]:
    variants = (
        _configure_variant(each, files, configure, options, lambda _: True) for each in _combinations(variables)
    )
    declared: set[str] = set()
    for database, config in variants:
        needs_pd = declared_database(database).needs_tikv
        declared |= {name.lower() for name in config.properties if needs_pd or name != "tikv.pd"}
    return declared


def _build_cases(
    variables: Mapping[str, Sequence[Any]],
    files: Sequence[Any],
    configure: ConfigFactory,
    options: SweepOptions,
    *,
    is_suite: bool,
) -> tuple[list[SweepCase], tuple[str, ...]]:
    """Return the variants, and the databases on which a suite skips its scans. Raises ``UsageError``."""
    declared = _declared_properties(variables, files, configure, options)
    cases, refusals = [], []
    for values in _combinations(variables):
        try:
            cases.append(_build_sweep_case(values, files, configure, options, declared))
        except _VariantError as error:
            refusals.append(error)
    skipped = [error for error in refusals if is_suite and isinstance(error.reason, NoScansError)]
    has_scans = any(case.varied_settings.get(WORKLOAD_SETTING_NAME) == "e" for case in cases)
    if skipped and has_scans and options.needs_every_side:
        lack = describe_skipped_scans(error.database for error in skipped)
        raise UsageError(f"--suite: {lack}, so the sides cannot be compared; write --vary workload=a,b,c,f,d instead")
    if refusals := [error for error in refusals if error not in skipped or not cases]:
        first = refusals[0]
        is_common = not cases and all(str(other.reason) == str(first.reason) for other in refusals)
        names_value = isinstance(first.reason, PropertyError) and first.reason.where is Origin.VARY_FLAG
        if is_common or names_value:
            raise first.reason from None
        raise UsageError(f"with {first.variant}, {first.reason}") from first.reason
    return _make_redacted_labels_unique(cases), tuple(dict.fromkeys(str(error.database) for error in skipped))


class _VariantError(Exception):
    """A refusal that may concern only one variant."""

    def __init__(self, variant: str, database: str, reason: UsageError) -> None:
        self.variant = variant
        self.database = database
        self.reason = reason


def _build_sweep_case(
    values: Mapping[str, Any],
    files: Sequence[Any],
    configure: ConfigFactory,
    options: SweepOptions,
    declared_properties: set[str],
) -> SweepCase:
    """Build and validate the sweep variant for one combination of varied values.

    The variant ignores the ``declared_properties`` of the others. For example, in a sweep over MySQL and PostgreSQL,
    the MySQL variant must not warn about ``pg.*`` properties.
    """
    database, config = _configure_variant(values, files, configure, options, lambda name: name in declared_properties)
    if "tikv.pd" in declared_properties and not declared_database(database).needs_tikv:
        config = replace(config, given_names=tuple(name for name in config.given_names if name != "tikv.pd"))
    texts = {name: _format_setting_value(value) for name, value in values.items()}
    secret = config.secret_names()
    shown = {name: MASK if name in secret else printable(masked(name, text)) for name, text in texts.items()}
    try:
        config = config_for_turns(config) if options.interleave else config
        job = _build_validated_job(database, config, options)
        is_own = has_own_store(job, has_server=bool(options.server))
        if options.interleave:
            check_can_interleave(job, has_own_store=is_own)
    except UsageError as error:
        raise _VariantError(variant_name(shown), database, error) from error
    return SweepCase(texts, shown, config, job, has_own_store=is_own)


def _make_redacted_labels_unique(cases: Sequence[SweepCase]) -> list[SweepCase]:
    """Number the masked secrets of configurations that would otherwise look the same. For example, two different
    passwords become ``*** (1)`` and ``*** (2)``."""
    alike: dict[tuple[str, str], dict[str, int]] = {}
    for case in cases:
        for name, text in case.varied_settings.items():
            numbers = alike.setdefault((name, case.redacted_settings[name]), {})
            numbers.setdefault(text, len(numbers) + 1)
    numbered = []
    for case in cases:
        shown, hidden = dict(case.redacted_settings), []
        for name, text in case.varied_settings.items():
            if len(numbers := alike[name, shown[name]]) > 1:
                shown[name] += f" ({numbers[text]})"
                hidden.append(secret_fingerprint(text))
        numbered.append(replace(case, redacted_settings=shown, hashes_of_secret_settings=tuple(hidden)))
    return numbered


def _serialize_settings_with_secrets(case: SweepCase) -> str:
    """Serialise a benchmark configuration, to detect duplicates. The result can contain passwords: never show or store
    it."""
    config = case.config
    values = {name: config.value(name) for name, entry in config.properties.items() if not entry.ignored}
    return ascii((case.database, values, case.varied_env_var_values, case.varied_settings.get(CHECKOUT_SETTING_NAME)))


def _secret_data_generation_params(config: Config) -> tuple[object, ...]:
    """Return the values of the secret parameters, such as an encryption key, that a scenario script uses to generate
    its data."""
    if not isinstance(config, ScenarioConfig):
        return ()
    manifest = properties_that_define_dataset(config)
    return tuple(config.value(name) for name in config.params_affecting_loaded_data() if name not in manifest)


def _build_validated_job(database: str, config: Config, options: SweepOptions) -> Job:
    for name in ("shard", "startat", *(("target", "stages") if options.capacity else ())):
        if not config.is_default(name):
            raise config.error(name, f"cannot be set for a sweep{' with --capacity' * options.capacity}")
    if options.workers is not None and workers_setting(config) and config.origin(WORKERS_PROPERTY) is Origin.VARY_FLAG:
        raise config.error(WORKERS_PROPERTY, "--workers would replace each of its values; leave that flag out")
    if not config.integer("recordcount"):  # the table's manifest may supply it
        config = config.with_value("recordcount", "1000", "the sweep")
    declared = declared_database(database)
    if config._templates():  # noqa: SLF001  ours
        if options.reload == "never":
            config = config.with_warning("--reload: has no effect, because each run loads a new store")
    elif options.reload == "always" and declared.keeps_data and not (declared.can_manage_tables or declared.needs_tikv):
        config = config.with_warning(f"--reload: has no effect on {database}; --before can reload the data")
    job = options.make_job(database, config)
    is_local = not make_launcher(job, options.workers).uses_remote_workers
    checked = validate_job_without_connecting(job, lambda _: None, is_local=is_local)  # each run prints these warnings
    if checked.can_manage_tables and job.settings.pre_split != 1:
        check_database_supports_job(replace(job, command="load"), checked, lambda _: None)
    plan = phase_plans(job, load_first=False)[-1]
    if plan.max_operations is None and not plan.time_limit_s:
        raise UsageError("this run would never end; write for example --duration 1m")
    return job


def _resolve_workload_name(value: object) -> Scenario | type[Workload] | str | None:
    """Convert a value of ``--vary workload=…`` to the workload file or scenario that it names.

    Return ``None`` if the value names a workload class instead: ``core``, a plugin or ``module:Class``.
    """
    if isinstance(value, Scenario) or (isinstance(value, type) and issubclass(value, Workload)):
        return value
    text = str(value)
    if not os.path.isfile(text):  # noqa: PTH113  it raises nothing
        text = f"workload{text.lower()}" if text.lower() in _YCSB_WORKLOADS_IN_RUN_ORDER else text
        is_built_in = find_builtin_workload(text) is not None or is_scenario_script(text)
        if ":" in text or (not is_built_in and text in workload_names()):
            return None
    return Placed(text, "--vary workload")


def _format_setting_value(value: object) -> str:
    if isinstance(value, IsolatedPlugin):
        return value
    if isinstance(value, list | tuple):
        return to_property_text(value)
    if isinstance(value, type):
        return value.__name__ if issubclass(value, Workload) else database_as_text(value)
    return value.name if isinstance(value, Scenario) else str(value).lower() if isinstance(value, bool) else str(value)
