"""Through a link, the results are the last lines even if standard error is merged into them."""

import re

import pytest
from click.testing import CliRunner

from ycsbpy.cli.app import app
from ycsbpy.cli.java.results import java_position

SMALL = "-P workloadf -p recordcount=25 -p operationcount=40 --seed 1"
WITH_REMARKS = "-p debug.pprof=:0 --json run.json -v"
FAILS = "--slo p99<1ns"
PLAIN_ROW = r"[A-Z_]+ +- Takes\(s\): .*"
RAW_ROW = r"operation,timestamp_us,latency_us|[A-Z_]+,\d+,\d+"


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def merged_output(program, line, exit_code=0):
    done = CliRunner().invoke(app, line.split(), prog_name=program, catch_exceptions=False)
    assert done.exit_code == exit_code, done.output
    return done.output


@pytest.mark.parametrize(
    ("flags", "row"),
    [
        ("", PLAIN_ROW),
        ("-p outputstyle=table", r"[+|].*[+|]"),
        ("-p outputstyle=json", r"\[\{.*\}\]"),
        ("-p measurementtype=raw", RAW_ROW),
        ("-p histogram.percentiles.export=true -p histogram.percentiles.export.filepath=./", PLAIN_ROW),
    ],
)
@pytest.mark.parametrize(("more", "exit_code"), [("", 0), (FAILS, 5)])
def test_only_results_follow_the_banner_of_go_ycsb(flags, row, more, exit_code):
    output = merged_output("go-ycsb", f"run memory {SMALL} {WITH_REMARKS} {flags} {more}", exit_code)
    before, _, after = output.partition("Run finished")
    _, *results = after.splitlines()
    assert results
    assert [line for line in results if not re.fullmatch(row, line)] == []
    assert ("run.json" in before, before.count("ycsbpy: ")) == (True, bool(exit_code))


def test_raw_lines_follow_the_banner_if_the_table_gives_the_settings():
    merged_output("go-ycsb", "load sqlite -p sqlite.db=db -P workloada -p recordcount=9")
    output = merged_output("go-ycsb", "run sqlite -p sqlite.db=db -P workloadc -p measurementtype=raw")
    before, _, after = output.partition("Run finished")
    assert (before.count("\nREAD,"), after.count("\nREAD,")) == (0, 1000)


@pytest.mark.parametrize("kind", ["hdrhistogram", "histogram", "timeseries", "raw"])
@pytest.mark.parametrize(("more", "exit_code"), [("", 0), (FAILS, 5)])
def test_the_final_block_of_java_is_last_and_in_its_order(kind, more, exit_code):
    flags = f"-s -target 4000 -p measurement.interval=both -p measurementtype={kind} {more}"
    output = merged_output("ycsb", f"run memory {SMALL} {WITH_REMARKS} {flags}", exit_code)
    before, overall, after = output.partition("[OVERALL]")
    series = [re.fullmatch(r"\[(\S+)\], [^,]+, [\d.]+", line)[1] for line in (overall + after).splitlines()]
    measured = ["READ", "READ-MODIFY-WRITE", "CLEANUP", "UPDATE"]
    assert list(dict.fromkeys(series)) == ["OVERALL", *measured, *(f"Intended-{name}" for name in measured)]
    assert before.count("ycsbpy: ") == bool(exit_code)


@pytest.mark.parametrize(
    "printed_by_java",
    [
        ["CLEANUP", "INSERT", "INSERT-FAILED"],
        ["UPDATE-FAILED", "CLEANUP", "VERIFY"],
        ["READ", "CLEANUP", "READ-FAILED"],
    ],
)
def test_the_order_of_other_series(printed_by_java):
    positions = [java_position(series) for series in printed_by_java]
    assert positions == sorted(set(positions))
