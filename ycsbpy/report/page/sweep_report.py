"""Renders an HTML report that compares several benchmark configurations, with a table, charts and the winner."""

from __future__ import annotations

import math
from datetime import UTC, datetime
from html import escape
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.errors import Inconclusive
from ycsbpy.measure.problems import ProblemKind, has_problem
from ycsbpy.measure.server_info import DatabaseSetup
from ycsbpy.report.chart import BARS_WIDTH, ChartLine, ChartPanel, render_chart
from ycsbpy.report.formatting.detail_titles import ReportLineTitle
from ycsbpy.report.formatting.durability import (
    describe_durability,
    describe_table_layout,
    describe_write_acknowledgement,
    format_settings,
)
from ycsbpy.report.formatting.report_title import format_report_title, join_names
from ycsbpy.report.page.capacity_chart import render_capacity_curves
from ycsbpy.report.page.comparison_report import CSS_CLASS_BY_RESULT
from ycsbpy.report.page.elements import format_browser_tab_title, render_heading, render_table, render_verdict_list
from ycsbpy.report.page.setup_section import setup_section
from ycsbpy.report.page.template import render_standalone_page
from ycsbpy.report.sweep.server_comparison import server_comparison_table, server_comparison_title
from ycsbpy.report.sweep.variants import (
    SERVER_COLUMN_NAME,
    WORKLOAD_SETTING_NAME,
    SweepVariant,
    rate_unit,
    variant_name,
)
from ycsbpy.report.sweep.winner import ranking_metric
from ycsbpy.report.sweep_result import (
    build_overall_metrics_table,
    build_store_cost_table,
    list_hit_ratios_and_data_rates,
    replace_urls_with_server_names,
)
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY
from ycsbpy.wording import format_count, format_truncated_list

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.report.sweep_result import SweepResult

    _ChartPointsByLine = Mapping[str, Sequence["_SweepChartPoint"]]
    """The points of each chart line, by the line's name."""

__all__ = ["list_problems_and_gates", "render_environment_section", "sweep_report"]

_CONFIDENCE_INTERVALS_CAPTION = (
    "Vertical lines are 95 % intervals. They assume how much runs differ, and each further run corrects that."
)
_UNKNOWN_DURABILITY_TEXT = "not known"
_MAX_COMMANDS_SHOWN = 5
_MAX_TITLE_CHARS = 110
_METRIC_TITLES = {THROUGHPUT_METRIC_KEY: "Operations per second", "p99": "p99", "p50": "p50"}
_MAX_TO_MIN_RATIO_FOR_LOG_AXIS = 4
"""The throughput axis becomes logarithmic if the highest value exceeds the lowest by this factor. On a linear axis, the
lines of the slow variants would overlap."""
_LINE_COLOUR_INDEXES = (0, 1, 2, 3, 4, 6, 7, 5)
"""The palette indexes of successive chart lines. The palette has two blues, so one of them is used last."""


class _SweepChartPoint(NamedTuple):
    """One point in a sweep's chart: the results of one tested configuration, and their x coordinate."""

    x_coordinate: float
    variant: SweepVariant


def sweep_report(result: SweepResult) -> str:
    """Render a sweep's result as a complete HTML page."""
    result = replace_urls_with_server_names(result)
    size = f"{format_count(len(result.points), 'run')} of {format_count(len(result.variants), 'variant')}"
    subject = _describe_sweep(result) or size
    kind = _choose_heading_class(result)
    lines = list_problems_and_gates(result)
    headline, verdicts = subject, result.verdicts
    if failed := sum(bool(point.failure) for point in result.points):
        headline = f"{failed} of {format_count(len(result.points), 'run')} failed"
    elif result.exit_code:
        headline = (
            "Unfinished sweep" if any(variant.missing for variant in result.variants) else _name_gate_result(result)
        )
    elif len(verdicts) == 1 and len(verdicts[0]) <= _MAX_TITLE_CHARS:
        headline, verdicts = verdicts[0], []
    elif len(verdicts) == 1:  # the whole verdict follows in small print
        decisions = result._winners_per_workload  # noqa: SLF001  not part of the public API
        summaries = (decision.summary for decision in decisions if decision.text in verdicts)
        headline = next((summary for summary in summaries if len(summary) <= _MAX_TITLE_CHARS), subject)
    parts = [
        f'<p class="soft">ycsbpy {"sweep" if result.is_sweep else "report"}: {size}</p>',
        render_heading(subject, headline, kind),
        render_verdict_list(lines) if lines else "",
        *(f"<p>{escape(text)}</p>" for text in (*verdicts, *result._describe_choice_of_sides())),  # noqa: SLF001  ours
        *(f'<p class="soft">Note: {escape(note)}.</p>' for note in result.notes),
    ]
    if changes := result._server_changes:  # noqa: SLF001  ours
        parts.append(
            f"<h2>{escape(server_comparison_title(changes))}</h2>\n"
            f"{_render_text_table(server_comparison_table(changes), 'comparison')}"
        )
        others = build_overall_metrics_table(result, ("qps", "mean", "p50", "p99"))
        rows = [[*cells, runs, limit] for cells, (_, runs, *_, limit) in zip(others, result.table(), strict=False)]
        tables = _render_text_table(rows, "operations") if rows else ""
    else:
        tables = _render_text_table(result.table(), "operations variants", optional_columns=(1, 4))
        if overall := build_overall_metrics_table(result):
            tables += f"<h2>Overall results</h2>\n{_render_text_table(overall, 'operations')}"
    if costs := build_store_cost_table(result):
        tables += f"<h2>Cost to the stores</h2>\n{_render_text_table(costs, 'operations')}"
    tables += _render_durability_section(result.rows) + _render_bottlenecks_section(result.rows)
    tables += _render_paragraph_section("Database calls", list_hit_ratios_and_data_rates(result.rows))
    if not result.variants[0].values:
        parts += ["<h2>All runs</h2>", tables]
    else:
        charts = _render_metric_vs_setting_charts(result.variants)
        parts += [*charts[:1], "<h2>Each variant</h2>", tables, *charts[1:]]
    parts.append(render_environment_section(result))
    return render_standalone_page(format_browser_tab_title(subject, headline, kind), "\n".join(filter(None, parts)))


def _name_gate_result(result: SweepResult) -> str:
    return "The gate is inconclusive" if result.exit_code == Inconclusive.exit_code else "The gate failed"


def _choose_heading_class(result: SweepResult) -> str:
    if result.exit_code:
        return "bad"
    return "warn" if has_problem(result.problems, ProblemKind.INCONCLUSIVE) else "good"


def list_problems_and_gates(result: SweepResult) -> list[tuple[str, str]]:
    """Return the CSS class and the text of each line at the top of a sweep's page."""
    lines = [("bad" if problem.exit_code else "warn", str(problem)) for problem in result.problems]
    return lines + [(CSS_CLASS_BY_RESULT[state], text) for text, state in result._describe_gates()]  # noqa: SLF001  ours


def _render_text_table(cells: Sequence[Sequence[str]], kind: str, optional_columns: Sequence[int] = ()) -> str:
    head, *rows = ([escape(cell) for cell in row] for row in cells)
    rows = [[name if any(rest) else f"<b>{name}</b>", *rest] for name, *rest in rows]
    return render_table(head, rows, css_class=kind, optional_columns=optional_columns)


def _describe_sweep(result: SweepResult) -> str:
    """Describe what the runs measured: ``Workload A on TiKV, by threadcount``. Empty if no run has a report."""
    subjects = [point.subject for point in result.points if point.subject]
    named = set()
    if len({each.work for each in subjects}) > 1:
        named.add(WORKLOAD_SETTING_NAME)
    if len({each.database for each in subjects}) > 1:
        named |= {"database", SERVER_COLUMN_NAME}
    varied = [name for name in result.variants[0].values if name not in named]
    if subjects and varied:
        return f"{format_report_title(subjects)}, by {join_names(varied, 'setting')}"
    return format_report_title(subjects)


def _render_metric_vs_setting_charts(variants: Sequence[SweepVariant]) -> list[str]:
    """Render charts that show how each metric depends on the settings that a sweep varied.

    The x axis is the numeric setting with the most values. Each combination of the other settings is a line. The first
    chart shows throughput, or p99 latency if all runs had the same target rate.
    """
    if not any(variant.figures for variant in variants):
        return []
    values = {name: list(dict.fromkeys(each.values[name] for each in variants)) for name in variants[0].values}
    is_numeric = {name: all(value[:1].isdecimal() and ":" not in value for value in values[name]) for name in values}
    axis = max(values, key=lambda name: (len(values[name]) > 1, is_numeric[name], len(values[name])))
    names = values[axis]
    groups: dict[str, list[SweepVariant]] = {}
    for variant in variants:
        others = {name: value for name, value in variant.values.items() if name != axis}
        groups.setdefault(variant_name(others) if others else "", []).append(variant)
    has_bars = not is_numeric[axis]
    step = BARS_WIDTH / len(groups) if has_bars else min(0.02 * len(names), 0.5 / len(groups))  # side by side
    series = {
        name: [
            _SweepChartPoint(names.index(each.values[axis]) + step * (at - (len(groups) - 1) / 2), each)
            for each in group
        ]
        for at, (name, group) in enumerate(groups.items())
    }
    charts: list[str] = []
    for name in dict.fromkeys([ranking_metric(variants), *_METRIC_TITLES]):
        panel = _build_metric_panel(series, name, bars=has_bars)
        title = f"{panel.title} against {axis}"
        notes = [] if charts else [_CONFIDENCE_INTERVALS_CAPTION]
        if not charts and any(variant.failures and variant.figures for variant in variants):
            notes.append(f"A hollow {'bar' if has_bars else 'dot'} has a failed run.")
        if any(run.at_least for variant in variants for run in variant.estimates(name)):
            notes.append("A lower bound has no interval.")
        if panel.log_scale and name == THROUGHPUT_METRIC_KEY:
            notes.append("The scale is logarithmic.")
        note = f'<p class="soft">{" ".join(notes)}</p>\n' if notes else ""
        chart = render_chart(
            f"values-{name}", title, [panel], begin=-0.5, end=len(names) - 0.5, axis="names", names=names
        )
        charts.append(f"<h2>{escape(title)}</h2>\n{note}{chart}")
    curves = _latency_throughput_chart(
        groups if is_numeric[axis] else {variant.name: [variant] for variant in variants}
    )
    return [*charts, f"<h2>Latency against throughput</h2>\n{curves}"]


def _latency_throughput_chart(groups: Mapping[str, Sequence[SweepVariant]]) -> str:
    """Chart p99 latency against throughput, with a point per tested configuration and a line per entry of ``groups``.

    Results of ``ycsbpy capacity`` are drawn differently, because each run tests many rates. Each configuration then
    gets its own line, with a point for every rate in its latest run.
    """
    variants = [variant for group in groups.values() for variant in group if variant.figures]
    searches = {each.name: point.capacity for each in variants for point in each.points if point.capacity}
    if len(searches) == len(variants):
        return render_capacity_curves([(name, colour, found) for colour, (name, found) in enumerate(searches.items())])
    series = {
        name: [_SweepChartPoint(each.figures[THROUGHPUT_METRIC_KEY].value, each) for each in group if each.figures]
        for name, group in groups.items()
    }
    panel = ChartPanel(
        "p99",
        _build_chart_lines(series, "p99"),
        unit="us",
        log_scale=True,
        show_point_markers=True,
        allow_unsorted_points=True,
    )
    end = 1.05 * max(variant.figures[THROUGHPUT_METRIC_KEY].value for variant in variants)
    return render_chart("rates", "Latency against throughput", [panel], begin=0, end=end, axis="rate")


def _build_metric_panel(series: _ChartPointsByLine, name: str, *, bars: bool = False) -> ChartPanel:
    lines = _build_chart_lines(
        {title: sorted(dots, key=lambda dot: dot.x_coordinate) for title, dots in series.items()}, name
    )
    if name != THROUGHPUT_METRIC_KEY:
        return ChartPanel(name, lines, unit="us", log_scale=not bars, show_point_markers=True, bars=bars)
    rates = [rate for line in lines for _, rate in line.points if rate]
    is_wide = not bars and len(lines) > 1 and bool(rates) and max(rates) > _MAX_TO_MIN_RATIO_FOR_LOG_AXIS * min(rates)
    unit = rate_unit([variant for dots in series.values() for _, variant in dots])
    title = "Records per second" if unit == "records" else _METRIC_TITLES[name]
    return ChartPanel(title, lines, log_scale=is_wide, show_point_markers=True, bars=bars)


def _build_chart_lines(series: _ChartPointsByLine, name: str) -> list[ChartLine]:
    size, lines = 1.0 if name == THROUGHPUT_METRIC_KEY else 1e3, []
    for colour, (title, placed) in enumerate(series.items()):
        shown = [(at, each.figures[name], bool(each.failures)) for at, each in placed if each.figures]
        ends = [(each.low, each.high) if math.isfinite(each.high) else (each.value, each.value) for _, each, _ in shown]
        style = f"c{_LINE_COLOUR_INDEXES[colour % len(_LINE_COLOUR_INDEXES)]}"
        if colour >= len(_LINE_COLOUR_INDEXES):
            style += " dashed"
        lines.append(
            ChartLine(
                title or "all operations",
                [(at, each.value / size) for at, each, _ in shown],
                style,
                error_bars=[(low / size, high / size) for low, high in ends],
                is_point_hollow=[has_failed for _, _, has_failed in shown],
            )
        )
    return lines


def _render_durability_section(rows: Sequence[SweepVariant]) -> str:
    """Render the section "Durability": when each server acknowledges a write, and with which settings."""
    names: dict[tuple[str, str, str], list[str]] = {}
    for row in rows:
        for point in row.points:
            if point.figures and point.subject is not None:
                setup = point.server_settings or DatabaseSetup()
                writes = (
                    describe_write_acknowledgement(setup) if describe_durability(setup) else _UNKNOWN_DURABILITY_TEXT
                )
                settings = format_settings({**setup.write_settings, **setup.settings})
                settings = "; ".join(filter(None, [describe_table_layout(setup), settings]))
                names.setdefault((point.subject.database, writes, settings), []).append(row.name)
    if all(writes == _UNKNOWN_DURABILITY_TEXT and not settings for _, writes, settings in names):
        return ""
    servers, cells = [server for server, _, _ in names], []
    for (server, writes, settings), variants in names.items():
        name = server if servers.count(server) == 1 else f"{server} ({format_truncated_list(variants)})"
        cells.append([escape(text) for text in (name, writes, settings)])
    head = ["Server", "A write is acknowledged", "Settings"]
    return f"<h2>Durability</h2>\n{render_table(head, cells, css_class='servers', text_columns=3)}"


def _render_bottlenecks_section(rows: Sequence[SweepVariant]) -> str:
    names: dict[str, list[str]] = {}
    for row in rows:
        for point in [point for point in row.points if point.limit == row.limit][-1:]:
            text = point.why
            if gap := point.incomplete_diagnosis_reason:
                text = f"{text} Not measured: {gap}.".strip()
            if text:
                names.setdefault(text, []).append(row.name)
    return _render_paragraph_section("Bottlenecks", [(", ".join(names[text]), text) for text in names])


def _render_paragraph_section(title: str, texts: Sequence[tuple[str, str]]) -> str:
    items = "\n".join(f"<p><b>{escape(name)}</b>: {escape(text)}</p>" for name, text in texts)
    return f"<h2>{title}</h2>\n{items}" if texts else ""


def render_environment_section(result: SweepResult) -> str:
    """Render the section on when and where the runs were made, with the properties that they share."""
    points = sorted((point for point in result.points if point.started_s), key=lambda point: point.started_s)
    if not points:
        return ""
    ends = (f"{datetime.fromtimestamp(point.started_s, UTC):%Y-%m-%d %H:%M}" for point in (points[0], points[-1]))
    found: dict[str, dict[str, None]] = {title: {} for title in (ReportLineTitle.COMMAND, ReportLineTitle.SERVER)}
    for point in points:
        for title, text in point.environment_details:
            if title == ReportLineTitle.CLUSTER:
                found[ReportLineTitle.SERVER][f"TiKV: {text}"] = None
            elif (
                title in (ReportLineTitle.DRIVER, ReportLineTitle.CLIENT_LIBRARY)
                and point.client_implementation.engine == "native"
            ):
                # The library only prepared the table.
                found.setdefault(ReportLineTitle.DRIVER, {})["ycsbpy's native engine"] = None
            else:
                found.setdefault(title, {})[text] = None
    pairs = [("Date", f"{' to '.join(dict.fromkeys(ends))} UTC")]
    for title, texts in found.items():
        if title in (ReportLineTitle.DRIVER, ReportLineTitle.CLIENT_LIBRARY):
            pairs.append((title, "; ".join(filter(None, texts))))
        elif title != ReportLineTitle.COMMAND or len(texts) <= _MAX_COMMANDS_SHOWN:
            pairs += [(title, text) for text in texts]
    first, *others = (point.properties for point in points)
    shared = {name: text for name, text in first.items() if all(other.get(name) == text for other in others)}
    return setup_section(pairs, shared, "no explicit setting is common to all runs")
