"""The HTML report of a run: the answer first, all figures from the document, nothing from elsewhere."""

from __future__ import annotations

import re
from dataclasses import replace

import pytest
import reportkit
from reportkit import data_of

from ycsbpy.measure.count_types import Accounting
from ycsbpy.measure.problems import Problem
from ycsbpy.report.document import Document
from ycsbpy.report.formatting.details import format_report_footer
from ycsbpy.report.page.run_report import render_run_report


@pytest.fixture(scope="module")
def document() -> Document:
    return reportkit.document()


def with_problem(document: Document, problem: Problem) -> Document:
    return replace(document, phases=(replace(document.phases[0], problems=(problem,)),))


def heading(html: str) -> str:
    found = re.search(r"<h1[^>]*>(.*?)</h1>", html)
    assert found is not None
    return found[1]


def test_the_heading_has_rate_and_latency(document: Document) -> None:
    """Those of all operations, as on a terminal."""
    healthy = replace(document, phases=(replace(document.phases[0], problems=(), impacts=()),))
    assert re.fullmatch(r"Run finished in .*: 1\d,\d{3} ops/s, p99 \d+ ms", heading(render_run_report(healthy)))


def test_the_heading_of_a_failed_run_is_its_worst_problem(document: Document) -> None:
    html = render_run_report(with_problem(document, Problem("Operations failed", "90 of 1,000: <timeout>", 1)))
    assert heading(html) == "Operations failed: 90 of 1,000: &lt;timeout&gt;"
    assert html.count("90 of 1,000") == 2  # the title of the document too, but no second line


@pytest.mark.parametrize(
    ("properties", "work"),
    [
        ({"requestdistribution": "zipfian", "readproportion": "0.5", "updateproportion": "0.5"}, "Workload A"),
        ({"requestdistribution": "uniform", "readproportion": "0.95", "updateproportion": "0.05"}, "READ and UPDATE"),
        ({"workload": "scenario <shop>"}, "Scenario &lt;shop&gt;"),
    ],
)
def test_the_title_says_what_was_measured(document: Document, properties: dict[str, str], work: str) -> None:
    html = render_run_report(replace(document, everything={"threadcount": "64", **properties}))
    assert f"<title>{work} on TiKV, 64 clients · {heading(html)}</title>" in html


def test_loads_and_traces_are_not_named_after_the_properties(document: Document) -> None:
    assert "<title>A load on TiKV" in render_run_report(replace(document, command="load"))
    assert "<title>A trace on TiKV" in render_run_report(
        replace(document, environment={"arguments": ["replay", "a.csv"]})
    )


def test_warnings_and_objectives_follow(document: Document) -> None:
    lines = re.findall(r'<li class="(\w+)">(.*?)</li>', render_run_report(document))
    assert [kind for kind, _ in lines] == ["good", "good"]
    assert '<h1 class="warn">Store unreachable: store 3' in render_run_report(document)
    assert lines[0][1].startswith("READ.p99 was")


def test_dropped_operations_were_not_answered(document: Document) -> None:
    calm = replace(document.phases[0], accounting=Accounting(100, ok=100))
    behind = replace(calm, accounting=Accounting(1000, ok=100, dropped=900))
    answered = "All 100 operations got a response"
    assert answered in render_run_report(replace(document, phases=(calm,)))
    assert answered not in render_run_report(replace(document, phases=(behind,)))


def test_an_embedded_cluster_is_no_benchmark(document: Document) -> None:
    given = {"kind": "given", "pd": "127.0.0.1:2379", "version": "v8.5.0+ycsbpy.0.1.0"}
    for cluster in ({"kind": "embedded", "stores": "3"}, given):
        embedded = replace(document, cluster=cluster)
        assert "not a benchmark of TiKV" in render_run_report(embedded)
        assert "PD v8.5.0" not in render_run_report(embedded)
        assert "not a benchmark" in dict(format_report_footer(embedded))["Cluster"]
    assert "not a benchmark" not in render_run_report(document) + str(format_report_footer(document))


def test_events_stores_and_the_recovery_are_shown(document: Document) -> None:
    html = render_run_report(document)
    assert "store 3 at 10.0.1.7:20160 responds again</span>" in html
    assert '<td class=" rare">10.0.1.7:20160</td>' in html
    assert '<th class="number">Requests</th>' in html  # the stores answered more of them than there were operations
    assert "90 operations failed" in html  # of two kinds


def test_names_from_the_cluster_are_text(document: Document) -> None:
    html = render_run_report(replace(document, cluster={"kind": "given", "pd": "<script>alert()</script>"}))
    assert "<script>alert" not in html


def test_what_was_removed_from_the_environment_is_left_out(document: Document) -> None:
    environment = {"hostname": "bench-1", "cpus": 8, "system": "Linux"}
    assert "<dd>bench-1, 8 CPUs, Linux</dd>" in render_run_report(replace(document, environment=environment))
    for name in environment:
        left = {key: value for key, value in environment.items() if key != name}
        assert "<dt>Machine</dt>" in render_run_report(replace(document, environment=left))


def test_nothing_is_fetched(document: Document) -> None:
    html = render_run_report(document)
    assert not re.search(r"https?://|url\(|@import|src=", html)
    assert "default-src 'none'" in html


def test_a_search_for_the_capacity_begins_with_its_answer(document: Document) -> None:
    html = render_run_report(replace(document, command="capacity", capacity=reportkit.capacity()))
    assert heading(html) == "15,400 operations per second meet READ.p99 &lt; 5ms"
    found = re.search(r'<figure class="chart" id="capacity".*?</figure>', html)
    assert found is not None
    data = data_of(found[0])
    assert data["bands"] == [[15_100, 15_800, "15,400 ops/s"]]
    assert data["panels"][0]["levels"] == [[5000, "READ.p99 < 5ms"]]
    assert data["panels"][0]["lines"][0]["hollow"] == [0, 0, 0, 0, 0, 1, 1]


def test_a_run_without_results() -> None:
    empty = Document("run", "tikv", "ycsb", 1, {}, {}, {}, {}, (), problems=(Problem("Interrupted", "early", 130),))
    assert heading(render_run_report(empty)) == "Interrupted: early"


def test_an_hour_takes_at_most_a_megabyte(document: Document) -> None:
    """With nine stores. More values than that are joined."""
    minute = document.phases[0].windows[:60]
    windows = []
    for second in range(3600):
        window = minute[second % 60]
        stores = {store: window.stores[1 + store % 3] for store in range(1, 10)}
        windows.append(replace(window, start_ns=second * 10**9, end_ns=(second + 1) * 10**9, stores=stores))
    hour = replace(document.phases[0], windows=tuple(windows))
    html = render_run_report(replace(document, phases=(hour,)))
    assert len(html.encode()) < 1_000_000
    figure = re.search(r'<figure class="chart" id="time".*?</figure>', html)
    assert figure is not None
    joined = data_of(figure[0])
    assert joined["axes"][0][-1] > 3590
