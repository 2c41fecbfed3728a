"""The list of transient errors has the names that the drivers give to the servers' codes."""

import grpc
import pytest
from serverkit import config_of

from ycsbpy.databases.etcd.members import classify_status
from ycsbpy.drivers.registry import driver_class
from ycsbpy.drivers.transient_errors import TRANSIENT_ERRORS
from ycsbpy.ops import Outcome

OF_TIDB_LIGHTNING = [1105, 1205, 1213, 8005, 8022, 8027, 8028, 9001, 9002, 9003, 9004, 9005, 9007]


def dialect_of(database):
    config = config_of(database, {})
    return driver_class(database).from_config(config).dialect


@pytest.mark.parametrize("is_tidb", [False, True])
def test_errors_of_mysql(is_tidb):
    dialect, transient = dialect_of("mysql"), [*OF_TIDB_LIGHTNING, 1047, 1290, 1317, 1836, 1969]
    transient += [1020, 1412, 1615, 3100, 3101, 8249, 8251, 8252, 9008, 9010, 9011]
    dialect.is_tidb = is_tidb
    numbers = [*transient, 1062, 1114, 1142, 1146, 1153, 1406, 8004]
    assert [
        number for number in numbers if dialect.error_result(number, "HY000", "").error in TRANSIENT_ERRORS
    ] == transient


def test_errors_of_postgres():
    dialect, transient = dialect_of("pg"), ["25006", "40001", "40003", "40P01", "55P03", "57014"]
    states = [*transient, "22001", "23505", "42501", "42P01", "53100"]
    assert [state for state in states if dialect.error_result(0, state, "").error in TRANSIENT_ERRORS] == transient


@pytest.mark.parametrize(("number", "sqlstate"), [(1615, "HY000"), (3101, "HY000"), (3101, "40000"), (1153, "08S01")])
def test_errors_of_mysql_after_which_nothing_is_written(number, sqlstate):
    assert dialect_of("mysql").error_result(number, sqlstate, "").outcome is Outcome.FAILED


def test_write_errors_of_mongos_have_only_a_code():
    pytest.importorskip("pymongo")
    from ycsbpy.databases.mongodb.connector import classify_server_error

    transient = [6, 7, 24, 89, 91, 112, 133, 134, 202, 262, 462, 9001, 10107, 13388]
    codes = [*transient, 13, 121, 11000, 14031]
    assert [code for code in codes if classify_server_error({"code": code}).error in TRANSIENT_ERRORS] == transient


@pytest.mark.parametrize(
    ("status", "message", "outcome", "is_transient"),
    [
        ("RESOURCE_EXHAUSTED", "too many requests", Outcome.FAILED, True),
        ("UNKNOWN", "request timed out", Outcome.UNKNOWN, True),
        ("UNAVAILABLE", "request timed out, possibly due to connection lost", Outcome.UNKNOWN, True),
        ("RESOURCE_EXHAUSTED", "mvcc: database space exceeded", Outcome.UNKNOWN, False),
    ],
)
def test_errors_of_etcd(status, message, outcome, is_transient):
    result = classify_status(grpc.StatusCode[status], f"etcdserver: {message}")
    assert (result.outcome, result.error in TRANSIENT_ERRORS) == (outcome, is_transient)
