"""After kill -9, earlier files are unchanged, and ``ycsbpy report`` recovers the run."""

import os
import signal
import subprocess
import sys
import time
from contextlib import contextmanager
from pathlib import Path

import pytest
from click.testing import CliRunner

from ycsbpy import read_document, run
from ycsbpy.cli.app import app
from ycsbpy.processes.child import python_environment


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))


@contextmanager
def killed_later(*arguments, output=None):
    command = [sys.executable, "-P", "-m", "ycsbpy", *arguments, "-p", "recordcount=100000", "--target", "50"]
    with subprocess.Popen(command, env=python_environment(), stdout=output, stderr=output) as process:
        try:
            while not list(Path().rglob("document")):
                assert process.poll() is None
                time.sleep(0.1)
            yield process
        finally:
            process.kill()


def test_with_earlier_files(cluster):
    files = {"--json": "r.json", "--report": "r.html", "--log": "r.acks", "--hlog": "r.hlog"}
    for name in files.values():
        Path(name).write_text("earlier")
    table = ("--pd", cluster.endpoints[0], "--table", "killed", "-p", "dataintegrity=strict")
    with killed_later("load", *table, *map("=".join, files.items())):
        pass
    with next(Path().rglob("windows")).open("a") as file:
        file.write('[1,2,{"INS')
    assert "killed run as r.recovered.json" in CliRunner().invoke(app, ["report", "r.json"]).output
    assert {Path(name).read_text() for name in files.values()} == {"earlier"}
    assert "Incomplete: killed after" in Path("r.recovered.html").read_text()
    document = read_document("r.recovered.json")
    [phase] = document.phases
    assert (document.exit_code, document.driver["name"]) == (1, "native")
    assert phase.accounting.adds_up
    assert phase.accounting.ok == phase.series["INSERT"].count == sum(one.glance().count for one in phase.windows) > 0
    assert not list(Path().rglob("*.unfinished-*"))


def test_without_a_report():
    with killed_later("load", "memory"):
        assert "has not ended" in CliRunner().invoke(app, ["report"]).output
    assert CliRunner().invoke(app, ["report"]).exit_code == 0
    assert read_document("run.json").headlines[0].title == "Incomplete"


@pytest.mark.parametrize("hangs_up", [True, False])
def test_the_result_is_kept_only_if_its_terminal_is_gone(hangs_up):
    ours, theirs = os.openpty()
    with os.fdopen(ours) as terminal, killed_later("load", "memory", output=theirs) as process:
        os.close(theirs)
        if hangs_up:
            terminal.close()
        process.send_signal(signal.SIGHUP)
        assert process.wait(60) == 130
    assert (CliRunner().invoke(app, ["report"]).exit_code == 0) == hangs_up
    if hangs_up:
        [phase] = read_document("run.json").phases
        assert phase.stopped_by == "interrupt"
        assert phase.accounting.ok == sum(one.glance().count for one in phase.windows) > 0


def test_a_run_that_ends_leaves_only_its_report():
    run("workloadc", database="memory", recordcount=5, operationcount=23, target=10, save="r.json")
    assert [path.name for path in Path().iterdir()] == ["r.json"]
