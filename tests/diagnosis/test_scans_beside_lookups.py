"""Another session's scans, added to MySQL's counters in recorded runs, are not blamed on lookups by primary key."""

import pytest
from planted_causes import recorded

from ycsbpy.diagnosis.conclusion import diagnose_from_recorded_metrics
from ycsbpy.measure.diagnosis import get_server_counters

LOOKUPS = ["nothing", "slow_syncs", "healthy_oltp", "one_branch", "far_server"]
SCANS = ["no_index", "update_without_an_index"]


@pytest.mark.parametrize("counter", ["scanned_rows:", "indexed_rows"])
@pytest.mark.parametrize("kind", ["mariadb", "mysql"])
@pytest.mark.parametrize("run", LOOKUPS + SCANS)
def test_only_our_own_scans_are_found(run, kind, counter, monkeypatch):
    summary = recorded(f"{run}-{kind}")
    counters = get_server_counters(summary.diagnosis)
    for name, rate in {counter: 3_000_000, "full_scans:": 60}.items():
        monkeypatch.setitem(counters.growth, name, counters.counter_delta(name) + rate * summary.seconds)
    rules = {finding.rule for finding in diagnose_from_recorded_metrics(summary, summary.diagnosis).findings}
    assert rules & {"full_scan", "wide_reads"} == ({"full_scan"} if run in SCANS else set())
