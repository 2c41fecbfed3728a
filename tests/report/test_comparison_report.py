"""The HTML page of a comparison."""

from __future__ import annotations

import math
import re
from dataclasses import replace

from reportkit import data_of

from ycsbpy.comparison.result import Comparison
from ycsbpy.comparison.rows import ComparisonRow
from ycsbpy.measure.problems import Problem
from ycsbpy.report.page.comparison_report import comparison_report
from ycsbpy.statistics.comparison import MetricChange, PerformanceVerdict

MS = 1e6
ROWS = (
    ComparisonRow("TOTAL", None, MetricChange(12_000, 11_950, -0.02, 0.01, 0.02, PerformanceVerdict.SAME)),
    ComparisonRow("READ", 50.0, MetricChange(1.1 * MS, 1.12 * MS, -0.01, 0.04, 0.03, PerformanceVerdict.SAME)),
    ComparisonRow("READ", 99.0, MetricChange(4.1 * MS, 4.6 * MS, 0.07, 0.18, 0.08, PerformanceVerdict.SLOWER)),
    ComparisonRow("READ", 99.9, MetricChange(12 * MS, 13 * MS, -1, math.inf, math.inf, PerformanceVerdict.UNKNOWN)),
)


def test_what_got_slower_comes_first() -> None:
    html = comparison_report(Comparison(("old.json",), ("new.json",), ROWS, warnings=("<differs>",)))
    assert '<h1 class="bad">new.json: slower (READ.p99 +12%)</h1>' in html
    assert '<li class="warn">&lt;differs&gt;</li>' in html
    assert '<span class="bad">slower</span>' in html


def test_many_changes_stand_below_a_short_heading() -> None:
    slower = next(row for row in ROWS if row.change.speed is PerformanceVerdict.SLOWER)
    html = comparison_report(
        Comparison(
            ("old.json",),
            ("new.json",),
            tuple(replace(slower, kind=kind) for kind in ("READ", "UPDATE", "SCAN", "INSERT")),
        )
    )
    assert '<h1 class="bad">new.json: slower</h1>' in html
    assert '<li class="bad">new.json: slower (READ.p99 +12%, UPDATE.p99 +12%, SCAN.p99 +12%, INSERT.p99' in html


def test_a_new_run_that_failed_or_fell_behind_is_the_title() -> None:
    problem = Problem("Got slower", "new.json did not keep up", 5)
    html = comparison_report(Comparison(("old.json",), ("new.json",), ROWS, behind=(problem,)))
    assert '<h1 class="bad">Got slower: new.json did not keep up</h1>' in html
    assert '<li class="bad">new.json: slower (READ.p99 +12%)</li>' in html


def test_the_chart_has_a_dot_with_its_interval_for_each_known_percentile() -> None:
    found = re.search(r"<figure.*</figure>", comparison_report(Comparison(("old.json",), ("new.json",), ROWS)))
    assert found is not None
    data = data_of(found[0])
    line = data["panels"][0]["lines"][0]
    assert data["axes"] == [[50, 99]]
    assert (line["y"], line["low"], line["high"]) == ([1.82, 12.2], [-1, 7], [4, 18])


def test_runs_that_are_too_short_have_no_chart() -> None:
    assert "<figure class" not in comparison_report(Comparison(("old.json",), ("new.json",), ROWS[3:]))
