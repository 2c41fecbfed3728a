"""Reads Redis's counters before and after a benchmark phase.

Also warns if updates were slowed down by existence checks. The driver adds these checks after an update hits a missing
record, to keep ``HSET`` from creating records.
"""

from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.databases.common.watcher import ServerStatsMonitor
from ycsbpy.databases.redis.counters import read_redis_stats
from ycsbpy.measure.facts import with_observed
from ycsbpy.measure.problems import ProblemKind, make_problem

if TYPE_CHECKING:
    from ycsbpy.databases.redis.router import Router
    from ycsbpy.measure.summary import Summary

_EXISTENCE_CHECK_COST_WARNING = make_problem(
    ProblemKind.SLOWER_UPDATES,
    "after a miss, updates first ask whether their record exists; -p blindupdates=true writes without asking",
)


class RedisWatcher(ServerStatsMonitor):
    def __init__(self, router: Router, *, has_info: bool, has_hashes: bool, is_scenario: bool) -> None:
        read = partial(read_redis_stats, router, has_info=has_info, has_hashes=has_hashes, is_scenario=is_scenario)
        super().__init__(read, lambda: router.execute(router.masters()[0], "PING"))
        self._has_hashes = has_hashes and not is_scenario

    async def add_stats_to_summary(self, summary: Summary) -> Summary:
        if self._has_hashes and _has_updates_of_missing_records(summary):
            summary = with_observed(summary, _EXISTENCE_CHECK_COST_WARNING)
        return await super().add_stats_to_summary(summary)


def _has_updates_of_missing_records(summary: Summary) -> bool:
    counts = {name: series.count for name, series in summary.series.items()}
    return any(counts.get(kind) and counts.get(f"{kind}-NOT_FOUND") for kind in ("UPDATE", "BATCH_UPDATE"))
