"""What a sweep notices about the servers that it starts: another build, a refused login, and their output."""

import os
import shutil
import sys
from pathlib import Path

import pytest

import ycsbpy
from ycsbpy.errors import UsageError
from ycsbpy.processes import process_tree

pytestmark = [
    pytest.mark.skipif(sys.platform != "linux", reason="it needs Linux"),
    pytest.mark.skipif(not shutil.which("redis-server"), reason="redis-server is not in PATH"),
]

URL = "redis://127.0.0.1:${SWEEP_PORT}"
FLAGS = '--bind 127.0.0.1 --port $SWEEP_PORT --dir "$SWEEP_DATA" --save ""'
SERVER = f"$SWEEP_BUILD/redis-server {FLAGS}"


def sweep(server, **more):
    given = {"vary": {"env.build": "old,new"}, "recordcount": 5, "operationcount": 5, "quiet": True, "database": URL}
    return ycsbpy.sweep("workloadc", server=server, out="out", **given | more)


def build(folder, mark):
    """Make a redis-server with other bytes. Its libraries may lie beside the original's folder."""
    original, program = Path(shutil.which("redis-server")).resolve(), Path(folder, "redis-server")
    program.parent.mkdir(exist_ok=True)
    program.unlink(missing_ok=True)
    program.write_bytes(original.read_bytes() + mark.encode())
    program.chmod(0o755)
    if not Path("lib").exists():
        Path("lib").symlink_to(original.parents[1] / "lib")


@pytest.fixture(autouse=True)
def builds(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    build("old", "old")
    build("new", "new")


def test_only_another_content_of_a_server_needs_a_new_folder():
    sweep(SERVER)
    build("new", "new")
    assert sweep(SERVER, repeat=2).exit_code == 0
    Path("old").rename("moved")
    assert sweep(SERVER, repeat=2).exit_code == 0
    build("new", "newer")
    for repeat in (2, 3):
        with pytest.raises(UsageError, match=r"new/redis-server has changed.*another --out"):
            sweep(SERVER, repeat=repeat)


def test_a_link_with_another_target_is_another_build():
    Path("new").rename("first")
    Path("new").symlink_to("first")
    sweep(SERVER)
    build("second", "second")
    Path("new").unlink()
    Path("new").symlink_to("second")
    with pytest.raises(UsageError, match="new/redis-server has changed"):
        sweep(SERVER)


def test_an_edited_script_is_another_build():
    Path("start.sh").write_text(f"{SERVER}\nexit 1")
    sweep("sh start.sh")
    Path("start.sh").write_text(f"{SERVER} --appendonly yes\nexit 1")
    with pytest.raises(UsageError, match=r"start\.sh has changed"):
        sweep("sh start.sh")


def test_a_build_that_changes_during_the_sweep_is_not_pooled():
    calls = []

    def before(values):
        calls.append(values)
        if len(calls) == 3:
            build("new", "newer")

    result = sweep(SERVER, before=before, repeat=2)
    assert [len(side.failures) for side in result.variants] == [0, 1]
    assert "has changed" in result.problems[0].text


def test_a_program_that_each_run_makes_proves_a_change_once_two_runs_agree():
    server = f"mkdir -p bin; cp --remove-destination $SWEEP_BUILD/redis-server bin; bin/redis-server {FLAGS}"
    assert [sweep(server, repeat=repeat).exit_code for repeat in (1, 2, 2)] == [0, 0, 0]
    build("new", "newer")
    assert [len(side.failures) for side in sweep(server, repeat=3).variants] == [0, 1]


def test_a_program_that_differs_in_each_run_proves_nothing():
    server = f"date +%N >> $SWEEP_BUILD/redis-server; {SERVER}"
    assert [sweep(server, repeat=repeat).exit_code for repeat in (1, 3)] == [0, 0]


def test_each_server_has_a_temporary_folder_that_ends_with_it():
    assert sweep(f'mkdir "$TMPDIR/mine" && echo "$TMPDIR" >> folders && {SERVER}').exit_code == 0
    folders = Path("folders").read_text().split()
    assert (len(set(folders)), any(map(os.path.exists, folders))) == (2, False)


@pytest.mark.parametrize(
    "printing",
    [
        "echo --requirepass first-s3cret",
        "printf 'bad word second-s3cret\\nrequirepass \"second-s3cret\"\\n'",
        "true --password third-s3cret; echo no third-s3cret",
        "echo no $STORE_PASSWORD",
    ],
)
def test_a_failed_servers_log_is_kept_without_secrets_until_it_succeeds(printing, monkeypatch):
    monkeypatch.setenv("STORE_PASSWORD", "fourth-s3cret")
    server = f"[ -e mended ] && exec {SERVER}; echo the cause; seq 100; {printing}; exit 1"
    result = sweep(server, junit_file="out/gate.xml")
    log = Path("out/env.build=old.1.log")
    assert (str(log) in result.problems[0].text, log.read_text().splitlines()[0]) == (True, "the cause")
    assert not [file.name for file in Path("out").iterdir() if "s3cret" in file.read_text()]
    assert "s3cret" not in str(result) + result.to_markdown()
    Path("mended").touch()
    assert (sweep(server).exit_code, list(Path("out").glob("*.log"))) == (0, [])


@pytest.mark.parametrize("password", ["", ":wrong-word@"])
def test_a_refused_login_does_not_wait_for_the_timeout(password):
    database = URL.replace("//", f"//{password}")
    result = sweep(f"{SERVER} --requirepass right-word", database=database, vary={"env.build": "old"})
    assert (result.exit_code, "refuses the login" in result.problems[0].text) == (4, True)


def test_a_command_may_allow_the_login_later():
    allow = "redis-cli -h 127.0.0.1 -p $SWEEP_PORT -a right-word config set requirepass ''"
    server = f"{SERVER} --requirepass right-word & sleep 3; {allow}; wait"
    assert sweep(server, vary={"env.build": "old"}).exit_code == 0


def test_a_privileged_listener_is_not_called_a_container(monkeypatch):
    monkeypatch.setattr(process_tree, "_socket_inodes", lambda _: None)
    text = sweep(SERVER, vary={"env.build": "old"}).problems[0].text
    assert ("setcap" in text, "container" in text) == (True, False)
