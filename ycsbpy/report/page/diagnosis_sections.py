"""Renders the diagnosis as HTML: bottlenecks, latency breakdowns, session waits, key heat map and store settings."""

import math
from html import escape
from itertools import groupby, pairwise
from statistics import fmean
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.diagnosis import PARTS, get_server_counters
from ycsbpy.measure.store_info import summarize_stores
from ycsbpy.measure.waits import ACTIVITY_LABELS
from ycsbpy.report.chart import ChartLine, ChartPanel, render_chart
from ycsbpy.report.formatting.diagnosis import (
    describe_disruption,
    describe_latency_breakdown,
    describe_missing_diagnosis_data,
    select_findings_to_show,
)
from ycsbpy.report.formatting.plan_cache import describe_plan_cache_misses
from ycsbpy.report.page.elements import render_table
from ycsbpy.wording import format_count, format_elapsed_hms, format_latency, format_rate

if TYPE_CHECKING:
    from ycsbpy.measure.diagnosis import Breakdown
    from ycsbpy.measure.summary import Summary

_MIN_LATENCY_FRACTION_IN_LEGEND = 0.01
"""A latency component below this fraction of the total is omitted from the chart's legend, and has only a tooltip."""
_HEAT_MAP_SHADES, _HEAT_MAP_ROW_PX, _HEAT_MAP_LABEL_COUNT = 12, 9, 6


def render_diagnosis_section(summary: Summary) -> str:
    """Render the section "Why", with the bottlenecks and the latency breakdown."""
    diagnosis = summary.diagnosis
    if diagnosis is None or not (diagnosis.breakdowns or diagnosis.gap or describe_disruption(summary)):
        return ""
    lead = describe_latency_breakdown(summary)
    findings = "".join(
        f"<li><b>{escape(each.title)}:</b> {escape(each.evidence)}. <span class=soft>{escape(each.advice)}.</span></li>"
        for each in select_findings_to_show(summary)
    )
    bars = {each.operation: each for each in (*diagnosis.missed, *diagnosis.breakdowns)}
    parts = [
        "<h2>Why</h2>",
        *(f"<p>{escape(text)}</p>" for text in (describe_disruption(summary), lead.text_before_query) if text),
        lead.most_time_consuming_query
        and f'<p class="statement"><code>{escape(lead.most_time_consuming_query)}</code></p>',
        lead.text_after_query and f"<p>{escape(lead.text_after_query)}</p>",
        findings and f'<ol class="findings">{findings}</ol>',
        *(f"<p><b>{title}:</b> {escape(text)}</p>" for title, text in describe_plan_cache_misses(summary)),
        (gap := describe_missing_diagnosis_data(summary)) and f'<p class="warn">Not measured: {escape(gap)}.</p>',
        *(_render_latency_breakdown_bar(each) for each in bars.values() if _has_several_latency_components(each)),
    ]
    return "\n".join(filter(None, parts))


def render_session_activity_section(summary: Summary) -> str:
    """Render a stacked chart of what the benchmark's server sessions were doing over time."""
    if (diagnosis := summary.diagnosis) is None:
        return ""
    counters = get_server_counters(diagnosis)
    waits = counters.waits if counters else None
    if waits is None or len(waits.times_s) < 2:
        return ""
    layers = [
        ChartLine(
            ACTIVITY_LABELS[activity],
            [*zip(waits.times_s, values, strict=False)],
            f"wait-{activity}",
            round(fmean(values), 1),
        )
        for activity in ACTIVITY_LABELS
        if len(values := waits.over_time.get(activity, ())) == len(waits.times_s) and any(values)
    ]
    if not layers:
        return ""
    is_of_this_phase = diagnosis.rate == summary.throughput  # a capacity search diagnoses a different step
    chart = render_chart(
        f"waits-{summary.phase}-{summary.started_wall_ns}",
        "What the clients' sessions did in the server over time",
        [ChartPanel("Sessions in the server", layers, stacked=True)],
        begin=0,
        end=summary.seconds if is_of_this_phase else waits.times_s[-1],
        wall_s=summary.started_wall_ns / NS_PER_SECOND if is_of_this_phase else None,
    )
    caveat = "Only waits for locks are shown" if counters and counters.is_tidb else "Idle sessions are not shown"
    return (
        "<h2>Sessions</h2>\n"
        f"<p class=soft>What the sessions of {format_count(summary.clients, 'client')} did in the server, by "
        f"{format_count(waits.samples, 'sample')}. {caveat}.</p>\n{chart}"
    )


def _has_several_latency_components(breakdown: Breakdown) -> bool:
    return sum(ns > 0 for ns in breakdown.parts_ns.values()) > 1


def _render_latency_breakdown_bar(breakdown: Breakdown) -> str:
    pieces, names, begin = [], [], 0.0
    for part, ns in breakdown.parts_ns.items():
        share, name, style = ns / breakdown.mean_ns, escape(PARTS.get(part, part)), f"part-{escape(part)}"
        pieces.append(
            f'<rect class="{style}" x="{begin:.2%}" width="{share:.2%}" height="100%">'
            f"<title>{name}: {format_latency(ns)}, {share:.0%}</title></rect>"
        )
        if share >= _MIN_LATENCY_FRACTION_IN_LEGEND:
            names.append(f'<li><i class="swatch {style}"></i>{name} <b>{format_latency(ns)}</b></li>')
        begin += share
    return (
        f'<figure class="parts"><figcaption><b>{escape(breakdown.operation)}</b> '
        f"{format_latency(breakdown.mean_ns)} on "
        f'average</figcaption><svg aria-hidden="true">{"".join(pieces)}</svg><ul>{"".join(names)}</ul></figure>'
    )


def render_key_heat_map_section(summary: Summary) -> str:
    """Render the heat map of requests by key range and time. Adjacent cells of one shade are merged."""
    keys = summary.diagnosis.keys if summary.diagnosis else None
    max_rate = max((rate for column in keys.rates for rate in column), default=0.0) if keys else 0.0
    if keys is None or not max_rate or keys.ends_s[-1] <= 0:
        return ""
    rows, end_s = len(keys.first_keys), keys.ends_s[-1]
    paths = [""] * (_HEAT_MAP_SHADES + 1)
    for (begin, end), column in zip(pairwise((0.0, *keys.ends_s)), keys.rates, strict=True):
        row = 0
        for shade, group in groupby(math.ceil(rate / max_rate * _HEAT_MAP_SHADES) for rate in column):
            height = len([*group])
            paths[shade] += f"M{begin:g} {row}H{end:g}v{height}H{begin:g}z"
            row += height
    cells = "".join(
        f'<path opacity="{shade / _HEAT_MAP_SHADES:.2f}" d="{path}"/>' for shade, path in enumerate(paths) if shade
    )
    step = math.ceil(rows / _HEAT_MAP_LABEL_COUNT)
    height = rows * max(_HEAT_MAP_ROW_PX, 22 // step)
    labels = "".join(
        f'<text x="0" y="{row * height // rows + 10}">{escape(_shorten_key(key))}<title>{escape(key)}</title></text>'
        for row, key in [*enumerate(keys.first_keys)][::step]
    )
    hottest = [f"Region {region} on store {store} got {share:.0%}" for region, store, share in keys.hot_regions[:1]]
    hottest += [f"the key {key} got {share:.0%}" for key, share in keys.hot_keys[:1] if share * keys.samples >= 10]
    return (
        f"<h2>Requests by key range</h2>\n<p class=soft>Each row is a range of keys. The strongest colour is "
        f"{format_rate(max_rate)} requests per second. Of {format_count(keys.samples, 'sampled request')}, "
        f"{escape(', and '.join(hottest))}.</p>\n"
        f'<figure class="keymap"><svg height="{height}">{labels}</svg>'
        f'<svg class="cells" height="{height}" viewBox="0 0 {end_s:g} {rows}" preserveAspectRatio="none" role="img" '
        f'aria-label="Requests over key range and time">{cells}</svg>'
        f"<figcaption><span>{format_elapsed_hms(0)}</span><span>{format_elapsed_hms(end_s)}</span></figcaption></figure>"
    )


def _shorten_key(key: str) -> str:
    """Shorten a key for an axis label, by removing the table prefix and then truncating."""
    _, _, without_table = key.partition(":")
    name = without_table if len(key) > 14 and without_table else key
    return name if len(name) <= 14 else f"{name[:13]}…"


def render_tikv_settings_section(summary: Summary) -> str:
    """Render the stores' versions, cores, labels and settings as a collapsed table."""
    if summary.diagnosis is None or not summary.diagnosis.stores:
        return ""
    rows = [[escape(name), escape(text)] for name, text in summarize_stores(summary.diagnosis.stores).items()]
    listed = render_table(["Name", "Value"], rows, css_class="settings", text_columns=2)
    return f"<details><summary>Versions, labels and settings of the stores</summary>\n{listed}</details>"
