"""Renders an HTML report that compares several benchmark configurations, with a table, charts and the winner."""

import math
from datetime import UTC, datetime
from html import escape
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.errors import Inconclusive
from ycsbpy.measure.problems import ProblemKind, has_problem
from ycsbpy.measure.server_info import DatabaseSetup
from ycsbpy.measure.sql_throughput import THROUGHPUT_TITLES
from ycsbpy.report.chart import BARS_WIDTH, ChartLine, ChartPanel, render_chart
from ycsbpy.report.export.comparison_formats import WORSE_VERDICTS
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
from ycsbpy.report.page.cost_section import render_cost_changes
from ycsbpy.report.page.curves_figure import LINE_COLOURS, render_latency_figure
from ycsbpy.report.page.elements import format_browser_tab_title, render_heading, render_table, render_verdict_list
from ycsbpy.report.page.setup_section import setup_section
from ycsbpy.report.page.template import render_standalone_page
from ycsbpy.report.sweep.curves import build_latency_figure, describe_means, find_load_setting
from ycsbpy.report.sweep.server_comparison import server_comparison_table, server_comparison_title
from ycsbpy.report.sweep.short_names import describe_variants
from ycsbpy.report.sweep.tables import (
    count_setting_columns,
    list_hit_ratios_and_data_rates,
    measured_metrics,
    store_costs_table,
    variant_table,
)
from ycsbpy.report.sweep.variants import (
    SERVER_COLUMN_NAME,
    WORKLOAD_SETTING_NAME,
    SweepVariant,
    is_address,
    rate_unit,
    variant_name,
)
from ycsbpy.report.sweep.winner import ranking_metric
from ycsbpy.report.sweep_result import with_names_for_people
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.report.export.comparison_formats import ComparisonConclusion
    from ycsbpy.report.sweep_result import SweepResult

    _ChartPointsByLine = Mapping[str, Sequence["_SweepChartPoint"]]
    """The points of each chart line, by the line's name."""

_CONFIDENCE_INTERVALS_CAPTION = (
    "Vertical lines are 95 % intervals. They assume how much runs differ, and each further run corrects that."
)
_JOINT_WEIGHTS_CAPTION = (
    "A comparison weights the runs by the noise of both sides, so its means can differ from those of each variant."
)
_KINDS_OF_GATES = (ProblemKind.GOT_SLOWER, ProblemKind.COSTS_MORE, ProblemKind.INCONCLUSIVE)
_MAX_OPEN_PARAGRAPHS = 6
_UNKNOWN_DURABILITY_TEXT = "not known"
_MAX_COMMANDS_SHOWN = 5
_MAX_TITLE_CHARS = 110
_METRIC_TITLES = {THROUGHPUT_METRIC_KEY: "Operations per second", "p99": "p99", "p50": "p50"}
_MAX_TO_MIN_RATIO_FOR_LOG_AXIS = 4
"""The throughput axis becomes logarithmic if the highest value exceeds the lowest by this factor. On a linear axis, the
lines of the slow variants would overlap."""


class _SweepChartPoint(NamedTuple):
    """One point in a sweep's chart: the results of one tested configuration, and their x coordinate."""

    x_coordinate: float
    variant: SweepVariant


def sweep_report(result: SweepResult) -> str:
    """Render a sweep's result as a complete HTML page."""
    result = with_names_for_people(result)
    size = f"{format_count(len(result.points), 'run')} of {format_count(len(result.variants), 'variant')}"
    subject = _describe_sweep(result) or size
    kind = _choose_heading_class(result)
    headline, verdicts = subject, result.verdicts
    conclusion = _find_conclusion_for_headline(result)
    if failed := sum(bool(point.failure) for point in result.points):
        headline = f"{failed} of {format_count(len(result.points), 'run')} failed"
    elif result.exit_code:
        headline = (
            "Unfinished sweep" if any(variant.missing for variant in result.variants) else _name_gate_result(result)
        )
    elif verdicts and len(verdicts[0]) <= _MAX_TITLE_CHARS and (len(verdicts) == 1 or conclusion):
        headline, *verdicts = verdicts
    elif conclusion and len(conclusion.summary) <= _MAX_TITLE_CHARS:  # the metrics follow in small print
        headline = conclusion.summary
    elif len(verdicts) == 1:  # the whole verdict follows in small print
        decisions = result._winners_per_workload  # noqa: SLF001  not part of the public API
        summaries = (decision.summary for decision in decisions if decision.text in verdicts)
        headline = next((summary for summary in summaries if len(summary) <= _MAX_TITLE_CHARS), subject)
    parts = [
        f'<p class="soft">ycsbpy {"sweep" if result.is_sweep else "report"}: {size}</p>',
        render_heading(subject, headline, kind),
        *_render_results(result, verdicts),
        _render_capacity_curves(result.variants),
        *_render_details(result.variants),
        render_environment_section(result),
    ]
    return render_standalone_page(format_browser_tab_title(subject, headline, kind), "\n".join(filter(None, parts)))


def _find_conclusion_for_headline(result: SweepResult) -> ComparisonConclusion | None:
    """Return the worst conclusion of a sweep with two variants. With more, no single one stands for the sweep."""
    return next(iter(result._conclusions), None) if len(result.variants) == 2 else None  # noqa: SLF001  ours


def _render_results(result: SweepResult, verdicts: Sequence[str]) -> list[str]:
    """Render the problems, verdicts, tables and charts. With varied clients or rates, only failures and gates precede
    the figure of latency against throughput."""
    variants, lines = result.variants, list_problems_and_gates(result)
    sentences = [
        *(f"<p>{escape(text)}</p>" for text in (*verdicts, *result._describe_choice_of_sides())),  # noqa: SLF001  ours
        *(f'<p class="soft">Note: {escape(note)}.</p>' for note in result.notes),
    ]
    comparison = _render_server_comparison(result)
    if not (find_load_setting(variants) and any(variant.figures for variant in variants)):
        first, *charts = _render_metric_vs_setting_charts(variants) or [""]
        return [_render_lines(lines), *sentences, comparison, first, _render_variant_table(result), *charts]
    p99 = render_latency_figure(build_latency_figure(variants, "p99"))
    p50 = render_latency_figure(build_latency_figure(variants, "p50")._replace(caption="It reads like that of p99."))
    warnings = [("warn", str(one)) for one in result.problems if not (one.exit_code or one.kind in _KINDS_OF_GATES)]
    above = [line for line in lines if line not in warnings]
    if warnings:
        above.append(("warn", f"Read the {format_count(len(warnings), 'warning')} below the figure."))
    tables = [_render_variant_table(result), comparison]
    return [_render_lines(above), p99, _render_lines(warnings), *sentences, *tables, p50]


def _render_lines(lines: Sequence[tuple[str, str]]) -> str:
    return render_verdict_list(lines) if lines else ""


def _render_server_comparison(result: SweepResult) -> str:
    if not (changes := result._server_changes):  # noqa: SLF001  ours
        return ""
    parts = [
        f"<h2>{escape(server_comparison_title(changes))}</h2>",
        f'<p class="soft">{_JOINT_WEIGHTS_CAPTION}</p>' if any(len(one.points) > 1 for one in result.variants) else "",
        _render_text_table(server_comparison_table(changes), "comparison"),
        *(f"<p>{escape(each.text)}</p>" for each in result._conclusions_of_rows),  # noqa: SLF001  ours
    ]
    for title, cost in result._list_cost_changes():  # noqa: SLF001  ours
        parts += [f"<h2>{escape(title)}</h2>", render_cost_changes(cost)]
    return "\n".join(filter(None, parts))


def _render_variant_table(result: SweepResult) -> str:
    variants = result.variants
    metrics = measured_metrics(variants, (*THROUGHPUT_TITLES, "mean", "p50", "p95", "p99"))
    if "p95" in metrics and result.comparisons:  # the table of servers has it, with other weights or from sending
        metrics.remove("p95")
    head, *rows = ([escape(cell) for cell in row] for row in variant_table(variants, metrics))
    count = count_setting_columns(variants)
    optional = [count, *range(count + 3, len(head) - 2)]  # a phone shows the throughput, the p99 and the limit
    table = render_table(head, rows, css_class="operations variants", text_columns=count, optional_columns=optional)
    means = escape(describe_means(variants, "value"))
    return f'<h2>{"Each variant" if variants[0].values else "All runs"}</h2>\n<p class="soft">{means}</p>\n{table}'


def _render_details(variants: Sequence[SweepVariant]) -> list[str]:
    costs = store_costs_table(variants)
    return [
        f"<h2>Cost to the stores</h2>\n{_render_text_table(costs, 'operations')}" if costs else "",
        _render_durability_section(variants),
        _render_bottlenecks_section(variants),
        _render_paragraph_section("Database calls", list_hit_ratios_and_data_rates(variants)),
    ]


def _name_gate_result(result: SweepResult) -> str:
    return "The gate is inconclusive" if result.exit_code == Inconclusive.exit_code else "The gate failed"


def _choose_heading_class(result: SweepResult) -> str:
    if result.exit_code:
        return "bad"
    conclusion = _find_conclusion_for_headline(result)
    is_slower = conclusion is not None and conclusion.verdict in WORSE_VERDICTS
    return "warn" if is_slower or has_problem(result.problems, ProblemKind.INCONCLUSIVE) else "good"


def list_problems_and_gates(result: SweepResult) -> list[tuple[str, str]]:
    """Return the CSS class and the text of each line at the top of a sweep's page."""
    lines = [("bad" if problem.exit_code else "warn", str(problem)) for problem in result.problems]
    return lines + [(CSS_CLASS_BY_RESULT[state], text) for text, state in result._describe_gates()]  # noqa: SLF001  ours


def _render_text_table(cells: Sequence[Sequence[str]], kind: str) -> str:
    head, *rows = ([escape(cell) for cell in row] for row in cells)
    rows = [[name if any(rest) else f"<b>{name}</b>", *rest] for name, *rest in rows]
    return render_table(head, rows, css_class=kind)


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
    if not (variants[0].values and any(variant.figures for variant in variants)):
        return []
    values = {name: list(dict.fromkeys(each.values[name] for each in variants)) for name in variants[0].values}
    is_numeric = {
        name: not is_address(name) and all(value[:1].isdecimal() and ":" not in value for value in values[name])
        for name in values
    }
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
        notes = (
            [] if charts else [describe_means(variants, "bar" if has_bars else "dot"), _CONFIDENCE_INTERVALS_CAPTION]
        )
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
    return charts


def _render_capacity_curves(variants: Sequence[SweepVariant]) -> str:
    """Chart the rates that each variant's latest capacity search has tried; empty without searches."""
    searches = {each.name: run.capacity for each in variants for run in each.points if run.capacity and run.figures}
    chart = render_capacity_curves([(name, colour, found) for colour, (name, found) in enumerate(searches.items())])
    return chart and f"<h2>Latency at each rate</h2>\n{chart}"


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
        style = LINE_COLOURS[colour % len(LINE_COLOURS)]
        if colour >= len(LINE_COLOURS):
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
    names: dict[tuple[str, str, str], list[SweepVariant]] = {}
    for row in rows:
        for point in row.points:
            if point.figures and point.subject is not None:
                setup = point.server_settings or DatabaseSetup()
                writes = (
                    describe_write_acknowledgement(setup) if describe_durability(setup) else _UNKNOWN_DURABILITY_TEXT
                )
                settings = format_settings({**setup.write_settings, **setup.settings})
                settings = "; ".join(filter(None, [describe_table_layout(setup), settings]))
                names.setdefault((point.subject.database, writes, settings), []).append(row)
    if all(writes == _UNKNOWN_DURABILITY_TEXT and not settings for _, writes, settings in names):
        return ""
    servers, cells = [server for server, _, _ in names], []
    for (server, writes, settings), variants in names.items():
        name = server if servers.count(server) == 1 else f"{server} ({describe_variants(variants, rows)})"
        cells.append([escape(text) for text in (name, writes, settings)])
    head = ["Server", "A write is acknowledged", "Settings"]
    return f"<h2>Durability</h2>\n{render_table(head, cells, css_class='servers', text_columns=3)}"


def _render_bottlenecks_section(rows: Sequence[SweepVariant]) -> str:
    groups: dict[str, list[SweepVariant]] = {}
    for row in rows:
        for point in [point for point in row.points if point.limit == row.limit][-1:]:
            text = point.why
            if gap := point.incomplete_diagnosis_reason:
                text = f"{text} Not measured: {gap}.".strip()
            if text:
                groups.setdefault(text, []).append(row)
    return _render_paragraph_section("Bottlenecks", [(describe_variants(groups[text], rows), text) for text in groups])


def _render_paragraph_section(title: str, texts: Sequence[tuple[str, str]]) -> str:
    items = "\n".join(f"<p><b>{escape(name)}</b>: {escape(text)}</p>" for name, text in texts)
    if len(texts) > _MAX_OPEN_PARAGRAPHS:
        items = f"<details><summary>Show them for each variant</summary>\n{items}</details>"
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
