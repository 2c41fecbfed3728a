"""What a sweep notices about the servers that it starts: another build, a refused login, and their output."""

import os
import shutil
import subprocess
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
    return ycsbpy.sweep("workloadc", server=server, out="out", resume=True, **given | more)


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


def test_a_build_that_somebody_else_changes_during_the_sweep_is_not_pooled():
    build("newer", "newer")
    swap = "[ $SWEEP_BUILD = old ] && [ $SWEEP_REPETITION = 2 ] && mv newer/redis-server new"
    result = sweep(f"{swap}; {SERVER}", repeat=3)
    assert [len(side.failures) for side in result.variants] == [0, 1]
    assert "has changed" in result.problems[0].text


def warns_of_several_builds(result):
    return any("several builds" in problem.text for problem in result.problems)


MAKE = (
    'if [ "$(cat built)" != $SWEEP_BUILD ]; then mkdir -p bin; rm -f bin/redis-server;'
    " (cat $SWEEP_BUILD/redis-server; date +%N) > bin/redis-server; chmod +x bin/redis-server;"
    " echo $SWEEP_BUILD > built; fi"
)
"""Like ``git checkout && make`` for a program with the time of its build: it does nothing if the commit is the same."""


@pytest.mark.parametrize("builder", ["before", pytest.param("server", marks=pytest.mark.long)])
def test_a_program_that_the_sweep_builds_causes_no_refusal(builder):
    subprocess.run(MAKE, shell=True, env=os.environ | {"SWEEP_BUILD": "old"}, check=True)
    server = f"bin/redis-server {FLAGS}"
    commands = {"server": server, "before": MAKE} if builder == "before" else {"server": f"{MAKE}; {server}"}
    for repeat in (4, 5):
        result = sweep(**commands, repeat=repeat)
        assert (result.exit_code, len(result.points), warns_of_several_builds(result)) == (0, 2 * repeat, True)


def test_a_sweep_that_ended_after_it_built_the_second_side_is_continued():
    subprocess.run(MAKE, shell=True, env=os.environ | {"SWEEP_BUILD": "old"}, check=True)
    server = f"{MAKE}; [ $SWEEP_BUILD = old -o -e mended ] && bin/redis-server {FLAGS}"
    assert sweep(server).exit_code == 4
    Path("mended").touch()
    assert sweep(server, repeat=2).exit_code == 0


def test_a_program_that_each_run_copies_gets_a_warning_only_if_it_differs():
    server = f"mkdir -p bin; cp --remove-destination $SWEEP_BUILD/redis-server bin; bin/redis-server {FLAGS}"
    assert not warns_of_several_builds(sweep(server, repeat=2))
    build("new", "newer")
    result = sweep(server, repeat=3)
    assert (result.exit_code, warns_of_several_builds(result)) == (0, True)


def test_a_program_that_before_leaves_alone_is_still_checked():
    sweep(SERVER, before="true")
    build("new", "newer")
    with pytest.raises(UsageError, match="has changed"):
        sweep(SERVER, before="true", repeat=2)


def test_a_program_that_differs_in_each_run_proves_nothing():
    server = f"date +%N >> $SWEEP_BUILD/redis-server; {SERVER}"
    assert [sweep(server, repeat=repeat).exit_code for repeat in (1, 3)] == [0, 0]


def test_each_server_has_a_temporary_folder_that_ends_with_it():
    assert sweep(f'mkdir "$TMPDIR/mine" && echo "$TMPDIR" >> folders && {SERVER}').exit_code == 0
    folders = Path("folders").read_text().split()
    assert (len(set(folders)), any(map(os.path.exists, folders))) == (2, False)


@pytest.mark.parametrize(
    "more", [{}, pytest.param({"interleave": True, "repeat": 5, "duration": 0.2}, marks=pytest.mark.long)]
)
def test_before_and_its_server_share_their_temporary_folder(more):
    before = 'printf "bind 127.0.0.1\\nport $SWEEP_PORT\\ndir $SWEEP_DATA\\n" > "$TMPDIR/redis.conf"'
    assert sweep('redis-server "$TMPDIR/redis.conf"', before=before, **more).exit_code == 0


def test_a_function_shares_the_exported_temporary_folder_with_the_server(tmp_path, monkeypatch):
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    server = f'redis-server "$TMPDIR/redis.conf" {FLAGS}'
    assert sweep(server, before=lambda _: Path(os.environ["TMPDIR"], "redis.conf").touch()).exit_code == 0


def test_a_failed_servers_output_is_kept_privately_and_in_no_result(tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    result = sweep("echo bad word s3cret; exit 1", junit_file="out/gate.xml", quiet=False)
    [log] = [log for log in tmp_path.glob("state/ycsbpy/server-*.log") if str(log) in result.problems[0].text]
    assert (log.read_text(), log.stat().st_mode & 0o077) == ("bad word s3cret\n", 0)
    assert not [file.name for file in Path("out").iterdir() if "s3cret" in file.read_text()]
    assert "s3cret" not in str(result) + result.to_markdown() + capsys.readouterr().err


@pytest.mark.parametrize("password", ["", ":wrong-word@"])
def test_a_refused_login_is_named_at_once_and_at_the_timeout(password, capsys):
    given = {"database": URL.replace("//", f"//{password}"), "vary": {"env.build": "old"}, "server_timeout": 3}
    result = sweep(f"{SERVER} --requirepass right-word", quiet=False, **given)
    assert (result.exit_code, "--server-timeout" in result.problems[0].text) == (4, True)
    assert capsys.readouterr().err.count("refuses the login so far") == 1


def test_a_privileged_listener_is_not_called_a_container(monkeypatch):
    monkeypatch.setattr(process_tree, "_socket_inodes", lambda _: None)
    text = sweep(SERVER, vary={"env.build": "old"}).problems[0].text
    assert ("setcap" in text, "container" in text) == (True, False)
