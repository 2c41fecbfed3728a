"""Renders the HTML report of a history: its steps, the charts of each series, and the verdict on the newest runs."""

import math
from html import escape
from typing import TYPE_CHECKING

from ycsbpy.comparison.rows import format_percent_change
from ycsbpy.report.chart import COLOUR_COUNT, ChartLine, ChartPanel, EventMarker, render_chart
from ycsbpy.report.formatting.report_title import format_report_title
from ycsbpy.report.page.comparison_report import render_comparison_table
from ycsbpy.report.page.cost_section import render_cost_changes
from ycsbpy.report.page.elements import format_browser_tab_title, render_heading, render_table, render_verdict_list
from ycsbpy.report.page.sweep_report import render_environment_section
from ycsbpy.report.page.template import render_standalone_page
from ycsbpy.report.sweep.variants import SweepVariant, format_metric, rate_unit
from ycsbpy.report.sweep_result import SweepResult
from ycsbpy.report.trend.changes import list_changes
from ycsbpy.report.trend.sentences import (
    describe_breaks,
    describe_caveats,
    describe_failure,
    describe_failures,
    describe_newest_runs,
    describe_steps,
    group_steps_by_run,
)
from ycsbpy.report.trend.series import start_time
from ycsbpy.report.trend.steps import PERCENTILES, describe_changes, list_metrics
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.report.trend.result import Trend
    from ycsbpy.report.trend.sentences import Sentence
    from ycsbpy.report.trend.series import RunSeries

_MAX_RUNS_WITH_DOTS = 100
_MAX_SENTENCES_UNFOLDED = 8
_RECENT_S = 86_400
"""A series whose last run is older than the newest of all by more than this may have been given up."""


def trend_report(trend: Trend, all_series: Sequence[RunSeries]) -> str:
    """Render a history as a complete HTML page."""
    headline = _choose_headline(trend, all_series)
    groups = [
        describe_failures(all_series),
        describe_steps(trend.steps, all_series),
        describe_breaks(trend.breaks, all_series),
        describe_newest_runs(trend.newest, all_series),
        describe_caveats(trend.newest, all_series),
    ]
    subject = _describe_subject(all_series)
    parts = [
        f'<p class="soft">ycsbpy report: {_describe_period(all_series)}</p>',
        render_heading(subject, headline.text, headline.level),
        f"<p>{escape(headline.detail)}</p>" if headline.detail else "",
        _render_sentences(groups, headline),
        *(_render_series(trend, series, f"series-{number}") for number, series in enumerate(all_series, 1)),
        render_environment_section(SweepResult(tuple(SweepVariant({}, series.runs[-1:]) for series in all_series))),
        '<p class="soft">This describes the newest run of each series.</p>',
    ]
    return render_standalone_page(format_browser_tab_title(subject, headline.text, headline.level), "\n".join(parts))


def _choose_headline(trend: Trend, all_series: Sequence[RunSeries]) -> Sentence:
    """Return the most urgent sentence: on a recent run without results, or else the first bad news, or a step."""
    recent_s = max(series.runs[-1].started_s for series in all_series) - _RECENT_S
    current = [series for series in all_series if series.runs[-1].started_s >= recent_s]
    if broken := [series for series in current if not series.runs[-1].figures]:
        return describe_newest_runs(trend.newest, all_series, among=broken)[0]
    step, *_ = describe_steps(trend.steps, all_series)
    candidates = [step, *describe_newest_runs(trend.newest, all_series, among=current)]
    if not trend.steps:
        candidates += describe_failures(all_series)
    return next((sentence for sentence in candidates if sentence.level == "bad"), step)


def _describe_subject(all_series: Sequence[RunSeries]) -> str:
    """Name the workloads and the newest servers, and the clients if they never changed."""
    subjects = []
    for series in all_series:
        known = [run.subject for run in series.runs if run.subject]
        subjects += [subject._replace(database=known[-1].database) for subject in known]
    return format_report_title(subjects)


def _describe_period(all_series: Sequence[RunSeries]) -> str:
    days = sorted(f"{start_time(run):%Y-%m-%d}" for series in all_series for run in series.runs if run.started_s)
    runs = format_count(sum(len(series.runs) for series in all_series), "run")
    return f"{runs}, {' to '.join(dict.fromkeys([days[0], days[-1]]))}" if days else runs


def _render_sentences(groups: Sequence[Sequence[Sentence]], headline: Sentence) -> str:
    """List the first sentences of each group, and fold the others away."""
    unfolded, folded = [], []
    for group in groups:
        lines = [(each.level, str(each)) for each in group if each != headline]
        unfolded += lines[:_MAX_SENTENCES_UNFOLDED]
        folded += lines[_MAX_SENTENCES_UNFOLDED:]
    more = f"<details><summary>{len(folded):,} more</summary>{render_verdict_list(folded)}</details>"
    return render_verdict_list(unfolded) + (more if folded else "")


def _render_series(trend: Trend, series: RunSeries, chart_id: str) -> str:
    parts = [f"<h2>{escape(series.name[:1].upper() + series.name[1:])}</h2>"]
    if any(run.figures for run in series.runs):
        panels = list(_build_panels(trend, series))
        markers = list(_list_markers(trend, series))
        end = len(series.runs) - 0.5
        names = series.run_names
        parts.append(
            render_chart(chart_id, series.name, panels, markers, begin=-0.5, end=end, axis="runs", names=names)
        )
        if len(series.runs) <= _MAX_RUNS_WITH_DOTS and any(map(describe_failure, series.runs)):
            parts.append('<p class="soft">A hollow dot or a gap is a failed run.</p>')
    if comparison := trend.newest.get(series.name):
        parts += ["<h3>The newest run against those before it</h3>", render_comparison_table(comparison)]
        parts += filter(None, [render_cost_changes(comparison.cost)])
        parts += [f'<p class="soft">{escape(note)}</p>' for note in comparison.notes]
    parts.append(f"<details><summary>Each run</summary>{_render_runs(series)}</details>")
    return "\n".join(parts)


def _build_panels(trend: Trend, series: RunSeries) -> Iterator[ChartPanel]:
    has_dots = len(series.runs) <= _MAX_RUNS_WITH_DOTS
    is_in_records = rate_unit([SweepVariant({}, series.runs[-1:])]) == "records"
    title = "Records per second" if is_in_records else "Operations per second"
    yield ChartPanel(title, [_build_line(series, THROUGHPUT_METRIC_KEY, "rate", 0)], show_point_markers=has_dots)
    # The kinds of operation that have a step come first, because there are only so many colours.
    changed = [step.metric for step in reversed(trend.steps) if step.series == series.name and not step.is_of_cost]
    latencies = [metric for metric in (*changed, *list_metrics(series.runs)) if metric != THROUGHPUT_METRIC_KEY]
    kinds = sorted(list(dict.fromkeys(metric.rpartition(".")[0] for metric in latencies))[: COLOUR_COUNT - 1])
    for percentile in PERCENTILES if kinds else ():
        lines = [_build_line(series, f"{kind}.{percentile}", kind, colour) for colour, kind in enumerate(kinds, 1)]
        yield ChartPanel(percentile, lines, unit="us", log_scale=True, show_point_markers=has_dots)


def _build_line(series: RunSeries, metric: str, name: str, colour: int) -> ChartLine:
    unit = 1 if metric == THROUGHPUT_METRIC_KEY else 1000
    values = (math.exp(run.figures[metric].value) / unit if metric in run.figures else None for run in series.runs)
    has_failed = [bool(describe_failure(run)) for run in series.runs]
    return ChartLine(name, list(enumerate(values)), colour, is_point_hollow=has_failed)


def _list_markers(trend: Trend, series: RunSeries) -> Iterator[EventMarker]:
    positions = {run.file: position for position, run in enumerate(series.runs)}
    for step, *_ in group_steps_by_run(step for step in trend.steps if step.file in positions):
        label = f"{step.at}: {step.metric} {format_percent_change(step.change)}"
        yield EventMarker(positions[step.file], str(step), label)
    for each in trend.breaks:
        if each.file in positions:
            yield EventMarker(positions[each.file], str(each), f"{each.at}: break")
    for position, run in enumerate(series.runs):
        if not run.figures:
            yield EventMarker(position, describe_failure(run))


def _render_runs(series: RunSeries) -> str:
    """Render a table with the newest run first."""
    metrics = (THROUGHPUT_METRIC_KEY, *PERCENTILES)
    rows = []
    settings = series.work_settings | series.other_settings
    for position, (name, run) in enumerate(zip(series.run_names, series.runs, strict=True)):
        changes = describe_changes(list_changes(settings, max(position - 1, 0), position))
        remarks = "; ".join(filter(None, [describe_failure(run), *changes]))
        values = [format_metric(each, math.exp(run.figures[each].value)) if run.figures else "-" for each in metrics]
        rows.append([escape(text) for text in (name, f"{start_time(run):%Y-%m-%d %H:%M}", remarks, *values)])
    return render_table(["run", "started (UTC)", "", *metrics], reversed(rows), css_class="runs", text_columns=3)
