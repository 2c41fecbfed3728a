"""A gate passes only on proof, for the same work, and gives one answer wherever it is asked."""

import bz2
import gc
import gzip
import json
import lzma
import shlex
import shutil
import time
import weakref
from compression import zstd
from dataclasses import replace
from itertools import count
from pathlib import Path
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
from ycsbpy.report.storage.journal_folder import ReportAutosaveFolder
from ycsbpy.report.sweep.variants import SweepVariant
from ycsbpy.report.sweep_result import SweepResult

RUN = replace(reportkit.summary(6), target=None, problems=(), client_load=None, clients=1, impacts=())
CLOCK = count(1)
LOOSE = "rate -50%"
OUTAGE, COMMAND = (Impact(kind, "restart", 0) for kind in ("outage", "command"))
FAILURE = make_problem(ProblemKind.OBJECTIVE_MISSED, "p99", 5)


def report(speed=1, *, settings=None, driver=None, environment=None, database="redis", cluster=None, **changes):
    times = {"elapsed_ns": round(RUN.elapsed_ns / speed), "started_wall_ns": next(CLOCK) * reportkit.SECOND}
    phases = (replace(RUN, **times | changes),)
    return Document(
        "run", database, "", 0, {}, settings or {}, cluster or {}, driver or {}, phases, environment=environment or {}
    )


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


@pytest.mark.parametrize(
    ("other", "name"),
    [
        ({"settings": {"readproportion": "b"}}, "readproportion=b"),
        ({"database": "pg"}, "on pg"),
        ({"clients": 8}, "threadcount=8"),
    ],
)
def test_a_workload_without_new_runs_fails_the_gate_of_a_folder_or_several_files(tmp_path, other, name):
    usual = {"settings": {"readproportion": "a"}}
    old, new = tmp_path / "old", tmp_path / "new"
    saved(old / "a.json", report(**usual))
    unpaired = saved(old / "b.json", report(**usual | other))
    files = [saved(new / f"a{number}.json", report(**usual)) for number in (1, 2)]
    outputs = ["--json", tmp_path / "out", "--junit", tmp_path / "xml", "--report", tmp_path / "page"]
    for sources in ([new], files):
        done = invoke("compare", "--old", old, "--new", *sources, "--fail-on", LOOSE, "--allow-inconclusive", *outputs)
        assert (done.exit_code, json.loads((tmp_path / "out").read_text())["gates"]) == (5, {LOOSE: "failed"})
        assert ET.parse(tmp_path / "xml").find("testsuite").get("failures") == "1"
        assert all(name in text for text in (done.stdout, done.stderr, (tmp_path / "page").read_text()))
        assert ycsbpy.compare(old, sources, fail_on=LOOSE).exit_code == 5
    ungated = ycsbpy.compare(old, new)
    assert (ungated.exit_code, bool(ungated.rows), name in ungated.warnings[0]) == (0, True, True)
    assert ycsbpy.compare(old, files[:1], fail_on=LOOSE).exit_code == 0
    Path(unpaired).rename(old / "b.failed.json")
    assert ycsbpy.compare(old, new, fail_on=LOOSE).exit_code == 0


def test_several_workloads_without_a_gate_name_the_one_that_is_missing():
    old = [of_workload("a"), of_workload("b"), of_workload("a", database="pg")]
    found = ycsbpy.compare(old, [of_workload("a"), of_workload("b")])
    assert all("on pg has no new run" in text for text in (str(found), found.to_markdown()))


COMPRESSORS = {"gz": gzip.compress, "xz": lzma.compress, "bz2": bz2.compress, "zst": zstd.compress, "GZ": gzip.compress}


def bytes_of(document, tmp_path):
    return Path(saved(tmp_path / "plain", document)).read_bytes()


@pytest.mark.parametrize("suffix", COMPRESSORS)
def test_the_compressed_reports_of_a_folder_count(tmp_path, suffix):
    folder, compress = tmp_path / "reports", COMPRESSORS[suffix]
    plain = saved(folder / "a.json", report())
    failed, compressed = folder / f"b.failed.json.{suffix}", folder / f"c.json.{suffix}"
    for path in (failed, compressed):
        path.write_bytes(compress(bytes_of(report(), tmp_path)))
    assert ycsbpy.compare(folder, report()).old == (plain, str(compressed))
    assert [run.file for run in ycsbpy.trend(folder).failed] == [str(failed)]


DAMAGES = {
    **{f"b.json.{suffix}": lambda data, each=each: each(data)[:-40] for suffix, each in COMPRESSORS.items()},
    "cut.json": lambda data: data[:12],
    "empty.json": lambda _: b"",
    "zeros.json": lambda data: bytes(len(data)),
    "page.json": lambda _: b"<html>404</html>",
    "unsigned.json": lambda data: data.replace(b'"tool"', b'"toil"'),
    "newer.json.gz": lambda data: gzip.compress(data.replace(b'"schema": 2', b'"schema": 99')),
    "b.json.lz4": lambda data: b"\x04\x22\x4d\x18\0" + data,
    "link.json": None,
}


@pytest.mark.parametrize("name", DAMAGES)
def test_a_file_that_is_named_like_a_report_and_cannot_be_read_is_an_error(tmp_path, name):
    folder, other = tmp_path / "reports", saved(tmp_path / "other.json", report())
    saved(folder / "a.json", report())
    if DAMAGES[name]:
        (folder / name).write_bytes(DAMAGES[name](bytes_of(report(), tmp_path)))
    else:
        (folder / name).symlink_to("gone")
    assert_every_reader_refuses(folder, other, [name])


def assert_every_reader_refuses(folder, other, names):
    for words in (
        ["compare", "--old", folder, "--new", other, "--last", 5, "--fail-on", LOOSE],
        ["compare", "--old", other, "--new", folder],
        ["run", "memory", "-P", "workloada", "--baseline", folder, "--json", folder / "next.json"],
        ["report", folder],
    ):
        done = invoke(*words)
        assert (done.exit_code, len(done.output.splitlines())) == (2, 1), done.output
        assert all(name in done.output for name in names)
    with pytest.raises(UsageError, match=names[-1]):
        ycsbpy.trend(folder)


def test_reports_from_the_future_are_refused(tmp_path):
    folder, other = tmp_path / "reports", saved(tmp_path / "other.json", report())
    saved(folder / "skewed.json", report(started_wall_ns=time.time_ns() + 60 * reportkit.SECOND))
    assert ycsbpy.compare(folder, other, fail_on=LOOSE).exit_code == 0
    names = [f"ahead{day}.json" for day in range(1, 6)]
    for day, name in enumerate(names, 1):
        saved(folder / name, report(started_wall_ns=time.time_ns() + day * 86_400 * reportkit.SECOND))
    assert_every_reader_refuses(folder, other, names)
    assert invoke("report", folder / names[0]).exit_code == 0


def test_a_killed_run_among_the_new_ones_passes_no_gate(tmp_path):
    old, new = saved(tmp_path / "old.json", report()), tmp_path / "new"
    saved(new / "1.json", report())
    journal = ReportAutosaveFolder(new / "2.json.unfinished-")
    journal.save_report(report(problems=(FAILURE,)))
    del journal  # which unlocks it, as the end of its process does
    assert "2.json.unfinished-" in invoke("report", new).output
    refused = invoke("compare", "--old", old, "--new", new, "--fail-on", LOOSE)
    assert refused.exit_code == 2
    assert invoke(*shlex.split(refused.output.rpartition(": ycsbpy ")[2])).exit_code == 0
    assert ycsbpy.compare(old, new, fail_on=LOOSE).exit_code == 5


def test_a_sweep_that_lacks_a_repetition_is_not_compared_until_it_is_resumed(tmp_path):
    sweep = ["sweep", *NIGHT[1:], "--vary", "threadcount=1,2", "--repeat", 2, "--out", tmp_path]
    assert invoke(*sweep).exit_code == 0
    old = Path(tmp_path, "threadcount=1.2.json").rename(tmp_path / "old")
    with pytest.raises(UsageError, match=r"lacks threadcount=1\.2\.json"):
        ycsbpy.compare(old, tmp_path)
    assert invoke(*sweep, "--resume").exit_code == 0
    assert len(ycsbpy.compare(old, tmp_path).new) == 4


TIKV = {"database": "tikv", "cluster": {"cluster_id": "1"}}


@pytest.mark.parametrize(
    ("old", "new", "code"),
    [
        ({"database": "pg"}, {"database": "memory"}, 5),
        ({"database": "pg"}, {"database": "mysql"}, 5),
        ({"database": "pg"}, {"database": "store:Kv"}, 5),
        (TIKV, TIKV | {"cluster": {"cluster_id": "2", "version": "v8.5.0+ycsbpy"}}, 5),
        (TIKV, TIKV | {"database": "python"}, 0),
        ({"database": "pg"}, {"database": "postgresql"}, 0),
    ],
)
def test_a_gate_needs_one_kind_of_database(old, new, code):
    old, new = report(**old), report(**new)
    assert ycsbpy.compare(old, new, fail_on=LOOSE, fail_inconclusive=False).exit_code == code
    assert Baseline.read(old, LOOSE, fail_inconclusive=False).compare(new)[0].exit_code == code
    assert ycsbpy.compare(old, new).row("rate").change.speed.value != "different work"


def test_a_result_in_python_is_judged_like_its_report(tmp_path):
    summary = ycsbpy.run("workloada", database="memory", recordcount=20, operationcount=200, save=tmp_path / "a.json")
    document = ycsbpy.read_document(str(tmp_path / "a.json"))
    found = ycsbpy.compare(replace(document, database="pg"), summary, fail_on=LOOSE, fail_inconclusive=False)
    assert (found.exit_code, "pg, memory" in found.problems[0].text) == (5, True)


NIGHT = ["run", "memory", "-P", "workloada", "-p", "recordcount=20", "-p", "operationcount=200", "--seed", "7"]


@pytest.mark.parametrize("is_folder", [False, True], ids=["file", "folder"])
@pytest.mark.parametrize(
    ("flags", "code", "kind"),
    [
        ([], 0, "not_compared"),
        (["--fail-on", LOOSE], 6, "inconclusive"),
        (["--fail-on", LOOSE, "--allow-inconclusive"], 0, "inconclusive"),
    ],
)
def test_the_first_run_that_passes_becomes_the_baseline_and_proves_nothing(tmp_path, is_folder, flags, code, kind):
    file = tmp_path / "b.json"
    night = [*NIGHT, "--baseline", tmp_path if is_folder else file, "--json", file]
    assert invoke(*night, *flags, "--dry-run").exit_code == 2
    failed = invoke(*night, *flags, "--slo", "p50<0.001us")
    assert (failed.exit_code, [path.name for path in tmp_path.iterdir()]) == (5, ["b.failed.json"])
    first = invoke(*night, *flags)
    assert (first.exit_code, "becomes the baseline" in " ".join(first.output.split())) == (code, True)
    assert kind in [problem.kind for problem in ycsbpy.read_document(str(file)).headlines]
    second = invoke(*night, "--fail-on", "p50 +100000%", "--allow-inconclusive")
    assert (second.exit_code, "gate 'p50 +100000%'" in second.output) == (0, True)


def test_a_night_without_results_does_not_block_a_folder(tmp_path):
    saved(tmp_path / "1.failed.json", replace(report(), phases=()))
    assert invoke(*NIGHT, "--baseline", tmp_path, "--json", tmp_path / "2.json").exit_code == 0
    assert (tmp_path / "2.json").is_file()


def test_the_first_run_in_python_becomes_the_baseline(tmp_path):
    file = tmp_path / "b.json"
    summary = ycsbpy.run(
        "workloada", database="memory", recordcount=20, operationcount=20, baseline=file, save=file, fail_on=LOOSE
    )
    assert (summary.problems[0].exit_code, file.is_file()) == (6, True)


def test_a_missing_baseline_is_refused_unless_the_next_run_would_find_this_one(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("folder").mkdir()
    other = saved(tmp_path / "other.json", report())
    for words in (
        "--baseline b.json --json typo.json",
        "--baseline folder --json folder/b.txt",
        f"--baseline b.json --baseline {other} --json b.json",
    ):
        assert invoke(*NIGHT, *words.split()).exit_code == 2
    for baseline in ("b.json", "folder"):
        advice = invoke(*NIGHT, "--baseline", baseline).output.rpartition("add ")[2]
        assert invoke(*NIGHT, "--baseline", baseline, *shlex.split(advice)).exit_code == 0
        assert len(Baseline.read(baseline, ()).runs) == 1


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
