"""What only the driver for etcd does."""

import pytest
from etcd_members import kv_calls, proposals
from processes import reserved_port
from serverkit import invoke, session_on
from servers import PASSWORD, Etcd

from ycsbpy.databases.etcd.members import Channel
from ycsbpy.ops import Operation, OpKind, Outcome
from ycsbpy.proto.etcdpb_pb2 import DeleteRangeRequest, PutRequest, TxnRequest


@pytest.fixture(scope="module")
def etcd():
    with Etcd() as running:
        yield running


@pytest.fixture(scope="module")
def with_users():
    with Etcd() as running:
        running.demand_passwords()
        yield running


def new_user(etcd, name, rights):
    """Return the properties of a new user. ``rights`` has ``read`` or ``readwrite`` for prefixes of keys."""
    etcd.cli("role", "add", name)
    for prefix, right in rights.items():
        etcd.cli("role", "grant-permission", name, "--prefix", right, prefix)
    etcd.cli("user", "add", name, "--new-user-password", PASSWORD)
    etcd.cli("user", "grant-role", name, name)
    return {"etcd.username": name, "etcd.password": PASSWORD}


def words(text):
    return " ".join(text.split())


@pytest.mark.parametrize("engine", ["native", "python"])
@pytest.mark.parametrize(("blind", "calls_each"), [("false", 2), ("true", 1)])
def test_an_update_is_one_proposal_also_on_a_contended_record(etcd, table, engine, blind, calls_each):
    invoke(etcd, "load", table=table, recordcount=2)
    updates = {"readproportion": 0, "updateproportion": 1, "blindupdates": blind, "operationcount": 200}
    proposals_before, calls_before = proposals(etcd), kv_calls(etcd)
    result = invoke(etcd, "run --threads 32 --ignore-manifest", table=table, recordcount=2, engine=engine, **updates)
    assert 200 <= proposals(etcd) - proposals_before <= 202  # the command also checks its rights
    assert 0 <= kv_calls(etcd) - calls_before - 200 * calls_each < 20
    assert ("blindupdates=true makes it one call" in words(result.output)) == (blind == "false")


@pytest.mark.parametrize("in_batch", [False, True])
def test_a_record_that_is_deleted_during_its_update_stays_deleted(etcd, table, monkeypatch, in_batch):
    call = Channel.call

    async def deletes_first(channel, request):
        if isinstance(request, PutRequest) or (isinstance(request, TxnRequest) and "put" in str(request)):
            await call(channel, DeleteRangeRequest(key=f"{table}:a".encode()))
        return await call(channel, request)

    with session_on(etcd, table) as session:
        rows = [Operation(0, OpKind.UPDATE, key, values={"field0": b"new"}) for key in (b"a", b"b")]
        for row in rows:
            session.insert(table, row.key, {"field0": b"old"})
        monkeypatch.setattr(Channel, "call", deletes_first)
        if in_batch:
            results = session.finish(session.driver.batch_update(table, rows))
        else:
            results = [session.update(table, row.key, row.values) for row in rows]
        assert [result.outcome for result in results] == [Outcome.NOT_FOUND, Outcome.OK]
        assert [session.read(table, row.key).row for row in rows] == [None, {"field0": b"new"}]


def test_a_server_with_users_asks_for_one(with_users, table):
    assert "set etcd.username and etcd.password" in invoke(with_users, "load", 4, table=table, recordcount=1).stderr


def test_a_server_without_users_ignores_the_login(etcd, table):
    invoke(etcd, "load", table=table, recordcount=1, **{"etcd.username": "a", "etcd.password": PASSWORD})


def test_a_token_that_is_no_longer_valid_is_replaced(with_users, table):
    with session_on(with_users, table, **new_user(with_users, table, {table: "readwrite"})) as session:
        with_users.cli("auth", "disable")  # this ends all tokens
        with_users.demand_passwords()
        before = proposals(with_users)
        results = session.at_once([(OpKind.INSERT, table, b"%d" % key, {"field0": b"a"}) for key in range(10)])
        assert {result.outcome for result in results} == {Outcome.OK}
        assert proposals(with_users) - before == 11  # with one login


def test_the_rights_in_the_manual_are_enough(with_users, table):
    prefixes = (f"{table}:", f"ycsbpy.tables:{table}:")
    writer = new_user(with_users, f"{table}-w", dict.fromkeys(prefixes, "readwrite"))
    reader = new_user(with_users, f"{table}-r", dict.fromkeys(prefixes, "read"))
    records = {"table": table, "recordcount": 20, "operationcount": 20}
    invoke(with_users, "load", **records, **writer)
    invoke(with_users, "run -P workloada", **records, **writer)
    invoke(with_users, "run -P workloadc", **records, **reader)
    invoke(with_users, "drop --yes", table=table, **writer)


def test_rights_on_the_table_alone_cost_only_the_notes(with_users, table):
    records = {"table": table, "recordcount": 20, "operationcount": 20}
    user = new_user(with_users, table, {f"{table}:": "readwrite"})
    for command in ("load", "run -P workloada"):
        assert "the table has no manifest" in words(invoke(with_users, command, **records, **user).output)
    assert "20 keys" in invoke(with_users, "drop --yes", table=table, **user).stdout


@pytest.mark.parametrize("command", ["load", "load -p dropdata=true", "run -P workloada", "drop --yes"])
def test_a_user_who_may_only_read_is_refused_and_changes_nothing(with_users, table, command):
    invoke(with_users, "load", table=table, recordcount=5, **{"etcd.username": "root", "etcd.password": PASSWORD})
    user = new_user(with_users, table, {f"{table}:": "read", "ycsbpy.tables:": "readwrite"})
    before = with_users.cli("get", "--prefix", "")
    refusal = invoke(with_users, command, 2, table=table, recordcount=5, operationcount=5, **user).stderr
    assert f"--prefix readwrite {table}:" in refusal
    assert with_users.cli("get", "--prefix", "") == before


@pytest.mark.parametrize(("count", "size"), [(300, 10), (5, 400_000)])
def test_a_batch_may_be_larger_than_a_transaction(etcd, table, count, size):
    with session_on(etcd, table) as session:
        for write, value in ((session.driver.batch_insert, b"a" * size), (session.driver.batch_update, b"b" * size)):
            rows = [Operation(0, OpKind.INSERT, b"%d" % key, values={"field0": value}) for key in range(count)]
            assert {result.outcome for result in session.finish(write(table, rows))} == {Outcome.OK}
        reads = session.finish(session.driver.batch_read(table, rows))
        assert [read.row for read in reads] == [{"field0": value}] * count


def test_a_member_that_is_down_gets_no_calls_and_is_named(etcd, table):
    with reserved_port() as port:
        result = invoke(
            etcd, "load --force", table=table, recordcount=20, **{"etcd.endpoints": f"127.0.0.1:{port},{etcd.url}"}
        )
    assert "Member left out: 1 of 2 in etcd.endpoints" in words(result.output)
    assert f"cannot connect to etcd at 127.0.0.1:{port}" in words(result.output)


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
