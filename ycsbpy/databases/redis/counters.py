"""Reads Redis's settings and ``INFO`` counters."""

from __future__ import annotations

import asyncio
import re
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.databases.common.watcher import (
    SERVER_STATS_DISPLAY_NAME,
    CounterConversionTable,
    CounterSample,
    ServerStatsSnapshot,
    format_byte_size,
    format_settings_for_report,
    normalize_server_counters,
)
from ycsbpy.databases.redis.roles import master_address_of_replica, parse_info_reply
from ycsbpy.errors import ClusterError
from ycsbpy.measure.server_info import DatabaseSetup

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ycsbpy.databases.redis.router import Router, ServerConnections

_COUNTER_BY_INFO_FIELD: CounterConversionTable = {
    "uptime_in_seconds": ("uptime_s", 1),
    "evicted_keys": ("evictions", 1),
    # Since Redis 7.2. Each pass of the event loop writes the log at most once.
    "eventloop_duration_aof_sum": ("sync_s", 1e-6),
    "eventloop_cycles": ("most_syncs", 1),
}
_COMMANDS_NOT_COUNTED_AS_REQUESTS = (
    "hlen",
    "hkeys",
    "hdel",
    "exists",
    "asking",
    "ping",
    "info",
    "replconf",
    "cluster",
    "config",
)
"""Commands that are ignored when Redis's request count is compared with the benchmark's operation count.

These are administrative commands, and helper commands that the driver sends only for some operations.
"""
_COMMANDS_EXCLUDED_FROM_TIMINGS = ("ping", "info", "config", "command", "cluster")
"""Commands excluded from the timings, because ycsbpy itself sends them before and after a phase."""
_STATS_FETCH_TIMEOUT_S = 2.0
_REPORTED_SETTINGS = ("maxmemory", "maxmemory-policy", "io-threads", "save")
_NO_APPENDFSYNC_SETTING_NAME = "no-appendfsync-on-rewrite"


class _FsyncPolicy(NamedTuple):
    """Whether writes wait for an fsync, and the settings that decide this. If ``waits_for_sync`` is ``None``,
    ``why_policy_is_unknown`` gives the reason."""

    waits_for_sync: bool | None
    settings: Mapping[str, str]
    why_policy_is_unknown: str = ""


class _MasterInfoAndConfig(NamedTuple):
    """One master's replies to ``INFO`` and ``CONFIG GET``. Both are empty if the master did not respond."""

    info: Mapping[str, str]
    settings: Mapping[str, str]


async def fetch_info(router: Router, server: ServerConnections, *sections: str) -> dict[str, str]:
    """Fetch the fields of ``INFO``. The result is empty if the server fails, or a proxy or ACL rejects the command."""
    try:
        return parse_info_reply(await router.execute(server, "INFO", *sections))
    except ClusterError:
        return {}


async def read_redis_stats(
    router: Router, *, has_info: bool, has_hashes: bool, is_scenario: bool = False
) -> ServerStatsSnapshot:
    if not has_info:  # twemproxy would close the metadata connection
        return ServerStatsSnapshot(missing_data_reason=f"{SERVER_STATS_DISPLAY_NAME} (a proxy or an ACL rejects INFO)")
    masters = router.masters()
    replies = await asyncio.gather(*(_fetch_info_with_timeout(router, master) for master in masters))
    samples, unresponsive = {}, ""
    for master, (info, _) in zip(masters, replies, strict=True):
        address = master.connector.address
        if info:
            samples[address] = CounterSample(_parse_counters(info), server_id=info.get("run_id", ""))
        else:
            unresponsive = address
    requests = {"UPDATE": 1 if has_hashes else 2}
    if unresponsive:  # the settings of the other masters say nothing about this one
        missing_reason = f"the counters of {unresponsive} (no response to INFO)"
        return ServerStatsSnapshot(
            samples,
            missing_data_reason=missing_reason,
            max_requests_by_operation=requests,
            unresponsive_server=unresponsive,
        )
    syncs = _merge_fsync_policies([_fsync_policy(*reply) for reply in replies])
    setup = DatabaseSetup(
        syncs.waits_for_sync,
        copies=1,  # Redis waits for replicas only after WAIT, which we do not send; min-replicas-to-write only refuses
        write_settings=syncs.settings,
        settings=_merge_settings(_reported_settings(*reply) for reply in replies),
        layout=_describe_data_type_and_topology(
            router, replies[0].info, has_hashes=has_hashes, is_scenario=is_scenario
        ),
    )
    if "MemoryDB" in replies[0].info.get("os", ""):  # it acknowledges a write when a log in several zones has it
        setup = DatabaseSetup(settings=setup.settings, layout=setup.layout)
    return ServerStatsSnapshot(samples, setup, syncs.why_policy_is_unknown, max_requests_by_operation=requests)


async def _fetch_info_with_timeout(router: Router, server: ServerConnections) -> _MasterInfoAndConfig:
    """Read one master's info and settings. With several masters, a timeout keeps a hung one from blocking the rest."""
    try:
        async with asyncio.timeout(_STATS_FETCH_TIMEOUT_S if len(router.masters()) > 1 else None):
            return await _fetch_info_and_config(router, server)
    except TimeoutError:
        return _MasterInfoAndConfig({}, {})


async def _fetch_info_and_config(router: Router, server: ServerConnections) -> _MasterInfoAndConfig:
    info, settings = await fetch_info(router, server, "all"), {}
    if not info:
        return _MasterInfoAndConfig({}, {})
    info |= await fetch_info(router, server, "debug")
    for name in (
        "appendfsync",
        _NO_APPENDFSYNC_SETTING_NAME,
        "io-threads",
        "save",
    ):
        # Before Redis 7, one name per call.
        try:
            reply = await router.execute(server, "CONFIG", "GET", name)
        except ClusterError:
            break
        if reply:
            settings[name] = reply[1].decode(errors="replace")
    return _MasterInfoAndConfig(info, settings)


def _parse_counters(info: Mapping[str, str]) -> dict[str, float]:
    counters = normalize_server_counters(_COUNTER_BY_INFO_FIELD, info)
    for name, text in info.items():
        command = name.removeprefix("cmdstat_").partition("|")[0]
        stats = re.match(r"calls=(\d+)(?:,usec=(\d+))?", text)
        if stats is None:
            continue
        if command not in _COMMANDS_NOT_COUNTED_AS_REQUESTS:
            counters["requests"] = counters.get("requests", 0.0) + int(stats[1])
        if stats[2] and command not in _COMMANDS_EXCLUDED_FROM_TIMINGS:
            shown = name.removeprefix("cmdstat_").replace("|", " ").upper()
            counters |= {f"commands:{shown}": int(stats[1]), f"command_s:{shown}": int(stats[2]) / 1e6}
    return counters


def _fsync_policy(info: Mapping[str, str], settings: Mapping[str, str]) -> _FsyncPolicy:
    if info.get("aof_enabled") == "0":
        return _FsyncPolicy(waits_for_sync=False, settings={"appendonly": "no"})
    if "aof_enabled" not in info or "appendfsync" not in settings:
        return _FsyncPolicy(
            waits_for_sync=None,
            settings={},
            why_policy_is_unknown="whether Redis syncs its writes (it rejects CONFIG GET)",
        )
    if settings["appendfsync"] == "always" and settings.get(_NO_APPENDFSYNC_SETTING_NAME) == "yes":
        missing_reason = "which writes Redis syncs (none while it saves, or rewrites its log)"
        return _FsyncPolicy(
            waits_for_sync=None,
            settings=format_settings_for_report(["appendfsync", _NO_APPENDFSYNC_SETTING_NAME], settings),
            why_policy_is_unknown=missing_reason,
        )
    return _FsyncPolicy(
        waits_for_sync=settings["appendfsync"] == "always",
        settings=format_settings_for_report(["appendfsync"], settings),
    )


def _merge_fsync_policies(masters: Sequence[_FsyncPolicy]) -> _FsyncPolicy:
    settings = _merge_settings(master.settings for master in masters)
    if len({master.waits_for_sync for master in masters} - {None}) > 1:
        return _FsyncPolicy(
            waits_for_sync=None,
            settings=settings,
            why_policy_is_unknown="which writes Redis syncs (its masters differ)",
        )
    if unknown := [master for master in masters if master.waits_for_sync is None]:
        return unknown[0]._replace(settings=settings)
    return masters[0]._replace(settings=settings)


def _reported_settings(info: Mapping[str, str], settings: Mapping[str, str]) -> dict[str, str]:
    memory = {"maxmemory": format_byte_size(info.get("maxmemory")), "maxmemory-policy": info.get("maxmemory_policy")}
    return format_settings_for_report(_REPORTED_SETTINGS, {**settings, **memory})


def _merge_settings(masters: Iterable[Mapping[str, str]]) -> dict[str, str]:
    """Merge the settings of all masters. Differing values are joined, as in ``always or no``."""
    values: dict[str, set[str]] = {}
    for settings in masters:
        for name, value in settings.items():
            values.setdefault(name, set()).add(value)
    return {name: " or ".join(sorted(found)) for name, found in values.items()}


def _describe_data_type_and_topology(
    router: Router, info: Mapping[str, str], *, has_hashes: bool, is_scenario: bool
) -> str:
    records = "hashes" if has_hashes else "strings with JSON"
    if is_scenario:
        records = "keys"
    if router.is_cluster:
        count = len(router.masters())
        return f"{records} in a cluster with {count:,} {'master' if count == 1 else 'masters'}"
    if master := master_address_of_replica(info):
        return f"{records} on a replica of {master}"
    return "" if has_hashes or is_scenario else records
