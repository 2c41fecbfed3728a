"""A private interface that a library has removed costs only its own feature. ``test_private_drivers.py`` has those
that need a server."""

import asyncio
from unittest.mock import Mock

import click
import pytest
from click.testing import CliRunner
from hdrh.histogram import HdrHistogram
from hiding import Without

import ycsbpy
from ycsbpy._native.recording import LatencyCounts
from ycsbpy.cli.app import app
from ycsbpy.cli.flags.env_vars import RepeatableOption
from ycsbpy.fleet import dask_workers
from ycsbpy.measure import histogram


@pytest.mark.parametrize("name", ["_enter_task", "_leave_task"])
def test_asyncio(name, monkeypatch):
    monkeypatch.delattr(asyncio, name)
    assert ycsbpy.run("economy", database="memory", recordcount=9, operationcount=9).accounting.ok == 9


@pytest.mark.parametrize("name", ["counts", "total_count", "min_value", "max_value"])
def test_hdrhistogram(name, monkeypatch):
    counts = LatencyCounts()
    for value in (0, 7, 7, 123_456_789):
        counts.record(value)
    encoded = histogram.encode_histogram_base64(counts)

    def changed_class(*layout):
        return Without(HdrHistogram(*layout), name)

    changed_class.decode = lambda text: Without(HdrHistogram.decode(text), name)
    monkeypatch.setattr(histogram, "HdrHistogram", changed_class)
    assert histogram.encode_histogram_base64(counts) == encoded
    assert bytes(memoryview(histogram.decode_histogram_base64(encoded))) == bytes(memoryview(counts))


def test_dask(caplog):
    worker = Mock()
    asyncio.run(dask_workers._stop_when_orphaned(worker, object(), "key"))
    worker.stop_orphaned_job.assert_not_called()
    assert "goes on if its command is killed" in caplog.text


def test_click_without_consume_value(monkeypatch):
    monkeypatch.setattr("ycsbpy.cli.flags.env_vars.click", Mock(Option=type("Option", (), {})))
    monkeypatch.delattr(RepeatableOption, "consume_value")
    option = RepeatableOption(["-p"], multiple=True, envvar="WORDS")
    command = click.Command("run", params=[option], callback=lambda p: click.echo(" ".join(p)))
    assert CliRunner().invoke(command, "-p a=1 -p b=2").output == "a=1 b=2\n"
    assert "WORDS: cannot be read" in str(CliRunner().invoke(command, "-p a=1", env={"WORDS": "b=2"}).exception)


def test_click_without_format_options(monkeypatch):
    """Such a version would list the flags by another method, which we have not replaced."""
    monkeypatch.setattr(click.Command, "format_help", click.Command.format_options)
    monkeypatch.delattr(click.Command, "format_options")
    done = CliRunner().invoke(app, "run --help")
    assert (done.exit_code, "--threads" in done.output) == (0, True)
