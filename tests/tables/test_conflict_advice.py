"""The flags that a refusal advises work as they are pasted."""

import re
import shlex

import pytest
from click.testing import CliRunner

from ycsbpy.cli.app import app

FLAGS = r"(?:(?:-p \S+?=[^\s;,]+|--ignore-manifest) ?)+"


@pytest.fixture
def command(tmp_path):
    def invoke(words, program="ycsbpy"):
        name, *flags = shlex.split(words)
        arguments = [name, "sqlite", "-p", f"sqlite.db={tmp_path / 'db'}", "-P", "workloada", *flags]
        return CliRunner().invoke(app, arguments, prog_name=program, catch_exceptions=False)

    return invoke


@pytest.mark.parametrize(
    ("program", "loaded", "given", "ways"),
    [
        ("go-ycsb", "", "", 1),
        ("go-ycsb", "", "-p recordcount=80", 2),
        ("ycsb", "", "-p recordcount=80", 3),
        ("ycsbpy", "", "-p recordcount=80", 3),
        ("ycsbpy", "-p keyprefix=k", "-p recordcount=80", 3),
        ("ycsbpy", "-p dataintegrity=true", "-p recordcount=80", 2),
        ("ycsbpy", "", "-p recordcount=80 -p insertorder=ordered", 2),
        ("ycsbpy", "", "-p insertorder=ordered -p fieldnameprefix=f", 1),
        ("ycsbpy", "-p keyprefix=k", "-p fieldcount=3", 2),
        ("ycsbpy", "", "-p fieldcount=12", 1),
        ("ycsbpy", "", "-p fieldlength=500", 1),
        ("ycsbpy", "-p dataintegrity=true", "-p fieldlength=5", 1),
    ],
)
def test_each_way_out_of_a_conflict_with_the_load_works(command, program, loaded, given, ways):
    assert command(f"load -p recordcount=40 {loaded}").exit_code == 0
    run = f"run -p operationcount=40 {given}"
    refusal = command(run, program)
    assert refusal.exit_code == 2
    advised = re.findall(FLAGS, refusal.stderr.partition("; ")[2])
    assert len(advised) == ways, refusal.stderr
    for flags in advised:
        result = command(f"{run} {flags}", program)
        assert result.exit_code == 0, f"{flags}\n{result.output}"


def test_a_table_that_deletes_have_emptied_is_loaded_as_advised(command):
    load, only_deletes = "load -p recordcount=10", "-p readproportion=0 -p updateproportion=0 -p deleteproportion=1"
    assert command(load).exit_code == command(f"run -p operationcount=10 {only_deletes}").exit_code == 0
    assert "load it first" in command("run -p operationcount=10").stderr
    assert command(load).exit_code == command("run -p operationcount=10").exit_code == 0
