"""A value that is filled by name must not stand in the place of ``db`` or ``draw``."""

import pytest

import ycsbpy
from ycsbpy.errors import UsageError


def scenario_with(decorator, arguments):
    """The parameter and the function of ``before_run`` are declared after the function that has these arguments."""
    scenario, names = ycsbpy.Scenario("shop", recordcount=1), {}
    exec(f"async def work({arguments}): pass", names)
    getattr(scenario, decorator)(names["work"])
    scenario.parameter("fast", default=True)

    @scenario.before_run
    async def customers(db):
        return [1]

    @scenario.operation
    async def other(db, draw):
        pass

    return scenario


def run(scenario):
    return ycsbpy.run(scenario, database="memory", operationcount=9)


@pytest.mark.parametrize(
    ("decorator", "wrong", "right"),
    [
        ("operation", "db, fast", "db, draw, fast"),
        ("operation", "db, fast, draw", "db, draw, fast"),
        ("operation", "db, *, fast", "db, draw, fast"),
        ("operation", "db, customers, fast", "db, draw, customers, fast"),
        ("operation", "db, size=10", "db, draw, size"),
        ("operation", "fast, recordcount", "db, draw, fast, recordcount"),
        ("operation", "draw, db", "db, draw"),
        ("load", "db, recordcount", "db, draw, recordcount"),
        *((hook, "fast", "db, fast") for hook in ("check", "schema", "after_load", "before_run", "on_connect")),
        ("before_drop", "recordcount", "db, recordcount"),
    ],
)
def test_the_refusal_has_the_right_signature(decorator, wrong, right):
    with pytest.raises(UsageError) as refused:
        run(scenario_with(decorator, wrong))
    assert str(refused.value).endswith(f"write async def work({right})")


@pytest.mark.parametrize("arguments", ["db, _", "table, rng=None", "d, r, fast", "*arguments, **more", "db, *rest"])
def test_other_names_for_db_and_draw_work(arguments):
    assert run(scenario_with("operation", arguments)).accounting.ok == 9
