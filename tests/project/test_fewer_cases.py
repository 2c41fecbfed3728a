"""The cases that CI keeps of a test with many combinations."""

from collections import Counter
from itertools import product

import pytest
from fewer_cases import covering, has_values


def test_each_value_stays_and_the_modes_take_turns():
    cases = [set(case) for case in product("ABCDEF", ("native", "python"), ("killed", "frozen"))]
    kept = Counter(value for number in covering(cases) for value in cases[number])
    assert kept == dict.fromkeys("ABCDEF", 1) | dict.fromkeys(("native", "python", "killed", "frozen"), 3)


def test_a_case_needs_a_wanted_value_of_each_named_parameter():
    wanted = {"server": [pytest.param(None, id="tikv"), "redis"], "engine": ["native"]}
    cases = [
        {"server": server, "engine": engine, "batch": 1}
        for server in (None, "redis", "pg")
        for engine in ("native", "python")
    ]
    assert [case for case in cases if has_values(case, wanted)] == [cases[0], cases[2]]
