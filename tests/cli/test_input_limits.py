"""Inputs beyond the limits are refused with one line, before any work."""

import gzip
import json
import subprocess
import sys

import pytest
from click.testing import CliRunner
from hypothesis import given, seed, settings
from hypothesis import strategies as st

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.config import PROPERTY_TABLE, RunSettings, WorkloadSettings, load_config
from ycsbpy.config.input_files import MIB, read_json
from ycsbpy.errors import UsageError
from ycsbpy.jobs.event_loop import JobEventLoop
from ycsbpy.measure.windows import Window
from ycsbpy.processes import memory_limit

LONG_SCANS = "-P workloade -p recordcount=100000 -p maxscanlength=100000 --threads 128"


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("limits")
    with (folder / "sparse").open("wb") as file:
        file.truncate(2**32)
    (folder / "many").write_text("".join(f"p{number}=1\n" for number in range(60_000)))
    (folder / "doubling").write_text("label=${p0}\n" + "".join(f"p{n}=${{p{n + 1}}}${{p{n + 1}}}\n" for n in range(60)))
    (folder / "slos").write_text("slo=" + ",".join(f"p99<{number}s" for number in range(1, 10_001)))
    (folder / "repeats.csv").write_text("key,op,size,op_count\nk,GET,10,200\n" + "k,GET,10,1000000\n" * 100)
    (folder / "burst.csv").write_text("op_time,key,op,size,op_count\n1,k,GET,10,200\n" + "1,k,GET,10,1000000\n" * 100)
    (folder / "lists.json.gz").write_bytes(gzip.compress(b"[") + gzip.compress(b"[]," * MIB) * 80)
    (folder / "lists.jsonl").write_text('{"kind": "read", "key": "a", "more": [' + "[]," * 5_000_000 + "[]]}")
    return folder


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("load memory -P sparse", "the limit is 1 MiB"),
        ("replay sparse memory", "the limit is 65 MiB"),
        ("verify history sparse", "the limit is 1 MiB"),
        ("load memory -P many --lenient", "the limit is 10,000"),
        ("load memory -P doubling", "100 times"),
        ("load memory -P workloada -p fieldlength=100000000", "the limit is 67108864"),
        ("load memory -P workloada -p fieldlength=10000 -p batch.size=65536", "the limit is 268435456"),
        ("load memory -P workloada -p fieldlength=500000 --threads 500", "the records in flight would need"),
        ("run memory -P workloada -P slos", "the maximum is 1000"),
        ("run memory -P workloada --duration 100000001", "the maximum is 100000000 s"),
        ("run memory -P workloada --warmup 100000001", "the maximum is 100000000 s"),
        ("replay repeats.csv memory", "repeats.csv:3: op_count adds up to more than the limit"),
        ("replay burst.csv memory --duration 1s", "burst.csv:3: op_count adds up to more than the limit"),
        ("replay repeats.csv memory --duration 1s --preload", "op_count adds up to more than the limit"),
        ("replay lists.jsonl memory", "too many brackets"),
        (f"run sqlite -p sqlite.db=none.db {LONG_SCANS}", "the scans in flight would need"),
        pytest.param(
            "sweep memory -P workloada --vary seed=1,2" + " --fail-on p99+5%" * 101, "the limit is 100", id="gate"
        ),
        ("report lists.json.gz", "too many values"),
        ("run memory -P workloada --threads 1000000", "the maximum is 100000"),
        ("run memory -P workloada -p recordcount=1000000000000", "the limit here is 3.0 GiB"),
        ("trace -P workloadc --seed 1 --from 9999999999 --target 1 --arrivals poisson", "this rate is 8640000"),
        ("trace -P workloadd --seed 1 --from 1000000000000", "the limit is 100000000"),
    ],
)
def test_limits(folder, monkeypatch, line, message):
    monkeypatch.chdir(folder)
    monkeypatch.setattr(memory_limit, "memory_limit", lambda: 3 * 2**30)
    result = CliRunner().invoke(app, line.split())
    assert result.exit_code == 2, result.output
    [error] = result.output.splitlines()
    assert message in error


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (lambda: ycsbpy.run("workloada", database="memory", slo=["p99<1s"] * 10_000), "the maximum is 1000"),
        (lambda: ycsbpy.replay("repeats.csv", database="memory"), "op_count adds up"),
        (lambda: ycsbpy.read_document("lists.json.gz"), "too many values"),
        (
            lambda: ycsbpy.run(
                "workloade",
                database="sqlite",
                properties={"sqlite.db": "none.db"},
                threads=128,
                recordcount=10**9,
                maxscanlength=10**9,
            ),
            "the scans in flight",
        ),
    ],
    ids=["slos", "op_count", "report", "scans"],
)
def test_limits_in_python(folder, monkeypatch, call, message):
    monkeypatch.chdir(folder)
    with pytest.raises(UsageError, match=message):
        call()


@pytest.mark.parametrize(
    ("more", "exit_code"),
    [
        ("-p engine=python", 2),
        ("", 0),
        ("-p engine=python --threads 16", 0),
        ("-p engine=python --target 1", 0),
        ("-p engine=python -p recordcount=1000", 0),
        ("-p engine=python -p readallfields=false", 0),
        ("-p engine=python -p scanlengthdistribution=zipfian", 0),
    ],
)
def test_only_scans_that_cannot_fit_are_refused(monkeypatch, more, exit_code):
    monkeypatch.setattr(memory_limit, "memory_limit", lambda: 3 * 2**30)
    result = CliRunner().invoke(app, f"run --pd 127.0.0.1:1 {LONG_SCANS} {more} --dry-run".split())
    assert (result.exit_code, "the scans in flight" in result.output) == (exit_code, bool(exit_code))


def test_a_part_of_a_trace_with_many_repeats_is_replayed(folder):
    assert ycsbpy.replay(folder / "repeats.csv", database="memory", operationcount=500).accounting.done == 500
    assert ycsbpy.replay(folder / "repeats.csv", database="memory", duration=0.05).accounting.done > 0


def test_the_densest_time_series_is_read(tmp_path, monkeypatch):
    second = 10**9
    windows = [Window(start, start + second).to_json() for start in range(0, 200_000 * second, second)]
    (tmp_path / "long.json").write_text(json.dumps(windows, separators=(",", ":")))
    assert len(read_json(tmp_path / "long.json", 2048 * MIB)) == len(windows)
    monkeypatch.setattr(memory_limit, "memory_limit", lambda: 16 * MIB)
    with pytest.raises(UsageError, match="reading it would need"):
        read_json(tmp_path / "long.json", 2048 * MIB)


FILLS = """
import asyncio, ycsbpy
s = ycsbpy.Scenario("s")

async def fill(db):
    for number in range(10**9):
        await db.put(b"%d" % number, bytes(10_000))

@s.operation(transaction={})
async def one(db, draw):
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(fill(db))
"""


@pytest.mark.parametrize(
    "line",
    [
        "run memory -P workloada -p insertproportion=1 -p operationcount=0 --duration 1h -p recordcount=10 --threads 4",
        "load memory -P workloada -p recordcount=1000000000 --duration 1h",
        "replay large.csv memory",
        "run memory -P single.py",
        "run memory -P transaction.py",
    ],
)
def test_a_full_memory_ends_the_command_in_one_line(tmp_path, monkeypatch, line):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(memory_limit, "available_memory_bytes", lambda: 0)
    (tmp_path / "large.csv").write_text("key,op,size\n" + "".join(f"k{n},SET,1000000\n" for n in range(30)))
    (tmp_path / "single.py").write_text(FILLS.format(False))
    (tmp_path / "transaction.py").write_text(FILLS.format(True))
    result = CliRunner().invoke(app, line.split())
    assert result.exit_code == 1
    assert result.output.splitlines()[-1].startswith("ycsbpy: out of memory: the database memory is full; the limit")


def test_connections_that_lack_memory_are_logged_once_without_a_traceback(caplog):
    loop = JobEventLoop()
    for error in (MemoryError(), MemoryError(), ValueError()):
        loop.call_exception_handler({"message": "Fatal error on transport", "exception": error})
    loop.close()
    assert [bool(record.exc_info) for record in caplog.records] == [False, True]


def test_a_full_memory_fails_only_its_run_of_a_sweep(monkeypatch):
    monkeypatch.setattr(memory_limit, "available_memory_bytes", lambda: 0)
    monkeypatch.setattr("ycsbpy.drivers.memory._out_of_memory_guard", memory_limit.MemoryLimitChecker("it"))
    small = {"database": "memory", "recordcount": 10, "insertproportion": 1, "quiet": True}
    result = ycsbpy.sweep("workloada", vary={"operationcount": [10**9, 10]}, **small)
    assert "out of memory" in result.problems[0].text
    assert [point.failure is None for point in result.points] == [False, True]


@pytest.mark.release
@pytest.mark.skipif(sys.platform != "linux", reason="other systems do not enforce the limit")
@pytest.mark.parametrize(("more", "code", "message"), [("", 2, "GiB are free"), ("--duration 1h", 1, "out of memory")])
def test_a_load_that_nearly_fits_into_ulimit_does_not_crash(more, code, message):
    line = f"ulimit -v 800000; exec {sys.executable} -m ycsbpy load memory -P workloada -p recordcount=7500 {more}"
    done = subprocess.run(["sh", "-c", f"{line} -p fieldlength=10000"], capture_output=True, text=True, check=False)
    [error] = [line for line in done.stderr.splitlines() if " ops/s " not in line]  # a slow load shows progress
    assert (done.returncode, message in error) == (code, True)


def test_explain_draws_fewer_records_if_they_are_large():
    result = CliRunner().invoke(app, ["explain", "memory", "-P", "workloadc", "-p", "fieldlength=1000000"])
    assert "(of 214 drawn)" in result.output


@pytest.mark.parametrize(
    "line", ["run NAME", "--config NAME run memory", "run memory -P NAME", "run memory -P workloada --json NAME"]
)
def test_a_name_that_is_too_long_for_a_file(tmp_path, monkeypatch, line):
    monkeypatch.chdir(tmp_path)
    result = CliRunner().invoke(app, line.replace("NAME", "x" * 300).split())
    assert (result.exit_code, len(result.stderr.splitlines())) == (2, 1)


def test_many_warnings_are_counted():
    warnings = load_config(overrides=[f"p{number}=1" for number in range(5000)], lenient=True).warnings
    assert warnings[20:] == ("further warnings about properties: 4,980",)


PIECES = [
    "",
    "0",
    "1",
    "-1",
    "9" * 19,
    "e9999999",
    "inf",
    "s",
    "d",
    "%",
    ",",
    ":",
    "${",
    "}",
    "${label}",
    "\\",
    "\\u00",
    "é",
]
VALUES = st.lists(st.sampled_from(PIECES), max_size=3).map("".join)


@seed(1)
@settings(max_examples=200, deadline=None)
@given(values=st.dictionaries(st.sampled_from(sorted(PROPERTY_TABLE)), VALUES, min_size=1, max_size=2))
@pytest.mark.long
def test_any_property_file_is_read_or_refused_in_one_line(folder, values):
    (folder / "any").write_text("".join(f"{name}={text}\n" for name, text in values.items()))
    try:
        config = load_config(["workloada", str(folder / "any")])
        lines = RunSettings.from_config(config, "run").warnings + WorkloadSettings.from_config(config).warnings
    except UsageError as error:
        lines = (str(error),)
    assert all(line.isprintable() for line in lines)
