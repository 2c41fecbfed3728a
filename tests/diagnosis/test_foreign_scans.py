"""MySQL counts the scanned rows of all its sessions together."""

from dataclasses import replace

import pytest
from planted_causes import recorded

from ycsbpy.diagnosis.conclusion import diagnose_from_recorded_metrics


@pytest.mark.parametrize(
    ("text", "is_blamed"),
    [("INSERT INTO item VALUES ($1)", False), ("COMMIT", False), ("INSERT INTO item SELECT * FROM item", True)],
)
def test_only_a_statement_that_reads_rows_is_blamed_for_scans(text, is_blamed):
    summary = recorded("update_without_an_index-mariadb")
    ((operation, calls),) = summary.calls.items()
    (counts,) = calls.statements.values()
    renamed = replace(summary, calls={operation: replace(calls, statements={text: counts})})
    rules = [finding.rule for finding in diagnose_from_recorded_metrics(renamed, summary.diagnosis).findings]
    assert ("full_scan" in rules) == is_blamed
