"""What TiDB's statement summary and its DDL jobs add to a recorded run, if their answers are changed."""

import asyncio
import json
from collections import Counter
from dataclasses import replace
from types import SimpleNamespace

import pytest
from tidb_recordings import answers, recorded

from ycsbpy.databases.common.watcher import ServerStatsMonitor
from ycsbpy.databases.sql.statements.parsing import MYSQL_SYNTAX
from ycsbpy.databases.sql.statements.sent import SentStatements
from ycsbpy.databases.tidb import ddl_jobs
from ycsbpy.databases.tidb.counters import read_tidb_stats
from ycsbpy.databases.tidb.statement_summary import SummaryRow, sum_costs_by_digest
from ycsbpy.diagnosis.conclusion import diagnose_from_recorded_metrics
from ycsbpy.errors import ClusterError
from ycsbpy.jobs.event_log import with_ddl_job_events
from ycsbpy.measure.diagnosis import get_server_counters
from ycsbpy.measure.statement_names import normalize_statement, statement_name
from ycsbpy.report.document import from_json, to_json
from ycsbpy.report.formatting.details import phase_details
from ycsbpy.report.page.diagnosis_sections import render_diagnosis_section

SCAN, DIGEST = "SELECT id FROM item WHERE code = $1", "select `id` from `item` where `code` = ?"


def watched(statement=SCAN, digest=DIGEST, *, jobs=((), ()), refuses=False, times_sent=1):
    """The recorded full scan with another text, on a TiDB that lists these jobs before and after it."""
    summary, raw = recorded("full_scan").phases[0], answers("full_scan")
    ((operation, calls),) = summary.calls.items()
    ((original, counts),) = calls.statements.items()
    statements = {statement_name(statement): replace(counts, count=times_sent * counts.count)}
    summary = replace(summary, calls={operation: replace(calls, statements=statements)})
    readings, lists_of_jobs = iter(raw["answers"]), iter(jobs)

    async def query(sql):
        if "ddl_jobs" in sql:
            return next(lists_of_jobs)
        if "summary_history" not in sql:
            return []
        assert "summary_end_time >" in sql
        assert "summary_begin_time <" in sql
        if refuses:
            raise ClusterError("out of memory quota")
        if "digest IN" in sql:
            return raw["plans"]
        return [
            [*row[:3], digest, *row[4:]]
            for row in next(readings)
            if normalize_statement(row[3]) == normalize_statement(original)
        ]

    async def read():
        samples, sent = SimpleNamespace(close=None), SentStatements(MYSQL_SYNTAX)
        return replace(await read_tidb_stats(query, query, "tidb:4000", "t", samples, sent), sampler=None)

    async def watch():
        watcher = ServerStatsMonitor(read)
        await watcher.read_baseline_stats(reads=True)
        return await watcher.add_stats_to_summary(summary)

    return replace(summary, diagnosis=diagnose_from_recorded_metrics(summary, asyncio.run(watch()).diagnosis))


def with_columns(count):
    """A long statement, and its digest's text. TiDB cuts that at 4,096 bytes."""
    names = [f"column{number}" for number in range(count)]
    digest = DIGEST.replace("id", "` , `".join(names))
    return SCAN.replace("id", ", ".join(names)), digest[:4096] + f"(len:{len(digest)})" * (len(digest) > 4096)


@pytest.mark.parametrize(
    ("statement", "digest"),
    [
        ("-- it's slow\nSELECT id # why?\nFROM item /* a\n-- b */ WHERE code = $1 -- end", DIGEST),
        ("SELECT id FROM item WHERE code = '-- #'\n OR `a#b`", f"{DIGEST} or `a#b`"),
        ("SELECT doc->>'$.a' FROM item", "select `doc`  ? from `item`"),
        ("SELECT /*! STRAIGHT_JOIN */ 1 FROM a STRAIGHT_JOIN item", "select join ? from `a` join `item`"),
        (SCAN, DIGEST.replace("?", "`convert_tz` ( ... , @@session.time_zone )")),
        (SCAN.replace("$1", "_utf8mb4 'a'"), DIGEST.replace("?", "(_charset) ?")),
        *(pytest.param(*with_columns(count), id=f"{count} columns") for count in (50, 330, 500)),
    ],
)
def test_a_scan_is_found_however_it_is_written(statement, digest):
    diagnosis = watched(statement, digest).diagnosis
    assert (diagnosis.findings[0].rule, diagnosis.gap) == ("full_scan", "")


def test_a_refusal_and_lost_executions_are_gaps():
    assert "out of memory quota" in watched(refuses=True).diagnosis.gap
    assert "only 25%" in watched(times_sent=4).diagnosis.gap


def test_ddl_jobs_of_the_phase_are_findings_and_events(monkeypatch):
    phase = recorded("full_scan").phases[0]
    end_ns = phase.started_wall_ns + phase.elapsed_ns
    monkeypatch.setattr(ddl_jobs, "time", SimpleNamespace(time_ns=lambda: end_ns))
    earlier = (1, "add index", "synced", "item", 1, 900_000, 800_000)
    jobs = [
        (6, "create table", "synced", "item", 1, 2000, 1000),
        (5, "add index", "running", "item", 1, 10**9, None),
        (4, "add index", "paused", "item", 1, 10**9, None),
        (3, "add index", "synced", "private", 1, 10**9, 1000),
        (2, "add column", "synced", "private", 1, 2000, 1000),
        earlier,
    ]
    summary = watched(jobs=([earlier], jobs))
    assert [finding.rule for finding in summary.findings] == ["ddl_job", "full_scan"]
    events = with_ddl_job_events([], [summary])
    assert [(event.wall_ns, event.text) for event in events] == [
        (phase.started_wall_ns, "DDL job 5 (add index on item) is running"),
        (phase.started_wall_ns, "DDL job 3 (add index on another table) is running"),
        (end_ns - 1_000_000, "DDL job 3 (add index on another table) ended"),
    ]
    assert with_ddl_job_events(events, [summary]) == events


@pytest.mark.parametrize(
    ("executions", "misses", "uncacheable", "expected"),
    [
        (150, 100, 0, []),  # each client's first execution
        (10_000, 500, 0, []),
        (10_000, 6800, 0, [(0.32, "")]),
        (150, 150, 150, [(0.0, "<why>")]),
        (5, 5, 5, []),
    ],
)
def test_only_a_low_hit_rate_of_the_plan_cache_is_shown(executions, misses, uncacheable, expected):
    summary, words = replace(watched(), clients=100), normalize_statement(SCAN)
    counters = get_server_counters(summary.diagnosis)
    growth = {f"executions:{words}": executions, f"plan_misses:{words}": misses, f"uncacheable:{words}": uncacheable}
    counters = replace(counters, growth=counters.growth | growth, why_uncacheable={words: "<why>"})
    summary = replace(
        summary, diagnosis=diagnose_from_recorded_metrics(summary, replace(summary.diagnosis, _counters=counters))
    )
    (stored,) = from_json(json.loads(json.dumps(to_json(replace(recorded("full_scan"), phases=(summary,)))))).phases
    assert [(low.hit_rate, low.reason) for low in get_server_counters(stored.diagnosis).low_plan_cache] == expected
    assert (
        ("Plan cache" in dict(phase_details(stored)))
        == ("Plan cache" in render_diagnosis_section(stored))
        == bool(expected)
    )
    assert "<why>" not in render_diagnosis_section(stored)


@pytest.mark.parametrize(("mean", "most", "rounding"), [(4, 4, 0), (4, 9, 30)])
def test_the_cost_knows_what_tidbs_rounded_means_can_hide(mean, most, rounding):
    def reading(executions):
        totals = Counter(executions=executions, read_rows=mean * executions, most_rows=most * executions)
        return {"key": SummaryRow("digest", "", "select", "test.item", True, "", "", totals)}

    costs = sum_costs_by_digest(reading(20), reading(30))
    assert costs == {"digest": Counter(calls=10, rows=40, rounding=rounding)}
