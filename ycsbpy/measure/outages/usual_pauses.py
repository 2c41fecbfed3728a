"""Recognises the short pauses that a server makes all the time, such as for a snapshot, and that no command causes."""

from itertools import pairwise
from statistics import median_low
from typing import TYPE_CHECKING

from ycsbpy.measure.outages.downtime import OUTAGE_NS
from ycsbpy.measure.success_gaps import MIN_GAP_NS

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.measure.outages.downtime import Stretch


class UsualPauses:
    """The length and the spacing of the pauses in a steady period. It takes two of them to make a habit."""

    def __init__(self, steady: Sequence[Stretch]) -> None:
        self.longest_ns = 0
        self.half_spacing_ns = 0
        if len(steady) >= 2:
            second_longest_ns = sorted(one.length_ns for one in steady)[-2]
            self.longest_ns = min(OUTAGE_NS, second_longest_ns + MIN_GAP_NS)
            self.half_spacing_ns = median_low(later.start_ns - one.start_ns for one, later in pairwise(steady)) // 2

    def among(self, stretches: Sequence[Stretch]) -> list[Stretch]:
        """Return those stretches of downtime that are as short as the usual ones, and as far from any other."""
        crowded: set[Stretch] = set()
        for one, later in pairwise(stretches):
            if later.start_ns - one.start_ns < self.half_spacing_ns:
                crowded.update((one, later))
        return [one for one in stretches if one.length_ns <= self.longest_ns and one not in crowded]
