"""A job has one way to warn, which reaches its report, its page and ``summary.problems``."""

import copy
import json
import pickle

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.jobs import execute
from ycsbpy.measure.problems import ProblemKind, make_problem, problem_group_key, quote_problem
from ycsbpy.wording import WarningLine


@pytest.fixture
def warning_step(monkeypatch):
    """Let a step of each job pass a warning, twice, and a plain line to its ``notify``."""
    run_phases = execute.run_phases

    async def warn_and_run(running, *arguments, **options):
        for line in (WarningLine("the index is gone"), "only a note", WarningLine("the index is gone")):
            running.notify(line)
        await run_phases(running, *arguments, **options)

    monkeypatch.setattr(execute, "run_phases", warn_and_run)


def test_a_warning_reaches_the_summary_and_the_page(warning_step, tmp_path):
    summary = ycsbpy.load(database="memory", recordcount=5, save=tmp_path / "load.html")
    assert [one.text for one in summary.problems if one.kind == "warning"] == ["the index is gone"]
    assert "the index is gone" in (tmp_path / "load.html").read_text()


def test_the_command_line_prints_each_warning_once_and_saves_it(warning_step, tmp_path):
    file = tmp_path / "load.json"
    done = CliRunner().invoke(app, ["load", "memory", "-p", "recordcount=5", "--json", "x.json", "--json", str(file)])
    printed = [line.removeprefix("warning: ") for line in done.stderr.splitlines() if line.startswith("warning: ")]
    assert len(printed) == 2
    assert sorted(printed) == sorted(json.loads(file.read_text())["warnings"])


def test_a_warning_stays_one_on_its_way_from_a_worker():
    line = pickle.loads(pickle.dumps(WarningLine("late")))
    assert (type(line), line, line.message) == (WarningLine, "warning: late", "late")


def test_a_problem_keeps_its_server_in_copies():
    problem, other = (make_problem(ProblemKind.CONNECTIONS_LOST, "2 broke", subject=name) for name in ("db1", "db2"))
    for same in (pickle.loads(pickle.dumps(problem)), copy.deepcopy(problem), quote_problem(problem, "worker 1")):
        assert problem_group_key(same) == problem_group_key(problem) != problem_group_key(other)
