"""Neither the path nor the name of a scenario's file changes how its tables and results are read."""

import pytest

import ycsbpy
from ycsbpy.config.builtin_workloads import builtin_scenario_paths
from ycsbpy.diagnosis.client_waits import is_builtin_scenario
from ycsbpy.scenario.builtin_identity import BUILTIN_SCENARIO_VERSIONS, parameters_omitted_from_manifest
from ycsbpy.scenario.config import load_config_with_scenario


@pytest.mark.parametrize("name", BUILTIN_SCENARIO_VERSIONS)
def test_a_copy_knows_what_the_manifest_of_its_original_omits(name):
    assert parameters_omitted_from_manifest(name) == load_config_with_scenario([name]).defaults_for_legacy_metadata()


def test_the_diagnosis_knows_a_users_file_under_a_built_in_name(tmp_path):
    file = tmp_path / "sessions.py"
    file.write_text(builtin_scenario_paths()["economy"].read_text())
    runs = (ycsbpy.run(name, database="memory", recordcount=5, operationcount=5) for name in ("economy", str(file)))
    assert list(map(is_builtin_scenario, runs)) == [True, False]
