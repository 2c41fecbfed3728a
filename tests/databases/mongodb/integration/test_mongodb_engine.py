"""MongoDB in the native engine: its commands, logins and TLS, and a replica set that changes its primary."""

import json
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest
from mongodb_clusters import primary_of, three_members
from mongodb_messages import commands_in
from processes import until
from serverkit import session_on
from servers import UP_S, MongoDB
from slow_proxy import Proxy

import ycsbpy
from ycsbpy.drivers.leader_reads import force_leader_reads
from ycsbpy.errors import UsageError
from ycsbpy.ops import Operation, OpKind, Outcome

pymongo = pytest.importorskip("pymongo")

pytestmark = pytest.mark.long
PATHS = ("native", "python")


def work(function, properties, table, **more):
    properties = {**properties, "table": table, "recordcount": 20, "insertorder": "ordered", **more}
    return function("workloada", database="mongodb", properties=properties)


def commands_about(table, proxy):
    """How often each command on the table was sent, without the session that PyMongo adds."""
    counts = Counter()
    for data in proxy.requests.values():
        for command in commands_in(data):
            command.pop("lsid", None)
            if next(iter(command.values())) == table:
                counts[json.dumps(command, sort_keys=True, default=repr)] += 1
    return counts


@pytest.mark.release
def test_both_paths_send_the_same_commands(table):
    mix = {f"{kind}proportion": 1 for kind in ("read", "update", "insert", "readmodifywrite", "delete")}
    shape = {"fieldcount": 2, "fieldlength": 4, "seed": 3, "valueseed": 0, "allowmisses": "100%"}
    with MongoDB() as server, pymongo.MongoClient(server.address) as connected:
        for settings in ({"scanproportion": 1}, {"batch.size": 4, "readallfields": False}):
            sent = []
            for engine in PATHS:
                with Proxy(server.port) as proxy:
                    url = f"mongodb://127.0.0.1:{proxy.port}/?w=1&readConcernLevel=local"
                    properties = {**shape, **settings, "mongodb.url": url, "engine": engine, "ignoremanifest": True}
                    work(ycsbpy.load, properties, table, recordcount=5)
                    work(ycsbpy.load, properties, table)
                    connected.ycsb[table].delete_many({"_id": {"$in": ["user9", "user12", "user15"]}})
                    work(ycsbpy.run, properties, table, operationcount=100, **mix)
                sent.append(commands_about(table, proxy))
                connected.ycsb[table].drop()
            assert all(word in "".join(sent[0]) for word in ("find", "insert", "upsert", "$set", "deletes"))
            assert sent[0] == sent[1]


@pytest.mark.release
def test_results_and_batches_may_be_larger_than_one_message(mongodb, client, table):
    properties = {**mongodb.properties, "engine": "native", "fieldlength": 100_000, "dataintegrity": True}
    for _ in range(2):
        work(ycsbpy.load, properties, table, **{"batch.size": 20})
    properties |= {"updateproportion": 0, "requestdistribution": "sequential"}
    assert work(ycsbpy.run, properties, table, operationcount=20, **{"batch.size": 20}).accounting.ok == 1
    scans = {"readproportion": 0, "scanproportion": 1, "minscanlength": 19, "maxscanlength": 19, "dataintegrity": False}
    assert work(ycsbpy.run, properties, table, operationcount=1, ignoremanifest=True, **scans).accounting.ok == 1
    status = client.admin.command("serverStatus")
    assert status["opcounters"]["getmore"] >= 2
    assert status["metrics"]["cursor"]["open"]["total"] == 0


@pytest.mark.parametrize("mechanism", ["SCRAM-SHA-1", "SCRAM-SHA-256"])
@pytest.mark.parametrize("is_named", [False, True])
@pytest.mark.release
def test_a_login_in_the_url(mongodb, client, table, mechanism, is_named):
    roles = [{"role": "readWrite", "db": "ycsb"}]
    client.people.command("createUser", f"{table},=é", pwd="pä\u00adss", roles=roles, mechanisms=[mechanism])
    url = f"mongodb://{table}%2C%3D%C3%A9:p%C3%A4%C2%ADss@{mongodb.address}/people?tlsCAFile={mongodb.pem('ca')}"
    if is_named:
        url += f"&authMechanism={mechanism}"
    assert work(ycsbpy.load, {"mongodb.url": url, "engine": "native"}, table).accounting.ok == 20


def test_a_certificate_of_the_client_is_shown(mongodb, table, tmp_path):
    both = tmp_path / "both.pem"
    both.write_bytes(b"".join((mongodb.certificates / f"client{end}.pem").read_bytes() for end in ("-key", "")))

    def strangers():
        return (mongodb.folder / "output.log").read_text().count("No SSL certificate provided by peer")

    before, url = strangers(), f"mongodb://{mongodb.address}/?tlsCertificateKeyFile={both}"
    summary = work(ycsbpy.load, {**mongodb.properties, "mongodb.url": url, "engine": "native"}, table)
    assert summary.accounting.ok == 20
    assert strangers() == before > 0


def test_any_certificate_of_the_server_can_be_accepted(mongodb, table):
    properties = {**mongodb.properties, "mongodb.tls_skip_verify": True, "engine": "native"}
    del properties["mongodb.tls_ca_file"]
    assert work(ycsbpy.load, properties, table).accounting.ok == 20


@pytest.mark.parametrize("option", ["readPreference=nearest", "compressors=zlib", "socketTimeoutMS=60000"])
def test_a_rare_option_is_left_to_pymongo(mongodb, table, option):
    url = f"{mongodb.properties['mongodb.url']}&{option}"
    summary = work(ycsbpy.load, {**mongodb.properties, "mongodb.url": url}, table)
    assert (summary.engine, summary.accounting.ok) == ("python", 20)
    assert option.partition("=")[0] in summary.why_python


@pytest.fixture(scope="module")
def members():
    with three_members() as three:
        yield three


@pytest.mark.parametrize("option", ["readPreference=secondary", "readConcernLevel=majority"])
@pytest.mark.release
def test_our_own_reads_see_writes_that_the_secondaries_lack(members, table, option):
    primary = primary_of(members)
    first, second = (member for member in members if member is not primary)
    url = {"mongodb.url": f"mongodb://{primary.address}/?replicaSet=set&w=1&{option}"}
    row = Operation(0, OpKind.READ, b"key")
    with session_on(primary, table, **url) as session:
        driver = session.driver

        async def outcomes():
            results = [await driver.read(table, b"key", None), *await driver.batch_read(table, [row, row])]
            return {result.outcome for result in results}

        async def own_outcomes():
            with force_leader_reads():
                return await outcomes()

        with first.lagging(), second.lagging():
            session.insert(table, b"key", {"field0": b"value"})
            session.finish(driver.catalog().write_note(table, "", "text"))
            assert session.finish(own_outcomes()) == {Outcome.OK}
            assert session.finish(driver.catalog().notes(table)) == {"": "text"}
            assert session.finish(outcomes()) == {Outcome.NOT_FOUND}


@pytest.mark.parametrize(
    ("options", "cost"),
    [
        ("", (True, 2, 3)),
        ("&w=1", (False, 1, 3)),
        ("&w=3&journal=true", (True, 3, 3)),
        ("&w=majority&journal=false", (True, 2, 3)),
    ],
)
@pytest.mark.release
def test_the_write_concern_decides_what_a_write_costs(members, table, options, cost):
    primary_of(members)
    url = f"mongodb://{','.join(member.address for member in members)}/?replicaSet=set{options}"
    setup = work(ycsbpy.load, {"mongodb.url": url}, table).diagnosis.setup
    assert (setup.syncs, setup.copies, setup.replicas) == cost


@pytest.mark.parametrize(("copies", "reason"), [(5, "fewer members with data"), ("east", "no write concern of that")])
def test_a_write_concern_that_cannot_be_met_is_refused(members, table, copies, reason):
    url = f"mongodb://{primary_of(members).address}/?replicaSet=set&w={copies}"
    with pytest.raises(UsageError, match=reason):
        work(ycsbpy.load, {"mongodb.url": url}, table)
    with pymongo.MongoClient(url) as connected:
        assert table not in connected.ycsb.list_collection_names()


@pytest.mark.parametrize("engine", PATHS)
@pytest.mark.parametrize("fault", ["step down", "killed"])
@pytest.mark.each_value_once
@pytest.mark.in_ci_with(engine=["native"], fault=["step down"])
def test_a_load_follows_the_primary_and_loses_no_acknowledged_write(members, table, engine, fault):
    primary = primary_of(members)
    url = f"mongodb://{','.join(member.address for member in members)}/?replicaSet=set&w=majority"
    properties = {"mongodb.url": f"{url}&serverSelectionTimeoutMS=60000", "mongodb.timeout": 60, "engine": engine}
    properties |= {"threadcount": 4, "target": 100, "fieldcount": 1, "allowerrors": "100%"}
    with pymongo.MongoClient(url) as connected, ThreadPoolExecutor() as threads, ExitStack() as stack:
        collection = connected.ycsb[table]
        load = threads.submit(work, ycsbpy.load, properties, table, recordcount=400)
        assert until(lambda: load.done() or collection.count_documents({}) > 10, UP_S)
        if fault == "step down":
            primary.command("replSetStepDown", 15, secondaryCatchUpPeriodSecs=10)
        else:
            stack.enter_context(primary.killed())
        counts = load.result().accounting
        assert counts.ok >= 400 - 5 * 4
        assert counts.ok <= collection.count_documents({}) <= counts.ok + counts.unknown
        assert connected.primary != ("127.0.0.1", primary.port)


@pytest.mark.parametrize("engine", PATHS)
@pytest.mark.release
def test_a_secondary_is_read_but_not_written_directly(members, table, engine):
    primary = primary_of(members)
    secondary = next(member for member in members if member is not primary)
    work(ycsbpy.load, {"mongodb.url": f"mongodb://{secondary.address}/?w=3", "engine": engine}, table)
    direct = {"mongodb.url": f"mongodb://{secondary.address}/?directConnection=true", "engine": engine}
    assert work(ycsbpy.run, direct, table, operationcount=9, updateproportion=0).accounting.ok == 9
    with pytest.raises(UsageError, match="not the primary"):
        work(ycsbpy.run, direct, table, operationcount=9)


@pytest.mark.parametrize("engine", PATHS)
def test_a_write_without_its_copies_is_unknown(members, table, engine):
    primary = primary_of(members)
    properties = {"mongodb.url": f"mongodb://{primary.address}/?w=3&wTimeoutMS=50", "engine": engine}
    with next(member for member in members if member is not primary).frozen():
        summary = work(ycsbpy.load, properties, table, recordcount=3, allowerrors="100%", ignoremanifest=True)
    assert summary.accounting.unknown == 3
