"""Files and command lines that go-ycsb runs."""

import os
import re
import shlex
from pathlib import Path

import pytest
from click.testing import CliRunner

from ycsbpy.cli.app import app
from ycsbpy.config import RunSettings, load_config
from ycsbpy.config.length_histogram import LengthHistogram, read_length_histogram
from ycsbpy.report.terminal.live_progress import without_zero_errors


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def ran(line, file="", code=0, name="ycsbpy"):
    Path("file").write_text(file.replace(" ", "\n"))
    result = CliRunner().invoke(app, shlex.split(line), input=Path("file").read_bytes(), prog_name=name)
    assert result.exit_code == code, result.output
    return result


def counts(result):
    return {
        name: int(count) for name, count in re.findall(r"^(\S+) +- .*Count: (\d+), OPS:", result.stdout, re.MULTILINE)
    }


@pytest.mark.parametrize(
    ("line", "file"),
    [
        ("load memory -P file", "recordcount=7 operationcount=0 readproportion=0 updateproportion=0"),
        ("load basic -P=file", "RecordCount=7 dataintegrity=OFF"),
        ("load memory -p=workload=core -p=recordcount=7", ""),
        ("load memory -P file", "recordcount=7 fieldlengthhistogram= hdrhistogram.percentiles= exportfile="),
        ("load memory -p insertcount=7 -p insertstart=100", ""),
        ("run memory -P workloada,file", "operationcount=7"),
        ("run memory -P -", "recordcount=3 operationcount=7"),
        ("run memory -P file -p rows=7", "operationcount=${recordcount} recordcount=${rows} rows=2"),
        ("load memory -P file", "recordcount=7 threadcount= target=-1 batch.size=0 maxscanlength=0 tikv.batchsize=0"),
    ],
)
def test_seven_operations_run(line, file):
    assert counts(ran(line, file))["TOTAL"] == 7


def test_properties_can_come_from_a_pipe():
    reading, writing = os.pipe()
    os.write(writing, b"recordcount=7")
    os.close(writing)
    with os.fdopen(reading):
        assert counts(ran(f"load memory -P /dev/fd/{reading}"))["TOTAL"] == 7


def test_a_file_only_for_loads_has_no_mix():
    output = ran("explain memory -P file", "recordcount=7 readproportion=0 updateproportion=0").stdout
    assert ("7 operations" in output, "mix " in output) == (True, False)


def test_weights_are_scaled():
    line = "run memory -P workloada,file --seed 1"
    weights, shares = "readproportion=6 updateproportion=2", "readproportion=.75 updateproportion=.25"
    assert counts(ran(line, weights)) == counts(ran(line, shares))


def test_other_databases_get_a_note():
    assert "file:2: pg.host: has no effect" in ran("load memory -P file", "recordcount=1 pg.host=x").stderr


def test_variables_of_the_environment_are_expanded_and_secrets_stay_secret(monkeypatch):
    monkeypatch.setenv("TABLE", "carts")
    monkeypatch.setenv("MY_TOKEN", "sesame-4711")
    output = ran("load memory -P file", "recordcount=1 table=${TABLE}2 label=${MY_TOKEN}").output
    assert '"table"="carts2"' in output
    assert "sesame" not in output


@pytest.mark.parametrize(
    ("flags", "message"),
    [
        ("-p threads=4", 'mean "threadcount"'),
        ("-p duration=4", 'mean "maxexecutiontime"'),
        ("-p tikv.pd.addresses=x", 'mean "tikv.pd"'),
        ("-p tikv.column_family=x", 'mean "tikv.cf"'),
        ("-p tikv.tls.ca=x", 'mean "tikv.ca"'),
        ("-p tikv.batch_size=1", 'mean "tikv.batchsize"'),
        ("-duration 4", 'mean "--duration"'),
        ("-seed=4", 'mean "--seed"'),
        ("-p label=${a} -p a=${label}", "${a} refers to itself"),
        ("-p readproportion=0 -p updateproportion=0", "nothing to do"),
        ("-p tikv.pd=", "tikv.pd is empty"),
    ],
)
def test_mistakes_remain_errors(flags, message):
    assert message in ran(f"run memory -P workloada {flags}", code=2).stderr


def test_its_lines_can_be_chosen_without_its_keys():
    line = "run memory -P workloadc -p operationcount=5 --target 10000"
    assert set(counts(ran(line))) == {"READ", "TOTAL", "Intended-READ", "Intended-TOTAL"}
    result = ran(f"{line} -p outputprofile=go-ycsb")
    assert counts(result) == counts(ran(line, name="go-ycsb")) == {"READ": 5, "TOTAL": 5}
    assert '"profile"="ycsb"' in result.stdout


def test_a_note_with_a_masked_word_is_printed_once():
    result = ran("load memory -P file", "recordcount=1 minio.secret-key=endpointed minio.endpointed=1")
    assert result.stderr.count("for another database") == 2


def test_its_lines_count_intended_misses_as_reads():
    result = ran("run memory -P workloadc -p absentreadfraction=0.5", name="go-ycsb")
    assert counts(result) == {"READ": 1000, "TOTAL": 1000}
    assert "all successful" in result.stderr


def test_its_name_selects_its_keys_and_workloads_and_its_profile_gets_a_note():
    line, theirs = "trace -P workloads/workloade --seed 1", "-p requestdistribution=uniform -p maxscanlength=1"
    assert ran(line, name="go-ycsb").stdout == ran(f"{line} -p profile=go-ycsb {theirs}").stdout != ran(line).stdout
    assert theirs in ran("run memory -P workloads/workloade -p profile=go-ycsb -p operationcount=1").stderr


def test_a_duration_overrides_the_count_of_a_file_only():
    Path("file").write_text("recordcount=1\noperationcount=5\nwarmuptime=1m30s\ntikv.ttl=2d\nstatus.interval=500ms")
    config = load_config(["file"], flags={"maxexecutiontime": "2min"})
    run = RunSettings.from_config(config, "run")
    assert (run.max_operations, run.time_limit_s, run.warmup_seconds, run.report_interval_s) == (None, 120, 90, 0.5)
    assert config.integer("tikv.ttl") == 172_800
    assert counts(ran("run memory -P workloadc --duration 1h -p operationcount=3"))["READ"] == 3


def test_files_from_other_editors():
    Path("lengths").write_bytes("blocksize 8\r\n\r\n1  3\r\n0,2".encode("utf-16"))
    assert read_length_histogram(Path("lengths")) == LengthHistogram(8, (2, 3))
    result = CliRunner().invoke(app, ["shell", "memory"], input="INSERT k field0=é\r\n\r\nread k".encode("utf-8-sig"))
    assert (result.exit_code, "é" in result.stdout) == (0, True)


@pytest.mark.parametrize("command", ["load", "run -v --allow-errors 5"])
def test_a_clean_job_never_prints_the_word_error(command):
    flags = "-P workloada -p silence=false -p verbose=true -p debug.pprof=:0 --target 700 --interval 1"
    result = ran(f"{command} basic {flags}", name="go-ycsb")
    assert "error" not in (result.stdout + result.stderr).lower()


def test_the_link_lists_each_property_that_was_set():
    written = {"threadcount": "1", "silence": "true", "redis.addr": "db1", "scanproportion": "0", "batch.size": "0"}
    secrets = "-p mysql.password=hunter22 -p mysql.pasword=hunter23 -p pin=1234 -p pg.password=a${pin}"
    flags = " ".join(f"-p {name}={text}" for name, text in written.items())
    result = ran(f"run basic -P file {flags} {secrets}", "recordcount=3 operationcount=3 workload=core", name="go-ycsb")
    listed = dict(re.findall(r'^"(.*)"="(.*)"$', result.stdout, re.MULTILINE))
    of_go_ycsb = {"workload": "core", "table": "usertable", "dotransactions": "true", "command": "run"}
    assert listed.items() >= {**written, **of_go_ycsb}.items()
    assert {listed[name] for name in ("mysql.password", "mysql.pasword", "pin", "pg.password")} == {"***"}


@pytest.mark.parametrize(
    ("words", "pattern"),
    [
        ("load", r"INSERT usertable user\d+ \[ field0=[a-zA-Z]{100} field1=[a-zA-Z]{100} \]"),
        ("load -p batch.size=4 -p dataintegrity=true", r"INSERT usertable (user\d+) \[ field0=\1:field0:.* \]"),
        ("run -p readproportion=1", r"READ usertable user\d+ \[ field0 field1 \]"),
        ("run -p updateproportion=1", r"UPDATE usertable user\d+ \[ field[01]=[a-zA-Z]{100} \]"),
        ("run -p scanproportion=1", r"SCAN usertable user\d+ \d+ \[ field0 field1 \]"),
        ("run -p deleteproportion=1", r"DELETE usertable user\d+"),
    ],
)
def test_basic_prints_only_the_measured_operations_after_the_properties(words, pattern):
    file = "recordcount=7 operationcount=7 fieldcount=2 readproportion=0 updateproportion=0 verbose=true"
    result = ran(f"{words} basic -P file", file, name="go-ycsb")
    operations = result.stdout.split("*" * 46)[1].strip().splitlines()
    assert [bool(re.fullmatch(pattern, line)) for line in operations] == [True] * 7
    assert "verbose" not in result.stderr


@pytest.mark.parametrize(("errors", "is_kept"), [("0", False), ("10", True), ("1,000", True)])
def test_a_progress_line_keeps_real_errors(errors, is_kept):
    assert ("error" in without_zero_errors(f"p99 1 ms   {errors} errors   0:21 left")) == is_kept
