"""The figure, the table, the names and the caveats of a sweep."""

import csv
import math
import re
from dataclasses import replace
from itertools import product

import pytest

from ycsbpy.comparison.run import ReportTitle, Run
from ycsbpy.comparison.work import Work
from ycsbpy.errors import UsageError
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem
from ycsbpy.measure.server_info import DatabaseSetup
from ycsbpy.report.page.sweep_report import sweep_report
from ycsbpy.report.sweep.curves import build_latency_figure
from ycsbpy.report.sweep.short_names import describe_variants, with_short_names
from ycsbpy.report.sweep.variants import SweepVariant, group_runs_by_settings
from ycsbpy.report.sweep_result import SweepResult
from ycsbpy.statistics.comparison import MetricWithUncertainty

SERVERS = {"pg": "PostgreSQL 15", "redis": "Redis 8"}


def run(rate=1000, database="pg", workload="a", error=0.01, settings=None, **fields):
    values = {"rate": rate, "p50": 1e6, "p95": 2e6, "p99": 1e3 * rate}
    figures = {name: MetricWithUncertainty(math.log(value), error) for name, value in values.items()}
    subject = ReportTitle(f"workload {workload.upper()}", SERVERS[database], "", workload.upper())
    given = {"subject": subject, "database": database, "work": Work({"mix": workload}), "operation_count": 1000}
    return Run("run.json", None, figures, settings={"cluster": database, **(settings or {})}, **given | fields)


def suite(workloads="abcfde", **fields_by_database):
    """Redis is three times as fast, and has no workload E. The clients are not in order."""
    variants = []
    for workload, database, clients in product(workloads, SERVERS, ("8", "1", "32")):
        if (workload, database) != ("e", "redis"):
            rate = 1000 * int(clients) * (3 if database == "redis" else 1)
            more = {"settings": {"threadcount": clients}, **fields_by_database.get(database, {})}
            runs = tuple(run(rate * factor, database, workload, **more) for factor in (0.8, 1, 1.25))
            values = {"workload": workload, "database": f"{database}://host", "threadcount": clients}
            variants.append(SweepVariant(values, runs))
    return SweepResult(tuple(variants))


def figure_of(variants):
    return build_latency_figure(with_short_names(variants), "p99")


def views(result):
    return " ".join(str(result).split()), result.to_markdown().replace("\\", ""), sweep_report(result)


def test_each_workload_has_a_panel_and_each_database_a_colour():
    figure = figure_of(suite().variants)
    assert [panel.title for panel in figure.panels] == [f"Workload {letter}" for letter in "ABCDEF"]
    assert [(style.name, style.colour) for style in figure.legend] == [("PostgreSQL 15", 0), ("Redis 8", 1)]
    assert [len(panel.curves) for panel in figure.panels] == [2, 2, 2, 2, 1, 2]
    assert ["Redis" in panel.note for panel in figure.panels] == [letter == "E" for letter in "ABCDEF"]
    points = figure.panels[0].curves[figure.legend[1]]
    assert [(point.label, round(point.rate.value)) for point in points] == [("1", 3000), ("8", 24000), ("32", 96000)]
    assert all(each.low < each.value < each.high for point in points for each in (point.rate, point.latency))


def test_the_page_begins_with_the_figure_and_only_failures_precede_it():
    busy = {"limit_rule": "other_programs", "limit": "Busy machine"}
    result = suite(pg=busy)
    failed = replace(result.variants[0], points=(replace(run(), failure=Problem("SLO missed", "too slow", 5)),))
    body = sweep_report(SweepResult((failed, *result.variants[1:]))).partition("<body>")[2]
    places = [body.index(text) for text in ("too slow", 'class="curves"', "geometric mean", "no core left", "<table")]
    assert places == sorted(places)
    first = body.partition("</figure>")[0]
    assert (first.count("Throughput (ops/s"), first.count("p99 latency (log"), first.count("<polyline")) == (6, 6, 11)


def test_matplotlib_draws_the_same_points():
    pytest.importorskip("matplotlib")
    result = suite()
    drawn = result.plot()
    for axes, panel in zip(drawn.axes, figure_of(result.variants).panels, strict=True):
        assert (axes.get_xlabel(), axes.get_ylabel()) == (panel.rates.title, panel.latencies.title)
        assert {line.get_label(): line.get_xydata().tolist() for line in axes.lines} == {
            style.name: [[point.rate.value, point.latency.value] for point in points]
            for style, points in panel.curves.items()
        }
    assert [text.get_text() for text in drawn.legends[0].texts] == list(SERVERS.values())


def test_the_plot_of_a_sweep_with_problems_says_so():
    pytest.importorskip("matplotlib")
    healthy = SweepResult(tuple(SweepVariant({"threadcount": clients}, (run(),)) for clients in "12"))
    failed = replace(healthy.variants[0], points=(replace(run(), failure=Problem("SLO missed", "too slow", 5)),))
    results = healthy, SweepResult((failed, healthy.variants[1]))
    assert ["problem" in result.plot().get_supxlabel() for result in results] == [False, True]


def test_a_users_value_stays_text_in_both_figures():
    pytest.importorskip("matplotlib")
    values = product(("$\\nothing$", "<b>", "_x"), "12")
    result = SweepResult(tuple(SweepVariant({"label": text, "threadcount": n}, (run(),)) for text, n in values))
    assert "<b>" not in sweep_report(result).partition("<figure")[2].partition("</figure>")[0]
    drawn = result.plot()
    drawn.draw_without_rendering()
    assert len(drawn.legends[0].texts) == 3


def test_a_sweep_without_results_has_no_figure():
    result = SweepResult(tuple(SweepVariant({"threadcount": clients}, (), 1) for clients in "12"))
    assert "<figure class" not in sweep_report(result)
    with pytest.raises(UsageError):
        result.plot()


def test_a_curve_follows_the_target_rate_and_leaves_out_a_closed_loop():
    variants = [SweepVariant({"target": str(rate)}, (run(rate or 900, target=rate or None),)) for rate in (0, 500, 80)]
    curves = figure_of(variants).panels[0].curves.values()
    assert [[point.label for point in points] for points in curves] == [["80", "500"], ["no limit"]]


@pytest.mark.parametrize(("factor", "is_log"), [(10, False), (100, True)])
def test_all_panels_get_a_logarithmic_rate_if_one_has_a_much_slower_database(factor, is_log):
    rates = {("a", "pg"): 50, ("a", "redis"): 50 * factor, ("b", "pg"): 50, ("b", "redis"): 50}
    variants = [SweepVariant({"workload": w, "database": db}, (run(rate, db, w),)) for (w, db), rate in rates.items()]
    assert [panel.rates.is_log for panel in figure_of(variants).panels] == [is_log] * 2


def test_another_setting_gets_the_marker_and_leaves_the_colour_to_the_database():
    values = product(SERVERS, ("1G", "8G"), "12")
    variants = [
        SweepVariant({"database": db, "env.cache": size, "threadcount": n}, (run(1, db),)) for db, size, n in values
    ]
    assert [style[1:] for style in figure_of(variants).legend] == [(0, 0), (0, 1), (1, 0), (1, 1)]


@pytest.mark.parametrize("rates", [(0.02, 0.03), (1, 1), (5, 4e6)])
@pytest.mark.parametrize("error", [0.01, 3, math.inf])
def test_the_axes_hold_all_points(rates, error):
    variants = [SweepVariant({"threadcount": str(n)}, (run(rate, error=error),)) for n, rate in enumerate(rates, 1)]
    [panel] = figure_of(variants).panels
    [points] = panel.curves.values()
    for axis, values in (
        (panel.rates, [one.rate for one in points]),
        (panel.latencies, [one.latency for one in points]),
    ):
        assert 2 <= len(axis.ticks) <= 8
        assert all(0 < axis.share(each.value) < 1 for each in values)


def test_markdown_is_one_table_with_every_variant():
    text = suite().to_markdown()
    [table] = re.findall(r"(?:^\|.*\n?)+", text, re.MULTILINE)
    head, _, *rows = ([cell.strip() for cell in line.strip("|").split("|")] for line in table.splitlines())
    records = [dict(zip(head, row, strict=True)) for row in rows]
    assert len(records) == 33
    wanted = {
        "workload": "a",
        "server": "Redis 8",
        "threadcount": "8",
        "ops/s": "24,000",
        "p50": "1.0 ms",
        "p99": "24 ms",
    }
    [record] = [record for record in records if wanted.items() <= record.items()]
    assert any(cell.startswith("+200%") for cell in record.values())
    assert text.count("geometric mean") == 1


def test_a_workload_that_only_one_database_has_run_is_in_every_view():
    result = suite("a")
    alone = SweepVariant({**result.variants[0].values, "workload": "e"}, (run(777, workload="e"),))
    assert all("777" in text for text in views(SweepResult((*result.variants, alone))))


def test_the_csv_file_has_the_lowest_and_the_highest_run():
    record = next(csv.DictReader(suite("a").to_csv().splitlines()))
    names = ("rate_min", "rate", "rate_max", "p99_min_ms", "p99_max_ms")
    assert [float(record[name]) for name in names] == [6400, 8000, 10000, 6.4, 10]


def test_each_caveat_appears_once_and_lists_no_variants():
    def server(syncs, **more):
        warnings = (make_problem(ProblemKind.TARGET_MISSED, "it fell behind"),)
        writes = {"server_settings": DatabaseSetup(syncs, 1), "write_acknowledgement": f"with sync {syncs}"}
        return {"has_writes": True, "warnings": warnings, "errors": 1, **writes, **more}

    result = suite(pg=server(True, is_limited_by_client=True), redis=server(False))
    assert len(result.problems) == len({problem.kind for problem in result.problems}) == 4
    assert not [problem for problem in result.problems if "threadcount=" in str(problem)]
    for text in views(result):
        assert [text.count(part) for part in ("it fell behind", "with sync True (PostgreSQL 15)")] == [1, 1]


@pytest.mark.parametrize(
    ("pattern", "name"),
    [
        ("", "all variants"),
        ("Redis", "Redis 8"),
        ("=32", "threadcount=32"),
        ("=[ab] ", "workload=a and workload=b"),
        ("Redis.*=32", "Redis 8 threadcount=32"),
        ("=a Redis.*=1", "workload=a Redis 8 threadcount=1"),
        ("=a Redis.*=1|=b Redis", "4 of 33 variants (all Redis 8)"),
        ("=a Redis.*=1|=b Post", "4 of 33 variants"),
    ],
)
def test_variants_are_named_by_what_they_share(pattern, name):
    variants = with_short_names(suite().variants)
    assert describe_variants([each for each in variants if re.search(pattern, each.name)], variants) == name


@pytest.mark.parametrize("labels", [("", ""), ("old", "new")])
@pytest.mark.parametrize(
    ("first", "second", "setting"),
    [
        ({"database": "pg"}, {"database": "redis"}, "database"),
        ({"settings": {"pg.host": "10.0.0.1"}}, {"settings": {"pg.host": "10.0.0.2"}}, "pg.host"),
    ],
)
def test_reports_of_two_databases_keep_them_in_their_names_and_on_separate_lines(first, second, setting, labels):
    runs = [
        replace(each, settings={**each.settings, "threadcount": clients}, label=label)
        for each, clients, label in zip((run(**first), run(**second)), "48", labels, strict=True)
    ]
    variants = group_runs_by_settings(runs * 2)
    assert {setting, "threadcount"} <= variants[0].values.keys()
    assert [len(points) for panel in figure_of(variants).panels for points in panel.curves.values()] == [1, 1]


def test_no_line_joins_the_servers_of_numeric_addresses():
    result = SweepResult(tuple(SweepVariant({"pg.port": port}, (run(),)) for port in ("5432", "5433")))
    charts = re.findall(r'<figure class="chart".*?</figure>', sweep_report(result))
    assert {'"bars":true' in chart for chart in charts} == {True}


@pytest.mark.parametrize(
    "values", [("1m:5," * 40 + "1m:1", "1m:5," * 40 + "1m:2"), ("a" * 90, "b" * 90 + "1", "b" * 90 + "2", "c")]
)
def test_long_values_are_shortened_and_stay_distinct(values):
    result = SweepResult(tuple(SweepVariant({"stages": text}, (run(10**n),)) for n, text in enumerate(values)))
    names = {each.name for each in with_short_names(result.variants)}
    assert (len(names), max(map(len, names)) < 45) == (len(values), True)
    assert not [text for text in views(result) if values[1][:40] in text]
    assert values[1] in result.to_csv()
