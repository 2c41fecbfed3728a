"""Says when Redis has lost records during a phase, by its own counters, and what missing records have cost."""

from __future__ import annotations

import asyncio
import re
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.errors import ClusterError
from ycsbpy.measure.problems import Problem, worst_first
from ycsbpy.wording import counted

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.drivers.servers.redis.router import Router, Server
    from ycsbpy.measure.summary import Summary

__all__ = ["RedisWatcher", "info_of"]

_CAREFUL = Problem(
    "Slower updates",
    "after a miss, updates first ask whether their record exists; -p blindupdates=true writes without asking",
)


async def info_of(router: Router, server: Server) -> dict[str, str]:
    """The fields of ``INFO``; none if the server fails, or if a proxy or an ACL refuses it."""
    try:
        text = await router.demand(server, "INFO")
    except ClusterError:
        return {}
    return dict(re.findall(r"^(\w+):(\S+)", text.decode(errors="replace"), re.MULTILINE))


class RedisWatcher:
    def __init__(self, router: Router, servers: Sequence[Server], *, has_hashes: bool) -> None:
        self._router = router
        self._servers = servers
        self._has_hashes = has_hashes
        self._before: list[dict[str, str]] = []

    async def begin(self) -> None:
        self._before = await self._infos()

    async def end(self, summary: Summary) -> Summary:
        problems, evicted = [], 0
        for server, before, after in zip(self._servers, self._before, await self._infos(), strict=False):
            if before and after and before.get("run_id") != after.get("run_id"):
                text = f"{server.connector.place} has restarted; it keeps only the records that it had saved"
                problems.append(Problem("Server restarted", text))
            elif before.get("evicted_keys", "").isdecimal() and after.get("evicted_keys", "").isdecimal():
                evicted += int(after["evicted_keys"]) - int(before["evicted_keys"])
        if evicted > 0:
            text = f"Redis evicted {counted(evicted, 'key')} to stay below its maxmemory"
            problems.append(Problem("Keys evicted", text))
        if self._has_hashes and _has_missed_updates(summary):
            problems.append(_CAREFUL)
        return replace(summary, problems=worst_first([*summary.problems, *problems]))

    async def _infos(self) -> list[dict[str, str]]:
        return await asyncio.gather(*(info_of(self._router, server) for server in self._servers))


def _has_missed_updates(summary: Summary) -> bool:
    counts = {name: series.count for name, series in summary.series.items()}
    return any(counts.get(kind) and counts.get(f"{kind}-NOT_FOUND") for kind in ("UPDATE", "BATCH_UPDATE"))
