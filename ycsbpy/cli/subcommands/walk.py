"""The command ``ycsbpy walk``: runs TiKV's tutorial "Replication and Rebalancing" automatically."""

from __future__ import annotations

import json
import shutil
import sys
import textwrap
from dataclasses import fields
from typing import TYPE_CHECKING, Any

import click

from ycsbpy.cli.flags.cluster import playground_options
from ycsbpy.cli.flags.duration_type import DurationRange
from ycsbpy.cli.flags.fraction_type import FRACTION_TYPE
from ycsbpy.cli.flags.options import add_html_report_option, output_file_option
from ycsbpy.cli.terminal.cluster_view import live_cluster_view
from ycsbpy.cli.terminal.echo import notify, wrap_for_terminal
from ycsbpy.cli.terminal.progress import ProgressLine, progress_observer
from ycsbpy.cli.terminal.signals import sigterm_as_interrupt
from ycsbpy.commands.walk import Plan
from ycsbpy.commands.walk import walk as go
from ycsbpy.commands.walk_page import render_tutorial_report_html
from ycsbpy.databases.tikv.playground.playground import playground_files
from ycsbpy.databases.tikv.playground.topology import Spec
from ycsbpy.errors import Interrupted, of_exit_code
from ycsbpy.report.files import write_files
from ycsbpy.report.storage.file_messages import files_written_message
from ycsbpy.report.storage.overwrite_checks import check_outputs_safe_to_write, list_report_files

if TYPE_CHECKING:
    from types import TracebackType
    from typing import Self

    from rich.live import Live

    from ycsbpy.commands.walk import Step
    from ycsbpy.databases.tikv.observe.health import Verdict
    from ycsbpy.databases.tikv.observe.timeline import Timeline

POSITIVE_INT = click.IntRange(1)


@click.command()
@playground_options
@click.option("--add", type=POSITIVE_INT, default=2, show_default=True, metavar="N", help="Stores to add.")
@click.option(
    "--records", type=POSITIVE_INT, default=1_000, show_default=True, metavar="N", help="Records of the first load."
)
@click.option(
    "--more-records",
    type=POSITIVE_INT,
    default=1_000_000,
    show_default=True,
    metavar="N",
    help="Records of the second load.",
)
@click.option(
    "--threads", type=POSITIVE_INT, default=16, show_default=True, metavar="N", help="Number of concurrent clients."
)
@click.option(
    "--conncount",
    type=click.IntRange(0),
    default=0,
    metavar="N",
    help="Connections per store. [default: 0, chosen automatically]",
)
@click.option("--tolerance", type=FRACTION_TYPE, metavar="SHARE",
              help="Largest allowed difference of Region counts, as a share of their mean. [default: what PD "
                   "tolerates]")  # fmt: skip
@click.option("--timeout", type=DurationRange(1), default=600.0, show_default=True,
              help="How long to wait until the Regions are balanced.")  # fmt: skip
@click.option("--keep", is_flag=True, help="Keep the cluster running at the end.")
@add_html_report_option
@output_file_option("JSON", "--json", "json_file", text="Write the results of all steps to this JSON file.")
def walk(json_file: str | None, html_file: str | None, timeout: float, **flags: Any) -> None:
    """Start a cluster, load data, verify the replication, add stores under load, verify that Regions moved to them and
    that no record was lost, and clean up.

    \b
    ycsbpy walk --more-records 200000 --region-split-size 8MB
    ycsbpy walk --version v8.5.0 --report walk.html

    The exit code is 4 if a step fails, and 3 if data are missing or wrong.
    """
    spec = Spec(**{field.name: flags.pop(field.name) for field in fields(Spec) if field.name in flags})
    plan = Plan(spec=spec, timeout_s=timeout, **flags)
    check_outputs_safe_to_write(playground_files(spec), list_report_files(json_file, html_file))
    waiting = _RegionProgressDisplay()

    last: list[Step] = []

    def begins(step: Step) -> None:
        _print_with_hanging_indent(f"..   {step.name:<18} {'':9}  ", step.expects)

    def done(step: Step) -> None:
        last[:] = [step]
        waiting.clear()
        _print_with_hanging_indent(
            f"{'ok  ' if step.good else 'FAIL'} {step.name:<18} {step.seconds:7.1f} s  ", step.saw
        )

    try:
        with waiting, sigterm_as_interrupt():
            proof = go(
                plan,
                notify=_print_to_stderr,
                begins=begins,
                done=done,
                loading=progress_observer,
                progress=waiting.show,
            )
    except KeyboardInterrupt:
        where = "".join(f"{step.name}: " for step in last if not step.good)
        raise Interrupted(f"walk: {where}interrupted") from None
    texts = {json_file: json.dumps(proof.to_json(), indent=1) + "\n"} if json_file else {}
    write_files(texts | ({html_file: render_tutorial_report_html(proof)} if html_file else {}))
    if line := files_written_message([html_file, json_file]):
        notify(line)
    if proof.error is not None:
        raise of_exit_code(proof.error.exit_code, f"walk: {proof.steps[-1].name}: {proof.error}")
    click.echo(f"walk: all {len(proof.steps)} steps passed")


class _RegionProgressDisplay:
    """Shows the progress of a cluster check: a live view on a terminal, otherwise periodic log lines."""

    def __init__(self) -> None:
        self._is_terminal = sys.stderr.isatty()
        self._line: ProgressLine | None = None
        self._live: Live | None = None

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.clear()

    def show(self, timeline: Timeline, verdict: Verdict) -> None:
        """Show the latest cluster state, and why the replication or balance check has not passed yet."""
        if not self._is_terminal:
            last = timeline.samples[-1:]
            self._line = self._line or ProgressLine()
            self._line.show(last[0].regions if last else 0, last[0].operators if last else 0, verdict)
            return
        from rich.console import Console
        from rich.live import Live

        if self._live is None:
            self._live = Live(console=Console(file=sys.stderr), auto_refresh=False, transient=True)
            self._live.start()
        notice = verdict.findings[0].text if verdict.findings else "passing; waiting until it is stable"
        self._live.update(live_cluster_view(timeline, notice), refresh=True)

    def clear(self) -> None:
        """Remove the live view."""
        live, self._live, self._line = self._live, None, None
        if live is not None:
            live.stop()


def _print_to_stderr(line: str) -> None:
    click.echo(wrap_for_terminal(line, sys.stderr), err=True)


def _print_with_hanging_indent(columns: str, text: str) -> None:
    """Print one progress line: the fixed-width prefix ``columns`` (status, step name, duration), then ``text``.

    On a terminal, long text wraps with a hanging indent.
    """
    line = columns + text
    if sys.stdout.isatty():
        width = max(shutil.get_terminal_size().columns, len(columns) + 20)
        line = textwrap.fill(line, width, subsequent_indent=" " * len(columns))
    click.echo(wrap_for_terminal(line, sys.stdout))
