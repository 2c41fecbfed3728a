"""How pgbench's scripts are read, and what is refused. ``test_pgbench_scripts.py`` compares them with pgbench."""

import contextlib
import random
import re
from pathlib import Path

import pytest
from click.testing import CliRunner

from ycsbpy._native.workload import OperationRngFactory
from ycsbpy.cli.app import app
from ycsbpy.errors import UsageError
from ycsbpy.ops import Phase
from ycsbpy.scenario.pgbench.commands import Assignment, Statement, parse_script, walk
from ycsbpy.scenario.pgbench.functions import PgbenchError
from ycsbpy.scenario.pgbench.operations import Script, make_scenario
from ycsbpy.scenario.pgbench.variables import Variables

SCRIPT = """\
-- Grüße
\\set id 3 + \\
    4
BEGIN;
\\if :id > 5
  INSERT INTO t VALUES (:id, 'é; :id');
\\endif
END;
"""
SENT = ["BEGIN;", "INSERT INTO t VALUES (7, 'é; 7');", "END;"]


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def dry_run(arguments, exit_code=0):
    done = CliRunner().invoke(app, f"run {arguments} --dry-run", catch_exceptions=False)
    assert done.exit_code == exit_code, done.output
    return done.output


def sent(script, flags="", database="pg"):
    """The statements of the first operation."""
    Path("s.sql").write_bytes(script if isinstance(script, bytes) else script.encode())
    first_operation = dry_run(f"{database} -P s.sql {flags}").split("\n\n")[1]
    return re.findall(r"^  sql +(.*)", first_operation, re.MULTILINE)


@pytest.mark.parametrize(
    "saved",
    [
        SCRIPT.encode(),
        SCRIPT.encode("utf-8-sig"),
        SCRIPT.replace("\n", "\r\n").encode("utf-16"),
        SCRIPT.replace("\n", "\r").encode(),
        SCRIPT.encode().replace("üß".encode(), "üß".encode("latin-1")),
    ],
    ids=["clean", "BOM", "UTF-16 with CRLF", "CR", "Latin-1 in a comment"],
)
def test_a_file_reads_the_same_however_it_was_saved(saved):
    assert sent(saved) == SENT


def test_mysql_has_its_own_quotes_and_comments_and_no_end():
    script = "# it's\nBEGIN; SELECT `a;`, 'it\\'s;'; /*!50000 DO 1 */; /* nothing */ ; END;"
    assert sent(script, database="mysql") == ["BEGIN;", "SELECT `a;`, 'it\\'s;';", "/*!50000 DO 1 */;", "COMMIT;"]


def test_parameters_set_variables_whatever_their_names():
    script = "SELECT :scale, :N + :n, :class FROM :table"
    assert sent(script, "-p n=2 -p var_class=c -p var_table=t") == ["SELECT 1, 2 + 2, c FROM t"]


def test_each_file_is_an_operation_with_its_weight():
    Path("a@b").mkdir()
    for name in ("a@b/pay-1.sql", "PAY_1.pgbench", "total.sql", "7.sql"):
        Path(name).write_text("SELECT 1")
    output = dry_run("pg -P a@b/pay-1.sql@5 -P PAY_1.pgbench@3 -P total.sql -P 7.sql@0 -p weight._7=1")
    shares = set(re.findall(r"^(\w+) \((\d+)% of the run", output, re.MULTILINE))
    assert shares == {("pay_1", "50"), ("PAY_1_2", "30"), ("total_2", "10"), ("_7", "10")}


def test_a_scale_that_no_script_uses_is_named():
    Path("s.sql").write_text("SELECT 1")
    assert "scale: has no effect" in dry_run("pg -P s.sql -p scale=5")


@pytest.mark.parametrize(
    ("lines", "message"),
    [
        (r"\setrandom a 1 9", r"write \set NAME random(LOW, HIGH)"),
        (r"\shell ls", "write a scenario in Python"),
        (r"\setshell a ls", "with -p NAME=VALUE"),
        (r"\startpipeline", "send the statements one by one"),
        (r"SELECT 1 \; SELECT 2;", "write BEGIN and COMMIT around them"),
        (r"\timing", "pgbench has no such command"),
        (r"\set a", "the expression is incomplete"),
        (r"\set 1 1", r"write \set NAME EXPRESSION"),
        (r"\set a 1;", "cannot have ';' here"),
        (r"\set a randm(1, 2)", 'did you mean "random"?'),
        (r"\set a random(1)", "random has a wrong number of arguments"),
        (r"\set a 9223372036854775808", "more than 64 bits"),
        (r"\set a __import__('os')", "there is no function __import__"),
        (r"\set a " + "(" * 5000, "nested too deeply"),
        (r"\set a :b", ":b is not set; add -p b=VALUE"),
        ("SELECT 1 FROM :table;", "add -p var_table=VALUE"),
        (r"\sleep 0.5", "a whole number or a variable"),
        (r"\gset", "must follow an SQL statement"),
        (r"\else", r"\else has no \if"),
        (r"\if 1", r"has no \endif"),
        ("SELECT 'a;", "no end is found for '"),
        ("BEGIN; SELECT 1;", "this transaction has no end"),
        ("SELECT 'caf\udce9';", "save the file as UTF-8"),
        ("SELECT 'user :n';", "leave out protocol=prepared"),
        ("SELECT 1 FROM sbtest:n;", "leave out protocol=prepared"),
    ],
    ids=lambda text: ascii(text[:30]),
)
def test_a_refusal_is_one_line_with_the_place(lines, message):
    Path("s.sql").write_text(f"\\set n 1\n\n{lines}\n", errors="surrogateescape")
    [line] = dry_run("pg -P s.sql -p protocol=prepared", 2).splitlines()
    assert line.startswith("ycsbpy: s.sql:3: ")
    assert message in line


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("pg -P s.sql@-1", "must be a whole number"),
        ("pg -P other.sql@2", "other.sql: cannot be read"),
        ("pg -P empty.sql", "empty.sql:1: the script is empty"),
        ("pg -P s.sql -P tpcb", "one scenario"),
        ("redis -P s.sql", "PostgreSQL, MySQL or TiDB"),
    ],
)
def test_a_wrong_command_line_is_refused(arguments, message):
    Path("s.sql").write_text("SELECT 1")
    Path("empty.sql").write_text("-- nothing\n")
    assert message in dry_run(arguments, 2)


PIECES = [
    *(rf"\{command} " for command in ("set a", "set a", "if", "elif", "sleep", "gset", "aset", "")),
    *(
        "\\else\n",
        "\\endif\n",
        "\n",
        "\n",
        "\n",
        "\\\n",
        "BEGIN;",
        "END;",
        "SELECT",
        "--",
        "/*",
        "*/",
        "$$",
        "é",
        "\udcff",
    ),
    *"( ) ( ) , ; : ' + - * / % << ~ = < :a :a :b 0 1 2 -1 1.5 1e308 9223372036854775807".split(),  # noqa: SIM905  shorter
    *"null true not and is case when then else end".split(),  # noqa: SIM905  shorter
    *(f"{name}(" for name in ("int", "abs", "ln", "pow", "hash", "permute", "least", "random", "random_zipfian")),
]


def test_any_text_is_parsed_or_refused_with_its_line():
    choices, draw = random.Random(1), OperationRngFactory(1, Phase.RUN).rng_for_operation(0)
    accepted = refused = 0
    for _ in range(10_000):
        text = choices.choice(["", r"\set a "]) + " ".join(choices.choices(PIECES, k=choices.randint(1, 7)))
        try:
            commands = parse_script(text, "s.sql", is_mysql=choices.random() < 0.5)
            make_scenario([Script("s.sql", 1, commands)], "pg")
        except UsageError as error:
            assert 1 <= int(re.fullmatch(r"s\.sql:(\d+): .+", str(error))[1]) <= text.count("\n") + 1, text  # noqa: PT017
            refused += 1
            continue
        accepted += 1
        for command in walk(commands):
            if isinstance(command, Statement):
                assert command.text in text or command.text == "COMMIT;", text
            elif isinstance(command, Assignment):
                with contextlib.suppress(PgbenchError):
                    value = command.expression.evaluate(Variables(a=3, b="x", default_seed=0), draw)
                    assert not isinstance(value, int) or -(2**63) <= value < 2**63, text
    assert min(accepted, refused) > 1000
