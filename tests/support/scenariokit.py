"""Runs scenarios on a server of ``servers.py``, through the library."""

import ycsbpy


def _call(function, server, scenario, properties):
    usual = {"threadcount": 1, "diagnosis": False}
    return function(scenario, database=server.database, properties={**server.properties, **usual, **properties})


def load(server, scenario, /, **properties):
    return _call(ycsbpy.load, server, scenario, properties)


def run(server, scenario, /, **properties):
    """One operation, unless ``operationcount`` says otherwise."""
    return _call(ycsbpy.run, server, scenario, {"operationcount": 1, **properties})


def perform(server, function, /, *, transaction=False, **properties):
    """Run ``function(db)`` as the only operation of a scenario. Returns the summary, and the function's last result."""
    scenario, results = ycsbpy.Scenario("single"), [None]

    @scenario.operation(transaction=transaction)
    async def single(db, draw):
        results.append(await function(db))

    return run(server, scenario, **properties), results[-1]


def answer_of(server, function, /, **properties):
    """The result of ``function(db)``, which must succeed."""
    summary, result = perform(server, function, **properties)
    assert summary.accounting.ok == summary.accounting.done, summary.errors
    return result
