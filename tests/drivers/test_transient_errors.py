"""The list of transient errors has the names that the SQL drivers give to the servers' codes."""

import pytest
from serverkit import config_of

from ycsbpy.drivers.registry import driver_class
from ycsbpy.drivers.transient_errors import TRANSIENT_ERRORS

OF_TIDB_LIGHTNING = [1105, 1205, 1213, 8005, 8022, 8027, 8028, 9001, 9002, 9003, 9004, 9005, 9007]


def dialect_of(database):
    config = config_of(database, {})
    return driver_class(database).from_config(config).dialect


@pytest.mark.parametrize("is_tidb", [False, True])
def test_errors_of_mysql(is_tidb):
    dialect, transient = dialect_of("mysql"), [*OF_TIDB_LIGHTNING, 1047, 1290, 1317, 1836, 1969]
    dialect.is_tidb = is_tidb
    numbers = [*transient, 1062, 1114, 1142, 1146, 1406, 8004]
    assert [
        number for number in numbers if dialect.error_result(number, "HY000", "").error in TRANSIENT_ERRORS
    ] == transient


def test_errors_of_postgres():
    dialect, transient = dialect_of("pg"), ["25006", "40001", "40003", "40P01", "55P03", "57014"]
    states = [*transient, "22001", "23505", "42501", "42P01", "53100"]
    assert [state for state in states if dialect.error_result(0, state, "").error in TRANSIENT_ERRORS] == transient
