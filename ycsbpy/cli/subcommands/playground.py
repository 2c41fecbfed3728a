"""The commands ``ycsbpy playground`` and ``ycsbpy clean``."""

import contextlib
import json
import re
import sys
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import click

from ycsbpy.cli.completion import completers
from ycsbpy.cli.flags.cluster import playground_options
from ycsbpy.cli.flags.duration_type import DurationRange
from ycsbpy.cli.terminal.columns import format_columns
from ycsbpy.cli.terminal.echo import notify, wrap_for_terminal
from ycsbpy.databases.tikv.playground import statedir
from ycsbpy.databases.tikv.playground.playground import Playground
from ycsbpy.databases.tikv.playground.topology import Display, Phase, Row, Spec
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.wording import format_command, format_go_duration

if TYPE_CHECKING:
    from collections.abc import Sequence

VERSION_PATTERN = re.compile(r"(v\d|\^|latest$|nightly)")


class PlaygroundCommandGroup(click.Group):
    """A command group that accepts a leading version argument, as TiUP does: ``playground v7.1.0 --kv 3``."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        if args and VERSION_PATTERN.match(args[0]):
            args = ["--version", *args]
        return super().parse_args(ctx, args)

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        if args and args[0] not in self.commands and not ctx.resilient_parsing:
            known = ", ".join(self.commands)
            ctx.fail(f'unknown command "{args[0]}"; there are {known}, and "ycsbpy playground" starts a cluster')
        return super().resolve_command(ctx, args)


@click.group(
    cls=PlaygroundCommandGroup, invoke_without_command=True, subcommand_metavar="[VERSION] [COMMAND] [ARGS]..."
)
@playground_options
@click.option("--pd", type=click.IntRange(1, 1), default=1, help="Number of PDs; only 1 is supported.", hidden=True)
@click.option("--mode", type=click.Choice(["tikv-slim"]), default="tikv-slim", hidden=True)
@click.option("-d", "--background", is_flag=True, help="Run in the background; return when the cluster is ready.")
@click.option("--without-monitor", is_flag=True, help="Do not start the dashboard or write Prometheus files.")
@click.pass_context
def playground(ctx: click.Context, /, background: bool, without_monitor: bool, **flags: Any) -> None:
    """Start a TiKV cluster on this machine: a real one with TiUP or installed programs, or the embedded one.

    \b
    ycsbpy playground                         three stores, until Ctrl-C
    ycsbpy playground v8.5.0                  real servers, which TiUP downloads
    ycsbpy playground -T t1 -d                in the background, with a name
    ycsbpy playground scale-out --kv 2        add two stores
    ycsbpy playground display -v              the processes and their Regions

    load and run use a running playground automatically.
    """
    if ctx.invoked_subcommand is not None:
        ctx.obj = flags["tag"]
        return
    for only_one_choice in ("pd", "mode"):  # accepted for compatibility with TiUP
        flags.pop(only_one_choice)
    if ctx.get_parameter_source("kv") is click.core.ParameterSource.DEFAULT:
        del flags["kv"]  # a restart then keeps its number of stores
    spec = Spec(monitor=not without_monitor, **flags)
    if background:
        _start_in_background(spec)
    else:
        _run_in_foreground(spec)


def _run_in_foreground(spec: Spec) -> None:
    from ycsbpy.databases.tikv.playground import host

    host.run(spec, _print_message)


def _start_in_background(spec: Spec) -> None:
    started = Playground(spec, notify=_print_message).start()
    started.keep()
    stop = format_command("ycsbpy", "playground", "stop", "--tag", started.tag)
    _print_message(f"Playground {started.tag} runs in the background. Stop it with:\n  {stop}")


def _print_message(line: str) -> None:
    with contextlib.suppress(OSError, ValueError):  # continue even if nobody reads the output any more
        click.echo(wrap_for_terminal(line, sys.stdout))


tag_option = click.option(
    "-T",
    "--tag",
    default="",
    metavar="TAG",
    shell_complete=completers.complete_tags,
    help="The playground's name, if several are running.",
)


def _attach_playground(ctx: click.Context, tag: str) -> Playground:
    return Playground.attach(tag or ctx.obj or "", notify=_print_message)


@playground.command("scale-out")
@click.option("--kv", type=click.IntRange(1, 100), default=1, show_default=True, metavar="N", help="Stores to add.")
@tag_option
@click.pass_context
def scale_out(ctx: click.Context, kv: int, tag: str) -> None:
    """Add stores and wait until they are Up. PD then moves Regions to them."""
    for instance in _attach_playground(ctx, tag).scale_out(kv):
        _print_message(f"{instance.name}: store {instance.store_id} at {instance.address}, pid: {instance.pid}")


@playground.command("scale-in")
@click.option("--pid", type=int, multiple=True, metavar="PID", help="The store with this process id.")
@click.option("--store", type=int, multiple=True, metavar="ID", help="The store with this store id.")
@click.option(
    "--wait",
    "wait_s",
    type=DurationRange(0),
    default=0.0,
    metavar="S",
    help="Wait up to S seconds until the store has left.",
)
@tag_option
@click.pass_context
def scale_in(ctx: click.Context, pid: tuple[int, ...], store: tuple[int, ...], wait_s: float, tag: str) -> None:
    """Remove a store. PD moves its Regions to other stores, then its process is stopped."""
    if not pid and not store:
        raise UsageError("choose a store with --pid or --store (see ycsbpy playground display -v)")
    attached = _attach_playground(ctx, tag)
    for name, number in (*(("pid", number) for number in pid), *(("store", number) for number in store)):
        reply = attached.scale_in(**{name: number}, wait_s=wait_s)
        _print_message(reply if wait_s else f"{name} {number}: stops when PD has moved its Regions to other stores")


@playground.command()
@click.option("-v", "--verbose", is_flag=True, help="Also show store id, address, state, Regions and leaders.")
@click.option("--json", "as_json", is_flag=True, help="Print all details as JSON.")
@tag_option
@click.pass_context
def display(ctx: click.Context, verbose: bool, as_json: bool, tag: str) -> None:
    """Show the processes of a playground."""
    shown = _attach_playground(ctx, tag).display()
    if as_json:
        click.echo(json.dumps(shown.to_json(), indent=2))
    else:
        click.echo("\n".join(format_process_table(shown, verbose=verbose)))
        if shown.problem and verbose:
            notify(f"ycsbpy: {shown.problem}")


@playground.command()
@tag_option
@click.pass_context
def stop(ctx: click.Context, tag: str) -> None:
    """Stop a playground. Its data are kept if it has a tag or a data folder."""
    attached = _attach_playground(ctx, tag)
    name = attached.tag
    _print_message(f"Stop playground {name}, pid: {attached.topology.pid}")  # stopping a real TiKV can take a while
    attached.stop()
    _print_message(f"The playground {name} has stopped")


@playground.command()
@click.option("--json", "as_json", is_flag=True, help="Print as JSON.")
def ps(as_json: bool) -> None:
    """List your playgrounds, including stopped ones that have data."""
    rows = [_playground_info(home) for home in statedir.list_playgrounds()]
    if as_json:
        click.echo(json.dumps(rows, indent=2))
    else:
        cells = [[str(row[name]) for name in ("tag", "pid", "state", "backend", "pd", "data")] for row in rows]
        click.echo("\n".join(format_columns(["Tag", "Pid", "State", "Backend", "PD", "Data"], cells)))


@click.command()
@click.argument("tags", metavar="[TAG]...", nargs=-1, shell_complete=completers.complete_tags)
@click.option("--all", "everything", is_flag=True, help="Remove all your playgrounds, also running ones.")
def clean(tags: Sequence[str], everything: bool) -> None:
    """Stop playgrounds and remove all their files, including the data."""
    from ycsbpy.databases.tikv.playground.cleanup import stop_and_remove_cluster as clean_one

    if bool(tags) == everything:
        raise UsageError("give the tags of the playgrounds to clean, or --all")
    chosen = (
        statedir.list_playgrounds()
        if everything
        else [statedir.PlaygroundDir(statedir.playgrounds_root() / statedir.validate_playground_name(t)) for t in tags]
    )
    for home in chosen:
        if not home.path.is_dir():
            raise ClusterError(f"no playground named {home.tag}")
    for home in chosen:
        clean_one(home, _print_message)


# ---- formatting ----


def format_process_table(status: Display, *, verbose: bool) -> list[str]:
    """Format the process table of ``playground display``. The first three columns match TiUP's."""
    head = ["Pid", "Role", "Uptime"]
    if verbose:
        head += ["Name", "Store", "Address", "State", "Regions", "Leaders"]
    return format_columns(
        head,
        [_format_process_row(row)[: len(head)] for row in status.rows],
        numeric_columns={"Store", "Regions", "Leaders"},
    )


def _format_process_row(row: Row) -> list[str]:
    counts = ["-" if count is None else str(count) for count in (row.regions, row.leaders)]
    store = str(row.store_id) if row.store_id else "-"
    return [
        *[str(row.pid), str(row.role), row.ended or format_go_duration(round(row.uptime_s * 10) * 10**8)],
        *[row.name, store, row.address, row.state or "-", *counts],
    ]


def _playground_info(home: statedir.PlaygroundDir) -> dict[str, Any]:
    topology = home.read_topology()
    alive = home.is_running()
    if topology is None:
        state = str(Phase.STARTING) if alive else "stale"
        return {"tag": home.tag, "pid": 0, "state": state, "backend": "", "pd": "", "data": ""}
    ended = topology.phase is Phase.STOPPED
    topology = topology if alive else replace(topology, pid=0)
    return {
        "tag": home.tag,
        "pid": topology.pid,
        "state": str(topology.phase) if alive or ended else "stale",
        "backend": topology.backend,
        "pd": ",".join(topology.endpoints),
        "data": topology.data_dir if topology.keeps_data else "(temporary)",
    }
