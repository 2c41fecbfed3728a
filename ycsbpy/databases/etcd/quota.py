"""Keeps a job within etcd's space quota, beyond which etcd rejects the writes of all its clients.

A load that cannot fit is refused. What a run adds depends on etcd's compactions, so every job that writes is also
watched, and stopped before the quota.
"""

import asyncio
import math
from contextlib import asynccontextmanager
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.databases.common.space_limit import SpaceWatch, reserve_of
from ycsbpy.databases.common.watcher import format_byte_size
from ycsbpy.databases.etcd.counters import fetch_metrics
from ycsbpy.drivers.force import refuse_unless_forced
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.workload.registry import settings_of

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from ycsbpy.databases.etcd.members import EtcdConnector, MemberConnections
    from ycsbpy.drivers.database import JobToValidate
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.workload.base import Workload

_DEFAULT_QUOTA_BYTES = 2 * 2**30
_PAGE_BYTES, _PAGE_FILL, _MIN_RECORDS_PER_NODE = 4096, 0.9, 2
"""How etcd's storage engine, bbolt, packs records."""
_FIELD_OVERHEAD_BYTES, _RECORD_OVERHEAD_BYTES = 8, 45
_MAX_GROWTH_BYTES_PER_S = 200e6
_MIN_POLL_INTERVAL_S = 0.05
_LOOK_AHEAD_POLLS = 3
_ADVICE = "compact and defragment etcd, or raise its --quota-backend-bytes"


class _Space(NamedTuple):
    """The bytes of a member's database. ``size`` is what the quota limits, and includes pages that can be reused."""

    size: float
    in_use: float
    quota: float

    @property
    def free(self) -> float:
        return self.quota - self.size

    @property
    def reserve(self) -> float:
        return reserve_of(self.quota, self.free)

    def __str__(self) -> str:
        return f"etcd holds {format_byte_size(self.in_use)}, and rejects all writes at {format_byte_size(self.quota)}"


@asynccontextmanager
async def stay_within_quota(
    running: RunningJob, members: MemberConnections, intent: JobToValidate
) -> AsyncIterator[None]:
    if not intent.writes_data:
        yield
        return
    needed = _stored_bytes(running.job.workload) if intent.loads_records else 0
    space = await _read_fullest_member(members)
    known = space or _Space(0, 0, _DEFAULT_QUOTA_BYTES)
    if known.in_use + needed > known.quota - known.reserve:
        state = str(space or "etcd does not serve /metrics, so its default quota of 2 GiB is assumed")
        danger = f"this load needs about {format_byte_size(needed)}, but {state}" if needed else state
        advice = f"load fewer records, {_ADVICE}" if needed else _ADVICE
        running.report_problem(refuse_unless_forced(intent.config, danger, advice))
        yield
    elif space is None or math.isinf(space.quota):
        yield
    else:
        watch = SpaceWatch(
            read_free=partial(_read_free, members),
            reserve=space.reserve,
            max_growth_bytes_per_s=_MAX_GROWTH_BYTES_PER_S,
            min_poll_interval_s=_MIN_POLL_INTERVAL_S,
            look_ahead=_LOOK_AHEAD_POLLS,
        )
        danger = f"etcd would soon reject all writes, at its quota of {format_byte_size(space.quota)}"
        problem = make_problem(ProblemKind.DISK_ALMOST_FULL, f"{danger}; {_ADVICE}")
        async with watch.stopping(running, space.free, problem):
            yield


def _stored_bytes(workload: Workload) -> float:
    """Estimate by how much a load grows etcd's database. Without YCSB's records, only keys and values are counted."""
    total, settings = workload.load_bytes(), settings_of(workload)
    if not total or settings is None or not settings.insertcount:
        return total
    in_base64 = total / settings.insertcount * 4 / 3
    record = in_base64 + _FIELD_OVERHEAD_BYTES * len(settings.fieldnames) + _RECORD_OVERHEAD_BYTES
    per_node = max(_MIN_RECORDS_PER_NODE, _PAGE_FILL * _PAGE_BYTES // record)
    return settings.insertcount / per_node * math.ceil(per_node * record / _PAGE_BYTES) * _PAGE_BYTES


async def _read_free(members: MemberConnections) -> float | None:
    space = await _read_fullest_member(members)
    return None if space is None else space.free


async def _read_fullest_member(members: MemberConnections) -> _Space | None:
    spaces = await asyncio.gather(*(asyncio.to_thread(_read_space, member) for member in members.connected_members()))
    return min(filter(None, spaces), key=lambda space: space.free, default=None)


def _read_space(member: EtcdConnector) -> _Space | None:
    metrics = fetch_metrics(member)
    if isinstance(metrics, str):
        return None
    try:
        size = float(metrics["etcd_mvcc_db_total_size_in_bytes"])
        in_use = float(metrics["etcd_mvcc_db_total_size_in_use_in_bytes"])
        quota = float(metrics["etcd_server_quota_backend_bytes"])
    except KeyError, ValueError:
        return None
    return _Space(size, in_use, quota if quota > 0 else math.inf)
