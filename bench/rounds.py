"""Turns the rounds of a benchmark into the figures of ``docs/performance.md`` and ``bench/README.md``."""

from __future__ import annotations

from statistics import median
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

__all__ = ["ratios", "with_range"]


def ratios(figures: Iterable[float], references: Iterable[float]) -> list[float]:
    """One program's figure divided by another program's, for each round."""
    return [figure / reference for figure, reference in zip(figures, references, strict=True)]


def with_range(rounds: Sequence[float], decimals: int = 2) -> str:
    """A table's cell with the median, the lowest and the highest round, such as ``2.10 (1.95 to 2.31)``."""
    return f"{median(rounds):,.{decimals}f} ({min(rounds):,.{decimals}f} to {max(rounds):,.{decimals}f})"
