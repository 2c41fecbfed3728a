"""pgbench's scripts do what they do in pgbench, which is the truth here, and they also run on MySQL."""

import bisect
import random
import re
import shutil
import subprocess
from dataclasses import replace

import pytest
from scenariokit import run
from serverkit import invoke
from servers import MariaDB, PostgreSQL, eventually
from shared_servers import on

from ycsbpy._native.workload import OperationRngFactory
from ycsbpy.ops import Phase
from ycsbpy.scenario.pgbench.expressions import parse_expression
from ycsbpy.scenario.pgbench.functions import PgbenchError, format_value
from ycsbpy.scenario.pgbench.variables import Variables

PROTOCOLS = ("simple", "prepared")
ENGINES = ("native", "python")


@pytest.fixture
def save(tmp_path):
    def write(text, name="script.sql"):
        (tmp_path / name).write_text(text)
        return tmp_path / name

    return write


@pytest.fixture
def accounts(server, table):
    server.sql(f"CREATE TABLE {table} (id int PRIMARY KEY, n int, note varchar(20))")
    server.sql(f"INSERT INTO {table} (id, n) VALUES (1, 0), (2, 0), (3, 0)")
    yield table
    server.sql(f"DROP TABLE {table}")


def pgbench(server, script, *flags, options=""):
    if shutil.which("pgbench") is None:
        pytest.skip("pgbench is not installed")
    place = f"host=127.0.0.1 port={server.port} user=root dbname=postgres sslmode=disable options='{options}'"
    command = ["pgbench", "--no-vacuum", "--file", script, *flags, place]
    return subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)


def printed_values(done):
    """The type and the text of each value that pgbench's ``debug`` has printed."""
    return re.findall(r"^debug\(.*\): (.*)", done.stderr, re.MULTILINE)


def evaluate(expression, draw=None):
    return parse_expression(expression).evaluate(Variables(text="12", yes="y", default_seed=5), draw)


def as_printed(value):
    kind = {int: "int", float: "double", bool: "boolean"}.get(type(value))
    return f"{kind} {format_value(value)}" if kind else "null"


# -- expressions

VARIABLES = ("-D", "text=12", "-D", "yes=y", "-D", "default_seed=5")
ATOMS = "0 1 2 3 7 10 63 1000003 2.5 3.5 .1 1e3 4611686018427387904 -9223372036854775808 :text :yes NULL true pi()"
FORMS = [
    *(f"_ {symbol} _" for symbol in "+ - * / % & | # << >> + - *".split()),  # noqa: SIM905  shorter
    *(f"(_ {symbol} _)" for symbol in ("<", "<=", ">", ">=", "=", "<>", "!=", "+", "/")),
    *(f"{name}(_)" for name in ("abs", "int", "double", "sqrt", "ln", "exp", "hash", "hash_fnv1a", "")),
    *(f"{name}(_, _)" for name in ("mod", "pow", "POWER", "hash_murmur2", "hash_fnv1a", "permute", "least")),
    *("greatest(_, _, _)", "permute(_, _, _)", "- _", "+ _", "~ _", "(NOT _ < _)", "(_ < _ AND _ < _ OR _ = _)"),
    *("(_ OR _)", "(_ AND _)", "(_ IS NULL)", "(_ IS NOT TRUE)", "(_ < _ is false)", "(_ ISNULL)", "(_ NOTNULL)"),
    *("CASE WHEN _ THEN _ END", "case when _ < _ then _ when _ then _ else _ end"),
]


def make_expression(choices, depth):
    if depth == 0:
        return choices.choice(ATOMS.split())
    return re.sub(r"\b_\b", lambda _: make_expression(choices, choices.randrange(depth)), choices.choice(FORMS))


@on(PostgreSQL)
def test_expressions_have_the_values_of_pgbench(server, save):
    choices, values, errors = random.Random(1), {}, {}
    for expression in (make_expression(choices, 4) for _ in range(4000)):
        try:
            values[expression] = as_printed(evaluate(expression))
        except PgbenchError as error:
            errors.setdefault(re.sub(r"\S*\d\S*", "", str(error)), []).append(expression)
    done = pgbench(server, save("".join(f"\\set x debug({each})\n" for each in values)), "-t1", *VARIABLES)
    assert done.returncode == 0, done.stderr[-500:]
    assert dict(zip(values, printed_values(done), strict=True)) == values
    assert len(values) > 1000
    for message, expressions in errors.items():
        if re.search("not a (number|boolean)|more than|size of", message):  # after the others, pgbench has NaN
            shortest = min(expressions, key=len)
            assert pgbench(server, save(f"\\set x {shortest}"), "-t1", *VARIABLES).returncode == 2, shortest


@on(PostgreSQL)
@pytest.mark.parametrize(
    "expression",
    [
        "random(-3, 20)",
        "random_exponential(5, 1000, 4.5)",
        "random_exponential(1, 4, 0.5)",
        "random_gaussian(1, 1000, 2)",
        "random_gaussian(-5, 5, 4.0)",
        "random_zipfian(1, 1000000, 1.05)",
        "random_zipfian(10, 14, 2)",
    ],
)
def test_distributions_are_those_of_pgbench(server, save, expression):
    """By the test of Kolmogorov and Smirnov. Two samples of one distribution differ by 0.025 once in 100,000 times."""
    count, source = 20_000, OperationRngFactory(1, Phase.RUN)
    done = pgbench(server, save(f"\\set x debug({expression})"), f"-t{count}", "--random-seed=1")
    theirs = sorted(int(each.split()[1]) for each in printed_values(done))
    sample = parse_expression(expression).evaluate
    ours = sorted(sample({}, source.rng_for_operation(number)) for number in range(count))
    assert len(theirs) == count
    assert max(abs(bisect.bisect(ours, x) - bisect.bisect(theirs, x)) for x in {*ours, *theirs}) < 0.025 * count


# -- what the server gets

ONE_TRANSACTION = r"""
-- a comment
\set id 1 + :scale
\set share 1 / 3.0
BEGIN ISOLATION LEVEL SERIALIZABLE;
UPDATE TABLE SET n = n + :id, note = :word
  WHERE id = :id /* ; */ AND 5 % 3 > :share::float8;
\if :id > 100
SELECT 1;
\elif :id = 3
SELECT $$;$$, (SELECT ';');
\else
SELECT 3;
\endif
END;
"""
ROLLED_BACK = "\\set id 9\nstart transaction;\nINSERT INTO TABLE (id) VALUES (:id);\nROLLBACK;"
NO_TRANSACTION = "SELECT 1; SELECT :scale::int + 1"
AS_TEXT = "\\set n 5\nINSERT INTO TABLE VALUES (:n, 0, 'user :n'); DELETE FROM TABLE WHERE note ~ 'HH24:MI|:n|$1'"
WITH_VALUES = r"""
\set count :count + 1
SELECT id, n = 0 AS is_zero, 1.50 AS price, 2::float8 AS real, 'x y' AS words FROM TABLE WHERE id = :count \gset my_
SELECT id FROM TABLE WHERE id < :count ORDER BY id \aset
\sleep 1 ms
BEGIN;
\if :my_is_zero AND :my_price * :my_real = 3
SELECT :id::int, :my_id::int, :my_price::numeric, :my_real::float8, :client_id::int;
\endif
COMMIT;
BEGIN; SAVEPOINT a; ROLLBACK TO a; SET LOCAL work_mem = 1024; COMMIT;
"""
VALUES = {"scale": 2, "word": "NULL", "count": 0, "id": 0}


def logged(server, table, send):
    """Return the entries that the server logs while ``send`` runs, without the lookups of parameter types."""
    log = server.folder / "output.log"
    start = log.stat().st_size
    send("-c log_statement=all")
    server.sql(f"DO $$ BEGIN RAISE LOG 'end of {table} {start}'; END $$")
    assert eventually(lambda: f"end of {table} {start}" in log.read_text())
    text = log.read_bytes()[start:].decode().split(f"end of {table} {start}")[0]
    entries = re.split(r"^\S+ \S+ \S+ \[\d+\] ", text, flags=re.MULTILINE)
    kept = (entry for entry in entries if re.match(r"LOG:  (statement|execute)|DETAIL:  [Pp]arameters", entry))
    return [re.sub(r"execute \S+:", "execute:", entry).rstrip() for entry in kept if "ycsbpy_types" not in entry]


@on(PostgreSQL)
@pytest.mark.parametrize(
    ("script", "protocol", "engine"),
    [
        *((ONE_TRANSACTION, protocol, engine) for protocol in PROTOCOLS for engine in ENGINES),
        *((ROLLED_BACK, "simple", engine) for engine in ENGINES),
        *((NO_TRANSACTION, protocol, "native") for protocol in PROTOCOLS),
        *((WITH_VALUES, protocol, "auto") for protocol in PROTOCOLS),
        (AS_TEXT, "simple", "native"),
    ],
    ids=lambda text: re.sub(r"\W", "", text)[:12],
)
def test_the_server_logs_what_it_logs_for_pgbench(server, accounts, save, script, protocol, engine):
    file = save(script.replace("TABLE", accounts))
    values = {name: value for name, value in VALUES.items() if re.search(rf":{name}\b", script)}
    if script is not WITH_VALUES:
        values.pop("id", None)

    def with_pgbench(options):
        flags = [f"--define={name}={value}" for name, value in values.items()]
        done = pgbench(server, file, "-t3", f"--protocol={protocol}", *flags, options=options)
        assert done.returncode == 0, done.stderr

    def with_ycsbpy(options):
        settings = {"pg.options": options, "protocol": protocol, "engine": engine, **values}
        assert run(server, file, operationcount=3, **settings).accounting.ok == 3

    theirs, ours = logged(server, accounts, with_pgbench), logged(server, accounts, with_ycsbpy)
    assert len(theirs) >= 6
    assert ours[ours.index(theirs[0]) :] == theirs  # the queries before them examine the server


# -- on all servers

TRANSFER = r"""
\set id random(1, 3)
BEGIN;
UPDATE TABLE SET n = n + :amount WHERE id = :id;
SELECT n FROM TABLE WHERE id >= :id LIMIT :amount;
END;
"""


@on(PostgreSQL, MariaDB)
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_both_engines_do_the_same_and_count_each_statement_once(server, accounts, save, protocol):
    file, results = save(TRANSFER.replace("TABLE", accounts)), []
    for engine in ENGINES:
        server.sql(f"UPDATE {accounts} SET n = 0")
        summary = run(server, file, operationcount=60, seed=1, amount=2, protocol=protocol, engine=engine)
        calls = summary.calls["script"]
        statements = {name: (counts.count, counts.places) for name, counts in calls.statements.items()}
        calls = replace(calls, own_ns=0, own_in_transactions_ns=0, statements=statements)
        results.append((calls, server.sql(f"SELECT n FROM {accounts} ORDER BY id")))
    assert results[0] == results[1]
    assert statements[f"UPDATE {accounts} SET n = n + :amount WHERE id = :id"] == (60, ("script.sql:4",))
    assert [count for count, _ in statements.values()] == [60] * 4
    assert server.sql(f"SELECT sum(n) FROM {accounts}") == "120"


@on(PostgreSQL, MariaDB)
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_columns_become_variables(server, accounts, save, protocol):
    script = f"SELECT t.*, id + 4 AS more FROM {accounts} t WHERE id = 2 \\gset\n\\set more :more * 2\n"
    run(server, save(f"{script}UPDATE {accounts} SET n = :more, note = :note WHERE id = :id"), protocol=protocol)
    assert server.sql(f"SELECT id FROM {accounts} WHERE n = 12 AND note IS NULL") == "2"


@on(PostgreSQL, MariaDB)
@pytest.mark.parametrize("engine", ENGINES)
def test_a_rollback_leaves_no_row(server, accounts, save, engine):
    summary = run(server, save(ROLLED_BACK.replace("TABLE", accounts)), operationcount=5, engine=engine)
    assert summary.accounting.ok == 5
    assert server.sql(f"SELECT count(*) FROM {accounts}") == "3"


@on(PostgreSQL)
@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("SELECT nme;", 'column "nme" does not exist'),
        ("SELECT 1 WHERE false \\gset", "needs one row"),
        ("\\set a 1 / (:a - 1)", "division by zero"),
    ],
)
def test_an_error_names_the_line_of_the_script(server, save, line, message):
    file = save(f"\\set a 1\nSELECT 1;\n{line}\n")
    output = invoke(server, f"run -P {file}", 1, operationcount=5).output
    assert re.search(rf"script\.sql:3: .*{message}", output)


@on(PostgreSQL)
def test_a_client_keeps_its_connection_after_a_failed_transaction(server, accounts, save):
    failing = save("SELECT 1; BEGIN; SELECT 1 / 0; COMMIT;", "failing.sql")
    noting = save(f"INSERT INTO {accounts} SELECT max(id) + 1, pg_backend_pid() FROM {accounts}")
    summary = run(server, [failing, f"{noting}@20"], operationcount=200, seed=1)
    assert summary.by_kind["failing"].done > 2
    assert server.sql(f"SELECT count(DISTINCT n) FROM {accounts} WHERE id > 3") == "1"


@on(PostgreSQL)
@pytest.mark.release
def test_workers_share_the_client_numbers_and_each_client_has_its_variables(server, accounts, save):
    file = save(f"\\set n :n + 1\nINSERT INTO {accounts} VALUES (1000 * :client_id + :n, :client_id)")
    invoke(server, f"run -P {file} -p n=100 --workers 2 --threads 4 --target 200", operationcount=80)
    starts = server.sql(f"SELECT min(id) FROM {accounts} WHERE id > 3 GROUP BY n HAVING max(id) - min(id) < count(*)")
    assert len(starts.split()) >= 2
    assert set(starts.split()) <= {"101", "1101", "2101", "3101"}
    assert server.sql(f"SELECT count(*) FROM {accounts}") == "83"
