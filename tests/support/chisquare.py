"""Pearson's chi-square test, without a statistics library: does a sample follow a distribution?

A distribution is a list of probabilities, one per bin. Neighbouring bins are joined until each is expected to hold at
least a hundred values. The test rejects a correct distribution once in a million runs. All samples come from fixed
seeds, so a test that passes once always passes.
"""

from __future__ import annotations

import math
from itertools import pairwise
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

SIGNIFICANCE = 1e-6
EXPECTED_PER_BIN = 100


def p_value(chi_square: float, degrees: int) -> float:
    """The probability that a correct distribution gives this chi-square or more. This is the upper incomplete gamma
    function Q(degrees / 2, chi_square / 2), computed by its series below the mean and by its continued fraction
    (Lentz) above."""
    a, x = degrees / 2, chi_square / 2
    if x <= 0:
        return 1.0
    scale = math.exp(a * math.log(x) - x - math.lgamma(a))
    if x < a + 1:
        term = total = 1 / a
        n = a
        while term > total * 1e-16:
            n += 1
            term *= x / n
            total += term
        return 1 - total * scale
    b = x + 1 - a
    c, d = 1e300, 1 / b
    fraction = d
    for i in range(1, 10_000):
        b += 2
        d = 1 / (i * (a - i) * d + b)
        c = b + i * (a - i) / c
        fraction *= c * d
        if abs(c * d - 1) < 1e-15:
            break
    return fraction * scale


def statistic(observed: Sequence[int], law: Sequence[float]) -> tuple[float, int]:
    """Return chi-square and the degrees of freedom for counts and probabilities, after joining bins."""
    assert len(observed) == len(law)
    assert abs(sum(law) - 1) < 1e-6, sum(law)
    size = sum(observed)
    joined: list[tuple[int, float]] = []
    count, expected = 0, 0.0
    for seen, probability in zip(observed, law, strict=True):
        count, expected = count + seen, expected + probability * size
        if expected >= EXPECTED_PER_BIN:
            joined.append((count, expected))
            count, expected = 0, 0.0
    if joined:
        last_count, last_expected = joined.pop()
        joined.append((last_count + count, last_expected + expected))
    assert len(joined) > 1, "too few bins to tell anything"
    return sum((seen - mean) ** 2 / mean for seen, mean in joined), len(joined) - 1


def follows(observed: Sequence[int], law: Sequence[float]) -> bool:
    return p_value(*statistic(observed, law)) > SIGNIFICANCE


def assert_follows(observed: Sequence[int], law: Sequence[float], *controls: Sequence[float]) -> None:
    """Assert that the sample follows the distribution, and that it does not follow any of the ``controls``. The
    controls show that the test can detect a difference."""
    assert follows(observed, law), statistic(observed, law)
    for number, control in enumerate(controls):
        assert not follows(observed, control), f"control {number} is not told apart: {statistic(observed, control)}"


def same_law(first: Sequence[int], second: Sequence[int]) -> bool:
    """Whether two samples can have the same unknown distribution: the test of homogeneity, over joined bins."""
    sizes = sum(first), sum(second)
    joined = [[0, 0]]
    for a, b in zip(first, second, strict=True):
        if sum(joined[-1]) >= 2 * EXPECTED_PER_BIN:
            joined.append([0, 0])
        joined[-1][0] += a
        joined[-1][1] += b
    last = joined.pop()
    joined[-1] = [joined[-1][0] + last[0], joined[-1][1] + last[1]]
    ratio = math.sqrt(sizes[1] / sizes[0])
    chi_square = sum((a * ratio - b / ratio) ** 2 / (a + b) for a, b in joined)
    return p_value(chi_square, len(joined) - 1) > SIGNIFICANCE


def histogram(sample: Iterable[int], bins: int) -> list[int]:
    """Count how often each number from 0 to bins - 1 occurs. Other numbers are an error."""
    counts = [0] * bins
    for value in sample:
        assert value >= 0
        counts[value] += 1
    return counts


# -- distributions --


def zipf_sum(n: int, theta: float) -> float:
    """1^-theta + … + n^-theta. The first terms are added one by one; the rest uses the Euler-Maclaurin formula."""
    head = min(n, 1000)
    total = math.fsum(k**-theta for k in range(1, head + 1))
    if n > head:
        total += (n ** (1 - theta) - head ** (1 - theta)) / (1 - theta)
        total += (n**-theta - head**-theta) / 2
        total -= theta * (n ** (-theta - 1) - head ** (-theta - 1)) / 12
    return float(total)


def rank_edges(n: int) -> list[int]:
    """The ranks at which bins start, followed by the end. Each of the first fifty ranks has its own bin; later bins get
    larger."""
    edges, edge = [], 1
    while edge <= n:
        edges.append(edge)
        edge += max(1, edge // 25)
    return [*edges, n + 1]


def zipf_law(n: int, theta: float, edges: Sequence[int]) -> list[float]:
    """The probability of each bin [edge, next edge) for a Zipf distribution over the ranks 1 to n."""
    whole = zipf_sum(n, theta)
    return [(zipf_sum(end - 1, theta) - zipf_sum(start - 1, theta)) / whole for start, end in pairwise(edges)]


def uniform_law(bins: int) -> list[float]:
    return [1 / bins] * bins
