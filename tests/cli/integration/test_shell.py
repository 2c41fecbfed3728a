"""``ycsbpy shell`` on a terminal and in a pipe, with every TiKV driver."""

from __future__ import annotations

import json
import signal
import subprocess
import sys
from typing import TYPE_CHECKING

import psutil
import pytest
from click.testing import CliRunner
from processes import port_is_open, until
from rust_client import need_rust_client
from terminal import CTRL_C, CTRL_D, UP, Terminal

from ycsbpy.cli.app import app
from ycsbpy.processes import reaper
from ycsbpy.processes.child import python_environment

if TYPE_CHECKING:
    from pathlib import Path

    from click.testing import Result

    from ycsbpy.minicluster import MiniCluster

COMMAND = [sys.executable, "-P", "-m", "ycsbpy", "shell"]
PROMPT = "usertable> "


def environment(state: Path) -> dict[str, str]:
    return {**python_environment(), "XDG_STATE_HOME": str(state)}


def pipe(lines: str, *arguments: str) -> Result:
    return CliRunner().invoke(app, ["shell", *arguments], input=lines, prog_name="ycsbpy")


@pytest.mark.parametrize(
    "driver", ["auto", "tikv-client", *(pytest.param(name, marks=pytest.mark.long) for name in ("native", "python"))]
)
def test_a_pipe_with_every_driver(cluster: MiniCluster, driver: str) -> None:
    if driver == "tikv-client":
        need_rust_client()
    flags = ["-p", f"tikv.pd={cluster.pd_address}", "-p", f"tikv.driver={driver}", "--table", f"shell-{driver}"]
    done = pipe(
        "# four commands\n"
        "insert user1 field0=one field1='two words'\ninsert user2 field0=three\n"
        "update user1 field0=\\xff\n\nscan '' 10\n",
        *flags, "--json",
    )  # fmt: skip
    assert (done.exit_code, done.stderr) == (0, "")
    answers = [json.loads(line) for line in done.stdout.splitlines()]
    assert [answer["outcome"] for answer in answers] == ["ok"] * 4
    assert answers[-1]["records"] == [
        {"key": "user1", "row": {"field0": {"base64": "/w=="}, "field1": "two words"}},
        {"key": "user2", "row": {"field0": "three"}},
    ]
    done = pipe("delete user1\nread user1\nread user2\n", *flags)
    assert (done.exit_code, done.stderr) == (0, "")
    assert done.stdout.splitlines() == [
        "delete user1: ok",
        f"no record user1 in shell-{driver}",
        "Field   Value",
        "-----   -----",
        "field0  three",
        "1 record",
    ]


def test_a_pipe_goes_on_and_gives_the_code_of_the_first_that_failed() -> None:
    done = pipe("insert user1 field0=a\nupdate none field0=a\nreed\nread user1\nquit\nread after\n", "memory")
    assert done.exit_code == 1
    assert done.stderr.splitlines() == [
        "ycsbpy: line 2: update none: no such record in usertable",
        'ycsbpy: line 3: unknown command "reed"; did you mean "read"?',
    ]
    assert done.stdout.splitlines()[-1] == "1 record"
    assert pipe("reed\nupdate none field0=a\n", "memory").exit_code == 2


def test_bytes_that_are_not_text_are_taken_as_they_are() -> None:
    done = subprocess.run(
        [*COMMAND, "memory", "--json"],
        input=b"insert k\xff field0=\xfe\nscan '' 1\n",
        capture_output=True,
        check=False,
        timeout=60,
        env=python_environment(),
    )
    assert done.returncode == 0
    answer = json.loads(done.stdout.splitlines()[-1])
    assert answer["records"] == [{"key": {"base64": "a/8="}, "row": {"field0": {"base64": "/g=="}}}]


def test_what_the_terminal_cannot_show_is_escaped() -> None:
    done = subprocess.run(
        [*COMMAND, "memory", "-c", "insert k field0=\u00e4\u20ac", "-c", "read \u20ac", "-c", "read k", "-c", "\u20ac"],
        capture_output=True, encoding="latin-1", check=False, timeout=60,
        env={**python_environment(), "PYTHONIOENCODING": "latin-1"},
    )  # fmt: skip
    assert done.returncode == 2
    assert "no record \\u20ac in usertable" in done.stdout
    assert "field0  \u00e4\\u20ac" in done.stdout
    assert done.stderr == 'ycsbpy: -c: unknown command "\\u20ac"\n'


def test_commands_of_the_command_line() -> None:
    done = pipe("not read\n", "memory", "-c", "insert a field0=b", "-c", "scan a x", "-c", "read a")
    assert done.exit_code == 2
    assert done.stderr == "ycsbpy: -c: the number of records must be from 1 to 1,000,000, not 'x'\n"
    assert done.stdout.splitlines() == ["insert a: ok", "Field   Value", "-----   -----", "field0  b", "1 record"]


def test_ctrl_c_ends_a_pipe_with_its_code() -> None:
    process = subprocess.Popen(
        [*COMMAND, "memory"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
        env=python_environment(),
    )  # fmt: skip
    assert process.stdin is not None
    assert process.stdout is not None
    process.stdin.write("insert a field0=b\n")
    process.stdin.flush()
    assert process.stdout.readline() == "insert a: ok\n"
    process.send_signal(signal.SIGINT)
    _, errors = process.communicate(timeout=60)
    assert (process.returncode, errors) == (130, "ycsbpy: interrupted\n")


def test_output_and_errors_keep_their_order_in_one_pipe() -> None:
    done = subprocess.run(
        [*COMMAND, "memory"], input="read a\nreed\n" * 6000, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
        text=True, check=False, timeout=60, env=python_environment(),
    )  # fmt: skip
    lines = done.stdout.splitlines()
    assert lines[::2] == ["no record a in usertable"] * 6000
    assert [line.split(":")[1] for line in lines[1::2]] == [f" line {number}" for number in range(2, 12001, 2)]


def test_a_line_is_answered_while_the_next_is_incomplete() -> None:
    with subprocess.Popen(
        [*COMMAND, "memory"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0, env=python_environment()
    ) as process:
        for text, key in ((b"read a\n\n# comment\nrea", b"a"), (b"d b\n", b"b")):
            process.stdin.write(text)
            assert process.stdout.readline() == b"no record %s in usertable\n" % key


def test_ctrl_c_ends_a_pipe_that_is_busy(tmp_path: Path) -> None:
    (tmp_path / "lines").write_text("read a\n" * 1_000_000)
    with (tmp_path / "lines").open() as lines:
        process = subprocess.Popen(
            [*COMMAND, "memory"], stdin=lines, stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=python_environment()
        )
    process.stdout.readline()
    process.send_signal(signal.SIGINT)
    output, errors = process.communicate(timeout=60)
    assert (process.returncode, errors) == (130, b"ycsbpy: interrupted\n")
    assert output.count(b"\n") < 900_000


def test_a_terminal(tmp_path: Path) -> None:
    with Terminal([*COMMAND, "memory"], environment(tmp_path)) as shell:
        shell.wait_for("memory by memory; type help for all commands")
        shell.wait_for(PROMPT)
        shell.type("ins\tuser1 field0=a field1='b c'\n")
        shell.wait_for(r"insert user1 field0=a field1='b c'\ninsert user1: ok \([0-9.]+ ms\)\n" + PROMPT)
        shell.type("read us\t\n")
        shell.wait_for(
            r"read user1 \nField   Value\n-----   -----\nfield0  a\nfield1  b c\n1 record \([0-9.]+ ms\)\n" + PROMPT
        )
        shell.type("this line is dropped")
        shell.wait_for("this line is dropped")
        shell.interrupt(r"\^C\n" + PROMPT)
        shell.type("reed user1\n")
        shell.wait_for(r'\nycsbpy: unknown command "reed"; did you mean "read"\?\n' + PROMPT)
        shell.type("table other\n")
        shell.wait_for("\ntable other\nother> ")
        shell.type(UP)
        shell.wait_for("table other")
        shell.interrupt("other> ")
        shell.type(CTRL_D)
        assert shell.end() == 0
    with Terminal([*COMMAND, "memory"], environment(tmp_path)) as shell:
        shell.wait_for(PROMPT)
        shell.type(UP)
        shell.wait_for("table other")
        shell.interrupt(PROMPT)
        shell.type("quit\n")
        assert shell.end() == 0
    assert "Traceback" not in shell.seen


@pytest.mark.release
def test_an_embedded_cluster_for_a_shell(tmp_path: Path) -> None:
    """Ctrl-C reaches all processes of the terminal, but the cluster continues until the shell ends."""
    with Terminal(COMMAND, environment(tmp_path)) as shell:
        started = shell.wait_for(r"started an embedded cluster of 3 stores with PD at (\S+)")
        shell.wait_for(PROMPT)
        shell.interrupt(PROMPT)
        shell.type("insert user1 field0=a\n")
        shell.wait_for("insert user1: ok.*\n" + PROMPT)
        shell.type("scan '' 5\n")
        shell.wait_for("1 record.*\n" + PROMPT)
        shell.type(CTRL_D)
        assert shell.end() == 0
    assert until(lambda: not port_is_open(started.split()[-1]))


@pytest.mark.release
def test_ctrl_c_while_it_connects(tmp_path: Path) -> None:
    with Terminal(COMMAND, environment(tmp_path)) as shell:
        started: dict[int, str] = {}

        def any_started() -> bool:
            started.update(children(shell.process.pid))
            return bool(started)

        assert until(any_started)
        shell.type(CTRL_C + CTRL_D)  # Ctrl-D ends the shell if it was ready before Ctrl-C came
        assert (shell.end(), "ycsbpy: interrupted" in shell.seen) in ((130, True), (0, False))
        assert "Traceback" not in shell.seen
    assert until(lambda: not any(reaper.start_time(pid) == start for pid, start in started.items()))


def children(pid: int) -> dict[int, str]:
    """The child processes of a process, with their start times."""
    try:
        found = psutil.Process(pid).children(recursive=True)
        return {one.pid: start for one in found if (start := reaper.start_time(one.pid))}
    except psutil.NoSuchProcess:
        return {}
