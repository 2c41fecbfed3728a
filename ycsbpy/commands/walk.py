"""Runs TiKV's tutorial "Replication and Rebalancing" step by step and verifies each step.

The steps are: start, load, verify replication, load more, verify again, scale out under load, verify data, clean up.

    from ycsbpy.commands.walk import Plan, walk

    proof = walk(Plan(records=1_000, more_records=100_000, add=2), notify=print)
    assert proof.good

Each step records its expectation, result, duration and details. The tutorial ends at the first failed step, whose
``facts["logs"]`` is a folder with the servers' logs.

The cluster is stopped at the end, unless ``keep`` is set. If this process is killed, a separate supervisor process
stops the cluster.
"""

from __future__ import annotations

import secrets
import threading
import time
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, nullcontext, suppress
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from statistics import median
from typing import TYPE_CHECKING, Any

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.commands.verify_data import FULL_TABLE_READ_PROPERTIES, check_all_records_read
from ycsbpy.config import load_config
from ycsbpy.config.user_folders import state_folder
from ycsbpy.databases.tikv.observe.pd_http import PdHttp
from ycsbpy.databases.tikv.observe.snapshot import take_snapshot
from ycsbpy.databases.tikv.observe.timeline import ClusterStateSample, PdSampler, Timeline
from ycsbpy.databases.tikv.observe.verification import REST_S, STABLE_S, verify_balance, verify_replication
from ycsbpy.databases.tikv.playground.logs import save_logs
from ycsbpy.databases.tikv.playground.playground import Playground
from ycsbpy.databases.tikv.playground.topology import Spec
from ycsbpy.errors import ClusterError, Interrupted, YcsbpyError
from ycsbpy.formats import VersionedFormat
from ycsbpy.jobs.build import build_job
from ycsbpy.jobs.during_plan import DuringPlan
from ycsbpy.jobs.event_loop import JobEventLoop, run_and_close_loop
from ycsbpy.jobs.execute import most_severe_error, run_job, run_job_async
from ycsbpy.jobs.job import Job
from ycsbpy.measure.dataclass_json import to_json_value
from ycsbpy.measure.summary import LatencyStats
from ycsbpy.ops import TOTAL
from ycsbpy.runner.plan import AUTOMATIC_READS_PER_BATCH
from ycsbpy.runner.stop import StopSignal
from ycsbpy.wording import format_command, format_count, format_rate

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from contextlib import AbstractContextManager

    from ycsbpy.config import Command
    from ycsbpy.databases.tikv.observe.health import Verdict
    from ycsbpy.databases.tikv.observe.snapshot import Snapshot
    from ycsbpy.databases.tikv.observe.waiting import VerificationResult
    from ycsbpy.measure.progress import ProgressObserver
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document

__all__ = ["Plan", "Proof", "Step", "walk"]

REPLICATION_TIMEOUT_S = 120.0
WORKLOAD_STALL_TIMEOUT_S = 60.0
MIN_SAMPLING_INTERVAL_S = 0.5
"""The minimum duration of a throughput and latency sample, in seconds. Shorter samples have too few operations to be
reliable, and are dropped."""
MAX_LOAD_BATCH_SIZE = 100
MIN_LOAD_OPERATIONS = 10_000
"""A larger load writes batches, which is several times faster. Every load still takes long enough for Regions to
split."""


@dataclass(frozen=True, slots=True)
class Plan:
    """The settings for TiKV's scale-out tutorial, which loads a small data set, then a large one, and then adds stores.

    - ``spec``: the initial cluster.
    - ``records``, ``more_records``: the sizes of the small and the large data set. Both start at the first key.
    - ``threads``, ``conncount``: the number of clients, and of connections per store. With 0, the driver chooses the
      connections.
    - ``add``: the number of stores to add.
    - ``tolerance``: the allowed difference between the stores' Region counts, as a fraction of their mean.
    - ``timeout_s``: the time limit for balancing.
    - ``before_s``: how long the workload runs before stores are added, to measure a baseline latency.
    - ``keep``: whether to leave the cluster running at the end.
    """

    spec: Spec = field(default_factory=Spec)
    records: int = 1_000
    more_records: int = 1_000_000
    threads: int = 16
    conncount: int = 0
    add: int = 2
    tolerance: float | None = None
    timeout_s: float = 600.0
    before_s: float = 5.0
    keep: bool = False

    @property
    def all_records(self) -> int:
        """The final number of records in the table: the larger of ``records`` and ``more_records``.

        The tutorial loads the table twice from the first key, so the second load overwrites the first.
        """
        return max(self.records, self.more_records)


@dataclass(slots=True)
class Step:
    """The result of one step of TiKV's scale-out tutorial, such as loading data or adding stores.

    - ``expects``, ``saw``: the expected and the observed result, in words.
    - ``good``: whether the step passed.
    - ``facts``: details for the JSON report.
    """

    name: str
    expects: str
    saw: str = ""
    good: bool = False
    seconds: float = 0.0
    ended_at_s: float = 0.0
    """When this step of the scale-out tutorial ended, in seconds since the tutorial began."""
    facts: dict[str, Any] = field(default_factory=dict)


@dataclass(slots=True)
class Proof:
    """The results of ``ycsbpy walk``, which adds stores to a local TiKV cluster under load and verifies the
    rebalancing.

    - ``plan``: the settings that were used.
    - ``steps``: the result of each step, such as loading data or adding stores.
    - ``error``: set if a step failed.
    - ``timeline``: PD's Region counts over time.
    """

    plan: Plan
    steps: list[Step] = field(default_factory=list)
    error: YcsbpyError | None = None
    timeline: Timeline = field(default_factory=Timeline)

    @property
    def good(self) -> bool:
        """Whether all steps of the scale-out tutorial succeeded."""
        return self.error is None and bool(self.steps) and all(step.good for step in self.steps)

    def to_json(self) -> dict[str, Any]:
        """Return the settings, the result of each step and the Region counts over time as a JSON-compatible dict."""
        return {
            **VersionedFormat("walk document").version_field,
            "good": self.good,
            "error": str(self.error) if self.error else None,
            "plan": {**asdict(self.plan), "spec": self.plan.spec.to_json()},
            "steps": [
                {**asdict(step), "seconds": round(step.seconds, 3), "ended_at_s": round(step.ended_at_s, 3)}
                for step in self.steps
            ],
            "timeline": self.timeline.to_json(),
        }


def walk(
    plan: Plan,
    *,
    notify: Callable[[str], None] = lambda _line: None,
    begins: Callable[[Step], None] = lambda _step: None,
    done: Callable[[Step], None] = lambda _step: None,
    loading: Callable[[], AbstractContextManager[ProgressObserver | None]] = nullcontext,
    progress: Callable[[Timeline, Verdict], None] = lambda _timeline, _verdict: None,
) -> Proof:
    """Run TiKV's "Replication and Rebalancing" tutorial on a new cluster, and verify each step.

    - ``notify``: receives messages for the user.
    - ``begins``, ``done``: called before and after each step.
    - ``loading``: returns a context manager that yields a progress observer for a data load.
    - ``progress``: receives the result of each poll while waiting for replication or balance.

    A failed step sets the result's ``error`` instead of raising. ``KeyboardInterrupt`` is raised after the cleanup.
    """
    walker = _TutorialRunner(plan, notify, begins, done, loading, progress)
    with ExitStack() as stack:
        try:
            walker.run_steps(stack)
        except YcsbpyError as error:
            walker.proof.error = error
            if error.exit_code != Interrupted.exit_code:
                walker.save_server_logs()
    return walker.proof


class _TutorialRunner:
    def __init__(
        self,
        plan: Plan,
        notify: Callable[[str], None],
        on_step_start: Callable[[Step], None],
        on_step_end: Callable[[Step], None],
        make_observer: Callable[[], AbstractContextManager[ProgressObserver | None]],
        progress: Callable[[Timeline, Verdict], None],
    ) -> None:
        self.plan = plan
        self.proof = Proof(plan)
        self._notify = _deduplicate_messages(notify)
        self._on_step_start = on_step_start
        self._on_step_end = on_step_end
        self._make_observer = make_observer
        self._progress = progress
        self._playground = Playground(plan.spec, notify=notify, kv=int(plan.spec.kv))  # also after a restart
        self._logs = state_folder() / f"walk-logs-{time.strftime('%Y%m%d')}-{secrets.token_hex(3)}"
        self._playground._failure_logs = self._logs  # noqa: SLF001  hidden from users

    def save_server_logs(self) -> None:
        """Save the PD and TiKV logs after a failure, and print where they are."""
        with suppress(ClusterError):  # a playground that did not start has saved them itself
            topology = self._playground.topology
            save_logs(Path(topology.data_dir), topology.instances, self._logs)
        if self._logs.exists():
            self.proof.steps[-1].facts["logs"] = str(self._logs)
            self._notify(f"The servers' logs are in {self._logs}")

    def run_steps(self, stack: ExitStack) -> None:
        plan = self.plan
        voters = "every Region has its replicas on different stores, and a leader"
        growth = f"{format_count(plan.add, 'store')} added under load; PD moves Regions there and finishes"
        first, second = (
            f"{format_count(records, 'record')} acknowledged" for records in (plan.records, plan.more_records)
        )
        self._run_step(
            "start", f"{format_count(plan.spec.kv, 'store')} Up", lambda step: self._start_cluster(step, stack)
        )
        self._run_step("load", first, lambda step: self._load_records(step, plan.records))
        self._run_step("replication", voters, self._verify_replication)
        self._run_step("load more", second, lambda step: self._load_records(step, plan.more_records))
        self._run_step("replication again", voters, self._verify_replication)
        self._run_step("scale out", growth, self._scale_out)
        self._run_step("data", f"all {plan.all_records:,} records exist with correct values", self._verify_data)
        self._run_step("clean up", "the cluster is stopped and removed", self._clean_up)

    def _run_step(self, name: str, expects: str, action: Callable[[Step], None]) -> None:
        step = Step(name, expects)
        self.proof.steps.append(step)
        begun = time.monotonic()
        try:
            self.proof.timeline.mark("step", f"step begins: {name}")
            self._on_step_start(step)
            action(step)
            step.good = True
        except YcsbpyError as error:
            step.saw = str(error)
            raise
        except KeyboardInterrupt:
            step.saw = "interrupted"
            raise
        finally:
            step.seconds = time.monotonic() - begun
            step.ended_at_s = self.proof.timeline.now_s()
            self._on_step_end(step)

    # ---- the steps ----

    def _start_cluster(self, step: Step, stack: ExitStack) -> None:
        self._playground.start()
        stack.callback(self._playground.keep if self.plan.keep else self._playground.stop)
        self._sampling = stack.enter_context(PdSampler(self._pd_client, self.proof.timeline))
        snapshot = take_snapshot(self._pd_client)
        topology = self._playground.topology
        step.facts = {
            "endpoints": list(self._playground.endpoints),
            "backend": topology.backend,
            "why": topology.why,
            **_cluster_snapshot_to_json(snapshot),
        }
        step.saw = f"{format_count(len(snapshot.stores), 'store')}, {_format_region_count(snapshot)}"

    def _load_records(self, step: Step, records: int) -> None:
        batch_size = max(1, min(MAX_LOAD_BATCH_SIZE, records // MIN_LOAD_OPERATIONS))
        document = self._run_job(self._make_job("load", {"recordcount": records, "batch.size": batch_size}))
        phase = document.phases[-1]
        step.facts = {
            "records": phase.records,
            "seconds": phase.seconds,
            "per_second": phase.throughput,
            "batch_size": batch_size,
        }
        batches = f" in batches of {batch_size}" if batch_size > 1 else ""
        step.saw = f"{phase.records:,} records{batches}, {format_rate(phase.throughput)} per second"
        self._add_connections(step, phase)

    def _verify_replication(self, step: Step) -> None:
        result = verify_replication(self._pd_client, timeout_s=REPLICATION_TIMEOUT_S, progress=self._show_region_status)
        self._record_check_result(step, result)
        step.saw = f"{_format_region_count(result.snapshot)}, {result.snapshot.max_replicas} voters each"

    def _scale_out(self, step: Step) -> None:
        with self._under_load() as workload:
            joined_s = self.proof.timeline.now_s()
            added = tuple(sorted(store.store_id for store in self._playground.scale_out(self.plan.add)))
            result = verify_balance(
                self._pd_client,
                new_stores=added,
                tolerance=self.plan.tolerance,
                timeout_s=self.plan.timeout_s,
                stable_s=STABLE_S,
                rest_s=REST_S,
                progress=self._show_region_status,
            )
            step.facts["added"] = list(added)
            self._record_check_result(step, result)
        during = workload.result().phases[-1]
        step.facts["during"] = metrics_during_scale_out(during, self.proof.timeline.started_at, joined_s)
        ended = during.accounting
        if ended.failed + ended.not_found or not ended.ok:
            first = f"; the first error: {during.errors[0].error}" if during.errors else ""
            raise ClusterError(
                f"of {ended.done:,} operations while stores joined, {ended.failed} failed, {ended.unknown} had an "
                f"unknown outcome, {ended.not_found} found no record{first}"
            )
        held = sum(result.snapshot.stores[store].regions for store in added)
        step.saw = f"stores {', '.join(map(str, added))} hold {held} replicas; {ended.ok:,} operations, none failed"
        if ended.unknown:  # this can happen when a leader changes and is not a failure
            step.saw += f", {ended.unknown} writes with unknown outcome"
        self._add_connections(step, during)

    def _verify_data(self, step: Step) -> None:
        sizes = {"recordcount": self.plan.all_records, "operationcount": self.plan.all_records}
        job = self._make_job("run", {**sizes, **FULL_TABLE_READ_PROPERTIES})
        document = self._run_job(replace(job, needs_existing_data=True, reads_per_batch=AUTOMATIC_READS_PER_BATCH))
        count = check_all_records_read(document, self.plan.all_records)
        step.facts = {"records": count}
        step.saw = f"{count:,} of {self.plan.all_records:,} records"
        self._add_connections(step, document.phases[-1])

    def _clean_up(self, step: Step) -> None:
        if self.plan.keep:
            step.saw = f"kept running; PD at {', '.join(self._playground.endpoints)}"
        else:
            tag = self.plan.spec.tag
            self._sampling.stop()
            self._playground.stop()
            clean = format_command("ycsbpy", "clean", tag)
            step.saw = f"stopped; its data are kept (remove them with {clean})" if tag else "stopped"

    # ---- shared parts ----

    @property
    def _pd_client(self) -> PdHttp:
        return PdHttp(self._playground.endpoints)

    def _add_connections(self, step: Step, phase: Summary) -> None:
        """Record the connections that the clients used. The step's result names them if their number has changed."""
        if connections := phase.connections_per_store:
            earlier = [one.facts["connections"] for one in self.proof.steps if "connections" in one.facts]
            step.facts["connections"] = connections
            if earlier[-1:] != [connections]:
                step.saw += f"; {format_count(connections, 'connection')} per store"

    def _show_region_status(self, _snapshot: Snapshot, verdict: Verdict) -> None:
        self._progress(self.proof.timeline, verdict)

    def _record_check_result(self, step: Step, result: VerificationResult) -> None:
        # So that the chart ends with the state that was checked.
        self.proof.timeline.add(ClusterStateSample.from_snapshot(result.snapshot))
        step.facts |= {
            **_cluster_snapshot_to_json(result.snapshot),
            **result.verdict.to_json(),
            "waited_s": round(result.waited_s, 3),
        }
        if not result.good:
            hint = f"; perhaps {result.verdict.hints[0]}" if result.verdict.hints else ""
            raise ClusterError(f"{result.why}{hint}")

    def _common_job_properties(self) -> dict[str, object]:
        plan = self.plan
        return {
            "tikv.pd": ",".join(self._playground.endpoints),
            "threadcount": plan.threads,
            "tikv.conncount": plan.conncount,
            "dataintegrity": "true",
            "giveupafter": WORKLOAD_STALL_TIMEOUT_S,
        }

    def _make_job(self, command: Command, values: dict[str, object]) -> Job:
        values = {**self._common_job_properties(), "diagnosis": "false", **values}  # no step would show it
        return Job.from_config(command, "tikv", load_config(("workloada",), arguments=values))

    def _run_job(self, job: Job) -> Document:
        with self._make_observer() as observer:
            document = run_job(job, observer=observer, notify=self._notify)
        problem = most_severe_error(document)
        if problem is not None:
            raise problem
        return document

    @contextmanager
    def _under_load(self) -> Iterator[Future[Document]]:
        """Run the workload on a thread, and measure the ``with`` block like a command of ``--during``."""
        begun, ended, stop, loop = threading.Event(), threading.Event(), StopSignal(), JobEventLoop()

        def scale_out() -> None:
            begun.set()
            ended.wait()

        values = {**self._common_job_properties(), "recordcount": self.plan.all_records, "giveupafter": 0}
        values["maxexecutiontime"] = self.plan.timeout_s + 2 * self.plan.before_s + 600
        during = DuringPlan((scale_out,), max(1.0, self.plan.before_s), waits_for_pd=False)
        job = build_job("run", "tikv", load_config(("workloada",), arguments=values), during=during)
        with ThreadPoolExecutor(1, "workload") as thread:
            workload = thread.submit(run_and_close_loop, loop, run_job_async(job, stop=stop))
            try:
                while not begun.wait(0.1):
                    if workload.done():
                        raise ClusterError(f"the workload ended early: {most_severe_error(workload.result())}")
                yield workload
                ended.set()
                workload.result()
            finally:
                ended.set()
                with suppress(RuntimeError):  # the event loop is closed, so the workload has ended
                    loop.call_soon_threadsafe(stop.request)


def _deduplicate_messages(notify: Callable[[str], None]) -> Callable[[str], None]:
    """Wrap ``notify`` so that each distinct message is shown only once. Loading a table twice would otherwise repeat
    them."""
    seen: set[str] = set()

    def once(line: str) -> None:
        if line not in seen:
            seen.add(line)
            notify(line)

    return once


def _format_region_count(snapshot: Snapshot) -> str:
    return format_count(len(snapshot.regions), "Region")


def _cluster_snapshot_to_json(snapshot: Snapshot) -> dict[str, Any]:
    stores = sorted(snapshot.stores.values(), key=lambda store: store.id)
    return {"regions": len(snapshot.regions), "stores": [store.to_json() for store in stores]}


def metrics_during_scale_out(phase: Summary, timeline_began_at: float, joined_s: float) -> dict[str, Any]:
    """Return a benchmark's operation counts and latencies while TiKV stores were being added, in total and per second.

    - ``phase``: the benchmark's result.
    - ``timeline_began_at``: the Unix time that counts as second 0.
    - ``joined_s``: the second at which the stores were added.

    Latencies are service times in microseconds. They are ``None`` for a second in which no operation succeeded.
    """
    ended = phase.accounting
    began_s = phase.started_wall_ns / NS_PER_SECOND - timeline_began_at
    seconds: list[dict[str, Any]] = [
        {
            "at_s": round(began_s + window.end_ns / NS_PER_SECOND, 3),
            "per_second": round(glance.rate, 1),
            "p50_us": glance.p50_ns / 1e3 if glance.count else None,
            "p99_us": glance.p99_ns / 1e3 if glance.count else None,
        }
        for window in phase.windows
        if window.seconds >= MIN_SAMPLING_INTERVAL_S
        for glance in [window.glance(service=True)]
    ]
    with_latency = [second for second in seconds if second["p99_us"] is not None]
    before = [second["p99_us"] for second in with_latency if second["at_s"] <= joined_s]
    after = [second["p99_us"] for second in with_latency if second["at_s"] > joined_s]
    series = phase.series.get(TOTAL)
    latency = LatencyStats.of(series.service).percentiles_ns if series is not None else {}
    return {
        "ok": ended.ok, "not_found": ended.not_found, "failed": ended.failed, "unknown": ended.unknown,
        "throughput": phase.throughput,
        "service_us": {f"p{percentile:g}": value / 1e3 for percentile, value in latency.items()},
        "p99_us_before": median(before) if before else None,
        "p99_us_after": median(after) if after else None,
        "joined_s": round(joined_s, 3),
        "seconds": seconds,
        "impacts": to_json_value(phase.impacts),
    }  # fmt: skip
