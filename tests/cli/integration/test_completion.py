"""Tab completion in bash, zsh and fish, with the script that ``ycsbpy completion`` prints."""

from __future__ import annotations

import os
import shutil
import sys
from typing import TYPE_CHECKING

import pytest
from terminal import Terminal

from ycsbpy.processes.child import python_environment

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

SETUP = {
    "bash": "source <(ycsbpy completion bash)\n",
    "zsh": "autoload -U compinit && compinit -u && source <(ycsbpy completion zsh)\n",
    "fish": "ycsbpy completion fish | source\n",
}
START = {"bash": ["bash", "--norc", "-i"], "zsh": ["zsh", "-f", "-i"], "fish": ["fish", "--no-config", "-i"]}
PROMPT = {"bash": "PS1='ready> '\n", "zsh": "PS1='ready> '\n", "fish": "function fish_prompt; echo 'ready> '; end\n"}


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """A folder with a program ``ycsbpy`` that prints its arguments or completes them."""
    program = tmp_path / "bin" / "ycsbpy"
    program.parent.mkdir()
    program.write_text(
        f"#!{sys.executable}\nimport os, sys\n"
        "if '_YCSBPY_COMPLETE' in os.environ or sys.argv[1:2] == ['completion']:\n"
        "    from ycsbpy.cli.entry import main\n    main()\n"
        "print('words', sys.argv[1:])\n"
    )
    program.chmod(0o755)
    (tmp_path / "my workload.properties").write_text("")
    (tmp_path / "tables").mkdir()
    return tmp_path


@pytest.fixture
def shell(request: pytest.FixtureRequest, folder: Path) -> Iterator[Terminal]:
    """An interactive shell with the completion script."""
    name = request.param
    if shutil.which(name) is None:
        pytest.skip(f"{name} is not installed")
    environment = {
        **python_environment(),
        "PATH": f"{folder / 'bin'}{os.pathsep}{os.environ['PATH']}",
        "HOME": str(folder),
        "XDG_STATE_HOME": str(folder),
        "XDG_CONFIG_HOME": str(folder),
        "XDG_DATA_HOME": str(folder),
        "INPUTRC": "/dev/null",
    }
    with Terminal(START[name], environment, width=200, cwd=str(folder)) as opened:
        opened.type(SETUP[name])
        opened.type(PROMPT[name])
        opened.type("echo set''up $((6 * 7))\n" if name != "fish" else "echo set''up (math 6 x 7)\n")
        opened.wait_for("setup 42")
        opened.wait_for("ready> ")
        yield opened


TYPED = {
    "flag": ("ycsbpy run --thr\t7", ["run", "--threads", "7"]),
    "property and value": (
        "ycsbpy run -P workloa\ta -p requestd\tlat\t",
        ["run", "-P", "workloada", "-p", "requestdistribution=latest"],
    ),
    "command": ("ycsbpy playg\t", ["playground"]),
    "database": ("ycsbpy load mem\t -p tikv.driver=nat\t", ["load", "memory", "-p", "tikv.driver=native"]),
    "table": ("ycsbpy run --table user\t", ["run", "--table", "usertable"]),
    "file with a blank": ("ycsbpy run -P my\t", ["run", "-P", "my workload.properties"]),
    "subcommand": (
        "ycsbpy playground --backend mini\t sca\tout",
        ["playground", "--backend", "minicluster", "scale-out"],
    ),
}
DEPENDS_ON_THE_SHELL = ("property and value", "file with a blank")
"""Shells split words at "=" and quote blanks in their own ways. The other cases only ask for other candidates."""


def marks_of(shell: str, name: str) -> list[pytest.MarkDecorator]:
    if shell == "bash":
        return [] if name in ("flag", "property and value") else [pytest.mark.long]
    return [pytest.mark.long] if name in DEPENDS_ON_THE_SHELL else [pytest.mark.long, pytest.mark.release]


@pytest.mark.parametrize(
    ("shell", "name"),
    [pytest.param(shell, name, marks=marks_of(shell, name)) for shell in START for name in TYPED],
    indirect=["shell"],
)
@pytest.mark.in_ci_with(name=["property and value"])
def test_tab(shell: Terminal, name: str) -> None:
    typed, expected = TYPED[name]
    for part in typed.split("\t"):
        shell.type(part)
        if part:
            shell.wait_for(part[-4:].strip().replace(".", r"\."))
        shell.type("\t")
    shell.type("\n")
    shell.wait_for("words .*\n")
    assert str(expected) in shell.seen
