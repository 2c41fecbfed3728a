"""The settings and counters of Redis."""

from __future__ import annotations

import asyncio
import re
from typing import TYPE_CHECKING

from ycsbpy.drivers.servers.watcher import EVERYTHING, Reading, Sample, Table, chosen, size_text, translated
from ycsbpy.errors import ClusterError
from ycsbpy.measure.server_facts import Setup

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.drivers.servers.redis.router import Router, Server

__all__ = ["info_of", "read_redis"]

_COUNTERS: Table = {
    "uptime_in_seconds": ("uptime_s", 1),
    "evicted_keys": ("evictions", 1),
    # Since Redis 7.2. Each pass of the event loop writes the log at most once.
    "eventloop_duration_aof_sum": ("sync_s", 1e-6),
    "eventloop_cycles": ("most_syncs", 1),
}
_NOT_COUNTED = ("hlen", "hkeys", "hdel", "exists", "asking", "ping", "info", "replconf", "cluster", "config")
"""Commands for the upkeep of servers, and those of which an operation needs a varying number."""
_SETTINGS = ("maxmemory", "maxmemory-policy", "io-threads", "save")


async def info_of(router: Router, server: Server, *sections: str) -> dict[str, str]:
    """The fields of ``INFO``; none if the server fails, or if a proxy or an ACL refuses it."""
    try:
        text = await router.demand(server, "INFO", *sections)
    except ClusterError:
        return {}
    return dict(re.findall(r"^([\w|]+):(\S+)", text.decode(errors="replace"), re.MULTILINE))


async def read_redis(router: Router, *, has_info: bool, has_hashes: bool) -> Reading:
    if not has_info:  # twemproxy would close the connection, which the notes need
        return Reading(gap=f"{EVERYTHING} (a proxy or an ACL refuses INFO)")
    masters = router.masters()
    answers = await asyncio.gather(*(_read_one(router, master) for master in masters))
    samples, setups, gap = {}, [], ""
    for master, (info, settings) in zip(masters, answers, strict=True):
        address = master.connector.place.removeprefix("redis at ")
        if not info:
            gap = f"the counters of {address} (no answer to INFO)"
            continue
        samples[address] = Sample(_counters(info))
        setups.append(_setup(info, settings))
    if not setups:
        return Reading(gap=gap)
    setup = min(setups, key=lambda each: bool(each.syncs))  # a cluster promises what its weakest master does
    if setup.syncs is None:
        gap = gap or "whether Redis syncs its writes (it refuses CONFIG GET)"
    return Reading(samples, setup, gap, requests_per_record={"UPDATE": 1 if has_hashes else 2})


async def _read_one(router: Router, server: Server) -> tuple[dict[str, str], dict[str, str]]:
    info, settings = await info_of(router, server, "all"), {}
    if not info:
        return {}, {}
    info |= await info_of(router, server, "debug")
    for name in ("appendfsync", "io-threads", "save"):  # before Redis 7, it takes only one
        try:
            answer = await router.demand(server, "CONFIG", "GET", name)
        except ClusterError:
            break
        if answer:
            settings[name] = answer[1].decode(errors="replace")
    return info, settings


def _counters(info: Mapping[str, str]) -> dict[str, float]:
    counters = translated(_COUNTERS, info)
    for name, text in info.items():
        command = name.removeprefix("cmdstat_").partition("|")[0]
        if (calls := re.match(r"calls=(\d+)", text)) and command not in _NOT_COUNTED:
            counters["requests"] = counters.get("requests", 0.0) + int(calls[1])
    return counters


def _setup(info: Mapping[str, str], settings: Mapping[str, str]) -> Setup:
    """Redis never waits for a replica, unless a client sends ``WAIT``."""
    syncs, deciding = None, {}
    if info.get("aof_enabled") == "0":
        syncs, deciding = False, {"appendonly": "no"}
    elif "aof_enabled" in info and "appendfsync" in settings:
        syncs, deciding = settings["appendfsync"] == "always", chosen(["appendfsync"], settings)
    values = {
        **settings,
        "maxmemory": size_text(info.get("maxmemory")),
        "maxmemory-policy": info.get("maxmemory_policy"),
    }
    return Setup(syncs, 1, 0, deciding, chosen(_SETTINGS, values))
