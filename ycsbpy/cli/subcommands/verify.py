"""The command ``ycsbpy verify``: checks Region replication, Region balance, stored records and linearizability."""

from __future__ import annotations

import json
import math
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from ycsbpy.cli.flags.cluster import connect_to_pd, pd_option
from ycsbpy.cli.flags.duration_type import DurationRange
from ycsbpy.cli.flags.fraction_type import FRACTION_TYPE
from ycsbpy.cli.flags.options import (
    FILE_NAME_TYPE,
    BenchArguments,
    bench_options,
    database_options,
    override_flag_help,
    remove_options,
    workers_option,
)
from ycsbpy.cli.flags.tls import tls_options
from ycsbpy.cli.java import accept_java_properties
from ycsbpy.cli.terminal import echo
from ycsbpy.cli.terminal.cluster_view import format_store_table
from ycsbpy.cli.terminal.progress import ProgressLine, progress_observer
from ycsbpy.cli.terminal.signals import sigterm_as_interrupt
from ycsbpy.databases.tikv.observe.verification import (
    BALANCED_WITHIN_S,
    REST_S,
    STABLE_S,
    verify_balance,
    verify_replication,
)
from ycsbpy.errors import ClusterError
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ycsbpy.commands.verify_data import Verification
    from ycsbpy.config import Config
    from ycsbpy.config.tls import TlsFiles
    from ycsbpy.databases.tikv.observe.waiting import VerificationResult
    from ycsbpy.jobs.job import Job
    from ycsbpy.report.document import Document

_MAX_KEYS_SHOWN = 20
DURATION_OPTION_TYPE = DurationRange(0)


@click.group()
def verify() -> None:
    """Verify the replication, the balance, the data or the consistency of any TiKV cluster.

    \b
    ycsbpy verify replication              each Region has its voters and leader
    ycsbpy verify balance --new-store 4    PD has moved Regions to the new store
    ycsbpy verify data -P workloada        every loaded record exists
    ycsbpy verify economy -P closedeconomy no money was lost or created
    ycsbpy verify history run.history      the history of a run is linearizable
    """


def _add_common_verify_options(command: Callable[..., None], default_help: str) -> Callable[..., None]:
    for option in (
        click.option("--json", "as_json", is_flag=True, help="Print the result and its details as JSON."),
        click.option(
            "--timeout",
            type=DURATION_OPTION_TYPE,
            metavar="S",
            help=f"Retry the check for up to S seconds until it passes. [default: {default_help}]",
        ),
    ):
        command = option(command)
    return pd_option(command)


@verify.command("replication", short_help="Check that every Region has its replicas and a leader.")
@partial(_add_common_verify_options, default_help="check once")
@tls_options
def verify_replication_command(pd: str | None, timeout: float | None, as_json: bool, tls: TlsFiles | None) -> None:
    """Check that every Region has its replicas on different stores that are Up, and a leader that responds.

    PD reports where the replicas are, but it lists a dead store as Up for a while. So the check also reads a key from
    each Region's leader, and allows 20 s per 20,000 Regions for that. The exit code is 4 if the check fails.
    """
    result = _verify_replication_or_balance(pd, tls, partial(verify_replication, timeout_s=timeout or 0.0))
    _report_check_result("replication", result, as_json=as_json)


@verify.command("balance", short_help="Check that PD has spread the Regions over the stores.")
@partial(_add_common_verify_options, default_help="300, or until PD has been idle for a minute")
@tls_options
@click.option(
    "--new-store",
    "new_stores",
    type=int,
    multiple=True,
    metavar="ID",
    help="Store that must hold Regions. Can be repeated.",
)
@click.option(
    "--tolerance",
    type=FRACTION_TYPE,
    metavar="SHARE",
    help="Largest allowed difference of Region counts, as a share of their mean, such as 10%.",
)
@click.option(
    "--stable",
    type=DURATION_OPTION_TYPE,
    default=STABLE_S,
    show_default=True,
    metavar="S",
    help="How long the cluster must stay balanced.",
)
def verify_region_balance_command(
    pd: str | None, timeout: float | None, as_json: bool, new_stores: tuple[int, ...], tolerance: float | None,
    stable: float, tls: TlsFiles | None,
) -> None:  # fmt: skip
    """Check that PD has spread the Regions over the stores and has finished moving them.

    Region counts need not be equal, because PD balances by its own score. The check passes if all Regions are fully
    replicated, no store is left empty, and nothing changes for a while. PD must be free to move Regions, but must not
    be moving any. The result shows how much the stores differ in count, size and score. The exit code is 4 if the check
    fails.
    """
    timeout_s, rest_s = (BALANCED_WITHIN_S, REST_S) if timeout is None else (timeout, math.inf)
    check = partial(
        verify_balance, new_stores=new_stores, tolerance=tolerance, timeout_s=timeout_s, stable_s=stable, rest_s=rest_s
    )
    result = _verify_replication_or_balance(pd, tls, check)
    _report_check_result("balance", result, as_json=as_json)


@verify.command("data", short_help="Check that every loaded record exists.")
@bench_options
@accept_java_properties
@workers_option
@click.option(
    "--log",
    "logs",
    multiple=True,
    metavar="FILE",
    type=FILE_NAME_TYPE,
    help="Check that no write was lost that load --log or run --log has recorded in this file. Can be repeated.",
)
def verify_data_command(arguments: BenchArguments, workers: str | None, logs: tuple[str, ...]) -> None:
    """Read every record that a load with the same properties has written. With dataintegrity, check its values.

    \b
    ycsbpy load -P workloada -p dataintegrity=strict --log load.acks
    ycsbpy run -P workloada --log run.acks
    ycsbpy verify data --log load.acks --log run.acks

    For a scenario, its own checks run instead. The exit code is 3 if a record is missing or wrong, and 4 if no cluster
    is found. This command never starts a cluster.
    """
    with sigterm_as_interrupt():
        echo.print_result(f"data: {verify_and_print_data(arguments.config(), arguments, logs, workers)}")


remove_options(
    verify_data_command, "summary", "html_file", "slo", "slo_abort", "stages", "catchup", "allow_errors", "exporter"
)
override_flag_help(verify_data_command, threads="Number of concurrent clients. [default: 16 on TiKV, else 1]")


def verify_and_print_data(
    config: Config, arguments: BenchArguments, logs: Sequence[str], workers: str | None = None
) -> str:
    """Verify a table's records, and all writes in ``logs``. Print any wrong records, and return a summary line.

    Raises ``DataIntegrityError`` if a record is wrong, and ``ClusterError`` if a record cannot be read.
    """
    from ycsbpy.commands.verify_data import verify_data
    from ycsbpy.fleet.launcher import make_worker_executor
    from ycsbpy.jobs.execute import run_job
    from ycsbpy.jobs.finalize import finalize_report, with_report_files

    notify = echo.notify

    def run_and_save(job: Job) -> Document:
        job = with_report_files(job, arguments.json_file)
        with progress_observer() as observer:
            document = run_job(job, observer=observer, notify=notify, executor=make_worker_executor(workers))
        return finalize_report(job, document)[0]

    result = verify_data(
        arguments.database,
        config,
        run_and_save,
        logs=logs,
        on_workers=workers not in (None, "1", "auto"),
        notify=notify,
    )
    _print_wrong_and_ambiguous_records(result, verbose=arguments.verbose)
    if result.error is not None:
        if result.text:
            echo.print_result(f"data: {result.text}")
        raise result.error
    return result.text


def _print_wrong_and_ambiguous_records(result: Verification, *, verbose: bool) -> None:
    """Print the records that failed verification, and the keys whose expected value is ambiguous.

    The expected value is ambiguous after concurrent writes, or after a write that may or may not have been applied.
    """
    for finding in result.wrong:
        echo.print_result(str(finding))
    if uncertain := result.uncertain:
        shown = uncertain if verbose else uncertain[:_MAX_KEYS_SHOWN]
        more = f" and {len(uncertain) - len(shown):,} more (-v shows all)" if len(shown) < len(uncertain) else ""
        reason = "writes overlapped, or their outcome is unknown, so any of their values is correct"
        echo.print_result(f"data: {format_count(len(uncertain), 'record')} with more than one possible value: {reason}")
        echo.print_result(f"  {' '.join(shown)}{more}")


@verify.command("economy", short_help="Check that closedeconomy has kept its total of money.")
@database_options
def verify_account_totals_command(arguments: BenchArguments) -> None:
    """Check that a run of the workload closedeconomy has neither lost nor created money.

    \b
    ycsbpy load -P closedeconomy -p tikv.type=txn
    ycsbpy run -P closedeconomy -p tikv.type=txn -p txn.retries=100 --threads 16
    ycsbpy verify economy -P closedeconomy -p tikv.type=txn

    The exit code is 3 if the total has changed. To get YCSB+T's anomaly score too, set -p operationcount to the
    number of operations of all runs. The score is the missing or added money per operation. This command never starts a
    cluster.
    """
    from ycsbpy.commands.verify_economy import verify_total_balance
    from ycsbpy.jobs.event_loop import run_blocking
    from ycsbpy.jobs.table_queries import fetch_table_config

    config = fetch_table_config(arguments.database, arguments.config())
    with sigterm_as_interrupt():
        line = run_blocking(verify_total_balance(arguments.database, config, echo.notify))
    echo.print_result(f"economy: {line}")


@verify.command("history", short_help="Check that the recorded calls of a run are linearizable.")
@click.argument("file", type=click.Path(path_type=Path))
def verify_linearizability_command(file: Path) -> None:
    """Check that one order of the calls in FILE explains all responses (linearizability).

    \b
    ycsbpy run -P workloada -p recordcount=10 --threads 16 --history run.history
    ycsbpy verify history run.history

    The exit code is 3 if the responses for a record contradict each other. The calls that show it are printed.
    """
    from ycsbpy.commands.verify_history import check_linearizability

    echo.print_result(f"history: {check_linearizability(file, echo.print_result)}")


def _verify_replication_or_balance(
    pd: str | None, tls: TlsFiles | None, verify: Callable[..., VerificationResult]
) -> VerificationResult:
    http = connect_to_pd(pd, tls)
    line = ProgressLine()
    try:
        return verify(
            http,
            notify=line.show_text,
            progress=lambda snapshot, seen: line.show(len(snapshot.regions), len(snapshot.operators), seen),
        )
    finally:
        line.clear()


def _report_check_result(check_name: str, result: VerificationResult, *, as_json: bool) -> None:
    snapshot, verdict = result.snapshot, result.verdict
    if as_json:
        payload: dict[str, Any] = {
            "check": check_name,
            **verdict.to_json(),
            "good": result.good,
            "stable": result.stable,
            "waited_s": round(result.waited_s, 3),
            "max_replicas": snapshot.max_replicas,
            "regions": len(snapshot.regions),
            "operators": list(snapshot.operators),
            "stores": [store.to_json() for store in snapshot.stores.values()],
        }
        click.echo(json.dumps(payload, indent=2))
    else:
        _print_cluster_check_result(check_name, result)
    if not result.good:
        more = f" (and {len(verdict.findings) - 1} more)" if len(verdict.findings) > 1 else ""
        raise ClusterError(f"{check_name}: {result.why}{more}")


def _print_cluster_check_result(check_name: str, result: VerificationResult) -> None:
    snapshot, verdict = result.snapshot, result.verdict
    echo.print_result("\n".join(format_store_table(snapshot.stores.values())))
    for finding in verdict.findings:
        echo.print_result(f"  {finding.kind}: {finding.text}")
    for hint in verdict.hints:
        echo.print_result(f"  perhaps: {hint}")
    for warning in verdict.warnings:
        echo.print_result(f"  note: {warning}")
    if reads := verdict.reads:
        regions = f"{reads.read:,} of {format_count(len(snapshot.regions), 'Region')}"
        echo.print_result(f"  read: one key through its leader from {regions}, in {reads.seconds:.1f} s")
    for name, spread in verdict.spreads.items():
        low, high = (f"{value:.1f}".removesuffix(".0") for value in (spread.smallest, spread.largest))
        unit = " MiB" if name == "size" else ""
        echo.print_result(f"  {name} per store: {low} to {high}{unit}, a difference of {spread.share:.0%} of the mean")
    if result.good:
        single = len(snapshot.regions) == 1
        regions = format_count(len(snapshot.regions), "Region")
        replicas = f"{format_count(snapshot.max_replicas, 'voter')} on distinct stores"
        if not snapshot.max_replicas:
            replicas = "the replicas that the placement rules ask for"
        leader = "" if reads is None or reads.without_key else ", and a leader"
        placement = f"{'is' if single else 'are'} spread"
        if (used := sum(bool(store.regions) for store in snapshot.tikv_stores)) < len(snapshot.tikv_stores):
            placement = f"on only {used} of {len(snapshot.tikv_stores)} stores"
        sentence = {
            "replication": f"{'the' if single else 'each of'} {regions} has {replicas}{leader}",
            "balance": f"{regions} {placement}, {replicas} each, and PD has nothing more to do",
        }[check_name]
        echo.print_result(f"{check_name}: {sentence}")
