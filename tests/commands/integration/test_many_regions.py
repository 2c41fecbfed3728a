"""Pre-splitting, verifying and dropping a table whose Regions fill several of PD's pages."""

import asyncio
from collections import Counter

import pytest

import ycsbpy
from ycsbpy.cluster import verify_replication
from ycsbpy.databases.tikv.client import pd_directory
from ycsbpy.databases.tikv.client.pd_client import PdClient
from ycsbpy.databases.tikv.observe import leader_reads, snapshot
from ycsbpy.databases.tikv.observe.pd_http import PdHttp
from ycsbpy.databases.tikv.tables import deletion
from ycsbpy.errors import ClusterError
from ycsbpy.proto.memcomparable import memcomparable

pytestmark = pytest.mark.real

BOUNDARIES = [b"a %41+&\0\x80", *(b"usertable:user%d" % number for number in range(1, 9))]


@pytest.fixture(scope="module")
def pd(tikv_clusters):
    with tikv_clusters.own(stores=3, split_keys=list(map(memcomparable, BOUNDARIES))) as cluster:
        yield cluster.pd_address


@pytest.fixture
def table(pd, monkeypatch):
    monkeypatch.setattr(pd_directory, "_REGIONS_PER_PAGE", 4)
    properties = {"tikv.pd": pd, "tikv.type": "txn", "recordcount": 90, "fieldcount": 1, "threadcount": 8}
    yield properties
    monkeypatch.undo()
    ycsbpy.drop(properties=properties)


def before_each_range(monkeypatch, hook):
    """Await ``hook`` with the number of each range of the table, before that range is deleted."""
    delete_range, starts = deletion.KeyDeleter._delete_range, []

    async def hooked(keys, start, end):
        if start.startswith(b"usertable:user"):
            starts.append(start)
            await hook(len(starts))
        await delete_range(keys, start, end)

    monkeypatch.setattr(deletion.KeyDeleter, "_delete_range", hooked)


def test_pages_continue_at_binary_keys(pd, monkeypatch):
    monkeypatch.setattr(snapshot, "REGIONS_PER_PAGE", 1)
    monkeypatch.setattr(snapshot, "REGION_LIST_COMPRESSION_THRESHOLD", 1)
    monkeypatch.setattr(leader_reads, "MAX_REGIONS_PROBED_AT_ONCE", 4)
    result, http = verify_replication([pd], timeout_s=60), PdHttp([pd])
    starts = sorted(region.start for region in snapshot.regions_of(http.get("/regions")))
    assert result.good, result.why
    assert [region.start for region in result.snapshot.regions] == starts
    assert result.verdict.reads.read == len(starts)
    assert [
        region.start for region in snapshot.fetch_topology_of_key_range(http, starts[1], starts[4]).regions
    ] == starts[1:4]


def test_regions_are_dropped_at_the_same_time(table, monkeypatch):
    has_company = asyncio.Event()

    async def wait_for_others(number):
        if number == 5:
            has_company.set()
        if number > 1:
            await asyncio.wait_for(has_company.wait(), 60)

    ycsbpy.load(properties=table)
    before_each_range(monkeypatch, wait_for_others)
    assert ycsbpy.drop(properties=table).deleted == 90
    assert has_company.is_set()
    assert ycsbpy.drop(properties=table, all_keys=True).deleted == 0


@pytest.mark.parametrize(("failing", "verdict"), [(1, "stays as it was"), (3, "not dropped yet")])
def test_a_failed_drop_says_whether_the_table_is_whole(table, monkeypatch, failing, verdict):
    async def refuse(number):
        if number == failing:
            raise ClusterError("refused")

    ycsbpy.load(properties=table)
    before_each_range(monkeypatch, refuse)
    with pytest.raises(ClusterError, match=verdict):
        ycsbpy.drop(properties=table)
    assert ycsbpy.drop(properties=table).deleted in ([90] if failing == 1 else range(1, 90))


@pytest.mark.long
def test_a_pre_split_does_not_look_up_each_region(pd, table, monkeypatch):
    call, methods = PdClient.call, Counter()

    def counted(client, calls, method, *arguments, **more):
        methods[method] += 1
        return call(client, calls, method, *arguments, **more)

    before, table["table"] = PdHttp([pd]).get("/regions/count")["count"], "wide"
    monkeypatch.setattr(PdClient, "call", counted)
    ycsbpy.load(properties=table, presplit=30)
    assert PdHttp([pd]).get("/regions/count")["count"] == before + 29
    assert methods["GetRegion"] < 30
