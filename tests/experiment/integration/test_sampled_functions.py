"""``sweep --functions`` with a real perf. One pair suffices, because the statistics have tests without processes."""

import os
import shutil
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import planted_function
import pytest
from processes import until
from tiny_checkout import CHECKOUT, needs_go

import ycsbpy
from ycsbpy.errors import UsageError
from ycsbpy.experiment import function_sampling, plan
from ycsbpy.processes import perf
from ycsbpy.processes.perf import check_kernel_can_be_sampled
from ycsbpy.report.sweep.turn_totals import totals_of

pytestmark = [
    pytest.mark.skipif(not shutil.which("perf"), reason="perf is not in PATH"),
    pytest.mark.skipif(not shutil.which("redis-server"), reason="redis-server is not in PATH"),
    pytest.mark.long,
]

URL = "redis://127.0.0.1:${SWEEP_PORT}"
REDIS = 'redis-server --bind 127.0.0.1 --port $SWEEP_PORT --dir "$SWEEP_DATA" --save ""'
EQUAL = {"database": URL, "server": REDIS, "vary": {"env.build": "old,new"}}


@pytest.fixture(autouse=True)
def with_perf_in_own_folder(tmp_path, monkeypatch):
    try:
        check_kernel_can_be_sampled()
    except UsageError:
        pytest.skip("the system does not allow it")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(plan, "MIN_PAIRS", 1)


def sample(files="workloadc", **more):
    given = {"recordcount": 20, "threadcount": 8, "interleave": True, "functions": True, "repeat": 1, "duration": 1}
    result = ycsbpy.sweep(files, out="out", quiet=True, **given | more)
    assert result.exit_code == 0, str(result)
    return [totals_of(point).samples for point in result.points]


def replace_perf(monkeypatch, script):
    """Let a shell script see each call of perf for the stores, before the real one runs."""
    Path("bin").mkdir()
    Path("bin/perf").write_text(
        f'#!/bin/sh\ncase "$*" in *cpu-clock:k*) ;; *) {script};; esac\nexec {shutil.which("perf")} "$@"'
    )
    Path("bin/perf").chmod(0o755)
    monkeypatch.setenv("PATH", f"{Path('bin').resolve()}:{os.environ['PATH']}")
    monkeypatch.setattr(function_sampling, "check_kernel_can_be_sampled", lambda: False)


def test_a_planted_function_has_its_share_on_its_side_only(tmp_path):
    """A busy process of the server's command is a part of the store, and a busy stranger is not."""
    server = f"{planted_function.build_prefix(tmp_path)} {REDIS}"
    with subprocess.Popen(["md5sum", "/dev/zero"]) as stranger:
        try:
            old, new = sample(database=URL, server=server, vary={"env.share": [0, 1]})
        finally:
            stranger.kill()
    old_share, new_share = (side.counts["store"].get(planted_function.NAME, 0) / side.total for side in (old, new))
    assert (old.is_complete, new.is_complete, old_share < 0.05, new_share > 0.1) == (True, True, True, True)
    assert not any("md5" in name for side in (old, new) for name in side.counts["store"])
    recordings = sorted(Path("out").glob("*.data"))
    assert [path.name for path in recordings] == ["env.share=0.perf.data", "env.share=1.perf.data"]
    report = subprocess.run(["perf", "report", "--stdio", "-i", recordings[1]], capture_output=True, check=True)
    assert planted_function.NAME.encode() in report.stdout


def test_all_processes_of_the_server_are_sampled():
    for side in sample(**EQUAL | {"server": f"md5sum /dev/zero & {REDIS}"}, duration=0.5):
        assert (side.is_complete, "[md5sum]" in side.counts["store"]) == (True, True)


def test_a_perf_that_fails_is_started_again_and_may_sample_only_user_space(monkeypatch):
    replace_perf(monkeypatch, "mkdir failed && exit 1")
    for side in sample(**EQUAL, duration=0.5):
        assert (side.is_user_only, list(side.counts)) == (True, ["store"])


def test_a_busy_process_that_perf_misses_makes_the_samples_incomplete(monkeypatch):
    attach = perf._attach

    def without_md5sum(supervisor, running, event, pids, *files):
        others = [pid for pid in pids if Path(f"/proc/{pid}/comm").read_text() != "md5sum\n"]
        return attach(supervisor, running, event, others, *files)

    monkeypatch.setattr(perf, "_attach", without_md5sum)
    for side in sample(**EQUAL | {"server": f"md5sum /dev/zero & {REDIS}"}, duration=0.5):
        assert (side.total > 0, side.unsampled_ns > 0, side.is_complete) == (True, True, False)


def test_threads_that_often_wait_for_each_other_have_complete_samples():
    given = {"database": "sqlite", "sqlite.db": "${SWEEP_DATA}/db", "threadcount": 2}
    for side in sample(vary={"fieldlength": [10, 20]}, **given):
        assert (side.is_complete, side.context_switches > 0) == (True, True)


def test_a_perf_that_always_fails_spoils_no_verdict(monkeypatch):
    replace_perf(monkeypatch, "echo 'No such thread' >&2; exit 1")
    assert ["No such thread" in side.failure for side in sample(**EQUAL, duration=0.2)] == [True, True]


@needs_go
def test_a_binding_has_the_clients_functions_beside_its_own():
    given = {"database": "tiny", "tiny.file": "${SWEEP_DATA}/tiny.json", "go_ycsb": CHECKOUT}
    for side in sample(vary={"fieldlength": [10, 20]}, **given):
        assert side.is_complete
        assert any(name.startswith("main.(*ycsbpyClient)") for name in side.counts["client"])
        assert any("/db/tiny." in name for name in side.counts["store"])
        assert not any("ycsbpy::" in name for name in side.counts["store"])


def recorders_in(folder):
    found = []
    for entry in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if (entry / "cwd").readlink() == folder and b"--event=cpu-clock\0" in (entry / "cmdline").read_bytes():
                found.append(entry.name)
    return found


@pytest.mark.parametrize(("number", "code"), [(signal.SIGKILL, -9), (signal.SIGINT, 130)])
def test_no_perf_outlives_the_sweep(tmp_path, number, code):
    if not check_kernel_can_be_sampled():
        pytest.skip("the system does not allow it")
    flags = f"sweep {URL} -P workloadc -p recordcount=20 --vary env.build=a,b --interleave --functions --duration 1"
    with subprocess.Popen([sys.executable, "-m", "ycsbpy", *flags.split(), "--server", REDIS]) as process:
        try:
            assert until(lambda: recorders_in(tmp_path))
        finally:
            process.send_signal(number)
        assert process.wait(50) == code
    assert until(lambda: not recorders_in(tmp_path))
