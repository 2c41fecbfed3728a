"""The report of a run in headless Chromium, used like a reader does."""

from __future__ import annotations

import asyncio
import math
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import pytest
import reportkit
from browser import needs_browser
from devtools import Tab, opened

from ycsbpy.comparison.result import Comparison
from ycsbpy.comparison.rows import ComparisonRow
from ycsbpy.experiment.library import sweep
from ycsbpy.report.chart import ChartLine, ChartPanel, render_chart
from ycsbpy.report.page.comparison_report import comparison_report
from ycsbpy.report.page.run_report import write_html_report
from ycsbpy.report.page.template import render_standalone_page
from ycsbpy.statistics.comparison import MetricChange, PerformanceVerdict

if TYPE_CHECKING:
    from pathlib import Path

    from ycsbpy.report.document import Document

pytestmark = [pytest.mark.long, needs_browser]

LINES = """
    Object.fromEntries(charts.get("time").data.panels.flatMap((panel) => panel.lines.map((line) => [
        `${panel.title}: ${line.name}`, line.x.map((at, index) => [at, line.y[index]]),
    ])))"""
"""What the script draws."""
KEYS = "[...document.querySelectorAll('#time .keys button')].map((key) => key.textContent)"
CENTRE = """
    ((box) => [box.x, box.y + 60, box.width])(document.querySelector("#time svg.plot").getBoundingClientRect())"""


@pytest.fixture(scope="module")
def document() -> Document:
    return reportkit.document()


@pytest.fixture(scope="module")
def address(document: Document, tmp_path_factory: pytest.TempPathFactory) -> str:
    path = tmp_path_factory.mktemp("report") / "report.html"
    write_html_report(document, str(path))
    return path.as_uri()


def expected(document: Document) -> dict[str, list[list[Any]]]:
    """The lines that the charts must have, computed from the document's windows."""
    lines: dict[str, list[list[Any]]] = {}

    def add(name: str, at: float, value: float | None) -> None:
        lines.setdefault(name, []).append([at, value])

    for second, window in enumerate(document.phases[0].windows):
        at = second + 0.5
        add("Operations per second: successful", at, window.glance().count)
        for kind in ("READ", "UPDATE"):
            counts = window.series[kind].latencies()
            for name, rank in (("p50", 50), ("p99", 99), ("p99.9", 99.9)):
                add(f"{kind} latency: {name}", at, float(f"{counts.value_at_percentile(rank) / 1e3:.3g}"))
            failed = window.get(f"{kind}-FAILED")
            add(f"Errors per second: {kind.lower()} failed", at, failed.count if failed else 0)
        for store in reportkit.STORES:
            service = window.stores[store].service
            p99 = float(f"{service.value_at_percentile(99) / 1e3:.3g}") if service.total else None
            add(f"p99 of each leader store: store {store}", at, p99)
    return lines


async def drag(tab: Tab, begin: float, end: float) -> None:
    """From one part of the first chart's width to another."""
    left, y, width = await tab.evaluate(CENTRE)
    await tab.mouse("mouseMoved", left + begin * width, y)
    await tab.mouse("mousePressed", left + begin * width, y, clicks=1)
    await tab.mouse("mouseMoved", left + end * width, y, clicks=1)
    await tab.mouse("mouseReleased", left + end * width, y, clicks=1)


def test_the_charts_show_the_documents_data(address: str, document: Document) -> None:
    async def look() -> None:
        async with opened(address) as tab:
            assert await tab.evaluate(LINES) == expected(document)
            assert await tab.evaluate("document.querySelectorAll('#time svg.plot path.line').length") == 12
            assert (tab.log, tab.asked) == ([], [address])

    asyncio.run(look())


def test_reading_values_zooming_and_hiding(address: str) -> None:
    async def use() -> None:
        async with opened(address) as tab:
            before = await tab.evaluate(KEYS)
            await drag(tab, 0.4, 0.6)
            begin, end = await tab.evaluate("charts.get('time').range")
            assert 40 < begin < end < 80
            assert (await tab.evaluate(KEYS))[0] != before[0]  # the values at the pointer
            separator = "getComputedStyle(document.querySelector('#time .keys b'), '::before').content"
            assert await tab.evaluate(separator) == '": "'  # a name such as "store 1" must not run into its value
            await tab.evaluate("document.querySelector('#time .plots').focus()")
            await tab.press("Escape")
            assert await tab.evaluate("charts.get('time').range") == [0, 120]
            await tab.press("Home")
            await tab.press("ArrowRight")
            assert (await tab.evaluate("document.querySelector('#time .moment span').textContent")).startswith(
                "0:01 · "
            )
            await tab.evaluate("document.querySelector('#time .keys button').click()")
            assert await tab.evaluate("document.querySelectorAll('#time svg.plot path.line').length") == 11
            assert (tab.log, tab.asked) == ([], [address])

    asyncio.run(use())


def test_the_highest_rate_is_written_on_the_side_of_the_lower_ones(document: Document, tmp_path: Path) -> None:
    path = tmp_path / "capacity.html"
    write_html_report(replace(document, capacity=reportkit.capacity()), str(path))

    async def look() -> None:
        async with opened(path.as_uri()) as tab:
            text, band = "#capacity text.note", "#capacity rect.band"
            ends = f"['{text}', '{band}'].map((part) => document.querySelector(part).getBoundingClientRect())"
            assert await tab.evaluate(f"(([text, band]) => text.right < band.left)({ends})")

    asyncio.run(look())


@pytest.fixture
def comparison(tmp_path: Path) -> str:
    changes = (
        MetricChange(4.1e6, 46e9, 8000, 15_000, 0.08, PerformanceVerdict.SLOWER),
        MetricChange(12e6, 13e6, -1, math.inf, math.inf, PerformanceVerdict.UNKNOWN),
    )
    rows = tuple(ComparisonRow("READ", rank, change) for rank, change in zip((99.0, 99.9), changes, strict=True))
    path = tmp_path / "comparison.html"
    path.write_text(comparison_report(Comparison(("old.json",), ("long/" * 20 + "new.json",), rows)), encoding="utf-8")
    return path.as_uri()


@pytest.fixture
def swept(tmp_path: Path) -> str:
    sweep(
        vary={"workload": "a,c", "threads": "1,8"}, database="memory", recordcount=20, operationcount=50, out=tmp_path
    )
    return (tmp_path / "sweep.html").as_uri()


@pytest.mark.parametrize("page", ["comparison", "swept"])
@pytest.mark.release
def test_labels_of_axes_are_whole(page: str, request: pytest.FixtureRequest) -> None:
    address = request.getfixturevalue(page)

    async def look() -> None:
        async with opened(address) as tab:
            assert min(await tab.evaluate("[...document.querySelectorAll('text.tick')].map((t) => t.getBBox().x)")) >= 0

    asyncio.run(look())


@pytest.mark.release
def test_the_label_of_a_low_bar_is_whole_beside_a_deep_one(tmp_path: Path) -> None:
    panel = ChartPanel("change", [ChartLine("change", [(0, -60), (1, 18.1)], 1)], unit="change", bars=True)
    chart = render_chart("bars", "Bars", [panel, panel], begin=-0.5, end=1.5, axis="names", names=["1", "2"])
    (tmp_path / "bars.html").write_text(render_standalone_page("Bars", chart))

    async def look() -> None:
        async with opened((tmp_path / "bars.html").as_uri()) as tab:
            assert min(await tab.evaluate("[...document.querySelectorAll('text.note')].map((t) => t.getBBox().y)")) >= 0

    asyncio.run(look())


@pytest.mark.parametrize("page", ["address", "comparison", "swept"])
@pytest.mark.release
def test_a_phone_shows_everything_within_its_width(page: str, request: pytest.FixtureRequest) -> None:
    address = request.getfixturevalue(page)

    async def look() -> None:
        async with opened(address, width=500) as tab:
            await tab.command(
                "Emulation.setDeviceMetricsOverride", width=400, height=800, deviceScaleFactor=1, mobile=True
            )
            await tab.evaluate("new Promise((done) => setTimeout(done, 200))")  # the charts are drawn again
            outside = await tab.evaluate(
                "[...document.querySelectorAll('svg text, td, p, h1, li')]"
                ".filter((part) => part.getBoundingClientRect().right > 400 || part.getBoundingClientRect().left < 0)"
                ".map((part) => part.textContent)"
            )
            assert outside == []
            assert await tab.evaluate("document.documentElement.scrollWidth") == 400

    asyncio.run(look())
