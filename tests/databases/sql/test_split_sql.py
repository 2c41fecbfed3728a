"""``ycsbpy.split_sql`` splits a file of statements by the quoting rules of its dialect."""

import pytest

from ycsbpy import split_sql
from ycsbpy.errors import UsageError


@pytest.mark.parametrize(
    ("dialect", "text", "statements"),
    [
        ("postgres", "SELECT 1", ["SELECT 1"]),
        ("postgres", "\ufeffSELECT 1; \r\n/* a; */ SELECT 2;; -- end", ["SELECT 1", "SELECT 2"]),
        ("postgres", "SELECT $$a;\n$$ # 1; SELECT 2", ["SELECT $$a;\n$$ # 1", "SELECT 2"]),
        ("postgres", "-- first\n/*+ SeqScan(t) */ TABLE t;", ["/*+ SeqScan(t) */ TABLE t"]),
        ("mysql", "SELECT 'a\\';'; # it's one;\nSELECT `;`", ["SELECT 'a\\';'", "SELECT `;`"]),
    ],
)
def test_only_a_semicolon_outside_of_quotes_and_comments_ends_a_statement(dialect, text, statements):
    assert split_sql(text, dialect) == statements


@pytest.mark.parametrize(
    ("dialect", "text", "reason"),
    [("oracle", "SELECT 1", "dialect"), ("mysql", "-- none", "no statement"), ("mysql", "DO 1;\nDO ';", "line 2")],
)
def test_bad_input_is_refused(dialect, text, reason):
    with pytest.raises(UsageError, match=reason):
        split_sql(text, dialect)
