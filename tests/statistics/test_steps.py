"""Steps in a series of runs, against published data and planted steps."""

import math
import random

import pytest
from simulated_series import NOISE, Nights

from ycsbpy.statistics.steps import find_steps

NILE = """
1120 1160 963 1210 1160 1160 813 1230 1370 1140 995 935 1110 994 1020 960 1180 799 958 1140 1100 1210 1150 1250 1260
1220 1030 1100 774 840 874 694 940 833 701 916 692 1020 1050 969 831 726 456 824 702 1120 1100 832 764 821 768 845 864
862 698 845 744 796 1040 759 781 865 845 944 984 897 822 1010 771 676 649 846 812 742 801 1040 860 874 848 890 744 749
838 1050 918 986 797 923 975 815 1020 906 901 1170 912 746 919 718 714 740
"""
"""The Nile's annual flow at Aswan from 1871 to 1970 (public domain). It changed after 1898 (Cobb, 1978)."""


def places(values, level=0.05):
    return [step.position for step in find_steps(values, level)]


def wobbling(*levels):
    return [math.log(level) + 0.01 * math.sin(index * 2.4) for index, level in enumerate(levels)]


def test_the_nile_has_its_one_known_step() -> None:
    (step,) = find_steps([math.log(int(flow)) for flow in NILE.split()], 0.05)
    assert 1871 + step.position == 1899
    assert (math.exp(step.before), math.exp(step.after)) == pytest.approx((1098, 850), rel=0.02)


@pytest.mark.parametrize(
    ("levels", "expected"),
    [
        ([100] * 8 + [15] * 7, [8]),
        ([100] * 3 + [15] * 3, [3]),
        ([100] * 8 + [50] * 4 + [100] * 8, [8, 12]),
        ([100] * 6 + [80] * 6 + [160] * 6, [6, 12]),
        ([100] * 5 + [3] + [100] * 5 + [80] * 6, [11]),
        ([100] * 7 + [15] + [100] * 7, []),
        ([100] * 13 + [15] * 2, []),
        ([15] * 2 + [100] * 13, []),
        ([100, 15], []),
        ([], []),
    ],
)
def test_a_step_needs_three_runs_on_each_side(levels, expected) -> None:
    assert places(wobbling(*levels)) == expected


def test_equal_values_have_no_step_and_no_noise_is_no_obstacle() -> None:
    assert places([1.0] * 50) == []
    assert places([1.0] * 25 + [1.0001] * 25) == []
    assert places([1.0] * 25 + [2.0] * 25) == [25]


def test_a_steady_decline_shows_as_steps() -> None:
    values = [value - 0.004 * index for index, value in enumerate(Nights(100).draw(random.Random(1)))]
    assert sum(step.after - step.before for step in find_steps(values, 0.01)) < -0.2


def test_noisier_runs_after_a_step_are_no_further_steps() -> None:
    rng = random.Random(2)
    found = [places(Nights(40, later_noise=5).draw(rng, 20, -2), 0.01) for _ in range(50)]
    assert found.count([20]) >= 46


@pytest.mark.parametrize("nights", [Nights(15), Nights(15, outliers=0.05), Nights(100, outliers=0.05)])
def test_unchanged_series_rarely_get_a_step(nights) -> None:
    rng = random.Random(3)
    assert sum(bool(places(nights.draw(rng))) for _ in range(200)) <= 10


def test_steps_are_placed_and_their_intervals_hold_the_truth() -> None:
    rng, placed, covered = random.Random(4), 0, 0
    for _ in range(100):
        at = rng.randint(10, 90)
        for step in find_steps(Nights(100, outliers=0.05).draw(rng, at, 4 * NOISE), 0.01):
            placed += abs(step.position - at) <= 1
            covered += abs(step.after - step.before - 4 * NOISE) <= step.margin
    assert placed >= 95
    assert covered >= 90
