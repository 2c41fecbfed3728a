"""What ``run`` prints, kept as files in ``tests/screens``: look at them when they change.

``python tests/report/test_screens.py`` writes them again.
"""

from __future__ import annotations

import contextlib
import io
import os
import random
from dataclasses import replace
from functools import cache
from pathlib import Path
from unittest import mock

import click
import pytest
import reportkit

from ycsbpy._native.recording import LatencyCounts
from ycsbpy.cli.terminal.printers import (
    HumanReadablePrinter,
    MachineReadablePrinter,
    ResultPrinter,
    make_result_printer,
)
from ycsbpy.config import make_config
from ycsbpy.jobs.job import Job
from ycsbpy.measure.count_types import Accounting, Attempts, ClientLoad, ErrorCount, Series
from ycsbpy.measure.problems import Problem
from ycsbpy.measure.summary import Interval, Summary
from ycsbpy.measure.windows import Window, WindowSeries
from ycsbpy.ops import Phase
from ycsbpy.report.document import Document
from ycsbpy.report.formatting.details import phase_details
from ycsbpy.report.terminal.result_view import ResultView, as_text
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.runner.run_problems import failed_operations_problem

SCREENS = Path(__file__).parents[1] / "screens"
SECOND, MS = 1_000_000_000, 1_000_000
MEDIANS = {"READ": 1.6 * MS, "TOTAL": 4.8 * MS, "UPDATE": 8 * MS}
UNREACHABLE = Problem("Store unreachable", "store 4 at 10.0.1.7:20160 was unreachable for 2 s; 216 operations affected")
NAMES = [f"{run}-{where}" for run in ("calm", "troubled") for where in ("80", "100", "140", "pipe")] + ["calm-summary"]


@cache
def series(kind: str, ended: Accounting) -> dict[str, Series]:
    """The latencies of operations that ended so, by name of series."""
    drawn = random.Random(kind)
    found = {}
    for outcome, count in (("", ended.ok), ("-NOT_FOUND", ended.not_found), ("-FAILED", ended.failed),
                           ("-UNKNOWN", ended.unknown)):  # fmt: skip
        counts = LatencyCounts()
        for _ in range(count):
            counts.record(int(MEDIANS[kind] * drawn.lognormvariate(0, 1)))
        if count:
            found[kind + outcome] = Series(counts)
    return found


def windows(stall: int | None) -> tuple[Window, ...]:
    """30 s. Latencies are high in the second before ``stall``, in which nothing is answered."""
    drawn = random.Random(1)

    def series(median: float, second: int) -> WindowSeries:
        p99 = int(7 * median * drawn.uniform(0.8, 1.2) * (4 if stall == second + 1 else 1))
        counts = LatencyCounts()
        counts.record(int(median), 98)
        counts.record(p99, 2)
        return WindowSeries(counts.coarse())

    return tuple(
        Window(
            second * SECOND,
            (second + 1) * SECOND,
            {} if second == stall else {name: series(median, second) for name, median in MEDIANS.items()},
        )
        for second in range(30)
    )


def summary(*, troubled: bool) -> Summary:
    reads = Accounting(28590, 28371, 5, 214) if troubled else Accounting(28590, 28590)
    updates = Accounting(28410, 28408, 0, 0, 2) if troubled else Accounting(28410, 28410)
    all_series = series("READ", reads) | series("UPDATE", updates)
    errors = (
        ErrorCount("READ", "FAILED", "timeout", 214, "store 4 at 10.0.1.7:20160 did not respond within 2 s"),
        ErrorCount("UPDATE", "UNKNOWN", "connection_lost", 2),
    )
    failed = failed_operations_problem(PhasePlan(Phase.RUN, 57000).limits, reads + updates, errors)
    assert failed is not None or not troubled
    return Summary(
        phase="run",
        started_wall_ns=0,
        elapsed_ns=30 * SECOND,
        cpu_ns=285 * MS,
        clients=8,
        target=None,
        accounting=reads + updates,
        by_kind={"READ": reads, "UPDATE": updates},
        series={**all_series, "TOTAL": all_series["READ"] + all_series["UPDATE"]},
        errors=errors if troubled else (),
        attempts=Attempts(57012, {"not_leader": 8, "server_is_busy": 4} if troubled else {}),
        client_load=ClientLoad(2, 0.35, 0.01),
        windows=windows(14 if troubled else None),
        problems=(failed, UNREACHABLE) if failed else (),
    )


def shown(name: str, *, verbose: bool = False) -> str:
    """All that the printer of a run prints: on a terminal of some width, in a pipe, or there with ``--summary``."""
    run, _, where = name.partition("-")
    config = make_config({"threadcount": 8, "recordcount": 1000, "operationcount": 57000, "seed": 7})
    job = Job.from_config("run", "tikv", config)
    phase = summary(troubled=run == "troubled")
    document = Document(
        command="run", database="tikv", profile="ycsb", seed=7, config={}, everything={}, driver={}, phases=(phase,),
        cluster={"kind": "given", "pd": "10.0.1.5:2379", "version": "v8.5.0"},
    )  # fmt: skip
    out, err = io.StringIO(), io.StringIO()
    out.isatty = where.isdigit
    environment = mock.patch.dict(os.environ, {"COLUMNS": where if where.isdigit() else "80", "TERM": "xterm"})
    with environment, contextlib.redirect_stdout(out), contextlib.redirect_stderr(err):
        printer: ResultPrinter = (MachineReadablePrinter if where == "pipe" else HumanReadablePrinter)(
            job, None, verbose=verbose
        )
        printer.interval(Interval(0, 30 * SECOND, phase.series, phase.series))
        printer.print_result(document)
        if not printer.prints_failure_reason:
            printer.print_warnings(document)
    text = f"{out.getvalue()}--- standard error\n{err.getvalue()}" if where == "pipe" else out.getvalue()
    return "".join(f"{line.rstrip()}\n" for line in click.unstyle(text).splitlines())


@pytest.mark.parametrize("name", NAMES)
def test_screens_look_as_they_did(name: str) -> None:
    assert shown(name) == (SCREENS / f"{name}.txt").read_text(encoding="utf-8")


def test_verbose_adds_the_details_that_a_pipe_has() -> None:
    _interval, _, result = shown("calm-summary").partition("\n")
    assert shown("calm-80", verbose=True).endswith(result)


def test_the_only_row_of_a_table_is_not_repeated() -> None:
    both = summary(troubled=False)
    reads = replace(both, by_kind={"READ": both.by_kind["READ"]})
    assert "Overall" not in as_text(ResultView(reads))
    assert "Overall" in dict(phase_details(reads))  # a pipe has no table


def test_a_search_for_the_capacity_shows_each_warning_once(capsys: pytest.CaptureFixture[str]) -> None:
    job = Job.from_config("run", "tikv", make_config({"recordcount": 1, "operationcount": 1}))
    found = replace(reportkit.document(), capacity=reportkit.capacity(), warnings=(str(UNREACHABLE),))
    document = replace(found, phases=(replace(found.phases[0], problems=(UNREACHABLE,)),))
    HumanReadablePrinter(job, None, verbose=False).print_result(document)
    assert capsys.readouterr().out.count("Store unreachable") == 1


@pytest.mark.parametrize("width", ["80", "100", "140"])
def test_screens_fit(width: str) -> None:
    assert max(len(line) for run in ("calm", "troubled") for line in shown(f"{run}-{width}").splitlines()) <= int(width)


@pytest.mark.parametrize(
    ("terminal", "properties", "kind"),
    [
        (True, {}, HumanReadablePrinter),
        (False, {}, MachineReadablePrinter),
        (True, {"outputstyle": "plain"}, MachineReadablePrinter),
        (True, {"exporter": "json"}, MachineReadablePrinter),
    ],
)
def test_people_read_terminals(terminal: bool, properties: dict[str, str], kind: type[ResultPrinter]) -> None:
    job = Job.from_config("run", "tikv", make_config({"recordcount": 1, "operationcount": 1, **properties}))
    with mock.patch("sys.stdout") as stdout:
        stdout.isatty.return_value = terminal
        assert type(make_result_printer(job, None, verbose=False)) is kind


if __name__ == "__main__":
    for each in NAMES:
        (SCREENS / f"{each}.txt").write_text(shown(each), encoding="utf-8")
