"""Values and transactions that depend on parameters."""

import pytest

import ycsbpy
from ycsbpy.errors import UsageError
from ycsbpy.scenario.config import load_config_with_scenario


@pytest.fixture
def scenario():
    scenario = ycsbpy.Scenario("derived", recordcount=3)
    scenario.parameter("parts", 2)
    scenario.derive("total", lambda parts, recordcount: parts * recordcount)
    scenario.derive("text", lambda total: f"{total} in all")
    return scenario


def test_a_step_gets_a_derived_value_and_the_table_stores_its_inputs(scenario):
    seen = set()

    @scenario.load
    async def add(db, draw, text):
        seen.add(text)

    ycsbpy.load(scenario, driver=ycsbpy.MemoryDriver(), properties={"parts": 5})
    assert seen == {"15 in all"}
    assert load_config_with_scenario([scenario]).params_affecting_loaded_data() == ["parts"]


@pytest.mark.parametrize(
    ("name", "function"), [("parts", lambda: 1), ("recordcount", lambda: 1), ("new", 5), ("total", lambda text: text)]
)
def test_a_wrong_declaration_is_refused(scenario, name, function):
    with pytest.raises(UsageError, match=name):
        scenario.derive(name, function)


def test_only_a_whole_number_can_choose_a_subset(scenario):
    with pytest.raises(UsageError, match="subset"):
        scenario.parameter("share", 0.5, subset=True)


def test_parameters_choose_the_transaction(scenario):
    @scenario.operation(transaction=lambda parts: {2: False, 3: "pessimistic"}.get(parts, "unknown"))
    async def work(db, draw):
        pass

    assert load_config_with_scenario([scenario], ["parts=3"]).scenario.operations["work"].transaction == "pessimistic"
    assert load_config_with_scenario([scenario]).scenario.operations["work"].transaction is False
    with pytest.raises(UsageError, match="transaction must be"):
        load_config_with_scenario([scenario], ["parts=4"]).make_workload(0)


def test_a_later_parameter_is_not_hidden_by_a_derived_value():
    scenario = ycsbpy.Scenario("shop")
    scenario.derive("size", lambda: 1)
    scenario.parameter("size", 2)
    with pytest.raises(UsageError, match="derived"):
        ycsbpy.run(scenario, database="memory")
