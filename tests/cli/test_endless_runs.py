"""A run with the duration ``inf`` lasts until it is stopped. No other command takes that duration."""

import json
import math
import signal

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.errors import PropertyError

EXAMPLE_COUNT = 1000


class InterruptsLate(ycsbpy.MemoryDriver):
    """Presses Ctrl-C after more operations than a built-in workload has."""

    reads = 0

    async def read(self, table, key, fields):
        self.reads += 1
        if self.reads == 2 * EXAMPLE_COUNT:
            signal.raise_signal(signal.SIGINT)
        return await super().read(table, key, fields)


def invoke(program, words):
    return CliRunner().invoke(app, words.split(), prog_name=program, catch_exceptions=False)


def reject_constant(name):
    raise AssertionError(f"{name} is not JSON")


@pytest.mark.parametrize(
    ("program", "flags"),
    [("ycsbpy", "--duration inf"), ("ycsbpy", "-p maxexecutiontime=inf"), ("ycsb", "-p operationcount=0")],
)
def test_a_run_goes_on_until_it_is_interrupted(program, flags, tmp_path):
    file = tmp_path / "run.json"
    done = invoke(program, f"run {__name__}:InterruptsLate -P workloadc -p recordcount=5 {flags} --json {file}")
    assert done.exit_code == 130, done.output
    assert json.loads(file.read_text(), parse_constant=reject_constant)["config"]["maxexecutiontime"] == "inf"
    assert ycsbpy.read_document(file).phases[0].accounting.ok >= 2 * EXAMPLE_COUNT
    assert invoke("ycsbpy", f"report {file}").exit_code == 0


def test_the_library_takes_infinity():
    summary = ycsbpy.run("workloadc", database=InterruptsLate, recordcount=5, duration=math.inf)
    assert (summary.stopped_by, summary.accounting.ok >= 2 * EXAMPLE_COUNT) == ("interrupt", True)


def test_a_count_of_the_user_still_ends_the_run():
    assert ycsbpy.run("workloadc", database="memory", duration="inf", operationcount=7).accounting.ok == 7


@pytest.mark.parametrize(
    "command",
    [
        "load memory --duration inf",
        "capacity memory -p maxexecutiontime=inf",
        "sweep memory --repeat 2 --duration inf",
        "sweep memory --vary duration=1,inf",
        "run memory --duration inf --during true",
    ],
)
def test_other_commands_refuse_it(command, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    done = invoke("ycsbpy", f"{command} -P workloada")
    assert (done.exit_code, "inf" in done.stderr) == (2, True)


@pytest.mark.parametrize("function", [ycsbpy.load, ycsbpy.capacity])
def test_other_functions_refuse_it(function):
    with pytest.raises(PropertyError, match="only for run"):
        function("workloada", database="memory", duration=math.inf)


@pytest.mark.parametrize("program", ["ycsbpy", "go-ycsb"])
def test_a_count_of_zero_is_endless_only_as_in_java(program):
    assert invoke(program, "run memory -P workloada -p operationcount=0").exit_code == 2
