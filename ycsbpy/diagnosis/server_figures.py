"""What the rules for servers compute from counters and samples. The counters include other clients, so they are used
only as far as the client's own times leave room."""

from __future__ import annotations

import math
from collections import defaultdict
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.diagnosis.metrics import SLOW_SYNC_S
from ycsbpy.measure.waits import LOCKS, Activity, Waits
from ycsbpy.ops import READING_KINDS

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.diagnosis.calls import Call
    from ycsbpy.diagnosis.figures import Figures, Time
    from ycsbpy.measure.diagnosis import Breakdown
    from ycsbpy.measure.server_facts import Counters, Setup
    from ycsbpy.measure.waits import Wait

__all__ = ["FEWEST", "TOLERANCE", "ServerFigures", "is_write"]

TOLERANCE = 1.25
FEWEST = 10
"""Fewer events of a counter prove nothing."""
_FEWEST_HITS = 5
"""Sessions must be found so often in an activity. Otherwise a quiet run could owe a finding to chance."""
_MOST_HOLDERS = 0.6
"""If so many holders of locks are in one activity, it is the cause of the whole queue."""
_FULL_MACHINE = 0.95
_SLOW_SYNC_WITHOUT_CORES_S = 0.01
_OF_WRITES = (Activity.ROW_LOCK, Activity.SYNC, Activity.LOG, Activity.REPLICA)
_FOR_A_CLIENT, _FOR_A_FAILURE = 8, 4
"""The most requests beside the operations: to set up a connection, and after an error or a missing record."""
_NOTES_A_SECOND = 6
_FOR_A_GENERATOR = 50
"""The most requests of a load generator for the notes about its table, and for its checks."""


def is_write(operation: Breakdown) -> bool:
    return operation.operation not in READING_KINDS


@dataclass(frozen=True)
class ServerFigures:
    """What the rules for servers work with."""

    run: Figures
    counters: Counters
    setup: Setup

    @property
    def knows_writes(self) -> bool:
        """Whether all that a write waits for is measured. Only samples show a wait for replicas."""
        if self.waits.samples:
            return True
        return self.setup.copies == 1 and (self.setup.syncs is False or "sync_s" in self.counters.growth)

    @cached_property
    def records(self) -> int:
        return self.run.operations * self.run.summary.batch - self.run.summary.short_batch

    @cached_property
    def writes(self) -> int:
        return sum(each.count for each in self.run.breakdowns if is_write(each))

    @cached_property
    def own_share(self) -> float:
        """The share of the server's work that is that of this phase or shard; 0 if that is not known."""
        requests = self.counters.of("requests")
        if self.run.is_whole:
            return 1 - self.others("requests") / (requests or 1)
        return min(1.0, self.run.operations / requests) if requests else 0.0

    def others(self, counter: str) -> float:
        """How many of the ``requests`` or ``writes`` at least were not ours."""
        summary, counters = self.run.summary, self.counters
        factors = counters.requests_per_record
        ours = 0.0
        for each in self.run.breakdowns:
            factor = factors.get(each.operation.removeprefix("BATCH_"), math.inf)
            if counter == "requests" or is_write(each):
                ours += each.count * summary.batch * factor
        troubles = summary.accounting.done - summary.accounting.ok
        if summary.attempts is not None:
            troubles += sum(summary.attempts.failed.values())
        ours += _FOR_A_FAILURE * troubles * summary.batch
        ours *= 1 + 2 * counters.lag_s / summary.seconds  # the step before this one may have had twice the rate
        ours += counters.waits.samples if counters.waits and counter == "requests" else 0
        ours += _FOR_A_CLIENT * summary.clients * max(1, counters.servers)
        ours += (_FOR_A_GENERATOR + _NOTES_A_SECOND * counters.seconds) * max(1, len(summary.load_generators))
        return max(0.0, counters.of(counter) - ours)

    def spread(self, counter: str, has_part: Callable[[Breakdown], bool]) -> Time | None:
        """Our share of a server's time, spread over the operations that can have a part in it. ``None`` if these took
        less than that, so it must be the time of others."""
        ns = self.counters.of(counter) * NS_PER_SECOND * self.own_share
        whole_ns = sum(each.of("server") * each.count for each in self.run.breakdowns if has_part(each))
        if not whole_ns or ns > TOLERANCE * whole_ns:
            return None
        return self.run.time(lambda each: each.of("server") * min(1.0, ns / whole_ns) if has_part(each) else 0.0)

    # ---- samples

    @cached_property
    def waits(self) -> Waits:
        """The samples; none if they include sessions that are not those of these figures."""
        waits, run = self.counters.waits, self.run
        if waits is None or not run.is_whole or self.has_namesakes:
            return Waits()
        return waits

    @property
    def has_namesakes(self) -> bool:
        """Whether the sampled sessions were busy for much longer than our clients, so others have the same name."""
        waits, run = self.counters.waits, self.run
        if (
            waits is None
            or not run.is_whole
            or waits.sessions <= run.summary.clients + len(run.summary.load_generators)
        ):
            return False
        return waits.seconds_in(*Activity) * NS_PER_SECOND > 2 * run.service_ns * run.operations

    def sampled(self, *activities: Activity, with_their_locks: bool = False) -> Time | None:
        """The time in these activities; ``None`` if it was too seldom sampled. ``with_their_locks`` adds the waits for
        locks whose holders were in these activities."""
        found = [(wait, 1.0) for wait in self.waits.waits if wait.activity in activities]
        if sum(wait.hits for wait, _ in found) < _FEWEST_HITS:
            return None
        if with_their_locks:
            share = self.waits.share_of_holders(*activities)
            share = 1.0 if share >= _MOST_HOLDERS else share
            found += [(wait, share) for wait in self.waits.waits if wait.activity in LOCKS]
        ns: defaultdict[str, float] = defaultdict(float)
        for wait, weight in found:
            for call, part in self._parts_of(wait):
                ns[call.operation] += wait.seconds * NS_PER_SECOND * weight * part
        return self.run.time(lambda each: min(each.of("server"), ns[each.operation] / each.count))

    def sampled_ns(self, call: Call, *activities: Activity) -> float:
        """The time of all these calls in these activities; 0 if it was too seldom sampled."""
        waits = [wait for wait in self.waits.waits if wait.activity in activities]
        found = [(wait, part) for wait in waits for each, part in self._parts_of(wait) if each is call]
        if sum(wait.hits * part for wait, part in found) < _FEWEST_HITS:
            return 0.0
        return min(call.ns, sum(wait.seconds * part for wait, part in found) * NS_PER_SECOND)

    def is_seldom_sampled(self, call: Call) -> bool:
        """Whether these calls were in flight so seldom that the samples cannot show what the server did for them."""
        expected_hits = self.waits.samples * call.ns / self.run.summary.elapsed_ns
        return 0 < expected_hits < 2 * _FEWEST_HITS and not self.sampled_ns(call, *Activity)

    def _parts_of(self, wait: Wait) -> list[tuple[Call, float]]:
        """The calls that may have had a wait, each with its part of it. They share it by their times."""
        calls = [call for call in self.run.calls if call.text and call.text == wait.statement]
        if not calls and wait.activity in _OF_WRITES:
            calls = [call for call in self.run.calls if call.operation not in READING_KINDS]
        calls = calls or list(self.run.calls)
        all_ns = sum(call.ns for call in calls) or 1
        return [(call, call.ns / all_ns) for call in calls]

    @property
    def commits(self) -> float:
        """How many commits have written something. A server's count may include other clients, and so be too high."""
        calls = self.run.summary.calls.values()
        transactions = sum(each.transactions or each.calls for each in calls if each.bytes_written)
        return max(1.0, min(self.counters.of("writes") or math.inf, transactions or self.writes))

    # ---- the machine

    @property
    def machine_busy(self) -> float:
        """The share of the cores that were in use; 0 if the server has another machine than the client."""
        return self.counters.of("machine_busy_ticks") / (self.counters.of("machine_ticks") or 1)

    @property
    def is_machine_full(self) -> bool:
        return self.machine_busy >= _FULL_MACHINE

    @property
    def slow_sync_ns(self) -> float:
        """From this time on, a sync is slow. On a full machine, a thread also waits for a core after each sync."""
        return (_SLOW_SYNC_WITHOUT_CORES_S if self.is_machine_full else SLOW_SYNC_S) * NS_PER_SECOND
