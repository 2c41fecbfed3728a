"""The command ``ycsbpy chaos``: runs workloads on a failing cluster and proves that no data was lost."""

from __future__ import annotations

import asyncio
import secrets
from dataclasses import fields
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any

import click

from ycsbpy.cli.cmd_load_run import report
from ycsbpy.cli.cmd_verify import check_history, check_logs
from ycsbpy.cli.options import FILE, BenchArguments, playground_options, report_option
from ycsbpy.cli.time_flags import TimeRange
from ycsbpy.cluster.playground import Playground
from ycsbpy.cluster.topology import Spec
from ycsbpy.commands.bench import perform, verdict
from ycsbpy.commands.chaos import REPLICATED, disturbed, planned_faults, together, with_proofs
from ycsbpy.commands.job import Job
from ycsbpy.commands.verify_economy import count_money
from ycsbpy.drivers.tikv.keyspace import KeyCodec
from ycsbpy.errors import ClusterError
from ycsbpy.observe.pd_http import PdHttp
from ycsbpy.observe.verification import verify_replication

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
@playground_options
@click.option("--seconds", type=TimeRange(5), default=60.0, show_default=True, help="Length of the run.")
@click.option("--records", type=POSITIVE, default=1000, show_default=True, metavar="N", help="Records of the table.")
@click.option("--threads", type=POSITIVE, default=16, show_default=True, metavar="N", help="Clients of each workload.")
@click.option(
    "--seed", type=click.IntRange(min=0), metavar="N", help="Seed for faults and operations. [default: random]"
)
@click.option("--transactions", is_flag=True, help="Use transactions, and also transfer money.")
@click.option("--history", type=click.Path(path_type=Path), metavar="FILE", help="Keep the history of all calls.")
@click.option("--json", "json_file", type=FILE, metavar="FILE", help="Write the full report as JSON.")
@report_option
def chaos(
    seconds: float, records: int, threads: int, seed: int | None, transactions: bool, history: Path | None,
    json_file: str | None, html_file: str | None, **flags: Any,
) -> None:  # fmt: skip
    """Run two workloads on a new playground while stores are paused and killed, connections are cut, leaders move and
    Regions split. Then check the data, the answers and the replicas.

    The first workload logs its acknowledged writes, and none of them may be lost. The second one records every call
    for ten records, and one order of the calls must explain all answers. At the end, all Regions must be replicated.

    With --transactions, each operation is a transaction, and a third workload transfers money between accounts. Their
    total must not change.

    \b
    ycsbpy chaos --backend minicluster                one minute on the embedded cluster
    ycsbpy chaos --transactions                       the same with transactions
    ycsbpy chaos --backend binaries --seconds 600     with the real programs

    The exit code is 3 if data were lost or answers contradict each other, and 4 if the cluster does not recover.
    """
    spec = Spec(**{field.name: flags.pop(field.name) for field in fields(Spec) if field.name in flags})
    seed = secrets.randbits(32) if seed is None else seed
    with TemporaryDirectory(prefix="ycsbpy-") as folder, Playground(spec, notify=_notify) as playground:
        file, logs = history or Path(folder) / "history", [str(Path(folder) / name) for name in ("load", "run")]
        properties = {
            "tikv.pd": ",".join(playground.endpoints),
            "operationcount": "0",
            "threadcount": str(threads),
            "seed": str(seed),
            "diagnosis": "false",  # the causes are known, and each workload would be other traffic to the next
            **(_TRANSACTIONS if transactions else {}),
        }
        arguments = BenchArguments(
            property_files=("workloada",),
            flags=properties | {"recordcount": str(records), "dataintegrity": "strict"},
            json_file=json_file or "",
            html_file=html_file or "",
        )
        config = arguments.config()
        _load(_with(config, writelog=logs[0]))
        tolerant = {"maxexecutiontime": str(seconds), "allowerrors": "100%", "giveupafter": "0"}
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


def _notify(line: str) -> None:
    click.echo(line, err=True)
