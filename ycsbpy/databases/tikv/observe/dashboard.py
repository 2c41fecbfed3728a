"""The web dashboard of a local TiKV cluster. It charts running benchmarks, and each store's Region and leader counts.

It needs neither Prometheus nor Grafana. PD is polled every two seconds from the cluster's start, so the page shows the
full history whenever it is opened.

``/dashboard`` is the page, ``/dashboard/picture`` is the part that is refreshed, and ``/dashboard/timeline.json`` has
the data.
"""

from contextlib import contextmanager
from html import escape
from typing import TYPE_CHECKING

from ycsbpy.databases.tikv.observe.pd_http import PdHttp
from ycsbpy.databases.tikv.observe.region_panel import render_region_overview
from ycsbpy.databases.tikv.observe.timeline import PdSampler, Timeline
from ycsbpy.report.page.template import read_page_css, read_page_javascript, render_html_page
from ycsbpy.webserver import Response, json_response

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.databases.tikv.observe.benchmarks import BenchmarkMetrics
    from ycsbpy.webserver import Handler

POLL_INTERVAL_S = 2.0
CONTENT_SECURITY_POLICY = "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; img-src data:"


@contextmanager
def create_dashboard_http_handlers(
    endpoints: Sequence[str], name: str, benchmarks: BenchmarkMetrics
) -> Iterator[dict[str, Handler]]:
    """Yield the dashboard's HTTP handlers by path, and sample PD in the background within the context."""
    timeline = Timeline()

    def picture() -> str:
        return render_region_overview(timeline, benchmarks.build_chart_panels(timeline.started_at, timeline.now_s()))

    sampling = PdSampler(PdHttp(endpoints, timeout_s=2.0), timeline, POLL_INTERVAL_S)
    sampling.start()
    try:
        yield {
            "/": lambda _: Response("302: Found", status=302, headers={"Location": "/dashboard"}),
            "/dashboard": lambda _: _make_response(_render_page(name, picture()), "text/html"),
            "/dashboard/picture": lambda _: _make_response(picture(), "text/html"),
            "/dashboard/timeline.json": lambda _: json_response(timeline.to_json()),
            "/dashboard/page.css": lambda _: _make_response(read_page_css(), "text/css"),
            "/dashboard/page.js": lambda _: _make_response(read_page_javascript(), "text/javascript"),
        }
    finally:
        sampling.stop(wait=False)  # do not wait for a request to a PD that has already stopped


def _render_page(name: str, panel_html: str) -> str:
    head = '<link rel="stylesheet" href="/dashboard/page.css">\n<script src="/dashboard/page.js" defer></script>'
    body = (
        f"<h1>Playground {escape(name)}</h1>\n"
        '<p class="soft">Its benchmarks, and the Regions and leaders of each store, since the start.</p>\n'
        '<p id="away" role="status">The playground does not respond. This is its last known state.</p>\n'
        f'<main data-refresh="/dashboard/picture">{panel_html}</main>'
    )
    return render_html_page(f"Playground {name}: benchmarks, Regions and leaders", body, head=head)


def _make_response(text: str, kind: str) -> Response:
    headers = {
        "Content-Security-Policy": CONTENT_SECURITY_POLICY,
        "Cache-Control": "no-store",
        "X-Content-Type-Options": "nosniff",
    }
    return Response(text, f"{kind}; charset=utf-8", headers=headers)
