"""Lays out the figure of latency against throughput: the ticks of its axes, and where each point's label goes."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.wording import format_latency

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Sequence

Position = tuple[float, float]
"""A place in a panel, from (0, 0) at the lower left to (1, 1)."""

_MAX_LINEAR_TICKS, _MAX_LOG_TICKS = 5, 7
_MARGIN = 1.08
_CORNERS = ((-1, 1), (1, -1), (1, 1), (-1, -1))
"""Where a label may stand, the best first. The intervals take the four sides of a point."""
_LABEL_DISTANCE = 0.05
_ENOUGH_ROOM = 0.035
_SAMPLES_PER_LINE = 12
_MAX_PLACED_LABELS = 60
"""More labels overlap wherever they stand, and the search takes quadratic time."""


class Axis(NamedTuple):
    """An axis from ``low`` to ``high``. ``ticks`` has the text at each value."""

    title: str
    low: float
    high: float
    ticks: dict[float, str]
    is_log: bool

    def share(self, value: float) -> float:
        """Return where a value lies, from 0 to 1. One outside the axis lies at its end."""
        value = min(max(value, self.low), self.high)
        if self.is_log:
            return math.log(value / self.low) / math.log(self.high / self.low)
        return (value - self.low) / (self.high - self.low)


def latency_axis(name: str, latencies_ns: Collection[float]) -> Axis:
    """Return the logarithmic axis for these latencies."""
    low, high, ticks = _log_range(latencies_ns)
    texts = {tick: format_latency(tick).replace(".0 ", " ") for tick in ticks}
    return Axis(f"{name} latency (log scale)", low, high, texts, is_log=True)


def rate_axis(unit: str, rates: Collection[float], *, is_log: bool) -> Axis:
    """Return the axis for these throughputs. A linear one begins at 0."""
    if is_log:
        low, high, ticks = _log_range(rates)
        texts = {tick: _format_rate_tick(tick) for tick in ticks}
        return Axis(f"Throughput ({unit}/s, log scale)", low, high, texts, is_log=True)
    high = _MARGIN * max(rates)
    step = next(step for step in _round_numbers(high / 100, high) if high / step <= _MAX_LINEAR_TICKS)
    texts = {step * index: _format_rate_tick(step * index) for index in range(int(high / step) + 1)}
    return Axis(f"Throughput ({unit}/s)", 0.0, high, texts, is_log=False)


def choose_label_corners(
    points: Sequence[Position], lines: Iterable[tuple[Position, Position]]
) -> list[tuple[int, int]]:
    """Choose for each point the corner at which its label covers least, as signs of x and y.

    ``lines`` are the ends of the other things in the panel. A label keeps further away from other points than from
    those, so that it cannot be taken for theirs.
    """
    if len(points) > _MAX_PLACED_LABELS:
        return [_CORNERS[0]] * len(points)
    shares = [index / _SAMPLES_PER_LINE for index in range(_SAMPLES_PER_LINE + 1)]
    taken = [(x0 + share * (x1 - x0), y0 + share * (y1 - y0)) for (x0, y0), (x1, y1) in lines for share in shares]
    taken_by_text = list(points)

    def room_at(place: Position) -> float:
        if not all(0 < each < 1 for each in place):
            return 0.0
        to_lines = (math.dist(place, other) for other in taken)
        to_text = (math.dist(place, other) / 2 for other in taken_by_text)
        return min(_ENOUGH_ROOM, *to_lines, *to_text)

    corners = []
    for x, y in points:
        places = {(dx, dy): (x + dx * _LABEL_DISTANCE, y + dy * _LABEL_DISTANCE) for dx, dy in _CORNERS}
        rooms = {corner: room_at(place) for corner, place in places.items()}
        corners.append(max(rooms, key=rooms.__getitem__))
        taken_by_text.append(places[corners[-1]])
    return corners


def _log_range(values: Collection[float]) -> tuple[float, float, list[float]]:
    """Return the ends of a logarithmic axis, which are round numbers, and its ticks."""
    low, high = min(values) / _MARGIN, max(values) * _MARGIN
    numbers = _round_numbers(low, high)
    low = max(number for number in numbers if number <= low)
    high = min(number for number in numbers if number >= high)
    ticks = [number for number in numbers if low <= number <= high]
    if len(ticks) > _MAX_LOG_TICKS:
        ticks = [number for number in numbers[::3] if low <= number <= high]
    return low, high, ticks


def _round_numbers(low: float, high: float) -> list[float]:
    """Return 1, 2 and 5 times each power of ten, from below ``low`` to above ``high``."""
    powers = range(math.floor(math.log10(low)), math.ceil(math.log10(high)) + 1)
    return [factor * 10.0**power for power in powers for factor in (1, 2, 5)]


def _format_rate_tick(rate: float) -> str:
    size, prefix = (1e6, "M") if rate >= 1e6 else (1e3, "k") if rate >= 1e3 else (1, "")
    return f"{rate / size:g}{prefix}"
