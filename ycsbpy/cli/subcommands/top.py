"""The command ``ycsbpy top``: a live view of Regions and leaders per store, for any cluster."""

import json
import sys
from typing import TYPE_CHECKING

import click

from ycsbpy.cli.flags.cluster import connect_to_pd, pd_option
from ycsbpy.cli.flags.duration_type import DurationRange
from ycsbpy.cli.flags.tls import tls_options
from ycsbpy.cli.terminal.cluster_view import format_store_table, live_cluster_view
from ycsbpy.cli.terminal.keyboard import listen_for_quit_key
from ycsbpy.databases.tikv.observe.timeline import Timeline, fetch_region_counts
from ycsbpy.errors import ClusterError
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.config.tls import TlsFiles
    from ycsbpy.databases.tikv.observe.pd_http import PdHttp


@click.command()
@pd_option
@click.option("--interval", type=DurationRange(0.1), default=1.0, show_default=True,
              help="Seconds between updates.")  # fmt: skip
@tls_options
@click.option("--once", is_flag=True, help="Print the current state once, as in a pipe.")
@click.option("--json", "as_json", is_flag=True, help="Print the current state once, as JSON.")
def top(pd: str | None, interval: float, once: bool, as_json: bool, tls: TlsFiles | None) -> None:
    """Show Regions and leaders per store, and events such as splits and new stores, live.

    Press q or Ctrl-C to leave. In a pipe, the current state is printed once. The load on PD is small, because only
    counts are requested.
    """
    http = connect_to_pd(pd, tls)
    timeline = Timeline()
    timeline.add(fetch_region_counts(http))  # fails early if PD does not respond
    if as_json:
        click.echo(json.dumps(timeline.samples[-1].to_json(), indent=2))
    elif once or not sys.stdout.isatty():
        last = timeline.samples[-1]
        click.echo("\n".join(format_store_table(last.stores)))
        click.echo(f"{format_count(last.regions, 'Region')}, {format_count(last.operators, 'operator')}")
    else:
        with listen_for_quit_key() as wait:
            watch_cluster(http, timeline, lambda: wait(interval))


def watch_cluster(http: PdHttp, timeline: Timeline, wait_for_quit: Callable[[], bool]) -> None:
    """Show a live view of the cluster until the user quits or presses Ctrl-C.

    ``wait_for_quit()`` is called before each refresh. It must block for the refresh interval, and return true if the
    user wants to quit.

    While PD does not respond, the view shows the last known state and the error.
    """
    from rich.live import Live

    notice = ""
    with Live(live_cluster_view(timeline), auto_refresh=False) as live:
        try:
            while not wait_for_quit():
                try:
                    timeline.add(fetch_region_counts(http))
                    notice = ""
                except ClusterError as error:
                    notice = str(error)
                live.update(live_cluster_view(timeline, notice), refresh=True)
        except KeyboardInterrupt:
            return
