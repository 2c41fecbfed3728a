"""Draws the bar chart of ``docs/performance.md``."""

from __future__ import annotations

from html import escape
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping

__all__ = ["bar_chart"]

_WIDTH, _LEFT, _RIGHT, _TOP, _ROW = 720, 260, 70, 44, 28
_TEXT = 'font-family="sans-serif" font-size="14" fill="#1c1e26"'


def bar_chart(title: str, times_us: Mapping[str, float], other: str) -> str:
    """An SVG picture with one bar for each time. The bar of ``other`` is grey."""
    scale, height = (_WIDTH - _LEFT - _RIGHT) / max(times_us.values()), _TOP + _ROW * len(times_us) + 10
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {_WIDTH} {height}" {_TEXT}>',
        '<rect width="100%" height="100%" rx="6" fill="#fff"/>',
        f'<text x="12" y="26" font-weight="bold">{escape(title)}</text>',
    ]
    for place, (label, time) in enumerate(times_us.items()):
        top, length, colour = _TOP + place * _ROW, round(time * scale), "#8a909c" if label == other else "#0072b2"
        parts += [
            f'<text x="{_LEFT - 10}" y="{top + 15}" text-anchor="end">{escape(label)}</text>',
            f'<rect x="{_LEFT}" y="{top}" width="{length}" height="20" fill="{colour}"/>',
            f'<text x="{_LEFT + length + 6}" y="{top + 15}">{time:.{int(time < 10)}f} µs</text>',
        ]
    return "\n".join([*parts, "</svg>\n"])
