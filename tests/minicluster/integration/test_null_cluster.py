"""The null cluster, which stores nothing: all known clients can use it, and its counts are correct."""

from __future__ import annotations

import signal
import subprocess
import sys
from typing import TYPE_CHECKING, Any

import grpc
import pytest
from processes import port_is_open, until
from rust_client import need_rust_client

import ycsbpy
from ycsbpy._native.workload import encode_row
from ycsbpy.config import make_config
from ycsbpy.config.settings import TikvSettings
from ycsbpy.databases.tikv.client.pd_client import PdClient
from ycsbpy.databases.tikv.client.pd_directory import PdDirectory
from ycsbpy.jobs import execute
from ycsbpy.minicluster import NullCluster
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb
from ycsbpy.proto import tikvpb_pb2 as tikvpb

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from ycsbpy.config import Config
    from ycsbpy.databases.tikv.client.pd_directory import RegionRoute

ROW = encode_row({"field0": b"nnnn", "field1": b"nnnn"}, {"field0": 0, "field1": 1})


@pytest.fixture(scope="module")
def cluster() -> Iterator[NullCluster]:
    with NullCluster(stores=3, fieldcount=2, fieldlength=4) as started:
        yield started


@pytest.fixture(scope="module")
def store(cluster: NullCluster) -> Iterator[grpc.Channel]:
    """A connection to the store of the first Region."""
    address = next(iter(regions(cluster)[0].addresses.values()))
    with grpc.insecure_channel(address, [("grpc.enable_http_proxy", 0)]) as channel:
        yield channel


def regions(cluster: NullCluster) -> list[RegionRoute]:
    """Return all Regions in order."""
    directory = PdDirectory(TikvSettings.from_config(make_config({"tikv.pd": cluster.endpoint})))
    try:
        found: list[RegionRoute] = []
        while not found or found[-1].end:
            region = directory.region(found[-1].end if found else b"")
            assert region is not None
            found.append(region)
        return found
    finally:
        directory.close()


def call(channel: grpc.Channel, method: str, request: Any, answer: Any) -> Any:
    serialize, parse = (lambda message: message.SerializeToString()), answer.FromString
    return channel.unary_unary(f"/tikvpb.Tikv/{method}", serialize, parse)(request, timeout=20)


def test_the_keys_are_cut_evenly(cluster: NullCluster) -> None:
    found = regions(cluster)
    assert [region.start for region in found] == [b"", b"usertable:user4000000", b"usertable:user7000000"]
    assert [region.end for region in found] == [b"usertable:user4000000", b"usertable:user7000000", b""]
    assert len({address for region in found for address in region.addresses.values()}) == 3


def test_single_calls(store: grpc.Channel) -> None:
    found = call(store, "RawGet", kvrpcpb.RawGetRequest(key=b"k"), kvrpcpb.RawGetResponse)
    assert (found.value, found.not_found, found.error) == (ROW, False, "")
    assert call(store, "RawPut", kvrpcpb.RawPutRequest(key=b"k", value=b"v"), kvrpcpb.RawPutResponse).error == ""
    assert call(store, "RawDelete", kvrpcpb.RawDeleteRequest(key=b"k"), kvrpcpb.RawDeleteResponse).error == ""
    scanned = call(store, "RawScan", kvrpcpb.RawScanRequest(start_key=b"k", limit=7), kvrpcpb.RawScanResponse)
    assert [pair.value for pair in scanned.kvs] == [ROW] * 7
    several = kvrpcpb.RawBatchGetRequest(keys=[b"a", b"b"])
    assert [p.value for p in call(store, "RawBatchGet", several, kvrpcpb.RawBatchGetResponse).pairs] == [ROW] * 2


def test_unsupported_methods_are_named(store: grpc.Channel) -> None:
    with pytest.raises(grpc.RpcError) as raised:
        call(store, "KvCleanup", kvrpcpb.CleanupRequest(key=b"k"), kvrpcpb.CleanupResponse)
    assert raised.value.code() is grpc.StatusCode.UNIMPLEMENTED


def test_batches_are_answered_by_number_and_the_stream_is_ended(store: grpc.Channel) -> None:
    def batch(*numbers: int) -> bytes:
        request = tikvpb.BatchCommandsRequest(request_ids=numbers)
        for number in numbers:
            if number % 2:
                request.requests.add().raw_get.key = b"k"
            else:
                request.requests.add().raw_put.key = b"k"
        return request.SerializeToString()

    stream: Any = store.stream_stream("/tikvpb.Tikv/BatchCommands")
    answers = [
        tikvpb.BatchCommandsResponse.FromString(data)
        for data in stream(iter([batch(1, 2, 3), batch(70_000, 5)]), timeout=20)
    ]
    assert [list(answer.request_ids) for answer in answers] == [[1, 2, 3], [70_000, 5]]
    assert [one.WhichOneof("cmd") for one in answers[0].responses] == ["raw_get", "raw_put", "raw_get"]
    assert answers[1].responses[1].raw_get.value == ROW


def test_an_invalid_message_ends_the_stream(store: grpc.Channel) -> None:
    stream: Any = store.stream_stream("/tikvpb.Tikv/BatchCommands")
    with pytest.raises(grpc.RpcError) as raised:
        list(stream(iter([b"\xff\xff"]), timeout=20))
    assert raised.value.code() is not grpc.StatusCode.DEADLINE_EXCEEDED


@pytest.mark.parametrize("driver", ["native", "tikv-client", "python"])
def test_our_drivers_work_on_it_and_it_counts(cluster: NullCluster, driver: str) -> None:
    if driver == "tikv-client":
        need_rust_client()
    before = cluster.counts()
    properties: dict[str, Any] = {"tikv.pd": cluster.endpoint, "tikv.driver": driver, "threadcount": 8}
    properties |= {"fieldcount": 2, "fieldlength": 4, "recordcount": 300}
    assert ycsbpy.load("workloada", properties=properties).accounting.ok == 300
    assert ycsbpy.run("workloade", properties=properties, operationcount=300, maxscanlength=10).accounting.ok == 300
    after = cluster.counts()
    assert after["commands"] - before["commands"] >= 600
    assert after["bytes_in"] > before["bytes_in"]
    assert after["bytes_out"] > before["bytes_out"]
    assert (after["batches"] > before["batches"]) == (driver == "native")


@pytest.mark.parametrize("driver", ["native", "python"])
def test_it_takes_transactions_with_one_store(driver: str) -> None:
    """With several, its Regions are split at raw keys."""
    with NullCluster(fieldcount=2, fieldlength=4) as cluster:
        properties = {"tikv.pd": cluster.endpoint, "tikv.driver": driver, "tikv.type": "txn", "fieldcount": 2}
        summary = ycsbpy.run("workloada", properties={**properties, "recordcount": 100, "operationcount": 300})
    assert summary.accounting.ok == 300


def test_a_run_says_how_busy_its_client_was(cluster: NullCluster) -> None:
    properties: dict[str, Any] = {"tikv.pd": cluster.endpoint, "tikv.driver": "native", "native.threads": 1}
    properties |= {"fieldcount": 2, "fieldlength": 4}
    slow = ycsbpy.run("workloadc", properties=properties, operationcount=30, threadcount=1, target=100)
    assert slow.client_load is not None
    assert slow.client_load.threads == 1
    assert 0 < slow.client_load.cpu < 0.9  # 3 ms of work at the most in 0.3 s
    fast = ycsbpy.run("workloadc", properties=properties, operationcount=100_000, threadcount=256)
    assert fast.client_load is not None
    assert fast.client_load.cpu > slow.client_load.cpu


def test_no_latency_is_shorter_than_what_the_store_says_it_took(monkeypatch: pytest.MonkeyPatch) -> None:
    """The client's latency includes the time in the store. So the n-th shortest latency is never shorter than the n-th
    shortest time in the store (within one bucket of the histogram)."""
    with NullCluster(fieldcount=2, fieldlength=4, delay_us=2_000, mean_us=500, rare_every=20, rare_us=5_000) as delayed:
        properties: dict[str, Any] = {"tikv.pd": delayed.endpoint, "tikv.driver": "native"}
        properties |= {"fieldcount": 2, "fieldlength": 4}
        assert delayed.times()["count"] == 0
        run_phases = execute.run_phases

        def without_earlier_calls(*arguments, **keywords):
            delayed.times()  # those of the guard, and for the table's description
            return run_phases(*arguments, **keywords)

        monkeypatch.setattr(execute, "run_phases", without_earlier_calls)
        summary = ycsbpy.run("workloadc", properties=properties, operationcount=2_000, threadcount=32)
        took = delayed.times()
        assert delayed.times()["count"] == 0
    assert took["count"] == summary.accounting.ok == 2_000
    assert took["min_ns"] >= 2_000_000
    assert took["p99_ns"] > took["p50_ns"] > took["min_ns"]
    service = summary.series["READ"].service
    for shorter, longer in (
        (took["min_ns"], service.min_ns),
        (took["p50_ns"], service.value_at_percentile(50)),
        (took["p99_ns"], service.value_at_percentile(99)),
        (took["max_ns"], service.max_ns),
    ):
        assert longer >= shorter * 0.998


def test_workers_limit_the_rate() -> None:
    """Two workers that need 5 ms for each of 30 commands take at least 75 ms, for any number of clients."""
    with NullCluster(fieldcount=2, fieldlength=4, delay_us=5_000, workers=2) as busy:
        properties: dict[str, Any] = {"tikv.pd": busy.endpoint, "tikv.driver": "native"}
        properties |= {"fieldcount": 2, "fieldlength": 4}
        summary = ycsbpy.run("workloadc", properties=properties, operationcount=30, threadcount=30)
    assert summary.accounting.ok == 30
    assert summary.elapsed_ns >= 75_000_000


def test_it_ends_with_its_owner() -> None:
    code = (
        "import os, sys\nfrom ycsbpy.minicluster import NullCluster\n"
        "cluster = NullCluster().__enter__()\nprint(cluster.endpoint, flush=True)\nos._exit(0)\n"
    )
    done = subprocess.run([sys.executable, "-c", code], stdout=subprocess.PIPE, text=True, check=True, timeout=60)
    assert until(lambda: not port_is_open(done.stdout.strip()))


def test_a_process_that_hangs_is_killed_at_the_end(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ycsbpy.minicluster.null_cluster._STOP_S", 0.01)
    with NullCluster() as cluster:
        process = cluster._process
        assert process is not None
        process.send_signal(signal.SIGSTOP)
    assert process.returncode == -signal.SIGKILL
    assert process.stdout is not None
    assert process.stdout.closed


def test_it_starts_in_a_folder_that_has_a_package_of_the_same_name(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A checkout is such a folder, and its native modules may not be built."""
    (tmp_path / "ycsbpy").mkdir()
    (tmp_path / "ycsbpy" / "__init__.py").write_text("raise ImportError('the folder, not the installed package')")
    monkeypatch.chdir(tmp_path)
    with NullCluster() as cluster:
        assert cluster.counts()["commands"] == 0


def test_a_load_reads_the_settings_of_tikv_once_and_has_one_client_of_pd(
    cluster: NullCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    calls = []
    from_config, new_client = TikvSettings.from_config, PdClient.__init__

    def read(config: Config) -> TikvSettings:
        calls.append("settings")
        return from_config(config)

    def created(client: PdClient, settings: TikvSettings) -> None:
        calls.append("client")
        new_client(client, settings)

    monkeypatch.setattr(TikvSettings, "from_config", read)
    monkeypatch.setattr(PdClient, "__init__", created)
    ycsbpy.load(recordcount=100, properties={"tikv.pd": cluster.endpoint}, force=True)  # it makes up records
    assert calls == ["settings", "client"]
