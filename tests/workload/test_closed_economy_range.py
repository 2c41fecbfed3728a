"""The transfers of ``closedeconomy`` stay within the range of ``insertstart``, and its balances fit."""

from ycsbpy.config import load_config
from ycsbpy.databases.sql.settings import max_value_length
from ycsbpy.ops import Phase
from ycsbpy.workload.closed_economy import BankTransferWorkload


def test_both_accounts_are_in_the_range():
    config = load_config(["closedeconomy"], ["recordcount=30", "insertstart=10", "insertcount=4"])
    workload = BankTransferWorkload.from_config(config, 1)
    pairs = [workload.plan_transfer(workload.draw(Phase.RUN, number))[0] for number in range(200)]
    assert {receiver for _, receiver in pairs} == set(map(workload.key, range(10, 14)))
    assert all(payer != receiver for payer, receiver in pairs)


def test_a_column_holds_the_first_balance_whatever_the_length_of_fields():
    config = load_config(["closedeconomy"], ["fieldlength=2"])
    [balance] = BankTransferWorkload.from_config(config, 1).draw(Phase.LOAD, 0).values.values()
    assert max_value_length(config) == len(balance)
