"""What a new user gets wrong on the command line, and the line that helps."""

import os
import pty
import termios
from pathlib import Path

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.cli.subcommands.playground import _print_message
from ycsbpy.cli.terminal.echo import wrap_for_terminal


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
        ("run memory -T 100", "for go-tpc's -T, write --threads N; for pgbench's -T, write --duration TIME"),
        ("run mysql -P tpcc -D test", "or TiKV by --pd"),
        ("run mysql --driver mysql", "or TiKV by --pd"),
        ("run mysql --timeout 5", "No such option '--timeout'"),
        ("run tikv --timeout 5", "; write -p tikv.timeout=…"),
        ("capacity memory --rate 5", "; write --max-rate OPS"),
        ("run mysql -P tpcc -p mysql.socket=none -p scale=10", '; did you mean "warehouses"?'),
        ("top --host db1", "; write --pd HOST:PORT"),
        ("verify data memory --clients 5", "; write --threads N"),
        ("run memory --thraeds 5", '; did you mean "--threads"?'),
        ("run memory --dura 5", '; did you mean "--duration"?'),
        ("run memory --dur 5", '; did you mean "--duration" or "--during"?'),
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
        ("run memory -P script.sql", "MySQL or TiDB after the command"),
        ("run memory -p smile=1", "unknown property"),
        ("run pg -f x.bench", "docs/coming-from/pgbench.md"),
        ("run pg --file=x.bench@2", "docs/coming-from/pgbench.md"),
        ("run memory -p workload.seed=1", '; did you mean "seed"?'),
        ("run mysql -p mysql.socket=none -p workload.seed=1", '; did you mean "seed"?'),
        ("run memory -p workload.sede=1", '; did you mean "seed"?'),
        ("run memory -p ycsb.threads=1", '; did you mean "threadcount"?'),
        ("run memory -p workload.xy=1", "unknown property"),
    ],
)
def test_the_hint_is_our_word_or_nothing(arguments, ending):
    assert last_line(arguments).endswith(ending)


@pytest.mark.parametrize(
    ("scenario", "flag", "hint", "value"),
    [
        ("tpcc", "-T 100", "--threads ", "100"),
        ("tpcb", "-T 100", "--duration ", "100"),
        ("tpcc", "--scale=10", "-p warehouses=", "10"),
        ("tpcb", "-s 10", "-p recordcount=", "1000000"),
        ("tpcb", "-S", "-p test=select_only", ""),
        ("tpcb", "-N", "-p test=simple_update", ""),
        ("tpcc", "--count 5", "-p operationcount=", "5"),
        ("tpcc", "--weight 45,43,4,4,4", "-p weight.", "payment=43"),
        ("oltp", "--tables=2", "-p tables=", "2"),
        ("oltp", "--mysql-ignore-errors=all", "--allow-errors ", "100%"),
    ],
)
def test_the_hint_for_a_flag_of_a_peer_works_with_the_scenario(scenario, flag, hint, value):
    assert f"; write {hint}" in last_line(f"run mysql -P {scenario} {flag}")
    done = CliRunner().invoke(app, f"run mysql -P {scenario} -p mysql.socket=none --dry-run {hint}{value}")
    assert done.exit_code == 0, done.output
    assert "warning" not in done.output


@pytest.mark.parametrize(
    ("flags", "warns"), [("--duration 0", True), ("--duration 0 -p operationcount=5", False), ("", False)]
)
def test_a_duration_of_0_says_how_to_run_longer(flags, warns):
    done = CliRunner().invoke(app, f"run memory -P workloadc {flags}")
    assert (done.exit_code, "--duration inf" in done.stderr) == (0, warns)


def test_the_messages_of_a_playground_fit_the_terminal(monkeypatch, capfd):
    monkeypatch.setattr(os, "get_terminal_size", lambda _: os.terminal_size((20, 24)))
    _print_message("Playground t1 runs in the background.")
    assert capfd.readouterr().out == "Playground t1 runs\n  in the background.\n"
    _print_message("File:   /a/very/long/path")
    assert capfd.readouterr().out == "File:\n  /a/very/long/path\n"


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
        assert wrap_for_terminal(text, file) == text
        assert wrap_for_terminal(text, terminal).splitlines() == [
            *("ok    pd   one two-three", "           four five six", "           seven"),
            *("ycsbpy: one two three four", "  five six"),
        ]


@pytest.mark.parametrize("flags", ["", "--lenient"])
@pytest.mark.parametrize(
    "script",
    [
        "\\set aid random(1, 9)\nSELECT :aid;",
        "-- pay\n/* twice */\nBEGIN;",
        "BEGIN ISOLATION LEVEL SERIALIZABLE;",
        "select a\nfrom t",
        "SELECT 1;",
        "UPDATE t SET n = 1",
    ],
)
def test_a_pgbench_script_is_no_property_file(script, flags):
    Path("x.txt").write_text(script)
    assert "pgbench.md" in last_line(f"run memory -P workloada -P x.txt {flags}")


@pytest.mark.parametrize("text", ["update 0.5\nlabel=a;", "select = SELECT 1;", "# SELECT 1;", "q=\\\n SELECT 1;"])
def test_a_property_file_may_contain_sql(text):
    Path("file").write_text(text)
    last_line("load memory -P workloada -P file --lenient", 0)


@pytest.mark.parametrize(
    ("arguments", "meant"),
    [
        ("run memory -P workloadc --report x.json", "--json"),
        ("run memory -P workloadc --junit x.json", "--json"),
        ("compare a b --report x.json", "--json"),
        ("compare a b --json x.html", "--report"),
        ("merge a -o x.html", "--report"),
        ("report a --csv x.json", "--json"),
        ("walk --json x.html --kv 0", "--report"),
        ("chaos --json x.xml --kv 0", "--junit"),
    ],
)
def test_a_misleading_extension_names_the_flag_for_that_format(arguments, meant):
    first_line = CliRunner().invoke(app, arguments).stderr.splitlines()[0]
    assert first_line.startswith("warning:")
    assert meant in first_line
