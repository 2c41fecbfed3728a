"""What ycsbpy reports is what a binding has counted itself, and the binding gets what go-ycsb would give it."""

import json
import subprocess
from collections import Counter
from urllib.request import ProxyHandler, build_opener

import pytest
from tiny_checkout import failures, needs_go

import ycsbpy
from ycsbpy.errors import ClusterError, DataIntegrityError, NotSupportedError

pytestmark = [needs_go, pytest.mark.sanitized]
on_both_paths = pytest.mark.parametrize("engine", ["native", "python"])
FIELDS = [f"field{number}" for number in range(10)]


def values_in(store):
    return [value for record in store.saved["Records"].values() for value in record.values()]


def test_a_load_takes_the_steps_of_go_ycsb_and_writes_the_same_letters_on_both_paths(tiny):
    records = []
    for engine in ("native", "python"):
        summary = tiny.load(threads=3, engine=engine, seed=1, valueseed=1, dropdata=True)
        assert (summary.accounting.ok, summary.engine, failures(summary)) == (100, engine, {})
        steps = {"Create": 1, "InitThread": 3, "Insert": 100, "CleanupThread": 3, "Analyze": 1, "Close": 1}
        assert tiny.saved["Calls"] == steps
        records.append(tiny.saved["Records"])
    assert records[0] == records[1]
    assert Counter((len(value), value.isalpha()) for value in values_in(tiny)) == {(100, True): 1000}


@on_both_paths
def test_each_kind_of_operation_makes_its_calls_and_no_others(loaded, engine):
    mix = {f"{kind}proportion": 0.2 for kind in ("read", "update", "insert", "scan", "readmodifywrite")}
    summary = loaded.run(threads=20, engine=engine, dataintegrity=True, dropdata=True, maxscanlength=5, **mix)
    done = {kind: ended.ok for kind, ended in summary.by_kind.items()}
    assert (sum(done.values()), summary.empty_reads, failures(summary)) == (1000, 0, {})
    assert loaded.saved["Calls"] == {
        "Read": done["READ"] + done["READ_MODIFY_WRITE"],
        "Update": done["UPDATE"] + done["READ_MODIFY_WRITE"],
        "Insert": done["INSERT"],
        "Scan": done["SCAN"],
    } | {"Create": 1, "InitThread": 20, "CleanupThread": 20, "Close": 1}
    assert (loaded.saved["ReadFields"], loaded.saved["Openings"]) == (FIELDS, 2)
    assert len(loaded.saved["Records"]) == 100 + done["INSERT"]


@on_both_paths
@pytest.mark.parametrize(("more", "size"), [({}, 1000), ({"readallfields": False}, 100), ({"batch.size": 4}, 1000)])
def test_the_bytes_of_reads_are_counted(loaded, engine, more, size):
    assert loaded.run("workloadf", engine=engine, operationcount=40, **more).read_bytes == 40 * size


@on_both_paths
def test_the_rows_of_scans_are_counted_without_their_padding(loaded, engine):
    each_once = {"requestdistribution": "sequential", "operationcount": 100, "insertproportion": 0}
    summary = loaded.run("workloade", engine=engine, minscanlength=3, maxscanlength=3, **each_once)
    assert (summary.scanned_rows, summary.read_bytes) == (100, 0)  # the binding fills only the first row


def test_an_ingest_opens_the_binding_for_its_clients_and_sends_batches(tiny):
    summary = tiny.load(ingest=True, recordcount=2000)
    assert (summary.ingest_method, summary.batch, len(tiny.saved["Records"])) == ("batches", 100, 2000)
    assert tiny.saved["Calls"]["InitThread"] == 16


def test_deletes_remove_records(loaded):
    loaded.run(operationcount=30, readproportion=0, updateproportion=0, deleteproportion=1)
    assert len(loaded.saved["Records"]) == 70


@on_both_paths
@pytest.mark.parametrize(("database", "calls"), [("tiny", ("BatchRead", 50)), ("plain", ("Read", 1000))])
def test_batches_are_verified_whatever_the_order_of_their_rows(loaded, engine, database, calls):
    batches = {"batch.size": 20, "readallfields": False}
    summary = loaded.run("workloadf", database=database, engine=engine, dataintegrity=True, **batches)
    assert (summary.accounting.ok, failures(summary)) == (50, {})
    assert calls in loaded.saved["Calls"].items()


@on_both_paths
def test_a_read_may_reuse_its_map_within_a_batch(loaded, engine):
    options = {"database": "plain", "engine": engine, "tiny.reuse": True, "batch.size": 8}
    summary = loaded.run("workloadc", dataintegrity=True, **options)
    assert (summary.accounting.ok, failures(summary)) == (125, {})


def test_a_binding_may_use_the_measurements_of_go_ycsb(tiny, capfd):
    assert failures(tiny.load(fault=("measure", "Insert"))) == {}
    assert "measured Insert 100" in capfd.readouterr().err


def test_a_child_of_the_binding_can_be_interrupted(tiny):
    with pytest.raises(ClusterError, match="signal: interrupt"):
        tiny.load(fault=("child", "Create"))


def test_the_profiler_listens_where_the_property_says(tiny, tmp_path):
    command = tiny.command("load tiny -P workloada", fault=("wait", "Create"), **{"debug.pprof": "127.0.0.1:0"})
    with subprocess.Popen(command, cwd=tmp_path, stderr=subprocess.PIPE, text=True) as process:
        try:
            url = next(line.split()[-1] for line in process.stderr if "profiler is at" in line)
            with build_opener(ProxyHandler({})).open(f"{url}goroutine?debug=1") as response:
                assert b"serveRequests" in response.read()
        finally:
            (tmp_path / "go on").touch()
            process.communicate()
    assert process.returncode == 0


@on_both_paths
def test_empty_reads_count_as_misses(loaded, engine):
    loaded.change_records(dict.popitem)
    each_once = {"engine": engine, "requestdistribution": "sequential", "operationcount": 100}
    summary = loaded.run("workloadc", **each_once)
    assert (summary.accounting.ok, summary.empty_reads, summary.problems[0].kind) == (100, 1, "empty_reads")
    assert summary.problems[0].exit_code == 0
    loaded.change_records(dict.clear)
    for settings, exit_code in (({}, 1), ({"allowmisses": "100%"}, 0)):
        problems = loaded.run("workloadc", **each_once, **settings).problems
        assert ("empty_reads", exit_code) in [(problem.kind, problem.exit_code) for problem in problems]


@on_both_paths
def test_an_empty_read_never_passes_a_check(loaded, engine):
    loaded.change_records(dict.popitem)
    each_once = {"engine": engine, "requestdistribution": "sequential", "operationcount": 100}
    summary = loaded.run("workloadc", dataintegrity=True, **each_once, **{"batch.size": 10})
    assert (summary.integrity_violations, summary.integrity_missing, summary.problems[0].exit_code) == (0, 1, 3)


def test_verify_data_finds_a_wrong_and_a_missing_record(loaded):
    assert ycsbpy.verify_data(**loaded.options(dataintegrity=True)).records == 100
    loaded.change_records(lambda records: records[min(records)].update(field9="x" * 100))
    with pytest.raises(DataIntegrityError, match="field9"):
        ycsbpy.verify_data(**loaded.options(dataintegrity=True))
    loaded.change_records(dict.popitem)
    with pytest.raises(DataIntegrityError, match="1 record"):
        ycsbpy.verify_data(**loaded.options())
    with pytest.raises(ClusterError, match="go_key_not_found"):
        ycsbpy.verify_data(**loaded.options(**{"tiny.miss": "error"}))


def test_an_open_loop_counts_waiting_and_judges_slos(loaded):
    summary = loaded.run("workloadc", fault=("slow", "Read"), target=1000, operationcount=20, slo="p99<100ms")
    reads = summary.series["READ"]
    assert reads.service.min_ns >= 20e6
    assert reads.response.max_ns >= 380e6
    assert list(failures(summary)) == ["objective_missed"]


def test_a_warm_up_and_a_command_under_load_share_one_opening(loaded):
    calls = []
    summary = loaded.run(target=200, threads=4, warmup=0.2, during=lambda: calls.append(1), steady=1)
    assert (calls, len(summary.impacts), failures(summary)) == ([1], 1, {})
    assert (loaded.saved["Openings"], loaded.saved["Calls"]["InitThread"]) == (2, 4)


def test_a_search_keeps_its_clients_and_inserts_new_records(loaded):
    options = loaded.options(threads=5, insertproportion=0.5, readproportion=0.5)
    report = ycsbpy.capacity("workloadd", slo="p50<1s", minutes=0.05, max_rate=100, **options)
    saved = loaded.saved
    assert (report.capacity.clients, saved["Calls"]["InitThread"], saved["Openings"]) == (5, 5, 2)
    assert len(saved["Records"]) == 100 + saved["Calls"]["Insert"]


def test_a_sweep_uses_the_loaded_data(loaded):
    result = ycsbpy.sweep("workloadc", vary={"database": ["plain", "go:redis"]}, quiet=True, **loaded.options())
    assert result.exit_code == 0
    assert (loaded.saved["Openings"], len(loaded.saved["Records"])) == (3, 100)


def test_a_class_sends_its_own_fields_unchanged(tiny):
    class Carts(ycsbpy.Workload):
        fields = ycsbpy.Fields("owner")

        def draw(self, phase, number):
            if number % 2:
                return ycsbpy.Operation(number, ycsbpy.OpKind.READ, b"cart")
            return ycsbpy.Operation(number, ycsbpy.OpKind.INSERT, b"cart", values={"owner": b"#%d" % number})

    summary = tiny.run(Carts, operationcount=10)
    assert (summary.engine, summary.accounting.ok, summary.empty_reads) == ("native", 10, 0)
    assert (tiny.saved["Records"], tiny.saved["ReadFields"]) == ({"cart": {"owner": "#8"}}, ["owner"])


def test_a_trace_from_a_pipe_is_preloaded_and_replayed(tiny):
    trace = tiny.cli("trace tiny -P workloadc --count 300 --target 3000").stdout
    done = tiny.cli("replay - tiny --preload --threads 2 --json out.json", stdin=trace)
    assert done.returncode == 0, done.stderr
    assert tiny.saved["Calls"]["Read"] == 300
    assert set(tiny.saved["Records"]) == {json.loads(line)["key"] for line in trace.splitlines()}
    assert all(value.isalpha() for value in values_in(tiny))


def test_a_shard_loads_its_part(tiny):
    assert tiny.load(shard="1/4", seed=1, threads=8).accounting.ok == 25
    assert (len(tiny.saved["Records"]), tiny.saved["Calls"]["InitThread"]) == (25, 2)


def test_standard_output_has_only_results_and_no_output_has_a_secret(loaded, tmp_path):
    secret = {"tiny.password": "hunter22"}
    done = loaded.cli("run tiny -P workloadc --json out.json --report out.html", measurementtype="raw", **secret)
    assert Counter(line.split(",")[0] for line in done.stdout.splitlines()) == {"operation": 1, "READ": 1000}
    assert "tiny is opened with ***" in done.stderr
    assert "profiler" not in done.stderr
    assert loaded.saved["Properties"]["tiny.password"] == "hunter22"
    assert "hunter22" not in done.stderr + (tmp_path / "out.json").read_text() + (tmp_path / "out.html").read_text()


def test_a_history_and_a_fine_time_line_are_recorded(loaded, tmp_path):
    fine = {"measurementtype": "timeseries", "timeseries.granularity": 100}
    summary = loaded.run(history=tmp_path / "calls", threads=4, target=500, **fine)
    assert len(summary.windows) > summary.seconds + 2
    assert len((tmp_path / "calls").read_text().splitlines()) >= 1000


def test_scans_are_refused_if_the_binding_has_none(loaded):
    with pytest.raises(NotSupportedError, match="Scan"):
        loaded.run("workloade", database="plain")
    assert loaded.saved["Calls"] == {"Create": 1, "InitThread": 1, "CleanupThread": 1, "Close": 1}


def test_a_suite_skips_the_scans_that_the_binding_lacks(loaded):
    options = loaded.options(database="plain", operationcount=5)
    result = ycsbpy.sweep(suite=True, quiet=True, **options)
    assert (result.exit_code, [each.values["workload"] for each in result.variants]) == (0, list("abcfd"))
    assert "skipped" in [problem.kind for problem in result.problems]
