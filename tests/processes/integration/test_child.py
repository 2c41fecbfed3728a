"""Starting, waiting for and stopping child processes. None is left behind."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import tempfile
import threading
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from processes import Script, until

from ycsbpy.errors import ClusterError
from ycsbpy.processes import reaper
from ycsbpy.processes.child import (
    PARENT_PIPE_FD_PLACEHOLDER,
    READINESS_PIPE_FD_PLACEHOLDER,
    Child,
    ProcessSupervisor,
    log_tail,
    python_environment,
)

if TYPE_CHECKING:
    from collections.abc import Iterator

GOOD = """
import json, os, sys
os.write(int(sys.argv[2]), json.dumps({"ready": {"answer": 42}}).encode() + b"\\n")
os.read(int(sys.argv[1]), 1)
print("bye", flush=True)
"""
STUBBORN = """
import os, signal, sys, time
signal.signal(signal.SIGTERM, signal.SIG_IGN)
os.write(int(sys.argv[2]), b'{"ready": {}}\\n')
time.sleep(1000)
"""


def start(supervisor: ProcessSupervisor, source: str, folder: Path, name: str = "child") -> Child:
    command = [sys.executable, "-c", source, PARENT_PIPE_FD_PLACEHOLDER, READINESS_PIPE_FD_PLACEHOLDER]
    return supervisor.start(name, command, folder / f"{name}.log", environment=dict(os.environ))


@pytest.fixture
def supervisor() -> Iterator[ProcessSupervisor]:
    with ProcessSupervisor() as made:
        yield made


def test_a_child_says_that_it_is_ready_and_goes_when_told(supervisor: ProcessSupervisor, tmp_path: Path) -> None:
    child = start(supervisor, GOOD, tmp_path)
    assert child.wait_ready(20.0) == {"answer": 42}
    assert child.returncode is None
    assert child.stop() == 0
    assert child.returncode == 0
    assert child.stop() == 0  # once more does no harm
    assert log_tail(tmp_path / "child.log") == "bye"


def test_a_stubborn_child_is_killed(supervisor: ProcessSupervisor, tmp_path: Path) -> None:
    child = start(supervisor, STUBBORN, tmp_path)
    child.wait_ready(20.0)
    assert child.stop(0.1) == -signal.SIGKILL


def test_a_child_can_be_killed_as_a_test_would(supervisor: ProcessSupervisor, tmp_path: Path) -> None:
    child = start(supervisor, GOOD, tmp_path)
    child.wait_ready(20.0)
    assert child.kill() == -signal.SIGKILL
    supervisor.untrack(child)


@pytest.mark.parametrize(
    ("source", "message"),
    [
        (
            "print('oh'); print('dear'); raise SystemExit(3)",
            r"child ended before it was ready \(exit status 3\).*oh \| dear",
        ),
        ("import os; os.kill(os.getpid(), 9)", r"child ended before it was ready \(signal 9\)"),
        ('import os, sys; os.write(int(sys.argv[2]), b\'{"error": "no luck"}\\n\')', "^child: no luck$"),
        ("import time; time.sleep(100)", r"child was not ready within 0\.5 s"),
    ],
)
def test_a_child_that_does_not_get_ready(
    supervisor: ProcessSupervisor, tmp_path: Path, source: str, message: str
) -> None:
    child = start(supervisor, source, tmp_path)
    with pytest.raises(ClusterError, match=message) as caught:
        child.wait_ready(0.5 if "sleep" in source else 20.0)
    assert "\n" not in str(caught.value)
    child.kill()


def test_the_reason_can_be_read_after_the_child_has_ended(supervisor: ProcessSupervisor, tmp_path: Path) -> None:
    child = start(supervisor, 'import os, sys; os.write(int(sys.argv[2]), b\'{"error": "no luck"}\\n\')', tmp_path)
    assert until(lambda: child.returncode == 0)
    with pytest.raises(ClusterError, match=r"^child: no luck$"):
        child.wait_ready(0.0)


def test_a_program_that_is_not_there(supervisor: ProcessSupervisor, tmp_path: Path) -> None:
    with pytest.raises(ClusterError, match=r"ghost could not be started: .*No such file"):
        supervisor.start("ghost", ["/no/such/program"], tmp_path / "log")


def test_the_end_of_a_long_log(tmp_path: Path) -> None:
    log = tmp_path / "log"
    assert log_tail(log) == ""
    log.write_bytes(b"x" * 200_000 + b"\n" + b"".join(b"line %d\n" % number for number in range(100)) + b"\xff\n")
    assert log_tail(log, 2) == "line 99\n\N{REPLACEMENT CHARACTER}"


def test_an_estate_leaves_nothing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    supervisor = ProcessSupervisor()
    folder = supervisor.create_temp_folder()
    assert folder.parent == tmp_path
    (folder / "sub").mkdir()
    children = [start(supervisor, source, folder, f"c{index}") for index, source in enumerate([GOOD, STUBBORN, GOOD])]
    for child in children:
        child.wait_ready(20.0)
    supervisor.close(grace_s=0.5)
    assert children[1].returncode == -signal.SIGKILL
    assert {children[0].returncode, children[2].returncode} <= {0, -signal.SIGKILL}  # a busy machine may be too slow
    assert list(tmp_path.iterdir()) == []
    supervisor.close()


def test_a_folder_that_cannot_be_had(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "missing"))
    with pytest.raises(ClusterError, match="cannot make a temporary folder"):
        ProcessSupervisor().create_temp_folder()


def test_an_estate_without_children_starts_no_reaper() -> None:
    supervisor = ProcessSupervisor()
    supervisor.close()
    assert supervisor._reaper is None


def test_an_estate_whose_reaper_was_killed(tmp_path: Path) -> None:
    with ProcessSupervisor() as supervisor:
        start(supervisor, GOOD, tmp_path).wait_ready(20.0)
        assert supervisor._reaper is not None
        supervisor._reaper.kill()
        supervisor._reaper.wait()
        start(supervisor, GOOD, tmp_path, "other").wait_ready(20.0)


def test_children_started_from_many_threads(supervisor: ProcessSupervisor, tmp_path: Path) -> None:
    children: list[Child] = []

    def work(number: int) -> None:
        children.append(start(supervisor, GOOD, tmp_path, f"c{number}"))

    threads = [threading.Thread(target=work, args=(number,)) for number in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert all(child.wait_ready(20.0) for child in children)


def test_the_child_finds_this_ycsbpy() -> None:
    environment = python_environment()
    import ycsbpy

    assert environment["PYTHONPATH"].split(os.pathsep)[0] == str(Path(ycsbpy.__file__).parents[1])


# ---- the reaper ----

OWNER = """
import json, os, sys, tempfile
from pathlib import Path
from ycsbpy.processes.child import ProcessSupervisor, PARENT_PIPE_FD_PLACEHOLDER, READINESS_PIPE_FD_PLACEHOLDER
tempfile.tempdir = sys.argv[1] if len(sys.argv) > 1 else None
supervisor = ProcessSupervisor()
folder = supervisor.create_temp_folder()
command = [sys.executable, "-c", {source!r}, PARENT_PIPE_FD_PLACEHOLDER, READINESS_PIPE_FD_PLACEHOLDER]
child = supervisor.start("c", command, folder / "log", environment=dict(os.environ))
child.wait_ready(20.0)
print(json.dumps({{"child": child.pid, "folder": str(folder), "reaper": supervisor._reaper.pid}}), flush=True)
{then}
"""


@pytest.mark.parametrize("source", [GOOD, STUBBORN])
def test_a_killed_owner_is_cleaned_up_after(source: str) -> None:
    owner = Script(OWNER.format(source=source, then="sys.stdin.read()"))
    start = reaper.start_time(owner.says["child"])
    owner.end(signal.SIGKILL)
    assert until(lambda: reaper.start_time(owner.says["child"]) != start)
    assert until(lambda: not Path(owner.says["folder"]).exists())
    assert until(lambda: reaper.start_time(owner.says["reaper"]) == "")


def ignores(pid: int, number: int) -> bool:
    (mask,) = (
        line.split()[1] for line in Path(f"/proc/{pid}/status").read_text().splitlines() if line.startswith("SigIgn")
    )
    return bool(int(mask, 16) >> number - 1 & 1)


@pytest.mark.skipif(not Path("/proc/self/status").exists(), reason="needs /proc, which is Linux's")
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP])
def test_the_reaper_outlives_signals_meant_for_its_owner(number: int) -> None:
    owner = Script(OWNER.format(source=GOOD, then="sys.stdin.read()"))
    pid = owner.says["reaper"]
    assert os.getsid(pid) == pid
    assert until(lambda: ignores(pid, number))  # it is started together with the child
    os.kill(pid, number)
    owner.end(signal.SIGKILL)
    assert until(lambda: not Path(owner.says["folder"]).exists())


def test_a_pid_that_now_means_another_process_is_left_alone() -> None:
    lives_on = Script("print(1, flush=True); import sys; sys.stdin.read()")
    made = reaper.OrphanProcessReaper()
    made.handle_message(b'{"child": %d, "start": "long ago"}' % lives_on.process.pid)
    made.clean_up(0.0)
    reaper.signal_process(lives_on.process.pid, "long ago")
    assert lives_on.process.poll() is None
    reaper.signal_process(lives_on.process.pid, reaper.start_time(lives_on.process.pid))
    assert lives_on.end()[0] == -signal.SIGKILL


@pytest.mark.skipif(not Path("/proc/self/environ").exists(), reason="needs /proc, which is Linux's")
def test_a_child_that_the_owner_could_not_report_is_killed() -> None:
    made = reaper.OrphanProcessReaper(marker="a-test")
    made.handle_message(b'{"starting": true}')
    ending = threading.Thread(target=made.clean_up, args=(20.0,))
    ending.start()
    command = [sys.executable, "-c", "import time; time.sleep(1000)"]
    assert (
        subprocess.run(command, env={**os.environ, reaper.SUPERVISOR_ID_ENV_VAR: "a-test"}, check=False).returncode
        == -signal.SIGKILL
    )
    ending.join()


@pytest.mark.skipif(not Path("/proc/self/environ").exists(), reason="needs /proc, which is Linux's")
def test_processes_that_a_child_has_left_behind_are_killed(tmp_path: Path) -> None:
    leaves = """
import os, subprocess, sys
left = subprocess.Popen([sys.executable, "-c", "import time; time.sleep(1000)"], start_new_session=True)
os.write(int(sys.argv[2]), b'{"ready": {"left": %d}}\\n' % left.pid)
"""
    with ProcessSupervisor() as supervisor:
        left = start(supervisor, leaves, tmp_path).wait_ready(20.0)["left"]
        assert reaper.start_time(left)
    assert until(lambda: not reaper.start_time(left))


def test_a_folder_that_is_now_another_is_left_alone(tmp_path: Path) -> None:
    made = reaper.OrphanProcessReaper()
    found = tmp_path.lstat()
    inside = tmp_path / "inside"
    inside.mkdir()
    made.handle_message(b'{"folder": "%s", "id": [%d, %d]}' % (str(inside).encode(), found.st_dev, found.st_ino))
    made.handle_message(b'{"folder": "%s", "id": [1, 2]}' % str(tmp_path / "gone").encode())
    made.handle_message(b"this is no JSON")
    made.handle_message(b'{"something": "else"}')
    made.clean_up(0.0)
    assert inside.exists()
    identity = inside.lstat()
    made.handle_message(b'{"folder": "%s", "id": [%d, %d]}' % (str(inside).encode(), identity.st_dev, identity.st_ino))
    made.clean_up(0.0)
    assert not inside.exists()


def test_children_that_ended_are_forgotten() -> None:
    made = reaper.OrphanProcessReaper()
    made.handle_message(b'{"child": 7, "start": "x"}')
    made.handle_message(b'{"gone": 7}')
    assert made.children == {}
    made.handle_message(b'{"done": true}')
    assert made.is_owner_done


def test_processes_that_are_not_there() -> None:
    assert reaper.start_time(2**22 + 1) == ""
    reaper.signal_process(2**22 + 1, "")
    assert reaper.start_time(os.getpid()) == reaper.start_time(os.getpid()) != ""
