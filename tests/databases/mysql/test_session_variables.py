"""How session variables are read from properties, go-ycsb's ``mysql.db`` and URLs."""

import pytest

from ycsbpy import make_config
from ycsbpy.comparison.settings import differing_settings
from ycsbpy.databases.mysql.variables import session_variables
from ycsbpy.drivers.database_names import parse_database_name_or_url
from ycsbpy.drivers.registry import driver_properties
from ycsbpy.errors import PropertyError


def literals(properties):
    config = make_config(properties, extra=driver_properties("mysql"))
    return {variable.name: variable.value_sql for variable in session_variables(config)}


@pytest.mark.parametrize(
    ("properties", "expected"),
    [
        ({"mysql.session.a": 5, "MySQL.Session.B": True}, {"a": "5", "b": "TRUE"}),
        ({"mysql.session.a": "READ-COMMITTED", "mysql.session.b": ""}, {"a": "'READ-COMMITTED'", "b": "''"}),
        ({"mysql.session.a": "1, autocommit=0"}, {"a": "'1, autocommit=0'"}),
        ({"mysql.session.autocommit": "ON"}, {"autocommit": "'ON'"}),
        ({"mysql.db": 'test?a=%27%2B08:00%27&b="x+y"&charset=utf8mb4,utf8'}, {"a": "'+08:00'", "b": "'x y'"}),
        ({"mysql.db": "test?a=1&b=default", "mysql.session.a": 2}, {"a": "2", "b": "DEFAULT"}),
        ({"mysql.db": "what?"}, {}),
        (parse_database_name_or_url("tidb://db/test?tidb_a=1&session.b=x&timeout=2s")[1], {"tidb_a": "1", "b": "'x'"}),
    ],
)
def test_values_become_literals(properties, expected):
    assert literals(properties) == expected


@pytest.mark.parametrize(
    ("name", "value", "reason"),
    [
        ("mysql.session.autocommit", "0", "committed"),
        ("mysql.session.autocommit", "DEFAULT", "committed"),
        ("mysql.db", "test?AUTOCOMMIT='off'", "committed"),
        ("mysql.session.sql_mode", "ansi,pad_char_to_full_length", "what was written"),
        ("mysql.session.character_set_results", "latin1", "utf8mb4"),
        ("mysql.session.a", "it's", "inner quotes"),
        ("mysql.session.global a", "1", "not the name"),
        ("mysql.db", "test?parseTime=true", "Go's library"),
        ("mysql.db", "test?charset=latin1", "Go's library"),
        ("mysql.sort_buffer_size", "1", "mysql.session.NAME"),
        ("tidb_txn_mode", "optimistic", "mysql.session.NAME"),
        ("mysql.prot", "1", "mysql.port"),
    ],
)
def test_bad_variables_are_refused_without_a_server(name, value, reason):
    with pytest.raises(PropertyError, match=reason):
        literals({name: value})


def test_runs_differ_if_only_one_has_a_variable():
    configs = [make_config(values, extra=driver_properties("mysql")) for values in ({}, {"mysql.session.a": 1})]
    of_an_earlier_release = {}
    assert differing_settings([of_an_earlier_release, *(config.everything() for config in configs)]) == [
        "mysql.session.a"
    ]
