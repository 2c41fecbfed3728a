"""``load --ingest`` on real stores, while they fail and their Regions change.

Afterwards, each store must be running, and each replica must have every record.
"""

import asyncio
import random
import signal
import subprocess
import sys
import threading
import time
import urllib.error
import uuid
from contextlib import closing, suppress
from hashlib import blake2b

import grpc
import pytest
from go_ycsb import go_ycsb, needs_go_ycsb
from pdhelp import pd_get, pd_post, transfer_leader
from processes import until
from realcluster import RealCluster, needs_real_programs

import ycsbpy
from ycsbpy.config import TikvSettings, make_config
from ycsbpy.databases.tikv.client.errors import Failure, WriteOutcome
from ycsbpy.databases.tikv.client.keyspace import KeyCodec
from ycsbpy.databases.tikv.client.pd_directory import PdDirectory
from ycsbpy.databases.tikv.ingest import loader, other_data, sst_client
from ycsbpy.databases.tikv.python_driver import TikvPythonDriver
from ycsbpy.jobs.driver_context import open_driver
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb
from ycsbpy.tables.lifecycle.factory import open_table
from ycsbpy.tables.progress.ingested_ranges import IngestedRanges

pytestmark = [pytest.mark.real, needs_real_programs, pytest.mark.timeout(900)]

RECORDS = 20_000
SMALL_STORES = {
    "storage": {"reserve-space": "0", "block-cache": {"capacity": "128MiB"}},
    "raftstore": {"raft-base-tick-interval": "200ms", "raft-store-max-leader-lease": "1500ms", "capacity": "20GiB"},
    "coprocessor": {"region-split-size": "8MiB"},
}


class Table:
    def __init__(self, cluster, kind):
        self.cluster, self.codec = cluster, KeyCodec(is_txn=kind == "txn")
        self.name = f"i{uuid.uuid4().hex[:8]}"
        self.where = {"tikv.pd": cluster.pd_address, "tikv.type": kind, "table": self.name}

    def directory(self):
        return closing(PdDirectory(TikvSettings.from_config(make_config(self.where)), self.codec))

    def command(self, *words):
        properties = (f"-p{name}={value}" for name, value in self.where.items())
        return [sys.executable, "-m", "ycsbpy", *words, "-P", "workloada", *properties]

    def check_every_replica(self, records):
        """Read each replica from its own store, and compare it with the others and with the workload's records."""
        assert [store.process.returncode for store in self.cluster.stores] == [None] * len(self.cluster.stores)
        self.cluster.wait_replicated()
        keys, start, end = set(), f"{self.name}:".encode(), f"{self.name};".encode()
        while start < end:
            found, start = self._compare_replicas(start, end)
            keys |= found
        assert len(keys) == records
        verified = ycsbpy.verify_data("workloada", properties=self.where)
        assert (verified.records, verified.error) == (records, None)
        assert [store.process.returncode for store in self.cluster.stores] == [None] * len(self.cluster.stores)

    def _compare_replicas(self, start, end):
        """Return the keys of the Region at ``start``, and its end."""
        for _ in range(600):
            with self.directory() as directory, suppress(RegionChangedError):
                if (target := directory.region_peers(start)) is not None:
                    stop = min(end, self.codec.from_pd_key(target.region.end_key) or end)
                    first, *others = (self._read(target, peer, start, stop) for peer in target.region.peers)
                    assert all(other == first for other in others), target.region
                    return {key[:-8] if self.codec.is_txn else key for key in first}, stop
            time.sleep(0.1)
        raise AssertionError(f"a replica cannot be read: {target}")

    def _read(self, target, peer, start, stop):
        """Return digests of a replica's rows. Transactional data are read as they are stored, with their versions."""
        rows, region = {}, target.region
        context = {"region_id": region.id, "region_epoch": region.region_epoch, "peer": peer, "replica_read": True}
        options = [("grpc.max_receive_message_length", -1), ("grpc.enable_http_proxy", 0)]
        with grpc.insecure_channel(target.stores[peer.store_id].address, options) as channel:
            for family in ("default", "write") if self.codec.is_txn else ("default",):
                bounds = {"start_key": self.codec.to_pd_key(start), "end_key": self.codec.to_pd_key(stop)}
                request = kvrpcpb.RawScanRequest(context=context, limit=10**7, cf=family, **bounds)
                answer = channel.unary_unary("/tikvpb.Tikv/RawScan")(request.SerializeToString(), timeout=60)
                response = kvrpcpb.RawScanResponse.FromString(answer)
                if response.HasField("region_error"):
                    raise RegionChangedError
                for pair in response.kvs:
                    rows[pair.key] = blake2b(rows.get(pair.key, b"") + pair.value, digest_size=8).digest()
        return rows


class RegionChangedError(Exception):
    pass


@pytest.fixture(scope="module", params=["raw", "txn"])
def stores(request, tmp_path_factory):
    with RealCluster(tmp_path_factory.mktemp("ingest"), settings=SMALL_STORES) as cluster:
        yield cluster, request.param


@pytest.fixture
def table(stores):
    table = Table(*stores)
    yield table
    ycsbpy.drop(properties=table.where)


def start_operator(cluster, **operator):
    try:
        pd_post(cluster.pd_address, "/operators", **operator)
    except urllib.error.HTTPError as refusal:  # the Region has another one
        refusal.close()


def change_epoch(table, target, **operator):
    def has_changed():
        region = pd_get(table.cluster.pd_address, f"/region/id/{target.region.id}") or {}
        epoch = target.region.region_epoch
        if region.get("epoch") != {"conf_ver": epoch.conf_ver, "version": epoch.version}:
            return True
        start_operator(table.cluster, **operator)
        return False

    assert until(has_changed, 120), operator


def kill(table, store_id):
    """Kill a store, and start it again when the load has waited for a while."""
    index = [store.id for store in table.cluster.stores].index(store_id)
    table.cluster.kill_store(index)
    restart = threading.Timer(5, table.cluster.restart_store, [index])
    restart.start()
    return restart


def follower_of(target):
    return next(store for store in target.stores if store != target.leader.store_id)


def kill_leader(table, target, _file):
    return kill(table, target.leader.store_id)


def kill_follower(table, target, _file):
    return kill(table, follower_of(target))


def elect(table, target, _file):
    transfer_leader(table.cluster.pd_address, target.region.id)


def split(table, target, file):
    change_epoch(
        table, target, name="split-region", region_id=target.region.id, policy="usekey", keys=[file.last_key.hex()]
    )


def merge(table, target, _file):
    with table.directory() as directory:
        following = directory.region_peers(table.codec.from_pd_key(target.region.end_key)).region
    change_epoch(table, target, name="merge-region", source_region_id=target.region.id, target_region_id=following.id)


def move(table, target, _file):
    """Move a replica to a store that has none, which is added if need be."""
    if len(table.cluster.stores) <= len(target.stores):
        table.cluster.add_store()
    free = next(store.id for store in table.cluster.stores if store.id not in target.stores)
    stores = {"from_store_id": target.leader.store_id, "to_store_id": free}
    change_epoch(table, target, name="transfer-peer", region_id=target.region.id, **stores)


@pytest.mark.parametrize("moment", ["upload", "ingest"])
@pytest.mark.parametrize("fault", [kill_leader, kill_follower, elect, split, merge, move])
def test_a_fault_in_the_middle_of_a_file_or_just_before_its_ingest(table, fault, moment, monkeypatch):
    files, restarts = [], []
    ingest, write, send_ingest = sst_client.SstClient.ingest, sst_client._write, sst_client.SstClient._send_ingest

    async def cause_fault():
        if len(files) == 3 and not restarts:
            restarts.append(await asyncio.to_thread(fault, table, *files[-1][:2]))

    async def noting_file(client, target, file):
        files.append([target, file, 0])
        await ingest(client, target, file)

    async def writing(stream, message):
        files[-1][2] += 1
        if moment == "upload" and files[-1][2] > 10:
            await cause_fault()
        await write(stream, message)

    async def ingesting(*arguments):
        await cause_fault()
        await send_ingest(*arguments)

    monkeypatch.setattr(sst_client.SstClient, "ingest", noting_file)
    monkeypatch.setattr(sst_client, "_write", writing)
    monkeypatch.setattr(sst_client.SstClient, "_send_ingest", ingesting)
    summary = ycsbpy.load(
        "workloada",
        properties=table.where,
        recordcount=RECORDS,
        dataintegrity=True,
        ingest=True,
        threads=1,
        pre_split=8,
    )
    assert restarts
    for restart in filter(None, restarts):
        restart.join()
    assert not any(problem.exit_code for problem in summary.problems), summary.problems
    assert summary.attempts.failed
    table.check_every_replica(RECORDS)


def stir(table, rng):
    """Split, merge or move one of the table's Regions, or elect another leader."""
    regions = pd_get(table.cluster.pd_address, "/regions")["regions"]
    regions = sorted(
        (one for one in regions if table.name[:8].encode().hex() in one["start_key"].lower()),
        key=lambda one: one["start_key"],
    )
    if len(regions) < 2:
        return
    index = rng.randrange(len(regions) - 1)
    region, stores = regions[index], [store.id for store in table.cluster.stores]
    own = [peer["store_id"] for peer in region["peers"]]
    key = table.codec.to_pd_key(f"{table.name}:user{rng.randrange(10**18, 9 * 10**18)}".encode()).hex().upper()
    home = max((one for one in regions if one["start_key"] < key), key=lambda one: one["start_key"], default=region)
    operators = [
        {"name": "split-region", "region_id": home["id"], "policy": "usekey", "keys": [key]},
        {"name": "merge-region", "source_region_id": region["id"], "target_region_id": regions[index + 1]["id"]},
        {"name": "transfer-leader", "region_id": region["id"], "to_store_id": rng.choice(own)},
        *(
            {"name": "transfer-peer", "region_id": region["id"], "from_store_id": rng.choice(own), "to_store_id": free}
            for free in set(stores) - set(own)
        ),
    ]
    start_operator(table.cluster, **rng.choice(operators))


def test_a_client_that_is_interrupted_and_killed_among_constant_changes(table):
    records, rng = 400_000, random.Random(1)
    if len(table.cluster.stores) < 4:
        table.cluster.add_store()

    def load(*flags, stop_with=None):
        with subprocess.Popen(
            table.command("load", *flags), stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True
        ) as process:
            before, deadline = finished_records(table), time.monotonic() + 600
            while process.poll() is None and time.monotonic() < deadline:
                if stop_with and finished_records(table) > before:
                    process.send_signal(stop_with)
                    break
                stir(table, rng)
                time.sleep(0.05)
            output = process.communicate(timeout=60)[1]
        print(output)  # pytest shows it if the test fails
        assert "Traceback" not in output
        return process.returncode, output

    first = ("--ingest", f"-precordcount={records}", "-pdataintegrity=true", "--threads=2")
    assert load(*first, stop_with=signal.SIGINT)[0] == 130
    assert load("--resume", "--threads=2", stop_with=signal.SIGKILL)[0] == -signal.SIGKILL
    assert 0 < finished_records(table) < records
    for _ in range(3):  # on a busy machine, a Region can change during every upload of its file
        exit_code, output = load("--resume")
        if "uploads of one file failed" not in output:
            break
    assert exit_code == 0
    table.check_every_replica(records)


def finished_records(table):
    async def read():
        config = make_config(table.where)
        driver = TikvPythonDriver.from_config(config)
        async with open_driver(driver, print):
            opened = open_table(driver, config)
            await opened.refresh_metadata()
            return IngestedRanges.read(opened).records

    return asyncio.run(read())


@needs_go_ycsb
def test_go_ycsb_reads_and_updates_the_table(table):
    ycsbpy.load(
        "workloada", properties=table.where, recordcount=RECORDS, profile="go-ycsb", dataintegrity=True, ingest=True
    )
    given = {**table.where, "recordcount": RECORDS, "operationcount": 2000, "dataintegrity": "true"}
    counts = go_ycsb("run", "tikv", "workloada", given)
    assert counts.keys() == {"READ", "UPDATE", "TOTAL"}
    table.check_every_replica(RECORDS)


@pytest.mark.parametrize(("api", "kind"), [("V1", "raw"), ("V1", "txn"), ("V1TTL", "raw")])
@pytest.mark.parametrize("length", [10, 100])  # transactions store short values in another way
def test_runs_and_drops_work_as_usual(tikv_clusters, api, kind, length):
    if not tikv_clusters.are_real:
        pytest.skip("the embedded cluster takes no files; .ci/real runs this test")
    with tikv_clusters.shared(kind, api=api) as cluster:
        where = Table(cluster, kind).where | {"tikv.apiversion": api}
        for _ in range(2):  # the second load lies above the deletions
            given = {"fieldlength": length, "dataintegrity": True, "force": True}  # other tests have left tables
            loaded = ycsbpy.load("workloada", properties=where, ingest=True, **given)
            assert loaded.engine == "ingest"
            assert not ycsbpy.run("workloada", properties=where).problems
            assert ycsbpy.verify_data("workloada", properties=where).records == 1000
            assert ycsbpy.drop(properties=where).deleted == 1000


@pytest.mark.parametrize("kind", ["raw", "txn"])
def test_a_version_with_the_race_gets_files_only_without_other_data(tmp_path, kind, monkeypatch):
    monkeypatch.setattr(other_data, "ingests_race_with_writes", lambda _: True)
    with RealCluster(tmp_path, stores=1, settings=SMALL_STORES) as cluster:
        first, second, third = (Table(cluster, kind).where for _ in range(3))
        assert ycsbpy.load("workloada", properties=first, ingest=True).engine == "ingest"
        assert ycsbpy.load("workloada", properties=second, ingest=True).engine != "ingest"
        assert ycsbpy.load("workloada", properties=third, ingest=True, force=True).engine == "ingest"
        for where in (first, second, third):
            assert ycsbpy.verify_data("workloada", properties=where).records == 1000
            ycsbpy.drop(properties=where)
        assert ycsbpy.load("workloada", properties=second, ingest=True).engine == "ingest"


def test_uploads_that_are_never_ingested_end_after_five_files(tmp_path, monkeypatch):
    async def refuse(*_):
        raise sst_client.IngestError(Failure("suspended", WriteOutcome.NOT_APPLIED))

    monkeypatch.setattr(sst_client.SstClient, "_send_ingest", refuse)
    monkeypatch.setattr(loader, "_DELAYS_AFTER_FAILED_UPLOADS_S", (0.5,) * 4)
    with RealCluster(tmp_path, stores=1, settings=SMALL_STORES) as cluster:
        summary = ycsbpy.load("workloada", properties=Table(cluster, "raw").where, ingest=True, threads=1)
        assert 1 <= len(list(tmp_path.rglob("import/*.sst"))) <= 5
    assert {"gave_up", "files_left"} <= {problem.kind for problem in summary.problems}


def test_files_are_sent_with_tls(tmp_path, certificates):
    with RealCluster(tmp_path, stores=1, settings=SMALL_STORES, certificates=certificates) as cluster:
        tls = {"tikv.ca": cluster.tls.ca, "tikv.cert": cluster.tls.cert, "tikv.key": cluster.tls.key}
        where = Table(cluster, "raw").where | tls
        loaded = ycsbpy.load("workloada", properties=where, recordcount=50_000, dataintegrity=True, ingest=True)
        assert loaded.attempts.requests - sum(loaded.attempts.failed.values()) == 7  # so it has read the Region size
        assert ycsbpy.verify_data("workloada", properties=where).records == 50_000
