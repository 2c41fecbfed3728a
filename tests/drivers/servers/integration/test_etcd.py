"""What only the driver for etcd does."""

import pytest
from processes import reserved_port
from serverkit import invoke, session_on
from servers import Etcd

from ycsbpy.ops import Operation, OpKind, Outcome


@pytest.fixture(scope="module")
def etcd():
    Etcd.require()
    with Etcd() as running:
        yield running


def test_updates_of_different_fields_lose_nothing(etcd, table):
    names = [f"field{number}" for number in range(10)]
    with session_on(etcd, table) as session:
        session.insert(table, b"key", dict.fromkeys(names, b"old"))
        session.at_once([(OpKind.UPDATE, table, b"key", {name: b"new"}) for name in names])
        assert session.read(table, b"key").row == dict.fromkeys(names, b"new")


@pytest.mark.parametrize(("count", "size"), [(300, 10), (5, 400_000)])
def test_a_batch_may_be_larger_than_a_transaction(etcd, table, count, size):
    with session_on(etcd, table) as session:
        for write, value in ((session.driver.batch_insert, b"a" * size), (session.driver.batch_update, b"b" * size)):
            rows = [Operation(0, OpKind.INSERT, b"%d" % key, values={"field0": value}) for key in range(count)]
            assert {result.outcome for result in session.finish(write(table, rows))} == {Outcome.OK}
        reads = session.finish(session.driver.batch_read(table, rows))
        assert [read.row for read in reads] == [{"field0": value}] * count


def test_a_member_that_is_down_gets_no_calls(etcd, table):
    with reserved_port() as port:
        invoke(etcd, "load", table=table, recordcount=20, **{"etcd.endpoints": f"127.0.0.1:{port},{etcd.url}"})


def test_drop_keeps_the_keys_of_others(etcd, table):
    invoke(etcd, "load --ignore-manifest", table=table, recordcount=5)
    etcd.cli("put", f"{table}:user1", '{"name":"QWRh"}')
    assert "5 keys\nkept 1 key" in invoke(etcd, "drop --yes", table=table).stdout
    assert etcd.cli("get", "--prefix", "--keys-only", table) == f"{table}:user1"


def test_nothing_is_loaded_into_a_pd(etcd, table):
    etcd.cli("put", "/pd/cluster_id", "1")
    try:
        assert "the PD of a TiKV cluster" in invoke(etcd, "load", 2, table=table, recordcount=5).stderr
        assert etcd.cli("get", "--prefix", table) + etcd.cli("get", "--prefix", f"ycsbpy.tables:{table}") == ""
        invoke(etcd, "load --force", table=table, recordcount=5)
    finally:
        etcd.cli("del", "/pd/cluster_id")
