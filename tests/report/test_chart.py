"""The data that charts give to the page, and bars for terminals. ``test_page_in_browser`` checks how they are drawn."""

from __future__ import annotations

from reportkit import data_of

from ycsbpy.report.chart import (
    ChartLine,
    ChartPanel,
    EventMarker,
    HighlightedXRange,
    ReferenceLine,
    render_chart,
    sparkline,
)


def test_lines_with_the_same_times_store_them_once() -> None:
    lines = [
        ChartLine("a", [(0, 1), (1, 2)]),
        ChartLine("b", [(0, 5), (1, None)], 9),
        ChartLine("c", [(1, 2)], "p99"),
        ChartLine("d", []),
    ]
    data = data_of(render_chart("f", "F", [ChartPanel("P", lines, is_step_chart=True)], begin=0, end=10))
    assert data["axes"] == [[0, 1], [1]]
    assert [(line["x"], line["y"], line["colour"]) for line in data["panels"][0]["lines"]] == [
        (0, [1, 2], "c0"), (0, [5, None], "c1"), (1, [2], "p99"),
    ]  # fmt: skip
    assert data["panels"][0]["lines"][0]["whole"] == 2


def test_latencies_have_three_digits_and_counts_all() -> None:
    points = [(0.123, 123_456.7)]
    panels = [
        ChartPanel("P", [ChartLine("a", points)]),
        ChartPanel("Q", [ChartLine("a", points, legend_value=9.87654)], unit="us"),
    ]
    counts, latencies = data_of(render_chart("f", "F", panels, begin=0, end=10))["panels"]
    assert counts["lines"][0]["y"] == [123_457]
    assert latencies["lines"][0]["y"] == [123_000]
    assert latencies["lines"][0]["whole"] == 9.877


def test_percentiles_near_100_differ() -> None:
    line = ChartLine("a", [(99.9, 1), (99.99, 2), (99.999, 3)])
    assert data_of(render_chart("f", "F", [ChartPanel("P", [line])], begin=0, end=100, axis="percentile"))["axes"] == [
        [99.9, 99.99, 99.999]
    ]


def test_marks_are_in_order_and_within_the_chart() -> None:
    marks = [EventMarker(8, "late"), EventMarker(3, "early", "label"), EventMarker(11, "after the end")]
    assert data_of(render_chart("f", "F", [], marks, begin=0, end=10))["marks"] == [
        [3, "early", "label"],
        [8, "late", ""],
    ]


def test_intervals_limits_and_estimates() -> None:
    line = ChartLine("a", [(1, 2), (2, 3)], error_bars=[(1, 3), (2, 4)], is_point_hollow=[False, True])
    panel = ChartPanel("P", [line], show_point_markers=True, reference_lines=[ReferenceLine(5, "limit")])
    data = data_of(
        render_chart("f", "F", [panel], begin=0, end=3, axis="rate", bands=[HighlightedXRange(1, 2, "answer")])
    )
    assert data["bands"] == [[1, 2, "answer"]]
    assert data["panels"][0]["levels"] == [[5, "limit"]]
    shown = data["panels"][0]["lines"][0]
    assert (shown["low"], shown["high"], shown["hollow"]) == ([1, 2], [3, 4], [0, 1])


def test_names_cannot_end_the_data() -> None:
    html = render_chart('"f', "F & G", [ChartPanel("</script><b>", [ChartLine("<!--", [(0, 1)])])], begin=0, end=1)
    assert html.count("</script>") == 1
    assert "<b>" not in html
    assert data_of(html)["panels"][0]["title"] == "</script><b>"


def test_a_constant_line_says_nothing() -> None:
    assert not ChartPanel("", [ChartLine("a", [(0, 1), (9, 1)]), ChartLine("b", [])]).has_changing_values
    assert ChartPanel("", [ChartLine("a", [(0, 1), (9, 2)])]).has_changing_values


def test_bars_are_as_high_as_their_values() -> None:
    assert sparkline([0, 50, 100, None], 100) == "▁▄█·"
    assert sparkline([5, 5, 5]) == "▄▄▄"
    assert sparkline([]) == ""
