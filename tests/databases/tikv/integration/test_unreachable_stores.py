"""PD responds, but its stores cannot be reached, as behind a forwarded port."""

import socket

import pytest
from click.testing import CliRunner
from processes import reserved_port
from rust_client import need_rust_client
from scripted_cluster import ScriptedCluster, _unary, run

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.databases.tikv import driver as tikv_driver
from ycsbpy.databases.tikv import python_driver
from ycsbpy.databases.tikv.client import store_probes
from ycsbpy.drivers.registry import driver_class
from ycsbpy.errors import ClusterError
from ycsbpy.minicluster import MiniCluster
from ycsbpy.proto import metapb_pb2 as metapb
from ycsbpy.proto import pdpb_pb2 as pdpb


class Cluster(ScriptedCluster):
    """Three stores, which PD also lists."""

    def __init__(self):
        super().__init__(stores=3)
        self.said = []

    def address(self, store):
        return f"127.0.0.1:{self.relays[store].port}"

    def pd_streams(self, member):
        async def stores(_):
            listed = [metapb.Store(id=store, address=self.address(store)) for store in self.relays]
            return pdpb.GetAllStoresResponse(header=self._header(), stores=listed)

        return {"GetAllStores": _unary(stores, pdpb.GetAllStoresRequest, pdpb.GetAllStoresResponse)}

    async def cut_off(self, stores, how):
        for store in stores:
            if how == "refuses":
                await self.relays[store].stop()
            elif how == "hangs up":
                self.relays[store].to = self._ports.enter_context(reserved_port())
            else:
                self.relays[store].to = self._ports.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[
                    1
                ]

    async def open_driver(self, name):
        driver = driver_class(name).from_config(ycsbpy.make_config({"tikv.pd": self.pd}))
        driver.reports_waits_to(self.elect_store_3)
        try:
            await driver.open()
        finally:
            await driver.close()

    def elect_store_3(self, line):
        self.said.append(line)
        self.move_leader(0, 3)


@pytest.fixture(autouse=True)
def short_waits(monkeypatch):
    monkeypatch.setattr(tikv_driver, "OPEN_SECONDS", 600.0)  # so that the survey must end the wait
    monkeypatch.setattr(tikv_driver, "RETRY_SECONDS", 0.0)
    monkeypatch.setattr(python_driver, "_PROBE_READ_TIMEOUT_S", 0.3)


@pytest.fixture
def impatient_survey(monkeypatch):
    monkeypatch.setattr(store_probes, "_RESPONSE_TIMEOUT_S", 0.2)


@pytest.mark.parametrize("how", ["refuses", "hangs up", "is silent"])
@pytest.mark.parametrize("name", ["native", "python", "tikv-client"])
@pytest.mark.usefixtures("impatient_survey")
def test_the_advertised_addresses_are_named_without_a_wait_for_an_election(name, how):
    if name == "tikv-client":
        need_rust_client()

    async def test():
        async with Cluster() as cluster:
            await cluster.cut_off([1, 2, 3], how)
            with pytest.raises(ClusterError, match=f"^PD at {cluster.pd} responds, but no TiKV store") as caught:
                await cluster.open_driver(name)
            assert f"({', '.join(map(cluster.address, [1, 2, 3]))})" in str(caught.value)
            assert not cluster.said

    run(test())


def test_two_of_three_stores_are_named_because_they_prevent_an_election():
    async def test():
        async with Cluster() as cluster:
            await cluster.cut_off([1, 2], "hangs up")
            with pytest.raises(ClusterError, match="2 of 3 stores") as caught:
                await cluster.open_driver("python")
            assert f"({cluster.address(1)}, {cluster.address(2)})" in str(caught.value)
            assert not cluster.said

    run(test())


@pytest.mark.parametrize("how", ["refuses", "is silent"])
def test_one_of_three_stores_is_replaced_by_an_election(how):
    async def test():
        async with Cluster() as cluster:
            await cluster.cut_off([1], how)
            await cluster.open_driver("python")
            assert len(cluster.said) == 1

    run(test())


@pytest.mark.usefixtures("impatient_survey")
def test_commands_and_python_name_the_address():
    with MiniCluster(stores=1) as cluster:
        pd, [store] = cluster.pd_address, cluster.stores
        cluster.kill_store(0)
        for line in ("load -P workloada", "run -P workloada", "verify data", "drop --yes", "doctor"):
            result = CliRunner().invoke(app, [*line.split(), "--pd", pd])
            assert (result.exit_code, f"({store.address})" in result.output) == (4, True), result.output
        with pytest.raises(ClusterError, match=store.address):
            ycsbpy.run("workloada", pd=pd)
