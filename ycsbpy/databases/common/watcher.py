"""Reads a database's settings and counters before and after a benchmark phase, to diagnose bottlenecks.

Each database translates its statistics to the common counter names below. All counters are optional, and ``_s`` means
seconds.

Counters for the whole server:

- ``uptime_s``: the time since the server started.
- ``requests``, ``writes``: data requests from all clients, and the writes among them.
- ``questions``: all that clients have sent, with transaction control, but without what triggers and procedures do.
- ``cost:pages``, and likewise for each other count of ``measure/cost.py``: the work that gates judge.
- ``vacuums``: finished runs of autovacuum, whose work is in the cost.
- ``syncs``, ``sync_s``: the number and duration of log fsyncs.
- ``most_syncs``: an upper bound for the fsyncs, if their number is unknown.
- ``pages``, ``misses``, ``miss_s``: page requests, cache misses, and the time spent on misses.
- ``untimed_misses``: cache misses that the server does not report as waits.
- ``lock_waits``, ``lock_s``: row lock waits.
- ``conflicts``: writes retried after a conflict.
- ``deadlocks`` or ``serialization_failures``: transactions aborted by deadlocks, or by other conflicts.
- ``evictions``: records evicted to free memory.
- ``indexed_rows``, ``changed_rows``: rows read through indexes, and rows updated or deleted.
- ``temporary_bytes``: bytes that sorts and joins wrote to temporary files.
- ``running_s``, and likewise for each other ``SessionActivity``: the time spent in that state. A database can supply a
  ``SessionActivitySampler`` instead.

Counters for one table, command or statement have its name after a colon:

- ``full_scans:orders``, ``scanned_rows:orders``: full scans of the table ``orders``. The name is empty if unknown.
- ``commands:get``, ``command_s:get``: calls of the command ``get`` on a single-threaded server.
- ``running_s:commit``: the running time of the statement ``commit``.

TiDB names a statement by its normalised text or its first keyword, and adds:

- ``executions``, ``read_rows``, ``skipped_rows``: a statement's executions, rows read, and old row versions skipped.
- ``plan_misses``, ``uncacheable``: plan cache misses per statement, and those due to an uncacheable plan.
- ``plans``: the maximum number of cached plans that a statement needs per connection.
- ``commits``, ``written_keys``, ``inserts``, ``timestamps``: the benchmark's commits, keys written, INSERT statements,
  and timestamp requests to PD.

A database may add further counters to verify the durability of writes.
"""

from __future__ import annotations

import asyncio
import math
import re
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from time import monotonic
from typing import TYPE_CHECKING, NamedTuple, Protocol

from ycsbpy.config.values import printable
from ycsbpy.databases.common.connections import one_line_message
from ycsbpy.measure.diagnosis import Diagnosis
from ycsbpy.measure.server_info import DatabaseSetup, ServerCounters
from ycsbpy.measure.store_info import is_on_this_machine
from ycsbpy.processes.cpus import read_host_cpu_ticks
from ycsbpy.wording import format_bytes

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable

    from ycsbpy.databases.common.sampler import SessionActivitySampler
    from ycsbpy.measure.summary import Summary

SERVER_STATS_DISPLAY_NAME = "the server's settings and counters"
"""The text that a warning uses for the server's statistics, when reporting that they could not be read."""

CounterConversionTable = Mapping[str, tuple[str, float]]
"""A table for converting a server's counters to ycsbpy's names and units. For example, ``{"blk_read_time": ("miss_s",
1e-3)}`` renames a counter and converts milliseconds to seconds."""


_READ_TIMEOUT_S = 3.0
_STATS_COLLECTION_TIMEOUT_S = 10.0
_MIN_PINGS, _MAX_PINGS, _PING_BUDGET_S = 4, 20, 0.1
_EXTRA_TIMEOUT_RTT_MULTIPLIER = 30
_UPTIME_TOLERANCE_S = 2.0
"""The tolerance for comparing uptimes, which some servers report in whole seconds."""
_COMMAND_COUNTER_PREFIXES = ("commands:", "command_s:")
_FREQUENT_FULL_SCAN_THRESHOLD = 3
_SMALL_TABLE_ROW_THRESHOLD = 200
"""The row count below which a full table scan is normal, and is not reported."""
_DEFAULT_REQUESTS_PER_RECORD = {"READ": 1, "SCAN": 1, "INSERT": 1, "UPDATE": 1, "DELETE": 1}


class CounterSample(NamedTuple):
    """One server's counter values at one moment.

    ``server_id`` distinguishes servers behind the same address. ``background_pids`` is used to detect a
    PostgreSQL crash: recovery replaces the background processes, but does not reset the uptime.
    """

    counters: Mapping[str, float]
    server_id: str = ""
    background_pids: frozenset[int] = frozenset()


class StatsCollector(Protocol):
    """Collects server statistics that are not simple counters, such as per-statement times. ``read_baseline_stats`` and
    ``collect_phase_stats`` may raise ``ClusterError``."""

    async def read_baseline_stats(self) -> None: ...

    async def collect_phase_stats(self, phase: Summary, counters: ServerCounters) -> tuple[ServerCounters, str]:
        """Collect the statistics at the end of a benchmark phase, and add them to a copy of ``counters``. Return the
        copy and a warning text, which is empty unless data is missing."""


@dataclass(frozen=True, slots=True)
class ServerStatsSnapshot:
    """The counters and settings of a database's servers, read before or after a benchmark phase.

    - ``counters_by_server``: each server's counters, by address.
    - ``missing_data_reason``: which data could not be read, and why.
    - ``counter_lag_s``: the server's delay in updating its counters.
    - ``max_requests_by_operation``: for example, ``{"INSERT": 2}`` if inserting a record takes up to two requests.
    - ``get_confirmed_durability``: a callback that checks the configured durability against the counters.
    - ``cost_basis``: the kind of server and its page size, if it counts a cost.
    - ``sampler``: polls the server's sessions during the phase.
    - ``extra_stats_collectors``: gather further statistics during the phase. Each key is a label for warnings.

    The sampler and the collectors are taken from the snapshot before the phase.
    """

    counters_by_server: Mapping[str, CounterSample] = field(default_factory=dict)
    server_settings: DatabaseSetup | None = None
    missing_data_reason: str = ""
    counter_lag_s: float = 0.0
    max_requests_by_operation: Mapping[str, int] = field(default_factory=dict)
    cache_size_setting_name: str = ""
    get_confirmed_durability: Callable[[DatabaseSetup, Mapping[str, float]], DatabaseSetup] | None = None
    sampler: SessionActivitySampler | None = None
    extra_stats_collectors: Mapping[str, StatsCollector] = field(default_factory=dict)
    is_tidb: bool = False
    cost_basis: str = ""
    unresponsive_server: str = ""
    """The address of a server that did not respond to the request for statistics, or an empty string. It prevents a
    second warning about that server."""


def normalize_server_counters(mapping: CounterConversionTable, values: Mapping[str, object]) -> dict[str, float]:
    """Convert a server's counters to ycsbpy's names and units. Missing and non-numeric values are skipped."""
    counters: dict[str, float] = {}
    for theirs, (ours, factor) in mapping.items():
        try:
            number = float(str(values.get(theirs)))
        except ValueError:
            continue
        if math.isfinite(number):
            counters[ours] = counters.get(ours, 0.0) + number * factor
    return counters


def format_settings_for_report(names: Iterable[str], values: Mapping[str, object]) -> dict[str, str]:
    """Return the named settings as printable strings, skipping those that the server lacks."""
    return {name: printable(str(values[name]), 100) or '""' for name in names if values.get(name) is not None}


def format_byte_size(size: object) -> str | None:
    """Format a byte count, such as ``128 MiB``. Return ``None`` if the value is not a number."""
    try:
        return format_bytes(float(str(size)))
    except ValueError:
        return None


class _TimestampedServerStats(NamedTuple):
    server_stats: ServerStatsSnapshot
    requested_at_s: float
    received_at_s: float
    host_cpu_ticks: Mapping[str, float]


class ServerStatsMonitor:
    """Measures how a database server's counters change during a benchmark phase, and adds the changes and the server's
    settings to the results.

    The driver supplies two callbacks: ``read`` fetches the statistics, and ``ping`` makes one no-op round trip.
    """

    def __init__(
        self, read: Callable[[], Awaitable[ServerStatsSnapshot]], ping: Callable[[], Awaitable[object]] | None = None
    ) -> None:
        self._read, self._ping = read, ping
        self._round_trip_s = 0.0
        self._first_reading: _TimestampedServerStats | None = None
        self._collector_errors: dict[str, str] = {}

    async def read_baseline_stats(self, *, reads: bool) -> None:
        if reads:
            self._round_trip_s = await self._fastest_ping_s()
            self._first_reading = await self._take_timestamped_snapshot()
            for topic, collector in self._first_reading.server_stats.extra_stats_collectors.items():
                _, self._collector_errors[topic] = await self._try_request(
                    collector.read_baseline_stats(), _STATS_COLLECTION_TIMEOUT_S
                )
            if self._first_reading.server_stats.sampler is not None:
                self._first_reading.server_stats.sampler.start()

    async def stop(self) -> None:
        if self._first_reading is not None and self._first_reading.server_stats.sampler is not None:
            await self._first_reading.server_stats.sampler.stop()

    @property
    def server_count(self) -> int:
        return len(self._first_reading.server_stats.counters_by_server) if self._first_reading else 0

    async def unresponsive_servers(self) -> tuple[str, ...]:
        expected = self._first_reading.server_stats.counters_by_server if self._first_reading else {}
        found = (await self._take_timestamped_snapshot()).server_stats.counters_by_server if expected else {}
        if len(found) >= len(expected):  # after a failover, other servers may have replaced them
            return ()
        return tuple(address for address in expected if address not in found)

    async def add_stats_to_summary(self, summary: Summary) -> Summary:
        if self._first_reading is None:
            return summary
        first, last = self._first_reading, await self._take_timestamped_snapshot()
        counters, gap = _counter_deltas(first, last)
        setup = _merge_server_settings(first.server_stats.server_settings, last.server_stats.server_settings)
        if setup is not None and (
            confirm := last.server_stats.get_confirmed_durability or first.server_stats.get_confirmed_durability
        ):
            setup = confirm(setup, counters.growth)
        gaps = [last.server_stats.missing_data_reason or first.server_stats.missing_data_reason, gap]
        growth = _drop_insignificant_counters(counters.growth, summary)
        counters = replace(counters, growth=growth, round_trip_s=round(self._round_trip_s, 6))
        for topic, collector in (
            first.server_stats.extra_stats_collectors.items() if last.server_stats.counters_by_server else ()
        ):
            if not (why_not := self._collector_errors[topic]):
                result, why_not = await self._try_request(
                    collector.collect_phase_stats(summary, counters), _STATS_COLLECTION_TIMEOUT_S
                )
                counters, why_not = result or (counters, why_not)
            gaps.append(why_not and f"{topic} ({why_not})")
        if (sampler := first.server_stats.sampler) is not None:
            counters = replace(counters, waits=sampler.summarize_waits(summary))
            gaps.append(sampler.why_sampling_failed if last.server_stats.counters_by_server else "")
        gap = ", and ".join(filter(None, gaps))
        return replace(summary, diagnosis=Diagnosis(summary.throughput, gap=gap, setup=setup, _counters=counters))

    async def _fastest_ping_s(self) -> float:
        """Measure the minimum round-trip time; 0 if unknown.

        The first ping is ignored, because it may have to connect. On a busy machine, it takes many pings to get one
        without scheduling delay.
        """
        times_s: list[float] = []
        with suppress(Exception):  # the reading reports why a server does not respond
            async with asyncio.timeout(_READ_TIMEOUT_S):
                while self._ping and len(times_s) < _MAX_PINGS and sum(times_s[_MIN_PINGS - 1 :]) < _PING_BUDGET_S:
                    requested_s = monotonic()
                    await self._ping()
                    times_s.append(monotonic() - requested_s)
        return min(times_s[1:], default=0.0)

    async def _take_timestamped_snapshot(self) -> _TimestampedServerStats:
        requested_s = monotonic()
        reading, why_not = await self._try_request(self._read(), _READ_TIMEOUT_S)
        return _TimestampedServerStats(
            reading or ServerStatsSnapshot(missing_data_reason=f"{SERVER_STATS_DISPLAY_NAME} ({why_not})"),
            requested_s,
            monotonic(),
            read_host_cpu_ticks(),
        )

    async def _try_request[ResultT](self, request: Awaitable[ResultT], seconds: float) -> tuple[ResultT | None, str]:
        """Await a request with a timeout. Return its result and an empty string, or ``None`` and the error message."""
        try:
            async with asyncio.timeout(seconds + _EXTRA_TIMEOUT_RTT_MULTIPLIER * self._round_trip_s):
                return await request, ""
        except TimeoutError:
            return None, f"no response within {seconds:g} s"
        except Exception as error:  # noqa: BLE001  whatever a server has sent, the figures of the run must not be lost
            return None, printable(one_line_message(error), 200)


def _drop_insignificant_counters(growth: Mapping[str, float], summary: Summary) -> dict[str, float]:
    """Drop the server counters that cannot indicate a bottleneck: commands that took no time, and full scans of small
    tables.

    Other full scans are listed per table if the benchmark's SQL names the table, or if they are frequent, as when a
    trigger or foreign key causes them. The rest are summed into one total.
    """
    min_scans = max(
        _FREQUENT_FULL_SCAN_THRESHOLD, min((ended.done for ended in summary.by_kind.values()), default=0) / 2
    )
    texts = " ".join(text for counts in summary.calls.values() for text in counts.statements).lower()
    kept: dict[str, float] = {}
    for name, value in growth.items():
        counter, _, subject = name.partition(":")
        key = name
        if name.startswith(_COMMAND_COUNTER_PREFIXES):
            if not growth.get(f"command_s:{subject}"):
                continue
        elif subject and counter in ("full_scans", "scanned_rows"):
            scans = growth.get(f"full_scans:{subject}", 0.0)
            if growth.get(f"scanned_rows:{subject}", 0.0) < _SMALL_TABLE_ROW_THRESHOLD * max(1.0, scans):
                continue
            if scans < min_scans and not re.search(rf"\b{re.escape(subject.lower())}\b", texts):
                key = f"{counter}:"
        kept[key] = kept.get(key, 0.0) + value
    return kept


def _merge_server_settings(first: DatabaseSetup | None, last: DatabaseSetup | None) -> DatabaseSetup | None:
    """Merge the server's durability settings from before and after a phase. A guarantee that changed during the phase
    becomes unknown."""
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


def _have_server_pids_changed(before: CounterSample, after: CounterSample) -> bool:
    return bool(before.background_pids and after.background_pids) and before.background_pids.isdisjoint(
        after.background_pids
    )


def _has_restarted(before: CounterSample, after: CounterSample, min_elapsed_s: float, max_elapsed_s: float) -> bool:
    """Return whether the server restarted between two samples, given the minimum and maximum time between them."""
    uptime_s = after.counters.get("uptime_s", math.inf)
    expected_s = before.counters.get("uptime_s", 0.0) + min_elapsed_s
    if uptime_s <= max_elapsed_s + _UPTIME_TOLERANCE_S and uptime_s < expected_s - _UPTIME_TOLERANCE_S:
        return True
    is_same = (
        after.server_id == before.server_id
        and abs(uptime_s - expected_s) <= max_elapsed_s - min_elapsed_s + _UPTIME_TOLERANCE_S
    )
    return is_same and _have_server_pids_changed(before, after)


def _counter_deltas(first: _TimestampedServerStats, last: _TimestampedServerStats) -> tuple[ServerCounters, str]:
    """Return how much the server counters grew between two readings. Also return a message if a server was skipped
    because it was replaced, reset or unreachable."""
    min_elapsed_s, max_elapsed_s = last.requested_at_s - first.received_at_s, last.received_at_s - first.requested_at_s
    growth: dict[str, float] = {}
    restarted, replaced, servers, gap = [], [], 0, ""
    for address, before in first.server_stats.counters_by_server.items():
        after = last.server_stats.counters_by_server.get(address)
        if after is not None and _has_restarted(before, after, min_elapsed_s, max_elapsed_s):
            restarted.append(address)
            continue
        if after is None or after.server_id != before.server_id or _have_server_pids_changed(before, after):
            is_explained = address == last.server_stats.unresponsive_server or (
                last.server_stats.missing_data_reason and not last.server_stats.counters_by_server
            )
            if not is_explained:
                gap = f"the counters of {address} (at the end, another server or none responded)"
            if after is not None:
                replaced.append(address)
            continue
        # Redis lists a command only after its first call.
        known = (
            name for name in after.counters if name in before.counters or name.startswith(_COMMAND_COUNTER_PREFIXES)
        )
        grown = {name: after.counters[name] - before.counters.get(name, 0.0) for name in known}
        grown.pop("uptime_s", None)
        if grown.get("requests", 0.0) < 0:
            gap = f"the counters of {address} (they were reset)"
            continue
        servers += 1
        for name, value in grown.items():
            growth[name] = round(growth.get(name, 0.0) + max(0.0, value), 6)
    reading = first.server_stats
    if reading.counters_by_server and all(map(is_on_this_machine, reading.counters_by_server)):
        growth |= {name: ticks - first.host_cpu_ticks.get(name, ticks) for name, ticks in last.host_cpu_ticks.items()}
    requests = {**_DEFAULT_REQUESTS_PER_RECORD, **reading.max_requests_by_operation}
    requests["READ_MODIFY_WRITE"] = requests["READ"] + requests["UPDATE"]
    counters = ServerCounters(
        seconds=round(max_elapsed_s, 3),
        servers=servers,
        growth=growth,
        restarted=tuple(restarted),
        replaced=tuple(replaced),
        lag_s=reading.counter_lag_s,
        requests_per_record=requests,
        cache_setting=reading.cache_size_setting_name,
        is_tidb=reading.is_tidb,
        cost_basis=reading.cost_basis,
    )
    return counters, gap
