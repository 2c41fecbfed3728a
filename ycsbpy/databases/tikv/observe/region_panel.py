"""Renders an HTML overview of a TiKV cluster: charts of Region counts, a table of stores, and a list of events.

The table and the charts use the same samples from PD, so they always agree.
"""

import re
from html import escape
from typing import TYPE_CHECKING

from ycsbpy.report.chart import ChartLine, ChartPanel, EventMarker, render_chart
from ycsbpy.wording import format_elapsed_hms

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ycsbpy.databases.tikv.observe.snapshot import StoreFacts
    from ycsbpy.databases.tikv.observe.timeline import Timeline

NORMAL_STORE_STATES = {"Up", "Tombstone"}
NEW_STORE_MESSAGE_PATTERN = re.compile(r"store (\d+) joined")
NEW_STORE_EVENT_DEBOUNCE_S = 15.0
"""Stores that join within this time are shown as one event."""


def render_region_overview(timeline: Timeline, top_panels: Sequence[ChartPanel] = ()) -> str:
    """Render the Region panel as HTML: totals, charts, stores and events. The charts in ``top_panels`` come first."""
    samples = timeline.samples
    if not samples:
        return '<p class="soft">PD has not responded yet.</p>'
    last = samples[-1]
    here = [store for store in last.stores if store.state != "Tombstone"]
    up = sum(store.up for store in here)
    tiles = [
        ("Regions", "regions", last.regions),
        ("Replicas", "replicas", sum(store.regions for store in here)),
        ("Stores Up", "up", f"{up} of {len(here)}" if up != len(here) else up),
        ("Operators", "operators", last.operators),
    ]
    listed = "".join(f'<li>{label} <b class="{name}">{value}</b></li>' for label, name, value in tiles)
    parts = [
        f'<ul class="tiles">{listed}</ul>',
        render_region_charts(timeline, top_panels),
        _render_store_table(timeline),
        render_events(timeline),
    ]
    return "\n".join(parts)


def render_region_charts(timeline: Timeline, top_panels: Sequence[ChartPanel] = ()) -> str:
    """Render HTML charts of each store's Region and leader counts over time. A chart whose counts are constant is
    omitted."""
    samples = timeline.samples
    begin_s = samples[0].at_s if samples else 0.0  # PD was not running before the first sample
    end_s = max([samples[-1].at_s if samples else 0.0, *(event.at_s for event in timeline.events)])
    panels = [
        *top_panels,
        *(
            panel
            for panel in (replicas_per_store_chart(timeline), leaders_per_store_chart(timeline))
            if panel.has_changing_values
        ),
    ]
    if not panels:
        return ""
    return render_chart(
        "regions",
        "Regions over time",
        panels,
        event_markers(timeline),
        begin=begin_s,
        end=end_s,
        wall_s=timeline.started_at,
    )


def replicas_per_store_chart(timeline: Timeline) -> ChartPanel:
    """Return a chart of the Region replicas on each store over time."""
    return _per_store_panel(timeline, "Region replicas per store", lambda store: store.regions)


def leaders_per_store_chart(timeline: Timeline) -> ChartPanel:
    """Return a chart of the Region leaders on each store over time."""
    return _per_store_panel(timeline, "Leaders per store", lambda store: store.leaders)


def _per_store_panel(timeline: Timeline, title: str, value: Callable[[StoreFacts], int]) -> ChartPanel:
    colours = _colours_by_store_id(timeline)
    samples = timeline.samples
    points: dict[int, list[tuple[float, float]]] = {store: [] for store in colours}
    for sample in samples:
        for store in sample.stores:
            if store.state != "Tombstone":
                points[store.id].append((sample.at_s, value(store)))
    end_s = max([0.0, *(event.at_s for event in timeline.events)])
    for past in points.values():
        if past and past[-1][0] == samples[-1].at_s < end_s:  # the last known value still applies
            past.append((end_s, past[-1][1]))
    lines = [ChartLine(f"store {store}", points[store], colour) for store, colour in colours.items()]
    return ChartPanel(title, lines, is_step_chart=True)


def event_markers(timeline: Timeline) -> list[EventMarker]:
    """Return chart markers for the timeline's events. Stores that joined together share one label."""
    result: list[EventMarker] = []
    joined: list[tuple[float, str]] = []
    for event in timeline.events:
        store = NEW_STORE_MESSAGE_PATTERN.match(event.text)
        if store is None:
            result.append(EventMarker(event.at_s, event.text))
        elif joined and event.at_s - joined[-1][0] <= NEW_STORE_EVENT_DEBOUNCE_S:
            joined[-1] = (joined[-1][0], f"{joined[-1][1]}, {store[1]}")
        else:
            joined.append((event.at_s, store[1]))
    for at_s, stores in joined:
        text = f"store{'s' * (',' in stores)} {stores} joined"
        result.append(EventMarker(at_s, text, text))
    return result


def _colours_by_store_id(timeline: Timeline) -> dict[int, int]:
    """Assign each store a colour by id order, so that all charts of a timeline use the same colours."""
    ids = {store.id for sample in timeline.samples for store in sample.stores}
    return {store: index for index, store in enumerate(sorted(ids))}


def _render_store_table(timeline: Timeline) -> str:
    head = "".join(f'<th class="{kind}">{name}</th>' for name, kind in (
        ("Store", ""), ("Address", ""), ("State", ""), ("Regions", "number"), ("Leaders", "number"),
        ("Size, MiB", "number"), ("PD's score", "number rare"),
    ))  # fmt: skip
    colours = _colours_by_store_id(timeline)
    rows = "\n".join(_render_store_row(store, colours[store.id]) for store in timeline.samples[-1].stores)
    return f'<div class="wide"><table class="stores"><tr>{head}</tr>\n{rows}\n</table></div>'


def _render_store_row(store: StoreFacts, colour: int) -> str:
    state = "" if store.state in NORMAL_STORE_STATES else ' class="bad"'
    numbers = (("regions", store.regions), ("leaders", store.leaders), ("size", store.size_mib))
    cells = "".join(f'<td class="number {name}">{value:,}</td>' for name, value in numbers)
    return (
        f'<tr data-store="{store.id}"><td><span class="swatch c{colour % 8}"></span>{store.id}</td>'
        f"<td>{escape(store.address).replace(':', '<wbr>:')}</td><td{state}>{escape(store.state)}</td>{cells}"
        f'<td class="number rare">{store.score:,.1f}</td></tr>'
    )


def render_events(timeline: Timeline) -> str:
    """Render the timeline's events as an HTML list."""
    if not timeline.events:
        return '<h3>Events</h3>\n<p class="soft">No split, no new store and no moved Region yet.</p>'
    entries = ((format_elapsed_hms(event.at_s), escape(event.text)) for event in timeline.events)
    rows = "\n".join(f"<li><time>{at}</time> {text}</li>" for at, text in entries)
    return f'<h3>Events</h3>\n<ul class="events">\n{rows}\n</ul>'
