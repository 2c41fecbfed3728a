"""Whatever a binding does, the user gets the cause and the figures so far, and this process survives."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from tiny_checkout import CHECKOUT, failures, needs_go

import ycsbpy
from ycsbpy.errors import ClusterError

pytestmark = [needs_go, pytest.mark.sanitized]
on_both_paths = pytest.mark.parametrize("engine", ["native", "python"])


@pytest.mark.parametrize(
    ("fault", "engine"), [("panic", "native"), ("panic", "python"), ("fatal", "native"), ("recovered fatal", "native")]
)
def test_a_panic_ends_the_job_with_exact_counts(tiny, fault, engine):
    summary = tiny.load(fault=(fault, "Insert", 30), engine=engine, allow_errors="100%")
    assert "planted fault" in summary.problems[0].text
    assert (summary.problems[0].kind, summary.accounting.ok) == ("binding_failed", 30)
    assert summary.accounting.unknown == tiny.saved["Calls"]["Insert"] - 30


def stacks_named_in(message):
    return Path(message.rpartition(" stacks are in ")[2].partition(";")[0]).read_text()


@pytest.fixture(autouse=True)
def _folder_for_stacks(tmp_path, monkeypatch):
    monkeypatch.setenv("TMPDIR", str(tmp_path))


@pytest.mark.parametrize("method", ["Insert", "Analyze", "Close"])
def test_log_fatal_fails_the_job_although_its_goroutine_recovers(tiny, method):
    problem = tiny.load(fault=("background fatal", method)).problems[0]
    assert (problem.kind, problem.exit_code, "planted fault" in problem.text) == ("binding_failed", 1, True)


@on_both_paths
def test_a_call_that_hangs_ends_the_job_although_other_clients_succeed(loaded, engine):
    summary = loaded.run(fault=("hang", "Update", 9), engine=engine, threads=2, target=99, duration=200, giveupafter=2)
    assert "tiny.(*store).Update" in stacks_named_in(failures(summary)["binding_failed"])
    assert [(error.error, error.count) for error in summary.errors] == [("timeout", 1)]
    calls = loaded.saved["Calls"]
    assert (summary.accounting.unknown, summary.accounting.done) == (1, calls["Read"] + calls["Update"])


@pytest.mark.parametrize("fault", ["exit", "crash"])
def test_the_end_of_the_process_keeps_the_figures_so_far(loaded, fault):
    summary = loaded.run("workloadc", fault=(fault, "Read", 250), target=100)
    assert "planted fault" in failures(summary)["worker_lost"]
    assert 0 < summary.accounting.ok <= 250 < summary.accounting.done


@pytest.mark.parametrize("fault", ["exit", "panic"])
def test_a_fault_in_a_warm_up_or_a_search_fails_the_command(loaded, fault):
    for words in ("run tiny -P workloadc --warmup 60", "capacity tiny -P workloadc --slo p99<1s"):
        done = loaded.cli(words, fault=(fault, "Read", 5))
        assert done.returncode == 1, done.stderr
        assert "planted fault" in done.stderr.splitlines()[-1]


@pytest.mark.parametrize(
    "fault",
    [
        ("error", "Create"),
        ("exit", "Create"),
        ("panic", "InitThread"),
        ("hang", "Create"),
        ("background fatal", "Create"),
    ],
)
def test_a_binding_that_cannot_start_raises_the_cause(tiny, fault):
    is_hang = fault[0] == "hang"
    with pytest.raises(ClusterError, match="Create has not returned" if is_hang else "planted fault") as raised:
        tiny.load(fault=fault, giveupafter=2 if is_hang else None)
    assert not is_hang or "tiny.open" in stacks_named_in(str(raised.value))


def test_an_init_function_that_hangs_is_given_up(tiny, monkeypatch):
    monkeypatch.setenv("TINY_INIT_HANGS", "1")
    with pytest.raises(ClusterError, match="init function"):
        tiny.load(giveupafter=0.2)


@pytest.mark.parametrize("fault", ["error", "exit", "hang"])
def test_a_load_fails_if_its_store_is_not_closed(tiny, fault):
    summary = tiny.load(fault=(fault, "Close"), giveupafter=2)
    assert (summary.accounting.ok, summary.problems[0].exit_code) == (100, 1)


@pytest.mark.parametrize(("method", "outcome"), [("Read", "failed"), ("Update", "unknown")])
def test_errors_form_few_groups_without_secrets(loaded, method, outcome):
    summary = loaded.run(fault=("error", method), threads=8, **{"tiny.password": "opensesame"})
    assert getattr(summary.accounting, outcome) == loaded.saved["Calls"][method]
    assert len(summary.errors) == 17
    assert "opensesame" not in repr(summary.errors)


def test_ctrl_c_closes_the_store_although_a_call_hangs(loaded, tmp_path):
    command = loaded.command("run tiny -P workloadc --json out.json", fault=("hang", "Read", 7))
    with subprocess.Popen(command, cwd=tmp_path, stderr=subprocess.PIPE, text=True, start_new_session=True) as process:
        assert "tiny hangs\n" in process.stderr
        os.killpg(process.pid, signal.SIGINT)
        process.communicate()
    [phase] = ycsbpy.read_document(tmp_path / "out.json").phases
    assert (process.returncode, phase.accounting.ok, loaded.saved["Calls"]["Read"]) == (130, 7, 8)


def test_ctrl_c_during_create_closes_the_store_once_it_is_open(tiny, tmp_path):
    command = tiny.command("load tiny -P workloada", fault=("wait", "Create"))
    with subprocess.Popen(command, cwd=tmp_path, stderr=subprocess.PIPE, text=True, start_new_session=True) as process:
        assert "tiny waits\n" in process.stderr
        os.killpg(process.pid, signal.SIGINT)
        assert any("until the store is open" in line for line in process.stderr)
        (tmp_path / "go on").touch()
        assert "Traceback" not in process.stderr.read()
    assert (process.returncode, tiny.saved["Calls"]["Close"], tiny.saved["Records"]) == (130, 1, {})


def test_a_script_runs_unchanged_through_the_link_and_tolerates_conflicts(tiny, tmp_path):
    link = tmp_path / "go-ycsb"
    link.symlink_to(Path(sys.executable).with_name("ycsbpy"))
    properties = tiny.command("", fault=("conflict", "Update", 400))[5:]
    environment = {**os.environ, "YCSBPY_GO_YCSB": str(CHECKOUT)}
    for phase in ("load", "run"):  # the link has go-ycsb's keys
        command = [link, phase, "tiny", "-P", "workloads/workloada", *properties]
        output = subprocess.check_output(command, env=environment, cwd=tmp_path, text=True)
    assert "UPDATE_ERROR" in output
    assert tiny.saved["Calls"]["Update"] > 400
