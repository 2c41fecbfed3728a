"""Runs workloads while stores fail and Regions change, and adds the faults and the results of the checks to their
report.

The faults are drawn from a seed: a store is paused, or killed and started again, or loses its connections, all leaders
move, or a Region splits. They occur one after another, so a majority of the replicas is always available.
"""

from __future__ import annotations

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

from ycsbpy.errors import ClusterError, RunError, UsageError, YcsbpyError
from ycsbpy.jobs.bench import perform_async
from ycsbpy.measure.events import ClusterEvent
from ycsbpy.measure.problems import Kind, make_problem
from ycsbpy.measure.recovery import COMPLETE
from ycsbpy.observe.pd_http import PdHttp
from ycsbpy.observe.snapshot import take_snapshot
from ycsbpy.processes.connections import cut_connections
from ycsbpy.runner.stop import INTERRUPT
from ycsbpy.wording import counted

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence
    from contextlib import AbstractContextManager

    from ycsbpy.cluster.playground import Playground
    from ycsbpy.cluster.topology import Instance
    from ycsbpy.databases.tikv.keyspace import KeyCodec
    from ycsbpy.jobs.job import Job, Say
    from ycsbpy.observe.snapshot import RegionFacts
    from ycsbpy.report.document import Document

__all__ = ["REPLICATED", "Fault", "disturbed", "planned_faults", "together", "with_proofs"]

REPLICATED = "every Region has its replicas and a leader"
"""What the check of the replicas proves."""

_KINDS = ("pause", "kill", "cut connections", "move leaders", "split")
_FIRST_S = 2.0
_LONGEST_S = 5.0
_PAUSE_S = 2.0
"""The pause after each fault is at least this long, so that the cluster can recover."""


class Fault(NamedTuple):
    """One disturbance: when it begins, what it is, how long the store is away, and a number that selects the store, the
    leaders or the key."""

    at_s: float
    kind: str
    seconds: float
    choice: int


def planned_faults(seed: int, seconds: float) -> list[Fault]:
    """Draw the faults for a run of this length. Each kind occurs once before one occurs again."""
    draw = random.Random(seed)  # noqa: S311  not for secrets
    faults: list[Fault] = []
    at_s, kinds = _FIRST_S, list[str]()
    while at_s < seconds - _PAUSE_S:
        kinds = kinds or draw.sample(_KINDS, len(_KINDS))
        kind = kinds.pop()
        away_s = draw.uniform(1, _LONGEST_S) if kind in ("pause", "kill") else 0.0
        faults.append(Fault(at_s, kind, away_s, draw.randrange(2**32)))
        at_s += away_s + _PAUSE_S + draw.uniform(0, _PAUSE_S)
    return faults


@contextmanager
def disturbed(
    playground: Playground,
    faults: list[Fault],
    tables: Sequence[str],
    codec: KeyCodec,
    say: Say,
    keys: Sequence[bytes] = (),
) -> Iterator[Injector]:
    """Cause the faults while the block runs. Paused stores always continue at the end. ``codec`` is that of the tables'
    keys. ``keys`` are where the first table may be split, if not at those of the core workload."""
    injector = Injector(playground, tables, codec, say, keys)
    thread = threading.Thread(target=injector.run, args=(faults,), name="ycsbpy-chaos")
    thread.start()
    try:
        yield injector
    finally:
        injector.over.set()
        thread.join()


async def together(
    others: Sequence[Job], disturb: Callable[[Say], AbstractContextManager[Injector]], job: Job, **watchers: Any
) -> Document:
    """Do several jobs at the same time, during the faults. Return the document of ``job`` with the faults."""
    with disturb(watchers["say"]) as injector:
        document, *_ = await asyncio.gather(
            perform_async(job, **watchers), *(perform_async(other, stop=watchers["stop"]) for other in others)
        )
    events = sorted((*document.events, *injector.faults), key=lambda event: event.wall_ns)
    return replace(document, events=tuple(events), warnings=(*document.warnings, *dict.fromkeys(injector.failures)))


def with_proofs(checks: Iterable[Callable[[], str]], document: Document) -> Document:
    """Add the results of the checks to the document of a run. An interrupted run is not checked."""
    if not document.phases or document.phases[-1].stopped_by == INTERRUPT:
        return document
    faults = counted(sum(event.kind == "fault" for event in document.events), "fault")
    proofs, problems = [], []
    for check in checks:
        try:
            proof = check()
        except YcsbpyError as error:
            # The files to check come from the run itself, so if one cannot be used, the user's input was not wrong.
            code = RunError.exit_code if isinstance(error, UsageError) else error.exit_code
            problems.append(make_problem(Kind.NOT_PROVEN, str(error), code))
        else:
            proofs.append(f"after {faults}, {proof}")
            document = _replicated(document) if proof == REPLICATED else document
    return replace(document, proofs=tuple(proofs), problems=(*document.problems, *problems))


def _replicated(document: Document) -> Document:
    """Record that the replicas are complete now, if some were still missing when the workload ended."""
    *earlier, phase = document.phases
    if phase.recovery is None or not phase.recovery.replicas_missing:
        return document
    event = ClusterEvent(time.time_ns(), "replicas", COMPLETE)
    after_ns = event.wall_ns - phase.started_wall_ns - phase.recovery.first_error_ns
    phase = replace(phase, recovery=replace(phase.recovery, replicas_missing=False, replicas_ns=after_ns))
    return replace(document, phases=(*earlier, phase), events=(*document.events, event))


class Injector:
    """Causes faults in a playground, at the stores that lead Regions of the tables, until ``over`` is set. ``faults``
    are those that occurred, and ``failures`` tells which were not possible."""

    def __init__(
        self, playground: Playground, tables: Sequence[str], codec: KeyCodec, say: Say, keys: Sequence[bytes] = ()
    ) -> None:
        self._keys = keys or [b"user%d" % number for number in range(10, 100)]
        self.over = threading.Event()
        self.faults: list[ClusterEvent] = []
        self.failures: list[str] = []
        self._playground = playground
        self._tables = tables
        self._turns = cycle(tables)
        self._codec = codec
        self._say = say
        self._pd = PdHttp(playground.endpoints)

    def run(self, faults: list[Fault]) -> None:
        """Cause the faults in their order. One that is impossible is left out. One that began stays in the report, also
        if something failed later, such as the start of a killed store."""
        methods = {
            "pause": self._pause,
            "kill": self._kill,
            "cut connections": self._cut_connections,
            "move leaders": self._move_leaders,
            "split": self._split,
        }
        elapsed_s = 0.0
        for fault in faults:
            if self.over.wait(max(0.0, fault.at_s - elapsed_s)):
                return
            elapsed_s, before = fault.at_s + fault.seconds, len(self.faults)
            try:
                methods[fault.kind](fault)
            except (UsageError, ProcessLookupError) as error:  # nothing was done
                del self.faults[before:]
                self._failed(f"could not {fault.kind}: {error}")
            except ClusterError as error:
                self._failed(f"{fault.kind}: {error}")

    def _failed(self, text: str) -> None:
        self.failures.append(f"chaos: {text}")
        self._say(f"warning: {self.failures[-1]}")

    def _begins(self, text: str, store_id: int = 0) -> None:
        self.faults.append(ClusterEvent(time.time_ns(), "fault", f"chaos: {text}", store_id))
        self._say(self.faults[-1].text)

    def _store(self, fault: Fault) -> Instance:
        """A store that leads a Region of a table, because others would not be missed. The tables take turns."""
        stores = {store.store_id: store for store in self._playground.display().topology.instances if store.store_id}
        leaders = [region.leader for region in self._regions(next(self._turns)) if region.leader in stores]
        candidates = leaders or list(stores)
        return stores[candidates[fault.choice % len(candidates)]]

    def _pause(self, fault: Fault) -> None:
        store = self._store(fault)
        self._begins(f"pause store {store.store_id} for {fault.seconds:.1f} s", store.store_id)
        os.kill(store.pid, signal.SIGSTOP)
        try:
            self.over.wait(fault.seconds)
        finally:
            os.kill(store.pid, signal.SIGCONT)

    def _kill(self, fault: Fault) -> None:
        if self._playground.display().topology.backend == "tiup":
            raise UsageError("TiUP cannot restart a store")
        store = self._store(fault)
        self._begins(f"kill store {store.store_id}, and start it again after {fault.seconds:.1f} s", store.store_id)
        self._playground.restart_store(store.store_id, down_s=fault.seconds)

    def _cut_connections(self, fault: Fault) -> None:
        store = self._store(fault)
        cut = cut_connections(store.pid)
        self._begins(f"cut {counted(cut, 'connection')} of store {store.store_id}", store.store_id)

    def _move_leaders(self, fault: Fault) -> None:
        moved, refused = 0, list[ClusterError]()
        for region in self._regions(*self._tables):
            others = [peer.store_id for peer in region.peers if peer.store_id != region.leader]
            if not others:
                continue
            try:
                self._pd.start_operator("transfer-leader", region.id, to_store_id=others[fault.choice % len(others)])
                moved += 1
            except ClusterError as error:
                refused.append(error)
        if moved:
            self._begins(f"move the leaders of {counted(moved, 'Region')}")
        if refused:
            raise ClusterError(f"not possible for {counted(len(refused), 'Region')}: {refused[0]}")

    def _split(self, fault: Fault) -> None:
        table = self._tables[0]
        whole = f"{table}:".encode() + self._keys[fault.choice % len(self._keys)]
        name, key = repr(whole)[2:-1], self._codec.to_pd(whole)
        for region in self._regions(table):
            if region.start <= key and (key < region.end or not region.end):
                self._pd.start_operator("split-region", region.id, policy="usekey", keys=[key.hex()])
                self._begins(f"split Region {region.id} at {name}")
                return
        raise ClusterError(f"PD lists no Region with {name}")

    def _regions(self, *tables: str) -> list[RegionFacts]:
        """The Regions of the tables."""
        ranges = [tuple(self._codec.to_pd(f"{table}{end}".encode()) for end in ":;") for table in tables]
        return [
            region
            for region in take_snapshot(self._pd).regions
            if any(region.start < end and (region.end > first or not region.end) for first, end in ranges)
        ]
