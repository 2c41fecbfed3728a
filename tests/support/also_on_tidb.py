"""A plugin of pytest that chooses the tests of MariaDB which ``.ci/real`` also runs on TiDB."""

import pytest
from tidb_cluster import TiDB

SHARED_TESTS = {
    "test_both_paths.py": (),
    "test_key_value_api.py": (),
    "test_key_tables.py": (),
    "test_sql_scenario_tables.py": (),
    "test_server_contract.py": (),
    "test_workload_columns.py": (),
}
"""The files whose tests of MariaDB also run on TiDB, each with the tests that do not."""


@pytest.hookimpl(tryfirst=True)
def pytest_ignore_collect(collection_path, config):
    return False if config.getoption("real") and collection_path.name in SHARED_TESTS else None


def is_on_tidb(item):
    return hasattr(item, "callspec") and any(value is TiDB for value in item.callspec.params.values())


@pytest.fixture(autouse=True)
def _without_other_clusters(request):
    """Stop the shared clusters before the tests on TiDB, because even idle stores need CPU time."""
    if is_on_tidb(request.node):
        request.getfixturevalue("tikv_clusters").close()


def pytest_itemcollected(item):
    if is_on_tidb(item):
        item.add_marker(pytest.mark.timeout(2 * TiDB.up_s))
    if is_on_tidb(item) and item.path.name in SHARED_TESTS and item.originalname not in SHARED_TESTS[item.path.name]:
        item.add_marker(pytest.mark.real)
