"""Seeded series of nightly results, as logarithms, whose true steps are known."""

import math
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    import random

NOISE = 0.03


class Nights(NamedTuple):
    """A model of a metric's noise.

    - ``outliers``: the share of runs that are slower by 3 to 20 times the noise.
    - ``correlation``: that of neighbouring runs.
    - ``later_noise``: the factor by which the noise grows in the second half.
    """

    runs: int
    outliers: float = 0.0
    correlation: float = 0.0
    later_noise: float = 1.0

    def draw(self, rng: random.Random, step_at: int = 0, step: float = 0.0) -> list[float]:
        """Return one series, whose level changes by ``step`` at the index ``step_at``."""
        values, wander = [], rng.gauss(0, 1)
        for index in range(self.runs):
            wander = self.correlation * wander + math.sqrt(1 - self.correlation**2) * rng.gauss(0, 1)
            distance = wander * (self.later_noise if 2 * index >= self.runs else 1)
            if rng.random() < self.outliers:
                distance -= rng.uniform(3, 20)
            values.append(10 + NOISE * distance + (step if index >= step_at else 0))
        return values
