"""Renders the HTML report of ``load`` and ``run``: the main result first, then charts over time, then details."""

from dataclasses import replace
from html import escape
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.overview import has_latencies, result_columns
from ycsbpy.measure.problems import ProblemKind, has_problem
from ycsbpy.measure.server_info import describe_probes
from ycsbpy.measure.verdict_lines import list_verdict_lines, select_problems_to_show
from ycsbpy.measure.window_index import get_time_series_cache
from ycsbpy.report.document import deduplicated_warnings
from ycsbpy.report.files import write_whole
from ycsbpy.report.formatting.call_counts import (
    describe_database_call_outcomes,
    format_custom_counter_table,
    format_database_calls_table,
    format_statement_table,
)
from ycsbpy.report.formatting.capacity_curve import describe_capacity
from ycsbpy.report.formatting.client_environment import describe_client_environment
from ycsbpy.report.formatting.detail_titles import ReportLineTitle
from ycsbpy.report.formatting.details import describe_benchmark_setup, format_overall_metrics, phase_details
from ycsbpy.report.formatting.durability import format_settings, get_server_settings
from ycsbpy.report.formatting.impacts import describe_first_recovery, describe_probes_of_only_impact, impacts_to_show
from ycsbpy.report.formatting.report_title import describe_subject, format_report_title
from ycsbpy.report.formatting.stages import build_rate_stage_table
from ycsbpy.report.page.capacity_chart import render_capacity_section
from ycsbpy.report.page.cost_section import render_statement_costs
from ycsbpy.report.page.diagnosis_sections import (
    render_diagnosis_section,
    render_key_heat_map_section,
    render_session_activity_section,
    render_tikv_settings_section,
)
from ycsbpy.report.page.elements import format_browser_tab_title, render_heading, render_table, render_verdict_list
from ycsbpy.report.page.impact_section import render_impacts
from ycsbpy.report.page.setup_section import setup_section
from ycsbpy.report.page.spectrum_chart import percentile_chart
from ycsbpy.report.page.template import render_standalone_page
from ycsbpy.report.page.time_charts import IMPORTANT_EVENT_KINDS, impact_chart, time_series_chart
from ycsbpy.wording import format_count, format_elapsed_hms, format_latency, format_rate

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.measure.events import ClusterEvent
    from ycsbpy.measure.overview import Glance
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document

_MAX_HEADLINE_CHARS = 110
_MAX_CLUSTER_EVENTS_SHOWN = 1000
"""Above this number of cluster events, the page shows only the important ones."""
_EVENT_LIST_COLLAPSE_THRESHOLD = 12
"""A list with more events than this is collapsed by default."""
_TITLES_WITH_SEPARATE_SECTION = (
    ReportLineTitle.QUERY_ANOMALIES,
    ReportLineTitle.EXPECTED_ERRORS,
    ReportLineTitle.EVENTS,
    ReportLineTitle.HIT_RATIO_AND_BANDWIDTH,
    ReportLineTitle.ERRORS,
    ReportLineTitle.SLOS,
    ReportLineTitle.PLAN_CACHE,
)
_SLOW_STORE_FACTOR = 2.0
"""A store is highlighted if its p99 exceeds the median store's by this factor."""


def render_run_report(document: Document) -> str:
    """Render a run's result as a complete HTML page."""
    kind, title = _choose_heading(document)
    subject = format_report_title([describe_subject(document)])
    parts = [
        _render_server_and_date(document),
        render_heading(subject, title, kind),
        render_verdict_section(document, title),
    ]
    if document.capacity is not None:
        parts.append(render_capacity_section(document.capacity))
    events = document.events
    if len(events) > _MAX_CLUSTER_EVENTS_SHOWN:
        events = tuple(event for event in events if event.kind in IMPORTANT_EVENT_KINDS)[:_MAX_CLUSTER_EVENTS_SHOWN]
    parts += [_render_phase_section(summary, events, number) for number, summary in enumerate(document.phases)]
    parts += [environment_section(document)]
    return render_standalone_page(format_browser_tab_title(subject, title, kind), "\n".join(parts))


def _choose_heading(document: Document) -> tuple[str, str]:
    """Return the level and the text of a page's heading: the verdict, with the main result if nothing is wrong."""
    if not document.phases and not document.exit_code:
        return "warn", "Nothing was measured"
    verdict = list_verdict_lines(document.phases[-1] if document.phases else None, document.headlines)[0]
    if verdict.level != "bad":
        if document.proofs and (faults := sum(event.kind == "fault" for event in document.events)):
            return (
                "good",
                f"The cluster survived {format_count(faults, 'fault')}: nothing was lost, and all checks passed",
            )
        if document.capacity is not None:
            return "good", describe_capacity(document.capacity)[0].rstrip(".")
    if verdict.level == "good":
        return "good", f"{verdict}: {format_headline(document.phases[-1])}"
    return verdict.level, str(verdict) if len(str(verdict)) <= _MAX_HEADLINE_CHARS else verdict.title


def write_html_report(document: Document, path: str) -> None:
    """Write the report to a file. Raises ``RunError`` if it cannot be written."""
    text = render_run_report(document)
    write_whole(path, [text], private=document.is_private)


def format_headline(summary: Summary) -> str:
    """Format a phase's key metrics, as on a terminal: ``12,400 ops/s, p99 4.1 ms``."""
    glance = summary.glance(records=True)
    if summary.tps:
        return format_overall_metrics(summary)
    if not has_latencies(summary):
        return f"{format_rate(glance.rate)} {glance.unit}/s"
    return (
        f"{format_rate(glance.rate)} {glance.unit}/s, p99 {glance.time(glance.p99_ns)}"
        if glance.count
        else "No operation succeeded"
    )


def _render_server_and_date(document: Document) -> str:
    cluster = document.cluster
    where = document.driver.get("server") or cluster.get("pd", document.database)
    where = "an embedded cluster" if document.is_embedded else where
    version = f", PD {cluster['version']}" if cluster.get("version") and not document.is_embedded else ""
    when = f'<time datetime="{escape(document.written_at)}">{escape(document.written_at)}</time>'
    label = f"<b>{escape(document.config['label'])}</b> · " if document.config.get("label") else ""
    return f'<p class="soft">{label}ycsbpy {escape(document.command)} on {escape(where)}{escape(version)}, {when}</p>'


def render_verdict_section(document: Document, title: str) -> str:
    """Render a run's failures, passed checks, warnings and SLO results as an HTML list.

    A message that equals ``title`` is skipped, because the page's heading already shows it.
    """
    lines = [
        ("bad" if problem.exit_code else "warn", str(problem))
        for problem in select_problems_to_show(document.headlines)
    ]
    lines += [("warn", text) for text in deduplicated_warnings(document)]
    lines = [(kind, text) for kind, text in lines if text != title]
    if document.is_embedded:
        lines.append(("warn", "The stores were embedded ones: these results are not a benchmark of TiKV"))
    failures = sum(kind == "bad" for kind, _ in lines)
    doubts = (
        ProblemKind.WRITES_LOST,
        ProblemKind.SPLIT_BRAIN,
        ProblemKind.WRITES_UNKNOWN,
        ProblemKind.WRITES_NOT_CHECKED,
    )
    mark = "warn" if any(problem.kind in doubts for problem in document.headlines) else "good"
    lines[failures:failures] = [(mark, f"Proven: {proof}") for proof in document.proofs]
    for summary in document.phases:
        if summary.write_check is not None and not describe_probes_of_only_impact(summary):
            check = summary.write_check
            lines.append(("warn" if check.untested_s else mark, f"Probes: {describe_probes(check)}"))
        lines += [("good", objective.text) for objective in summary.objectives if objective.met]
        ended = summary.accounting
        is_lost = has_problem(summary.problems, ProblemKind.WORKER_LOST)
        if summary.series and ended.done and not is_lost and not ended.failed + ended.unknown + ended.dropped:
            lines.append(("good", f"All {ended.done:,} operations got a response"))
    return render_verdict_list(lines)


def _render_phase_section(summary: Summary, events: Sequence[ClusterEvent], number: int) -> str:
    name = f"-{number}" if number else ""
    shown = impacts_to_show(summary)
    parts = [
        render_impacts(summary, shown),
        impact_chart(f"cost{name}", summary, events),
        f"<h2>The whole {summary.phase}</h2>" if shown else "",
        _render_operations_table(summary.glance(records=True), summary.glances(records=True)),
        render_impacts(summary, (one for one in summary.impacts if one not in shown)),
        render_diagnosis_section(summary),
    ]
    if rows := build_rate_stage_table(summary):
        parts.append(f"<h2>Stages</h2>\n{render_table(rows[0], rows[1:], css_class='operations')}")
    if chart := time_series_chart(f"time{name}", summary, events):
        parts.append(
            f"<h2>Over time</h2>\n{_time_chart_captions(summary)}\n{chart}\n{_render_cluster_events(summary, events)}"
        )
    parts += [
        render_session_activity_section(summary),
        _render_database_calls_section(summary),
        render_key_heat_map_section(summary),
        _render_stores_section(summary),
        _render_errors_section(summary),
    ]
    if chart := percentile_chart(f"spectrum{name}", summary):
        parts.append(f"<h2>Latency spectrum</h2>\n<p class=soft>{_PERCENTILE_CHART_CAPTION}</p>\n{chart}")
    return "\n".join(["<section>", *filter(None, parts), "</section>"])


_PERCENTILE_CHART_CAPTION = (
    "The latency that a share of the operations did not exceed. Each step to the right is ten times rarer."
)


def _time_chart_captions(summary: Summary) -> str:
    notes = []
    if recovery := describe_first_recovery(summary):
        notes.append(f"<p>Recovery: {escape(recovery)}.</p>")
    if summary.target is not None:
        notes.append('<p class="soft">Latencies include the wait for a free client (no coordinated omission).</p>')
    return "\n".join(notes)


def _render_operations_table(overall_metrics: Glance, metrics_per_operation: Sequence[Glance]) -> str:
    glances = (
        [*metrics_per_operation, replace(overall_metrics, name="All")]
        if len(metrics_per_operation) > 1
        else metrics_per_operation
    )
    columns = result_columns(glances)
    rows = [[escape(glance.name)] for glance in glances]
    for column in columns:
        for row, glance, cell in zip(rows, glances, column.cells, strict=True):
            row.append(f'<span class="bad">{cell}</span>' if column.is_error_column and glance.failed else cell)
    extra = [index for index, column in enumerate(columns, 1) if column.is_hidden_when_narrow]
    return render_table(
        ["Operation", *(column.title for column in columns)], rows, css_class="operations", optional_columns=extra
    )


def _render_database_calls_section(summary: Summary) -> str:
    if not summary.calls:
        return ""
    cells = [[escape(cell) for cell in row] for row in format_database_calls_table(summary)]
    if len(cells) < len(cells[0]):  # a column for each operation fits a phone better
        cells = [list(column) for column in zip(*cells, strict=True)]
    head, *rows = cells
    remarks = [
        f"<p>{escape(text)}.</p>"
        for title, text in describe_database_call_outcomes(summary)
        if title is ReportLineTitle.QUERY_ANOMALIES
    ]
    remarks += [
        f"<p>{title} in {escape(text)}.</p>"
        for title, text in describe_database_call_outcomes(summary)
        if title is ReportLineTitle.EXPECTED_ERRORS
    ]
    parts = [
        *_render_statements_section(summary),
        render_statement_costs(summary),
        "<h2>Database calls</h2>",
        *remarks,
        render_table(head, rows, css_class="operations"),
    ]
    if events := [[escape(cell) for cell in row] for row in format_custom_counter_table(summary)]:
        parts.append("<p class=soft>The scenario has counted these events itself.</p>")
        parts.append(render_table(["Operation", "Event", "Count"], events, text_columns=2))
    return "\n".join(parts)


def _render_statements_section(summary: Summary) -> list[str]:
    cells = [[escape(cell) for cell in row] for row in format_statement_table(summary)]
    if not cells:
        return []
    remark = (
        "<p class=soft>A statement is timed until its response; the commands of a pipeline divide its time equally. "
        "The share is its part of the time of all statements of its operation.</p>"
    )
    return [
        "<h2>Statements</h2>",
        remark,
        render_table(cells[0], cells[1:], css_class="statements", text_columns=2, optional_columns=(3, 5)),
    ]


_STORES_CAPTION = '<p class="soft">A failed request is retried if possible, so its operation can still succeed.</p>'


def _render_stores_section(summary: Summary) -> str:
    """Render the table of requests per store, highlighting stores that are much slower than the others."""
    totals = get_time_series_cache(summary.windows).stores
    if not totals:
        return ""
    p99 = {store: total.service.value_at_percentile(99.0) for store, total in totals.items()}
    usual = sorted(p99.values())[(len(p99) - 1) // 2]
    found = {store for finding in summary.findings if finding.rule == "slow_store" for store in finding.stores}
    rows = []
    for colour, store in enumerate(sorted(totals)):
        counts = totals[store].service
        slow = len(p99) > 1 and p99[store] > _SLOW_STORE_FACTOR * usual
        time, mean = format_latency(p99[store]), format_latency(counts.sum_ns / max(1, counts.total))
        rows.append([
            f'<span class="swatch c{colour % 8}"></span>{store}',
            escape(summary.stores.get(store, "")),
            f"{counts.total:,}",
            f'<b class="bad">{mean}</b>' if store in found else mean,
            format_latency(counts.value_at_percentile(50.0)),
            f'<b class="bad">{time}</b>' if slow else time,
            format_latency(counts.max_ns),
            f"{totals[store].failed:,}",
        ])  # fmt: skip
    head = ["Leader store", "Address", "Requests", "mean", "p50", "p99", "max", "failed"]
    return (
        f"<h2>Stores</h2>\n{_STORES_CAPTION}\n"
        f"{render_table(head, rows, css_class='stores', text_columns=2, optional_columns=(1, 4))}"
    )


def _render_errors_section(summary: Summary) -> str:
    if not summary.errors:
        return ""
    rows = [
        [escape(error.kind), escape(error.error), error.outcome.lower(), escape(error.example), f"{error.count:,}"]
        for error in summary.errors
    ]
    header = ["", "Error", "Outcome", "First message", "Count"]
    return f"<h2>Errors</h2>\n{render_table(header, rows, text_columns=4, optional_columns=(3,))}"


def _render_cluster_events(summary: Summary, events: Sequence[ClusterEvent]) -> str:
    """Render the list of cluster events, with their times since the phase began."""
    if not events:
        return ""
    entries = [
        f"<li><time>{format_elapsed_hms(max(0, event.wall_ns - summary.started_wall_ns) / NS_PER_SECOND)}</time>"
        f"<span>{escape(event.text)}</span></li>"
        for event in events
    ]
    count = format_count(len(entries), "event")
    listed = f'<ul class="events">{"".join(entries)}</ul>'
    tag = "<details open>" if len(entries) <= _EVENT_LIST_COLLAPSE_THRESHOLD else "<details>"
    return f"{tag}<summary>{count} in the cluster</summary>\n{listed}</details>"


def environment_section(document: Document) -> str:
    """Render the section with a run's servers, versions and settings, and how to reproduce it."""
    pairs = [
        (title, text)
        for phase in document.phases
        for title, text in phase_details(phase)
        if title not in _TITLES_WITH_SEPARATE_SECTION
    ]
    pairs += describe_benchmark_setup(document)
    setups = [setup for summary in document.phases if (setup := get_server_settings(summary)) is not None]
    pairs += [("Server settings", text) for text in dict.fromkeys(format_settings(setup.settings) for setup in setups)]
    stores = "".join(dict.fromkeys(map(render_tikv_settings_section, document.phases)))
    return setup_section(
        [*pairs, *describe_client_environment(document)], document.config, "all have their default values", stores
    )
