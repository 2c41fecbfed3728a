"""Plans ``ycsbpy chaos``: its playground, its workloads, its faults, and the checks afterwards."""

from __future__ import annotations

import asyncio
import secrets
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.cluster.playground import Playground
from ycsbpy.commands.chaos import REPLICATED, disturbed, planned_faults, together, with_proofs
from ycsbpy.commands.chaos_scenario import require_checks, with_scenario_checks
from ycsbpy.commands.verify_economy import count_money
from ycsbpy.commands.verify_history import check_history
from ycsbpy.config import load_config
from ycsbpy.databases.tikv.keyspace import KeyCodec
from ycsbpy.errors import ClusterError
from ycsbpy.jobs.bench import run_job, verdict
from ycsbpy.jobs.job import Job
from ycsbpy.observe.pd_http import PdHttp
from ycsbpy.observe.verification import verify_replication
from ycsbpy.ops import Phase

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ycsbpy.cluster.topology import Spec
    from ycsbpy.config import Config
    from ycsbpy.jobs.job import JobExecutor, Notify
    from ycsbpy.report.document import Document

__all__ = ["Chaos", "DisturbedRun"]

_REPLICATION_TIMEOUT_S = 120.0
_HISTORY_TABLE = {"table": "history", "recordcount": "10"}
_ECONOMY_TABLE = {"table": "economy", "recordcount": "100"}
_TRANSACTIONS = {"tikv.type": "txn", "txn.retries": "1000"}


class DisturbedRun(NamedTuple):
    """A prepared chaos run: the measured job, a function that runs it under faults, and one that adds check results."""

    job: Job
    executor: JobExecutor
    checked: Callable[[Document], Document]


class Chaos:
    """Prepares the playground, workloads and fault schedule for ``ycsbpy chaos``.

    The playground runs inside the ``with`` block of ``of_built_in`` or ``of_scenario``.
    """

    def __init__(
        self,
        spec: Spec,
        seconds: float,
        threads: int,
        seed: int | None,
        transactions: bool,
        records: int | None,
        history: Path | None,
    ) -> None:
        seed = secrets.randbits(32) if seed is None else seed
        self._spec, self._transactions, self._records, self._history = spec, transactions, records, history
        self._faults = planned_faults(seed, seconds)
        self._tolerant = {"maxexecutiontime": str(seconds), "allowerrors": "100%", "giveupafter": "0"}
        self._common = {
            "operationcount": "0",
            "threadcount": str(threads),
            "seed": str(seed),
            "diagnosis": "false",  # the causes are known, and each workload would see the others as foreign traffic
            **(_TRANSACTIONS if transactions else {}),
        }

    @contextmanager
    def of_built_in(
        self, check_logs: Callable[[Config, Sequence[str]], str], notify: Notify, show: Notify
    ) -> Iterator[DisturbedRun]:
        """Start a playground, load the built-in workloads, and yield the prepared run.

        ``check_logs`` verifies that a table contains all logged writes.
        """
        tolerant = self._tolerant
        with TemporaryDirectory(prefix="ycsbpy-") as folder, Playground(self._spec, notify=notify) as playground:
            file = self._history or Path(folder) / "history"
            logs = [str(Path(folder) / name) for name in ("load", "run")]
            properties = {"tikv.pd": ",".join(playground.endpoints), **self._common}
            strict = {"recordcount": str(self._records or 1000), "dataintegrity": "strict"}
            config = load_config(["workloada"], flags=properties | strict)
            _load(_with(config, writelog=logs[0]))
            recorded = load_config(["workloada"], flags=properties | _HISTORY_TABLE)
            others = [Job.of("run", "tikv", _with(recorded, **tolerant, history=str(file)))]
            checks: list[Callable[[], str]] = [
                partial(_check_replication, playground),
                partial(check_logs, config, logs),
                partial(check_history, file, show),
            ]
            if self._transactions:
                economy = load_config(["closedeconomy"], flags=properties | _ECONOMY_TABLE)
                _load(economy)
                others.append(Job.of("run", "tikv", _with(economy, **tolerant)))
                checks.append(lambda: asyncio.run(count_money("tikv", economy)))
            tables = [config.text("table"), *(other.config.text("table") for other in others)]
            faults = partial(disturbed, playground, self._faults, tables, KeyCodec(is_txn=self._transactions))
            job = Job.of("run", "tikv", _with(config, **tolerant, writelog=logs[1]))
            yield DisturbedRun(job, partial(together, others, faults), partial(with_proofs, checks))

    def scenario_flags(self) -> dict[str, str]:
        """Return the property overrides that a scenario needs for a chaos run."""
        given = (("recordcount", self._records), ("history", self._history))
        return self._common | {name: str(value) for name, value in given if value}

    @contextmanager
    def of_scenario(self, config: Config, notify: Notify) -> Iterator[DisturbedRun]:
        """Start a playground, load a scenario, and yield the prepared run.

        Raises ``UsageError`` if the scenario has no checks.
        """
        require_checks(_with(config, **self._tolerant))
        with Playground(self._spec, notify=notify) as playground:
            config = config.with_value("tikv.pd", ",".join(playground.endpoints), "chaos")
            job = Job.of("run", "tikv", _with(config, **self._tolerant))
            if job.workload.operation_names(Phase.LOAD):
                notify("loading the records …")
                _load(config.without("target", "slo"))
            codec, keys = KeyCodec(is_txn=config.text("tikv.type") == "txn"), sorted(job.workload.load_keys())
            disturb = partial(disturbed, playground, self._faults, [job.workload.table], codec, keys=keys)
            checked = partial(with_scenario_checks, config, partial(_check_replication, playground))
            yield DisturbedRun(job, partial(together, (), disturb), checked)


def _load(config: Config) -> None:
    if (problem := verdict(run_job(Job.of("load", "tikv", config)))) is not None:
        raise problem


def _with(config: Config, **properties: str) -> Config:
    for name, text in properties.items():
        config = config.with_value(name, text, "chaos")
    return config


def _check_replication(playground: Playground) -> str:
    result = verify_replication(PdHttp(playground.endpoints), timeout_s=_REPLICATION_TIMEOUT_S)
    if not result.good:
        raise ClusterError(f"the cluster has not recovered: {result.why}")
    return REPLICATED
