"""Reads a database's settings and counters before and after a phase. ``ycsbpy.diagnosis`` draws the conclusions.

A database supplies a function that returns a ``Reading``, with those of these counters that it has:

====================================  =====================================================================
``uptime_s``                          the time since the server started
``requests``, ``writes``              the requests of all clients about records, and those that write
``syncs``, ``sync_s``                 the syncs of the log, and their time
``most_syncs``                        instead of ``syncs``, if there is only an upper bound
``pages``, ``misses``, ``miss_s``     the pages that were needed, those not in the cache, their time
``untimed_misses``                    the misses again, if samples take their time for work
``lock_waits``, ``lock_s``            the waits for locks on rows, and their time
``conflicts``, ``deadlocks``          the writes that had to be repeated because of another one; the deadlocks
``serialization_failures``            instead of ``deadlocks``, the transactions that lost in another way
``evictions``                         the records that were deleted to make room
``full_scans:T``, ``scanned_rows:T``  the full scans of a table and their rows; T is empty if it is not known
``indexed_rows``, ``changed_rows``    the rows that were read by indexes, and those updated or deleted
``temporary_bytes``                   what sorts and joins wrote to temporary files
``commands:C``, ``command_s:C``       the calls of a command and their time, if the server does one at a time
``A_s``, ``A_s:S``                    the time of all calls, or of the statement S, in the ``Activity`` A
====================================  =====================================================================

On TiDB, S is the statement's ``words_of``, or only its verb, and ``executions:S``, ``read_rows:S`` and
``skipped_rows:S`` are known too. ``commits`` and their ``written_keys``, ``inserts`` and ``timestamps`` are only ours.
Of the ``plan_misses:S`` in its plan cache, some were ``uncacheable:S``; a connection may need up to ``plans:S`` plans.

A database may add counters of its own for ``Reading.confirm``. The time in the server is divided by activities, so it
tells these: as counters such as ``running_s``, or with a ``Sampler``.
"""

from __future__ import annotations

import asyncio
import math
import re
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from time import monotonic
from typing import TYPE_CHECKING, NamedTuple, Protocol, TypeVar

from ycsbpy.config.values import printable
from ycsbpy.databases.common.connections import one_line
from ycsbpy.measure.diagnosis import Diagnosis
from ycsbpy.measure.server_facts import Counters, Setup
from ycsbpy.measure.store_facts import is_on_this_machine
from ycsbpy.processes.cpus import machine_ticks

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable

    from ycsbpy.databases.common.sampler import Sampler
    from ycsbpy.measure.summary import Summary

__all__ = ["EVERYTHING", "Reading", "Sample", "ServerWatcher", "Table", "chosen", "size_text", "translated"]

EVERYTHING = "the server's settings and counters"
"""What is missing if nothing can be read."""

Table = Mapping[str, tuple[str, float]]
"""For each counter of a database, the one of ours to which it is added, and the factor."""

Answer = TypeVar("Answer")

_ANSWER_S = 3.0
_HISTORY_S = 10.0
_FEWEST_PINGS, _MOST_PINGS, _PINGS_S = 4, 20, 0.1
_ROUND_TRIPS_OF_READING = 30
_CLOCK_S = 2.0
"""Some servers tell their uptime in whole seconds."""
_OF_COMMANDS = ("commands:", "command_s:")
_FEWEST_SCANS = 3
_LARGE_TABLE = 200
"""Servers rightly scan tables with fewer rows."""
_ONE_EACH = {"READ": 1, "SCAN": 1, "INSERT": 1, "UPDATE": 1, "DELETE": 1}


class Sample(NamedTuple):
    """The counters of one server. ``identity`` tells it from others that can answer at the same address.
    ``processes`` are the ids of its background processes. After a crash, PostgreSQL replaces them but keeps its uptime.
    """

    counters: Mapping[str, float]
    identity: str = ""
    processes: frozenset[int] = frozenset()


class History(Protocol):
    """What a server records that cannot simply be subtracted, such as the times of single statements. Both
    methods may raise ``ClusterError``."""

    async def begin(self) -> None: ...

    async def end(self, phase: Summary, counters: Counters) -> tuple[Counters, str]:
        """Add what has happened since ``begin``. The text is empty, or says why a part is missing."""


@dataclass(frozen=True, slots=True)
class Reading:
    """What a database's servers report at one moment: their counters and settings.

    ``samples`` are by address. ``gap`` says what the server could tell, but does not, and why. The other fields are
    those of ``Counters``; ``requests_per_record`` needs only the operations with more than one.

    ``confirm`` is for settings that may not apply to our writes. It gets the setup of a phase and the growth of the
    counters, and returns the setup that these prove. The ``sampler`` and the ``histories`` of the first reading follow
    the phase; the key of a history names it in a gap."""

    samples: Mapping[str, Sample] = field(default_factory=dict)
    setup: Setup | None = None
    gap: str = ""
    lag_s: float = 0.0
    requests_per_record: Mapping[str, int] = field(default_factory=dict)
    cache_setting: str = ""
    confirm: Callable[[Setup, Mapping[str, float]], Setup] | None = None
    sampler: Sampler | None = None
    histories: Mapping[str, History] = field(default_factory=dict)
    is_tidb: bool = False
    silent: str = ""
    """The address of a server whose sample is missing, if the ``gap`` is about that."""


def translated(table: Table, values: Mapping[str, object]) -> dict[str, float]:
    """Our counters for those of a database. What is missing or no number is left out."""
    counters: dict[str, float] = {}
    for theirs, (ours, factor) in table.items():
        try:
            number = float(str(values.get(theirs)))
        except ValueError:
            continue
        if math.isfinite(number):
            counters[ours] = counters.get(ours, 0.0) + number * factor
    return counters


def chosen(names: Iterable[str], values: Mapping[str, object]) -> dict[str, str]:
    """Those of these settings that the server has, as texts."""
    return {name: printable(str(values[name]), 100) or '""' for name in names if values.get(name) is not None}


def size_text(size: object) -> str | None:
    """``128 MiB`` for a number of bytes; ``None`` for anything else."""
    try:
        number = float(str(size))
    except ValueError:
        return None
    for unit, unit_bytes in (("GiB", 2**30), ("MiB", 2**20), ("KiB", 2**10)):
        if number >= unit_bytes:
            return f"{number / unit_bytes:.4g} {unit}"
    return f"{number:g}"


class _TimedReading(NamedTuple):
    reading: Reading
    asked_s: float
    answered_s: float
    machine: Mapping[str, float]


class ServerWatcher:
    """Reads a server before and after a phase, and adds its settings and the growth of its counters to the result. All
    drivers of servers use it as their ``Watcher``. ``ping`` makes one round trip in which the server has no work."""

    def __init__(
        self, read: Callable[[], Awaitable[Reading]], ping: Callable[[], Awaitable[object]] | None = None
    ) -> None:
        self._read, self._ping = read, ping
        self._round_trip_s = 0.0
        self._first: _TimedReading | None = None
        self._why_not_begun: dict[str, str] = {}

    async def begin(self, *, reads: bool) -> None:
        if reads:
            self._round_trip_s = await self._fastest_ping_s()
            self._first = await self._read_with_times()
            for topic, history in self._first.reading.histories.items():
                _, self._why_not_begun[topic] = await self._answer_to(history.begin(), _HISTORY_S)
            if self._first.reading.sampler is not None:
                self._first.reading.sampler.start()

    async def stop(self) -> None:
        if self._first is not None and self._first.reading.sampler is not None:
            await self._first.reading.sampler.stop()

    @property
    def servers(self) -> int:
        return len(self._first.reading.samples) if self._first else 0

    async def silent_servers(self) -> tuple[str, ...]:
        expected = self._first.reading.samples if self._first else {}
        found = (await self._read_with_times()).reading.samples if expected else {}
        if len(found) >= len(expected):  # after a failover, other servers may have taken their places
            return ()
        return tuple(address for address in expected if address not in found)

    async def end(self, summary: Summary) -> Summary:
        if self._first is None:
            return summary
        first, last = self._first, await self._read_with_times()
        counters, gap = _growth_between(first, last)
        setup = _common_setup(first.reading.setup, last.reading.setup)
        if setup is not None and (confirm := last.reading.confirm or first.reading.confirm):
            setup = confirm(setup, counters.growth)
        gaps = [last.reading.gap or first.reading.gap, gap]
        growth = _without_foreign_names(counters.growth, summary)
        counters = replace(counters, growth=growth, round_trip_s=round(self._round_trip_s, 6))
        for topic, history in first.reading.histories.items() if last.reading.samples else ():
            if not (why_not := self._why_not_begun[topic]):
                answer, why_not = await self._answer_to(history.end(summary, counters), _HISTORY_S)
                counters, why_not = answer or (counters, why_not)
            gaps.append(why_not and f"{topic} ({why_not})")
        if (sampler := first.reading.sampler) is not None:
            counters = replace(counters, waits=sampler.result(summary))
            gaps.append(sampler.gap if last.reading.samples else "")
        gap = ", and ".join(filter(None, gaps))
        return replace(summary, diagnosis=Diagnosis(summary.throughput, gap=gap, setup=setup, _counters=counters))

    async def _fastest_ping_s(self) -> float:
        """The bare round trip; 0 if it is not known. The first ping may have to connect. On a busy machine, many
        are needed until one has not waited for a core."""
        times_s: list[float] = []
        with suppress(Exception):  # the reading tells why a server does not answer
            async with asyncio.timeout(_ANSWER_S):
                while self._ping and len(times_s) < _MOST_PINGS and sum(times_s[_FEWEST_PINGS - 1 :]) < _PINGS_S:
                    asked_s = monotonic()
                    await self._ping()
                    times_s.append(monotonic() - asked_s)
        return min(times_s[1:], default=0.0)

    async def _read_with_times(self) -> _TimedReading:
        asked_s = monotonic()
        reading, why_not = await self._answer_to(self._read(), _ANSWER_S)
        return _TimedReading(reading or Reading(gap=f"{EVERYTHING} ({why_not})"), asked_s, monotonic(), machine_ticks())

    async def _answer_to(self, question: Awaitable[Answer], seconds: float) -> tuple[Answer | None, str]:
        """The answer, or why there is none."""
        try:
            async with asyncio.timeout(seconds + _ROUND_TRIPS_OF_READING * self._round_trip_s):
                return await question, ""
        except TimeoutError:
            return None, f"no response within {seconds:g} s"
        except Exception as error:  # noqa: BLE001  whatever a server has sent, the figures of the run must not be lost
            return None, printable(one_line(error), 200)


def _without_foreign_names(growth: Mapping[str, float], summary: Summary) -> dict[str, float]:
    """Leave out the tables and commands that cost nothing, and add up the tables that are not ours: our statements
    do not name them, and they were scanned too seldom for a foreign key or a trigger of ours."""
    fewest_scans = max(_FEWEST_SCANS, min((ended.done for ended in summary.by_kind.values()), default=0) / 2)
    texts = " ".join(text for counts in summary.calls.values() for text in counts.statements).lower()
    kept: dict[str, float] = {}
    for name, value in growth.items():
        counter, _, subject = name.partition(":")
        key = name
        if name.startswith(_OF_COMMANDS):
            if not growth.get(f"command_s:{subject}"):
                continue
        elif subject and counter in ("full_scans", "scanned_rows"):
            scans = growth.get(f"full_scans:{subject}", 0.0)
            if growth.get(f"scanned_rows:{subject}", 0.0) < _LARGE_TABLE * max(1.0, scans):
                continue
            if scans < fewest_scans and not re.search(rf"\b{re.escape(subject.lower())}\b", texts):
                key = f"{counter}:"
        kept[key] = kept.get(key, 0.0) + value
    return kept


def _common_setup(first: Setup | None, last: Setup | None) -> Setup | None:
    """The setup of a whole phase. What differs between the first and the last reading is unknown."""
    if first is None or last is None:
        return last or first
    common = last
    if first.syncs not in (None, last.syncs):  # some servers show their syncs only after the first writes
        common = replace(common, syncs=None)
    if (first.copies, first.only_leader_syncs) != (last.copies, last.only_leader_syncs):
        common = replace(
            common, copies=0, replicas=0, only_leader_syncs=first.only_leader_syncs or last.only_leader_syncs
        )
    changed = {
        name: f"{before}, then {last.write_settings[name]}"
        for name, before in first.write_settings.items()
        if last.write_settings.get(name, before) != before
    }
    return replace(common, write_settings={**first.write_settings, **last.write_settings, **changed})


def _has_new_processes(before: Sample, after: Sample) -> bool:
    return bool(before.processes and after.processes) and before.processes.isdisjoint(after.processes)


def _has_restarted(before: Sample, after: Sample, shortest_s: float, longest_s: float) -> bool:
    """Whether the server has restarted between two samples. These are ``shortest_s`` to ``longest_s`` apart."""
    uptime_s = after.counters.get("uptime_s", math.inf)
    expected_s = before.counters.get("uptime_s", 0.0) + shortest_s
    if uptime_s <= longest_s + _CLOCK_S and uptime_s < expected_s - _CLOCK_S:
        return True
    is_same = after.identity == before.identity and abs(uptime_s - expected_s) <= longest_s - shortest_s + _CLOCK_S
    return is_same and _has_new_processes(before, after)


def _growth_between(first: _TimedReading, last: _TimedReading) -> tuple[Counters, str]:
    """The growth, and which server is left out of it."""
    shortest_s, longest_s = last.asked_s - first.answered_s, last.answered_s - first.asked_s
    growth: dict[str, float] = {}
    restarted, replaced, servers, gap = [], [], 0, ""
    for address, before in first.reading.samples.items():
        after = last.reading.samples.get(address)
        if after is not None and _has_restarted(before, after, shortest_s, longest_s):
            restarted.append(address)
            continue
        if after is None or after.identity != before.identity or _has_new_processes(before, after):
            is_explained = address == last.reading.silent or (last.reading.gap and not last.reading.samples)
            if not is_explained:
                gap = f"the counters of {address} (at the end, another server or none responded)"
            if after is not None:
                replaced.append(address)
            continue
        # Redis lists a command only after its first call.
        known = (name for name in after.counters if name in before.counters or name.startswith(_OF_COMMANDS))
        grown = {name: after.counters[name] - before.counters.get(name, 0.0) for name in known}
        grown.pop("uptime_s", None)
        if grown.get("requests", 0.0) < 0:
            gap = f"the counters of {address} (they were reset)"
            continue
        servers += 1
        for name, value in grown.items():
            growth[name] = round(growth.get(name, 0.0) + max(0.0, value), 6)
    reading = first.reading
    if reading.samples and all(map(is_on_this_machine, reading.samples)):
        growth |= {name: ticks - first.machine.get(name, ticks) for name, ticks in last.machine.items()}
    requests = {**_ONE_EACH, **reading.requests_per_record}
    requests["READ_MODIFY_WRITE"] = requests["READ"] + requests["UPDATE"]
    counters = Counters(
        seconds=round(longest_s, 3),
        servers=servers,
        growth=growth,
        restarted=tuple(restarted),
        replaced=tuple(replaced),
        lag_s=reading.lag_s,
        requests_per_record=requests,
        cache_setting=reading.cache_setting,
        is_tidb=reading.is_tidb,
    )
    return counters, gap
