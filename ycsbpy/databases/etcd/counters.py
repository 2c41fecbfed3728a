"""Reads etcd's counters from ``/metrics`` on each member's client address."""

import asyncio
import math
import re
import time
from dataclasses import replace
from http import HTTPStatus
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.common.connections import one_line_message
from ycsbpy.databases.common.watcher import (
    CounterConversionTable,
    CounterSample,
    ServerStatsSnapshot,
    format_byte_size,
    format_settings_for_report,
    normalize_server_counters,
)
from ycsbpy.errors import ClusterError
from ycsbpy.measure.server_info import DatabaseSetup
from ycsbpy.proto.etcdpb_pb2 import MemberListRequest
from ycsbpy.webclient import http_request

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Mapping, Sequence

    from ycsbpy.databases.etcd.members import EtcdConnector

_COUNTER_BY_ETCD_METRIC: CounterConversionTable = {
    "process_start_time_seconds": ("uptime_s", -1),
    "etcd_disk_wal_fsync_duration_seconds_count": ("syncs", 1),
    "etcd_disk_wal_fsync_duration_seconds_sum": ("sync_s", 1),
    "Range": ("requests", 1),
    "Put": ("requests", 1),
    "DeleteRange": ("requests", 1),
    "Txn": ("requests", 1),
}
_UNLABELLED_METRIC_PATTERN = re.compile(r"^(\w+) (\S+)$", re.MULTILINE)
_GRPC_CALLS_PATTERN = re.compile(
    r'^grpc_server_started_total\{grpc_method="(\w+)",grpc_service="etcdserverpb.KV".* (\S+)$', re.MULTILINE
)
_SERVER_ID_PATTERN = re.compile(r'^etcd_server_id\{(server_id)="(\w+)"', re.MULTILINE)
_HTTP_TIMEOUT_S = 2.0
_MAX_RESPONSE_BYTES = 16 << 20
_SERVER_VERSION_PATTERN = re.compile(r'^etcd_server_version\{(server_version)="([\w.-]{1,40})"', re.MULTILINE)
_WAL_BYTES_METRIC = "etcd_disk_wal_write_bytes_total"
_FSYNCS_AT_STARTUP, _WAL_SEGMENT_BYTES = 2, 64_000_000
"""The number of fsyncs when etcd creates its write-ahead log (WAL), and the size of one WAL segment.

Used to detect ``--unsafe-no-fsync``. With that flag, etcd syncs only at startup and once per new segment, so a higher
fsync count proves that the flag is off.
"""
_PUTS_TO_DETECT_DISABLED_FSYNC = 4
_ACK_BEFORE_FSYNC_VERSION_PATTERN = re.compile(r"3\.([0-3]\.\d+|4\.(1?\d|20)|5\.[0-4])\b")
"""Matches versions before 3.4.21 and 3.5.5, in which a single-member cluster acknowledges a write before its fsync has
finished (etcd issue 14370)."""


async def read_etcd_stats(
    members: Sequence[EtcdConnector], send: Callable[[object], Awaitable[Any]]
) -> ServerStatsSnapshot:
    responses = await asyncio.gather(*(asyncio.to_thread(fetch_metrics, member) for member in members))
    samples, found, missing_reason, unresponsive = {}, [], "", ""
    for member, metrics in zip(members, responses, strict=True):
        if isinstance(metrics, str):
            missing_reason, unresponsive = f"the counters of {member.address} (/metrics: {metrics})", member.address
            continue
        counters = normalize_server_counters(_COUNTER_BY_ETCD_METRIC, metrics)
        if "uptime_s" in counters:
            counters["uptime_s"] += time.time()
        samples[member.address] = CounterSample(counters, metrics["server_id"])
        found.append(metrics)
    try:
        listed = (await send(MemberListRequest())).members
    except ClusterError:
        listed, missing_reason = (), missing_reason or "the number of etcd's members (it does not list them)"
    voters = {f"{member.id:x}" for member in listed if not member.is_learner}
    by_identity = {metrics["server_id"]: metrics for metrics in found}
    if not voters <= by_identity.keys():
        missing_reason = missing_reason or "the syncs of the members that etcd.endpoints does not name"
    setup = _detect_durability([by_identity.get(voter, {}) for voter in voters])
    quota = format_byte_size(found[0].get("etcd_server_quota_backend_bytes")) if found else None
    setup = replace(setup, settings=format_settings_for_report(["quota-backend-bytes"], {"quota-backend-bytes": quota}))
    return ServerStatsSnapshot(
        samples, setup, missing_reason, max_requests_by_operation={"UPDATE": 2}, unresponsive_server=unresponsive
    )


def _detect_durability(voters: Sequence[Mapping[str, str]]) -> DatabaseSetup:
    """Determine how durable a write is when etcd acknowledges it.

    ``voters`` has the metrics of each voting member, or an empty mapping for a member that was not read.
    """
    if not voters:
        return DatabaseSetup()
    setup = DatabaseSetup(syncs=None, copies=len(voters) // 2 + 1, replicas=len(voters))
    syncs = set(map(_uses_fsync, voters))
    if syncs == {False}:
        return replace(setup, syncs=False, write_settings={"unsafe-no-fsync": "true"})
    version = voters[0].get("server_version", "")
    if len(voters) == 1 and _ACK_BEFORE_FSYNC_VERSION_PATTERN.match(version):
        return replace(setup, write_settings={"version": version})
    return replace(setup, syncs=True) if syncs == {True} else setup


def _uses_fsync(metrics: Mapping[str, str]) -> bool | None:
    """Infer from a member's counters whether it syncs writes to disk. etcd does not report its flags."""
    count = normalize_server_counters(_COUNTER_BY_ETCD_METRIC, metrics).get("syncs")
    if count is None or _WAL_BYTES_METRIC not in metrics:
        return None
    log_bytes = float(metrics[_WAL_BYTES_METRIC])
    new_segments = math.ceil(log_bytes / _WAL_SEGMENT_BYTES)  # rounded up: the WAL may have started nearly full
    if count > _FSYNCS_AT_STARTUP + new_segments:
        return True
    return False if float(metrics.get("Put", 0)) > _PUTS_TO_DETECT_DISABLED_FSYNC else None


def fetch_metrics(member: EtcdConnector) -> dict[str, str] | str:
    """Fetch an etcd member's ``/metrics``, or return an error message."""
    try:
        with http_request(member.address, "/metrics", _HTTP_TIMEOUT_S, member.tls) as response:
            if response.status != HTTPStatus.OK:
                return f"status {response.status}"
            text = response.read(_MAX_RESPONSE_BYTES).decode(errors="replace")
    except OSError as error:
        return error.strerror or one_line_message(error)
    metrics = dict(
        _UNLABELLED_METRIC_PATTERN.findall(text)
        + _GRPC_CALLS_PATTERN.findall(text)
        + _SERVER_ID_PATTERN.findall(text)
        + _SERVER_VERSION_PATTERN.findall(text)
    )
    return metrics if "server_id" in metrics else "not those of a member"
