"""The cases that CI keeps of a test with many combinations."""

from collections import Counter
from itertools import product

from fewer_cases import covering


def test_each_value_stays_and_the_modes_take_turns():
    cases = [set(case) for case in product("ABCDEF", ("native", "python"), ("killed", "frozen"))]
    kept = Counter(value for number in covering(cases) for value in cases[number])
    assert kept == dict.fromkeys("ABCDEF", 1) | dict.fromkeys(("native", "python", "killed", "frozen"), 3)
