"""Renders the HTML report of ``ycsbpy walk``, which loads a local TiKV cluster, adds stores and verifies the data.

The page shows whether each of these steps passed, the latency while stores joined, and the Regions per store. It is a
single file, so it can be mailed and archived.
"""

from dataclasses import replace
from html import escape
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.tikv.observe.region_panel import (
    event_markers,
    leaders_per_store_chart,
    render_events,
    render_region_charts,
    replicas_per_store_chart,
)
from ycsbpy.measure.dataclass_json import from_json_value
from ycsbpy.measure.impacts import Impact
from ycsbpy.report.chart import ChartLine, ChartPanel, render_chart
from ycsbpy.report.document import environment
from ycsbpy.report.page.impact_section import render_impact
from ycsbpy.report.page.template import render_standalone_page
from ycsbpy.wording import format_count, format_rate

if TYPE_CHECKING:
    from ycsbpy.commands.walk import Proof, Step
    from ycsbpy.databases.tikv.observe.timeline import Timeline

COLUMN_TITLE_BY_STEP = {
    "replication": "After the first load",
    "replication again": "After the second load",
    "scale out": "After the scale-out",
}
"""The column titles for the HTML table of Region replicas per store, keyed by the name of a tutorial step."""


def render_tutorial_report_html(result: Proof) -> str:
    """Render the results of an automated run of TiKV's scale-out tutorial as an HTML page."""
    parts = [_render_html_report_header(result)]
    during = next((step.facts["during"] for step in result.steps if "during" in step.facts), None)
    if during is not None:
        parts.append(_render_metrics_during_scale_out(during, result.timeline))
    parts += [
        _render_tutorial_steps_table(result),
        _render_regions(result, with_chart=not (during and during["seconds"])),
        _render_footer(),
    ]
    return render_standalone_page(_page_title(result), "\n".join(parts))


def _page_title(result: Proof) -> str:
    stores = result.plan.spec.kv
    return f"Replication and rebalancing from {stores} to {format_count(stores + result.plan.add, 'store')}"


def _render_html_report_header(result: Proof) -> str:
    plan = result.plan
    if result.good:
        outcome = f'<p class="good">All {len(result.steps)} steps passed.</p>'
    else:
        name = result.steps[-1].name if result.steps else "start"
        reason = f": {result.error}" if result.error else ""
        outcome = f'<p class="bad">Failed at the step "{escape(name)}"{escape(reason)}</p>'
        if result.steps and (logs := result.steps[-1].facts.get("logs")):
            outcome += f"\n<p>The servers' logs are in {escape(logs)}.</p>"
    facts = result.steps[0].facts if result.steps else {}
    backend = f"{facts['backend']}: {facts['why']}" if "backend" in facts else plan.spec.backend
    sentence = (
        f"{format_count(plan.spec.kv, 'store')}; {plan.records:,} records, then {plan.more_records:,} with "
        f"{plan.threads} clients{_format_connections(result)}; then {format_count(plan.add, 'more store')} "
        f"under load. Backend {backend}."
    )
    return f'<h1>{_page_title(result)}</h1>\n{outcome}\n<p class="soft">{escape(sentence)}</p>'


def _format_connections(result: Proof) -> str:
    """Return the connections that the steps used, as in `` on 2 connections per store``; empty if they are unknown."""
    used = [step.facts["connections"] for step in result.steps if "connections" in step.facts]
    counts = used or [result.plan.conncount]
    if not max(counts):
        return ""
    fewest = f"{min(counts)} to " if min(counts) < max(counts) else ""
    return f" on {fewest}{format_count(max(counts), 'connection')} per store"


def _render_tutorial_steps_table(result: Proof) -> str:
    rows = "\n".join(_render_step_row(number, step) for number, step in enumerate(result.steps, 1))
    head = "<tr><th></th><th>Step</th><th>Expected</th><th>Result</th><th class=number>Seconds</th><th></th></tr>"
    return f'<h2>Steps</h2>\n<div class="wide"><table class="steps">{head}\n{rows}\n</table></div>'


def _render_step_row(number: int, step: Step) -> str:
    verdict = '<td class="good">passed</td>' if step.good else '<td class="bad">failed</td>'
    return (
        f"<tr><td>{number}</td><td>{escape(step.name)}</td><td>{escape(step.expects)}</td>"
        f'<td>{escape(step.saw)}</td><td class="number">{step.seconds:.1f}</td>{verdict}</tr>'
    )


def _render_metrics_during_scale_out(metrics: dict[str, Any], timeline: Timeline) -> str:
    counts = (
        f"{metrics['ok']:,} operations of workload A succeeded ({format_rate(metrics['throughput'])} per second), "
        f"{metrics['failed']:,} failed, {metrics['unknown']:,} had an unknown outcome, "
        f"{metrics['not_found']:,} found no "
        "record."
    )
    parts = [f"<section>\n<h2>While stores joined</h2>\n<p>{counts}</p>"]
    parts += map(render_impact, from_json_value(list[Impact], metrics.get("impacts", [])))
    seconds = metrics["seconds"]
    if seconds:
        begin, end = seconds[0]["at_s"], seconds[-1]["at_s"]
        latency = [
            ChartLine(name, [(second["at_s"], second[f"{name}_us"]) for second in seconds], name)
            for name in ("p50", "p99")
        ]
        rate = [ChartLine("successful", [(second["at_s"], second["per_second"]) for second in seconds], "rate")]
        panels = [
            ChartPanel("Operations per second", rate, fill_below_line=True),
            ChartPanel("Latency", latency, unit="us", log_scale=True),
            _with_legend_at(end, replicas_per_store_chart(timeline)),
            _with_legend_at(end, leaders_per_store_chart(timeline)),
        ]
        title = "Throughput, latency and Regions while stores joined"
        parts.append(
            render_chart(
                "during", title, panels, event_markers(timeline), begin=begin, end=end, wall_s=timeline.started_at
            )
        )
    return "\n".join([*parts, "</section>"])


def _with_legend_at(end_s: float, panel: ChartPanel) -> ChartPanel:
    """Make the legend show each store's count at ``end_s``, because PD may move more Regions after the chart ends."""
    lines = [
        replace(line, legend_value=next((count for at_s, count in reversed(line.points) if at_s <= end_s), 0))
        for line in panel.lines
    ]
    return replace(panel, lines=lines)


def _render_regions(result: Proof, *, with_chart: bool) -> str:
    """Render an HTML table of Region replicas per store, after each data load and after adding stores.

    ``with_chart`` adds a chart of the counts over time.
    """
    replicas = {
        step.name: _replica_counts_after_step(step, result.timeline)
        for step in result.steps
        if step.name in COLUMN_TITLE_BY_STEP
    }
    replicas = {name: by_store for name, by_store in replicas.items() if by_store}
    if not replicas:
        return ""
    head = "".join(f'<th class="number">{COLUMN_TITLE_BY_STEP[name]}</th>' for name in replicas)
    rows = [f"<tr><th>Region replicas</th>{head}</tr>"]
    for store in sorted({store for by_store in replicas.values() for store in by_store}):
        cells = ""
        for name, by_store in replicas.items():
            count = f"{by_store[store]:,}" if store in by_store else ""
            cells += f'<td class="number" data-step="{name}">{count}</td>'
        rows.append(f'<tr data-store="{store}"><td>store {store}</td>{cells}</tr>')
    table = f'<div class="wide"><table>{"".join(rows)}</table></div>'
    chart = render_region_charts(result.timeline) if with_chart else ""
    return f"<section>\n<h2>Regions</h2>\n{table}\n{chart}\n{render_events(result.timeline)}\n</section>"


def _replica_counts_after_step(step: Step, timeline: Timeline) -> dict[int, int]:
    """Return the number of Region replicas on each store after a tutorial step, keyed by store id.

    The counts that the step verified are preferred, because PD may have moved more replicas before the step ended. If
    the step failed before saving any counts, they come from the periodic samples in ``timeline``.
    """
    if "stores" in step.facts:
        return {store["id"]: store["regions"] for store in step.facts["stores"]}
    samples = timeline.until(step.ended_at_s).samples
    return {store.id: store.regions for store in samples[-1].stores} if samples else {}


def _render_footer() -> str:
    env = environment()
    versions = ", ".join(f"{name} {version}" for name, version in env["versions"].items())
    text = f"{env['system']}, {env['cpus']} CPUs, Python {env['python']}; {versions}"
    return f'<p class="soft">{escape(text)}</p>'
