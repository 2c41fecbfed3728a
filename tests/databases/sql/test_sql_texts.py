"""What ycsbpy reads in the text of a user's statement, and how it writes values."""

import datetime as dt

import pytest

from ycsbpy.databases.sql.multi_row_statements import parse_mergeable_insert
from ycsbpy.databases.sql.statements.parsing import (
    MYSQL_SYNTAX,
    POSTGRES_SYNTAX,
    PlaceholderSyntaxRole,
    find_placeholders,
    parse,
)
from ycsbpy.databases.sql.statements.scripts import split_script
from ycsbpy.databases.sql.statements.session_changes import modifies_session_state, outlasts_transaction
from ycsbpy.databases.sql.statements.values import encode_postgres_parameter
from ycsbpy.errors import NotSupportedError


@pytest.mark.parametrize(
    ("text", "syntax"),
    [
        ("COPY item (id) FROM STDIN", POSTGRES_SYNTAX),
        ("/* all */ copy (SELECT 1) to\nstdout", POSTGRES_SYNTAX),
        ("LOAD DATA LOCAL INFILE 'items.csv' INTO TABLE item", MYSQL_SYNTAX),
    ],
)
def test_a_statement_with_a_stream_is_refused(text, syntax):
    with pytest.raises(NotSupportedError, match="does not support"):
        parse(text, syntax)


def test_a_file_of_the_server_is_no_stream():
    assert parse("COPY item FROM '/from stdin'", POSTGRES_SYNTAX).text
    assert parse("LOAD DATA INFILE 'local infile' INTO TABLE item", MYSQL_SYNTAX).text


@pytest.mark.parametrize(
    ("condition", "place", "width"),
    [
        ("id >= $1 ORDER BY id", PlaceholderSyntaxRole.COMPARISON_OPERAND, 0),
        ("$1 < id", PlaceholderSyntaxRole.COMPARISON_OPERAND, 0),
        ("id BETWEEN 1 AND $1", PlaceholderSyntaxRole.COMPARISON_OPERAND, 0),
        ("id IN (1, $1)", PlaceholderSyntaxRole.COMPARISON_OPERAND, 0),
        ("id = $1 / 2", PlaceholderSyntaxRole.OTHER, 0),
        ("id / $1 = 2", PlaceholderSyntaxRole.OTHER, 0),
        ("at > now() - $1", PlaceholderSyntaxRole.PLUS_OR_MINUS_OPERAND, 0),
        ("at > date_sub(now(), $1)", PlaceholderSyntaxRole.PLUS_OR_MINUS_OPERAND, 0),
        ("id IN /* ( */ ($1)", PlaceholderSyntaxRole.OPERAND_OF_IN, 1),
        ("f(a, b) NOT IN ($1)", PlaceholderSyntaxRole.OPERAND_OF_NOT_IN, 1),
        ("(a, f(b, c), ',') IN ($1)", PlaceholderSyntaxRole.OPERAND_OF_IN, 3),
        ("name = 'IN ($1)' OR f($1)", PlaceholderSyntaxRole.OTHER, 0),
    ],
)
def test_the_neighbours_of_a_mark_give_its_place(condition, place, width):
    [mark] = find_placeholders(f"SELECT 1 FROM item WHERE {condition}", POSTGRES_SYNTAX)
    assert (mark.syntax_role, mark.in_clause_column_count) == (place, width)


def test_an_interval_is_written_in_hours():
    intervals = [dt.timedelta(days=2, seconds=61), dt.timedelta(microseconds=-1), dt.timedelta()]
    assert [encode_postgres_parameter(interval).text for interval in intervals] == [
        "48:01:01",
        "-00:00:00.000001",
        "00:00:00",
    ]


@pytest.mark.parametrize(
    ("row", "is_plain"),
    [
        ("($1, -1.5, 'a (b', NULL, DEFAULT, $2::int)", True),
        ("(now(), CURRENT_TIMESTAMP(6), lower(concat($1, 'x')), ($2 + 1) * 2)", True),
        ("($1, LAST_INSERT_ID())", False),
        ("(lower(own_function($1)))", False),
        ("((SELECT 1))", False),
        ("($1), ($2)", False),
        ("($1) RETURNING (id)", False),
        ("($1) ON DUPLICATE KEY UPDATE n = abs(n)", False),
    ],
)
def test_only_an_insert_with_a_known_answer_is_plain(row, is_plain):
    assert (parse_mergeable_insert(f"INSERT INTO item VALUES {row}") is not None) == is_plain


PROCEDURE = "CREATE PROCEDURE p() BEGIN IF 1 THEN SELECT begin, end FROM t; END IF; SELECT ';'; END"
ATOMIC = "CREATE FUNCTION f() RETURNS int BEGIN ATOMIC SELECT 1; SELECT CASE WHEN true THEN 2 END; END"
QUOTED = "DO $a$ $$; \\x $a$"
RULE = "CREATE RULE r AS ON INSERT TO t DO (SELECT E'\\';'; SELECT '\\')"
TRIGGER = "/*!50003 CREATE*/ /*!50003 TRIGGER g BEFORE INSERT ON t FOR EACH ROW BEGIN /* it's */ DO 1; END */"


@pytest.mark.parametrize(
    ("script", "syntax", "statements"),
    [
        ("SELECT ';'; -- one; two", POSTGRES_SYNTAX, None),
        (f"{ATOMIC};", POSTGRES_SYNTAX, None),
        (f"{PROCEDURE};", MYSQL_SYNTAX, None),
        ("BEGIN NOT ATOMIC SELECT 1; END", MYSQL_SYNTAX, None),
        ("CREATE TABLE t (\ndelimiter int)", MYSQL_SYNTAX, None),
        ("\ufeff\\restrict k\nSELECT 1;;\n\\unrestrict k\n", POSTGRES_SYNTAX, ["SELECT 1"]),
        (f"{QUOTED};{ATOMIC};/*;*/{RULE};END", POSTGRES_SYNTAX, [QUOTED, ATOMIC, RULE, "END"]),
        (f"{PROCEDURE};DO 1;{PROCEDURE};#;\nDO `;`", MYSQL_SYNTAX, [PROCEDURE, "DO 1", PROCEDURE, "DO `;`"]),
        (f"delimiter $$\n{PROCEDURE}$$\nDELIMITER ;\n--\nDO 1;\n--", MYSQL_SYNTAX, [PROCEDURE, "DO 1"]),
        (
            f"/*M!999999\\- sandbox */\n/*!4 SET a=1 */;\nDELIMITER ;;\n{TRIGGER};;",
            MYSQL_SYNTAX,
            ["/*!4 SET a=1 */", TRIGGER],
        ),
    ],
)
def test_a_script_is_divided_into_its_statements(script, syntax, statements):
    steps = split_script(script, syntax)
    assert (steps and [step.text for step in steps]) == statements


def test_a_command_of_psql_is_refused():
    with pytest.raises(NotSupportedError, match=r"\\connect"):
        split_script("\\connect other\nSELECT 1;", POSTGRES_SYNTAX)


@pytest.mark.parametrize(
    ("text", "on_postgres", "on_mysql"),
    [
        ("/* why */ SET search_path = app", True, True),
        ("SET @customer = 7", True, True),
        ("SET LOCAL lock_timeout = 1", False, True),
        ("SET GLOBAL max_connections = 9", False, False),
        ("SET @@global.max_connections = 9", False, False),
        ("SELECT set_config('app.tenant', $1, false)", True, True),
        ("SELECT pg_catalog.set_config('app.tenant', $1, true)", False, False),
        ("CREATE TEMPORARY TABLE t (id int)", True, True),
        ("PREPARE one AS SELECT 1", True, True),
        ("LOAD DATA INFILE 'f' INTO TABLE t", False, False),
        ("UPDATE t SET a = 1", False, False),
    ],
)
def test_which_statements_change_only_their_session(text, on_postgres, on_mysql):
    assert (modifies_session_state(text, POSTGRES_SYNTAX), modifies_session_state(text, MYSQL_SYNTAX)) == (
        on_postgres,
        on_mysql,
    )


@pytest.mark.parametrize(
    "text",
    [
        "SELECT pg_advisory_lock($1)",
        'select 1 from t where pg_catalog."pg_try_advisory_lock_shared" (id)',
        "(SELECT pg_advisory_unlock_all())",
        "UPDATE jobs SET a = 1 WHERE pg_try_advisory_lock(id)",
        "INSERT INTO t VALUES (set_config('app.tenant', '7', false))",
        "CREATE TABLE t AS SELECT pg_advisory_lock(1)",
        "SELECT setseed(0.5)",
        "/* jobs */ LISTEN jobs",
        "UNLISTEN *",
        "RESET ALL",
        "DISCARD ALL",
        "DECLARE c NO SCROLL CURSOR WITH HOLD FOR SELECT 1",
        "SELECT a INTO TEMP copied FROM t",
        "CREATE TABLE pg_temp.t (a int)",
    ],
)
def test_what_stays_in_a_session(text):
    assert outlasts_transaction(text, POSTGRES_SYNTAX)


@pytest.mark.parametrize(
    "text",
    [
        "SELECT pg_advisory_xact_lock($1), pg_try_advisory_xact_lock_shared(1)",
        "SELECT 'pg_advisory_lock (1)', $$ into temp t $$, set_config('a.b', 'c', 'true')",
        "NOTIFY jobs",
        "DECLARE c CURSOR WITHOUT HOLD FOR SELECT 1",
        "WITH one AS (SELECT 1) INSERT INTO temp SELECT * FROM one",
        "CREATE FUNCTION f() RETURNS bool RETURN pg_try_advisory_lock(1)",
        "SELECT my_pg_advisory_lock(1)",
    ],
)
def test_what_leaves_a_session_as_it_was(text):
    assert not outlasts_transaction(text, POSTGRES_SYNTAX)
