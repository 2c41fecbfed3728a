"""Users' code may name types in annotations that it imports only for the type checker."""

from typing import TYPE_CHECKING

from ycsbpy import Scenario
from ycsbpy.config.user_code import call_from_config
from ycsbpy.scenario.signatures import check_signature
from ycsbpy.workload.base import Workload

if TYPE_CHECKING:
    from decimal import Decimal


def test_an_operation_of_a_scenario():
    scenario = Scenario("shop")

    @scenario.operation
    async def buy(db, draw, price: Decimal):
        pass

    check_signature(scenario.operations["buy"], scenario)
    assert [argument.name for argument in scenario.operations["buy"].arguments] == ["price"]


def test_a_workload_class():
    class Priced(Workload):
        def __init__(self, price: Decimal | None = None):
            self.price = price

        def draw(self, phase, number):
            raise NotImplementedError

    assert call_from_config(Priced, Workload, config=None, seed=1).price is None
