"""Several members, and logins that expire, in the native engine and in Python."""

import contextlib
import signal
from concurrent.futures import ThreadPoolExecutor

import pytest
from etcd_members import kv_calls, three_members
from processes import until
from serverkit import invoke, started
from servers import PASSWORD, UP_S, Etcd
from slow_proxy import Proxy

import ycsbpy
from ycsbpy.drivers.leader_reads import force_leader_reads
from ycsbpy.proto.etcdpb_pb2 import RangeRequest
from ycsbpy.report.document import read_document

pytestmark = [pytest.mark.long, pytest.mark.parametrize("engine", ["native", "python"])]


@pytest.fixture(scope="module")
def cluster():
    with three_members() as members:
        yield members


@pytest.fixture
def members(cluster):
    assert until(lambda: all(member.serves() for member in cluster), UP_S)
    return cluster


def on_all(members, table):
    return {"table": table, "recordcount": 50, "etcd.endpoints": ",".join(member.url for member in members)}


def gets_calls(etcd):
    """Far more than a command makes for its checks and notes."""
    before = kv_calls(etcd)
    return until(lambda: kv_calls(etcd) > before + 150, UP_S)


@contextlib.contextmanager
def running(etcd, folder, **properties):
    """Workload A runs during the block. Yields a list, which then gets the summary."""
    summaries, before = [], kv_calls(etcd)
    command = f"run -P workloada --threads 8 --target 400 --duration 5m --json {folder}/report.json"
    with ThreadPoolExecutor() as reader, started(etcd, command, dataintegrity=True, **properties) as run:
        output = reader.submit(run.stdout.read)
        assert until(lambda: output.done() or kv_calls(etcd) > before + 150, UP_S)
        assert not output.done(), output.result()
        yield summaries
        run.send_signal(signal.SIGINT)
        output.result(UP_S)
    summaries.append(read_document(f"{folder}/report.json").phases[-1])


@pytest.mark.parametrize("threads", [1, 2])
@pytest.mark.each_value_once
@pytest.mark.release
def test_members_get_even_load(members, table, engine, threads):
    properties = {**on_all(members, table), "engine": engine, "native.threads": threads}
    invoke(members[0], "load", **properties)
    before = [kv_calls(member) for member in members]
    invoke(members[0], "run -P workloadc --threads 16", **properties, operationcount=900)
    for member, calls in zip(members, before, strict=True):
        assert 295 <= kv_calls(member) - calls <= 320


@pytest.mark.parametrize("fault", ["killed", "frozen"])
@pytest.mark.each_value_once
@pytest.mark.in_ci_with(engine=["native"], fault=["killed"])
def test_a_run_goes_on_without_the_leader_and_names_it(members, table, engine, fault, tmp_path):
    properties = {**on_all(members, table), "engine": engine}
    invoke(members[0], "load", **properties, dataintegrity=True)
    other, _, leader = sorted(members, key=lambda member: member.is_leader())
    impatient = {"etcd.timeout": "1s", "etcd.dial_timeout": "1s"}
    with running(other, tmp_path, **properties, **impatient) as summaries:
        with getattr(leader, fault)():
            assert until(other.serves, UP_S)
            # Three time limits pass until it is left out: a call, a check and a new connection. These calls take eight.
            assert all(gets_calls(other) for _ in range(16))
        if not until(leader.serves, 5):  # a thawed etcd can need minutes for the Raft messages that have piled up
            with leader.killed():
                pass
        assert until(leader.serves, UP_S)
        assert gets_calls(leader)
    (summary,) = summaries
    assert summary.engine == engine
    assert summary.accounting.adds_up
    assert summary.accounting.not_found == summary.integrity_violations == 0
    (left_out,) = (problem for problem in summary.problems if problem.title == "Member left out")
    assert f"etcd at {leader.address}" in left_out.text


def test_our_own_reads_ask_the_leader_whatever_the_workload_does(members, table, engine):
    """etcd's metrics do not tell the kinds of reads apart, so the test looks at the requests."""
    invoke(members[0], "load", table=table, recordcount=1, insertorder="ordered")
    request = RangeRequest(key=f"{table}:user0".encode(), serializable=True).SerializeToString()
    properties = {"table": table, "operationcount": 5, "engine": engine, "etcd.serializable_reads": True}

    def stale_reads():
        with Proxy(members[0].port) as proxy:
            endpoint = {"etcd.endpoints": f"127.0.0.1:{proxy.port}"}
            assert ycsbpy.run("workloadc", database="etcd", properties=properties | endpoint).accounting.ok == 5
        return sum(sent.count(request) for sent in proxy.requests.values())

    assert stale_reads() >= 5
    with force_leader_reads():
        assert stale_reads() == 0


@pytest.mark.release
def test_no_operation_fails_when_its_token_ends(table, engine, tmp_path):
    properties = {
        "table": table,
        "recordcount": 50,
        "engine": engine,
        "etcd.username": "root",
        "etcd.password": PASSWORD,
    }
    with Etcd() as etcd:
        etcd.demand_passwords()
        invoke(etcd, "load", **properties, dataintegrity=True)
        with running(etcd, tmp_path, **properties) as summaries:
            assert etcd.cli("auth", "disable") == "Authentication Disabled"  # this ends all tokens
            etcd.demand_passwords()
            assert gets_calls(etcd)
    assert not summaries[0].errors


@pytest.mark.release
def test_a_write_needs_a_majority_whose_syncs_are_known_only_if_all_members_are_named(members, table, engine):
    told = invoke(members[0], "load", table=table, recordcount=10, engine=engine).output
    assert "acknowledged before or after a sync, on 2 of 3 replicas" in told
    told = invoke(members[0], "load", **on_all(members, table), engine=engine).output
    assert "acknowledged after a sync, on 2 of 3 replicas" in told
