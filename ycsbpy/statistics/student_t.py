"""Student's t distribution, without a statistics library."""

import math
from functools import cache


@cache
def critical_value(level: float, degrees_of_freedom: int) -> float:
    """Return the two-sided critical value of Student's t distribution at the significance ``level``."""
    low, high = 0.0, math.pi / 2
    for _ in range(60):
        angle = (low + high) / 2
        low, high = (angle, high) if 1 - _cdf_of_absolute_t(angle, degrees_of_freedom) > level else (low, angle)
    return math.sqrt(degrees_of_freedom) * math.tan(low)


def _cdf_of_absolute_t(arctan_of_scaled_t: float, degrees_of_freedom: int) -> float:
    """Return the probability that a variable with Student's t distribution lies between ``-t`` and ``t``.

    The caller passes ``t`` in the form ``atan(t / sqrt(degrees_of_freedom))``.
    """
    cosine, odd = math.cos(arctan_of_scaled_t), degrees_of_freedom % 2
    term = total = cosine if odd else 1.0
    for step in range(2 + odd, degrees_of_freedom, 2):
        term *= cosine**2 * (step - 1) / step
        total += term
    if not odd:
        return math.sin(arctan_of_scaled_t) * total
    return (
        2 / math.pi * (arctan_of_scaled_t + (math.sin(arctan_of_scaled_t) * total if degrees_of_freedom > 1 else 0.0))
    )
