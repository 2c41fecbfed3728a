"""The command ``ycsbpy chaos``: runs workloads on a failing cluster and proves that no data was lost."""

from __future__ import annotations

import asyncio
import secrets
from dataclasses import fields, replace
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any

import click

from ycsbpy.cli import echo
from ycsbpy.cli.cmd_load_run import report
from ycsbpy.cli.cmd_verify import check_history, check_logs
from ycsbpy.cli.options import FILE, BenchArguments, playground_options, report_option
from ycsbpy.cli.time_flags import TimeRange
from ycsbpy.cluster.playground import Playground
from ycsbpy.cluster.topology import Spec
from ycsbpy.commands.chaos import REPLICATED, Fault, disturbed, planned_faults, together, with_proofs
from ycsbpy.commands.chaos_scenario import require_checks, with_own_proofs
from ycsbpy.commands.verify_economy import count_money
from ycsbpy.drivers.tikv.keyspace import KeyCodec
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.jobs.bench import perform, verdict
from ycsbpy.jobs.job import Job
from ycsbpy.jobs.job_files import playground_files
from ycsbpy.observe.pd_http import PdHttp
from ycsbpy.observe.verification import verify_replication
from ycsbpy.ops import Phase
from ycsbpy.report.distinct_files import check_files, named, report_files

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.config import Config

__all__ = ["chaos"]

POSITIVE = click.IntRange(1)
_REPLICATED_WITHIN_S = 120.0
_HISTORY_TABLE = {"table": "history", "recordcount": "10"}
_ECONOMY_TABLE = {"table": "economy", "recordcount": "100"}
_TRANSACTIONS = {"tikv.type": "txn", "txn.retries": "1000"}


@click.command()
@click.argument("scenario", type=FILE, required=False)
@click.option("-p", "--prop", "given", multiple=True, metavar="NAME=VALUE", help="Set a property of the scenario.")
@playground_options
@click.option("--seconds", type=TimeRange(5), default=60.0, show_default=True, help="Length of the run.")
@click.option("--records", type=POSITIVE, metavar="N", help="Records of the table. [default: 1000, or the scenario's]")
@click.option("--threads", type=POSITIVE, default=16, show_default=True, metavar="N", help="Clients of each workload.")
@click.option(
    "--seed", type=click.IntRange(min=0), metavar="N", help="Seed for faults and operations. [default: random]"
)
@click.option("--transactions", is_flag=True, help="Use transactions, and also transfer money.")
@click.option("--history", type=click.Path(path_type=Path), metavar="FILE", help="Keep the history of all calls.")
@click.option("--json", "json_file", type=FILE, metavar="FILE", help="Write the full report as JSON.")
@report_option
def chaos(
    seconds: float, records: int | None, threads: int, seed: int | None, transactions: bool, history: Path | None,
    json_file: str | None, html_file: str | None, scenario: str | None, given: tuple[str, ...], **flags: Any,
) -> None:  # fmt: skip
    """Run two workloads on a new playground while stores are paused and killed, connections are cut, leaders move and
    Regions split. Then check the data, the answers and the replicas.

    The first workload logs its acknowledged writes, and none of them may be lost. The second one records every call
    for ten records, and one order of the calls must explain all answers. At the end, all Regions must be replicated.

    With --transactions, each operation is a transaction, and a third workload transfers money between accounts. Their
    total must not change. A SCENARIO runs instead of these workloads, and its own checks must hold.

    \b
    ycsbpy chaos --backend minicluster                one minute on the embedded cluster
    ycsbpy chaos --transactions                       the same with transactions
    ycsbpy chaos shop.py                              your own operations and checks
    ycsbpy chaos --backend binaries --seconds 600     with the real programs

    The exit code is 3 if data were lost or answers contradict each other, and 4 if the cluster does not recover.
    """
    spec = Spec(**{field.name: flags.pop(field.name) for field in fields(Spec) if field.name in flags})
    check_files(
        [*named("the scenario", scenario), *playground_files(spec)],
        [*report_files(json_file, html_file), *named("the history", history)],
    )
    seed = secrets.randbits(32) if seed is None else seed
    common = {
        "operationcount": "0",
        "threadcount": str(threads),
        "seed": str(seed),
        "diagnosis": "false",  # the causes are known, and each workload would be other traffic to the next
        **(_TRANSACTIONS if transactions else {}),
    }
    tolerant = {"maxexecutiontime": str(seconds), "allowerrors": "100%", "giveupafter": "0"}
    outputs = BenchArguments(json_file=json_file or "", html_file=html_file or "")
    if scenario:
        common |= {name: str(value) for name, value in (("recordcount", records), ("history", history)) if value}
        arguments = replace(outputs, property_files=(scenario,), properties=given, flags=common)
        _run_scenario(spec, arguments, tolerant, planned_faults(seed, seconds))
        return
    if given:
        raise UsageError("-p: only a scenario takes properties here")
    with TemporaryDirectory(prefix="ycsbpy-") as folder, Playground(spec, notify=echo.say) as playground:
        file, logs = history or Path(folder) / "history", [str(Path(folder) / name) for name in ("load", "run")]
        properties = {"tikv.pd": ",".join(playground.endpoints), **common}
        strict = {"recordcount": str(records or 1000), "dataintegrity": "strict"}
        arguments = replace(outputs, property_files=("workloada",), flags=properties | strict)
        config = arguments.config()
        _load(_with(config, writelog=logs[0]))
        recorded = BenchArguments(property_files=("workloada",), flags=properties | _HISTORY_TABLE).config()
        others = [Job.of("run", "tikv", _with(recorded, **tolerant, history=str(file)))]
        checks: list[Callable[[], str]] = [
            partial(_check_replication, playground),
            partial(check_logs, config, BenchArguments(), logs),
            partial(check_history, file),
        ]
        if transactions:
            economy = BenchArguments(property_files=("closedeconomy",), flags=properties | _ECONOMY_TABLE).config()
            _load(economy)
            others.append(Job.of("run", "tikv", _with(economy, **tolerant)))
            checks.append(lambda: asyncio.run(count_money("tikv", economy)))
        tables = [config.text("table"), *(other.config.text("table") for other in others)]
        codec = KeyCodec(is_txn=transactions)
        faults = partial(disturbed, playground, planned_faults(seed, seconds), tables, codec)
        report(
            Job.of("run", "tikv", _with(config, **tolerant, writelog=logs[1])),
            arguments,
            how=partial(together, others, faults),
            checked=partial(with_proofs, checks),
        )


def _run_scenario(spec: Spec, arguments: BenchArguments, tolerant: dict[str, str], faults: list[Fault]) -> None:
    config = arguments.config()
    require_checks(_with(config, **tolerant))
    with Playground(spec, notify=echo.say) as playground:
        config = config.with_value("tikv.pd", ",".join(playground.endpoints), "chaos")
        job = Job.of("run", "tikv", _with(config, **tolerant))
        if job.workload.operation_names(Phase.LOAD):
            echo.say("loading the records …")
            _load(config.without("target", "slo"))
        codec, keys = KeyCodec(is_txn=config.text("tikv.type") == "txn"), sorted(job.workload.load_keys())
        disturb = partial(disturbed, playground, faults, [job.workload.table], codec, keys=keys)
        checked = partial(with_own_proofs, config, partial(_check_replication, playground))
        report(job, arguments, how=partial(together, (), disturb), checked=checked)


def _load(config: Config) -> None:
    if (problem := verdict(perform(Job.of("load", "tikv", config)))) is not None:
        raise problem


def _with(config: Config, **properties: str) -> Config:
    for name, text in properties.items():
        config = config.with_value(name, text, "chaos")
    return config


def _check_replication(playground: Playground) -> str:
    result = verify_replication(PdHttp(playground.endpoints), timeout_s=_REPLICATED_WITHIN_S)
    if not result.good:
        raise ClusterError(f"the cluster has not recovered: {result.why}")
    return REPLICATED
