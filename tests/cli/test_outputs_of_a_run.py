"""What a run writes keeps users' text and settings, and names its units."""

import csv

import pytest
from click.testing import CliRunner
from comparekit import compared

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.errors import NotSupportedError
from ycsbpy.measure.summary import Interval
from ycsbpy.ops import KIND_NAMES, Operation, OpKind
from ycsbpy.report.formatting.details import phase_details
from ycsbpy.report.formatting.durability import find_database_setup
from ycsbpy.report.page.run_report import render_run_report
from ycsbpy.report.storage.report_sources import NamedReport
from ycsbpy.workload.trace_formats.reader import TraceReader


@pytest.fixture(autouse=True)
def _in_a_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(
    "words",
    [
        *(f"run {flag} a {flag}=b" for flag in ("--report", "--json", "--hlog", "--hgrm", "--history", "--junit")),
        "run --metrics-listen a --metrics-listen b",
        "report -oa --output b",
        "report --csv a --csv b",
        "compare --json a --json b",
        "merge -o a --output b",
        "sweep --out a --out b",
        "playground --data-dir a --data-dir b",
    ],
)
def test_an_output_that_is_named_twice_gets_a_warning(words):
    flag = words.replace("=", " ").split()[-2]
    assert f"warning: {flag} is given 2 times" in CliRunner().invoke(app, [*words.split(), "--help"]).stderr


def test_repeatable_flags_get_no_warning():
    words = "run -P a -P b --baseline a --baseline b --json c --table --json --help"
    assert not CliRunner().invoke(app, words.split()).stderr


@pytest.mark.parametrize(("name", "cell"), [('=1,"x', "'=1,\"x"), ("-1+1", "'-1+1"), ("add-item", "add-item")])
@pytest.mark.parametrize("profile", ["ycsb", "go-ycsb"])
def test_the_name_of_a_kind_stays_one_cell_of_text(tmp_path, name, cell, profile):
    class Named(ycsbpy.Workload):
        kind_names = tuple(name if each == "INSERT" else each for each in KIND_NAMES)

        def draw(self, phase, number):
            return Operation(number, OpKind.INSERT, b"key", values={"field0": b"x"})

    properties = {"measurementtype": "raw", "measurement.raw.output_file": "raw.csv", "profile": profile}
    summary = ycsbpy.run(
        database="memory", workload=Named(), recordcount=1, operationcount=1, hlog="log", properties=properties
    )
    header, row, *_ = csv.reader((tmp_path / "raw.csv").read_text().splitlines())
    assert (row[0], len(row)) == (cell, len(header))
    assert len(next(csv.reader((tmp_path / "log").read_text().splitlines()[-1:]))) == 5
    assert summary.glance().count == summary.glance(name).count == 1


def test_a_csv_trace_needs_no_sizes(tmp_path):
    (tmp_path / "trace.csv").write_text("at,kind,key\n1,insert,a\n2,read,a\n")
    reader = TraceReader("trace.csv", "usertable")
    assert [(each.operation_type, each.key, each.value_size) for each in reader] == [
        (OpKind.INSERT, b"a", None),
        (OpKind.READ, b"a", None),
    ]
    assert '"size"' in reader.warnings()[0]


def test_the_hint_for_a_keyspace_is_given_once():
    from ycsbpy.config import TikvSettings, make_config
    from ycsbpy.drivers.registry import _choose_tikv_driver

    with pytest.raises(NotSupportedError) as raised:
        _choose_tikv_driver(TikvSettings.from_config(make_config({"tikv.keyspace": "mine"})))
    assert str(raised.value).count("tikv.apiversion=V2") == 1


def test_a_load_in_batches_leads_with_its_records():
    summary = ycsbpy.load("workloada", database="memory", recordcount=130, properties={"batch.size": 50}, save="a.json")
    assert (summary.glance().count, summary.glances()[0].unit) == (3, "ops")  # as in earlier releases
    glance = summary.glance(records=True)
    assert (glance.count, glance.unit, glance.rate) == (130, "records", pytest.approx(summary.throughput))
    assert (summary.accounting.ok, summary.block_sizes) == (3, {})  # as in JSON and in go-ycsb's output
    assert phase_details(summary, below_table=True)[0] == ("Records", "130 loaded")
    assert Interval(0, 10**9, summary.series, {}, batch=50).glance(records=True).rate == 150
    page = render_run_report(ycsbpy.read_document("a.json"))
    for text in (ycsbpy.table(summary), repr(summary), summary._repr_html_(), page):
        assert "records/s" in text
        assert "ops/s" not in text


def test_a_sweep_of_batch_sizes_counts_records():
    result = ycsbpy.sweep(
        "workloadc", vary={"batch.size": [1, 16]}, database="memory", recordcount=20, operationcount=32, out="out"
    )
    assert "records/s" in result.table()[0]
    assert any("batch" in note for note in result.notes)


def test_sqlite_reports_its_durability():
    def load(mode):
        properties = {"sqlite.db": f"{mode}.db", "sqlite.journalmode": mode}
        ycsbpy.load("workloada", database="sqlite", recordcount=2, properties=properties, save=f"{mode}.json")
        return NamedReport(mode, ycsbpy.read_document(f"{mode}.json"))

    wal, delete = load("wal"), load("delete")
    setups = [find_database_setup(each.document) for each in (wal, delete)]
    assert [setup.syncs for setup in setups] == [False, True]
    assert setups[0].write_settings == {"journal_mode": "wal", "synchronous": "normal"}
    assert any("acknowledged" in text for text in compared([wal], [delete]).warnings)
