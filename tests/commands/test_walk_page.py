"""The report of a failed walk says what failed and why, and contains the pictures up to that step."""

from __future__ import annotations

import re
from dataclasses import replace
from itertools import pairwise
from typing import Any

import pytest
from reportkit import data_of
from unit_pictures import GOOD

from ycsbpy._native.recording import LatencyCounts
from ycsbpy.commands.walk import Plan, Proof, Step, metrics_during_scale_out
from ycsbpy.commands.walk_page import render_tutorial_report_html
from ycsbpy.databases.tikv.observe.timeline import ClusterStateSample, Timeline
from ycsbpy.errors import ClusterError
from ycsbpy.measure.count_types import Accounting
from ycsbpy.measure.summary import Summary
from ycsbpy.measure.windows import Window, WindowSeries


def failed() -> Proof:
    timeline = Timeline(now=iter(range(100)).__next__, wall=lambda: 1000.0)
    timeline.add(ClusterStateSample.from_snapshot(GOOD))
    good = Step("start", "3 stores are Up", "3 stores, 1 Region", good=True, seconds=1.25, ended_at_s=1.0)
    good.facts = {"backend": "minicluster", "why": "<the embedded one>"}
    bad = Step("replication", "all is well", "Region 10: 2 of 3 voters", ended_at_s=2.0)
    return Proof(Plan(), [good, bad], ClusterError("Region 10: 2 of 3 voters"), timeline)


def test_the_step_that_failed_and_why() -> None:
    html = render_tutorial_report_html(failed())
    assert 'Failed at the step "replication": Region 10: 2 of 3 voters' in html
    assert '<td class="bad">failed</td>' in html
    assert html.count('<td class="good">passed</td>') == 1
    assert "After the first load" in html
    assert "After the second load" not in html
    assert "3 stores; 1,000 records, then 1,000,000 with" in html
    assert "Backend minicluster: &lt;the embedded one&gt;." in html


def test_the_table_has_the_replicas_that_were_checked_and_not_later_ones() -> None:
    proof = failed()
    proof.steps[-1].facts["stores"] = [{"id": 1, "regions": 7000}]
    html = render_tutorial_report_html(proof)
    assert '<td>store 1</td><td class="number" data-step="replication">7,000</td></tr></table>' in html


@pytest.mark.parametrize(
    ("conncount", "used", "text"),
    [
        (0, [], "16 clients; then"),
        (4, [], "16 clients on 4 connections per store"),
        (0, [1, 1], "16 clients on 1 connection per store"),
        (1, [3, 2], "16 clients on 2 to 3 connections per store"),
    ],
)
def test_the_connections_that_were_used(conncount, used, text):
    steps = [Step("load", "", facts={"connections": count}) for count in used]
    assert text in render_tutorial_report_html(Proof(Plan(conncount=conncount), steps))


def test_before_anything_was_done() -> None:
    assert "Failed at the step" in render_tutorial_report_html(Proof(Plan(), error=ClusterError("no room")))


def during(windows: tuple[Window, ...] = (), **counts: Any) -> dict[str, Any]:
    phase = Summary(
        phase="RUN", started_wall_ns=1_005_000_000_000, elapsed_ns=10**9, cpu_ns=0, clients=1, target=None,
        accounting=Accounting(**counts), by_kind={}, series={}, windows=windows,
    )  # fmt: skip
    return metrics_during_scale_out(phase, 1000.0, 7.0)


def test_a_workload_of_which_nothing_succeeded_has_no_latency() -> None:
    facts = during(planned=3, failed=3)
    assert (facts["ok"], facts["failed"], facts["service_us"], facts["seconds"]) == (0, 3, {}, [])
    assert facts["p99_us_before"] is None
    proof = failed()
    proof.steps[0].facts["during"] = facts
    assert "0 operations of workload A succeeded (0 per second), 3 failed" in render_tutorial_report_html(proof)


def test_a_second_in_which_nothing_succeeded_has_a_rate_and_no_latency() -> None:
    reads = LatencyCounts()
    reads.record(10**6, 10)
    series = {"READ": WindowSeries(reads.coarse())}
    windows = (Window(0, 10**9, series), Window(10**9, 2 * 10**9), Window(2 * 10**9, 3 * 10**9, series))
    facts = during(windows, planned=20, ok=20)
    assert [(one["at_s"], one["per_second"]) for one in facts["seconds"]] == [(6.0, 10.0), (7.0, 0.0), (8.0, 10.0)]
    assert facts["seconds"][1]["p99_us"] is None
    assert facts["p99_us_before"] == pytest.approx(1000, rel=0.1)
    proof = failed()
    proof.steps[0].facts["during"] = facts
    assert '"y":[10,0,10]' in render_tutorial_report_html(proof)


@pytest.mark.parametrize("windows", [(), (Window(0, 10**9), Window(10**9, 2 * 10**9))])
def test_the_chart_of_regions_is_shown_once(windows: tuple[Window, ...]) -> None:
    proof = failed()
    first = ClusterStateSample.from_snapshot(GOOD)
    proof.timeline.add(replace(first, stores=tuple(replace(store, regions=9) for store in first.stores)))
    proof.steps[0].facts["during"] = during(windows, planned=3, failed=3)
    assert render_tutorial_report_html(proof).count('"Region replicas per store"') == 1


def test_the_legend_has_no_counts_from_after_the_chart() -> None:
    proof, first = failed(), ClusterStateSample.from_snapshot(GOOD)
    proof.timeline = Timeline(now=iter([0, 1, 7, 50]).__next__, wall=lambda: 1000.0)
    for regions in (8, 9, 10):
        proof.timeline.add(replace(first, stores=tuple(replace(store, regions=regions) for store in first.stores)))
    proof.steps[0].facts["during"] = during((Window(0, 10**9), Window(10**9, 2 * 10**9)), planned=3, failed=3)
    replicas = data_of(re.search("<figure.*</figure>", render_tutorial_report_html(proof))[0])["panels"][2]
    assert {(line["whole"], line["y"][-1]) for line in replicas["lines"]} == {(9, 10)}


def test_the_part_of_a_second_at_the_end_stands_beside_no_whole_second() -> None:
    reads = LatencyCounts()
    reads.record(10**6, 10)
    series = {"READ": WindowSeries(reads.coarse())}
    ends = (0, 1_000_000_000, 2_000_000_000, 2_100_000_000)
    windows = tuple(Window(start, end, series) for start, end in pairwise(ends))
    facts = during(windows, planned=30, ok=30)
    assert [(one["at_s"], one["per_second"]) for one in facts["seconds"]] == [(6.0, 10.0), (7.0, 10.0)]
