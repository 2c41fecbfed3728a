"""What users and scripts of YCSB and go-ycsb rely on."""

import json
from pathlib import Path

import click
import pytest
from click.testing import CliRunner
from hdrh.histogram import HdrHistogram

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.cli.subcommands.verify import verify_region_balance_command
from ycsbpy.cli.subcommands.walk import walk
from ycsbpy.cli.system_info import NATIVE_MODULE_NAMES

SMALL = "-P workloada -p recordcount=10 -p operationcount=40 --seed 1"


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(("unit", "ns"), [("", 1), ("-p hdrhistogram.unit=ns", 1), ("-p hdrhistogram.unit=us", 1000)])
def test_the_unit_of_interval_logs(unit, ns):
    logs = f"-p hdrhistogram.fileoutput=true --hlog all.hlog {unit}"
    done = CliRunner().invoke(app, f"run memory {SMALL} {logs} --json r.json")
    assert ("-p hdrhistogram.unit=us" in done.stderr) == (not unit)
    reads = ycsbpy.read_document("r.json").phases[-1].series["READ"].service
    for file, tag in (("READ.hdr", ""), ("all.hlog", "Tag=READ,")):
        lines = [line for line in Path(file).read_text().splitlines() if line.startswith(tag) and ",HIST" in line]
        logged = [HdrHistogram.decode(line.rpartition(",")[2]) for line in lines]
        assert sum(one.total_count for one in logged) == reads.total
        assert max(one.get_max_value() for one in logged) == pytest.approx(reads.max_ns // ns, rel=0.003, abs=1)


@pytest.mark.parametrize("more", ["", "-p measurement.raw.no_summary=true", "-p measurementtype=hdrhistogram+raw"])
def test_an_exporter_follows_the_raw_lines(more, capfd):
    with pytest.raises(SystemExit):
        app(f"run memory {SMALL} -p measurementtype=raw --exporter text {more}".split())
    lines = capfd.readouterr().out.splitlines()
    assert lines[0].startswith("operation,")
    assert lines[41].startswith("[OVERALL], RunTime(ms), ")
    assert all(line.startswith("[") for line in lines[41:])


@pytest.mark.parametrize(
    ("program", "errors", "more", "exit_code"),
    [
        ("go-ycsb", ["write_conflict"], "", 0),
        ("ycsbpy", ["write_conflict"], "", 1),
        ("go-ycsb", ["write_conflict", "timeout"], "", 1),
        ("go-ycsb", ["write_conflict"], "--allow-errors 0", 1),
        ("go-ycsb", ["write_conflict"], "-p readproportion=0 -p updateproportion=1", 1),
    ],
)
def test_only_conflicts_and_only_through_the_link_leave_exit_code_0(monkeypatch, program, errors, more, exit_code):
    failures = iter(errors * 40)

    async def update(*_):
        return ycsbpy.Result(ycsbpy.Outcome.FAILED, error=next(failures))

    monkeypatch.setattr(ycsbpy.MemoryDriver, "update", update)
    done = CliRunner().invoke(app, f"run memory {SMALL} --json r.json {more}", prog_name=program)
    assert done.exit_code == json.loads(Path("r.json").read_text())["exit_code"] == exit_code
    assert "write_conflict" in done.stderr
    assert ("warning: Write conflicts: " in done.stderr) == (exit_code == 0)


@pytest.mark.parametrize("command", [verify_region_balance_command, walk])
def test_a_tolerance_is_a_share(command):
    for text in ("10%", "0.1"):
        assert command.make_context("", ["--tolerance", text]).params["tolerance"] == 0.1
    for text in ("10s", "nan", "-1%"):
        with pytest.raises(click.BadParameter):
            command.make_context("", ["--tolerance", text])


def test_version_and_doctor_know_every_native_module():
    assert set(NATIVE_MODULE_NAMES) == {stub.stem for stub in Path(ycsbpy.__file__).parent.glob("_native/*.pyi")}


@pytest.mark.parametrize("name", ["verbose", "basicdb.verbose"])
def test_who_wants_to_see_operations_is_sent_to_trace(name):
    assert "ycsbpy trace" in CliRunner().invoke(app, f"load basic {SMALL} -p {name}=true").stderr
