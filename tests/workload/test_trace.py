"""Traces of operations: printed, and run again."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import pytest
from click.testing import CliRunner
from phasekit import MS, OK, go

from ycsbpy.cli.app import app
from ycsbpy.commands.replay import prepare_trace_replay
from ycsbpy.config import make_config
from ycsbpy.ops import OpKind, Phase
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.runner.trace_schedule import TraceSchedule
from ycsbpy.testing import VirtualClock
from ycsbpy.workload.core import CoreWorkload
from ycsbpy.workload.trace import generate_trace_lines

if TYPE_CHECKING:
    from pathlib import Path

    from click.testing import Result as Ran

    from ycsbpy.ops import Result

MIX = {"readproportion": 0.2, "updateproportion": 0.2, "insertproportion": 0.2, "scanproportion": 0.2}
MIX |= {"readmodifywriteproportion": 0.1, "deleteproportion": 0.1, "recordcount": 50}


def test_a_trace_contains_what_a_run_sends(tmp_path: Path) -> None:
    workload, same = (CoreWorkload.from_config(make_config(MIX), seed=5) for _ in range(2))
    file = tmp_path / "run.trace"
    file.write_text("\n".join(generate_trace_lines(same, Phase.RUN, 20, 200)))
    with prepare_trace_replay(file, "memory", make_config()) as job:
        assert job.settings.max_operations == 200
        replayed = [job.workload.draw(Phase.RUN, number) for number in range(200)]
    for number in range(220):
        drawn = workload.draw(Phase.RUN, number)
        if drawn.kind == OpKind.INSERT:
            workload.source.acknowledge(drawn.key_number, ok=True)
        if number < 20:
            continue
        again = replayed[number - 20]
        assert (again.kind, again.key, again.values) == (drawn.kind, drawn.key, drawn.values)
        assert drawn.kind != OpKind.SCAN or again.scan_length == drawn.scan_length


def test_any_part_of_a_load_can_be_printed() -> None:
    flags = ["trace", "memory", "-P", "workloada", "--seed", "7", "--phase", "load", "--from", "998", "--count", "2"]
    result = CliRunner().invoke(app, flags)
    assert result.exit_code == 0, result.output
    lines = [json.loads(line) for line in result.stdout.splitlines()]
    assert [(line["number"], line["kind"], len(line["values"])) for line in lines] == [
        (998, "insert", 10),
        (999, "insert", 10),
    ]


def test_blind_updates_are_printed_as_inserts() -> None:
    result = CliRunner().invoke(app, ["trace", "-P", "workloada", "-p", "blindupdates=true", "--seed", "1"])
    assert {json.loads(line)["kind"] for line in result.stdout.splitlines()} == {"read", "insert"}


def test_scenarios_have_no_trace() -> None:
    result = CliRunner().invoke(app, ["trace", "sessions"])
    assert (result.exit_code, "depend on the database's responses" in result.stderr) == (2, True)


def test_a_trace_is_run(tmp_path: Path) -> None:
    file = tmp_path / "some.trace"
    file.write_text(
        '{"kind": "insert", "key": "a", "values": {"field0": "x"}}\n'
        '{"kind": "read", "key": "a"}\n'
        '{"kind": "scan", "key": "a", "scan_length": 2}\n'
        '{"kind": "read", "key": "missing"}\n'
    )
    report = tmp_path / "report.json"
    result = CliRunner().invoke(app, ["replay", str(file), "memory", "--json", str(report)])
    assert result.exit_code == 0, result.output
    by_kind = json.loads(report.read_text())["phases"][0]["by_kind"]
    assert {kind: (count["ok"], count["not_found"]) for kind, count in by_kind.items()} == {
        "INSERT": (1, 0),
        "READ": (1, 1),
        "SCAN": (1, 0),
    }


@pytest.mark.parametrize("database", ["memory", "redis://user:secret@cache1"])
def test_a_database_before_the_trace_is_explained(database: str) -> None:
    result = CliRunner().invoke(app, ["replay", database, "some.trace"])
    assert result.exit_code == 2, result.output
    assert result.stderr == "ycsbpy: replay takes the trace first, then the database: ycsbpy replay FILE DB\n"


def test_checked_values_are_refused(tmp_path: Path) -> None:
    file = tmp_path / "some.trace"
    file.write_text('{"kind": "read", "key": "a"}\n')
    result = CliRunner().invoke(app, ["replay", str(file), "memory", "-p", "dataintegrity=true"])
    assert result.exit_code == 2, result.output
    assert "dataintegrity=true: replay cannot check values" in result.stderr


def test_operations_begin_when_they_were_recorded() -> None:
    clock = VirtualClock()
    began: list[int] = []

    async def answer(_: int) -> Result:
        began.append(clock.now_ns())
        return OK

    times = TraceSchedule([5.0, 5.0, 5.25, 6.5], speed=2)
    summary = go(
        clock, PhasePlan(Phase.RUN, 6, clients=3, target_rate=times.mean_ops_per_second, trace_schedule=times), answer
    )
    assert [(at - began[0]) // MS for at in began] == [0, 0, 125, 750, 1000, 1000]  # then it begins again
    assert times.mean_ops_per_second == 4
    assert summary.throughput == pytest.approx(6 / 1.125)
    assert [times.count_operations_due_before(ms * MS) for ms in (0, 1, 125, 126, 1000, 1001)] == [0, 2, 2, 3, 4, 6]


def test_a_trace_has_the_speed_of_its_run_or_another_one(tmp_path: Path) -> None:
    def ycsbpy(*arguments: str) -> Ran:
        return CliRunner().invoke(app, arguments)

    def target(*flags: str) -> float | None:
        result = ycsbpy("replay", str(file), "memory", "--preload", "--json", str(report), *flags)
        assert result.exit_code == 0, result.output
        rate: float | None = json.loads(report.read_text())["phases"][0]["target"]
        return rate

    file, report = tmp_path / "run.trace", tmp_path / "report.json"
    result = ycsbpy("trace", "memory", "-P", "workloadc", "--seed", "7", "--target", "4000", "--count", "20")
    file.write_text(result.stdout)
    assert [json.loads(line)["at"] for line in result.stdout.splitlines()] == [i / 4000 for i in range(20)]
    assert target() == pytest.approx(4000)
    assert target("--speed", "2.5") == pytest.approx(10_000)
    assert target("--target", "9000") == 9000
    assert target("--target", "0") is None

    assert ycsbpy("replay", str(file), "memory", "--speed", "2", "--target", "9").exit_code == 2
    file.write_text('{"kind": "read", "key": "a"}')
    result = ycsbpy("replay", str(file), "memory", "--speed", "2")
    assert result.exit_code == 2
    assert "has no times" in result.stderr


@pytest.mark.parametrize(
    "text",
    [
        *("", "x", "[]", '{"kind": "read"}', '{"kind": "x", "key": ""}', '{"kind": "update", "key": ""}'),
        '{"kind": "read", "key": "", "at": "soon"}',
        '{"kind": "read", "key": "", "at": 2}\n{"kind": "read", "key": ""}',
    ],
)
def test_other_files_are_refused(tmp_path: Path, text: str) -> None:
    file = tmp_path / "other"
    file.write_text(text)
    result = CliRunner().invoke(app, ["replay", str(file), "memory"])
    assert result.exit_code == 2, result.output
    assert str(file) in result.stderr
