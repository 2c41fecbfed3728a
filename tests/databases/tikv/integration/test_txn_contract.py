"""The TiKV drivers fulfil the driver contract with transactions too, on tables in several Regions."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, ClassVar

import pytest
import uvloop
from driverkit import made
from pdhelp import pd_get, transfer_leader

from ycsbpy.minicluster import MiniCluster
from ycsbpy.ops import Outcome
from ycsbpy.proto.memcomparable import memcomparable
from ycsbpy.testing.driver_contract import DriverContract

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ycsbpy.drivers.base import Driver
    from ycsbpy.ops import Result

SPLIT_KEYS = [b"contract%x" % digit for digit in range(2, 16, 4)]
TWO_PHASES = {"tikv_one_pc": False, "tikv_async_commit": False}
"""All that tikv-client supports."""


@pytest.fixture(scope="module")
def cluster(tikv_clusters) -> Iterator[MiniCluster]:
    with tikv_clusters.shared("txn", split_at=SPLIT_KEYS) as cluster:
        yield cluster


class TxnContract(DriverContract):
    """The contract expects that writes of one record at the same time succeed, so conflicts are retried."""

    tikv_driver: str
    properties: ClassVar[Mapping[str, object]] = {}
    loop_factory = uvloop.new_event_loop

    @pytest.fixture
    def driver(self, cluster: MiniCluster) -> Driver:
        properties = {"tikv_type": "txn", "txn_retries": 1000, **self.properties}
        return made(self.tikv_driver, cluster.pd_address, len(self.fields), **properties)

    @pytest.fixture
    def neighbours(self, table: str) -> Sequence[str]:
        return [f"{table}0", f"{table}z", table[:-1], f"{table};", f"{table}/", f"{table}\x00", f"{table}\uffff"]


@pytest.mark.real
class TestPython(TxnContract):
    tikv_driver = "python"


@pytest.mark.real
class TestTikvClient(TxnContract):
    tikv_driver = "tikv-client"
    properties: ClassVar[Mapping[str, object]] = TWO_PHASES


@pytest.mark.real
class TestNative(TxnContract):
    tikv_driver = "native"


class TestPythonPessimistic(TxnContract):
    tikv_driver = "python"
    properties: ClassVar[Mapping[str, object]] = {"tikv_pessimistic": True, "txn_retries": 0}


@pytest.mark.real
class TestNativePessimistic(TestPythonPessimistic):
    tikv_driver = "native"


@pytest.mark.real(only=True)
class TestNativeOnV2(TxnContract):
    tikv_driver = "native"
    properties: ClassVar[Mapping[str, object]] = {"tikv_apiversion": "V2"}

    @pytest.fixture
    def cluster(self, tikv_clusters):
        with tikv_clusters.shared("txn", api="V2", split_at=SPLIT_KEYS) as cluster:
            yield cluster


class TestPythonPessimisticOnV2(TestNativeOnV2):
    tikv_driver = "python"
    properties: ClassVar[Mapping[str, object]] = {**TestNativeOnV2.properties, **TestPythonPessimistic.properties}


@pytest.mark.long
class TestTikvClientPessimistic(TxnContract):
    tikv_driver = "tikv-client"
    properties: ClassVar[Mapping[str, object]] = {**TWO_PHASES, "tikv_pessimistic": True}


@pytest.mark.long
def test_a_commit_that_the_client_invents_is_unknown() -> None:
    """tikv-client reports success if it cannot connect to the leader, and then nothing is written."""
    with MiniCluster(stores=2, split_keys=[memcomparable(b"m")]) as cluster:
        cluster.wait_replicated()
        for region in pd_get(cluster.pd_address, "/regions")["regions"]:
            transfer_leader(cluster.pd_address, region["id"], cluster.stores[bool(region["start_key"])].id)
        driver = made("tikv-client", cluster.pd_address, 1, tikv_type="txn", table="a", **TWO_PHASES)

        async def insert() -> Result:
            await driver.open()
            cluster.kill_store(1)
            try:
                return await driver.insert("z", b"1", {"field0": b"value"})
            finally:
                await driver.close()

        result = asyncio.run(insert())
    assert (result.outcome, result.error) == (Outcome.UNKNOWN, "unconfirmed_commit")
