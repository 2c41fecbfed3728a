"""What ycsbpy reads in the text of a user's statement, and how it writes values."""

import datetime as dt

import pytest

from ycsbpy.drivers.servers.sql.own_statements import MYSQL, POSTGRES, Place, find_marks, parse
from ycsbpy.drivers.servers.sql.values import postgres_value
from ycsbpy.errors import NotSupportedError


@pytest.mark.parametrize(
    ("text", "syntax"),
    [
        ("COPY item (id) FROM STDIN", POSTGRES),
        ("/* all */ copy (SELECT 1) to\nstdout", POSTGRES),
        ("LOAD DATA LOCAL INFILE 'items.csv' INTO TABLE item", MYSQL),
    ],
)
def test_a_statement_with_a_stream_is_refused(text, syntax):
    with pytest.raises(NotSupportedError, match="does not support"):
        parse(text, syntax)


def test_a_file_of_the_server_is_no_stream():
    assert parse("COPY item FROM '/from stdin'", POSTGRES).text
    assert parse("LOAD DATA INFILE 'local infile' INTO TABLE item", MYSQL).text


@pytest.mark.parametrize(
    ("condition", "place", "width"),
    [
        ("id >= $1 ORDER BY id", Place.COMPARED, 0),
        ("$1 < id", Place.COMPARED, 0),
        ("id BETWEEN 1 AND $1", Place.COMPARED, 0),
        ("id IN (1, $1)", Place.COMPARED, 0),
        ("id = $1 / 2", Place.ELSEWHERE, 0),
        ("id / $1 = 2", Place.ELSEWHERE, 0),
        ("at > now() - $1", Place.IN_SUM, 0),
        ("at > date_sub(now(), $1)", Place.IN_SUM, 0),
        ("id IN /* ( */ ($1)", Place.IN, 1),
        ("f(a, b) NOT IN ($1)", Place.NOT_IN, 1),
        ("(a, f(b, c), ',') IN ($1)", Place.IN, 3),
        ("name = 'IN ($1)' OR f($1)", Place.ELSEWHERE, 0),
    ],
)
def test_the_neighbours_of_a_mark_give_its_place(condition, place, width):
    [mark] = find_marks(f"SELECT 1 FROM item WHERE {condition}", POSTGRES)
    assert (mark.place, mark.width) == (place, width)


def test_an_interval_is_written_in_hours():
    intervals = [dt.timedelta(days=2, seconds=61), dt.timedelta(microseconds=-1), dt.timedelta()]
    assert [postgres_value(interval).text for interval in intervals] == ["48:01:01", "-00:00:00.000001", "00:00:00"]
