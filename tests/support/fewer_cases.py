"""A plugin of pytest that leaves cases to ``.ci/run full``, by marking them ``release``. That mark implies ``long``.

Of a test that is marked ``each_value_once``, ``.ci/run`` runs just enough cases that each value of each parameter
occurs: each server, each driver, each fault. Of a test that is marked ``in_ci_with(server=[MariaDB, Redis])``,
it runs only the cases in which the parameter has one of these values.

The embedded cluster's own simulations and integration tests are all left to the full run. The gate tests that cluster
by its unit tests, and by all tests that use it.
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
        if item.get_closest_marker("release") or is_slow_test_of_embedded_cluster(item):
            leave_to_release(item)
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


def is_slow_test_of_embedded_cluster(item):
    if not item.nodeid.startswith("tests/minicluster/"):
        return False
    return item.path.parent.name == "integration" or item.get_closest_marker("long") is not None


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
