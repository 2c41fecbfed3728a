"""What a new user gets wrong on the command line, and the line that helps."""

import os
import pty
import termios
from pathlib import Path

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.cli.echo import fitted


@pytest.fixture(autouse=True)
def _with_files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in ("shop.py", "script.sql"):
        Path(name).write_text("SELECT 1;")


def last_line(arguments, exit_code=2):
    done = CliRunner().invoke(app, arguments)
    assert done.exit_code == exit_code, done.output
    return done.stderr.splitlines()[-1]


@pytest.mark.parametrize(
    ("arguments", "ending"),
    [
        ("run memory --rate 5", "; write --target OPS"),
        ("run memory --vus=5", "; write --threads N"),
        ("run memory -c32", "; write --threads N"),
        ("run memory --time 5", "; write --duration TIME"),
        ("run memory --events 5", "; write -p operationcount=N"),
        ("run memory --table-size 5", "; write -p recordcount=…"),
        ("run memory --pgsql-host db1", "or TiKV by --pd"),
        ("top --host db1", "; write --pd HOST:PORT"),
        ("verify data memory --clients 5", "; write --threads N"),
        ("run memory --thraeds 5", '; did you mean "--threads"?'),
        ("run memory --dur 5", '; did you mean "--duration"?'),
        ("run memory --latency", "No such option '--latency'"),
        ("load memory --warmup 5", "No such option '--warmup'"),
        ("run memory shop.py", "; write -P shop.py"),
        ("run shop.py memory", "and -P before a workload"),
        ("run memory recordcount=5", "; write -p before each property"),
        ("run memory -p recordcount 5", "; write -p NAME=VALUE without spaces"),
        ("run memory -p recordcount= 5", "; write -p NAME=VALUE without spaces"),
        ("sweep memory --vary threads 1,2", "; write --vary NAME=A,B,… without spaces"),
        ("cleanup", "; write ycsbpy drop"),
        ("rnu", '; did you mean "run"?'),
        ("hello", 'unknown command "hello"'),
        ("run memory -P shop", '; did you mean "shop.py"?'),
        ("run memory -P workloadg", "tpcb, tpcc"),
        ("run memory -P script.sql", "docs/own-statements.md"),
        ("run memory -p smile=1", "unknown property"),
    ],
)
def test_the_hint_is_our_word_or_nothing(arguments, ending):
    assert last_line(arguments).endswith(ending)


@pytest.mark.parametrize("command", ["", "run", "verify data"])
def test_help_is_a_command_too(command):
    asked, usual = (CliRunner().invoke(app, words) for words in (f"help {command}", f"{command} --help"))
    assert (asked.exit_code, asked.stdout) == (0, usual.stdout)


def test_the_files_of_a_result():
    done = CliRunner().invoke(app, "load memory -P workloada --report run.pdf --json run.json")
    assert done.stderr.startswith("warning: --report run.pdf: this file gets an HTML report")
    assert done.stderr.endswith("\nwrote run.pdf and run.json\n")
    assert "is a web page" in last_line("compare run.pdf run.json")
    Path("printed").write_text(done.stdout)
    assert "is the printed result" in last_line("report printed")
    problems = ycsbpy.load("workloada", database="memory", save="run.csv").problems
    assert ["gets JSON" in problem.text for problem in problems] == [True]


def test_a_terminal_gets_whole_words_below_the_labels():
    text = "ok    pd   one two-three four five six seven\nycsbpy: one two three four five six"
    reader, writer = pty.openpty()
    with os.fdopen(reader) as _, os.fdopen(writer, "w") as terminal, Path("file").open("w") as file:
        termios.tcsetwinsize(terminal, (24, 26))
        assert fitted(text, file) == text
        assert fitted(text, terminal).splitlines() == [
            *("ok    pd   one two-three", "           four five six", "           seven"),
            *("ycsbpy: one two three four", "  five six"),
        ]
