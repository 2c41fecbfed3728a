"""Plans which tables each run of a parameter sweep uses.

For a fair comparison, all servers get the same amount of data. If one server's data are reloaded between runs, so are
the others'.

This module only reads from the servers; ``tables.py`` loads and drops.
"""

import re
from collections import Counter, defaultdict
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from ycsbpy.comparison.settings import differing_settings
from ycsbpy.config.origins import Origin
from ycsbpy.config.properties import PROPERTY_TABLE, names_with_role
from ycsbpy.config.property_class import Role, Section
from ycsbpy.config.values import Kind
from ycsbpy.errors import ClusterError, UsageError, YcsbpyError
from ycsbpy.experiment.existing_data import PreloadedTableInfo, check_table_names_unused, find_existing_data
from ycsbpy.experiment.legacy import LegacyTableSettingsHashInput
from ycsbpy.experiment.plan import short_hash
from ycsbpy.jobs.job import Job
from ycsbpy.ops import Phase
from ycsbpy.report.sweep.variants import variant_name
from ycsbpy.scenario.builtin_identity import CHECKSUM_PROPERTY
from ycsbpy.scenario.config import ScenarioConfig
from ycsbpy.tables.metadata.manifest import Manifest
from ycsbpy.wording import format_count
from ycsbpy.workload.registry import workload_property_names

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ycsbpy.config import Config
    from ycsbpy.experiment.plan import SweepCase, SweepPlan, SweepRun
    from ycsbpy.report.sweep.state import SweepState

_TIKV_LOCATION_PROPERTIES = ("tikv.pd", "tikv.type", "tikv.apiversion", "tikv.keyspace", "tikv.cf")
_LOAD_PHASE_PROPERTY_PREFIXES = ("presplit", "giveupafter", "core_workload_insertion")
_SIZE_PROPERTIES = {name for name in names_with_role(Role.RECORDS, Role.LOAD) if PROPERTY_TABLE[name].kind is Kind.INT}
_LOAD_THREAD_COUNT = "64"
_MYSQL_READ_ONLY_PROPERTIES = {"mysql.session.tx_read_only", "mysql.session.transaction_read_only"}
_PG_READ_ONLY_PATTERN = re.compile(r"(?<=default.transaction.read.only=)\S+", re.IGNORECASE)


class SweepDatasetPlanner:
    """Decides for each benchmark configuration whether to use the user's existing tables or to load new ones.

    It also chooses the size of the new tables, so that all compared servers have the same amount of data.
    """

    def __init__(self, plan: SweepPlan, state: SweepState) -> None:
        self._plan, self._reload, self._state = plan, plan.options.reload, state
        records = {case: _dataset_settings(case.config) for case in plan.cases}
        self._all_need_same_records = all(each == records[plan.cases[0]] for each in records.values())
        self.table_key = {case: _hash_table_settings(case) for case in plan.cases}
        """For each variant, a hash of its record settings and table location. Variants with equal hashes share a
        table."""
        self.dataset_key = {
            case: short_hash(records[case], records[case][0].explicit_properties, case.config.text("table"))
            for case in records
        }
        first: dict[object, SweepCase] = {}
        self._representative_case = {
            case: first.setdefault((self.dataset_key[case], self.table_key[case], *case.varied_env_var_values), case)
            for case in records
        }
        """Maps each variant to a representative: the first variant that needs the same records on the same server."""
        self._existing: defaultdict[str, dict[SweepCase, PreloadedTableInfo]] = defaultdict(dict)
        """The user's existing tables, by required dataset and then by server."""
        self._size_properties: dict[str, dict[str, str]] = {}
        """The size properties of the user's existing tables, by required dataset. Servers without data are loaded to
        match."""
        self.warnings: list[str] = []

    def find_and_check_existing_data(self, config_of: Callable[[SweepCase], Config]) -> None:
        """Look for tables that the user has already loaded on the database servers being compared.

        Raises ``UsageError`` if those tables would make the comparison unfair, for example because their sizes differ.
        """
        servers = [case for case in dict.fromkeys(self._representative_case.values()) if case.can_load_and_drop_tables]
        has_before = bool(self._plan.options.before)
        for case in servers:
            if case.uses_user_managed_tables:
                self._reject_deletes_before_last_run(case)
            with suppress(YcsbpyError if has_before else ClusterError):  # retried before each run
                self._refresh_preloaded_table_info(case, config_of(case))
        if has_before:  # the --before command may replace the data
            self._existing.clear()
        for case in (case for found in self._existing.values() for case in found):
            self._check_servers_have_same_data_size(case)
            self._check_table_reloads_are_fair(case)
            self._check_can_load(case, self.fill_config_from_existing_tables(case, config_of(case)))

    def discover_existing_tables(self, case: SweepCase, config: Config) -> None:
        """Look for tables that the user has already loaded on the server that ``case`` runs against. Raises
        ``YcsbpyError`` on failure.

        Normally each server is queried only once. If the user's setup command (``--before``) may change the tables
        between runs, every call queries again.
        """
        if self._plan.options.before or self._representative_case[case] not in self._existing[self.dataset_key[case]]:
            self._refresh_preloaded_table_info(case, config)
            self._check_table_reloads_are_fair(case)

    def fill_config_from_existing_tables(self, case: SweepCase, config: Config) -> Config:
        """Fill in unset properties of ``config``, such as ``recordcount``, from tables that are already loaded.

        When several servers are benchmarked, an empty server takes its data size from a loaded one, to keep the
        comparison fair.
        """
        values = self._preloaded_table_info(case).dataset_properties
        for name, text in (self._size_properties.get(self.dataset_key[case], {}) if values is None else values).items():
            config = config.with_value(name, text, Origin.TABLES_LOADED_BY_USER)
        return config

    def uses_existing_tables(self, case: SweepCase) -> bool:
        """Return whether a benchmark configuration reuses the user's existing tables instead of loading new ones.

        Tables with the right records are normally reused only if:

        - all benchmarked servers have them, because comparing used tables with fresh ones is unfair;
        - the benchmark does not change the row count;
        - ``--reload always`` is not set.

        A benchmark with hard-coded table names always reuses them, because no second copy can be loaded.
        """
        found = self._preloaded_table_info(case)
        if case.uses_user_managed_tables or (found.has_needed_records and found.has_hardcoded_table_names):
            return True
        all_fit = found.has_needed_records and all(
            each.has_needed_records for each in self._existing[self.dataset_key[case]].values()
        )
        return all_fit and not (case.may_change_row_count or self._reload == "always")

    def describe_planned_data_loads(self, runs: Sequence[SweepRun]) -> Iterator[str]:
        """Yield lines of text that describe the loads these runs need."""
        cases = [
            run.case
            for run in runs
            if run.case.can_load_and_drop_tables and run.case.job.workload.operation_names(Phase.LOAD)
        ]
        cases = [case for case in cases if not self.uses_existing_tables(case)]
        if not (loads := self._count_table_loads_needed(cases, self._reload)):
            return
        sizes: Counter[int] = Counter()
        for case, count in loads.items():
            sizes[_count_load_records(self.fill_config_from_existing_tables(case, case.config))] += count
        texts = (
            f"{format_count(count, 'load')} of {size:,} records" if size else format_count(count, "load")
            for size, count in sizes.items()
        )
        text = ", ".join(texts)
        if (fewer := self._count_table_loads_needed(cases, "never").total()) < loads.total():
            text += f"; --reload never needs only {fewer}"
        yield text
        if not any(self._existing.values()):
            yield "  tables that you have loaded may replace these loads, or set their size"

    def _count_table_loads_needed(self, cases: Sequence[SweepCase], reload: str) -> Counter[SweepCase]:
        """Return how many table loads each benchmark configuration needs, if the configurations run in the order of
        ``cases``."""
        loads: Counter[SweepCase] = Counter()
        tables = self._state.tables
        ready = {key: case for case, key in self.table_key.items() if key in tables and tables[key].state == "ready"}
        for case in cases:
            if self.table_key[case] not in ready:
                loads[case] += 1
                ready = {
                    key: other
                    for key, other in ready.items()
                    if not (
                        case.may_share_table_names(other)
                        and other.database_address_parts == case.database_address_parts
                    )
                }
                ready[self.table_key[case]] = case
            if case.must_reload_table_after_run(reload):
                del ready[self.table_key[case]]
        return loads

    def _refresh_preloaded_table_info(self, case: SweepCase, config: Config) -> None:
        found = find_existing_data(case, config, self._state)
        self._existing[self.dataset_key[case]][self._representative_case[case]] = found._replace(
            has_needed_records=found.has_needed_records and self._all_need_same_records
        )
        if found.dataset_properties is not None:
            self._size_properties.setdefault(self.dataset_key[case], found.dataset_properties)

    def _preloaded_table_info(self, case: SweepCase) -> PreloadedTableInfo:
        return self._existing[self.dataset_key[case]].get(self._representative_case[case], PreloadedTableInfo())

    def _check_servers_have_same_data_size(self, case: SweepCase) -> None:
        """Raise ``UsageError`` if the servers being compared were preloaded with different amounts of data.

        Data of another shape only get a warning.
        """
        found = self._existing[self.dataset_key[case]]
        pair = next(each for each in (*found, case) if found[each].dataset_properties is not None or each is case), case
        settings = [self.fill_config_from_existing_tables(each, each.config).everything() for each in pair]
        taken = {name for each in pair for name in found[each].dataset_properties or ()}
        if isinstance(case.config, ScenarioConfig):  # for loads by earlier releases, the result has a warning instead
            taken -= case.config.defaults_for_legacy_metadata().keys()
        if names := [name for name in differing_settings(settings) if name in taken]:
            sizes = [variant_name({name: values[name] for name in names}) for values in settings]
            first, second = _make_distinguishing_labels(*pair)
            remedy = "load them alike, or run ycsbpy drop on one of them"
            if case.uses_user_managed_tables or not found[case].has_hardcoded_table_names:
                remedy = f"load them alike, or set {' and '.join(names)} with -p"
            text = f"your tables have {sizes[0]} on {first}, but {sizes[1]} on {second}"
            if any(name in _SIZE_PROPERTIES or name not in PROPERTY_TABLE for name in names):
                raise UsageError(f"{text}; {remedy}")
            self.warnings.append(f"{text}, which is different work; {remedy}")

    def _check_table_reloads_are_fair(self, case: SweepCase) -> None:
        """Raise ``UsageError`` if one server would get fresh data for each run, while another keeps the changes of
        earlier runs.

        Such a comparison is unfair. It arises when the user has preloaded only some servers and the table names are
        hard-coded, because ycsbpy never reloads the user's tables.
        """
        found = self._existing[self.dataset_key[case]]
        kept = [server for server, data in found.items() if data.has_needed_records and data.has_hardcoded_table_names]
        fresh = [server for server in found if server not in kept]
        group = (each for each in self.dataset_key if self.dataset_key[each] == self.dataset_key[case])
        if kept and fresh and (self._reload == "always" or any(each.may_change_row_count for each in group)):
            first, second = _make_distinguishing_labels(kept[0], fresh[0])
            raise UsageError(
                f"your tables on {first} would keep the changes of all runs, but {second} would get fresh ones; run "
                "ycsbpy drop with this scenario on the former, or load all servers anew"
            )

    def _check_can_load(self, case: SweepCase, config: Config) -> None:
        """Check that a benchmark configuration can get the data that it needs.

        Raises ``UsageError`` if:

        - new tables must be loaded, but their names are taken or the record count is unknown;
        - existing tables must be reused, but one run would delete rows that later runs need.
        """
        if self._preloaded_table_info(case).has_needed_records or case.uses_user_managed_tables:
            if self._preloaded_table_info(case).has_hardcoded_table_names:
                self._reject_deletes_before_last_run(case)
            return
        if not self._state.tables:
            check_table_names_unused(case, config)
        if not config.integer("recordcount") and case.job.workload.operation_names(Phase.LOAD):
            Job.from_config("load", case.database, config_for_load(config))

    def _reject_deletes_before_last_run(self, case: SweepCase) -> None:
        """Raise ``UsageError`` if a run deletes rows from the user's tables and other runs follow it.

        The missing rows would make the later runs faster.
        """
        cases = [run.case for run in self._plan.runs if run.case.database_address_parts == case.database_address_parts]
        earlier = [each for each in cases if case.may_share_table_names(each)][:-1]
        names = [name for each in earlier for name in each.operations_that_delete_rows]
        if names and self._reload != "never" and not self._plan.options.before:
            raise UsageError(
                f"the test {names[0]} would remove rows that later runs need, and a sweep does not reload your tables; "
                f"run {names[0]} once and last, let the sweep load its own tables, or accept this with --reload never"
            )


def _count_load_records(config: Config) -> int:
    if isinstance(config, ScenarioConfig):
        return sum(len(step.record_numbers) for step in config.assign_records_to_load_steps())
    return config.optional_integer("insertcount") or config.integer("recordcount") - config.integer("insertstart")


def config_with_writes_enabled(config: Config) -> Config:
    """Turn off read-only session settings, so that the sweep can load and drop its tables."""
    config = config.without(*_MYSQL_READ_ONLY_PROPERTIES & config.settings.keys())  # 0 would let root write a replica
    if "pg.options" in config.settings and _PG_READ_ONLY_PATTERN.search(options := str(config.value("pg.options"))):
        config = config.with_value("pg.options", _PG_READ_ONLY_PATTERN.sub("off", options), "the sweep")
    return config


def config_for_load(config: Config) -> Config:
    """Derive a load's configuration from a run's, without the run's limits and measurement settings."""
    run_properties = (
        name for name, entry in config.properties.items() if entry.section in (Section.RUN, Section.MEASUREMENT)
    )
    config = config_with_writes_enabled(config).without(
        *(name for name in run_properties if not name.startswith(_LOAD_PHASE_PROPERTY_PREFIXES))
    )
    config = config.with_value("threadcount", _LOAD_THREAD_COUNT, Origin.SWEEP_LOAD)
    return config.with_value("diagnosis", "false", Origin.SWEEP_LOAD)


def _make_distinguishing_labels(*cases: SweepCase) -> list[str]:
    """Label each benchmark configuration with the settings that distinguish it from the others, such as
    ``database=mysql``."""
    names = differing_settings([case.redacted_settings for case in cases])
    return [variant_name({name: case.redacted_settings[name] for name in names}) for case in cases]


def _hash_table_settings(case: SweepCase) -> str:
    """Hash the settings that determine a table's contents and location.

    The hash identifies the table in the progress file, ``sweep.json``. Keep it stable between releases, or a resumed
    sweep has to reload the table.
    """
    manifest, *other_settings = _dataset_settings(case.config)
    return short_hash((LegacyTableSettingsHashInput(manifest), *other_settings), _table_location_settings(case))


def _table_location_settings(case: SweepCase) -> list[object]:
    return [*map(case.config.value, (*_TIKV_LOCATION_PROPERTIES, "table")), *case.settings_that_identify_table]


def _dataset_settings(config: Config) -> tuple[Any, ...]:
    """Return all settings that determine which records a load writes, beginning with the ``Manifest``."""
    own = [config.value(name) for name in workload_property_names(config)]
    if config.boolean("load.ingest"):  # only then, so that the hashes of earlier releases stay
        own.append("ingested")
    return Manifest.from_config(config), config.value("presplit"), config.everything().get(CHECKSUM_PROPERTY), *own
