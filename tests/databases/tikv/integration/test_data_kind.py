"""Commands refuse a table whose data are of the other kind: raw, or written with transactions."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

import pytest
from driverkit import made

from ycsbpy.databases.tikv.client.data_kind import is_mvcc_key
from ycsbpy.errors import PropertyError
from ycsbpy.minicluster import MiniCluster
from ycsbpy.ops import Outcome
from ycsbpy.proto.memcomparable import memcomparable

if TYPE_CHECKING:
    from collections.abc import Iterator

NAMES = ["native", "python", "tikv-client"]


@pytest.fixture(scope="module")
def cluster() -> Iterator[MiniCluster]:
    with MiniCluster(stores=1) as cluster:
        yield cluster


async def insert(name: str, cluster: MiniCluster, table: str, kind: str, size: int = 1000) -> None:
    two_phases = {"tikv_one_pc": False, "tikv_async_commit": False}  # all that tikv-client supports
    driver = made(name, cluster.pd_address, 1, table=table, tikv_type=kind, **two_phases)
    try:
        await driver.open()
        assert (await driver.insert(table, b"user1", {"field0": b"v" * size})).outcome is Outcome.OK
    finally:
        await driver.close()


@pytest.mark.parametrize("name", NAMES)
@pytest.mark.parametrize("table", ["u", "usertable"])
@pytest.mark.parametrize(("kind", "other", "reason"), [("raw", "txn", "without"), ("txn", "raw", "with")])
def test_the_other_kind_is_refused(
    cluster: MiniCluster, name: str, table: str, kind: str, other: str, reason: str
) -> None:
    """Keys of a table with a short name are similar in both kinds."""
    table = f"{table}{kind[0]}{NAMES.index(name)}"

    async def test() -> None:
        for _ in range(2):
            await insert(name, cluster, table, kind)
        with pytest.raises(
            PropertyError, match=f"{table} was written {reason} transactions; write tikv.type={kind} or"
        ):
            await insert(name, cluster, table, other)

    asyncio.run(test())


def test_long_values_of_transactions_are_no_raw_data() -> None:
    """TiKV keeps them where raw data are, under the encoded key and a timestamp."""
    assert is_mvcc_key(memcomparable(b"u:user1") + bytes(8))
    assert not is_mvcc_key(b"u:user1234567890")
