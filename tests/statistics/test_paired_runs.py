"""The paired t-interval of ``sweep --interleave``, against a table's value and a simulated truth."""

import math
import random

import pytest

from ycsbpy.statistics.paired_runs import compare_pairs


def compared(differences, level=0.05, *, more_is_faster=True, margin=0.1, **more):
    pairs = [(float(drift), drift + difference) for drift, difference in enumerate(differences)]
    return compare_pairs(pairs, level, more_is_faster=more_is_faster, margin=margin, **more)


def test_the_interval_is_students_whatever_both_sides_share():
    change = compared([-0.05, -0.04, -0.03, -0.02, -0.01])
    half = 2.7764 * math.sqrt(0.00025 / 5)
    assert (change.low, change.high) == pytest.approx((math.expm1(-0.03 - half), math.expm1(-0.03 + half)), rel=1e-3)
    assert change.change == pytest.approx(math.expm1(-0.03))


@pytest.mark.parametrize(
    ("differences", "options", "verdict"),
    [
        ([-0.03, -0.031, -0.029, -0.03, -0.03], {}, "SLOWER"),
        ([-0.03, -0.031, -0.029, -0.03, -0.03], {"more_is_faster": False}, "FASTER"),
        ([-0.5, -0.5, -0.5, -0.5], {}, "UNKNOWN"),
        ([-0.02, -0.01, 0, 0.01, 0.02], {}, "SAME"),
        ([-0.001] * 5, {"resolution": 0.001}, "SAME"),
        ([-0.02, -0.01, 0, 0.01, 0.02], {"margin": 0.01}, "UNKNOWN"),
    ],
)
def test_verdicts(differences, options, verdict):
    assert compared(differences, **options).speed.name == verdict


@pytest.mark.parametrize("pairs", [5, 20])
def test_the_interval_misses_the_truth_as_often_as_its_level_says(pairs):
    draw = random.Random(pairs)
    changes = [compared([draw.gauss(-0.03, 0.04) for _ in range(pairs)]) for _ in range(1000)]
    assert 30 <= sum(not change.low <= math.expm1(-0.03) <= change.high for change in changes) <= 70
