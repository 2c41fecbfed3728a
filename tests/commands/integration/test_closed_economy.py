"""Transfers between accounts: raw calls lose money, and transactions never do, also while leaders move and stores
die."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
from click.testing import CliRunner
from rust_client import need_rust_client
from unrest import CHANGES, Unrest

from ycsbpy.cli.app import app
from ycsbpy.databases.tikv import driver as tikv_driver
from ycsbpy.minicluster import MiniCluster

if TYPE_CHECKING:
    from collections.abc import Iterator

    from click.testing import Result

ACCOUNTS = 10
OPERATIONS = 200
PESSIMISTIC = ["-p", "tikv.pessimistic=true"]
TWO_PHASES = ["-p", "tikv.one_pc=false", "-p", "tikv.async_commit=false"]
"""All that tikv-client supports."""


@pytest.fixture(scope="module")
def four_stores() -> Iterator[MiniCluster]:
    with MiniCluster(stores=4) as cluster:
        cluster.wait_replicated()
        yield cluster


def ycsbpy(cluster: MiniCluster, kind: str, *arguments: str) -> Result:
    flags = ["-p", f"tikv.pd={cluster.pd_address}", "-p", f"tikv.type={kind}", "--table", kind]
    flags += ["-P", "closedeconomy", "-p", f"operationcount={OPERATIONS}"]
    return CliRunner().invoke(app, [*arguments, *flags])


def loaded(cluster: MiniCluster, kind: str) -> None:
    result = ycsbpy(cluster, kind, "load", "-p", f"recordcount={ACCOUNTS}", "--threads", "4")
    assert result.exit_code == 0, result.output
    assert ycsbpy(cluster, kind, "verify", "economy").exit_code == 0


def test_raw_calls_lose_or_make_money(cluster: MiniCluster) -> None:
    loaded(cluster, "raw")
    for _ in range(10):  # losses and gains may cancel each other once
        result = ycsbpy(cluster, "raw", "run", "--threads", "16", "--allow-errors", "100%")
        assert result.exit_code == 0, result.output
        result = ycsbpy(cluster, "raw", "verify", "economy")
        if result.exit_code:
            break
    assert result.exit_code == 3
    assert result.stderr.splitlines()[-1].startswith("ycsbpy: the accounts have ")
    assert f"than the 10,000 at the start, after {OPERATIONS} operations (anomaly score " in result.stderr
    table = ["-P", "closedeconomy", "--pd", cluster.pd_address, "--table", "raw"]
    result = CliRunner().invoke(app, ["verify", "economy", *table])  # the file's operationcount did not run
    assert result.stderr.endswith("than the 10,000 at the start\n")


@pytest.mark.parametrize(
    ("client", "unrest", "changes"),
    [
        (["native"], "killed", 6),
        pytest.param(["native", *PESSIMISTIC], "killed", CHANGES, marks=pytest.mark.long),
        *(
            pytest.param(client, unrest, CHANGES, marks=pytest.mark.long)
            for client in (["python"], ["python", *PESSIMISTIC], ["tikv-client", *TWO_PHASES])
            for unrest in ("killed", "moved", "split")
            if unrest != "killed" or client[0] != "tikv-client"  # it writes half a transaction if it cannot connect
        ),
    ],
)
@pytest.mark.each_value_once
@pytest.mark.in_ci_with(client=[["native"], ["native", *PESSIMISTIC]], unrest=["killed"])
def test_transactions_keep_the_total(
    four_stores: MiniCluster, client: list[str], unrest: str, changes: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    if client[0] == "tikv-client":
        need_rust_client()
    monkeypatch.setattr(tikv_driver, "OPEN_SECONDS", 60.0)  # drivers open while a store is dead
    monkeypatch.setattr(tikv_driver, "RETRY_SECONDS", 60.0)
    cluster = four_stores
    loaded(cluster, "txn")
    flags = ["-p", "txn.retries=1000", "--threads", "16", "-p", f"tikv.driver={client[0]}", *client[1:]]
    if unrest == "killed":
        flags.append("--force")  # runs start while a store is dead
    with Unrest(cluster, unrest, [b"txn:user%d" % digit for digit in range(2, 8)], changes) as changing:
        while True:
            result = ycsbpy(cluster, "txn", "run", *flags, "--allow-errors", "100%")
            assert result.exit_code == 0, result.output
            if changing.changes >= changes:
                break
    result = ycsbpy(cluster, "txn", "verify", "economy")
    assert result.exit_code == 0, result.output
    assert result.stdout == "economy: 10 accounts have 10,000 together, as at the start (anomaly score 0)\n"


@pytest.mark.parametrize(
    ("arguments", "reason"),
    [
        (["run", "-p", "updateproportion=0.1"], "updateproportion: closedeconomy has only reads, scans and transfers"),
        (["run", "--history", "h"], "--history records single records"),
        (["run", "-p", "batch.size=2"], "batch.size"),
        (["trace"], "trace: the calls of this workload depend on the database's responses"),
        (["verify", "economy", "-p", "workload=core"], "this workload has no accounts"),
    ],
)
def test_what_cannot_work_is_refused(txn_cluster: MiniCluster, arguments: list[str], reason: str) -> None:
    result = ycsbpy(txn_cluster, "txn", *arguments)
    assert result.exit_code == 2
    assert reason in result.stderr


def test_a_table_without_balances(cluster: MiniCluster) -> None:
    table = ["-p", f"tikv.pd={cluster.pd_address}", "--table", "other", "-p", "recordcount=10"]
    assert CliRunner().invoke(app, ["load", "-p", "fieldcount=1", *table]).exit_code == 0
    reason = "a record has no balance; load the table with -P closedeconomy"
    result = CliRunner().invoke(app, ["run", "-P", "closedeconomy", "-p", "operationcount=20", *table])
    assert result.exit_code == 1
    assert reason in result.output
    result = CliRunner().invoke(app, ["verify", "economy", "-P", "closedeconomy", *table])
    assert (result.exit_code, result.stderr.splitlines()[-1]) == (3, f"ycsbpy: {reason}")


def test_a_database_without_data() -> None:
    result = CliRunner().invoke(app, ["verify", "economy", "memory", "-P", "closedeconomy"])
    assert result.exit_code == 4
    assert "memory keeps no data between commands" in result.stderr
