"""A link, and ``profile=go-ycsb``, request the keys and write the sizes that the original does."""

import json
import re
import shlex
import sqlite3
from collections import Counter
from contextlib import closing
from pathlib import Path

import pytest
from click.testing import CliRunner

from ycsbpy.cli.app import app
from ycsbpy.comparison.sides import is_same_workload
from ycsbpy.config.length_histogram import read_length_histogram
from ycsbpy.report.storage.report_sources import read_runs

LINKS = ["go-ycsb", "ycsb"]
READS = "-p readproportion=1 -p updateproportion=0 -p insertorder=ordered -p fieldcount=1 --seed 1"
RANGE = "-p recordcount=1000 -p insertstart=200 -p insertcount=300"
FILE = "sqlite -p sqlite.db=test.db -p insertorder=ordered"


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def ran(name, line, code=0):
    result = CliRunner().invoke(app, shlex.split(line), prog_name=name)
    assert result.exit_code == code, result.output
    return result


def sql(statement):
    with closing(sqlite3.connect("test.db", isolation_level=None)) as connection:
        return connection.execute(statement).fetchall()


def requested(name, distribution, more, operations=5000):
    """Return the record numbers that a run reads, in order."""
    command = {"go-ycsb": "run basic -p verbose=true", "ycsb": "run basic", "ycsbpy": f"trace --count {operations}"}
    line = f"{command[name]} {READS} -p requestdistribution={distribution} -p operationcount={operations} {more}"
    return [int(number) for number in re.findall(r"(?i)read\b.*?user(\d+)", ran(name, line).stdout)]


def hottest(records, count=1):
    return [record for record, _ in Counter(records).most_common(count)]


@pytest.mark.parametrize(
    ("name", "more", "expected"),
    [
        ("go-ycsb", "", [42439, 75644, 8848]),
        ("ycsbpy", "-p profile=go-ycsb", [42439, 75644, 8848]),
        ("ycsb", "", [42439, 91481, 44356]),
        ("ycsbpy", "", [42439, 91481, 44356]),
    ],
)
def test_the_hottest_records(name, more, expected):
    assert hottest(requested(name, "zipfian", f"-p recordcount=100000 {more}"), 3) == expected


@pytest.mark.parametrize(("name", "last"), [("go-ycsb", 999), ("ycsb", 999), ("ycsbpy", 499)])
def test_only_ycsbpy_keeps_new_records_within_the_range(name, last):
    assert hottest(requested(name, "latest", RANGE)) == [last]
    assert max(requested(name, "exponential", RANGE)) == last


@pytest.mark.parametrize("name", LINKS)
def test_zipfian_reaches_one_record_beyond_the_range(name):
    assert {*requested(name, "zipfian", "-p recordcount=20 -p insertstart=2 -p insertcount=3", 200)} == {2, 3, 4, 5}


@pytest.mark.parametrize(("name", "first"), [("go-ycsb", 1), ("ycsb", 0)])
def test_sequential_skips_no_record_for_an_insert(name, first):
    records = requested(name, "sequential", "-p recordcount=100 -p insertproportion=1", 60)
    assert records == list(range(first, first + len(records))) != []


@pytest.mark.parametrize("distribution", ["latest", "zipfian"])
def test_a_link_stays_within_the_range_if_nothing_else_is_loaded(distribution):
    part = "-p recordcount=20 -p insertstart=2 -p insertcount=3"
    ran("go-ycsb", f"load {FILE} {part}")
    result = ran("go-ycsb", f"run {FILE} {part} -p operationcount=100 -p requestdistribution={distribution}")
    assert "NOT_FOUND" not in result.stdout


@pytest.mark.parametrize(
    ("buckets", "lengths"),
    [
        ("0 3,1 1,2 4", {10: 4, 20: 4}),
        ("0 3,1 1,2 4,3 0", {10: 4, 20: 1, 30: 3}),
        ("2 5", {10: 1, 20: 4}),
        ("0 5", {0: 5}),
    ],
)
def test_histograms_have_the_errors_of_the_originals(buckets, lengths):
    Path("sizes").write_text("BlockSize 10\n" + buckets.replace(",", "\n"))
    drawn = read_length_histogram(Path("sizes")).as_drawn_by_ycsb()
    assert {(at + 1) * drawn.bucket_width_bytes: count for at, count in enumerate(drawn.counts) if count} == lengths


@pytest.mark.parametrize(("name", "size"), [("go-ycsb", 100), ("ycsb", 100), ("ycsbpy", 1000)])
def test_only_ycsbpy_takes_the_size_of_values_from_the_load(name, size):
    ran(name, f"load {FILE} -p recordcount=5 -p fieldlength=1000")
    updates = "-p readproportion=0 -p updateproportion=1 -p writeallfields=true -p requestdistribution=sequential"
    ran(name, f"run {FILE} -p operationcount=5 {updates}")
    assert sql("SELECT DISTINCT length(field3) FROM usertable") == [(size,)]


@pytest.mark.parametrize(("name", "used"), [("go-ycsb", "1000 10"), ("ycsb", "1000 10"), ("ycsbpy", "1200 12")])
def test_only_ycsbpy_takes_larger_counts_from_the_load(name, used):
    ran(name, f"load {FILE} -P workloada -p recordcount=1200 -p fieldcount=12 -p batch.size=600")
    ran(name, f"run {FILE} -P workloada -p operationcount=10 --json run.json")
    properties = json.loads(Path("run.json").read_text())["everything"]
    assert f"{properties['recordcount']} {properties['fieldcount']}" == used


@pytest.mark.parametrize(("name", "rows"), [("go-ycsb", 8), ("ycsb", 8), ("ycsbpy", 11)])
def test_each_run_of_a_link_inserts_the_same_records(name, rows):
    ran(name, f"load {FILE} -p recordcount=5")
    for _ in range(2):
        ran(name, f"run {FILE} -p operationcount=3 -p readproportion=0 -p updateproportion=0 -p insertproportion=1")
    assert sql("SELECT count(*) FROM usertable") == [(rows,)]


def test_wrong_and_missing_records_are_counted_apart():
    ran("ycsb", f"load {FILE} -p recordcount=100 -p dataintegrity=true")
    sql("UPDATE usertable SET field1 = 'x' WHERE YCSB_KEY BETWEEN 'user11' AND 'user17'")
    sql("DELETE FROM usertable WHERE YCSB_KEY BETWEEN 'user51' AND 'user53'")
    run = f"run {FILE} -P workloadc -p requestdistribution=sequential -p operationcount=100 --json run.json"
    lines = re.findall(
        r"^\[(READ\S*|VERIFY)\], (Operations|Return=\w+), (\d+)", ran("ycsb", run, 3).stdout, re.MULTILINE
    )
    assert {f"{series} {name}": int(count) for series, name, count in lines} == {
        "READ Operations": 97,
        "READ Return=OK": 97,
        "READ Return=NOT_FOUND": 3,
        "READ-FAILED Operations": 3,
        "VERIFY Operations": 100,
        "VERIFY Return=OK": 90,
        "VERIFY Return=UNEXPECTED_STATE": 7,
        "VERIFY Return=ERROR": 3,
    }
    [phase] = json.loads(Path("run.json").read_text())["phases"]
    assert (phase["integrity_violations"], phase["integrity_missing"]) == (7, 3)


@pytest.mark.parametrize(
    ("name", "more", "is_other_work"),
    [
        ("go-ycsb", "-p requestdistribution=zipfian", True),
        ("ycsbpy", "-p requestdistribution=zipfian -p profile=go-ycsb", True),
        ("ycsb", "-p requestdistribution=zipfian", False),
        ("ycsb", "-p requestdistribution=zipfian -p insertcount=10", True),
        ("ycsb", "-p requestdistribution=latest", True),
        ("go-ycsb", "-p requestdistribution=exponential", False),
        ("go-ycsb", "-p requestdistribution=exponential -p insertstart=10", True),
        ("go-ycsb", "-p fieldlengthdistribution=zipfian", True),
        ("go-ycsb", "", False),
    ],
)
def test_a_report_without_the_distributions_of_the_original_is_other_work(name, more, is_other_work):
    ran(name, f"run memory -p recordcount=50 -p operationcount=200 --seed 1 --json new.json {more}")
    earlier = json.loads(Path("new.json").read_text())
    earlier["environment"].pop("distributions", None)
    earlier["everything"]["insertfrom"] = "found"
    Path("old.json").write_text(json.dumps(earlier))
    old, new = read_runs(["old.json", "new.json"])
    assert is_same_workload(old, new) != is_other_work
