"""A load describes its table, and later commands use the description."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

import pytest
from click.testing import CliRunner

from ycsbpy.cli.app import app

if TYPE_CHECKING:
    from click.testing import Result

    from ycsbpy.minicluster import MiniCluster


@pytest.fixture(scope="module")
def loaded(cluster: MiniCluster) -> str:
    """PD's address. The table ``described`` has 60 records with other keys than by default."""
    flags = ["-p", "recordcount=60", "-p", "insertorder=ordered", "-p", "fieldcount=3", "--threads", "16"]
    result = ycsbpy(cluster.pd_address, "load", "-P", "workloada", *flags)
    assert result.exit_code == 0, result.output
    return cluster.pd_address


def ycsbpy(pd: str, *arguments: str) -> Result:
    command = ["verify", "data"] if arguments[0] == "verify" else [arguments[0]]
    return CliRunner().invoke(app, [*command, "-p", f"tikv.pd={pd}", "--table", "described", *arguments[1:]])


def test_a_run_needs_no_properties_of_the_table(loaded: str) -> None:
    result = ycsbpy(loaded, "run", "-P", "workloadc", "-p", "operationcount=200", "--threads", "8")
    assert result.exit_code == 0, result.output  # with other keys, records would be missing
    result = ycsbpy(loaded, "verify")
    assert result.exit_code == 0, result.output
    assert re.search(r"(\d+) of \1 records", result.stdout)  # another test may have loaded more


def test_a_contradiction_is_rejected_unless_the_description_is_ignored(loaded: str) -> None:
    other = ["-P", "workloadc", "-p", "recordcount=9999", "-p", "insertorder=ordered", "-p", "fieldcount=3"]
    result = ycsbpy(loaded, "run", *other)
    assert result.exit_code == 2, result.output
    assert result.stderr.startswith("ycsbpy: -p recordcount=")
    result = ycsbpy(loaded, "run", *other, "--ignore-manifest", "--allow-errors", "100%")
    assert result.exit_code != 2, result.output
    part = [flag.replace("9999", "20") for flag in other]
    result = ycsbpy(loaded, "run", *part)
    assert result.exit_code == 0, result.output


def test_commands_use_the_records_of_the_last_load_unless_told_otherwise(loaded: str) -> None:
    flags = ["-p", "recordcount=20", "-p", "insertorder=ordered", "-p", "fieldcount=3", "--threads", "16"]
    result = ycsbpy(loaded, "load", "-P", "workloada", *flags)
    assert result.exit_code == 0, result.output
    assert "the table has 60 records from an earlier load" in result.stderr
    assert "20 of 20 records" in ycsbpy(loaded, "verify").stdout
    assert "60 of 60 records" in ycsbpy(loaded, "verify", "-p", "recordcount=60").stdout
    assert ycsbpy(loaded, "verify", "-p", "recordcount=61").exit_code == 2
    flags[1] = "recordcount=70"
    result = ycsbpy(loaded, "load", "-P", "workloada", *flags)
    assert "earlier load" not in result.stderr
    assert "70 of 70 records" in ycsbpy(loaded, "verify").stdout


def test_a_table_without_a_description_works_as_before(loaded: str) -> None:
    result = ycsbpy(loaded, "load", "-p", "recordcount=5", "--table", "plain", "--ignore-manifest")
    assert result.exit_code == 0, result.output
    result = ycsbpy(loaded, "verify", "-p", "recordcount=5", "--table", "plain")
    assert result.exit_code == 0, result.output
    result = ycsbpy(loaded, "run", "-p", "operationcount=5", "--table", "plain")
    assert result.exit_code == 2, result.output  # recordcount is not set
