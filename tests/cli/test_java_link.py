"""Through a link named ``ycsb``, loads and runs print what scripts for Java YCSB parse."""

import json
import re
import shlex
import sqlite3
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

import pytest
from click.testing import CliRunner

from ycsbpy._native.recording import LatencyCounts
from ycsbpy.cli.app import app
from ycsbpy.cli.java.results import Counted, format_remaining_time, format_status_latencies
from ycsbpy.config import Latency
from ycsbpy.drivers.memory import MemoryDriver
from ycsbpy.measure.count_types import Series
from ycsbpy.ops import Outcome, Result

SMALL = "-P workloads/workloada -p recordcount=25 -p operationcount=40"
STATUS = r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d:\d{3} \d+ sec: (\d+) operations; (.*)"
LATENCIES = r"\[(\S+): Count=(\d+), Max=\d+, Min=\d+, Avg=[\d.]+, 90=\d+, 99=\d+, 99.9=\d+, 99.99=\d+\]"


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("ycsbpy.config.masking._known_secrets", set())


def ran(line, code=0, name="ycsb"):
    result = CliRunner().invoke(app, shlex.split(line), prog_name=name)
    assert result.exit_code == code, result.output
    return result


def counts(text):
    return {
        f"{series} {name}": int(count)
        for series, name, count in re.findall(r"^\[(\S+)\], (Operations|Return=\w+), (\d+)$", text, re.MULTILINE)
        if series != "CLEANUP"
    }


def test_each_stream_has_what_java_puts_there():
    result = ran(f"run memory {SMALL} -threads 2 -s -l first: -p scanproportion=0.5 -p unknown=1 -v")
    assert all(re.fullmatch(r"\[[A-Z]+\], [^,]+, [\d.]+", line) for line in result.stdout.splitlines())
    assert "GC" not in result.stdout
    assert re.match(r"Command line: run memory .* -threads 2 ", result.stderr)
    first, *_, last = statuses = re.findall(f"^first:{STATUS}$", result.stderr, re.MULTILINE)
    assert (first[0], last[0]) == ("0", "40")
    assert sum(int(count) for _, text in statuses for _, count in re.findall(LATENCIES, text)) == 40
    assert [line for line in result.stderr.splitlines() if line.count(", ") > 1 and " sec: " not in line] == []


@pytest.mark.parametrize(
    ("more", "streams"),
    [("", [False, False]), ("-s", [False, True]), ("-s -p measurementtype=timeseries", [True, True])],
)
def test_status_lines_need_the_flag(more, streams):
    result = ran(f"load memory {SMALL} {more}")
    assert [bool(re.search(STATUS, text)) for text in (result.stdout, result.stderr)] == streams


@pytest.mark.parametrize("interval", ["1ms", "50ms"])  # the short last batch falls into an interval, or after the last
def test_status_lines_add_up_to_the_result(interval):
    result = ran(f"load memory {SMALL} -p batch.size=2 -s -target 100 -p status.interval={interval}")
    assert sum(int(count) for _, count in re.findall(LATENCIES, result.stderr)) == 25


@pytest.mark.parametrize("command", ["load", "run"])
def test_cleanup_has_the_time_for_closing_once_for_each_thread(command, monkeypatch):
    clock = SimpleNamespace(ns=0, perf_counter_ns=lambda: clock.ns)

    async def close(_):
        clock.ns += 50_000_000

    monkeypatch.setattr("ycsbpy.jobs.job_connection.time", clock)
    monkeypatch.setattr(MemoryDriver, "close", close)
    lines = re.findall(r"^\[CLEANUP\], (\S+), (\S+)$", ran(f"{command} memory {SMALL} -threads 3").stdout, re.MULTILINE)
    figures = {name.removesuffix("Latency(us)"): float(value) for name, value in lines}
    assert figures.pop("Operations") == 3
    assert figures.keys() >= {"Average", "Min", "Max", "95thPercentile", "99thPercentile"}
    assert set(figures.values()) == {50_000}


@pytest.mark.parametrize(
    ("name", "more", "numbers", "warns"),
    [
        ("ycsb", "", range(10, 40), False),
        ("go-ycsb", "", range(10, 40), False),
        ("ycsb.sh", "-p insertstart=60", range(60, 90), False),
        ("ycsb", "-p insertcount=5", range(10, 15), False),
        ("ycsbpy", "", range(10, 30), True),
        ("ycsbpy", "-p insertcount=20", range(10, 30), False),
    ],
)
def test_a_load_from_insertstart_has_recordcount_records_through_a_link(name, more, numbers, warns):
    line = f"load sqlite -p sqlite.db=db -p insertorder=ordered -p recordcount=30 -p insertstart=10 {more}"
    assert ("without insertcount" in ran(line, name=name).stderr) == warns
    with closing(sqlite3.connect("db")) as file:
        keys = [key for (key,) in file.execute("SELECT YCSB_KEY FROM usertable ORDER BY 1")]
    assert keys == [f"user{number}" for number in numbers]
    assert "the load is complete" in ran(f"{line} --resume", name=name).stdout


@pytest.mark.parametrize("more", ["-p check.writes=true", "-p deleteproportion=0.5 --shard 0/2 --seed 1"])
def test_a_setting_of_the_run_does_not_stop_the_load(more):
    assert "[INSERT], Return=OK" in ran(f"load sqlite -p sqlite.db=db -p recordcount=30 {more}").stdout


def test_a_link_resumes_a_load_that_ends_before_recordcount():
    line = "load sqlite -p sqlite.db=db -p recordcount=30 -p insertstart=10"
    ran(line, name="ycsbpy")
    assert "the load is complete" in ran(f"{line} --resume").stdout


def test_a_batched_load_counts_records_only_through_the_link():
    line, expected = f"load memory {SMALL} -p batch.size=10", {"INSERT Operations": 25, "INSERT Return=OK": 25}
    assert counts(ran(line).stdout) == expected
    assert ran(f"{line} -p exportfile=out").stdout == ""
    assert counts(Path("out").read_text()) == expected
    entries = json.loads(ran(f"{line} -p exporter=jsonarray").stdout)
    assert {"metric": "INSERT", "measurement": "Operations", "value": 25} in entries
    assert counts(ran(f"{line} --exporter text", name="ycsbpy").stdout)["BATCH_INSERT Operations"] == 3


def test_failures_share_a_series_fail_the_command_and_are_no_throughput(monkeypatch):
    outcomes = iter([Outcome.NOT_FOUND, Outcome.FAILED, Outcome.UNKNOWN, Outcome.FAILED] * 10)

    async def update(*_):
        return Result(next(outcomes), error="planted")

    monkeypatch.setattr(MemoryDriver, "update", update)
    result = ran(f"run memory {SMALL} -p readproportion=0 -s", code=1)
    assert counts(result.stdout) == {
        "UPDATE Operations": 0,
        "UPDATE Return=NOT_FOUND": 10,
        "UPDATE Return=ERROR": 30,
        "UPDATE-FAILED Operations": 40,
    }
    assert "[OVERALL], Throughput(ops/sec), 0.0\n" in result.stdout
    assert {operations for operations, _ in re.findall(STATUS, result.stderr)} == {"0"}


def test_a_read_modify_write_counts_three_times_and_its_read_is_verified():
    mix = "-p readproportion=0 -p updateproportion=0 -p readmodifywriteproportion=1 -p dataintegrity=true"
    names = [f"{kind} {name}" for kind in ("READ", "UPDATE", "VERIFY") for name in ("Operations", "Return=OK")]
    expected = dict.fromkeys([*names, "READ-MODIFY-WRITE Operations"], 40)
    assert counts(ran(f"run memory {SMALL} {mix}").stdout) == expected


@pytest.mark.parametrize(
    ("words", "pattern"),
    [
        ("load", r"INSERT usertable user\d+ \[ field0=\w{100} field1=\w{100} \]"),
        ("run -p readproportion=1", r"READ usertable user\d+ \[ <all fields>\]"),
        ("run -p readproportion=1 -p readallfields=false", r"READ usertable user\d+ \[ field[01] \]"),
        ("run -p updateproportion=1", r"UPDATE usertable user\d+ \[ field[01]=\w{100} \]"),
        ("run -p scanproportion=1", r"SCAN usertable user\d+ \d+ \[ <all fields>\]"),
    ],
)
def test_basic_prints_each_operation_and_needs_no_records(words, pattern):
    command, _, mix = words.partition(" ")
    size = "-p recordcount=1000000000 -p insertcount=3 -p operationcount=3 -p fieldcount=2"
    line = f"{command} basic {size} -p readproportion=0 -p updateproportion=0 {mix}"
    operations = [one for one in ran(line).stdout.splitlines() if not one.startswith(("*", '"', "["))]
    assert [bool(re.fullmatch(pattern, one)) for one in operations] == [True] * 3
    assert ran(f"{line} -p basicdb.verbose=false").stdout.startswith("[OVERALL]")


def test_the_command_line_has_no_secrets():
    secrets = "-p db.passwd=ab1 -p db.url=jdbc:mysql://db/x?password=ab2 -jvm-args '-ea -Dssl.keyStorePassword=ab3'"
    result = ran(f"load basic {SMALL} {secrets} -p basicdb.verbose=false --json report.json")
    assert not re.search(r"=ab\d", result.output + Path("report.json").read_text())


def test_the_last_status_line_has_only_the_latencies_since_the_one_before():
    latencies = LatencyCounts()
    latencies.record(9_000_000, 5)
    earlier = Counted.of({"BATCH_INSERT": Series(latencies.copy())}, 10)
    latencies.record(2_000, 2)
    rest = Counted.of({"BATCH_INSERT": Series(latencies)}, 10, 3).since(earlier)
    expected = "[INSERT: Count=17, Max=2, Min=2, Avg=2, 90=2, 99=2, 99.9=2, 99.99=2] "
    assert format_status_latencies(rest, Latency.OP, only_mean=False) == expected


@pytest.mark.parametrize(
    ("seconds", "text"), [(1, "1 second"), (2161, "36 minutes"), (3720, "1 hour 2 minutes"), (90_100, "1 day 1 hour")]
)
def test_the_remaining_time(seconds, text):
    assert format_remaining_time(seconds) == text
