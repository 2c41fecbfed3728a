"""Real commands under ``--during``, and stores that join a cluster under load."""

import json
import os
import re
import signal
import subprocess
import sys
from collections import Counter
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from processes import until

import ycsbpy
from ycsbpy.databases.tikv.observe.pd_http import PdHttp
from ycsbpy.databases.tikv.observe.snapshot import take_snapshot
from ycsbpy.minicluster import MiniCluster

RUN = [sys.executable, "-m", "ycsbpy", "run", "memory", "-P", "workloada", "--target", "500"]


def test_ctrl_c_leaves_the_command_running(tmp_path):
    line = "for _ in $(seq 600); do [ -e go ] && break; sleep 0.1; done; echo finished"
    words = [*RUN, "--steady", "1s", "--during", line, "--json", "run.json"]
    with subprocess.Popen(words, cwd=tmp_path, stderr=subprocess.PIPE, text=True, start_new_session=True) as process:
        found = next(filter(None, (re.search(r"process (\d+), log (\S+)\)", text) for text in process.stderr)))
        os.killpg(process.pid, signal.SIGINT)
        assert found[0] in process.stderr.read()
    assert process.returncode == 130
    (tmp_path / "go").touch()
    assert until(lambda: Path(found[2]).read_text() == "finished\n")
    assert ycsbpy.read_document(tmp_path / "run.json").phases[0].impacts[0].returned_s is None


def test_a_failed_command_keeps_the_result_and_its_secret(tmp_path):
    line = """KEY=hunter21 echo -H "Authorization: Bearer hunter22" -d {"pin":"hunter23"}; exit 7"""
    outputs = ["--json", "r.json", "--report", "r.html", "--junit", "r.xml"]
    words = [*RUN, "--steady", "1s", "--during", line, "--during=true hunter24", *outputs]
    done = subprocess.run(words, cwd=tmp_path, capture_output=True, text=True, check=False)
    [phase] = json.loads((tmp_path / "r.json").read_text())["phases"]
    assert (done.returncode, phase["problems"][0]["kind"], phase["impacts"][0]["title"]) == (
        1,
        "command_failed",
        "echo",
    )
    results = [done.stdout, done.stderr, *((tmp_path / name).read_text() for name in outputs[1::2])]
    assert not any("hunter" in text for text in results)
    log = Path(phase["impacts"][0]["log"])
    assert ("hunter23" in log.read_text(), log.stat().st_mode & 0o077) == (True, 0)


@pytest.mark.parametrize("flags", [["--duration", "0.1"], ["--dry-run", "--during", "touch ran"]])
def test_neither_a_variable_nor_a_dry_run_starts_a_command(tmp_path, flags):
    variables = os.environ | dict.fromkeys(("YCSBPY_DURING", "YCSBPY_RUN_DURING"), "touch ran")
    subprocess.run([*RUN, *flags], cwd=tmp_path, env=variables, check=True)
    assert not (tmp_path / "ran").exists()


def test_the_checks_of_a_scenario_run_afterwards():
    scenario, calls = ycsbpy.Scenario("s"), []

    @scenario.operation
    async def write(db, draw):
        await db.put(b"a", b"1")

    @scenario.check
    async def check(db):
        calls.append(await db.get(b"a"))

    async def operate():
        calls.append("operation")

    summary = ycsbpy.run(scenario, database="memory", target=50, during=operate, steady=1, check=True)
    assert calls == ["operation", b"1"], summary.problems


@pytest.mark.long
def test_workers_that_miss_the_start_say_so(cluster):
    start = (datetime.now(UTC) - timedelta(seconds=7)).isoformat()
    summary = ycsbpy.load("workloada", pd=cluster.endpoints[0], table="late", recordcount=9, workers=2, startat=start)
    assert "started_late" in [problem.kind for problem in summary.problems]


@pytest.mark.long
def test_the_counts_of_a_scale_out_agree_with_the_regions(monkeypatch, tmp_path):
    monkeypatch.setattr("ycsbpy.databases.tikv.observe.settling.QUIET_S", 6.0)
    with MiniCluster() as cluster:
        cluster.wait_replicated()
        common, pd = {"pd": cluster.endpoints[0], "threads": 4, "diagnosis": False}, PdHttp(cluster.endpoints)
        ycsbpy.load("workloadc", recordcount=200, presplit=12, **common)

        def replicas():
            return Counter(peer.store_id for region in take_snapshot(pd).regions for peer in region.peers)

        def scale_out():
            [store] = cluster.add_stores(1)
            assert until(lambda: replicas()[store.id] > 0)

        before = replicas()
        summary = ycsbpy.run("workloadc", target=30, during=scale_out, steady=2, save=tmp_path / "r.html", **common)
        assert summary.impacts[0].replicas == {store: (before[store], now) for store, now in replicas().items()}
    assert summary.impacts[0].settled_s
    assert "Regions on each store" in (tmp_path / "r.html").read_text()
