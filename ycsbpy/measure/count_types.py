"""The data classes for a phase's counters, which ``measure.summary`` re-exports."""

from __future__ import annotations

from dataclasses import dataclass, field, fields
from typing import TYPE_CHECKING

from ycsbpy.measure.merge_rules import Ratio, WorkCounter, make_counter_field
from ycsbpy.measure.windows import added
from ycsbpy.wording import format_rate

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ycsbpy._native.recording import LatencyCounts

FAILURES = WorkCounter(
    "of the operations failed", lambda ended, _: Ratio(ended.failed + ended.unknown, ended.done), tolerance=0.01
)
_NOT_FOUND = WorkCounter(
    "of the operations found no record", lambda ended, _: Ratio(ended.not_found, ended.done), tolerance=0.02
)


@dataclass(frozen=True, slots=True)
class Accounting:
    """Counts what happened to each planned operation.

    - ``ok``, ``not_found``, ``failed``, ``unknown``: the operation ran, and had this outcome.
    - ``dropped``: its start time came, but it was not sent in time, as when no client was free.
    - ``not_started``: the phase ended before its start time.

    These six counts add up to ``planned``, even if the phase was interrupted.
    """

    planned: int = make_counter_field(work=False)
    ok: int = make_counter_field(work=False)
    not_found: int = make_counter_field(work=_NOT_FOUND)
    failed: int = make_counter_field(work=FAILURES)
    unknown: int = make_counter_field(work=FAILURES)
    dropped: int = make_counter_field(work=False)
    not_started: int = make_counter_field(work=False)

    @property
    def done(self) -> int:
        """The number of finished operations: successful, not found, failed or with an unknown outcome."""
        return self.ok + self.not_found + self.failed + self.unknown

    @property
    def adds_up(self) -> bool:
        """Whether every planned operation is counted as finished, dropped or not started."""
        return self.planned == self.done + self.dropped + self.not_started

    def __add__(self, other: Accounting) -> Accounting:
        return Accounting(**{f.name: getattr(self, f.name) + getattr(other, f.name) for f in fields(self)})


@dataclass(frozen=True, slots=True)
class Attempts:
    """The number of requests sent to the database, including retries.

    An operation can need several requests, for example a read-modify-write, or a scan of several Regions.

    ``failed`` counts the failed attempts by error name. An operation that succeeds on its third attempt adds two to
    ``failed``, but is still a successful operation. An attempt can fail without a request, as when its store is known
    to be unreachable, so ``failed`` is no part of ``requests``.
    """

    requests: int
    failed: Mapping[str, int] = field(default_factory=dict)

    def __add__(self, other: Attempts) -> Attempts:
        failed = added((self.failed, other.failed))
        return Attempts(self.requests + other.requests, dict(sorted(failed.items())))


HIGH_CPU_WAIT_FRACTION = 0.2
"""If a client thread waits for a CPU core for this fraction of the time or more, its machine is considered busy."""


@dataclass(frozen=True, slots=True)
class ClientLoad:
    """The CPU utilisation of the load generator's busiest thread.

    - ``cpu``: the fraction of time in which the thread ran on a CPU.
    - ``waiting``: the fraction of time in which it was runnable, but no CPU was free.

    For the remaining time, the thread waited for the database or for the next operation's start time.
    """

    threads: int
    cpu: float
    waiting: float

    @classmethod
    def of(cls, threads: Iterable[tuple[int, int, int]]) -> ClientLoad | None:
        """Compute the busiest thread's utilisation, or return ``None`` if there are no threads.

        ``threads`` has each thread's lifetime, CPU time and time waiting for a CPU, in nanoseconds.
        """
        shares = [(cpu / lifetime, waited / lifetime) for lifetime, cpu, waited in threads if lifetime > 0]
        if not shares:
            return None
        return cls(len(shares), *max(shares, key=sum))

    def merged(self, other: ClientLoad) -> ClientLoad:
        busier = max(self, other, key=lambda load: load.cpu + load.waiting)
        return ClientLoad(self.threads + other.threads, busier.cpu, busier.waiting)


def format_client_load(load: ClientLoad) -> str:
    """Format the client's utilisation: ``36% busy``, or ``38% busy, waits for a core 54% of the time``."""
    if load.waiting < HIGH_CPU_WAIT_FRACTION:
        return f"{load.cpu + load.waiting:.0%} busy"
    return f"{load.cpu:.0%} busy, waits for a core {load.waiting:.0%} of the time"


@dataclass(frozen=True, slots=True)
class LoadGenerator:
    """The throughput and CPU usage of one client process in a run with several processes.

    ``cpu`` is the number of CPUs that the process used on average, and ``load`` the utilisation of its busiest thread.
    """

    shard: str
    host: str
    throughput: float
    cpu: float
    load: ClientLoad | None = None

    @property
    def text(self) -> str:
        """A one-line summary of this load generator's throughput and CPU usage."""
        where = f" on {self.host}" if self.host else ""
        busy = f", busiest thread {format_client_load(self.load)}" if self.load is not None else ""
        return (
            f"{self.shard}{where}: {format_rate(self.throughput)} operations per second with {self.cpu:.2f} CPUs{busy}"
        )


@dataclass(frozen=True, slots=True)
class Series:
    """The latency histograms of one kind of operation with one outcome, or of all successful operations.

    ``service`` is timed from sending. ``response`` is timed from the scheduled start, and needs a target rate.
    """

    service: LatencyCounts
    response: LatencyCounts | None = None
    name: str = field(default="", compare=False, kw_only=True)
    """The key of this series in ``Summary.series``."""

    @property
    def count(self) -> int:
        return self.service.total

    def latencies(self, *, service: bool = False) -> LatencyCounts:
        """Return the latency histogram to report.

        With a target rate, latencies are measured from each operation's scheduled start (response time). Without one,
        or with ``service=True``, they are measured from sending (service time).
        """
        return self.service if self.response is None or service else self.response

    def __add__(self, other: Series) -> Series:
        """Merge two series. The result has response times only if both have them."""
        service = self.service.copy()
        service.add(other.service)
        if self.response is None or other.response is None:
            return Series(service, name=self.name)
        response = self.response.copy()
        response.add(other.response)
        return Series(service, response, name=self.name)


@dataclass(frozen=True, slots=True)
class ErrorCount:
    """The number of operations of one type (``kind``) that failed with one error.

    ``error`` is the error's name, such as ``timeout``, and ``example`` is the message of the first failure.
    ``is_mistake`` marks a script error: the scenario raised an exception, or sent an invalid call.
    """

    kind: str
    outcome: str
    error: str
    count: int
    example: str = ""
    is_mistake: bool = False


def merge_errors(*parts: Iterable[ErrorCount]) -> tuple[ErrorCount, ...]:
    """Merge lists of error counts, summing entries with the same operation, outcome and error.

    The result has the most frequent error first.
    """
    merged: dict[tuple[str, str, str, bool], ErrorCount] = {}
    for part in parts:
        for error in part:
            key = (error.kind, error.outcome, error.error, error.is_mistake)
            previous = merged.get(key)
            count = error.count + (previous.count if previous else 0)
            example = (previous.example if previous else "") or error.example
            merged[key] = ErrorCount(error.kind, error.outcome, error.error, count, example, error.is_mistake)
    return tuple(sorted(merged.values(), key=lambda error: (-error.count, error.kind, error.error)))
