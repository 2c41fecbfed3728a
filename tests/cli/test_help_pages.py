"""``-h`` is short, ``--help`` is complete, and flags mean the same in the library."""

import re

import click
import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import COMMANDS, app

RUN = ["run", "memory", "-P", "workloadc", "-p", "recordcount=5"]


def invoke(*words):
    return CliRunner().invoke(app, words, terminal_width=78)


@pytest.mark.parametrize("command", ["", *COMMANDS, "verify data"])
def test_the_short_help_fits_a_screen(command):
    lines = invoke(*command.split(), "-h").output.splitlines()
    assert lines[0].startswith("Usage:")
    assert len(lines) <= (80 if command == "sweep" else 60)  # a sweep has the flags of a run besides its own
    assert max(map(len, lines)) <= 80


@pytest.mark.parametrize("name", COMMANDS)
def test_the_long_help_has_each_flag_once(name):
    options = [one for one in app.get_command(click.Context(app), name).params if isinstance(one, click.Option)]
    shown = re.findall(r"^  (-[\w.-]*\w)[, \n]", invoke(name, "--help").output, re.MULTILINE)
    assert sorted(shown) == sorted(min(one.opts, key=len) for one in options if not one.hidden)


def test_a_pipe_can_ask_for_the_summary():
    result = invoke(*RUN, "--summary", "-p", "debug.pprof=:1")
    assert "ops/s" in result.stdout
    assert " \n" not in result.stdout
    assert "Takes(s)" not in result.stdout
    assert result.output.count("only a binding of go-ycsb has a profiler") == 1
    assert invoke(*RUN, "--summary", "--exporter", "json").exit_code == 2


def test_a_time_replaces_the_count_also_in_the_listing():
    listed = invoke(*RUN, "--duration", "10ms", "--warmup", "10ms").stdout
    assert '"warmuptime"="0.01"' in listed
    assert "operationcount" not in listed


def test_the_library_takes_the_names_of_flags():
    config = ycsbpy.make_config({"threads": 4, "threadcount": 2, "pd": "a:1", "warmup": "1m", "no_events": True})
    values = [config.value(name) for name in ("threadcount", "tikv.pd", "warmuptime", "events")]
    assert values == [4, ("a:1",), 60, False]


def test_a_parameter_keeps_its_name():
    forum, seen = ycsbpy.Scenario("forum"), []
    forum.parameter("threads", 3, "")

    @forum.operation()
    async def look(db, draw, threads):
        seen.append(threads)

    assert ycsbpy.run(forum, database="memory", threads=9, operationcount=1).clients == 1
    assert seen == [9]
