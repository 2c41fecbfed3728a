"""Ingests while Regions change and stores fail. The stand-in fails each test in which a store would have crashed."""

import asyncio
import threading
from collections import Counter
from dataclasses import replace
from itertools import count

import grpc
import pytest
from import_service import Abort, import_service

from ycsbpy.config import TikvSettings, make_config
from ycsbpy.databases.tikv.ingest import loader, sst_client
from ycsbpy.databases.tikv.ingest.loader import TableLoader
from ycsbpy.databases.tikv.ingest.other_data import ingests_race_with_writes
from ycsbpy.databases.tikv.ingest.sst_client import IngestStoppedError, UnsafeRegionError
from ycsbpy.databases.tikv.txn.timestamps import TsoClient
from ycsbpy.drivers.rowcodec import RowCodec
from ycsbpy.ops import Phase
from ycsbpy.proto import errorpb_pb2 as errorpb
from ycsbpy.proto import import_sstpb_pb2 as import_sstpb
from ycsbpy.proto import metapb_pb2 as metapb
from ycsbpy.workload.core import CoreWorkload
from ycsbpy.workload.key_ranges import plan_passes

RECORDS, REGIONS = 240, 4
WORKLOAD = CoreWorkload.from_config(make_config({"recordcount": RECORDS, "fieldcount": 3}), seed=7)
INSERTS = [WORKLOAD.draw(Phase.LOAD, number) for number in range(RECORDS)]
TABLE = {b"usertable:" + one.key: RowCodec(WORKLOAD.settings.fieldnames).encode(one.values) for one in INSERTS}
KEYS = sorted(TABLE)
EVENTS = ["meta", "batch", "confirm", "ingest"]
REJECTED_ONCE = ({"epoch_not_match": 1}, {"upload_failed": 1})


@pytest.fixture(autouse=True)
def _small_and_quick(monkeypatch):
    async def timestamp(_client, _deadline):
        return next(timestamps)

    timestamps = iter(range(1000, 2000))
    monkeypatch.setattr(TsoClient, "next", timestamp)
    monkeypatch.setattr(loader, "MESSAGE_BYTES", 4000)
    monkeypatch.setattr(sst_client, "RETRY_DELAYS_S", (0.001,))
    monkeypatch.setattr(loader, "_DELAYS_AFTER_FAILED_UPLOADS_S", (0.001,) * 4)


@pytest.fixture(params=["raw", "txn"])
def service(request, monkeypatch):
    with import_service(monkeypatch, is_txn=request.param == "txn") as running:
        yield running


@pytest.fixture
def raw(monkeypatch):
    with import_service(monkeypatch) as running:
        yield running


def new_loader(service, finished, **changes):
    settings = TikvSettings.from_config(make_config({"tikv.pd": "127.0.0.1:1"}))
    settings = replace(settings, type="txn" if service.is_txn else "raw", **changes)
    return TableLoader(settings, WORKLOAD, lambda _: None, lambda *each: finished.append(each))


def load(service, concurrency=1, **changes):
    """Load the table, check that each replica has exactly its records, and return the retries by error."""
    finished = []
    table_loader = new_loader(service, finished, **changes)
    asyncio.run(table_loader.load(plan_passes(WORKLOAD, REGIONS, ()), concurrency))
    assert service.records() == TABLE
    assert sum(records for _, _, records in finished) == table_loader.finished_records == RECORDS
    return table_loader.retries


def once(service, event, action, store=None):
    """Do something at the first such event."""
    is_first = threading.Lock()

    def before(happening, store_id):
        is_due = happening == event and store in (None, store_id) and is_first.acquire(blocking=False)
        return action() if is_due else None

    service.before = before


def abort(text, code=grpc.StatusCode.UNKNOWN):
    raise Abort(code, text)


def test_each_region_gets_one_file_in_small_messages(service):
    assert not load(service, concurrency=3)
    assert service.ingests == [RECORDS // REGIONS] * REGIONS
    assert len(service.regions) == REGIONS
    assert service.largest_message < 4500
    assert all(service.commit_timestamps) == service.is_txn


def test_files_are_sent_with_mutual_tls(monkeypatch, certificates):
    files = {"ca": "ca", "cert": "client", "key": "client-key"}
    with import_service(monkeypatch, certificates=certificates) as secure:
        load(secure, **{name: certificates / f"{file}.pem" for name, file in files.items()})


def test_several_regions_are_in_flight_but_no_more_than_asked(raw):
    barrier, running, counts = threading.Barrier(2, timeout=60), Counter(), []

    def before(event, store_id):
        with raw.lock:
            running[store_id] += {"meta": 1, "confirm": -1}.get(event, 0)
            counts.append(running[store_id])
        if (event, store_id) == ("confirm", 1):
            barrier.wait()

    raw.before = before
    load(raw, concurrency=2)
    assert max(counts) <= 2


@pytest.mark.parametrize("event", EVENTS)
def test_a_split_is_followed(service, event):
    once(service, event, lambda: service.split(KEYS[10], KEYS[20] + b"0"))
    assert load(service) in REJECTED_ONCE
    assert service.ingests[:3] == [10, 11, 39]


@pytest.mark.parametrize("event", EVENTS)
def test_a_merge_is_followed(service, event):
    once(service, event, lambda: service.merge(0))
    assert load(service).total() == 1


@pytest.mark.parametrize("event", EVENTS)
@pytest.mark.parametrize("role", [metapb.Learner, metapb.Voter])
def test_a_new_peer_gets_the_file_too(raw, event, role):
    once(raw, event, lambda: raw.add_peer(raw.regions[0], raw.add_store(), role=role))
    assert load(raw) in REJECTED_ONCE
    assert len(raw.stores[4].data) == RECORDS // REGIONS


@pytest.mark.parametrize("event", EVENTS)
def test_a_leader_that_moves_to_another_store_is_followed(raw, event):
    def move():
        region = raw.regions[0]
        raw.add_peer(region, raw.add_store())
        raw.remove_peer(region, raw.leaders[region.id])

    once(raw, event, move)
    assert load(raw).total() == 1


def test_a_new_leader_needs_no_new_upload(raw):
    def elect():
        raw.leaders[raw.regions[0].id] = raw.leaders[raw.regions[0].id] % 3 + 1

    once(raw, "confirm", elect)
    assert load(raw) == {"not_leader": 1}
    assert len(raw.uploads) == 3 * REGIONS


@pytest.mark.parametrize("error", ["server_is_busy", "not_leader"])
def test_a_busy_store_or_an_election_needs_no_new_upload(raw, error):
    once(raw, "ingest", lambda: errorpb.Error(**{error: {}}))
    assert error in load(raw)
    assert len(raw.uploads) == 3 * REGIONS


@pytest.mark.parametrize("event", ["meta", "batch", "confirm"])
@pytest.mark.parametrize("store", [1, 2, 3])
def test_nothing_is_ingested_after_any_peer_has_failed(raw, event, store):
    once(raw, event, lambda: abort("Io(Os { code: 5 })"), store)
    assert load(raw).total() == 1
    assert len(raw.ingests) == REGIONS


@pytest.mark.parametrize(
    "answer",
    [
        import_sstpb.WriteResponse(error={"message": "no"}),
        import_sstpb.WriteResponse(),
        import_sstpb.WriteResponse(metas=[{"uuid": b"0" * 16, "cf_name": "default"}]),
    ],
    ids=["an error", "no file", "another file"],
)
@pytest.mark.parametrize("store", [1, 3])
def test_only_a_confirmation_of_this_file_counts(raw, answer, store):
    def lose_file():
        raw.stores[store].files.clear()
        return answer

    once(raw, "confirm", lose_file, store)
    assert load(raw).total() == 1


@pytest.mark.parametrize(
    "answer",
    [
        lambda: abort("Socket closed", grpc.StatusCode.UNAVAILABLE),
        lambda: errorpb.Error(stale_command={}),
        lambda: errorpb.Error(message="ingest file conflict"),
    ],
    ids=["lost", "stale", "conflict"],
)
def test_an_ingest_with_an_unknown_outcome_is_never_sent_again(raw, answer):
    once(raw, "answer", answer)
    assert load(raw).total() == 1
    assert len(raw.uploads) == 3 * len(raw.ingests) == 3 * (REGIONS + 1)


@pytest.mark.parametrize("event", ["meta", "batch", "confirm", "ingest"])
def test_a_store_that_keeps_refusing_costs_the_others_five_uploads(raw, event):
    raw.before = lambda happening, _: abort("ResourceNotEnough") if happening == event else None
    table_loader = new_loader(raw, [])
    with pytest.raises(ExceptionGroup) as raised:
        asyncio.run(table_loader.load(plan_passes(WORKLOAD, REGIONS, ()), 1))
    assert raised.group_contains(IngestStoppedError, match="5 uploads")
    assert max(Counter(store_id for store_id, _ in raw.uploads).values(), default=0) <= 5
    assert (table_loader.abandoned.count, table_loader.abandoned.store_ids) == (5, {1, 2, 3})


def test_each_file_may_fail_four_times(raw):
    def before(event, store_id):
        if (event, store_id) == ("confirm", 2) and next(attempts) % 5:
            abort("ResourceNotEnough")

    attempts = count(1)
    raw.before = before
    assert load(raw) == {"server_is_busy": 4 * REGIONS}


def test_a_silent_peer_times_out(raw):
    released = threading.Event()
    once(raw, "confirm", lambda: released.wait(60) and None, store=2)
    raw.on_ingest = lambda _: released.set()
    assert "timeout" in load(raw, timeout_seconds=0.5)


def test_while_a_peer_is_down_the_others_get_nothing(raw, monkeypatch):
    waits = []

    async def pause(retries):
        waits.append((len(raw.uploads), table_loader.in_flight[0].error.store.id))
        if retries == 7:  # more often than an upload may fail
            raw.start_store(3)

    monkeypatch.setattr(loader, "pause_before_retry", pause)
    raw.stop_store(3).wait()
    table_loader = new_loader(raw, [])
    asyncio.run(table_loader.load(plan_passes(WORKLOAD, REGIONS, ()), 1))
    assert waits == [(0, 3)] * 8
    assert table_loader.retries == {"store_unreachable": 8}
    assert not table_loader.abandoned.count
    assert raw.records() == TABLE


@pytest.mark.parametrize("event", ["meta", "batch", "confirm"])
def test_an_interruption_ingests_nothing_of_its_file(raw, event):
    async def interrupted():
        task, loop = asyncio.current_task(), asyncio.get_running_loop()
        once(raw, event, lambda: loop.call_soon_threadsafe(task.cancel) and ended.wait(60) and None)
        await new_loader(raw, finished).load(plan_passes(WORKLOAD, REGIONS, ()), 1)

    finished, ended = [], threading.Event()
    with pytest.raises(asyncio.CancelledError):
        asyncio.run(interrupted())
    ended.set()
    assert not finished
    assert not raw.ingests


def test_streams_are_cancelled_and_not_closed_after_a_failure(raw):
    def batches():
        yield import_sstpb.WriteRequest(batch={"pairs": [{"key": KEYS[0]}]}).SerializeToString()
        raise MemoryError

    closed = []
    original = grpc.aio._call.StreamUnaryCall.done_writing
    client = sst_client.SstClient(None, is_txn=False, timeout_s=60, on_retry=lambda _: None)
    with pytest.MonkeyPatch.context() as patch, pytest.raises(MemoryError):  # noqa: PT012
        patch.setattr(grpc.aio._call.StreamUnaryCall, "done_writing", lambda call: closed.append(1) or original(call))
        asyncio.run(client.ingest(raw.region_peers(KEYS[0]), sst_client.SstFile(KEYS[0], KEYS[1], batches())))
    assert not closed
    assert not raw.ingests


@pytest.mark.parametrize(
    ("store", "peer"),
    [
        ({"labels": [{"key": "engine", "value": "tiflash"}]}, {"role": metapb.Learner}),
        ({}, {"is_witness": True}),
        ({"version": "7.1.5"}, {}),
        ({"version": ""}, {}),
    ],
    ids=["TiFlash", "witness", "old", "unknown"],
)
def test_it_stops_at_a_peer_that_could_crash(raw, store, peer):
    once(raw, "answer", lambda: raw.add_peer(raw.regions[1], raw.add_store(**store), **peer))
    with pytest.raises(ExceptionGroup) as raised:
        load(raw)
    assert raised.group_contains(UnsafeRegionError, match="store 4")
    assert (len(raw.uploads), len(raw.ingests)) == (3, 1)


@pytest.mark.parametrize(
    ("version", "is_safe"),
    [("7.5.0", True), ("v8.1.2", True), ("10.0.0-beta", True), ("7.4.9", False), ("6.5.10", False)],
)
def test_stores_need_version_7_5(version, is_safe):
    assert (not sst_client.why_store_is_too_old(metapb.Store(version=version))) == is_safe


def test_the_versions_whose_ingests_race_with_writes():
    racing = ["7.5.7", "v7.5.7", "7.5.6-20250711-ccd150c", "8.5.3", "8.5.4-20251130-c38c58d", "8.5.7", "9.0.0-beta.1"]
    others = ["7.5.0", "7.5.6", "7.5.8", "7.5.70", "8.1.2", "8.5.2", "8.5.8", "8.5.30", "9.0.0"]
    assert list(filter(ingests_race_with_writes, racing + others)) == racing
