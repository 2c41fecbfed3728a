"""Turns the rounds of a benchmark into the figures of ``docs/performance.md``."""

from __future__ import annotations

from statistics import median
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

__all__ = ["times_less", "with_range"]


def times_less(ours: Iterable[float], theirs: Iterable[float]) -> list[float]:
    """How many times less ycsbpy has needed than its rival, in each round. Below 1, ycsbpy has needed more."""
    return [their / our for our, their in zip(ours, theirs, strict=True)]


def with_range(rounds: Sequence[float], decimals: int = 2) -> str:
    """A table's cell with the median, the lowest and the highest round, such as ``2.10 (1.95 to 2.31)``."""
    return f"{median(rounds):,.{decimals}f} ({min(rounds):,.{decimals}f} to {max(rounds):,.{decimals}f})"
