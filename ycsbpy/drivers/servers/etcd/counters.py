"""The counters of etcd, from ``/metrics`` at the addresses for clients."""

from __future__ import annotations

import asyncio
import re
import time
from contextlib import closing
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from typing import TYPE_CHECKING, Any

from ycsbpy.drivers.servers.connections import one_line
from ycsbpy.drivers.servers.watcher import Reading, Sample, Table, chosen, size_text, translated
from ycsbpy.errors import ClusterError
from ycsbpy.measure.server_facts import Setup
from ycsbpy.proto.etcdpb_pb2 import MemberListRequest

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Mapping, Sequence

    from ycsbpy.drivers.servers.etcd.members import EtcdConnector

__all__ = ["read_etcd"]

_COUNTERS: Table = {
    "process_start_time_seconds": ("uptime_s", -1),
    "etcd_disk_wal_fsync_duration_seconds_count": ("syncs", 1),
    "etcd_disk_wal_fsync_duration_seconds_sum": ("sync_s", 1),
    "Range": ("requests", 1),
    "Put": ("requests", 1),
    "DeleteRange": ("requests", 1),
    "Txn": ("requests", 1),
}
_PLAIN = re.compile(r"^(\w+) (\S+)$", re.MULTILINE)
_CALLS = re.compile(
    r'^grpc_server_started_total\{grpc_method="(\w+)",grpc_service="etcdserverpb.KV".* (\S+)$', re.MULTILINE
)
_IDENTITY = re.compile(r'^etcd_server_id\{(server_id)="(\w+)"', re.MULTILINE)
_ANSWER_S = 2.0
_MOST_BYTES = 16 << 20
_FIRST_SYNCS = 2
"""A member that creates its log syncs it so often, also with ``--unsafe-no-fsync``."""


async def read_etcd(members: Sequence[EtcdConnector], ask: Callable[[object], Awaitable[Any]]) -> Reading:
    answers = await asyncio.gather(*(asyncio.to_thread(_metrics, member) for member in members))
    samples, found, gap = {}, [], ""
    for member, metrics in zip(members, answers, strict=True):
        if isinstance(metrics, str):
            gap = f"the counters of {member.address} (/metrics: {metrics})"
            continue
        counters = translated(_COUNTERS, metrics)
        if "uptime_s" in counters:
            counters["uptime_s"] += time.time()
        samples[member.address] = Sample(counters, metrics["server_id"])
        found.append(metrics)
    try:
        voters = sum(not member.is_learner for member in (await ask(MemberListRequest())).members)
    except ClusterError:
        voters, gap = 0, gap or "the number of etcd's members (it does not list them)"
    syncs = _syncs(found)
    quota = size_text(found[0].get("etcd_server_quota_backend_bytes")) if found else None
    setup = Setup(
        syncs,
        voters // 2 + 1 if voters else 0,
        voters,
        {"unsafe-no-fsync": "true"} if syncs is False else {},
        chosen(["quota-backend-bytes"], {"quota-backend-bytes": quota}),
    )
    return Reading(samples, setup, gap, requests_per_record={"UPDATE": 2})


def _syncs(members: Sequence[Mapping[str, str]]) -> bool | None:
    """etcd does not tell its flags, but its counters show whether it has served writes without syncs."""
    syncs = None
    for metrics in members:
        count = translated(_COUNTERS, metrics).get("syncs")
        if count is not None and count > _FIRST_SYNCS:
            syncs = True
        elif count is not None and float(metrics.get("Put", 0)) > 2 * _FIRST_SYNCS:
            return False
    return syncs


def _metrics(member: EtcdConnector) -> dict[str, str] | str:
    """The metrics, or why there are none. No proxy is used, and no redirection is followed."""
    connection = HTTPConnection(member.host, member.port, timeout=_ANSWER_S)
    if member.tls is not None:
        connection = HTTPSConnection(member.host, member.port, timeout=_ANSWER_S, context=member.tls)
    try:
        with closing(connection):
            connection.request("GET", "/metrics")
            with connection.getresponse() as answer:
                if answer.status != HTTPStatus.OK:
                    return f"status {answer.status}"
                text = answer.read(_MOST_BYTES).decode(errors="replace")
    except HTTPException:
        return "no valid HTTP"
    except OSError as error:
        return error.strerror or one_line(error)
    metrics = dict(_PLAIN.findall(text) + _CALLS.findall(text) + _IDENTITY.findall(text))
    return metrics if "server_id" in metrics else "not those of a member"
