"""The panel shows the numbers of the last sample. Text from PD is escaped."""

from __future__ import annotations

import re
from io import StringIO

import pytest

from ycsbpy.cli.terminal.cluster_view import SPARKLINE_WIDTH, live_cluster_view, sparkline
from ycsbpy.databases.tikv.observe.region_panel import render_region_overview
from ycsbpy.databases.tikv.observe.snapshot import StoreFacts
from ycsbpy.databases.tikv.observe.timeline import ClusterStateSample, Timeline
from ycsbpy.report.page.template import render_html_page, render_standalone_page


def timeline(*counts: tuple[int, ...], address: str = "h:1", state: str = "Up") -> Timeline:
    told = Timeline(now=iter(range(1000)).__next__, wall=lambda: 0.0)
    for each in counts:
        stores = tuple(StoreFacts(n, address, state, count, count // 2) for n, count in enumerate(each, 1))
        told.add(ClusterStateSample(0.0, stores, sum(each) // 3, 2))
    return told


def test_without_a_sample_it_says_so() -> None:
    assert "not responded yet" in render_region_overview(timeline())


def test_the_numbers_are_the_last_samples() -> None:
    html = render_region_overview(timeline((3, 3, 3), (9, 8, 7)))
    rows = re.findall(r'<tr data-store="(\d+)">.*?"number regions">(\d+)</td><td class="number leaders">(\d+)', html)
    assert rows == [("1", "9", "4"), ("2", "8", "4"), ("3", "7", "3")]
    assert dict(re.findall(r'<b class="(\w+)">(\w+)</b>', html)) == {
        "regions": "8", "replicas": "24", "up": "3", "operators": "2",
    }  # fmt: skip
    assert "3 Regions split into 8" in html


def test_a_chart_appears_when_something_has_changed() -> None:
    assert "<figure" not in render_region_overview(timeline((1, 2), (1, 2)))
    assert "<figure" in render_region_overview(timeline((1, 2), (2, 2)))


def test_a_store_that_has_left_has_no_line() -> None:
    assert "<figure" not in render_region_overview(timeline((3,), (4,), state="Tombstone"))


def test_what_pd_says_is_no_markup() -> None:
    html = render_region_overview(timeline((1,), (2,), address="<script>x</script>", state='"><b>'))
    assert "<script>x" not in html
    assert "&lt;script&gt;" in html
    assert "<title>a &amp; b</title>" in render_html_page("a & b", "")


def test_nothing_is_fetched_from_elsewhere() -> None:
    whole = render_standalone_page("t", render_region_overview(timeline((1, 2), (2, 2))))
    assert not re.search(r"https?://|url\(|@import|src=", whole)


def test_sparklines_are_as_wide_as_asked_and_as_high_as_the_highest() -> None:
    assert sparkline([(0, 0), (5, 10)], 10, end_s=10, width=10) == " " * 4 + "█" * 6
    assert sparkline([(0, 1)], 100, end_s=10, width=4) == "▁▁▁▁"
    assert sparkline([], 0, end_s=0, width=3) == "   "


@pytest.mark.parametrize(("width", "sparks"), [(200, SPARKLINE_WIDTH), (80, 80 - 61), (68, 0), (61, 0)])
def test_the_board_is_as_wide_as_the_terminal_and_cuts_no_number(width: int, sparks: int) -> None:
    from rich.console import Console

    console = Console(width=width, record=True, file=StringIO())
    console.print(live_cluster_view(timeline((30, 30, 30), (90, 80, 70), address="127.0.0.1:20160")))
    lines = console.export_text().splitlines()
    assert max(map(len, lines)) <= width
    assert "…" not in "".join(lines)
    assert lines[1].rstrip().endswith("Score")
    assert sum(mark in "▁▂▃▄▅▆▇█" for mark in lines[2]) <= sparks
    assert ("over time" in lines[1]) == bool(sparks)


def test_the_board_on_a_terminal() -> None:
    from rich.console import Console

    console = Console(width=120, record=True, file=StringIO())
    console.print(live_cluster_view(timeline((3, 3, 3), (9, 8, 7)), "PD does not respond"))
    lines = console.export_text().splitlines()
    assert lines[0].startswith("8 Regions  24 replicas  3 stores Up  2 operators")
    assert lines[2].split()[:4] == ["1", "h:1", "Up", "9"]
    assert lines[-2:] == ["    0:02  3 Regions split into 8", "PD does not respond"]
