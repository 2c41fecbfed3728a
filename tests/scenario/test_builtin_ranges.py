"""The built-in scenarios draw every key of their data, including the first and the last one, and no other key."""

import re
from collections import Counter
from types import SimpleNamespace

import pytest

from ycsbpy._native.workload import OperationRngFactory
from ycsbpy.ops import Phase
from ycsbpy.scenario.config import load_config_with_scenario
from ycsbpy.scenario.step_executor import bind_parameters

DRAWS = 1500


class SentError(Exception):
    """Ends an operation at its first statement."""


def draws():
    return map(OperationRngFactory(1, Phase.RUN).rng_for_operation, range(DRAWS))


def first_statements(name, operation, **properties):
    """The text and the arguments of the first statement of many operations. The clients take turns."""

    async def sql(*call):
        raise SentError(*call)

    config = load_config_with_scenario([name], arguments=properties)
    function = bind_parameters(config.scenario.operations[operation], config.scenario, config)
    for draw in draws():
        try:
            function(SimpleNamespace(sql=sql, client=draw.number % config.integer("threadcount")), draw).send(None)
        except SentError as sent:
            yield sent.args


def values_of(column, statements):
    """The values with which the statements compare a column."""
    return [call[int(re.search(rf"{column} = \$(\d+)", call[0])[1])] for call in statements]


def assert_uniform(values, expected):
    counts = Counter(values)
    assert sorted(counts) == list(expected)
    assert max(counts.values()) < 1.5 * min(counts.values())


@pytest.mark.parametrize("operation", ["new_order", "payment", "order_status", "delivery", "stock_level"])
@pytest.mark.parametrize(("is_random", "clients"), [(True, 1), (False, 2), (False, 40)])
def test_tpcc_uses_all_warehouses_and_districts(operation, is_random, clients):
    sent = list(first_statements("tpcc", operation, warehouses=4, random_warehouse=is_random, threadcount=clients))
    assert_uniform(values_of("w_id", sent), range(1, 5))
    if operation != "delivery" and (is_random or clients == 40):
        assert_uniform(values_of("d_id", sent), range(1, 11))


def test_tpcc_uses_all_remote_warehouses_and_all_skewed_keys():
    tpcc = load_config_with_scenario(["tpcc"]).scenario.operations["payment"].function.__globals__
    for home in (1, 2, 3):
        assert_uniform(
            [tpcc["pick_home_or_remote_warehouse"](draw, 1, home, 3) for draw in draws()], sorted({1, 2, 3} - {home})
        )
    assert {tpcc["nurand"](draw, 1023, 259, 7) for draw in draws()} == set(range(1, 8))


@pytest.mark.parametrize("test", ["point_select", "read_only", "update_index", "update_non_index", "delete"])
def test_oltp_uses_all_tables_and_rows(test):
    sent = list(first_statements("oltp", test, tables=3, recordcount=5))
    assert_uniform(values_of("id", sent), range(1, 6))
    assert_uniform([re.search(r"oltp_rows(\d?)", text)[1] for text, *_ in sent], ["", "2", "3"])


def test_tpcb_uses_all_accounts():
    for operation in load_config_with_scenario(["tpcb"]).scenario.operations:
        assert_uniform(values_of("aid", first_statements("tpcb", operation, recordcount=5)), range(1, 6))
