"""``ycsbpy walk``: its results are compared with PD's data, and nothing is left behind."""

from __future__ import annotations

import json
import os
import re
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from browser import PROGRAM, visit
from native.programs import HERE, compiled
from pdhelp import pd_post
from processes import until
from replicas import replica_digests

from ycsbpy.cluster import Playground, Spec
from ycsbpy.commands import walk as walk_module
from ycsbpy.commands.walk import Plan, Step, walk
from ycsbpy.databases.tikv.observe import verification, waiting
from ycsbpy.databases.tikv.observe.health import replication
from ycsbpy.databases.tikv.observe.pd_http import PdHttp
from ycsbpy.databases.tikv.observe.snapshot import take_snapshot
from ycsbpy.databases.tikv.observe.waiting import VerificationResult
from ycsbpy.databases.tikv.playground import statedir
from ycsbpy.errors import ClusterError
from ycsbpy.processes.child import python_environment
from ycsbpy.processes.reaper import start_time

pytestmark = pytest.mark.long

SIZES = ["--records", "200", "--region-split-size", "1MB", "--threads", "8"]
SMALL = ["--backend", "minicluster", *SIZES]
STEPS = [
    "start", "load", "replication", "load more", "replication again", "scale out", "data", "clean up",
]  # fmt: skip


@pytest.fixture(autouse=True)
def _state(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))


def command(*arguments: str) -> list[str]:
    return [sys.executable, "-P", "-m", "ycsbpy", "walk", *arguments]


def steps_of(output: str) -> dict[str, str]:
    """The result of each step that has ended: ok or FAIL."""
    return {line[5:23].strip(): line[:4].strip() for line in output.splitlines() if line[:5] in ("ok   ", "FAIL ")}


def begun(output: str) -> list[str]:
    """The steps whose expectation is printed directly before their result."""
    lines = [line for line in output.splitlines() if line[:5] in ("..   ", "ok   ")]
    pairs = zip(lines[::2], lines[1::2], strict=True)
    return [before[5:23].strip() for before, after in pairs if before[:2] == ".." and before[5:23] == after[5:23]]


@pytest.fixture
def small_disk(monkeypatch: pytest.MonkeyPatch) -> None:
    """New processes see under 20 GiB of free space, where PD's default score would not balance Regions."""
    monkeypatch.setenv("LD_PRELOAD", str(compiled(HERE / "small_disk.cpp", flags=("-shared", "-fPIC"))))


@pytest.mark.real
@pytest.mark.usefixtures("small_disk")
def test_all_steps_and_the_cluster_is_as_they_say(tmp_path: Path, playground_flags: list[str]) -> None:
    proof_file = tmp_path / "proof.json"
    report = tmp_path / "walk.html"
    flags = ["--more-records", "8000", "--keep", "--tag", "walked", "--json", str(proof_file), "--report", str(report)]
    done = subprocess.run(
        command(*playground_flags, *SIZES, *flags),
        capture_output=True,
        text=True,
        check=False,
        env=python_environment(),
    )
    try:
        assert done.returncode == 0, done.stdout + done.stderr
        assert steps_of(done.stdout) == dict.fromkeys(STEPS, "ok")
        assert done.stdout.splitlines()[-1] == "walk: all 8 steps passed"
        assert begun(done.stdout) == list(STEPS)
        assert done.stderr.count("driver native") <= 1  # each load says it
        proof: dict[str, Any] = json.loads(proof_file.read_text())
        assert (proof["good"], proof["error"]) == (True, None)
        facts = {step["name"]: step["facts"] for step in proof["steps"]}
        with Playground.attach("walked") as playground:
            pd = PdHttp(playground.endpoints)
            pd_post(playground.endpoints[0], "/config", **{"region-schedule-limit": 0})
            assert until(lambda: not take_snapshot(pd).operators)  # the workload went on, and so may PD
            snapshot = take_snapshot(pd)
            free = [store["status"]["available"] for store in pd.get("/stores")["stores"]]
        assert all(float(size.removesuffix("GiB")) <= 20 for size in free)
        assert all(store.score == store.size_mib for store in snapshot.tikv_stores)
        assert len(snapshot.stores) == 5
        assert replication(snapshot).good
        for region in snapshot.regions:
            assert len({peer.store_id for peer in region.peers if peer.role == "Voter"}) == 3
        added = facts["scale out"]["added"]
        assert len(added) == 2
        assert all(snapshot.stores[one].regions for one in added)
        assert facts["replication again"]["regions"] > facts["replication"]["regions"]
        assert facts["data"]["records"] == 8000
        assert proof["plan"]["conncount"] == 0
        assert all(facts[step]["connections"] for step in ("load", "load more", "scale out", "data"))
        during = facts["scale out"]["during"]
        assert during["ok"] > 0
        assert (during["failed"], during["not_found"]) == (0, 0)
        assert 0 < during["service_us"]["p50"] <= during["service_us"]["p99"]
        assert during["seconds"][0]["at_s"] < during["joined_s"] < during["seconds"][-1]["at_s"]
        check_report(report, facts, tmp_path)
        with Playground.attach("walked") as playground:
            data = Path(playground.topology.data_dir)
            playground.stop()
        if "minicluster" in playground_flags:
            check_replicas(data, {region.id for region in snapshot.regions})
    finally:
        subprocess.run(
            [sys.executable, "-P", "-m", "ycsbpy", "clean", "walked"], check=True, timeout=60, env=python_environment()
        )
    assert statedir.list_playgrounds() == []


def check_replicas(data: Path, regions: set[int]) -> None:
    """Check the stores' files: each Region is on three of the five stores, and its replicas are equal."""
    digests = replica_digests(sorted(data.glob("tikv-*")))
    assert set(digests) == regions
    for held in digests.values():
        assert len(held) == 3
        assert len(set(held.values())) == 1
    assert len({digest for held in digests.values() for digest in held.values()}) > 1


def check_report(report: Path, facts: dict[str, Any], folder: Path) -> None:
    """The report has the result of each step. The browser reports no errors and loads no other files."""
    html = report.read_text()
    for step in ("replication", "replication again", "scale out"):
        rows = re.findall(rf'<tr data-store="(\d+)">.*?data-step="{step}">(\d+)<', html)
        assert {int(store): int(held) for store, held in rows} == {s["id"]: s["regions"] for s in facts[step]["stores"]}
    assert "All 8 steps passed" in html
    assert re.search(r"stores? [\d, ]+ joined", html)
    if PROGRAM is not None:
        seen = visit(report.as_uri(), folder, for_ms=1000)
        assert (seen.console, seen.asked) == ([], [])


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGKILL])
@pytest.mark.in_ci_with(number=[signal.SIGTERM, signal.SIGKILL])
@pytest.mark.release
def test_a_signal_in_the_middle_leaves_nothing(number: int) -> None:
    running = subprocess.Popen(
        command(*SMALL, "--more-records", "10000000"), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
        env=python_environment(),
    )  # fmt: skip
    assert running.stdout is not None
    while not running.stdout.readline().startswith("..   load more"):
        assert running.poll() is None
    with Playground.attach() as playground:
        pids = {row.pid: start_time(row.pid) for row in playground.display().rows}
    assert len(pids) == 4
    running.send_signal(number)
    output, errors = running.communicate(timeout=60)
    if number != signal.SIGKILL:
        assert running.returncode == 130
        assert steps_of(output) == {"load more": "FAIL"}
        # The first word depends on whether the load has begun.
        assert errors.splitlines()[-1].lower().startswith("ycsbpy: walk: load more: interrupted"), errors
    assert until(lambda: not any(start_time(pid) == start for pid, start in pids.items()), 60)
    assert until(lambda: statedir.list_playgrounds() == [], 60)


@pytest.mark.parametrize(
    ("flags", "code", "line"),
    [
        (["--backend", "binaries", "--bin-dir", "/nowhere"], 4, "walk: start: "),
        (["--backend", "nothing"], 2, "nothing"),
        (["--records", "0"], 2, "0 is not in the range"),
        (["--json", "/nowhere/proof.json"], 2, "/nowhere/proof.json: cannot be written"),
        (["--report", "/nowhere/walk.html"], 2, "/nowhere/walk.html: cannot be written"),
    ],
)
@pytest.mark.release
def test_bad_input_is_one_line(flags: list[str], code: int, line: str) -> None:
    done = subprocess.run(
        command(*flags), capture_output=True, text=True, check=False, timeout=60, env=python_environment()
    )
    assert done.returncode == code, done.stderr
    assert line in done.stderr
    assert "Traceback" not in done.stderr
    assert statedir.list_playgrounds() == []


def test_the_first_step_that_fails_is_named_and_ends_it(monkeypatch: pytest.MonkeyPatch) -> None:
    """max-replicas is larger than the number of stores. The function returns the results, and the cluster is
    stopped."""
    seen: list[tuple[str, bool]] = []

    def done(step: Step) -> None:
        seen.append((step.name, step.good))
        if step.name == "load":
            with Playground.attach() as playground:
                pd_post(playground.endpoints[0], "/config", **{"max-replicas": 5})

    monkeypatch.setattr(walk_module, "REPLICATION_TIMEOUT_S", 1.0)
    proof = walk(Plan(spec=Spec(backend="minicluster"), records=100, more_records=100), done=done)
    assert seen == [("start", True), ("load", True), ("replication", False)]
    assert not proof.good
    assert isinstance(proof.error, ClusterError)
    assert proof.steps[-1].saw == str(proof.error)
    assert proof.steps[-1].facts["good"] is False
    assert statedir.list_playgrounds() == []
    logs = Path(proof.steps[-1].facts["logs"]).iterdir()
    assert {log.name.partition(".")[0] for log in logs} == {"pd-0", "tikv-0", "tikv-1", "tikv-2"}


def test_the_log_of_a_server_that_does_not_start_is_kept(tmp_path: Path) -> None:
    program = tmp_path / "server"
    program.write_text("#!/bin/sh\necho the cause\necho the last line\nexit 1\n")
    program.chmod(0o755)
    [step] = walk(Plan(spec=Spec(backend="binaries", pd_binpath=program, kv_binpath=program))).steps
    assert "the cause" in Path(step.facts["logs"], "pd-0.output.log").read_text()
    assert statedir.list_playgrounds() == []


def test_a_balance_that_does_not_last_is_a_failure(monkeypatch: pytest.MonkeyPatch) -> None:
    real = waiting.wait_for

    def wait_for(*arguments: Any, **more: Any) -> VerificationResult:
        result = real(*arguments, **more)
        return VerificationResult(result.snapshot, result.verdict, stable=False, waited_s=result.waited_s)

    monkeypatch.setattr(verification, "wait_for", wait_for)
    proof = walk(Plan(spec=Spec(backend="minicluster"), records=100, more_records=100))
    assert str(proof.error) == "the check passed, but not for long enough"
    assert proof.to_json()["steps"][-1]["name"] == "replication"


@pytest.mark.parametrize(
    ("after", "fails"), [("start", "load"), ("load", "replication"), ("replication again", "scale out")]
)
@pytest.mark.in_ci_with(after=["load"])
@pytest.mark.release
def test_pd_dies(monkeypatch: pytest.MonkeyPatch, after: str, fails: str) -> None:
    """The step that needs PD fails and is the last one. All processes are stopped."""
    pids: dict[int, str] = {}

    def done(step: Step) -> None:
        if step.name == after:
            with Playground.attach() as playground:
                rows = playground.display().rows
                pids.update({row.pid: start_time(row.pid) for row in rows})
                os.kill(next(row.pid for row in rows if row.role == "pd"), signal.SIGKILL)
            monkeypatch.setattr(walk_module, "REPLICATION_TIMEOUT_S", 1.0)

    plan = Plan(spec=Spec(backend="minicluster"), records=50, more_records=50, before_s=0.0, timeout_s=2.0)
    proof = walk(plan, done=done)
    assert [step.name for step in proof.steps][-1] == fails
    assert isinstance(proof.error, ClusterError)
    assert "PD" in str(proof.error) or "pd" in str(proof.error)
    assert not [pid for pid, start in pids.items() if start_time(pid) == start]
    assert statedir.list_playgrounds() == []


@pytest.mark.parametrize(
    "records", [pytest.param(200_000, marks=pytest.mark.release), pytest.param(1_000_000, marks=pytest.mark.ondemand)]
)
def test_a_walk_of_many_records(records: int) -> None:
    """The walk of the documentation, with smaller Regions. The result is compared with what was observed during the
    walk."""
    spec = Spec(backend="minicluster", region_split_size=8 << 20)
    proof = walk(Plan(spec=spec, more_records=records, threads=64))
    assert proof.good, proof.error
    facts = {step.name: step.facts for step in proof.steps}
    assert facts["data"]["records"] == facts["load more"]["records"] == records
    assert (facts["load"]["batch_size"], facts["load more"]["batch_size"]) == (1, records // 10_000)
    added = facts["scale out"]["added"]
    events = [event.text for event in proof.timeline.events if event.kind != "step"]
    assert any("split into" in text for text in events)
    assert [text for text in events if text.startswith(tuple(f"store {one} joined" for one in added))]
    held = [store["regions"] for store in facts["scale out"]["stores"]]
    assert len(held) == 5
    assert all(held)
    assert sum(held) == 3 * facts["scale out"]["regions"]
    during = facts["scale out"]["during"]
    assert (during["failed"], during["not_found"]) == (0, 0)
