"""Each format's reader finds the statements and values that the server has logged, whatever they contain."""

import gzip

import pytest
from hypothesis import HealthCheck, given, seed, settings
from hypothesis import strategies as st
from imported_logs import (
    TIME,
    csvlog,
    general,
    import_text,
    jsonlog,
    monitor,
    samples_of,
    shapes_of,
    slow,
    stderr,
    tidb,
)

import ycsbpy
from ycsbpy.errors import UsageError
from ycsbpy.traffic.log_format import Omission

READ = "SELECT a FROM t WHERE b = 1"
FUZZ = settings(max_examples=40, deadline=None, database=None, suppress_health_check=list(HealthCheck))
PIECES = [
    "'",
    '"',
    "\\",
    "\n",
    "\t",
    ",",
    ";",
    "$1",
    "?",
    "--",
    "/*",
    "*/",
    "#",
    "é",
    " ",
    "hunter2",
    ", $2 = '",
    "LOG:  ",
]
VALUES = st.lists(st.sampled_from(PIECES), max_size=8).map("".join)
LOGS = {
    "stderr": stderr("BEGIN") + stderr("SELECT a\nFROM t WHERE b = $1", ["hunter2"]) + stderr("COMMIT"),
    "csvlog": csvlog("SELECT a\nFROM t WHERE b = $1", ["hunter2"]),
    "jsonlog": jsonlog("SELECT a\nFROM t WHERE b = $1", ["hunter2"]),
    "slow": slow("SELECT a\n\nFROM t WHERE b = 'hunter2'"),
    "tidb": tidb('SELECT a FROM t WHERE b = ? [arguments: "hunter2"]', prepared=True),
    "general": general("SELECT a FROM t WHERE b = ?", command="Prepare")
    + general("SELECT a FROM t WHERE b = 'hunter2'", command="Execute"),
    "monitor": monitor(b"MULTI") + monitor(b"GET", b"hunter2") + monitor(b"EXEC"),
}


@pytest.mark.parametrize("record", [stderr, csvlog, jsonlog])
@seed(176)
@FUZZ
@given(value=VALUES, other=st.none() | VALUES)
def test_postgresql_values_come_back_unchanged_and_stay_out_of_shapes(tmp_path, record, value, other):
    literal = "SELECT a FROM t WHERE b = '" + value.replace("'", "''") + "' -- hunter2"
    result = import_text(tmp_path, record("SELECT a\nFROM t WHERE b = $1 AND c = $2", [value, other]) + record(literal))
    assert samples_of(result) == [[("SELECT a\nFROM t WHERE b = $1 AND c = $2", [value, other])], [(literal, None)]]
    assert list(shapes_of(result)) == [("SELECT a FROM t WHERE b = $1 AND c = $2",), ("SELECT a FROM t WHERE b = ?",)]


@seed(176)
@FUZZ
@given(value=VALUES)
def test_mysql_values_come_back_unchanged_and_stay_out_of_shapes(tmp_path, value):
    literal = "'" + value.replace("\\", "\\\\").replace("'", "\\'") + "'"
    prepared = "SELECT a FROM t WHERE b = ? AND c = '?' AND d = ? LIMIT ?"
    text = f"SELECT a FROM t WHERE b = {literal} AND c = '?' AND d = NULL LIMIT 5"
    result = import_text(tmp_path, general(prepared, command="Prepare") + general(text, command="Execute"))
    assert samples_of(result) == [[("SELECT a FROM t WHERE b = $1 AND c = '?' AND d = $2 LIMIT $3", [value, None, 5])]]
    result = import_text(tmp_path, slow(text))
    assert samples_of(result) == [[(text, None)]]
    assert shapes_of(result) == {("SELECT a FROM t WHERE b = ? AND c = ? AND d = ? LIMIT ?",): 1}


@seed(176)
@FUZZ
@given(key=st.binary(max_size=20))
def test_redis_arguments_come_back_unchanged(tmp_path, key):
    [[(name, [argument])]] = samples_of(import_text(tmp_path, monitor(b"get", key)))
    assert (name, argument.encode("latin-1")) == ("get", key)


@pytest.mark.parametrize("name", LOGS)
@seed(176)
@FUZZ
@given(data=st.data())
def test_a_damaged_log_is_imported_or_refused(tmp_path, name, data):
    log = LOGS[name].encode() * 3
    junk = st.sampled_from([piece.encode() for piece in PIECES]) | st.binary(max_size=3)
    for place, length, piece in data.draw(st.lists(st.tuples(st.integers(0, len(log)), st.integers(0, 9), junk))):
        log = log[:place] + piece + log[place + length :]
    try:
        result = import_text(tmp_path, log)
    except UsageError as error:
        message = str(error)
    else:
        compile((tmp_path / "app.py").read_text(), "app.py", "exec")
        ycsbpy.Recording(result.values_file)
        message = ""
    assert "hunter2" not in message


@pytest.mark.parametrize("name", LOGS)
def test_a_log_that_is_cut_off_at_both_ends_gives_only_whole_statements(tmp_path, name):
    [whole] = samples_of(import_text(tmp_path, LOGS[name]))
    for cut in range(1, len(LOGS[name]), 17):
        samples = samples_of(import_text(tmp_path, LOGS[name][cut:] + LOGS[name] * 3 + LOGS[name][:cut]))
        assert samples.count(whole) >= 2
        assert all(statement in whole for sample in samples for statement in sample)


@pytest.mark.parametrize("name", LOGS)
@pytest.mark.parametrize(
    "save",
    [
        lambda text: gzip.compress(text.encode()),
        lambda text: text.replace("\n", "\r\n").encode("utf-8-sig"),
        lambda text: text.encode("utf-16"),
    ],
)
def test_a_log_reads_alike_however_it_is_saved(tmp_path, name, save):
    expected = samples_of(import_text(tmp_path, LOGS[name]))
    assert samples_of(import_text(tmp_path, save(LOGS[name]))) == expected


@pytest.mark.parametrize("name", LOGS)
def test_no_record_is_lost_between_blocks(tmp_path, name):
    result = import_text(tmp_path, LOGS[name] * 3000)
    assert ([operation.count for operation in result.operations], result.omitted) == ([3000], {})


@pytest.mark.parametrize("record", [stderr, general])
def test_a_last_write_may_have_lost_its_condition(tmp_path, record):
    result = import_text(tmp_path, record(READ) + record("DELETE FROM cart"))
    assert (samples_of(result), result.omitted) == ([[(READ, None)]], {Omission.INCOMPLETE: 1})


@pytest.mark.parametrize(
    ("prefix", "given_prefix", "database"),
    [
        (f"{TIME} [{{}}] ", "", ""),
        ("2027-01-09 16:12:38 UTC:10.0.0.7(6000):app@shop:[{}]:", "", "shop"),
        (f"{TIME} [{{}}]: [3-1] user=app,db=shop,app=my app: x ", "", "shop"),
        (f"{TIME}|app|shop|4d1db78e.{{}}|", "", "shop"),
        (f"[{TIME}] pid={{}} app:  ", "", ""),
        (f"{TIME} shop 12 {{:<6}} ", "%m %q%d %l %-6p ", "shop"),
    ],
)
def test_any_prefix_that_names_the_session_tells_sessions_apart(tmp_path, prefix, given_prefix, database):
    texts = [(41, "BEGIN"), (42, "SELECT a FROM other"), (41, READ), (41, "COMMIT")]
    log = "".join(stderr(text, prefix=prefix.format(session)) for session, text in texts)
    result = import_text(tmp_path, log, prefix=given_prefix)
    assert shapes_of(result) == {("SELECT a FROM other",): 1, ("BEGIN", "SELECT a FROM t WHERE b = ?", "COMMIT"): 1}
    assert result.database == database


def test_tidb_tells_what_was_prepared_failed_internal_or_shortened(tmp_path):
    log = tidb('SELECT a FROM t WHERE b = ? AND c = ? AND d = ? [arguments: (-5, "x, y", 0x610A)]', prepared=True)
    log += tidb(READ, succeeded=False) + tidb(READ, internal=True) + tidb("SELECT a FROM t(len:5000)")
    log += tidb("select a from u where b = ?")  # tidb_redact_log
    result = import_text(tmp_path, log)
    assert samples_of(result) == [[("SELECT a FROM t WHERE b = $1 AND c = $2 AND d = $3", [-5, "x, y", "a\n"])]]
    assert result.omitted == {Omission.FAILED: 1, Omission.NO_VALUES: 2}


@pytest.mark.parametrize(
    ("log", "message"),
    [
        ("", "the log is empty"),
        ("hunter2\n", "not a known log"),
        (stderr(READ, prefix=f"{TIME} "), "--prefix"),
        (stderr(READ, prefix="Feb 10 23:15:39 db1 postgres[10808]: [3-1] "), "syslog"),
        (stderr("SELECT a FROM t WHERE b = $1", []), "values are not in the log"),
        (stderr("VACUUM"), "nothing to import"),
    ],
)
def test_a_log_that_cannot_be_used_is_refused_with_its_cause(tmp_path, log, message):
    with pytest.raises(UsageError, match=message):
        import_text(tmp_path, log)
    assert not (tmp_path / "app.py").exists()


@pytest.mark.parametrize("name", LOGS)
def test_replay_names_the_import(tmp_path, name):
    (tmp_path / "log").write_text(slow("DELETE FROM cart") if name == "slow" else LOGS[name])
    with pytest.raises(UsageError, match="ycsbpy import"):
        ycsbpy.replay(tmp_path / "log", database="memory")
