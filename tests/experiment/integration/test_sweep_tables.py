"""Sweeps on a cluster: which tables they load and drop, and that they continue. Also the nightly job of the manual."""

import os
import re
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.experiment.library import sweep
from ycsbpy.jobs.table_queries import is_table_empty


def tables_of(result):
    documents = [ycsbpy.read_document(point.file) for point in result.points]
    return [each.everything["table"] for each in documents], {each.everything["recordcount"] for each in documents}


def exists(cluster, table):
    return not is_table_empty("tikv", ycsbpy.make_config({"tikv.pd": cluster.endpoints[0], "table": table}))


def test_only_own_tables_grow_and_are_dropped(cluster, tmp_path) -> None:
    given = {"properties": {"tikv.pd": cluster.endpoints[0]}, "table": "swept", "operationcount": 40}
    ycsbpy.load("workloada", recordcount=30, **given)
    result = sweep(vary={"workload": "a,d,e"}, out=tmp_path / "grow", **given)
    (a, d, e), records = tables_of(result)
    assert (result.exit_code, a, records, len({a, d, e})) == (0, "swept", {"30"}, 3)
    result = sweep("workloadc", vary={"fieldlength": [100, 10]}, repeat=2, out=tmp_path / "sizes", **given)
    tables, records = tables_of(result)
    assert (result.exit_code, records, len(set(tables))) == (0, {"30"}, 2)
    assert [table for table in (a, d, e, *tables) if exists(cluster, table)] == ["swept"]


OWN_TABLES = """
import ycsbpy

class Keeps(ycsbpy.Workload):
    table = "kept_by_class"

    def draw(self, phase, number):
        return ycsbpy.Operation(number, ycsbpy.OpKind.INSERT, b"key%d" % number, values={"field0": b"x"})

class Suffixed(Keeps):
    @classmethod
    def from_config(cls, config, seed):
        workload = cls()
        workload.table = config.text("table") + "_more"
        return workload
"""


@pytest.mark.parametrize(("name", "is_dropped"), [("Keeps", False), ("Suffixed", True)])
def test_a_sweep_says_only_what_it_does_with_the_table_of_a_class(cluster, tmp_path, monkeypatch, name, is_dropped):
    (tmp_path / "with_own_tables.py").write_text(OWN_TABLES)
    monkeypatch.syspath_prepend(tmp_path)
    flags = f"--pd {cluster.endpoints[0]} -p workload=with_own_tables:{name} -p recordcount=3 -p operationcount=3"
    result = CliRunner().invoke(app, f"sweep {flags} --vary threadcount=1 --out {tmp_path / 'out'}")
    assert result.exit_code == 0, result.output
    [table] = re.findall(r"loading 3 records into the table (\S+)", result.output)
    assert re.findall(r"dropping the table (\S+)", result.output) == ([table] if is_dropped else [])
    assert ("which the sweep does not drop" in result.output, exists(cluster, table)) == (not is_dropped,) * 2


def test_a_run_of_few_operations_says_why_it_has_no_cause(cluster) -> None:
    given = {"properties": {"tikv.pd": cluster.endpoints[0]}, "table": "brief", "recordcount": 5, "operationcount": 5}
    assert sweep("workloadc", vary={"threadcount": [1]}, **given).points[0].limit == "too short to tell"


def test_a_warning_of_all_runs_is_shown_once(txn_cluster, tmp_path) -> None:
    flags = ["-P", "workloadc", "--pd", txn_cluster.endpoints[0], "-p", "recordcount=5", "-p", "operationcount=5"]
    assert CliRunner().invoke(app, ["load", *flags, "--table", "transactional", "-p", "tikv.type=txn"]).exit_code == 0
    flags += ["--table", "warned", "--force", "--vary", "threadcount=1,2", "--out", str(tmp_path)]
    assert CliRunner().invoke(app, ["sweep", *flags]).stderr.count("warning: Check overridden") == 1


@pytest.mark.long
@pytest.mark.parametrize(("name", "code"), [("KILL", -signal.SIGKILL), ("INT", 130)])
@pytest.mark.in_ci_with(name=["KILL"])
def test_an_ended_sweep_is_resumed_in_its_default_folder(cluster, tmp_path, name, code) -> None:
    before = f"echo $SWEEP_THREADCOUNT >> seen; if [ $(wc -l < seen) = 2 ]; then kill -{name} $PPID; sleep 1; fi"
    command = [
        sys.executable,
        "-m",
        "ycsbpy",
        "sweep",
        "-P",
        "workloadc",
        "--pd",
        cluster.endpoints[0],
        "--table",
        "absent",
    ]
    command += ["-p", "recordcount=30", "-p", "operationcount=40", "--vary", "threadcount=1,2,3", "--before", before]
    first = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    command += ["--resume", "--out", re.search(r"the folder (sweep-\S+)", first.stderr)[1]]
    second = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert (first.returncode, second.returncode) == (code, 0), second.stderr
    assert (tmp_path / "seen").read_text().split() == ["1", "2", "2", "3"]
    (table,) = re.findall(r"loading 30 records into the table (\w+)", first.stderr + second.stderr)
    assert not exists(cluster, table)


@pytest.mark.release
def test_the_nightly_job_fails_when_the_stores_get_slower(tmp_path) -> None:
    from ycsbpy.minicluster import NullCluster

    page = (Path(__file__).parents[3] / "docs/guide/nightly.md").read_text()
    script = re.search(r"```bash\n(.*?)```", page, re.DOTALL)[1].replace("--duration 2m", "--duration 3s")

    def night(build, delay_us):
        with NullCluster(stores=1, delay_us=delay_us) as stores:
            path = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
            environment = {**os.environ, "PATH": path, "YCSBPY_PD": stores.endpoint, "BUILD": build}
            return subprocess.run(["sh", "-c", script], cwd=tmp_path, env=environment, check=False).returncode

    assert [night("one", 100_000), night("two", 100_000), night("three", 600_000)] == [0, 0, 5]
    (failed,) = tmp_path.glob("nightly/*.failed.json")
    assert "<failure" in (tmp_path / "gate.xml").read_text()
    assert "three, against 2 runs since one: slower" in (tmp_path / "trend.html").read_text()
    failed.rename(str(failed).replace(".failed", ""))
    assert night("four", 600_000) == 0
    assert len(list(tmp_path.glob("nightly/*[0-9].json"))) == 4


@pytest.mark.parametrize(
    ("vary", "reason"), [({"threads": [1]}, "recordcount"), ({"tikv.type": "raw,txn"}, "transact")]
)
def test_what_only_the_cluster_shows_is_refused_first(cluster, tmp_path, vary, reason) -> None:
    with pytest.raises(ycsbpy.YcsbpyError, match=reason):
        sweep(vary=vary, duration=1, table="absent", out=tmp_path, properties={"tikv.pd": cluster.endpoints[0]})
    assert not list(tmp_path.iterdir())
