"""Injects faults into a cluster while workloads run, and adds the faults and check results to the report.

The faults are generated from a seed: pause a store, kill and restart it, cut its connections, move all leaders, or
split a Region. They never overlap, so a majority of the replicas is always available.
"""

import asyncio
import os
import random
import signal
import threading
import time
from contextlib import contextmanager
from dataclasses import replace
from itertools import cycle
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.conclusion.report import conclude, with_later_warnings
from ycsbpy.databases.tikv.observe.pd_http import PdHttp
from ycsbpy.databases.tikv.observe.snapshot import take_snapshot
from ycsbpy.errors import ClusterError, RunError, UsageError, YcsbpyError
from ycsbpy.jobs.execute import run_job_async
from ycsbpy.measure.events import ClusterEvent
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.measure.recovery import REPLICAS_RESTORED_TEXT
from ycsbpy.processes.connections import cut_connections
from ycsbpy.report.document import job_facts_of
from ycsbpy.runner.stop import INTERRUPT
from ycsbpy.wording import WarningLine, format_count

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence
    from contextlib import AbstractContextManager

    from ycsbpy.databases.tikv.client.keyspace import KeyCodec
    from ycsbpy.databases.tikv.observe.snapshot import RegionFacts
    from ycsbpy.databases.tikv.playground.playground import Playground
    from ycsbpy.databases.tikv.playground.topology import Instance
    from ycsbpy.jobs.job import Job, Notify
    from ycsbpy.report.document import Document

"""The message that a successful replication check returns."""

_FAULT_KINDS = ("pause", "kill", "cut connections", "move leaders", "split")
_FIRST_FAULT_AT_S = 2.0
_MAX_STORE_DOWNTIME_S = 5.0
_MIN_FAULT_GAP_S = 2.0
"""The minimum gap between faults, in seconds, so that the cluster can recover."""


class Fault(NamedTuple):
    """A fault to inject into the cluster during a chaos test.

    - ``at_s``: when to inject the fault, in seconds from the start.
    - ``kind``: "pause", "kill", "cut connections", "move leaders" or "split".
    - ``downtime_s``: how long a paused or killed store stays down.
    - ``victim_selection_seed``: a random number that picks the fault's target, such as the store to kill.
    """

    at_s: float
    kind: str
    downtime_s: float
    victim_selection_seed: int


def generate_fault_schedule(seed: int, seconds: float) -> list[Fault]:
    """Generate the fault schedule for a run of this duration. Every kind of fault occurs before any kind repeats."""
    rng = random.Random(seed)  # noqa: S311  not for secrets
    faults: list[Fault] = []
    at_s, kinds = _FIRST_FAULT_AT_S, list[str]()
    while at_s < seconds - _MIN_FAULT_GAP_S:
        kinds = kinds or rng.sample(_FAULT_KINDS, len(_FAULT_KINDS))
        kind = kinds.pop()
        downtime_s = rng.uniform(1, _MAX_STORE_DOWNTIME_S) if kind in ("pause", "kill") else 0.0
        faults.append(Fault(at_s, kind, downtime_s, rng.randrange(2**32)))
        at_s += downtime_s + _MIN_FAULT_GAP_S + rng.uniform(0, _MIN_FAULT_GAP_S)
    return faults


@contextmanager
def inject_faults(
    playground: Playground,
    faults: list[Fault],
    tables: Sequence[str],
    codec: KeyCodec,
    notify: Notify,
    keys: Sequence[bytes] = (),
) -> Iterator[FaultInjector]:
    """Inject the faults from a background thread during the ``with`` block. No store is left paused afterwards.

    - ``tables``: the tables whose Regions the faults affect.
    - ``codec``: converts the tables' keys to the form that PD uses.
    - ``keys``: the keys of the first table at which a fault may split a Region; by default ``user10`` to ``user99``.
    """
    injector = FaultInjector(playground, tables, codec, notify, keys)
    thread = threading.Thread(target=injector.run, args=(faults,), name="ycsbpy-chaos")
    thread.start()
    try:
        yield injector
    finally:
        injector.stop_event.set()
        thread.join()


async def run_jobs_under_faults(
    other_jobs: Sequence[Job],
    inject: Callable[[Notify], AbstractContextManager[FaultInjector]],
    job: Job,
    **job_options: Any,
) -> Document:
    """Run ``job`` and ``other_jobs`` concurrently while injecting faults.

    Return the report of ``job``, with the injected faults added to its events. It fails if there were none.
    """
    with inject(job_options["notify"]) as injector:
        document, *_ = await asyncio.gather(
            run_job_async(job, **job_options), *(run_job_async(other, stop=job_options["stop"]) for other in other_jobs)
        )
    events = sorted((*document.events, *injector.faults), key=lambda event: event.wall_ns)
    document = with_later_warnings(document, *injector.failures)
    observed = job_facts_of(document).observed
    if not injector.faults and not job_options["stop"].reason:
        text = "no fault was injected, so the checks prove nothing; raise --seconds, or choose another --seed"
        observed = (*observed, make_problem(ProblemKind.NOT_PROVEN, text))
    return conclude(replace(document, events=tuple(events)), observed=observed)  # names each outage's fault


def run_consistency_checks(checks: Iterable[Callable[[], str]], document: Document) -> Document:
    """Run the consistency checks after a chaos run, and add their results to its report.

    The first check must be the wait for complete replicas. An interrupted run is not checked.
    """
    if not document.phases or document.phases[-1].stopped_by == INTERRUPT:
        return document
    faults = format_count(sum(event.kind == "fault" for event in document.events), "fault")
    proofs, problems, replicated_wall_ns = [], [], 0
    for number, check in enumerate(checks):
        try:
            proof = check()
        except YcsbpyError as error:
            # The run itself wrote the checked files, so an unusable file is not a usage error.
            code = RunError.exit_code if isinstance(error, UsageError) else error.exit_code
            problems.append(make_problem(ProblemKind.NOT_PROVEN, str(error), code))
        else:
            proofs.append(f"after {faults}, {proof}")
            if number == 0:
                replicated_wall_ns = time.time_ns()
    observed = (*job_facts_of(document).observed, *problems)
    recovery = document.phases[-1].recovery
    if replicated_wall_ns and recovery is not None and recovery.replicas_missing:
        restored = ClusterEvent(replicated_wall_ns, "replicas", REPLICAS_RESTORED_TEXT, is_recovery=True)
        document = replace(document, events=(*document.events, restored))
    return conclude(document, observed=observed, passed_checks=tuple(proofs), leaves_writes_unchecked=False)


class FaultInjector:
    """Injects faults into a local TiKV cluster until ``stop_event`` is set.

    It targets the stores that hold Region leaders of the benchmark's tables. ``faults`` lists the injected faults, and
    ``failures`` has a message for each one that failed.
    """

    def __init__(
        self, playground: Playground, tables: Sequence[str], codec: KeyCodec, notify: Notify, keys: Sequence[bytes] = ()
    ) -> None:
        self._split_keys = keys or [b"user%d" % number for number in range(10, 100)]
        self.stop_event = threading.Event()
        self.faults: list[ClusterEvent] = []
        self.failures: list[str] = []
        self._playground = playground
        self._tables = tables
        self._table_cycle = cycle(tables)
        self._codec = codec
        self._notify = notify
        self._pd = PdHttp(playground.endpoints)

    def run(self, faults: list[Fault]) -> None:
        """Inject the faults in order, skipping those that are impossible.

        A fault that has begun stays in the report even if a later step fails, such as restarting a killed store.
        """
        methods = {
            "pause": self._pause_store,
            "kill": self._kill_store,
            "cut connections": self._cut_connections,
            "move leaders": self._move_leaders,
            "split": self._split_region,
        }
        elapsed_s = 0.0
        for fault in faults:
            if self.stop_event.wait(max(0.0, fault.at_s - elapsed_s)):
                return
            elapsed_s, before = fault.at_s + fault.downtime_s, len(self.faults)
            try:
                methods[fault.kind](fault)
            except (UsageError, ProcessLookupError) as error:  # nothing was done
                del self.faults[before:]
                self._record_failed_injection(f"could not {fault.kind}: {error}")
            except ClusterError as error:
                self._record_failed_injection(f"{fault.kind}: {error}")

    def _record_failed_injection(self, text: str) -> None:
        self.failures.append(f"chaos: {text}")
        self._notify(WarningLine(f"{self.failures[-1]}"))

    def _record_fault(self, text: str, store_id: int = 0) -> None:
        self.faults.append(ClusterEvent(time.time_ns(), "fault", f"chaos: {text}", store_id))
        self._notify(self.faults[-1].text)

    def _choose_store(self, fault: Fault) -> Instance:
        """Choose a store that leads one of a table's Regions, so that the fault affects clients.

        Successive calls rotate through the tables.
        """
        stores = {store.store_id: store for store in self._playground.display().topology.instances if store.store_id}
        leaders = [region.leader for region in self._fetch_regions(next(self._table_cycle)) if region.leader in stores]
        candidates = leaders or list(stores)
        return stores[candidates[fault.victim_selection_seed % len(candidates)]]

    def _pause_store(self, fault: Fault) -> None:
        store = self._choose_store(fault)
        self._record_fault(f"pause store {store.store_id} for {fault.downtime_s:.1f} s", store.store_id)
        os.kill(store.pid, signal.SIGSTOP)
        try:
            self.stop_event.wait(fault.downtime_s)
        finally:
            os.kill(store.pid, signal.SIGCONT)

    def _kill_store(self, fault: Fault) -> None:
        if self._playground.display().topology.backend == "tiup":
            raise UsageError("TiUP cannot restart a store")
        store = self._choose_store(fault)
        self._record_fault(
            f"kill store {store.store_id}, and start it again after {fault.downtime_s:.1f} s", store.store_id
        )
        self._playground.restart_store(store.store_id, down_s=fault.downtime_s)

    def _cut_connections(self, fault: Fault) -> None:
        store = self._choose_store(fault)
        if not (cut := cut_connections(store.pid)):
            raise ClusterError(f"store {store.store_id} has no connection")
        self._record_fault(f"cut {format_count(cut, 'connection')} of store {store.store_id}", store.store_id)

    def _move_leaders(self, fault: Fault) -> None:
        moved, refused = 0, list[ClusterError]()
        for region in self._fetch_regions(*self._tables):
            others = [peer.store_id for peer in region.peers if peer.store_id != region.leader]
            if not others:
                continue
            try:
                self._pd.start_operator(
                    "transfer-leader", region.id, to_store_id=others[fault.victim_selection_seed % len(others)]
                )
                moved += 1
            except ClusterError as error:
                refused.append(error)
        if moved:
            self._record_fault(f"move the leaders of {format_count(moved, 'Region')}")
        if refused:
            raise ClusterError(f"not possible for {format_count(len(refused), 'Region')}: {refused[0]}")

    def _split_region(self, fault: Fault) -> None:
        table = self._tables[0]
        whole = f"{table}:".encode() + self._split_keys[fault.victim_selection_seed % len(self._split_keys)]
        name, key = repr(whole)[2:-1], self._codec.to_pd_key(whole)
        for region in self._fetch_regions(table):
            if region.start <= key and (key < region.end or not region.end):
                self._pd.start_operator("split-region", region.id, policy="usekey", keys=[key.hex()])
                self._record_fault(f"split Region {region.id} at {name}")
                return
        raise ClusterError(f"PD lists no Region with {name}")

    def _fetch_regions(self, *tables: str) -> list[RegionFacts]:
        """Fetch the Regions that overlap the given tables."""
        ranges = [tuple(self._codec.to_pd_key(f"{table}{end}".encode()) for end in ":;") for table in tables]
        return [
            region
            for region in take_snapshot(self._pd).regions
            if any(region.start < end and (region.end > first or not region.end) for first, end in ranges)
        ]
