"""The command imports only what it needs, because imports are most of a short command's CPU time."""

import pytest
from imported_modules import NOT_IN_A_PLAIN_RUN, imported_by

from ycsbpy.minicluster import NullCluster


@pytest.mark.parametrize(("arguments", "most"), [("--version", 20), ("--help", 20), ("run -h", 30), ("load -h", 30)])
def test_help_and_version_import_nothing_of_a_job(arguments, most):
    imported = imported_by(*arguments.split())
    assert imported.among("ycsbpy.config", "ycsbpy.jobs", "ycsbpy._native", "asyncio", "importlib.metadata") == []
    assert len(imported.ours) <= most


@pytest.mark.long
def test_a_plain_run_on_tikv_imports_only_what_it_needs_and_nothing_while_it_measures():
    with NullCluster() as cluster:
        imported = imported_by("run", "--pd", cluster.endpoint, "-P", "workloadc", has_phases=True)
    assert imported.among(*NOT_IN_A_PLAIN_RUN) == []
    assert imported.in_phases == [[]]
    assert len(imported.ours) <= 360
