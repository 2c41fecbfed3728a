"""Traces and go-ycsb's scripts on a cluster."""

import json
import subprocess
import sys
import time
from pathlib import Path

import pytest
from click.testing import CliRunner

from ycsbpy.cli.app import app


@pytest.fixture
def ycsbpy(cluster_for, tmp_path):
    def ycsbpy(line, text="", *, name="ycsbpy", exit_code=0):
        cluster = cluster_for("txn" if "tikv.type=txn" in line else "raw")
        result = CliRunner().invoke(
            app, [*line.split(), "--pd", cluster.pd_address, "--table", tmp_path.name], text, prog_name=name
        )
        assert result.exit_code == exit_code, result.output
        return result.output

    return ycsbpy


@pytest.mark.parametrize("kind", ["raw", "txn"])
def test_many_clients_keep_the_order_of_each_key_with_any_text(ycsbpy, kind):
    steps = [("insert", {"name": "old", "städte": "Köln"}), ("update", {"name": "crème"}), ("read", None)]
    lines = [
        json.dumps({"kind": step, "key": f"é{key}", "values": values}) for key in range(20) for step, values in steps
    ]
    assert "all successful" in ycsbpy(f"replay - --threads 64 -p tikv.type={kind}", "\n".join(lines))
    record = ycsbpy(f"shell -p tikv.type={kind}", "read é7")
    assert all(word in record for word in ("name", "crème", "städte", "Köln"))


def test_each_record_has_its_own_ttl(ycsbpy):
    trace = "0,short,5,9,1,set,1\n0,long,4,9,1,set,3600\n0,loaded,6,9,1,get,0\n"
    assert "all successful" in ycsbpy("replay - --preload --target 0 -p tikv.apiversion=V1TTL", trace)
    deadline = time.monotonic() + 30
    while "short" in (records := ycsbpy("shell --json", "scan a 9")):
        assert time.monotonic() < deadline
        time.sleep(0.3)
    assert all(key in records for key in ("long", "loaded"))


def test_a_script_finds_errors_through_a_link_named_go_ycsb(ycsbpy, txn_cluster, tmp_path):
    ycsbpy("load -p recordcount=1 -p tikv.type=txn -p profile=go-ycsb")
    (tmp_path / "go-ycsb").symlink_to(Path(sys.executable).with_name("ycsbpy"))
    line = "run tikv -P workloads/workloada -p=tikv.type=txn -p operationcount=100 --threads 16 --target 1000000"
    command = [tmp_path / "go-ycsb", *line.split(), "-p", f"tikv.pd={txn_cluster.pd_address}", "--table", tmp_path.name]
    output = subprocess.run(command, capture_output=True, text=True, cwd=tmp_path, check=False).stdout
    assert [line.split()[0] for line in output.splitlines() if "OPS:" in line] == [
        "READ",
        "TOTAL",
        "UPDATE",
        "UPDATE_ERROR",
    ]


def test_scripts_that_miss_records_on_purpose(ycsbpy):
    mix = "run -p recordcount=40 -p operationcount=60 --threads 8 -p readproportion={} -p updateproportion={}"
    assert "-p blindupdates=true" in ycsbpy(mix.format(0, 1), exit_code=1)
    ycsbpy("load -p recordcount=10", name="go-ycsb")
    assert "write -p recordcount=10 -p absentreadfraction=0.75" in ycsbpy(mix.format(1, 0), exit_code=2)
    ycsbpy(mix.format(1, 1), name="go-ycsb", exit_code=2)
    output = ycsbpy(mix.format(1, 0) + " -p fieldlength=7", name="go-ycsb")
    assert [line.split(", ")[1] for line in output.splitlines() if "OPS:" in line] == ["Count: 60"] * 2
    assert "only 10 of 40 records" in output
    assert "was loaded with fieldlength=100" in output
