"""The commands on a table that is written with transactions."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
from click.testing import CliRunner

from ycsbpy.cli.app import app
from ycsbpy.minicluster import MiniCluster

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from click.testing import Result

LOAD = ["load", "-P", "workloada", "-p", "recordcount=60", "-p", "dataintegrity=true", "--threads", "16"]


@pytest.fixture(scope="module")
def loaded() -> Iterator[str]:
    """PD's address. The table has 60 records in 3 Regions."""
    with MiniCluster(stores=1, max_replicas=1) as cluster:
        result = ycsbpy(cluster.pd_address, *LOAD, "--pre-split", "3")
        assert result.exit_code == 0, result.output
        assert "split the table into 3 Regions" in result.stderr
        yield cluster.pd_address


def ycsbpy(pd: str, *arguments: str, kind: str = "txn", lines: str = "") -> Result:
    return CliRunner().invoke(app, [*arguments, "-p", f"tikv.pd={pd}", "-p", f"tikv.type={kind}"], input=lines)


def test_later_commands_know_the_table(loaded: str) -> None:
    result = ycsbpy(loaded, "run", "-P", "workloadc", "-p", "fieldcount=3")
    assert result.exit_code == 2
    assert "fieldcount=3: the table usertable was loaded with 10" in result.stderr


def test_all_records_are_as_loaded(loaded: str) -> None:
    result = ycsbpy(loaded, "verify", "data")
    assert result.exit_code == 0, result.output
    assert "60 of 60 records" in result.stdout


def test_a_lost_write_is_found(loaded: str, tmp_path: Path) -> None:
    logs = [str(tmp_path / name) for name in ("load", "run")]
    strict = ["--table", "strict", "--log"]
    assert ycsbpy(loaded, *LOAD, "-p", "dataintegrity=strict", *strict, logs[0]).exit_code == 0
    assert ycsbpy(loaded, "run", "-P", "workloada", "-p", "txn.retries=1000", *strict, logs[1]).exit_code == 0
    verify = ["verify", "data", *strict, logs[0], "--log", logs[1]]
    result = ycsbpy(loaded, *verify)
    assert result.exit_code == 0, result.output
    assert "no acknowledged write is lost; 60 records checked" in result.stdout
    assert ycsbpy(loaded, "shell", "--table", "strict", "-c", "delete user6284781860667377211").exit_code == 0
    result = ycsbpy(loaded, *verify)
    assert result.exit_code == 3
    assert result.stdout.startswith("user6284781860667377211 ")


def test_a_load_that_is_complete_is_not_repeated(loaded: str) -> None:
    result = ycsbpy(loaded, *LOAD, "--resume")
    assert (result.exit_code, result.stdout) == (0, "the load is complete; nothing was written\n")


def test_the_shell_reads_what_it_has_written(loaded: str) -> None:
    lines = "insert one field0=a\nupdate one field0=b\nread one\ndelete one\nread one\n"
    result = ycsbpy(loaded, "shell", "--table", "shell", lines=lines)
    assert result.exit_code == 0, result.output
    assert "field0  b" in result.stdout
    assert result.stdout.endswith("no record one in shell\n")


@pytest.mark.parametrize("command", [["run", "-P", "workloadc"], ["verify", "data"], LOAD, ["shell"]])
def test_raw_commands_refuse_the_table(loaded: str, command: list[str]) -> None:
    result = ycsbpy(loaded, *command, kind="raw")
    assert result.exit_code == 2, result.output
    reason = "the table usertable was written with transactions; write tikv.type=txn or use another table"
    assert result.stderr.splitlines()[-1] == f"ycsbpy: tikv.type: {reason}"


def test_raw_data_in_several_regions_exclude_transactions() -> None:
    with MiniCluster(stores=1, split_keys=[b"usertable:user5"]) as cluster:
        result = ycsbpy(cluster.pd_address, "load", "-P", "workloada")
    reason = "this cluster has Regions that were split at raw keys, so transactions are impossible"
    assert result.exit_code == 2
    advice = result.stderr.partition(reason)[2]
    assert "fresh playground" in advice
    assert "raw" not in advice  # a workload that needs transactions would lose them
