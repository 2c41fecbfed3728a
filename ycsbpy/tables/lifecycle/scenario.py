"""The adapter of a scenario."""

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.drivers.registry import DATABASE_TIKV, database_of, driver_class
from ycsbpy.scenario.config import ScenarioConfig
from ycsbpy.scenario.load import ScenarioDataLoader
from ycsbpy.scenario.settings import scenario_warnings, tikv_settings_to_omit_from_report
from ycsbpy.tables.lifecycle.adapter import WorkloadAdapter
from ycsbpy.tables.lifecycle.scenario_tables import ScenarioTables

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.database import Database, JobToValidate
    from ycsbpy.scenario.workload import ScenarioWorkload


class ScenarioAdapter(WorkloadAdapter):
    workload: ScenarioWorkload
    tables: ScenarioTables
    kind = "scenario"
    multi_step_loader: ScenarioDataLoader | None = None
    """The workload, if it loads in sequential steps, such as one per table. All workers must finish a step before the
    next begins."""

    def __init__(self, workload: ScenarioWorkload) -> None:
        assert isinstance(workload.config, ScenarioConfig)
        super().__init__(workload)
        self._scenario, self._config = workload.scenario, workload.config
        self.tables = ScenarioTables(workload)
        if isinstance(workload, ScenarioDataLoader) and workload.config.loads_data_in_stages:
            self.multi_step_loader = workload

    def list_parameters(self, config: Config) -> Mapping[str, list[str]]:
        assert isinstance(config, ScenarioConfig)
        return config.list_load_and_unused_params()

    def add_workload_info_to_job_plan(self, intent: JobToValidate) -> JobToValidate:
        transactions = [step.transaction for step in self._scenario.steps if step.transaction]
        return replace(
            intent,
            is_scenario=True,
            scenario_tables=self.tables.tables_listed_in_script,
            transaction_option_values=transactions,
        )

    def check_driver_supports_workload(self, driver: DriverBase, intent: JobToValidate) -> None:
        self.workload.reject_incompatible_driver(driver)
        database = database_of(driver)
        may_lack_calls = database.keeps_data and not database.needs_tikv
        if may_lack_calls and (intent.loads_records or "keys" not in database.supported_query_apis):
            self.workload.check_database_supports_loader()

    def compatibility_warnings(self, name: str, database: Database) -> Iterable[str]:
        return scenario_warnings(self._scenario, self._config, name, database)

    def properties_ignored_by_database(self, database: str, driver: DriverBase | None) -> Iterable[str]:
        if database == DATABASE_TIKV:
            return ()
        return tikv_settings_to_omit_from_report(
            self._scenario, self._config, database_of(driver or driver_class(database))
        )
