"""Draws the bar charts of the README and of ``docs/performance.md``."""

from __future__ import annotations

from html import escape
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

__all__ = ["Bar", "bar_chart"]

_WIDTH, _LEFT, _RIGHT, _TITLE, _ROW = 720, 260, 70, 44, 28
_TEXT = 'font-family="sans-serif" font-size="14" fill="#1c1e26"'


class Bar(NamedTuple):
    label: str
    value: float
    text: str
    """The value as it is written after the bar."""


def bar_chart(panels: Mapping[str, Sequence[Bar]]) -> str:
    """Return an SVG picture with a panel for each title. Each panel has its own scale, and go-ycsb's bars are grey."""
    parts = []
    top = 0
    for title, bars in panels.items():
        scale = (_WIDTH - _LEFT - _RIGHT) / max(bar.value for bar in bars)
        parts.append(f'<text x="12" y="{top + 28}" font-weight="bold">{escape(title)}</text>')
        top += _TITLE
        for label, value, text in bars:
            length = round(value * scale)
            colour = "#8a909c" if "go-ycsb" in label else "#0072b2"
            parts += [
                f'<text x="{_LEFT - 10}" y="{top + 15}" text-anchor="end">{escape(label)}</text>',
                f'<rect x="{_LEFT}" y="{top}" width="{length}" height="20" fill="{colour}"/>',
                f'<text x="{_LEFT + length + 6}" y="{top + 15}">{escape(text)}</text>',
            ]
            top += _ROW
    frame = f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {_WIDTH} {top + 10}" {_TEXT}>'
    return "\n".join([frame, '<rect width="100%" height="100%" rx="6" fill="#fff"/>', *parts, "</svg>\n"])
