"""Time to live, column families, API versions and batches on a cluster: what other clients see, and what is refused."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any

import pytest
import tikv
from click.testing import CliRunner
from rust_client import need_rust_client

from ycsbpy.cli.app import app
from ycsbpy.config import make_config
from ycsbpy.databases.tikv.driver import TikvDriver
from ycsbpy.drivers.registry import driver_class
from ycsbpy.errors import NotSupportedError
from ycsbpy.ops import Operation, OpKind, Outcome

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterator

    from ycsbpy.minicluster import MiniCluster

ROW = {"field0": b"a", "field1": b"b"}
TABLE = "options"
DRIVERS = ("native", "tikv-client", "python")


@pytest.fixture(scope="module")
def cluster(tikv_clusters) -> Iterator[MiniCluster]:
    with tikv_clusters.shared("raw", api="V1TTL", split_at=[b"options:k3", b"options:k6"]) as running:
        yield running


def made(name: str, cluster: MiniCluster, **properties: Any) -> TikvDriver:
    if name == "tikv-client":
        need_rust_client()
    given = {key.replace("_", "."): value for key, value in properties.items()}
    driver = driver_class(name).from_config(make_config({"tikv.pd": cluster.pd_address, "fieldcount": 2, **given}))
    assert isinstance(driver, TikvDriver)
    return driver


def using(driver: TikvDriver, work: Callable[[TikvDriver], Awaitable[None]]) -> None:
    async def all_of_it() -> None:
        await driver.open()
        try:
            await work(driver)
        finally:
            await driver.close()

    asyncio.run(all_of_it())


def rows(*keys: str) -> list[Operation]:
    return [Operation(0, OpKind.INSERT, key.encode(), values=ROW) for key in keys]


def seconds_left(cluster: MiniCluster, *keys: str) -> list[int | None]:
    with tikv.RawClient(cluster.endpoints) as client:
        return [client.ttl(f"{TABLE}:{key}".encode()) for key in keys]


@pytest.mark.real
def test_all_that_is_written_has_its_time_to_live(cluster: MiniCluster) -> None:
    async def work(driver: TikvDriver) -> None:
        assert (await driver.insert(TABLE, b"ttl1", ROW)).outcome is Outcome.OK
        assert {one.outcome for one in await driver.batch_insert(TABLE, rows("ttl2", "ttl3"))} == {Outcome.OK}
        assert (await driver.update(TABLE, b"ttl3", {"field0": b"new"})).outcome is Outcome.OK

    using(made("python", cluster, tikv_ttl=600), work)
    assert all(one is not None and 0 < one <= 600 for one in seconds_left(cluster, "ttl1", "ttl2", "ttl3"))


@pytest.mark.real
def test_without_one_nothing_disappears(cluster: MiniCluster) -> None:
    async def work(driver: TikvDriver) -> None:
        assert (await driver.insert(TABLE, b"ever", ROW)).outcome is Outcome.OK

    using(made("python", cluster), work)
    assert seconds_left(cluster, "ever") == [None]


@pytest.mark.real
def test_a_cluster_without_time_to_live_refuses_it_for_what_it_is(tikv_clusters) -> None:
    async def work(driver: TikvDriver) -> None:
        alone = await driver.insert(TABLE, b"k", ROW)
        [first, second] = await driver.batch_insert(TABLE, rows("k1", "k9"))
        assert (alone.outcome, alone.error) == (Outcome.FAILED, "ttl_not_enabled")
        assert first == second
        assert (first.outcome, first.error) == (Outcome.FAILED, "ttl_not_enabled")

    with tikv_clusters.shared("raw", ttl=False) as cluster:
        using(made("python", cluster, tikv_ttl=60), work)


@pytest.mark.parametrize("name", ["tikv-client", "python"])
def test_a_column_family_is_apart_from_the_default_one(cluster: MiniCluster, name: str) -> None:
    async def work(driver: TikvDriver) -> None:
        assert (await driver.insert(TABLE, b"cf1", ROW)).outcome is Outcome.OK
        assert {one.outcome for one in await driver.batch_insert(TABLE, rows("cf2", "cf7"))} == {Outcome.OK}
        assert (await driver.update(TABLE, b"cf1", {"field0": b"new"})).outcome is Outcome.OK
        assert (await driver.read(TABLE, b"cf1", None)).row == {**ROW, "field0": b"new"}
        found = await driver.batch_read(TABLE, rows("cf2", "cf7", "cf8"))
        assert [one.outcome for one in found] == [Outcome.OK, Outcome.OK, Outcome.NOT_FOUND]
        assert len((await driver.scan(TABLE, b"cf", 5, None)).rows or ()) == 3
        assert [one.outcome for one in await driver.batch_delete(TABLE, rows("cf2"))] == [Outcome.OK]
        assert (await driver.delete(TABLE, b"cf1")).outcome is Outcome.OK
        assert (await driver.read(TABLE, b"cf2", None)).outcome is Outcome.NOT_FOUND

    using(made(name, cluster, tikv_cf="lock"), work)
    with tikv.RawClient(cluster.endpoints) as client:
        assert client.get(b"options:cf7") is None


@pytest.mark.parametrize("name", DRIVERS)
def test_a_cluster_of_v1ttl_is_spoken_to_as_one_of_v1(cluster: MiniCluster, name: str) -> None:
    async def work(driver: TikvDriver) -> None:
        assert (await driver.insert(TABLE, b"v1ttl", ROW)).outcome is Outcome.OK
        assert (await driver.read(TABLE, b"v1ttl", None)).row == ROW

    using(made(name, cluster, tikv_apiversion="V1TTL"), work)


@pytest.mark.parametrize(
    ("name", "properties", "line"),
    [
        ("tikv-client", {"tikv_ttl": 5}, "tikv.ttl: tikv-client has no time to live; write tikv.driver=python"),
        ("tikv-client", {"tikv_apiversion": "V2"},
         "tikv.apiversion: tikv-client supports only V1 and V1TTL; write tikv.driver=python"),
    ],
)  # fmt: skip
def test_what_a_driver_cannot_do_is_refused(
    cluster: MiniCluster, name: str, properties: dict[str, Any], line: str
) -> None:
    with pytest.raises(NotSupportedError) as caught:
        made(name, cluster, **properties)
    assert str(caught.value) == line


@pytest.mark.real
@pytest.mark.parametrize("name", DRIVERS)
def test_a_load_in_batches_is_complete(cluster: MiniCluster, name: str) -> None:
    """The batches contain several Regions, and the last one is smaller. Another client counts the rows."""
    if name == "tikv-client":
        need_rust_client()
    table = f"batches-{name}"
    arguments = ["-p", f"tikv.pd={cluster.pd_address}", "-p", f"tikv.driver={name}", "--table", table]
    arguments += ["-p", "recordcount=100", "-p", "batch.size=7", "--threads", "4", "-p", "dataintegrity=true"]
    loaded = CliRunner().invoke(app, ["load", "-P", "workloada", *arguments])
    assert loaded.exit_code == 0, loaded.output
    assert "Operations: 15 in " in loaded.stderr
    assert "BATCH_INSERT - Takes(s): " in loaded.stdout
    with tikv.RawClient(cluster.endpoints) as client:
        assert sum(1 for _ in client.scan(prefix=f"{table}:".encode())) == 100
    ran = CliRunner().invoke(app, ["run", "-P", "workloadb", *arguments, "-p", "operationcount=500"])
    assert ran.exit_code == 0, ran.output
    assert "Operations: 72 in " in ran.stderr
    assert "by 4 clients, each a batch of up to 7 records, all successful" in ran.stderr
