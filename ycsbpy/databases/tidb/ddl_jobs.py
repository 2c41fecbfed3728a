"""Finds the DDL jobs that TiDB ran during a phase. Only jobs on tables that the user can access are visible."""

import re
import time
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.catalog import NOTES
from ycsbpy.measure.server_info import DdlJob
from ycsbpy.measure.statement_names import normalize_statement

if TYPE_CHECKING:
    from ycsbpy.databases.mysql.counters import Query
    from ycsbpy.measure.server_info import ServerCounters
    from ycsbpy.measure.summary import Summary

_DDL_JOBS_QUERY = """SELECT job_id, job_type, state, LOWER(table_name), LOWER(db_name) = LOWER(DATABASE()),
TIMESTAMPDIFF(MICROSECOND, create_time, NOW(6)), TIMESTAMPDIFF(MICROSECOND, end_time, NOW(6))
FROM information_schema.ddl_jobs LIMIT 100"""
"""The query for DDL jobs: running jobs first, then the newest. A WHERE clause would make TiDB read its whole
history."""
_DDL_PATTERN = re.compile(r"(alter|create|drop|rename|truncate) ")
_MIN_DDL_TIME_FRACTION_TO_REPORT = 0.1
"""The threshold for reporting DDL jobs on tables that the benchmark does not use. Such a job is ignored if it overlaps
less than this fraction of the benchmark phase."""


class DdlJobCollector:
    def __init__(self, query: Query, table: str) -> None:
        self._query, self._table = query, table
        self._ended_before: set[int] = set()

    async def read_baseline_stats(self) -> None:
        """Remember the ids of the DDL jobs that have already ended, to exclude them from the report. Filtering by end
        time would be unreliable, because of clock skew between PD and the other machines."""
        self._ended_before = {
            number for number, *_, ended_us in await self._query(_DDL_JOBS_QUERY) if ended_us is not None
        }

    async def collect_phase_stats(self, phase: Summary, counters: ServerCounters) -> tuple[ServerCounters, str]:
        statements = [normalize_statement(text) for counts in phase.calls.values() for text in counts.statements]
        ours = {self._table, *" ".join(statements).split()}
        changed_by_us = {NOTES, *" ".join(filter(_DDL_PATTERN.match, statements)).split()}
        now_ns, end_ns = time.time_ns(), phase.started_wall_ns + phase.elapsed_ns
        jobs: dict[int, DdlJob] = {}  # the parts of a job have further rows
        for number, kind, state, table, is_our_database, began_us, ended_us in await self._query(_DDL_JOBS_QUERY):
            if number in self._ended_before or table in changed_by_us:
                continue
            if state == "paused" or kind == "create table":  # the key-value API creates its table lazily
                continue
            began_ns = max(phase.started_wall_ns, now_ns - 1000 * began_us)
            ended_ns = min(end_ns, now_ns - 1000 * (ended_us or 0))
            is_ours = is_our_database and table in ours
            if ended_ns - began_ns > (0 if is_ours else _MIN_DDL_TIME_FRACTION_TO_REPORT * phase.elapsed_ns):
                name = printable(f"DDL job {number} ({kind} on {table if is_ours else 'another table'})")
                jobs.setdefault(number, DdlJob(name, began_ns, ended_ns, has_ended=ended_ns < end_ns))
        return replace(counters, ddl_jobs=tuple(jobs.values())), ""
