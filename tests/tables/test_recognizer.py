"""Which rows count as a benchmark's before a job writes to their table."""

import pytest

from ycsbpy.config import make_config
from ycsbpy.tables.metadata.manifest import Manifest
from ycsbpy.tables.records.recognizer import BenchmarkDataRecognizer

GENERATED = b"x" * 100


def recognizer(*claimed_fields):
    made = BenchmarkDataRecognizer(Manifest.from_config(make_config({"recordcount": 10})), None)
    made.accept_fields(claimed_fields)
    return made


@pytest.mark.parametrize(
    ("key", "row", "is_ours"),
    [
        (b"tenant7", {"field3": GENERATED}, True),
        (b"tenant6284781860667377211", {"field3": b"short"}, True),
        (b"tenant7", {"field3": b"precious"}, False),
        (b"user7", {"field0": GENERATED, "email": b"precious"}, False),
        (b"cart", {"Owner": b"zoe"}, True),
        (b"cart", {"owner": b"zoe", "email": b"precious"}, False),
        (b"user7", None, False),
    ],
)
def test_records(key, row, is_ours):
    assert (not recognizer("owner").why_record_is_foreign(key, row)) == is_ours


@pytest.mark.parametrize(
    ("key", "row", "is_ours"),
    [
        (b"tenant7", {"field0": GENERATED, "created_at": b"x"}, True),
        (b"user6284781860667377211", {"field0": b"short", "created_at": b"x"}, True),
        (b"user7", {"field0": b"precious", "email": b"precious"}, False),
        (b"user6284781860667377211", {"email": b"precious"}, False),
        (b"invoice7", {"field0": b"precious"}, False),
        (b"zoe", {"field0": GENERATED}, False),
    ],
)
def test_rows_in_a_table_of_the_user(key, row, is_ours):
    assert (not recognizer().why_sql_row_is_foreign(key, row, by_key=True)) == is_ours
