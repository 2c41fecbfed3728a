"""A long run prints its summary before it writes its reports."""

import pytest
from click.testing import CliRunner

from ycsbpy.cli import job_runner
from ycsbpy.cli.app import app
from ycsbpy.errors import RunError
from ycsbpy.jobs import finalize


@pytest.mark.parametrize("summary", ["--summary", ""])
def test_a_page_that_fails_after_the_summary_fails_the_command(summary, monkeypatch, tmp_path):
    def fail(*_):
        raise RunError("the disk is full")

    monkeypatch.setattr(job_runner, "_LONG_RUN_MIN_TIME_SERIES_POINTS", -1)
    monkeypatch.setattr(finalize, "_write_html", fail)
    command = f"load memory -p recordcount=5 {summary} --report {tmp_path}/page.html"
    result = CliRunner().invoke(app, command)
    before, after = result.output.split("writing the report")
    assert "INSERT" in before
    assert "the disk is full" in after
    assert result.exit_code == RunError.exit_code
