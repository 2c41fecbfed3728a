"""A gate passes only on proof, for the same work, and gives one answer wherever it is asked."""

import gc
import json
import shutil
import weakref
from dataclasses import replace
from itertools import count
from xml.etree import ElementTree as ET

import pytest
import reportkit
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.comparison.gate import Gate
from ycsbpy.comparison.settings import TLS_PROPERTIES
from ycsbpy.config.properties import PROPERTIES
from ycsbpy.drivers.registry import driver_properties
from ycsbpy.errors import UsageError
from ycsbpy.jobs.baseline import Baseline
from ycsbpy.measure.count_types import ClientLoad
from ycsbpy.measure.impacts import Impact
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.report.document import Document, write_document
from ycsbpy.report.run_extract import extract_run
from ycsbpy.report.storage import report_sources
from ycsbpy.report.sweep.variants import SweepVariant
from ycsbpy.report.sweep_result import SweepResult

RUN = replace(reportkit.summary(6), target=None, problems=(), client_load=None, clients=1, impacts=())
CLOCK = count(1)
LOOSE = "rate -50%"
OUTAGE, COMMAND = (Impact(kind, "restart", 0) for kind in ("outage", "command"))
FAILURE = make_problem(ProblemKind.OBJECTIVE_MISSED, "p99", 5)


def report(speed=1, *, settings=None, driver=None, environment=None, database="redis", **changes):
    times = {"elapsed_ns": round(RUN.elapsed_ns / speed), "started_wall_ns": next(CLOCK) * reportkit.SECOND}
    phases = (replace(RUN, **times | changes),)
    return Document("run", database, "", 0, {}, settings or {}, {}, driver or {}, phases, environment=environment or {})


def saved(path, document):
    path.parent.mkdir(exist_ok=True)
    write_document(document, str(path))
    return str(path)


def invoke(*words):
    return CliRunner().invoke(app, list(map(str, words)))


def sweep_of(old, new, gate):
    sides = {"old": old, "new": new}
    runs = {side: tuple(extract_run(side, one, gate.percentiles) for one in sides[side]) for side in sides}
    return SweepResult(tuple(SweepVariant({"env.build": side}, runs[side]) for side in sides), _gate=gate)


@pytest.mark.parametrize(
    ("speed", "flags", "code", "result", "outcome"),
    [
        (1, [], 0, "passed", "system-out"),
        (0.5, [], 6, "inconclusive", "failure"),
        (0.5, ["--fail-inconclusive"], 6, "inconclusive", "failure"),
        (0.5, ["--allow-inconclusive"], 0, "inconclusive", "skipped"),
        (0.1, ["--allow-inconclusive"], 5, "failed", "failure"),
    ],
)
def test_every_output_has_the_result_of_the_gate(tmp_path, speed, flags, code, result, outcome):
    files = saved(tmp_path / "old.json", report()), saved(tmp_path / "new.json", report(speed))
    outputs = ["--json", tmp_path / "out", "--junit", tmp_path / "xml", "--report", tmp_path / "page", "--markdown"]
    done = invoke("compare", *files, "--fail-on", LOOSE, *flags, *outputs)
    data = json.loads((tmp_path / "out").read_text())
    assert (done.exit_code, data["exit_code"], data["gates"]) == (code, code, {LOOSE: result})
    assert [case[0].tag for case in ET.parse(tmp_path / "xml").iter("testcase")] == ["system-out", outcome]
    assert all(f": {result}" in text for text in (done.stdout, (tmp_path / "page").read_text()))
    for text in (done.stdout, done.stderr, *((tmp_path / name).read_text() for name in ("out", "xml", "page"))):
        assert ("runs of each side" in text) == (result == "inconclusive")
    allowed = {"fail_inconclusive": False} if "--allow-inconclusive" in flags else {}
    assert ycsbpy.compare(*files, fail_on=LOOSE, **allowed).exit_code == code


@pytest.mark.parametrize("speed", [1, 0.9])
def test_the_advised_number_of_runs_decides(speed):
    def gate(runs):
        return ycsbpy.compare([report() for _ in range(runs)], [report(speed) for _ in range(runs)], fail_on="rate -5%")

    first = gate(1)
    (check,) = first.checks
    needed = int(check.runs_to_decide(1)) + 1
    assert (first.exit_code, f"about {needed} runs" in first.problems[0].text) == (6, True)
    assert gate(needed).exit_code == (0 if speed == 1 else 5)


OTHER_CONDITIONS = {
    "clients": {"clients": 32},
    "target": {"target": 1.0},
    "batches": {"batch": 2},
    "ingested": {"environment": {"ingested": True}},
    "outage": {"impacts": (OUTAGE,)},
    "command": {"impacts": (COMMAND,)},
    "failure": {"problems": (FAILURE,)},
    "records": {"settings": {"recordcount": "7"}},
    "tls": {"driver": {"tls": "on"}},
}


@pytest.mark.parametrize("side", ["old", "new"])
@pytest.mark.parametrize("name", OTHER_CONDITIONS)
def test_runs_that_cannot_be_compared_fail_even_if_too_little_evidence_is_allowed(tmp_path, name, side):
    usual = {"settings": {"recordcount": "5"}, "driver": {"tls": "off"}}
    old, new = (report(**usual | (OTHER_CONDITIONS[name] if each == side else {})) for each in ("old", "new"))
    found = ycsbpy.compare(old, new, fail_on=LOOSE, fail_inconclusive=False, junit_file=tmp_path / "xml")
    assert (found.exit_code, found.to_json()["gates"]) == (5, {LOOSE: "failed"})
    assert ET.parse(tmp_path / "xml").find("testsuite").get("failures") != "0"
    assert Baseline.read(old, LOOSE, fail_inconclusive=False).compare(new)[0].exit_code == 5
    assert ycsbpy.compare(old, new).exit_code == 0


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ({"clients": 8, "has_auto_clients": True}, {"clients": 900, "has_auto_clients": True}),
        ({"impacts": (COMMAND,)}, {"impacts": (COMMAND,)}),
        ({}, {"driver": {"tls": "on"}}),
        ({"settings": {"pg.options": "a", "label": "a"}}, {"settings": {"pg.options": "b", "label": "b"}}),
    ],
)
def test_our_own_choices_and_the_settings_under_test_are_the_same_work(old, new):
    assert ycsbpy.compare(report(**old), report(**new), fail_on=LOOSE).exit_code == 0


@pytest.mark.parametrize(
    ("name", "setting", "code"),
    [
        ("clients", "threadcount", 0),
        ("batches", "batch.size", 0),
        ("target", "target", 0),
        ("ingested", "load.ingest", 0),
        ("tls", "pg.sslmode", 0),
        ("tls", "etcd.endpoints", 0),
        ("tls", "mongodb.url", 0),
        ("tls", "pg.host", 5),
        ("tls", "pg.ssl_min_protocol_version", 5),
        ("tls", "env.openssl", 5),
        ("clients", "batch.size", 5),
    ],
)
def test_a_varied_setting_excuses_only_what_it_sets(name, setting, code):
    def exit_code(value):
        old = report(driver={"tls": "off"}, settings={setting: "1"})
        new = report(**{"driver": {"tls": "off"}, "settings": {setting: value}} | OTHER_CONDITIONS[name])
        return sweep_of([old], [new], Gate.parse(LOOSE)).exit_code

    assert (exit_code("2"), exit_code("1")) == (code, 5)


def test_a_setting_that_both_sides_of_a_row_share_excuses_nothing():
    variants = []
    for build, tls in (("old", "on"), ("new", "off")):
        run = extract_run(build, report(driver={"tls": tls}))
        variants.append(SweepVariant({"env.build": build, "pg.sslmode": "prefer"}, (run,)))
    assert SweepResult(tuple(variants), _gate=Gate.parse(LOOSE)).exit_code == 5


def test_rows_that_cannot_be_compared_for_one_reason_share_a_problem():
    variants = [
        SweepVariant({"env.build": build, "env.disk": disk}, (extract_run(build, report(driver={"tls": tls})),))
        for build, tls in (("old", "on"), ("new", "off"))
        for disk in ("ssd", "hdd", "nvme")
    ]
    result = SweepResult(tuple(variants), _gate=Gate.parse(LOOSE))
    (failure,) = (problem for problem in result.problems if problem.exit_code)
    assert (failure.kind, failure.exit_code) == (ProblemKind.NOT_COMPARED, 5)
    assert all(disk in failure.text for disk in ("ssd", "hdd", "nvme"))
    assert [comparison.exit_code for comparison in result.comparisons] == [5, 5, 5]


def test_the_properties_that_turn_tls_on_exist():
    for name in TLS_PROPERTIES:
        database = name.partition(".")[0]
        assert name in {entry.name for entry in (*PROPERTIES, *driver_properties(database))}


def test_a_run_in_which_nothing_succeeded_fails_the_gate():
    empty = report(series={})
    assert [ycsbpy.compare(*sides, fail_on=LOOSE).exit_code for sides in ((report(), empty), (empty, report()))] == [
        5,
        5,
    ]
    with pytest.raises(UsageError, match="no operation succeeded"):
        ycsbpy.compare(report(), empty)


@pytest.mark.parametrize(
    ("new", "is_replaced"), [({}, True), ({"speed": 0.5}, False), ({"speed": 0.1}, False), ({"clients": 32}, False)]
)
def test_only_a_run_that_passed_becomes_the_baseline(tmp_path, new, is_replaced):
    file = saved(tmp_path / "b.json", report())
    baseline = Baseline.read(file, LOOSE, fail_inconclusive=False)
    _, path = baseline.keep_failed_run_out_of_baseline(baseline.compare(report(**new))[0], file)
    assert path == (file if is_replaced else str(tmp_path / "b.failed.json"))


def test_a_run_that_was_set_aside_is_no_baseline_until_it_is_renamed(tmp_path):
    saved(tmp_path / "a.failed.json", report())
    assert ycsbpy.compare(tmp_path, report(), fail_on=LOOSE).exit_code == 5
    (tmp_path / "a.failed.json").rename(tmp_path / "a.json")
    saved(tmp_path / "b.failed.json", report(9))
    assert ycsbpy.compare(tmp_path, report(), fail_on=LOOSE).exit_code == 0


def test_a_run_is_not_compared_with_itself_and_counts_once(tmp_path):
    file = saved(tmp_path / "a.json", report())
    copy = shutil.copy(file, tmp_path / "copy.json")
    for other in (file, copy, tmp_path):
        done = invoke("compare", other, file, "--fail-on", LOOSE)
        assert (done.exit_code, len(done.output.splitlines())) == (2, 1)
    assert len(ycsbpy.compare(tmp_path, report()).old) == 1


@pytest.mark.parametrize("fail_on", ["p99 +80%", "p99 +30%", "p95 +20%", "rate -3%", "rate -20%"])
@pytest.mark.parametrize("load", [None, ClientLoad(1, 0.7, 0.3)])
def test_a_sweep_and_compare_give_one_answer(fail_on, load):
    old, new = (
        [report(speed, environment={"sweep_block": str(at)}, client_load=load) for at, speed in enumerate(speeds)]
        for speeds in ((1, 1.3, 0.8), (0.95, 1.22, 0.77))
    )
    found, sweep = ycsbpy.compare(old, new, fail_on=fail_on), sweep_of(old, new, Gate.parse(fail_on))
    assert (sweep.exit_code, sweep.comparisons[0].rows) == (found.exit_code, found.rows)
    assert load is None or found.exit_code


def of_workload(name, speed=1, **more):
    return report(speed * {"a": 1, "b": 10}[name], settings={"readproportion": name}, **more)


@pytest.mark.parametrize(("speed", "code"), [(1, 0), (0.1, 5)])
def test_each_workload_is_paired_with_its_own(tmp_path, speed, code):
    for night in range(3):
        for name in "ab":
            saved(tmp_path / "old" / f"{night}{name}.json", of_workload(name))
    new = [saved(tmp_path / "a.json", of_workload("a")), saved(tmp_path / "b.json", of_workload("b", speed))]
    files = {"html_file": tmp_path / "page", "junit_file": tmp_path / "xml"}
    found = ycsbpy.compare(tmp_path / "old", new, last=2, fail_on=LOOSE, **files)
    pairs = [([file[-7:-5] for file in part.old], part.exit_code) for part in found.workloads.values()]
    assert (found.exit_code, pairs) == (code, [(["1a", "2a"], 0), (["1b", "2b"], code)])
    for text in (str(found), found.to_markdown(), *(file.read_text() for file in files.values())):
        assert all(name in text for name in found.workloads)
    assert list(found.to_json()["workloads"]) == list(found.workloads)
    assert ycsbpy.compare(tmp_path / "old", new[1], fail_on=LOOSE).exit_code == code
    assert Baseline.read(tmp_path / "old", LOOSE).compare(of_workload("b", speed))[0].exit_code == code


@pytest.mark.parametrize("other", [{"database": "pg"}, {"clients": 8}])
def test_other_databases_and_clients_are_not_pooled(other):
    old = [report(), report(9, **other)]
    assert [ycsbpy.compare(old, new).old for new in (report(), report(**other))] == [("old 1",), ("old 2",)]


def test_a_workload_without_old_runs_fails_the_gate():
    assert ycsbpy.compare(of_workload("a"), [of_workload("a"), of_workload("b")], fail_on=LOOSE).exit_code == 5


def test_only_one_report_of_a_folder_is_in_memory_at_a_time(tmp_path, monkeypatch):
    class Marker(dict):  # a document has no weak references
        pass

    alive, peaks = weakref.WeakValueDictionary(), []

    def read(path):
        peaks.append(len(alive))
        alive[path] = marker = Marker(cpus=1)
        return report(environment=marker)

    for night in range(6):
        (tmp_path / f"{night}.json").touch()
    monkeypatch.setattr(report_sources, "read_document", read)
    assert len(ycsbpy.compare(tmp_path, report(), last=2, html_file=tmp_path / "page").old) == 2
    assert max(peaks) == 1


def test_reading_a_report_leaves_no_histograms_to_the_garbage_collector(tmp_path):
    file = saved(tmp_path / "a.json", report())
    gc.collect()
    gc.disable()
    try:
        before = count_histograms()
        ycsbpy.read_document(file)
        assert count_histograms() == before
    finally:
        gc.enable()


def count_histograms():
    return sum(type(each).__name__ == "HdrHistogram" for each in gc.get_objects())
