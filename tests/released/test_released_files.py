"""The files of released versions can be read whole. Those of newer versions are refused."""

import json
import pickle
from dataclasses import replace
from itertools import product

import pytest
from click.testing import CliRunner
from releases import RELEASED, RELEASES, unpacked

from ycsbpy import make_config, read_document, write_document
from ycsbpy.cli.app import app
from ycsbpy.databases.tikv.playground import statedir
from ycsbpy.databases.tikv.playground.marker_file import read_data_dir_topology
from ycsbpy.errors import NotSupportedError, UsageError
from ycsbpy.formats import VersionedFormat
from ycsbpy.jobs.strict_checks import build_data_verification_workload

FIRST, SECOND = (RELEASED / release / "report.json" for release in RELEASES[:2])
WITH_PICKLES = RELEASES[RELEASES.index("dd26457a") : RELEASES.index("059bea54")]


def command(*arguments, exit_code=0):
    done = CliRunner().invoke(app, list(map(str, arguments)), catch_exceptions=False)
    assert done.exit_code == exit_code, done.output
    return " ".join(done.output.split())


def changed(path, phase=(), **members):
    data = json.loads(FIRST.read_text()) | members
    data["phases"][0].update(phase)
    path.write_text(json.dumps(data))
    return str(path)


def assert_within(old, new):
    if isinstance(old, dict | list):
        for key, part in old.items() if isinstance(old, dict) else enumerate(old):
            if key != "histogram":  # its compression depends on the version of zlib
                assert_within(part, new[key])
    else:
        assert old == new


@pytest.mark.parametrize("release", RELEASES)
def test_a_report_loses_nothing(release, tmp_path):
    path, copy = RELEASED / release / "report.json", tmp_path / "copy.json"
    for source in (path, copy):
        write_document(pickle.loads(pickle.dumps(read_document(str(source)))), str(copy))
        assert_within(json.loads(path.read_text()) | {"schema": 2}, json.loads(copy.read_text()))


@pytest.mark.parametrize(
    ("release", "name"),
    [
        *product(WITH_PICKLES, ["summary", "tikv", "tpcc", "capacity"]),
        *product(WITH_PICKLES[WITH_PICKLES.index("9e89d579") :], ["during"]),
        *product(WITH_PICKLES[WITH_PICKLES.index("6b790a5e") :], ["lost"]),
    ],
)
def test_a_report_of_each_kind_loses_nothing(release, name, tmp_path):
    report, copy = unpacked(release, "pickles", tmp_path) / f"{name}.json", tmp_path / "copy.json"
    document = read_document(str(report))
    if name in ("summary", "during", "lost"):
        assert "UPDATE" in document.phases[-1]._repr_html_()
    write_document(pickle.loads(pickle.dumps(document)), str(copy))  # as workers send it
    assert_within(json.loads(report.read_text()), json.loads(copy.read_text()))


def made_later(document, path):
    """A copy would be the same run, which ``compare`` refuses."""
    phases = tuple(replace(phase, started_wall_ns=phase.started_wall_ns + 10**12) for phase in document.phases)
    write_document(replace(document, phases=phases), str(path))
    return path


def test_the_periods_of_a_report_are_shown(tmp_path):
    report, copy = unpacked("9e89d579", "pickles", tmp_path) / "during.json", tmp_path / "copy.json"
    document = read_document(str(report))
    write_document(document, str(copy))
    assert_within(json.loads(report.read_text()), json.loads(copy.read_text()))
    [impact] = document.phases[0].impacts
    assert impact.during.changes
    command("report", report)
    assert "add_stores" in (tmp_path / "during.html").read_text()
    assert "READ" in command("compare", report, made_later(document, copy))


def test_the_lost_writes_and_the_downtime_of_a_report_are_shown(tmp_path):
    report, copy = unpacked("6b790a5e", "pickles", tmp_path) / "lost.json", tmp_path / "copy.json"
    document = read_document(str(report))
    write_document(document, str(copy))
    assert_within(json.loads(report.read_text()), json.loads(copy.read_text()))
    [summary] = document.phases
    assert (summary.write_check.lost, summary.write_check.lost_spans_s, document.exit_code) == (5, ((0.394, 0.595),), 3)
    assert summary.impacts[0].during.downtime_s == 2.785017856
    command("report", report)
    assert "5 of 182 probe writes" in (tmp_path / "lost.html").read_text()
    assert "downtime" in command("compare", report, made_later(document, copy)).lower()


def test_the_tables_of_a_sqlite_file(tmp_path):
    file = ("sqlite", "-p", f"sqlite.db={unpacked('9e89d579', 'sqlite', tmp_path)}/bench.db")
    assert "begins at record 10" in command("load", *file, "--table", "half", "--resume")
    baseline = ("-P", "workloada", "-p", "operationcount=90", "--baseline", tmp_path / "sqlite.json")
    assert "READ.p99" in command("run", *file, "--table", "plain", *baseline)
    for table in ("plain", "go", "half"):
        assert "20 of 20 records are there" in command("verify", "data", *file, "--table", table)
        assert "and its manifest" in command("drop", *file, "--table", table, "--yes")
    carts = (*file, "-P", tmp_path / "carts.py")
    assert "all successful" in command("run", *carts, "-p", "recordcount=20", "-p", "operationcount=20")
    assert "dropped the table carts" in command("drop", *carts, "--yes")


def test_seconds_of_schema_1_have_their_figures_and_no_others():
    stored = json.loads(FIRST.read_text())["phases"][0]["windows"][1][2]
    window = read_document(str(FIRST)).phases[0].windows[1]
    assert window.glance().p50_ns == stored["Intended-TOTAL"]["percentiles_ns"]["50"]
    assert window.glance("READ", service=True).p99_ns == stored["READ"]["percentiles_ns"]["99"]
    assert window.glance().count == stored["TOTAL"]["count"]
    with pytest.raises(UsageError, match="p75 of a second cannot be computed"):
        window.get("READ").service.value_at_percentile(75)


@pytest.mark.parametrize(
    ("phase", "title", "exit_code"),
    [
        ({"integrity_violations": 1}, "Wrong data", 3),
        ({"stopped_by": "interrupt"}, "Interrupted", 130),
        ({"accounting": {"planned": 91, "ok": 90, "failed": 1}}, "Operations failed", 1),
        ({"target": 80}, "Target missed", 0),
    ],
)
def test_a_bad_run_of_schema_1_does_not_look_good(phase, title, exit_code, tmp_path):
    document = read_document(changed(tmp_path / "old.json", phase))
    assert ([one.title for one in document.phases[0].problems], document.exit_code) == ([title], exit_code)


def test_the_page_of_schema_1_has_its_charts_and_none_of_its_secrets(tmp_path):
    old = changed(tmp_path / "old.json", config={"db.password": "0ld-one"}, problems=["0ld-one: refused"])
    command("report", old)
    page = (tmp_path / "old.html").read_text()
    assert "READ latency" in page
    assert "no histograms for each second" in page
    assert "0ld-one" not in page


def test_schema_1_is_a_baseline():
    assert "histograms" in command("compare", FIRST, SECOND)
    assert "READ.p99" in command("run", "memory", "-P", "workloada", "--baseline", FIRST)


def test_a_report_may_name_a_driver_that_is_gone(tmp_path):
    old = changed(tmp_path / "old.json", database="tikv-python", config={"tikv.driver": "tikv-python"})
    assert read_document(old).database == "tikv-python"
    command("report", old)
    assert "READ.p99" in command("compare", old, SECOND)


def test_reports_of_schema_1_are_merged_if_they_ran_together(tmp_path):
    began = read_document(str(FIRST)).phases[0].started_wall_ns
    beside, later = (changed(tmp_path / f"{ns}.json", {"started_wall_ns": began + ns}) for ns in (10**6, 10**12))
    assert "time line" in command("merge", FIRST, beside, "-o", tmp_path / "all.json")
    assert read_document(str(tmp_path / "all.json")).phases[0].series["TOTAL"].count == 180
    assert "at the same time" in command("merge", FIRST, later, exit_code=2)
    assert "same run" in command("merge", FIRST, changed(tmp_path / "copy.json"), exit_code=2)


def test_a_trace_and_a_history(tmp_path):
    folder, report = RELEASED / "aa55b3b", tmp_path / "replay.json"
    command("replay", folder / "trace.jsonl", "memory", "--preload", "--json", report)
    assert {kind: one.done for kind, one in read_document(str(report)).phases[0].by_kind.items()} == {
        "READ": 4,
        "UPDATE": 6,
    }
    assert "12 " in command("verify", "history", folder / "history.jsonl")


def test_a_sweep_is_continued_and_its_trace_replayed(tmp_path):
    folder = unpacked("b6362a7", "sweep", tmp_path) / "sweep"
    first = (folder / "threadcount=1.1.json").read_bytes()
    (folder / "threadcount=2.1.json").unlink()
    sizes = ("-P", "workloada", "-p", "recordcount=20", "-p", "operationcount=50")
    assert "1 of 2 runs" in command("sweep", "memory", *sizes, "--vary", "threadcount=1,2", "--resume", "--out", folder)
    assert (folder / "threadcount=1.1.json").read_bytes() == first
    assert read_document(str(folder / "threadcount=2.1.json")).phases[0].accounting.ok == 50
    assert "Operations: 10 " in command("replay", RELEASED / "b6362a7" / "trace.jsonl", "memory", "--preload")


def test_a_sweep_of_the_last_version_is_continued_and_names_the_versions(tmp_path):
    folder = unpacked("5c4d0ef7", "sweep", tmp_path) / "sweep"
    sizes = ("-P", "workloada", "-p", "recordcount=20", "-p", "operationcount=50")
    sweep = ("sweep", "memory", *sizes, "--vary", "threadcount=1,2", "--resume", "--out", folder)
    assert "several versions" not in command(*sweep)
    (folder / "threadcount=2.1.json").unlink()
    assert "several versions" in command(*sweep)


def test_versions():
    assert [VersionedFormat("trace", 2).check_version(data, "t") for data in ({}, {"version": 2})] == [1, 2]
    for wrong in (0, "1", True, None):
        with pytest.raises(UsageError, match="not a number from 1"):
            VersionedFormat("trace").check_version({"version": wrong}, "t")


def test_a_newer_report(tmp_path):
    assert "use a newer ycsbpy" in command("report", changed(tmp_path / "new.json", schema=3), exit_code=2)


def test_a_newer_log_of_writes(tmp_path):
    (tmp_path / "log").write_bytes((RELEASED / "aa55b3b" / "writes.acks").read_bytes().replace(b"acks 1", b"acks 2"))
    with pytest.raises(NotSupportedError, match="has version 2"):
        build_data_verification_workload(
            [str(tmp_path / "log")], make_config({"dataintegrity": "strict", "recordcount": 20})
        )


def test_a_newer_playground_is_left_alone(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    folder = statedir.playgrounds_root() / "new"
    folder.mkdir(parents=True)
    for name in ("state.json", "playground.json"):
        (folder / name).write_text('{"version": 2}')
    assert "use a newer ycsbpy" in command("playground", "--tag", "new", exit_code=2)
    assert "use a newer ycsbpy" in command("clean", "new", exit_code=2)
    with pytest.raises(NotSupportedError, match="has version 2"):
        read_data_dir_topology(folder)
    assert [path.read_text() for path in folder.iterdir()] == ['{"version": 2}'] * 2
