"""Keeps a job below Redis's ``maxmemory``, at which it evicts other applications' keys or rejects their writes.

A job that is known not to fit is refused. Every job that writes is also watched, and stopped before the limit. Only a
cache that holds nothing but benchmarks' keys may be filled.
"""

import asyncio
import math
import re
from contextlib import nullcontext
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.databases.common.space_limit import SpaceWatch, reserve_of
from ycsbpy.databases.common.watcher import format_byte_size
from ycsbpy.databases.redis.counters import fetch_info
from ycsbpy.databases.redis.key_sample import describe_foreign_keys, measure_table
from ycsbpy.drivers.force import refuse_unless_forced
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.ops import OpKind
from ycsbpy.workload.registry import settings_of

if TYPE_CHECKING:
    from collections.abc import Mapping
    from contextlib import AbstractAsyncContextManager

    from ycsbpy.databases.redis.driver import RedisDriver
    from ycsbpy.databases.redis.router import Router
    from ycsbpy.drivers.database import JobToValidate
    from ycsbpy.jobs.job import Job
    from ycsbpy.jobs.running_job import RunningJob

_MAX_GROWTH_BYTES_PER_S, _MAX_OPERATIONS_PER_S = 1e9, 100_000
_MIN_POLL_INTERVAL_S = 0.002
_GROWTH_WINDOW_S, _LOOK_AHEAD_WINDOWS = 0.25, 2
"""A job that grows beyond its plan is stopped half a second early, because a poll may be late on a busy machine."""
_SCENARIO_GROWTH_WINDOW_S = 0.01
"""A scenario's clients share the event loop with the polls, so they cannot get far ahead."""
_FIRST_POLL_S = 0.05
_JOB_BYTES, _CONNECTION_BYTES = 128 * 1024, 24 * 1024
"""What Redis takes for a job's metadata and statistics of commands, and for the buffers of each connection."""
_MAX_PACKED_VALUE_BYTES, _MAX_PACKED_FIELDS = 64, 512
"""Up to these sizes, Redis by default packs a hash into one allocation."""
_KEY_BYTES, _HASH_TABLE_BYTES, _HASH_ENTRY_BYTES = 88, 64, 36
_STRING_HEADER_BYTES, _PACKED_FIELD_BYTES, _JSON_FIELD_BYTES = 6, 4, 6


class _Memory(NamedTuple):
    """A master's ``maxmemory``, and what is left of it."""

    quota: float
    free: float
    policy: str
    can_evict: bool
    """Whether it evicts keys with a TTL, and has some."""


class _Inserts(NamedTuple):
    """At most how many records all workers insert, and their bytes in Redis. Unless ``is_whole``, more bytes follow."""

    records: float
    bytes: float
    is_whole: bool


async def check_memory(
    running: RunningJob, driver: RedisDriver, intent: JobToValidate
) -> AbstractAsyncContextManager[None]:
    """Refuse a job that does not fit, and return a context that watches the memory."""
    router, job = driver.catalog_router, running.job
    if (memory := await _read_fullest_master(router)) is None:
        return nullcontext()
    others = "" if memory.policy == "noeviction" else await describe_foreign_keys(driver, intent)
    if not others and memory.policy.startswith("allkeys"):
        return nullcontext()
    may_evict = not others and intent.is_scenario  # the other policies evict only keys with a TTL
    harm = f"may evict {others}" if others else "rejects the writes of all its clients"
    danger = f"at its maxmemory of {format_byte_size(memory.quota)}, Redis {harm}"
    advice = "raise maxmemory"
    if others and intent.is_scenario:
        advice += ", or list the scenario's own prefixes in tables="

    masters = len(router.masters())
    inserts, buffers = _estimate_inserts(job, intent), _buffer_bytes(job, driver, intent)
    needed, room = inserts.bytes / masters + buffers, memory.free
    if intent.loads_records and needed > room - reserve_of(memory.quota, room):
        room += await _replaced_bytes(router, intent, inserts.records) / masters
    reserve = reserve_of(memory.quota, room)
    allowed = max(0, room - reserve)
    if needed > allowed and not (may_evict and memory.can_evict):
        amount = f"{'about' if inserts.is_whole else 'over'} {format_byte_size(needed)}"
        where = " on each master" if masters > 1 else ""
        danger = f"this job needs {amount}{where}, and may take {format_byte_size(allowed)}: {danger}"
        advice = f"write fewer records, or {advice}" if buffers < allowed else advice
        running.report_problem(refuse_unless_forced(intent.config, danger, advice))
        return nullcontext()
    watch = SpaceWatch(
        read_free=partial(_read_free, router, may_evict=may_evict),
        reserve=reserve,
        max_growth_bytes_per_s=_MAX_GROWTH_BYTES_PER_S,
        min_poll_interval_s=_MIN_POLL_INTERVAL_S,
        look_ahead=_LOOK_AHEAD_WINDOWS,
        growth_window_s=_SCENARIO_GROWTH_WINDOW_S if intent.is_scenario else _GROWTH_WINDOW_S,
        planned_free=min(room - needed if inserts.is_whole else math.inf, memory.free - buffers),
    )
    return watch.stopping(running, memory.free, make_problem(ProblemKind.MEMORY_ALMOST_FULL, f"{danger}; {advice}"))


def _estimate_inserts(job: Job, intent: JobToValidate) -> _Inserts:
    """Estimate a job's inserts. Of a run with a time limit, count those that could precede its first poll."""
    settings, run = settings_of(job.workload), job.settings
    if settings is None:
        return _Inserts(math.inf, job.workload.load_bytes() if intent.loads_records else 0, is_whole=False)
    length: float = settings.fieldlength
    if intent.config.text("fieldlengthdistribution") != "constant":
        length = job.workload.load_bytes() / max(1, settings.insertcount) / len(settings.fieldnames)
    is_hash = intent.config.text("redis.datatype") == "hash"
    size = estimate_record_bytes(len(settings.fieldnames), length, is_hash=is_hash)
    if intent.loads_records:
        return _Inserts(settings.insertcount, settings.insertcount * size, is_whole=True)
    share = settings.proportions[OpKind.INSERT] / (sum(settings.proportions) or 1)
    operations = run.max_operations or math.inf
    is_whole = math.isfinite(operations) and not run.time_limit_s
    if not is_whole:
        rate = min(run.target_rate or math.inf, _MAX_OPERATIONS_PER_S, _MAX_GROWTH_BYTES_PER_S / size)
        operations = min(operations, rate * _FIRST_POLL_S)
    return _Inserts(operations * share, operations * share * size, is_whole)


def estimate_record_bytes(fields: int, length: float, *, is_hash: bool) -> float:
    """Estimate by how much a record with that many fields of that length raises ``used_memory``."""
    name = len(f"field{fields - 1}")
    if not is_hash:
        return _KEY_BYTES + _allocated(fields * (name + 4 * math.ceil(length / 3) + _JSON_FIELD_BYTES))
    if length <= _MAX_PACKED_VALUE_BYTES and fields <= _MAX_PACKED_FIELDS:
        return _KEY_BYTES + _allocated(fields * (name + length + _PACKED_FIELD_BYTES))
    return _KEY_BYTES + _HASH_TABLE_BYTES + fields * (_HASH_ENTRY_BYTES + _allocated(length))


def _allocated(length: float) -> int:
    """Return what jemalloc takes for a string. It has four size classes for each power of two."""
    size = math.ceil(length) + _STRING_HEADER_BYTES
    step = max(8, 1 << max(0, (size - 1).bit_length() - 3))
    return math.ceil(size / step) * step


def _buffer_bytes(job: Job, driver: RedisDriver, intent: JobToValidate) -> float:
    """Estimate what a master takes for the job itself, and for the requests in flight."""
    clients, masters = job.settings.clients, len(driver.catalog_router.masters())
    connections = driver.settings.connections_per_master(1 if intent.is_scenario else clients, masters)
    return _JOB_BYTES + connections * _CONNECTION_BYTES + clients * intent.max_record_bytes / masters


async def _replaced_bytes(router: Router, intent: JobToValidate, count: float) -> float:
    """Estimate the memory of the records that a load of ``count`` records drops or writes again."""
    table = await measure_table(router, intent.table)
    if intent.drops_table or not table.keys:
        return table.bytes
    replaced = min(count, max(0, table.keys - intent.config.integer("insertstart")))
    return table.bytes * replaced / table.keys


async def _read_free(router: Router, *, may_evict: bool) -> float | None:
    memory = await _read_fullest_master(router)
    return None if memory is None or (may_evict and memory.can_evict) else memory.free


async def _read_fullest_master(router: Router) -> _Memory | None:
    """Return ``None`` if no master has a limit, or tells it."""
    replies = await asyncio.gather(*(fetch_info(router, master) for master in router.masters()))
    return min(filter(None, map(_parse_memory, replies)), key=lambda memory: memory.free, default=None)


def _parse_memory(info: Mapping[str, str]) -> _Memory | None:
    try:
        quota, used = int(info["maxmemory"]), int(info["used_memory"]) - int(info.get("mem_not_counted_for_evict", 0))
    except KeyError, ValueError:
        return None
    policy = info.get("maxmemory_policy", "noeviction")
    has_ttls = any(re.match(r"keys=\d+,expires=[1-9]", text) for text in info.values())
    return _Memory(quota, quota - used, policy, policy.startswith("volatile") and has_ttls) if quota else None
