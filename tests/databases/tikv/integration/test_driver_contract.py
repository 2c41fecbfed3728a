"""Every driver fulfils the driver contract, and two independent TiKV libraries can read what the drivers write.

The TiKV drivers run against a cluster, on the runner's event loop. The tables are in several Regions.
"""

from __future__ import annotations

import asyncio
import uuid
from typing import TYPE_CHECKING

import pytest
import tikv
import uvloop
from driverkit import made

from ycsbpy.drivers.memory import MemoryDriver, MemoryTables
from ycsbpy.ops import Outcome
from ycsbpy.testing.driver_contract import DriverContract, Session

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.drivers.base import Driver
    from ycsbpy.minicluster import MiniCluster

SPLIT_KEYS = [b"contract%x" % digit for digit in range(2, 16, 4)] + [b"usertable:user5"]


@pytest.fixture(scope="module")
def cluster(tikv_clusters) -> Iterator[MiniCluster]:
    with tikv_clusters.shared("raw", split_at=SPLIT_KEYS) as cluster:
        yield cluster


class TestMemory(DriverContract):
    loop_factory = uvloop.new_event_loop

    @pytest.fixture
    def driver(self) -> Driver:
        return MemoryDriver(MemoryTables(self.fields))


class TikvContract(DriverContract):
    """Additional requirements for TiKV drivers: tables with similar names must not be mixed up."""

    tikv_driver: str
    connections = 1
    api = "V1"
    loop_factory = uvloop.new_event_loop

    @pytest.fixture
    def driver(self, cluster: MiniCluster) -> Driver:
        properties = {"tikv_conncount": self.connections, "tikv_apiversion": self.api}
        return made(self.tikv_driver, cluster.pd_address, len(self.fields), **properties)

    @pytest.fixture
    def unreachable_driver(self) -> Driver:
        return made(self.tikv_driver, "127.0.0.1:1", len(self.fields), tikv_timeout=0.5)

    @pytest.fixture
    def neighbours(self, table: str) -> Sequence[str]:
        return [f"{table}0", f"{table}z", table[:-1], f"{table};", f"{table}/", f"{table}\x00", f"{table}\uffff"]


@pytest.mark.real
class TestTikvClient(TikvContract):
    tikv_driver = "tikv-client"


@pytest.mark.long
class TestTikvClientOnFourConnections(TikvContract):
    tikv_driver = "tikv-client"
    connections = 4


@pytest.mark.real
class TestNative(TikvContract):
    """Its single calls. The engine has other tests."""

    tikv_driver = "native"


@pytest.mark.real
class TestTikvPython(TikvContract):
    tikv_driver = "python"


@pytest.mark.long
class TestTikvPythonOnFourConnections(TikvContract):
    tikv_driver = "python"
    connections = 4


@pytest.mark.real(only=True)
class TestNativeOnV2(TikvContract):
    tikv_driver = "native"
    api = "V2"

    @pytest.fixture
    def cluster(self, tikv_clusters):
        with tikv_clusters.shared("raw", api=self.api, split_at=SPLIT_KEYS) as cluster:
            yield cluster


class TestNativeOnV1ttl(TestNativeOnV2):
    api = "V1TTL"


class TestPythonOnV2(TestNativeOnV2):
    tikv_driver = "python"


@pytest.fixture
def table() -> str:
    return f"table{uuid.uuid4().hex}"


@pytest.mark.real
@pytest.mark.parametrize("name", ["tikv-client", "python"])
def test_a_client_used_directly_reads_the_bytes_of_go_ycsb(cluster: MiniCluster, table: str, name: str) -> None:
    with Session(made(name, cluster.pd_address, 2), uvloop.new_event_loop) as session:
        session.insert(table, b"user1", {"field1": b"\xff", "field0": b"ab"})
        session.insert(table, b"user2", {})
    with tikv.RawClient(cluster.endpoints) as client:
        found = dict(client.scan(prefix=f"{table}:".encode()))
    assert found == {
        f"{table}:user1".encode(): b"\x08\x00\x02\x04ab" + b"\x08\x02\x02\x02\xff",
        f"{table}:user2".encode(): b"\x00",
    }


@pytest.mark.parametrize("name", ["tikv-client", "python"])
def test_rows_that_another_tool_wrote_are_read_and_updated(cluster: MiniCluster, table: str, name: str) -> None:
    """The columns have another order, and an unknown column is kept."""
    key = f"{table}:user1".encode()
    with tikv.RawClient(cluster.endpoints) as client:
        client.put(key, b"\x08\x02\x02\x02b" + b"\x08\x0e\x02\x02h" + b"\x08\x00\x02\x02a")
        with Session(made(name, cluster.pd_address, 2), uvloop.new_event_loop) as session:
            row = session.read(table, b"user1").row or {}
            assert list(row.items()) == [("field0", b"a"), ("field1", b"b")]
            assert session.update(table, b"user1", {"field0": b"new"}).outcome is Outcome.OK
        assert client.get(key) == b"\x08\x00\x02\x06new" + b"\x08\x02\x02\x02b" + b"\x08\x0e\x02\x02h"


def test_the_drivers_read_each_others_rows(cluster: MiniCluster, table: str) -> None:
    record = {f"field{number}": bytes([number]) * 100 for number in range(10)}

    async def there_and_back() -> None:
        drivers = [made(name, cluster.pd_address, 10) for name in ("tikv-client", "python")]
        for driver in drivers:
            await driver.open()
        for number, (writer, reader) in enumerate([drivers, drivers[::-1]]):
            key = b"user%d" % number
            assert (await writer.insert(table, key, record)).outcome is Outcome.OK
            assert (await reader.read(table, key, None)).row == record
            assert (await reader.update(table, key, {"field9": b""})).outcome is Outcome.OK
            assert (await writer.read(table, key, ["field9"])).row == {"field9": b""}
            assert (await writer.delete(table, key)).outcome is Outcome.OK
            assert (await reader.read(table, key, None)).outcome is Outcome.NOT_FOUND
        for driver in drivers:
            await driver.close()

    asyncio.run(there_and_back())
