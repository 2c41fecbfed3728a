"""A command without ``-P`` is told about it, and the advice works."""

import pytest
from click.testing import CliRunner

from ycsbpy.cli.app import app

HINT = "-P workloada"


def command(line, tmp_path):
    return CliRunner().invoke(app, [*line.split(), "sqlite", "-p", f"sqlite.db={tmp_path}/bench.db"])


def test_the_hint_leads_to_a_load_and_a_run(tmp_path):
    for line in ("run", "load"):
        assert HINT in command(line, tmp_path).stderr
    assert command(f"load {HINT} -p recordcount=5", tmp_path).exit_code == 0
    assert HINT in command("run", tmp_path).stderr  # now only operationcount is missing
    assert command(f"run {HINT}", tmp_path).exit_code == 0


@pytest.mark.parametrize("flags", ["-p readproportion=1", "-p operationcount=0", "-P workloada -p operationcount=0"])
def test_there_is_no_hint_if_the_user_has_described_the_work(flags, tmp_path):
    result = command(f"run -p recordcount=5 {flags}", tmp_path)
    assert (result.exit_code, "operationcount" in result.stderr, HINT in result.stderr) == (2, True, False)
