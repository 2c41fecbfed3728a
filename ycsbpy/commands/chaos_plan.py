"""Plans ``ycsbpy chaos``: its playground, its workloads, its faults, and the checks afterwards.

A user's scenario is validated first, and its own data checks run after the test.
"""

from __future__ import annotations

import asyncio
import secrets
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.commands.verify_data import verify_workload_invariants
from ycsbpy.commands.verify_economy import verify_total_balance
from ycsbpy.commands.verify_history import check_linearizability
from ycsbpy.config import Rank, load_config
from ycsbpy.databases.tikv.chaos import (
    generate_fault_schedule,
    inject_faults,
    run_consistency_checks,
    run_jobs_under_faults,
)
from ycsbpy.databases.tikv.client.keyspace import KeyCodec
from ycsbpy.databases.tikv.observe.pd_http import PdHttp
from ycsbpy.databases.tikv.observe.verification import verify_replication
from ycsbpy.databases.tikv.playground.playground import Playground
from ycsbpy.errors import ClusterError, RunError, UsageError
from ycsbpy.jobs.execute import most_severe_error, run_job
from ycsbpy.jobs.job import Job
from ycsbpy.ops import Phase, is_error_from_python_exception
from ycsbpy.scenario.workers_property import AUTO_WORKERS_KEYWORD, WORKERS_PROPERTY, workers_setting

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ycsbpy.config import Config
    from ycsbpy.databases.tikv.playground.topology import Spec
    from ycsbpy.jobs.job import JobExecutor, Notify
    from ycsbpy.report.document import Document

_REPLICATION_TIMEOUT_S = 120.0
_LINEARIZABILITY_TEST_PROPERTIES = {"table": "history", "recordcount": "10"}
_BANK_TRANSFER_TEST_PROPERTIES = {"table": "economy", "recordcount": "100"}
_TRANSACTION_PROPERTIES = {"tikv.type": "txn", "txn.retries": "1000"}


class PreparedChaosTest(NamedTuple):
    """A prepared chaos test. ``executor`` runs ``job`` under faults, and ``consistency_checker`` then verifies the
    data."""

    job: Job
    executor: JobExecutor
    consistency_checker: Callable[[Document], Document]


class ChaosPlan:
    """Prepares a fault injection test: a local TiKV cluster, the workloads and the fault schedule.

    The cluster runs inside the ``with`` block of ``set_up_builtin_chaos_test`` or ``set_up_scripted_chaos_test``.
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
        self._faults = generate_fault_schedule(seed, seconds)
        self._error_tolerant_properties = {
            "maxexecutiontime": str(seconds),
            "allowerrors": "100%",
            "giveupafter": "0",
            "force": "true",  # on a busy machine, the first fault can come before a workload has started
        }
        self._common_properties = {
            "operationcount": "0",
            "threadcount": str(threads),
            "seed": str(seed),
            "diagnosis": "false",  # the causes are known, and each workload would see the others as foreign traffic
            **(_TRANSACTION_PROPERTIES if transactions else {}),
        }

    @contextmanager
    def set_up_builtin_chaos_test(
        self, check_logs: Callable[[Config, Sequence[str]], str], notify: Notify, show: Notify
    ) -> Iterator[PreparedChaosTest]:
        """Start a local cluster, load the built-in workloads' data, and yield the chaos test, ready to run.

        The test logs its acknowledged writes to files. After the run, it calls ``check_logs(config, log_files)`` to
        verify that none of those writes was lost.
        """
        tolerant = self._error_tolerant_properties
        with TemporaryDirectory(prefix="ycsbpy-") as folder, Playground(self._spec, notify=notify) as playground:
            file = self._history or Path(folder) / "history"
            logs = [str(Path(folder) / name) for name in ("load", "run")]
            properties = {"tikv.pd": ",".join(playground.endpoints), **self._common_properties}
            strict = {"recordcount": str(self._records or 1000), "dataintegrity": "strict"}
            config = load_config(["workloada"], flags=properties | strict)
            _load_table(_with_properties(config, writelog=logs[0]))
            recorded = load_config(["workloada"], flags=properties | _LINEARIZABILITY_TEST_PROPERTIES)
            others = [Job.from_config("run", "tikv", _with_properties(recorded, **tolerant, history=str(file)))]
            checks: list[Callable[[], str]] = [
                partial(_await_and_describe_replication, playground),
                partial(check_logs, config, logs),
                partial(check_linearizability, file, show),
            ]
            if self._transactions:
                economy = load_config(["closedeconomy"], flags=properties | _BANK_TRANSFER_TEST_PROPERTIES)
                _load_table(economy)
                others.append(Job.from_config("run", "tikv", _with_properties(economy, **tolerant)))
                checks.append(lambda: asyncio.run(verify_total_balance("tikv", economy)))
            tables = [config.text("table"), *(other.config.text("table") for other in others)]
            faults = partial(inject_faults, playground, self._faults, tables, KeyCodec(is_txn=self._transactions))
            job = Job.from_config("run", "tikv", _with_properties(config, **tolerant, writelog=logs[1]))
            yield PreparedChaosTest(
                job, partial(run_jobs_under_faults, others, faults), partial(run_consistency_checks, checks)
            )

    def scenario_property_overrides(self) -> dict[str, str]:
        """Return the chaos test's settings, such as the thread count and seed, as properties for a user's scenario
        script."""
        given = (("recordcount", self._records), ("history", self._history))
        return self._common_properties | {name: str(value) for name, value in given if value}

    @contextmanager
    def set_up_scripted_chaos_test(self, config: Config, notify: Notify) -> Iterator[PreparedChaosTest]:
        """Start a local cluster, load a scenario's data, and yield the chaos test, ready to run.

        Raises ``UsageError`` if the scenario defines no function that checks its data.
        """
        _validate_chaos_scenario(_with_properties(config, **self._error_tolerant_properties))
        with Playground(self._spec, notify=notify) as playground:
            config = config.with_value("tikv.pd", ",".join(playground.endpoints), "chaos")
            job = Job.from_config("run", "tikv", _with_properties(config, **self._error_tolerant_properties))
            if job.workload.operation_names(Phase.LOAD):
                notify("loading the records …")
                _load_table(config.without("target", "slo"))
            codec, keys = KeyCodec(is_txn=config.text("tikv.type") == "txn"), sorted(job.workload.load_keys())
            inject = partial(inject_faults, playground, self._faults, [job.workload.table], codec, keys=keys)
            checked = partial(_run_checks_after_recovery, config, partial(_await_and_describe_replication, playground))
            yield PreparedChaosTest(job, partial(run_jobs_under_faults, (), inject), checked)


def _load_table(config: Config) -> None:
    if (problem := most_severe_error(run_job(Job.from_config("load", "tikv", config)))) is not None:
        raise problem


def _with_properties(config: Config, **properties: str) -> Config:
    for name, text in properties.items():
        config = config.with_value(name, text, "chaos")
    return config


def _await_and_describe_replication(playground: Playground) -> str:
    result = verify_replication(PdHttp(playground.endpoints), timeout_s=_REPLICATION_TIMEOUT_S)
    if not result.good:
        raise ClusterError(f"the cluster has not recovered: {result.why}")
    return "every Region has its replicas and a leader"


def _validate_chaos_scenario(config: Config) -> None:
    """Raise ``UsageError`` if the workload cannot run under ``ycsbpy chaos``, or defines no data check."""
    if (
        workers_setting(config) not in (None, "1", AUTO_WORKERS_KEYWORD)
        and config.rank(WORKERS_PROPERTY) >= Rank.OPTION
    ):
        raise config.error(WORKERS_PROPERTY, "chaos runs in one process; leave it out")
    if not Job.from_config("run", "tikv", config).workload.checks_table:
        raise UsageError("this workload has no check of its data; name a scenario that has a function with @NAME.check")


def _run_checks_after_recovery(config: Config, wait_for_recovery: Callable[[], str], document: Document) -> Document:
    """Wait for the cluster to recover, run the scenario's checks, and add their results to the report."""
    return run_consistency_checks([wait_for_recovery, partial(_run_scenario_checks, config, document)], document)


def _run_scenario_checks(config: Config, document: Document) -> str:
    """Run the scenario's data checks after a chaos test, and return their summary.

    Even if the checks pass, ``RunError`` is raised in two cases:

    - The scenario's own code raised an exception during the test. Injected faults should not cause that.
    - One type of operation never succeeded, so the checks may have passed only because the data did not change.
    """
    proof, run = verify_workload_invariants("tikv", config), document.phases[-1]
    for error in run.errors:
        if is_error_from_python_exception(error.error):
            raise RunError(f"the checks hold, but {error.kind} has raised exceptions")
    for name, ended in run.by_kind.items():
        if not ended.ok:
            raise RunError(f"the checks hold, but {name} has never succeeded")
    return proof
