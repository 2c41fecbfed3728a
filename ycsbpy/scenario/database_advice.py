"""Suggests other databases when a scenario script cannot run on the chosen one, such as an SQL script on TiKV."""

from collections.abc import Mapping
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.config.builtin_workloads import builtin_scenario_paths
from ycsbpy.ops import Phase
from ycsbpy.scenario.simulation import DryRunSimulator
from ycsbpy.wording import format_command

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.scenario.definition import Scenario
    from ycsbpy.scenario.script import ScenarioSourceFile

_SQL_NAME_AND_EXAMPLE_URL = "PostgreSQL or MySQL", "postgres://USER@HOST/DATABASE"
_REDIS_NAME_AND_EXAMPLE_URL = "Redis", "redis://HOST"
_MONGODB_NAME_AND_EXAMPLE_URL = "MongoDB", "mongodb://HOST/DATABASE"
_SUPPORTED_DATABASES_HINT = "it needs PostgreSQL, MySQL, Redis or MongoDB"


def suggest_compatible_databases(script: ScenarioSourceFile | None, config: Config) -> str:
    """Return advice that names the databases that can run the scenario, with an example command line.

    The scenario's file is imported again and dry-run, and its first statement or command determines the databases. If
    there is no file (``script`` is ``None``), the advice is generic.
    """
    if script is None:
        return _SUPPORTED_DATABASES_HINT
    scenario = script.load_fresh_copy()
    suitable = _find_suitable_database(scenario, config)
    if suitable is None:
        return _SUPPORTED_DATABASES_HINT
    databases, url = suitable
    builtin_names = {path: name for name, path in builtin_scenario_paths().items()}
    file = builtin_names.get(Path(script.path)) or script.path.removeprefix(f"{Path.cwd()}/")
    command = "load" if scenario.load_steps else "run"
    return f"it needs {databases}, as in: {format_command('ycsbpy', command, url, '-P', file)}"


def _find_suitable_database(scenario: Scenario, config: Config) -> tuple[str, str] | None:
    dry_run = DryRunSimulator(scenario, config, seed=0)
    operations = (dry_run.simulate(step, Phase.LOAD, [0])[0] for step in scenario.operations.values())
    for done in chain(dry_run.simulate_loading_first_records(), operations):
        for call in done.calls:
            if call.name == "sql":
                return _SQL_NAME_AND_EXAMPLE_URL
            if call.name == "command":
                (args,) = call.arguments
                return (
                    _MONGODB_NAME_AND_EXAMPLE_URL
                    if args and isinstance(args[0], Mapping)
                    else _REDIS_NAME_AND_EXAMPLE_URL
                )
    return None
