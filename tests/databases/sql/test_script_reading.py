"""What the statements of a script do, read without a server."""

import pytest

from ycsbpy.databases.sql.schema.objects import SqlSessionSettings
from ycsbpy.databases.sql.schema.script_analyzer import ScriptAnalyzer
from ycsbpy.databases.sql.statements.parsing import MYSQL_SYNTAX, POSTGRES_SYNTAX
from ycsbpy.databases.sql.statements.scripts import ScriptStatement, split_script
from ycsbpy.errors import UsageError


def read(script, syntax, unusual_quotes=""):
    reader = ScriptAnalyzer(syntax, SqlSessionSettings("home", ("public",), unusual_quotes), {})
    return [reader.analyze(step) for step in split_script(script, syntax) or [ScriptStatement(script, 1)]]


def actions(script, syntax):
    """Those of the last statement, each as a text such as ``drops table a.b``."""
    return {
        f"{each.action_kind.value} {each.object_type} "
        f"{'.'.join(filter(None, (each.schema, each.table, each.name)))}".strip()
        for each in read(script, syntax)[-1].actions
    }


@pytest.mark.parametrize(
    ("script", "expected"),
    [
        ('DROP TABLE IF EXISTS A, s."B""c" CASCADE', {"drops table a", 'drops table s.B"c'}),
        ("DROP FUNCTION f(int, text), g", {"drops function f", "drops function g"}),
        ("DROP/**/MATERIALIZED VIEW db.s.v", {"drops table s.v"}),
        ("DROP TRIGGER g ON s.t", {"drops trigger s.t.g"}),
        ('DROP TABLE U&"\\0061"', {"drops table"}),
        ("TRUNCATE ONLY a, b RESTART IDENTITY", {"empties table a", "empties table b"}),
        ('DELETE FROM ONLY "a" "b"', {"empties table a"}),
        ("WITH gone AS (DELETE FROM a WHERE true RETURNING 1) SELECT 1", {"deletes from table a"}),
        ("CREATE OR REPLACE RECURSIVE VIEW v (n) AS SELECT 1", {"replaces table v"}),
        ("CREATE UNIQUE INDEX CONCURRENTLY IF NOT EXISTS i ON ONLY t (a)", {"tries to create index t.i"}),
        ("CREATE INDEX ON t (a)", {"creates index t"}),
        ("CREATE RULE r AS ON INSERT TO t DO NOTHING", {"creates rule t.r"}),
        ("CREATE TEMP TABLE t (a int)", set()),
        ("ALTER TABLE t ADD FOREIGN KEY (a) REFERENCES u ON DELETE CASCADE", {"writes to table t"}),
        ("ALTER TABLE ONLY t DROP CONSTRAINT c", {"changes table t"}),
        ("ALTER TABLE s.t RENAME TO u", {"changes table s.t", "renames an object to table s.u"}),
        ("ALTER TABLE t RENAME a TO b", {"changes table t"}),
        ("ALTER TABLE t ATTACH PARTITION u DEFAULT", {"writes to table t", "changes table u"}),
        (
            "DO $$ BEGIN IF true THEN DROP TABLE t; END IF; CREATE TYPE m; END $$",
            {"drops table t", "tries to create type m"},
        ),
        ("CREATE FUNCTION f() RETURNS void AS 'TRUNCATE t' LANGUAGE sql", {"creates function f"}),
        ("CREATE FUNCTION f() RETURNS void AS 'TRUNCATE t' LANGUAGE sql; SELECT f()", {"empties table t"}),
        ("SELECT 1; /* old: /* note */ DROP TABLE customers; */", set()),
        ("SELECT 1; -- a note\rDROP TABLE t", {"drops table t"}),
        ("SELECT 1; SELECT E'a'\n'\\'; DROP TABLE t; --'", set()),
        ("CREATE PROCEDURE p() BEGIN ATOMIC END; DROP TABLE t", {"drops table t"}),
    ],
)
def test_statements_of_postgresql(script, expected):
    assert actions(script, POSTGRES_SYNTAX) == expected


@pytest.mark.parametrize(
    ("script", "expected"),
    [
        ("USE `App`", {"switches to schema App"}),
        ("/*!40000 DROP DATABASE IF EXISTS `app`*/", {"drops schema app"}),
        ("CREATE DATABASE /*!32312 IF NOT EXISTS*/ `app`", {"tries to create schema app"}),
        ("ALTER DATABASE CHARACTER SET latin1", set()),
        (
            "/*!50001 CREATE ALGORITHM=MERGE */ /*!50013 DEFINER=`event`@`%` */ /*!50001 VIEW v AS SELECT 1 */",
            {"creates table v"},
        ),
        (
            "CREATE DEFINER=CURRENT_USER() TRIGGER g AFTER DELETE ON t FOR EACH ROW DELETE FROM u",
            {"creates trigger t.g"},
        ),
        ("DROP /*!99999 TEMPORARY */ TABLE t", {"drops table t"}),
        ("/*T![placement] CREATE PLACEMENT POLICY p FOLLOWERS=2 */", {"creates placement p"}),
        ("BATCH ON id LIMIT 10 DELETE FROM t", {"empties table t"}),
        ("TRACE FORMAT='row' DELETE FROM t WHERE 1", {"deletes from table t"}),
        ("ALTER TABLE t /*T![ttl] TTL = made + INTERVAL 1 DAY */", {"changes table t"}),
        ("IMPORT INTO app.t FROM 't.csv'", {"writes to table app.t"}),
        ("SET STATEMENT lock_wait_timeout=1 FOR TRUNCATE app.t", {"empties table app.t"}),
        ("DELETE a FROM t a WHERE 1", {"deletes from table a", "deletes from table t"}),
        (
            "RENAME TABLE a TO b, c TO app.d",
            {f"changes table {name}" for name in "ac"}
            | {f"renames an object to table {name}" for name in ("b", "app.d")},
        ),
        ("INSERT IGNORE INTO app.t VALUES (1)", {"writes to table app.t"}),
        ("BEGIN NOT ATOMIC DROP TABLE t; END", {"drops table t"}),
        ("CREATE PROCEDURE p() BEGIN DROP TABLE t; END; CALL p()", {"drops table t"}),
        ("CREATE PROCEDURE p() DROP TABLE t; CALL p()", {"drops table t"}),
    ],
)
def test_statements_of_mysql(script, expected):
    assert actions(script, MYSQL_SYNTAX) == expected


@pytest.mark.parametrize(
    ("script", "syntax", "builds_removal"),
    [
        ("DO $$ BEGIN EXECUTE 'DROP TABLE ' || 't'; END $$", POSTGRES_SYNTAX, True),
        (
            "DO $$ BEGIN EXECUTE format('CREATE TABLE t%s (a int REFERENCES u ON DELETE CASCADE)', 1); END $$",
            POSTGRES_SYNTAX,
            False,
        ),
        ("SET @text = 'truncate t'; PREPARE s FROM @text", MYSQL_SYNTAX, True),
        ("EXECUTE IMMEDIATE 'DROP TABLE t'", MYSQL_SYNTAX, True),
        ("INSERT INTO t VALUES ('drop')", MYSQL_SYNTAX, False),
    ],
)
def test_a_statement_that_is_built_from_texts_is_noticed(script, syntax, builds_removal):
    assert read(script, syntax)[-1].has_destructive_dynamic_sql == builds_removal


@pytest.mark.parametrize(
    ("setting", "path"),
    [
        ("SET statement_timeout = 0", ("public",)),
        ('SET search_path TO App, "Other"', ("app", "Other")),
        ("SET SCHEMA 'app'", ("app",)),
        ("SELECT pg_catalog.set_config('search_path', '', false)", ()),
        ("SELECT set_config('search_path', 'a, b', false)", ("a", "b")),
        ("SET LOCAL search_path = app", None),
        ("SET ROLE somebody", None),
        ("BEGIN; SET search_path = app; ROLLBACK", None),
    ],
)
def test_the_search_path_is_followed_or_unknown(setting, path):
    assert read(f"{setting}; DROP TABLE t", POSTGRES_SYNTAX)[-1].search_path == path


@pytest.mark.parametrize(
    ("script", "syntax", "unusual_quotes", "is_refused"),
    [
        (r"SELECT 'a\'; SELECT 1 --'", POSTGRES_SYNTAX, "", False),
        (r"SELECT 'a\''; DROP TABLE t; --'; SELECT 1", POSTGRES_SYNTAX, "'", True),
        (r"SET standard_conforming_strings = off; SELECT 'a\''; DROP TABLE t; --'", POSTGRES_SYNTAX, "", True),
        (r"SET standard_conforming_strings = off; SELECT 'a\\', '\d'", POSTGRES_SYNTAX, "", False),
        (r"SET sql_mode = 'NO_BACKSLASH_ESCAPES'; DO 'a\'; DO '", MYSQL_SYNTAX, "", True),
        ("SET @@GLOBAL.GTID_PURGED=/*!80000 '+'*/ 'a:1'; DO 1", MYSQL_SYNTAX, "", False),
        ("SET sql_log_bin = 0, unique_checks = 0; DO 1", MYSQL_SYNTAX, "", True),
    ],
)
def test_some_statements_are_refused_whatever_exists(script, syntax, unusual_quotes, is_refused):
    assert any(each.rejection_reason for each in read(script, syntax, unusual_quotes)) == is_refused


@pytest.mark.parametrize(
    ("text", "syntax"),
    [("/* a /* b */", POSTGRES_SYNTAX), ("$a$ b $$", POSTGRES_SYNTAX), ("'a", POSTGRES_SYNTAX), ("`a", MYSQL_SYNTAX)],
)
def test_a_text_without_an_end_is_refused_with_its_line(text, syntax):
    with pytest.raises(UsageError, match="line 2 "):
        split_script(f"SELECT 1;\nSELECT {text}; DROP TABLE t", syntax)


@pytest.mark.parametrize("statement", ["/*T![placement] CREATE PLACEMENT POLICY p FOLLOWERS=2 */", "DO 1"])
def test_the_only_statement_of_a_file_is_sent(statement):
    assert split_script(f"\ufeff{statement};\n", MYSQL_SYNTAX) == [ScriptStatement(statement, 1)]
