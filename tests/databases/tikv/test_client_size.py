"""The native engine's threads and connections fit the clients, the client's cores and the stores."""

import itertools
import json

import pytest
from status_ports import status_ports

from ycsbpy import make_config
from ycsbpy.comparison.caveats import unequal_clients_warning
from ycsbpy.comparison.run import ClientSize
from ycsbpy.config import TikvSettings
from ycsbpy.databases.tikv.native.client_size import StoreSize, choose_connections, choose_threads
from ycsbpy.databases.tikv.native.store_size import fetch_store_size

GRPC_THREADS_BY_CORES = {2: 5, 8: 5, 32: 14}
"""TiKV's defaults since 8.5.4."""
CLIENTS = (16, 32, 64, 256, 1024, 4096)
EXPECTED = {  # a store's cores and the client's: the threads and the connections for each number of clients
    (2, 2): "1/1 1/1 1/1 2/2 2/2 2/2",
    (2, 16): "1/1 1/1 1/1 4/4 4/4 4/4",
    (2, 64): "1/1 1/1 1/1 4/4 4/4 4/4",
    (8, 2): "1/1 1/2 1/4 2/5 2/5 2/5",
    (8, 16): "1/1 1/2 1/4 4/5 16/16 16/16",
    (8, 64): "1/1 1/2 1/4 4/5 16/16 16/16",
    (32, 2): "1/1 1/2 1/4 2/14 2/14 2/14",
    (32, 16): "1/1 1/2 1/4 4/14 16/16 16/16",
    (32, 64): "1/1 1/2 1/4 4/14 16/16 64/64",
}


def size_of(stores, config, metrics):
    with status_ports({"/config": config, "/metrics": metrics}, stores) as address:
        return fetch_store_size(TikvSettings.from_config(make_config({"tikv.pd": address})))


def config_with(threads):
    return json.dumps({"server": {"grpc-concurrency": threads}}).encode()


def metrics_with(cores):
    return f"# TYPE tikv_server_cpu_cores_quota gauge\ntikv_server_cpu_cores_quota {cores}\n".encode()


def chosen(clients, cores, store, workers=1):
    threads = choose_threads(clients, cores, store, workers)
    return threads, max(threads, choose_connections(clients, store, workers))


@pytest.mark.parametrize("stores", [3, 30])
@pytest.mark.parametrize("store_cores", GRPC_THREADS_BY_CORES)
def test_the_table_of_remote_clusters(stores, store_cores):
    grpc_threads = GRPC_THREADS_BY_CORES[store_cores]
    store = size_of(stores, lambda: config_with(grpc_threads), lambda: metrics_with(store_cores))
    assert store == (grpc_threads, store_cores, True, False)
    for cores in (2, 16, 64):
        row = [chosen(clients, cores, store._replace(is_local=False)) for clients in CLIENTS]
        assert " ".join(f"{threads}/{connections}" for threads, connections in row) == EXPECTED[store_cores, cores]


@pytest.mark.parametrize(("cores", "threads"), [(1, 1), (2, 1), (16, 8), (64, 16)])
def test_local_stores_keep_half_the_cores(cores, threads):
    assert choose_threads(1024, cores, StoreSize(5, max(cores, 2), is_local=True)) == threads


@pytest.mark.parametrize("workers", [1, 2, 3, 8])
def test_workers_together_reach_each_grpc_thread_and_few_more(workers):
    _, connections = chosen(512 // workers, 2, StoreSize(14, 32), workers)
    assert 14 <= workers * connections < 14 + workers


def test_a_store_that_does_not_respond_changes_nothing():
    answers = itertools.chain([None], itertools.repeat(config_with(14)))
    assert size_of(3, lambda: next(answers), lambda: metrics_with(32))[:2] == (14, 32)


@pytest.mark.parametrize("cores", [(2, 32, 32), (32, 32, 2)])
def test_cores_decide_between_stores_with_equal_threads(cores):
    answers = iter(cores)
    assert size_of(3, lambda: config_with(5), lambda: metrics_with(next(answers))) == StoreSize(5, 32, is_local=True)


@pytest.mark.parametrize(
    ("config", "cores", "is_assumed"),
    [(None, 2, True), (config_with(5), 0, True), pytest.param(b'{"raftstore-proxy": 1}', 2, False, id="TiFlash")],
)
def test_the_size_is_assumed_if_a_store_may_be_larger(config, cores, is_assumed):
    configs = iter([config, config_with(5)])
    metrics = iter([metrics_with(cores), metrics_with(2)])
    assert size_of(2, lambda: next(configs), lambda: next(metrics)).is_assumed == is_assumed


def test_the_largest_store_decides():
    answers = iter([config_with(5), config_with(14), config_with(5)])
    assert size_of(3, lambda: next(answers), lambda: metrics_with(32)).grpc_threads == 14


@pytest.mark.parametrize("config", [None, b"", b"[]", b"{}", config_with("many"), config_with(0)])
def test_stores_that_do_not_tell_get_the_fallback(config):
    assert size_of(3, lambda: config, lambda: metrics_with(2)) == StoreSize(is_local=True, is_assumed=True)


@pytest.mark.parametrize("metrics", [None, b"", metrics_with(0), metrics_with("NaN")])
def test_without_the_cores_each_grpc_thread_gets_a_connection(metrics):
    assert choose_connections(4096, size_of(3, lambda: config_with(14), lambda: metrics)) == 14


def test_a_comparison_names_other_connections_for_equally_many_clients():
    assert "1 and 10 connections" in unequal_clients_warning([ClientSize(256, 1, 1, 1), ClientSize(256, 1, 1, 10)])
    assert not unequal_clients_warning([ClientSize(256, 1, 1, 0), ClientSize(256, 1, 1, 10)])  # an earlier release
    assert not unequal_clients_warning([ClientSize(16, 1, 1, 1), ClientSize(256, 1, 1, 10)])
