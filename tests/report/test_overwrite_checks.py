"""No output replaces an input or another output, and a run that fails its gate leaves its baseline alone."""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import click
import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy._native.workload import IntegrityChecker
from ycsbpy.cli.app import app
from ycsbpy.cli.flags.options import FILE_NAME_TYPE, PATH_TYPE
from ycsbpy.config import PROPERTY_TABLE, make_config
from ycsbpy.config.property_class import Section
from ycsbpy.config.values import Kind
from ycsbpy.drivers.registry import driver_properties
from ycsbpy.drivers.server_names import SERVER_DRIVERS, aliases
from ycsbpy.errors import UsageError
from ycsbpy.jobs.job_files import input_files
from ycsbpy.report.storage.overwrite_checks import attach_description_to_paths, check_no_overwrites

SCENARIO = """
import ycsbpy
s = ycsbpy.Scenario("s")
s.parameter("source", "")
@s.operation()
async def call(db, draw): ...
@s.check()
async def holds(db): ...
"""


@pytest.fixture(scope="module")
def originals(tmp_path_factory):
    folder = tmp_path_factory.mktemp("originals")
    for name in ("w", "own", "READ.hgrm", "x-Intended-READ-MODIFY-WRITE.hdr", "READ_ERROR-percentiles.txt"):
        (folder / name).write_text("recordcount=10\noperationcount=20\n")
    (folder / "t.csv").write_text("key,op,size\na,SET,10\n")
    (folder / "hist.txt").write_text("BlockSize\t8\n0\t1\n")
    (folder / "s.py").write_text(SCENARIO)
    (folder / "helpers.py").write_text("SIZE = 1\n")
    (folder / "kv.toml").write_text("[storage]\n")
    (folder / "k.pem").write_text("Bag Attributes\n-----BEGIN EC PRIVATE KEY-----\n")
    for name in ("pd-server", "playground.json"):
        (folder / name).write_text("{}")
    ycsbpy.sweep(folder / "w", database="memory", repeat=2, out=folder / "sw", quiet=True)
    for shard in range(2):
        ycsbpy.load(database="memory", recordcount=4, seed=1, shard=f"{shard}/2", save=folder / f"{shard}.json")
    ycsbpy.run(folder / "w", database="memory", save=folder / "b.json")
    return folder


@pytest.fixture
def folder(originals, tmp_path, monkeypatch):
    folder = shutil.copytree(originals, tmp_path / "work")
    monkeypatch.chdir(folder)
    monkeypatch.setenv("HOME", str(folder))
    Path("soft").symlink_to("w")
    Path("hard").hardlink_to("w")
    Path("dangling").symlink_to("new")
    Path("here").symlink_to(".")
    return folder


def contents(folder):
    return {path: path.read_bytes() for path in (*folder.iterdir(), *folder.glob("sw/*")) if path.is_file()}


REFUSED = [
    *(f"run memory -P w --json {name}" for name in ("w", "./w", "soft", "hard", "here/w", "no/../w", "~/w")),
    *(f"run memory -P w {flag} w" for flag in ("--report", "--junit", "--hlog", "--history", "--dry-run --json")),
    "load memory -P w -p dataintegrity=strict --log w",
    "run memory -P own,soft -p exportfile=w",
    "run memory -P w -p measurementtype=raw -p measurement.raw.output_file=w",
    "run memory -P READ.hgrm --hgrm ./",
    "run memory -P READ_ERROR-percentiles.txt -p histogram.percentiles.export=true",
    "run memory -P x-Intended-READ-MODIFY-WRITE.hdr -p hdrhistogram.fileoutput=true -p hdrhistogram.output.path=x-",
    "--config own run memory -P w --json own",
    "run memory -P w -p fieldlengthdistribution=histogram --json hist.txt",
    "run memory -P s.py --json s.py",
    "run memory -P s.py --json helpers.py",
    "run memory -P w --json new --junit new",
    "run memory -P w --json new --report dangling",
    "run memory -P w --json new --hlog here/new",
    "run memory -P w --json UPDATE.hgrm --hgrm ./",
    "run memory -P w --baseline b.json --junit b.json",
    "run memory -P w --baseline b.json --hlog b.json",
    "run memory -P w --baseline b.json --json b.json --dry-run",
    "capacity memory -P w --slo p99<1s --json w",
    "explain -P w --json w",
    "replay t.csv memory --json t.csv",
    "merge 0.json 1.json -o here/1.json",
    "compare 0.json 1.json --json new --junit new",
    "report 0.json 1.json -o new --csv new",
    "report . --csv b.json",
    "sweep memory -P w --repeat 2 -p exportfile=w",
    "sweep memory -P w --repeat 2 --out out -p exportfile=out/sweep.json",
    "walk --json new --report new",
    "walk --kv.config kv.toml --json kv.toml",
    "chaos --json new --history new",
    "chaos s.py --report s.py",
    *(f"walk {flag} w --json w" for flag in ("--pd.config", "--pd.binpath", "--kv.binpath", "--tiup")),
    "walk --bin-dir . --json pd-server",
    "walk --data-dir . --json playground.json",
    "run memory -P w --json k.pem",
    "run memory -P w -p etcd.key_file=own --json own",
    "run memory -P w -p mongodb.url=mongodb://db/?w=1&tlsCAFile=hist%2Etxt --json hist.txt --dry-run",
    "run memory -P s.py -p source=t.csv --json t.csv",
    "compare --old sw --new b.json --json sw/sweep.json",
    "run memory -P w --baseline sw --json sw/sweep.json",
    "run memory -P w --hlog sw/sweep.json",
    "merge 0.json 1.json -o sw/sweep.json",
    "sweep memory -P w --repeat 2 --out new -p exportfile=sw/sweep.json",
]


@pytest.mark.parametrize("line", REFUSED)
def test_a_command_is_refused_before_it_changes_a_file(folder, line):
    before = contents(folder)
    done = CliRunner().invoke(app, line)
    assert done.exit_code == 2, done.output
    assert " would replace " in done.stderr.splitlines()[-1]
    assert contents(folder) == before


def file_flags(command):
    """The flags that name files, of each command that has one for an output."""
    options = [one for one in command.params if isinstance(one, click.Option) and not one.hidden]
    options = [one for one in options if one.name != "go_ycsb"]  # scripts write their results inside the checkout
    files = [
        one.opts
        for one in options
        if isinstance(one.type, type(FILE_NAME_TYPE) | type(PATH_TYPE) | click.File)
        or re.search("FILE|PEM|DIR", one.metavar or "")
    ]
    if len(files) > 1 and not all(flags[0] in ("--ca", "--cert", "--key") for flags in files):
        yield from files
    context = click.Context(command)
    for name in command.list_commands(context) if isinstance(command, click.Group) else ():
        yield from file_flags(command.get_command(context, name))


def test_each_flag_that_names_a_file_is_among_those_cases():
    tried, found = set(" ".join(REFUSED).split()), list(file_flags(app))
    assert ["--junit"] in found
    assert [flags for flags in found if tried.isdisjoint(flags)] == []


def names_a_file(entry):
    words = re.search(r"(file|path|cert|[._]key|[._]ca)$", entry.name) or re.search(
        r"\bfile\b", entry.meaning, re.IGNORECASE
    )
    return entry.kind is Kind.PATH or (entry.kind in (Kind.TEXT, Kind.LIST) and words and not entry.ignored)


@pytest.mark.parametrize("database", ["tikv", *(name for name in SERVER_DRIVERS if name not in aliases())])
def test_each_property_that_names_an_input_is_known(database):
    extra = driver_properties(database)
    entries = [entry for entry in extra or PROPERTY_TABLE.values() if entry.section is not Section.MEASUREMENT]
    names = [entry.name for entry in entries if names_a_file(entry)]
    assert names
    config = make_config({name: f"{number}" for number, name in enumerate(names)}, extra=extra)
    assert {file.file_description for file in input_files(config)} >= {f"the file of {name}" for name in names}


@pytest.mark.parametrize(
    "name",
    [entry.name for entry in PROPERTY_TABLE.values() if entry.section is Section.MEASUREMENT and names_a_file(entry)],
)
def test_each_property_that_names_an_output_is_known(folder, name):
    names = ["TOTAL.hgrm", "TOTAL.hdr", "TOTAL-percentiles.txt", ""]
    Path("READ_ERROR-percentiles.txt").unlink()
    for end in names:
        shutil.copy("k.pem", f"x{end}")
    switches = {"hdrhistogram.fileoutput": True, "histogram.percentiles.export": True}
    if name == "writelog":
        switches["dataintegrity"] = "strict"
    if ".raw." in name:
        switches["measurementtype"] = "raw"
    with pytest.raises(UsageError, match=r"^x.*would replace a key"):
        ycsbpy.load("w", database="memory", properties={**switches, name: "x"})


def test_the_library_refuses_too(folder):
    driver = ycsbpy.MemoryDriver()
    IntegrityChecker(writer=1, first_record=0, origin_ns=0).save_log(b"acks", began_ns=1, ended_ns=2)
    before = contents(folder)
    for call in (
        lambda: ycsbpy.load("w", driver=driver, save="soft"),
        lambda: ycsbpy.run("w", driver=driver, save="new", junit=folder / "new"),
        lambda: ycsbpy.replay("t.csv", driver=driver, save=folder / "t.csv"),
        lambda: ycsbpy.verify_data("w", driver=driver, dataintegrity="strict", logs="acks", save="acks"),
        lambda: ycsbpy.compare("0.json", "1.json", json_file="new", html_file="dangling"),
    ):
        with pytest.raises(UsageError, match="would replace"):
            call()
    assert contents(folder) == before


@pytest.mark.parametrize(
    ("line", "name"),
    [
        ("report b.json", "b.html"),
        ("report 0.json 1.json", "report.html"),
        ("report sw", "sw/sweep.html"),
        ("run memory -P w --hgrm x", "xREAD.hgrm"),
        ("run memory -P w -p hdrhistogram.fileoutput=true", "READ.hdr"),
        ("load memory -P w -p histogram.percentiles.export=true", "INSERT-percentiles.txt"),
    ],
)
def test_a_name_that_was_not_typed_replaces_only_our_own_output(folder, line, name):
    Path("READ_ERROR-percentiles.txt").unlink()
    for _ in range(2):
        assert CliRunner().invoke(app, line).exit_code == 0
    assert Path(name).exists()
    Path(name).write_text('<!doctype html>\n<html lang="en">\n<title>My notes on ycsbpy</title>\n')
    before = contents(folder)
    result = CliRunner().invoke(app, line)
    assert (result.exit_code, name in result.stderr, contents(folder)) == (2, True, before)


def test_a_typed_name_replaces_any_page(folder):
    Path("b.html").write_text("mine")
    assert CliRunner().invoke(app, "report b.json -o b.html").exit_code == 0
    assert Path("b.html").read_text() != "mine"


def test_a_sweep_keeps_the_users_files_in_its_folder(folder):
    for name in ("sweep.html", "sweep.csv", "sweep.json"):
        (out := Path(name.replace(".", "-"))).mkdir()
        (out / name).write_text("mine")
        assert CliRunner().invoke(app, f"sweep memory -P w --repeat 2 --out {out}").exit_code == 2
        assert contents(out) == {out / name: b"mine"}


def test_the_message_names_both_files(folder):
    with pytest.raises(UsageError) as caught:
        check_no_overwrites(
            attach_description_to_paths("the trace", "w"), attach_description_to_paths("the page", "soft")
        )
    assert str(caught.value) == "soft: this would replace the trace (w); write another name"


def test_outputs_can_share_what_has_no_content(folder):
    assert CliRunner().invoke(app, f"run memory -P w --json {os.devnull} --junit {os.devnull}").exit_code == 0


@pytest.mark.long
@pytest.mark.parametrize("line", ["replay - memory --json t.csv < t.csv", "run memory -P w --json t.csv >> t.csv"])
def test_redirected_streams_are_files_too(folder, line):
    before = contents(folder)
    done = subprocess.run(["sh", "-c", f'"$0" -m ycsbpy {line}', sys.executable], capture_output=True, check=False)
    assert (done.returncode, contents(folder)) == (2, before)


def test_a_sweep_says_that_its_runs_share_a_file(folder):
    done = CliRunner().invoke(app, "sweep memory -P w --repeat 2 -p exportfile=figures --dry-run")
    assert "warning: each run replaces the final results of the one before" in done.stdout


@pytest.mark.parametrize(("baseline", "saved"), [("b.json", "here/b"), ("nights", "nights/tonight")])
def test_a_run_that_fails_its_gate_is_saved_beside_the_baseline(folder, baseline, saved):
    Path("nights").mkdir()
    shutil.copy("b.json", "nights")
    earlier = Path("b.json").read_bytes()
    gate = {"database": "memory", "baseline": baseline, "fail_on": "rate -10%"}
    for ending in ("failed", "failed-2"):
        summary = ycsbpy.run("w", **gate, target=100, save=f"{saved}.json")
        assert summary.problems[0].exit_code == 5
        assert any(f"saved as {saved}.{ending}.json" in problem.text for problem in summary.problems)
        assert json.loads(Path(f"{saved}.{ending}.json").read_text())["exit_code"] == 5
    assert Path("b.json").read_bytes() == earlier
    assert not Path("nights/tonight.json").exists()
    assert ycsbpy.compare("nights", ycsbpy.run("w", database="memory")).old == ("nights/b.json",)


def test_a_run_that_passes_replaces_its_baseline(folder):
    assert CliRunner().invoke(app, "run memory -P w --baseline b.json --json b.json -p label=new").exit_code == 0
    assert json.loads(Path("b.json").read_text())["config"]["label"] == "new"
