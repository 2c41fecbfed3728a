"""The record of a phase's counts, from which each summary is made."""

from dataclasses import fields, replace

import pytest
import reportkit

from ycsbpy.measure.call_counts import CallCounts, StatementCounts
from ycsbpy.measure.count_types import Accounting, Attempts, ClientLoad, ErrorCount, LoadGenerator
from ycsbpy.measure.phase_counts import PhaseCounts
from ycsbpy.measure.problems import Problem
from ycsbpy.measure.summary import Summary, summary_from_counts, to_raw_phase_counts

RUN = reportkit.summary(3)
READS = RUN.series["READ"]
ONE, OTHER = LoadGenerator("0/2", "a", 1, 1), LoadGenerator("1/2", "b", 2, 2)
WARNING, FAILURE = Problem("Slow", "a"), Problem("Failed", "b", 1)


def timeouts(count):
    return (ErrorCount("READ", "FAILED", "timeout", count),)


SUMS = {
    "phase": ("run", "run", "run"),
    "clients": (2, 3, 5),
    "target": (2.0, 3.0, 5.0),
    "targets": (((0, 2),), ((0, 3),), ((0, 5),)),
    "batch": (2, 3, 3),
    "begun": (2, 3, 5),
    "started_wall_ns": (3, 2, 2),
    "elapsed_ns": (2, 3, 3),
    "cpu_ns": (2, 3, 5),
    "accounting": (Accounting(2, 2), Accounting(3, failed=3), Accounting(5, 2, failed=3)),
    "by_kind": ({"READ": Accounting(2, 2)}, {"READ": Accounting(3, 3)}, {"READ": Accounting(5, 5)}),
    "errors": (timeouts(2), timeouts(3), timeouts(5)),
    "integrity_violations": (2, 3, 5),
    "integrity_example": ("", "user1", "user1"),
    "attempts": (Attempts(2), Attempts(3, {"busy": 1}), Attempts(5, {"busy": 1})),
    "times": ({"READ": {"sent": 2}}, {"READ": {"sent": 3}, "SCAN": {}}, {"READ": {"sent": 5}, "SCAN": {}}),
    "calls": ({"pay": CallCounts(2)}, {"pay": CallCounts(3)}, {"pay": CallCounts(5)}),
    "records_by_kind": ({"item": 2}, {"item": 3, "shop": 1}, {"item": 5, "shop": 1}),
    "engine": ("native", "python", "mixed"),
    "ingest_method": ("", "batches", "batches"),
    "why_python": ("", "a reason", "a reason"),
    "sql_scenario": ("", "oltp", "oltp"),
    "tpmc_operation": ("", "new_order", "new_order"),
    "series": ({"READ": READS}, {"SCAN": READS}, {"READ": READS, "SCAN": READS}),
    "inner": ({"READ": READS}, {"UPDATE": READS}, {"READ": READS, "UPDATE": READS}),
    "windows": ((), RUN.windows, RUN.windows),
    "stopped_by": ("", "interrupt", "interrupt"),
    "scheduled_ns": (2, 3, 3),
    "short_batch": (2, 3, 5),
    "client_load": (ClientLoad(2, 0.1, 0), ClientLoad(3, 0.5, 0), ClientLoad(5, 0.5, 0)),
    "stores": ({1: "a"}, {2: "b"}, {1: "a", 2: "b"}),
    "connections_per_store": (2, 3, 5),
    "has_auto_clients": (False, True, True),
    "integrity_missing": (2, 3, 5),
    "scanned_rows": (2, 3, 5),
    "read_bytes": (2, 3, 5),
    "empty_reads": (2, 3, 5),
    "peak_clients": (2, 3, 5),
    "is_store_size_assumed": (False, True, True),
    "load_generators": ((ONE,), (OTHER,), (ONE, OTHER)),
    "problems": ((WARNING,), (FAILURE,), (FAILURE, WARNING)),
}
"""For each field, the values of two load generators and their sum."""


@pytest.mark.parametrize("field", fields(PhaseCounts), ids=lambda field: field.name)
def test_each_field_adds_up(field):
    ours, theirs, expected = (PhaseCounts(**{field.name: value}) for value in SUMS[field.name])
    assert field.metadata, "it declares no rule"
    assert ours + theirs == expected
    if field.name != "begun":
        merged = summary_from_counts(ours).merged(summary_from_counts(theirs))
        assert getattr(merged, field.name) == getattr(summary_from_counts(expected), field.name)


def test_a_later_part_of_a_phase_has_only_its_own_calls_and_errors():
    def counts(sent, sum_ns, **more):
        statements = {"GET": StatementCounts(sent, 0, sum_ns, 10**12), "PING": StatementCounts(1)}
        calls = {"READ": CallCounts(sent, statements=statements)}
        return PhaseCounts(calls=calls, errors=timeouts(sent), attempts=Attempts(sent, {"busy": 1}), **more)

    part = counts(5, 900, cpu_ns=7, batch=10).delta_since(counts(2, 600, cpu_ns=3), {"READ": READS}, {})
    assert part.calls == {"READ": CallCounts(3, statements={"GET": StatementCounts(3, 0, 300, READS.service.max_ns)})}
    assert (part.errors, part.attempts, part.cpu_ns, part.batch) == (timeouts(3), Attempts(3), 4, 10)


@pytest.mark.parametrize("name", [field.name for field in fields(PhaseCounts) if field.type == "bool"])
@pytest.mark.parametrize("value", [False, True])
def test_a_later_part_of_a_phase_keeps_its_flags(name, value):
    counts = PhaseCounts(**{name: value})
    assert getattr(counts.delta_since(counts, {}, {}), name) is value


def test_a_summary_has_only_the_counts_and_what_is_found_in_them():
    """So a new figure cannot be left out when summaries are merged."""
    beside = {field.name for field in fields(Summary)} - {field.name for field in fields(PhaseCounts)}
    assert beside == {
        "client_bottleneck",
        "_facts",
        "_job_problems",
        "_report",
        "problems",
        "objectives",
        "recovery",
        "diagnosis",
        "impacts",
        "region_counts",
        "write_check",
    }
    assert summary_from_counts(to_raw_phase_counts(RUN)) == replace(
        RUN, problems=(), objectives=(), recovery=None, diagnosis=None
    )
