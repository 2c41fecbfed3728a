"""The lines in go-ycsb's format, and the additional lines."""

from __future__ import annotations

import json
import re

import pytest

from ycsbpy._native.recording import LatencyCounts
from ycsbpy.config.outputs import OutputSettings
from ycsbpy.config.values import Latency
from ycsbpy.measure.count_types import Accounting, Attempts, ClientLoad, ErrorCount, Series
from ycsbpy.measure.summary import Interval, Summary
from ycsbpy.ops import TOTAL
from ycsbpy.report.export.go_ycsb_output import (
    format_end_of_run_banner,
    format_interval_metrics,
    format_properties,
    summary_table,
)
from ycsbpy.report.formatting.details import phase_details
from ycsbpy.wording import format_go_duration

US = 1000
SECOND = 1_000_000_000
GO_YCSB_LINE = re.compile(
    r"(?P<name>\S+) +- Takes\(s\): (?P<takes>[\d.]+), Count: (?P<count>\d+), OPS: (?P<ops>[\d.]+), "
    r"Avg\(us\): (?P<avg>\d+), Min\(us\): (?P<min>\d+), Max\(us\): (?P<max>\d+), "
    r"50th\(us\): (?P<p50>\d+), 90th\(us\): (?P<p90>\d+), "
    r"95th\(us\): (?P<p95>\d+), 99th\(us\): (?P<p99>\d+), 99.9th\(us\): (?P<p999>\d+), 99.99th\(us\): (?P<p9999>\d+)"
)


def counts(*values_us: float) -> LatencyCounts:
    made = LatencyCounts()
    for value in values_us:
        made.record(round(value * US))
    return made


def summary(**changes: object) -> Summary:
    reads, updates = counts(100, 200, 300), counts(1000)
    total = counts(100, 200, 300, 1000)
    values: dict[str, object] = {
        "phase": "run",
        "started_wall_ns": 0,
        "elapsed_ns": 2 * SECOND,
        "cpu_ns": 40_000,
        "clients": 2,
        "target": None,
        "accounting": Accounting(4, 4),
        "by_kind": {"READ": Accounting(3, 3), "UPDATE": Accounting(1, 1)},
        "series": {"READ": Series(reads), "UPDATE": Series(updates), TOTAL: Series(total)},
    }
    return Summary(**{**values, **changes})  # type: ignore[arg-type]


def test_properties_stand_between_go_ycsbs_rules() -> None:
    lines = format_properties({"threadcount": "4", "recordcount": "1000"})
    assert lines == [
        "***************** properties *****************",
        '"recordcount"="1000"',
        '"threadcount"="4"',
        "**********************************************",
    ]


def table_rows(shown: Summary, show: Latency = Latency.BOTH) -> list[re.Match[str]]:
    return [match for line in summary_table(shown, show) if (match := GO_YCSB_LINE.fullmatch(line))]


def test_the_table_is_read_by_those_who_read_go_ycsb() -> None:
    rows = table_rows(summary())
    assert [row["name"] for row in rows] == ["READ", "TOTAL", "UPDATE"]
    read = rows[0]
    assert (read["takes"], read["count"], read["ops"], read["avg"], read["min"]) == ("2.0", "3", "1.5", "200", "100")
    assert (
        format_end_of_run_banner(summary())[1]
        == format_end_of_run_banner(summary(phase="load"))[1]
        == "Run finished, takes 2s"
    )


@pytest.mark.parametrize(
    ("ns", "text"),
    [
        (0, "0s"),
        (145_365, "145.365µs"),
        (792_366_077, "792.366077ms"),
        (1_743_429_045, "1.743429045s"),
        (61_000_000_000, "1m1s"),
        (189_721_498_266, "3m9.721498266s"),
        (3_600_000_000_000, "1h0m0s"),
    ],
)
def test_durations_are_written_as_go_writes_them(ns: int, text: str) -> None:
    assert format_go_duration(ns) == text


def test_service_and_response_time_have_their_own_lines() -> None:
    paced = summary(
        target=100.0,
        series={"READ": Series(counts(100), counts(5000)), TOTAL: Series(counts(100), counts(5000))},
    )
    for show, names in (
        (Latency.BOTH, ["Intended-READ", "Intended-TOTAL", "READ", "TOTAL"]),
        (Latency.OP, ["READ", "TOTAL"]),
        (Latency.INTENDED, ["Intended-READ", "Intended-TOTAL"]),
    ):
        assert [row["name"] for row in table_rows(paced, show)] == names
    as_go_ycsb = summary_table(paced, Latency.BOTH, OutputSettings(as_go_ycsb=True))
    assert [line.split()[0] for line in as_go_ycsb] == ["READ", "TOTAL"]
    assert dict(phase_details(paced))["Latency"] == (
        "from the time at which an operation was due, at 100 per second; from sending it: p50 100 µs, p99 100 µs"
    )


def test_an_interval_in_plain_lines_has_the_figures_since_the_start_and_elsewhere_its_own() -> None:
    total, window = counts(100, 100, 100, 5000), counts(5000)
    interval = Interval(SECOND, 2 * SECOND, {"READ": Series(window)}, {"READ": Series(total)})
    [line] = format_interval_metrics(interval)
    match = GO_YCSB_LINE.fullmatch(line)
    assert match is not None
    assert match["p50"] == "100"
    [line] = format_interval_metrics(interval, settings=OutputSettings(style="json"))
    [row] = json.loads(line)
    assert (row["Takes(s)"], row["Count"], row["OPS"], row["50th(us)"]) == (1.0, 1, 1.0, 5000)
    [line] = format_interval_metrics(interval, settings=OutputSettings(style="json", as_go_ycsb=True))
    assert json.loads(line)[0]["Count"] == "4"


def test_details_tell_how_operations_ended() -> None:
    told = phase_details(
        summary(
            accounting=Accounting(10, 4, 1, 2, 1, 1, 1),
            by_kind={"READ": Accounting(2, failed=2), "UPDATE": Accounting(6, 4, 1, unknown=1)},
            errors=(
                ErrorCount("READ", "FAILED", "timeout", 2, "after\n2 s"),
                ErrorCount("UPDATE", "UNKNOWN", "reset", 1),
            ),
            stopped_by="interrupt",
            integrity_violations=1,
            integrity_example="user1: field field0 is b'x', should be b'y'",
            attempts=Attempts(14, {"server_is_busy": 1, "not_leader": 2, "epoch_not_match": 1}),
            client_load=ClientLoad(1, 0.75, 0.2),
        )
    )
    assert told == [
        ("Overall", "mean 400 µs, p95 1.0 ms"),
        (
            "Operations",
            (
                "10 planned, 8 ended in 2.0 s by 2 clients, stopped by a stop request: "
                "4 successful, 1 not found, 2 failed, "
                "1 with an unknown outcome, 1 dropped (not sent in time), 1 not started"
            ),
        ),
        ("Errors", "2 x READ failed: timeout (after 2 s)"),
        ("Errors", "1 x UPDATE with an unknown outcome: reset"),
        ("Wrong data", "1 read returned wrong data; the first: user1: field field0 is b'x', should be b'y'"),
        ("Latency", "from sending an operation to its response"),
        (
            "Requests",
            (
                "14 sent, with retries; failed attempts, sent or not: "
                "2 x not_leader, 1 x epoch_not_match, 1 x server_is_busy"
            ),
        ),
        (
            "Client",
            (
                "75% busy, waits for a core 20% of the time, which limited the throughput, "
                "5.0 µs of CPU time per operation"
            ),
        ),
    ]
