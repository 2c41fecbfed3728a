"""The command ``ycsbpy chaos``: runs workloads on a failing cluster and proves that no data was lost."""

from dataclasses import fields
from pathlib import Path
from typing import Any

import click

from ycsbpy.cli.flags.cluster import playground_options
from ycsbpy.cli.flags.duration_type import DurationRange
from ycsbpy.cli.flags.options import FILE_NAME_TYPE, BenchArguments, add_html_report_option, output_file_option
from ycsbpy.cli.job_runner import run_and_report
from ycsbpy.cli.subcommands.verify import verify_and_print_data
from ycsbpy.cli.terminal import echo
from ycsbpy.commands.chaos_plan import ChaosPlan
from ycsbpy.databases.tikv.playground.playground import playground_files
from ycsbpy.databases.tikv.playground.topology import Spec
from ycsbpy.errors import UsageError
from ycsbpy.report.storage.overwrite_checks import (
    attach_description_to_paths,
    check_outputs_safe_to_write,
    list_report_files,
)

POSITIVE_INT = click.IntRange(1)


@click.command()
@click.argument("scenario", type=FILE_NAME_TYPE, required=False)
@click.option("-p", "--prop", "given", multiple=True, metavar="NAME=VALUE", help="Set a property of the scenario.")
@playground_options
@click.option("--seconds", type=DurationRange(5), default=60.0, show_default=True, help="Duration of the run.")
@click.option(
    "--records", type=POSITIVE_INT, metavar="N", help="Records of the table. [default: 1000, or the scenario's]"
)
@click.option(
    "--threads", type=POSITIVE_INT, default=16, show_default=True, metavar="N", help="Clients of each workload."
)
@click.option(
    "--seed", type=click.IntRange(min=0), metavar="N", help="Seed for faults and operations. [default: random]"
)
@click.option("--transactions", is_flag=True, help="Use transactions, and also transfer money.")
@click.option("--history", type=click.Path(path_type=Path), metavar="FILE", help="Keep the history of all calls.")
@output_file_option("JSON", "--json", "json_file", text="Write the full report as JSON.")
@add_html_report_option
def chaos(
    seconds: float, records: int | None, threads: int, seed: int | None, transactions: bool, history: Path | None,
    json_file: str | None, html_file: str | None, scenario: str | None, given: tuple[str, ...], **flags: Any,
) -> None:  # fmt: skip
    """Run two workloads on a new playground while stores are paused and killed, connections are cut, leaders move and
    Regions split. Then check the data, the responses and the replicas.

    The first workload logs its acknowledged writes, and none of them may be lost. The second one records every call
    for ten records, and one order of the calls must explain all responses. At the end, all Regions must be replicated.

    With --transactions, each operation is a transaction, and a third workload transfers money between accounts. Their
    total must not change. A SCENARIO runs instead of these workloads, and its own checks must hold.

    \b
    ycsbpy chaos --backend minicluster    one minute on the embedded cluster
    ycsbpy chaos --transactions           the same with transactions
    ycsbpy chaos shop.py                  your own operations and checks
    ycsbpy chaos --backend binaries       with the real programs

    The exit code is 3 if data were lost or responses contradict each other, and 4 if the cluster does not recover.
    """
    spec = Spec(**{field.name: flags.pop(field.name) for field in fields(Spec) if field.name in flags})
    check_outputs_safe_to_write(
        [*attach_description_to_paths("the scenario", scenario), *playground_files(spec)],
        [*list_report_files(json_file, html_file), *attach_description_to_paths("the history", history)],
    )
    plan = ChaosPlan(spec, seconds, threads, seed, transactions, records, history)
    outputs = BenchArguments(json_file=json_file or "", html_file=html_file or "")
    if scenario:
        config = BenchArguments(
            property_files=(scenario,), properties=given, flags=plan.scenario_property_overrides()
        ).config()
        prepared = plan.set_up_scripted_chaos_test(config, echo.notify)
    elif given:
        raise UsageError("-p: only a scenario takes properties here")
    else:
        prepared = plan.set_up_builtin_chaos_test(
            lambda config, logs: verify_and_print_data(config, BenchArguments(), logs), echo.notify, echo.print_result
        )
    with prepared as run:
        run_and_report(run.job, outputs, executor=run.executor, add_checks=run.consistency_checker)
