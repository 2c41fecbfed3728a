"""What an import makes of statements: their shapes, transactions, weights and sample, and the two files."""

import ast
import stat
from pathlib import Path

import pytest
from click.testing import CliRunner
from imported_logs import TIME, general, import_text, monitor, samples_of, shapes_of, slow, stderr

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.errors import NotSupportedError, UsageError
from ycsbpy.traffic import mix, shapes
from ycsbpy.traffic.log_format import Omission
from ycsbpy.traffic.shapes import Role, SqlShapes, remove_values

READ, WRITE = "SELECT a FROM t", "DELETE FROM t"


@pytest.mark.parametrize(
    ("dialect", "text", "shape"),
    [
        (
            "postgres",
            'SELECT c1, "it\'s 2" FROM t2 WHERE a = -1.5 /* x */;',
            'SELECT c1, "it\'s 2" FROM t2 WHERE a = ?',
        ),
        ("postgres", r"SELECT E'a\'b', $x$'$x$, $$b$$, true, X'1F' -- c", "SELECT ?, ?, ?, ?, ?"),
        (
            "postgres",
            "SELECT a WHERE b IN ($1, $2) AND c IS NULL LIMIT $3",
            "SELECT a WHERE b IN ($1, …) AND c IS NULL LIMIT $2",
        ),
        ("postgres", "INSERT INTO t VALUES (1, now()), (NULL, now())", "INSERT INTO t VALUES (?, now()), …"),
        (
            "mysql",
            r"""SELECT `a'1` FROM t WHERE b IN ("x\"", _binary'y', 0xFF) # c""",
            "SELECT `a'1` FROM t WHERE b IN (?, …)",
        ),
    ],
)
def test_a_shape_has_no_values(dialect, text, shape):
    assert remove_values(text, dialect) == shape


@pytest.mark.parametrize(
    ("text", "role"),
    [
        ("(SELECT replace(a, 'delete', '') FROM t) UNION TABLE u", Role.READ),
        ("SELECT id, password FROM users WHERE id = 1", Role.READ),
        ("WITH gone AS (DELETE FROM t RETURNING a) SELECT a FROM gone", Role.WRITE),
        ("/* ' */ UPDATE (SELECT 1) x, t SET a = 1 /* ' */", Role.WRITE),
        ("SELECT a FROM t FOR NO KEY UPDATE", Role.WRITE),
        ("SELECT nextval('s')", Role.WRITE),
        ("CALL tidy()", Role.WRITE),
        ("SELECT a INTO copy FROM t", Omission.ADMINISTRATION),
        ("SELECT a FROM t /*!50000 INTO OUTFILE 'x' */", Omission.ADMINISTRATION),
        ("TRUNCATE t", Omission.ADMINISTRATION),
        ("EXPLAIN ANALYZE DELETE FROM t", Omission.ADMINISTRATION),
        ("SELECT pg_terminate_backend(7)", Omission.CATALOG),
        ("SELECT 1", Omission.CATALOG),
        ("SELECT set_config('default_transaction_read_only', 'off', false)", Omission.SESSION),
        ("ALTER ROLE app PASSWORD 'x'", Omission.PASSWORD),
        ("SELECT id FROM users WHERE password_hash = 'x'", Omission.PASSWORD),
        ("SELECT a FROM t WHERE b = 'cut", Omission.INCOMPLETE),
    ],
)
@pytest.mark.parametrize("dialect", ["postgres", "mysql"])
def test_only_plain_queries_are_reads(dialect, text, role):
    if "/*!" in text and dialect == "postgres":
        role = Role.READ  # there it is a comment
    assert SqlShapes(dialect).shape_of(text).role is role


def test_a_transaction_keeps_its_order_and_a_loop_makes_no_new_shape(tmp_path):
    long = ["BEGIN", READ, WRITE, READ, WRITE, "COMMIT"]
    result = import_text(tmp_path, "".join(map(stderr, [*long, f"BEGIN; {READ}; {WRITE}; COMMIT", READ])))
    assert shapes_of(result) == {("BEGIN", READ, WRITE, "COMMIT"): 2, (READ,): 1}
    assert [text for text, _ in samples_of(result)[0]] == long


def test_a_transaction_cannot_ask_for_the_right_to_write(tmp_path):
    result = import_text(tmp_path, "".join(map(stderr, ["BEGIN ISOLATION LEVEL SERIALIZABLE READ WRITE", READ, "END"])))
    assert samples_of(result)[0][0] == ("BEGIN ISOLATION LEVEL SERIALIZABLE", None)


def test_failed_and_unfinished_work_is_left_out(tmp_path):
    error = f"{TIME} [7] app@shop ERROR:  hunter2\n"
    log = stderr("SELECT wrong FROM t", milliseconds=None) + stderr(READ, session=8, milliseconds=None) + error
    log += stderr("BEGIN") + stderr(WRITE) + error + stderr("ROLLBACK") + stderr("BEGIN") + stderr(READ)
    result = import_text(tmp_path, log)
    assert (shapes_of(result), result.omitted) == ({(READ,): 1}, {Omission.FAILED: 5, Omission.INCOMPLETE: 2})


@pytest.mark.parametrize("start", ["SET autocommit = 0", "COMMIT"])
def test_mysql_has_transactions_without_begin(tmp_path, start):
    result = import_text(tmp_path, "".join(map(slow, [start, READ, WRITE, "COMMIT", "SET autocommit=1", READ])))
    assert shapes_of(result) == {("BEGIN", READ, WRITE, "COMMIT"): 1, (READ,): 1}


def test_no_password_gets_into_the_values(tmp_path):
    log = stderr("INSERT INTO users (name, password) VALUES ($1, $2)", ["a", "hunter2"])
    log += stderr("""SELECT a FROM t WHERE b = '{"password": "hunter2"}'""") + stderr(READ)
    assert samples_of(import_text(tmp_path, log)) == [[(READ, None)]]
    commands = [(b"AUTH", b"hunter2"), (b"HSET", b"u", b"password", b"hunter2"), (b"FLUSHALL",), (b"GET", b"k")]
    result = import_text(tmp_path, "".join(monitor(*words) for words in commands))
    assert samples_of(result) == [[("GET", ["k"])]]
    assert result.omitted == {Omission.PASSWORD: 2, Omission.ADMINISTRATION: 1}


@pytest.mark.parametrize(("wanted", "database", "count"), [("", "shop", 2), ("blog", "blog", 1)])
def test_the_busiest_database_is_imported_unless_one_is_named(tmp_path, wanted, database, count):
    result = import_text(tmp_path, stderr(READ, database="blog") + stderr(READ) * 2, database=wanted)
    assert (result.database, shapes_of(result)) == (database, {(READ,): count})
    assert result.omitted == {Omission.OTHER_DATABASE: 3 - count}
    with pytest.raises(UsageError, match="no statement of it"):
        import_text(tmp_path, stderr(READ), database="blog")


@pytest.mark.parametrize(("milliseconds", "is_slow"), [(0.2, False), (250, True)])
def test_a_log_of_only_slow_statements_gets_a_warning(tmp_path, milliseconds, is_slow):
    result = import_text(tmp_path, stderr(READ, milliseconds=300) + stderr(READ, milliseconds=milliseconds))
    assert any("only slow statements" in warning for warning in result.warnings) == is_slow


def test_the_sample_is_bounded_and_covers_the_whole_log(tmp_path, monkeypatch):
    monkeypatch.setattr(mix, "_MAX_SAMPLE_BYTES", 100_000)
    result = import_text(tmp_path, "".join(general(f"SELECT a FROM t WHERE b = {n}") for n in range(5000)))
    numbers = [int(text.split()[-1]) for [(text, _)] in samples_of(result)]
    assert result.operations[0].count == 5000
    assert 200 < len(numbers) < 320
    assert 2200 < sum(numbers) / len(numbers) < 2800


def test_rare_shapes_are_left_out_and_too_many_are_refused(tmp_path, monkeypatch):
    log = "".join(stderr(f"SELECT a FROM t{n}") for n in [*range(120), 119])
    result = import_text(tmp_path, log)
    assert (result.operations[0].name, len(result.operations)) == ("select_t119", 100)
    assert result.omitted == {Omission.RARE: 20}
    monkeypatch.setattr(shapes, "MAX_SHAPES", 100)
    with pytest.raises(UsageError, match="more than the limit of"):
        import_text(tmp_path, log)


def test_text_from_a_log_never_becomes_code(tmp_path):
    text = 'SELECT a FROM "x\'); import os #{0}\\" JOIN "class" USING ("' + "é " * 80 + '")'
    import_text(tmp_path, stderr(text))
    *_, function = ast.parse((tmp_path / "app.py").read_text()).body
    [call] = function.body
    assert [argument.value for argument in call.value.value.args[2:]] == ["select_x", text]


def test_the_values_are_private_and_no_file_is_replaced_unasked(tmp_path):
    values = Path(import_text(tmp_path, stderr(READ)).values_file)
    values.chmod(0o644)
    (tmp_path / "app.py").unlink()
    with pytest.raises(UsageError, match=r"values\.jsonl: exists already"):
        ycsbpy.import_log(tmp_path / "server.log", tmp_path / "app.py")
    import_text(tmp_path, stderr(READ))
    assert stat.S_IMODE(values.stat().st_mode) == 0o600


def test_a_newer_or_damaged_file_of_values_is_refused(tmp_path):
    values = Path(import_text(tmp_path, stderr(READ)).values_file)
    text = values.read_text()
    values.write_text(text.replace('"version": 1', '"version": 2'))
    with pytest.raises(NotSupportedError, match="newer"):
        ycsbpy.Recording(values)
    values.write_text(text[:-9])
    with pytest.raises(UsageError, match=":2: the file is damaged"):
        ycsbpy.Recording(values)


@pytest.mark.parametrize(
    ("log", "url"),
    [
        (stderr("SELECT a FROM t WHERE b = $1 /* hunter2 */", ["hunter2"]), "postgres://127.0.0.1:1/shop"),
        (monitor(b"GET", b"hunter2:1"), "redis://127.0.0.1:1"),
    ],
)
def test_the_command_and_a_dry_run_show_shapes_but_no_value(tmp_path, log, url):
    scenario = str(tmp_path / "app.py")
    later = log.replace("16:12:38", "16:12:40").replace("1799511216", "1799511218")
    imported = CliRunner().invoke(app, ["import", "-", "-o", scenario], input=log + later)
    tried = CliRunner().invoke(app, ["run", url, "-P", scenario, "--dry-run"])
    assert (imported.exit_code, tried.exit_code) == (0, 0), imported.output + tried.output
    assert "in 2.0 s: 1/s" in imported.output
    assert f"-P {scenario}" in imported.output
    for text in (imported.output, tried.output, Path(scenario).read_text()):
        assert "WHERE b = $1" in text or "GET ?" in text
        assert "hunter2" not in text
