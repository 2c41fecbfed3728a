"""``verify data`` reads TiKV in batches, and finds exactly what it finds one record at a time."""

import os
import signal

import pytest

import ycsbpy
from ycsbpy.commands.verify_data import verify_data
from ycsbpy.errors import DataIntegrityError
from ycsbpy.jobs.execute import run_job
from ycsbpy.jobs.table_queries import query_table
from ycsbpy.measure.progress import NullObserver
from ycsbpy.minicluster import MiniCluster, NullCluster
from ycsbpy.workload.registry import make_workload

RECORDS = 600
SHAPE = {"recordcount": RECORDS, "fieldcount": 2, "fieldlength": 32, "batch.size": 100}
ONE_AT_A_TIME = {"threadcount": 1, "batch.size": 1}


@pytest.fixture(scope="module", params=["raw", "txn"])
def place(request, tikv_clusters):
    """The properties of a cluster in which each table of these tests has two Regions."""
    splits = [f"batches_{integrity}:user5".encode() for integrity in ("false", "true", "strict")]
    with tikv_clusters.shared(request.param, split_at=splits) as cluster:
        yield {"tikv.pd": cluster.pd_address, "tikv.type": request.param}


def verify(properties, logs=()):
    """Return the result of a verification, and the summary of its reads."""
    documents = []

    def execute(job):
        documents.append(run_job(job))
        return documents[-1]

    result = verify_data("tikv", ycsbpy.make_config(properties), execute, logs=logs)
    return result, documents[-1].phases[-1]


def findings(result, phase):
    errors = {error.error: error.count for error in phase.errors}
    return result.text, result.records, repr(result.error), result.wrong, phase.by_kind, errors


def damage(table):
    """Delete three records, make two unreadable, and give two the value of another one."""
    config = ycsbpy.make_config(table)
    key = make_workload(ycsbpy.make_config(SHAPE), 0).key

    async def change(driver, _):
        calls = driver.access(table["table"])
        for number in (7, 300, 301):
            await calls.delete(key(number))
        await calls.put(key(302), b"\xff no row")
        await calls.put(key(RECORDS - 1), b"\xff")
        for number in (5, 303):
            await calls.put(key(number), await calls.get(key(0)))

    query_table("tikv", config, None, change, None)


@pytest.mark.real
@pytest.mark.parametrize(
    ("integrity", "not_found", "errors"),
    [("false", 3, {"bad_row": 2}), ("true", 3, {"bad_row": 2, "wrong_data": 2}), ("strict", 3, {"wrong_data": 4})],
)
def test_each_bad_record_counts_by_itself(place, tmp_path, integrity, not_found, errors):
    table = {**place, "table": f"batches_{integrity}"}
    logs = [str(tmp_path / "acks")] if integrity == "strict" else []
    ycsbpy.load(properties={**table, **SHAPE}, dataintegrity=integrity, writelog="".join(logs))
    result, phase = verify(table, logs)
    assert (result.error, result.records, phase.by_kind["READ"].ok) == (None, RECORDS, RECORDS)
    assert phase.attempts.requests < RECORDS / 2

    damage(table)
    result, phase = verify(table, logs)
    assert (result.error.exit_code, phase.accounting.not_found) == (3, not_found)
    assert {error.error: error.count for error in phase.errors} == errors
    assert len(result.wrong) == (7 if logs else 0)
    assert findings(result, phase) == findings(*verify({**table, **ONE_AT_A_TIME}, logs))


@pytest.mark.real
@pytest.mark.long
def test_workers_and_shards_read_each_record_once(place, tmp_path):
    table = {**place, "table": "batches_shared"}
    ycsbpy.load(properties={**table, **SHAPE}, dataintegrity=True)
    damage(table)
    with pytest.raises(DataIntegrityError, match=r"^5 records are not as loaded"):
        ycsbpy.verify_data(properties=table, workers=2, save=tmp_path / "report.json")
    phase = ycsbpy.read_document(tmp_path / "report.json").phases[-1]
    assert (phase.accounting.planned, phase.accounting.ok, phase.accounting.failed) == (RECORDS, RECORDS - 7, 4)
    assert (phase.integrity_violations, phase.integrity_missing) == (2, 3)
    assert phase.attempts.requests < RECORDS / 2
    shard = {**table, "shard": "2/7", "seed": 1}
    assert findings(*verify(shard)) == findings(*verify({**shard, "threadcount": 7, "batch.size": 1}))


def test_the_users_clients_and_batch_size_are_used():
    with NullCluster() as null:
        table = {"tikv.pd": null.endpoint, "recordcount": 1000, "ignoremanifest": True}
        _, phase = verify({**table, "threadcount": 3, "batch.size": 300})
        assert (phase.clients, phase.attempts.requests, phase.accounting.ok) == (3, 4, 1000)
        _, phase = verify({**table, "target": 100_000})
        assert (phase.attempts.requests, phase.accounting.ok) == (1000, 1000)


@pytest.mark.parametrize(
    ("fieldlength", "clients", "records", "largest_batch"),
    [(100, 1, 10_000, 256), (100, 1024, 20_000, 4), (100_000, 1, 100, 8), (100_000, 16, 100, 1)],
)
def test_the_records_in_flight_are_limited(fieldlength, clients, records, largest_batch):
    """The properties do not say that the records are large."""
    with NullCluster(fieldlength=fieldlength) as null:
        table = {"tikv.pd": null.endpoint, "recordcount": records, "ignoremanifest": True, "threadcount": clients}
        _, phase = verify(table)
    assert phase.accounting.ok == records
    assert largest_batch / 2 < records / phase.attempts.requests <= largest_batch


@pytest.mark.long
@pytest.mark.parametrize(("kind", "stopped"), [("raw", "store"), ("txn", "pd")])
def test_records_that_cannot_be_read_are_not_counted_as_there(kind, stopped):
    """The server stops responding when the first progress is reported. Without PD, a batch gets no timestamp."""
    with MiniCluster(stores=1) as cluster:
        table = {"tikv.pd": cluster.pd_address, "tikv.type": kind}
        ycsbpy.load(properties={**table, **SHAPE})
        pid = (cluster.pd if stopped == "pd" else cluster.stores[0].process).pid

        class Stopper(NullObserver):
            def progress(self, _):
                os.kill(pid, signal.SIGSTOP)

        config = ycsbpy.make_config(
            {**table, "batch.size": 50, "target": 200, "tikv.timeout": "500ms", "events": False}
        )
        documents = []

        def execute(job):
            try:
                documents.append(run_job(job, observer=Stopper()))
            finally:
                os.kill(pid, signal.SIGCONT)
            return documents[-1]

        result = verify_data("tikv", config, execute)
    ended = documents[-1].phases[-1].accounting
    assert ended.failed
    assert ended.ok + ended.failed == RECORDS
    assert sum(error.count for error in documents[-1].phases[-1].errors) == ended.failed
    assert (result.error.exit_code, str(result.error).split()[0]) == (4, str(ended.failed))
