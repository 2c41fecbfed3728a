"""``load --ingest`` as a whole. A stand-in takes the files, and copies each that it ingests to the embedded cluster."""

import asyncio
import json
import math
import threading
import uuid
from unittest.mock import AsyncMock, Mock

import grpc
import pytest
from click.testing import CliRunner
from import_service import Abort, import_service

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.config import Property, TikvSettings, make_config
from ycsbpy.config.values import Kind
from ycsbpy.databases.tikv.client.pd_directory import PdDirectory
from ycsbpy.databases.tikv.find_cluster import Cluster
from ycsbpy.databases.tikv.ingest import checks, loader
from ycsbpy.databases.tikv.python_driver import TikvPythonDriver
from ycsbpy.errors import RunError, UsageError
from ycsbpy.jobs.driver_context import open_driver
from ycsbpy.measure.problems import ProblemKind
from ycsbpy.minicluster import MiniCluster
from ycsbpy.report.document import read_document
from ycsbpy.runner.run_monitor import PhaseMonitor
from ycsbpy.runner.stop import StopSignal
from ycsbpy.tables.heartbeat import WriterProcessInfo, send_periodic_heartbeats
from ycsbpy.tables.lifecycle.factory import open_table

RECORDS, REGIONS = 400, 4


class Table:
    """A table of its own in the embedded cluster."""

    def __init__(self, cluster, kind="raw"):
        self.name = f"ingest-{uuid.uuid4().hex[:8]}"
        self.where = {"tikv.pd": cluster.pd_address, "tikv.type": kind, "table": self.name}

    def _with_driver(self, work):
        async def opened():
            config = make_config(self.where)
            driver = TikvPythonDriver.from_config(config)
            async with open_driver(driver, print):
                return await work(driver, open_table(driver, config))

        return asyncio.run(opened())

    def put(self, pairs):
        rows = {key.removeprefix(f"{self.name}:".encode()): value for key, value in pairs}
        self._with_driver(lambda driver, _: driver.access(self.name).put_many(rows))

    def rows(self):
        return dict(self._with_driver(lambda driver, _: driver.access(self.name).scan(b"", b"", 10_000)))

    def notes(self):
        return self._with_driver(lambda _, table: table.catalog.notes(self.name))

    def load(self, **more):
        return ycsbpy.load("workloada", properties=self.where, **{"recordcount": RECORDS, "force": True, **more})

    def resume(self, **more):
        return ycsbpy.load("workloada", properties=self.where, resume=True, force=True, **more)

    def command(self, *words):
        properties = (word for name, value in self.where.items() for word in ("-p", f"{name}={value}"))
        return CliRunner().invoke(app, [*words, "-P", "workloada", "--force", *properties], catch_exceptions=False)


@pytest.fixture
def table(cluster_for, request):
    kind = getattr(request, "param", "raw")
    return Table(cluster_for(kind), kind)


@pytest.fixture
def service(table, monkeypatch):
    monkeypatch.setattr(Cluster, "is_tikv_emulator", False)
    with import_service(monkeypatch, is_txn=table.where["tikv.type"] == "txn") as running:
        running.on_ingest = table.put
        yield running


def kinds_of(summary):
    return [problem.kind for problem in summary.problems]


def interrupted_load(table, service, files=2):
    """Stop a load when it begins the upload after this many files."""
    stop, ended = StopSignal(), threading.Event()

    def before(event, store_id):
        if (event, store_id) == ("meta", 1) and len(service.ingests) == files:
            stop.request()
            ended.wait(60)

    service.before = before
    summary = table.load(ingest=True, threads=1, stop=stop, dataintegrity=True)
    service.before = lambda event, store_id: None
    ended.set()
    return summary


@pytest.mark.parametrize("table", ["raw", "txn"], indirect=True)
@pytest.mark.parametrize("properties", [{"fieldlengthdistribution": "uniform"}, {"profile": "go-ycsb"}], ids=str)
def test_the_table_is_that_of_an_ordinary_load(cluster_for, table, service, properties):
    kind = table.where["tikv.type"]
    ordinary = Table(cluster_for(kind), kind)
    ordinary.load(seed=1, valueseed=2, **{"batch.size": 100}, **properties)
    summary = table.load(seed=1, valueseed=2, ingest=True, **properties)

    assert table.rows() == ordinary.rows()
    assert len(service.records()) == summary.records == summary.accounting.planned == RECORDS
    assert len(service.regions) == REGIONS
    assert not any(problem.exit_code for problem in summary.problems)
    assert json.loads(table.notes()[""])["ingested"]
    assert ProblemKind.FILES_LEFT not in kinds_of(summary)
    assert "ingested" not in table.notes()
    assert table.resume().accounting.planned == 0


def test_the_result_has_a_throughput_but_no_latency(table, service, tmp_path):
    report, page = tmp_path / "load.json", tmp_path / "load.html"
    piped = table.command("load", "--ingest", "--json", str(report), "--report", str(page))
    assert piped.exit_code == 0, piped.output
    assert piped.stdout.splitlines()[-2].startswith("INSERT - Takes(s): ")
    assert ", Count: 1000, OPS: " in piped.stdout
    assert "(us)" not in piped.stdout

    summary = read_document(str(report)).phases[0]
    assert summary.glance().rate == summary.throughput == 1000 / summary.seconds
    with pytest.raises(UsageError, match="no latencies"):
        summary.p99()
    shown = (ycsbpy.table(summary), str(summary), summary._repr_html_(), page.read_text().split("</style>")[1])
    assert all("records/s" in text and "p99" not in text for text in shown)
    ycsbpy.run("workloadc", properties=table.where, operationcount=10, force=True, save=tmp_path / "run.json")
    with pytest.raises(UsageError, match="--ingest"):
        ycsbpy.compare(report, tmp_path / "run.json")
    both = CliRunner().invoke(app, ["report", str(report), str(tmp_path / "run.json"), "-o", str(page)])
    assert (both.exit_code, "load.json is left out" in both.stderr) == (0, True)


def test_progress_counts_records(table, service):
    seen, reported = [], threading.Event()
    service.before = lambda event, _: event == "confirm" and reported.wait(60) and None

    def on_progress(progress):
        seen.append(progress)
        if progress.throughput:
            reported.set()

    table.load(ingest=True, on_progress=on_progress)
    assert reported.is_set()
    assert all(math.isnan(progress.p99_ms) for progress in seen)


def test_later_reports_say_so_and_still_rank(cluster, table, service, tmp_path):
    ordinary, files = Table(cluster), [tmp_path / "ordinary.json", tmp_path / "ingested.json"]
    ordinary.load(**{"batch.size": 100})
    table.load(ingest=True)
    for each, file in zip((ordinary, table), files, strict=True):
        ycsbpy.run("workloadc", properties=each.where, operationcount=300, force=True, save=file)
    assert [read_document(str(file)).environment.get("ingested") for file in files] == [None, True]

    text = str(ycsbpy.compare(*files))
    assert "was ingested" in text
    assert "different work" not in text


def test_an_interrupted_load_resumes_with_the_ranges_that_are_left(table, service):
    first = interrupted_load(table, service)
    assert (first.records, first.accounting.not_started) == (200, 200)
    assert ProblemKind.FILES_LEFT in kinds_of(first)
    notes = table.notes()
    assert [json.loads(text)["next"] for name, text in notes.items() if name.startswith("load-")] == [0]
    assert json.loads(notes["ingested"])["records"] == 200
    with pytest.raises(RunError, match="200 of 400"):
        ycsbpy.run("workloadc", properties=table.where, force=True)
    with pytest.raises(UsageError, match="--resume"):
        table.load(ingest=True, dataintegrity=True)

    rest = table.resume(pre_split=7)
    assert rest.records == rest.accounting.planned == 200
    assert sum(service.ingests) == RECORDS
    assert "ingested" not in table.notes()
    assert table.command("verify", "data").exit_code == 0


@pytest.mark.parametrize("name", ["ingest", "load.ingest"])
def test_an_ordinary_load_can_complete_it(table, service, name):
    interrupted_load(table, service)
    assert table.resume(**{name: False, "batch.size": 100}).records == RECORDS
    assert len(service.ingests) == 2
    assert "ingested" not in table.notes().keys() | json.loads(table.notes()[""]).keys()
    assert table.command("verify", "data").exit_code == 0


def test_finished_ranges_do_not_count_if_their_records_are_gone(table, service):
    interrupted_load(table, service)
    keys = list(table.rows())
    table._with_driver(lambda driver, _: driver.access(table.name).delete_many(keys))
    assert table.resume().records == RECORDS


def test_missing_records_fail_the_load(table, service):
    service.on_ingest = lambda pairs: table.put(pairs[:1])
    assert table.load(ingest=True).problems[0].kind == ProblemKind.RECORDS_LOST


def test_it_waits_for_a_peer_that_is_down_and_then_gives_up(table, service):
    service.stop_store(2).wait()
    result = table.command("load", "--ingest", "--give-up-after", "3")
    assert result.exit_code == 1
    assert "store 2 at 127.0.0.1:1 has been unreachable" in result.stderr
    assert "it gives up after 3 s" in result.stderr
    assert not service.uploads

    service.start_store(2)
    assert table.resume().records == 1000


def test_it_does_not_wait_for_a_peer_without_its_monitor(table, service, monkeypatch):
    monkeypatch.setattr(PhaseMonitor, "check_for_stalls_and_errors", Mock(side_effect=KeyError("a bug")))
    service.stop_store(2).wait()
    with pytest.raises(KeyError, match="a bug"):
        table.load(ingest=True)
    assert not service.uploads


def test_a_file_whose_ingest_got_no_response_has_an_unknown_outcome(table, service):
    def lose_response(event, _store_id):
        if event == "answer":
            service.stop_store(1)
            raise Abort(grpc.StatusCode.UNAVAILABLE, "Socket closed")

    service.before = lose_response
    ended = table.load(ingest=True, threads=1, give_up_after=2).accounting
    assert (ended.ok, ended.unknown, ended.not_started) == (0, 100, 300)


def test_it_gives_up_on_a_store_that_refuses_uploads_and_names_what_is_left(table, service, monkeypatch):
    def refuse(event, store_id):
        if (event, store_id) == ("confirm", 3):
            raise Abort(grpc.StatusCode.UNKNOWN, "DiskSpaceNotEnough")

    monkeypatch.setattr(loader, "_DELAYS_AFTER_FAILED_UPLOADS_S", (0.001,) * 4)
    service.before = refuse
    summary = table.load(ingest=True, threads=1)
    assert (summary.problems[0].kind, summary.problems[0].exit_code) == (ProblemKind.GAVE_UP, 1)
    assert ProblemKind.FILES_LEFT in kinds_of(summary)
    assert len(service.stores[1].files) == 5

    service.before = lambda event, store_id: None
    assert table.resume().records == RECORDS


def test_it_stops_at_a_witness(table, service):
    service.add_peer(service.regions[0], service.add_store(), is_witness=True)
    problem = table.load(ingest=True).problems[0]
    assert (problem.kind, problem.exit_code) == (ProblemKind.GAVE_UP, 1)
    assert not service.uploads


@pytest.mark.parametrize(
    "flags",
    [
        "-p insertstart=10",
        "-p insertcount=10",
        "--workers 2",
        "--shard 1/2 --seed 1",
        "--target 100",
        "--slo p99<1s",
        "-p dataintegrity=strict",
        "--history {folder}/history.jsonl",
        "-p workload=closedeconomy -p updateproportion=0",
        "{folder}/own.py",
    ],
)
def test_what_only_an_ordinary_load_does_is_refused(table, service, flags, tmp_path):
    (tmp_path / "own.py").write_text("import ycsbpy\nclass Own(ycsbpy.CoreWorkload): pass\n")
    result = table.command("load", "--ingest", *flags.format(folder=tmp_path).split())
    assert result.exit_code == 2
    assert result.stderr.count("\n") == 1
    assert "--ingest " in result.stderr
    assert not table.notes()


def test_a_scenario_is_refused_and_keeps_a_parameter_of_that_name(table, service):
    scenario, seen = ycsbpy.Scenario("own", recordcount=1), []
    scenario.parameter("ingest", "no")

    @scenario.load
    async def put(db, draw, ingest: str):
        seen.append(ingest)
        await db.put(b"key", b"value")

    with pytest.raises(UsageError, match="core workload"):
        ycsbpy.load(scenario, properties={**table.where, "load.ingest": True}, force=True)
    ycsbpy.load(scenario, properties=table.where, ingest="mine", force=True)
    assert set(seen) == {"mine"}


def test_a_driver_keeps_a_property_of_that_name():
    config = make_config({"ingest": "mine"}, extra=[Property("ingest", Kind.TEXT, "", "Its own.")])
    assert (config.text("ingest"), config.boolean("load.ingest")) == ("mine", False)


def test_a_table_with_records_is_refused(table, service):
    table.put([(b"other", b"\0")])
    with pytest.raises(UsageError, match="needs an empty table"):
        table.load(ingest=True)
    assert not table.notes()


def test_it_continues_an_ordinary_load_with_batches(table, service):
    def stop_after_progress(progress):
        if progress.throughput:
            stop.request()

    stop = StopSignal()
    table.load(recordcount=10**6, stop=stop, on_progress=stop_after_progress)
    stop = StopSignal()
    rest = table.resume(ingest=True, stop=stop, on_progress=stop_after_progress)
    assert (rest.ingest_method, rest.batch, len(service.uploads)) == ("batches", 100, 0)


@pytest.mark.parametrize(("is_other_exclusive", "ingests"), [(False, True), (True, False)])
def test_nobody_else_may_write_meanwhile(table, service, is_other_exclusive, ingests):
    async def beside_writer(_driver, opened):
        async with send_periodic_heartbeats(opened, WriterProcessInfo("load", is_exclusive=is_other_exclusive)):
            await asyncio.to_thread(table.load, ingest=ingests)

    with pytest.raises(UsageError, match="is in use"):
        table._with_driver(beside_writer)
    assert not table.notes()


def test_an_old_store_gets_batches_even_with_force(table, service, monkeypatch):
    def with_old_store(directory):
        return [*stores(directory), service.stores[service.add_store(version="7.1.5")].info]

    stores = PdDirectory.stores
    monkeypatch.setattr(PdDirectory, "stores", with_old_store)
    monkeypatch.setattr("ycsbpy.databases.tikv.database.check_free_space", None)
    monkeypatch.setattr("ycsbpy.databases.tikv.database.find_unavailable_stores", AsyncMock(return_value=()))
    summary = table.load(ingest=True)
    assert (summary.ingest_method, len(table.rows()), len(service.uploads)) == ("batches", RECORDS, 0)
    assert "7.1.5" in " ".join(map(str, summary.problems))


@pytest.mark.parametrize("properties", [{"tikv.ttl": 600}, {"tikv.apiversion": "V2"}, {"tikv.cf": "lock"}], ids=str)
def test_settings_that_files_cannot_follow_get_batches_even_with_force(properties):
    config = make_config({"tikv.pd": "127.0.0.1:1", "force": True, **properties})
    running = Mock(job=Mock(config=config))
    cluster = Mock(is_tikv_emulator=False, tikv_settings=TikvSettings.from_config(config))
    assert not asyncio.run(checks.find_stores_for_files(running, cluster, TikvPythonDriver))
    running.warn.assert_called_once()


@pytest.mark.parametrize(
    ("properties", "flag", "method"),
    [
        ({"load.ingest": True}, None, "files"),
        ({"load.ingest": True}, False, ""),
        ({"load.ingest": False}, True, "files"),
    ],
)
def test_the_property_asks_for_it_unless_the_flag_overrides_it(table, service, properties, flag, method):
    assert table.load(ingest=flag, **properties).ingest_method == method


@pytest.mark.parametrize("kind", ["raw", "txn"])
@pytest.mark.parametrize(
    ("version", "other_table", "force", "gets_files"),
    [
        ("8.5.7", "a", False, False),
        ("8.5.7", "z", False, False),
        ("8.5.7", "", False, True),
        ("8.5.8", "a", False, True),
        ("8.5.7", "a", True, True),
    ],
)
def test_stores_whose_ingests_can_corrupt_other_data_get_batches(
    monkeypatch, kind, version, other_table, force, gets_files
):
    def with_version(directory):
        found = stores(directory)
        found[0].version = version
        return found

    stores = PdDirectory.stores
    with MiniCluster(stores=1) as cluster, import_service(monkeypatch, is_txn=kind == "txn") as service:
        table = Table(cluster, kind)
        if other_table:
            ycsbpy.load("workloada", properties=table.where | {"table": other_table}, recordcount=1, fieldlength=1)
        monkeypatch.setattr(Cluster, "is_tikv_emulator", False)
        monkeypatch.setattr(PdDirectory, "stores", with_version)
        service.on_ingest = table.put
        summary = table.load(ingest=True, force=force)
        assert (summary.records, len(table.rows())) == (RECORDS, RECORDS)
    assert bool(service.uploads) == gets_files
    assert (ProblemKind.CHECK_OVERRIDDEN in kinds_of(summary)) == force


def test_regions_follow_the_size_of_the_stores_and_settings_are_named(table, service, monkeypatch):
    monkeypatch.setattr(checks, "fetch_store_settings", lambda *_: {"coprocessor.region-split-size": "64KiB"})
    summary = table.load(ingest=True, pre_split=2, threads=64, **{"batch.size": 10})
    assert (len(service.regions), summary.clients) == (7, 3)
    warnings = " ".join(map(str, summary.problems))
    assert all(name in warnings for name in ("pre_split=2", "threads=64", "batch.size=10"))


def test_the_embedded_cluster_gets_batches(table):
    result = table.command("load", "--ingest")
    assert result.exit_code == 0
    assert "takes no files" in result.stderr
    assert "BATCH_INSERT" in result.stdout
    assert len(table.rows()) == 1000
    assert "ingested" not in json.loads(table.notes()[""])


def test_runs_ignore_it(table):
    table.load(**{"batch.size": 100})
    summary = ycsbpy.run("workloadc", properties=table.where, ingest=True, operationcount=10, force=True, target=1000)
    assert summary.accounting.ok == 10


def test_a_sweep_loads_a_table_of_each_kind(table, service, tmp_path):
    def put(pairs):
        table.name = pairs[0][0].partition(b":")[0].decode()
        table.put(pairs)

    service.on_ingest = put
    properties = {"tikv.pd": table.where["tikv.pd"], "recordcount": 100, "operationcount": 100, "force": True}
    result = ycsbpy.sweep(
        "workloadc", vary={"load.ingest": [False, True]}, properties=properties, repeat=1, out=tmp_path
    )
    assert sum(service.ingests) == 100
    assert "no effect" not in str(result)
