"""``dataintegrity=strict``: stamps, logs of acknowledged writes, and ``verify data --log``."""

from __future__ import annotations

import asyncio
import re
import time
from typing import TYPE_CHECKING, NamedTuple

import pytest
from click.testing import CliRunner

from ycsbpy.cli.app import app
from ycsbpy.config import make_config
from ycsbpy.databases.tikv.python_driver import TikvPythonDriver
from ycsbpy.drivers.rowcodec import record_key
from ycsbpy.workload.core import CoreWorkload

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from pathlib import Path

    from click.testing import Result

    from ycsbpy.minicluster import MiniCluster

RECORDS = 100


class Table(NamedTuple):
    """A table that was loaded with stamps and then updated, with the logs of both commands."""

    cluster: MiniCluster
    name: str
    folder: Path

    def ycsbpy(self, *arguments: str) -> Result:
        flags = ["-p", f"tikv.pd={self.cluster.pd_address}", "--table", self.name, "--threads", "8"]
        return CliRunner().invoke(app, [*arguments, *flags])

    def log(self, name: str) -> str:
        return str(self.folder / name)

    def load(self, *more: str) -> None:
        shape = ["-p", f"recordcount={RECORDS}", "-p", "fieldcount=2", "-p", "fieldlength=32"]
        result = self.ycsbpy("load", *shape, "-p", "dataintegrity=strict", "--log", self.log("load"), *more)
        assert result.exit_code == 0, result.output

    def run(self, log: str, *more: str) -> None:
        result = self.ycsbpy("run", "-P", "workloada", "-p", "operationcount=300", "--log", self.log(log), *more)
        assert result.exit_code == 0, result.output

    def verify(self, *logs: str, more: Sequence[str] = ()) -> Result:
        return self.ycsbpy("verify", "data", *(part for log in logs for part in ("--log", self.log(log))), *more)

    def key(self, number: int) -> bytes:
        config = make_config({"recordcount": RECORDS})
        return CoreWorkload.from_config(config, 0).key(number)

    def values(self, *numbers: int) -> list[bytes]:
        """The stored rows of records."""
        found = self._call(lambda driver: driver.calls.get_many(self._stored_keys(*numbers), time.monotonic() + 5))
        assert isinstance(found, dict)
        return [found[key] for key in self._stored_keys(*numbers)]

    def put(self, number: int, value: bytes) -> None:
        (key,) = self._stored_keys(number)
        self._call(lambda driver: driver.calls.put(key, value, time.monotonic() + 5))

    def delete(self, number: int) -> None:
        (key,) = self._stored_keys(number)
        self._call(lambda driver: driver.calls.delete(key, time.monotonic() + 5))

    def _stored_keys(self, *numbers: int) -> list[bytes]:
        return [record_key(self.name, self.key(number)) for number in numbers]

    def _call(self, call: Callable[[TikvPythonDriver], object]) -> object:
        async def connected() -> object:
            driver = TikvPythonDriver.from_config(make_config({"tikv.pd": self.cluster.pd_address}))
            await driver.open()
            try:
                return await call(driver)  # type: ignore[misc]
            finally:
                await driver.close()

        return asyncio.run(connected())


@pytest.fixture
def table(cluster: MiniCluster, tmp_path: Path) -> Table:
    return Table(cluster, f"strict{tmp_path.name}", tmp_path)


def test_planted_faults_are_found_and_named(table: Table) -> None:
    table.load()
    before = table.values(*range(RECORDS))
    table.run("run", "-p", "requestdistribution=sequential", "-p", "readproportion=0", "-p", "updateproportion=1")
    result = table.verify("load", "run")
    assert result.exit_code == 0, result.output
    assert f"no acknowledged write is lost; {RECORDS} records checked" in result.stdout

    after = table.values(*range(RECORDS))
    table.delete(1)
    table.put(2, after[2][:-1] + bytes([after[2][-1] ^ 1]))
    table.put(3, before[3])
    table.put(4, after[5])
    table.put(5, after[4])
    table.put(6, after[7])
    table.put(8, bytes([after[8][0] ^ 1]) + after[8][1:])  # cannot be decoded as a row

    result = table.verify("load", "run")
    assert result.exit_code == 3, result.output
    lines = dict(line.split(" ", 1) for line in result.stdout.splitlines() if line.startswith("user"))
    found = {1: "no record", 2: "a damaged value", 8: "a damaged value", 3: r"operation 3 of load \w+"}
    found |= {number: f"the value of {table.key(other).decode()} .*" for number, other in ((4, 5), (5, 4), (6, 7))}
    assert set(lines) == {table.key(number).decode() for number in found}
    for number, what in found.items():
        line = lines[table.key(number).decode()]
        assert re.fullmatch(rf"\(Region \d+, store \d+\): expected operation \d+ of run \w+, found {what}", line), line
    assert "7 records are not as acknowledged" in result.stderr


@pytest.mark.release
def test_several_runs_inserts_and_batches(table: Table) -> None:
    table.load("-p", "batch.size=7")
    table.run("one", "-p", "insertproportion=0.5", "-p", "batch.size=5")
    table.run("two", "-p", "insertproportion=0.2", "-p", "readmodifywriteproportion=0.3", "-p", "warmuptime=0.1")
    result = table.verify("two", "load", "one")
    assert result.exit_code == 0, result.output
    checked = re.search(r"(\d+) records checked", result.stdout)
    assert checked is not None
    assert int(checked[1]) > RECORDS
    result = table.verify("two", "load", "one", more=["-p", f"insertcount={RECORDS}"])  # as in the files of a load
    assert f"{checked[1]} records checked" in result.stdout, result.output

    result = table.verify("load", "one")  # the other run has written too
    assert result.exit_code == 3, result.output
    assert "whose log is missing here" in result.stdout


def test_reads_of_a_run_check_stamps(table: Table) -> None:
    table.load()
    (value,) = table.values(0)
    table.put(0, value.replace(value[-8:], b"changed!"))
    reads = ["-p", "requestdistribution=sequential", "-p", f"operationcount={RECORDS}"]
    result = table.ycsbpy("run", "-P", "workloadc", *reads)
    assert result.exit_code == 3, result.output
    assert f"{table.key(0).decode()}: expected an intact value, found a damaged value" in result.stderr


def test_what_cannot_be_verified_is_refused(table: Table, tmp_path: Path) -> None:
    result = table.ycsbpy("load", "-p", "recordcount=5", "--log", table.log("log"))
    assert result.exit_code == 2, result.output
    assert ": only tables that were loaded with dataintegrity=strict" in result.stderr
    strict = ["-p", "recordcount=5", "-p", "dataintegrity=strict"]
    for more in (["-p", "tikv.driver=python"], ["-p", "core_workload_insertion_retry_limit=1"]):
        result = table.ycsbpy("load", *strict, *more)
        assert result.exit_code == 2, result.output
        assert "dataintegrity=strict: these checks" in result.stderr
    table.load()
    (tmp_path / "empty").touch()
    (tmp_path / "text").write_text("text" * 100)
    for name, reason in (("empty", "has not ended"), ("text", "not a log of acknowledged writes"), ("none", "read")):
        result = table.verify(name)
        assert result.exit_code == 2, result.output
        assert reason in result.stderr
