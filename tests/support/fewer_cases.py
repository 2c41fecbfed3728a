"""A plugin of pytest for slow tests that repeat one rule for each combination of their parameters.

Of a test that is marked ``each_value_once``, ``.ci/run`` runs just enough cases that each value of each parameter
occurs: each server, each driver, each fault. Of a test that is marked ``in_ci_with(server=[MariaDB, Redis])``,
it runs only the cases in which the parameter has one of these values. ``.ci/release`` runs the other cases.
"""

from collections import defaultdict

import pytest


def pytest_configure(config):
    config.addinivalue_line("markers", "each_value_once: CI runs each value of each parameter, not each combination")
    config.addinivalue_line("markers", "in_ci_with(**values): CI runs only the cases with these values of parameters")


@pytest.hookimpl(tryfirst=True)  # before pytest chooses tests by their marks
def pytest_collection_modifyitems(items):
    cases_of = defaultdict(list)
    for item in items:
        if not all(has_values(item.callspec.params, mark.kwargs) for mark in item.iter_markers("in_ci_with")):
            leave_to_release(item)
        is_in_ci = not any(map(item.get_closest_marker, ("release", "ondemand")))
        if is_in_ci and item.get_closest_marker("each_value_once") and hasattr(item, "callspec"):
            cases_of[item.function].append(item)
    for cases in cases_of.values():
        values = [{(name, repr(value)) for name, value in case.callspec.params.items()} for case in cases]
        chosen = covering(values)
        for number, case in enumerate(cases):
            if number not in chosen:
                leave_to_release(case)


def leave_to_release(case):
    case.add_marker(pytest.mark.long)
    case.add_marker(pytest.mark.release)


def has_values(parameters, wanted):
    """Whether each parameter that ``wanted`` names has one of its wanted values. These may be ``pytest.param``s."""
    return all(parameters[name] in map(_plain, values) for name, values in wanted.items())


def _plain(value):
    return value.values[0] if isinstance(value, type(pytest.param(None))) else value


def covering(sets):
    """The numbers of a few sets that together have all elements. Where there is a choice, rarely taken ones win."""
    chosen, taken, left = set(), [], set().union(*sets)
    while left:
        best = max(range(len(sets)), key=lambda at: (len(sets[at] & left), -sum(map(taken.count, sets[at]))))
        chosen.add(best)
        taken += sets[best]
        left -= sets[best]
    return chosen
