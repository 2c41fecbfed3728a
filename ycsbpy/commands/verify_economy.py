"""Verifies that the total account balance of the closed-economy workload (``workload.closed_economy``) is unchanged."""

from typing import TYPE_CHECKING

from ycsbpy.config import Rank
from ycsbpy.drivers.base import Driver
from ycsbpy.drivers.leader_reads import force_leader_reads
from ycsbpy.errors import ClusterError, DataIntegrityError, NotSupportedError, UsageError
from ycsbpy.jobs.connection import connect_driver
from ycsbpy.ops import Outcome
from ycsbpy.tables.checks.before_run import check_load_complete
from ycsbpy.workload.closed_economy import INITIAL_BALANCE, balance_of
from ycsbpy.workload.registry import BANK_TRANSFER_WORKLOAD_NAME

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.config import Config

_ROWS_PER_SCAN = 10_000
"""The number of rows per scan, small enough to stay within the operation timeout."""


async def verify_total_balance(database: str, config: Config, notify: Callable[[str], None] = lambda _: None) -> str:
    """Sum all account balances and return a one-line summary. Raises ``DataIntegrityError`` if the total has
    changed."""
    if config.text("workload") != BANK_TRANSFER_WORKLOAD_NAME:
        raise UsageError("this workload has no accounts; write -P closedeconomy")
    accounts = config.integer("recordcount")
    # Ignore the count in a workload file, which may differ from what actually ran.
    operations = config.integer("operationcount") if config.rank("operationcount") >= Rank.OPTION else 0
    async with connect_driver(database, config, notify, may_start=False) as driver:
        if not isinstance(driver, Driver):
            raise NotSupportedError(f"{driver.name} cannot change two records together")
        if not driver.keeps_data:
            raise ClusterError(f"{driver.name} keeps no data between commands, so there is nothing to verify")
        await check_load_complete(driver, config)
        try:
            with force_leader_reads():
                balances = await _read_balances(driver, config.text("table"))
        except ValueError as error:
            raise DataIntegrityError(str(error)) from None
    if len(balances) != accounts:
        raise DataIntegrityError(f"there should be {accounts:,} accounts, but there are {len(balances):,}")
    expected, total = accounts * INITIAL_BALANCE, sum(balances)
    if total == expected:
        return f"{accounts:,} accounts have {total:,} together, as at the start (anomaly score 0)"
    wrong = abs(total - expected)
    score = f", after {operations:,} operations (anomaly score {wrong / operations:.3g})" if operations else ""
    how = "less" if total < expected else "more"
    raise DataIntegrityError(f"the accounts have {wrong:,} {how} than the {expected:,} at the start{score}")


async def _read_balances(driver: Driver, table: str) -> list[int]:
    balances: list[int] = []
    start = b""
    while True:
        found = await driver.scan(table, start, _ROWS_PER_SCAN, None)
        if found.outcome is not Outcome.OK or found.rows is None or found.keys is None:
            reason = found.error or f"{driver.name} returns no keys"
            raise ClusterError(f"the accounts could not be read: {reason}")
        balances += map(balance_of, found.rows)
        if len(found.rows) < _ROWS_PER_SCAN:
            return balances
        start = found.keys[-1] + b"\0"
