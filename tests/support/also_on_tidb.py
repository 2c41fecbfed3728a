"""A plugin of pytest that chooses the tests of MariaDB which ``.ci/real`` also runs on TiDB."""

import pytest
from tidb_cluster import TiDB

SHARED_TESTS = {
    "test_both_paths.py": (),
    "test_key_calls.py": (),
    "test_key_tables.py": (),
    "test_own_sql_tables.py": (),
    "test_server_contract.py": (),
}
"""The files whose tests of MariaDB also run on TiDB, each with the tests that do not."""


@pytest.hookimpl(tryfirst=True)
def pytest_ignore_collect(collection_path, config):
    return False if config.getoption("real") and collection_path.name in SHARED_TESTS else None


def pytest_itemcollected(item):
    is_on_tidb = hasattr(item, "callspec") and any(value is TiDB for value in item.callspec.params.values())
    if is_on_tidb:
        item.add_marker(pytest.mark.timeout(2 * TiDB.up_s))
    if is_on_tidb and item.path.name in SHARED_TESTS and item.originalname not in SHARED_TESTS[item.path.name]:
        item.add_marker(pytest.mark.real)
