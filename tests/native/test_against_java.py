"""Compares how often each record is requested with Java YCSB's own generators. The README of the samples says how
Java's figures were recorded."""

from __future__ import annotations

import json
from collections import Counter
from pathlib import Path
from typing import Any

import pytest
from chisquare import histogram, same_law
from op_sources import INSERT, READ, grow, source

from ycsbpy._native.workload import PHASE_RUN

RECORDED = json.loads((Path(__file__).parents[1] / "samples" / "java-ycsb-requests.json").read_text())
REQUESTS = 300_000

CONTROLS: dict[str, dict[str, Any]] = {
    "uniform": {"insertcount": 990},
    "zipfian": {"insertcount": 999},
    "hotspot": {"hotspotopnfraction": 0.75},
    "exponential": {"exponential_percentile": 94.0},
}
"""Small changes after which the frequencies are no longer Java's."""


def requests(case: dict[str, Any], **changes: Any) -> list[int]:
    """How often each record is requested, for a table of the same size as in Java's recording."""
    share = case["insertproportion"]
    properties = {
        "proportions": (1 - share, 0.0, share, 0.0, 0.0, 0.0),
        "requestdistribution": case["requestdistribution"],
        "operationcount": case["operationcount"],
        **changes,
    }
    records = case["recordcount"]
    drawn = source(records, **properties)
    number = grow(drawn, drawn.readable_range_end + case["inserted"])
    operations = (drawn.draw(PHASE_RUN, i) for i in range(number, number + REQUESTS))
    asked = (operation.key_number for operation in operations if operation.kind == READ)
    return histogram(asked, len(case["requests"]))


@pytest.mark.parametrize("case", RECORDED, ids=lambda case: f"{case['requestdistribution']}-{case['inserted']}")
@pytest.mark.release
def test_frequencies_are_those_of_java(case: dict[str, Any]) -> None:
    law = case["requestdistribution"]
    ours, java = requests(case), case["requests"]
    if law == "latest":  # the exact law here, an approximation there: at most 3 % of the requests go to other records
        shares = ([count / sum(counts) for count in counts] for counts in (ours, java))
        assert sum(abs(a - b) for a, b in zip(*shares, strict=True)) / 2 < 0.03
        return
    assert same_law(ours, java)
    if not case["inserted"]:
        assert not same_law(requests(case, **CONTROLS[law]), java)


@pytest.mark.parametrize("operationcount", [1000, 10**9, 0])
def test_a_large_operationcount_does_not_flatten_zipfian(operationcount: int) -> None:
    """Java sends 24 % of workload E's requests to the hundred most popular of 100,000 records if ``operationcount`` is
    10^9, and 21 % if it is small. Without any skew it would be 0.2 %."""
    drawn = source(
        100_000,
        proportions=(0.0, 0.0, 0.05, 0.95, 0.0, 0.0),
        requestdistribution="zipfian",
        operationcount=operationcount,
    )
    asked: Counter[int] = Counter()
    for number in range(100_000):
        operation = drawn.draw(PHASE_RUN, number)
        if operation.kind == INSERT:
            drawn.acknowledge(operation.key_number, ok=True)
        else:
            asked[operation.key_number] += 1
    popular = sum(count for _, count in asked.most_common(100)) / asked.total()
    assert 0.18 < popular < 0.3
