"""Rules for the wording of every result. ``simulate`` checks them on each simulated run."""

from dataclasses import replace

from ycsbpy.databases.tikv.diagnosis.conclusion import diagnose
from ycsbpy.report.formatting.diagnosis import format_diagnosis
from ycsbpy.report.formatting.impacts import build_period_table, describe_cost

NOISE = {"within noise", "too noisy"}
THROUGHPUT_ROWS = ("ops/s", "worst 10 s: ops/s", "worst second: ops/s")
ROWS_BY_CLAIM = {
    "the throughput afterwards was": ("after", ("ops/s",)),
    "the p50 afterwards was": ("after", ("p50",)),
    "the p99 rose": ("during", ("p99",)),
    "the p99 went": ("during", ("p99",)),
    "in its worst second": ("during", ("worst second: ops/s",)),
    "was below 90%": ("during", THROUGHPUT_ROWS),
    "did not return to their earlier level": ("after", (*THROUGHPUT_ROWS, "p50", "p99")),
}
"""The period that a claim is about, and the rows of which one must show a change."""


def changes_in_table(impact, period):
    """The cells of the column "change" beside a period, by row."""
    head, *rows = build_period_table(impact)
    column = head.index(period) + 1 if period in head else len(head)
    if head[column : column + 1] != ["change"]:
        return {}
    return {row[0]: row[column] for row in rows if row[column] not in ("", "-")}


def claims_against_table(impact, text):
    """The claims in a text whose rows the impact's table calls noise."""
    found = []
    for claim, (period, rows) in ROWS_BY_CLAIM.items():
        cells = {cell for row, cell in changes_in_table(impact, period).items() if row in rows}
        if claim in text.lower() and cells and cells <= NOISE:
            found.append(claim)
    return found


def why(summary):
    """The text under "Why". A plugin has none, so it gets that of a server whose metrics show nothing."""
    if summary.diagnosis is None:
        summary = replace(summary, diagnosis=replace(diagnose(summary), findings=()))
    return " ".join(text for _, text in format_diagnosis(summary))


def check_result_rules(summary):
    explanation = why(summary)
    if any(problem.kind == "target_missed" for problem in summary.problems):
        assert "No bottleneck stands out" not in explanation, "a missed target has a cause, or an unknown one"
    for impact in summary.impacts:
        text = describe_cost(impact) + explanation * (len(summary.impacts) == 1)
        assert claims_against_table(impact, text) == [], f"the table calls noise what this asserts: {text}"
