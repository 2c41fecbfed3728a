"""``ycsbpy load --resume`` continues a load that was killed."""

from __future__ import annotations

import asyncio
import random
import re
import subprocess
import sys
import time
from typing import TYPE_CHECKING

import pytest
from click.testing import CliRunner

from ycsbpy.cli.app import app
from ycsbpy.config import make_config
from ycsbpy.databases.tikv.python_driver import TikvPythonDriver
from ycsbpy.processes.child import python_environment
from ycsbpy.report.document import read_document

if TYPE_CHECKING:
    from pathlib import Path

    from ycsbpy.minicluster import MiniCluster

RATE = 2000


def flags(cluster: MiniCluster, records: int, kind: str = "raw") -> list[str]:
    table = ["--table", f"resumed{records}", "-p", f"recordcount={records}", "-p", "fieldcount=1"]
    return ["-p", f"tikv.pd={cluster.pd_address}", "-p", f"tikv.type={kind}", *table]


def killed_load(wanted: list[str], *more: str, seconds: float = 0) -> None:
    """Begin a load, and kill it after its first interval report and a further time."""
    command = [sys.executable, "-P", "-m", "ycsbpy", "load", *wanted, "--interval", "1.2", *more]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=python_environment()) as load:
        assert load.stdout is not None
        for line in load.stdout:
            if line.startswith(b"TOTAL"):
                break
        try:
            load.wait(seconds)
        except subprocess.TimeoutExpired:
            load.kill()
        load.communicate()


def everything_is_there(wanted: list[str], records: int) -> bool:
    result = CliRunner().invoke(app, ["verify", "data", *wanted, "--threads", "32"])
    return result.exit_code == 0 and f"{records:,} of {records:,} records are there" in result.stdout


async def stored_records(cluster: MiniCluster, table: str) -> int:
    """Count the records that are in a table, whatever their keys are."""
    driver = TikvPythonDriver.from_config(make_config({"tikv.pd": cluster.pd_address}))
    await driver.open()
    try:
        first, end = f"{table}:".encode(), f"{table};".encode()
        return len(await driver.calls.scan(first, end, 1_000_000, time.monotonic() + 60))
    finally:
        await driver.close()


@pytest.mark.parametrize(("kind", "rate"), [("raw", RATE // 4), ("txn", RATE // 10)])
def test_a_killed_load_continues_where_it_was(cluster_for, tmp_path: Path, kind: str, rate: int) -> None:
    records = 4 * rate
    wanted = flags(cluster_for(kind), records, kind)
    killed_load(wanted, "--threads", "8", "--target", str(rate))
    assert not everything_is_there(wanted, records)

    report = tmp_path / "report.json"
    result = CliRunner().invoke(app, ["load", *wanted, "--target", str(rate), "-p", "maxexecutiontime=1.5"])
    assert "warning: Load can continue: --resume starts at the first missing record" in result.stderr

    resume = ["load", *wanted, "--threads", "50", "--resume", "--json", str(report)]
    result = CliRunner().invoke(app, resume)
    assert result.exit_code == 0, result.output
    assert re.search(r"--resume: the load begins at record [1-9]", result.stderr)
    assert 0 < read_document(str(report)).phases[0].accounting.planned < records
    assert everything_is_there(wanted, records)

    result = CliRunner().invoke(app, resume)
    assert result.exit_code == 0, result.output
    assert result.stdout.startswith("the load is complete")


@pytest.mark.long
@pytest.mark.release
def test_a_load_is_killed_ten_times(cluster: MiniCluster) -> None:
    records, random_ = 20 * RATE, random.Random(5)
    wanted = flags(cluster, records)
    killed_load(wanted, "--threads", "8", "--target", str(RATE))
    for _ in range(9):
        threads = str(random_.randrange(1, 100))
        more = ["--resume", "--threads", threads, "--target", str(RATE)]
        killed_load(wanted, *more, seconds=random_.random())
    result = CliRunner().invoke(app, ["load", *wanted, "--threads", "50", "--resume"])
    assert result.exit_code == 0, result.output
    assert everything_is_there(wanted, records)
    assert asyncio.run(stored_records(cluster, f"resumed{records}")) == records
