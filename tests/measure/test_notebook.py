"""Runs in a notebook: with a running event loop, shown as a table, and converted to a DataFrame."""

from __future__ import annotations

import asyncio
import math
import sys
from dataclasses import replace
from html.parser import HTMLParser
from typing import ClassVar

import pytest
import reportkit
from phasekit import SECOND

import ycsbpy
from ycsbpy.drivers.memory import MemoryDriver
from ycsbpy.measure import notebook
from ycsbpy.measure.count_types import ErrorCount
from ycsbpy.measure.windows import Window
from ycsbpy.report.formatting.details import phase_details
from ycsbpy.report.page.run_report import render_run_report


class BoundDriver(MemoryDriver):
    """A driver that works only on the event loop on which it was opened, like most asyncio clients."""

    any_loop: ClassVar[bool] = False


class Cells(HTMLParser):
    """Collects the texts of an HTML page."""

    def __init__(self, page: str) -> None:
        super().__init__()
        self.texts: list[str] = []
        self.feed(page)

    def handle_data(self, data: str) -> None:
        self.texts.append(data)


def small_run() -> ycsbpy.Summary:
    driver = ycsbpy.MemoryDriver()
    ycsbpy.load("workloada", driver=driver, recordcount=100)
    return ycsbpy.run("workloada", driver=driver, recordcount=100, operationcount=1000)


def test_run_works_while_an_event_loop_runs() -> None:
    async def cell() -> ycsbpy.Summary:
        return small_run()

    assert asyncio.run(cell()).accounting.ok == 1000


def test_an_exit_in_a_workload_reaches_the_notebook() -> None:
    class Exiting(ycsbpy.Workload):
        def draw(self, phase: ycsbpy.Phase, number: int) -> ycsbpy.Operation:
            sys.exit(3)

    async def cell() -> None:
        with pytest.raises(SystemExit):
            ycsbpy.run(workload=Exiting(), driver=ycsbpy.MemoryDriver(), recordcount=1, operationcount=10)

    asyncio.run(cell())


def test_a_driver_of_the_running_loop_needs_run_async() -> None:
    async def cell() -> None:
        ycsbpy.load("workloada", driver=BoundDriver(), recordcount=100)

    with pytest.raises(ycsbpy.YcsbpyError, match=r"await ycsbpy\.load_async\(\.\.\.\)"):
        asyncio.run(cell())


def test_a_summary_is_shown_as_a_table() -> None:
    summary = small_run()
    texts = Cells(summary._repr_html_()).texts
    assert {"READ", "UPDATE", "p99 over time", "0 errors"} <= {text.strip() for text in texts}
    assert repr(summary).startswith("<run of ")


def test_terminal_page_and_notebook_show_the_same_facts() -> None:
    """Half of the reads miss."""
    driver = ycsbpy.MemoryDriver()
    ycsbpy.load("workloadc", driver=driver, recordcount=50)
    more = {"allowmisses": "100%", "ignoremanifest": True, "requestdistribution": "uniform"}
    summary = ycsbpy.run("workloadc", driver=driver, recordcount=100, operationcount=900, **more)
    misses, facts = str(summary.accounting.not_found), phase_details(summary)
    assert "Hit ratio" in dict(facts)
    page = render_run_report(replace(reportkit.document(3), phases=(summary,)))
    for texts in (Cells(summary._repr_html_()).texts, Cells(page).texts):
        assert {"not found", misses, *(text for _, text in facts)} <= {*texts}
    terminal = " ".join(ycsbpy.table(summary).split())
    facts = phase_details(summary, below_table=True)
    assert all(text in terminal for text in (f"{misses} not found", *(text for _, text in facts)))


def test_the_message_of_an_error_is_shown_as_text() -> None:
    error = ErrorCount("look", "FAILED", "undefined_column", 7, "shop.py:5: column <b>nme</b> does not exist")
    texts = Cells(replace(small_run(), errors=(error,))._repr_html_()).texts
    assert any(error.example in text for text in texts)


def test_percentiles_have_names() -> None:
    summary = small_run()
    assert 0 < summary.p50("READ") <= summary.p99("READ") <= summary.percentile(99.9, "READ")
    with pytest.raises(ycsbpy.YcsbpyError, match='no series "RED"; did you mean "READ"'):
        summary.p99("RED")


def test_figures_as_a_data_frame() -> None:
    pytest.importorskip("pandas")
    summary = small_run()
    frame = summary.to_pandas()
    assert frame.loc["TOTAL", "count"] == 1000
    assert frame.loc["READ", "p99_ms"] == summary.p99("READ")
    assert set(summary.to_pandas(over_time=True)["operation"]) == {"READ", "UPDATE", "TOTAL"}


def test_seconds_without_successful_operations_have_rows(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise a chart would connect the seconds before and after a stall."""
    monkeypatch.setattr(notebook, "to_data_frame", lambda rows, _: rows)
    run = reportkit.summary(1)
    (first,) = run.windows
    stalled = Window(SECOND, 2 * SECOND, {"READ-FAILED": first.series["READ"]})
    windows = (first, stalled, Window(2 * SECOND, 3 * SECOND), Window(3 * SECOND, 3 * SECOND + 2))
    totals = [row for row in replace(run, windows=windows).to_pandas(over_time=True) if row["operation"] == "TOTAL"]
    assert [row["second"] for row in totals] == [0, 1, 2]
    assert [row["rate"] > 0 for row in totals] == [True, False, False]
    assert [math.isnan(row["p99_ms"]) for row in totals] == [False, True, True]


def test_figures_as_a_plot() -> None:
    pytest.importorskip("matplotlib")
    rates, latencies = small_run().plot().axes
    assert (len(rates.lines), len(latencies.lines)) == (1, 2)
    nothing = replace(small_run(), windows=(Window(0, SECOND),))
    assert nothing.plot().axes[0].get_ylim() == (0, 1)


def test_missing_packages_are_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(__import__("sys").modules, "pandas", None)
    with pytest.raises(ycsbpy.YcsbpyError, match="python -m pip install pandas"):
        small_run().to_pandas()
